//! Long randomized runs, which check that no address ever has two holders, whatever happens to
//! clients and servers.

use super::bench::{Bench, config};
use crate::*;
use winstorm_base::{RngFactory, SimDuration};
use winstorm_test_size::sized;

/// The number of hosts, of all versions, on the two subnets. It exceeds the addresses available on
/// one subnet.
const HOSTS: u64 = 14;

/// Returns the number of runs. A small test makes only one for each number of probes.
fn run_count() -> u64 {
    sized(80, 3)
}

fn profile(n: u64) -> ClientProfile {
    match n % 5 {
        0 => ClientProfile::w95(),
        1 => ClientProfile::w98(),
        2 => ClientProfile::nt40(),
        3 => ClientProfile::w2k(),
        _ => ClientProfile { releases_at_shutdown: true, ..ClientProfile::vista() },
    }
}

#[test]
fn no_address_has_two_holders() {
    let mut leased = 0;
    for seed in 0..run_count() {
        let mut draw = RngFactory::new(seed).stream("story");
        let server = DhcpProfile { probes: (seed % 3) as u8, ..DhcpProfile::w2k() };
        // Use short leases, so that many events fit into a short run.
        let mut config = config(DhcpProfile { grace: SimDuration::from_mins(10), ..server });
        config.scopes.iter_mut().for_each(|scope| scope.lease = Some(SimDuration::from_hours(1)));
        let mut bench = Bench::new(config.clone());
        for _ in 0..90 {
            let n = draw.below(HOSTS) as usize;
            match draw.below(12) {
                _ if n >= bench.hosts.len() => {
                    bench.boot(profile(n as u64), draw.below(3) == 0);
                }
                0 => bench.client_input(n, ClientInput::ShutDown),
                // A restart without a preceding shutdown is a power cut.
                1 | 2 => bench.restart(n),
                3 => bench.client_input(n, ClientInput::Release),
                4 => bench.client_input(n, ClientInput::Renew),
                5 => {
                    bench.hosts[n].is_far ^= true;
                    bench.client_input(n, ClientInput::LinkUp);
                }
                6 => bench.restart_server(config.clone()),
                7 => bench.server = None,
                _ => bench.run(SimDuration::from_mins(draw.between(1, 40))),
            }
            let mut held: Vec<_> = bench.hosts.iter().filter_map(|h| h.client.lease()).collect();
            held.sort_by_key(|lease| lease.address);
            let twice = held.windows(2).find(|pair| pair[0].address == pair[1].address);
            assert_eq!(twice, None, "seed {seed}, {}", bench.now.time);
            leased += held.len();
        }
    }
    assert!(leased as u64 > 100 * run_count(), "{leased}: nothing happens here");
}
