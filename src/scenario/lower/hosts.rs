//! Lowers hosts: expands templates, assigns addresses, and collects the settings that the hosts of
//! an entry share into groups.

use super::PlanBuilder;
use super::names::netbios_uppercase;
use crate::document::{Entry, Item, Table, Toml};
use crate::expand::{ExpandedName, label};
use crate::language::{CPU_PARAMETERS, DISK_PARAMETERS};
use crate::plugins::Plugins;
use crate::types::{GroupRef, HostRef, Span};
use crate::values;
use crate::world_plan::{Boot, ClockPlan, GroupPlan, HostPlan, HostProfile};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_base::figures::pluralize;
use winstorm_sim::disk::DiskParams;
use winstorm_sim::net::SubnetId;
use winstorm_wire::{NameError, NetbiosName, Suffix};

impl PlanBuilder<'_> {
    pub(super) fn hosts(&mut self) {
        for (index, entry) in self.named("host").iter().enumerate() {
            let Some(mut names) = self.template(&entry.key, entry.key_span) else { continue };
            let Some(table) = entry.node.table() else { continue };
            if let (Some(count), Some(node)) = (table.count("count"), table.get("count")) {
                if count > names.len() as u64 {
                    let message = format!("`{}` stands for {} hosts only", entry.key, names.len());
                    self.report_error(node.span, message);
                }
                names.truncate(usize::try_from(count).unwrap_or(usize::MAX).max(1));
            }
            let subnet = table.get("on").and_then(|node| self.subnet(node));
            // A missing or unknown subnet has been reported. Fall back to any subnet, so that the
            // host's name still resolves.
            let subnet = subnet.or((!self.plan.subnets.is_empty()).then_some(SubnetId(0)));
            let Some(subnet) = subnet else { continue };
            let group = group(self.plugins, entry, table);
            for (n, made) in names.iter().enumerate() {
                if n == 0 || group.is_individual {
                    self.plan.groups.push(group.clone());
                    self.group_entries.push(index);
                }
                self.add_host(entry, made, names.len(), subnet);
            }
        }
    }

    /// Reports that the value at `span` does not give a valid computer name.
    pub fn refuse_computer_name(&mut self, span: Span, error: &NameError) {
        let other = if matches!(error, NameError::TooLong(..)) { "a shorter" } else { "another" };
        self.out.refuse(span, error.to_string(), format!("set `computer` to {other} one"));
    }

    fn add_host(&mut self, entry: &Entry, made: &ExpandedName, count: usize, subnet: SubnetId) {
        let (table, group) = (entry.node.keys(), GroupRef(self.plan.groups.len() as u32 - 1));
        if !self.claim(&made.name, "host", entry.key_span) {
            return;
        }
        let fill = |text: &str| text.replace("{n}", &made.number);
        let computer = table.text("computer").map_or(made.name.clone(), fill);
        let computer = netbios_uppercase(&computer, self.plan.code_page);
        let span = table.span_or("computer", entry.key_span);
        let host = HostRef(self.plan.hosts.len() as u32);
        if let Err(error) = NetbiosName::new_in(&computer, Suffix::SERVER, self.plan.code_page) {
            self.refuse_computer_name(span, &error);
        } else if let Some(other) = self.hosts_by_computer.get(&computer) {
            let other = self.plan.name_of(*other);
            let message = format!("computer name {computer} is already that of host `{other}`");
            let hint = if count > 1 { "use {n} in it" } else { "choose another" };
            self.out.refuse(span, message, hint);
        }
        let boot = match table.get("boot") {
            Some(node) if node.text() == Some("off") => Boot::Off,
            Some(node) => {
                let (low, high) = node.parse(values::time_range).unwrap_or_default();
                self.check_within_run(high, node.span);
                Boot::Between { low, high }
            }
            None => Boot::Between { low: SimTime::ZERO, high: SimTime::ZERO },
        };
        self.hosts_by_name.insert(made.name.clone(), host);
        self.hosts_by_computer.entry(computer.clone()).or_insert(host);
        let plan = HostPlan::new(made.name.clone(), group, subnet, Ipv4Addr::UNSPECIFIED);
        self.plan.hosts.push(HostPlan { computer, boot, ..plan });
        self.plugins.setups().for_each(|setup| setup.read_host(self, host, table, &made.number));
    }

    /// Assigns the IP addresses of hosts and routers. Addresses written in the scenario are
    /// assigned first. Routers then get free addresses, followed by the remaining hosts in file
    /// order.
    pub(super) fn assign_addresses(&mut self) {
        for (table, hosts) in self.hosts_by_entry() {
            let Some(node) = table.get("address") else { continue };
            let addresses =
                self.addresses_for_hosts(node, hosts.len(), table.get("count").is_some());
            for (host, address) in hosts.iter().map(|host| host.index()).zip(addresses) {
                let (subnet, owner) = self.owner_of(host);
                if !self.take_address(subnet, address, &owner, node.span) {
                    break;
                }
                self.plan.hosts[host].address = address;
            }
        }
        self.interfaces(true);
        self.assign_router_addresses();
        self.assign_remaining_addresses();
        self.interfaces(false);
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
        let (mut all, mut listed) = (Vec::new(), 0);
        for item in node.items() {
            let Some(text) = item.text() else { return Vec::new() };
            let Some((first, last)) =
                values::address_range(text).filter(|(first, last)| first <= last)
            else {
                let message = format!("`{text}` is neither an address nor a range of them");
                self.out.refuse(item.span, message, "write 10.1.0.7 or 10.1.0.20..10.1.0.29");
                return Vec::new();
            };
            listed += u64::from(last.to_bits() - first.to_bits()) + 1;
            all.extend((first..=last).take(hosts - all.len()));
        }
        if listed < hosts as u64 || listed > hosts as u64 && !may_be_more {
            let message =
                format!("{} for {}", pluralize(listed, "address"), pluralize(hosts as u64, "host"));
            self.out.refuse(node.span, message, "list one for each");
        }
        all
    }

    /// Returns the subnet of `host`, and the phrase by which errors name it as an address's owner.
    fn owner_of(&self, host: usize) -> (SubnetId, String) {
        let host = &self.plan.hosts[host];
        (host.subnet, format!("host `{}`", host.name))
    }

    fn assign_remaining_addresses(&mut self) {
        let mut entries = self.hosts_by_entry();
        let pools = |host| self.plugins.setups().flat_map(move |setup| setup.address_pools(host));
        self.address_pools = entries.iter().flat_map(|(host, _)| pools(*host)).collect();
        // Skip hosts with an explicit address (any failure has been reported) and hosts that obtain
        // one at run time.
        entries.retain(|(host, _)| {
            host.get("address").is_none()
                && !self.plugins.setups().any(|setup| setup.obtains_address(host))
        });
        let mut full: Vec<bool> = vec![false; self.plan.subnets.len()];
        for host in entries.into_iter().flat_map(|(_, hosts)| hosts) {
            let (subnet, owner) = self.owner_of(host.index());
            let prefix = self.plan.subnets[subnet.index()].prefix;
            if full[subnet.index()] || prefix.network().is_unspecified() {
                continue;
            }
            if let Some(address) = self.free_address(subnet, &owner) {
                self.plan.hosts[host.index()].address = address;
                continue;
            }
            full[subnet.index()] = true;
            let name = &self.plan.subnets[subnet.index()].name;
            let message = format!("subnet `{name}` ({prefix}) is full");
            let (room, name) = (!prefix.netmask().to_bits() - 1, self.plan.name_of(host));
            let hint = format!("it has {room} addresses, `{name}` does not fit");
            self.out.refuse(self.span_of(host), message, hint);
        }
    }
}

/// Reads the settings that all hosts of one `host` entry in the scenario share. The registry
/// contents and programs are left empty, to be filled in later.
pub(super) fn group(plugins: &Plugins, entry: &Entry, table: &Table) -> GroupPlan {
    let clock = table.inner("clock");
    GroupPlan {
        template: entry.key.clone(),
        label: label(&entry.key),
        profile: profile(table.text("profile").unwrap_or("nt40")),
        clock: ClockPlan {
            offset_ns: clock.parse("offset", values::signed_range).unwrap_or_default(),
            drift_ppb: clock.parse("drift", values::drift_range).unwrap_or_default(),
        },
        cpu: CPU_PARAMETERS.read(Some(table.inner("cpu")), GroupPlan::CPU),
        disk: DISK_PARAMETERS.read(Some(table.inner("disk")), DiskParams::default()),
        boot_takes: table.parse("boot_takes", values::range).unwrap_or(GroupPlan::BOOT_TAKES),
        is_individual: plugins.setups().any(|setup| setup.configures_individually(table)),
        are_clients: false,
        registry: Vec::new(),
        programs: Vec::new(),
    }
}

impl HostProfile {
    /// Returns each value of a host's `profile` key, starting with the default, together with the
    /// result of `settings` for it. Profiles for which `settings` returns `None` are skipped.
    pub fn map_all<P>(settings: fn(&str, HostProfile) -> Option<P>) -> Vec<(&'static str, P)> {
        let names = crate::language::PROFILES.iter();
        names.filter_map(|&name| Some((name, settings(name, profile(name))?))).collect()
    }
}

/// Returns the operating system version that `word` names.
fn profile(word: &str) -> HostProfile {
    if let Some(later) = crate::LaterWindows::ALL.iter().find(|later| later.keyword == word) {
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
