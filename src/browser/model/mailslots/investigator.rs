//! Explains why a host has not received a datagram.

use super::history::{DatagramHistory, describe_destination};
use super::keywords::{DatagramCheck, SendsDatagram};
use crate::datagram::DatagramNotSent;
use crate::wire::datagram::PORT;
use winstorm_base::{SimDuration, SimTime};
use winstorm_netbios::nameserver::model::operations::NetbiosHostExt;
use winstorm_netbios::nbt::model::netbios_unavailable;
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_netbios::nbt::model::questions::UnresolvedName;
use winstorm_netbios::nbt::{NameState, NameUse};
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::{HostUnavailable, Inquiry, Port, Suspect, Unreachable, View};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, Suffix};

/// The time after a step within which its datagram is sent, including the name lookup.
const SENDING: SimDuration = SimDuration::from_secs(30);

impl DatagramHistory {
    /// Explains why a host has received fewer datagrams than `check` requires.
    pub(super) fn explain_missing(
        &self,
        check: &DatagramCheck,
        inquiry: &mut Inquiry<'_>,
    ) -> Option<()> {
        let view = inquiry.view;
        let has_too_few =
            |&host: &HostId| check.within.at_least > Some(check.counted.received_by(host, &view));
        let receiver = check.hosts.iter().copied().find(has_too_few)?;
        let sent = view.plan.facts().flat_map(|(at, SendsDatagram(hosts, to))| {
            hosts.iter().map(move |&sender| (at, sender, *to))
        });
        let counts = |&(_, sender, to): &(SimTime, HostId, NetbiosName)| {
            view.plan.identity(sender).is_ok_and(|it| check.counted.include(it.computer, to))
        };
        let (mut due, later): (Vec<_>, Vec<_>) =
            sent.filter(counts).partition(|it| it.0 <= inquiry.at);
        // If the receiver's own subnet sends enough datagrams, those are the ones that it expects.
        let near = due.iter().filter(|it| is_near(it.1, receiver, &view)).count();
        if check.within.at_least <= Some(near as u64) {
            due.retain(|it| is_near(it.1, receiver, &view));
        }
        let mut due = due.into_iter().rev();
        due.find_map(|(at, sender, to)| self.stopped(at, sender, to, receiver, inquiry)).or_else(
            || {
                let &(at, sender, _) = later.first()?;
                let summary =
                    format!("{} does not send its datagram until {at}.", inquiry.name(sender));
                inquiry.stopped(sender, Timer, "datagram.step-not-due", summary);
                Some(())
            },
        )
    }

    /// Reports what stopped the datagram that `sender` was to send to the name `to` at `at`.
    fn stopped(
        &self,
        at: SimTime,
        sender: HostId,
        to: NetbiosName,
        receiver: HostId,
        inquiry: &mut Inquiry<'_>,
    ) -> Option<()> {
        let View { plan, world, hosts, .. } = inquiry.view;
        let (from, name, target) =
            (inquiry.name(sender), inquiry.name(receiver), describe_destination(to));
        for host in [sender, receiver] {
            let boot = hosts.latest_stop(host).map_or(hosts.first_up(host), |stop| stop.until);
            let late =
                boot.filter(|&boot| boot > at).map(|boot| format!("did not boot until {boot}"));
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
        if let Some((_, why)) = self.last_unsent.get(&(sender, to)).filter(|it| it.0 >= at) {
            let unresolved = UnresolvedName { client: sender, name: to };
            if *why != DatagramNotSent::NameNotFound || inquiry.ask(&unresolved).is_none() {
                let summary =
                    format!("{from} could not send its datagram to {target} at {at}: {why}.");
                inquiry.stopped(sender, Event, "datagram.not-sent", summary);
            }
            return Some(());
        }
        let mut names = world.host(receiver).nbt()?.owned_names();
        let held =
            names.find(|it| it.name == to && matches!(it.state, NameState::Registered { .. }));
        let scope = |host| plan.nbt_of(host).and_then(|nbt| nbt.scope.clone()).unwrap_or_default();
        let is_near = is_near(sender, receiver, &inquiry.view);
        let is_broadcast = held.is_none_or(|it| it.kind == NameUse::Group)
            && to.suffix() != Suffix::DOMAIN_CONTROLLERS;
        if held.is_none() && to != NetbiosName::ANY {
            let summary = format!(
                "{name} does not hold the name {target}, to which {from} sent its datagram."
            );
            inquiry.stopped(receiver, Setting, "datagram.name-not-held", summary);
        } else if scope(sender) != scope(receiver) {
            let summary = format!(
                "{from} and {name} are in different NetBIOS scopes, so {name} ignores the datagram."
            );
            let suspects = [(sender, receiver), (receiver, sender)].map(|(host, other)| {
                let [own, theirs] = [host, other]
                    .map(|it| String::from_utf8_lossy(scope(it).as_bytes()).into_owned());
                Suspect::new(inquiry.key_of(host, "nbt.scope"), own, theirs)
            });
            let suspects = suspects.into_iter().filter(|it| !it.value.is_empty());
            inquiry.conclude(receiver, Setting, "datagram.other-scope", summary, suspects);
        } else if is_broadcast && !is_near {
            let summary = format!(
                "{from} can only broadcast a datagram to {target}, because the members of that \
                 group are not recorded, and {name} is on another subnet."
            );
            inquiry.stopped(sender, Setting, "datagram.broadcast-only", summary);
        } else {
            let (address, until) = (world.host(receiver).address(), inquiry.at.min(at + SENDING));
            let port = Port::Udp(PORT);
            if inquiry
                .ask(&Unreachable { from: sender, to: address, port, since: at, until })
                .is_none()
            {
                held.filter(|it| it.kind == NameUse::Group)?;
                plan.nbt_of(sender).filter(|it| it.profile.sends_to_one_member)?;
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
}

/// Returns whether `receiver` has an adapter on the subnet of `sender`.
fn is_near(sender: HostId, receiver: HostId, view: &View<'_>) -> bool {
    let subnet = view.world.host(sender).subnet();
    view.world.host(receiver).subnet() == subnet
        || view.plan.hosts[receiver.index()].address_on(subnet).is_some()
}
