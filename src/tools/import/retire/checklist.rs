//! Orders the changes of a fix into the steps of a checklist.
//!
//! Every step belongs to a [`Phase`]. [`steps`] builds the steps subject by subject and then sorts
//! them by phase. The sort is stable, so steps of one phase stay in the order in which they were
//! built. The waits are those of the [`Schedule`].
//!
//! Changes that are needed for different guesses get separate steps where possible, so that the
//! reader can skip a step after settling its guess.

use super::changes::{Change, Changes, GLOBAL_NAMES, HostChange, NameFile, RecordData};
use super::commands::dns::Record;
use super::commands::{Script, Shell, dns, hosts, join};
use super::dhcp_steps::{dhcp_steps, is_made_by_dhcp};
use super::placeholders::manual_step;
use super::rollout::{by_host, search_list, servers_of};
use super::schedule::{Phase, Schedule};
use super::site::{Host, Site, nbt_key};
use super::waits::wait_steps;
use serde::{Serialize, Serializer};
use std::fmt;
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, duration};
use winstorm_base::{SimDuration, SortedMap, sort_by_key, unique_in_order};
use winstorm_dns::DnsSoftware;
use winstorm_dns::keys::plan::DnsPlanExt;
use winstorm_language::document::Toml;
use winstorm_netbios::nbt::NbtProfile;
use winstorm_scenario::HostProfile;

/// The time after which monthly jobs have run.
const MONTH: SimDuration = SimDuration::from_days(31);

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
        // The title has two units, so round up to the smaller one. It must never say less than `time`.
        let unit = match time.secs() {
            ..3600 => 1,
            3600..172_800 => 60,
            _ => 3600,
        };
        let time = SimDuration::from_secs(time.nanos().div_ceil(unit * 1_000_000_000) * unit);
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
    schedule: &Schedule,
    profiles: &SortedMap<Change, HostProfile>,
    guess_of: &dyn Fn(&Change) -> Option<String>,
) -> Vec<Step> {
    let mut by_hand: SortedMap<_, Step> = SortedMap::new();
    let mut with_commands = Changes::new();
    for change in changes.iter().filter(|change| !is_made_by_dhcp(site, changes, change)) {
        let Some(mut step) = manual_step(site, change, Phase::of(site, changes, change)) else {
            with_commands.insert(change.clone());
            continue;
        };
        // Hosts that need the same instruction share a step.
        let hosts = std::mem::take(&mut step.hosts);
        let guess = guess_of(change);
        let shared = by_hand.entry((guess.clone(), step.title.clone()));
        shared.or_insert(Step { guess, ..step }).hosts.extend(hosts);
    }

    let mut steps = record_steps(site, &with_commands, guess_of);
    for step in by_hand.into_values() {
        steps.push(Step { hosts: unique_in_order(step.hosts.into_iter()), ..step });
    }
    steps.extend(global_names_step(site, changes, guess_of));
    steps.extend(dhcp_steps(site, changes, guess_of));
    steps.extend(host_steps(site, &with_commands, profiles, guess_of));
    for change in &with_commands {
        match change {
            Change::ZoneWins(zone, servers) => steps.push(wins_record_step(site, zone, servers)),
            Change::StopServer(id) => {
                let title = "Stop the WINS service".into();
                let script = hosts::stop_wins(&site.hosts[id]);
                steps.push(Step::new(Phase::Stop, title, vec![id.clone()], script));
            }
            _ => {}
        }
    }
    warn_of_stale_names(site, &mut steps);
    steps.extend(wait_steps(schedule));
    steps.push(observation_step(changes));
    sort_by_key(&mut steps, |step| step.phase);
    steps
}

/// Returns the step that points the WINS lookup record of the zone `name` to `servers`.
fn wins_record_step(site: &Site, name: &str, servers: &[Ipv4Addr]) -> Step {
    let hosted = site.zone(name).expect("the change is for a zone of this site");
    let title = match servers {
        [] => format!("Remove the WINS lookup record from the zone {name}"),
        _ => format!("Point the WINS lookup record of {name} to {}", join(servers, ", ")),
    };
    let script = dns::set_wins_record(name, &hosted.zone.wins, servers);
    let step = Step::new(Phase::ManualWins, title, hosted.servers[..1].to_vec(), script);
    let note = if hosted.zone.wins.is_local {
        "The record is not replicated. Repeat this on every server of the zone that has one."
    } else {
        "If the record is not replicated (`LOCAL`), omit `-Replicate`, and repeat this on every \
         server of the zone. Continue only when all of them have the change."
    };
    Step { notes: vec![Note::Remark(note.into())], ..step }
}

/// Adds a warning to the steps that make clients ask DNS, if DNS and NetBIOS disagree on a name.
fn warn_of_stale_names(site: &Site, steps: &mut [Step]) {
    let stale = site.stale_names();
    if !stale.is_empty() {
        let warning = format!(
            "DNS has another address than NetBIOS for {}. A client that finds such a \
             name by broadcast, unseen by any server, may get the address from DNS afterward.",
            abbreviate_list(&stale)
        );
        for step in steps {
            if matches!(step.phase, Phase::DnsOptions | Phase::Resolvers) {
                step.notes.push(Note::Warning(warning.clone()));
            }
        }
    }
}

/// Returns the last step, which waits for the lookups that the scenario may lack.
fn observation_step(changes: &Changes) -> Step {
    let stops_server = changes.iter().any(|change| matches!(change, Change::StopServer(_)));
    let keep =
        if stops_server { " Keep the stopped servers and their databases until then." } else { "" };
    let note = format!(
        "Only names that the scenario looks up were simulated.{keep} If a name is missing, undo the \
         steps in reverse order."
    );
    Step::wait(Phase::Observe, MONTH, "until monthly jobs have run", &note)
}

/// A record that a step adds to a zone.
struct NewRecord<'a> {
    label: &'a str,
    data: &'a RecordData,
}

/// Returns the steps that add records, one for each guess and zone.
fn record_steps(
    site: &Site,
    changes: &Changes,
    guess_of: &dyn Fn(&Change) -> Option<String>,
) -> Vec<Step> {
    let mut by_zone: SortedMap<_, Vec<NewRecord>> = SortedMap::new();
    for change in changes {
        let Change::Record { zone, label, data } = change else { continue };
        by_zone.entry((guess_of(change), zone)).or_default().push(NewRecord { label, data });
    }
    let mut steps = Vec::new();
    for ((guess, zone), added) in by_zone {
        steps.push(Step { guess, ..record_step(site, zone, &added) });
    }
    steps
}

fn record_step(site: &Site, zone: &str, added: &[NewRecord]) -> Step {
    let software = site.zone(zone).map_or(DnsSoftware::Windows, |hosted| hosted.software);
    let records = Vec::from_iter(added.iter().flat_map(|new| Record::all(new.label, new.data)));
    let labels = abbreviate_list(added.iter().map(|new| new.label));
    let title = format!("Add {labels} to the zone {zone}");
    let servers = servers_of(site, zone);
    // dnsmasq has no zone transfers, so each of its servers must be edited.
    let edited_count = if software == DnsSoftware::Dnsmasq { servers.len() } else { 1 };
    let (edited, replicas) = servers.split_at(edited_count);
    let script_for = |software| dns::add_records(software, zone, &records);
    let mut step = Step::new(Phase::Records, title, edited.to_vec(), script_for(software));
    if software == DnsSoftware::Other {
        step.variants.insert("BIND", script_for(DnsSoftware::Bind));
        step.variants.insert("Windows", script_for(DnsSoftware::Windows));
    }
    if !replicas.is_empty() && zone != GLOBAL_NAMES {
        step.notes.push(Note::Remark(format!(
            "Use the zone's primary server, and continue only when the records have reached {}.",
            abbreviate_list(replicas)
        )));
    }
    let dns_servers = site.plan.dns_servers().map(|(host, _)| site.plan.name_of(host));
    let forwarders =
        Vec::from_iter(dns_servers.filter(|id| servers.iter().all(|server| server != id)));
    if !forwarders.is_empty() {
        step.notes.push(Note::Remark(format!(
            "Continue only when `nslookup` shows that these DNS servers resolve the new names too: \
             {}. A server that has cached a negative response does so once its cache is cleared. \
             If one of them is the zone's primary server, add the records there instead.",
            forwarders.join(", ")
        )));
    }
    step.notes.extend(added.iter().filter_map(|new| note_on_record(site, software, new)));
    step
}

fn note_on_record(site: &Site, software: DnsSoftware, record: &NewRecord) -> Option<Note> {
    let label = record.label;
    let is_leased = |&address: &Ipv4Addr| site.is_leased(label, address);
    match record.data {
        RecordData::Addresses(addresses) if addresses.iter().any(is_leased) => {
            Some(Note::Warning(format!(
                "{label} gets its address from DHCP. Reserve {} for it if you have not yet, or \
                 the record will lead to another computer later.",
                join(addresses, " and ")
            )))
        }
        RecordData::Alias(_) if label.contains('_') && software != DnsSoftware::Windows => {
            Some(Note::Remark(format!(
                "{label} must be an alias: BIND refuses the whole zone if an A record has an \
                 underscore in its name."
            )))
        }
        _ => None,
    }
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
    // `None` sorts first, so the step depends on a guess only if every record does.
    let guess = changes.iter().filter(is_global).map(guess_of).min()?;
    let plan = &site.plan;
    let first = servers_of(site, GLOBAL_NAMES).into_iter().next()?;
    let servers = plan.dns_servers().filter(|(_, config)| config.software == DnsSoftware::Windows);
    let servers = servers.map(|(host, _)| plan.name_of(host).to_string());
    let others = Vec::from_iter(servers.filter(|server| *server != first));
    let title = "Enable GlobalNames on the other DNS servers".into();
    let notes =
        vec![Note::Remark(format!("Continue only when the zone has arrived from {first}."))];
    let step = Step::new(Phase::Records, title, others, dns::enable_global_names());
    (!step.hosts.is_empty()).then_some(Step { guess, notes, ..step })
}

/// A step on clients, without its hosts. The order of the fields gives the order of the steps.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Action {
    phase: Phase,
    guess: Option<String>,
    title: String,
    script: Script,
}

/// The properties that a host's new lines must share to be added in one step.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FileEdit {
    file: NameFile,
    guess: Option<String>,
    profile: HostProfile,
}

/// The lines of a [`FileEdit`], and the names that they resolve.
#[derive(Default)]
struct NewLines {
    names: Vec<String>,
    lines: Vec<String>,
}

/// Returns the steps on clients. Hosts that need the same commands share a step.
fn host_steps(
    site: &Site,
    changes: &Changes,
    profiles: &SortedMap<Change, HostProfile>,
    guess_of: &dyn Fn(&Change) -> Option<String>,
) -> Vec<Step> {
    let mut hosts_by_action: SortedMap<Action, Vec<String>> = SortedMap::new();
    for (id, changes) in by_host(changes) {
        let Some(host) = site.hosts.get(id) else { continue };
        let client = Client { site, id, host, changes: &changes, profiles, guess_of };
        let settings = changes.iter().filter_map(|change| client.setting_action(change));
        for action in settings.chain(client.file_actions()).chain(client.search_list_action()) {
            let name = site.represented_by(id).unwrap_or_else(|| id.into());
            hosts_by_action.entry(action).or_default().push(name);
        }
    }
    let mut steps = Vec::new();
    for (Action { phase, guess, title, script }, hosts) in hosts_by_action {
        let note = note_on(&script, hosts.len());
        let notes = Vec::from_iter(note.map(|text| Note::Remark(text.into())));
        let hosts = unique_in_order(hosts.into_iter());
        steps.push(Step { guess, notes, ..Step::new(phase, title, hosts, script) });
    }
    steps
}

/// One host with its changes. `profiles` and `guess_of` are the arguments of [`steps`].
struct Client<'a> {
    site: &'a Site,
    id: &'a str,
    host: &'a Host,
    changes: &'a [&'a HostChange],
    profiles: &'a SortedMap<Change, HostProfile>,
    guess_of: &'a dyn Fn(&Change) -> Option<String>,
}

impl Client<'_> {
    /// Returns the action for `change`, if the change has one of its own.
    fn setting_action(&self, change: &HostChange) -> Option<Action> {
        let host = &Host { profile: self.profile_for(change), ..self.host.clone() };
        let action = |title: &str, script| {
            let (phase, guess) = (Phase::on_host(change), self.guess_for(change));
            Some(Action { phase, guess, title: title.into(), script })
        };
        match change {
            // `file_actions` and `search_list_action` combine these changes.
            HostChange::Lines(..) | HostChange::Suffix(_) => None,
            HostChange::Exempt => None,
            HostChange::DnsServers(servers) => {
                action("Set the DNS servers", hosts::set_dns_servers(host, servers))
            }
            HostChange::SambaUsesDns => {
                action("Add `host` to Samba's `name resolve order`", hosts::make_samba_use_dns())
            }
            HostChange::HybridNode => {
                action("Change the node type from P to H", hosts::make_hybrid_node(host))
            }
            HostChange::Wins(servers) => {
                let title = match servers[..] {
                    [] => "Remove the manually configured WINS servers".into(),
                    _ => format!("Use only the WINS server at {}", join(servers, " and ")),
                };
                action(&title, hosts::set_wins_servers(host, servers))
            }
            HostChange::NetbiosOff => action("Disable NetBIOS", hosts::disable_netbios(host)),
            HostChange::LlmnrOff => action("Disable LLMNR", hosts::disable_llmnr(host)),
        }
    }

    /// Returns the actions that add lines to the LMHOSTS and hosts files.
    fn file_actions(&self) -> Vec<Action> {
        let mut actions = Vec::new();
        for (FileEdit { file, guess, profile }, NewLines { names, lines }) in self.file_edits() {
            let host = &Host { profile, ..self.host.clone() };
            let action = |title, script| Action {
                phase: Phase::Clients,
                guess: guess.clone(),
                title,
                script,
            };
            if file == NameFile::Lmhosts && !host.is_samba() && self.is_lmhosts_disabled() {
                actions.push(action("Enable LMHOSTS lookup".into(), hosts::enable_lmhosts(host)));
            }
            let script = match file {
                NameFile::Lmhosts => hosts::add_lmhosts(host, &lines),
                NameFile::Hosts => hosts::add_hosts_lines(host, &lines),
            };
            let names = abbreviate_list(unique_in_order(names.into_iter()));
            actions.push(action(format!("Add {names} to {}", file.phrase()), script));
        }
        actions
    }

    fn file_edits(&self) -> SortedMap<FileEdit, NewLines> {
        let mut edits: SortedMap<FileEdit, NewLines> = SortedMap::new();
        for &change in self.changes {
            let HostChange::Lines(file, name, lines) = change else { continue };
            let (guess, profile) = (self.guess_for(change), self.profile_for(change));
            let added = edits.entry(FileEdit { file: *file, guess, profile }).or_default();
            added.names.push(name.clone());
            added.lines.extend(lines.iter().cloned());
        }
        edits
    }

    fn search_list_action(&self) -> Option<Action> {
        let list = search_list(self.site, self.host, self.changes)?;
        let suffixes = self.changes.iter().filter(|change| matches!(change, HostChange::Suffix(_)));
        Some(Action {
            phase: Phase::Resolvers,
            // `None` sorts first, so the action depends on a guess only if every suffix does.
            guess: suffixes.map(|change| self.guess_for(change)).min().flatten(),
            title: format!("Set the DNS suffix search list to {}", list.join(", ")),
            script: hosts::set_search_list(self.host, &list),
        })
    }

    fn is_lmhosts_disabled(&self) -> bool {
        let setting = self.site.setting(self.id, &nbt_key(NbtProfile::USES_LMHOSTS));
        setting.is_some_and(|setting| matches!(setting.value, Toml::Switch(false)))
    }

    fn guess_for(&self, change: &HostChange) -> Option<String> {
        (self.guess_of)(&Change::Host(self.id.into(), change.clone()))
    }

    /// Returns the operating system for which the commands of `change` are written.
    fn profile_for(&self, change: &HostChange) -> HostProfile {
        let profile = self.profiles.get(&Change::Host(self.id.into(), change.clone()));
        profile.copied().unwrap_or(self.host.profile)
    }
}

/// Returns the advice that goes with a script for `count` clients, if any.
fn note_on(script: &Script, count: usize) -> Option<&'static str> {
    if script.advice.is_none() && script.shell == Shell::Powershell && count > 1 {
        return Some("In a domain, a Group Policy startup script can run these commands.");
    }
    script.advice
}
