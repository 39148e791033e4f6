//! Property tests for port 138: values round-trip through all three layers.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use std::net::SocketAddrV4;
use winstorm_browser::wire::browse::*;
use winstorm_browser::wire::datagram::*;
use winstorm_browser::wire::mailslot::MailslotStyle::*;
use winstorm_browser::wire::mailslot::MailslotWrite;
use winstorm_test_support::strategies::{address, name, scope};

fn text() -> impl Strategy<Value = Vec<u8>> {
    vec(1..=u8::MAX, 0..50)
}

proptest! {
    #[test]
    fn datagrams_come_back(
        (from, to) in ((name(), scope()), (name(), scope())),
        (flags, id, port, length_counts_header, answer) in any::<(u8, u16, u16, bool, Option<bool>)>(),
        kind in select(vec![DatagramKind::Unique, DatagramKind::Group, DatagramKind::Broadcast]),
        (address, data, offset) in (address(), text(), 1..500u16),
    ) {
        let section = DataSection { from, to: to.clone(), data: &data };
        for (body, destination) in [
            (DatagramBody::Whole { kind, length_counts_header, section }, Some((to.0, &data[..]))),
            (DatagramBody::Fragment { kind, length: 600, offset, part: &data }, None),
            (DatagramBody::Error(flags), None),
            (DatagramBody::Query { answer, name: to }, None),
        ] {
            let (flags, source) = (DatagramFlags(flags & !1), SocketAddrV4::new(address, port));
            let (packet, mut bytes) = (DatagramPacket { flags, id, source, body, trailing: &[] }, vec![7]);
            packet.encode(&mut bytes);
            prop_assert_eq!(DatagramPacket::decode(&bytes[1..]), Ok(packet));
            prop_assert_eq!(peek_destination(&bytes[1..]), destination);
        }
    }

    #[test]
    fn mailslot_writes_come_back(name in text(), data in vec(any::<u8>(), 0..500)) {
        for style in [Plain, NtBrowser, NtServer, NtProgram] {
            let (write, mut bytes) = (MailslotWrite::new(style, &name, &data), Vec::new());
            write.encode(&mut bytes);
            prop_assert_eq!((MailslotWrite::decode(&bytes), bytes.len()), (Ok(write), write.encoded_len()));
        }
    }

    #[test]
    fn a_backup_list_comes_back_with_255_names_at_most(all in vec(vec(1..=u8::MAX, 0..3), 0..300)) {
        let (mut room, mut bytes) = (Vec::new(), Vec::new());
        let names = BackupNames::new(all.iter().map(Vec::as_slice), &mut room);
        prop_assert!(names.iter().eq(all.iter().take(255)));
        let frame = BrowseFrame::GetBackupListResponse { token: 1, names };
        frame.encode(&mut bytes);
        prop_assert_eq!(BrowseFrame::decode(frame.kind().mailslot(), &bytes), Ok(frame));
    }
}
