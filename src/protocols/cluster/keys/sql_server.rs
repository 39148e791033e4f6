//! The steps and the fault that act on the SQL Server service of a node. It crashes by `service_crash`.

use super::plan::ClusterPlan;
use crate::host::sql_server::{SQL_SERVICE, SqlHost, sql_server};
use crate::machines::wire::NodeSet;
use winstorm_language::document::Item;
use winstorm_language::grammar::{Kind, key};
use winstorm_scenario::{
    Fault, HostTarget, Keyword, PlanBuilder, Step, WorldPlan, keyword, off_already,
};
use winstorm_sim::{HostId, HostState, World, same_program};

pub(super) const STOP_SQL_SERVER: Keyword<Step> = keyword(
    key("stop_sql_server", Kind::Hosts, "Stops the SQL Server service on the given nodes."),
    "An administrator runs `net stop mssqlserver`, often to test an automatic failover.",
    |builder, entry| control(builder, &entry.node, false),
);

pub(super) const START_SQL_SERVER: Keyword<Step> = keyword(
    key("start_sql_server", Kind::Hosts, "Starts the SQL Server service on the given nodes."),
    "An administrator runs `net start mssqlserver`.",
    |builder, entry| control(builder, &entry.node, true),
);

pub(super) const SQL_SERVER_HANGS: Keyword<Fault> = keyword(
    key(
        "sql_server_hangs",
        Kind::Hosts,
        "Makes the SQL Server service on the given nodes stop responding.",
    ),
    "SQL Server writes a memory dump, or runs out of threads. Its node and its connections stay up.",
    |builder, entry| {
        let target = builder.target(&entry.node)?;
        require_sql_server(builder, &target, &entry.node)?;
        let description = format!("SQL Server on {} hangs", builder.describer().target(&target));
        let fault = Fault::for_each_host(target, description, |host, begins, context| {
            if context.hold(host, "SQL Server hung", 0, begins) {
                context
                    .world
                    .with(host, context.sched, |server: &mut SqlHost, cx| server.hang(begins, cx));
            }
        });
        Some(fault.with_no_effect_check(|hosts, world| {
            let is_stopped = !hosts.is_empty() && !hosts.iter().any(|&host| runs(host, world));
            off_already(hosts, world).or(is_stopped.then_some("where the service is not running"))
        }))
    },
);

/// Returns the nodes for which the scenario defines an automatic service with the name of SQL Server's.
pub(super) fn with_sql_program(plan: &WorldPlan, cluster: &ClusterPlan) -> NodeSet {
    let defines_it = |node: &_| {
        let mut programs = plan.group_of(cluster.host(*node)).programs.iter();
        programs.any(|program| program.automatic && same_program(&program.name, SQL_SERVICE))
    };
    cluster.config.node_ids().filter(defines_it).collect()
}

fn control(builder: &mut PlanBuilder<'_>, item: &Item, is_start: bool) -> Option<Step> {
    let target = builder.step_hosts(item)?;
    require_sql_server(builder, &target, item)?;
    let verb = if is_start { "started" } else { "stopped" };
    let description = format!("SQL Server on {} is {verb}", builder.describer().target(&target));
    Some(Step::new(description, move |context| {
        let hosts = context.targets(&target);
        context.note_no_effect(&hosts, |host, world| {
            match (world.host(host).state(), runs(host, world)) {
                (HostState::On, true) => is_start.then_some("is already running SQL Server"),
                (HostState::On, false) => (!is_start).then_some("is not running SQL Server"),
                _ => Some("is not running"),
            }
        });
        for host in hosts {
            if context.world.host(host).state() == HostState::On {
                context.world.with(host, context.sched, |server: &mut SqlHost, cx| {
                    server.control(is_start, cx)
                });
            }
        }
    }))
}

/// Reports an error and returns `None` unless all hosts of `target`, which is written in `item`, have SQL
/// Server.
fn require_sql_server(
    builder: &mut PlanBuilder<'_>,
    target: &HostTarget,
    item: &Item,
) -> Option<()> {
    for &host in &target.hosts {
        if builder.plan.services_of(host).all(|service| service.process_name != Some(SQL_SERVICE)) {
            let message = format!("host `{}` has no SQL Server", builder.plan.name_of(host));
            builder.out.refuse(
                item.span,
                message,
                "name a node of a cluster that has an `availability-group`",
            );
            return None;
        }
    }
    Some(())
}

fn runs(host: HostId, world: &World) -> bool {
    sql_server(world.host(host)).is_some_and(|server| server.runs())
}
