//! Lowers hosts: expands templates, assigns addresses, and collects the settings that the hosts of
//! an entry share into groups.
//!
//! An entry of the `host` table either defines hosts (a *template*, possibly of one host), or
//! overrides some *members* of another entry, which is its parent. Overrides can nest. A host takes
//! its keys from the innermost entry that names it.
//!
//! `hosts` creates the hosts in file order, and `assign_addresses` runs afterwards. A change must
//! keep the following true:
//!
//! - The hosts of a group are consecutive, so an override in the middle of a template splits the
//!   template into several groups. `group_entries` has one item for each group.
//! - A host starts on its template's subnet, with `Ipv4Addr::UNSPECIFIED` for "no address yet".
//! - At each level of nesting, written addresses are taken before automatic ones, which could
//!   otherwise occupy them.
//! - Overrides are applied last, outermost first, so that they renumber no other host.

use super::hardware::{
    DEFAULT_CPU, DEFAULT_DISK, clock_plan, cpu_config, disk_params, given_times,
};
use super::interfaces::{Addressing, extra_adapters};
use super::name_map::NameMap;
use super::{AddressOwner, PlanBuilder};
use crate::plugin::list::Plugins;
use crate::world::types::{GroupRef, Span};
use crate::world::world_plan::{Boot, GroupPlan, HostPlan, HostProfile};
use std::iter::successors;
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::figures::pluralize;
use winstorm_base::{SortedMap, TimerPhase, sort_by_key};
use winstorm_language::diagnose::{Basis, Diagnostic};
use winstorm_language::document::{Entry, Item, Table, Toml};
use winstorm_language::expand::{ExpandedName, expand, label};
use winstorm_language::tables::{HostKeys, PROFILES, plugin_keys};
use winstorm_language::{Keys, values};
use winstorm_sim::HostId;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{NameError, NetbiosName, Suffix};

/// The number of errors after which the remaining hosts of a template are skipped.
const TEMPLATE_ERRORS_MAX: usize = 1000;

/// The overrides of one host entry, by the name of the host.
type Overrides = NameMap<OverridingEntries>;

/// The indices of the entries that override one host of a template.
#[derive(Copy, Clone)]
struct OverridingEntries {
    first: usize,
    /// A second such entry, which is an error.
    second: Option<usize>,
}

/// An entry that overrides members of a template.
struct MemberEntry {
    /// The index of the entry in the `host` table.
    index: usize,
    /// The index of the entry that is overridden.
    parent: usize,
    hosts: Vec<HostId>,
}

/// An entry that defines hosts.
struct TemplateEntry<'a> {
    table: &'a Table,
    /// All hosts of the entry, including those that other entries override.
    hosts: Vec<HostId>,
}

/// An override whose hosts have released the addresses that it replaces.
struct Readdressing<'a> {
    /// The keys that the override itself sets.
    written: &'a Table,
    /// The override with the keys that it inherits.
    merged: &'a Entry,
    hosts: &'a [HostId],
    /// The subnets of the additional adapters that do not change.
    kept: Vec<&'a str>,
}

impl PlanBuilder<'_> {
    /// Adds the hosts of all entries to the plan, still without addresses.
    pub(super) fn hosts(&mut self) {
        let overrides = self.overrides();
        for (index, entry) in self.scenario.host.entries.iter().enumerate() {
            if self.host_entries[index].parent.is_none() {
                self.add_template(index, entry, &overrides);
            }
        }
    }

    /// Adds the hosts and groups of the template `entry`, which is at `index` in the `host` table.
    fn add_template(
        &mut self,
        index: usize,
        entry: &Entry,
        overrides: &SortedMap<usize, Overrides>,
    ) {
        if entry.key.contains('*') {
            let hint = "write a template such as \"client-{1..20}\"";
            self.out.refuse_literal(entry.key_span, "a host name cannot contain `*`", hint);
            return;
        }

        let mut keys = HostKeys::read(entry.node.keys());
        let wanted = keys.count.value.unwrap_or(usize::MAX);
        let Some(mut names) = self.template(&entry.key, wanted, entry.key_span) else {
            return;
        };
        if entry.node.table().is_none() {
            return;
        }
        if keys.count.value.is_some_and(|count| count > names.len()) {
            self.out.add(count_too_high(&entry.key, names.len(), keys.count.span()));
        }

        // A missing or unknown subnet has been reported. Fall back to any subnet, so that the
        // host's name still resolves.
        let subnet = match self.primary_subnet(&keys) {
            Some(subnet) => subnet,
            None if self.plan.subnets.is_empty() => return,
            None => SubnetId(0),
        };
        self.drop_overlapping_names(entry, &mut names);

        let first_group = self.plan.groups.len();
        let first_host = self.plan.hosts.len();
        let errors_before = self.out.len();
        let count = names.len();
        self.plan.hosts.reserve(count);
        let mut current_entry = index;
        for expanded in names {
            if self.out.len() >= errors_before + TEMPLATE_ERRORS_MAX {
                break;
            }
            let innermost = self.innermost_entry(overrides, index, &expanded.name);
            let merged = self.host_entry(innermost).expect("the index is that of an entry");
            // A template can have a million hosts, so their keys are not read for each one.
            if innermost != current_entry {
                keys = HostKeys::read(merged.node.keys());
                current_entry = innermost;
            }
            let joins_last_group = self.group_entries.last() == Some(&innermost)
                && self.plan.groups.last().is_some_and(|group| !group.is_individual);
            if !joins_last_group {
                self.plan.groups.push(group(self.plugins, entry, merged.node.keys(), &keys));
                self.group_entries.push(innermost);
            }
            self.add_host(merged, &keys, expanded, count, subnet);
        }
        self.name_groups(first_group, first_host);
    }

    /// Names the groups of the latest entry after their hosts. An undivided template of several
    /// hosts keeps its name. The entry's groups and hosts start at the given indices.
    fn name_groups(&mut self, first_group: usize, first_host: usize) {
        let is_split = self.plan.groups.len() > first_group + 1;
        let world = &mut *self.plan.world;
        for hosts in world.hosts[first_host..].chunk_by(|a, b| a.group == b.group) {
            let name = &mut world.groups[hosts[0].group.index()].name;
            match hosts {
                [only] => name.clone_from(&only.name),
                [first, .., last] if is_split => *name = format!("{}..{}", first.name, last.name),
                _ => {}
            }
        }
    }

    /// Returns the overrides of each entry that has any, by the index of that entry.
    fn overrides(&self) -> SortedMap<usize, Overrides> {
        let mut by_parent = SortedMap::<_, Overrides>::new();
        for (index, entry) in self.scenario.host.entries.iter().enumerate() {
            let Some(parent) = self.host_entries[index].parent else { continue };
            let overrides = by_parent.entry(parent).or_default();
            for expanded in expand(&entry.key).unwrap_or_default() {
                let entries = overrides
                    .or_insert(&expanded.name, OverridingEntries { first: index, second: None });
                if entries.first != index && entries.second.is_none() {
                    entries.second = Some(index);
                }
            }
        }
        by_parent
    }

    /// Reports a template that shares only some of its `names` with an earlier template, and
    /// removes the shared names.
    fn drop_overlapping_names(&mut self, entry: &Entry, names: &mut Vec<ExpandedName>) {
        let existing_host =
            |expanded: &ExpandedName| self.hosts_by_name.get(&expanded.name).copied();
        let Some(host) = names.iter().find_map(existing_host) else { return };
        let other = &self.plan.group_of(host).template;
        if other.contains('{') && names.iter().any(|expanded| existing_host(expanded).is_none()) {
            let message = format!("`{}` overlaps partly with `{other}`", entry.key);
            let hint = "to override members of a template, name only hosts of that template";
            self.out.refuse_literal(entry.key_span, message, hint);
            names.retain(|expanded| existing_host(expanded).is_none());
        }
    }

    /// Returns the index of the most specific entry for the host `name` of the entry `index`.
    /// `overrides` lists the entries that override each entry.
    fn innermost_entry(
        &mut self,
        overrides: &SortedMap<usize, Overrides>,
        index: usize,
        name: &str,
    ) -> usize {
        let entries = &self.scenario.host.entries;
        let overriding = overrides.get(&index).and_then(|by_host| by_host.get(name));
        let Some(&OverridingEntries { first, second }) = overriding else {
            return index;
        };
        if let Some(second) = second {
            let Entry { key, key_span, .. } = &entries[second];
            let message = format!("`{key}` overlaps with `{}`", entries[first].key);
            let hint = "overrides of a template must be disjoint, or one must contain the other";
            self.out.refuse_literal(*key_span, message, hint);
        }
        self.innermost_entry(overrides, first, name)
    }

    /// Resolves the first subnet in a host's `on`.
    fn primary_subnet(&mut self, keys: &HostKeys<'_>) -> Option<SubnetId> {
        let node = keys.on.item()?;
        if node.items().is_empty() {
            self.out.refuse_literal(node.span, "`on` is empty", "name at least one subnet");
        }
        self.subnet(node.items().first()?)
    }

    /// Reports that the value at `span` does not give a valid computer name.
    pub fn refuse_computer_name(&mut self, span: Span, error: &NameError) {
        self.out.add(invalid_computer_name(span, error));
    }

    /// Reports an `error` in the string `node` of a host, for which `{n}` stands for `number`.
    pub fn report_numbered(&mut self, error: Diagnostic, node: &Item, number: &str) {
        let is_numbered = node.text().is_some_and(|text| text.contains("{n}"));
        self.out.add(if is_numbered { error.for_member(number) } else { error });
    }

    /// Adds one host to the latest group. `count` is the number of hosts in the host's template.
    fn add_host(
        &mut self,
        entry: &Entry,
        keys: &HostKeys<'_>,
        expanded: ExpandedName,
        count: usize,
        subnet: SubnetId,
    ) {
        let table = entry.node.keys();
        let group = GroupRef(self.plan.groups.len() as u32 - 1);
        if !self.check_name_is_free(&expanded.name, entry.key_span) {
            return;
        }

        let written = keys.computer.value.map(|text| text.replace("{n}", &expanded.number));
        let written = written.as_ref().unwrap_or(&expanded.name);
        let page = self.plan.code_page;
        let name = NetbiosName::new_in(written, Suffix::SERVER, page);
        let computer = name.as_ref().map_or_else(|_| written.clone(), |name| name.text_in(page));
        let span = keys.computer.span_or(entry.key_span);
        let host = HostId(self.plan.hosts.len() as u32);
        let first_user = *self.hosts_by_computer.or_insert(&computer, host);
        if let Err(error) = name {
            let error = invalid_computer_name(span, &error);
            self.report_numbered(
                error,
                keys.computer.item().unwrap_or(&entry.node),
                &expanded.number,
            );
        } else if first_user != host {
            let other = self.plan.name_of(first_user);
            let message = format!("the computer name {computer} is already used by host `{other}`");
            let cure = if count > 1 { "include {n} in the name" } else { "choose another name" };
            let hint = format!("{cure}, unless you want a name conflict");
            self.out.warn(Diagnostic::new(span, message).hint(hint));
        }

        let boot = self.boot_time(keys);
        self.hosts_by_name.or_insert(&expanded.name, host);
        let plan = HostPlan::new(expanded.name, group, subnet, Ipv4Addr::UNSPECIFIED);
        self.plan.hosts.push(HostPlan { computer, boot, ..plan });
        self.join_failure_domains(host, keys);
        for setup in self.plugins.setups() {
            setup.read_host(self, host, table, &expanded.number);
        }
    }

    /// Reads a host's `boot`, and checks that the time is within the run.
    fn boot_time(&mut self, keys: &HostKeys<'_>) -> Boot {
        let Some(node) = keys.boot.item() else { return Boot::Unspecified };
        if node.text() == Some("off") {
            return Boot::Off;
        }
        let (low, high) =
            keys.boot.value.clone().map(RangeInclusive::into_inner).unwrap_or_default();
        self.check_within_run(high, node.span);
        Boot::Between { low, high }
    }

    /// Assigns the IP addresses of hosts and routers. Addresses written in the scenario are
    /// assigned first. Routers then get free addresses, followed by the remaining hosts in file
    /// order. Entries that override members of a template come last, so that they change the
    /// address of no other host.
    pub(super) fn assign_addresses(&mut self) {
        // The hosts of each entry, including those that other entries override.
        let mut covered = vec![Vec::new(); self.host_entries.len()];
        let parent_of = |&entry: &usize| self.host_entries[entry].parent;
        for (host, plan) in self.plan.host_refs().zip(&self.plan.hosts) {
            let innermost = self.group_entries[plan.group.index()];
            for entry in successors(Some(innermost), parent_of) {
                covered[entry].push(host);
            }
        }

        let mut templates = Vec::new();
        let mut members_by_depth = SortedMap::<_, Vec<_>>::new();
        for (index, (entry, hosts)) in self.host_entries.iter().zip(covered).enumerate() {
            let depth = successors(entry.parent, parent_of).count();
            match entry.parent {
                None => templates.push(TemplateEntry { table: entry.own, hosts }),
                Some(parent) => {
                    let member = MemberEntry { index, parent, hosts };
                    members_by_depth.entry(depth).or_default().push(member);
                }
            }
        }

        for TemplateEntry { table, hosts } in &templates {
            self.assign_written_addresses(table, hosts);
        }
        for TemplateEntry { table, hosts } in &templates {
            self.interfaces(table, hosts, Addressing::Written, &[]);
        }
        self.index_address_pools();
        self.assign_router_addresses();
        self.assign_remaining_addresses(&templates);
        for TemplateEntry { table, hosts } in &templates {
            self.interfaces(table, hosts, Addressing::Automatic, &[]);
        }
        for level in members_by_depth.values() {
            self.readdress_members(level);
        }

        self.hosts_by_subnet = vec![Vec::new(); self.plan.subnets.len()];
        for (host, plan) in self.plan.host_refs().zip(&self.plan.hosts) {
            self.hosts_by_subnet[plan.subnet.index()].push(host);
        }
    }

    /// Gives `hosts` the addresses in the `address` key of `table`, until one is refused.
    fn assign_written_addresses(&mut self, table: &Table, hosts: &[HostId]) {
        let keys = HostKeys::read(table);
        let Some(node) = keys.address else { return };
        let addresses = self.addresses_for_hosts(node, hosts.len(), keys.count.is_present());
        for (host, address) in hosts.iter().map(|host| host.index()).zip(addresses) {
            let (subnet, owner) = self.owner_of(host);
            // If `on` names the host's subnet, no other key of the host can have caused an error.
            let on = keys.on.value.first().and_then(Item::text);
            let is_certain = on.is_some_and(|name| self.subnet_named(name) == Some(subnet));
            let basis = if is_certain { Basis::Nearby } else { Basis::Around };
            if !self.take_address_based_on(subnet, address, owner, node.span, basis) {
                break;
            }
            self.plan.hosts[host].address = address;
        }
    }

    /// Reports an override that sets `count`, or that applies to no host.
    fn check_member(&mut self, member: &MemberEntry) {
        let Entry { key, key_span, node } = &self.scenario.host.entries[member.index];
        if let Some(span) = node.keys().key_span(HostKeys::COUNT) {
            let message = "`count` cannot be overridden for members of a template";
            self.out.refuse_literal(span, message, "set it in the template's own table");
        }
        if member.hosts.is_empty() {
            let warning = Diagnostic::new(*key_span, format!("`{key}` has no effect"));
            self.out.warn(warning.hint("the template's `count` excludes these hosts"));
        }
    }

    /// Applies the subnets and addresses of overrides that are nested equally deeply. Until now,
    /// their hosts have followed the parent entry.
    ///
    /// All replaced addresses are released first, so that members can swap their addresses.
    fn readdress_members(&mut self, members: &[MemberEntry]) {
        let mut changes = Vec::new();
        for member in members {
            self.check_member(member);
            let hosts = &member.hosts;
            let written = self.host_entries[member.index].own;
            let merged = self.host_entry(member.index).expect("the member is an entry");
            let parent = self.host_entry(member.parent).expect("the parent is an entry");
            let kept = unchanged_adapters(written, merged, parent);
            self.release_addresses(written, merged, hosts, &kept);
            if !hosts.is_empty() {
                changes.push(Readdressing { written, merged, hosts, kept });
            }
        }
        for Readdressing { written, merged, hosts, kept } in &changes {
            self.assign_written_addresses(written, hosts);
            self.interfaces(merged.node.keys(), hosts, Addressing::Written, kept);
        }
        for Readdressing { written, merged, hosts, kept } in &changes {
            let is_automatic =
                written.get(HostKeys::ADDRESS).is_none() && !self.is_leased(merged.node.keys());
            let obtains_address = self.obtains_address(merged.node.keys());
            for host in hosts.iter().map(|host| host.index()) {
                self.plan.hosts[host].obtains_address = obtains_address;
                let (subnet, owner) = self.owner_of(host);
                if is_automatic
                    && self.plan.hosts[host].address.is_unspecified()
                    && let Some(free) = self.require_free_address(subnet, owner, merged.key_span)
                {
                    self.plan.hosts[host].address = free;
                }
            }
            self.interfaces(merged.node.keys(), hosts, Addressing::Automatic, kept);
        }
    }

    /// Moves `hosts` to the subnet of the override `written`, and releases the addresses that the
    /// override replaces. `kept` names the subnets of the additional adapters that do not change.
    fn release_addresses(
        &mut self,
        written: &Table,
        merged: &Entry,
        hosts: &[HostId],
        kept: &[&str],
    ) {
        let written = HostKeys::read(written);
        let subnet = self.primary_subnet(&written);
        let kept = Vec::from_iter(kept.iter().filter_map(|name| self.subnet_named(name)));
        let is_replaced = written.address.is_some() || self.is_leased(merged.node.keys());
        for host in hosts {
            let plan = &mut self.plan.hosts[host.index()];
            let removed = plan.interfaces.extract_if(.., |adapter| !kept.contains(&adapter.subnet));
            let mut released = Vec::from_iter(removed.map(|adapter| adapter.address));
            let moves_to = subnet.filter(|subnet| *subnet != plan.subnet);
            if moves_to.is_some() || is_replaced {
                released.push(std::mem::replace(&mut plan.address, Ipv4Addr::UNSPECIFIED));
            }
            plan.subnet = moves_to.unwrap_or(plan.subnet);
            if plan.interfaces.iter().any(|adapter| adapter.subnet == plan.subnet) {
                let message = format!("host `{}` is already attached to this subnet", plan.name);
                let span = written.on.span_or(merged.key_span);
                self.out.refuse(span, message, "override `also_on` as well");
            }
            for address in released {
                self.addresses.remove(&address);
                // A released address may be written elsewhere, but is not assigned automatically.
                self.reserved.insert(address);
            }
        }
    }

    /// Returns `true` if the hosts of an entry have no address until they obtain one at run time.
    fn is_leased(&self, host: &Table) -> bool {
        self.obtains_address(host) && host.get(HostKeys::ADDRESS).is_none()
    }

    fn obtains_address(&self, host: &Table) -> bool {
        self.plugins.describe_entry(host).obtains_address
    }

    /// Reads the addresses for a group of hosts. `hosts` is the number of hosts.
    ///
    /// If `node` is a single address, the hosts get consecutive addresses starting there. If `node`
    /// is a list of addresses and ranges, the list must provide exactly one address per host. A
    /// longer list is allowed if `may_be_more` is `true`.
    pub fn addresses_for_hosts(
        &mut self,
        node: &Item,
        hosts: usize,
        may_be_more: bool,
    ) -> Vec<Ipv4Addr> {
        if !matches!(node.value, Toml::List(_)) {
            let Some(first) = node.parse(values::address) else { return Vec::new() };
            return (first..=Ipv4Addr::BROADCAST).take(hosts).collect();
        }
        let mut addresses = Vec::new();
        let mut listed = 0;
        for item in node.items() {
            let Some(text) = item.text() else { return Vec::new() };
            let Some((first, last)) =
                values::address_range(text).filter(|(first, last)| first <= last)
            else {
                let message = format!("`{text}` is not an address or a range of addresses");
                self.out.refuse_literal(
                    item.span,
                    message,
                    "write 10.1.0.7 or 10.1.0.20..10.1.0.29",
                );
                return Vec::new();
            };
            listed += u64::from(last.to_bits() - first.to_bits()) + 1;
            addresses.extend((first..=last).take(hosts - addresses.len()));
        }
        let has_too_few = listed < hosts as u64;
        let has_too_many = listed > hosts as u64 && !may_be_more;
        if has_too_few || has_too_many {
            let message = format!(
                "found {} for {}",
                pluralize(listed, "address"),
                pluralize(hosts as u64, "host")
            );
            self.out.refuse(node.span, message, "list one address per host");
        }
        addresses
    }

    /// Returns the subnet of `host`, and the host as the owner of an address.
    fn owner_of(&self, host: usize) -> (SubnetId, AddressOwner) {
        (self.plan.hosts[host].subnet, AddressOwner::Host(HostId(host as u32)))
    }

    /// Collects the address ranges that servers lease, which automatic assignment then avoids.
    fn index_address_pools(&mut self) {
        let pools = |host| self.plugins.describe_entry(host).address_pools;
        self.address_pools = self.host_entries.iter().flat_map(|entry| pools(entry.own)).collect();
        sort_by_key(&mut self.address_pools, |&(first, _)| first);
        // With a running maximum, one binary search finds an address even if ranges overlap.
        let mut highest = Ipv4Addr::UNSPECIFIED;
        for (_, last) in &mut self.address_pools {
            highest = highest.max(*last);
            *last = highest;
        }
    }

    /// Assigns free addresses to the hosts that need one. A full subnet is reported once.
    fn assign_remaining_addresses(&mut self, templates: &[TemplateEntry<'_>]) {
        for TemplateEntry { table, hosts } in templates {
            let obtains_address = self.obtains_address(table);
            for host in hosts {
                self.plan.hosts[host.index()].obtains_address = obtains_address;
            }
        }
        // Skip hosts with an explicit address (any failure has been reported) and hosts that obtain
        // one at run time.
        let is_automatic =
            |host: &Table| host.get(HostKeys::ADDRESS).is_none() && !self.obtains_address(host);
        let entries = Vec::from_iter(templates.iter().filter(|entry| is_automatic(entry.table)));
        let mut full: Vec<bool> = vec![false; self.plan.subnets.len()];
        for &host in entries.into_iter().flat_map(|entry| &entry.hosts) {
            let (subnet, owner) = self.owner_of(host.index());
            let prefix = self.plan.subnets[subnet.index()].prefix;
            // An unspecified network is the placeholder for an invalid one.
            if full[subnet.index()] || prefix.network().is_unspecified() {
                continue;
            }
            if let Some(address) = self.free_address(subnet, owner) {
                self.plan.hosts[host.index()].address = address;
                continue;
            }
            full[subnet.index()] = true;
            let name = &self.plan.subnets[subnet.index()].name;
            let message = format!("subnet `{name}` ({prefix}) is full");
            let room = !prefix.netmask().to_bits() - 1;
            let name = self.plan.name_of(host);
            let hint = format!("the subnet has {room} addresses, and none is left for `{name}`");
            self.out.refuse(self.span_of(host), message, hint);
        }
    }
}

fn invalid_computer_name(span: Span, error: &NameError) -> Diagnostic {
    let other = if matches!(error, NameError::TooLong(..)) { "a shorter" } else { "another" };
    Diagnostic::new(span, error.to_string()).hint(format!("set `computer` to {other} name"))
}

/// Returns the error for a `count` at `span` that exceeds the number of `hosts` in `template`.
pub(crate) fn count_too_high(template: &str, hosts: usize, span: Span) -> Diagnostic {
    let message = format!("`{template}` defines only {}", pluralize(hosts as u64, "host"));
    let hint = "lower `count`, or extend the template";
    Diagnostic::new(span, message).hint(hint).based_on(Basis::Literal)
}

/// Returns the subnets of the additional adapters that an override inherits unchanged from
/// `parent`. `written` holds the override's own keys, and `merged` also the inherited ones.
fn unchanged_adapters<'a>(written: &Table, merged: &'a Entry, parent: &Entry) -> Vec<&'a str> {
    let inherited = extra_adapters(&HostKeys::read(parent.node.keys()));
    let mut subnets = Vec::new();
    for adapter in extra_adapters(&HostKeys::read(merged.node.keys())) {
        let has_new_address = written.inner(HostKeys::ALSO_ON).get(adapter.subnet).is_some();
        if !has_new_address && inherited.iter().any(|old| old.subnet == adapter.subnet) {
            subnets.push(adapter.subnet);
        }
    }
    subnets
}

/// Reads the settings that all hosts of one `host` entry in the scenario share. The registry
/// contents and programs are left empty, to be filled in later. `keys` are those of `table`.
pub(super) fn group(
    plugins: &Plugins,
    entry: &Entry,
    table: &Table,
    keys: &HostKeys<'_>,
) -> GroupPlan {
    // An external program runs on Linux, so the limits of Windows do not apply to its keys.
    let runs_program = table.get(plugin_keys::PROGRAM).is_some();
    let version = if runs_program { "samba" } else { keys.profile.unwrap_or(PROFILES[0]) };
    GroupPlan {
        template: entry.key.clone(),
        name: entry.key.clone(),
        label: label(&entry.key),
        profile: profile(version),
        clock: keys.clock.as_ref().map(clock_plan).unwrap_or_default(),
        cpu: keys.cpu.value.as_ref().map_or(*DEFAULT_CPU, cpu_config),
        given_times: keys.cpu.value.as_ref().map(given_times).unwrap_or_default(),
        disk: keys.disk.value.as_ref().map_or(*DEFAULT_DISK, disk_params),
        boot_takes: keys.boot_takes,
        timer_phase: keys.timer_phase.value.map(|elapsed| TimerPhase { elapsed }),
        is_individual: plugins.describe_entry(table).is_individual,
        are_clients: false,
        use_servers: false,
        registry: Vec::new(),
        programs: Vec::new(),
        services: Vec::new(),
    }
}

impl HostProfile {
    /// Returns each value of a host's `profile` key, starting with the default, together with the
    /// result of `settings` for it. Profiles for which `settings` returns `None` are skipped.
    pub fn map_all<P>(settings: fn(&str, HostProfile) -> Option<P>) -> Vec<(&'static str, P)> {
        let names = PROFILES.iter();
        names.filter_map(|&name| Some((name, settings(name, profile(name))?))).collect()
    }
}

/// Returns the operating system version that `word` names.
fn profile(word: &str) -> HostProfile {
    if let Some(later) =
        crate::world::later_windows::LaterWindows::ALL.iter().find(|later| later.keyword == word)
    {
        return HostProfile::Later(later);
    }
    match values::version(word) {
        ("nt35", sp) => HostProfile::Nt35 { sp: sp.unwrap_or(0) },
        ("nt351", sp) => HostProfile::Nt351 { sp: sp.unwrap_or(5) },
        ("w2k", _) => HostProfile::W2k,
        ("w2k3", _) => HostProfile::W2k3,
        ("w95", _) => HostProfile::W95,
        ("wfw", _) => HostProfile::Wfw,
        ("w98", _) => HostProfile::W98,
        ("xp", _) => HostProfile::Xp,
        ("samba", _) => HostProfile::Samba,
        (_, sp) => HostProfile::Nt40 { sp: sp.unwrap_or(6) },
    }
}
