//! Converts a decoded packet to tshark's fields, checking that each layer re-encodes to the same
//! bytes.

use crate::support::bytes_from;
use std::error::Error;
use winstorm_base::SortedMap;
use winstorm_browser::wire::browse::{
    BrowseFrame, BrowseFrameError, PaddedName, ServerAnnouncement,
};
use winstorm_browser::wire::datagram::{DatagramBody, DatagramPacket};
use winstorm_browser::wire::mailslot::{MailslotStyle, MailslotWrite};
use winstorm_netbios::wire::replication::{
    HEADER_RESERVED, Message, OwnerRecord, ReplicaAddresses, ReplicaRecord, ReplicationBody,
};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_service::{NamePacket, TYPE_NB, TYPE_NBSTAT};

/// The decoded contents of a packet.
#[derive(Default)]
pub(super) struct Dissection {
    /// The values by tshark field name. Numbers are decimal.
    pub fields: SortedMap<&'static str, Vec<String>>,
    /// The packet's kind and any peculiarities.
    pub notes: Vec<String>,
}

pub(super) type Read = Result<(), Box<dyn Error>>;

fn same(bytes: &[u8], encode: impl FnOnce(&mut Vec<u8>)) -> Read {
    if bytes_from(encode) == bytes { Ok(()) } else { Err("it encodes to other bytes".into()) }
}

/// Formats a name as tshark does.
fn shown(name: &NetbiosName) -> String {
    let byte = |&b: &u8| match b {
        b' '..=b'~' => char::from(b).to_string(),
        _ => format!("<{b:02x}>"),
    };
    let base: String = name.as_bytes()[..15].iter().map(byte).collect();
    format!("{}<{:02x}>", base.trim_end(), name.suffix().0)
}

impl Dissection {
    fn has(&mut self, field: &'static str, value: impl ToString) {
        self.fields.entry(field).or_default().push(value.to_string());
    }

    fn text(&mut self, field: &'static str, bytes: &[u8]) {
        self.has(field, String::from_utf8_lossy(bytes));
    }

    pub(super) fn note_if(&mut self, is_so: bool, words: &str) {
        self.notes.extend(is_so.then(|| words.to_string()));
    }

    pub(super) fn name_service(&mut self, bytes: &[u8]) -> Read {
        let packet = NamePacket::decode(bytes)?;
        self.has("nbns.id", packet.id);
        self.has("nbns.flags", packet.flags.0);
        if let Some(question) = &packet.question {
            self.has("nbns.name", shown(&question.name));
            self.has("nbns.type", question.rr_type);
        }
        let counted = packet.answer.iter().filter(|_| packet.answer_is_counted);
        for record in counted.chain(&packet.additional) {
            self.has("nbns.name", shown(packet.name().ok_or("no name")?.0));
            self.has("nbns.type", record.rr_type);
            self.has("nbns.ttl", record.ttl);
            for entry in record.entries().filter(|_| record.rr_type == TYPE_NB) {
                self.has("nbns.nb_flags", entry.flags.0);
                self.has("nbns.addr", entry.address);
            }
            if record.rr_type == TYPE_NBSTAT {
                let status = record.node_status().ok_or("no node status")?;
                status.names().for_each(|entry| self.has("nbns.name_flags", entry.flags.0));
            }
        }
        let uncounted = packet.answer.is_some() && !packet.answer_is_counted;
        self.note_if(uncounted, "kept: a record that the header does not count");
        let twice = packet.additional.as_ref().is_some_and(|record| record.name.is_some());
        self.note_if(twice, "kept: the name written out twice");
        self.note_if(!packet.trailing.is_empty(), "kept: bytes behind the last record");
        same(bytes, |out| packet.encode(out))
    }

    pub(super) fn datagram(&mut self, bytes: &[u8]) -> Read {
        let packet = DatagramPacket::decode(bytes)?;
        same(bytes, |out| packet.encode(out))?;
        self.has("nbdgm.dgram_id", packet.id);
        self.has("nbdgm.node_type", packet.flags.node_type().bits());
        self.has("nbdgm.src.ip", packet.source.ip());
        self.has("nbdgm.src.port", packet.source.port());
        self.note_if(packet.source.port() == 0, "kept: source port 0");
        let DatagramBody::Whole { kind, length_counts_header, section } = packet.body else {
            self.note_if(true, "fragments, errors and queries");
            return Ok(());
        };
        self.note_if(length_counts_header, "kept: a length that counts the header");
        self.has("nbdgm.type", kind as u8);
        self.has("nbdgm.source_name", shown(&section.from.0));
        self.has("nbdgm.destination_name", shown(&section.to.0));
        self.mailslot(section.data)
    }

    fn mailslot(&mut self, bytes: &[u8]) -> Read {
        use MailslotStyle::*;
        let write = MailslotWrite::decode(bytes)?;
        same(bytes, |out| write.encode(out))?;
        self.text("mailslot.name", write.name);
        self.has("mailslot.priority", write.envelope.priority);
        self.has("smb.dc", write.data.len());
        let ours = [Plain, NtBrowser, NtServer, NtProgram];
        let ours = ours.map(|style| MailslotWrite::new(style, write.name, write.data));
        self.note_if(!ours.contains(&write), "kept: an envelope that no profile of ours writes");
        let read = BrowseFrame::decode_with_trailing(write.name, write.data);
        if read == Err(BrowseFrameError::OtherMailslot) {
            self.note_if(true, "messages to other mailslots, read as far as the mailslot");
            return Ok(());
        }
        let (frame, trailing) = read?;
        self.note_if(true, &format!("frames: {:?}", frame.kind()));
        self.note_if(!trailing.is_empty(), "kept: bytes behind the frame");
        self.frame(frame);
        same(&write.data[..write.data.len() - trailing.len()], |out| frame.encode(out))
    }

    fn frame(&mut self, frame: BrowseFrame<'_>) {
        use BrowseFrame::*;
        self.has("browser.command", frame.kind().opcode());
        match frame {
            HostAnnouncement(said) | LocalMasterAnnouncement(said) => {
                self.announcement(said, "browser.comment")
            }
            DomainAnnouncement(said) => self.announcement(said, "browser.mb_server"),
            AnnouncementRequest { name, nul_first, .. } => {
                self.text("browser.response_computer_name", if nul_first { b"" } else { name })
            }
            RequestElection(said) => {
                self.has("browser.election.version", said.version);
                self.has("browser.election.criteria", said.criteria.0);
                self.has("browser.uptime", said.uptime_ms);
                self.text("browser.server", said.name);
            }
            GetBackupListRequest { count, token } => {
                self.has("browser.backup.count", count);
                self.has("browser.backup.token", token);
            }
            GetBackupListResponse { token, names } => {
                self.has("browser.backup.token", token);
                names.iter().for_each(|name| self.text("browser.backup.server", name));
            }
            BecomeBackup { name } => self.text("browser.browser_to_promote", name),
            MasterAnnouncement { name } => self.text("browser.mb_server", name),
            ResetState { options } => self.has("browser.reset_cmd", options),
            LanManAnnouncement { server_type, name, comment, .. } => {
                self.has("browser.server_type", server_type.0);
                self.text("browser.server", name);
                self.text("browser.comment", comment);
            }
        }
    }

    fn announcement(&mut self, said: ServerAnnouncement<'_>, last_field: &'static str) {
        self.has("browser.update_count", said.update_count);
        self.has("browser.period", said.period_ms);
        self.text("browser.server", said.name.text());
        self.has("browser.os_major", said.os_version[0]);
        self.has("browser.os_minor", said.os_version[1]);
        self.has("browser.server_type", said.server_type.0);
        self.text(last_field, said.comment);
        self.note_if(
            PaddedName::new(said.name.text()) != said.name,
            "kept: old memory behind a name",
        );
        self.note_if(said.name.text().len() == 16, "kept: a name of 16 bytes without NUL");
    }

    pub(super) fn replication(&mut self, bytes: &[u8]) -> Read {
        use ReplicationBody::*;
        let message = Message::decode(bytes)?;
        self.has("winsrepl.size", bytes.len() - 4);
        self.has("winsrepl.assoc_ctx", message.handle);
        match &message.body {
            _ if !message.is_wins() => return Err("our server would not take it".into()),
            UnknownOpcode { .. } | UnknownType { .. } => return Err("an unknown message".into()),
            StartRequest(start) | StartResponse(start) => {
                self.has("winsrepl.assoc_ctx", start.sender_handle)
            }
            Stop(reason) => self.has("winsrepl.reason", reason.code()),
            MapRequest => {}
            MapResponse { owners, .. } => self.owners(owners),
            RecordsRequest(wanted) => self.owners(&[*wanted]),
            Notification(notification) => self.owners(&notification.owners),
            RecordsResponse(records) => {
                let ours = Message::records_response(0, records.clone());
                let differs = ours.padding.len() != message.padding.len();
                self.note_if(differs, "kept: an answer of another length than ours");
                self.note_if(records.is_empty(), "answers without records");
                records.iter().for_each(|record| self.record(record));
            }
        }
        self.note_if(true, "messages");
        self.note_if(message.reserved != HEADER_RESERVED, "kept: old memory in the second word");
        self.note_if(
            message.padding.iter().any(|&b| b != 0),
            "kept: old memory behind the message",
        );
        same(bytes, |out| message.encode(out))
    }

    fn owners(&mut self, owners: &[OwnerRecord]) {
        for owner in owners {
            self.has("winsrepl.owner_address", owner.owner);
            self.has("winsrepl.max_version", owner.version_max);
            self.has("winsrepl.min_version", owner.version_min);
        }
    }

    fn record(&mut self, record: &ReplicaRecord) {
        use ReplicaAddresses::*;
        self.note_if(true, "records");
        self.has("winsrepl.name_len", record.name_len());
        self.has("winsrepl.name_flags", record.flags());
        self.has("winsrepl.name_version_id", record.version);
        match &record.addresses {
            Unique(address) | NormalGroup(address) => self.has("winsrepl.ip_address", address),
            SpecialGroup(members) | Multihomed(members) => {
                self.note_if(members.is_empty(), "records without addresses");
                members.iter().for_each(|member| self.has("winsrepl.ip_address", member.address));
            }
        }
    }
}
