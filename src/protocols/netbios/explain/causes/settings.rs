//! Finds the paths and origins of NetBT and WINS settings, and reports those of a client that keep
//! it from using a server.

use super::case::{Case, clock, reason};
use crate::host::inspection::NodeTypeOrigin;
use crate::host::operations::NetbiosHostExt;
use crate::host::{LeaseOptions, NetbiosNameService};
use crate::keys::host::NetbiosKeys;
use crate::keys::nbt::keywords::{ClientKeys, key_of};
use crate::keys::nbt::plan::NbtPlanExt;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::plan::{host_path, wins_path};
use crate::keys::wins::registry::registry_value_of;
use crate::machines::nbt::{NbtClient, NbtProfile};
use std::fmt::Display;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimTime, keyword_of};
use winstorm_language::document::{quoted, quoted_list, write_value};
use winstorm_registry::services::netbt::{NetBtParameters, PARAMETERS};
use winstorm_scenario::metrics::CauseKind::{Event, Setting};
use winstorm_scenario::metrics::{BlamedSetting, Origin};
use winstorm_scenario::{LeaseOption, known_key};
use winstorm_sim::HostId;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId};

/// The DHCP option with vendor settings, one of which disables NetBIOS.
pub(super) const OPTION_VENDOR: u8 = 43;
const OPTION_SERVERS: u8 = 44;
const OPTION_NODE_TYPE: u8 = 46;
const OPTION_SCOPE: u8 = 47;

impl Case<'_, '_> {
    /// See [`host_path`].
    pub(super) fn host_path(&self, host: HostId, key: &str) -> String {
        host_path(self.plan, host, key)
    }

    /// Returns the path of a key in the `nbt` table of `host`.
    pub(super) fn nbt_path(&self, host: HostId, key: &str) -> String {
        self.host_path(host, &format!("{}.{key}", NetbiosKeys::NBT))
    }

    /// See [`wins_path`].
    pub(super) fn wins_path(&self, server: HostId, key: &str) -> String {
        wins_path(self.plan, server, key)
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
        let origin =
            registry.map_or(Origin::Default, |name| Origin::Registry { value: name.into() });
        self.inquiry.setting(path, value, origin)
    }

    /// Describes a key in the `nbt` table of `host`.
    pub(super) fn nbt_setting(
        &self,
        host: HostId,
        key: &str,
        value: Option<&dyn Display>,
    ) -> BlamedSetting {
        let system = self.world.host(host).system();
        let is_set = |name: &&str| {
            key_of(name) == Some(key)
                && system.is_some_and(|system| {
                    system.registry().get(&known_key(PARAMETERS), name).is_some()
                })
        };
        let names = NetBtParameters::NAMES.iter().copied();
        let mut registry = names.chain([NetBtParameters::SCOPE_ID]).find(is_set);
        if key == ClientKeys::SERVERS
            && let Some(nbt) = self.plan.nbt_of(host)
            && nbt.server_addresses != nbt.plain.servers
        {
            registry = Some("NameServer");
        }
        self.setting(self.nbt_path(host, key), value, registry)
    }

    /// Describes a key in the `wins` table of `server`.
    pub(super) fn wins_setting(
        &self,
        server: HostId,
        key: &str,
        value: Option<&dyn Display>,
    ) -> BlamedSetting {
        let files = &self.plan.group_of(server).registry;
        let registry = registry_value_of(key, files);
        self.setting(self.wins_path(server, key), value, registry)
    }

    /// Returns the NetBIOS options that `host` has taken from its DHCP lease, if any.
    fn lease(&self, host: HostId) -> Option<&LeaseOptions> {
        self.world.host(host).service::<NetbiosNameService>()?.lease.as_deref()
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
            if let Some(fix) = on_host {
                cause.candidates.push(vec![fix]);
            }
            return true;
        }
        let origin = vec![Origin::Lease { server: "the DHCP server".into(), option }];
        let mut cause = reason(host, Setting, code, summary).blame(BlamedSetting { origin, ..own });
        if let Some(fix) = on_host {
            cause = cause.suggest([fix]);
        }
        self.report(cause)
    }

    /// Returns whether the node type of `host` comes from its lease.
    fn has_leased_node_type(&self, host: HostId) -> bool {
        let host = self.world.host(host);
        let registry = host.system().map(|system| system.registry());
        let origin = host
            .service()
            .and_then(|service: &NetbiosNameService| service.node_type_origin(registry));
        origin == Some(NodeTypeOrigin::Lease)
    }

    /// Reports that `host` should be an H-node instead of having `node_type`. `also` is a further
    /// override that the fix needs.
    pub(super) fn wrong_node_type(
        &mut self,
        host: HostId,
        node_type: NodeType,
        code: &'static str,
        mut summary: String,
        also: Option<String>,
    ) -> bool {
        let setting =
            self.nbt_setting(host, ClientKeys::NODE_TYPE, Some(&quoted(keyword_of(node_type))));
        if self.has_leased_node_type(host) {
            let question =
                LeaseOption { host, option: OPTION_NODE_TYPE, wanted: vec![quoted("H")] };
            return self.blame_lease(question, code, summary, setting);
        }
        let leased = self
            .lease(host)
            .and_then(|lease| lease.node_type)
            .filter(|&leased| leased != node_type);
        if let Some(leased) = leased.map(keyword_of) {
            summary =
                format!("{summary} Its static node type overrides the {leased} in its lease.");
        }
        let fix = also.into_iter().chain([format!("{}=H", setting.path)]);
        self.report(reason(host, Setting, code, summary).suggest(fix).blame(setting))
    }

    /// Returns a value for `nbt.servers` that lists `first` and then the other servers, up to two
    /// in all.
    pub(super) fn server_list(&self, first: impl IntoIterator<Item = HostId>) -> Option<String> {
        let first = Vec::from_iter(first);
        let others = self.plan.wins_servers().filter(|server| !first.contains(server));
        let label = |server| match self.plan.wins_cluster(server) {
            Some(_) => self.plan.server_address(server).to_string(),
            None => self.inquiry.name(server).to_string(),
        };
        let names = Vec::from_iter(first.iter().copied().chain(others).take(2).map(label));
        if names.is_empty() { None } else { Some(quoted_list(names)) }
    }

    /// Reports that the server list of `host` is to blame. `wanted` are the servers that it
    /// should use.
    pub(super) fn wrong_servers(
        &mut self,
        host: HostId,
        code: &'static str,
        summary: String,
        wanted: impl IntoIterator<Item = HostId>,
    ) -> bool {
        let switched = self.clients.server_changes.get(&host);
        if let Some(&at) = switched.filter(|&&at| self.step_by(host, at).is_some()) {
            let summary = format!("{summary} A step changed its servers at {}.", clock(at));
            return self.report(reason(host, Event, code, summary));
        }
        let setting = self.nbt_setting(host, ClientKeys::SERVERS, None);
        let list = self.server_list(wanted);
        let Some(nbt) = self.plan.nbt_of(host) else { return false };
        let is_static = self.plan.uses_wins(host) || nbt.declines_leased_servers;
        let uses_dhcp = self.plan.hosts[host.index()].address.is_unspecified();
        let cause = |note: &str| reason(host, Setting, code, format!("{summary}{note}"));
        let cause = match self.lease(host).map(|lease| &lease.name_servers) {
            Some(_) if !is_static => {
                let question =
                    LeaseOption { host, option: OPTION_SERVERS, wanted: Vec::from_iter(list) };
                return self.blame_lease(question, code, summary, setting);
            }
            Some(leased) if !leased.is_empty() && leased[..] != nbt.server_addresses[..] => {
                let leased =
                    abbreviate_list(leased.iter().map(|&address| self.server_label(address)));
                cause(&format!(
                    " Its static server list overrides the one in its lease ({leased})."
                ))
                .suggest([format!("{}=", setting.path)])
            }
            None if uses_dhcp && !is_static && !nbt.profile.follows_dhcp => {
                cause(" It ignores the WINS servers of a DHCP lease (`follows_dhcp` is false).")
                    .blame(self.nbt_setting(host, NbtProfile::FOLLOWS_DHCP, Some(&false)))
            }
            _ => cause(""),
        };
        self.report(cause.fix(setting, list))
    }

    /// Reports why the client `nbt` of `host` does not use WINS, if that is so. `consequence`
    /// completes the sentence "..., so", and `wanted` is a server that would help.
    pub(super) fn not_using_wins(
        &mut self,
        host: HostId,
        nbt: &NbtClient,
        consequence: &str,
        wanted: Option<HostId>,
    ) -> bool {
        let who = self.inquiry.name(host);
        let config = nbt.config();
        let has_servers = nbt.current_server().is_some();
        let is_b_node = nbt.node_type() == NodeType::B;
        let is_explicit = config.keeps_node_type && self.plan.wins_servers().next().is_some();
        if is_b_node && (has_servers || is_explicit) {
            let by =
                if self.has_leased_node_type(host) { " by option 46 of its lease" } else { "" };
            let summary = format!("{who} is a B-node{by}, so {consequence}.");
            let list = if has_servers { None } else { self.server_list(wanted) };
            let servers =
                list.map(|list| format!("{}={list}", self.nbt_path(host, ClientKeys::SERVERS)));
            self.wrong_node_type(host, NodeType::B, "nbt.b-node", summary, servers)
        } else if !has_servers {
            let summary = format!("{who} has no WINS server, so {consequence}.");
            self.wrong_servers(host, "nbt.no-wins-server", summary, wanted)
        } else if nbt.servers_suspended_until() == SimTime::MAX {
            let summary = format!(
                "{who} has stopped using its only WINS server after an unanswered registration \
                 (Q155501), so {consequence}."
            );
            let setting = self.nbt_setting(host, NbtProfile::SINGLE_SERVER_STAYS_B, Some(&true));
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
        (holder, has): (HostId, &ScopeId),
        (client, wanted): (Option<HostId>, &ScopeId),
    ) -> bool {
        let phrase = |scope: &ScopeId| {
            if scope.is_none() {
                " without a scope".to_string()
            } else {
                format!(" in the NetBIOS scope {}", scope.text())
            }
        };
        let asker = client.map_or("the name is needed".into(), |client| {
            format!("{} asks", self.inquiry.name(client))
        });
        let who = self.inquiry.name(holder);
        let held = phrase(has);
        let asked = phrase(wanted);
        let server = self
            .plan
            .wins_servers()
            .find(|&server| self.active_record(server, name, has).is_some());
        let summary = match server.map(|server| self.plan.server_name(server)) {
            Some(own) => format!("{own} has {name}{held} (from {who}), but {asker}{asked}."),
            None => format!("{who} has {name}{held}, but {asker}{asked}."),
        };

        // The side to blame has the rarer scope or, in a tie, is the one that has a scope at all.
        let clients = self.plan.host_refs().filter(|&host| self.plan.server_on(host).is_none());
        let scopes = Vec::from_iter(
            clients.filter_map(|host| Some(&self.world.host(host).nbt()?.config().scope)),
        );
        let rank =
            |own: &ScopeId| (scopes.iter().filter(|scope| **scope == own).count(), own.is_none());
        let (host, own, other) = match client {
            Some(client) if rank(wanted) <= rank(has) => (client, wanted, has),
            _ => (holder, has, wanted),
        };

        let value =
            |scope: &ScopeId| quoted(&if scope.is_none() { "*".into() } else { scope.text() });
        let setting =
            self.nbt_setting(host, ClientKeys::SCOPE, (!own.is_none()).then_some(&value(own)));
        let is_static = self.plan.nbt_of(host).is_some_and(|nbt| nbt.scope.is_some());
        if self.lease(host).is_some() && !is_static {
            let question = LeaseOption { host, option: OPTION_SCOPE, wanted: vec![value(other)] };
            return self.blame_lease(question, "nbt.other-scope", summary, setting);
        }
        let mut values = Vec::new();
        if other.is_none() {
            // An empty value removes the key.
            values.push(String::new());
        }
        values.push(value(other));
        self.report(reason(host, Setting, "nbt.other-scope", summary).fix(setting, values))
    }
}
