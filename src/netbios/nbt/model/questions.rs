//! The questions about NetBIOS names that the investigators of other protocols can ask.

use winstorm_scenario::HostRef;
use winstorm_wire::NetbiosName;

/// The question why a host cannot resolve a NetBIOS name. The answer is based on the host's latest
/// attempt, or on the current state if the host has made none.
pub struct UnresolvedName {
    /// The host that needs the name.
    pub client: HostRef,
    /// The name to resolve.
    pub name: NetbiosName,
}

/// The question why a WINS server has no active record of a name.
pub struct MissingRecord {
    /// The host that runs the server.
    pub server: HostRef,
    /// The name of the record.
    pub name: NetbiosName,
}
