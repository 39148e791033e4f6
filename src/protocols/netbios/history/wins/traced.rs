//! A copy of a server's records, against which a trace describes each change.

use crate::host::wins_events::WinsProtocolEvent;
use crate::machines::wins::{NameRecord, Observation, VersionId, WinsServer};
use std::borrow::Cow;
use winstorm_base::SortedMap;
use winstorm_wire::NetbiosName;

/// The state of a server before the event that is being described.
#[derive(Clone, Default)]
pub(crate) struct TracedServer {
    pub(crate) records: SortedMap<NetbiosName, NameRecord>,
    /// The highest version that the server has assigned.
    pub(crate) version: VersionId,
    /// The name whose challenge has just ended.
    pub(crate) challenged: Option<NetbiosName>,
}

/// Returns the record for `name` without a scope or, failing that, in the first scope that has one.
pub(crate) fn record_of(wins: &WinsServer, name: NetbiosName) -> Option<Cow<'_, NameRecord>> {
    let table = &wins.core().names;
    table.get(&name, &Default::default()).or_else(|| table.in_scopes(name).next())
}

impl TracedServer {
    /// Records `event`. `wins` is the server after the event, unless it has stopped.
    pub(crate) fn record(&mut self, event: &WinsProtocolEvent, wins: Option<&WinsServer>) {
        match (*event, wins) {
            (WinsProtocolEvent::Up, Some(wins)) => {
                let records = wins.core().names.iter();
                self.records = records.map(|record| (record.name, record.into_owned())).collect();
            }
            (WinsProtocolEvent::Record { name, .. }, Some(wins)) => match record_of(wins, name) {
                Some(record) => {
                    self.records.insert(name, record.into_owned());
                    self.challenged.take_if(|challenged| *challenged == name);
                }
                None => _ = self.records.remove(&name),
            },
            (WinsProtocolEvent::Observed(Observation::ChallengeEnded { name, .. }), _) => {
                self.challenged = Some(name);
            }
            (WinsProtocolEvent::Observed(Observation::VersionAssigned { version, .. }), _) => {
                self.version = self.version.max(version);
            }
            _ => {}
        }
    }
}
