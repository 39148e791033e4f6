//! The first part of a name's path: the host that should hold the name, and its registration.
//!
//! | situation | entry point |
//! | --- | --- |
//! | no host has the name in its name table | `missing_name`, `no_holder` |
//! | a host has the name, but has not completed its claim | `not_registered`, `refused` |
//! | a host has the name, but no WINS server has granted it | `not_at_server` |
//! | two hosts hold a unique name | `duplicate` |
//!
//! `missing_name` answers the question [`MissingName`], which other investigators answer too. The
//! first cause ends that question, so `missing_name` must report nothing about a name that another
//! service may register. `no_holder` asks the question, and supplies the fallback.
//!
//! The histories do not record each registration attempt. A fault is therefore looked for in the
//! [`REGISTRATION_TIME`] before the failure became visible.

use super::case::{Case, Holder, Reason, clock, reason};
use super::settings::OPTION_VENDOR;
use crate::history::wins::backlogs::Queue;
use crate::host::NetbiosNameService;
use crate::host::operations::NetbiosHostExt;
use crate::keys::assignments::{Assignee, NameAssignment};
use crate::keys::host::NetbiosKeys;
use crate::keys::nbt::client_config::HostNameKeys;
use crate::keys::nbt::keywords::ClientKeys;
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::nbt::possible_holders::NameHoldersExt;
use crate::keys::nbt::targets::nearest_held_name;
use crate::keys::servers::WinsPlanExt;
use crate::machines::nbt::{Identity, NameState, NameUse, NbtProfile, Registrar};
use crate::machines::wins::WinsProfile;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::{SimDuration, SimTime, SortedSet, keyword_of};
use winstorm_language::document::quoted_list;
use winstorm_language::tables::HostKeys;
use winstorm_scenario::metrics::BlamedSetting;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::{LeaseOption, MissingName, Unreachable, host_at};
use winstorm_sim::HostId;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, Suffix};

/// How far back to look for the reason why a registration went unanswered. Three tries at each of
/// two servers and the broadcasts that follow take less time.
const REGISTRATION_TIME: SimDuration = SimDuration::from_secs(15);
/// The time for which an overload of the server explains an unanswered registration.
const OVERLOAD_MEMORY: SimDuration = SimDuration::from_secs(120);

/// A host that is meant to register a name.
struct Claimant {
    host: HostId,
    /// When the host gets the name.
    from: SimTime,
}

impl Case<'_, '_> {
    /// Reports why NetBT is not running on `host`, if that is so. `consequence` is a sentence.
    pub(super) fn netbt_down(&mut self, host: HostId, consequence: &str) -> bool {
        let state = self.world.host(host);
        let switch =
            state.service::<NetbiosNameService>().map(|service| service.switch).unwrap_or_default();
        let disabled = format!("NetBIOS over TCP/IP is disabled on {}", self.inquiry.name(host));
        let summary = |by| format!("{disabled}{by}. {consequence}").trim_end().to_string();
        // Finding a setting is slow, and NetBT is running in most cases.
        let setting =
            |case: &Self| case.setting(case.host_path(host, NetbiosKeys::NBT), Some(&false), None);
        if self.plan.nbt_of(host).is_none() {
            let cause = reason(host, Setting, "nbt.disabled", summary(""));
            let servers = self.server_list(None).map(|list| format!("{{ servers = {list} }}"));
            self.report(cause.fix(setting(self), ["true".to_string()].into_iter().chain(servers)))
        } else if self.host_down(host, consequence) {
            true
        } else if state.nbt().is_some() {
            false
        } else if switch.by_lease {
            let question = LeaseOption { host, option: OPTION_VENDOR, wanted: Vec::new() };
            self.blame_lease(question, "nbt.disabled", summary(" by its lease"), setting(self))
        } else {
            let cause = reason(host, Event, "nbt.disabled-by-step", summary(" by a step"));
            switch.manually && self.report(cause)
        }
    }

    /// Reports why no host holds `name`. The names of browsers and clusters are left to their own
    /// investigators.
    pub(super) fn missing_name(&mut self, name: NetbiosName) -> bool {
        let is_browser_name =
            name.suffix() == Suffix::LOCAL_MASTER || name == NetbiosName::MSBROWSE;
        if is_browser_name || self.plan.virtual_server_named(&name).is_some() {
            return false;
        } else if let Some(&holder) = self.holders(name).first() {
            return self.not_registered(holder);
        }

        let identities =
            self.plan.host_refs().filter_map(|host| Some((host, self.plan.identity(host).ok()?)));
        let identities = Vec::from_iter(identities);
        let claimants = self.claimants(name, &identities);
        for &Claimant { host, from } in &claimants {
            let who = self.inquiry.name(host);
            if self.netbt_down(host, &format!("No other host holds {name}.")) {
                return true;
            } else if let Some(&at) = self.clients.releases.get(&(host, name)) {
                let summary = format!("{who} released {name} at {}.", clock(at));
                return self.report(reason(host, Event, "nbt.name-released", summary));
            } else if from > self.at {
                let summary = format!("{who} does not register {name} until {}.", clock(from));
                return self.report(reason(host, Timer, "nbt.registered-later", summary));
            }
        }
        if !claimants.is_empty() || self.has_possible_holder(name) {
            return false;
        }
        self.never_registered(name, &identities)
    }

    /// Returns the hosts that claim `name` at startup, followed by those that are assigned it.
    fn claimants(&self, name: NetbiosName, identities: &[(HostId, Identity)]) -> Vec<Claimant> {
        let mut claimants = Vec::new();
        for (host, identity) in identities {
            if identity.startup_names().iter().any(|startup| startup.name == name) {
                claimants.push(Claimant { host: *host, from: SimTime::ZERO });
            }
        }
        for (from, assignment) in self.plan.facts::<NameAssignment>() {
            if assignment.name == name
                && let Assignee::Host(host) = assignment.holder
            {
                claimants.push(Claimant { host, from });
            }
        }
        claimants
    }

    /// Returns whether the plan lets any host hold `name` at some time.
    fn has_possible_holder(&self, name: NetbiosName) -> bool {
        let holders = self.plan.holders(&SortedSet::from([name]));
        holders.values().any(|possible| !possible.hosts.is_empty())
    }

    /// Reports why no host ever registers `name`, if a host has the name with another suffix.
    fn never_registered(&mut self, name: NetbiosName, identities: &[(HostId, Identity)]) -> bool {
        let is_named = |other: NetbiosName| other.base() == name.base();
        if let Some(&(host, _)) =
            identities.iter().find(|(_, identity)| is_named(identity.computer))
            && !name.suffix().is_domain_suffix()
        {
            return self.missing_suffix(host, name);
        }
        if matches!(name.suffix(), Suffix::DOMAIN_MASTER | Suffix::DOMAIN_CONTROLLERS)
            && let Some(&(host, _)) =
                identities.iter().find(|(_, identity)| is_named(identity.domain))
        {
            let summary = format!(
                "No host registers {name}, because no member of the domain has the role `pdc`."
            );
            return self.report(reason(host, Setting, "nbt.no-controller", summary));
        }
        false
    }

    /// Reports why `host` does not register its computer name with the suffix of `name`.
    fn missing_suffix(&mut self, host: HostId, name: NetbiosName) -> bool {
        let Some(nbt) = self.plan.nbt_of(host) else { return self.netbt_down(host, "") };
        let who = self.inquiry.name(host);
        let cause = |why| {
            let summary = format!("{who} does not register {name}, because {why}.");
            reason(host, Setting, "nbt.suffix-not-registered", summary)
        };
        self.report(if let Some(suffixes) = &nbt.suffixes {
            let extended = suffixes.iter().copied().chain([name.suffix()]);
            cause("its `suffixes` omit that suffix").fix(
                self.nbt_setting(host, ClientKeys::SUFFIXES, None),
                [quoted_list(extended.map(|suffix| format!("{:02X}", suffix.0)))],
            )
        } else if name.suffix() == Suffix::SERVER {
            cause("its role is `no-sharing`")
                .fix(self.nbt_setting(host, ClientKeys::ROLE, None), ["server"])
        } else {
            let setting = self.nbt_setting(host, ClientKeys::SERVICES, None);
            cause("none of its services uses that suffix").blame(setting)
        })
    }

    /// Reports why no host holds `name`, which `asker` needs.
    pub(super) fn no_holder(&mut self, asker: HostId, name: NetbiosName) -> bool {
        if self.ask(&MissingName(name), "") {
            return true;
        }
        let is_known_name = self.has_possible_holder(name)
            || self.plan.virtual_server_named(&name).is_some()
            || self
                .plan
                .facts::<NameAssignment>()
                .any(|(at, assignment)| assignment.name == name && at <= self.at)
            || self.pasts().any(|(_, past)| past.removals.contains_key(&name));
        if is_known_name {
            return self.passed(asker, "nbt.name-free", format!("no host currently holds {name}"));
        }
        let mut held = self.plan.held_names();
        held.remove(&name);
        let near = nearest_held_name(&name, &held);
        let near = near.map_or(String::new(), |near| format!(" The closest name is {near}."));
        let summary = format!(
            "No host registers {name}, and {} has no static mapping or LMHOSTS entry for it.{near}",
            self.inquiry.name(asker)
        );
        self.report(reason(asker, Setting, "nbt.unknown-name", summary))
    }

    /// Returns the setting that gives `holder` its name.
    fn name_setting(&self, holder: Holder<'_>) -> Option<BlamedSetting> {
        if holder.name.suffix() == Suffix::DOMAIN_MASTER {
            let role = self.setting(self.nbt_path(holder.host, ClientKeys::ROLE), None, None);
            return role.value.is_some().then_some(role);
        }
        let base = holder.name.text();
        for key in
            [HostKeys::COMPUTER, HostNameKeys::NAMES, HostNameKeys::GROUP_NAMES, HostNameKeys::USER]
        {
            let setting = self.setting(self.host_path(holder.host, key), None, None);
            if let Some(value) = &setting.value
                && value.to_uppercase().contains(base.trim())
            {
                return Some(setting);
            }
        }
        None
    }

    /// Reports why `holder` has not completed the registration of its name, if that is so.
    pub(super) fn not_registered(&mut self, holder: Holder<'_>) -> bool {
        match holder.state {
            NameState::Conflict => self.refused(holder.host, holder.name),
            NameState::Registering if holder.nbt.node_type() == NodeType::P => {
                self.not_at_server(holder, None)
            }
            NameState::Registering => self.still_registering(holder),
            NameState::Registered { .. } | NameState::Released => false,
        }
    }

    fn still_registering(&mut self, Holder { host, name, .. }: Holder<'_>) -> bool {
        let who = self.inquiry.name(host);
        let summary = format!("{who} has only just started and is still registering {name}.");
        self.report(reason(host, Timer, "nbt.still-registering", summary))
    }

    /// Reports why nmbd on `host` has left the `<1B>` name `name` to `address`.
    fn yielded_domain(&mut self, host: HostId, name: NetbiosName, address: Ipv4Addr) -> bool {
        let lead = format!(
            "nmbd on {} does not become the domain master browser",
            self.inquiry.name(host)
        );
        // The names of an external program cannot be seen.
        let may_be_held = host_at(address, self.world).is_some_and(|other| {
            self.plan.runs_program(other)
                || self.world.host(other).nbt().is_some_and(|nbt| nbt.holds_on(&name, None))
        });
        let state = self.world.host(host);
        let server = state.nbt().and_then(|nbt| host_at(nbt.current_server()?, self.world));
        let has_record = |&server: &HostId| {
            let record = self.active_record(server, name, &state.netbios_scope());
            record.is_some_and(|record| record.addresses().any(|stored| stored == address))
        };
        let Some(server) = server.filter(|server| has_record(server) && !may_be_held) else {
            let other = self.describe([address]);
            let summary = format!("{lead}, because {name} led to {other} when it last checked.");
            return self.report(reason(host, Event, "nbt.name-conflict", summary));
        };
        let summary = format!(
            "{lead}, because WINS on {} gave {address} for {name}. No host has the name there, but \
             nmbd waits until the record expires or is deleted.",
            self.inquiry.name(server)
        );
        self.report(reason(host, Event, "nbt.stale-domain-master", summary))
    }

    /// Reports who refused `name` to `host`, and what was in the way.
    pub(super) fn refused(&mut self, host: HostId, name: NetbiosName) -> bool {
        let Some(conflict) = self.clients.conflicts.get(&(host, name)) else { return false };
        let who = self.inquiry.name(host);
        let at = clock(conflict.at);
        // nmbd asks for the `<1B>` name before it claims it, so no server need have refused it.
        let has_yielded = self.world.host(host).nbt().is_some_and(|nbt| {
            nbt.config().profile.daemon.is_some() && nbt.current_server() != Some(conflict.by)
        });
        if has_yielded && name.suffix() == Suffix::DOMAIN_MASTER {
            return self.yielded_domain(host, name, conflict.by);
        }

        let rivals = self
            .holders(name)
            .into_iter()
            .filter(|rival| rival.host == host || rival.kind == NameUse::Unique);
        let settings = Vec::from_iter(rivals.filter_map(|rival| self.name_setting(rival)));
        let is_computer = self.plan.hosts[host.index()].computer.eq_ignore_ascii_case(&name.text());
        let is_group = |rival: &Holder<'_>| rival.kind != NameUse::Unique;
        let note = if is_computer && self.holders(name).iter().any(is_group) {
            " The computer has the name of a workgroup or domain, which every member holds as a group name."
        } else {
            ""
        };
        let (Some(record), Some(server)) = (&conflict.record, self.server_at(conflict.by)) else {
            let by = self.describe([conflict.by]);
            let summary =
                format!("{who} lost {name} at {at}, because {by} objected to its claim.{note}");
            let cause = reason(host, Event, "nbt.name-conflict", summary);
            return self.report(cause.blame_all(settings));
        };

        let refusal = format!("{} refused {name} to {who} at {at}", self.plan.server_name(server));
        if self.static_mapping(server, record, &refusal) {
            return true;
        }
        if let Some(overtaken) = self.past(server).and_then(|past| past.overtaken.get(&name))
            && overtaken.refused_at <= conflict.at
            && conflict.at.since(overtaken.refused_at) < REGISTRATION_TIME
        {
            let summary = format!(
                "{refusal}, because the record changed while the server was challenging the \
                 previous address (rule challenge/frozen-record): at {}, it became {}, owned by \
                 {}.",
                clock(overtaken.change.at),
                self.describe(record.addresses()),
                self.server_label(overtaken.change.owner.0)
            );
            return self.report(reason(server, Event, "wins.changed-during-challenge", summary));
        }
        let kind = keyword_of(record.kind);
        let addresses = self.describe(record.addresses());
        let summary = if record.kind.is_group() {
            format!("{refusal}, because the name is registered as a group ({kind}).{note}")
        } else {
            format!("{refusal}, because {addresses} holds the name as a {kind} record.")
        };
        let cause = reason(server, Event, "wins.name-taken", summary);
        self.report(cause.blame_all(settings))
    }

    /// Reports why `holder` has not registered its name with any WINS server. `wanted` is a server
    /// that needs the name.
    pub(super) fn not_at_server(&mut self, holder: Holder<'_>, wanted: Option<HostId>) -> bool {
        let Holder { host, nbt, name, .. } = holder;
        let consequence = format!("it does not register {name} with WINS");
        if holder.state == NameState::Conflict {
            return self.refused(host, name);
        } else if self.host_down(host, "") || self.not_using_wins(host, nbt, &consequence, wanted) {
            return true;
        }
        let who = self.inquiry.name(host);
        // Such a name is never sent to a server, so there is no failed attempt and no retry.
        if nbt.resolves_as(&name) == NodeType::B {
            let summary = format!("{who} registers {name} only by broadcast, and never with WINS.");
            return self.report(reason(host, Setting, "nbt.b-node", summary));
        }
        let servers = nbt.server_list();
        let consequence = format!("{who} could not register {name} with WINS.");
        if servers.iter().any(|&server| self.server_silent(host, server, self.at, &consequence)) {
            return true;
        }
        // The list is not empty, or `not_using_wins` would have reported a cause.
        self.registration_unanswered(holder, servers[0], &consequence)
    }

    /// Reports why the server at `primary` has not answered the registration of `holder`, although
    /// nothing prevents an answer now. `consequence` is a sentence. Always reports a cause.
    fn registration_unanswered(
        &mut self,
        holder: Holder<'_>,
        primary: Ipv4Addr,
        consequence: &str,
    ) -> bool {
        let Holder { host, nbt, name, .. } = holder;
        let fallback = self.clients.fallbacks.get(&host).copied();
        let until = fallback.unwrap_or(self.at);
        let since = SimTime(until.0.saturating_sub(REGISTRATION_TIME.0));
        let mut question = Unreachable { until, ..self.unreachable(host, primary, since) };
        let (_, next_try) = nbt.timers_of(&name);
        let next_try = self.sim_time(host, next_try);
        // A timer that is further away than a registration takes belongs to a later attempt.
        let awaits_retry = next_try > self.at + REGISTRATION_TIME && next_try != SimTime::MAX;
        if fallback.is_none() && !awaits_retry {
            if self.ask(&question, consequence) {
                return true;
            }
            return match self.registration_queued(holder, primary, since..=until, consequence) {
                Some(cause) => self.report(cause),
                None => self.still_registering(holder),
            };
        }

        let mut late_start = String::new();
        if let Some(server) = self.server_at(primary) {
            // The attempt may be older than `since`, because the time of each attempt is not
            // recorded.
            if let Some(at) = self.past(server).and_then(|past| past.queue_full)
                && at + OVERLOAD_MEMORY >= since
            {
                question.since = since.min(at);
            }
            let started = self.started(server);
            if started > since {
                let server_name = self.plan.server_name(server);
                late_start = format!(" (WINS started on {server_name} at {})", clock(started));
            }
        }

        let who = self.inquiry.name(host);
        let next_try = clock(next_try);
        let summary = format!(
            "No WINS server answered when {who} registered {name}{late_start}, and {who} does not \
             try again until {next_try}."
        );
        let retry = format!("{}=1min", self.nbt_path(host, NbtProfile::INITIAL_REFRESH));
        let gave_up =
            format!("{who} gave up registering {name}, and does not try again until {next_try}.");
        let cause = self
            .registration_queued(holder, primary, since..=until, &gave_up)
            .unwrap_or_else(|| reason(host, Timer, "nbt.retry-not-due", summary));
        self.ask_or_report(&question, cause.suggest([retry]))
    }

    /// Returns the cause if, during `period`, registrations were queued at `server` for longer than
    /// `holder` waits. `consequence` is a sentence.
    fn registration_queued(
        &self,
        holder: Holder<'_>,
        server: Ipv4Addr,
        period: RangeInclusive<SimTime>,
        consequence: &str,
    ) -> Option<Reason> {
        let profile = &holder.nbt.config().profile;
        let patience = profile.server_timeout * u64::from(profile.server_tries);
        self.long_queue(holder.host, server, Queue::NameChanges, period, patience, consequence)
    }

    /// Returns the WINS server that has granted the name to `holder`, or may have done so.
    fn registrar_of(&self, holder: Holder<'_>) -> Option<HostId> {
        match holder.state {
            NameState::Registered { by: Registrar::Wins(address) } => self.server_at(address),
            // The server may have granted the name while its response is still on the way.
            NameState::Registering if holder.nbt.resolves_as(&holder.name) != NodeType::B => {
                self.server_at(holder.nbt.current_server()?)
            }
            _ => None,
        }
    }

    /// Reports why two running hosts hold the unique `name`, if they do.
    pub(super) fn duplicate(&mut self, name: NetbiosName) -> bool {
        let mut holders = self.holders(name);
        holders
            .retain(|holder| holder.kind == NameUse::Unique && holder.state != NameState::Conflict);
        let [first, ref others @ ..] = holders[..] else { return false };
        let is_rival = |other: &&Holder<'_>| {
            other.host != first.host && other.nbt.config().scope == first.nbt.config().scope
        };
        let Some(&second) = others.iter().find(is_rival) else { return false };
        let both = format!(
            "{} and {} both hold {name}",
            self.inquiry.name(first.host),
            self.inquiry.name(second.host)
        );

        let (code, why) = match [self.registrar_of(first), self.registrar_of(second)] {
            [Some(a), Some(b)] if a != b => {
                let [a, b] = [a, b].map(|server| self.plan.server_name(server));
                let why =
                    format!("they registered it with {a} and {b}, which had not replicated it");
                ("nbt.duplicate-across-servers", why)
            }
            [Some(server), Some(_)] => return self.undefended(server, [first, second], &both),
            _ if self.shares_subnet(first.host, second.host)
                && [first, second].iter().all(|holder| holder.nbt.node_type() == NodeType::B) =>
            {
                let question = self.unreachable(second.host, first.nbt.address(), SimTime::ZERO);
                return self.ask(&question, &format!("{both}."));
            }
            [first_registrar, _] => {
                let broadcaster = if first_registrar.is_none() { first } else { second };
                let who = self.inquiry.name(broadcaster.host);
                let why = format!(
                    "{who} registered it by broadcast instead of with WINS, and the other host did \
                     not take part in that broadcast"
                );
                ("nbt.duplicate-by-broadcast", why)
            }
        };
        let cause = reason(second.host, Setting, code, format!("{both}: {why}."));
        let settings = Vec::from_iter(
            [second, first].into_iter().filter_map(|holder| self.name_setting(holder)),
        );
        self.report(cause.blame_all(settings))
    }

    /// Reports why one of `holders` did not defend its name when `server` challenged it, if that is
    /// so. `both` is a clause that states the duplicate.
    fn undefended(&mut self, server: HostId, holders: [Holder<'_>; 2], both: &str) -> bool {
        let Holder { name, nbt, .. } = holders[0];
        let challenged = self.past(server).and_then(|past| past.undefended.get(&name));
        let record = self.record(server, name, &nbt.config().scope);
        let loser = record.and_then(|record| {
            holders.into_iter().find(|holder| !record.has_address(holder.nbt.address()))
        });
        let (Some(&until), Some(loser), Some(wins)) = (challenged, loser, self.wins(server)) else {
            return false;
        };
        let who = self.inquiry.name(loser.host);
        let server_name = self.plan.server_name(server);
        let since = SimTime(until.0.saturating_sub(REGISTRATION_TIME.0));
        let question = Unreachable {
            until,
            ..self.unreachable(self.node(server), loser.nbt.address(), since)
        };
        let tries = wins.core().profile.challenge_tries;
        let every = wins.core().profile.challenge_interval;
        let setting = self.wins_setting(server, WinsProfile::CHALLENGE_INTERVAL, Some(&every));
        let summary = format!(
            "{both}: the challenge by {server_name} ({tries} tries, {every} apart at first) ended \
             at {} before {who} had answered.",
            clock(until)
        );
        let cause = reason(server, Timer, "nbt.duplicate-undefended", summary);
        self.ask_or_report(&question, cause.fix(setting, ["2s", "10s"]))
    }

    /// Returns whether a broadcast by one host can reach the other.
    pub(super) fn shares_subnet(&self, one: HostId, other: HostId) -> bool {
        let subnets = |host: HostId| self.world.adapters(host).map(|(_, subnet, _)| subnet);
        subnets(one).any(|here| subnets(other).any(|there| here == there))
    }
}
