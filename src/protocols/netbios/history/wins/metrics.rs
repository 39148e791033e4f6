//! Takes the metrics, charts and warnings of WINS servers from the history.

use super::catalogue::{BURST_ANSWERED, NO_VERSION, QUEUE_DROPPED};
use super::convergence_time::ConvergenceGauge;
use super::overload;
use super::recorder::{ServerHistory, WinsHistory};
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::catalogue::{DROPPED_REQUESTS, QUEUE};
use winstorm_scenario::metrics::{Disturbance, Heading, Readings, Recovery};
use winstorm_scenario::{View, amounts};

pub(crate) fn measure(end: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<WinsHistory>() else { return };
    history.convergence.propagation.report(&history.servers, view.plan.code_page, end, out);
    out.under(Heading::NAMES).extend(history.convergence.divergence_time(end));
    if let Some(differences) = &history.differences {
        differences.report(out);
    }
    for (index, server) in history.servers.iter().enumerate() {
        out.steps("names-known", &server.name, "names", history.convergence.chart(index, end));
    }

    add_server_metrics(history, out);
    overload::report(&history.servers, view.plan, end, out);
    history.contested.report(&history.servers, view.plan, out);
    history.pull_failures.report(&history.servers, view.plan, out);
}

/// Returns the convergence of the servers after each of `faults` that has one.
pub(crate) fn after_faults(
    faults: &[Disturbance<'_>],
    end: SimTime,
    draws_charts: bool,
    view: &View<'_>,
) -> Vec<Recovery> {
    let Some(history) = view.history::<WinsHistory>() else { return Vec::new() };
    let Some(gauge) = ConvergenceGauge::new(&history.convergence, &history.servers, *view, end)
    else {
        return Vec::new();
    };
    faults.iter().filter_map(|fault| Some(gauge.after(fault, draws_charts)?.recovery)).collect()
}

/// Adds the counts of the servers, the charts of their queues, and warnings that explain why running
/// servers kept clients waiting.
pub(super) fn add_server_metrics(history: &WinsHistory, out: &mut Readings) {
    out.under(Heading::SERVERS).extend(history.counts.metrics(&[]));
    for server in &history.servers {
        out.under(Heading::EACH_SERVER).extend(server.counts.metrics(&[&server.name]));
        if let Some(points) = server.queue.chart() {
            out.steps(QUEUE.id, &server.name, "requests waiting", points);
            out.steps(
                DROPPED_REQUESTS.id,
                &format!("queue of {} full", server.name),
                "requests",
                server.dropped.starting_at_zero(),
            );
        }
    }
    if !history.burst_answers.points.is_empty() {
        out.steps(
            DROPPED_REQUESTS.id,
            "answered early (burst mode)",
            "requests",
            history.burst_answers.starting_at_zero(),
        );
    }
    out.warnings.extend(overload_warning(history));
    out.warnings.extend(delay_warning(history));
    out.warnings.extend(version_warning(history));
    out.warnings.extend(challenge_warning(history));
}

fn overload_warning(history: &WinsHistory) -> Option<String> {
    let early = history.counts.get(&BURST_ANSWERED);
    let dropped = history.servers.iter().map(|server| server.counts.get(&QUEUE_DROPPED)).sum();
    let mut signs = Vec::new();
    if early > 0 {
        let early = pluralize(early, "registration");
        signs.push(format!("{early} acknowledged in burst mode, before being processed"));
    }
    if dropped > 0 {
        let dropped = pluralize(dropped, "request");
        signs.push(format!("{dropped} dropped because the queue was full"));
    }
    if signs.is_empty() {
        return None;
    }
    let who = names_of(history, |server| server.had_burst || server.counts.get(&QUEUE_DROPPED) > 0);
    Some(format!("{who}: overloaded; {}", signs.join("; ")))
}

/// Warns of servers whose answers came after their clients had stopped waiting.
fn delay_warning(history: &WinsHistory) -> Option<String> {
    let timeout = history.servers.first()?.patience;
    // In burst mode, a server answers requests before they wait in its queue.
    let is_late =
        |server: &ServerHistory| !server.had_burst && server.overloads.longest_delay > timeout;
    let late = history.servers.iter().filter(|server| is_late(server));
    let longest = late.map(|server| server.overloads.longest_delay).max()?;
    Some(format!(
        "{}: overloaded; the queue delayed answers by up to about {}, but clients give up after {}",
        names_of(history, is_late),
        amounts::time(SimDuration::from_secs(longest.secs() + 1)),
        amounts::time(timeout),
    ))
}

fn version_warning(history: &WinsHistory) -> Option<String> {
    let waits = history.counts.get(&NO_VERSION);
    if waits == 0 {
        return None;
    }
    let who = names_of(history, |server| server.waited_for_versions);
    let changes = pluralize(waits, "change");
    Some(format!(
        "{who}: ran out of version IDs until more were committed to disk; {changes} had to wait"
    ))
}

fn challenge_warning(history: &WinsHistory) -> Option<String> {
    let who = names_of(history, |server| server.reached_challenges_max);
    history.servers.iter().any(|server| server.reached_challenges_max).then(|| {
        format!(
            "{who}: dropped registrations because too many name challenges were in progress \
             (`challenges_max`, whose default is a guess)"
        )
    })
}

/// Lists the names of the servers that satisfy `is_listed`.
fn names_of(history: &WinsHistory, is_listed: impl Fn(&ServerHistory) -> bool) -> String {
    let listed = history.servers.iter().filter(|server| is_listed(server));
    abbreviate_list(listed.map(|server| &server.name))
}
