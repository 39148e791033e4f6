//! The plugin: a host key, a fault, a metric and an invariant.

use crate::investigator::TimeInvestigator;
use crate::machine::{CLIENT, Config, PORT, describe};
use crate::service::{Synchronized, TimeService};
use std::sync::Arc;
use winstorm::language::{Keyword, Kind, Spec, key, keyword, spec, table_keyword, values};
use winstorm::machine::{SimDuration, SimTime};
use winstorm::metrics::{Collector, Heading, PacketDescription, Readings, Violation, metrics};
use winstorm::plugin::{
    Checking, Fault, FaultPlan, History, InstalledService, Instrumentation, Invariant,
    InvariantSet, Keywords, PacketFormat, Plan, Plugin, Port, Recording, Reporting,
};
use winstorm::sim::HostEvent;
use winstorm::sim::HostId;

/// The time service.
pub static NTP: Plugin = Plugin {
    ports: &[Port::Udp(PORT)],
    keywords: Keywords { hosts: &[HOST_KEY], faults: &[REFERENCE_LOST], ..Keywords::EMPTY },
    instrumentation: Instrumentation {
        metrics: &[(Heading::CLIENTS, METRICS)],
        collector: |plan| {
            is_used(plan).then(|| Box::new(UpdateCounter { plan: plan.clone(), updates: 0 }) as _)
        },
        invariant_sets: &[InvariantSet {
            invariants: &[ACCURATE],
            apply_to: is_used,
            checking: Checking::OnRequest,
            ledger: Some(|| Box::new(AccuracyChecker)),
        }],
        state_machines: &[&CLIENT],
        ..Instrumentation::EMPTY
    },
    reporting: Reporting {
        packets: PacketFormat {
            describe: |_, header, bytes| {
                let label = describe(bytes).filter(|_| header.has_port(PORT))?;
                Some(PacketDescription::new(label, format!("a {label}")))
            },
            kinds: &["time request", "time reply", "time reply with alarm"],
            ..PacketFormat::NONE
        },
        investigator: |plan| is_used(plan).then(|| Box::new(TimeInvestigator::default()) as _),
        ..Reporting::EMPTY
    },
    ..Plugin::named("ntp")
};

static SETTINGS: Spec = spec(
    "a time service",
    &[
        key(
            "server",
            Kind::HostOrAddress,
            "The time server that this host polls. Default: none; the host is only a server.",
        ),
        key("poll", Kind::Interval, "The interval between two time requests. Default: `64s`."),
        key(
            "injected_bugs",
            Kind::Keyword(&["ignores-alarm"]),
            "A bug to inject, to test that the invariant detects it. Default: none.",
        ),
    ],
);

const HOST_KEY: Keyword<InstalledService> = table_keyword(
    key(
        "ntp",
        Kind::Table(&SETTINGS),
        "Installs the time service on the host. Default: not installed.",
    ),
    "The host runs the Windows Time service or ntpd.",
    |builder, table| {
        let server = match table.get("server") {
            Some(item) => Some(builder.address_of(item)?.0),
            None => None,
        };
        let poll = table.parse("poll", values::interval).unwrap_or(SimDuration::from_secs(64));
        let config = Config { server, poll, ignores_alarm: table.get("injected_bugs").is_some() };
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
        if !target.hosts.iter().all(|host| time_hosts(&builder.plan).any(|it| it == *host)) {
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
    let own = plan.installed.iter().filter(|it| it.what.facts.of::<Config>().next().is_some());
    own.flat_map(|it| it.hosts.iter().copied())
}

fn is_used(plan: &Plan) -> bool {
    time_hosts(plan).next().is_some()
}

// Defines `METRICS`. Each line has the metric's name, its unit ("1" for a count), which direction is
// better, its requirement and its description.
metrics! {
    UPDATES = "ntp.updates", "Clock updates", "1", Neither, has_ntp, Headline,
        "The number of replies from which clients set their clocks.";
}

fn has_ntp(plan: &Plan, _: &[&FaultPlan]) -> Option<&'static str> {
    (!is_used(plan)).then_some("no host has `ntp`")
}

struct UpdateCounter {
    plan: Arc<Plan>,
    updates: u32,
}

impl Collector for UpdateCounter {
    fn on_event(&mut self, event: &HostEvent<'_>) -> Option<String> {
        event.kind.protocol_event::<Synchronized>()?;
        self.updates += 1;
        let name = self.plan.name_of(event.host);
        (self.updates == 1).then(|| format!("{name} is the first client to synchronize its clock"))
    }

    fn end(&mut self, _: SimTime, out: &mut Readings) {
        out.under(Heading::CLIENTS).push(UPDATES.count(&[], self.updates.into()));
    }
}

const ACCURATE: Invariant = Invariant {
    name: "ntp-accurate",
    description: "a client learns the true time to within a second",
};

/// Compares what clients learn with the true time, which only the simulator knows.
#[derive(Clone)]
struct AccuracyChecker;

impl History for AccuracyChecker {
    fn record(&mut self, event: &HostEvent<'_>, run: &mut Recording<'_>) {
        let Some(Synchronized(time)) = event.kind.protocol_event() else { return };
        run.checked(ACCURATE);
        let truth = SimDuration::from_secs(run.plan.epoch_unix_s) + event.at.since(SimTime::ZERO);
        let error = SimDuration(time.0.abs_diff(truth.0));
        if error > SimDuration::from_secs(1) {
            let found =
                format!("{} accepted a time that is off by {error}", run.name_of(event.host));
            run.violated(Violation::of(ACCURATE, event.at, found));
        }
    }
}
