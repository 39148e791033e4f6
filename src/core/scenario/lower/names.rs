//! Resolves references to hosts (by name, pattern or selector) and to addresses.

use super::failure_domains::split_selector;
use super::network::NetworkPart;
use super::{AddressOwner, PlanBuilder};
use crate::plugin::setup::KeywordMatch;
use crate::world::target::{HostTarget, Selection};
use std::net::Ipv4Addr;
use winstorm_base::{sort_by_key, sorted_by_key};
use winstorm_language::diagnose::{Basis, Diagnostic, listed, nearest};
use winstorm_language::document::{Item, Span, text_node};
use winstorm_language::expand;
use winstorm_registry::services::netbt;
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{CodePage, NetbiosName, ScopeId, Suffix};

/// The maximum number of host names listed in a diagnostic.
const LISTED: usize = 24;

/// The maximum number of hosts that all selectors of a scenario may select together.
const SELECTED_MAX: usize = 50_000_000;

/// The number of patterns that are compared with every host. Sorting the hosts by name costs about
/// as much, and makes further patterns cheap.
const PATTERNS_SCANNED_MAX: usize = 16;

impl PlanBuilder<'_> {
    /// Reads a set of hosts with an optional random selection, such as `one of wins-*`.
    pub fn target(&mut self, node: &Item) -> Option<HostTarget> {
        let mut hosts = Vec::new();
        let mut selection = Selection::All;
        let mut failed = false;
        let items = node.items();
        for item in items {
            let Some(text) = item.text() else { continue };
            if let Some(target) = self.plugin_target(item, node) {
                return target.ok();
            }
            let (drawn, rest) = quantity(text);
            if drawn != Selection::All && items.len() > 1 {
                self.report_error(
                    item.span,
                    "a random selection cannot be combined with other items in an array",
                );
            }
            selection = drawn;
            match self.select(rest, item.span) {
                Some(found) => hosts.extend(found),
                None => failed = true,
            }
        }
        if hosts.is_empty() && !failed {
            self.report_error(node.span, "expected at least one host");
        }
        hosts.sort();
        hosts.dedup();
        (!hosts.is_empty()).then_some(HostTarget { hosts, selection })
    }

    /// Reads `item` as hosts that a plugin selects, such as `owner-of files`. `list` is the value of which
    /// `item` must be the only item.
    pub(crate) fn plugin_target(&mut self, item: &Item, list: &Item) -> KeywordMatch<HostTarget> {
        let text = item.text()?;
        let target = self.plugins.setups().find_map(|setup| setup.target(self, text, item.span))?;
        if list.items().len() > 1 {
            let message =
                "a role such as `owner-of` cannot be combined with other items in an array";
            self.report_error(item.span, message);
        }
        Some(target)
    }

    /// Reads a fixed set of hosts. A random or dynamic selection is an error.
    pub fn host_set(&mut self, node: &Item) -> Vec<HostId> {
        let Some(target) = self.target(node) else { return Vec::new() };
        let message = match target.selection {
            Selection::All => return target.hosts,
            Selection::One | Selection::Half | Selection::Count(_) => {
                "only faults can select hosts at random"
            }
            Selection::Dynamic(_) => {
                "a role cannot be used here, because roles are known only during the run"
            }
        };
        self.out.refuse(node.span, message, "name the hosts explicitly");
        target.hosts
    }

    /// Reads the hosts that a step acts on, given by name or by role. Reports an error for a random
    /// selection such as `one of`, which only faults may use.
    pub fn step_hosts(&mut self, node: &Item) -> Option<HostTarget> {
        let target = self.target(node)?;
        if matches!(target.selection, Selection::One | Selection::Half | Selection::Count(_)) {
            let message = "only faults can select hosts at random";
            self.out.refuse(
                node.span,
                message,
                "name the hosts explicitly, or by a role such as `owner-of`",
            );
        }
        Some(target)
    }

    /// Resolves the hosts of a workload. Returns `None` if there are none.
    pub fn clients(&mut self, node: &Item) -> Option<Vec<HostId>> {
        let hosts = self.host_set(node);
        for setup in self.plugins.setups() {
            setup.check_workload_hosts(self, &hosts, node.span);
        }
        (!hosts.is_empty()).then_some(hosts)
    }

    /// Returns the hosts that `text` selects, in plan order. Reports an error and returns `None` if
    /// there are none.
    pub fn select(&mut self, text: &str, span: Span) -> Option<Vec<HostId>> {
        let text = text.trim();
        if let Some(&host) = self.hosts_by_name.get(text) {
            return Some(vec![host]);
        }
        if self.selected > SELECTED_MAX {
            return None; // The selector that exceeded the limit has been reported.
        }
        let mut found: Vec<HostId> = if let Some(name) = text.strip_prefix("subnet ") {
            let subnet = self.subnet(&text_node(name.trim(), span))?;
            self.hosts_by_subnet.get(subnet.index()).cloned().unwrap_or_default()
        } else if let Some((kind, name)) = split_selector(text) {
            self.hosts_of_domain(kind, name, span)?
        } else if let Some(set) =
            self.plugins.setups().find_map(|setup| setup.select(self, text, span))
        {
            set.ok()?
        } else if text.contains('{') {
            let names = self.template(text, usize::MAX, span)?;
            self.count_selected(names.len(), span)?;
            return names.iter().map(|made| self.host(&text_node(&made.name, span))).collect();
        } else if text == "hosts" || text == "clients" {
            let is_meant = |host: &HostId| text == "hosts" || self.plan.group_of(*host).are_clients;
            self.plan.host_refs().filter(is_meant).collect()
        } else {
            self.hosts_matching(text)
        };
        // A router's services have a host only internally; scenarios cannot select it.
        found.retain(|host| !self.plan.hosts[host.index()].computer.is_empty());
        if found.is_empty() {
            self.unknown_host(text, span);
            return None;
        }
        self.count_selected(found.len(), span)?;
        Some(found)
    }

    /// Returns the hosts whose names match `pattern`, in plan order.
    fn hosts_matching(&mut self, pattern: &str) -> Vec<HostId> {
        let plan = &self.plan;
        let is_match = |host: &HostId| expand::matches(pattern, plan.name_of(*host));
        self.patterns_matched += 1;
        if self.patterns_matched <= PATTERNS_SCANNED_MAX {
            return Vec::from_iter(plan.host_refs().filter(is_match));
        }
        let sorted = &mut self.hosts_in_name_order;
        // Hosts are only ever added.
        if sorted.len() < plan.hosts.len() {
            *sorted = sorted_by_key(plan.host_refs(), |&host| plan.name_of(host));
        }
        let prefix = pattern.split_once('*').map_or(pattern, |(prefix, _)| prefix);
        let first = sorted.partition_point(|&host| plan.name_of(host) < prefix);
        let rest = sorted[first..].iter().copied();
        let candidates = rest.take_while(|&host| plan.name_of(host).starts_with(prefix));
        let mut found = Vec::from_iter(candidates.filter(is_match));
        found.sort();
        found
    }

    /// Adds `hosts` to the number of selected hosts, and reports an error if it exceeds the limit.
    fn count_selected(&mut self, hosts: usize, span: Span) -> Option<()> {
        self.selected += hosts;
        if self.selected > SELECTED_MAX {
            let message = format!(
                "the selectors of a scenario can select at most {SELECTED_MAX} hosts in total"
            );
            self.out.refuse_literal(span, message, "this selector exceeds the limit");
            return None;
        }
        Some(())
    }

    /// Expands a template to its first `wanted` names, or reports an error.
    pub(crate) fn template(
        &mut self,
        text: &str,
        wanted: usize,
        span: Span,
    ) -> Option<Vec<expand::ExpandedName>> {
        let message = || format!("invalid template `{text}`");
        expand::expand_first(text, wanted)
            .map_err(|error| self.out.refuse(span, message(), error.why))
            .ok()
    }

    /// Returns whether `text` refers to hosts: a host name, a pattern or a selector.
    pub fn means_hosts(&self, text: &str) -> bool {
        self.hosts_by_name.contains_key(text)
            || text.contains(['*', '{', ' '])
            || self.host_selectors().contains(&text)
    }

    fn host_selectors(&self) -> Vec<&'static str> {
        let mut sets = vec!["hosts", "clients", "subnet NAME"];
        sets.extend(self.plugins.setups().flat_map(|setup| setup.host_selectors(&self.plan)));
        sort_by_key(&mut sets, |set| set.ends_with("NAME"));
        sets
    }

    fn unknown_host(&mut self, text: &str, span: Span) {
        let is_pattern = text.contains('*');
        let message = if is_pattern {
            format!("`{text}` matches no host")
        } else {
            format!("unknown host `{text}`")
        };
        let known = self.hosts_by_name.keys();
        let near = if is_pattern { None } else { nearest(text, known).map(str::to_string) };
        let mut entries: Vec<&str> = self.plan.groups.iter().map(|g| g.template.as_str()).collect();
        entries.dedup();
        let near = near.or_else(|| {
            let patterns: Vec<String> =
                self.plan.groups.iter().map(|g| format!("{}-*", g.label)).collect();
            nearest(text, patterns.iter().map(String::as_str)).map(str::to_string)
        });
        let mut diagnostic = Diagnostic::new(span, message).suggest(near.as_deref());
        let parts = Vec::from_iter(text.split(',').map(str::trim));
        if parts.len() > 1 && parts.iter().all(|part| self.hosts_by_name.contains_key(part)) {
            diagnostic = diagnostic.hint(format!("for several hosts, write an array: {parts:?}"));
        }
        if let Some(domain) = self.plan.failure_domains.iter().find(|domain| domain.name == text) {
            let (noun, key) = (domain.kind.noun(), domain.kind.key());
            diagnostic =
                diagnostic.hint(format!("for the hosts of that {noun}, write \"{key} {text}\""));
        }
        let hosts = format!("hosts: {}", listed(near.as_deref(), entries.into_iter(), LISTED));
        let sets =
            format!("sets of hosts: {}, or a pattern with *", self.host_selectors().join(", "));
        self.out.add(diagnostic.note(hosts).note(sets));
    }

    /// Resolves the name of a single host, or reports an error.
    pub fn host(&mut self, node: &Item) -> Option<HostId> {
        let text = node.text()?;
        let found = self.hosts_by_name.get(text).copied();
        let is_set = || {
            self.host_selectors().contains(&text)
                || self.hosts_by_name.keys().any(|name| expand::matches(text, name))
        };
        if found.is_none() && is_set() {
            let message = format!("`{text}` is a set of hosts");
            self.out.refuse(node.span, message, "name exactly one host");
        } else if found.is_none() {
            self.unknown_host(text, node.span);
        }
        found
    }

    /// Reads an address, written literally or as the name of a host or virtual server. Also returns
    /// the host that has it, if any.
    pub fn address_of(&mut self, node: &Item) -> Option<(Ipv4Addr, Option<HostId>)> {
        let text = node.text()?;
        let server =
            self.plan.clustered_name_server(text).map(|server| (server.address, server.host));
        if let Ok(address) = text.parse::<Ipv4Addr>() {
            let host = self.host_with(address);
            return Some((address, host.or(server.map(|(_, server)| server))));
        }
        if let Some((address, server)) = server
            && !self.hosts_by_name.contains_key(text)
        {
            return Some((address, Some(server)));
        }
        let host = self.host(node)?;
        let address = self.plan.hosts[host.index()].address;
        if address.is_unspecified() && !self.plan.subnets.is_empty() {
            let message = format!("`{text}` has no static address");
            let hint = "other hosts refer to it by address, so set its `address`";
            self.out.add(Diagnostic::new(node.span, message).hint(hint).based_on(Basis::Around));
        }
        Some((address, Some(host)))
    }

    /// Returns the first host that has `address` in the plan.
    fn host_with(&self, address: Ipv4Addr) -> Option<HostId> {
        match self.addresses.get(&address) {
            Some(AddressOwner::Host(host)) if !address.is_unspecified() => Some(*host),
            None if !address.is_unspecified() => None,
            // A router may have a host for its services, and hosts without an address have 0.0.0.0.
            _ => self.plan.host_refs().find(|h| self.plan.hosts[h.index()].has_address(address)),
        }
    }

    /// Reads a list of addresses. A pattern expands to the addresses of the matching hosts.
    pub fn addresses_of(&mut self, items: &[Item]) -> Vec<Ipv4Addr> {
        let mut addresses = Vec::new();
        for node in items {
            match node.text() {
                Some(text) if text.contains(['*', '{']) => {
                    let hosts = self.select(text, node.span).unwrap_or_default();
                    addresses.extend(hosts.iter().map(|h| self.plan.hosts[h.index()].address));
                }
                _ => addresses.extend(self.address_of(node).map(|(address, _)| address)),
            }
        }
        addresses
    }

    /// Parses a NetBIOS scope, converting it to uppercase if `uppercase` is `true`.
    pub fn netbios_scope(&mut self, node: &Item, uppercase: bool) -> Option<ScopeId> {
        let text = if uppercase { node.text()?.to_ascii_uppercase() } else { node.text()?.into() };
        netbt::parse_scope(&text).map_err(|why| self.report_error(node.span, why.to_string())).ok()
    }

    /// Returns the subnet called `name`, if any.
    pub fn subnet_named(&self, name: &str) -> Option<SubnetId> {
        self.network_part(NetworkPart::Subnet, name).map(SubnetId)
    }
}

/// Converts a computer or group name to its form on the wire: uppercase in the code page `page`.
pub fn netbios_uppercase(text: &str, page: CodePage) -> String {
    NetbiosName::new_in(text, Suffix::SERVER, page)
        .map_or_else(|_| text.to_string(), |name| name.text_in(page))
}

/// Splits the prefix `one of`, `half of`, `3 of` or `all` from `text`. The default is all.
pub(super) fn quantity(text: &str) -> (Selection, &str) {
    let text = text.trim();
    if let Some(rest) = text.strip_prefix("all ") {
        return (Selection::All, rest.trim().trim_start_matches("of "));
    }
    let Some((count, rest)) = text.split_once(" of ") else { return (Selection::All, text) };
    match count.trim() {
        "one" => (Selection::One, rest),
        "half" => (Selection::Half, rest),
        n => match n.parse::<u32>() {
            Ok(n) if n > 0 => (Selection::Count(n), rest),
            _ => (Selection::All, text),
        },
    }
}
