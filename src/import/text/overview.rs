//! Writes the overview at the top of the scenario file: sites, servers and unusual hosts.

use super::hosts::{HostEntry, HostSection};
use super::page::TomlWriter;
use crate::model::{ImportedNetwork, ImportedSubnet};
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
        let sites =
            sorted_by_key(self.subnets.values(), |it| Reverse(self.machines_on(it.prefix).count()));
        table(page, "Sites", sites.into_iter().map(|it| self.site_row(it)).collect());
        let servers = entries.iter().filter(|it| it.section == HostSection::Servers);
        let dhcp = self.dhcp_servers();
        let servers = servers.map(|it| self.server_row(it.template.hosts[0], &dhcp));
        table(page, "Servers", servers.collect());
        table(page, "Unusual computers", self.odd_rows(entries));
    }

    fn odd_rows(&self, entries: &[HostEntry]) -> Vec<[String; 1]> {
        let mut odd: SortedMap<&str, Vec<String>> = SortedMap::new();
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
            for why in entry.oddities.iter().map(String::as_str).chain(manual) {
                odd.entry(why).or_default().push(entry.template.text.clone());
            }
        }
        let statics = self.servers.values().flat_map(|it| &it.statics).filter(|it| it.is_static);
        for name in SortedSet::from_iter(statics.map(|it| it.name.text_in(self.code_page))) {
            odd.entry("static mapping in WINS").or_default().push(name);
        }
        // List additional registered names last, because there are many and each takes a row.
        let odd = sorted_by_key(odd, |(why, _)| why.contains('<'));
        odd.into_iter().map(|(why, who)| [format!("{}: {why}", abbreviate_list(who))]).collect()
    }

    fn ids(&self, all: impl IntoIterator<Item = Ipv4Addr>) -> String {
        abbreviate_list(all.into_iter().map(|it| &self.machines[&it].id))
    }

    fn site_row(&self, subnet: &ImportedSubnet) -> [String; 3] {
        let machines = || self.machines_on(subnet.prefix);
        let servers = machines().flat_map(|(address, _)| self.options_at(*address).wins);
        let servers = SortedSet::from_iter(servers.flatten());
        let mut description = pluralize(machines().count() as u64, "computer");
        let leased = machines().filter(|(_, it)| it.is_leased()).count();
        description.extend((leased > 0).then(|| format!(", {leased} using DHCP")));
        description.extend((!servers.is_empty()).then(|| format!("; WINS: {}", self.ids(servers))));
        [subnet.id.clone(), subnet.prefix.to_string(), description]
    }

    fn server_row(&self, address: Ipv4Addr, dhcp: &SortedSet<Ipv4Addr>) -> [String; 3] {
        let (machine, wins) = (&self.machines[&address], self.servers.get(&address));
        let asks_wins = self.zones.values().any(|it| it.wins.is_some());
        let roles = [
            wins.map(|it| match it.pull_from.len() {
                _ if it.is_silent => "WINS (never responded)".into(),
                0 => "WINS".into(),
                _ => format!("WINS, pulls from {}", self.ids(it.pull_from.keys().copied())),
            }),
            wins.filter(|it| !it.statics.is_empty())
                .map(|it| pluralize(it.statics.len() as u64, "static record")),
            dhcp.contains(&address).then(|| "DHCP".into()),
            self.dns_servers
                .contains(&address)
                .then(|| if asks_wins { "DNS with WINS lookup" } else { "DNS" }.into()),
            machine.controlled_domain().map(|domain| {
                let master = domain.with_suffix(Suffix::DOMAIN_MASTER);
                let rank = if machine.names.contains_key(&master) { "primary " } else { "" };
                format!("{rank}domain controller of {}", domain.text_in(self.code_page))
            }),
        ];
        let address = machine.guess("address").map_or(address.to_string(), |_| "unknown".into());
        [machine.id.clone(), address, Vec::from_iter(roles.into_iter().flatten()).join("; ")]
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
