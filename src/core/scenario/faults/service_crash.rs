//! The `service_crash` fault: one service or program crashes while its host keeps running, and is
//! restarted when the fault ends.

use super::shared_keys::TargetKeys;
use crate::plan::fault::{Fault, off_already};
use crate::plugin::keyword::{Keyword, table_keyword};
use winstorm_base::hash_bytes;
use winstorm_language::grammar::{Kind, key};
use winstorm_language::{Keys, Spanned};
use winstorm_sim::{HostId, ProgramState};

const CRASHED: &str = "service crashed";

#[derive(Keys)]
#[keys(table = "a service crash")]
struct ServiceCrashKeys<'a> {
    #[key(flatten)]
    hosts: TargetKeys<'a>,
    /// The Windows name of a built-in service, in any case, or the name of a service that the host
    /// defines under `service`. An unknown name is an error that lists the services of the host.
    #[key(required)]
    service: Spanned<'a, Option<&'a str>>,
}

pub(super) const SERVICE_CRASH: Keyword<Fault> = table_keyword(
    key(
        "service_crash",
        Kind::Table(ServiceCrashKeys::SPEC),
        "Terminates a service without a clean shutdown, and restarts it when the fault ends. A \
         service that a cluster manages is restarted by the cluster instead, and a service that \
         the scenario defines is restarted only if it is `automatic`.",
    ),
    "A program crashes while its computer keeps running. Monitoring that checks only the computer \
     notices nothing.",
    |builder, table| {
        let keys = ServiceCrashKeys::read(table);
        let hosts = builder.target(keys.hosts.on?)?;
        let name = keys.service.value?.to_string();
        let is_built_in = builder.require_service(&hosts.hosts, &name, keys.service.span());
        let description = format!("{name} on {} crashes", builder.describer().target(&hosts));
        let service = name.clone();
        // Overlapping faults are counted for each service, however its name is capitalized.
        let number = hash_bytes(name.to_lowercase().as_bytes()) as u32;
        let fault = Fault::for_each_host(hosts, description, move |host, begins, context| {
            if !context.hold(host, CRASHED, number, begins) {
                return;
            }
            if begins {
                context.world.crash_service(host, &name, context.sched);
            } else {
                context.world.restart_service(host, &name, context.sched);
            }
        });
        let crashed_service = Some(service.clone());
        let fault = Fault { is_instantaneous: !is_built_in, crashed_service, ..fault };
        Some(fault.with_no_effect_check(move |hosts, world| {
            let is_stopped =
                |host: &HostId| world.host(*host).process_state(&service) == ProgramState::Stopped;
            let at_rest = !hosts.is_empty() && hosts.iter().all(is_stopped);
            off_already(hosts, world).or(at_rest.then_some("where the service is not running"))
        }))
    },
);
