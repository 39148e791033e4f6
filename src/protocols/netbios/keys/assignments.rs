//! Declarations in a plan that a NetBIOS name gets or loses a holder.

use std::net::Ipv4Addr;
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// A declaration that a host or address receives a name during the run.
///
/// If a step assigns the name, the declaration is stored in that step's facts. If a running service
/// claims the name, the declaration is stored in the plan's `parts`.
#[derive(Copy, Clone, Debug)]
pub struct NameAssignment {
    /// The assigned name.
    pub name: NetbiosName,
    /// Whether the name is a group name.
    pub group: bool,
    /// The host or address that receives the name.
    pub holder: Assignee,
}

/// The receiver of a [`NameAssignment`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Assignee {
    /// A host that claims the name.
    Host(HostId),
    /// An address to which the name is mapped manually.
    Address(Ipv4Addr),
}

/// A declaration in the plan that a name is an alias for a host. The name refers to the host,
/// whatever its current address, although the name is not in the host's name table.
#[derive(Debug)]
pub struct NetbiosAlias(pub NetbiosName, pub HostId);

/// A declaration that a step releases this name or deletes its WINS record. Attached to the step as
/// a fact.
pub(crate) struct NameWithdrawal(pub NetbiosName);
