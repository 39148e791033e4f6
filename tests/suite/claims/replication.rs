//! Tries to refute what a survival table says about replication. After the failure, a new computer registers
//! its name with each server, and a plain run of a week shows which servers get it.

use crate::lab::{holds, plugins, run};
use crate::support::assert_no_problems;
use crate::support::campaign::for_each_scenario;
use crate::support::files::temp_file;
use std::collections::BTreeSet;
use winstorm_base::RngFactory;
use winstorm_explore::studies::results::survival::{CaseResult, Failure, Survival};
use winstorm_explore::{SurvivalOptions, SurvivalStudy, TrialRunner};
use winstorm_scenario::load_sweep;
use winstorm_test_size::sized;

/// The schedules of pulls. The last ones are longer than any case of the table is run.
const SCHEDULES: [&str; 5] = [
    "interval = '15min'",
    "interval = '1h'",
    "interval = 'none'",
    "interval = '12h'",
    "interval = '24h', at = '23:00'",
];
/// Of the pairs of failures, one in this many is checked.
const PAIR_STEP: usize = 23;

/// Pairs of the server with which a name is registered, and a server that gets it.
type Deliveries = BTreeSet<(String, String)>;

/// Servers `w0`, `w1` and so on, each with a subnet and a site of its own.
struct Network {
    servers: u64,
    text: String,
}

impl Network {
    fn generate(seed: u64, servers: u64) -> Network {
        let random = &mut RngFactory::new(seed).stream("replication");
        let mut text = String::from("title = 'generated'\n");
        for own in 0..servers {
            text +=
                &format!("subnet.s{own} = {{ network = '10.{own}.0.0/16', site = 'x{own}' }}\n");
            let parent = random.between(0, own.max(1) - 1);
            for other in (0..own).filter(|&other| other == parent || random.between(0, 3) == 0) {
                text += &format!("link.l{other}{own}.joins = ['s{other}', 's{own}']\n");
            }
        }
        for own in 0..servers {
            let (mut pulls, mut pushes, mut banned) = (Vec::new(), Vec::new(), Vec::new());
            for other in (0..servers).filter(|&other| other != own) {
                if random.between(0, 9) < 6 {
                    let schedule = SCHEDULES[random.between(0, 4) as usize];
                    pulls.push(format!("{{ host = 'w{other}', {schedule} }}"));
                }
                pushes.extend((random.between(0, 9) < 3).then(|| format!("'w{other}'")));
                banned.extend((random.between(0, 19) == 0).then(|| format!("'w{other}'")));
            }
            text += &format!("host.w{own}.on = 's{own}'\n");
            text += &format!(
                "host.w{own}.wins.only_configured_partners = {}\n",
                random.between(0, 1) == 0
            );
            for (key, list) in
                [("pull_from", pulls), ("push_to", pushes), ("persona_non_grata", banned)]
            {
                if !list.is_empty() {
                    text += &format!("host.w{own}.wins.{key} = [{}]\n", list.join(", "));
                }
            }
        }
        Network { servers, text }
    }

    /// Returns where the new names are a week after `faults`. A server that works has its own. If the network
    /// `is_busy`, further computers keep coming, so that the servers send notifications.
    fn deliveries(&self, faults: &[&Failure], is_busy: bool) -> Deliveries {
        let mut text = format!("duration = '7d'\n{}", self.text);
        for own in 0..self.servers {
            let keys = format!("on = 's{own}', nbt.servers = ['w{own}']");
            text += &format!("host.new{own} = {{ {keys}, boot = '3h' }}\n");
            for wave in (1..=12).filter(|_| is_busy) {
                text += &format!(
                    "host.'pc{own}-{wave}-{{1..10}}' = {{ {keys}, boot = '{}h' }}\n",
                    wave * 12
                );
            }
        }
        for Failure { kind, name, title, .. } in faults {
            let fault = match kind.as_str() {
                "link" | "router" | "subnet" => format!("{kind}_down = '{name}'"),
                _ if title.ends_with("cut off") => format!("site_cut_off = '{name}'"),
                "site" => format!("power_cut = 'site {name}'"),
                _ => format!("power_cut = '{name}'"),
            };
            text += &format!("[[fault]]\nat = '2h'\n{fault}\n");
        }
        let all = || (0..self.servers).flat_map(|from| (0..self.servers).map(move |to| (from, to)));
        for (from, to) in all() {
            text += &format!(
                "[[expect]]\ngoal = '{from} to {to}'\nafter = '167h'\nwithin = '1s'\n\
                 server_knows = {{ server = 'w{to}', name = 'new{from}' }}\n"
            );
        }
        let result = run(&text);
        let delivered = all().filter(|(from, to)| holds(&result, &format!("{from} to {to}")));
        delivered.map(|(from, to)| (format!("w{from}"), format!("w{to}"))).collect()
    }
}

/// Returns the problems with the table of one network, and the number of cases in which replication stops.
fn refute(seed: u64) -> (Vec<String>, usize) {
    let tries_pairs = seed.is_multiple_of(4);
    let network = Network::generate(seed, if tries_pairs { 3 } else { 3 + seed % 3 });
    let (_folder, path) = temp_file("case.toml", &format!("duration = '1h'\n{}", network.text));
    let loaded = load_sweep(&plugins(), &path, &[], &[]);
    let loaded = loaded.unwrap_or_else(|errors| panic!("{errors}\n{}", network.text));
    let options = SurvivalOptions { kinds: Vec::new(), tries_pairs, ..SurvivalOptions::default() };
    let study =
        SurvivalStudy::run(&loaded, &options, Vec::new(), &|_| {}, &TrialRunner::new(1, &|| false));
    let table = study.unwrap_or_else(|error| panic!("{error}\n{}", network.text)).table;

    let usual = [true, false].map(|is_busy| network.deliveries(&[], is_busy));
    let (mut problems, mut stops) = (Vec::new(), 0);
    for (index, (_, CaseResult { case, outcome, .. })) in table.cases().enumerate() {
        if case.second().is_some() && index % PAIR_STEP != 0 {
            continue;
        }
        let faults = Vec::from_iter(
            [case.first()].into_iter().chain(case.second()).map(|own| &table.failures[own]),
        );
        let lost = |is_busy: bool| {
            let after = network.deliveries(&faults, is_busy);
            let works = |server: &String| after.contains(&(server.clone(), server.clone()));
            let missing = usual[usize::from(!is_busy)].difference(&after);
            Deliveries::from_iter(missing.filter(|(from, to)| works(from) && works(to)).cloned())
        };
        let mut claimed = Deliveries::new();
        for gap in &outcome.replication_gaps {
            for from in &gap.from {
                claimed.extend(gap.to.iter().map(|to| (from.clone(), to.clone())));
            }
        }
        let (when_busy, when_quiet) = (lost(true), lost(false));
        stops += usize::from(!when_busy.is_empty());
        if claimed != when_busy
            || (outcome.verdict == Survival::ReplicationStops) == when_busy.is_empty()
            || !outcome.is_doubtful() && when_quiet.difference(&claimed).next().is_some()
        {
            problems.push(format!(
                "{}: {:?} with {claimed:?}, but {when_busy:?} are lost, and {when_quiet:?} if quiet\n{}",
                case.title(&table.failures),
                outcome.verdict,
                network.text
            ));
        }
    }
    (problems, stops)
}

#[test]
fn new_names_travel_exactly_where_the_table_says() {
    let mut problems = Vec::new();
    let results = for_each_scenario(sized(24, 4), refute, &mut problems);
    let mut stops = 0;
    for (seed, (found, count)) in results {
        problems.extend(found.into_iter().map(|problem| (seed, problem)));
        stops += count;
    }
    assert_no_problems(&Vec::from_iter(
        problems.iter().map(|(seed, text)| format!("network {seed}: {text}")),
    ));
    assert!(stops > 0, "no failure has stopped replication");
}
