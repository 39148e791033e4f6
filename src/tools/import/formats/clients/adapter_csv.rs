//! Parses a CSV file of the WMI class `Win32_NetworkAdapterConfiguration`, with one row per adapter.
//!
//! The [collector](crate::formats::COLLECTOR) adds the columns `ComputerName`, `OperatingSystem`,
//! `PrimaryDnsSuffix`, `NodeType` and `EnableProxy`.

use super::adapters::Adapter;
use crate::facts::{ClientFact, Export, MachineRef};
use crate::formats::dhcp::options::{NETBIOS_SCOPE, NODE_TYPE};
use crate::formats::text::fields::{addresses_in, dns_name, subnet};
use crate::formats::text::lines::{LineIssue, LineResult};
use crate::formats::text::table::{Row, rows};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, sorted_by_key};

/// The columns that can hold the computer's name, in order of preference.
const NAME_COLUMNS: [&str; 5] =
    ["computername", "__server", "node", "dnshostname", "pscomputername"];
/// The text that `Export-Csv` writes in place of a list.
const LOST_LIST: &str = "System.String[]";
/// The scenario profile for each word that identifies a version in the name of an operating system.
const PROFILES: [(&str, &str); 15] = [
    ("2025", "w2025"),
    ("2022", "w2022"),
    ("2019", "w2019"),
    ("2016", "w2016"),
    ("2012", "w2012"),
    ("2008", "w2008"),
    ("2003", "w2k3"),
    ("2000", "w2k"),
    ("11", "w11"),
    ("10", "w10"),
    ("8", "w8"),
    ("7", "w7"),
    ("vista", "vista"),
    ("xp", "xp"),
    ("nt", "nt40"),
];

pub(crate) fn is_typical(line: &str) -> bool {
    is_heading(line) || line.starts_with('"') && line.contains("win32_networkadapterconfiguration")
}

fn is_heading(line: &str) -> bool {
    let columns = ["winsprimaryserver", "tcpipnetbiosoptions", "dhcpenabled"];
    let mut cells = line.split([',', ';', '\t']).map(|cell| cell.trim_matches('"'));
    line.contains([',', ';', '\t']) && cells.any(|cell| columns.contains(&cell))
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let mut computers = SortedMap::<_, Vec<Row>>::new();
    for row in rows(text, is_heading, export) {
        if row.cell("ipenabled").is_some_and(|cell| cell.eq_ignore_ascii_case("false")) {
            export.warn(row.line, LineIssue::left_out("an adapter without TCP/IP"));
            continue;
        }
        let mut names =
            NAME_COLUMNS.iter().flat_map(|column| MachineRef::of(row.cell(column)?)?.name());
        let name = names.next().ok_or(row.line.number);
        computers.entry(name).or_default().push(row);
    }
    for (name, rows) in sorted_by_key(computers, |(_, rows)| rows[0].line.number) {
        let line = rows[0].line;
        let mut client =
            ClientFact { at: export.cite(line), name: name.ok(), ..Default::default() };
        for outcome in read_computer(&rows, &mut client) {
            export.ok_or_warn(line, outcome);
        }
        let adapters = Vec::from_iter(rows.iter().map(|row| read_adapter(row, export)));
        export.add_computer(line, client, adapters);
    }
}

/// Reads the columns that apply to the whole computer. Returns the outcome for each column.
fn read_computer(rows: &[Row], client: &mut ClientFact) -> [LineResult; 4] {
    let mut column = |name, read: fn(&str, &mut ClientFact) -> LineResult| {
        let value = rows.iter().find_map(|row| row.first_of(&[name]));
        value.filter(|value| *value != LOST_LIST).map_or(Ok(()), |value| read(value, client))
    };
    let outcomes = [
        column("operatingsystem", |value, client| {
            let value = value.to_lowercase();
            // A year in the name of a client version, as in "Windows 10 2016 LTSB", comes later.
            let mut words = value.split(|c: char| !c.is_ascii_alphanumeric());
            client.profile = words
                .find_map(|word| PROFILES.iter().find(|&&(known, _)| known == word))
                .map(|&(_, profile)| profile);
            client.profile.map(drop).ok_or(LineIssue::guessed("unknown operating system"))
        }),
        column("nodetype", |value, client| client.options.set("", NODE_TYPE, &[value])),
        column("primarydnssuffix", |value, client| {
            dns_name(value).map(|name| client.options.domain = Some(name))
        }),
        column("dnsdomainsuffixsearchorder", |value, client| {
            let names: LineResult<_> = members(value).map(dns_name).collect();
            names.map(|names| client.search = names)
        }),
    ];
    let columns = ["primarydnssuffix", "dnsdomain", "dnsdomainsuffixsearchorder"];
    client.shows_suffixes =
        columns.iter().all(|column| rows[0].cell(column).is_some_and(|cell| cell != LOST_LIST));
    client.is_proxy = rows[0].cell("enableproxy") == Some("1");
    outcomes
}

fn read_adapter<'a>(row: &Row<'a>, export: &mut Export) -> Adapter<'a> {
    let list = |column| {
        let cell = row.cell(column).filter(|cell| *cell != LOST_LIST)?;
        Some(Vec::from_iter(addresses_in(cell)))
    };
    let by_dhcp = row.first_of(&["dhcpenabled"]).map(|cell| cell.eq_ignore_ascii_case("true"));
    let mut adapter = Adapter {
        line: row.line,
        description: row.first_of(&["description", "caption"]).map(str::to_lowercase),
        hides_addresses: list("ipaddress").is_none(),
        by_dhcp,
        dhcp_server: list("dhcpserver").and_then(|servers| servers.first().copied()),
        ..Adapter::default()
    };
    let mut masks = list("ipsubnet").unwrap_or_default().into_iter();
    for address in list("ipaddress").unwrap_or_default() {
        let mask = masks.next();
        adapter.has_host_mask |= mask == Some(Ipv4Addr::BROADCAST);
        adapter
            .addresses
            .push((address, mask.and_then(|mask| subnet(address, &mask.to_string()).ok())));
    }
    let options = &mut adapter.options;
    options.router = list("defaultipgateway").and_then(|routers| routers.first().copied());
    // A gateway whose address was lost still shows that the adapter leads to a real network.
    adapter.hides_gateway = row.cell("defaultipgateway") == Some(LOST_LIST);
    options.dns = list("dnsserversearchorder");
    let secondary = list("winssecondaryserver").unwrap_or_default();
    options.wins = list("winsprimaryserver").map(|primary| [primary, secondary].concat());
    options.netbios = match row.cell("tcpipnetbiosoptions") {
        Some("1") => Some(true),
        Some("2") => Some(false),
        // The value 0 leaves the choice to the DHCP server.
        Some("0") if by_dhcp == Some(false) => Some(true),
        _ => None,
    };
    let domain = row.first_of(&["dnsdomain"]).map(dns_name).transpose();
    options.domain = export.ok_or_warn(row.line, domain).flatten();
    if let Some(scope) = row.first_of(&["winsscopeid"]) {
        export.ok_or_warn(row.line, options.set("", NETBIOS_SCOPE, &[scope]));
    }
    if row.line.text.contains(LOST_LIST) && (adapter.hides_addresses || options.dns.is_none()) {
        let why = "Export-Csv wrote `System.String[]` in place of a list, so addresses or DNS \
                   settings are unknown; use `winstorm import --collector`";
        export.warn(row.line, why.into());
    } else if options.wins.is_none() {
        export.warn(row.line, "the column WINSPrimaryServer is missing".into());
    }
    adapter
}

/// Splits a list such as `{a;b}`, `a, b` or `a b`.
fn members(cell: &str) -> impl Iterator<Item = &str> {
    cell.split(['{', '}', ';', ',', ' ', '|', '"']).filter(|item| !item.is_empty())
}
