//! Confirms the two figures of the browse lists from what probe clients are answered.
//!
//! A probe on each subnet asks every host there for its browse list, over SMB. A host that answers at
//! all is running. All hosts run Windows, because Samba returns a list even if it is no browser.

use super::generator::Random;
use crate::support::campaign::scenario_numbers;
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};
use winstorm::RunResult;
use winstorm::machine::{SimDuration, SimTime};
use winstorm::plugin::InstalledService;
use winstorm::sim::{HostContext, Service, StopKind};
use winstorm_base::Outbox;
use winstorm_browser::fetch::{
    FetchFailure, FetchRequest, ListQuestion, ListSessions, ListSource, SessionEvent,
    SessionOutput, SessionProfile,
};
use winstorm_browser::wire::browse::ServerType;
use winstorm_browser::wire::smb::rap::{ListResponse, NOT_ACCEPTED};
use winstorm_explore::RunOptions;
use winstorm_scenario::InstalledPlan;
use winstorm_sim::net::{StreamEvent, TcpConfig, TcpStreamId};
use winstorm_test_size::sized;
use winstorm_test_support::lab;
use winstorm_wire::{NetbiosName, Suffix};

/// The times between two rounds of requests, in seconds. The second is used only if the first has not
/// confirmed the figures, because a list can be wrong for a few seconds between two rounds.
const ROUNDS_S: [u64; 2] = [10, 1];
/// The length of the start-up, and the time for which an entry must last.
const QUARTER_HOUR_S: u64 = 900;
/// A host answers up to this long before it announces itself.
const ANNOUNCEMENT_S: u64 = 5;
const METRICS: [&str; 2] = ["browser.listing_time", "browser.stale_time"];

#[derive(Clone, Debug)]
struct Host {
    name: NetbiosName,
    subnet: u64,
    address: Ipv4Addr,
}

struct Network {
    text: String,
    subnets: u64,
    /// Whether a domain controller merges the lists. In a workgroup, each subnet lists only itself.
    is_domain: bool,
    hosts: Vec<Host>,
}

/// The list that each host returned in one round, by the host's index. The list is empty if the host
/// keeps none, and absent if the host did not answer.
type Round = BTreeMap<usize, BTreeSet<NetbiosName>>;

impl Network {
    fn generate(number: u64) -> Network {
        let mut random = Random::new(number, "browse lists");
        let subnets = random.between(1, 3);
        // The last 30 s let the probes see the end of a fault in the last minute.
        let text = format!(
            "title = 'browse lists'\nseed = {number}\nduration = '{}min 30s'\ndomain.corp = 'CORP'\n\
             subnet = {{ s1 = '10.1.0.0/24', s2 = '10.2.0.0/24', s3 = '10.3.0.0/24', \
             spare = '10.4.0.0/24' }}\nrouter.gate.on = ['s1', 's2', 's3', 'spare']\n\
             host.wins = {{ on = 's1', wins = {{}} }}\n\
             workload.users.browsing = {{ hosts = 'user-*', every = '20min', from = '12min' }}\n",
            random.between(70, 140)
        );
        let mut network =
            Network { text, subnets, is_domain: !random.one_in(4), hosts: Vec::new() };
        let mut victims = Vec::new();
        if network.is_domain {
            network.add_host("pdc", 1, 10, "nbt.role = 'pdc', browser = true");
            victims.push("pdc".to_string());
        }
        for subnet in 1..=subnets {
            // No fault hits the user, so the subnet always needs a list.
            let keys = "browser.maintain_server_list = 'no'";
            network.add_host(&format!("user-{subnet}"), subnet, 60, keys);
            for index in 0..random.between(1, 3) {
                let name = format!("pc-{subnet}-{index}");
                let keys = format!(
                    "profile = '{}', browser.master_periodicity = '{}min'",
                    random.pick(&["nt35", "nt40", "w95", "w2k"]),
                    random.between(5, 15)
                );
                network.add_host(&name, subnet, random.between(60, 600), &keys);
                victims.push(name);
            }
        }
        let keys = format!("browser.maintain_server_list = '{}'", random.pick(&["no", "auto"]));
        network.add_host("new", random.between(1, subnets), random.between(1500, 3600), &keys);
        victims.push("new".into());

        let mut faults = String::new();
        for _ in 0..random.between(1, 3) {
            let action = match random.pick(&["power_cut", "power_cut", "pause", "partition"]) {
                "partition" => "partition = ['s1', 's2']".into(),
                kind => format!("{kind} = '{}'", random.pick(&victims)),
            };
            // Whole minutes keep a host from stopping and starting between two rounds.
            let mut keys = format!("at = '{}min', {action}", random.between(25, 65));
            if random.one_in(2) {
                keys += &format!(", lasts = '{}min'", random.between(2, 50));
            }
            faults += &format!("  {{ {keys} }},\n");
        }
        network.text += &format!("fault = [\n{faults}]\n");
        network
    }

    fn add_host(&mut self, name: &str, subnet: u64, boot_s: u64, keys: &str) {
        let address = Ipv4Addr::new(10, subnet as u8, 0, 100 + self.hosts.len() as u8);
        self.text += &format!(
            "host.{name} = {{ on = 's{subnet}', address = '{address}', boot = '{boot_s}s', \
             nbt.servers = ['wins'], nbt.domain = 'corp', {keys} }}\n"
        );
        self.hosts.push(Host { name: computer_name(name), subnet, address });
    }

    fn run_with_probes(&self, round_s: u64) -> (RunResult, Vec<Round>) {
        let mut text = self.text.clone();
        for n in 1..=self.subnets {
            // The odd boot time keeps the rounds from coinciding with faults.
            text += &format!(
                "host.probe-{n} = {{ on = 's{n}', nbt = false, boot = '0s', boot_takes = '5370ms' }}\n"
            );
        }
        let mut plan = Arc::into_inner(lab::plan(&winstorm::plugins(), &text)).expect("one owner");
        let rounds = Arc::new(Mutex::new(Vec::new()));
        for subnet in 1..=self.subnets {
            let probe = Probe::new(subnet, round_s, self.hosts.clone(), rounds.clone());
            let host = plan.host(&format!("probe-{subnet}")).expect("the scenario has the host");
            let what = InstalledService::new("a probe".into(), move |_, _, world, _| {
                world.add_streams(host, TcpConfig::NT40);
                world.add_service(host, Box::new(probe.clone()));
            });
            plan.installed.push(InstalledPlan { hosts: vec![host], what: what.into() });
        }
        let result = winstorm_explore::run("check", &Arc::new(plan), RunOptions::default());
        (result.expect("a valid plan"), std::mem::take(&mut rounds.lock().unwrap()))
    }

    /// Returns whether every list of `round` is right about the host with the index `server`.
    fn is_up_to_date(&self, round: &Round, server: usize) -> bool {
        let Host { name, subnet: home, .. } = self.hosts[server];
        if !round.contains_key(&server) {
            return round.values().all(|list| !list.contains(&name));
        }
        let mut served = BTreeSet::new();
        for (&host, list) in round {
            let subnet = self.hosts[host].subnet;
            if !list.is_empty() && (self.is_domain || subnet == home) {
                if !list.contains(&name) {
                    return false;
                }
                served.insert(subnet);
            }
        }
        served.len() as u64 == if self.is_domain { self.subnets } else { 1 }
    }

    /// Returns whether a list that had `server` in the first of `rounds` is no longer served in the second.
    fn has_lost_stale_list(&self, rounds: &[Round], server: usize) -> bool {
        let mut stale =
            rounds[0].iter().filter(|(_, list)| list.contains(&self.hosts[server].name));
        stale.any(|(host, _)| rounds[1].get(host).is_none_or(BTreeSet::is_empty))
    }

    /// Computes the [`METRICS`] from the answers. An entry counts once it has lasted for `stable_s`.
    fn readings(&self, rounds: &[Round], round_s: u64, stable_s: u64) -> [Reading; 2] {
        let mut readings = [Reading::default(); 2];
        for server in 0..self.hosts.len() {
            let mut end = 0;
            for period in rounds.chunk_by(|a, b| a.contains_key(&server) == b.contains_key(&server))
            {
                let is_start_up = end as u64 * round_s < QUARTER_HOUR_S;
                end += period.len();
                if is_start_up {
                    continue;
                }
                let is_running = period[0].contains_key(&server);
                let mut delay = 0;
                for (index, round) in period.iter().enumerate() {
                    if is_running && (index - delay) as u64 * round_s > stable_s {
                        break;
                    }
                    if !self.is_up_to_date(round, server) {
                        delay = index + 1;
                    }
                }
                let reading = &mut readings[usize::from(!is_running)];
                let length_s = delay as u64 * round_s;
                reading.longest_s = reading.longest_s.max(length_s);
                let is_cut_short = if delay == period.len() {
                    is_running || end == rounds.len()
                } else {
                    !is_running
                        && delay > 0
                        && self.has_lost_stale_list(&period[delay - 1..], server)
                };
                if is_cut_short {
                    reading.cut_short_s = reading.cut_short_s.max(length_s);
                }
                // A stale list that has gone may have left others on its subnet, and then ended the wait.
                if !is_cut_short || delay < period.len() {
                    reading.fulfilled_s = reading.fulfilled_s.max(length_s);
                }
            }
        }
        readings
    }

    /// Returns the [`METRICS`] in seconds if probes with rounds of `round_s` confirm them, or else the
    /// contradiction.
    fn confirm(&self, round_s: u64) -> Result<[f64; 2], String> {
        let (result, rounds) = self.run_with_probes(round_s);
        // The probes cannot tell on which side of the quarter hour an entry is lost in its last round.
        let readings = [QUARTER_HOUR_S, QUARTER_HOUR_S - round_s]
            .map(|stable_s| self.readings(&rounds, round_s, stable_s));
        let mut figures = [0.0; 2];
        for (index, name) in METRICS.into_iter().enumerate() {
            let (longest, is_lower_bound) = result
                .metric(name)
                .map_or((0.0, false), |metric| (metric.max, metric.is_lower_bound));
            let agrees = |seen: &Reading| {
                let is_near = |seen_s: u64| {
                    (longest - seen_s as f64).abs() <= (round_s + ANNOUNCEMENT_S) as f64
                };
                is_near(seen.longest_s)
                    && is_near(if is_lower_bound { seen.cut_short_s } else { seen.fulfilled_s })
            };
            let seen = readings.map(|both| both[index]);
            if !seen.iter().any(agrees) {
                return Err(format!(
                    "{name} is {longest} s (lower bound: {is_lower_bound}), but the probes saw {seen:?}"
                ));
            }
            figures[index] = longest;
        }
        Ok(figures)
    }
}

/// A figure as the probes saw it.
#[derive(Copy, Clone, Default, Debug)]
struct Reading {
    longest_s: u64,
    /// The longest wait that the end of the run, of its server or of a list may have cut short.
    cut_short_s: u64,
    /// The longest wait that may have been fulfilled.
    fulfilled_s: u64,
}

fn computer_name(host: &str) -> NetbiosName {
    NetbiosName::new(&host.to_uppercase(), Suffix::WORKSTATION).expect("a short name")
}

#[derive(Clone, Debug)]
struct Probe {
    subnet: u64,
    round_s: u64,
    hosts: Vec<Host>,
    rounds: Arc<Mutex<Vec<Round>>>,
    rounds_begun: usize,
    next_round: Option<SimTime>,
    sessions: ListSessions,
    /// The TCP stream of each session.
    streams: BTreeMap<u32, TcpStreamId>,
}

struct NoLists;

impl ListSource for NoLists {
    fn list(&self, _: u8, _: ListQuestion, _: &[u8], _: &mut ListResponse) -> Result<(), u16> {
        Err(NOT_ACCEPTED)
    }
}

impl Probe {
    fn new(subnet: u64, round_s: u64, hosts: Vec<Host>, rounds: Arc<Mutex<Vec<Round>>>) -> Probe {
        let profile = SessionProfile {
            smb1: true,
            anonymous: true,
            long_lists: true,
            keep_connection: SimDuration::from_mins(1),
            timeout: SimDuration::from_secs(1),
        };
        let sessions = ListSessions::new(profile, computer_name("probe"));
        let streams = BTreeMap::new();
        Probe {
            subnet,
            round_s,
            hosts,
            rounds,
            rounds_begun: 0,
            next_round: None,
            sessions,
            streams,
        }
    }

    fn begin_round(&mut self, now: SimTime, out: &mut Outbox<SessionOutput>) {
        self.next_round = Some(now + SimDuration::from_secs(self.round_s));
        self.rounds_begun += 1;
        self.rounds.lock().unwrap().resize(self.rounds_begun, Round::new());
        for (request, &Host { name: server, subnet, address }) in (0..).zip(&self.hosts) {
            if subnet == self.subnet {
                let questions = vec![ListQuestion { types: ServerType::ALL, domain: None }];
                let fetch = FetchRequest { request, adapter: 0, server, address, questions };
                self.sessions.fetch(fetch, now, out);
            }
        }
    }

    fn carry_out(&mut self, mut out: Outbox<SessionOutput>, cx: &mut HostContext<'_>) {
        for output in std::mem::take(&mut out.items) {
            match output {
                SessionOutput::Connect { stream, to, .. } => {
                    let (_, _, address) = cx.adapter();
                    self.streams.insert(stream, cx.connect(address, to).expect("a free port"));
                }
                SessionOutput::Send { stream, bytes } => {
                    cx.stream_send(self.streams[&stream], out.bytes(bytes));
                }
                SessionOutput::Close { stream } => {
                    cx.stream_close(self.streams.remove(&stream).expect("an open stream"));
                }
                SessionOutput::Fetched { request, lists } => {
                    let names = match lists {
                        Ok(lists) => lists[0].names().collect(),
                        Err(FetchFailure::Code(_)) => BTreeSet::new(),
                        Err(_) => continue,
                    };
                    let mut rounds = self.rounds.lock().unwrap();
                    rounds[self.rounds_begun - 1].insert(request as usize, names);
                }
            }
        }
    }
}

impl Service for Probe {
    fn on_stream_event(&mut self, id: TcpStreamId, event: &StreamEvent, cx: &mut HostContext<'_>) {
        let Some((&stream, _)) = self.streams.iter().find(|&(_, &tcp)| tcp == id) else { return };
        let event = match event {
            StreamEvent::Connected => SessionEvent::Connected,
            StreamEvent::Data(bytes) => SessionEvent::Data(bytes),
            _ => SessionEvent::Closed,
        };
        let mut out = Outbox::default();
        self.sessions.stream(stream, event, &NoLists, cx.sim_time(), &mut out);
        self.carry_out(out, cx);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        self.next_round.into_iter().chain(self.sessions.next_deadline()).min()
    }

    fn on_deadline(&mut self, cx: &mut HostContext<'_>) {
        let now = cx.sim_time();
        let mut out = Outbox::default();
        self.sessions.on_deadline(now, &mut out);
        if self.next_round.is_some_and(|due| due <= now) {
            self.begin_round(now, &mut out);
        }
        self.carry_out(out, cx);
    }

    fn boot(&mut self, cx: &mut HostContext<'_>) {
        self.next_round = Some(cx.sim_time());
    }

    fn on_host_down(&mut self, _: StopKind, _: &mut HostContext<'_>) {}
}

#[test]
#[ignore = "slow"]
fn the_probes_confirm_the_delays_of_the_browse_lists() {
    let numbers = Vec::from_iter(scenario_numbers(sized(60, 4)));
    let mut problems = Vec::new();
    let mut confirmed = [0; 2];
    for &number in &numbers {
        let network = Network::generate(number);
        let [coarse, fine] = ROUNDS_S;
        match network.confirm(coarse).or_else(|_| network.confirm(fine)) {
            Ok(figures) => {
                for (count, seconds) in confirmed.iter_mut().zip(figures) {
                    *count += usize::from(seconds > (coarse + ANNOUNCEMENT_S) as f64);
                }
            }
            Err(contradiction) => {
                println!("scenario {number}: {contradiction}\n{}", network.text);
                problems.push(number);
            }
        }
    }
    println!("Of {} scenarios, {confirmed:?} confirm {METRICS:?} above zero.", numbers.len());
    assert!(problems.is_empty(), "repeat one of {problems:?} with WINSTORM_RANDOM_SCENARIO");
    assert!(confirmed.iter().all(|&count| count >= numbers.len() / 2), "too few figures");
}

#[test]
fn a_host_without_a_list_changes_no_delay_of_the_browse_lists() {
    let figures = |text: &str| {
        let result = winstorm_explore::run(
            "check",
            &lab::plan(&winstorm::plugins(), text),
            RunOptions::default(),
        );
        let result = result.expect("a valid plan");
        METRICS.map(|name| result.metric(name).map(|metric| (metric.max, metric.is_lower_bound)))
    };
    for number in scenario_numbers(sized(60, 4)) {
        let text = Network::generate(number).text;
        let subnet = Random::new(number, "idle host").pick(&["s1", "s2", "s3"]);
        // On a subnet with a master browser, a member could make the master appoint another backup.
        let idle = format!(
            "host.idle = {{ on = '{subnet}', nbt = false }}\n\
             host.member = {{ on = 'spare', nbt.domain = 'corp', browser.maintain_server_list = 'no' }}"
        );
        assert_eq!(figures(&format!("{text}{idle}")), figures(&text), "scenario {number}:\n{text}");
    }
}
