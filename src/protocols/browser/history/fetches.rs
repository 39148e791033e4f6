//! The transfers of browse lists between browsers.

use crate::host::events::BrowserId;
use crate::machines::fetch::FetchFailure;
use crate::machines::io::ListKind;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::Recording;
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

#[derive(Clone, Default)]
pub(crate) struct Fetches {
    /// The latest fetch, by the fetching host, the name of the source and the fetching adapter.
    latest: SortedMap<(HostId, NetbiosName, u8), Fetch>,
    /// The number of fetches that failed.
    pub failures: u64,
    /// The traffic of the sessions that fetched lists, in bytes.
    pub bytes: u64,
}

/// One browser's attempt to fetch the lists of another.
#[derive(Copy, Clone)]
pub(crate) struct Fetch {
    /// The time at which the attempt finished.
    pub at: SimTime,
    pub outcome: Result<(), FetchFailure>,
    /// For each [`ListKind`], the last name that was received if the list was truncated.
    pub truncated_after: [Option<NetbiosName>; 2],
}

impl Fetches {
    /// Returns the latest fetch of `host` from the browser `from`, on any adapter.
    pub(crate) fn latest(&self, host: HostId, from: NetbiosName) -> Option<Fetch> {
        let adapters = self.latest.range((host, from, 0)..=(host, from, u8::MAX));
        adapters.map(|(_, fetch)| *fetch).max_by_key(|fetch| fetch.at)
    }

    /// Returns each host that has fetched lists with each of its sources, once for each adapter.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (HostId, NetbiosName)> {
        self.latest.keys().map(|&(host, from, _)| (host, from))
    }

    pub(super) fn record(
        &mut self,
        (host, adapter): BrowserId,
        from: NetbiosName,
        outcome: Result<(), FetchFailure>,
        run: &mut Recording<'_>,
    ) {
        let fetch = Fetch { at: run.now, outcome, truncated_after: [None; 2] };
        let previous = self.latest.insert((host, from, adapter), fetch);
        let Err(why) = outcome else { return };
        self.failures += 1;
        // The timeline shows only the first of a series of failures.
        if previous.is_none_or(|previous| previous.outcome.is_ok()) {
            run.note(host, format!("cannot fetch the browse list from {}: {why}", from.text()));
        }
    }

    /// Notes that a list of the latest fetch from the browser `from` ended after the name `last`.
    pub(super) fn record_truncation(
        &mut self,
        (host, adapter): BrowserId,
        from: NetbiosName,
        kind: ListKind,
        last: NetbiosName,
    ) {
        let fetch =
            self.latest.get_mut(&(host, from, adapter)).expect("the fetch is reported first");
        fetch.truncated_after[kind as usize] = Some(last);
    }
}
