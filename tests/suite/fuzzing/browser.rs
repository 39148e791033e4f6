//! Fuzz targets for port 138: the three decoders and the datagram service.

use super::Features;
use crate::support::bytes_from;
use std::net::Ipv4Addr;
use winstorm_base::{Machine, Now, Outbox, SimTime, WallTime};
use winstorm_browser::datagram::*;
use winstorm_browser::wire::browse::{BrowseFrame, peek_frame};
use winstorm_browser::wire::datagram::{DatagramBody, DatagramPacket};
use winstorm_browser::wire::mailslot::{BROWSE, LANMAN, MailslotStyle, MailslotWrite};
use winstorm_test_support::golden::{self, FRAME_AT};
use winstorm_wire::{NetbiosName, ScopeId};

const START: Now = Now { time: SimTime::ZERO, wall: WallTime(0) };

/// Returns the golden packets and two fragments.
pub(crate) fn packets() -> Vec<Vec<u8>> {
    [golden::browser_packets(), fragments()].concat()
}

/// Returns the browser frames within the golden packets.
pub(crate) fn frames() -> Vec<Vec<u8>> {
    golden::browser_packets().iter().map(|packet| packet[FRAME_AT..].to_vec()).collect()
}

/// Checks that every layer round-trips and that peeking agrees with the decoders.
pub(crate) fn datagram(data: &[u8], features: &mut Features) {
    let peeked = peek_frame(data);
    let Ok(packet) = DatagramPacket::decode(data).inspect_err(|e| features.variant(1, e)) else {
        return;
    };
    assert_eq!(bytes_from(|out| packet.encode(out)), data);
    features.reach(2, u64::from(data[0]) << 1 | u64::from(packet.trailing.is_empty()));
    let DatagramBody::Whole { section, .. } = packet.body else { return };
    let Ok(write) = MailslotWrite::decode(section.data).inspect_err(|e| features.variant(3, e))
    else {
        return;
    };
    assert_eq!(bytes_from(|out| write.encode(out)), section.data);
    let read = BrowseFrame::decode(write.name, write.data).ok();
    assert_eq!(peeked, read.map(|frame| (section.to.0, frame)));
    frame(write.data, features);
}

/// Fuzzes a frame without its envelope, whose length fields would reject most mutations.
pub(crate) fn frame(data: &[u8], features: &mut Features) {
    for mailslot in [BROWSE, LANMAN] {
        match BrowseFrame::decode_with_trailing(mailslot, data) {
            Ok((frame, trailing)) => {
                assert_eq!([&bytes_from(|out| frame.encode(out)), trailing].concat(), data);
                features.reach(4, (frame.kind() as u64) << 1 | u64::from(trailing.is_empty()));
            }
            Err(error) => features.variant(5, &error),
        }
    }
}

/// Delivers `data` before and between two fragments. The service must send no response and retain
/// nothing for long.
pub(crate) fn service(data: &[u8], features: &mut Features) {
    let (mut service, mut out, halves) = (new_service(), Outbox::default(), fragments());
    for bytes in [data, &halves[0], data, &halves[1]] {
        service.handle(DatagramInput::Packet { bytes, holds: &|_| true }, START, &mut out);
    }
    service.on_deadline(Now { time: START.time + FRAGMENT_TIMEOUT, ..START }, &mut out);
    assert_eq!(service.next_deadline(), None);
    for (place, output) in (0..).zip(&out.items) {
        match output {
            DatagramOutput::Delivered(_) => features.reach(place, 0),
            DatagramOutput::Discarded(why) => features.shape(place, why),
            other => panic!("{other:?}"),
        }
    }
}

fn new_service() -> DatagramService {
    DatagramService::new(DatagramProfile::default(), Ipv4Addr::new(10, 0, 0, 1), ScopeId::none(), 1)
}

fn fragments() -> Vec<Vec<u8>> {
    let (from, to, route) = (NetbiosName::ANY, NetbiosName::ANY, DatagramRoute::Subnet);
    let write = MailslotWrite::new(MailslotStyle::Plain, BROWSE, &[0; 400]);
    let mut out = Outbox::default();
    new_service().handle(DatagramInput::Send { from, to, route, write }, START, &mut out);
    let bytes = |output: &DatagramOutput| match output {
        DatagramOutput::Broadcast { bytes } => out.bytes(*bytes).to_vec(),
        other => panic!("{other:?}"),
    };
    out.items.iter().map(bytes).collect()
}

#[test]
fn any_one_damaged_byte_is_an_error_or_is_kept() {
    for mut bytes in packets() {
        for at in 0..bytes.len() {
            let sound = bytes[at];
            for byte in [0, 0xFF, sound ^ 1, sound] {
                bytes[at] = byte;
                datagram(&bytes, &mut Features::default());
            }
        }
    }
}
