//! The hook through which another plugin takes over the name lookups of a host.

use crate::host::dry_run::{DryRun, Found};
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{HostId, World};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::CallerKind;

/// The functions through which another plugin takes over a host's name lookups. The plugin then
/// decides whether and when a lookup uses NetBIOS.
///
/// A plugin registers its hook with `WorldPlan::set_part_of_group`. A host without a hook passes
/// its lookups straight to NetBT.
pub struct ResolverHook {
    /// Starts a lookup on a host that is running and has an address.
    pub resolve: fn(HostId, LookupRequest, &mut World, &mut Kernel),
    /// Returns what a lookup of a name by a kind of program would find.
    pub dry_run: fn(NetbiosName, CallerKind, &mut DryRun<'_>) -> Option<Found>,
    /// Empties the name cache that the resolver keeps in place of NetBT's, if there is one.
    pub purge_names: fn(HostId, &mut World, &mut Kernel),
    /// Returns whether the first label of the host's current DNS domain is the given name,
    /// ignoring case.
    pub is_in_domain: fn(HostId, &str, &World) -> bool,
}

// The plan digest hashes this text, so it must not contain the addresses of the functions.
impl std::fmt::Debug for ResolverHook {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ResolverHook")
    }
}

/// A lookup that is passed to a [`ResolverHook`].
#[derive(Copy, Clone, Debug)]
pub struct LookupRequest {
    /// The number that identifies this lookup. The resolver must report the result with the same
    /// number.
    pub request: u32,
    /// The name to resolve.
    pub name: NetbiosName,
    /// The kind of program that asks.
    pub program: CallerKind,
    /// Whether cached answers may be used; if not, the cache is flushed first.
    pub use_cache: bool,
}
