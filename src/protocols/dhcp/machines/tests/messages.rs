//! Tests of the wire format: frames from real programs, our own frames, and every kind of damage.

use super::bench::{Bench, hardware, near};
use crate::*;
use proptest::prelude::*;
use std::net::Ipv4Addr;
use winstorm_base::SimDuration;

/// Builds a message from hexadecimal parts: a 44-byte header, 192 zero bytes, then the magic cookie
/// and options.
fn frame(header: &str, options: &str) -> Vec<u8> {
    let mut bytes = hex(header);
    bytes.resize(236, 0);
    bytes.extend(hex(options));
    bytes.resize(bytes.len().max(300), 0);
    bytes
}

fn hex(text: &str) -> Vec<u8> {
    let digits: Vec<char> = text.chars().filter(|c| !c.is_whitespace()).collect();
    let byte = |pair: &[char]| u8::from_str_radix(&pair.iter().collect::<String>(), 16);
    digits.chunks(2).map(|pair| byte(pair).expect("hexadecimal")).collect()
}

/// Uses frames captured from ISC dhclient and dhcpd 4.4.3.
#[test]
fn real_frames_are_read_and_written_again() {
    let discover = frame(
        "0101060019666075000000000000000000000000000000000000000002005e10004200000000000000000000",
        "638253633501010c054c41425043370501032c2e2fff",
    );
    let message = DhcpMessage::decode(&discover).expect("whole");
    assert_eq!((message.kind, message.xid), (MessageType::Discover, 0x1966_6075));
    assert_eq!(message.options.text(OptionCode::Hostname), Some(&b"LABPC"[..]));
    let requested = message.options.get(OptionCode::ParameterRequestList);
    assert_eq!(requested, Some(&[1, 3, 44, 46, 47][..]));

    let ack = frame(
        "020106001966607500000000000000000a370164000000000000000002005e10004200000000000000000000",
        "6382536335010536040a3701013304000002580104ffffff0003040a3701012c080a37012c0a37012d2e0108\
         2f036c6162ff",
    );
    let message = DhcpMessage::decode(&ack).expect("whole");
    assert_eq!((message.kind, message.yours), (MessageType::Ack, Ipv4Addr::new(10, 55, 1, 100)));
    let wins: Vec<_> = message.options.addresses(OptionCode::NetBiosNameServers).collect();
    assert_eq!(wins, [Ipv4Addr::new(10, 55, 1, 44), Ipv4Addr::new(10, 55, 1, 45)]);
    assert_eq!(message.options.text(OptionCode::NetBiosScope), Some(&b"lab"[..]));

    let nak = frame(
        "020106005e100042000080000000000000000000000000000000000002005e10004200000000000000000000",
        "6382536335010636040a370101381f7265717565737465642061646472657373206e6f7420617661696c6162\
         6c65ff",
    );
    let message = DhcpMessage::decode(&nak).expect("whole");
    assert_eq!((message.kind, message.broadcast), (MessageType::Nak, true));
    for bytes in [discover, ack, nak] {
        let mut again = Vec::new();
        assert_eq!(DhcpMessage::decode(&bytes).expect("whole").encode(308, &mut again), 0);
        assert_eq!(again, bytes, "type first, then the options in their order");
    }
}

/// Pins our own frames byte for byte. Wireshark decodes them without errors.
#[test]
fn our_frames_are_pinned() {
    use MessageType::{Ack, Discover, Nak, Offer, Request};
    let mut bench = Bench::w2k();
    let n = bench.boot(ClientProfile::w2k(), false);
    bench.run(SimDuration::from_secs(5));
    // A request for an address on the other subnet is refused.
    bench.hosts[n].disk.as_mut().expect("a lease").address = super::bench::far(7);
    bench.restart(n);
    let mut shown = String::new();
    for kind in [Discover, Offer, Request, Ack, Nak] {
        let found = bench.messages.iter().find(|(_, message)| message.kind == kind);
        let (_, message) = found.expect("it was sent");
        let mut bytes = Vec::new();
        message.encode(336, &mut bytes);
        let end = bytes.iter().rposition(|&byte| byte != 0).expect("the end of the options");
        assert!(bytes.len() >= MESSAGE_MIN && bytes[44..236].iter().all(|&byte| byte == 0));
        let hex = |bytes: &[u8]| bytes.iter().map(|b| format!("{b:02x}")).collect::<String>();
        let lines: Vec<_> = bytes[236..=end].chunks(50).map(hex).collect();
        shown += &format!("{kind:?}\n{}\n{}\n", hex(&bytes[..44]), lines.join("\n"));
    }
    assert_eq!(shown, PINNED, "\n{shown}");
}

const PINNED: &str = "\
Discover
0101060087dd1516000000000000000000000000000000000000000002000000000000000000000000000000
638253633501013d07010200000000000c08434c49454e542d303c084d53465420352e30370a010f03062c2e2f1f212bff
Offer
0201060087dd151600000000000000000a000064000000000000000002000000000000000000000000000000
638253633501020104ffffff003a04000038403b040000627033040000708036040a00000103040a0000012c080a0000050a
0000062e0108ff
Request
0101060087dd1516000000000000000000000000000000000000000002000000000000000000000000000000
638253633501033d070102000000000032040a00006436040a0000010c08434c49454e542d303c084d53465420352e30370a
010f03062c2e2f1f212bff
Ack
0201060087dd151600000000000000000a000064000000000000000002000000000000000000000000000000
638253633501050104ffffff003a04000038403b040000627033040000708036040a00000103040a0000012c080a0000050a
0000062e0108ff
Nak
0201060008766871000000000000000000000000000000000000000002000000000000000000000000000000
6382536335010636040a000001ff
";

#[test]
fn options_go_on_in_other_fields() {
    let mut bytes = frame(
        "0101060019666075000000000000000000000000000000000000000002005e10004200000000000000000000",
        "63825363 350103 340103 0c0241 42 ff",
    );
    // `file` first, then `sname` (RFC 2131 4.1); pieces of one option are joined (RFC 3396).
    bytes[108..112].copy_from_slice(&[12, 1, b'C', 255]);
    bytes[44..52].copy_from_slice(&[12, 1, b'D', 0, 46, 1, 8, 255]);
    let message = DhcpMessage::decode(&bytes).expect("whole");
    assert_eq!(message.options.text(OptionCode::Hostname), Some(&b"ABCD"[..]));
    assert_eq!(message.options.byte(OptionCode::NetBiosNodeType), Some(8));
    bytes[51] = 12;
    let no_end = MessageError::Option(OptionError::NoEnd);
    assert_eq!(DhcpMessage::decode(&bytes), Err(no_end));
}

#[test]
fn damage_is_reported() {
    let header = "0101060019666075000000000000000000000000000000000000000002005e1000420000";
    let damage = |options: &str| DhcpMessage::decode(&frame(header, options)).expect_err("damaged");
    let option = MessageError::Option;
    assert_eq!(damage("63825363 350101 0c"), option(OptionError::NoEnd), "zeros are padding");
    assert_eq!(damage("63825363 350101 0cff"), option(OptionError::CutOff(12)));
    let length = OptionError::Length { code: 44, length: 3 };
    assert_eq!(damage("63825363 350101 2c03010203 ff"), option(length));
    assert_eq!(damage("63825363 ff"), MessageError::NoType);
    assert_eq!(damage("00000000 ff"), MessageError::Magic);
    assert_eq!(damage("63825363 350101 340104 ff"), option(OptionError::Value(52)));
    assert_eq!(DhcpMessage::decode(&[1; 239]), Err(MessageError::Short(239)));
    let mut long = frame(header, "63825363 350101 ff");
    long[2] = 17;
    assert_eq!(DhcpMessage::decode(&long), Err(MessageError::HardwareLength(17)));
}

#[test]
fn what_has_no_room_is_left_out_and_counted() {
    let mut message = DhcpMessage::request(MessageType::Discover, 1, hardware(1));
    message.options.set(OptionCode::Hostname, &[b'a'; 300]).set(OptionCode::NetBiosNodeType, &[8]);
    let mut bytes = Vec::new();
    assert_eq!(message.encode(100, &mut bytes), 1);
    let short = DhcpMessage::decode(&bytes).expect("whole");
    assert_eq!((bytes.len(), short.options.byte(OptionCode::NetBiosNodeType)), (300, Some(8)));
    bytes.clear();
    assert_eq!(message.encode(336, &mut bytes), 0);
    assert_eq!(DhcpMessage::decode(&bytes), Ok(message), "300 bytes in two pieces");
}

fn any_message() -> impl Strategy<Value = DhcpMessage> {
    let option = (1u8..255, proptest::collection::vec(any::<u8>(), 0..300));
    let fits = |(code, value): &(u8, Vec<u8>)| {
        ![52, 53].contains(code)
            && crate::machines::options::length_fits((*code).into(), value.len())
    };
    let options = proptest::collection::vec(option.prop_filter("a length that fits", fits), 0..8);
    let header = (any::<bool>(), 1u8..9, any::<[u8; 3]>(), any::<u32>(), any::<u16>());
    (header, any::<[u32; 4]>(), any::<[u8; 6]>(), options).prop_map(
        |((is_request, kind, [hops, flags, _], xid, secs), addresses, hardware, options)| {
            let [client, yours, next_server, relay] = addresses.map(Ipv4Addr::from);
            let mut all = Options::default();
            for (code, value) in options {
                all.set(code.into(), &value);
            }
            DhcpMessage {
                is_request,
                hops,
                secs,
                broadcast: flags > 127,
                client,
                yours,
                next_server,
                relay,
                options: all,
                ..DhcpMessage::request(kind.into(), xid, HardwareAddress::ethernet(hardware))
            }
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(256)))]

    #[test]
    fn what_is_written_is_read(message in any_message()) {
        let mut bytes = Vec::new();
        prop_assert_eq!(message.encode(10_000, &mut bytes), 0);
        prop_assert_eq!(DhcpMessage::decode(&bytes), Ok(message));
    }

    /// The state machines must accept any input, including random bytes and corrupted messages.
    #[test]
    fn no_bytes_make_a_state_machine_panic(
        message in any_message(),
        damage in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..6),
        cut in any::<prop::sample::Index>(),
        noise in proptest::collection::vec(any::<u8>(), 0..400),
    ) {
        let mut bytes = Vec::new();
        message.encode(10_000, &mut bytes);
        for (place, value) in damage {
            let place = place.index(bytes.len());
            bytes[place] = value;
        }
        let mut bench = Bench::w2k();
        let n = bench.boot(ClientProfile::w2k(), false);
        let cut = &bytes[..cut.index(bytes.len())];
        for bytes in [&bytes[..], cut, &noise] {
            let _ = DhcpMessage::decode(bytes);
            for broadcast in [false, true] {
                let interface = near(1);
                bench.server_input(ServerInput::Datagram { interface, broadcast, bytes });
            }
            bench.client_input(n, ClientInput::Datagram { bytes });
            let (relay, now) = (&mut bench.relay, bench.now);
            let input = RelayInput { interface: near(2), bytes };
            winstorm_base::Machine::handle(relay, input, now, &mut winstorm_base::Outbox::default());
        }
        bench.run(SimDuration::from_secs(10));
    }
}
