//! Aggregates captured packets into tables, with notes on whatever could not be used.

use super::capture::{CaptureReadError, CaptureSummary, read_capture};
use super::dns::{DnsListener, LLMNR_PORT, MDNS_PORT};
use super::netbios::{NameListener, receive_datagram};
use super::packet::{DNS_PORT, UDP_PORTS};
use super::recent::{DuplicateFilter, apart};
use super::replication::ReplicationListener;
use super::seen::{SeenFile, SeenRemark, SeenTraffic};
use super::tables::{SeenTables, TableBound};
use super::unread::{UnreadParts, UnreadReason};
use super::{dns_evidence, leases, noise};
use std::io::Read;
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, grouped, pluralize};
use winstorm_base::{SimDuration, SortedMap, WallTime};
use winstorm_browser::wire::datagram;
use winstorm_dhcp::SERVER_PORT as DHCP_PORT;
use winstorm_netbios::wire::replication;
use winstorm_wire::{SniffedPacket, Suffix, name_service};

/// The longest gap between two packets that counts as elapsed time.
///
/// No network is silent for longer, so a larger gap means that a clock was set or that capture
/// files were merged.
const JUMP_MIN: SimDuration = SimDuration::from_days(7);
/// The longest gap between two files that counts as captured time.
///
/// A ring buffer continues in its next file, even if the network is quiet at that moment. A longer
/// gap is taken for a pause between separate captures.
const FILE_GAP_MAX: SimDuration = SimDuration::from_hours(2);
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
    unread: UnreadParts,
    /// The files that each remark applies to.
    remarks: SortedMap<&'static str, Vec<String>>,
}

#[derive(Default, Debug)]
struct CurrentFile {
    file: SeenFile,
    stretch: Option<(WallTime, WallTime)>,
    has_jump: bool,
    has_name_service: bool,
    /// Whether packets of the name service were skipped because they are from or to 127.0.0.1.
    has_local_name_service: bool,
    cut: u64,
    damaged: u64,
    first_damaged: Option<u64>,
}

impl TrafficDigest {
    /// Processes a whole capture file.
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
        let tables = &mut self.tables;
        let reading = &mut self.reading;
        if let Some(place) = packet.tcp {
            if packet.has_port(replication::PORT) {
                self.replication.receive(packet, place, tables);
            }
            return;
        }
        // A capture on all interfaces includes the queries that a server sends to itself. Other
        // loopback addresses than 127.0.0.1 occur in recordings of `winstorm-wins serve`.
        let is_local = |address: &Ipv4Addr| {
            *address == Ipv4Addr::LOCALHOST || address.is_loopback() && packet.has_port(DNS_PORT)
        };
        if is_local(packet.from.ip()) || is_local(packet.to.ip()) {
            reading.has_local_name_service |= packet.has_port(name_service::PORT);
            return;
        }
        let Some(port) = UDP_PORTS.into_iter().find(|port| packet.has_port(*port)) else { return };
        reading.has_name_service |= port == name_service::PORT;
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
        } else if matches!(port, LLMNR_PORT | MDNS_PORT) {
            // Devices send many unusual packets here, and none of them can show a use of WINS.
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
        let reading = std::mem::take(&mut self.reading);
        if reading.cut > 0 {
            self.unread.add(UnreadReason::Truncated, reading.cut, name.into());
        }
        if let Some(first) = reading.first_damaged {
            self.unread.add(
                UnreadReason::Malformed,
                reading.damaged,
                format!("{name} (from packet {first})"),
            );
        }
        for (&reason, &count) in &end.skipped {
            self.unread.add(UnreadReason::Frame(reason), count, name.into());
        }
        if end.is_broken {
            let place =
                format!("{name} (truncated or corrupt after {})", pluralize(end.packets, "packet"));
            self.unread.add(UnreadReason::BrokenFile, 0, place);
        }
        if reading.has_jump {
            self.remark(SeenRemark::TIME_JUMP, name);
        }
        if !reading.has_name_service && reading.has_local_name_service {
            self.remark("packets that a computer sent to itself (localhost) were ignored", name);
        }
        if !reading.has_name_service {
            self.remark(
                "a capture with no packets on UDP port 137 does not show which clients query WINS",
                name,
            );
        }
        self.tables.seen.files.push(SeenFile {
            name: name.into(),
            packets: end.packets,
            ..reading.file
        });
    }

    /// Records that the file `name` may hold traffic, but could not be read at all.
    pub fn unreadable_file(&mut self, name: &str) {
        self.unread.add(UnreadReason::WholeFile, 0, name.into());
    }

    /// Records that the remark `text` applies to the file `name`.
    pub fn remark(&mut self, text: &'static str, name: &str) {
        self.remarks.entry(text).or_default().push(name.into());
    }

    /// Combines the evidence from all files.
    pub fn finish(mut self) -> SeenTraffic {
        self.replication.finish(&mut self.tables);
        dns_evidence::add(&std::mem::take(&mut self.dns.questions), &mut self.tables);
        let mut seen = self.tables.seen;
        noise::mark(&mut seen);
        self.stretches.sort_unstable();
        let mut reached = None;
        for (first, last) in self.stretches {
            let from = reached
                .filter(|&time| first <= time || apart(time, first) <= FILE_GAP_MAX)
                .unwrap_or(first);
            seen.span += SimDuration(last.0.saturating_sub(from.0));
            reached = reached.max(Some(last));
        }
        self.unread.report(&mut seen);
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
        let remarks = self.remarks.into_iter();
        seen.remarks.extend(
            remarks.map(|(text, files)| SeenRemark { text, subjects: abbreviate_list(files) }),
        );
        seen.remarks.extend(shared_addresses(&seen));
        seen
    }

    fn advance_time(&mut self, time: WallTime) {
        let is_jump = |(first, last)| apart(time.clamp(first, last), time) > JUMP_MIN;
        if self.reading.stretch.is_some_and(is_jump) {
            self.reading.has_jump = true;
            self.end_stretch();
        }
        let (first, last) = self.reading.stretch.unwrap_or((time, time));
        self.reading.stretch = Some((first.min(time), last.max(time)));
    }

    fn end_stretch(&mut self) {
        let has_room = self.tables.full.has_room(STRETCHES, self.stretches.len());
        let stretch = self.reading.stretch.take();
        if has_room {
            self.stretches.extend(stretch);
        }
    }
}

/// Returns a remark on the IP addresses that two different computers used, if there are any.
///
/// The computers count as different only if they were seen in different capture files, on different
/// VLANs, or with different network cards.
fn shared_addresses(seen: &SeenTraffic) -> Option<SeenRemark> {
    let shared = seen.hosts.iter().filter_map(|(&address, host)| {
        let mut computers = host.names.iter().filter(|(name, claim)| {
            let is_held = !claim.is_group && !claim.is_given_up && claim.address == address;
            is_held && name.suffix() == Suffix::WORKSTATION
        });
        let (one, first) = computers.next()?;
        let (other, _) = computers.find(|(_, claim)| claim.origin != first.origin)?;
        Some(format!("{address} ({} and {})", one.text(), other.text()))
    });
    let subjects = Some(abbreviate_list(shared)).filter(|list| !list.is_empty())?;
    let text = "two computers with the same address are treated as one; either a lease was \
                reassigned, or two subnets use the same addresses and their captures must be read \
                separately";
    Some(SeenRemark { text, subjects })
}
