//! Golden frames for port 138. Given the decoded values, the datagram service must send exactly
//! these bytes. Also tests damaged versions of the frames.

use BrowseFrame::*;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{EnumNames, Machine, Now, Outbox, SimTime, SortedSet, WallTime};
use winstorm_browser::datagram::*;
use winstorm_browser::wire::browse::*;
use winstorm_browser::wire::datagram::*;
use winstorm_browser::wire::mailslot::*;
use winstorm_test_support::golden::{self, FRAME_AT};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{ScopeId, Suffix};

/// Offset of the mailslot write in a packet without a scope.
const WRITE_AT: usize = 82;

const MSBROWSE: &str = "\\x01\\x02__MSBROWSE__\\x02<01>";

/// A sender's name and address, and the flags and mailslot style that identify its implementation.
type Sender = (&'static str, [u8; 4], DatagramFlags, MailslotStyle);
/// A golden frame: file, sender, datagram ID, destination name and contents.
type Sample = (&'static str, Sender, u16, &'static str, BrowseFrame<'static>);

fn golden(file: &str) -> Vec<u8> {
    golden::read(&format!("browser/{file}"))
}

/// Returns the bytes of all golden files.
fn packets() -> Vec<Vec<u8>> {
    let files = all().map(|sample| sample.0).chain(["w2k_program", "printer_election"]);
    files.map(golden).collect()
}

fn all() -> impl Iterator<Item = Sample> {
    of_nmbd().into_iter().chain(of_windows())
}

fn announcement(name: &[u8], server_type: u32, period_s: u32) -> ServerAnnouncement<'static> {
    ServerAnnouncement {
        update_count: 0,
        period_ms: period_s * 1000,
        name: PaddedName::new(name),
        os_version: [4, 0],
        server_type: ServerType(server_type),
        browser_version: BROWSER_VERSION_NT,
        signature: SIGNATURE,
        comment: b"",
    }
}

fn candidate(criteria: Criteria, uptime_ms: u32, name: &[u8]) -> BrowseFrame<'_> {
    RequestElection(ElectionRequest { version: 1, criteria, uptime_ms, unused: 0, name })
}

#[rustfmt::skip]
fn of_nmbd() -> [Sample; 11] {
    let nmbd = |name, c, d| (name, [10, 77, c, d], DatagramFlags::SAMBA, MailslotStyle::Plain);
    let (master, member) = (nmbd("MSTR#00", 1, 11), nmbd("PEERB#00", 1, 13));
    let (os_version, comment) = ([6, 1], b"Samba 4.17.12-Debian");
    let description = |update_count, name: &[u8], bits, period_s| {
        ServerAnnouncement { update_count, os_version, comment, ..announcement(name, bits, period_s) }
    };
    let roles = Criteria::PREFERRED_MASTER | Criteria::MAINTAINS_LIST;
    let names = BackupNames::new([&b"MSTR"[..]], Box::leak(Box::default()));
    let server_type = ServerType(0x0081_9A03);
    [
        ("nmbd_host_announcement", member, 0x1869, "LABGRP#1D",
            HostAnnouncement(description(0, b"PEERB", 0x0080_9A03, 60))),
        ("nmbd_farewell", nmbd("GOER0B#00", 2, 12), 0x19B9, "LABGRP#1D",
            HostAnnouncement(description(1, b"GOER0B", 0, 0))),
        ("nmbd_announcement_request", master, 0x181C, "LABGRP#1E",
            AnnouncementRequest { unused: 1, name: b"MSTR", nul_first: true }),
        ("nmbd_election", master, 0x1815, "LABGRP#1E",
            candidate(Criteria::new(33, BROWSER_VERSION_NT, roles), 6000, b"MSTR")),
        ("nmbd_forced_election", member, 0x186B, "LABGRP#1E",
            RequestElection(ElectionRequest::default())),
        ("nmbd_backup_list", master, 0x181F, "CLIENT#00",
            GetBackupListResponse { token: 0x1234_5678, names }),
        ("nmbd_domain_announcement", master, 0x181E, MSBROWSE,
            DomainAnnouncement(ServerAnnouncement { comment: b"MSTR", ..description(2, b"LABGRP", 0x8000_1000, 120) })),
        ("nmbd_master_announcement", nmbd("FARHOST#00", 2, 11), 0x17D6, "DMASTER#00",
            MasterAnnouncement { name: b"FARHOST" }),
        ("nmbd_reset_state", master, 0x18FD, "__SAMBA__#20",
            ResetState { options: RESET_CLEAR_ALL }),
        ("nmbd_local_master_announcement", master, 0x181D, "LABGRP#1E",
            LocalMasterAnnouncement(description(2, b"MSTR", 0x0084_9A03, 120))),
        ("nmbd_lanman_announcement", nmbd("LV1B4#00", 2, 14), 0x1846, "GRPB4#00",
            LanManAnnouncement { server_type, os_version, period_s: 20, name: b"LV1B4", comment: b"LAB MACHINE" }),
    ]
}

#[rustfmt::skip]
fn of_windows() -> [Sample; 8] {
    use MailslotStyle::*;
    let [b, h] = [NodeType::B, NodeType::H].map(DatagramFlags::for_node_type);
    [
        ("nt4_host_announcement", DatagramFlags::NT4, NtServer, "CORP#1D",
            HostAnnouncement(announcement(b"DESK7", 0x0001_1003, 720))),
        ("w95_host_announcement", b, Plain, "CORP#1D", HostAnnouncement(ServerAnnouncement {
            update_count: 3, browser_version: BROWSER_VERSION_95, comment: b"by the window",
            ..announcement(b"DESK7", 0x0041_2003, 60)
        })),
        ("w98_election", b, Plain, "CORP#1E",
            candidate(Criteria::new(1, BROWSER_VERSION_95, 0), 50_000, b"DESK7")),
        ("xp_local_master_announcement", h, NtServer, "CORP#1E", LocalMasterAnnouncement(ServerAnnouncement {
            os_version: [5, 1], ..announcement(b"DESK7\0old memory", 0x0005_1003, 720)
        })),
        ("xp_domain_announcement", b, NtBrowser, MSBROWSE, DomainAnnouncement(ServerAnnouncement {
            os_version: [3, 10], browser_version: [0xA1, 0xA2], signature: 0xA4A3, comment: b"DESK7",
            ..announcement(b"CORP", 0x8000_1000, 900)
        })),
        ("xp_announcement_request", b, NtBrowser, "CORP#1D",
            AnnouncementRequest { unused: 0, name: b"DESK7", nul_first: false }),
        ("xp_become_backup", b, NtBrowser, "CORP#1E", BecomeBackup { name: b"DESK8" }),
        ("w2k_backup_list_request", b, NtBrowser, "CORP#1B", GetBackupListRequest { count: 4, token: 7 }),
    ]
    .map(|(file, flags, style, to, frame)| (file, ("DESK7#00", [10, 1, 0, 7], flags, style), 0x8001, to, frame))
}

fn sent((_, (from, address, flags, style), id, to, frame): Sample) -> Vec<u8> {
    let (mut data, mut out) = (Vec::new(), Outbox::default());
    frame.encode(&mut data);
    let route = match frame {
        GetBackupListRequest { .. }
        | GetBackupListResponse { .. }
        | MasterAnnouncement { .. }
        | ResetState { .. } => DatagramRoute::Direct(SocketAddrV4::new(Ipv4Addr::LOCALHOST, PORT)),
        _ => DatagramRoute::Subnet,
    };
    let [from, to] = [from, to].map(|name| name.parse().expect("a name"));
    let write = MailslotWrite::new(style, frame.kind().mailslot(), &data);
    let now = Now { time: SimTime::ZERO, wall: WallTime(0) };
    let mut service =
        DatagramService::new(DatagramProfile::new(flags), address.into(), ScopeId::none(), id);
    service.handle(DatagramInput::Send { from, to, route, write }, now, &mut out);
    match out.items[..] {
        [DatagramOutput::Send { bytes, .. } | DatagramOutput::Broadcast { bytes }] => {
            out.bytes(bytes).to_vec()
        }
        _ => panic!("not one packet: {:?}", out.items),
    }
}

#[test]
fn frames_of_every_kind_are_the_golden_bytes() {
    for sample @ (file, _, _, to, frame) in all() {
        assert_eq!(sent(sample), golden(file), "{file}");
        assert_eq!(peek_frame(&golden(file)), Some((to.parse().expect("a name"), frame)), "{file}");
    }
    assert_eq!(
        SortedSet::from_iter(all().map(|sample| sample.4.kind())),
        FrameKind::VALUES.iter().copied().collect()
    );
    let files = std::fs::read_dir(golden::folder().join("browser")).expect("the folder");
    assert_eq!(files.count(), packets().len(), "every file is used");
}

#[test]
fn a_program_writes_its_message_at_a_multiple_of_four() {
    let write = MailslotWrite::new(MailslotStyle::NtProgram, b"\\MAILSLOT\\GREETING", b"hello");
    assert_eq!(MailslotWrite::decode(&golden("w2k_program")[WRITE_AT..]), Ok(write));
    assert_eq!(BrowseFrame::decode(write.name, write.data), Err(BrowseFrameError::OtherMailslot));
    assert_eq!(MailslotWrite::new(MailslotStyle::NtProgram, BROWSE, b"").encoded_len(), 88);
}

#[test]
fn a_length_that_counts_the_header_is_named_and_kept() {
    let (bytes, mut again) = (golden("printer_election"), Vec::new());
    let packet = DatagramPacket::decode(&bytes).expect("a datagram");
    assert!(matches!(packet.body, DatagramBody::Whole { length_counts_header: true, .. }));
    packet.encode(&mut again);
    assert_eq!(again, bytes);
}

#[test]
fn a_name_ends_at_its_nul_or_with_15_bytes() {
    let name = |field: &[u8; 16]| PaddedName(*field).name(Suffix::SERVER).to_string();
    assert_eq!(name(b"desk7\0old memory"), "DESK7<20>");
    assert_eq!(name(b"A-VERY-LONG-NAME"), "A-VERY-LONG-NAM<20>");
}

#[test]
fn the_mailslot_of_lan_manager_holds_any_frame() {
    for (file, .., frame) in all() {
        let bytes = golden(file);
        assert_eq!(BrowseFrame::decode(b"\\mailslot\\lanman", &bytes[FRAME_AT..]), Ok(frame));
    }
}

#[test]
fn a_frame_of_any_kind_that_is_cut_short_is_an_error_in_each_layer() {
    for (file, .., frame) in all() {
        let bytes = golden(file);
        for len in 0..bytes.len() {
            let from = |at: usize| &bytes[at.min(len)..len];
            // A packet truncated by 14 bytes looks like the printer's until the mailslot write is
            // parsed.
            let passes = len + HEADER_LEN == bytes.len();
            assert_eq!(DatagramPacket::decode(from(0)).is_ok(), passes, "{file}: {len}");
            assert!(MailslotWrite::decode(from(WRITE_AT)).is_err(), "{file}: {len}");
            // The name in nmbd's request has no terminator.
            let passes = file == "nmbd_announcement_request" && len >= FRAME_AT + 3;
            let read = BrowseFrame::decode(frame.kind().mailslot(), from(FRAME_AT));
            assert_eq!(read.is_ok(), passes, "{file}: {len}");
        }
    }
}

#[test]
fn damage_is_described() {
    fn read(bytes: &[u8]) -> Result<(), Box<dyn std::error::Error>> {
        DatagramPacket::decode(bytes)?;
        let write = MailslotWrite::decode(&bytes[WRITE_AT..])?;
        Ok(BrowseFrame::decode(write.name, write.data).map(drop)?)
    }
    for (at, byte, words) in [
        (0, 0x17, "unknown datagram type 0x17"),
        (11, 166, "the datagram's length field is 166 bytes, but its data has 165"),
        (13, 1, "the datagram's length field is 165 bytes, but its data has 166"),
        (50, b'Q', "the datagram contains an invalid encoded name"),
        (WRITE_AT + 4, 0x72, "the datagram does not contain an SMB transaction"),
        (WRITE_AT + 32, 14, "the transaction is not a mailslot write"),
        (WRITE_AT + 35, 99, "the mailslot write contains only 11 of the message's 99 bytes"),
        (WRITE_AT + 57, 85, "the message begins at byte 85, before the end of the mailslot name"),
        (WRITE_AT + 57, 87, "the mailslot write is truncated at byte 97"),
        (FRAME_AT, 3, "unknown browser frame opcode 0x03"),
        (FRAME_AT + 1, 2, "the browser frame is truncated at byte 11"),
    ] {
        let mut bytes = golden("nmbd_backup_list");
        bytes[at] = byte;
        assert_eq!(read(&bytes).expect_err(words).to_string(), words);
    }
}
