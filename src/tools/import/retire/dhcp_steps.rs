//! The steps of a checklist on DHCP and VPN servers.
//!
//! WINS servers are replaced in every statement that names them, including overridden ones, so no
//! removal uncovers a value of a wider level. A DNS option is set at the place that defines the
//! scope, so the scopes with which it shares a wider level keep their values.

use super::changes::{Change, Changes, HostChange, ScopeChange, StatementChange};
use super::checklist::{Note, Step};
use super::commands::dhcp::{self, DhcpOption, Edit, Place, Value};
use super::commands::{Script, Shell};
use super::origins::Statement;
use super::schedule::Phase;
use super::site::{Scope, Site};
use crate::facts::{OptionFacts, OptionSyntax, OriginLevel};
use crate::network::is_placeholder_address;
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SortedMap, SortedSet, sort_by_key, unique_in_order};
use winstorm_dhcp::keys::server::ServerKeys;
use winstorm_dhcp::keys::software::DhcpSoftware;

const P_NODE_NOTE: &str =
    "A P-node neither sends nor answers broadcasts, so it cannot do without WINS.";
const UNKNOWN_ORIGIN_NOTE: &str = "The scenario does not say where the option is set. Check \
    reservations, classes and included files too, or import the server's configuration.";
const PARTNER_NOTE: &str =
    "This step restarts the server. Check first that its partner is serving.";
const ON_MISSING_PARTNER: &str = "This server was not imported, and may have other options, at other \
    places. Check that it sends the same DNS servers and domain (options 6 and 15) as its partner, and \
    then repeat the previous change. If its leases are longer, extend the wait below.";

/// The purpose of a step. Within a phase, the steps on a server are in this order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Action {
    SetDomain,
    SetDnsServers,
    SetNodeType,
    ChangeWins,
    DisableNetbios,
    RemoveWins,
}

/// The properties that changes must share to be made in one step. Steps sort by these fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Task<'s> {
    server: &'s str,
    action: Action,
    guess: Option<String>,
}

/// The work for one [`Task`].
#[derive(Default)]
struct Work<'s> {
    /// The scopes whose typical clients get another value.
    scopes: Vec<&'s Scope>,
    edits: Vec<Edit>,
}

/// Returns the steps on each server.
pub(super) fn dhcp_steps(
    site: &Site,
    changes: &Changes,
    guess_of: &dyn Fn(&Change) -> Option<String>,
) -> Vec<Step> {
    let mut steps = Vec::new();
    for (task, work) in group_by_task(site, changes, guess_of) {
        let served = scopes_on(site, task.server);
        if !served.is_empty() {
            steps.extend(task_steps(site, task, work, &served));
        }
    }
    steps
}

/// Returns the lease durations of the clients that the steps of `phase` give other options.
pub(super) fn leases_to_renew(
    site: &Site,
    changes: &Changes,
    phase: Phase,
) -> SortedSet<SimDuration> {
    let mut leases = SortedSet::new();
    for (task, work) in group_by_task(site, changes, &|_| None) {
        let served = scopes_on(site, task.server);
        if task.action.phase() != phase || served.is_empty() {
            continue;
        }
        let renewing = if work.is_limited_to_scopes() { &work.scopes } else { &served };
        leases.extend(renewing.iter().map(|scope| scope.lease));
        leases.extend(site.dhcp_setting::<Vec<SimDuration>>(task.server, ServerKeys::OTHER_LEASES));
    }
    leases
}

/// Returns `true` if `change` is for a host that gets the setting from DHCP, so that the step on the
/// server makes the change. A host that keeps a retired server needs a manual setting.
pub(super) fn is_made_by_dhcp(site: &Site, changes: &Changes, change: &Change) -> bool {
    match change {
        Change::Host(id, HostChange::Wins(_)) => {
            site.hosts.get(id).is_some_and(|host| host.has_leased_wins)
                && !changes.contains(&Change::Host(id.clone(), HostChange::Exempt))
        }
        Change::Host(id, HostChange::HybridNode) => {
            site.hosts.get(id).is_some_and(|host| host.has_leased_node_type)
        }
        _ => false,
    }
}

fn scopes_on<'s>(site: &'s Site, server: &str) -> Vec<&'s Scope> {
    site.scopes.iter().filter(|scope| scope.server == server).collect()
}

fn group_by_task<'s>(
    site: &'s Site,
    changes: &'s Changes,
    guess_of: &dyn Fn(&Change) -> Option<String>,
) -> SortedMap<Task<'s>, Work<'s>> {
    let mut by_task: SortedMap<Task, Work> = SortedMap::new();
    for change in changes {
        match change {
            Change::Scope(subnet, option) => {
                for scope in site.scopes_for(subnet, option) {
                    if *option == ScopeChange::NetbiosOff && scope.software != DhcpSoftware::Windows
                    {
                        continue;
                    }
                    let action = Action::of(option);
                    let task = Task { server: &scope.server, action, guess: guess_of(change) };
                    let work = by_task.entry(task).or_default();
                    work.scopes.push(scope);
                    work.edits.extend(scope_edits(site, scope, option));
                }
            }
            Change::Statement { server, index, change: option } => {
                let statement = &site.statements_of(server)[*index];
                let place = Place::of_statement(statement);
                let (action, edit) = match option {
                    StatementChange::Wins(new) => {
                        (Action::for_wins(new), wins_edit(site, place, statement.wins(), new))
                    }
                    StatementChange::HybridNode => (Action::SetNodeType, Edit::hybrid_node(place)),
                };
                let task = Task { server, action, guess: guess_of(change) };
                by_task.entry(task).or_default().edits.push(edit);
            }
            _ => {}
        }
    }
    by_task
}

/// Returns the steps of `task`. `served` has all scopes of the server, and must not be empty.
fn task_steps(site: &Site, task: Task, mut work: Work, served: &[&Scope]) -> Vec<Step> {
    let Task { server, action, guess } = task;
    let mut steps = Vec::new();
    let changed = SortedSet::from_iter(work.scopes.iter().map(|scope| scope.number));
    let ends_wins = action == Action::RemoveWins
        && served.iter().all(|scope| scope.wins.is_empty() || changed.contains(&scope.number));
    // The widest level comes first, so that no client gets an overridden value in between.
    sort_by_key(&mut work.edits, |edit| edit.place.origin.level);
    let mut others = site.scopes.iter().filter(|other| other.server != server);
    let subnets = SortedSet::from_iter(served.iter().map(|scope| &scope.subnet));
    let missing: Vec<&str> = site.dhcp_setting(server, ServerKeys::MISSING_PARTNERS);
    let has_partner = !missing.is_empty() || others.any(|other| subnets.contains(&&other.subnet));
    let scripts = dhcp::scripts(served[0].software, &work.edits, ends_wins);
    for (number, script) in scripts.into_iter().enumerate() {
        let mut step = Step::new(action.phase(), work.title(action), vec![server.into()], script);
        if number == 0 {
            step.notes = work.notes(step.script.shell, site.statements_of(server));
            if has_partner && step.script.shell == Shell::Sh {
                step.notes.push(Note::Remark(PARTNER_NOTE.into()));
            }
        } else {
            step.title += " (the rest, by hand)";
        }
        steps.push(Step { guess: guess.clone(), ..step });
    }
    if !missing.is_empty() {
        let hosts = missing.iter().map(|name| format!("the failover partner {name}")).collect();
        let script =
            Script::single(Shell::Manual, ON_MISSING_PARTNER, "Restore the previous settings.");
        steps.push(Step { guess, ..Step::new(action.phase(), work.title(action), hosts, script) });
    }
    steps
}

impl Action {
    fn of(change: &ScopeChange) -> Action {
        match change {
            ScopeChange::DnsServers(_) => Action::SetDnsServers,
            ScopeChange::Domain(_) => Action::SetDomain,
            ScopeChange::HybridNode => Action::SetNodeType,
            ScopeChange::Wins { new, .. } => Action::for_wins(new),
            ScopeChange::NetbiosOff => Action::DisableNetbios,
        }
    }

    fn for_wins(new: &[Ipv4Addr]) -> Action {
        if new.is_empty() { Action::RemoveWins } else { Action::ChangeWins }
    }

    fn phase(self) -> Phase {
        match self {
            Action::SetDomain | Action::SetDnsServers => Phase::DnsOptions,
            Action::SetNodeType => Phase::NodeTypeOption,
            _ => Phase::NetbiosOptions,
        }
    }
}

impl Work<'_> {
    /// Returns `true` if only the clients of `scopes` are affected. The clients of a class or
    /// reservation may be in any scope.
    fn is_limited_to_scopes(&self) -> bool {
        let is_for_scopes =
            |edit: &Edit| matches!(edit.place.origin.level, OriginLevel::Scope | OriginLevel::Vpn);
        !self.scopes.is_empty() && self.edits.iter().all(is_for_scopes)
    }

    fn title(&self, action: Action) -> String {
        let start = match action {
            Action::SetDomain => "Set the DNS domain (option 15) in",
            Action::SetDnsServers => "Set the DNS servers (option 6) in",
            Action::SetNodeType => "Change the node type (option 46) from P to H in",
            Action::ChangeWins => "Change the WINS servers (option 44) in",
            Action::DisableNetbios => "Disable NetBIOS by Microsoft's vendor option in",
            Action::RemoveWins => "Remove the WINS servers (option 44) from",
        };
        let is_vpn = |edit: &Edit| edit.place.origin.level == OriginLevel::Vpn;
        let service = match (self.edits.iter().all(is_vpn), self.edits.iter().any(is_vpn)) {
            (true, _) => "the VPN settings",
            (_, true) => "DHCP and the VPN settings",
            _ => "DHCP",
        };
        match &self.scopes[..] {
            [] => format!("{start} {service}"),
            scopes => format!(
                "{start} {service} for {}",
                abbreviate_list(scopes.iter().map(|scope| &scope.subnet))
            ),
        }
    }

    fn notes(&self, shell: Shell, statements: &[Statement]) -> Vec<Note> {
        let mut notes = Vec::new();
        let known = self.edits.iter().filter(|edit| edit.place.is_known);
        let places = unique_in_order(known.clone().map(|edit| edit.place.to_string()));
        // All other scripts name the places themselves.
        if shell == Shell::Sh && !places.is_empty() {
            notes.push(format!("The command changes {}.", places.join("; ")));
        }
        if self.edits.iter().any(|edit| !edit.place.is_known && edit.option == DhcpOption::Wins) {
            notes.push(UNKNOWN_ORIGIN_NOTE.into());
        }
        if self.edits.iter().any(|edit| edit.option == DhcpOption::NodeType) {
            notes.push(P_NODE_NOTE.into());
        }
        for edit in known.filter(|edit| matches!(edit.option, DhcpOption::Dns | DhcpOption::Domain))
        {
            let here = statements.iter().filter(|other| other.origin == edit.place.origin);
            let subnets = Vec::from_iter(here.flat_map(|other| &other.defines));
            if subnets.len() > 1 {
                notes.push(format!(
                    "These subnets share {}, so all of them get the option: {}.",
                    edit.place,
                    abbreviate_list(subnets)
                ));
            } else if edit.place.is_inherited_by_other_vpns() {
                notes.push(format!(
                    "VPNs without a value of their own inherit from {}.",
                    edit.place
                ));
            }
        }
        unique_in_order(notes.into_iter()).into_iter().map(Note::Remark).collect()
    }
}

/// Returns the edits that `change` needs besides those of the [`Change::Statement`]s.
fn scope_edits(site: &Site, scope: &Scope, change: &ScopeChange) -> Vec<Edit> {
    let statements = site.statements_of(&scope.server);
    let definition = statements.iter().find(|statement| statement.defines.contains(&scope.subnet));
    let unknown = Place::of_scope(scope);
    let (option, new) = match change {
        ScopeChange::DnsServers(new) => (DhcpOption::Dns, values_of(site, new)),
        ScopeChange::Domain(new) => (DhcpOption::Domain, vec![Value::exact(new)]),
        ScopeChange::NetbiosOff => return vec![Edit::netbios_off(unknown)],
        ScopeChange::Wins { new, .. } => {
            // A capture or the user may have added a server that no statement names.
            let is_stated = |server: &Ipv4Addr| {
                let mut stated = statements.iter().flat_map(Statement::wins);
                stated.any(|&address| site.primary_address(address) == *server)
            };
            if definition.is_some() && scope.wins.iter().all(is_stated) {
                return Vec::new();
            }
            return vec![wins_edit(site, unknown, &scope.wins, new)];
        }
        ScopeChange::HybridNode => {
            let is_stated = statements.iter().any(Statement::is_p_node);
            if definition.is_some() && is_stated {
                return Vec::new();
            }
            return vec![Edit::hybrid_node(unknown)];
        }
    };
    let value_in = |options: &OptionFacts| match option {
        DhcpOption::Dns => options.dns.as_ref().map(|servers| values_of(site, servers)),
        _ => options.domain.as_ref().map(|domain| vec![Value::exact(domain)]),
    };
    let Some(definition) = definition else {
        let dns = (!scope.dns.is_empty()).then(|| scope.dns.clone());
        let domain = scope.domain.as_ref().map(ToString::to_string);
        let old = value_in(&OptionFacts { dns, domain, ..OptionFacts::default() });
        return vec![Edit { place: unknown, option, old, new: Some(new) }];
    };
    let mut here = statements.iter().filter(|other| other.origin == definition.origin);
    let statement = here.rfind(|other| value_in(&other.options).is_some()).unwrap_or(definition);
    let old = value_in(&statement.options);
    let syntax = if old.is_some() { statement.syntax } else { OptionSyntax::Keyword };
    let place = Place { syntax, ..Place::of_statement(statement) };
    vec![Edit { place, option, old, new: Some(new) }]
}

fn wins_edit(site: &Site, place: Place, old: &[Ipv4Addr], new: &[Ipv4Addr]) -> Edit {
    let [old, new] =
        [old, new].map(|servers| (!servers.is_empty()).then(|| values_of(site, servers)));
    Edit { place, option: DhcpOption::Wins, old, new }
}

fn values_of(site: &Site, servers: &[Ipv4Addr]) -> Vec<Value> {
    let value = |address: &Ipv4Addr| match site.host_at(*address) {
        _ if !is_placeholder_address(address) && !address.is_unspecified() => Value::exact(address),
        Some(host) => Value::Described(format!("the address of {}", site.plan.name_of(host))),
        None => Value::Described("a server whose address was not imported".into()),
    };
    servers.iter().map(value).collect()
}
