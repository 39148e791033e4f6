//! Domain names (RFC 1035 2.3.4).

use std::borrow::Borrow;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

const LABEL_MAX: usize = 63;
/// The maximum length of a name as dotted text, in bytes.
pub(crate) const NAME_MAX: usize = 253;

/// The prefix under which a domain lists its domain controllers (MS-ADTS 6.3.2.3).
pub const CONTROLLERS: &str = "_ldap._tcp.dc._msdcs";

/// A domain name of one or more labels, in lower case and without the trailing dot.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct DnsName(Arc<str>);

/// An error from parsing a [`DnsName`]: the text, and the reason why it is invalid.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("`{0}` is not a valid DNS name: {1}")]
pub struct BadDnsName(String, &'static str);

impl FromStr for DnsName {
    type Err = BadDnsName;

    /// Accepts what Microsoft's servers accept: RFC 1123 names, plus underscores and letters of any
    /// script.
    fn from_str(text: &str) -> Result<DnsName, BadDnsName> {
        let name = text.strip_suffix('.').unwrap_or(text).to_lowercase();
        if let Some(name) = DnsName::from_canonical(&name) {
            return Ok(name);
        }
        let why = if name.len() > NAME_MAX {
            "it is longer than 253 bytes"
        } else if !name.split('.').all(|label| (1..=LABEL_MAX).contains(&label.len())) {
            "each label between dots must have 1 to 63 bytes"
        } else if !name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c)) {
            "only letters, digits, hyphens and underscores are allowed"
        } else {
            return Ok(DnsName(name.into()));
        };
        Err(BadDnsName(text.into(), why))
    }
}

impl DnsName {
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
        (label > 0 && text.len() <= NAME_MAX).then(|| DnsName(text.into()))
    }

    /// Returns `true` if BIND's `check-names` accepts this name as the owner of an A record: every
    /// label has only letters, digits and inner hyphens (RFC 1123 2.1). Active Directory's prefix
    /// `gc._msdcs` is exempt.
    pub fn is_host_name(&self) -> bool {
        self.0.trim_start_matches("gc._msdcs.").split('.').all(|label| {
            label.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'-')
                && label.trim_matches('-') == label
        })
    }

    /// Returns the name as dotted text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the first label, and the other labels, which may be empty.
    pub(crate) fn split(&self) -> (&str, &str) {
        self.0.split_once('.').unwrap_or((&self.0, ""))
    }

    /// Returns the first label.
    pub(crate) fn first_label(&self) -> DnsName {
        DnsName(self.split().0.into())
    }

    /// Returns the name without its first label, or `None` if it has only one.
    pub fn parent(&self) -> Option<DnsName> {
        self.0.split_once('.').map(|(_, rest)| DnsName(rest.into()))
    }

    /// Returns `true` if the name is a single label.
    pub fn is_short(&self) -> bool {
        !self.0.contains('.')
    }

    /// Appends `suffix` to the name. Returns `None` if the result would be too long.
    pub fn with_suffix(&self, suffix: &DnsName) -> Option<DnsName> {
        self.join(&suffix.0)
    }

    /// Returns the mDNS form of a single-label name, `name.local` (RFC 6762 section 3).
    pub(crate) fn in_mdns(&self) -> Option<DnsName> {
        self.join("local")
    }

    fn join(&self, suffix: &str) -> Option<DnsName> {
        (self.0.len() + suffix.len() < NAME_MAX)
            .then(|| DnsName([&self.0, ".", suffix].concat().into()))
    }

    /// Returns `true` if the name is `zone` or lies below it.
    pub fn is_in(&self, zone: &DnsName) -> bool {
        self.0.strip_suffix(&*zone.0).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
    }
}

impl Borrow<str> for DnsName {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for DnsName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
