//! Hosts: templates expanded, addresses given, what an entry's hosts share gathered in groups.

use super::Build;
use super::names::in_capitals;
use crate::base::SimTime;
use crate::protocols::setups;
use crate::scenario::diagnose::Mistake;
use crate::scenario::document::{Entry, Table};
use crate::scenario::expand::{Expanded, expand, label};
use crate::scenario::language::{CPU_PARAMETERS, DISK_PARAMETERS};
use crate::scenario::types::{GroupRef, HostRef, SubnetRef};
use crate::scenario::values;
use crate::scenario::world_plan::{Boot, ClockPlan, GroupPlan, HostPlan, HostProfile};
use crate::sim::disk::DiskParams;
use crate::wire::{NetbiosName, Suffix};
use std::net::Ipv4Addr;
use std::ops::Range;

impl Build<'_> {
    pub(super) fn hosts(&mut self) {
        for (index, entry) in self.named("host").iter().enumerate() {
            let mut names = match expand(&entry.key) {
                Ok(names) => names,
                Err(unfit) => {
                    let mistake =
                        Mistake::new(entry.key_span, format!("bad template `{}`", entry.key));
                    self.out.add(mistake.hint(unfit.why));
                    continue;
                }
            };
            let Some(table) = entry.node.table() else { continue };
            if let (Some(count), Some(node)) = (table.count("count"), table.get("count")) {
                if count > names.len() as u64 {
                    let message = format!("`{}` stands for {} hosts only", entry.key, names.len());
                    self.mistake(node.span, message);
                }
                names.truncate(usize::try_from(count).unwrap_or(usize::MAX).max(1));
            }
            let subnet = table.get("on").and_then(|node| self.subnet(node));
            // A subnet that is missing or unknown has been reported; any other keeps the host known.
            let subnet = subnet.or((!self.plan.subnets.is_empty()).then_some(SubnetRef(0)));
            let Some(subnet) = subnet else { continue };
            let group = group(entry, table);
            for (n, made) in names.iter().enumerate() {
                if n == 0 || group.is_apart {
                    self.plan.groups.push(group.clone());
                    self.group_entries.push(index);
                }
                let group = GroupRef(self.plan.groups.len() as u32 - 1);
                self.add_host(entry, table, made, names.len(), group, subnet);
            }
        }
    }

    fn add_host(
        &mut self,
        entry: &Entry,
        table: &Table,
        made: &Expanded,
        count: usize,
        group: GroupRef,
        subnet: SubnetRef,
    ) {
        if !self.claim(&made.name, "host", entry.key_span) {
            return;
        }
        let fill = |text: &str| text.replace("{n}", &made.number);
        let computer = in_capitals(&table.text("computer").map_or(made.name.clone(), fill));
        let span = table.get("computer").map_or(entry.key_span, |n| n.span);
        let host = HostRef(self.plan.hosts.len() as u32);
        if let Err(error) = NetbiosName::new(&computer, Suffix::SERVER) {
            let mistake = Mistake::new(span, error.to_string());
            self.out.add(mistake.hint("set `computer` to a shorter one"));
        } else if let Some(other) = self.hosts_by_computer.get(&computer) {
            let other = &self.plan.hosts[other.index()].name;
            let message = format!("computer name {computer} is already that of host `{other}`");
            let mistake = Mistake::new(span, message);
            let hint = if count > 1 { "use {n} in it" } else { "choose another" };
            self.out.add(mistake.hint(hint));
        }
        let boot = match table.get("boot") {
            Some(node) if node.text() == Some("off") => Boot::Off,
            Some(node) => {
                let range = node.text().and_then(|t| values::time_range(t).ok());
                let (low, high) = range.unwrap_or_default();
                self.in_run(high, node.span);
                Boot::Between { low, high }
            }
            None => Boot::Between { low: SimTime::ZERO, high: SimTime::ZERO },
        };
        self.hosts_by_name.insert(made.name.clone(), host);
        self.hosts_by_computer.entry(computer.clone()).or_insert(host);
        self.plan.hosts.push(HostPlan {
            name: made.name.clone(),
            computer,
            group,
            subnet,
            address: Ipv4Addr::UNSPECIFIED,
            interfaces: Vec::new(),
            boot,
            has_server: false,
            needs_registry: false,
        });
        setups().for_each(|setup| setup.read_host(self, host, table, &made.number));
    }

    /// Addresses: those the file gives first, then routers, then the other hosts in file order.
    pub(super) fn assign_addresses(&mut self) {
        let mut next = 0;
        for entry in self.named("host") {
            let hosts = self.next_hosts(&mut next, &entry.key);
            let Some(node) = entry.node.table().and_then(|t| t.get("address")) else { continue };
            let Some(start) = node.text().and_then(|t| values::address(t).ok()) else { continue };
            for (n, host) in hosts.enumerate() {
                let bits = start.to_bits().saturating_add(n as u32);
                let (subnet, owner) = self.owner_of(host);
                let address = Ipv4Addr::from_bits(bits);
                if !self.take_address(subnet, address, &owner, node.span) {
                    break;
                }
                self.plan.hosts[host].address = address;
            }
        }
        self.given_interfaces();
        self.address_routers();
        self.address_others();
        self.other_interfaces();
    }

    /// The hosts from `next` on that were made from this template; hosts stand in the order of the file.
    pub(super) fn next_hosts(&self, next: &mut usize, template: &str) -> Range<usize> {
        let first = *next;
        while *next < self.plan.hosts.len()
            && self.plan.group_of(HostRef(*next as u32)).template == template
        {
            *next += 1;
        }
        first..*next
    }

    fn owner_of(&self, host: usize) -> (SubnetRef, String) {
        let host = &self.plan.hosts[host];
        (host.subnet, format!("host `{}`", host.name))
    }

    fn address_others(&mut self) {
        self.given_out = self.given_out();
        let mut full: Vec<bool> = vec![false; self.plan.subnets.len()];
        for host in 0..self.plan.hosts.len() {
            let (subnet, owner) = self.owner_of(host);
            let entry_has_address = || {
                let template = &self.plan.group_of(HostRef(host as u32)).template;
                let entry = self.named("host").iter().find(|e| &e.key == template);
                entry.and_then(|e| e.node.table()).is_some_and(|table| {
                    table.get("address").is_some() || self.is_address_brought(table)
                })
            };
            let known = !self.plan.subnets[subnet.index()].network.is_unspecified();
            if !self.plan.hosts[host].address.is_unspecified() || full[subnet.index()] || !known {
                continue;
            }
            if entry_has_address() {
                continue; // it could not be had, which has been reported, or comes later
            }
            if let Some(address) = self.free_address(subnet, &owner) {
                self.plan.hosts[host].address = address;
                continue;
            }
            full[subnet.index()] = true;
            let template = self.plan.group_of(HostRef(host as u32)).template.clone();
            let span = self.named("host").iter().find(|e| e.key == template).map(|e| e.key_span);
            let plan = &self.plan.subnets[subnet.index()];
            let room = (1u64 << (32 - plan.prefix)) - 2;
            let text = format!("{}/{}", plan.network, plan.prefix);
            let message = format!("subnet `{}` ({text}) is full", plan.name);
            let hint =
                format!("it has {room} addresses, `{}` does not fit", self.plan.hosts[host].name);
            self.out.add(Mistake::new(span.unwrap_or_default(), message).hint(hint));
        }
    }
}

/// What the hosts of an entry share; registries and programs come later.
pub(super) fn group(entry: &Entry, table: &Table) -> GroupPlan {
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
        is_apart: setups().any(|setup| setup.sets_apart(table)),
        are_clients: false,
        registry: Vec::new(),
        programs: Vec::new(),
    }
}

/// The version that a word names.
fn profile(word: &str) -> HostProfile {
    match values::version(word) {
        ("nt35", sp) => HostProfile::Nt35 { sp: sp.unwrap_or(0) },
        ("nt351", sp) => HostProfile::Nt351 { sp: sp.unwrap_or(5) },
        ("w2k", _) => HostProfile::W2k,
        ("w2k3", _) => HostProfile::W2k3,
        ("w95", _) => HostProfile::W95,
        (_, sp) => HostProfile::Nt40 { sp: sp.unwrap_or(6) },
    }
}
