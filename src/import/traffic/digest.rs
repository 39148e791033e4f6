//! Aggregates captured packets into tables, with notes on whatever could not be used.

use super::capture::{CaptureReadError, CaptureSummary, read_capture};
use super::dns::{DnsListener, LLMNR_PORT, MDNS_PORT};
use super::netbios::{NameListener, receive_datagram};
use super::packet::{DNS_PORT, FrameSkipReason};
use super::recent::{DuplicateFilter, apart};
use super::replication::ReplicationListener;
use super::seen::{SeenFile, SeenTraffic};
use super::tables::{SeenTables, TableBound};
use super::{dns_evidence, leases, noise};
use std::io::Read;
use winstorm_base::figures::{abbreviate_list, grouped, pluralize};
use winstorm_base::{SimDuration, WallTime};
use winstorm_browser::wire::datagram;
use winstorm_dhcp::SERVER_PORT as DHCP_PORT;
use winstorm_netbios::wire::replication;
use winstorm_wire::{SniffedPacket, Suffix, name_service};

/// The UDP ports that are analyzed. A packet is classified by the first port in the list that it
/// uses.
///
/// Port 137 must precede port 53, because DNS servers send their WINS queries from port 53
/// (Q160828).
const UDP_PORTS: [u16; 6] =
    [name_service::PORT, datagram::PORT, DHCP_PORT, DNS_PORT, LLMNR_PORT, MDNS_PORT];
/// The longest gap between two packets that counts as elapsed time.
///
/// No network is silent for longer, so a larger gap means that a clock was set or that capture
/// files were merged.
const JUMP_MIN: SimDuration = SimDuration::from_days(7);
const STRETCHES: TableBound = TableBound("time intervals", 100_000);

/// Accumulates the traffic of any number of files, one after the other.
#[derive(Default, Debug)]
pub struct TrafficDigest {
    tables: SeenTables,
    names: NameListener,
    dns: DnsListener,
    replication: ReplicationListener,
    duplicates: DuplicateFilter,
    /// The first and last time of each period that was captured without a clock jump.
    stretches: Vec<(WallTime, WallTime)>,
    reading: CurrentFile,
}

#[derive(Default, Debug)]
struct CurrentFile {
    file: SeenFile,
    stretch: Option<(WallTime, WallTime)>,
    jumps: u64,
    cut: u64,
    damaged: u64,
    first_damaged: Option<u64>,
}

impl TrafficDigest {
    /// Processes a whole pcap or pcapng file.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`read_capture`].
    pub fn capture(&mut self, name: &str, file: &mut dyn Read) -> Result<(), CaptureReadError> {
        let end = read_capture(file, &mut |packet| self.packet(&packet))?;
        self.end_file(name, &end);
        Ok(())
    }

    /// Processes one packet of the current file. Call [`TrafficDigest::end_file`] after the file's
    /// last packet.
    pub fn packet(&mut self, packet: &SniffedPacket<'_>) {
        self.advance_time(packet.time);
        let (tables, reading) = (&mut self.tables, &mut self.reading);
        if let Some(place) = packet.tcp {
            if packet.has_port(replication::PORT) {
                self.replication.receive(packet, place, tables);
            }
            return;
        }
        let Some(port) = UDP_PORTS.into_iter().find(|port| packet.has_port(*port)) else { return };
        if self.duplicates.is_repeated(packet) {
            reading.file.duplicates += 1;
            return;
        }
        let read = match port {
            name_service::PORT => self.names.receive(packet, &mut self.dns, tables),
            datagram::PORT => receive_datagram(packet, tables),
            DHCP_PORT => leases::receive(packet, tables),
            _ => self.dns.receive(packet, tables),
        };
        if read.is_some() {
            reading.file.name_packets += u64::from(port == name_service::PORT);
            reading.file.dns_packets += u64::from(port == DNS_PORT);
        } else if packet.is_truncated {
            reading.cut += 1;
        } else {
            reading.damaged += 1;
            reading.first_damaged.get_or_insert(packet.number);
        }
    }

    /// Ends the current file, attributing to `name` all packets since the previous file.
    pub fn end_file(&mut self, name: &str, end: &CaptureSummary) {
        self.end_stretch();
        let (reading, seen) = (std::mem::take(&mut self.reading), &mut self.tables.seen);
        seen.notes.extend(reading.notes(end).iter().map(|note| format!("{name}: {note}")));
        seen.files.push(SeenFile { name: name.into(), packets: end.packets, ..reading.file });
    }

    /// Combines the evidence from all files.
    pub fn finish(mut self) -> SeenTraffic {
        self.replication.finish(&mut self.tables);
        dns_evidence::add(&std::mem::take(&mut self.dns.questions), &mut self.tables);
        let mut seen = self.tables.seen;
        noise::mark(&mut seen);
        self.stretches.sort_unstable();
        let mut reached = WallTime(0);
        for (first, last) in self.stretches {
            seen.span += SimDuration(last.0.saturating_sub(first.max(reached).0));
            reached = reached.max(last);
        }
        if self.replication.has_lost {
            let note = "some replication traffic (TCP port 42) is missing or corrupt, so records may be \
                 missing";
            seen.notes.push(note.into());
        }
        seen.notes.extend(self.tables.full.0.iter().map(|TableBound(what, most)| {
            let most = grouped(*most as u64);
            format!(
                "the limit of {most} {what} was reached, and the rest were skipped; filter the \
                 capture by subnet"
            )
        }));
        seen.notes.extend(shared_note(&seen));
        seen
    }

    fn advance_time(&mut self, time: WallTime) {
        let is_jump = |(first, last)| apart(time.clamp(first, last), time) > JUMP_MIN;
        if self.reading.stretch.is_some_and(is_jump) {
            self.reading.jumps += 1;
            self.end_stretch();
        }
        let (first, last) = self.reading.stretch.unwrap_or((time, time));
        self.reading.stretch = Some((first.min(time), last.max(time)));
    }

    fn end_stretch(&mut self) {
        let has_room = self.tables.full.has_room(STRETCHES, self.stretches.len());
        self.stretches.extend(self.reading.stretch.take().filter(|_| has_room));
    }
}

impl CurrentFile {
    fn notes(&self, end: &CaptureSummary) -> Vec<String> {
        let mut notes = Vec::new();
        let mut unread = |count, why: &str| {
            if count > 0 {
                notes.push(format!("{} skipped: {why}", pluralize(count, "packet")));
            }
        };
        unread(self.cut, "truncated; capture whole packets (tcpdump -s 0, pktmon --pkt-size 0)");
        let first = self.first_damaged.unwrap_or(0);
        unread(self.damaged, &format!("malformed, starting with packet {first}"));
        for (reason, &count) in &end.skipped {
            let why = match reason {
                FrameSkipReason::Link(kind) => {
                    &format!("unsupported link type {kind}; capture on Ethernet")
                }
                FrameSkipReason::Headless => "truncated or corrupt headers",
                FrameSkipReason::Fragment => "IP fragments",
                FrameSkipReason::OtherDns => {
                    "DNS over IPv6 or TCP, which may have resolved more names"
                }
            };
            unread(count, why);
        }
        if end.is_broken {
            let packets = pluralize(end.packets, "packet");
            notes.push(format!(
                "the capture is truncated or corrupt after {packets}; the earlier packets were \
                 read"
            ));
        }
        if self.jumps > 0 {
            let jumps = pluralize(self.jumps, "jump");
            notes.push(format!(
                "{jumps} of more than a week in the timestamps did not count toward the duration"
            ));
        }
        if self.file.name_packets == 0 {
            notes.push(
                "the capture has no packets on UDP port 137, so it does not show which clients \
                 query WINS"
                    .into(),
            );
        }
        notes
    }
}

/// Returns a note on the IP addresses that two different computers used, if there are any.
///
/// The computers count as different only if they were seen in different capture files, on different
/// VLANs, or with different network cards.
fn shared_note(seen: &SeenTraffic) -> Option<String> {
    let shared = seen.hosts.iter().filter_map(|(&address, host)| {
        let mut computers = host.names.iter().filter(|(name, it)| {
            let is_held = !it.is_group && !it.is_given_up && it.address == address;
            is_held && name.suffix() == Suffix::WORKSTATION
        });
        let (one, first) = computers.next()?;
        let (other, _) = computers.find(|(_, it)| it.origin != first.origin)?;
        Some(format!("{address} ({} and {})", one.text(), other.text()))
    });
    let shared = Some(abbreviate_list(shared)).filter(|list| !list.is_empty())?;
    Some(format!(
        "two computers with the same address are treated as one: {shared}; either a lease was \
         reassigned, or two subnets use the same addresses and their captures must be read \
         separately"
    ))
}
