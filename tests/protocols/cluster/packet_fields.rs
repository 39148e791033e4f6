//! Tests the decoded fields of cluster packets.

use crate::lab::file_plan;
use winstorm_test_support::packets::check_fields;

#[test]
fn packets_of_a_run_are_decoded() {
    let expected = [
        ("cluster heartbeat", "0 Cluster service (winstorm's own wire format, not Microsoft's)"),
        ("cluster heartbeat", "2 Members: 1, 2"),
        ("cluster regroup", "2 Stage: activate; 2 Previous members: 1, 2"),
        ("cluster join", "1 Source node: 1; 1 Destination node: 2"),
        ("cluster update", "2 Flags: 0x01 (last segment)"),
    ];
    check_fields(file_plan("scenarios/cluster/split-brain-w2k.toml", &[]), &expected);
}

#[test]
fn packets_between_replicas_are_recognized() {
    let heading = "0 Availability replicas (winstorm's own wire format, not Microsoft's)";
    let plan = file_plan("scenarios/failover-cluster/silent-secondary-stalls-writes.toml", &[]);
    check_fields(plan, &[("cluster replica log", heading), ("cluster replica reply", heading)]);
}
