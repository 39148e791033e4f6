//! Parses the output of `Get-DnsServerResourceRecord`, as a table or as a CSV file.
//!
//! The [collector](crate::formats::COLLECTOR) adds the columns `ZoneName` and `DnsServer`.

use super::zone::{
    ResourceRecord, SOA_MINIMUM, UNUSED_TYPE, ZoneParser, guess_zone_name, is_reverse,
};
use crate::facts::{Export, ZoneFact};
use crate::formats::text::fields::{
    address, contains_any, dns_name, duration, is_among, is_prompt,
};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, lines};
use crate::formats::text::table::rows;
use winstorm_base::{SimDuration, SortedMap};
use winstorm_dns::{CONTROLLERS, DnsSoftware};

/// The marks with which Windows PowerShell and PowerShell 7 end a cell that is too long.
const ELLIPSES: [&str; 2] = ["...", "…"];

/// A row of either layout. All text is in lower case.
#[derive(Default)]
struct Record<'a> {
    line: ExportLine<'a>,
    /// The zone's name, if the file states it.
    zone: Option<String>,
    /// The server that the record was read from.
    server: Option<String>,
    /// The number of the table, in a file that has several.
    listing: u32,
    name: String,
    kind: String,
    ttl: Option<SimDuration>,
    data: String,
    has_timestamp: bool,
}

pub(crate) fn is_typical(line: &str) -> bool {
    let is_type = |word: &str| is_among(word, "a aaaa cname ns soa srv wins");
    let mut words = line.split_whitespace().skip(1);
    let is_table_row = words.next().is_some_and(is_type) && words.any(is_time);
    // Unless it counts as typical, a row with a time is taken for a log entry.
    let cells = || line.split([',', ';']).map(|cell| cell.trim_matches('"'));
    let is_csv_row = cells().any(is_type) && cells().any(is_time);
    is_heading(line) || is_table_row || is_csv_row || line.contains("dnsserverresourcerecord")
}

fn is_heading(line: &str) -> bool {
    line.contains("hostname") && line.contains("recordtype") && !line.contains('|')
}

/// Returns `true` for a time such as `01:00:00` or `1.00:00:00`.
fn is_time(word: &str) -> bool {
    word.matches(':').count() == 2
        && !word.contains("::")
        && word.bytes().all(|byte| byte.is_ascii_digit() || b".:".contains(&byte))
}

/// Parses a time such as `01:00:00` or `1.00:00:00`, or a number of seconds.
fn time_span(word: &str) -> Option<SimDuration> {
    let (days, time) = word.split_once('.').unwrap_or(("0", word));
    match time.split(':').collect::<Vec<_>>()[..] {
        [hours, minutes, seconds] => duration(&format!("{days}d{hours}h{minutes}m{seconds}s")).ok(),
        _ => duration(word).ok(),
    }
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let heading = lines(text).find(|line| is_heading(&line.text.to_lowercase()));
    let records = if heading.is_some_and(|line| line.text.contains([',', ';', '"'])) {
        read_csv(text, export)
    } else {
        read_table(text, export)
    };
    let mut zones = SortedMap::new();
    for part in records.chunk_by(|a, b| a.zone == b.zone && a.listing == b.listing) {
        let name = part[0].zone.clone().unwrap_or_else(|| {
            let why = "the output does not name its zone, so the name of the file or the domain \
                       of the zone's server is used";
            export.warn(part[0].line, LineIssue::guessed(why));
            let server =
                part.iter().find(|record| record.kind == "ns" && !record.data.ends_with(".."));
            let file = export.base_name();
            guess_zone_name(
                file.trim_end_matches(".csv"),
                server.map(|record| record.data.as_str()),
            )
        });
        let zone = zones.entry(name.clone()).or_insert_with(|| ZoneFact {
            at: export.cite(part[0].line),
            name,
            servers: Vec::from_iter(part[0].server.clone()),
            software: Some(DnsSoftware::Windows),
            ..ZoneFact::default()
        });
        for record in part {
            let outcome = add_record(record, zone, export);
            export.ok_or_warn(record.line, outcome);
        }
    }
    export.zones.extend(zones.into_values().filter(|zone| !is_reverse(&zone.name)));
}

fn read_csv<'a>(text: &'a str, export: &mut Export) -> Vec<Record<'a>> {
    let records = rows(text, is_heading, export).into_iter().map(|row| {
        let cell = |columns: &[&str]| row.first_of(columns).unwrap_or_default().to_lowercase();
        // For example, `DC=files,DC=corp.example,cn=MicrosoftDNS,DC=DomainDnsZones,...`.
        let path = cell(&["distinguishedname"]);
        let in_path =
            path.split_once(",cn=microsoftdns").and_then(|(own, _)| own.rsplit("dc=").next());
        let data = cell(&["recorddata", "data", "ipv4address", "ipaddress"]);
        Record {
            line: row.line,
            zone: row
                .first_of(&["zonename", "zone"])
                .or(in_path)
                .and_then(|name| dns_name(name).ok()),
            server: dns_name(&cell(&["dnsserver", "pscomputername"])).ok(),
            listing: 0,
            name: cell(&["hostname"]),
            kind: cell(&["recordtype"]),
            ttl: time_span(&cell(&["timetolive", "ttl"])),
            // Export-Csv writes the name of the data's class in place of the data.
            data: if data.starts_with("dnsserverresourcerecord") { String::new() } else { data },
            has_timestamp: cell(&["timestamp"]).len() > 1,
        }
    });
    records.collect()
}

fn read_table<'a>(text: &'a str, export: &mut Export) -> Vec<Record<'a>> {
    let mut records = Vec::new();
    let mut zone = None;
    let mut next_zone = None;
    let mut listing = 0;
    export.each_line(text, &['#'], |line, _| {
        let lower = line.text.to_lowercase();
        let words = Vec::from_iter(lower.split_whitespace());
        if is_prompt(line.text) || lower.contains("get-dnsserverresourcerecord") {
            next_zone = zone_in_command(&words);
        } else if is_heading(&lower) {
            zone = next_zone.take();
            listing += 1;
        } else if lower.contains(char::is_alphanumeric) {
            let start = data_start(&words);
            let is_row = words.len() > 1 && (start.is_some() || is_among(words[1], "a cname wins"));
            let start = start.unwrap_or(words.len()).max(2);
            if !is_row {
                return Err("not a row of the table".into());
            }
            records.push(Record {
                line,
                zone: zone.clone(),
                listing,
                name: words[0].into(),
                kind: words[1].into(),
                ttl: Some(words[start - 1]).filter(|word| is_time(word)).and_then(time_span),
                data: words[start..].join(" "),
                has_timestamp: words.iter().filter(|word| is_time(word)).count() > 1,
                ..Record::default()
            });
        }
        Ok(())
    });
    records
}

/// Returns the zone that a `Get-DnsServerResourceRecord` command names.
fn zone_in_command(words: &[&str]) -> Option<String> {
    let option = words.iter().position(|word| word.starts_with("-zone"));
    let place = option.or(words.iter().position(|word| word.ends_with("resourcerecord")));
    let name = place.and_then(|index| words.get(index + 1)).filter(|word| !word.starts_with('-'));
    name.and_then(|name| dns_name(name.trim_matches(['"', '\''])).ok())
}

/// Returns the index of the word in a table row at which the record's data begins.
fn data_start(words: &[&str]) -> Option<usize> {
    // The data follows the time to live. A timestamp before that also contains a time.
    let last_time = words.iter().rposition(|word| is_time(word));
    let has_data = |word: &&str| {
        let is_name = word.ends_with('.') && word.contains(char::is_alphabetic) && word.len() > 5;
        is_name || word.starts_with(['[', '{']) || address(word).is_ok()
    };
    let first_data = words.iter().skip(2).position(has_data).map(|index| index + 2);
    first_data.or(last_time.map(|index| index + 1))
}

fn add_record(record: &Record, zone: &mut ZoneFact, export: &Export) -> LineResult {
    let Record { name, kind, data, .. } = record;
    let is_cut = |text: &str| contains_any(text, &ELLIPSES);
    let words = data.split(['[', ']', '{', '}', ',', ';', ' ']);
    let mut words = words.filter(|word| !word.is_empty() && !is_cut(word));
    if kind == "soa"
        && let Some(minimum) = words.nth(SOA_MINIMUM).and_then(time_span)
    {
        zone.set_negative_ttl(record.ttl, minimum);
        return Ok(());
    }
    let is_needed =
        is_among(kind, "a cname wins") || (kind == "srv" && name.starts_with(CONTROLLERS));
    let is_shortened = is_cut(name) || is_cut(data);
    // An NS record is used if it is whole, but an incomplete one is no error.
    let is_whole_ns = kind == "ns" && !data.is_empty() && !is_shortened;
    if !is_needed && !is_whole_ns {
        return Err(UNUSED_TYPE);
    }
    let owner = match name.trim_end_matches('.') {
        "@" => zone.name.clone(),
        full if full == zone.name || full.ends_with(&format!(".{}", zone.name)) => full.into(),
        label => format!("{label}.{}", zone.name),
    };
    let words = Vec::from_iter(words.filter(|word| kind != "wins" || address(word).is_ok()));
    zone.dynamic_update |= record.has_timestamp;
    let at = export.cite(record.line);
    let parsed = ResourceRecord { owner: &owner, ttl: record.ttl, kind, data: &words };
    if kind == "wins" && (words.is_empty() || is_cut(data)) {
        // Keep the servers that are shown. The error below replaces any error of the parser.
        _ = ZoneParser::default().read_record(at, &parsed, zone);
        Err("this zone looks up missing names in WINS, but not all servers are shown".into())
    } else if is_shortened {
        Err("PowerShell shortened this record; use `winstorm import --collector`".into())
    } else if words.is_empty() {
        Err("the record's data is missing; use `winstorm import --collector`".into())
    } else {
        ZoneParser::default().read_record(at, &parsed, zone)
    }
}
