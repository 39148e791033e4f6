//! The `service_crash` fault: one service or program crashes while its host keeps running, and is
//! restarted when the fault ends.

use super::*;
use winstorm_base::hash_bytes;
use winstorm_sim::ProgramState;

const CRASHED: &str = "service crashed";

pub(super) const SERVICE_CRASH: Keyword<Fault> = table_keyword(
    key(
        "service_crash",
        Table(&CRASH),
        "Terminates a service without a clean shutdown, and restarts it when the fault ends. A \
         service that a cluster manages is restarted by the cluster instead, and a service that \
         the scenario defines is restarted only if it is `automatic`.",
    ),
    "A program crashes while its computer keeps running. Monitoring that checks only the computer \
     notices nothing.",
    |builder, table| {
        let hosts = table.get("on").and_then(|node| builder.target(node))?;
        let service = table.get("service")?;
        let name = service.text()?.to_string();
        let is_built_in = builder.require_service(&hosts.hosts, &name, service.span);
        let description = format!("{name} on {} crashes", builder.describer().target(&hosts));
        let (same, number) = (name.clone(), hash_bytes(name.to_lowercase().as_bytes()) as u32);
        let fault = Fault::for_each_host(hosts, description, move |host, begins, context| {
            if context.hold(host, CRASHED, number, begins) {
                match begins {
                    true => context.world.crash_service(host, &name, context.sched),
                    false => context.world.restart_service(host, &name, context.sched),
                }
            }
        });
        let crashed_service = Some(same.clone());
        let fault = Fault { is_instantaneous: !is_built_in, crashed_service, ..fault };
        Some(fault.with_no_effect_check(move |hosts, world| {
            let is_stopped =
                |host: &HostId| world.host(*host).process_state(&same) == ProgramState::Stopped;
            let at_rest = !hosts.is_empty() && hosts.iter().all(is_stopped);
            off_already(hosts, world).or(at_rest.then_some("where the service is not running"))
        }))
    },
);

static CRASH: Spec = spec(
    "a service crash",
    &[
        required_key("on", Hosts, NODES_HELP),
        required_key(
            "service",
            Text,
            "The Windows name of a built-in service, in any case, or the name of a service that \
             the host defines under `service`. An unknown name is an error that lists the \
             services of the host.",
        ),
    ],
);
