//! Defences that a server on a real network needs and that the imitated versions lack.
//!
//! They are not part of any [`super::WinsProfile`], so simulated servers are unaffected.
//!
//! *Static-only names* are those that clients look up to find a web proxy or a tunnel router
//! (MS09-008, CVE-2009-0094). The database never holds a dynamic record for one: registrations are
//! refused, replicas are discarded, and stored records are deleted at startup. Hiding the records
//! from queries would not suffice, because a dynamic record can obstruct a static mapping or become
//! a part of it.

use super::core::Core;
use super::io::{Observation, WinsOutput};
use super::record::NameRecord;
use super::server::WinsServer;
use std::net::Ipv4Addr;
use winstorm_base::{Outbox, RngStream, WallTime};
use winstorm_wire::NetbiosName;

impl WinsServer {
    /// Enables protection against attacks on a real network. Call this before
    /// [`super::WinsInput::Start`].
    ///
    /// Challenges and release demands then use random transaction IDs from `ids`, and accept a
    /// response only from an address that was asked.
    ///
    /// `static_only` lists ASCII names that can only have static mappings. Matching ignores letter
    /// case, padding, DNS domain, suffix and scope.
    pub fn harden(&mut self, ids: RngStream, static_only: &[String]) {
        self.challenges.random_ids = Some(Box::new(ids));
        self.core.static_only =
            static_only.iter().map(|name| name.trim_end_matches('.').to_owned()).collect();
    }
}

impl Core {
    /// Returns `true` if `name` can only have a static mapping.
    pub fn is_static_only(&self, name: &NetbiosName) -> bool {
        self.static_only.iter().any(|listed| {
            name.base().split_at_checked(listed.len()).is_some_and(|(start, rest)| {
                start.eq_ignore_ascii_case(listed.as_bytes())
                    && matches!(rest.trim_ascii_start(), [] | [b'.' | 0, ..])
            })
        })
    }

    /// Returns `true` if `name` can only have a static mapping. In that case, also reports that an
    /// attempt by `from` to claim the name was blocked.
    pub(super) fn blocks(
        &self,
        name: NetbiosName,
        from: Ipv4Addr,
        out: &mut Outbox<WinsOutput>,
    ) -> bool {
        let blocked = self.is_static_only(&name);
        if blocked {
            self.observe(Observation::NameBlocked { name, from }, out);
        }
        blocked
    }

    /// Deletes the dynamic records of names that can only have static mappings. If such a name has
    /// a static group record, removes the dynamically registered members from the group.
    pub(super) fn purge_static_only(&mut self, out: &mut Outbox<WinsOutput>) {
        if self.static_only.is_empty() {
            return;
        }
        let listed = self.names.iter().filter(|record| self.is_static_only(&record.name));
        let listed: Vec<NameRecord> = listed.map(|record| record.into_owned()).collect();
        for mut record in listed {
            let (name, count) = (record.name, record.members.len());
            let from = record.addresses().last().unwrap_or(record.owner.address());
            record.members.retain(|member| member.stamp == WallTime::NEVER);
            if !record.is_static() {
                self.delete(&name, &record.scope, out);
            } else if record.is_active() && record.members.len() < count {
                self.put(record, out);
            } else {
                continue;
            }
            self.observe(Observation::NameBlocked { name, from }, out);
        }
    }
}
