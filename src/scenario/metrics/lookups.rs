//! Lookup metrics from the clients' point of view: outcomes, durations, and how long names stayed
//! unresolved.

use super::definition::metrics;
use super::distribution::Distribution;
use super::values::{Histogram, Metric, Series};
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime, SortedMap};

metrics! {
    SUCCESS = latest "lookup.success", "Lookups answered correctly",
        "%", More, has_lookups, Headline,
        "The percentage of all lookups that got a correct answer, however late. A lookup of a host \
         that is down or paused has no correct answer, nor has a lookup in `lookup.client_down`.";
    PROMPT = latest "lookup.within_1s", "Lookups answered within 1 s",
        "%", More, has_lookups, Headline,
        "The percentage of all lookups that got a correct answer within 1 s.";
    COUNT = "lookup.count", "Lookups", "lookups", Neither, has_lookups, Headline,
        "The number of completed lookups, whatever their outcome.";
    FAILED = "lookup.failed", "Failed lookups", "lookups", Less, has_lookups, Cost,
        "The number of lookups that got no response or a negative response, although a running \
         host owned the name or the name was required to exist.";
    STALE = "lookup.stale", "Lookups with a stale answer", "lookups", Less, has_lookups, Cost,
        "The number of lookups that returned a former address of the name's owner, or the address \
         of an owner that was down.";
    WRONG = "lookup.wrong", "Lookups with a wrong answer", "lookups", Less, has_lookups, Cost,
        "The number of lookups that returned an address that no owner of the name ever had.";
    GHOST = "lookup.host_down", "Stale answers for a host that was down",
        "lookups", Less, has_lookups, Cost,
        "The number of lookups in `lookup.stale` for which the name's owner was down or paused.";
    ABSENT = "lookup.absent", "Unresolved lookups of a host that was down",
        "lookups", Less, has_lookups, Cost,
        "The number of lookups that got no response or a negative response while the name's owner \
         was down or paused.";
    MISSED = "lookup.client_down", "Lookups missed because the client was down",
        "lookups", Less, has_lookups, Cost,
        "The number of lookups that a client could not start or finish because a fault had stopped \
         or paused it. They lower `lookup.success`, but are not part of `lookup.count`.";
    SLOW = "lookup.slow", "Lookups slower than 1 s", "lookups", Less, has_lookups, Cost,
        "The number of lookups that got a correct answer after more than 1 s.";
    STILL_UNRESOLVED = latest "name.still_unresolved", "Client-name pairs still failing at the end",
        "pairs", Less, has_lookups, Cost,
        "The number of pairs of a client and a name whose most recent lookup had failed when the \
         run ended.";
    TIME = each "lookup.time", "Lookup time", "s", Less, has_lookups, Headline,
        "The time from the start of a lookup until it was answered or failed.";
    UNRESOLVED_TIME = each "name.unresolved_time", "Time with slow or failed lookups of a name",
        "s", Less, has_lookups,
        "The length of each period in which a client could not resolve a name. A period starts \
         with a lookup that failed, got an incorrect answer or took more than 1 s. It ends when \
         the client next gets a correct answer for the name, however much later it asks. If the \
         client never asks for the name again, the period ends at its next correct answer for any \
         name (unless the name has already failed again after such an answer), or at the end of \
         the run.";
}

/// The outcome of a lookup, compared with the ground truth at that time.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[repr(u8)]
pub enum LookupResult {
    /// The lookup returned the current address of the host that holds the name. For a group name,
    /// the lookup returned the address of a running member.
    Right,
    /// The lookup returned an outdated address, which the host that holds the name used to have.
    Stale,
    /// The lookup returned an address that the host holding the name never had.
    Wrong,
    /// The lookup got no answer or a negative one when it should have succeeded. Either the host
    /// that holds the name is up, or the name must always exist, as the name of a domain's
    /// controllers must.
    Failed,
    /// The lookup returned an address although the host that holds the name is down.
    Ghost,
    /// The lookup returned no address, and the host that holds the name is down. The lookup did
    /// not succeed, but name resolution need not be to blame.
    RightlyAbsent,
    /// The client could not start or finish the lookup, because a fault had stopped or paused it.
    /// Such a lookup affects only success rates.
    ClientDown,
}

/// The possible outcomes of a lookup while the name's owner is running.
pub const EVALUATED_RESULTS: [LookupResult; 4] =
    [LookupResult::Right, LookupResult::Stale, LookupResult::Wrong, LookupResult::Failed];

/// The number of [`LookupResult`] variants.
const RESULT_KINDS: usize = 7;

/// A completed lookup.
#[derive(Copy, Clone, Debug)]
pub struct Lookup {
    /// The index of the host that performed the lookup.
    pub client: u32,
    /// The client's site, as an index into the site names passed to [`Lookups::new`].
    pub site: u32,
    /// A number that identifies the requested name: the owner's host index for a computer name, a
    /// number above all host indices for a cluster name, and one near `u32::MAX` for any other
    /// name.
    pub target: u32,
    /// The time at which the lookup began.
    pub started: SimTime,
    /// The time at which the lookup was answered or failed.
    pub ended: SimTime,
    /// The outcome compared with the ground truth.
    pub answer: LookupResult,
}

/// The question why a lookup failed, was slow, or had the wrong result.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FailedLookup {
    /// The host that performed the lookup.
    pub client: winstorm_sim::HostId,
    /// The name that was queried.
    pub name: winstorm_wire::NetbiosName,
    /// The time at which the lookup began.
    pub started: SimTime,
    /// The outcome compared with the ground truth.
    pub result: LookupResult,
    /// The addresses that were found.
    pub found: Vec<std::net::Ipv4Addr>,
    /// The resolution method that produced the addresses.
    pub method: winstorm_wire::name_calls::LookupOutcome,
}

impl Lookup {
    /// Returns `true` if the name is neither a computer name nor a cluster name.
    pub fn may_have_any_owner(&self) -> bool {
        self.target > u32::MAX / 2
    }
}

/// Lookup counts for one time window at one site.
#[derive(Copy, Clone, Default, Debug)]
struct Window {
    answers: [u32; RESULT_KINDS],
    slow: u32,
}

/// A period during which a client could not resolve a name.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Outage {
    /// The start of the first failed or slow lookup.
    pub since: SimTime,
    /// The time at which the outage ended, normally the end of the client's next successful lookup.
    ///
    /// If the client or the name's holder went down before such a lookup, the outage ends with the
    /// last failed lookup. An outage that never ended lasts until the end of the run.
    pub until: SimTime,
    /// Whether the outage ended before the run did.
    pub is_over: bool,
}

impl Outage {
    /// Records the length of the outage in `lengths`.
    pub fn record_in(&self, lengths: &mut Distribution) {
        lengths.record_period((self.since, self.is_over.then_some(self.until)), self.until);
    }
}

/// An ongoing outage of one name for one client.
#[derive(Copy, Clone, Default, Debug)]
struct OpenOutage {
    since: SimTime,
    /// The end of the last failed lookup.
    last: SimTime,
    /// The time at which the client first resolved a different name correctly after its last failed
    /// lookup of this name, if it has.
    other_name_resolved_at: Option<SimTime>,
    /// Whether this name has kept failing even after the client resolved another name. If so, the
    /// outage is specific to this name, and successful lookups of other names do not end it.
    fails_independently: bool,
}

/// Accumulates lookup outcomes, durations and outages.
#[derive(Clone, Default, Debug)]
pub struct Lookups {
    window: SimDuration,
    slow_after: SimDuration,
    sites: Vec<String>,
    /// The counts, indexed by `window * sites + site`.
    windows: Vec<Window>,
    totals: [u64; RESULT_KINDS],
    slow: u64,
    /// The longest time that a correct answer took.
    longest_success: SimDuration,
    /// The number of lookups that were overdue when the run ended.
    overdue: u64,
    time: Distribution,
    /// The ongoing outages, keyed by `(client, target)`.
    unresolved: SortedMap<(u32, u32), OpenOutage>,
    outages: Distribution,
}

impl Lookups {
    /// Creates an accumulator that counts in time windows of length `window`. A correct answer that
    /// takes longer than `slow_after` counts as slow.
    pub fn new(sites: Vec<String>, window: SimDuration, slow_after: SimDuration) -> Lookups {
        Lookups { window, slow_after, sites, ..Lookups::default() }
    }

    /// Records a completed lookup, and returns the outage that it ends, if any.
    pub fn record(&mut self, lookup: &Lookup) -> Option<Outage> {
        let took = lookup.ended.since(lookup.started);
        let slow = lookup.answer == LookupResult::Right && took > self.slow_after;
        let slot = (lookup.ended.0 / self.window.0) as usize * self.sites.len();
        if self.windows.len() <= slot {
            self.windows.resize(slot + self.sites.len(), Window::default());
        }
        let window = &mut self.windows[slot + lookup.site as usize];
        window.answers[lookup.answer as usize] += 1;
        window.slow += u32::from(slow);
        self.totals[lookup.answer as usize] += 1;
        self.slow += u64::from(slow);
        if lookup.answer != LookupResult::ClientDown {
            self.time.record_duration(took);
        }
        let pair = (lookup.client, lookup.target);
        let (since, until) = match lookup.answer {
            LookupResult::Failed | LookupResult::Stale | LookupResult::Wrong => {
                let new = OpenOutage { since: lookup.started, ..OpenOutage::default() };
                let open = self.unresolved.entry(pair).or_insert(new);
                open.fails_independently |= open.other_name_resolved_at.take().is_some();
                open.last = lookup.ended;
                return None;
            }
            LookupResult::Right => {
                self.longest_success = self.longest_success.max(took);
                match self.resolved(lookup) {
                    Some(open) => (open.since, lookup.ended),
                    None if slow => (lookup.started, lookup.ended),
                    None => return None,
                }
            }
            // No client can resolve the name now, but the failures before its holder went down
            // still count.
            LookupResult::Ghost | LookupResult::RightlyAbsent => {
                let open = self.unresolved.remove(&pair)?;
                (open.since, open.last)
            }
            LookupResult::ClientDown => return None,
        };
        self.outages.record_duration(until.since(since));
        Some(Outage { since, until, is_over: true })
    }

    /// Notes a correct answer in the client's open outages, and removes and returns the outage of the
    /// name that was resolved.
    fn resolved(&mut self, lookup: &Lookup) -> Option<OpenOutage> {
        if self.unresolved.is_empty() {
            return None;
        }
        let own = self.unresolved.remove(&(lookup.client, lookup.target));
        for (_, open) in self.unresolved.range_mut((lookup.client, 0)..=(lookup.client, u32::MAX)) {
            open.other_name_resolved_at.get_or_insert(lookup.ended);
        }
        own
    }

    /// Records a lookup that is still in progress at the end of the run, and returns whether it is
    /// *overdue*: slow, and slower than every correct answer of the run. Other unfinished lookups
    /// are routine work, and are ignored.
    pub fn record_unfinished(&mut self, lookup: &Lookup) -> bool {
        let so_far = lookup.ended.since(lookup.started);
        let is_overdue = so_far > self.slow_after.max(self.longest_success);
        if is_overdue {
            self.overdue += 1;
            self.time.record_pending(so_far);
        }
        is_overdue
    }

    /// Closes the outages that are still open at the end of the run, and returns them.
    ///
    /// If the client has since resolved another name without retrying the failed one, the outage is
    /// assumed to have ended at that successful lookup. Otherwise the outage lasts until `end` if
    /// the client is still on.
    pub fn end(&mut self, end: SimTime, is_on: impl Fn(u32) -> bool) -> Vec<Outage> {
        let open = self.unresolved.iter().map(|(&(client, _), open)| {
            let another = open.other_name_resolved_at.filter(|_| !open.fails_independently);
            let until = another.unwrap_or(if is_on(client) { end } else { open.last });
            Outage { since: open.since, until, is_over: another.is_some() }
        });
        let open: Vec<Outage> = open.collect();
        open.iter().for_each(|outage| outage.record_in(&mut self.outages));
        open
    }

    /// Returns the client and target of each ongoing outage, in the order of [`Lookups::end`].
    pub fn failing_pairs(&self) -> impl Iterator<Item = (u32, u32)> {
        self.unresolved.keys().copied()
    }

    /// Returns the number of lookups with the outcome `answer`.
    pub fn total(&self, answer: LookupResult) -> u64 {
        self.totals[answer as usize]
    }

    /// Returns the number of completed lookups.
    pub fn count(&self) -> u64 {
        self.totals.iter().sum::<u64>() - self.total(LookupResult::ClientDown)
    }

    /// Returns the number of correct answers, including slow ones, and the number of lookups that
    /// completed, were missed or were overdue at the end.
    ///
    /// Lookups of or by a host that is down are not excluded. They might have failed for another
    /// reason too, so a longer outage of that host would improve the ratio.
    pub fn success(&self) -> (u64, u64) {
        (self.total(LookupResult::Right), self.totals.iter().sum::<u64>() + self.overdue)
    }

    /// Appends the lookup metrics to `out`.
    pub fn metrics(&self, out: &mut Vec<Metric>) {
        let (right, evaluated) = self.success();
        if evaluated > 0 {
            out.push(SUCCESS.count(&[], percent(right, evaluated)));
            out.push(PROMPT.count(&[], percent(right - self.slow, evaluated)));
            out.push(MISSED.count(&[], self.total(LookupResult::ClientDown) as f64));
        }
        let all = self.count();
        out.push(COUNT.count(&[], all as f64));
        // Without any lookups, a failure count of zero would be misleading.
        if all > 0 {
            let total = |answer| self.total(answer) as f64;
            out.push(FAILED.count(&[], total(LookupResult::Failed)));
            out.push(STALE.count(&[], total(LookupResult::Stale) + total(LookupResult::Ghost)));
            out.push(WRONG.count(&[], total(LookupResult::Wrong)));
            out.push(GHOST.count(&[], total(LookupResult::Ghost)));
            out.push(ABSENT.count(&[], total(LookupResult::RightlyAbsent)));
            out.push(SLOW.count(&[], self.slow as f64));
            out.push(STILL_UNRESOLVED.count(&[], self.unresolved.len() as f64));
        }
        out.extend(TIME.summarize(&[], &self.time));
        out.extend(UNRESOLVED_TIME.summarize(&[], &self.outages));
    }

    /// Appends the success rate over time for each site, and the distributions of lookup and outage
    /// durations.
    pub fn charts(&self, series: &mut Vec<Series>, histograms: &mut Vec<Histogram>) {
        let sites = self.sites.iter().enumerate();
        series.extend(sites.filter_map(|(site, name)| self.line(name, site..site + 1, true)));
        series.extend(self.line("all sites, within 1 s", 0..self.sites.len(), false));
        histograms.extend(self.time.histogram("resolve-time", "all lookups"));
        histograms.extend(self.outages.histogram("unresolved-time", "all clients and names"));
    }

    fn line(&self, name: &str, sites: Range<usize>, slow_is_good: bool) -> Option<Series> {
        let mut points = Vec::new();
        for (index, row) in self.windows.chunks(self.sites.len().max(1)).enumerate() {
            let (mut right, mut evaluated) = (0u64, 0u64);
            for w in &row[sites.clone()] {
                let late = if slow_is_good { 0 } else { w.slow };
                right += u64::from(w.answers[LookupResult::Right as usize] - late);
                evaluated += w.answers.map(u64::from).iter().sum::<u64>();
            }
            if evaluated > 0 {
                let end = (index as u64 + 1) * self.window.0;
                points.push((SimTime(end).as_secs_f64(), percent(right, evaluated)));
            }
        }
        let (chart, line, unit) = ("resolution".into(), name.into(), "%".into());
        (!points.is_empty()).then_some(Series { chart, line, unit, steps: false, points })
    }
}

fn percent(part: u64, whole: u64) -> f64 {
    part as f64 * 100.0 / whole as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(secs: u64) -> SimTime {
        SimTime::ZERO + SimDuration::from_secs(secs)
    }

    fn lookups() -> Lookups {
        let sites = vec!["north".into(), "south".into()];
        Lookups::new(sites, SimDuration::from_mins(5), SimDuration::from_secs(1))
    }

    fn lookup(from: u64, to: u64, answer: LookupResult) -> Lookup {
        Lookup { client: 1, site: 1, target: 7, started: at(from), ended: at(to), answer }
    }

    #[test]
    fn an_outage_lasts_from_the_first_failure_to_the_first_right_answer() {
        let mut l = lookups();
        assert_eq!(l.record(&lookup(0, 1, LookupResult::Right)), None);
        assert_eq!(l.record(&lookup(10, 21, LookupResult::Failed)), None);
        assert_eq!(l.record(&lookup(70, 71, LookupResult::Stale)), None);
        assert_eq!(l.unresolved.len(), 1);
        let ended = l.record(&lookup(300, 300, LookupResult::Right));
        assert_eq!(ended, Some(Outage { since: at(10), until: at(300), is_over: true }));
        assert_eq!(l.success(), (2, 4));
    }

    #[test]
    fn an_outage_with_no_observed_end_counts_too() {
        let longest =
            |l: &Lookups| UNRESOLVED_TIME.summarize(&[], &l.outages).map_or(0.0, |m| m.max.round());
        let mut l = lookups();
        l.record(&lookup(10, 21, LookupResult::Failed));
        l.record(&lookup(70, 80, LookupResult::Failed));
        let mut off = l.clone();
        let open = Outage { since: at(10), until: at(500), is_over: false };
        assert_eq!(l.end(at(500), |_| true), [open]);
        assert_eq!((longest(&l), l.unresolved.len()), (490.0, 1));
        off.end(at(500), |_| false);
        assert_eq!(longest(&off), 70.0, "a client that is off misses nothing");
        let mut elsewhere = lookups();
        let other = |from, to| Lookup { target: 8, ..lookup(from, to, LookupResult::Right) };
        elsewhere.record(&lookup(10, 21, LookupResult::Failed));
        elsewhere.record(&other(40, 40));
        let mut alone = elsewhere.clone();
        let back = Outage { since: at(10), until: at(40), is_over: true };
        assert_eq!(elsewhere.end(at(500), |_| true), [back]);
        alone.record(&lookup(50, 60, LookupResult::Failed));
        alone.record(&other(70, 70));
        assert_eq!(alone.end(at(500), |_| true), [open], "other names say nothing about this one");
        let mut gone = lookups();
        gone.record(&lookup(10, 80, LookupResult::Failed));
        let over = gone.record(&lookup(300, 301, LookupResult::RightlyAbsent));
        assert_eq!(over, Some(Outage { since: at(10), until: at(80), is_over: true }));
    }

    #[test]
    fn an_unfinished_lookup_counts_once_it_is_slower_than_every_success() {
        let mut l = lookups();
        l.record(&lookup(0, 5, LookupResult::Right));
        assert!(!l.record_unfinished(&lookup(96, 100, LookupResult::Failed)));
        assert!(l.record_unfinished(&lookup(94, 100, LookupResult::Failed)));
        assert_eq!((l.success(), l.time.is_lower_bound()), ((1, 2), true));
    }

    #[test]
    fn a_slow_right_answer_is_an_outage_of_its_own_length() {
        let mut l = lookups();
        let ended = l.record(&lookup(100, 105, LookupResult::Right));
        assert_eq!(ended, Some(Outage { since: at(100), until: at(105), is_over: true }));
        let (mut m, mut s, mut h) = (Vec::new(), Vec::new(), Vec::new());
        l.metrics(&mut m);
        l.charts(&mut s, &mut h);
        assert_eq!(m.iter().find(|m| m.name == "lookup.within_1s").unwrap().max, 0.0);
        assert_eq!(m.iter().find(|m| m.name == "lookup.success").unwrap().max, 100.0);
        assert_eq!(s[0].line, "south");
        assert_eq!(s[0].points, [(300.0, 100.0)]);
    }
}
