//! The plugin, which registers the host key, the fault, the history and the functions that read it.

use crate::history::{ACCURATE, METRICS, TimeHistory, answer, measure};
use crate::machine::{Config, PORT, describe};
use crate::service::TimeService;
use winstorm::language::{Item, Keys, Keyword, Kind, key, keyword, keyword_enum, table_keyword};
use winstorm::machine::SimDuration;
use winstorm::metrics::{Heading, PacketDescription};
use winstorm::plugin::{
    Checking, Fault, InstalledService, Instrumentation, InvariantSet, Investigator, Keywords,
    PacketFormat, Plan, Plugin, Port, Tracing,
};
use winstorm::sim::HostId;

/// The time service.
pub static NTP: Plugin = Plugin {
    ports: &[Port::Udp(PORT)],
    keywords: Keywords { hosts: &[HOST_KEY], faults: &[REFERENCE_LOST], ..Keywords::EMPTY },
    instrumentation: Instrumentation {
        history: |plan, _| is_used(plan).then(|| Box::<TimeHistory>::default() as _),
        metrics: &[(Heading::CLIENTS, METRICS)],
        measure,
        invariant_sets: &[InvariantSet {
            invariants: &[ACCURATE],
            apply_to: is_used,
            checking: Checking::OnRequest,
            ledger: None,
        }],
        ..Instrumentation::EMPTY
    },
    tracing: Tracing {
        packets: PacketFormat {
            describe: |_, header, bytes| {
                let label = describe(bytes).filter(|_| header.has_port(PORT))?;
                Some(PacketDescription::new(label, format!("a {label}")))
            },
            kinds: &["time request", "time reply", "time reply with alarm"],
            ..PacketFormat::NONE
        },
        ..Tracing::EMPTY
    },
    investigator: Investigator { answer, ..Investigator::EMPTY },
    sources: winstorm::plugin::source_checksum!(),
    ..Plugin::named("ntp")
};

#[derive(Keys)]
#[keys(table = "a time service")]
struct NtpKeys<'a> {
    /// The time server that this host polls. Default: none; the host is only a server.
    #[key(setting, kind = HostOrAddress)]
    server: Option<&'a Item>,
    /// The interval between two time requests.
    #[key(setting, kind = Interval, default = "64s")]
    poll: SimDuration,
    /// A bug to inject, to test that the invariant detects it. Default: none.
    injected_bugs: Option<InjectedBug>,
}

#[derive(Copy, Clone, PartialEq)]
enum InjectedBug {
    IgnoresAlarm,
}

keyword_enum! { InjectedBug { "ignores-alarm" => IgnoresAlarm } }

const HOST_KEY: Keyword<InstalledService> = table_keyword(
    key(
        "ntp",
        Kind::Table(NtpKeys::SPEC),
        "Installs the time service on the host. Default: not installed.",
    )
    .setting(),
    "The host runs the Windows Time service or ntpd.",
    |builder, table| {
        let keys = NtpKeys::read(table);
        let server = match keys.server {
            Some(item) => Some(builder.address_of(item)?.0),
            None => None,
        };
        let ignores_alarm = keys.injected_bugs == Some(InjectedBug::IgnoresAlarm);
        let config = Config { server, poll: keys.poll, ignores_alarm };
        let description = server.map_or("time server".into(), |at| format!("time client of {at}"));
        let mut service = InstalledService::new(description, move |_, host, world, _| {
            world.add_service(host, Box::new(TimeService::new(config)));
        });
        // A fact lets the other parts of the plugin find the service in the plan.
        service.facts.add(config);
        Some(service)
    },
);

const REFERENCE_LOST: Keyword<Fault> = keyword(
    key("reference_lost", Kind::Hosts, "Time servers lose their reference clock."),
    "The antenna of a radio clock fails. The server still answers, but sets the alarm flag.",
    |builder, entry| {
        let target = builder.target(&entry.node)?;
        if !target.hosts.iter().all(|host| time_hosts(&builder.plan).any(|known| known == *host)) {
            builder.report_error(entry.node.span, "only a host with `ntp` has a reference clock");
        }
        let description = format!("{} has no reference clock", builder.describer().target(&target));
        Some(Fault::for_each_host(target, description, |host, begins, cx| {
            // Faults can overlap; the clock works again when the last one ends. The 0 is an index
            // for hosts that have several of the thing that fails.
            if cx.hold(host, "reference clock", 0, begins) {
                cx.world.with(host, cx.sched, |service: &mut TimeService, _| {
                    service.has_reference = !begins;
                });
            }
        }))
    },
);

fn time_hosts(plan: &Plan) -> impl Iterator<Item = HostId> {
    let own = plan.installed.iter().filter(|one| one.what.facts.of::<Config>().next().is_some());
    own.flat_map(|service| service.hosts.iter().copied())
}

pub(crate) fn is_used(plan: &Plan) -> bool {
    time_hosts(plan).next().is_some()
}
