//! The local name table: each name's kind, state and operation in progress.

use super::identity::StartupName;
use super::retry::RetryPolicy;
use super::types::{NameState, NameUse, NbtOutput, Registrar};
use winstorm_base::{SimDuration, SimTime};
use winstorm_wire::NetbiosName;

/// The operation in progress for a name. Every phase except `Idle` has an outstanding request.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum NamePhase {
    /// No operation is in progress. The timer marks the start of the next one.
    Idle,
    /// A registration request has been sent to a server.
    Claim,
    /// A registration request has been broadcast.
    ClaimBroadcast,
    /// The overwrite demand that ends a broadcast claim has been sent.
    Overwrite,
    /// A refresh request has been sent to a server.
    Refresh,
    /// A refresh request has been sent to the configured primary while another server is in use.
    Probe,
    /// A release request has been sent to a server.
    Release,
    /// A release demand has been broadcast.
    ReleaseBroadcast,
}

/// The action to take once a name has been released.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum AfterRelease {
    /// Remove the name from the table.
    Remove,
    /// Claim the name again (`nbtstat -RR`).
    ClaimAgain,
}

/// An entry in the local name table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct LocalName {
    pub name: NetbiosName,
    pub kind: NameUse,
    pub state: NameState,
    pub phase: NamePhase,
    pub after_release: AfterRelease,
    /// The time at which the outstanding request times out. In the `Idle` phase, the time at which
    /// the next claim or refresh begins.
    pub timer: SimTime,
    /// When a server last granted the name.
    pub granted_at: SimTime,
    /// The granted time to live in seconds, or `TTL_FOREVER` if it never expires.
    pub ttl: u32,
    /// Transaction id of the outstanding request.
    pub id: u16,
    /// Index of the server to which the request was sent.
    pub server: u8,
    /// Number of servers that were tried before the current one.
    pub servers_tried: u8,
    /// The number of times that the request has been sent to the current server or, for a broadcast
    /// request, has been broadcast.
    pub tries: u8,
    /// The index of the adapter on which the name is registered, or `ALL_ADAPTERS`.
    pub adapter: u8,
    /// The index, among the host's addresses, of the address that the current request is about.
    pub address: u8,
    /// Number of services that use the name.
    pub users: u8,
    /// The position of the name's service in the start order.
    pub service: u8,
    /// Whether the name belongs to the user and is released at logoff.
    pub is_user_name: bool,
    /// Whether the last refresh reached no server, in which case the timer is for a retry.
    pub failed: bool,
    /// Whether the name must be registered again instead of refreshed, because the client's name
    /// servers have changed.
    pub claim_again: bool,
}

/// The time to live of a name that never expires.
pub(super) const TTL_FOREVER: u32 = u32::MAX;

/// The adapter index of a name or query that applies to the whole host.
pub(super) const ALL_ADAPTERS: u8 = u8::MAX;

impl LocalName {
    /// Creates an entry whose claim has not started yet.
    pub(super) fn new(startup: StartupName) -> LocalName {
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
            servers_tried: 0,
            tries: 0,
            adapter: ALL_ADAPTERS,
            address: 0,
            users: 1,
            service: startup.service,
            is_user_name: startup.user,
            failed: false,
            claim_again: false,
        }
    }

    /// Whether the host holds the name and may use and defend it.
    pub(super) fn is_held(&self) -> bool {
        matches!(self.state, NameState::Registered { .. }) && !self.is_being_released()
    }

    /// Whether the name is being released.
    pub(crate) fn is_being_released(&self) -> bool {
        matches!(self.phase, NamePhase::Release | NamePhase::ReleaseBroadcast)
    }

    /// Whether a server has granted the name.
    pub(crate) fn is_at_server(&self) -> bool {
        matches!(self.state, NameState::Registered { by: Registrar::Wins(_) })
    }

    /// Returns whether a server has granted the name, and no request for it is outstanding.
    pub(super) fn is_idle_at_server(&self) -> bool {
        self.phase == NamePhase::Idle && self.is_at_server()
    }

    /// Returns whether the name is unregistered, and its timer will start a claim.
    pub(super) fn is_claim_scheduled(&self) -> bool {
        self.phase == NamePhase::Idle
            && self.state == NameState::Registering
            && self.timer != SimTime::MAX
    }

    /// Returns the end of the granted time to live, or `None` if the name never expires.
    pub(super) fn expires_at(&self) -> Option<SimTime> {
        (self.ttl != TTL_FOREVER)
            .then(|| self.granted_at + SimDuration::from_secs(u64::from(self.ttl)))
    }

    /// Returns whether the name is registered by broadcast only.
    pub(crate) fn is_by_broadcast(&self) -> bool {
        self.state == NameState::Registered { by: Registrar::Broadcast }
    }

    /// Returns whether the outstanding request was sent to a server.
    pub(crate) fn awaits_server(&self) -> bool {
        matches!(
            self.phase,
            NamePhase::Claim | NamePhase::Refresh | NamePhase::Probe | NamePhase::Release
        )
    }

    /// Returns the retry policy for the outstanding request.
    pub(super) fn retry_policy(&self) -> RetryPolicy {
        match self.phase {
            _ if !self.awaits_server() => RetryPolicy::Broadcast,
            _ if self.servers_tried > 0 => RetryPolicy::Fallback,
            NamePhase::Refresh => RetryPolicy::Refresh,
            _ => RetryPolicy::Change,
        }
    }

    /// Returns whether a broadcast claim for the name is in progress.
    pub(crate) fn is_claimed_by_broadcast(&self) -> bool {
        matches!(self.phase, NamePhase::ClaimBroadcast | NamePhase::Overwrite)
    }

    /// Returns whether the name applies to `adapter`.
    pub(super) fn is_on(&self, adapter: u8) -> bool {
        self.adapter == adapter || self.adapter == ALL_ADAPTERS || adapter == ALL_ADAPTERS
    }

    /// Returns the name's adapter, or `None` if the name is on all adapters.
    pub(crate) fn only_adapter(&self) -> Option<u8> {
        (self.adapter != ALL_ADAPTERS).then_some(self.adapter)
    }

    /// Returns the output that reports the name's current state.
    pub(crate) fn state_output(&self) -> NbtOutput {
        let LocalName { name, kind, state, .. } = *self;
        NbtOutput::NameState { name, kind, state, adapter: self.only_adapter() }
    }

    pub(super) fn is_group(&self) -> bool {
        self.kind == NameUse::Group
    }
}
