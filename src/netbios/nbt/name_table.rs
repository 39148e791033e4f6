//! The table of local names: what each is, how it stands, and what is being done about it.

use super::identity::StartupName;
use super::patience::Patience;
use super::types::{NameState, NameUse, NbtOutput, Registrar};
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;

/// What is being done about a name. Every phase but `Idle` has a request outstanding.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum NamePhase {
    /// Nothing; the timer says when the next thing begins.
    Idle,
    /// A registration request is at a server.
    Claim,
    /// A registration request has been broadcast.
    ClaimBroadcast,
    /// The overwrite demand that ends a broadcast claim has been sent.
    Overwrite,
    /// A refresh request is at a server.
    Refresh,
    /// A refresh request is at the configured primary while another server is in use.
    Probe,
    /// A release request is at a server.
    Release,
    /// A release demand has been broadcast.
    ReleaseBroadcast,
}

/// Why a name is being released.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum AfterRelease {
    /// It goes.
    Remove,
    /// It is claimed again (`nbtstat -RR`).
    ClaimAgain,
}

/// A local name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct LocalName {
    pub name: NetbiosName,
    pub kind: NameUse,
    pub state: NameState,
    pub phase: NamePhase,
    pub after_release: AfterRelease,
    /// When the phase's wait ends; in `Idle`, when the next claim or refresh begins.
    pub timer: SimTime,
    /// When a server last granted the name.
    pub granted_at: SimTime,
    /// Seconds granted; `TTL_FOREVER` without end.
    pub ttl: u32,
    /// Transaction id of the outstanding request.
    pub id: u16,
    /// The server that has the request.
    pub server: u8,
    /// Servers that had it before.
    pub turns: u8,
    /// Times the request was sent to this server, or broadcast.
    pub tries: u8,
    /// The adapter that has the name, or `ALL_ADAPTERS`.
    pub adapter: u8,
    /// Which of the host's addresses the request is about.
    pub address: u8,
    /// Services that use the name.
    pub users: u8,
    /// Place in the order of the services' starts.
    pub service: u8,
    /// Leaves at log-off.
    pub of_user: bool,
    /// The last refresh found no server: the timer is a retry.
    pub failed: bool,
    /// The next thing is a claim even though the name is registered: the servers have changed.
    pub claim_again: bool,
}

/// A time to live without end.
pub(super) const TTL_FOREVER: u32 = u32::MAX;

/// Stands for an adapter where a name, or a query, is the whole host's.
pub(super) const ALL_ADAPTERS: u8 = u8::MAX;

impl LocalName {
    /// A name nobody has claimed yet.
    pub fn new(startup: StartupName) -> LocalName {
        LocalName {
            name: startup.name,
            kind: startup.kind,
            state: NameState::Registering,
            phase: NamePhase::Idle,
            after_release: AfterRelease::Remove,
            timer: SimTime::MAX,
            granted_at: SimTime::ZERO,
            ttl: TTL_FOREVER,
            id: 0,
            server: 0,
            turns: 0,
            tries: 0,
            adapter: ALL_ADAPTERS,
            address: 0,
            users: 1,
            service: startup.service,
            of_user: startup.user,
            failed: false,
            claim_again: false,
        }
    }

    /// Whether the host holds the name and may use and defend it.
    pub fn is_held(&self) -> bool {
        matches!(self.state, NameState::Registered { .. }) && !self.is_leaving()
    }

    /// Whether the name is being released.
    pub fn is_leaving(&self) -> bool {
        matches!(self.phase, NamePhase::Release | NamePhase::ReleaseBroadcast)
    }

    /// Whether a server has granted the name.
    pub fn is_at_server(&self) -> bool {
        matches!(self.state, NameState::Registered { by: Registrar::Wins(_) })
    }

    /// Whether only the subnet knows of it.
    pub fn is_by_broadcast(&self) -> bool {
        self.state == NameState::Registered { by: Registrar::Broadcast }
    }

    /// Whether the outstanding request is at a server.
    pub fn asks_server(&self) -> bool {
        matches!(
            self.phase,
            NamePhase::Claim | NamePhase::Refresh | NamePhase::Probe | NamePhase::Release
        )
    }

    /// How its request is waited for.
    pub fn patience(&self) -> Patience {
        match self.phase {
            _ if !self.asks_server() => Patience::Broadcast,
            _ if self.turns > 0 => Patience::PassedOn,
            NamePhase::Refresh => Patience::Refresh,
            _ => Patience::Change,
        }
    }

    /// Whether the subnet is being asked for it.
    pub fn is_claimed_by_broadcast(&self) -> bool {
        matches!(self.phase, NamePhase::ClaimBroadcast | NamePhase::Overwrite)
    }

    /// Whether this adapter has it.
    pub fn is_on(&self, adapter: u8) -> bool {
        self.adapter == adapter || self.adapter == ALL_ADAPTERS || adapter == ALL_ADAPTERS
    }

    /// The adapter that has it, unless all do.
    pub fn only_adapter(&self) -> Option<u8> {
        (self.adapter != ALL_ADAPTERS).then_some(self.adapter)
    }

    /// The output that tells its state.
    pub fn state_output(&self) -> NbtOutput {
        let LocalName { name, kind, state, .. } = *self;
        NbtOutput::NameState { name, kind, state, adapter: self.only_adapter() }
    }

    /// Whether it is a group.
    pub fn is_group(&self) -> bool {
        self.kind == NameUse::Group
    }
}
