//! Lookups from the clients' point of view: their outcomes, durations and counts.

use super::definition::metrics;
use super::distribution::Distribution;
use super::values::{Histogram, Metric, Series};
use serde::Serialize;
use std::ops::Range;
use winstorm_base::{SimDuration, SimTime};

/// The name of the series that combines the lookups of all sites.
pub const ALL_SITES_LINE: &str = "all sites, within 1 s";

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
        "The number of lookups that returned an address that no owner of the name ever had, or \
         one that had passed to another running computer.";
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
         run ended, unless another lookup would have got the right answer since.";
    TIME = each "lookup.time", "Lookup time", "s", Less, has_lookups, Headline,
        "The time from the start of a lookup until it was answered or failed. A slow lookup is cut \
         short if its client goes down or the run ends.";
}

/// The pairs of a client and a name whose latest lookup has failed, and whose next one would fail too.
#[derive(Copy, Clone, Default, Debug)]
pub struct FailingPairs {
    /// The number of such pairs.
    pub count: usize,
    /// Whether the next lookup of some other pair might fail.
    pub is_lower_bound: bool,
}

/// The time that a user is assumed to notice. A correct answer that takes longer is slow, and a change
/// that adds this much to a lookup or an outage has made it worse.
pub const NOTICEABLE: SimDuration = SimDuration::from_secs(1);

/// The outcome of a lookup, compared with the ground truth at that time.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[repr(u8)]
pub enum LookupResult {
    /// The lookup returned the current address of the host that holds the name. For a group name,
    /// the lookup returned the address of a running member.
    Right,
    /// The lookup returned an outdated address, which the host that holds the name used to have.
    Stale,
    /// The lookup returned an address that the host holding the name never had, or one that has
    /// passed from that host to another running computer.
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
    /// The client's site, as an index into the site names passed to [`LookupCounts::new`].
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

/// The way in which a lookup fell short of a prompt and correct answer.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, ts_rs::TS)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    /// The lookup could have succeeded, but got no answer or a negative one.
    Failed,
    /// The lookup could have succeeded, but got a stale or wrong address.
    WrongAddress,
    /// The answer was correct, but took longer than [`NOTICEABLE`].
    Slow,
    /// The name's owner was down, whether or not the lookup returned its address.
    OwnerDown,
    /// The client was down.
    ClientDown,
}

impl Harm {
    /// Returns the harm of a lookup that had `result` after the time `took`, if there was any.
    #[inline]
    pub fn of(result: LookupResult, took: SimDuration) -> Option<Harm> {
        match result {
            LookupResult::Right => (took > NOTICEABLE).then_some(Harm::Slow),
            LookupResult::Failed => Some(Harm::Failed),
            LookupResult::Stale | LookupResult::Wrong => Some(Harm::WrongAddress),
            LookupResult::Ghost | LookupResult::RightlyAbsent => Some(Harm::OwnerDown),
            LookupResult::ClientDown => Some(Harm::ClientDown),
        }
    }

    /// Returns `true` if name resolution failed although both hosts were running.
    pub fn is_failure(self) -> bool {
        matches!(self, Harm::Failed | Harm::WrongAddress)
    }
}

impl Lookup {
    /// Returns the time from the start of the lookup to its end.
    #[inline]
    pub fn duration(&self) -> SimDuration {
        self.ended.since(self.started)
    }

    /// Returns the harm of the lookup, or `None` if it got a prompt and correct answer.
    #[inline]
    pub fn harm(&self) -> Option<Harm> {
        Harm::of(self.answer, self.duration())
    }
}

/// Lookup counts for one time window at one site.
#[derive(Copy, Clone, Default, Debug)]
struct Window {
    answers: [u32; RESULT_KINDS],
    slow: u32,
}

/// The number of lookups on one site in one time window.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SiteWindow {
    /// The start of the window.
    pub start: SimTime,
    /// The number of lookups that got no correct answer.
    pub failed: u64,
    /// The number of all lookups.
    pub all: u64,
}

/// The counts and durations of the lookups of a run.
#[derive(Clone, Default, Debug)]
pub struct LookupCounts {
    window: SimDuration,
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
}

impl LookupCounts {
    /// Creates empty counts for the named sites, in time windows of length `window`.
    pub fn new(sites: Vec<String>, window: SimDuration) -> LookupCounts {
        LookupCounts { window, sites, ..LookupCounts::default() }
    }

    /// Records a completed lookup.
    pub fn record(&mut self, lookup: &Lookup) {
        let is_slow = lookup.harm() == Some(Harm::Slow);
        let slot = (lookup.ended.0 / self.window.0) as usize * self.sites.len();
        if self.windows.len() <= slot {
            self.windows.resize(slot + self.sites.len(), Window::default());
        }
        let window = &mut self.windows[slot + lookup.site as usize];
        window.answers[lookup.answer as usize] += 1;
        window.slow += u32::from(is_slow);
        self.totals[lookup.answer as usize] += 1;
        self.slow += u64::from(is_slow);
        if lookup.answer != LookupResult::ClientDown {
            self.time.record_duration(lookup.duration());
        }
        if lookup.answer == LookupResult::Right {
            self.longest_success = self.longest_success.max(lookup.duration());
        }
    }

    /// Records the time of a lookup whose client has gone down, for whatever reason, if it was slow.
    pub fn record_abandoned(&mut self, lookup: &Lookup) {
        if lookup.duration() > NOTICEABLE {
            self.time.record_cut_short(lookup.duration());
        }
    }

    /// Records a lookup that is still in progress at the end of the run, and returns whether it is
    /// *overdue*: slow, and slower than every correct answer of the run. Other unfinished lookups
    /// are routine work, and are ignored.
    pub fn record_unfinished(&mut self, lookup: &Lookup) -> bool {
        let is_overdue = lookup.duration() > NOTICEABLE.max(self.longest_success);
        if is_overdue {
            self.overdue += 1;
            self.time.record_cut_short(lookup.duration());
        }
        is_overdue
    }

    /// Returns the windows in which the site with this index had lookups, in order.
    pub fn windows_of(&self, site: usize) -> Vec<SiteWindow> {
        let mut found = Vec::new();
        for (number, row) in (0..).zip(self.windows.chunks(self.sites.len())) {
            let answers = row[site].answers.map(u64::from);
            let all: u64 = answers.iter().sum();
            if all > 0 {
                let failed = all - answers[LookupResult::Right as usize];
                found.push(SiteWindow { start: SimTime(number * self.window.0), failed, all });
            }
        }
        found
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
    pub fn metrics(&self, still_failing: FailingPairs, out: &mut Vec<Metric>) {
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
            let FailingPairs { count, is_lower_bound } = still_failing;
            out.push(Metric { is_lower_bound, ..STILL_UNRESOLVED.count(&[], count as f64) });
        }
        out.extend(TIME.summarize(&[], &self.time));
    }

    /// Appends the success rate over time for each site, and the distribution of lookup times.
    pub fn charts(&self, series: &mut Vec<Series>, histograms: &mut Vec<Histogram>) {
        let sites = self.sites.iter().enumerate();
        series.extend(sites.filter_map(|(site, name)| self.line(name, site..site + 1, true)));
        series.extend(self.line(ALL_SITES_LINE, 0..self.sites.len(), false));
        histograms.extend(self.time.histogram("resolve-time", "all lookups"));
    }

    fn line(&self, name: &str, sites: Range<usize>, slow_is_good: bool) -> Option<Series> {
        let mut points = Vec::new();
        for (index, row) in self.windows.chunks(self.sites.len().max(1)).enumerate() {
            let mut right = 0u64;
            let mut evaluated = 0u64;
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

    fn lookups() -> LookupCounts {
        let sites = vec!["north".into(), "south".into()];
        LookupCounts::new(sites, SimDuration::from_mins(5))
    }

    fn lookup(from: u64, to: u64, answer: LookupResult) -> Lookup {
        Lookup { client: 1, site: 1, target: 7, started: at(from), ended: at(to), answer }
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
    fn a_slow_right_answer_succeeds_but_is_not_prompt() {
        let mut l = lookups();
        l.record(&lookup(100, 105, LookupResult::Right));
        let (mut m, mut s, mut h) = (Vec::new(), Vec::new(), Vec::new());
        l.metrics(FailingPairs::default(), &mut m);
        l.charts(&mut s, &mut h);
        assert_eq!(m.iter().find(|m| m.name == "lookup.within_1s").unwrap().max, 0.0);
        assert_eq!(m.iter().find(|m| m.name == "lookup.success").unwrap().max, 100.0);
        assert_eq!(s[0].line, "south");
        assert_eq!(s[0].points, [(300.0, 100.0)]);
    }
}
