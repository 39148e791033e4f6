//! Domain names (RFC 1035 2.3.4).

use smol_str::{SmolStr, StrExt};
use std::borrow::Borrow;
use std::fmt;
use std::str::FromStr;
use winstorm_base::leading_bytes;
use winstorm_wire::{CodePage, NetbiosName, Suffix};

const LABEL_MAX: usize = 63;
/// The maximum length of a name as dotted text, in bytes.
pub(crate) const NAME_MAX: usize = 253;

/// The prefix under which a domain lists its domain controllers (MS-ADTS 6.3.2.3).
pub const CONTROLLERS: &str = "_ldap._tcp.dc._msdcs";

/// A domain name of one or more labels, in lower case and without the trailing dot.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct DnsName {
    /// The first bytes of `text`, which decide most comparisons.
    head: u64,
    text: SmolStr,
}

/// An error from parsing a [`DnsName`]: the text, and the reason why it is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("`{0}` is not a valid DNS name: {1}")]
pub struct BadDnsName(String, &'static str);

impl FromStr for DnsName {
    type Err = BadDnsName;

    /// Accepts what Microsoft's servers accept: RFC 1123 names, plus underscores and letters of any
    /// script.
    fn from_str(text: &str) -> Result<DnsName, BadDnsName> {
        let name = text.strip_suffix('.').unwrap_or(text);
        if let Some(name) = DnsName::from_canonical(&name.to_ascii_lowercase_smolstr()) {
            return Ok(name);
        }
        let name = name.to_lowercase();
        let why = if name.len() > NAME_MAX {
            "it is longer than 253 bytes"
        } else if !name.split('.').all(|label| (1..=LABEL_MAX).contains(&label.len())) {
            "each label between dots must have 1 to 63 bytes"
        } else if !name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c)) {
            "only letters, digits, hyphens and underscores are allowed"
        } else {
            return Ok(DnsName::new(&name));
        };
        Err(BadDnsName(text.into(), why))
    }
}

impl DnsName {
    /// Creates a name from valid text.
    fn new(text: &str) -> DnsName {
        DnsName { head: leading_bytes(text.as_bytes()), text: text.into() }
    }

    /// Like `parse`, but faster, and only for ASCII text in lower case without a trailing dot.
    pub(crate) fn from_canonical(text: &str) -> Option<DnsName> {
        let mut label = 0;
        for byte in text.bytes() {
            label = match byte {
                b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_' if label < LABEL_MAX => label + 1,
                b'.' if label > 0 => 0,
                _ => return None,
            };
        }
        (label > 0 && text.len() <= NAME_MAX).then(|| DnsName::new(text))
    }

    /// Returns `true` if BIND's `check-names` accepts this name as the owner of an A record: every
    /// label has only letters, digits and inner hyphens (RFC 1123 2.1). Active Directory's prefix
    /// `gc._msdcs` is exempt.
    pub fn is_host_name(&self) -> bool {
        self.text.trim_start_matches("gc._msdcs.").split('.').all(|label| {
            label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
                && label.trim_matches('-') == label
        })
    }

    /// Returns the name as dotted text.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the first label, and the other labels, which may be empty.
    pub(crate) fn split(&self) -> (&str, &str) {
        self.text.split_once('.').unwrap_or((&self.text, ""))
    }

    /// Returns the first label.
    pub(crate) fn first_label(&self) -> DnsName {
        DnsName::new(self.split().0)
    }

    /// Returns the first label as the NetBIOS name of a Workstation service, if it can be one.
    pub(crate) fn workstation_name(&self, code_page: CodePage) -> Option<NetbiosName> {
        NetbiosName::new_in(self.split().0, Suffix::WORKSTATION, code_page).ok()
    }

    /// Returns the name without its first label, or `None` if it has only one.
    pub fn parent(&self) -> Option<DnsName> {
        self.text.split_once('.').map(|(_, rest)| DnsName::new(rest))
    }

    /// Returns `true` if the name is a single label.
    pub fn is_short(&self) -> bool {
        !self.text.contains('.')
    }

    /// Appends `suffix` to the name. Returns `None` if the result would be too long.
    pub fn with_suffix(&self, suffix: &DnsName) -> Option<DnsName> {
        self.join(&suffix.text)
    }

    /// Returns the mDNS form of a single-label name, `name.local` (RFC 6762 section 3).
    pub(crate) fn in_mdns(&self) -> Option<DnsName> {
        self.join("local")
    }

    fn join(&self, suffix: &str) -> Option<DnsName> {
        let (mut buffer, own) = ([b'.'; NAME_MAX], self.text.len());
        let text = buffer.get_mut(..own + 1 + suffix.len())?;
        text[..own].copy_from_slice(self.text.as_bytes());
        text[own + 1..].copy_from_slice(suffix.as_bytes());
        Some(DnsName::new(str::from_utf8(text).expect("the parts are UTF-8")))
    }

    /// Returns `true` if the name is `zone` or lies below it.
    pub fn is_in(&self, zone: &DnsName) -> bool {
        self.text
            .strip_suffix(&*zone.text)
            .is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
    }
}

impl Borrow<str> for DnsName {
    fn borrow(&self) -> &str {
        &self.text
    }
}

impl fmt::Debug for DnsName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("DnsName").field(&self.text).finish()
    }
}

impl fmt::Display for DnsName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn names_are_ordered_like_their_text(one in "a{0,8}[ab-]{1,3}", two in "a{0,8}[ab-]{1,3}") {
            assert_eq!(DnsName::new(&one).cmp(&DnsName::new(&two)), one.cmp(&two));
        }
    }

    #[test]
    fn a_zone_ends_at_a_dot() {
        let name = |text: &str| text.parse::<DnsName>().unwrap();
        assert!(name("Files.Corp.Example.").is_in(&name("corp.example")));
        assert!(!name("files.megacorp.example").is_in(&name("corp.example")));
        for bad in ["", "a..b", "KASSE 2", &"x".repeat(64), &"x.".repeat(128)] {
            assert!(bad.parse::<DnsName>().is_err(), "{bad}");
        }
    }
}
