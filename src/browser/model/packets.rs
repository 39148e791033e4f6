//! Describes datagrams, browser frames (MS-BRWS 2.2) and list sessions as text.

use crate::wire::browse::{
    BrowseFrame, RESET_CLEAR_ALL, RESET_STOP, RESET_STOP_MASTER, ServerType, peek_frame,
    to_netbios_name,
};
use crate::wire::session::SessionPacket;
use crate::wire::smb::SmbMessage;
use crate::wire::{datagram, session, smb};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, keyword_of};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::PacketHeader;
use winstorm_wire::{NetbiosName, Suffix};

/// Every label that [`packet`] can give.
pub(super) const KINDS: &[&str] = &[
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

pub(super) fn packet(_: &Plan, header: &PacketHeader, payload: &[u8]) -> Option<PacketDescription> {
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
    let text = |name: &[u8]| to_netbios_name(name, Suffix::WORKSTATION).text();
    let (domain, ms) = (to.text(), |ms: u32| SimDuration::from_millis(ms.into()));
    let (mut about, mut transaction) = (domain.clone(), None);
    let transaction_of = |client: std::net::SocketAddrV4, token| {
        Some(u64::from(client.ip().to_bits()) << 32 | u64::from(token))
    };
    let description = match frame {
        BrowseFrame::HostAnnouncement(it) => {
            about = text(it.name.text());
            let period = ms(it.period_ms);
            match it.server_type {
                ServerType::NONE => format!("a shutdown announcement for {about} in {domain}"),
                _ => format!("a host announcement for {about} in {domain} (next in {period})"),
            }
        }
        BrowseFrame::LocalMasterAnnouncement(it) => {
            format!("a local master announcement for {} in {domain}", text(it.name.text()))
        }
        BrowseFrame::DomainAnnouncement(it) => {
            about = text(it.name.text());
            format!("a domain announcement for {about}")
        }
        BrowseFrame::LanManAnnouncement { name, .. } => {
            format!("a LAN Manager announcement for {}", text(name))
        }
        BrowseFrame::AnnouncementRequest { .. } => format!("an announcement request for {to}"),
        BrowseFrame::RequestElection(it) if it.criteria.0 == 0 => {
            format!("an election request for {domain}")
        }
        BrowseFrame::RequestElection(it) => {
            let (criteria, uptime) = (it.criteria.0, ms(it.uptime_ms));
            format!("an election frame for {domain}: criteria {criteria:#010x}, uptime {uptime}")
        }
        BrowseFrame::GetBackupListRequest { token, .. } => {
            transaction = transaction_of(header.source, token);
            format!("a backup list request for {domain}")
        }
        BrowseFrame::GetBackupListResponse { token, names } => {
            transaction = transaction_of(header.destination, token);
            format!("a backup list response: {}", abbreviate_list(names.iter().map(text)))
        }
        BrowseFrame::BecomeBackup { name } => {
            format!("a BecomeBackup request that promotes {} in {domain}", text(name))
        }
        BrowseFrame::MasterAnnouncement { name } => {
            format!("a master announcement for {}", text(name))
        }
        BrowseFrame::ResetState { options } => {
            let actions = [
                (RESET_STOP_MASTER, "stop being the master browser"),
                (RESET_CLEAR_ALL, "discard its lists"),
                (RESET_STOP, "stop its service"),
            ];
            let asked =
                Vec::from_iter(actions.iter().filter(|it| options & it.0 != 0).map(|it| it.1));
            match asked.is_empty() {
                true => format!("a browser reset request with no known option ({options:#04x})"),
                false => {
                    format!("a reset request that tells the browser to {}", asked.join(" and "))
                }
            }
        }
    };
    let label = match keyword_of(frame.kind()) {
        "election" => "election frame".into(),
        "reset" => "reset request".into(),
        keyword => keyword.replace('-', " "),
    };
    PacketDescription {
        about: vec![about],
        transaction,
        ..PacketDescription::new(label, description)
    }
}

fn describe_session(payload: &[u8]) -> PacketDescription {
    let new = |label: &str, text: String| PacketDescription::new(label, text);
    let part = || new("browse list", format!("{} bytes of a long browse list", payload.len()));
    let Ok(Some((packet, _))) = SessionPacket::decode(payload) else { return part() };
    let header = match packet {
        SessionPacket::Request([called, _]) => {
            return new("session request", format!("a session request for {}", called.0));
        }
        SessionPacket::Accepted => {
            return PacketDescription::new("session accepted", "a positive session response");
        }
        SessionPacket::Refused(code) => {
            return new("session refused", format!("a negative session response, code {code:#x}"));
        }
        SessionPacket::KeepAlive => {
            return PacketDescription::routine("keep-alive", "a keep-alive");
        }
        SessionPacket::Message(bytes) => match SmbMessage::decode(bytes) {
            Ok(message) => message.header,
            Err(_) => return part(),
        },
    };
    let command = match header.command {
        smb::TRANSACTION => "browse list",
        smb::NEGOTIATE => "negotiate",
        smb::SESSION_SETUP => "session setup",
        smb::TREE_CONNECT => "tree connect",
        smb::TREE_DISCONNECT => "tree disconnect",
        smb::LOGOFF => "logoff",
        _ => "other",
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
