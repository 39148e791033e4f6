//! A cache of the answers that a resolver or server has received, kept until their TTL expires.

use super::message::DnsAnswer;
use super::name::DnsName;
use winstorm_base::{SimDuration, SimTime, SortedMap};

/// The capacity of the cache. When it is full, new answers are not stored until some expire.
const ANSWERS_MAX: usize = 10_000;

/// Answers by name, each with its expiry time.
#[derive(Default, Debug)]
pub(crate) struct AnswerCache(SortedMap<DnsName, (SimTime, DnsAnswer)>);

impl AnswerCache {
    /// Returns the cached answer for `name`, with its TTL reduced to the time remaining.
    pub(crate) fn get(&self, name: &DnsName, now: SimTime) -> Option<DnsAnswer> {
        let (until, answer) = self.entry(name, now)?;
        Some(DnsAnswer { ttl: until.since(now).secs() as u32, ..answer.clone() })
    }

    /// Returns the cached answer for `name` as it was received, and the time at which it expires.
    pub(crate) fn entry(&self, name: &DnsName, now: SimTime) -> Option<&(SimTime, DnsAnswer)> {
        self.0.get(name).filter(|(until, _)| now < *until)
    }

    /// Prefetches the answers if they are few. Affects only performance.
    #[cfg(feature = "model")]
    pub(crate) fn prefetch(&self) {
        self.0.prefetch(8);
    }

    /// Stores `answer` for its TTL, but no longer than `max`.
    pub(crate) fn put(
        &mut self,
        name: &DnsName,
        answer: &DnsAnswer,
        max: SimDuration,
        now: SimTime,
    ) {
        if self.0.len() >= ANSWERS_MAX {
            self.0.retain(|_, (until, _)| now < *until);
        }
        let life = SimDuration::from_secs(answer.ttl.into()).min(max);
        if self.0.len() < ANSWERS_MAX && !life.is_zero() {
            self.0.insert(name.clone(), (now + life, answer.clone()));
        }
    }

    /// Returns all answers by name, including expired ones, each with its expiry time.
    #[cfg(feature = "model")]
    pub(crate) fn entries(&self) -> &SortedMap<DnsName, (SimTime, DnsAnswer)> {
        &self.0
    }

    /// Returns all unexpired answers, each with its name and expiry time.
    pub(crate) fn iter(
        &self,
        now: SimTime,
    ) -> impl Iterator<Item = (&DnsName, &(SimTime, DnsAnswer))> {
        self.0.iter().filter(move |(_, (until, _))| now < *until)
    }
}
