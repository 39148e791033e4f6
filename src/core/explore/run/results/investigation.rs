//! The questions that are put to the histories during and after a run, and the answers.

use super::affected_lookups::AffectedLookups;
use std::any::Any;
use std::sync::Arc;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::Findings;
use winstorm_scenario::{CompletedLookup, FailedLookup, Inquiry, Occurrence, Plan, View};

/// Selects the lookups to investigate as they complete. It returns the number under which the
/// findings are kept; later findings replace earlier ones with the same number.
pub(crate) type LookupSelector = Box<dyn FnMut(&CompletedLookup<'_>) -> Option<usize> + Send>;

/// The investigation of one run. The default value investigates nothing.
#[derive(Default)]
pub struct Investigation {
    select: Option<LookupSelector>,
    /// Selects the lookups in place of `select`, if the subject is an impact table.
    pub(crate) affected: Option<AffectedLookups>,
    /// Whether every protocol is asked about a selected lookup, even after one has found a cause.
    pub(crate) asks_all: bool,
    /// The selected lookups that completed during the current event.
    pending: Vec<(usize, FailedLookup)>,
    /// The findings about the selected lookups.
    pub(crate) of_lookups: SortedMap<usize, Findings>,
    /// Asks the questions at the end of the replay.
    pub(crate) last_questions: Option<Box<dyn FnOnce(&mut Inquiry<'_>) + Send>>,
    /// The answers to `last_questions`.
    pub(crate) at_end: Findings,
    /// Further questions for the end of the run, each of which gets an inquiry of its own.
    pub(crate) questions: Vec<Box<dyn Any + Send>>,
    /// The answers to `questions`, in order.
    pub(crate) answers: Vec<Findings>,
}

impl Investigation {
    /// Creates the investigation that [`explain_impact`](crate::explain_impact) needs from a run of
    /// `plan`. Returns `None` if the plan has no impact analysis.
    pub fn of_impact(plan: &Arc<Plan>) -> Option<Investigation> {
        let affected = Some(AffectedLookups::new(plan)?);
        Some(Investigation { affected, asks_all: true, ..Investigation::default() })
    }

    /// Creates an investigation of the lookups that `select` chooses, if any.
    pub(crate) fn new(select: Option<LookupSelector>) -> Investigation {
        Investigation { select, ..Investigation::default() }
    }

    /// Returns `true` if the investigation must see the lookups of the whole run.
    pub(crate) fn watches_lookups(&self) -> bool {
        self.select.is_some() || self.affected.is_some()
    }

    pub(crate) fn looked_up(&mut self, ended: &CompletedLookup<'_>) {
        let number = match &mut self.affected {
            Some(affected) => affected.select(ended),
            None => self.select.as_mut().and_then(|select| select(ended)),
        };
        if let Some(number) = number {
            self.pending.push((number, ended.into()));
        }
    }

    /// Returns `true` if [`Investigation::settle`] has anything to do.
    #[inline]
    pub(crate) fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Investigates the lookups that have just completed.
    pub(crate) fn settle(&mut self, now: SimTime, view: &View<'_>, faults: &[Occurrence]) {
        for (number, lookup) in std::mem::take(&mut self.pending) {
            let findings = inquire(now, view, faults, |inquiry| {
                if self.asks_all {
                    inquiry.ask_all(&lookup);
                } else {
                    inquiry.ask(&lookup);
                }
            });
            self.of_lookups.insert(number, findings);
        }
    }

    /// Asks the last questions.
    pub(crate) fn end(&mut self, now: SimTime, view: &View<'_>, faults: &[Occurrence]) {
        if let Some(ask) = self.last_questions.take() {
            self.at_end = inquire(now, view, faults, ask);
        }
        for question in std::mem::take(&mut self.questions) {
            self.answers.push(inquire(now, view, faults, |inquiry| {
                inquiry.ask(&*question);
            }));
        }
    }
}

fn inquire(
    at: SimTime,
    view: &View<'_>,
    faults: &[Occurrence],
    ask: impl FnOnce(&mut Inquiry<'_>),
) -> Findings {
    let mut inquiry = Inquiry::new(*view, at, true).with_faults(faults);
    ask(&mut inquiry);
    inquiry.finish()
}
