//! Checks that reading a capture uses memory per host and name, but not per packet.

use crate::{counting, exclusive};
use std::io::{Cursor, Read};
use winstorm_import::traffic::TrafficDigest;
use winstorm_import_fixtures::synthetic::SyntheticCapture;
use winstorm_test_size::sized;

const HEADER_LEN: usize = 24;

fn round_count() -> usize {
    sized(50, 12)
}

/// A capture that is generated as it is read, and samples the memory in use before each round.
struct Rounds {
    made: SyntheticCapture,
    round: Cursor<Vec<u8>>,
    live: Vec<i64>,
}

impl Read for Rounds {
    fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
        if self.round.position() == self.round.get_ref().len() as u64
            && self.live.len() < round_count()
        {
            self.live.push(counting::live());
            self.made.frames.clear();
            for client in 10..40 {
                self.made.register(client, "CLIENT#00").wins(client, "ERP#20", &[5]).dns(
                    client,
                    "erp.corp.example",
                    &[],
                );
            }
            self.round = Cursor::new(self.made.pcap().split_off(HEADER_LEN));
        }
        self.round.read(into)
    }
}

#[test]
fn memory_does_not_grow_with_packets() {
    let _turn = exclusive();
    let (made, mut digest) = (SyntheticCapture::default(), TrafficDigest::default());
    let mut file =
        Rounds { round: Cursor::new(made.pcap()), made, live: Vec::with_capacity(round_count()) };
    digest.capture("rounds", &mut file).expect("a capture");
    let seen = digest.finish();
    assert!(
        seen.questions.len() == 30
            && seen.questions.values().all(|question| question.times as usize == round_count())
    );
    let grown = file.live[round_count() - 1] - file.live[5];
    // The test harness allocates a little concurrently.
    assert!(grown < 2 * seen.files[0].packets as i64, "{grown} bytes for {:?}", seen.files);
}
