//! The mailslot plugin: a program writes to a mailslot by NetBIOS name, as Netlogon and `net send`
//! do, and every reachable holder of the name receives the message.
//!
//! If a plan sends any datagram, the program is installed on every host with NetBT, whether or not
//! it runs a browser.

mod service;
mod watch;
mod witness;
mod words;

pub(super) use service::addressees;

use service::MailslotProgram;
use watch::DatagramWatch;
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_scenario::metrics::{Heading, Rank};
use winstorm_scenario::{Plan, Protocol, RawWorld, Setup, Watching};
use winstorm_wire::NameError;
use witness::DatagramWitness;
use words::PlannedDatagram;

/// The plugin for mailslot datagrams.
pub static MAILSLOTS: Protocol = Protocol {
    steps: words::STEPS,
    conditions: words::CONDITIONS,
    other_words: &[(&["net_send", "mailslot", "datagram"], &["send_datagram"])],
    setup: Some(&MailslotSetup),
    checks: &[words::check],
    watching: Watching {
        witness: |plan| MailslotSetup.is_in(plan).then(|| Box::new(DatagramWitness) as _),
        watcher: |plan| MailslotSetup.is_in(plan).then(|| Box::<DatagramWatch>::default() as _),
        measures: &[(Heading::Clients, watch::MEASURES)],
        ranks: &[("datagrams.", Rank::First(25))],
        ..Watching::NOTHING
    },
    ..Protocol::NOTHING
};

struct MailslotSetup;

impl Setup for MailslotSetup {
    fn is_in(&self, plan: &Plan) -> bool {
        !plan.parts.of::<PlannedDatagram>().is_empty()
    }

    fn install(&self, raw: &mut RawWorld<'_>) -> Result<(), NameError> {
        if raw.plan.parts.of::<PlannedDatagram>().is_empty() {
            return Ok(());
        }
        super::ports::open_ports(raw.world);
        for host in raw.plan.host_refs() {
            let Some(nbt) = raw.plan.nbt_of(host) else { continue };
            let program = MailslotProgram::new(raw.plan.identity(host)?.computer, &nbt.profile);
            raw.world.add_service(host.id(), Box::new(program));
        }
        Ok(())
    }
}
