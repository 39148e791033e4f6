//! The keys that several steps, faults and conditions have in common.

use winstorm_language::Keys;
use winstorm_language::document::Item;

#[derive(Keys)]
pub(crate) struct TargetKeys<'a> {
    /// The hosts to act on. Cluster nodes can also be selected as `quorum-owner`, `owner-of GROUP`,
    /// `both-nodes` or `all but owner-of GROUP`.
    #[key(required, kind = Hosts)]
    pub on: Option<&'a Item>,
}

#[derive(Keys)]
pub(crate) struct RegistryPathKeys<'a> {
    /// The registry key, relative to HKEY_LOCAL_MACHINE or with a root such as `HKLM`.
    #[key(required, kind = Text)]
    pub key: Option<&'a Item>,
}
