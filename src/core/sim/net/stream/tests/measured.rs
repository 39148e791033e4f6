//! Transfers over slow lines, compared with those of a real kernel.
//!
//! `docs/protocols/tcp.md` says how the figures were measured.

use super::*;

/// The size in KB, the rate in bit/s, the delay in ms, the loss in percent and the queue in KB.
type Transfer = [u64; 5];

/// The seconds from the request to the last byte, and the KB that the sender emitted.
type Outcome = (f64, u64);

/// The stacks that correspond to the columns of [`MEASURED`]: Reno with windows of 8,760 and 64,240
/// bytes, and Linux's defaults.
const STACKS: [TcpConfig; 3] = [TcpConfig::NT40, TcpConfig::XP, TcpConfig::LINUX];

const MEASURED: &[(Transfer, [Outcome; 3])] = &[
    ([30, 9600, 30, 0, 64], [(34.6, 42), (34.6, 42), (27.4, 33)]),
    ([30, 28800, 30, 0, 64], [(11.2, 40), (11.2, 40), (9.2, 33)]),
    ([30, 1544000, 200, 0, 64], [(2.1, 31), (1.7, 31), (0.9, 31)]),
    ([144, 28800, 30, 0, 64], [(43.7, 157), (42.9, 154), (42.0, 154)]),
    ([144, 64000, 30, 0, 64], [(18.9, 151), (18.9, 151), (18.7, 150)]),
    ([144, 64000, 200, 0, 64], [(19.2, 148), (19.2, 148), (19.1, 150)]),
    ([144, 256000, 30, 0, 64], [(4.8, 148), (4.8, 148), (4.7, 150)]),
    ([144, 1544000, 200, 0, 64], [(7.6, 148), (2.8, 148), (1.9, 150)]),
    ([1440, 64000, 30, 0, 64], [(185.0, 1480), (185.0, 1480), (187.0, 1656)]),
    ([1440, 256000, 30, 0, 64], [(46.4, 1480), (46.4, 1480), (46.7, 1566)]),
    ([1440, 1544000, 30, 0, 64], [(14.5, 1480), (7.9, 1480), (7.8, 1501)]),
    ([1440, 1544000, 200, 0, 64], [(71.5, 1480), (11.7, 1480), (9.5, 1533)]),
    ([144, 28800, 200, 0, 8], [(41.6, 148), (42.0, 162), (41.9, 186)]),
    ([144, 64000, 30, 0, 8], [(19.2, 157), (18.7, 163), (18.7, 192)]),
    ([144, 256000, 30, 0, 4], [(6.5, 165), (5.1, 159), (6.5, 186)]),
    ([1440, 64000, 200, 1, 64], [(195.0, 1499), (189.0, 1496), (189.0, 1626)]),
    ([1440, 256000, 200, 1, 64], [(92.0, 1495), (51.1, 1495), (47.8, 1525)]),
    ([1440, 1544000, 200, 1, 64], [(79.1, 1495), (28.8, 1496), (14.3, 1512)]),
    ([30, 64000, 200, 5, 64], [(6.2, 34), (5.4, 36), (4.5, 33)]),
    ([144, 64000, 30, 5, 64], [(24.6, 163), (22.2, 165), (20.6, 162)]),
    ([1440, 256000, 200, 5, 64], [(148.0, 1565), (101.0, 1574), (83.1, 1576)]),
    ([1440, 1544000, 30, 5, 64], [(26.6, 1568), (22.7, 1568), (20.3, 1575)]),
    ([1440, 1544000, 200, 5, 64], [(123.0, 1558), (93.3, 1568), (64.3, 1570)]),
    // A second series, with small queues and long delays.
    ([43, 9600, 600, 0, 64], [(38.3, 44), (38.3, 44), (38.6, 45)]),
    ([29, 14400, 100, 0, 3], [(16.9, 35), (16.9, 35), (16.9, 57)]),
    ([72, 19200, 5, 0, 16], [(35.9, 86), (35.9, 86), (31.8, 101)]),
    ([144, 56000, 300, 0, 3], [(41.1, 169), (33.2, 161), (26.0, 188)]),
    ([432, 128000, 600, 0, 16], [(70.8, 444), (64.8, 490), (29.6, 488)]),
    ([720, 512000, 5, 0, 3], [(15.0, 830), (13.2, 827), (13.4, 900)]),
    ([576, 2048000, 100, 0, 6], [(15.2, 595), (6.7, 601), (7.0, 616)]),
    ([1440, 10000000, 5, 0, 4], [(9.2, 1650), (7.3, 1647), (6.9, 1738)]),
    ([1440, 10000000, 50, 0, 16], [(17.3, 1479), (5.1, 1490), (3.3, 1508)]),
    ([288, 10000000, 600, 0, 64], [(41.0, 296), (10.9, 296), (6.1, 298)]),
    ([288, 128000, 100, 2, 32], [(20.5, 300), (20.5, 305), (19.1, 316)]),
    ([432, 2048000, 20, 3, 16], [(3.5, 453), (3.1, 463), (2.6, 504)]),
];

/// Returns a pair that is connected over a line, after the two small exchanges that begin a pull.
fn before_response(
    config: TcpConfig,
    [_, bits_per_s, delay, _, queue]: Transfer,
    seed: u64,
) -> (Pair, [TcpStreamId; 2]) {
    let mut pair = Pair::with_config(seed, config);
    pair.delay = SimDuration::from_millis(delay);
    pair.line = Some(Line { bits_per_s, queue_bytes: queue << 10, busy_until: [pair.now; 2] });
    let (ours, theirs) = pair.open();
    for _ in 0..2 {
        deliver(&mut pair, 0, ours, 45);
        deliver(&mut pair, 1, theirs, 45);
    }
    pair.bytes_sent = [0; 2];
    (pair, [ours, theirs])
}

/// Sends `length` bytes from `side`, and runs until they have arrived.
fn deliver(pair: &mut Pair, side: usize, stream: TcpStreamId, length: usize) {
    pair.received[1 - side].clear();
    pair.send(side, stream, &vec![0; length]);
    while pair.received[1 - side].len() < length {
        assert!(pair.step(SimTime::MAX), "the transfer ended early: {:?}", pair.events);
    }
}

fn simulate(config: TcpConfig, transfer: Transfer, seed: u64) -> Outcome {
    let [kilobytes, _, _, loss, _] = transfer;
    let (mut pair, [ours, theirs]) = before_response(config, transfer, seed);
    pair.loss = Odds { numerator: loss as u32, denominator: 100 };
    let begin = pair.now;
    deliver(&mut pair, 0, ours, 44);
    deliver(&mut pair, 1, theirs, kilobytes as usize * 1000);
    let took = pair.now.since(begin);
    // Segments may still be sent again after the last byte has arrived.
    pair.run(SimDuration::from_mins(5));
    (took.nanos() as f64 / 1e9, pair.bytes_sent[1] / 1000)
}

#[test]
fn transfers_take_the_time_and_the_bytes_that_a_real_kernel_needs() {
    let mut misses = Vec::new();
    for &(transfer, columns) in MEASURED {
        let has_loss = transfer[3] > 0;
        for (config, (seconds, kilobytes)) in STACKS.into_iter().zip(columns) {
            let factor = match transfer {
                _ if has_loss => 3.0,
                // Linux repairs a queue's many drops at once, with selective acknowledgements.
                [432, 128_000, 600, 0, 16] if config == TcpConfig::LINUX => 1.7,
                _ => 1.5,
            };
            // With loss, the measurement is a median of three runs too.
            let seeds = if has_loss { 1..=3 } else { 1..=1 };
            let mut runs = Vec::from_iter(seeds.map(|seed| simulate(config, transfer, seed)));
            runs.sort_by(|a, b| a.0.total_cmp(&b.0));
            let (our_seconds, our_kilobytes) = runs[runs.len() / 2];
            let ratios = [our_seconds / seconds, our_kilobytes as f64 / kilobytes as f64];
            let row = format!(
                "{transfer:?}: {our_seconds:.1} s and {our_kilobytes} KB, measured {seconds} s and {kilobytes} KB"
            );
            println!("{row}");
            if ratios.iter().any(|ratio| !(1.0 / factor..=factor).contains(ratio)) {
                misses.push(row);
            }
        }
    }
    assert!(misses.is_empty(), "{misses:#?}");
}

#[test]
fn without_loss_every_transfer_finishes_and_its_bytes_cross_about_once() {
    let mut misses = Vec::new();
    for config in [TcpConfig::NT40, TcpConfig::W2K, TcpConfig::XP, TcpConfig::LINUX] {
        for rate in [9_600, 14_400, 19_200, 33_600, 56_000, 128_000, 512_000, 2_048_000] {
            for delay in [1, 30, 100, 300, 700] {
                for queue in [2, 4, 8, 16, 64, 256] {
                    let transfer = [200, rate, delay, 0, queue];
                    let (mut pair, [_, theirs]) = before_response(config, transfer, 1);
                    let begin = pair.now;
                    deliver(&mut pair, 1, theirs, 200_000);
                    let took = pair.now.since(begin);
                    // The time on the line, and a round trip for every two segments.
                    let plain = SimDuration::from_millis(200_000 * 8_000 / rate + 70 * 2 * delay);
                    pair.run(SimDuration::from_mins(5));
                    let kilobytes = pair.bytes_carried[1] / 1000;
                    if kilobytes > 250 || took > plain * 3 {
                        misses.push(format!("{transfer:?}, {config:?}: {took}, {kilobytes} KB"));
                    }
                }
            }
        }
    }
    assert!(misses.is_empty(), "{misses:#?}");
}

#[test]
fn transfers_in_both_directions_share_a_slow_line() {
    for config in [TcpConfig::NT40, TcpConfig::W2K, TcpConfig::XP, TcpConfig::LINUX] {
        for rate in [9_600, 28_800, 64_000] {
            let (mut pair, streams) = before_response(config, [0, rate, 30, 0, 64], 1);
            pair.received = Default::default();
            for (side, stream) in streams.into_iter().enumerate() {
                pair.send(side, stream, &text(200_000));
            }
            pair.run(SimDuration::from_mins(30));
            assert_eq!(pair.received.each_ref().map(Vec::len), [200_000; 2], "{rate}");
            assert!(pair.bytes_sent.iter().all(|&bytes| bytes < 300_000), "{:?}", pair.bytes_sent);
        }
    }
}
