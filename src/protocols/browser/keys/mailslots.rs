//! The step `send_datagram`, and the installation of the programs that send and receive its datagrams.

use crate::host::mailslots::{MailslotProgram, describe_destination};
use winstorm_language::Keys;
use winstorm_language::document::{Item, Span, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_netbios::keys::nbt::client_config::netbt_hosts;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::nbt::steps::netbios_unavailable;
use winstorm_netbios::keys::nbt::targets::lookup_target;
use winstorm_scenario::{
    Keyword, Plan, PlanBuilder, ReadPass, Setup, Step, WorldBuilder, table_keyword,
};
use winstorm_sim::HostId;
use winstorm_wire::{NameError, NetbiosName};

pub(crate) const STEPS: &[Keyword<Step>] = &[table_keyword(
    key(
        "send_datagram",
        Table(SendKeys::SPEC),
        "Sends a mailslot message to the hosts that own a NetBIOS name.",
    ),
    "A workstation looks for a domain controller, or a user runs `net send /domain`. One message \
     is sent on UDP port 138 to a name instead of an address, and delivery is not acknowledged.",
    send,
)];

/// The source computer and destination name of a datagram that a step sends.
#[derive(Debug)]
pub(crate) struct PlannedDatagram(NetbiosName, NetbiosName);

/// A filter that selects the datagrams counted by a condition, by source and destination name. The
/// filter also holds the condition's location in the scenario file.
#[derive(Copy, Clone, Debug)]
pub(crate) struct CountedDatagrams {
    pub(crate) from: Option<NetbiosName>,
    pub(crate) to: Option<NetbiosName>,
    pub(crate) span: Span,
}

impl CountedDatagrams {
    pub(crate) fn include(&self, from: NetbiosName, to: NetbiosName) -> bool {
        self.from.is_none_or(|own| own.base() == from.base()) && self.to.is_none_or(|own| own == to)
    }
}

/// Marks a step with the hosts that send a datagram, and with its destination.
pub(crate) struct SendsDatagram(pub Vec<HostId>, pub NetbiosName);

/// Rejects conditions on datagrams that no step sends, because they would be vacuous.
pub(crate) fn check(builder: &mut PlanBuilder<'_>) {
    for counted in std::mem::take(builder.plan.parts.of_mut::<CountedDatagrams>()) {
        let mut planned = builder.plan.parts.of().iter();
        if !planned.any(|&PlannedDatagram(from, to)| counted.include(from, to)) {
            let hint = "add a `send_datagram` step, or change `to` or `sender`";
            builder.out.refuse(counted.span, "no step sends such a datagram", hint);
        }
    }
}

#[derive(Keys)]
#[keys(table = "a datagram")]
struct SendKeys<'a> {
    /// The hosts that send the datagram.
    #[key(required, kind = Hosts)]
    on: Option<&'a Item>,
    /// The destination: a host, a NetBIOS name with its suffix, or `*` for all hosts on the subnet.
    #[key(required, kind = Text)]
    to: Option<&'a Item>,
    /// The length of the message in bytes. A message longer than 378 bytes is fragmented.
    ///
    /// The default is roughly the length of a logon request.
    #[key(range = 1..=424, default = 64)]
    bytes: usize,
}

fn send(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = SendKeys::read(table);
    let hosts = netbt_hosts(builder, keys.on?);
    let to = destination(builder, keys.to?)?;
    let message = vec![b'.'; keys.bytes];
    for &host in &hosts {
        let from = builder.plan.identity(host).ok()?.computer;
        builder.plan.parts.of_mut().push(PlannedDatagram(from, to));
    }
    let (who, sends) =
        (builder.describer().hosts(&hosts), if hosts.len() == 1 { "sends" } else { "send" });
    let (bytes, name) = (message.len(), describe_destination(to));
    let description = format!("{who} {sends} a datagram of {bytes} bytes to {name}");
    let step = Step::at_each(&hosts, description, netbios_unavailable, move |host, context| {
        if netbios_unavailable(host, context.world).is_none() {
            context.world.with(host, context.sched, |program: &mut MailslotProgram, cx| {
                program.send(to, &message, cx);
            });
        }
    });
    Some(step.with_fact(SendsDatagram(hosts, to)))
}

pub(crate) fn destination(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<NetbiosName> {
    if node.text()? == "*" {
        return Some(NetbiosName::ANY);
    }
    let target = lookup_target(builder, node)?;
    if target.resource.is_some() {
        let message = "a cluster's network name does not receive mailslot messages";
        builder.out.refuse(node.span, message, "send the datagram to one of the cluster's nodes");
    }
    Some(target.name)
}

pub(crate) struct MailslotSetup;

impl Setup for MailslotSetup {
    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {
        if pass == ReadPass::Checks {
            check(builder);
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
