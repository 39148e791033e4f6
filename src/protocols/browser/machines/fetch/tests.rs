//! Tests of the failures that a client reports when its stream ends.

use super::*;
use crate::machines::wire::browse::{ServerType, to_netbios_name};
use winstorm_wire::Suffix;

struct EmptyLists;

impl ListSource for EmptyLists {
    fn list(&self, _: u8, _: ListQuestion, _: &[u8], _: &mut ListResponse) -> Result<(), u16> {
        Ok(())
    }
}

/// Passes an event to `sessions` and returns the bytes that it sends in response.
fn deliver(sessions: &mut ListSessions, stream: u32, event: SessionEvent<'_>) -> Vec<u8> {
    let mut out = Outbox::default();
    sessions.stream(stream, event, &EmptyLists, SimTime::ZERO, &mut out);
    match out.items.pop() {
        Some(SessionOutput::Send { bytes, .. }) => out.bytes(bytes).to_vec(),
        _ => Vec::new(),
    }
}

/// Returns the failure of a fetch whose stream ends with `end` after `responses` responses.
fn failure_after(responses: usize, end: SessionEvent<'_>) -> FetchFailure {
    let (name, timeout) = (to_netbios_name(b"A", Suffix::WORKSTATION), SimDuration::from_secs(9));
    let profile = SessionProfile {
        smb1: true,
        anonymous: true,
        long_lists: true,
        keep_connection: timeout,
        timeout,
    };
    let [mut client, mut server] = [profile; 2].map(|profile| ListSessions::new(profile, name));
    let questions = [ListQuestion { types: ServerType::ALL, domain: None }].into();
    let fetch =
        FetchRequest { request: 1, adapter: 0, server: name, address: [10; 4].into(), questions };
    let (stream, mut out) = (FIRST_OWN_STREAM | 1, Outbox::default());
    client.fetch(fetch, SimTime::ZERO, &mut out);
    deliver(&mut server, 1, SessionEvent::Accepted { adapter: 0 });
    let mut request = deliver(&mut client, stream, SessionEvent::Connected);
    for _ in 0..responses {
        let response = deliver(&mut server, 1, SessionEvent::Data(&request));
        request = deliver(&mut client, stream, SessionEvent::Data(&response));
    }
    client.stream(stream, end, &EmptyLists, SimTime::ZERO, &mut out);
    match out.items.pop() {
        Some(SessionOutput::Fetched { lists: Err(why), .. }) => why,
        other => panic!("the fetch did not fail: {other:?}"),
    }
}

/// The phases are the session request, negotiation, session setup, tree connect and the call.
#[test]
fn a_lost_connection_is_not_reported_as_a_refusal() {
    use FetchFailure::{Broken, RefusesSmb1, TimedOut, Unreachable};
    let by_phase = |end| [0, 1, 2, 3, 4].map(|responses| failure_after(responses, end));
    assert_eq!(
        by_phase(SessionEvent::TimedOut),
        [Unreachable, TimedOut, TimedOut, TimedOut, TimedOut]
    );
    // A server without SMB1 may refuse the negotiation by disconnecting.
    assert_eq!(by_phase(SessionEvent::Closed), [Unreachable, RefusesSmb1, Broken, Broken, Broken]);
}
