//! Replays recorded port 139 sessions with Samba. Given Samba's messages, winstorm must send the
//! messages that Samba accepted.

use winstorm_base::{Outbox, SimDuration, SimTime};
use winstorm_browser::fetch::*;
use winstorm_browser::wire::browse::{PaddedName, ServerType, to_netbios_name};
use winstorm_test_support::files::read_file;
use winstorm_test_support::golden;
use winstorm_wire::Suffix;

/// The lists that winstorm held when smbclient's session was recorded.
struct RecordedLists;

fn entry<'a>(name: &'a str, os_version: [u8; 2], bits: u32, comment: &'a str) -> ServerEntry<'a> {
    ServerEntry {
        name: PaddedName::new(name.as_bytes()),
        os_version,
        server_type: ServerType(bits),
        comment: comment.as_bytes(),
    }
}

impl ListSource for RecordedLists {
    fn list(
        &self,
        _: u8,
        question: ListQuestion,
        _: &[u8],
        response: &mut ListResponse,
    ) -> Result<(), u16> {
        let entries = match question.types {
            ServerType::ALL => vec![
                entry("OURS", [5, 2], 0x0084_9003, "made here"),
                entry("PLAIN", [6, 1], 0x0081_9A03, "Samba 4.17.12-Debian"),
            ],
            _ => vec![entry("BENCH", [3, 10], 0x8000_1000, "OURS")],
        };
        response.set_entries(entries.into_iter());
        Ok(())
    }
}

/// Plays Samba's side one byte at a time, as the server if `server` is given and as the client
/// otherwise. Returns the fetched lists.
fn replay(
    file: &str,
    own: &str,
    server: Option<&str>,
) -> Option<Result<Vec<FetchedList>, FetchFailure>> {
    let text = read_file(golden::folder().join("sessions").join(file));
    let messages = Vec::from_iter(text.split("\n\n").map(golden::parse_hex));
    let side = |is_server: bool| messages.iter().skip(is_server.into()).step_by(2);
    let name = |text: &str| to_netbios_name(text.as_bytes(), Suffix::WORKSTATION);
    let (now, timeout) = (SimTime::ZERO, SimDuration::from_secs(9));
    let profile = SessionProfile {
        smb1: true,
        anonymous: true,
        long_lists: true,
        keep_connection: timeout,
        timeout,
    };
    let (mut sessions, mut out) = (ListSessions::new(profile, name(own)), Outbox::default());
    if let Some(server) = server.map(name) {
        let question = |types| ListQuestion { types, domain: Some(name("BENCH")) };
        let questions = [ServerType::ALL, ServerType::DOMAIN_ENUM].map(question).into();
        let order =
            FetchRequest { request: 1, adapter: 0, server, address: [10; 4].into(), questions };
        sessions.fetch(order, now, &mut out);
    }
    let (stream, first) = match out.items.pop() {
        Some(SessionOutput::Connect { stream, .. }) => (stream, SessionEvent::Connected),
        _ => (1, SessionEvent::Accepted { adapter: 0 }),
    };
    let theirs =
        side(server.is_some()).flat_map(|message| message.chunks(1)).map(SessionEvent::Data);
    for event in [first].into_iter().chain(theirs) {
        sessions.stream(stream, event, &RecordedLists, now, &mut out);
    }
    let (mut ours, mut fetched) = (side(server.is_none()), None);
    for output in std::mem::take(&mut out.items) {
        match output {
            SessionOutput::Send { bytes, .. } => {
                assert_eq!(out.bytes(bytes), ours.next().expect(file))
            }
            SessionOutput::Fetched { lists, .. } => fetched = Some(lists),
            _ => {}
        }
    }
    assert_eq!(ours.next(), None);
    fetched
}

#[test]
fn the_lists_of_smbd_are_fetched() {
    let lists = replay("from_smbd.hex", "OURS", Some("STRONG")).expect("an end").expect("lists");
    let samba = "Samba 4.17.12-Debian";
    let servers = [
        entry("OURS", [0, 0], 0x0082_9003, "made here"),
        entry("PLAIN", [0, 0], 0x0081_9A03, samba),
        entry("STRONG", [0, 0], 0x0084_9A03, samba),
    ];
    assert_eq!(Vec::from_iter(lists[0].iter()), servers);
    assert_eq!(Vec::from_iter(lists[1].iter()), [entry("BENCH", [0, 0], 0x8000_1000, "STRONG")]);
}

#[test]
fn a_refusal_of_smb1_is_named() {
    assert_eq!(
        replay("smb1_refused.hex", "WEAK", Some("NEWER")),
        Some(Err(FetchFailure::RefusesSmb1))
    );
}

#[test]
fn smbclient_is_answered() {
    assert_eq!(replay("to_smbclient.hex", "OURS", None), None);
}
