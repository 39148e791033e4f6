//! Integration tests of the cluster service.

mod availability_groups;
mod checkpoint_cuts;
mod cluster;
mod cluster_errors;
mod cluster_events;
mod cluster_scenarios;
mod cluster_support;
mod clustered_wins;
mod database_checkpoints;
mod history;
mod key_history;
mod packet_fields;
mod placement;
mod soundness;
mod stores;
mod topology;
mod vote_reports;
mod votes;

winstorm_test_support::lab!(
    Plugins::new(&[
        &winstorm_netbios::wins::model::WINS,
        &winstorm_netbios::nbt::model::NBT,
        &winstorm_netbios::nameserver::model::scenario::NAMES,
        &winstorm_scenario::actions::COMMON,
        &winstorm_scenario::actions::REGISTRIES,
        &winstorm_cluster::model::CLUSTER,
        &winstorm_cluster::model::REPAIRS,
    ])
    .expect("the plugins do not conflict")
);
