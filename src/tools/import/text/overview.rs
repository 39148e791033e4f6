//! Writes the overview at the top of the scenario file: sites, servers and unusual hosts.

use super::hosts::{HostEntry, HostSection};
use super::page::TomlWriter;
use crate::network::{ImportedNetwork, ImportedSubnet};
use std::cmp::Reverse;
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::text::{Column, column_widths, table_row};
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_wire::Suffix;

/// The maximum number of rows in each table of the overview (sites, servers and odd machines).
const ROWS_MAX: usize = 7;

impl ImportedNetwork {
    pub(super) fn write_overview(&self, entries: &[HostEntry], page: &mut TomlWriter) {
        let sites = sorted_by_key(self.subnets.values(), |subnet| {
            Reverse(self.machines_on(subnet.prefix).count())
        });
        table(page, "Sites", sites.into_iter().map(|subnet| self.site_row(subnet)).collect());
        let servers = entries.iter().filter(|entry| entry.section == HostSection::Servers);
        let dhcp = self.dhcp_servers();
        let servers = servers.map(|entry| self.server_row(entry.template.hosts[0], &dhcp));
        table(page, "Servers", servers.collect());
        table(page, "Unusual computers", self.odd_rows(entries));
    }

    fn odd_rows(&self, entries: &[HostEntry]) -> Vec<[String; 1]> {
        let mut odd: SortedMap<&str, Vec<String>> = SortedMap::new();
        let mut with_names = SortedMap::new();
        let reservations = self.dhcp_facts.iter().flat_map(|server| &server.reservations);
        let reservations = SortedSet::from_iter(reservations.map(|reservation| &reservation.at));
        for entry in entries {
            let host = &self.machines[&entry.template.hosts[0]];
            let has_own = entry.section != HostSection::Servers && host.has_manual_wins_servers();
            let why = match &host.settings_at {
                Some(at) if reservations.contains(&at) => {
                    "its DHCP reservation has other WINS servers"
                }
                _ => "WINS is configured manually, not by DHCP",
            };
            let manual = (has_own && self.scopes().next().is_some()).then_some(why);
            for oddity in &entry.oddities {
                let rows = if oddity.lists_names { &mut with_names } else { &mut odd };
                rows.entry(&oddity.text).or_default().push(entry.template.text.clone());
            }
            if let Some(why) = manual {
                odd.entry(why).or_default().push(entry.template.text.clone());
            }
        }
        let statics = self
            .servers
            .values()
            .flat_map(|server| &server.statics)
            .filter(|record| record.is_static);
        for name in SortedSet::from_iter(statics.map(|record| record.name.text_in(self.code_page)))
        {
            odd.entry("static mapping in WINS").or_default().push(name);
        }
        // List additional registered names last, because there are many and each takes a row.
        odd.into_iter()
            .chain(with_names)
            .map(|(why, who)| [format!("{}: {why}", abbreviate_list(who))])
            .collect()
    }

    fn ids(&self, all: impl IntoIterator<Item = Ipv4Addr>) -> String {
        abbreviate_list(all.into_iter().map(|address| &self.machines[&address].id))
    }

    fn site_row(&self, subnet: &ImportedSubnet) -> [String; 3] {
        let machines = || self.machines_on(subnet.prefix);
        let servers = machines().flat_map(|(address, _)| self.options_at(*address).wins);
        let servers = SortedSet::from_iter(servers.flatten());
        let mut description = pluralize(machines().count() as u64, "computer");
        let leased = machines().filter(|(_, host)| host.is_leased()).count();
        if leased > 0 {
            description += &format!(", {leased} using DHCP");
        }
        if !servers.is_empty() {
            description += &format!("; WINS: {}", self.ids(servers));
        }
        [subnet.id.clone(), subnet.prefix.to_string(), description]
    }

    fn server_row(&self, address: Ipv4Addr, dhcp: &SortedSet<Ipv4Addr>) -> [String; 3] {
        let machine = &self.machines[&address];
        let mut roles = Vec::new();
        if let Some(wins) = self.servers.get(&address) {
            roles.push(if wins.is_silent {
                "WINS (never responded)".into()
            } else if wins.pull_from.is_empty() {
                "WINS".into()
            } else {
                format!("WINS, pulls from {}", self.ids(wins.pull_from.keys().copied()))
            });
            if !wins.statics.is_empty() {
                roles.push(pluralize(wins.statics.len() as u64, "static record"));
            }
        }
        if dhcp.contains(&address) {
            roles.push("DHCP".into());
        }
        if self.dns_servers.contains(&address) {
            let asks_wins = self.zones.values().any(|zone| zone.wins.is_some());
            roles.push(if asks_wins { "DNS with WINS lookup" } else { "DNS" }.into());
        }
        if let Some(domain) = machine.controlled_domain() {
            let master = domain.with_suffix(Suffix::DOMAIN_MASTER);
            let rank = if machine.names.contains_key(&master) { "primary " } else { "" };
            roles.push(format!("{rank}domain controller of {}", domain.text_in(self.code_page)));
        }
        let address = machine.guess("address").map_or(address.to_string(), |_| "unknown".into());
        [machine.id.clone(), address, roles.join("; ")]
    }
}

fn table<const N: usize>(page: &mut TomlWriter, title: &str, rows: Vec<[String; N]>) {
    let shown = &rows[..rows.len().min(ROWS_MAX)];
    page.comment("");
    page.comment(&match rows.len() {
        0 => format!("{title}: none"),
        1..=ROWS_MAX => title.into(),
        all => format!("{title} ({ROWS_MAX} of {all} rows)"),
    });
    let layout = Vec::from_iter(column_widths(shown).into_iter().take(N - 1).map(Column::Left));
    for row in shown {
        // The last cell is wrapped, so the others form the lead of a hanging comment.
        let mut cells = row.clone();
        let last = std::mem::take(&mut cells[N - 1]);
        page.hanging_comment(&format!("  {}", table_row(&layout, &cells)), &last);
    }
}
