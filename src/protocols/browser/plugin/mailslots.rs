//! The mailslot plugin: a program writes to a mailslot by NetBIOS name, as Netlogon and `net send`
//! do, and every reachable holder of the name receives the message.
//!
//! If a plan sends any datagram, the program is installed on every host with NetBT, whether or not
//! it runs a browser.

use crate::history::mailslots::{DatagramHistory, METRICS};
use crate::host::mailslots::MailslotProgram;
use crate::keys::mailslots;
use crate::keys::mailslots::PlannedDatagram;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{
    Instrumentation, Investigator, Keywords, Plan, PlanBuilder, Plugin, Port, ReadPass, Reporting,
    Setup, Tracing, WorldBuilder,
};
use winstorm_wire::NameError;

/// Returns the plugin for mailslot datagrams.
#[inline(never)]
pub fn mailslots_plugin() -> &'static Plugin {
    &MAILSLOTS
}

const MAILSLOTS: Plugin = Plugin {
    ports: &[Port::Udp(crate::machines::wire::datagram::PORT)],
    keywords: Keywords {
        steps: mailslots::STEPS,
        conditions: mailslots::CONDITIONS,
        aliases: &[(&["net_send", "mailslot", "datagram"], &["send_datagram"])],
        ..Keywords::EMPTY
    },
    setup: Some(&MailslotSetup),
    instrumentation: Instrumentation {
        history: |plan, _| {
            MailslotSetup.is_used_by(plan).then(|| Box::<DatagramHistory>::default() as _)
        },
        metrics: &[(Heading::CLIENTS, METRICS)],
        measure: crate::history::mailslots::measure,
        ..Instrumentation::EMPTY
    },
    tracing: Tracing { cause: crate::history::mailslots::cause, ..Tracing::EMPTY },
    investigator: Investigator { answer: crate::history::mailslots::answer, ..Investigator::EMPTY },
    reporting: Reporting { ranks: &[("datagrams.", Rank::First(25))], ..Reporting::EMPTY },
    ..Plugin::named("mailslots")
};

struct MailslotSetup;

impl Setup for MailslotSetup {
    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {
        if pass == ReadPass::Checks {
            mailslots::check(builder);
        }
    }

    fn is_used_by(&self, plan: &Plan) -> bool {
        !plan.parts.of::<PlannedDatagram>().is_empty()
    }

    fn install(&self, builder: &mut WorldBuilder<'_>) -> Result<(), NameError> {
        if builder.plan.parts.of::<PlannedDatagram>().is_empty() {
            return Ok(());
        }
        crate::host::ports::open_ports(builder.world);
        for host in builder.plan.host_refs() {
            let Some(nbt) = builder.plan.nbt_of(host) else { continue };
            let program = MailslotProgram::new(builder.plan.identity(host)?.computer, &nbt.profile);
            builder.world.add_service(host, Box::new(program));
        }
        Ok(())
    }
}
