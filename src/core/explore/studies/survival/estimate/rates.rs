//! Gives the failures of a bench their rates.

use crate::studies::parts::{Part, domain};
use crate::studies::results::availability::AppliedRate;
use crate::studies::survival::bench::Bench;
use crate::studies::survival::failures::PlannedFailure;
use winstorm_base::SimDuration;
use winstorm_language::document::quoted_key;
use winstorm_language::tables::{PatchingKeys, RateKeys, ReliabilityKeys as Keys};
use winstorm_scenario::{FailureDomainKind, Plan, Reliability, YEAR};
use winstorm_sim::net::Carrier;

/// The mean times between events.
#[derive(Clone)]
pub(super) struct Rates {
    pub applied: Vec<AppliedRate>,
    /// For each failure, its index in `applied`, or `None` if it is left out.
    index_of: Vec<Option<usize>>,
    pub operator: Option<SimDuration>,
}

/// The rates with one time better by a factor of two.
pub(super) struct Improvement {
    pub key: String,
    /// A clause that can follow "if".
    pub change: String,
    pub rates: Rates,
}

/// Returns how often a year an event occurs that takes `mean` on average.
pub(super) fn per_year(mean: SimDuration) -> f64 {
    YEAR.as_secs_f64() / mean.as_secs_f64()
}

impl Rates {
    pub(super) fn new(
        reliability: &Reliability,
        failures: &[PlannedFailure],
        plan: &Plan,
    ) -> Rates {
        let mut rates =
            Rates { applied: Vec::new(), index_of: Vec::new(), operator: reliability.operator };
        for (index, failure) in failures.iter().enumerate() {
            let title = &failure.label.title;
            let (key, subject, rate) = match (reliability.parts.get(title), kind_of(failure, plan))
            {
                (Some(&rate), _) => (part_key(title), title.clone(), rate),
                (None, Some(key)) => {
                    (key.into(), subject_of(key), reliability.kinds.get(key).copied())
                }
                (None, None) => Default::default(),
            };
            let Some(rate) = rate else {
                rates.index_of.push(None);
                continue;
            };
            let known = rates.applied.iter().position(|known| known.key == key);
            let position = known.unwrap_or(rates.applied.len());
            if known.is_none() {
                rates.applied.push(AppliedRate {
                    key,
                    subject,
                    failures: Vec::new(),
                    mttf_ns: rate.mttf.nanos(),
                    mttr_ns: rate.mttr.nanos(),
                    guessed_from: rate.guessed_from.map(String::from),
                });
            }
            rates.applied[position].failures.push(index);
            rates.index_of.push(Some(position));
        }
        rates
    }

    /// Returns the mean time until `failure` occurs, or `None` if it is left out.
    pub(super) fn mttf(&self, failure: usize) -> Option<SimDuration> {
        Some(SimDuration(self.applied[self.index_of[failure]?].mttf_ns))
    }

    /// Returns the mean time until `failure` is repaired, or `None` if it is left out.
    pub(super) fn mttr(&self, failure: usize) -> Option<SimDuration> {
        Some(SimDuration(self.applied[self.index_of[failure]?].mttr_ns))
    }

    /// Returns the keys that `reliability` has written, but that apply to no failure.
    pub(super) fn unused_keys(&self, reliability: &Reliability) -> Vec<String> {
        let kinds = reliability.kinds.iter().filter(|(_, rate)| rate.guessed_from.is_none());
        let parts = reliability.parts.iter().filter(|(_, rate)| rate.is_some());
        let mut keys = Vec::from_iter(kinds.map(|(key, _)| key.to_string()));
        keys.extend(parts.map(|(title, _)| part_key(title)));
        keys.retain(|key| self.applied.iter().all(|applied| applied.key != *key));
        keys
    }

    /// Returns every way of doubling one time to failure, or of halving one other time.
    pub(super) fn improvements(&self) -> Vec<Improvement> {
        let mut all = Vec::new();
        for (index, AppliedRate { key, subject, .. }) in self.applied.iter().enumerate() {
            let [rarer, faster] = if key == Keys::PATCHING {
                [
                    (PatchingKeys::EVERY, "were half as frequent"),
                    (PatchingKeys::TAKES, "took half as long"),
                ]
            } else {
                [
                    (RateKeys::MTTF, "failed half as often"),
                    (RateKeys::MTTR, "were repaired twice as fast"),
                ]
            };
            let mut add = |(time, predicate): (&str, &str), improve: fn(&mut AppliedRate)| {
                let mut rates = self.clone();
                improve(&mut rates.applied[index]);
                let change = format!("{subject} {predicate}");
                all.push(Improvement { key: format!("{key}.{time}"), change, rates });
            };
            add(rarer, |rate| rate.mttf_ns *= 2);
            add(faster, |rate| rate.mttr_ns = rate.mttr_ns.div_ceil(2));
        }
        if let Some(time) = self.operator {
            all.push(Improvement {
                key: Keys::OPERATOR.into(),
                change: "the operator acted twice as fast".into(),
                rates: Rates {
                    operator: Some(SimDuration(time.nanos().div_ceil(2))),
                    ..self.clone()
                },
            });
        }
        all
    }
}

/// Returns `reliability` with rates for the parts that only the bench `changed` has. Unless their kind has a
/// rate, they get that of the first named part of their kind, so that a remedy cannot gain by parts that
/// never fail.
pub(in crate::studies::survival) fn lend_to_new_parts(
    reliability: &Reliability,
    original: &Bench,
    changed: &Bench,
) -> Reliability {
    let mut lent = reliability.clone();
    for failure in &changed.failures {
        let is_new = original.failures.iter().all(|old| old.label.title != failure.label.title);
        let Some(kind) = kind_of(failure, &changed.plan).filter(|_| is_new) else { continue };
        let like =
            original.failures.iter().filter(|old| kind_of(old, &original.plan) == Some(kind));
        let mut named = like.filter_map(|old| *reliability.parts.get(&old.label.title)?);
        if !reliability.kinds.contains_key(kind) {
            lent.parts.insert(failure.label.title.clone(), named.next());
        }
    }
    lent
}

fn part_key(title: &str) -> String {
    format!("{}.{}", Keys::PART, quoted_key(title))
}

fn subject_of(key: &str) -> String {
    match key {
        Keys::PATCHING => "the patching of each node".into(),
        _ => format!("each {}", key.replace('_', " ")),
    }
}

/// Returns the key of `[reliability]` that covers `failure`, unless it can have a rate only by its title.
fn kind_of(failure: &PlannedFailure, plan: &Plan) -> Option<&'static str> {
    Some(match failure.part? {
        _ if failure.label.is_patching => Keys::PATCHING,
        Part::Server(host) if plan.is_cloud_service(host) => Keys::CLOUD_WITNESS,
        Part::Server(_) => Keys::SERVER,
        Part::Carrier(Carrier::Link(_)) => Keys::LINK,
        Part::Carrier(Carrier::Router(_)) => Keys::ROUTER,
        Part::Subnet(_) => Keys::SUBNET,
        Part::Site(_) => Keys::SITE,
        Part::Domain(index) if domain(plan, index).kind == FailureDomainKind::Switch => {
            Keys::SWITCH
        }
        Part::Domain(_) => Keys::POWER_SUPPLY,
        Part::Equipment(_) if failure.label.kind.replace(' ', "_") == Keys::SHARED_DISK => {
            Keys::SHARED_DISK
        }
        _ => return None,
    })
}
