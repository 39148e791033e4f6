//! Compares the answers that the WINS servers would give.
//!
//! Each server has a running [fingerprint](DatabaseFingerprint) of its answers, so a comparison
//! takes constant time. A release does not replicate (MS-WINSRA 3.2.5.1): the partners keep
//! whatever they had of the name until its owner turns the record into a tombstone, days later. A
//! name is therefore left out of the comparison, on all servers, while it is merely released.

use crate::host::operations::NetbiosHostExt;
use crate::host::wins_events::{DatabaseFingerprint, RecordView};
use crate::machines::wins::{NameRecord, NameTable, Observation, RecordState, WinsServer};
use std::borrow::Cow;
use winstorm_base::NameInterner;
use winstorm_sim::{HostId, World};
use winstorm_wire::{NetbiosName, ScopeId};

/// The current databases of the servers, which are identified by their indexes.
#[derive(Clone)]
pub(super) struct Databases {
    servers: Vec<Database>,
    /// The names that have ever been released. Their numbers index `released`.
    numbers: NameInterner,
    released: Vec<ReleasedName>,
    /// The number of names that are released now.
    released_count: usize,
}

#[derive(Clone, Default)]
struct Database {
    /// The host that runs the server and is not paused, if there is one.
    host: Option<HostId>,
    fingerprint: DatabaseFingerprint,
    /// The part of the fingerprint that comes from released names.
    left_out: u64,
}

/// A name that is or has been released. Entries are reused, because most hosts release their names
/// again and again.
#[derive(Clone, Default)]
struct ReleasedName {
    /// The server that has the released record, or `None` if the name is no longer released.
    by: Option<usize>,
    /// The servers that still answer for the name.
    answers: Vec<LeftOutAnswer>,
}

#[derive(Copy, Clone)]
struct LeftOutAnswer {
    server: usize,
    hash: u64,
}

impl Databases {
    /// Creates the state of `count` servers, none of which is running.
    pub(crate) fn new(count: usize) -> Databases {
        Databases {
            servers: vec![Database::default(); count],
            numbers: NameInterner::default(),
            released: Vec::new(),
            released_count: 0,
        }
    }

    /// Returns `true` if all of `servers` are running and would give equal answers.
    #[inline]
    pub(super) fn agree(&self, servers: impl IntoIterator<Item = usize>) -> bool {
        let mut first = None;
        servers.into_iter().all(|server| {
            let Database { host, fingerprint, left_out } = &self.servers[server];
            let answers = fingerprint.answers ^ left_out;
            host.is_some() && *first.get_or_insert(answers) == answers
        })
    }

    /// Returns the host that runs `server` and is not paused, if there is one.
    pub(crate) fn host(&self, server: usize) -> Option<HostId> {
        self.servers[server].host
    }

    /// Returns the state machine of `server`, or `None` if it is not running.
    pub(crate) fn running<'a>(&self, server: usize, world: &'a World) -> Option<&'a WinsServer> {
        world.host(self.host(server)?).wins()
    }

    /// Returns a hash of the answers of `server` for `name` in all scopes, which is 0 if they are
    /// negative. Returns `None` if the server is not running.
    pub(crate) fn answer(&self, server: usize, name: NetbiosName, world: &World) -> Option<u64> {
        let records = records_of(&self.running(server, world)?.core().names, name);
        Some(records.fold(0, |hash, record| hash ^ RecordView::of(&record).answer()))
    }

    /// Returns the number of active and released records of `server`, or `None` if it is not
    /// running.
    pub(super) fn name_count(&self, server: usize) -> Option<u64> {
        let database = &self.servers[server];
        database.host.map(|_| database.fingerprint.names)
    }

    /// Returns `true` if `name` is left out of the comparison.
    pub(crate) fn is_released(&self, name: &NetbiosName) -> bool {
        self.released_number(name).is_some()
    }

    /// Records that `host` now runs `server`, or that no host does.
    pub(super) fn set_host(&mut self, server: usize, host: Option<HostId>, world: &World) {
        self.servers[server].host = host;
        let Some(host) = host.map(|host| world.host(host)) else { return };
        let (Some(wins), Some(fingerprint)) = (host.wins(), host.wins_fingerprint()) else {
            unreachable!("the host runs the server")
        };
        self.servers[server].fingerprint = fingerprint;
        for number in 0..self.released.len() {
            let Some(by) = self.released[number].by else { continue };
            let name = NetbiosName::from_bytes(self.numbers.names()[number]);
            if by == server && !has_released(&wins.core().names, name) {
                // The server has lost the release, or its whole database.
                self.include(number);
            } else {
                self.leave_out_answer(number, server, world);
            }
        }
    }

    /// Records the new fingerprint of the instance of `server` on `host`.
    #[inline]
    pub(super) fn set_fingerprint(
        &mut self,
        server: usize,
        host: HostId,
        new: DatabaseFingerprint,
    ) {
        if self.servers[server].host == Some(host) {
            self.servers[server].fingerprint = new;
        }
    }

    /// Records an observation of `server` that may begin or end the release of a name. Returns
    /// `true` if it does.
    #[inline]
    pub(super) fn on_observation(
        &mut self,
        server: usize,
        seen: &Observation,
        world: &World,
    ) -> bool {
        match *seen {
            Observation::State { name, after: Some(RecordState::Released), .. } => {
                self.leave_out(name, server, world);
                true
            }
            // A new version, such as a tombstone or a registration elsewhere, does replicate.
            Observation::State { name, before: Some(RecordState::Released), .. }
            | Observation::VersionAssigned { name, .. } => {
                let Some(number) = self.released_number(&name) else { return false };
                self.include(number);
                true
            }
            _ => false,
        }
    }

    /// Records that the record of `name` on `server` may have changed. Returns `true` if the name
    /// is released, so that the result of the comparison may have changed too.
    #[inline]
    pub(crate) fn on_record(&mut self, server: usize, name: &NetbiosName, world: &World) -> bool {
        let Some(number) = self.released_number(name) else { return false };
        self.leave_out_answer(number, server, world);
        true
    }

    #[inline]
    fn released_number(&self, name: &NetbiosName) -> Option<usize> {
        if self.released_count == 0 {
            return None;
        }
        self.numbers.find(name.as_bytes()).filter(|&number| self.released[number].by.is_some())
    }

    /// Leaves `name`, which the server `by` has released, out of the comparison.
    fn leave_out(&mut self, name: NetbiosName, by: usize, world: &World) {
        let number = self.numbers.intern(name.as_bytes());
        if number == self.released.len() {
            self.released.push(ReleasedName::default());
        }
        if self.released[number].by.replace(by).is_none() {
            self.released_count += 1;
        }
        for server in 0..self.servers.len() {
            self.leave_out_answer(number, server, world);
        }
    }

    /// Leaves the current answer of `server` for a released name out of its fingerprint. The answers
    /// of a server that is not running are read when it starts.
    fn leave_out_answer(&mut self, number: usize, server: usize, world: &World) {
        let name = NetbiosName::from_bytes(self.numbers.names()[number]);
        let Some(hash) = self.answer(server, name, world) else { return };
        let database = &mut self.servers[server];
        let answers = &mut self.released[number].answers;
        match answers.binary_search_by_key(&server, |answer| answer.server) {
            Ok(place) => database.left_out ^= std::mem::replace(&mut answers[place].hash, hash),
            Err(place) if hash != 0 => answers.insert(place, LeftOutAnswer { server, hash }),
            Err(_) => {}
        }
        database.left_out ^= hash;
    }

    /// Includes a name that has been released in the comparison again.
    fn include(&mut self, number: usize) {
        let released = &mut self.released[number];
        released.by = None;
        self.released_count -= 1;
        for LeftOutAnswer { server, hash } in released.answers.drain(..) {
            self.servers[server].left_out ^= hash;
        }
    }
}

fn has_released(table: &NameTable, name: NetbiosName) -> bool {
    records_of(table, name).any(|record| record.state == RecordState::Released)
}

/// Returns the records of `name` in all scopes, because observations do not name the scope.
fn records_of(table: &NameTable, name: NetbiosName) -> impl Iterator<Item = Cow<'_, NameRecord>> {
    table.get(&name, &ScopeId::none()).into_iter().chain(table.in_scopes(name))
}
