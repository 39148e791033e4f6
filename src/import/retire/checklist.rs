//! Orders the changes of a fix into the steps of a checklist.

use super::changes::{Change, Changes, GLOBAL_NAMES, HostChange, RecordData};
use super::commands::dns::Record;
use super::commands::{Script, Shell, dns, hosts, join};
use super::dhcp_steps::dhcp_steps;
use super::placeholders::manual_step;
use super::rollout::{by_host, search_list, servers_of};
use super::site::nbt_key;
use super::site::{Host, Site};
use serde::{Serialize, Serializer};
use std::fmt;
use winstorm_base::figures::{abbreviate_list, duration};
use winstorm_base::{SimDuration, SortedMap, sort_by_key, unique_in_order};
use winstorm_dns::DnsSoftware;
use winstorm_dns::model::plan::DnsPlanExt;
use winstorm_language::document::Toml;
use winstorm_netbios::nbt::NbtProfile;
use winstorm_scenario::HostProfile;

/// The time after which monthly jobs have run.
const MONTH: SimDuration = SimDuration::from_days(31);

/// The parts of a checklist, in order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Phase {
    Records,
    DnsOptions,
    Clients,
    /// The steps that make clients ask DNS. They follow the local lines that override DNS.
    Resolvers,
    NetbiosOptions,
    Leases,
    ManualWins,
    Stop,
    Disable,
    Observe,
}

#[derive(Debug, Serialize)]
pub(super) struct Step {
    #[serde(skip)]
    pub phase: Phase,
    pub title: String,
    /// The hosts on which to run the commands, by their names in the scenario. A placeholder is
    /// replaced by a phrase that begins with "each", and a missing partner by one with "the".
    pub hosts: Vec<String>,
    #[serde(flatten)]
    pub script: Script,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait_s: Option<u64>,
    pub notes: Vec<Note>,
    /// The guess that makes this step necessary if it is wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guess: Option<String>,
    /// The same step for particular programs, if the server's program is unknown.
    #[serde(skip_serializing_if = "SortedMap::is_empty")]
    pub variants: SortedMap<&'static str, Script>,
}

impl Step {
    pub(super) fn new(phase: Phase, title: String, hosts: Vec<String>, script: Script) -> Step {
        Step {
            phase,
            title,
            hosts,
            script,
            wait_s: None,
            notes: Vec::new(),
            guess: None,
            variants: SortedMap::new(),
        }
    }

    pub(super) fn wait(phase: Phase, time: SimDuration, reason: &str, note: &str) -> Step {
        let title = format!("Wait {}, {reason}", duration(time.as_secs_f64()));
        let step = Step::new(phase, title, Vec::new(), Script::new(Shell::Manual, vec![], vec![]));
        Step { wait_s: Some(time.secs()), notes: vec![Note::Remark(note.into())], ..step }
    }
}

/// A paragraph that accompanies a step. A note is serialized as the text that it displays.
#[derive(Debug)]
pub(super) enum Note {
    Remark(String),
    /// A risk of the step. Unlike remarks, warnings also appear in the summary.
    Warning(String),
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Note::Remark(text) => f.write_str(text),
            Note::Warning(text) => write!(f, "Warning: {text}"),
        }
    }
}

impl Serialize for Note {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// Returns the steps that make `changes`. `guess_of` names the guess that a change is needed for.
/// `profiles` has the changes that are meant for another operating system than the scenario's.
pub(super) fn steps(
    site: &Site,
    changes: &Changes,
    profiles: &SortedMap<Change, HostProfile>,
    guess_of: &dyn Fn(&Change) -> Option<String>,
) -> Vec<Step> {
    let mut by_hand: SortedMap<_, Step> = SortedMap::new();
    let mut with_commands = Changes::new();
    for change in changes.iter().filter(|change| !is_made_by_dhcp(site, changes, change)) {
        let Some(mut step) = manual_step(site, change) else {
            with_commands.insert(change.clone());
            continue;
        };
        // Hosts that need the same instruction share a step.
        let hosts = std::mem::take(&mut step.hosts);
        let guess = guess_of(change);
        let shared = by_hand.entry((guess.clone(), step.title.clone()));
        shared.or_insert(Step { guess, ..step }).hosts.extend(hosts);
    }
    let mut all = record_steps(site, &with_commands, guess_of);
    for step in by_hand.into_values() {
        all.push(Step { hosts: unique_in_order(step.hosts.into_iter()), ..step });
    }
    all.extend(global_names_step(site, changes, guess_of));
    all.extend(dhcp_steps(site, changes, guess_of));
    all.extend(host_steps(site, &with_commands, profiles, guess_of));
    for change in &with_commands {
        match change {
            Change::ZoneWins(name, servers) => {
                let zone = site.zone(name).expect("the change is for a zone of this site");
                let title = match &servers[..] {
                    [] => format!("Remove the WINS lookup record from the zone {name}"),
                    _ => {
                        format!("Point the WINS lookup record of {name} to {}", join(servers, ", "))
                    }
                };
                let script = dns::set_wins_record(name, &zone.zone.wins, servers);
                let step = Step::new(Phase::ManualWins, title, zone.servers[..1].to_vec(), script);
                let note = if zone.zone.wins.is_local {
                    "The record is not replicated. Repeat this on every server of the zone that has one."
                } else {
                    "If the record is not replicated (`LOCAL`), omit `-Replicate`, and repeat this on \
                     every server of the zone."
                };
                all.push(Step { notes: vec![Note::Remark(note.into())], ..step });
            }
            Change::StopServer(id) => {
                let script = hosts::stop_wins(&site.hosts[id]);
                all.push(Step::new(
                    Phase::Stop,
                    "Stop the WINS service".into(),
                    vec![id.clone()],
                    script,
                ));
            }
            _ => {}
        }
    }
    let stale = site.stale_names();
    if !stale.is_empty() {
        let warning = format!(
            "DNS has another address than NetBIOS for {}. A client that finds such a \
             name by broadcast, unseen by any server, may get the address from DNS afterward.",
            abbreviate_list(&stale)
        );
        for step in &mut all {
            if matches!(step.phase, Phase::DnsOptions | Phase::Resolvers) {
                step.notes.push(Note::Warning(warning.clone()));
            }
        }
    }
    let stops_server = changes.iter().any(|change| matches!(change, Change::StopServer(_)));
    let keep =
        if stops_server { " Keep the stopped servers and their databases until then." } else { "" };
    let note = format!(
        "Only names that the scenario looks up were verified.{keep} If a name is missing, undo the \
         steps in reverse order."
    );
    all.push(Step::wait(Phase::Observe, MONTH, "until monthly jobs have run", &note));
    sort_by_key(&mut all, |step| step.phase);
    all
}

/// Returns `true` if `change` is for a host that gets the setting from DHCP, so that the step on the
/// server makes the change. A host that keeps a retired server needs a manual setting.
fn is_made_by_dhcp(site: &Site, changes: &Changes, change: &Change) -> bool {
    match change {
        Change::Host(id, HostChange::Wins(_)) => {
            site.hosts.get(id).is_some_and(|host| host.has_leased_wins)
                && !changes.contains(&Change::Host(id.clone(), HostChange::Exempt))
        }
        Change::Host(id, HostChange::HybridNode) => {
            site.hosts.get(id).is_some_and(|host| host.has_leased_node_type)
        }
        _ => false,
    }
}

fn record_steps(
    site: &Site,
    changes: &Changes,
    guess_of: &dyn Fn(&Change) -> Option<String>,
) -> Vec<Step> {
    let mut by_zone: SortedMap<_, Vec<(&String, &RecordData)>> = SortedMap::new();
    for change in changes {
        let Change::Record { zone, label, data } = change else { continue };
        by_zone.entry((guess_of(change), zone)).or_default().push((label, data));
    }
    let step = |((guess, zone), added): ((_, &String), Vec<(&String, &RecordData)>)| {
        let software = site.zone(zone).map_or(DnsSoftware::Windows, |hosted| hosted.software);
        let records =
            Vec::from_iter(added.iter().flat_map(|(label, data)| Record::all(label, data)));
        let labels = abbreviate_list(added.iter().map(|&(label, ..)| label));
        let title = format!("Add {labels} to the zone {zone}");
        let mut servers = servers_of(site, zone);
        // dnsmasq has no zone transfers.
        let others =
            servers.split_off(if software == DnsSoftware::Dnsmasq { servers.len() } else { 1 });
        let script = dns::add_records(software, zone, &records);
        let mut step = Step { guess, ..Step::new(Phase::Records, title, servers, script) };
        if software == DnsSoftware::Other {
            let variant = |name, software| (name, dns::add_records(software, zone, &records));
            step.variants =
                [variant("BIND", DnsSoftware::Bind), variant("Windows", DnsSoftware::Windows)]
                    .into();
        }
        if !others.is_empty() && zone != GLOBAL_NAMES {
            step.notes.push(Note::Remark(format!(
                "Use the zone's primary server, and check that the records reach {}.",
                abbreviate_list(others)
            )));
        }
        let holders = servers_of(site, zone);
        let forwarders = site.plan.dns_servers().map(|(host, _)| site.plan.name_of(host));
        let forwarders =
            Vec::from_iter(forwarders.filter(|id| holders.iter().all(|holder| holder != id)));
        if !forwarders.is_empty() {
            step.notes.push(Note::Remark(format!(
                "Check with `nslookup` that these DNS servers resolve the new names too: {}. If one \
                 of them is the zone's primary server, add the records there instead.",
                forwarders.join(", ")
            )));
        }
        for (label, data) in added {
            match data {
                RecordData::Addresses(all)
                    if all.iter().any(|&address| site.is_leased(label, address)) =>
                {
                    step.notes.push(Note::Warning(format!(
                        "{label} gets its address from DHCP. Reserve {} for it if you have \
                         not yet, or the record will lead to another computer later.",
                        join(all, " and ")
                    )));
                }
                RecordData::Alias(_) if label.contains('_') && software != DnsSoftware::Windows => {
                    step.notes.push(Note::Remark(format!(
                        "{label} must be an alias: BIND refuses the whole zone if an A record has \
                         an underscore in its name."
                    )));
                }
                _ => {}
            }
        }
        step
    };
    by_zone.into_iter().map(step).collect()
}

/// Returns the step that enables GlobalNames on the Windows DNS servers other than the one on which
/// the zone is created. The setting is not replicated with the zone.
fn global_names_step(
    site: &Site,
    changes: &Changes,
    guess_of: &dyn Fn(&Change) -> Option<String>,
) -> Option<Step> {
    let is_global =
        |change: &&Change| matches!(change, Change::Record { zone, .. } if zone == GLOBAL_NAMES);
    let guess = changes.iter().filter(is_global).map(guess_of).min()?;
    let plan = &site.plan;
    let first = servers_of(site, GLOBAL_NAMES).into_iter().next()?;
    let servers = plan.dns_servers().filter(|(_, config)| config.software == DnsSoftware::Windows);
    let servers = servers.map(|(host, _)| plan.name_of(host).to_string());
    let others = Vec::from_iter(servers.filter(|server| *server != first));
    let title = "Enable GlobalNames on the other DNS servers".into();
    let notes = vec![Note::Remark(format!("Check that the zone has arrived from {first}."))];
    let step = Step::new(Phase::Records, title, others, dns::enable_global_names());
    (!step.hosts.is_empty()).then_some(Step { guess, notes, ..step })
}

/// Returns the steps on clients. Hosts that need the same commands share a step.
fn host_steps(
    site: &Site,
    changes: &Changes,
    profiles: &SortedMap<Change, HostProfile>,
    guess_of: &dyn Fn(&Change) -> Option<String>,
) -> Vec<Step> {
    let mut shared: SortedMap<_, Vec<String>> = SortedMap::new();
    for (id, own) in by_host(changes) {
        let Some(host) = site.hosts.get(id) else { continue };
        let guess_of = |change: &HostChange| guess_of(&Change::Host(id.into(), change.clone()));
        let mut add = |phase, guess, title: String, script| {
            let host = site.represented_by(id).unwrap_or_else(|| id.into());
            shared.entry((phase, guess, title, script)).or_default().push(host);
        };
        let mut files: SortedMap<_, (Vec<String>, Vec<String>)> = SortedMap::new();
        for &change in &own {
            let guess = guess_of(change);
            let profile = profiles.get(&Change::Host(id.into(), change.clone()));
            let host = &Host { profile: *profile.unwrap_or(&host.profile), ..host.clone() };
            let (phase, title, script) = match change {
                HostChange::Lmhosts(name, added) => {
                    let (names, lines) = files.entry((true, guess, host.profile)).or_default();
                    names.push(name.text_in(site.plan.code_page).to_string());
                    lines.extend(added.iter().cloned());
                    continue;
                }
                HostChange::HostsLine(name, address) => {
                    let (names, lines) = files.entry((false, guess, host.profile)).or_default();
                    names.push(name.to_string());
                    lines.push(format!("{address} {name}"));
                    continue;
                }
                HostChange::Suffix(_) | HostChange::Exempt => continue,
                HostChange::DnsServers(all) => (
                    Phase::Resolvers,
                    "Set the DNS servers".into(),
                    hosts::set_dns_servers(host, all),
                ),
                HostChange::SambaUsesDns => (
                    Phase::Resolvers,
                    "Add `host` to Samba's `name resolve order`".into(),
                    hosts::make_samba_use_dns(),
                ),
                HostChange::HybridNode if own.contains(&&HostChange::Wins(Vec::new())) => continue,
                HostChange::HybridNode => {
                    let title = "Change the node type from P to H".into();
                    (Phase::Clients, title, hosts::make_hybrid_node(host))
                }
                HostChange::Wins(all)
                    if all.is_empty() && own.contains(&&HostChange::HybridNode) =>
                {
                    let title = "Remove the manually configured WINS servers and the node type P";
                    let script = hosts::set_wins_servers(host, all);
                    (Phase::ManualWins, title.into(), script.and(hosts::make_hybrid_node(host)))
                }
                HostChange::Wins(all) if all.is_empty() => {
                    let title = "Remove the manually configured WINS servers".into();
                    (Phase::ManualWins, title, hosts::set_wins_servers(host, all))
                }
                HostChange::Wins(all) => {
                    let title = format!("Use only the WINS server at {}", join(all, " and "));
                    (Phase::Clients, title, hosts::set_wins_servers(host, all))
                }
                HostChange::NetbiosOff => {
                    (Phase::Disable, "Disable NetBIOS".into(), hosts::disable_netbios(host))
                }
                HostChange::LlmnrOff => {
                    (Phase::Disable, "Disable LLMNR".into(), hosts::disable_llmnr(host))
                }
            };
            add(phase, guess, title, script);
        }
        for ((is_lmhosts, guess, profile), (names, lines)) in files {
            let host = &Host { profile, ..host.clone() };
            let (file, script) = if is_lmhosts {
                ("LMHOSTS", hosts::add_lmhosts(host, &lines))
            } else {
                ("hosts", hosts::add_hosts_lines(host, &lines))
            };
            let names = abbreviate_list(unique_in_order(names.into_iter()));
            let uses = site.setting(id, &nbt_key(NbtProfile::USES_LMHOSTS));
            if is_lmhosts
                && !host.is_samba()
                && uses.is_some_and(|setting| matches!(setting.value, Toml::Switch(false)))
            {
                add(
                    Phase::Clients,
                    guess.clone(),
                    "Enable LMHOSTS lookup".into(),
                    hosts::enable_lmhosts(host),
                );
            }
            add(Phase::Clients, guess, format!("Add {names} to the {file} file"), script);
        }
        if let Some(list) = search_list(site, host, &own) {
            let suffixes = own.iter().filter(|change| matches!(change, HostChange::Suffix(_)));
            let guess = suffixes.map(|change| guess_of(change)).min().flatten();
            let title = format!("Set the DNS suffix search list to {}", list.join(", "));
            add(Phase::Resolvers, guess, title, hosts::set_search_list(host, &list));
        }
    }
    let step = |((phase, guess, title, script), hosts): ((_, _, _, Script), Vec<String>)| {
        let note = note_on(&script, hosts.len());
        let notes = Vec::from_iter(note.map(|text| Note::Remark(text.into())));
        Step { guess, notes, ..Step::new(phase, title, unique_in_order(hosts.into_iter()), script) }
    };
    shared.into_iter().map(step).collect()
}

/// Returns the advice that goes with a script for `count` clients, if any.
fn note_on(script: &Script, count: usize) -> Option<&'static str> {
    let mentions = |text| script.commands.iter().any(|command| command.contains(text));
    if mentions("/etc/resolv.conf") {
        Some(
            "If a DHCP client, NetworkManager or systemd-resolved writes this file, make the change there.",
        )
    } else if mentions("EnableMulticast") {
        Some(
            "In a domain, enable the Group Policy setting \"Turn off multicast name resolution\" \
             instead (Computer Configuration, Administrative Templates, Network, DNS Client).",
        )
    } else if mentions("drivers") || mentions("/etc/hosts") || mentions("/etc/samba/lmhosts") {
        Some(
            "These lines must be updated by hand if an address changes. Reserve any leased address.",
        )
    } else {
        (script.shell == Shell::Powershell && count > 1)
            .then_some("In a domain, a Group Policy startup script can run these commands.")
    }
}
