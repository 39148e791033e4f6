//! Tracks WINS replication on TCP port 42: which server pulls from which, and the records
//! transferred.
//!
//! A capture may start inside a message or lack segments. Parsing resumes at the next segment that
//! starts a message.

use super::flow::TcpFlow;
use super::recent::apart;
use super::seen::{SeenPartner, SeenRecord};
use super::tables::{PARTNERS, RECORDS, SeenTables};
use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SortedMap, WallTime};
use winstorm_netbios::wire::replication::{
    FrameReader, Message, PACKET_LEN_MAX, ReplicaAddresses, ReplicaRecord, ReplicationBody,
};
use winstorm_wire::SniffedPacket;

/// The maximum number of TCP streams that are tracked, counting each direction of a connection
/// separately. If there are more, the stream that has been idle longest is closed.
const STREAMS_MAX: usize = 512;
/// The maximum number of bytes buffered across all streams. Beyond it, the longest idle stream is
/// closed.
const HELD_BYTES_MAX: usize = PACKET_LEN_MAX as usize + WAITING_BYTES_MAX;
/// The maximum number of bytes buffered after a gap in a TCP stream. Once more have arrived, the
/// missing segment is considered lost rather than late.
const WAITING_BYTES_MAX: usize = 1 << 20;
/// The maximum number of unanswered record requests tracked per stream. Partners send one at a
/// time.
const REQUESTS_MAX: usize = 256;
/// The number of bytes that count as one record toward the limit on stored records. A record with a
/// long member list or scope therefore counts as several.
const RECORD_BYTES: usize = 200;

type StreamEnds = (SocketAddrV4, SocketAddrV4);

#[derive(Default, Debug)]
pub(super) struct ReplicationListener {
    streams: SortedMap<StreamEnds, SniffedStream>,
    held: usize,
    records: usize,
    /// Whether any message was incomplete.
    pub has_lost: bool,
}

#[derive(Default, Debug)]
struct SniffedStream {
    flow: TcpFlow,
    frames: FrameReader,
    /// The owner named in each request for records that has not been answered yet, oldest first.
    /// This is needed because a response does not name the owner of its records.
    owners: VecDeque<Ipv4Addr>,
    last: WallTime,
    file: usize,
}

impl ReplicationListener {
    pub(super) fn receive(
        &mut self,
        packet: &SniffedPacket<'_>,
        place: (u32, bool),
        tables: &mut SeenTables,
    ) {
        let ends = (packet.from, packet.to);
        if self.streams.get(&ends).is_some_and(|stream| stream.flow.is_ended_by(place)) {
            self.end(ends, tables);
        }
        let mut stream = self.take_out(ends);
        (stream.last, stream.file) = (packet.time, tables.file());
        stream.flow.insert(place, &packet.payload);
        self.read_available(ends, &mut stream, WAITING_BYTES_MAX, tables);
        self.held += stream.held();
        self.streams.insert(ends, stream);
        while (self.streams.len() > STREAMS_MAX || self.held > HELD_BYTES_MAX)
            && self.end_oldest(tables)
        {}
    }

    pub(super) fn finish(&mut self, tables: &mut SeenTables) {
        while self.end_oldest(tables) {}
    }

    fn take_out(&mut self, ends: StreamEnds) -> SniffedStream {
        let stream = self.streams.remove(&ends).unwrap_or_default();
        self.held -= stream.held();
        stream
    }

    fn end_oldest(&mut self, tables: &mut SeenTables) -> bool {
        let oldest =
            self.streams.iter().min_by_key(|(_, stream)| stream.last).map(|(ends, _)| *ends);
        oldest.inspect(|ends| self.end(*ends, tables)).is_some()
    }

    fn end(&mut self, ends: StreamEnds, tables: &mut SeenTables) {
        let mut stream = self.take_out(ends);
        self.read_available(ends, &mut stream, 0, tables);
        self.has_lost |= stream.held() > 0;
    }

    /// Parses the segments of `stream` that are ready.
    ///
    /// If more than `waiting_max` bytes are buffered after a gap, the missing data is treated as
    /// lost and parsing continues after the gap.
    fn read_available(
        &mut self,
        ends: StreamEnds,
        stream: &mut SniffedStream,
        waiting_max: usize,
        tables: &mut SeenTables,
    ) {
        loop {
            match stream.flow.next_part() {
                Some(bytes) => self.read(ends, stream, &bytes, tables),
                None if stream.flow.waiting() <= waiting_max => return,
                None => {
                    self.lose(stream);
                    stream.flow.skip_gap();
                }
            }
        }
    }

    fn lose(&mut self, stream: &mut SniffedStream) {
        (self.has_lost, stream.frames) = (true, FrameReader::default());
        stream.owners.clear();
    }

    fn read(
        &mut self,
        ends: StreamEnds,
        stream: &mut SniffedStream,
        bytes: &[u8],
        tables: &mut SeenTables,
    ) {
        if stream.frames.pending_len() == 0 && !may_begin_message(bytes) {
            return self.lose(stream);
        }
        stream.frames.feed(bytes);
        let before = stream.frames.pending_len();
        loop {
            match stream.frames.next_frame().map(|frame| frame.map(Message::decode)) {
                Ok(None) => break,
                Ok(Some(Ok(message))) => self.message(ends, stream, message.body, tables),
                _ => return self.lose(stream),
            };
        }
        // Replace the buffer, which would otherwise keep the capacity of its largest message. The
        // remainder after a complete message lies within `bytes`.
        let left = stream.frames.pending_len();
        if left < before {
            stream.frames = FrameReader::default();
            stream.frames.feed(&bytes[bytes.len() - left..]);
        }
    }

    fn message(
        &mut self,
        ends: StreamEnds,
        stream: &mut SniffedStream,
        body: ReplicationBody,
        tables: &mut SeenTables,
    ) -> Option<()> {
        let (sender, receiver) = ends;
        let (from, to) = (*sender.ip(), *receiver.ip());
        match body {
            ReplicationBody::MapRequest => {
                let partner = partner(tables, from, to)?;
                partner.pull_interval =
                    partner.last_pull.replace(stream.last).map(|last| apart(last, stream.last));
            }
            // A notification shows that its receiver pulls from its sender.
            ReplicationBody::Notification(_) => _ = partner(tables, to, from),
            ReplicationBody::RecordsRequest(wanted) => {
                let back = self.streams.entry((receiver, sender)).or_default();
                back.last = stream.last;
                back.owners.truncate(REQUESTS_MAX);
                back.owners.push_back(wanted.owner);
            }
            ReplicationBody::RecordsResponse(records) => {
                let asked = stream.owners.pop_front();
                partner(tables, to, from)?.records += records.len() as u64;
                for record in records {
                    let owner = asked.or((!record.replica).then_some(from));
                    let seen = SeenRecord { file: stream.file, server: from, owner, record };
                    self.keep(seen, tables);
                }
            }
            _ => {}
        }
        Some(())
    }

    fn keep(&mut self, seen: SeenRecord, tables: &mut SeenTables) {
        let key = (seen.record.name, seen.record.scope.clone());
        let old = tables.seen.records.get(&key);
        let is_outdated = old
            .is_some_and(|old| old.owner == seen.owner && old.record.version > seen.record.version);
        let others = self.records - old.map_or(0, |old| weight(&old.record));
        if !is_outdated && tables.full.has_room(RECORDS, others) {
            self.records = others + weight(&seen.record);
            tables.seen.records.insert(key, seen);
        }
    }
}

impl SniffedStream {
    fn held(&self) -> usize {
        self.flow.waiting() + self.frames.pending_len()
    }
}

/// Returns `true` if `bytes` could be the start of a WINS replication message (MS-WINSRA 2.2.2).
///
/// In a message header, the word after the length has the bits 0x7800 set, and the association
/// handle is followed by one of four message types.
fn may_begin_message(bytes: &[u8]) -> bool {
    bytes
        .first_chunk::<16>()
        .is_none_or(|head| head[6] & 0x78 == 0x78 && matches!(head, [.., 0, 0, 0, 0..=3]))
}

fn partner(
    tables: &mut SeenTables,
    puller: Ipv4Addr,
    source: Ipv4Addr,
) -> Option<&mut SeenPartner> {
    tables.server(puller);
    tables.server(source);
    tables.full.row(PARTNERS, &mut tables.seen.partners, (puller, source), SeenPartner::default)
}

fn weight(record: &ReplicaRecord) -> usize {
    let members = match &record.addresses {
        ReplicaAddresses::SpecialGroup(all) | ReplicaAddresses::Multihomed(all) => {
            size_of_val(&all[..])
        }
        _ => 0,
    };
    1 + (members + 2 * record.scope.as_bytes().len()) / RECORD_BYTES
}
