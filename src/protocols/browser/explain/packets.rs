//! Describes datagrams, browser frames (MS-BRWS 2.2) and list sessions as text.
//!
//! There are two independent views: `packet` gives a label and one line of text, and `fields` the
//! decoded fields of each layer. Triggers and message faults select packets by label, so a label is
//! part of the scenario language and must be listed in `KINDS`.
//!
//! A payload may be corrupted or hold only part of a message. Nothing here may panic on one.

use crate::machines::wire::browse::{
    BrowseFrame, Criteria, RESET_CLEAR_ALL, RESET_STOP, RESET_STOP_MASTER, ServerType, peek_frame,
    to_netbios_name,
};
use crate::machines::wire::datagram::{DataSection, DatagramBody, DatagramPacket};
use crate::machines::wire::mailslot::MailslotWrite;
use crate::machines::wire::session::SessionPacket;
use crate::machines::wire::smb::{SmbMessage, rap};
use crate::machines::wire::{datagram, session, smb};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, keyword_of};
use winstorm_scenario::metrics::{PacketDescription, PacketFields};
use winstorm_scenario::{PacketFormat, Plan};
use winstorm_sim::net::PacketHeader;
use winstorm_wire::{NetbiosName, Suffix};

pub(crate) const FORMAT: PacketFormat = PacketFormat { kinds: KINDS, describe: packet, fields };

/// Every label that [`packet`] can give.
const KINDS: &[&str] = &[
    "host announcement",
    "announcement request",
    "election frame",
    "backup list request",
    "backup list response",
    "become backup",
    "domain announcement",
    "master announcement",
    "reset request",
    "local master announcement",
    "lan manager announcement",
    "datagram",
    "session request",
    "session accepted",
    "session refused",
    "keep-alive",
    "browse list",
    "browse list request",
    "browse list reply",
    "negotiate request",
    "negotiate reply",
    "session setup request",
    "session setup reply",
    "tree connect request",
    "tree connect reply",
    "tree disconnect request",
    "tree disconnect reply",
    "logoff request",
    "logoff reply",
    "other request",
    "other reply",
];

/// The names of SMB commands, for both labels and fields.
const SMB_COMMANDS: &[(u8, &str)] = &[
    (smb::TRANSACTION, "transaction"),
    (smb::NEGOTIATE, "negotiate"),
    (smb::SESSION_SETUP, "session setup"),
    (smb::TREE_CONNECT, "tree connect"),
    (smb::TREE_DISCONNECT, "tree disconnect"),
    (smb::LOGOFF, "logoff"),
];

fn packet(_: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
    if header.has_port(session::PORT) {
        return Some(describe_session(payload));
    }
    if !header.has_port(datagram::PORT) {
        return None;
    }
    if let Some((to, frame)) = peek_frame(payload) {
        return Some(describe_frame(header, to, frame));
    }
    let (about, text) = match datagram::peek_destination(payload) {
        Some((to, data)) => {
            (vec![to.to_string()], format!("a datagram of {} bytes for {to}", data.len()))
        }
        None => (Vec::new(), "a datagram fragment or a datagram error message".into()),
    };
    Some(PacketDescription { about, ..PacketDescription::new("datagram", text) })
}

fn describe_frame(
    header: &PacketHeader,
    to: NetbiosName,
    frame: BrowseFrame<'_>,
) -> PacketDescription {
    let label = match keyword_of(frame.kind()) {
        "election" => "election frame".into(),
        "reset" => "reset request".into(),
        keyword => keyword.replace('-', " "),
    };
    let subject = match &frame {
        BrowseFrame::HostAnnouncement(announcement)
        | BrowseFrame::DomainAnnouncement(announcement) => {
            to_netbios_name(announcement.name.text(), Suffix::WORKSTATION)
        }
        _ => to,
    };
    PacketDescription {
        about: vec![subject.text()],
        transaction: transaction_of(header, &frame),
        ..PacketDescription::new(label, frame_text(to, frame))
    }
}

/// Returns the number that pairs a backup list request with its response. Each client chooses its
/// own tokens, so the number includes the client's address.
fn transaction_of(header: &PacketHeader, frame: &BrowseFrame<'_>) -> Option<u64> {
    let (client, token) = match *frame {
        BrowseFrame::GetBackupListRequest { token, .. } => (header.source, token),
        BrowseFrame::GetBackupListResponse { token, .. } => (header.destination, token),
        _ => return None,
    };
    Some(u64::from(client.ip().to_bits()) << 32 | u64::from(token))
}

/// Returns a noun phrase for `frame`, which is addressed to the name `to`.
fn frame_text(to: NetbiosName, frame: BrowseFrame<'_>) -> String {
    let text = |name: &[u8]| to_netbios_name(name, Suffix::WORKSTATION).text();
    let domain = to.text();
    let ms = |ms: u32| SimDuration::from_millis(ms.into());
    match frame {
        BrowseFrame::HostAnnouncement(announcement) => {
            let name = text(announcement.name.text());
            let period = ms(announcement.period_ms);
            match announcement.server_type {
                ServerType::NONE => format!("a shutdown announcement for {name} in {domain}"),
                _ => format!("a host announcement for {name} in {domain} (next in {period})"),
            }
        }
        BrowseFrame::LocalMasterAnnouncement(announcement) => {
            format!(
                "a local master announcement for {} in {domain}",
                text(announcement.name.text())
            )
        }
        BrowseFrame::DomainAnnouncement(announcement) => {
            let name = text(announcement.name.text());
            format!("a domain announcement for {name}")
        }
        BrowseFrame::LanManAnnouncement { name, .. } => {
            format!("a LAN Manager announcement for {}", text(name))
        }
        BrowseFrame::AnnouncementRequest { .. } => format!("an announcement request for {to}"),
        BrowseFrame::RequestElection(election) if election.criteria.0 == 0 => {
            format!("an election request for {domain}")
        }
        BrowseFrame::RequestElection(election) => {
            let criteria = election.criteria.0;
            let uptime = ms(election.uptime_ms);
            format!("an election frame for {domain}: criteria {criteria:#010x}, uptime {uptime}")
        }
        BrowseFrame::GetBackupListRequest { .. } => {
            format!("a backup list request for {domain}")
        }
        BrowseFrame::GetBackupListResponse { names, .. } => {
            format!("a backup list response: {}", abbreviate_list(names.iter().map(text)))
        }
        BrowseFrame::BecomeBackup { name } => {
            format!("a BecomeBackup request that promotes {} in {domain}", text(name))
        }
        BrowseFrame::MasterAnnouncement { name } => {
            format!("a master announcement for {}", text(name))
        }
        BrowseFrame::ResetState { options } => reset_text(options),
    }
}

fn reset_text(options: u8) -> String {
    let actions = [
        (RESET_STOP_MASTER, "stop being the master browser"),
        (RESET_CLEAR_ALL, "discard its lists"),
        (RESET_STOP, "stop its service"),
    ];
    let mut asked = Vec::new();
    for (flag, action) in actions {
        if options & flag != 0 {
            asked.push(action);
        }
    }
    if asked.is_empty() {
        format!("a browser reset request with no known option ({options:#04x})")
    } else {
        format!("a reset request that tells the browser to {}", asked.join(" and "))
    }
}

/// Describes a TCP segment by the session packet that it starts with.
fn describe_session(payload: &[u8]) -> PacketDescription {
    // Segments are not reassembled. One that cannot be decoded is taken for a part of a list.
    let list_part = || {
        let text = format!("{} bytes of a long browse list", payload.len());
        PacketDescription::new("browse list", text)
    };
    let Ok(Some((packet, _))) = SessionPacket::decode(payload) else { return list_part() };
    match packet {
        SessionPacket::Request([called, _]) => {
            PacketDescription::new("session request", format!("a session request for {}", called.0))
        }
        SessionPacket::Accepted => {
            PacketDescription::new("session accepted", "a positive session response")
        }
        SessionPacket::Refused(code) => {
            let text = format!("a negative session response, code {code:#x}");
            PacketDescription::new("session refused", text)
        }
        SessionPacket::KeepAlive => PacketDescription::routine("keep-alive", "a keep-alive"),
        SessionPacket::Message(bytes) => match SmbMessage::decode(bytes) {
            Ok(message) => describe_smb(&message),
            Err(_) => list_part(),
        },
    }
}

fn describe_smb(message: &SmbMessage<'_>) -> PacketDescription {
    let header = message.header;
    let command = match SMB_COMMANDS.iter().find(|&&(code, _)| code == header.command) {
        Some(&(smb::TRANSACTION, _)) => "browse list",
        Some(&(_, name)) => name,
        None => "other",
    };
    let label = format!("{command} {}", if header.is_reply { "reply" } else { "request" });
    let error = match header.status {
        0 => String::new(),
        smb::ACCESS_DENIED => " with the error \"access denied\"".into(),
        smb::NOT_SUPPORTED => " with the error \"not supported\"".into(),
        status => format!(" with error {status:#x}"),
    };
    PacketDescription::new(&label, format!("an SMB {label}{error}"))
}

/// The name of the field that gives the length of data that cannot be decoded.
const UNDECODED: &str = "Partial or malformed message";

const RAP_HEADING: &str = "Remote Administration Protocol";

/// The common bits of a server type (MS-RAP 2.5.5.2.1).
const SERVER_TYPES: &[(u32, &str)] = &[
    (ServerType::WORKSTATION.0, "workstation"),
    (ServerType::SERVER.0, "server"),
    (ServerType::SQL_SERVER.0, "SQL Server"),
    (ServerType::PDC.0, "primary domain controller"),
    (ServerType::BDC.0, "backup domain controller"),
    (ServerType::TIME_SOURCE.0, "time source"),
    (ServerType::PRINT_QUEUE.0, "print server"),
    (ServerType::UNIX.0, "Unix"),
    (ServerType::NT.0, "Windows NT"),
    (ServerType::WFW.0, "Windows for Workgroups"),
    (ServerType::NT_SERVER.0, "NT Server"),
    (ServerType::POTENTIAL_BROWSER.0, "potential browser"),
    (ServerType::BACKUP_BROWSER.0, "backup browser"),
    (ServerType::MASTER_BROWSER.0, "master browser"),
    (ServerType::DOMAIN_MASTER.0, "domain master browser"),
    (ServerType::WINDOWS_95.0, "Windows 95"),
    (ServerType::LOCAL_LIST_ONLY.0, "local list only"),
    (ServerType::DOMAIN_ENUM.0, "domain"),
];

/// Appends the fields of a datagram, or of the whole packets that a TCP segment starts with.
fn fields(header: &PacketHeader, mut payload: &[u8], out: &mut PacketFields) {
    if !header.has_port(session::PORT) {
        out.heading(0, "NetBIOS Datagram Service");
        if let Ok(packet) = DatagramPacket::decode(payload)
            && let Some(&message_type) = payload.first()
        {
            datagram_fields(message_type, packet, out);
        } else {
            out.length(UNDECODED, payload.len());
        }
        return;
    }
    while !payload.is_empty() {
        let Some(len) = session_fields(payload, out.heading(0, "NetBIOS Session Service")) else {
            out.length(UNDECODED, payload.len());
            return;
        };
        payload = &payload[len..];
    }
}

/// Appends the fields of a datagram (RFC 1002 4.4).
fn datagram_fields(message_type: u8, packet: DatagramPacket<'_>, out: &mut PacketFields) {
    let types = [
        (0x10, "direct unique"),
        (0x11, "direct group"),
        (0x12, "broadcast"),
        (0x13, "error"),
        (0x14, "query request"),
        (0x15, "positive query response"),
        (0x16, "negative query response"),
    ];
    out.code("Message type", message_type, &types)
        .flags("Flags", packet.flags.0, &[(2, "first fragment"), (1, "more fragments")])
        .hex("Datagram ID", packet.id)
        .field("Source", packet.source);
    match packet.body {
        DatagramBody::Whole { section: DataSection { from, to, data }, .. } => {
            out.netbios_name("Source name", &from.0, &from.1)
                .netbios_name("Destination name", &to.0, &to.1)
                .length("User data", data.len());
            let Ok(write) = MailslotWrite::decode(data) else { return };
            out.heading(0, "SMB mailslot write").field("Mailslot name", printable(write.name));
            match BrowseFrame::decode(write.name, write.data) {
                Ok(frame) => frame_fields(frame, out),
                Err(_) => out.length("Data", write.data.len()),
            }
        }
        DatagramBody::Fragment { offset, part, .. } => {
            out.length("Packet offset", offset.into()).length("Fragment", part.len())
        }
        DatagramBody::Error(code) => out.hex("Error code", code),
        DatagramBody::Query { name, .. } => out.netbios_name("Destination name", &name.0, &name.1),
    };
}

fn frame_fields<'a>(frame: BrowseFrame<'_>, out: &'a mut PacketFields) -> &'a mut PacketFields {
    use BrowseFrame as Frame;
    let kind = frame.kind();
    out.heading(0, "Computer Browser Protocol");
    out.field("Command", format!("{kind:?} ({})", kind.opcode()));
    match frame {
        Frame::HostAnnouncement(announcement) | Frame::LocalMasterAnnouncement(announcement) => out
            .field("Periodicity", format!("{} ms", announcement.period_ms))
            .field("Server name", name_text(announcement.name.text()))
            .field(
                "OS version",
                format!("{}.{}", announcement.os_version[0], announcement.os_version[1]),
            )
            .flags("Server type", announcement.server_type.0, SERVER_TYPES)
            .field("Comment", printable(announcement.comment)),
        Frame::DomainAnnouncement(announcement) => out
            .field("Periodicity", format!("{} ms", announcement.period_ms))
            .field("Machine group", name_text(announcement.name.text()))
            .flags("Server type", announcement.server_type.0, SERVER_TYPES)
            .field("Local master browser", name_text(announcement.comment)),
        Frame::LanManAnnouncement { server_type, period_s, name, .. } => out
            .flags("Server type", server_type.0, SERVER_TYPES)
            .field("Periodicity", format!("{period_s} s"))
            .field("Server name", name_text(name)),
        Frame::RequestElection(election) => {
            let roles = [
                (Criteria::PDC, "primary domain controller"),
                (Criteria::WINS_CLIENT, "WINS client"),
                (Criteria::PREFERRED_MASTER, "preferred master"),
                (Criteria::RUNNING_MASTER, "running master"),
                (Criteria::MAINTAINS_LIST, "maintains server list"),
                (Criteria::RUNNING_BACKUP, "running backup"),
            ];
            out.field("Version", election.version)
                .flags(
                    "Criteria",
                    election.criteria.0,
                    &roles.map(|(bit, role)| (bit.into(), role)),
                )
                .field("OS level", election.criteria.0 >> 24)
                .field("Uptime", format!("{} ms", election.uptime_ms))
                .field("Server name", name_text(election.name))
        }
        Frame::AnnouncementRequest { name, .. } => out.field("Response name", name_text(name)),
        Frame::GetBackupListRequest { count, token } => {
            out.field("Requested count", count).field("Token", token)
        }
        Frame::GetBackupListResponse { token, names } => out
            .field("Token", token)
            .list(names.iter(), |out, name| out.field("Backup server", name_text(name))),
        Frame::BecomeBackup { name } => out.field("Browser to promote", name_text(name)),
        Frame::MasterAnnouncement { name } => out.field("Master browser", name_text(name)),
        Frame::ResetState { options } => {
            let types = [
                (RESET_STOP_MASTER, "stop master"),
                (RESET_CLEAR_ALL, "clear all"),
                (RESET_STOP, "stop"),
            ];
            out.flags("Type", options, &types)
        }
    }
}

/// Appends the fields of the first session packet in `stream` (RFC 1002 4.3). Returns the packet's
/// length in bytes, or `None` if it is incomplete or malformed.
fn session_fields(stream: &[u8], out: &mut PacketFields) -> Option<usize> {
    let (packet, len) = SessionPacket::decode(stream).ok()??;
    match packet {
        SessionPacket::Request([called, calling]) => out
            .field("Type", "session request")
            .netbios_name("Called name", &called.0, &called.1)
            .netbios_name("Calling name", &calling.0, &calling.1),
        SessionPacket::Accepted => out.field("Type", "positive session response"),
        SessionPacket::Refused(code) => {
            out.field("Type", "negative session response").hex("Error code", code)
        }
        SessionPacket::KeepAlive => out.field("Type", "session keep-alive"),
        SessionPacket::Message(bytes) => {
            let message = SmbMessage::decode(bytes).ok()?;
            out.field("Type", "session message").length("Length", bytes.len());
            smb_fields(&message, out);
            out
        }
    };
    Some(len)
}

/// Appends the fields of an SMB header (MS-CIFS 2.2.3.1), and of the list call that may follow.
fn smb_fields(message: &SmbMessage<'_>, out: &mut PacketFields) {
    let header = message.header;

    let statuses = [
        (0, "success"),
        (smb::ACCESS_DENIED, "access denied"),
        (smb::NOT_SUPPORTED, "not supported"),
    ];
    out.heading(0, "Server Message Block")
        .code("Command", header.command, SMB_COMMANDS)
        .code("Status", header.status, &statuses)
        .field("Direction", if header.is_reply { "reply" } else { "request" })
        .field("Tree ID", header.tree)
        .field("Process ID", header.process)
        .field("User ID", header.user)
        .field("Multiplex ID", header.multiplex);
    match header.command {
        smb::TRANSACTION if header.is_reply => list_response_fields(message, out),
        smb::TRANSACTION => list_request_fields(message, out),
        _ => {}
    }
}

/// Appends the fields of a list response (MS-RAP 2.5.5), if the transaction holds a whole one.
fn list_response_fields(message: &SmbMessage<'_>, out: &mut PacketFields) {
    let Ok(part) = message.transaction_part() else { return };
    let [(parameters, _), (data, _)] = part.fragments;
    let Ok((status, entries)) = rap::ResponseEntries::decode(parameters, data.to_vec()) else {
        return;
    };
    let statuses = [
        (0, "success"),
        (rap::INVALID_FUNCTION, "invalid function"),
        (rap::CALL_NOT_SUPPORTED, "not supported"),
        (rap::NOT_ACCEPTED, "request not accepted"),
        (rap::MORE_DATA, "more data"),
        (rap::INTERNAL_ERROR, "internal error"),
        (rap::NO_BROWSERS, "no browser servers found"),
    ];
    out.heading(0, RAP_HEADING).code("Status", status, &statuses);
    out.field("Entries returned", entries.len()).list(entries.iter(), |out, server| {
        out.flags(&name_text(server.name.text()), server.server_type.0, SERVER_TYPES)
    });
}

/// Appends the fields of a list request (MS-RAP 2.5.5), if the transaction holds a whole one.
fn list_request_fields(message: &SmbMessage<'_>, out: &mut PacketFields) {
    let Ok(transaction) = message.transaction() else { return };
    let Ok(call) = rap::ServerEnum::decode(transaction.parameters) else { return };
    let types = if call.types == ServerType::ALL { &[(u32::MAX, "all")] } else { SERVER_TYPES };
    out.heading(0, RAP_HEADING)
        .field("Opcode", if call.first.is_some() { "NetServerEnum3" } else { "NetServerEnum2" })
        .length("Receive buffer size", call.buffer.into())
        .flags("Server type", call.types.0, types)
        .field("Domain", name_text(call.domain))
        .list(call.first, |out, name| out.field("First name to return", name_text(name)));
}

fn name_text(name: &[u8]) -> String {
    if name.is_empty() { String::new() } else { to_netbios_name(name, Suffix::WORKSTATION).text() }
}

/// Returns `text` with an escape for each byte that is not printable ASCII.
fn printable(text: &[u8]) -> String {
    String::from_iter(text.iter().map(|&byte| match byte {
        b' '..=b'~' => char::from(byte).to_string(),
        _ => byte.escape_ascii().to_string(),
    }))
}
