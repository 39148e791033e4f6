//! Keeps the names and addresses that an import invented out of the commands of a checklist.
//!
//! A change that needs such a value becomes an instruction, which names the real computers.

use super::changes::{Change, HostChange, RecordData};
use super::checklist::Step;
use super::commands::{Script, Shell};
use super::rollout::servers_of;
use super::schedule::Phase;
use super::site::Site;
use crate::network::is_placeholder_address;
use std::net::Ipv4Addr;

const FIND_NAMES: &str = "Import the WINS database or a capture to get the names and the commands.";
const FIND_ADDRESSES: &str = "The imported files do not give every address for this step. Import a \
                              zone file or the WINS database to get the addresses and the commands.";

/// Returns the instruction for `change`, if its commands would contain an invented value.
pub(super) fn manual_step(site: &Site, change: &Change, phase: Phase) -> Option<Step> {
    let (hosts, (title, script)) = match change {
        Change::Record { zone, label, data } => {
            let addresses = match data {
                RecordData::Addresses(all) => &all[..],
                RecordData::Alias(_) => &[],
            };
            let instruction = add_name(site, label, addresses, &format!("the zone {zone}"))?;
            (servers_of(site, zone), instruction)
        }
        Change::ZoneWins(zone, servers) => {
            let action = format!("Point the WINS lookup record of {zone} to");
            (servers_of(site, zone), set_servers(site, &action, servers)?)
        }
        Change::Host(id, change) => {
            let host = site.represented_by(id).unwrap_or_else(|| id.clone());
            (vec![host], on_host(site, change)?)
        }
        _ => return None,
    };
    Some(Step::new(phase, title, hosts, script))
}

/// The title and the script of a step.
type Instruction = (String, Script);

fn on_host(site: &Site, change: &HostChange) -> Option<Instruction> {
    match change {
        HostChange::Lines(file, name, lines) => {
            let addresses = lines.iter().filter_map(|line| line.split(' ').next()?.parse().ok());
            add_name(site, name, &Vec::from_iter(addresses), file.phrase())
        }
        HostChange::DnsServers(all) => set_servers(site, "Set the DNS servers to", all),
        HostChange::Wins(all) => set_servers(site, "Use only the WINS server", all),
        _ => None,
    }
}

fn add_name(site: &Site, name: &str, addresses: &[Ipv4Addr], place: &str) -> Option<Instruction> {
    let (names, advice) = match site.represented_by(name) {
        Some(computers) => (computers, FIND_NAMES),
        None if addresses.iter().any(is_placeholder_address) => (name.into(), FIND_ADDRESSES),
        None => return None,
    };
    let script = Script::single(Shell::Manual, advice, "Delete the entries.");
    Some((format!("Add {names} to {place}"), script))
}

fn set_servers(site: &Site, action: &str, servers: &[Ipv4Addr]) -> Option<Instruction> {
    if !servers.iter().any(is_placeholder_address) {
        return None;
    }
    let mut names = Vec::new();
    for &server in servers {
        let name = site.host_at(server).map(|host| site.plan.name_of(host));
        names.push(name.map_or(server.to_string(), String::from));
    }
    let script = Script::single(Shell::Manual, FIND_ADDRESSES, "Restore the previous setting.");
    Some((format!("{action} {}", names.join(" and ")), script))
}
