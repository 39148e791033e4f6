//! Tests that an acknowledged lease survives a power cut of the server at any moment.

use super::bench::{Bench, config};
use crate::*;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedMap};
use winstorm_test_size::{seeds, sized};

/// Returns the holder of each address, according to the DHCPACKs that were sent.
fn acknowledged(bench: &Bench) -> SortedMap<Ipv4Addr, ClientId> {
    let mut leases = SortedMap::new();
    for (_, message) in &bench.messages {
        let client = ClientId::from_hardware(message.hardware);
        match message.kind {
            MessageType::Ack => leases.insert(message.yours, client),
            MessageType::Release => leases.remove(&message.client),
            _ => None,
        };
    }
    leases
}

fn assert_kept(disk: &[u8], leases: &SortedMap<Ipv4Addr, ClientId>, when: &str) {
    let file = LeaseFile::open(disk);
    for (address, client) in leases {
        let holder = file.leases.get(address).and_then(|lease| lease.holder.as_ref());
        assert_eq!(holder.map(|holder| &holder.client), Some(client), "{when}: {address}");
    }
}

#[test]
fn what_was_acknowledged_is_on_the_disk_wherever_it_is_cut() {
    let mut bench = Bench::w2k();
    bench.disk_hangs = true;
    let mut draw = winstorm_base::RngFactory::new(5).stream("power-cut");
    // A small test tries every 17th byte.
    let (mut cuts, stride) = (0, sized(1, 17));
    for step in 0..60u64 {
        let durable = bench.disk.len();
        match (bench.hosts.len(), draw.below(4)) {
            (0..=8, 0 | 1) => _ = bench.boot(ClientProfile::nt40(), false),
            (1.., 2) => {
                let n = draw.below(bench.hosts.len() as u64) as usize;
                bench.client_input(n, ClientInput::Release);
                bench.client_input(n, ClientInput::Renew);
            }
            _ => bench.run(SimDuration::from_hours(draw.between(1, 5))),
        }
        // Any prefix of the bytes written since the last reply may have reached the disk.
        let leases = acknowledged(&bench);
        for cut in (durable.min(bench.disk.len())..=bench.disk.len()).step_by(stride) {
            assert_kept(&bench.disk[..cut], &leases, &format!("step {step}, byte {cut}"));
            cuts += 1;
        }
        for ticket in std::mem::take(&mut bench.waiting) {
            bench.server_input(ServerInput::Durable { ticket });
        }
        bench.run(SimDuration::from_secs(2));
    }
    assert!(cuts > 1000 / stride && acknowledged(&bench).len() > 5, "{cuts} cuts");
}

#[test]
fn no_lease_is_acknowledged_before_it_is_on_disk() {
    let mut bench = Bench::w2k();
    bench.disk_hangs = true;
    let clients = [0, 1].map(|_| bench.boot(ClientProfile::nt40(), false));
    bench.run(SimDuration::from_secs(2));
    let addresses = |bench: &Bench| clients.map(|n| bench.address(n).is_some());
    assert_eq!((addresses(&bench), bench.waiting.len()), ([false, false], 2));
    let ticket = bench.waiting[0];
    bench.server_input(ServerInput::Durable { ticket });
    bench.run(SimDuration::from_secs(1));
    assert_eq!(addresses(&bench), [true, false]);
}

#[test]
fn after_a_failed_write_the_file_is_written_anew() {
    let mut bench = Bench::w2k();
    let first = bench.boot(ClientProfile::nt40(), false);
    bench.disk_hangs = true;
    let second = bench.boot(ClientProfile::nt40(), false);
    let ticket = bench.waiting[0];
    // Half a record is on the disk.
    bench.disk.truncate(bench.disk.len() - 5);
    bench.server_input(ServerInput::WriteFailed { ticket });
    assert_eq!(bench.events.last(), Some(&ServerEvent::WriteFailed));
    bench.disk_hangs = false;
    bench.run(SimDuration::from_secs(20));
    assert!(bench.address(first).is_some() && bench.address(second).is_some());
    let file = LeaseFile::open(&bench.disk);
    assert_eq!((file.leases.len(), file.torn), (2, 0));
}

#[test]
fn a_server_goes_on_with_the_leases_of_its_file() {
    for seed in seeds(80) {
        let mut bench = Bench::w2k();
        let mut draw = winstorm_base::RngFactory::new(seed).stream("restart");
        (0..5).for_each(|_| _ = bench.boot(ClientProfile::nt40(), false));
        bench.run(SimDuration::from_hours(draw.between(1, 30)));
        // Append garbage after the last record, as a torn write would.
        let torn: Vec<u8> = (0..draw.below(30)).map(|_| draw.next_u64() as u8).collect();
        bench.disk.extend(&torn);
        let before = acknowledged(&bench);
        bench.restart_server(config(DhcpProfile::w2k()));
        bench.boot(ClientProfile::nt40(), false);
        bench.run(SimDuration::from_hours(draw.between(1, 30)));
        assert_eq!(LeaseFile::open(&bench.disk).torn, 0, "seed {seed}");
        let after = acknowledged(&bench);
        assert!(before.iter().all(|(address, client)| after.get(address) == Some(client)));
        assert_eq!(after.len(), 6);
        let noticed = bench.events.contains(&ServerEvent::TornFile { bytes: torn.len() as u32 });
        assert_eq!(noticed, !torn.is_empty());
    }
}

#[test]
fn a_long_file_is_written_anew() {
    let mut small = config(DhcpProfile::w2k());
    small.scopes[0].lease = Some(SimDuration::from_mins(4));
    let mut bench = Bench::new(small);
    bench.boot(ClientProfile::nt40(), false);
    let mut longest = 0;
    // There are 30 renewals per hour, and the file is rewritten after 1,000.
    let hours = sized(60, 36);
    for _ in 0..hours {
        bench.run(SimDuration::from_hours(1));
        longest = longest.max(bench.disk.len());
        assert_kept(&bench.disk, &acknowledged(&bench), "always");
    }
    let records = LeaseFile::open(&bench.disk).records;
    assert!(
        bench.times(MessageType::Ack).len() > 29 * hours && records < 1000,
        "{records} records"
    );
    assert!(longest < 60_000, "{longest} bytes");
    assert_eq!(bench.hosts[0].client.lease().map(|l| l.server), Some(super::bench::SERVER));
}
