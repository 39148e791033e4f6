//! Tries to refute the claim that a failure which a healthy node outlives never costs a `retry_period`,
//! unless a caveat gives the short outcome.

use crate::lab::{run_default, try_load};
use crate::support::workspace::Workspace;
use winstorm_base::SimDuration;
use winstorm_test_size::sized;

/// A downtime that no failover explains. The shortest `retry_period` that is tried has ten minutes.
const LONG: SimDuration = SimDuration::from_mins(8);

const WITNESSES: [&str; 3] = [
    "file_share_witness = 'files'",
    "cloud_witness = 'files'",
    "disk_witness = 'quorum'\ndisk.quorum.letter = 'Q'",
];
const SERVICES: [&str; 2] = [
    "group.sql.resource.ag = { type = 'availability-group', depends_on = ['name'] }",
    "group.sql.resource.data.type = 'physical-disk'\ndisk.data.letter = 'F'",
];
const FAULTS: [&str; 3] = [
    "pause = 'node-1'",
    "cut_network = { network = 'lan', nodes = 'node-1' }",
    "partition = ['node-1', ['node-2', 'files']]",
];

fn scenario(version: &str, witness: &str, service: &str, fault: &str, seconds: usize) -> String {
    format!(
        "title = 'a takeover'\nduration = '14min'\nsubnet.lan = '10.1.0.0/24'
        host.'{{node-1,node-2,files}}' = {{ on = 'lan', profile = '{version}' }}
        fault = [{{ at = '3min', lasts = '{seconds}s', {fault} }}]
        [cluster.prod]\nnodes = 'node-*'\nnetworks.lan = 'all'\n{witness}\n{service}
        group.sql.starts_on = 'node-1'
        group.sql.resource.ip = {{ type = 'ip-address', address = '10.1.0.50' }}
        group.sql.resource.name = {{ type = 'network-name', name = 'SQL', depends_on = ['ip'] }}"
    )
}

fn is_long(scenario: &str) -> bool {
    let result = run_default(&try_load(scenario, &[]).unwrap_or_else(|errors| panic!("{errors}")));
    let service = result.measured.services.iter().find(|service| service.name == "sql").unwrap();
    service
        .outages
        .iter()
        .any(|outage| outage.until.is_none_or(|until| until.since(outage.from) > LONG))
}

#[test]
fn an_owner_without_a_network_yields_with_every_kind_of_witness() {
    for witness in WITNESSES {
        assert!(!is_long(&scenario("w2019", witness, SERVICES[1], FAULTS[1], 600)), "{witness}");
    }
}

#[test]
#[ignore = "slow"]
fn no_pause_or_cut_costs_a_retry_period_without_a_caveat() {
    let here = Workspace::with(&[]);
    let mut lost_races = 0;
    for version in sized(&["w2016", "w2022", "w2025"][..], &["w2022"][..]) {
        for (witness, service) in
            WITNESSES.into_iter().flat_map(|own| SERVICES.map(|other| (own, other)))
        {
            for (fault, seconds) in
                FAULTS.into_iter().flat_map(|own| (1..=120).map(move |n| (own, n)))
            {
                let scenario = scenario(version, witness, service, fault, seconds);
                if is_long(&scenario) {
                    lost_races += 1;
                    here.write("case.toml", &scenario);
                    let output = here.run(0, "run case.toml").stdout;
                    let output = Vec::from_iter(output.split_whitespace()).join(" ");
                    let is_short = |rest: &str| {
                        let (length, _) =
                            rest.split_once(" if ").expect("a caveat has a condition");
                        length
                            .split_once(" min")
                            .is_none_or(|(minutes, _)| ["1", "2"].contains(&minutes))
                            && !length.contains(" h")
                    };
                    assert!(
                        output.split(" would be ").skip(1).any(is_short),
                        "{scenario}\n{output}"
                    );
                }
            }
        }
    }
    assert!(lost_races > 0, "no race is lost any more, so the guess can go");
}
