//! Access control for keys: the subset of security descriptors that registry checkpoints need.
//!
//! A descriptor lists accounts and their rights; an unlisted account has none. A key without its
//! own descriptor inherits that of its nearest ancestor with one, and if there is none, all access
//! is allowed. A saved subtree includes its descriptors, so it can carry an account to a node on
//! which that account is unknown (compare Q241796).

use super::path::cmp_names;
use std::ops::BitOr;

/// The group that every account belongs to.
pub const EVERYONE: &str = "Everyone";
/// The maximum number of entries in a security descriptor.
///
/// The limit keeps corrupt input from causing a large allocation. No Windows tool of the simulated
/// era could display this many entries.
pub const GRANTS_MAX: usize = 256;
/// Maximum length of an account name in characters, including the domain and backslash.
pub const ACCOUNT_MAX: usize = 255;

/// A set of access rights to a key.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Rights(u8);

impl Rights {
    pub const NONE: Rights = Rights(0);
    /// The right to query values, enumerate keys and save.
    pub(crate) const READ: Rights = Rights(1);
    /// The right to set and delete values and keys, and to restore a saved subtree.
    pub const WRITE: Rights = Rights(2);
    /// The right to change the security descriptor.
    pub const SECURITY: Rights = Rights(4);
    /// All rights. Q192493 grants this set to the cluster service account.
    pub const FULL: Rights = Rights(7);

    /// Returns `true` if this set includes all of `rights`.
    pub fn contains(self, rights: Rights) -> bool {
        self.0 & rights.0 == rights.0
    }

    pub(super) fn bits(self) -> u8 {
        self.0
    }

    pub(super) fn from_bits(bits: u8) -> Option<Rights> {
        (bits & !Rights::FULL.0 == 0).then_some(Rights(bits))
    }
}

impl BitOr for Rights {
    type Output = Rights;
    fn bitor(self, other: Rights) -> Rights {
        Rights(self.0 | other.0)
    }
}

/// A key's security descriptor: a sorted list of distinct accounts and their rights.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SecurityDescriptor {
    grants: Vec<(Box<str>, Rights)>,
}

impl SecurityDescriptor {
    /// Creates a descriptor with exactly these grants. If an account appears more than once, its
    /// last entry wins.
    pub fn from_grants<'a>(grants: impl IntoIterator<Item = (&'a str, Rights)>) -> Self {
        let mut security = SecurityDescriptor::default();
        for (account, rights) in grants {
            security.grant(account, rights);
        }
        security
    }

    /// Sets the rights of `account`, replacing any previous entry.
    pub fn grant(&mut self, account: &str, rights: Rights) {
        match self.grants.binary_search_by(|(name, _)| cmp_names(name, account)) {
            Ok(at) => self.grants[at].1 = rights,
            Err(at) => self.grants.insert(at, (account.into(), rights)),
        }
    }

    /// Returns `true` if the entries for `account` and [`EVERYONE`] together grant all of `rights`.
    pub fn allows(&self, account: &str, rights: Rights) -> bool {
        let of = |name: &str| {
            let at = self.grants.binary_search_by(|(other, _)| cmp_names(other, name));
            at.map_or(Rights::NONE, |at| self.grants[at].1)
        };
        (of(account) | of(EVERYONE)).contains(rights)
    }

    /// Returns the entries, sorted by account.
    pub fn grants(&self) -> impl ExactSizeIterator<Item = (&str, Rights)> {
        self.grants.iter().map(|(account, rights)| (&**account, *rights))
    }

    /// Returns `true` if the number of entries and all account names are valid.
    pub(super) fn is_valid(&self) -> bool {
        self.grants.len() <= GRANTS_MAX
            && self.grants.iter().all(|(name, _)| is_valid_account(name))
    }
}

/// Returns `true` if `name` is a valid account name.
pub(super) fn is_valid_account(name: &str) -> bool {
    (1..=ACCOUNT_MAX).contains(&name.chars().count()) && !name.chars().any(char::is_control)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_listed_accounts_have_rights() {
        let grants = [(r"CORP\cluster", Rights::FULL), (EVERYONE, Rights::READ)];
        let mut security = SecurityDescriptor::from_grants(grants);
        assert!(security.allows(r"corp\CLUSTER", Rights::FULL));
        assert!(security.allows(r"CORP\other", Rights::READ));
        assert!(!security.allows(r"CORP\other", Rights::WRITE));
        security.grants.retain(|(account, _)| account.as_ref() == EVERYONE);
        assert!(!security.allows(r"CORP\cluster", Rights::READ | Rights::WRITE));
        security.grant(r"CORP\cluster", Rights::WRITE);
        assert!(security.allows(r"CORP\cluster", Rights::READ | Rights::WRITE));
        assert!(!security.allows(r"CORP\cluster", Rights::FULL));
        assert!(!SecurityDescriptor::default().allows(EVERYONE, Rights::READ));
    }

    #[test]
    fn grant_order_does_not_matter() {
        let one = SecurityDescriptor::from_grants([("a", Rights::READ), ("b", Rights::WRITE)]);
        let grants = [("b", Rights::READ), ("b", Rights::WRITE), ("a", Rights::READ)];
        let two = SecurityDescriptor::from_grants(grants);
        assert_eq!(one, two);
        assert_eq!(one.grants().len(), 2);
        assert!(one.is_valid());
        assert!(!SecurityDescriptor::from_grants([("", Rights::READ)]).is_valid());
        assert!(Rights::from_bits(8).is_none());
    }
}
