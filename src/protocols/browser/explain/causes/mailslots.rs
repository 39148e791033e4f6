//! Explains why a host has not received a datagram.

use crate::history::conditions::mailslots::DatagramCheck;
use crate::history::mailslots::DatagramHistory;
use crate::host::mailslots::describe_destination;
use crate::keys::mailslots::SendsDatagram;
use crate::machines::datagram::DatagramNotSent;
use crate::machines::wire::datagram::PORT;
use std::any::Any;
use winstorm_base::{SimDuration, SimTime};
use winstorm_netbios::history::nbt::questions::UnresolvedName;
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::nbt::steps::netbios_unavailable;
use winstorm_netbios::nbt::{NameState, NameUse};
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::{HostUnavailable, Inquiry, Plan, Port, Suspect, Unreachable, View};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The time after a step within which its datagram is sent, including the name lookup.
const SENDING: SimDuration = SimDuration::from_secs(30);

/// A datagram that a step of the scenario tells a host to send.
#[derive(Copy, Clone)]
struct PlannedDatagram {
    at: SimTime,
    sender: HostId,
    to: NetbiosName,
}

impl DatagramHistory {
    /// Explains why a host has received fewer datagrams than `check` requires.
    pub(crate) fn explain_missing(
        &self,
        check: &DatagramCheck,
        inquiry: &mut Inquiry<'_>,
    ) -> Option<()> {
        let view = inquiry.view;
        let has_too_few =
            |&host: &HostId| check.within.at_least > Some(check.counted.received_by(host, &view));
        let receiver = check.hosts.iter().copied().find(has_too_few)?;

        let mut due = Vec::new();
        let mut later = Vec::new();
        for (at, &SendsDatagram(ref senders, to)) in view.plan.facts() {
            for &sender in senders {
                if let Ok(identity) = view.plan.identity(sender)
                    && check.counted.include(identity.computer, to)
                {
                    let datagrams = if at <= inquiry.at { &mut due } else { &mut later };
                    datagrams.push(PlannedDatagram { at, sender, to });
                }
            }
        }

        // If the receiver's own subnet sends enough datagrams, those are the ones that it expects.
        let near = due.iter().filter(|datagram| is_near(datagram.sender, receiver, &view)).count();
        if check.within.at_least <= Some(near as u64) {
            due.retain(|datagram| is_near(datagram.sender, receiver, &view));
        }
        for datagram in due.into_iter().rev() {
            if absent_host(datagram, receiver, inquiry).is_some()
                || self.not_sent(datagram, inquiry).is_some()
                || not_delivered(datagram, receiver, inquiry).is_some()
            {
                return Some(());
            }
        }

        let &PlannedDatagram { at, sender, .. } = later.first()?;
        let summary = format!("{} does not send its datagram until {at}.", inquiry.name(sender));
        inquiry.stopped(sender, Timer, "datagram.step-not-due", summary);
        Some(())
    }

    /// Reports that the sender could not send `datagram`, if that is so.
    fn not_sent(&self, datagram: PlannedDatagram, inquiry: &mut Inquiry<'_>) -> Option<()> {
        let PlannedDatagram { at, sender, to } = datagram;
        let (failed_at, why) = self.last_unsent.get(&(sender, to))?;
        if *failed_at < at {
            return None;
        }
        let unresolved = UnresolvedName { client: sender, name: to };
        if *why != DatagramNotSent::NameNotFound || inquiry.ask(&unresolved).is_none() {
            let from = inquiry.name(sender);
            let target = describe_destination(to);
            let summary = format!("{from} could not send its datagram to {target} at {at}: {why}.");
            inquiry.stopped(sender, Event, "datagram.not-sent", summary);
        }
        Some(())
    }
}

/// Reports that the sender of `datagram` or `receiver` is unavailable or booted too late, if so.
fn absent_host(
    datagram: PlannedDatagram,
    receiver: HostId,
    inquiry: &mut Inquiry<'_>,
) -> Option<()> {
    let PlannedDatagram { at, sender, .. } = datagram;
    let View { world, hosts, .. } = inquiry.view;
    let from = inquiry.name(sender);
    for host in [sender, receiver] {
        let boot = hosts.latest_stop(host).map_or(hosts.first_up(host), |stop| stop.until);
        let late = boot.filter(|&boot| boot > at).map(|boot| format!("did not boot until {boot}"));
        if let Some(is) = netbios_unavailable(host, world).map(String::from).or(late) {
            let summary = format!(
                "{from} was to send its datagram at {at}, but {} {is}.",
                inquiry.name(host)
            );
            if inquiry.ask(&HostUnavailable(host)).is_none() {
                inquiry.stopped(host, Event, "datagram.host-absent", summary);
            }
            return Some(());
        }
    }
    None
}

/// Reports what kept `datagram` from `receiver` after it was sent, if anything did.
fn not_delivered(
    datagram: PlannedDatagram,
    receiver: HostId,
    inquiry: &mut Inquiry<'_>,
) -> Option<()> {
    let PlannedDatagram { at, sender, to } = datagram;
    let View { plan, world, .. } = inquiry.view;
    let from = inquiry.name(sender);
    let name = inquiry.name(receiver);
    let target = describe_destination(to);

    let mut names = world.host(receiver).nbt()?.owned_names();
    let held =
        names.find(|owned| owned.name == to && matches!(owned.state, NameState::Registered { .. }));
    let is_near = is_near(sender, receiver, &inquiry.view);
    let is_broadcast = held.is_none_or(|owned| owned.kind == NameUse::Group)
        && to.suffix() != Suffix::DOMAIN_CONTROLLERS;

    if held.is_none() && to != NetbiosName::ANY {
        let summary =
            format!("{name} does not hold the name {target}, to which {from} sent its datagram.");
        inquiry.stopped(receiver, Setting, "datagram.name-not-held", summary);
    } else if scope_of(sender, plan) != scope_of(receiver, plan) {
        other_scope(sender, receiver, inquiry);
    } else if is_broadcast && !is_near {
        let summary = format!(
            "{from} can only broadcast a datagram to {target}, because the members of that \
             group are not recorded, and {name} is on another subnet."
        );
        inquiry.stopped(sender, Setting, "datagram.broadcast-only", summary);
    } else {
        let address = world.host(receiver).address();
        let until = inquiry.at.min(at + SENDING);
        let port = Port::Udp(PORT);
        if inquiry.ask(&Unreachable { from: sender, to: address, port, since: at, until }).is_none()
        {
            if held?.kind != NameUse::Group || !plan.nbt_of(sender)?.profile.sends_to_one_member {
                return None;
            }
            let summary = format!(
                "{from} sends a datagram for the group {target} only to the first member that \
                 it finds (`sends_to_one_member`, Q136458)."
            );
            let suspect =
                Suspect::new(inquiry.key_of(sender, "nbt.sends_to_one_member"), true, false);
            inquiry.conclude(sender, Setting, "datagram.one-member-only", summary, [suspect]);
        }
    }
    Some(())
}

/// Concludes that `receiver` ignores the datagrams of `sender`, because their scopes differ.
fn other_scope(sender: HostId, receiver: HostId, inquiry: &mut Inquiry<'_>) {
    let plan = inquiry.view.plan;
    let from = inquiry.name(sender);
    let name = inquiry.name(receiver);
    let summary = format!(
        "{from} and {name} are in different NetBIOS scopes, so {name} ignores the datagram."
    );
    let suspects = [(sender, receiver), (receiver, sender)].map(|(host, other)| {
        let [own, theirs] = [host, other]
            .map(|host| String::from_utf8_lossy(scope_of(host, plan).as_bytes()).into_owned());
        Suspect::new(inquiry.key_of(host, "nbt.scope"), own, theirs)
    });
    let suspects = suspects.into_iter().filter(|suspect| !suspect.value.is_empty());
    inquiry.conclude(receiver, Setting, "datagram.other-scope", summary, suspects);
}

fn scope_of(host: HostId, plan: &Plan) -> ScopeId {
    plan.nbt_of(host).and_then(|nbt| nbt.scope.clone()).unwrap_or_default()
}

/// Returns whether `receiver` has an adapter on the subnet of `sender`.
fn is_near(sender: HostId, receiver: HostId, view: &View<'_>) -> bool {
    let subnet = view.world.host(sender).subnet();
    view.world.host(receiver).subnet() == subnet
        || view.plan.hosts[receiver.index()].address_on(subnet).is_some()
}

pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<DatagramHistory>() else { return };
    if let Some(check) = question.downcast_ref()
        && inquiry.is_wanted
    {
        history.explain_missing(check, inquiry);
    }
}
