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
mod limits;
mod packet_fields;
mod placement;
mod procedures;
mod replication;
mod resilience;
mod soundness;
mod stores;
mod topology;
mod vote_reports;
mod votes;

winstorm_test_support::lab!(
    Plugins::new(&[
        winstorm_netbios::wins_plugin(),
        winstorm_netbios::nbt_plugin(),
        winstorm_netbios::names_plugin(),
        winstorm_scenario::actions::common_plugin(),
        winstorm_scenario::actions::registries_plugin(),
        winstorm_cluster::plugin(),
        winstorm_cluster::repairs_plugin(),
    ])
    .expect("the plugins do not conflict")
);
