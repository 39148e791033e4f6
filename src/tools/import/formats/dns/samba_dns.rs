//! Reads the output of `samba-tool dns query SERVER ZONE @ ALL`, which lists the names directly
//! below a zone.
//!
//! The listing does not state the zone's name, and does not descend to the children of a name.

use super::zone::{UNUSED_TYPE, guess_zone_name};
use crate::facts::{Export, ZoneFact};
use crate::formats::text::fields::{address, dns_name, duration};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use winstorm_base::SimDuration;
use winstorm_dns::DnsSoftware;

pub(crate) fn is_typical(line: &str) -> bool {
    line.starts_with("name=") && line.contains(", records=") || line.contains(" (flags=")
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let mut owner = String::new();
    export.each_line(text, &['#'], |line, export| {
        let text = line.text.to_lowercase();
        if let Some((name, _)) =
            text.strip_prefix("name=").and_then(|rest| rest.split_once(", records="))
        {
            owner = name.into();
            // Only the zone of a domain has this child, and its primary server is a controller.
            if name == "_msdcs"
                && let Some(zone) = export.zones.last_mut()
            {
                zone.controller = zone.servers.first().cloned();
            }
            return Ok(());
        } else if text.starts_with("password for [") {
            return Ok(());
        }
        let expected = "expected a name or a DNS record";
        let (record, properties) = text.rsplit_once(" (flags=").ok_or(expected)?;
        let (kind, data) = record.split_once(": ").ok_or(expected)?;
        let ttl = time_in(properties.trim_end_matches(')'), "ttl=");
        read_record(line, &owner, kind, data, ttl, export)
    });
    // The records of a reverse zone are all of unused types.
    export.zones.retain(|zone| zone.addresses.len() + zone.aliases.len() > 0);
}

/// Returns the time that follows `key` in a list of `fields` with commas.
fn time_in(fields: &str, key: &str) -> Option<SimDuration> {
    fields.split(", ").find_map(|field| duration(field.strip_prefix(key)?).ok())
}

fn read_record(
    line: ExportLine,
    owner: &str,
    kind: &str,
    data: &str,
    ttl: Option<SimDuration>,
    export: &mut Export,
) -> LineResult {
    let at = export.cite(line);
    if kind == "soa" || export.zones.is_empty() {
        let primary = data.split(", ").find_map(|field| dns_name(field.strip_prefix("ns=")?).ok());
        let name = guess_zone_name(&export.base_name(), primary.as_deref());
        let why = "the zone name is derived from the name of the file or its server; name the file \
                   ZONE.txt";
        export.warn(line, LineIssue::guessed(why));
        let at = at.clone();
        let servers = Vec::from_iter(primary);
        export.zones.push(ZoneFact {
            at,
            name,
            servers,
            software: Some(DnsSoftware::Samba),
            has_apex: kind == "soa",
            ..Default::default()
        });
    }
    let zone = export.zones.last_mut().expect("the first record adds a zone");
    let name = dns_name(owner).or(Err(LineIssue::warning(
        "the name is not a valid DNS host name, so the record is not imported",
    )));
    if kind == "soa"
        && let Some(minimum) = time_in(data, "minttl=")
    {
        zone.set_negative_ttl(ttl, minimum);
    }
    match kind {
        "soa" | "ns" | "a" if owner.is_empty() => {}
        "a" => {
            let name = name?;
            zone.add_ttl(&name, ttl);
            zone.addresses.push((at, name, address(data)?));
        }
        "cname" => {
            let name = name?;
            zone.add_ttl(&name, ttl);
            zone.aliases.push((at, name, dns_name(data)?));
        }
        _ => return Err(UNUSED_TYPE),
    }
    Ok(())
}
