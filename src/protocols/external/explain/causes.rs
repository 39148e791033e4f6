//! Explains the failures in which a program takes part, from its packets and its output.

use crate::history::evidence::{Answer, Evidence};
use crate::history::recorder::ProgramHistory;
use crate::host::events::{likely_complaint, log_of};
use crate::host::program::SERVICE;
use crate::keys::plan::{describe, pull_partners};
use std::any::Any;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{SimTime, unique_in_order};
use winstorm_dhcp::SERVER_PORT;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_netbios::wire::replication;
use winstorm_scenario::metrics::CauseKind;
use winstorm_scenario::{
    CrashedService, FailedLookup, HostUnavailable, Inquiry, MissingAddress, Port, Unreachable,
    host_at,
};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, name_service};

/// Answers `question` if it is about a lookup or an address in which a program takes part.
pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<ProgramHistory>() else { return };
    let Some(evidence) = &history.evidence else { return };
    if let Some(lookup) = question.downcast_ref() {
        evidence.failed_lookup(lookup, inquiry);
    } else if let Some(&MissingAddress(client)) = question.downcast_ref() {
        let world = inquiry.view.world;
        let is_far = |server: &HostId| world.host(*server).subnet() != world.host(client).subnet();
        let servers =
            evidence.ports.iter().filter(|&&(port, _)| port == SERVER_PORT).map(|&(_, host)| host);
        if let Some(server) = servers.min_by_key(is_far) {
            evidence.no_result(client, server, SERVER_PORT, inquiry.at, "an address", inquiry);
        }
    }
}

impl Evidence {
    fn failed_lookup(
        &self,
        &FailedLookup { client, name, started, .. }: &FailedLookup,
        inquiry: &mut Inquiry<'_>,
    ) {
        let plan = inquiry.view.plan;
        let world = inquiry.view.world;
        let owner = plan
            .host_refs()
            .find(|host| plan.hosts[host.index()].computer.as_bytes() == name.base());
        let lacks_address = |host: HostId| {
            let own = world.host(host);
            own.is_running() && (own.address().is_unspecified() || own.address().is_link_local())
        };
        // A negative answer needs no further explanation if the name's owner is down.
        let answer = self.answers.get(&(client, name)).filter(|answer| answer.at >= started);
        let has_no_address = answer.is_none_or(|answer| answer.addresses.is_empty());
        let needed = if has_no_address { owner } else { None };
        for host in [client].into_iter().chain(needed) {
            if lacks_address(host) && inquiry.ask(&MissingAddress(host)).is_some()
                || inquiry.ask(&HostUnavailable(host)).is_some()
            {
                return;
            }
        }
        let asked = self.asked_servers(client, started, plan);
        let servers = asked.iter().filter_map(|to| host_at(*to.ip(), world));
        let decider = self.decisions.get(&name).map(|decision| decision.server);
        let mut involved = servers.chain(owner).chain(decider);
        if !involved.any(|host| plan.runs_program(host)) {
            return;
        }
        let asker = plan.name_of(client);
        let wanted = format!("the right address of {name}");
        let subnet = |host: HostId| world.host(host).subnet();
        let has_asked_wins = asked.iter().any(|to| to.port() == name_service::PORT);
        let broadcasts = !has_asked_wins && plan.nbt_of(client).is_some();
        let broadcast_target = if broadcasts { owner } else { None };
        match (answer, broadcast_target) {
            (Some(answer), _) => {
                self.wrong_answer(client, name, answer, inquiry);
                // The owner's registration may never have arrived.
                let to = SocketAddrV4::new(plan.server_address(answer.server), name_service::PORT);
                if !self.decisions.contains_key(&name)
                    && let Some(from) = owner
                    && let Some(&since) = self.sent.get(&from).and_then(|sent| sent.get(&to))
                {
                    inquiry.ask(&Unreachable {
                        from,
                        to: *to.ip(),
                        port: Port::Udp(to.port()),
                        since,
                        until: answer.at,
                    });
                }
            }
            (None, Some(owner)) if subnet(owner) != subnet(client) => {
                let owner = plan.name_of(owner);
                let summary = format!(
                    "{asker} asked no WINS server for {name}, and its broadcasts do not reach \
                     {owner} on another subnet."
                );
                inquiry.stopped(client, CauseKind::Setting, "program.other-subnet", summary);
            }
            (None, Some(owner)) => {
                self.no_result(client, owner, name_service::PORT, started, &wanted, inquiry)
            }
            (None, None) => {}
        }
        for to in &asked {
            match host_at(*to.ip(), world) {
                Some(server) if answer.is_some_and(|answer| answer.server == server) => {}
                Some(server) => {
                    self.no_result(client, server, to.port(), started, &wanted, inquiry)
                }
                None => {
                    let summary = format!(
                        "{asker} asked {} for {name}, but no host has that address.",
                        to.ip()
                    );
                    inquiry.stopped(client, CauseKind::Setting, "program.no-such-server", summary);
                }
            }
        }
    }

    /// Explains the answer that a WINS server has given to `client`.
    fn wrong_answer(
        &self,
        client: HostId,
        name: NetbiosName,
        Answer { server, at, addresses }: &Answer,
        inquiry: &mut Inquiry<'_>,
    ) {
        let plan = inquiry.view.plan;
        let decision = self.decisions.get(&name);
        let who = describe(plan, *server);
        let listed = Vec::from_iter(addresses.iter().map(Ipv4Addr::to_string)).join(", ");
        let said = if listed.is_empty() { "unknown".into() } else { format!("at {listed}") };
        let mut summary =
            format!("{who} told {} at {at} that {name} is {said}. ", plan.name_of(client));
        summary += decision
            .map_or("No server has answered a registration of the name", |decision| {
                &decision.description
            });
        if let Some((since, what)) = self.latest_stop(*server, inquiry.view.hosts)
            && decision.is_some_and(|decision| decision.at < since)
        {
            let stop = format!("{} {what} at {since}", plan.name_of(*server));
            summary += &format!("; then {stop}");
            inquiry.passed(*server, "program.restarted", stop);
        }
        inquiry.stopped(*server, CauseKind::Event, "program.wins-answer", summary + ".");
        if let Some(other) = decision
            && pull_partners(plan, *server).iter().any(|&(partner, _)| partner == other.server)
        {
            let to = plan.server_address(other.server);
            let port = Port::Tcp(replication::PORT);
            inquiry.ask(&Unreachable { from: *server, to, port, since: other.at, until: *at });
        }
    }

    /// Explains why `client` has not got `wanted` from `server` since the time `since`.
    fn no_result(
        &self,
        client: HostId,
        server: HostId,
        port: u16,
        since: SimTime,
        wanted: &str,
        inquiry: &mut Inquiry<'_>,
    ) {
        let plan = inquiry.view.plan;
        let world = inquiry.view.world;
        let until = inquiry.at;
        let path = Unreachable {
            from: client,
            to: world.host(server).address(),
            port: Port::Udp(port),
            since,
            until,
        };
        let questions: [&dyn Any; 3] = [
            &HostUnavailable(server),
            &CrashedService::new(server, SERVICE, (since, until)),
            &path,
        ];
        if questions.into_iter().all(|question| inquiry.ask(question).is_none())
            && plan.runs_program(server)
        {
            let log = log_of(server, world);
            let lines = unique_in_order(likely_complaint(log).into_iter().chain(log.last()));
            let quoted = Vec::from_iter(
                lines.iter().map(|(at, line)| format!(" At {at}, it printed `{line}`.")),
            );
            let summary = format!(
                "{} did not give {} {wanted}.",
                describe(plan, server),
                plan.name_of(client)
            );
            inquiry.stopped(
                server,
                CauseKind::Event,
                "program.no-result",
                summary + &quoted.concat(),
            );
        }
    }
}
