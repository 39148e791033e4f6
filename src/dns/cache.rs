//! Answers that a resolver or a server has got from others, for as long as they live.

use super::message::DnsAnswer;
use super::name::DnsName;
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime};

/// Beyond so many nothing is kept until some have expired.
const ANSWERS_MAX: usize = 10_000;

#[derive(Default, Debug)]
pub(super) struct AnswerCache(BTreeMap<DnsName, (SimTime, DnsAnswer)>);

impl AnswerCache {
    /// An answer, with the time that it has left.
    pub fn get(&self, name: &DnsName, now: SimTime) -> Option<DnsAnswer> {
        let (until, answer) = self.0.get(name).filter(|(until, _)| now < *until)?;
        Some(DnsAnswer { ttl: until.since(now).secs() as u32, ..answer.clone() })
    }

    /// Keeps an answer for its time to live, but no longer than `longest`.
    pub fn put(&mut self, name: &DnsName, answer: &DnsAnswer, longest: SimDuration, now: SimTime) {
        if self.0.len() >= ANSWERS_MAX {
            self.0.retain(|_, (until, _)| now < *until);
        }
        let life = SimDuration::from_secs(answer.ttl.into()).min(longest);
        if self.0.len() < ANSWERS_MAX && !life.is_zero() {
            self.0.insert(name.clone(), (now + life, answer.clone()));
        }
    }

    /// All that still live, each with its end.
    pub fn iter(&self, now: SimTime) -> impl Iterator<Item = (&DnsName, &(SimTime, DnsAnswer))> {
        self.0.iter().filter(move |(_, (until, _))| now < *until)
    }
}
