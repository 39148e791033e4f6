//! Evaluates expectations. Each condition is tracked during the run and gets its verdict at the
//! end.

use super::faults::{stretches_of, times_of};
use super::narration::lookup_in_words;
use super::signal::{Judged, Mode, Signal, Truth};
use super::tallies::{
    CountedLookups, count, judge_measure, judge_stretches, judge_tallies, less_silence,
    measure_is_final, stretch_broken_at, windows_of,
};
use std::collections::BTreeSet;
use std::sync::Arc;
use winstorm_base::figures::so_many;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::metrics::{Breach, ExpectationResult, Measure, Verdict};
use winstorm_scenario::{
    Ended, ExpectKind, ExpectPlan, Gone, HostRef, How, Moment, Occurrence, Plan, StepRef, Tally,
    View, hosts_by_name,
};
use winstorm_sim::{Happening, What, World};

/// The way in which a condition is tracked during a run.
enum Follow {
    Signal(Signal),
    /// Lookups are counted per interval and evaluated at the end.
    Tally(Vec<(SimTime, SimTime)>, Vec<CountedLookups>),
    /// The condition is evaluated at the end, from the metrics alone.
    Measure,
    /// The condition is evaluated at the end, from what was observed in these intervals.
    Stretches(Vec<(SimTime, SimTime)>),
}

struct Expectation {
    plan: Arc<ExpectPlan>,
    mode: Mode,
    follow: Follow,
    /// For a condition on each of many hosts: whether it holds, by host (`None` for other hosts).
    /// With the count in `good`, a change on one host costs a single check, however many hosts
    /// there are.
    members: Vec<Option<bool>>,
    good: usize,
    /// For a goal after an executed step: the effects that must complete before the goal's clock
    /// starts.
    awaits: Vec<Gone>,
    /// Descriptions of the lookups that may turn out to have violated the expectation: the first
    /// ones and the latest.
    telling: Vec<(SimTime, String)>,
}

/// Tracks and evaluates the expectations of a run.
pub(super) struct Judge {
    plan: Arc<Plan>,
    expectations: Vec<Expectation>,
    /// The number of goals whose step has been executed but whose clock has not started.
    awaiting: usize,
    /// The times at which to record the observed state, with the index of the expectation. These
    /// are the edges of its intervals, where it can fail without any change.
    looks: BTreeSet<(SimTime, usize)>,
}

/// The maximum number of observations scheduled per expectation, which is enough for a fault that
/// recurs more often.
const LOOKS_MAX: usize = 1000;

impl Judge {
    pub(super) fn new(plan: Arc<Plan>, occurrences: &[Occurrence]) -> Judge {
        let expectations: Vec<Expectation> =
            plan.expects.iter().map(|expect| follow(expect, &plan, occurrences)).collect();
        let mut looks = BTreeSet::new();
        for (index, expectation) in expectations.iter().enumerate() {
            let edges = expectation.follow.edges();
            looks.extend(edges.into_iter().take(LOOKS_MAX).map(|at| (at, index)));
        }
        Judge { plan, expectations, awaiting: 0, looks }
    }

    /// Returns when [`Judge::look`] is next due.
    #[inline]
    pub(super) fn next_look(&self) -> SimTime {
        self.looks.first().map_or(SimTime::MAX, |&(at, _)| at)
    }

    /// Records the observed state for the interval edges before `now`. Nothing has changed since
    /// the last event, so the current state is also the state at those times.
    pub(super) fn look(&mut self, now: SimTime, view: &View<'_>) {
        while let Some(&(at, index)) = self.looks.first().filter(|(at, _)| *at < now) {
            self.looks.pop_first();
            let Expectation { plan, follow, .. } = &mut self.expectations[index];
            if let Follow::Signal(signal) = follow {
                signal.note(at, || found(&plan.condition.how, view));
            }
        }
    }

    /// Records a completed lookup.
    pub(super) fn looked_up(&mut self, ended: &Ended<'_>) {
        let (at, host) = (ended.lookup.ended, HostRef(ended.lookup.client));
        for Expectation { plan, follow, telling, .. } in &mut self.expectations {
            let may_break = match (follow, &plan.condition.how) {
                (Follow::Tally(stretches, counted), How::Tally(tally)) => {
                    count(tally, (host, at), ended.lookup.answer, stretches, counted)
                }
                (Follow::Signal(signal), How::Lookup(speaks)) => {
                    speaks(ended).into_iter().for_each(|good| signal.pulse(at, good));
                    signal.may_name(at)
                }
                _ => false,
            };
            if may_break && telling.last().is_none_or(|last| last.0 < at) {
                telling.truncate(LOOKS_MAX);
                telling.push((
                    at,
                    format!("{} {}", self.plan.name_of(host), lookup_in_words(ended).1),
                ));
            }
        }
    }

    /// Updates the conditions that a host event affects.
    pub(super) fn happened(&mut self, happening: &Happening<'_>, view: &View<'_>) {
        let (at, host) = (happening.at, HostRef(happening.host.0));
        for Expectation { plan, follow, members, good, .. } in &mut self.expectations {
            let (Follow::Signal(signal), how) = (follow, &plan.condition.how) else { continue };
            match (how, &happening.what) {
                (How::Event(hosts, wanted), What::Logged(entry))
                    if u32::from(entry.id) == *wanted && hosts.binary_search(&host).is_ok() =>
                {
                    signal.pulse(at, true);
                }
                (How::Each(each), what) if (each.concerns)(what) => {
                    let Some(Some(member)) = members.get_mut(host.index()) else { continue };
                    let holds = (each.holds)(host, view);
                    let was = std::mem::replace(member, holds);
                    *good = *good + usize::from(holds) - usize::from(was);
                    let value = each.at_least.is_reached(*good as u64, each.hosts.len() as u64);
                    signal.set_by(at, value, || cause(happening, view));
                    signal.note_change(at, || found(how, view));
                }
                (How::Level(level), what) if (level.concerns)(what) => match (level.now)(view) {
                    Some(value) => {
                        signal.set_by(at, value, || cause(happening, view));
                        signal.note_change(at, || found(how, view));
                    }
                    None => signal.nobody_there(at),
                },
                _ => {}
            }
        }
    }

    /// Called just before a step is executed. Goals that follow the step, by label or by time,
    /// cannot be reached until whatever it removes is gone.
    pub(super) fn step(&mut self, index: usize, world: &World) {
        let step = &self.plan.steps[index];
        let same = [Moment::Step(StepRef(index as u32)), Moment::At(step.at)];
        let Some(gone) = step.what.awaited(world) else { return };
        for expectation in &mut self.expectations {
            if let ExpectKind::Goal { after, .. } = expectation.plan.kind
                && same.contains(&after)
                && expectation.follow.can_hold_before()
            {
                self.awaiting += usize::from(expectation.awaits.is_empty());
                expectation.awaits.push(gone.clone());
            }
        }
    }

    /// Starts the clocks of goals whose step has taken effect.
    pub(super) fn look_at_clocks(&mut self, now: SimTime, world: &World) {
        if self.awaiting == 0 {
            return;
        }
        let end = SimTime::ZERO + self.plan.duration;
        for (index, expectation) in self.expectations.iter_mut().enumerate() {
            let waited = !expectation.awaits.is_empty();
            expectation.awaits.retain(|gone| !gone(world));
            if waited && expectation.awaits.is_empty() {
                self.awaiting -= 1;
                if let ExpectKind::Goal { within, stays, .. } = expectation.plan.kind {
                    // The deadline was within the run when the step was executed; keep it there.
                    let last = SimTime(end.0.saturating_sub(stays.map_or(0, |stays| stays.0)));
                    let until = (now + within).min(last).max(now);
                    expectation.follow.restart(&expectation.plan.condition.how, (now, until));
                    self.looks.insert((until, index));
                }
            }
        }
    }

    /// Records the initial value of every level condition.
    pub(super) fn begin(&mut self, view: &View<'_>) {
        for expectation in &mut self.expectations {
            if let Follow::Signal(signal) = &mut expectation.follow {
                signal.set_first(match &expectation.plan.condition.how {
                    How::Level(level) => (level.now)(view),
                    How::Each(each) => {
                        for &host in &each.hosts {
                            let holds = (each.holds)(host, view);
                            expectation.members[host.index()] = Some(holds);
                            expectation.good += usize::from(holds);
                        }
                        Some(
                            each.at_least
                                .is_reached(expectation.good as u64, each.hosts.len() as u64),
                        )
                    }
                    _ => None,
                });
            }
        }
    }

    /// Returns the verdict of each expectation.
    pub(super) fn judge(
        &self,
        end: SimTime,
        measures: &[Measure],
        view: &View<'_>,
        on: &[Option<bool>],
    ) -> Vec<ExpectationResult> {
        let result = |one: &Expectation| {
            let (condition, until) = (&one.plan.condition, one.until(&self.plan));
            let mut judged = one.judge(end, measures, view, |_, _| true);
            if let (Follow::Tally(_, counted), How::Tally(tally)) = (&one.follow, &condition.how)
                && tally.window.is_some()
            {
                judged = less_silence(judged, one.mode, counted);
            }
            if until > end {
                judged = one.cut_short(judged, (end, until), measures, view);
            }
            let about = &condition.about;
            let never_on = !about.is_empty() && about.iter().all(|host| on[host.index()].is_none());
            if judged.0 == Verdict::Pass && !one.awaits.is_empty() {
                // The state before the step says nothing about the time after it.
                judged = (Verdict::NotJudged, "the step never took effect".into());
            } else if judged.0 == Verdict::Pass && never_on {
                let hosts = hosts_by_name(&self.plan, about);
                judged = (Verdict::NotJudged, format!("never on: {hosts}"));
            }
            let seen = one.follow.lookups();
            if let Some(least) = one.plan.lookups_min.filter(|&least| seen < least) {
                let few =
                    format!("{}, and {least} at least were expected", so_many(seen, "look-up"));
                judged = match (until > end, judged.0) {
                    (true, Verdict::Fail) => judged,
                    (true, _) => (Verdict::NotJudged, format!("{few} by {until}")),
                    (false, _) => (Verdict::Fail, few),
                };
            }
            let (verdict, mut detail) = judged;
            if let (Some(look), Verdict::Fail) = (&condition.in_the_end, verdict) {
                detail += &format!("; {}", look(view));
            }
            let (name, kind) = (one.plan.name.clone(), one.plan.kind.word());
            let breach = (verdict == Verdict::Fail).then(|| one.breach(end, view, &detail));
            ExpectationResult { name, kind, verdict, detail, breach }
        };
        self.expectations.iter().map(result).collect()
    }
}

/// Describes the event that made a condition true or false.
fn cause(happening: &Happening<'_>, View { plan, witnesses, world, .. }: &View<'_>) -> String {
    let me = HostRef(happening.host.0);
    let host = plan.hosts[me.index()].name.as_str();
    match happening.what {
        What::Up => format!("{host} is up"),
        What::Down(how) => format!("{host} {}", how.words()),
        What::Paused(true) => format!("{host} stands still"),
        What::Paused(false) => format!("{host} goes on"),
        What::Moved if world.host(me.id()).address().is_unspecified() => {
            format!("{host} has lost its address")
        }
        What::Moved => format!("{host} has another address"),
        What::Program { program, runs } => {
            let programs = &plan.group_of(me).programs;
            let name = programs.get(usize::from(program)).map_or("a program", |p| p.name.as_str());
            format!("{name} {} on {host}", if runs { "runs" } else { "ends" })
        }
        What::Registry => format!("the registry of {host} was changed"),
        _ => {
            let told = witnesses.iter().find_map(|witness| witness.cause(happening, host));
            told.unwrap_or_else(|| format!("something on {host}"))
        }
    }
}

/// Describes the current state of the subject of a condition.
fn found(how: &How, view: &View<'_>) -> Option<String> {
    match how {
        How::Level(level) => (level.found)(view),
        How::Each(each) => (each.found)(view),
        _ => None,
    }
}

fn follow(expect: &Arc<ExpectPlan>, plan: &Plan, occurrences: &[Occurrence]) -> Expectation {
    let (mode, stretches) = match &expect.kind {
        ExpectKind::Never(period) => (Mode::Never, stretches_of(period, plan, occurrences)),
        ExpectKind::Always(period) => (Mode::Always, stretches_of(period, plan, occurrences)),
        ExpectKind::Reach(period) => (Mode::Reach, stretches_of(period, plan, occurrences)),
        ExpectKind::Goal { after, within, stays } => {
            let stays = stays.unwrap_or(SimDuration::ZERO);
            let starts = times_of(*after, plan, occurrences);
            let stretches = starts.into_iter().map(|at| (at, at + *within)).collect();
            (Mode::Goal { stays }, stretches)
        }
    };
    let how = &expect.condition.how;
    let follow = match how {
        How::Measure(_) => Follow::Measure,
        How::Stretch(_) => Follow::Stretches(stretches),
        How::Tally(tally) => Follow::tally(tally, &stretches),
        How::Lookup(_) => Follow::Signal(Signal::pulses(mode, stretches)),
        How::Event(..) => Follow::Signal(Signal::events(mode, stretches)),
        How::Level(_) | How::Each(_) => Follow::Signal(Signal::level(mode, stretches)),
    };
    let members = vec![None; if let How::Each(_) = how { plan.hosts.len() } else { 0 }];
    Expectation {
        plan: expect.clone(),
        mode,
        follow,
        members,
        good: 0,
        awaits: Vec::new(),
        telling: Vec::new(),
    }
}

impl Expectation {
    /// Returns the verdict over the intervals that `counts` accepts. `counts` receives each
    /// interval and whether the condition holds in it.
    fn judge(
        &self,
        end: SimTime,
        measures: &[Measure],
        view: &View<'_>,
        counts: impl Fn((SimTime, SimTime), bool) -> bool,
    ) -> Judged {
        let (verdict, detail) = match (&self.follow, &self.plan.condition.how) {
            // A signal handles incomplete intervals itself.
            (Follow::Signal(signal), _) => return signal.judge(end),
            (Follow::Tally(stretches, counted), How::Tally(tally)) => {
                let all = stretches.iter().copied().zip(counted.iter().copied());
                let seen: Vec<_> = all.filter(|(s, c)| counts(*s, c.holds(tally))).collect();
                judge_tallies(tally, self.mode, &seen, end)
            }
            (Follow::Measure, How::Measure(measured)) => {
                let (verdict, detail) = judge_measure(measured, self.mode, measures);
                match counts((SimTime::ZERO, SimTime::MAX), verdict == Verdict::Pass) {
                    true => (verdict, detail),
                    false => (Verdict::NotJudged, detail),
                }
            }
            (Follow::Stretches(stretches), How::Stretch(stretch)) => {
                let holds = |&(from, until): &(SimTime, SimTime)| {
                    counts((from, until), (stretch.judge)(view, (from, until.min(end))).0)
                };
                let stretches: Vec<_> = stretches.iter().copied().filter(holds).collect();
                judge_stretches(stretch, self.mode, &stretches, view, end)
            }
            _ => return (Verdict::NotJudged, String::new()),
        };
        // `never` on a counted or measured condition means that the condition must not hold.
        let verdict = match (self.mode, verdict) {
            (Mode::Never, Verdict::Pass) => Verdict::Fail,
            (Mode::Never, Verdict::Fail) => Verdict::Pass,
            (_, verdict) => verdict,
        };
        (verdict, detail)
    }

    /// Returns when and how the expectation failed.
    fn breach(&self, end: SimTime, view: &View<'_>, detail: &str) -> Breach {
        let wanted = self.mode != Mode::Never;
        let (at, found) = match (&self.follow, &self.plan.condition.how) {
            (Follow::Signal(signal), _) => signal.broken(end).unzip(),
            (Follow::Tally(_, counted), How::Tally(tally)) => {
                let failed = counted.iter().find(|one| one.all > 0 && one.holds(tally) != wanted);
                (failed.and_then(|one| one.turned), None)
            }
            (Follow::Stretches(stretches), How::Stretch(stretch)) => {
                if let Some(look) = self.plan.condition.breach.as_ref().filter(|_| wanted)
                    && let Some(breach) = stretches.iter().find_map(|&within| look(view, within))
                {
                    return breach;
                }
                (stretch_broken_at(stretch, wanted, stretches, view, end), None)
            }
            _ => (None, None),
        };
        let lookup = self.telling.iter().find(|one| Some(one.0) == at).map(|one| one.1.clone());
        Breach {
            at: at.unwrap_or(end),
            rule: None,
            what: found.flatten().or(lookup).unwrap_or(detail.into()),
        }
    }

    /// Returns the last time that is relevant to the expectation.
    fn until(&self, plan: &Plan) -> SimTime {
        let end = SimTime::ZERO + plan.duration;
        let stretches = match &self.follow {
            Follow::Signal(signal) => &signal.stretches,
            Follow::Tally(stretches, _) | Follow::Stretches(stretches) => stretches,
            Follow::Measure => return end,
        };
        stretches.iter().map(|stretch| stretch.1).max().unwrap_or(SimTime::ZERO)
    }

    /// Returns the verdict for a run that ended before the last relevant time. The verdict is
    /// inconclusive unless the rest of the run could not have changed it.
    fn cut_short(
        &self,
        (verdict, detail): Judged,
        (end, until): (SimTime, SimTime),
        measures: &[Measure],
        view: &View<'_>,
    ) -> Judged {
        if matches!(self.follow, Follow::Signal(_)) || verdict == Verdict::NotJudged {
            return (verdict, detail);
        }
        let settled = |stretch: (SimTime, SimTime), holds: bool| {
            stretch.1 <= end
                || match &self.plan.condition.how {
                    How::Tally(tally) => !holds && tally.is_final,
                    How::Measure(measured) => measure_is_final(measured, holds),
                    How::Stretch(stretch) => (stretch.is_final)(holds),
                    _ => false,
                }
        };
        let for_good = match self.mode {
            Mode::Always | Mode::Never => Verdict::Fail,
            Mode::Reach | Mode::Goal { .. } => Verdict::Pass,
        };
        let judged = self.judge(end, measures, view, settled);
        match judged.0 == for_good {
            true => judged,
            false => (
                Verdict::NotJudged,
                format!("{detail}, but the run ended at {end}, before {until}"),
            ),
        }
    }
}

impl Follow {
    /// Returns the times at which the observed state may be needed without any change: the start of
    /// an interval, or the deadline of a goal.
    fn edges(&self) -> Vec<SimTime> {
        let Follow::Signal(signal) = self else { return Vec::new() };
        match (&signal.truth, signal.mode) {
            (Truth::Pulses(_), _) => Vec::new(),
            (_, Mode::Always | Mode::Never) => signal.stretches.iter().map(|s| s.0).collect(),
            (_, Mode::Reach | Mode::Goal { .. }) => signal.stretches.iter().map(|s| s.1).collect(),
        }
    }

    /// Creates the tracking that counts lookups in `stretches`, or in the windows into which they
    /// are divided.
    fn tally(tally: &Tally, stretches: &[(SimTime, SimTime)]) -> Follow {
        let mut stretches: Vec<_> = match tally.window {
            Some(window) => stretches.iter().flat_map(|&s| windows_of(s, window)).collect(),
            None => stretches.to_vec(),
        };
        stretches.sort();
        let counted = vec![CountedLookups::default(); stretches.len()];
        Follow::Tally(stretches, counted)
    }

    /// Returns whether the condition can already hold before the step that it follows. Log entries,
    /// losses and violations occur while the step takes effect, so they count from the start.
    fn can_hold_before(&self) -> bool {
        match self {
            Follow::Signal(signal) => !signal.silence_counts,
            Follow::Tally(..) => true,
            Follow::Stretches(_) | Follow::Measure => false,
        }
    }

    /// Restricts the tracking to the interval `stretch`.
    fn restart(&mut self, how: &How, stretch: (SimTime, SimTime)) {
        match (&mut *self, how) {
            (Follow::Signal(signal), _) => signal.restart(stretch),
            (Follow::Tally(..), How::Tally(tally)) => *self = Follow::tally(tally, &[stretch]),
            // Such conditions are observed while the step takes effect, so they count from the
            // start.
            _ => {}
        }
    }

    /// Returns the number of lookups evaluated.
    fn lookups(&self) -> u64 {
        match self {
            Follow::Signal(signal) => match &signal.truth {
                Truth::Pulses(pulses) => pulses.iter().map(|p| p.good + p.bad).sum(),
                Truth::Level(_) => 0,
            },
            Follow::Tally(_, tallies) => tallies.iter().map(|tally| tally.all).sum(),
            Follow::Measure | Follow::Stretches(_) => 0,
        }
    }
}
