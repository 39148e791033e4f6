//! Recognizes a partner that is Samba, from which a real server withholds static records.
//!
//! Samba cannot store a static replica. It ends the pull there and requests the same versions next
//! time, so it never gets the later names (measured on 4.17).
//!
//! A repeated request alone proves nothing, because a bad line causes one too. A wrong guess would
//! be for good, since a partner never asks for a version that it has passed. Samba is therefore told
//! by its association handles, which are constants; those of Windows are memory addresses, and ours
//! count from 1. Nothing is stored: the signs return after a restart.

use super::Replication;
use crate::machines::wins::core::Ctx;
use crate::machines::wins::io::{Observation, StreamId};
use crate::machines::wins::record::{Owner, VersionId};

/// The handle in the start requests of Samba's server. Its test suite, which can store static
/// records, sends the same.
const REQUEST_HANDLE: u32 = 0;
/// The handle in the start responses of Samba's server.
const RESPONSE_HANDLE: u32 = 0x1234_5678;

/// What is known of whether a partner is Samba.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum SambaSigns {
    #[default]
    None,
    /// The partner has Samba's handle, and was last sent static records in response to a request
    /// for the versions of `owner` from `first` on.
    Offered { owner: Owner, first: VersionId },
    /// The partner has responded as Samba's server does, or has repeated that request.
    Certain,
}

impl Replication {
    /// Examines the handle that the peer has chosen for the association on `stream`.
    pub(super) fn note_peer_handle(&mut self, stream: StreamId, ctx: &mut Ctx<'_>) {
        let Some(index) = self.watched_partner(stream, ctx) else { return };
        match self.associations[&stream].peer_handle {
            RESPONSE_HANDLE => self.recognize_samba(index, ctx),
            REQUEST_HANDLE => {}
            // Another server may have taken over the address.
            _ => self.states[index].samba = SambaSigns::None,
        }
    }

    /// Examines a request for the versions of `owner` from `first` on, and returns whether it
    /// comes from Samba.
    pub(super) fn is_request_of_samba(
        &mut self,
        stream: StreamId,
        owner: Owner,
        first: VersionId,
        ctx: &mut Ctx<'_>,
    ) -> bool {
        let Some(index) = self.possible_samba(stream, ctx) else {
            // Nothing is remembered of a server that is no partner, so its handle must suffice.
            return ctx.core.has_policy() && self.has_handle_of_samba(stream);
        };
        if self.states[index].samba == (SambaSigns::Offered { owner, first }) {
            self.recognize_samba(index, ctx);
        }
        self.states[index].samba == SambaSigns::Certain
    }

    /// Notes that the response to a request for the versions of `owner` from `first` on has static
    /// records. Samba fails at it, so it sends no other request that has any before it repeats this one.
    pub(super) fn note_statics_sent(
        &mut self,
        stream: StreamId,
        owner: Owner,
        first: VersionId,
        ctx: &Ctx<'_>,
    ) {
        if let Some(index) = self.possible_samba(stream, ctx) {
            self.states[index].samba = SambaSigns::Offered { owner, first };
        }
    }

    fn recognize_samba(&mut self, index: usize, ctx: &mut Ctx<'_>) {
        if self.states[index].samba != SambaSigns::Certain {
            self.states[index].samba = SambaSigns::Certain;
            ctx.observe(Observation::SambaRecognized { partner: self.partners[index].address });
        }
    }

    /// Returns the index of the partner on `stream`, if the association has a handle of Samba's.
    fn possible_samba(&self, stream: StreamId, ctx: &Ctx<'_>) -> Option<usize> {
        let index = self.watched_partner(stream, ctx)?;
        self.has_handle_of_samba(stream).then_some(index)
    }

    fn has_handle_of_samba(&self, stream: StreamId) -> bool {
        matches!(self.associations[&stream].peer_handle, REQUEST_HANDLE | RESPONSE_HANDLE)
    }

    /// Returns the index of the partner on `stream`. A simulated server watches no partner, because
    /// the server that it imitates does not.
    fn watched_partner(&self, stream: StreamId, ctx: &Ctx<'_>) -> Option<usize> {
        if !ctx.core.has_policy() {
            return None;
        }
        self.partner_index(self.associations[&stream].peer)
    }
}
