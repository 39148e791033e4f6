//! Finds the paths and origins of NetBT and WINS settings, and reports those of a client that keep
//! it from using a server.

use super::case::{Case, clock, reason};
use crate::nameserver::model::NetbiosNameService;
use crate::nameserver::netbt_keys::key_of;
use crate::nbt::NbtClient;
use crate::nbt::model::keywords::in_scope;
use crate::nbt::model::plan::NbtPlanExt;
use crate::wins::model::plan::WinsPlanExt;
use crate::wins::model::registry::registry_value_of;
use std::fmt::Display;
use winstorm_base::SimTime;
use winstorm_registry::services::netbt::{NetBtParameters, PARAMETERS};
use winstorm_scenario::document::{quoted, quoted_key, write_value};
use winstorm_scenario::metrics::CauseKind::{Event, Setting};
use winstorm_scenario::metrics::{BlamedSetting, Origin};
use winstorm_scenario::{HostRef, LeaseOption, known_key};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId};

/// The DHCP option with vendor settings, one of which disables NetBIOS.
pub(super) const OPTION_VENDOR: u8 = 43;
const OPTION_SERVERS: u8 = 44;
const OPTION_NODE_TYPE: u8 = 46;
const OPTION_SCOPE: u8 = 47;

/// Formats names as an array in scenario syntax.
pub(super) fn array(names: impl IntoIterator<Item = String>) -> String {
    format!("[{}]", Vec::from_iter(names.into_iter().map(|it| quoted(&it))).join(", "))
}

impl Case<'_, '_> {
    /// Returns the path of a host's key. The path names the whole entry that defines the host, so
    /// that a fix applies to all hosts with the same fault.
    pub(super) fn host_path(&self, host: HostRef, key: &str) -> String {
        match self.plan.source.entry_of_host(self.name(host)) {
            Some(entry) => format!("host.{}.{key}", quoted_key(&entry)),
            None => self.inquiry.key_of(host, key),
        }
    }

    /// Returns the path of a key of a standalone or clustered server.
    pub(super) fn wins_path(&self, server: HostRef, key: &str) -> String {
        match self.plan.wins_cluster(server) {
            Some(cluster) => format!("{}.{key}", cluster.path),
            None => self.host_path(server, &format!("wins.{key}")),
        }
    }

    /// Describes the setting at `path`. `value` is the value in effect if the scenario gives none,
    /// and `registry` is the registry value from which it came, if any.
    pub(super) fn setting(
        &self,
        path: String,
        value: Option<&dyn Display>,
        registry: Option<&str>,
    ) -> BlamedSetting {
        // Durations are displayed with spaces, which the scenario syntax does not need.
        let value = value.map(|value| value.to_string().replace(' ', ""));
        let value = self.plan.source.get(&path).map(write_value).or(value);
        let origin = registry.map_or(Origin::Default, |it| Origin::Registry { value: it.into() });
        self.inquiry.setting(path, value, origin)
    }

    /// Describes a key in the `nbt` table of `host`.
    pub(super) fn nbt_setting(
        &self,
        host: HostRef,
        key: &str,
        value: Option<&dyn Display>,
    ) -> BlamedSetting {
        let system = self.world.host(host.id()).system();
        let is_set = |name: &&str| {
            key_of(name) == Some(key)
                && system
                    .is_some_and(|it| it.registry().get(&known_key(PARAMETERS), name).is_some())
        };
        let names = NetBtParameters::NAMES.iter().copied();
        let mut registry = names.chain([NetBtParameters::SCOPE_ID]).find(is_set);
        let nbt = self.plan.nbt_of(host).filter(|_| key == "servers");
        if nbt.is_some_and(|nbt| nbt.server_addresses != nbt.plain.servers) {
            registry = Some("NameServer");
        }
        self.setting(self.host_path(host, &format!("nbt.{key}")), value, registry)
    }

    /// Describes a key in the `wins` table of `server`.
    pub(super) fn wins_setting(
        &self,
        server: HostRef,
        key: &str,
        value: Option<&dyn Display>,
    ) -> BlamedSetting {
        let files = &self.plan.group_of(server).registry;
        let registry = registry_value_of(key, files);
        self.setting(self.wins_path(server, key), value, registry)
    }

    /// Returns whether `host` has a DHCP lease.
    pub(super) fn has_lease(&self, host: HostRef) -> bool {
        let service = self.world.host(host.id()).service::<NetbiosNameService>();
        service.is_some_and(|service| service.lease.is_some())
    }

    /// Reports a cause for which an option of a lease is to blame. `own` is the host's setting that
    /// would override the option.
    pub(super) fn blame_lease(
        &mut self,
        question: LeaseOption,
        code: &'static str,
        summary: String,
        own: BlamedSetting,
    ) -> bool {
        let LeaseOption { host, option, .. } = question;
        let on_host = question.wanted.first().map(|value| format!("{}={value}", own.path));
        if let Some(cause) = self.inquiry.ask(&question) {
            cause.summary = format!("{summary} {}", cause.summary);
            cause.candidates.extend(on_host.map(|it| vec![it]));
            return true;
        }
        let origin = vec![Origin::Lease { server: "the DHCP server".into(), option }];
        let cause = reason(host, Setting, code, summary).blame(BlamedSetting { origin, ..own });
        self.report(on_host.into_iter().fold(cause, |cause, it| cause.suggest([it])))
    }

    /// Reports a cause for which the node type in the lease of `host` is to blame.
    pub(super) fn blame_node_type_option(
        &mut self,
        host: HostRef,
        code: &'static str,
        summary: String,
        own: BlamedSetting,
    ) -> bool {
        let question = LeaseOption { host, option: OPTION_NODE_TYPE, wanted: vec![quoted("H")] };
        self.blame_lease(question, code, summary, own)
    }

    /// Returns a value for `nbt.servers` that lists `first` and then the other servers, up to two
    /// in all.
    pub(super) fn server_list(&self, first: Option<HostRef>) -> Option<String> {
        let others = self.plan.wins_servers().filter(|&server| Some(server) != first);
        let label = |server| match self.plan.wins_cluster(server) {
            Some(_) => self.plan.server_address(server).to_string(),
            None => self.name(server).to_string(),
        };
        let names = Vec::from_iter(first.into_iter().chain(others).take(2).map(label));
        (!names.is_empty()).then(|| array(names))
    }

    /// Reports that the server list of `host` is to blame. `wanted` is the server that it should
    /// use.
    pub(super) fn wrong_servers(
        &mut self,
        host: HostRef,
        code: &'static str,
        summary: String,
        wanted: Option<HostRef>,
    ) -> bool {
        let switched = self.history.switches.get(&host);
        if let Some(step) = switched.and_then(|&at| self.step_by(host, at)) {
            let summary = format!("{summary} A step changed its servers at {}.", clock(step.at));
            return self.report(reason(host, Event, code, summary));
        }
        let (setting, list) = (self.nbt_setting(host, "servers", None), self.server_list(wanted));
        if self.has_lease(host) && !self.plan.uses_wins(host) {
            let question =
                LeaseOption { host, option: OPTION_SERVERS, wanted: Vec::from_iter(list) };
            return self.blame_lease(question, code, summary, setting);
        }
        self.report(reason(host, Setting, code, summary).fix(setting, list))
    }

    /// Reports why the client `nbt` of `host` does not use WINS, if that is so. `consequence`
    /// completes the sentence "..., so", and `wanted` is a server that would help.
    pub(super) fn not_using_wins(
        &mut self,
        host: HostRef,
        nbt: &NbtClient,
        consequence: &str,
        wanted: Option<HostRef>,
    ) -> bool {
        let (who, config) = (self.name(host), nbt.config());
        let has_servers = nbt.current_server().is_some();
        let is_b_node = nbt.node_type() == NodeType::B;
        let is_leased = self.has_lease(host) && !config.keeps_node_type;
        let setting = self.nbt_setting(host, "node_type", Some(&"\"B\""));
        let is_explicit = config.keeps_node_type && self.plan.wins_servers().next().is_some();
        if is_b_node && has_servers && is_leased {
            let summary = format!("{who} is a B-node by option 46 of its lease, so {consequence}.");
            self.blame_node_type_option(host, "nbt.b-node-by-lease", summary, setting)
        } else if is_b_node && (has_servers || is_explicit) {
            let summary = format!("{who} is a B-node, so {consequence}.");
            let list = self.server_list(wanted).filter(|_| !has_servers);
            let servers =
                list.map(|list| format!("{}={list}", self.host_path(host, "nbt.servers")));
            let fix = servers.into_iter().chain([format!("{}=H", setting.path)]);
            self.report(reason(host, Setting, "nbt.b-node", summary).suggest(fix).blame(setting))
        } else if !has_servers {
            let summary = format!("{who} has no WINS server, so {consequence}.");
            self.wrong_servers(host, "nbt.no-wins-server", summary, wanted)
        } else if nbt.servers_suspended_until() == SimTime::MAX {
            let summary = format!(
                "{who} has stopped using its only WINS server after an unanswered registration \
                 (Q155501), so {consequence}."
            );
            let setting = self.nbt_setting(host, "single_server_stays_b", Some(&true));
            self.report(reason(host, Event, "nbt.server-given-up", summary).fix(setting, [false]))
        } else {
            false
        }
    }

    /// Reports that `holder` has `name` in the scope `has`, although it is needed in `wanted`.
    /// `client` is the host that needs it, if any.
    pub(super) fn other_scope(
        &mut self,
        name: NetbiosName,
        (holder, has): (HostRef, &ScopeId),
        (client, wanted): (Option<HostRef>, &ScopeId),
    ) -> bool {
        let phrase = |scope: &ScopeId| match scope.is_none() {
            true => " without a scope".to_string(),
            false => in_scope(scope).replacen("scope", "the NetBIOS scope", 1),
        };
        let asker =
            client.map_or("the name is needed".into(), |it| format!("{} asks", self.name(it)));
        let (who, held, asked) = (self.name(holder), phrase(has), phrase(wanted));
        let summary = format!("{who} has {name}{held}, but {asker}{asked}.");
        let value =
            |scope: &ScopeId| quoted(&if scope.is_none() { "*".into() } else { scope.text() });
        // The hosts that have a scope, each with its scope and the one that would match.
        let sides = client.map(|it| (it, wanted, has)).into_iter().chain([(holder, has, wanted)]);
        let mut cause =
            reason(client.unwrap_or(holder), Setting, "nbt.other-scope", summary.clone());
        for (host, own, other) in sides {
            let setting = self.nbt_setting(host, "scope", Some(&value(own)));
            let is_own = self.plan.nbt_of(host).is_some_and(|nbt| nbt.scope.is_some());
            if self.has_lease(host) && !is_own && !own.is_none() {
                let question =
                    LeaseOption { host, option: OPTION_SCOPE, wanted: vec![value(other)] };
                return self.blame_lease(question, "nbt.other-scope", summary, setting);
            }
            cause = match own.is_none() {
                true => cause.suggest([format!("{}={}", setting.path, value(other))]),
                false => cause.fix(setting, [value(other)]),
            };
        }
        self.report(cause)
    }
}
