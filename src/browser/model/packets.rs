//! Describes datagrams, browser frames (MS-BRWS 2.2) and list sessions as text.

use crate::wire::browse::{BrowseFrame, ServerType, peek_frame, to_netbios_name};
use crate::wire::session::SessionPacket;
use crate::wire::smb::SmbMessage;
use crate::wire::{datagram, session, smb};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, keyword_of};
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::PacketDescription;
use winstorm_sim::net::PacketHeader;
use winstorm_wire::{NetbiosName, Suffix};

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
        None => (Vec::new(), "a fragment of a datagram, or an error about one".into()),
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
                ServerType::NONE => format!("an announcement that {about} leaves {domain}"),
                _ => format!("an announcement of {about} in {domain}, the next in {period}"),
            }
        }
        BrowseFrame::LocalMasterAnnouncement(it) => {
            format!("an announcement of {} as master of {domain}", text(it.name.text()))
        }
        BrowseFrame::DomainAnnouncement(it) => {
            about = text(it.name.text());
            format!("an announcement of the domain {about}")
        }
        BrowseFrame::LanManAnnouncement { name, .. } => {
            format!("a LAN Manager announcement of {}", text(name))
        }
        BrowseFrame::AnnouncementRequest { .. } => format!("a request that {to} announce itself"),
        BrowseFrame::RequestElection(it) if it.criteria.0 == 0 => {
            format!("a call for an election of {domain}")
        }
        BrowseFrame::RequestElection(it) => {
            let (criteria, uptime) = (it.criteria.0, ms(it.uptime_ms));
            format!("an election frame of {domain}: criteria {criteria:#010x}, uptime {uptime}")
        }
        BrowseFrame::GetBackupListRequest { token, .. } => {
            transaction = transaction_of(header.source, token);
            format!("a request for the browsers of {domain}")
        }
        BrowseFrame::GetBackupListResponse { token, names } => {
            transaction = transaction_of(header.destination, token);
            format!("a list of browsers: {}", abbreviate_list(names.iter().map(text)))
        }
        BrowseFrame::BecomeBackup { name } => {
            format!("an order that {} become a backup of {domain}", text(name))
        }
        BrowseFrame::MasterAnnouncement { name } => {
            format!("word that {} is a local master", text(name))
        }
        BrowseFrame::ResetState { options } => {
            format!("an order to reset its browser, options {options}")
        }
    };
    let label = keyword_of(frame.kind()).replace('-', " ").replace("election", "election frame");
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
            return new("session request", format!("a request for a session with {}", called.0));
        }
        SessionPacket::Accepted => {
            return PacketDescription::new("session accepted", "its consent to the session");
        }
        SessionPacket::Refused(code) => {
            return new("session refused", format!("a refusal of the session, code {code:#x}"));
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
    let error = (header.status != 0).then(|| format!(" with error {:#x}", header.status));
    PacketDescription::new(&label, format!("an SMB {label}{}", error.unwrap_or_default()))
}
