//! The `service_crash` fault: one service or program crashes while its host keeps running. The
//! fault is instantaneous.

use super::*;
use winstorm_sim::{ProgramState, World};

pub(super) const SERVICE_CRASH: Keyword<Fault> = table_keyword(
    key("service_crash", Table(&CRASH), "Terminates a service without a clean shutdown."),
    "A program crashes while its computer keeps running. Monitoring that checks only the computer \
     notices nothing.",
    |builder, table| {
        let hosts = table.get("on").and_then(|node| builder.target(node))?;
        let service = table.get("service")?;
        let program = service.text()?.to_string();
        builder.require_program(&hosts.hosts, &program, service.span);
        let description = format!("{program} on {} crashes", builder.describer().target(&hosts));
        let same = program.clone();
        let fault = Fault::for_each_host(hosts, description, move |host, begins, context| {
            if begins {
                context.world.crash_program(host.id(), &program, context.sched);
            }
        });
        Some(fault.instantaneous().with_no_effect_check(move |hosts, world| {
            let at_rest =
                !hosts.is_empty() && hosts.iter().all(|host| is_stopped(*host, &same, world));
            off_already(hosts, world).or(at_rest.then_some("where the service is not running"))
        }))
    },
);

static CRASH: Spec = spec(
    "a service crash",
    &[
        required_key("on", Hosts, NODES_HELP),
        required_key("service", Text, "The name of the service or program."),
    ],
);

fn is_stopped(host: HostRef, program: &str, world: &World) -> bool {
    let mut programs = world.host(host.id()).system().into_iter().flat_map(|s| s.programs());
    programs.all(|(name, now)| now == ProgramState::Stopped || !name.eq_ignore_ascii_case(program))
}
