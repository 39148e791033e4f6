//! The caches of the answers that a resolver or server has received.
//!
//! A cache has no capacity. An expired answer stays until a new one for its name replaces it.

use super::message::DnsAnswer;
use super::name::DnsName;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::LookupOutcome;

/// Answers by name, each with its expiry time.
#[derive(Clone, Default, Debug)]
pub(crate) struct AnswerCache(SortedMap<DnsName, (SimTime, DnsAnswer)>);

impl AnswerCache {
    /// Returns the cached answer for `name`, with its TTL reduced to the time remaining.
    pub(crate) fn get(&self, name: &DnsName, now: SimTime) -> Option<DnsAnswer> {
        let (until, answer) = self.entry(name, now)?;
        Some(DnsAnswer { ttl: until.since(now).secs() as u32, ..answer.clone() })
    }

    /// Returns the cached answer for `name` with its initial TTL, and the time at which it expires.
    pub(crate) fn entry(&self, name: &DnsName, now: SimTime) -> Option<&(SimTime, DnsAnswer)> {
        self.0.get(name).filter(|(until, _)| now < *until)
    }

    /// Moves the first cached address of `name` to the end.
    pub(crate) fn rotate(&mut self, name: &DnsName) {
        if let Some((_, answer)) = self.0.get_mut(name)
            && !answer.addresses.is_empty()
        {
            answer.addresses.rotate_left(1);
        }
    }

    /// Prefetches the answers if they are few. Affects only performance.
    #[cfg(feature = "simulator")]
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
        let life = SimDuration::from_secs(answer.ttl.into()).min(max);
        if !life.is_zero() {
            let answer = DnsAnswer { ttl: life.secs() as u32, ..answer.clone() };
            self.insert(name.clone(), now + life, answer);
        }
    }

    /// Stores `answer` until it `expires`.
    pub(crate) fn insert(&mut self, name: DnsName, expires: SimTime, answer: DnsAnswer) {
        self.0.insert(name, (expires, answer));
    }

    /// Returns all answers by name, including expired ones, each with its expiry time.
    #[cfg(feature = "simulator")]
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

/// Samba's name cache: the results of file sharing's lookups, by the name that was asked for.
#[derive(Clone, Default, Debug)]
pub(crate) struct SmbCache(pub SortedMap<NetbiosName, SmbCacheEntry>);

/// A successful lookup in an [`SmbCache`].
#[derive(Clone, Debug)]
pub(crate) struct SmbCacheEntry {
    pub addresses: Vec<Ipv4Addr>,
    #[cfg_attr(
        not(feature = "simulator"),
        expect(dead_code, reason = "only explanations read it")
    )]
    pub source: LookupOutcome,
    pub expires: SimTime,
}

impl SmbCache {
    /// Returns the entry for `name`, unless it has expired.
    pub(crate) fn get(&self, name: &NetbiosName, now: SimTime) -> Option<&SmbCacheEntry> {
        self.0.get(name).filter(|entry| now < entry.expires)
    }
}
