//! The context of one question: access to the world, and the reporting of causes.

use crate::history::nbt::details::ClientDetails;
use crate::history::nbt::questions::AddressWithoutNetbios;
use crate::history::nbt::recorder::NbtHistory;
use crate::history::wins::details::{ServerDetails, WinsDetails};
use crate::history::wins::recorder::WinsHistory;
use crate::host::NetbiosNameService;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::current::{current_host, wins_at};
use crate::keys::wins::keywords::ServerKeys;
use crate::machines::nbt::{NameState, NameUse, NbtClient};
use crate::machines::wins::{NameRecord, WinsProfile, WinsServer};
use std::any::Any;
use std::fmt::Display;
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SimTime};
use winstorm_registry::services::wins::SERVICE;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::metrics::{BlamedSetting, Cause, CauseKind, WaitReason};
use winstorm_scenario::{
    CrashedService, HostUnavailable, Inquiry, MissingAddress, MissingName, Plan, Port, StepPlan,
    Unreachable, amounts, host_at,
};
use winstorm_sim::{HostId, HostState, World};
use winstorm_wire::name_service::PORT;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The investigation of one question.
pub(super) struct Case<'a, 'i> {
    pub inquiry: &'a mut Inquiry<'i>,
    pub history: &'a NbtHistory,
    pub clients: &'a ClientDetails,
    /// `None` if the scenario has no WINS server.
    pub wins_history: Option<&'a WinsHistory>,
    pub plan: &'a Plan,
    pub world: &'a World,
    /// The time of the failure.
    pub at: SimTime,
    /// The servers whose outage has been reported.
    outages: Vec<HostId>,
}

/// A cause that has not been reported yet.
pub(super) struct Reason {
    host: HostId,
    kind: CauseKind,
    code: &'static str,
    summary: String,
    settings: Vec<BlamedSetting>,
    candidates: Vec<Vec<String>>,
}

/// A NetBT client that has a name in its name table.
#[derive(Copy, Clone)]
pub(super) struct Holder<'a> {
    pub host: HostId,
    pub nbt: &'a NbtClient,
    pub name: NetbiosName,
    pub kind: NameUse,
    pub state: NameState,
}

/// Creates the reason why the path stopped at `host`.
pub(super) fn reason(host: HostId, kind: CauseKind, code: &'static str, summary: String) -> Reason {
    Reason { host, kind, code, summary, settings: Vec::new(), candidates: Vec::new() }
}

/// Formats a time in whole seconds.
pub(super) fn clock(at: SimTime) -> String {
    amounts::clock(SimTime(at.0 - at.0 % SimDuration::from_secs(1).0))
}

impl Reason {
    pub(super) fn summary(&self) -> &str {
        &self.summary
    }

    pub(super) fn into_settings(self) -> Vec<BlamedSetting> {
        self.settings
    }

    /// Returns the reason for a wait that has this cause; see [`WaitReason::description`].
    pub(super) fn into_wait(self, description: String) -> WaitReason {
        WaitReason { code: self.code, description, settings: self.settings }
    }

    /// Blames `setting`.
    pub(super) fn blame(mut self, setting: BlamedSetting) -> Reason {
        self.settings.push(setting);
        self
    }

    /// Blames each of `settings`.
    pub(super) fn blame_all(mut self, settings: Vec<BlamedSetting>) -> Reason {
        self.settings.extend(settings);
        self
    }

    /// Suggests `path=value` overrides that are applied together.
    pub(super) fn suggest(mut self, overrides: impl IntoIterator<Item = String>) -> Reason {
        self.candidates.push(overrides.into_iter().collect());
        self
    }

    /// Blames `setting`, and suggests each of `values` for it.
    pub(super) fn fix(
        mut self,
        setting: BlamedSetting,
        values: impl IntoIterator<Item = impl Display>,
    ) -> Reason {
        let assign = |value| vec![format!("{}={value}", setting.path)];
        self.candidates.extend(values.into_iter().map(assign));
        self.blame(setting)
    }
}

impl<'a, 'i> Case<'a, 'i> {
    pub(super) fn new(history: &'a NbtHistory, inquiry: &'a mut Inquiry<'i>) -> Case<'a, 'i> {
        let plan = inquiry.view.plan;
        let world = inquiry.view.world;
        let at = inquiry.at;
        let wins_history = inquiry.view.history();
        Case {
            inquiry,
            history,
            clients: history.details.as_deref().expect("an explained run keeps all details"),
            wins_history,
            plan,
            world,
            at,
            outages: Vec::new(),
        }
    }

    /// Reports a cause, and returns `true`.
    pub(super) fn report(&mut self, reason: Reason) -> bool {
        let Reason { mut host, kind, code, summary, settings, candidates } = reason;
        if code.starts_with("wins.") {
            host = self.node(host);
        }
        let cause = self.inquiry.stopped(host, kind, code, summary);
        cause.settings.extend(settings);
        cause.candidates.extend(candidates);
        true
    }

    /// Puts `question` to the other investigators, and appends the sentence `consequence` to the
    /// cause that they find.
    pub(super) fn ask(&mut self, question: &dyn Any, consequence: &str) -> bool {
        let append = |cause: &mut Cause| {
            cause.summary = format!("{} {consequence}", cause.summary).trim_end().into();
        };
        self.inquiry.ask(question).map(append).is_some()
    }

    /// Reports the answer to `question` followed by `reason`, or `reason` alone if there is no
    /// answer.
    pub(super) fn ask_or_report(&mut self, question: &dyn Any, reason: Reason) -> bool {
        let Some(cause) = self.inquiry.ask(question) else { return self.report(reason) };
        cause.summary = format!("{} {}", cause.summary, reason.summary);
        cause.settings.extend(reason.settings);
        cause.candidates.extend(reason.candidates);
        true
    }

    /// Records a hop that works, and returns `false`.
    pub(super) fn passed(&mut self, host: HostId, code: &'static str, description: String) -> bool {
        self.inquiry.passed(host, code, description);
        false
    }

    /// Returns the host that currently runs `server`.
    pub(super) fn node(&self, server: HostId) -> HostId {
        HostId(current_host(server, self.plan, self.world).0)
    }

    /// Converts a reading of the monotonic clock of `host` to simulation time.
    pub(super) fn sim_time(&self, host: HostId, reading: SimTime) -> SimTime {
        self.world.host(host).clock().sim_time(reading)
    }

    pub(super) fn wins(&self, server: HostId) -> Option<&'a WinsServer> {
        wins_at(server, self.plan, self.world)
    }

    /// Returns the history of `server`, or `None` if its host has never started.
    pub(super) fn past(&self, server: HostId) -> Option<&'a ServerDetails> {
        self.wins_details()?.servers.get(&server)
    }

    /// Returns the history of each server whose host has started.
    pub(super) fn pasts(&self) -> impl Iterator<Item = (&'a HostId, &'a ServerDetails)> + use<'a> {
        self.wins_details().into_iter().flat_map(|details| &details.servers)
    }

    /// Returns the history of all servers, or `None` if the scenario has none.
    pub(super) fn wins_details(&self) -> Option<&'a WinsDetails> {
        self.wins_history?.details.as_deref()
    }

    /// Returns the time of the latest start of `server`, or zero if it has never started.
    pub(super) fn started(&self, server: HostId) -> SimTime {
        self.wins_history.map_or(SimTime::ZERO, |history| history.started(server))
    }

    /// Returns the WINS server that has `address` on any of its adapters.
    pub(super) fn server_at(&self, address: Ipv4Addr) -> Option<HostId> {
        let standalone = |host: &HostId| self.plan.own_wins(*host).is_some();
        self.plan.server_at(address).or(host_at(address, self.world).filter(standalone))
    }

    /// Returns the name of the WINS server at `address`, or else the address.
    pub(super) fn server_label(&self, address: Ipv4Addr) -> String {
        self.server_at(address).map_or(address.to_string(), |server| self.plan.server_name(server))
    }

    /// Lists addresses, each with the host that has it.
    pub(super) fn describe(&self, addresses: impl IntoIterator<Item = Ipv4Addr>) -> String {
        abbreviate_list(addresses.into_iter().map(|address| match host_at(address, self.world) {
            Some(host) => format!("{address} ({})", self.inquiry.name(host)),
            None => address.to_string(),
        }))
    }

    pub(super) fn record(
        &self,
        server: HostId,
        name: NetbiosName,
        scope: &ScopeId,
    ) -> Option<NameRecord> {
        Some(self.wins(server)?.core().names.get(&name, scope)?.into_owned())
    }

    /// Returns the record if `server` uses it to answer queries.
    pub(super) fn active_record(
        &self,
        server: HostId,
        name: NetbiosName,
        scope: &ScopeId,
    ) -> Option<NameRecord> {
        let core = self.wins(server)?.core();
        let wall = self.world.host(self.node(server)).wall(self.at);
        let is_live = |record: &NameRecord| record.live_members(core.own, wall).next().is_some();
        self.record(server, name, scope)
            .filter(|record| core.is_active(record, wall) && is_live(record))
    }

    /// Returns the names in the name tables of `host`, including those of its cluster addresses.
    pub(super) fn names_of(&self, host: HostId) -> Vec<Holder<'a>> {
        self.names_where(host, |_| true)
    }

    fn names_where(
        &self,
        host: HostId,
        is_wanted: impl Fn(NetbiosName) -> bool,
    ) -> Vec<Holder<'a>> {
        let service = self.world.host(host).service::<NetbiosNameService>();
        let mut names = Vec::new();
        for nbt in service.into_iter().flat_map(NetbiosNameService::netbt_clients) {
            for owned in nbt.owned_names().filter(|owned| is_wanted(owned.name)) {
                names.push(Holder {
                    host,
                    nbt,
                    name: owned.name,
                    kind: owned.kind,
                    state: owned.state,
                });
            }
        }
        names
    }

    /// Returns the clients that hold or claim `name` in any scope. Those in conflict come last.
    pub(super) fn holders(&self, name: NetbiosName) -> Vec<Holder<'a>> {
        let mut holders = Vec::new();
        let mut refused = Vec::new();
        for host in self.clients.claimants(name) {
            for holder in self.names_where(host, |own| own == name) {
                if holder.state == NameState::Conflict {
                    refused.push(holder);
                } else {
                    holders.push(holder);
                }
            }
        }
        holders.extend(refused);
        holders
    }

    /// Returns the step that `host` performed at `at`.
    pub(super) fn step_by(&self, host: HostId, at: SimTime) -> Option<&'a StepPlan> {
        self.plan
            .steps
            .iter()
            .find(|step| step.is_at(at) && step.action.performed_by.contains(&host))
    }

    /// Returns the question why name service packets have not arrived since `since`.
    pub(super) fn unreachable(&self, from: HostId, to: Ipv4Addr, since: SimTime) -> Unreachable {
        Unreachable { from, to, port: Port::Udp(PORT), since, until: self.at }
    }

    /// Reports why `host` is not running or has no routable address, if that is so. `consequence`
    /// is a sentence.
    pub(super) fn host_down(&mut self, host: HostId, consequence: &str) -> bool {
        let state = self.world.host(host);
        match state.state() {
            HostState::On if self.world.unrouted_network(host).is_some() => {
                self.ask(&MissingAddress(host), consequence)
            }
            HostState::On if !state.address().is_unspecified() => false,
            _ => self.ask(&HostUnavailable(host), consequence),
        }
    }

    /// Reports why `server` is not running, if that is so. `consequence` is a sentence. An outage
    /// is reported only once.
    pub(super) fn server_down(&mut self, server: HostId, consequence: &str) -> bool {
        let node = self.node(server);
        let wins = self.wins(server);
        let is_on = self.world.host(node).state() == HostState::On;
        if is_on && wins.is_some_and(WinsServer::is_running) {
            return false;
        } else if self.outages.contains(&server) {
            return true;
        }
        self.outages.push(server);
        let own = self.plan.server_name(server);
        let past = self.past(server);
        let stopped = past.and_then(|past| past.last_stop());
        let cause = |kind, code, text: String| {
            reason(server, kind, code, format!("{text}. {consequence}").trim_end().into())
        };
        if wins.is_none() && self.plan.wins_cluster(server).is_some() {
            let since = stopped.map_or("the start of the run".into(), clock);
            let text = format!("The clustered WINS server {own} has been offline since {since}");
            let name = NetbiosName::new_in(&own, Suffix::SERVER, self.plan.code_page);
            return name.is_ok_and(|name| self.ask(&MissingName(name), &format!("{text}.")))
                || self.report(cause(Event, "wins.cluster-offline", text));
        } else if self.host_down(node, consequence)
            || self.ask(&CrashedService::new(node, SERVICE, (self.at, self.at)), consequence)
        {
            return true;
        }
        let delay = self.plan.wins_of(server).map(|wins| wins.starts_after).unwrap_or_default();
        let service = format!("The WINS service on {own}");
        self.report(match stopped {
            _ if wins.is_some() => {
                let text = format!("{service} cannot start with its PersonaNonGrata list");
                cause(Setting, "wins.persona-list-too-long", text).blame(self.wins_setting(
                    server,
                    ServerKeys::PERSONA_NON_GRATA,
                    None,
                ))
            }
            Some(at) if self.step_by(node, at).is_some() => {
                let text = format!("{service} was stopped by a step at {}", clock(at));
                cause(Event, "wins.service-stopped", text)
            }
            _ if !delay.is_zero() => {
                let text = format!("{service} starts only {delay} after the host");
                let setting = self.wins_setting(server, ServerKeys::STARTS_AFTER, Some(&delay));
                cause(Timer, "wins.start-delayed", text).fix(setting, ["0s"])
            }
            Some(at) => {
                let why = match past.and_then(|past| past.logged) {
                    Some((logged_at, message)) if logged_at == at => format!(" ({message})"),
                    _ => String::new(),
                };
                let text = format!("{service} stopped at {}{why}", clock(at));
                cause(Event, "wins.service-failed", text)
            }
            None => cause(Event, "wins.service-failed", format!("{service} could not start")),
        })
    }

    /// Reports why the server at `address` has not answered `host` in the period from `since`, if
    /// anything prevented it. `consequence` is a sentence.
    pub(super) fn server_silent(
        &mut self,
        host: HostId,
        address: Ipv4Addr,
        since: SimTime,
        consequence: &str,
    ) -> bool {
        let who = self.inquiry.name(host);
        let own = self.server_label(address);
        if host_at(address, self.world).is_some_and(|host| self.plan.runs_program(host)) {
            return self.ask(&self.unreachable(host, address, since), consequence);
        }
        let Some(server) = self.server_at(address) else {
            let there = self.describe([address]);
            let summary = format!(
                "{who} uses {there} as a WINS server, but no WINS server has that address."
            );
            return self.wrong_servers(host, "nbt.not-a-wins-server", summary, None);
        };
        if self.server_down(server, consequence)
            || self.ask(&AddressWithoutNetbios(address), consequence)
        {
            return true;
        } else if self.wins(server).is_some_and(|wins| wins.core().paused) {
            let summary = format!("{own} answers no requests until its first pull has succeeded.");
            let setting =
                self.wins_setting(server, WinsProfile::PAUSE_UNTIL_REPLICATED, Some(&true));
            let cause = reason(server, Setting, "wins.paused-until-replicated", summary);
            return self.report(cause.fix(setting, [false]));
        } else if self.ask(&self.unreachable(host, address, since), consequence)
            || self.ask(
                &CrashedService::new(self.node(server), SERVICE, (since, self.at)),
                consequence,
            )
        {
            return true;
        }
        match self.past(server) {
            Some(past) if past.queue_full.is_some_and(|at| at >= since) => self.overloaded(server),
            _ if self.started(server) > since => {
                let at = clock(self.started(server));
                let summary = format!("WINS started on {own} only at {at}. {consequence}");
                self.report(reason(server, Event, "wins.started-late", summary.trim_end().into()))
            }
            _ => false,
        }
    }

    /// Reports that `server` has dropped requests, if it has.
    pub(super) fn overloaded(&mut self, server: HostId) -> bool {
        let Some(at) = self.past(server).and_then(|past| past.queue_full) else { return false };
        let own = self.plan.server_name(server);
        let at = clock(at);
        let summary = format!(
            "{own} was overloaded: its queue was full, so it dropped requests, most recently at \
             {at}."
        );
        self.report(reason(server, Event, "wins.overloaded", summary))
    }
}
