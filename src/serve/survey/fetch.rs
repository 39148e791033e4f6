//! Fetches the lists of all browsers concurrently, using the browser service's own session code.

use super::SurveyOptions;
use super::discovery::SURVEY_CLIENT_NAME;
use super::findings::{BrowserLists, SurveyedHost};
use crate::client::duration;
use crate::clock::RealClock;
use crate::network::streams::StreamTable;
use mio::{Events, Poll};
use std::io;
use std::net::Ipv4Addr;
use winstorm_base::{Outbox, SimDuration};
use winstorm_browser::fetch::{
    FetchFailure, FetchRequest, ListQuestion, ListResponse, ListSessions, ListSource, NOT_ACCEPTED,
    SessionOutput, SessionProfile,
};
use winstorm_browser::wire::browse::ServerType;
use winstorm_netbios::wins::StreamId;
use winstorm_wire::Suffix;

/// The timeout for fetching browse lists, as a multiple of the survey's timeout for one round of
/// queries.
const FETCH_ROUNDS: u64 = 20;

struct NoLists;

impl ListSource for NoLists {
    fn list(&self, _: u8, _: ListQuestion, _: &[u8], _: &mut ListResponse) -> Result<(), u16> {
        Err(NOT_ACCEPTED)
    }
}

/// Fetches the lists of the browsers that have not been queried yet.
pub(super) fn fetch_lists(hosts: &mut [SurveyedHost], options: &SurveyOptions) -> io::Result<()> {
    let timeout = SimDuration(options.timeout.0.saturating_mul(FETCH_ROUNDS));
    let profile = SessionProfile {
        smb1: true,
        anonymous: true,
        long_lists: true,
        keep_connection: timeout,
        timeout,
    };
    let mut sessions = ListSessions::new(profile, SURVEY_CLIENT_NAME);
    let mut out = Outbox::default();
    sessions.scope = options.scope.clone();
    let mut poll = Poll::new()?;
    let mut events = Events::with_capacity(256);
    let mut clock = RealClock::start();
    let mut streams = StreamTable::new(poll.registry().try_clone()?, 0);

    let mut now = clock.now().time;
    let mut open = 0;
    let end = now + timeout;
    let due = (0..).zip(&mut *hosts).filter(|(_, host)| host.is_browser() && host.lists.is_none());
    for (request, host) in due {
        host.lists = Some(Err(FetchFailure::TimedOut));
        sessions.fetch(fetch_request(request, host), now, &mut out);
        open += 1;
    }
    while open > 0 && now < end {
        if out.items.is_empty() {
            // Stopping and continuing the process interrupts the wait, and leaves `events` empty.
            if let Err(error) = poll.poll(&mut events, Some(duration(end.since(now))))
                && error.kind() != io::ErrorKind::Interrupted
            {
                return Err(error);
            }
            now = clock.now().time;
            for event in &events {
                streams.handle_ready(event.token(), now, &mut |id, event| {
                    sessions.stream(id, event, &NoLists, now, &mut out)
                });
            }
        }
        for output in std::mem::take(&mut out.items) {
            match output {
                SessionOutput::Connect { stream, to, .. } => {
                    streams.connect(StreamId(stream), Ipv4Addr::UNSPECIFIED, to, now)
                }
                SessionOutput::Send { stream, bytes } => {
                    streams.send(StreamId(stream), out.bytes(bytes), now)
                }
                SessionOutput::Close { stream } => streams.close(StreamId(stream), now),
                SessionOutput::Fetched { request, lists } => {
                    hosts[request as usize].lists =
                        Some(lists.map(|lists| BrowserLists::new(&lists, options.code_page)));
                    open -= 1;
                }
            }
        }
        streams.emit_events(&mut |id, event| sessions.stream(id, event, &NoLists, now, &mut out));
    }
    Ok(())
}

fn fetch_request(request: u32, host: &SurveyedHost) -> FetchRequest {
    let question = |types| ListQuestion { types, domain: Some(host.workgroup) };
    let questions = [ServerType::ALL, ServerType::DOMAIN_ENUM].map(question).into();
    let server = host.name.with_suffix(Suffix::SERVER);
    FetchRequest { request, adapter: 0, server, address: host.address, questions }
}
