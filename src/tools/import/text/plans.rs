//! Writes the everyday lookup workloads and the WINS retirement plans that apply to the network.
//!
//! Once replication has converged, lookups run for an hour before a plan begins. A plan with
//! preparatory steps stops the servers an hour after that.

use super::page::{TomlWriter, name_text, toml_string};
use super::templates::templates;
use crate::audit::fits_dns;
use crate::network::{ImportedDemand, ImportedNetwork, PlacedScope};
use crate::traffic::is_host_name;
use std::net::Ipv4Addr;
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimDuration, SortedMap};

const HOUR: SimDuration = SimDuration::from_hours(1);
/// Time needed to replace one server with another.
const REPLACEMENT_TIME: SimDuration = SimDuration::from_mins(5);
/// The time from a plan's last step to the end of the run.
///
/// This allows one hour for cached DNS responses to expire, and then enough time for the least
/// frequent lookup to happen again.
const TIME_AFTER_LAST_STEP: SimDuration = SimDuration::from_mins(100);
/// The maximum number of generated plans that each stop a single WINS server.
const SINGLE_SERVER_PLANS_MAX: usize = 4;

/// The number of computers that a site's servers can serve when all boot at once.
const SIMULTANEOUS_BOOTS_MAX: u64 = 500;
/// The number of computers that boot per minute in a larger site.
const BOOTS_PER_MINUTE: u64 = 100;

/// The milestones of a plan, measured from the start of the run.
#[derive(Copy, Clone)]
pub(super) struct PlanTimes {
    /// The time by which all computers are powered on. Servers are powered on at the start.
    pub boot_window: SimDuration,
    pub workload_start: SimDuration,
    pub change: SimDuration,
    pub end: SimDuration,
}

impl PlanTimes {
    pub(super) fn of(network: &ImportedNetwork) -> PlanTimes {
        let minutes = match network.machines.len() as u64 {
            ..=SIMULTANEOUS_BOOTS_MAX => 0,
            computers => computers.div_ceil(BOOTS_PER_MINUTE),
        };
        let boot_window = SimDuration::from_mins(minutes);
        let workload_start =
            network.convergence_time() + SimDuration::from_hours(minutes.div_ceil(60));
        let change = workload_start + HOUR;
        PlanTimes { boot_window, workload_start, change, end: change + HOUR + TIME_AFTER_LAST_STEP }
    }
}

/// Returns `true` if Microsoft DNS accepts `name`. Unlike standard DNS, it allows underscores
/// (KB909264).
pub(crate) fn fits_microsoft_dns(name: &[u8]) -> bool {
    fits_dns(&Vec::from_iter(name.iter().map(|&byte| if byte == b'_' { b'-' } else { byte })))
}

/// Returns the name of the workload for `demand`, which is the `n`-th, counted from 1.
pub(super) fn workload_name(n: u32, demand: &ImportedDemand) -> String {
    format!("{}-{n}", if demand.observed_intervals.is_some() { "seen" } else { "guessed" })
}

/// Returns the comment that says where the lookups of `demand` come from.
fn describe_demand(demand: &ImportedDemand) -> String {
    let Some((least, most)) = demand.observed_intervals else {
        return "guessed: replace this workload with the names that your users and programs need"
            .into();
    };
    let [least, most] = [least, most]
        .map(|interval| SimDuration::from_secs(interval.secs().max(1)).to_exact_string());
    if least == most {
        format!("observed: each name is looked up every {least}")
    } else {
        format!("observed: each name is looked up every {least} to {most}")
    }
}

fn step(at: SimDuration, what: impl std::fmt::Display) -> String {
    format!("{{ at = {}, {what} }}", toml_string(at.to_exact_string()))
}

impl ImportedNetwork {
    pub(super) fn write_demands(&self, times: PlanTimes, page: &mut TomlWriter) {
        for (n, demand) in (1..).zip(&self.demands) {
            if n == 1 {
                page.heading("Lookup workloads");
            }
            page.line("");
            page.comment(&describe_demand(demand));
            let name = workload_name(n, demand);
            page.line(format_args!("[workload.{name}]"));
            match demand.observed_intervals {
                Some(_) if self.captures.is_empty() => page.string("observed_in", "a capture"),
                Some(_) => page.string("observed_in", abbreviate_list(&self.captures)),
                None => page.set("estimated", true),
            }
            page.line(format_args!("[workload.{name}.lookups]"));
            page.list("hosts", self.host_texts(demand.hosts.iter().copied()));
            page.list("names", demand.names.iter().map(|name| name_text(name, self.code_page)));
            let millis = (demand.interval.secs() * 1000).div_ceil(demand.names.len() as u64);
            let rounded = if millis > 10_000 { millis - millis % 1000 } else { millis };
            page.duration("every", SimDuration::from_millis(rounded));
            page.string("distribution", "fixed");
            if demand.names.len() > 1 {
                page.set("in_turn", true);
            }
            page.duration("from", times.workload_start);
            if let Some(by) = demand.application {
                page.string("by", by);
                let why = "these clients did not query DNS, or DNS did not find a name that it has in \
                     this scenario";
                if by == "netbios" && demand.observed_intervals.is_some() {
                    page.mark_guessed(Some(why));
                }
            }
        }
    }

    pub(super) fn host_texts(
        &self,
        hosts: impl Iterator<Item = Ipv4Addr>,
    ) -> impl Iterator<Item = String> {
        templates(self, hosts).into_iter().map(|template| toml_string(template.text))
    }

    pub(super) fn write_plans(&self, PlanTimes { change, .. }: PlanTimes, page: &mut TomlWriter) {
        page.heading("Plans");
        self.write_plan(page, change, "unchanged", "Make no changes.", &[]);
        let live = Vec::from_iter(self.live_servers());
        if live.is_empty() {
            return self.write_netbios_plan(change, &live, page);
        }
        let about =
            "Stop all WINS servers at once, while clients are still configured to use them.";
        self.write_plan(page, change, "switch-off", about, &[&self.stop(change, &live)]);
        if live.len() > 1 {
            for server in live.iter().take(SINGLE_SERVER_PLANS_MAX) {
                let name = format!("without-{}", self.machines[server].id);
                self.write_plan(
                    page,
                    change,
                    &name,
                    "Stop one WINS server.",
                    &[&self.stop(change, &[*server])],
                );
            }
        }
        self.write_prepared_plans(change, &live, page);
        self.write_plans_that_keep_wins(change, &live, page);
        self.write_netbios_plan(change, &live, page);
    }

    /// Writes a plan that begins at `change`.
    fn write_plan(
        &self,
        page: &mut TomlWriter,
        change: SimDuration,
        name: &str,
        about: &str,
        steps: &[&[String]],
    ) {
        page.line("");
        page.comment(about);
        page.line(format_args!("[vary.plan.{name}]"));
        let mut steps = steps.concat();
        let mut records = self.zones.values().flat_map(|zone| zone.records.values());
        let has_long_ttl = records.any(|record| record.ttl > Some(HOUR))
            || self.zones.values().any(|zone| zone.negative_ttl > Some(HOUR));
        if has_long_ttl && !self.dns_servers.is_empty() {
            page.comment("`flush_dns` stands in for waiting until long TTLs have run out.");
            for hosts in self.host_texts(self.machines.keys().copied()) {
                steps.push(step(change + HOUR, format_args!("flush_dns = {hosts}")));
            }
        }
        page.list("step", steps);
    }

    fn write_netbios_plan(&self, change: SimDuration, live: &[Ipv4Addr], page: &mut TomlWriter) {
        // Running servers would hide the effect until their records expire, days later.
        let mut steps = if live.is_empty() { Vec::new() } else { self.stop(change, live).into() };
        let hosts = self
            .machines
            .iter()
            .filter(|(_, host)| host.has_netbios())
            .map(|(&address, _)| address);
        let clients = self.host_texts(hosts.filter(|address| !self.servers.contains_key(address)));
        steps.extend(clients.map(|hosts| step(change, format_args!("netbios_off = {hosts}"))));
        let all = self.host_texts(self.machines.keys().copied());
        steps.extend(all.map(|hosts| step(change, format_args!("llmnr_off = {hosts}"))));
        let about =
            "Switch NetBIOS and LLMNR off, as security guides demand. WINS ends with NetBIOS.";
        self.write_plan(page, change, "netbios-llmnr-off", about, &[&steps]);
    }

    fn stop(&self, at: SimDuration, servers: &[Ipv4Addr]) -> [String; 1] {
        [step(at, format_args!("stop_wins = {}", self.references(servers)))]
    }

    fn write_prepared_plans(&self, change: SimDuration, live: &[Ipv4Addr], page: &mut TomlWriter) {
        let by_dhcp = self.option_44_steps(change, "[]");
        let into_dns = self.dns_steps(change);
        let later = self.stop(change + HOUR, live);
        if !by_dhcp.is_empty() {
            let about = "Remove WINS from DHCP, then stop the servers after all clients have renewed \
                 their leases.";
            self.write_plan(page, change, "option-44-first", about, &[&by_dhcp, &later]);
            self.write_short_leases(page);
        }
        if !into_dns.is_empty() {
            let about = "Add the names that clients look up to DNS, then stop the servers.";
            self.write_plan(page, change, "dns-first", about, &[&into_dns, &later]);
        }
        let at = change + REPLACEMENT_TIME;
        let by_dhcp = self.option_44_steps(at, "[]");
        let by_hand = self.manual_steps(at, "[]");
        let about = "Remove WINS from every configuration, then stop the servers.";
        self.write_plan(
            page,
            change,
            "step-by-step",
            about,
            &[&into_dns, &by_dhcp, &by_hand, &later],
        );
        self.write_short_leases(page);
    }

    fn write_plans_that_keep_wins(
        &self,
        change: SimDuration,
        live: &[Ipv4Addr],
        page: &mut TomlWriter,
    ) {
        if let [kept, others @ ..] = live
            && !others.is_empty()
        {
            let kept = self.references([kept]);
            let into_dns = self.dns_steps(change);
            let by_dhcp = self.option_44_steps(change, &kept);
            let by_hand = self.manual_steps(change, &kept);
            let later = self.stop(change + HOUR, others);
            let about =
                "Keep one WINS server for the clients that need it, and point all clients to it.";
            self.write_plan(
                page,
                change,
                "one-server",
                about,
                &[&into_dns, &by_dhcp, &by_hand, &later],
            );
            self.write_short_leases(page);
        }
        let mut exchanges = Vec::new();
        for (index, server) in (0..).zip(live) {
            let at = change + HOUR.min(REPLACEMENT_TIME * 2 * index);
            let server = self.reference(server);
            exchanges.push(step(at, format_args!("stop_wins = {server}")));
            exchanges.push(step(at + REPLACEMENT_TIME, format_args!("start_wins = {server}")));
        }
        let about = "Replace the servers with `winstorm-wins serve`, keeping their addresses and \
             databases. Clients see only a restart.";
        self.write_plan(page, change, "replacement", about, &[&exchanges]);
    }

    fn option_44_steps(&self, at: SimDuration, servers: &str) -> Vec<String> {
        let naming = self.placed_scopes().into_iter();
        let naming =
            naming.filter(|placed| placed.scope.options.wins.iter().any(|all| !all.is_empty()));
        let take_out = |PlacedScope { subnet, server, .. }| {
            let server = self.reference(&server);
            let subnet = toml_string(&subnet.id);
            let options = format!("on = {server}, subnet = {subnet}, wins = {servers}");
            step(at, format_args!("set_dhcp_options = {{ {options} }}"))
        };
        naming.map(take_out).collect()
    }

    fn write_short_leases(&self, page: &mut TomlWriter) {
        for (index, placed) in self.placed_scopes().iter().enumerate() {
            if index == 0 {
                page.comment(
                    "Leases are shortened in advance. Otherwise, wait for half of the longest \
                     lease duration.",
                );
            }
            page.duration(&toml_string(format_args!("{}.lease", placed.path)), HOUR);
        }
    }

    fn manual_steps(&self, at: SimDuration, servers: &str) -> Vec<String> {
        let manual = self.machines.iter().filter(|(_, host)| host.has_manual_wins_servers());
        let hosts = self.host_texts(manual.map(|(&address, _)| address)).map(|hosts| {
            step(at, format_args!("set_wins_servers = {{ on = {hosts}, servers = {servers} }}"))
        });
        let zones = self.zones.iter().filter(|(_, zone)| zone.wins.is_some());
        let change = format!("wins = {servers}");
        zones.filter_map(|(name, _)| self.zone_step(at, name, &change)).chain(hosts).collect()
    }

    fn zone_step(&self, at: SimDuration, zone: &str, change: &str) -> Option<String> {
        let servers = self.dns_servers.iter().filter(|&&server| match self.zones.get(zone) {
            Some(zone) => self.holds(server, zone),
            None => self.holds_global_names(server),
        });
        let server = match &Vec::from_iter(servers.copied())[..] {
            [] => return None,
            [one] => self.reference(one),
            all => self.references(all),
        };
        let zone = toml_string(zone);
        Some(step(at, format_args!("set_zone = {{ on = {server}, zone = {zone}, {change} }}")))
    }

    /// Returns plan steps that add DNS records for the names that clients look up.
    ///
    /// A name is added to each zone that lacks it, or to GlobalNames if there are several such
    /// zones and all servers support it. Unless they are known to run Windows, a name with an
    /// underscore becomes an alias, because BIND refuses a zone that has such an address record.
    fn dns_steps(&self, at: SimDuration) -> Vec<String> {
        let mut wanted = SortedMap::new();
        let names = self.demands.iter().flat_map(|demand| &demand.names);
        for name in names.filter(|name| is_host_name(name) && fits_microsoft_dns(name.base())) {
            let label = String::from_utf8_lossy(name.base()).to_lowercase();
            if let Some(address) = self.holder_of(*name) {
                wanted.insert(label, address);
            }
        }
        let mut steps = Vec::new();
        let can_have_global_names = self.can_have_global_names();
        wanted.retain(|label, _| !self.global_names.contains_key(label));
        for (label, address) in &wanted {
            let lacking = self.zones.iter().filter(|(_, zone)| !zone.records.contains_key(label));
            let mut lacking = Vec::from_iter(lacking.map(|(name, _)| name.as_str()));
            if lacking.len() > 1 && can_have_global_names {
                lacking = vec!["GlobalNames"];
            }
            let valid = label.replace('_', "-").trim_matches('-').to_string();
            let mut record = format!("records.{label} = {}", toml_string(address));
            if label.contains('_') && !can_have_global_names {
                let is_taken = wanted.contains_key(&valid)
                    || self.zones.values().any(|zone| zone.records.contains_key(&valid));
                if is_taken || !valid.contains(char::is_alphabetic) {
                    continue;
                }
                let alias = toml_string(&valid);
                let address = toml_string(address);
                record = format!("records.{label} = {alias}, records.{valid} = {address}");
            }
            steps.extend(lacking.iter().filter_map(|zone| self.zone_step(at, zone, &record)));
        }
        steps
    }
}
