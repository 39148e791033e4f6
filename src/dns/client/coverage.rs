//! The state coverage of the resolver: what a lookup waits for against responses and timers.

use super::Resolver;
use super::io::ResolverInput;
use super::search::NameSearch;
use crate::{DnsBody, DnsMessage, PORT};
use winstorm_base::{CellCounts, SimTime, state_machine};

state_machine! {
    /// The sources whose responses a lookup waits for.
    static RESOLVER = "DNS resolver";
    enum State {
        NoLookup = "no lookup",
        Dns = "asking DNS",
        Link = "asking the link",
        Netbios = "asking NetBT",
        Several = "asking several",
    }
    enum Input {
        Found = "positive response",
        NotFound = "negative response",
        Error = "error response",
        NetbiosResult = "NetBT result",
        Timeout = "query timeout",
        HeadStart = "head start ends",
    }
    impossible {
        (NoLookup, Timeout | HeadStart) => "The timers are part of the lookup.",
        (Netbios, Found | NotFound | Error | Timeout) =>
            "Only an open query has a timeout or links a response to a lookup.",
    }
}

impl Resolver {
    pub(super) fn cover_input(&self, input: &ResolverInput<'_>, cells: &mut CellCounts) {
        let mut searches = self.searches.iter();
        let (search, input) = match *input {
            ResolverInput::Netbios { request, .. } => {
                (searches.find(|search| search.request == request), Input::NetbiosResult)
            }
            ResolverInput::Datagram { bytes, .. } => {
                let Some(DnsMessage { id, body: DnsBody::Answer(answer), .. }) =
                    DnsMessage::decode(bytes)
                else {
                    return;
                };
                let input = if !answer.is_final() {
                    Input::Error
                } else if answer.addresses.is_empty() {
                    Input::NotFound
                } else {
                    Input::Found
                };
                (searches.find(|search| search.open.iter().any(|query| query.id == id)), input)
            }
            _ => return,
        };
        cells.record(search.map_or(State::NoLookup, state_of), input);
    }

    /// Records the timers that are due at `now`, all with the state before the first is handled.
    pub(super) fn cover_timers(&self, now: SimTime, cells: &mut CellCounts) {
        for search in &self.searches {
            // A query that has not been sent yet is due at once, which is not a timeout.
            for _ in search.open.iter().filter(|query| query.sent > 0 && query.due <= now) {
                cells.record(state_of(search), Input::Timeout);
            }
            if search.next_stage_at <= now {
                cells.record(state_of(search), Input::HeadStart);
            }
        }
    }
}

fn state_of(search: &NameSearch) -> State {
    let asks = |is_dns| search.open.iter().any(|query| (query.port == PORT) == is_dns);
    match (asks(true), asks(false), search.pending_netbios > 0) {
        (false, false, false) => State::NoLookup,
        (true, false, false) => State::Dns,
        (false, true, false) => State::Link,
        (false, false, true) => State::Netbios,
        _ => State::Several,
    }
}
