//! The mailslot plugin: a program writes to a mailslot by NetBIOS name, as Netlogon and `net send`
//! do, and every reachable holder of the name receives the message.
//!
//! If a plan sends any datagram, the program is installed on every host with NetBT, whether or not
//! it runs a browser.

use crate::explain::causes::mailslots::answer;
use crate::explain::trace;
use crate::history::conditions::mailslots::CONDITIONS;
use crate::history::mailslots::{DatagramHistory, METRICS, measure};
use crate::keys::mailslots;
use crate::keys::mailslots::MailslotSetup;
use winstorm_scenario::Setup;
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{
    Instrumentation, Investigator, Keywords, Plugin, Port, Reporting, Tracing,
};

/// Returns the plugin for mailslot datagrams.
#[inline(never)]
pub fn mailslots_plugin() -> &'static Plugin {
    &MAILSLOTS
}

const MAILSLOTS: Plugin = Plugin {
    ports: &[Port::Udp(crate::machines::wire::datagram::PORT)],
    keywords: Keywords {
        steps: mailslots::STEPS,
        conditions: CONDITIONS,
        aliases: &[(&["net_send", "mailslot", "datagram"], &["send_datagram"])],
        ..Keywords::EMPTY
    },
    setup: Some(&MailslotSetup),
    instrumentation: Instrumentation {
        history: |plan, _| {
            MailslotSetup.is_used_by(plan).then(|| Box::<DatagramHistory>::default() as _)
        },
        metrics: &[(Heading::CLIENTS, METRICS)],
        measure,
        ..Instrumentation::EMPTY
    },
    tracing: Tracing { cause: trace::datagram_cause, ..Tracing::EMPTY },
    investigator: Investigator { answer, ..Investigator::EMPTY },
    reporting: Reporting { ranks: &[("datagrams.", Rank::First(25))], ..Reporting::EMPTY },
    ..Plugin::named("mailslots")
};
