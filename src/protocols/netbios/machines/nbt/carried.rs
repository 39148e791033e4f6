//! The state of a client that outlasts the host's address.
//!
//! A host that loses its address has no NetBT client until it gets another one. Its programs and
//! users do not notice, so the new client claims the names that they were using.

use super::client::NbtClient;
use super::identity::StartupName;
use super::lmhosts::table::FileServer;
use super::name_table::{AfterRelease, LocalName};
use super::types::NameUse;
use winstorm_wire::NetbiosName;

/// The part of a client's state that the host's programs and users have set up.
#[derive(Clone, Debug)]
pub(crate) struct CarriedState {
    /// The names in use, each as an entry whose claim has not started.
    names: Vec<LocalName>,
    preloaded_from: Vec<(FileServer, bool)>,
    server_name_lost: bool,
}

impl CarriedState {
    /// Adds or removes a unique name, for a service that changes while the host has no client.
    pub(crate) fn set_name(&mut self, name: NetbiosName, is_wanted: bool) {
        self.names.retain(|held| held.name != name);
        if is_wanted {
            self.names.push(LocalName::new(StartupName::after_startup(name, NameUse::Unique)));
        }
    }
}

impl NbtClient {
    /// Returns the state that a later client of this host continues with.
    ///
    /// Names that other services have claimed by a call are left out, because those services start
    /// again with the new address.
    pub(crate) fn carried_state(&self) -> CarriedState {
        let pending = self.pending.as_deref();
        let carry = |held: &LocalName| {
            let claims = pending.iter().flat_map(|pending| &pending.claims);
            let callers =
                claims.filter(|claim| claim.name == held.name && held.is_on(claim.adapter));
            let users = usize::from(held.users).saturating_sub(callers.count()) as u8;
            let is_leaving = held.is_being_released() && held.after_release == AfterRelease::Remove;
            let LocalName { name, kind, service, is_user_name: user, .. } = *held;
            let fresh = LocalName::new(StartupName { name, kind, service, user });
            (users > 0 && !is_leaving).then_some(LocalName { users, ..fresh })
        };
        CarriedState {
            names: self.names.iter().filter_map(carry).collect(),
            preloaded_from: self.included_files_read(),
            server_name_lost: self.server_name_lost,
        }
    }

    /// Replaces the startup names of a client that has not started yet with the carried `state`.
    pub(crate) fn restore(&mut self, state: CarriedState) {
        self.names = state.names;
        self.server_name_lost = state.server_name_lost;
        if !state.preloaded_from.is_empty() {
            self.pending.get_or_insert_default().preloaded_from = state.preloaded_from;
        }
    }

    /// Returns the servers from which the client has preloaded included LMHOSTS files.
    pub(super) fn included_files_read(&self) -> Vec<(FileServer, bool)> {
        let tried = self.pending.iter().flat_map(|pending| &pending.preloaded_from);
        tried.copied().filter(|&(_, answered)| answered).collect()
    }
}
