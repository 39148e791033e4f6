//! Computes the replication lag, the convergence times and the longest dispute a second time.
//!
//! The calculation uses none of winstorm's histories. It keeps a [`log`] of the whole run, replays it for
//! each name to find the right [`answers`], and then measures every wait as the definition describes it.
//! It supports neither clustered nor multihomed servers.

mod answers;
mod log;
mod streams;

use crate::lab::time_at;
use answers::{Answer, Moment, Unit};
use log::{Event, Key, Log};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::{FaultSpan, RunResult};
use winstorm_test_support::assert_no_problems;

/// A run, with the states that each name has passed through.
pub(super) struct Oracle {
    pub result: RunResult,
    pub log: Log,
    scenario: toml::Table,
    end: SimTime,
    units: BTreeMap<(Key, Unit), Vec<Moment>>,
}

/// A wait of a server, or a dispute.
#[derive(Clone, Default, Debug)]
pub(super) struct Wait {
    pub from: SimTime,
    pub until: SimTime,
    pub is_cut_short: bool,
    /// The name and the server, for messages.
    pub about: String,
}

/// The convergence time of a fault according to the definition.
pub(super) enum Convergence {
    /// The fault had no effect, or its only end is not within the run.
    Absent,
    /// The fault never ends, or repeats and is active at the end, so its figure is absent or a lower bound.
    NeverExact,
    Measured(Wait),
}

impl Wait {
    pub(super) fn seconds(&self) -> f64 {
        self.until.since(self.from).as_secs_f64()
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bound = if self.is_cut_short { "at least " } else { "" };
        let (from, until) = (self.from.as_secs_f64(), self.until.as_secs_f64());
        write!(f, "{bound}{:.3} s ({}, {from:.3} to {until:.3} s)", self.seconds(), self.about)
    }
}

impl Oracle {
    /// Runs the scenario `text`, to its end or `until`. Its faults must have labels.
    pub(super) fn run(text: &str, until: Option<SimTime>) -> Oracle {
        let scenario: toml::Table = text.parse().expect("valid TOML");
        let mut edits = BTreeSet::new();
        for step in entries(&scenario, "step") {
            if step.contains_key("delete_record") || step.contains_key("tombstone_record") {
                edits.extend(time_of(step, "at"));
            }
        }
        let (result, log) = log::record(&log::load(text), edits, until);
        let end = SimTime::ZERO + result.sim_time;
        let mut oracle = Oracle { result, log, scenario, end, units: BTreeMap::new() };
        for (key, entries) in &oracle.log.names {
            for (unit, moments) in answers::moments(entries, &oracle.log) {
                oracle.units.insert((key.clone(), unit), moments);
            }
        }
        oracle
    }

    /// Returns the wait from each change or loss until each server that it left wrong had caught up.
    pub(super) fn lags(&self) -> Vec<Wait> {
        let mut waits = Vec::new();
        for (unit, moments) in &self.units {
            for (index, server) in self.log.servers.iter().enumerate() {
                for (start, moment) in moments.iter().enumerate() {
                    let is_wrong = !has_caught_up(&moment.answers[index], &moments[start..=start]);
                    // A moment without a change or a loss only repeats the rest of an earlier wait.
                    if is_wrong && !moment.is_disputed && moment.at >= server.first_start() {
                        let about = format!("{} on {}", describe(unit), server.name);
                        waits.push(Wait { about, ..self.wait(index, &moments[start..]) });
                    }
                }
            }
        }
        waits
    }

    /// Returns the wait of `server` to catch up with the first of `moments`.
    fn wait(&self, server: usize, moments: &[Moment]) -> Wait {
        let from = moments[0].at;
        for (index, moment) in moments.iter().enumerate() {
            if moment.is_disputed || has_caught_up(&moment.answers[server], &moments[..=index]) {
                let is_cut_short = !moment.is_disputed && !moment.is_arrival;
                return Wait { from, until: moment.at, is_cut_short, about: String::new() };
            }
        }
        Wait { from, until: self.end, is_cut_short: true, about: String::new() }
    }

    /// Returns the disputes of all names.
    pub(super) fn disputes(&self) -> Vec<Wait> {
        let mut disputes = Vec::new();
        for (unit, moments) in &self.units {
            // A dispute goes on if it begins again in the instant in which it has ended.
            let is_disputed = |index: usize| {
                let at = moments[index].at;
                moments[index..]
                    .iter()
                    .take_while(|later| later.at == at)
                    .any(|later| later.is_disputed)
            };
            for (from, until) in periods(moments, is_disputed) {
                let is_cut_short = until.is_none_or(|end| !end.is_arrival);
                let until = until.map_or(self.end, |end| end.at);
                disputes.push(Wait { from, until, is_cut_short, about: describe(unit) });
            }
        }
        disputes
    }

    /// Returns the labels of the scenario's faults.
    pub(super) fn faults(&self) -> impl Iterator<Item = &str> {
        entries(&self.scenario, "fault").map(|fault| fault["label"].as_str().expect("a label"))
    }

    /// Returns the convergence time of the fault `label`, which must stop or separate servers.
    pub(super) fn convergence(&self, label: &str) -> Convergence {
        let fault = self.fault(label);

        let spans = Vec::from_iter(self.spans().filter(|span| span.name == label));
        let (Some(first), Some(last)) = (spans.first(), spans.last()) else {
            return Convergence::Absent;
        };
        if last.until < self.end {
            Convergence::Measured(self.catch_up(first.from, last.until))
        } else if fault.contains_key("lasts") && !fault.contains_key("every") {
            Convergence::Absent
        } else {
            Convergence::NeverExact
        }
    }

    /// Returns the time from `healed` until all servers run and have caught up with that moment, on every
    /// name that was not disputed at `began`.
    fn catch_up(&self, began: SimTime, healed: SimTime) -> Wait {
        let mut obstacles = Vec::new();
        for (index, server) in self.log.servers.iter().enumerate() {
            if server.first_start() > healed {
                continue;
            }
            for &(from, until) in &server.pauses {
                let about = format!("{} does not run", server.name);
                let is_cut_short = until > self.end;
                obstacles.push(Wait { from, until: until.min(self.end), is_cut_short, about });
            }
            for (unit, moments) in &self.units {
                if moments
                    .iter()
                    .rfind(|moment| moment.at < began)
                    .is_some_and(|last| last.is_disputed)
                {
                    continue;
                }
                let Some(first) = moments.iter().rposition(|moment| moment.at <= healed) else {
                    continue;
                };
                let later = &moments[first..];
                let is_behind =
                    |now: usize| !has_caught_up(&later[now].answers[index], &later[..=now]);
                for (from, end) in periods(later, is_behind) {
                    obstacles.push(Wait {
                        from,
                        until: end.map_or(self.end, |end| end.at),
                        is_cut_short: end.is_none_or(|end| !end.is_arrival),
                        about: format!("{} on {}", describe(unit), server.name),
                    });
                }
            }
        }
        let mut wait = Wait { from: healed, until: healed, ..Wait::default() };
        while let Some(next) =
            obstacles.iter().find(|one| (one.from..one.until).contains(&wait.until))
        {
            wait.until = next.until;
        }
        obstacles
            .retain(|one| one.until == wait.until && one.until > healed && one.from < one.until);
        match obstacles.into_iter().min_by_key(|last| last.is_cut_short) {
            Some(last) => Wait { from: healed, ..last },
            None => wait,
        }
    }

    /// Returns `true` if two servers have given versions to the same name.
    pub(super) fn has_contested_names(&self) -> bool {
        self.log.names.values().any(|entries| {
            let own = entries
                .iter()
                .filter(|entry| matches!(entry.event, Event::Stored { has_new_version: true, .. }));
            BTreeSet::from_iter(own.map(|entry| entry.server)).len() > 1
        })
    }

    /// Returns the times at which the server at `address` stored a replica or replaced a record.
    pub(super) fn updates(&self, address: Ipv4Addr) -> Vec<SimTime> {
        let server = self.log.server_at(address);
        let mut times = Vec::new();
        for moments in self.units.values() {
            for pair in moments.windows(2) {
                let (old, new) = (&pair[0].answers[server], &pair[1].answers[server]);
                if old != new && (pair[1].is_arrival || !old.is_empty() && !new.is_empty()) {
                    times.push(pair[1].at);
                }
            }
        }
        times
    }

    fn spans(&self) -> impl Iterator<Item = &FaultSpan> {
        self.result.faults.iter().filter(|span| !span.had_no_effect)
    }

    fn fault(&self, label: &str) -> &toml::Table {
        let mut faults = entries(&self.scenario, "fault");
        faults.find(|fault| fault["label"].as_str() == Some(label)).expect("a fault has the label")
    }
}

/// Returns the longest of `waits`. One that has ended wins a tie.
pub(super) fn longest(waits: Vec<Wait>) -> Wait {
    let rank = |wait: &Wait| (wait.until.since(wait.from), !wait.is_cut_short);
    waits.into_iter().chain([Wait::default()]).max_by_key(rank).expect("there is a default")
}

/// Returns the start of each period in which `holds` is `true` for the index of the current moment, and
/// the moment that ends the period, if any does.
fn periods(moments: &[Moment], holds: impl Fn(usize) -> bool) -> Vec<(SimTime, Option<&Moment>)> {
    let mut periods: Vec<(SimTime, Option<&Moment>)> = Vec::new();
    for (index, moment) in moments.iter().enumerate() {
        match periods.last_mut() {
            Some((_, end @ None)) if !holds(index) => *end = Some(moment),
            Some((_, None)) => {}
            _ if holds(index) => periods.push((moment.at, None)),
            _ => {}
        }
    }
    periods
}

/// Returns `true` if `answer` was right at any of `moments`.
fn has_caught_up(answer: &Answer, moments: &[Moment]) -> bool {
    moments.iter().any(|moment| moment.right.as_ref().is_none_or(|right| right == answer))
}

fn describe(((name, scope), unit): &(Key, Unit)) -> String {
    let scope = if scope.as_bytes().is_empty() { String::new() } else { format!(" in {scope:?}") };
    match unit {
        Unit::Whole => format!("{name}{scope}"),
        Unit::Member(address) => format!("{address} in {name}{scope}"),
    }
}

fn entries<'a>(
    scenario: &'a toml::Table,
    key: &str,
) -> impl Iterator<Item = &'a toml::Table> + use<'a> {
    let all = scenario.get(key).and_then(toml::Value::as_array);
    all.into_iter().flatten().filter_map(toml::Value::as_table)
}

fn time_of(entry: &toml::Table, key: &str) -> Option<SimTime> {
    Some(time_at(entry.get(key)?.as_str()?))
}

/// The right values of the worked examples were computed outside winstorm, to within 15 s.
#[test]
fn the_oracle_gives_the_right_values_of_the_worked_examples() {
    let mut problems = Vec::new();
    let mut checked = 0;
    for path in crate::support::files::files_in(&["tests/suite/data/convergence"], &[".toml"]) {
        let text = std::fs::read_to_string(winstorm_test_support::root().join(&path)).unwrap();
        let mut oracle = None;
        for line in text.lines() {
            let Some(line) = line.strip_prefix("# right: ") else { continue };
            let (metric, right) = line.split_once(" = ").unwrap();
            let label = metric
                .strip_prefix("fault.")
                .and_then(|rest| rest.strip_suffix(".convergence_time"));
            if label.is_none() && metric != "replication.lag" {
                continue;
            }
            let oracle = oracle.get_or_insert_with(|| Oracle::run(&text, None));
            let wait = match label.map(|label| oracle.convergence(label)) {
                None => Some(longest(oracle.lags())),
                Some(Convergence::Measured(wait)) => Some(wait),
                // The definition gives no value to the lower bound of a fault without a last end.
                Some(Convergence::NeverExact) if right.starts_with("at least") => continue,
                Some(Convergence::Absent | Convergence::NeverExact) => None,
            };
            let seconds = right.trim_start_matches("at least ").parse::<f64>().ok();
            let agrees = match (&wait, seconds) {
                (Some(wait), Some(seconds)) => {
                    (wait.seconds() - seconds).abs() <= 15.0
                        && wait.is_cut_short == right.starts_with("at least")
                }
                (wait, _) => wait.is_none() && right.starts_with("absent"),
            };
            if !agrees {
                problems.push(format!("{}: {line}, but found {wait:?}", path.display()));
            }
            checked += 1;
        }
    }
    assert_no_problems(&problems);
    assert!(checked >= 44, "only {checked} values were checked");
}
