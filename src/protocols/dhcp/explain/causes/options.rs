//! Traces an option in a client's lease to the setting of the server or the step that it came from.

use super::case::{Case, Scope};
use crate::host::client::lease_of;
use crate::keys::server::{OptionKeys, SERVER_KEY, ScopeKeys, server_key};
use crate::keys::setup::OptionChange;
use crate::machines::client::Lease;
use crate::machines::message::SERVER_PORT;
use crate::machines::options::Options;
use dhcproto::v4::OptionCode;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, keyword_of};
use winstorm_scenario::amounts::clock;
use winstorm_scenario::metrics::{CauseKind, Origin};
use winstorm_scenario::{LeaseOption, MissingAddress, Port, Unreachable, host_at, host_name_at};
use winstorm_sim::HostId;
use winstorm_wire::name_service::NodeType;

/// The options that a scenario can set: the code, the key and the meaning.
const OPTIONS: [(u8, &str, &str); 6] = [
    (6, OptionKeys::DNS, "DNS servers"),
    (15, OptionKeys::DOMAIN, "DNS domain"),
    (43, OptionKeys::NETBIOS, "NetBIOS switch"),
    (44, OptionKeys::WINS, "WINS servers"),
    (46, OptionKeys::NODE_TYPE, "node type"),
    (47, OptionKeys::NETBIOS_SCOPE, "NetBIOS scope"),
];

impl<'a> Case<'_, 'a> {
    pub(super) fn explain_option(
        &mut self,
        &LeaseOption { host, option, ref wanted }: &LeaseOption,
    ) {
        let Some(lease) = lease_of(self.world.host(host)) else {
            self.inquiry.ask(&MissingAddress(host));
            return;
        };
        let scopes = self.scopes(lease.address);
        let lessor = host_at(lease.server, self.world);
        let is_lessor = |scope: &&Scope<'_>| {
            let cluster = self.plan.failover_set_of(scope.server);
            Some(scope.server) == lessor
                || self.plan.hosts[scope.server.index()].has_address(lease.server)
                || cluster.is_some_and(|cluster| cluster.addresses.contains(&lease.server))
        };
        let Some((_, key, meaning)) = OPTIONS.into_iter().find(|&(code, ..)| code == option) else {
            return;
        };
        let what = format!("option {option} ({meaning})");
        let Some(&scope) = scopes.iter().find(is_lessor) else {
            // The scopes of an external program are not known, but the lease shows what it has sent.
            let Some(server) = lessor.filter(|&server| self.plan.runs_program(server)) else {
                return;
            };
            let (code, sent) = match self.leased_value(lease, option) {
                Some(value) => ("dhcp.option-value", format!("{value} as {what}")),
                None => ("dhcp.option-missing", format!("no {what}")),
            };
            let who = self.inquiry.name(host);
            let whom = self.inquiry.name(server);
            let summary = format!("{who} took its lease from {whom}, which sent {sent}.");
            let path = self.path(server, &server_key(key));
            let has_keys = self.inquiry.is_set(&self.path(server, SERVER_KEY));
            let fixes =
                wanted.iter().filter(|_| has_keys).map(|value| vec![format!("{path}={value}")]);
            self.inquiry
                .stopped(server, CauseKind::Setting, code, summary)
                .candidates
                .extend(fixes);
            return;
        };
        let server = scope.server;
        let who = self.inquiry.name(host);
        let whom = self.inquiry.name(scope.server);
        let held = self.leased_value(lease, option);
        let describe = |value: &Option<String>| value.clone().unwrap_or("empty".into());
        if let Some((changed, step)) = self.latest_change(scope, option) {
            // Of a server that is not running, only the options of the scenario can be seen.
            let offered = if self.is_running(server) {
                self.offered_value(scope, option)
            } else {
                self.describe_option(&step.options, option)
            };
            if held != offered {
                let summary = format!(
                    "{whom} changed {what} to {} at {}, but the lease of {who} still has {}",
                    describe(&offered),
                    clock(changed),
                    describe(&held)
                );
                return self.outdated_lease(host, lease, scope, changed, &summary);
            }
            let change = match &held {
                Some(value) => format!("set {what} on {whom} to {value}"),
                None => format!("removed {what} from {whom}"),
            };
            let steps = self.plan.steps.iter().filter(|step| step.is_at(changed));
            let step = match Vec::from_iter(steps)[..] {
                [step] => format!("The step `{}`", step.label),
                _ => "A step".into(),
            };
            let summary = format!(
                "{step} {change} at {}, and the lease of {who} reflects that.",
                clock(changed)
            );
            self.inquiry.stopped(server, CauseKind::Event, "dhcp.option-changed", summary);
            return;
        }
        let [in_scope, in_server] =
            [scope.key(key), server_key(key)].map(|key| self.path(server, &key));
        let is_set = |path: &str| self.inquiry.is_set(path);
        let overrides = is_set(&in_scope) && is_set(&in_server);
        let rival = scopes.iter().filter(|other| other.server != server && other.config.is_active);
        let rival = rival
            .filter_map(|&other| Some((other.server, self.offered_value(other, option)?)))
            .find(|(_, value)| Some(value) != held.as_ref());
        let (code, summary) = match (&held, &rival) {
            (_, Some((other, value))) => (
                "dhcp.other-server",
                format!(
                    "{who} took its lease from {whom}, where {what} is {}, and not from {}, \
                     where it is {value}.",
                    describe(&held),
                    self.inquiry.name(*other)
                ),
            ),
            (None, None) => (
                "dhcp.option-missing",
                format!(
                    "The lease of {who} has no {what}, because {whom} does not set it for that \
                     scope."
                ),
            ),
            (Some(value), None) if overrides => (
                "dhcp.scope-option",
                format!(
                    "The lease of {who} sets {what} to {value}, because the scope on {whom} \
                     overrides the server's value."
                ),
            ),
            (Some(value), None) => (
                "dhcp.option-value",
                format!("The lease of {who} from {whom} sets {what} to {value}."),
            ),
        };
        // An option that other scopes set for themselves is missing from this scope.
        let mut siblings = self.config(server).scopes.iter();
        let is_per_scope = !is_set(&in_server)
            && siblings.any(|sibling| sibling.options.get(option.into()).is_some());
        let mut setting = self.inquiry.setting_in_file(if is_set(&in_scope) || is_per_scope {
            in_scope
        } else {
            in_server
        });
        if held.is_some() {
            setting.origin.insert(0, Origin::Lease { server: whom.into(), option });
        }
        let fixes = wanted.iter().map(|value| format!("{}={value}", setting.path));
        let disable =
            rival.map(|_| format!("{}=false", self.path(server, &scope.key(ScopeKeys::ACTIVE))));
        let fixes = Vec::from_iter(fixes.chain(disable).map(|fix| vec![fix]));
        self.inquiry.stopped(server, CauseKind::Setting, code, summary).blame(setting).candidates =
            fixes;
    }

    /// Reports that a lease predates the change of an option at `changed`. `state` is a clause that
    /// describes the two values.
    fn outdated_lease(
        &mut self,
        host: HostId,
        lease: &Lease,
        scope: Scope<'_>,
        changed: SimTime,
        state: &str,
    ) {
        let confirmed = self.history.clients.confirmed.get(&host).copied().unwrap_or(SimTime::ZERO);
        let renewal = confirmed + SimDuration::from_secs(lease.renewal_secs.into());
        if confirmed >= changed {
            let summary = format!(
                "{state}: {} applies a new value only when it restarts.",
                self.plan.group_of(host).profile
            );
            self.inquiry.stopped(host, CauseKind::Event, "dhcp.option-needs-restart", summary);
            return;
        } else if renewal <= self.inquiry.at {
            let summary =
                format!("{state}: its renewal has gone unanswered since {}.", clock(renewal));
            let to = lease.server;
            let port = Port::Udp(SERVER_PORT);
            let until = self.inquiry.at;
            match self.inquiry.ask(&Unreachable { from: host, to, port, since: renewal, until }) {
                Some(cause) => cause.summary = format!("{summary} {}", cause.summary),
                None => {
                    _ = self.inquiry.stopped(
                        host,
                        CauseKind::Event,
                        "dhcp.renewal-unanswered",
                        summary,
                    )
                }
            }
            return;
        }
        let summary = format!("{state} and is not due for renewal until {}.", clock(renewal));
        let setting = self.lease_time(scope);
        // A client renews after half its lease, so this lease is renewed well before the failure.
        let enough = SimDuration::from_mins((self.inquiry.at.since(changed).secs() / 120).max(1));
        let fix = format!("{}={}", setting.path, enough.to_exact_string());
        self.inquiry
            .stopped(host, CauseKind::Timer, "dhcp.renewal-not-due", summary)
            .blame(setting)
            .suggest([fix]);
    }

    /// Returns the latest step so far that changed `option` for `scope`, and its time.
    fn latest_change(&self, scope: Scope<'_>, option: u8) -> Option<(SimTime, &'a OptionChange)> {
        let steps = self.plan.facts::<OptionChange>().filter(|(at, step)| {
            *at <= self.inquiry.at
                && step.servers.contains(&scope.server)
                && step.scope.is_none_or(|subnet| subnet == scope.config.subnet)
                && step.options.get(option.into()).is_some()
        });
        steps.max_by_key(|&(at, _)| at)
    }

    fn describe_servers(&self, addresses: impl Iterator<Item = Ipv4Addr>) -> String {
        Vec::from_iter(addresses.map(|address| host_name_at(self.plan, self.world, address)))
            .join(" and ")
    }

    /// Describes the value of `option` in `lease`, if it has one.
    fn leased_value(&self, lease: &Lease, option: u8) -> Option<String> {
        let options = &lease.options;
        let text = match option.into() {
            OptionCode::DomainNameServer => {
                self.describe_servers(options.dns_servers.iter().copied())
            }
            OptionCode::NetBiosNameServers => {
                self.describe_servers(options.wins_servers.iter().copied())
            }
            OptionCode::NetBiosNodeType => keyword_of(options.node_type?).into(),
            OptionCode::DomainName => String::from_utf8_lossy(&options.domain).into(),
            OptionCode::NetBiosScope => String::from_utf8_lossy(options.scope.as_bytes()).into(),
            _ => options.netbios_off.then_some("off")?.into(),
        };
        if text.is_empty() { None } else { Some(text) }
    }

    /// Describes the value of `option` that `scope` gives to new leases, if it has one.
    fn offered_value(&self, scope: Scope<'_>, option: u8) -> Option<String> {
        let levels = [&scope.config.options, &self.config(scope.server).options];
        let options = levels.into_iter().find(|level| level.get(option.into()).is_some())?;
        self.describe_option(options, option)
    }

    fn describe_option(&self, options: &Options, option: u8) -> Option<String> {
        let code = option.into();
        Some(match code {
            OptionCode::DomainNameServer | OptionCode::NetBiosNameServers => {
                self.describe_servers(options.addresses(code))
            }
            OptionCode::NetBiosNodeType => {
                keyword_of(NodeType::from_number(options.byte(code)?.into())?).into()
            }
            OptionCode::DomainName | OptionCode::NetBiosScope => {
                String::from_utf8_lossy(options.text(code)?).into()
            }
            _ => options.switches_netbios_off().then_some("off")?.into(),
        })
    }
}
