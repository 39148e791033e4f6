//! Fuzz targets for the decoders. Any input must give a value or an error, and a decoded value must
//! encode to the same bytes.

use super::Features;
use crate::support::bytes_from;
use winstorm_cluster::wire as cluster;
use winstorm_cluster::wire::Wire;
use winstorm_netbios::wins::{MEMBERS_MAX, NameRecord, parse_lmhosts};
use winstorm_netbios::wire::discovery::{ADDRESSES_MAX, Announcement};
use winstorm_netbios::wire::replication::{FrameReader, Message, PACKET_LEN_MAX};
use winstorm_wire::CodePage;
use winstorm_wire::name_service::{NamePacket, peek};

/// Fuzzes the decoder of name service datagrams.
pub(crate) fn name_service(data: &[u8], features: &mut Features) {
    let decoded = NamePacket::decode(data);
    assert_eq!(peek(data).is_some(), data.len() >= 12);
    let packet = match decoded {
        Ok(packet) => packet,
        Err(error) => return features.shape(1, &error),
    };
    let again = bytes_from(|out| packet.encode(out));
    assert_eq!(again, data, "what decodes encodes to the same bytes");
    assert_eq!(peek(data), Some((packet.id, packet.flags)));
    features.reach(2, u64::from(packet.flags.0) >> 11);
    let records = [&packet.answer, &packet.authority, &packet.additional];
    for (i, record) in records.into_iter().enumerate() {
        let Some(record) = record else { continue };
        assert!(record.entries().count() * 6 <= record.rdata.len());
        features.reach(3, i as u64 * 4 + u64::from(record.name.is_some()));
        if let Some(status) = record.node_status() {
            let names = status.names().count();
            assert!(names * 18 <= record.rdata.len());
            features.size(4, names);
        }
    }
    features.reach(5, u64::from(packet.name().is_some_and(|(_, scope)| !scope.is_none())));
    features.reach(6, u64::from(packet.trailing.is_empty()));
}

/// Fuzzes the decoder of replication streams. The first byte sets the chunk size, and the rest is
/// the stream.
pub(crate) fn replication(data: &[u8], features: &mut Features) {
    let Some((&cut, stream)) = data.split_first() else { return };
    let whole = frames(stream, stream.len().max(1), features);
    let pieces = frames(stream, usize::from(cut) + 1, features);
    assert_eq!(whole, pieces, "where a stream is cut does not matter");
    for frame in &whole.0 {
        let message = match Message::decode(frame) {
            Ok(message) => message,
            Err(error) => {
                features.shape(12, &error);
                continue;
            }
        };
        let again = bytes_from(|out| message.encode(out));
        assert_eq!(&again, frame, "what decodes encodes to the same bytes");
        features.shape(13, &message.body);
        let held = format!("{message:?}").len();
        assert!(held <= 2_000 + 120 * frame.len(), "{held} characters from {} bytes", frame.len());
    }
    // Also decode the input as an unframed message.
    if let Ok(message) = Message::decode(stream) {
        let again = bytes_from(|out| message.encode(out));
        assert_eq!(again, stream);
    }
}

/// Feeds a stream in chunks. Returns its frames, and whether it ended in an error.
fn frames(stream: &[u8], piece: usize, features: &mut Features) -> (Vec<Vec<u8>>, bool) {
    let mut reader = FrameReader::new(PACKET_LEN_MAX);
    let (mut frames, mut fed, mut taken) = (Vec::new(), 0, 0);
    for piece in stream.chunks(piece) {
        reader.feed(piece);
        fed += piece.len();
        loop {
            match reader.next_frame() {
                Ok(Some(frame)) => {
                    taken += frame.len();
                    frames.push(frame.to_vec());
                }
                Ok(None) => break,
                Err(error) => {
                    features.shape(11, &error);
                    return (frames, true);
                }
            }
        }
        assert_eq!(reader.pending_len(), fed - taken, "it keeps what it was fed and no more");
    }
    (frames, false)
}

/// Fuzzes the LMHOSTS parser.
pub(crate) fn lmhosts(data: &[u8], features: &mut Features) {
    let lines = data.split(|&b| b == b'\n').count() as u32;
    match parse_lmhosts(data, CodePage::DEFAULT) {
        Ok((entries, skips)) => {
            // A line yields at most three entries: the computer, its domain and its group.
            assert!(entries.len() as u32 <= 3 * lines && skips.len() as u32 <= lines);
            assert!(entries.iter().all(|entry| (1..=lines).contains(&entry.line)));
            assert!(entries.is_sorted_by_key(|entry| entry.line));
            assert!(skips.iter().all(|skip| (1..=lines).contains(&skip.line())));
            entries.iter().for_each(|entry| features.shape(21, &entry.kind));
            skips.iter().for_each(|skip| features.shape(22, &skip.event()));
        }
        Err(error) => {
            assert!((1..=lines).contains(&error.line));
            features.variant(23, &error.kind);
        }
    }
}

/// Fuzzes the decoder of database records.
pub(crate) fn stored_record(data: &[u8], features: &mut Features) {
    let key = NameRecord::key_len(data);
    assert!(key.is_none_or(|key| key <= data.len()));
    let record = match NameRecord::decode(data) {
        Ok(record) => record,
        Err(error) => return features.shape(31, &error),
    };
    assert!(key.is_some() && record.members.len() <= MEMBERS_MAX);
    let again = bytes_from(|out| record.encode(out));
    assert_eq!(NameRecord::decode(&again).as_ref(), Ok(&record));
    assert!(again.len() <= data.len());
    features.reach(32, record.members.len().min(3) as u64);
    features.shape(33, &(record.kind, record.state, record.origin));
}

/// Fuzzes the decoder of server announcements.
pub(crate) fn discovery(data: &[u8], features: &mut Features) {
    match Announcement::decode(data) {
        Ok(announcement) => {
            assert!(announcement.addresses.len() <= ADDRESSES_MAX);
            let again = bytes_from(|out| announcement.encode(out));
            assert_eq!(Announcement::decode(&again).as_ref(), Ok(&announcement));
            features.size(41, announcement.addresses.len());
        }
        Err(error) => features.shape(42, &error),
    }
}

/// Fuzzes the decoders of cluster datagrams and of the messages that their segments carry.
pub(crate) fn cluster(data: &[u8], features: &mut Features) {
    fn read<'a, T: Wire<'a> + std::fmt::Debug>(kind: u8, data: &'a [u8], features: &mut Features) {
        match T::decode(data) {
            Ok(value) => {
                assert_eq!(value.to_bytes(), data, "{value:?} encodes to the same bytes");
                features.reach(kind, super::shape_of(&value, 10));
            }
            Err(error) => features.variant(kind, &error),
        }
    }
    read::<cluster::Packet>(1, data, features);
    read::<cluster::JoinMessage>(2, data, features);
    read::<cluster::UpdateMessage>(3, data, features);
    read::<cluster::Update>(4, data, features);
    read::<cluster::FailoverMessage>(5, data, features);
    read::<cluster::OwnerTable>(6, data, features);
    read::<cluster::FileMessage>(7, data, features);
    read::<cluster::CheckpointMessage>(8, data, features);
    read::<cluster::ShareRequest>(9, data, features);
    read::<cluster::ShareResponse>(10, data, features);
    // Random bytes hardly ever end with their checksum.
    let checked = [data, &crc32fast::hash(data).to_le_bytes()].concat();
    read::<cluster::Packet>(11, &checked, features);
}
