//! The keys by which the failures of different runs are recognized as being of one kind.

use super::violation::Violation;
use winstorm_base::SortedSet;

/// The maximum length of the signature of an aborted run, in characters.
const SIGNATURE_LEN_MAX: usize = 160;

/// The number of hosts of a violation that characterize it: the host at fault, and the first that it
/// affected. Further hosts are only examples, as are further objects.
const LEADING_MAX: usize = 2;

impl Violation {
    /// Returns the [roles](role_of) of the host at fault and of the first host that it affected.
    pub fn roles(&self) -> SortedSet<&str> {
        self.host_names.iter().take(LEADING_MAX).map(|name| role_of(name)).collect()
    }

    /// Returns the code, roles and objects as a key that does not depend on the seed, such as
    /// `server_knows at spoke about CLIENT-#<20>`.
    pub fn signature(&self) -> String {
        let mut signature = self.code().to_string();
        if let Some(result) = self.lookup_result() {
            signature += &format!(" ({result:?})").to_lowercase();
        }
        if !self.host_names.is_empty() {
            signature += &format!(" at {}", Vec::from_iter(self.roles()).join(", "));
        }
        let mut kinds = SortedSet::new();
        for object in self.objects.iter().take(LEADING_MAX) {
            // The suffix of a NetBIOS name tells a service, not one of several peers.
            let (name, suffix) = object.split_at(object.rfind('<').unwrap_or(object.len()));
            kinds.insert(mask_numbers(name) + suffix);
        }
        if !kinds.is_empty() {
            signature += &format!(" about {}", Vec::from_iter(kinds).join(", "));
        }
        signature
    }
}

/// Returns the key by which runs that panicked or stalled with `message` are grouped.
pub fn signature_of_abort(message: &str) -> String {
    mask_numbers(message).chars().filter(|c| !c.is_control()).take(SIGNATURE_LEN_MAX).collect()
}

/// Returns a host's name without the number or letter that distinguishes it from its peers.
pub fn role_of(name: &str) -> &str {
    let is_digit = |c: char| c.is_ascii_digit();
    match name.rsplit_once(['-', '_']) {
        Some((stem, last)) if last.trim_matches(is_digit).len() <= 1 => stem,
        _ => Some(name.trim_end_matches(is_digit)).filter(|stem| stem.len() > 1).unwrap_or(name),
    }
}

/// Replaces each run of digits in `text` with `#`.
fn mask_numbers(text: &str) -> String {
    let mut masked = String::new();
    let mut is_in_number = false;
    for c in text.chars() {
        if !c.is_ascii_digit() {
            masked.push(c);
        } else if !is_in_number {
            masked.push('#');
        }
        is_in_number = c.is_ascii_digit();
    }
    masked
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_role_is_a_name_without_its_number_or_letter() {
        let names = ["client-17", "hub-a", "pc07", "w95", "nt40-2", "file-server"];
        assert_eq!(names.map(role_of), ["client", "hub", "pc", "w95", "nt40", "file-server"]);
    }

    #[test]
    fn a_signature_depends_on_neither_numbers_nor_wording() {
        let signature = |host: &str, object: &str, description: &str| {
            let mut violation = Violation::at(Default::default(), description.into());
            violation.condition = Some("server_knows");
            violation.host_names.push(host.into());
            violation.with_object(object).signature()
        };
        let expected = "server_knows at spoke about PC-#<20>";
        assert_eq!(signature("spoke-1", "PC-7<20>", "no record"), expected);
        assert_eq!(signature("spoke-2", "PC-12<20>", "hub is down"), expected);
        assert_ne!(signature("hub", "PC-7<20>", "no record"), expected);
        assert_ne!(signature("spoke-1", "PC-7<00>", "no record"), expected);
    }
}
