//! Follows a record from server to server, and explains the first hop that it has not made.
//!
//! Throughout this file, `from` is the server that has the record and `to` is the server that
//! should pull it. Messages call them `source` and `puller`. Neither need be the record's owner.
//!
//! `not_replicated` chooses the hop and tries the possible causes in order of precedence. The
//! partner lists come first. Filters and rejections come before an outage of the source or of the
//! network. The pull schedule (the `pulls` module) must stay last, because it always reports a
//! cause.

use super::case::{Case, Reason, clock, reason};
use super::records::Newcomer;
use crate::history::wins::details::Wait;
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::keywords::{PartnerKeys, PushKeys, ServerKeys};
use crate::keys::wins::plan::partners_of;
use crate::machines::wins::replication::apply::in_scope;
use crate::machines::wins::{
    Listing, NameRecord, OperatorAction, Partner, PeerRequest, RecordState, ReplicationScope,
    VersionId, WinsProfile, admits_peer, owner_wanted,
};
use std::collections::VecDeque;
use winstorm_base::figures::pluralize;
use winstorm_base::{SimTime, SortedSet};
use winstorm_language::document::{Item, quoted_list};
use winstorm_scenario::metrics::BlamedSetting;
use winstorm_scenario::metrics::CauseKind::{Event, Setting};
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The question why no pull will bring `record` to `target`. There is no cause if the record only has
/// to wait, for a pull or for the end of an outage.
pub(super) struct BarredReplica {
    pub record: NameRecord,
    pub target: HostId,
}

/// One step of a record's path between servers.
pub(super) struct Hop {
    pub from: HostId,
    pub to: HostId,
}

impl<'a> Case<'a, '_> {
    /// Returns the entry for `other` in the partner list of `server`. A running server's own list
    /// counts, because a step may have replaced the planned one.
    pub(super) fn partner(&self, server: HostId, other: HostId) -> Option<Partner> {
        let is_other = |partner: &&Partner| partner.address == self.plan.server_address(other);
        match self.wins(server) {
            Some(wins) => wins.replication().partners().iter().find(is_other).cloned(),
            None => {
                let wins = self.plan.wins_of(server)?;
                partners_of(self.plan, &wins.pull_from, &wins.push_to)
                    .iter()
                    .find(is_other)
                    .cloned()
            }
        }
    }

    /// Returns the profile of `server`, or the planned one if the server is not running.
    pub(super) fn profile(&self, server: HostId) -> &'a WinsProfile {
        let planned = || &self.plan.wins_of(server).expect("the host is a server").profile;
        self.wins(server).map_or_else(planned, |wins| &wins.core().profile)
    }

    /// Returns whether `server` accepts `request` from `other`.
    fn admits(&self, server: HostId, other: HostId, request: PeerRequest) -> bool {
        let listing = Listing::of(self.partner(server, other).as_ref());
        admits_peer(self.profile(server), listing, request)
    }

    /// Returns whether `to` lists `from` as a pull partner.
    fn is_pulled(&self, from: HostId, to: HostId) -> bool {
        self.partner(to, from).is_some_and(|partner| partner.pull.is_some())
    }

    /// Returns whether `from` lists `to` as a push partner.
    fn is_pushed(&self, from: HostId, to: HostId) -> bool {
        self.partner(from, to).is_some_and(|partner| partner.push.is_some())
    }

    /// Returns whether the partner lists let records flow from `from` to `to`.
    pub(super) fn can_flow(&self, from: HostId, to: HostId) -> bool {
        (self.is_pulled(from, to) && self.admits(from, to, PeerRequest::Pull))
            || (self.is_pushed(from, to) && self.admits(to, from, PeerRequest::Notification))
    }

    /// Returns the first hop of the shortest partner path to `target` from a server that
    /// `has_record`. Paths that work are preferred to those that are configured in part.
    pub(super) fn first_hop(
        &self,
        has_record: impl Fn(HostId) -> bool,
        target: HostId,
    ) -> Option<Hop> {
        let servers = Vec::from_iter(self.plan.wins_servers());
        let is_listed = |a, b| self.partner(a, b).or(self.partner(b, a)).is_some();
        for allows_partial in [false, true] {
            // Search breadth first, backward from the target.
            let mut seen = SortedSet::from([target]);
            let mut queue = VecDeque::from([target]);
            while let Some(to) = queue.pop_front() {
                for &from in &servers {
                    let is_hop = self.can_flow(from, to) || allows_partial && is_listed(from, to);
                    if is_hop && seen.insert(from) {
                        if has_record(from) {
                            return Some(Hop { from, to });
                        }
                        queue.push_back(from);
                    }
                }
            }
        }
        None
    }

    /// Returns the record on `server` that has the state and all the addresses of `record`. The
    /// owner and the version may differ.
    fn copy_on(&self, server: HostId, record: &NameRecord) -> Option<NameRecord> {
        self.record(server, record.name, &record.scope).filter(|copy| {
            copy.state == record.state
                && record.addresses().all(|address| copy.has_address(address))
        })
    }

    /// Returns the hop that `record` must make next to reach `target`, or `None` if no other server
    /// has a copy.
    pub(super) fn next_hop(&self, record: &NameRecord, target: HostId) -> Option<Hop> {
        let has_copy = |server| self.copy_on(server, record).is_some();
        if let Some(hop) = self.first_hop(has_copy, target) {
            return Some(hop);
        }
        // No chain of partners exists, so blame the direct hop, preferably from the owner.
        let sources =
            self.plan.wins_servers().filter(|&server| server != target && has_copy(server));
        let from =
            sources.min_by_key(|&server| self.plan.server_address(server) != record.owner.0)?;
        Some(Hop { from, to: target })
    }

    /// Reports why `target` has not received `record`, which another server has.
    pub(super) fn not_replicated(&mut self, record: &NameRecord, target: HostId) -> bool {
        let Some((wait, record, subject)) = self.follow_to_next_hop(record, target) else {
            return false;
        };
        let Wait { from, to, .. } = wait;
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let consequence = format!("{puller} cannot pull {subject} from {source}.");
        let first = self.inquiry.causes_mut().len();
        let is_blocked = self.not_partners(from, to, &subject)
            || self.server_down(to, &consequence)
            || self.excluded(from, to, &record, &subject)
            || self.server_down(from, &consequence)
            || self.ask(&self.pull_question(wait, self.at), &consequence);
        // Beside an obstacle that remains, the waits that are over do not matter.
        if !is_blocked {
            self.not_pulled(wait, &subject);
            self.waits_on_route(&record, wait, &subject, first);
        }
        true
    }

    /// Answers [`BarredReplica`].
    pub(super) fn barred(&mut self, record: &NameRecord, target: HostId) -> bool {
        self.follow_to_next_hop(record, target).is_some_and(
            |(Wait { from, to, .. }, record, subject)| {
                self.not_partners(from, to, &subject) || self.excluded(from, to, &record, &subject)
            },
        )
    }

    /// Reports why the pulls of `to` from its partner `from` do not store `record`, if they do not.
    fn excluded(&mut self, from: HostId, to: HostId, record: &NameRecord, subject: &str) -> bool {
        self.filtered(from, to, record)
            || self.rejected(from, to, record)
            || self.blocked(from, to, subject)
    }

    /// Records how far `record` has come on its way to `target`. Returns its wait for the next hop, its
    /// copy at the start of that hop, and a noun phrase for it.
    fn follow_to_next_hop(
        &mut self,
        record: &NameRecord,
        target: HostId,
    ) -> Option<(Wait, NameRecord, String)> {
        let name = record.name;
        let Hop { from, to } = self.next_hop(record, target)?;
        let record =
            self.copy_on(from, record).expect("the hop starts at a server that has the record");
        let since = self.had_since(from, &record);
        let stored = self.active_record(to, name, &record.scope);
        let other = stored.filter(|stored| stored.kind.has_single_holder());
        let subject = match other {
            _ if record.state == RecordState::Tombstone => format!("the tombstone of {name}"),
            Some(other) if self.made_at(&other) <= self.made_at(&record) => {
                format!("the new address of {name}")
            }
            Some(_) => format!("its record of {name}"),
            None => name.to_string(),
        };
        let source = self.plan.server_name(from);
        let has = match since {
            Some(since) => format!("{source} has had {subject} since {}", clock(since)),
            None => format!("{source} has {subject}"),
        };
        self.passed(from, "wins.source-has-record", has);

        let since = since.unwrap_or(SimTime::ZERO);
        let address = self.plan.server_address(from);
        let failure = self.past(to).and_then(|past| past.latest_failure(address));
        Some((Wait { from, to, since, until: None, failure }, record, subject))
    }

    /// Reports why `target` lacks `name`, which was registered with the stopped server `registrar`.
    pub(super) fn stranded(
        &mut self,
        name: NetbiosName,
        registrar: HostId,
        target: HostId,
    ) -> bool {
        if registrar == target {
            let server = self.plan.server_name(registrar);
            return self.server_down(registrar, &format!("{name} is registered with {server}."));
        }
        let hop = self.first_hop(|server| server == registrar, target);
        let Hop { from, to } = hop.unwrap_or(Hop { from: registrar, to: target });
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let every = self.pull_interval(from, to);
        let pulls = every.map_or(String::new(), |every| format!(", which pulls every {every},"));
        let consequence = format!(
            "{name} is registered with {source}, and {puller}{pulls} had not yet pulled it."
        );
        self.not_partners(from, to, &name.to_string()) || self.server_down(from, &consequence)
    }

    /// Returns the override that adds `other` to the list `key` of `server`.
    pub(super) fn add_partner(&self, server: HostId, key: &str, other: HostId) -> String {
        let path = self.wins_path(server, key);
        let listed = self.plan.source.get(&path).map_or(&[][..], Item::items).iter();
        let listed =
            listed.filter_map(|entry| entry.or_key(PartnerKeys::HOST)?.text()).map(String::from);
        format!("{path}={}", quoted_list(listed.chain([self.plan.server_name(other)])))
    }

    /// Reports the partner lists if one of `hosts` has just taken part in a refused pull.
    pub(super) fn refused_pull(&mut self, hosts: &[HostId]) -> bool {
        let Some(Hop { from, to }) = self.refused_hop(hosts) else { return false };
        self.not_partners(from, to, "Every record")
    }

    /// Returns the hop on which one of `hosts` has just refused a pull, or has been refused one.
    fn refused_hop(&self, hosts: &[HostId]) -> Option<Hop> {
        for (&from, past) in self.pasts() {
            for (&peer, &at) in &past.refused {
                let Some(to) = self.server_at(peer) else { continue };
                let Some(puller) = self.past(to) else { continue };
                let failure = puller.latest_failure(self.plan.server_address(from));
                let refuses = at == self.at && hosts.contains(&self.node(from));
                let is_refused = failure.is_some_and(|failure| failure.at == self.at)
                    && hosts.contains(&self.node(to));
                if self.is_pulled(from, to) && (refuses || is_refused) {
                    return Some(Hop { from, to });
                }
            }
        }
        None
    }

    /// Reports the partner lists if they keep `subject` from flowing from `from` to `to`.
    pub(super) fn not_partners(&mut self, from: HostId, to: HostId, subject: &str) -> bool {
        if self.can_flow(from, to) {
            return false;
        }

        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let source_lists_puller = self.partner(from, to).is_some();
        let puller_lists_source = self.partner(to, from).is_some();
        let pulls = self.is_pulled(from, to);
        // `server` is the one whose partner list is at fault.
        let (server, code, summary) = if pulls && source_lists_puller {
            let summary = format!(
                "{source} refuses the pulls of {puller}, because it lists {puller} only in \
                 `pull_from`, and not in `push_to`. {subject} stays on {source}."
            );
            (from, "wins.pull-refused", summary)
        } else if pulls {
            let summary = format!(
                "{source} refuses the pulls of {puller}, because it does not list {puller} as a \
                 partner and replicates only with partners. {subject} stays on {source}."
            );
            (from, "wins.pull-refused", summary)
        } else if !puller_lists_source && !source_lists_puller {
            let summary = format!(
                "{source} has {subject}, but {source} and {puller} are not replication partners, \
                 and no chain of partners connects them."
            );
            (to, "wins.no-partner-path", summary)
        } else {
            let listing = if puller_lists_source {
                format!("lists {source} only in `push_to`, and not in `pull_from`")
            } else {
                format!("does not list {source} as a partner")
            };
            let summary = format!("{puller} {listing}, so it never pulls {subject} from {source}.");
            (to, "wins.no-pull-partner", summary)
        };

        let changed =
            self.operated(server, |action| matches!(action, OperatorAction::SetPartners(_)));
        if let Some(at) = changed.map(clock) {
            let who = self.plan.server_name(server);
            let summary = format!("{summary} A step replaced the partners of {who} at {at}.");
            return self.report(reason(server, Event, code, summary));
        }

        let key = if pulls && source_lists_puller {
            ServerKeys::PUSH_TO
        } else if puller_lists_source && !pulls {
            ServerKeys::PULL_FROM
        } else {
            ServerKeys::PARTNERS
        };
        let mut fixes = Vec::new();
        if !pulls {
            fixes.push(self.add_partner(to, key, from));
        }
        if !source_lists_puller {
            fixes.push(self.add_partner(from, ServerKeys::PARTNERS, to));
        } else if !self.admits(from, to, PeerRequest::Pull) {
            fixes.push(self.add_partner(from, ServerKeys::PUSH_TO, to));
        }
        let setting = self.wins_setting(server, key, None);
        self.report(reason(server, Setting, code, summary).blame(setting).suggest(fixes))
    }

    /// Returns the path of `key` in the entry for `other` in the list `list` of `server`, if the
    /// scenario sets that key.
    pub(super) fn entry_path(
        &self,
        server: HostId,
        list: &str,
        other: HostId,
        key: &str,
    ) -> Option<String> {
        let path = self.wins_path(server, list);
        let name = self.plan.server_name(other);
        let entries = self.plan.source.get(&path)?.items();
        let named =
            entries.iter().position(|entry| entry.keys().text(PartnerKeys::HOST) == Some(&name));
        let index = match named {
            Some(index) => index,
            // A single entry may select its partners with a pattern.
            None if entries.len() == 1 => 0,
            None => return None,
        };
        entries[index].keys().get(key)?;
        // Paths count the entries of a list from 1.
        Some(format!("{path}.{}.{key}", index + 1))
    }

    /// Describes `key` in the entry for `other` in the list `list` of `server`. If the scenario
    /// does not set the key, describes the whole list, which may come from the `registry` value.
    pub(super) fn entry_setting(
        &self,
        server: HostId,
        list: &str,
        other: HostId,
        key: &str,
        registry: &str,
    ) -> BlamedSetting {
        let path = self.entry_path(server, list, other, key);
        self.setting(path.unwrap_or_else(|| self.wins_path(server, list)), None, Some(registry))
    }

    /// Reports a setting that excludes `record` from replication between `from` and `to`.
    fn filtered(&mut self, from: HostId, to: HostId, record: &NameRecord) -> bool {
        let cause = self
            .unwanted_owner(to, record)
            .or_else(|| self.withheld_static(from, to, record))
            .or_else(|| self.partial_replication(from, to, record))
            .or_else(|| self.too_many_partners(from, to))
            .or_else(|| self.too_many_owners(to, record));
        cause.is_some_and(|cause| self.report(cause))
    }

    /// Returns the cause if `to` does not want the records of the owner of `record`.
    fn unwanted_owner(&self, to: HostId, record: &NameRecord) -> Option<Reason> {
        let profile = self.profile(to);
        if owner_wanted(profile, record.owner) {
            return None;
        }
        let name = record.name;
        let puller = self.plan.server_name(to);
        let owner = self.server_label(record.owner.0);
        let (key, lists) = match profile.persona_grata {
            Some(_) => ("persona_grata", "omits it from PersonaGrata"),
            None => (ServerKeys::PERSONA_NON_GRATA, "lists it as persona non grata"),
        };
        let summary = format!(
            "{name} is owned by {owner}, and {puller} {lists}, so {puller} never pulls it."
        );
        let setting = self.wins_setting(to, key, None);
        let cause = reason(to, Setting, "wins.persona-non-grata", summary);
        if profile.persona_grata.is_some() {
            // No key sets this list, and emptying it would ban every owner.
            return Some(cause.blame(setting));
        }
        Some(cause.fix(setting, ["[]"]))
    }

    /// Returns the cause if `record` is static, and `from` sends no static records to `to`.
    fn withheld_static(&self, from: HostId, to: HostId, record: &NameRecord) -> Option<Reason> {
        if !record.is_static() {
            return None;
        }
        let name = record.name;
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let partner = self.partner(from, to);
        let push = partner.as_ref().and_then(|partner| partner.push.as_ref());

        if !self.profile(from).sends_statics {
            let summary = format!("{name} is a static mapping, and {source} sends none of those.");
            let setting = self.wins_setting(from, WinsProfile::SENDS_STATICS, Some(&false));
            Some(reason(from, Setting, "wins.statics-withheld", summary).blame(setting))
        } else if push.is_some_and(|push| push.only_dynamic) {
            let summary = format!(
                "{name} is a static mapping, and {source} sends only dynamic records to {puller}."
            );
            let setting = self.entry_setting(
                from,
                ServerKeys::PUSH_TO,
                to,
                PushKeys::ONLY_DYNAMIC,
                "OnlyDynRecs",
            );
            Some(reason(from, Setting, "wins.only-dynamic", summary).fix(setting, [false]))
        } else if partner.is_none() && !self.profile(from).statics_to_non_partners {
            let summary = format!(
                "{name} is a static mapping, which {source} withholds from {puller} because \
                 {puller} is not its partner."
            );
            let fix = self.add_partner(from, ServerKeys::PARTNERS, to);
            Some(reason(from, Setting, "wins.statics-withheld", summary).suggest([fix]))
        } else {
            None
        }
    }

    /// Returns the cause if either server replicates only domain names, and `record` is not one.
    fn partial_replication(&self, from: HostId, to: HostId, record: &NameRecord) -> Option<Reason> {
        if in_scope(ReplicationScope::DomainNames, record) {
            return None;
        }
        let is_partial = |&(server, other): &(HostId, HostId)| {
            let profile = self.profile(server);
            let partner = self.partner(server, other);
            let is_limited =
                partner.is_some_and(|partner| partner.replicates != ReplicationScope::All);
            profile.knows_replication_type && (profile.only_domain_names || is_limited)
        };
        let (server, _) = [(from, to), (to, from)].into_iter().find(is_partial)?;
        let name = record.name;
        let who = self.plan.server_name(server);
        let summary = format!(
            "{who} replicates only domain names, because its registry value ReplicationType is \
             1, so {name} is left out."
        );
        Some(reason(server, Setting, "wins.partial-replication", summary))
    }

    /// Returns the cause if `from` comes too late in the partner list of `to` to be used.
    fn too_many_partners(&self, from: HostId, to: HostId) -> Option<Reason> {
        let partners = self.wins(to)?.replication().partners();
        let address = self.plan.server_address(from);
        let place = partners.iter().position(|partner| partner.address == address)?;
        let most = self.profile(to).partners_max;
        if place < most {
            return None;
        }
        let source = self.plan.server_name(from);
        let puller = self.plan.server_name(to);
        let summary = format!(
            "{puller} uses only its first {}, and {source} comes later in its list.",
            pluralize(most as u64, "partner")
        );
        let setting = self.wins_setting(to, WinsProfile::PARTNERS_MAX, Some(&most));
        Some(reason(to, Setting, "wins.too-many-partners", summary).fix(setting, [partners.len()]))
    }

    /// Returns the cause if the owner-version map of `to` has no room for the owner of `record`.
    fn too_many_owners(&self, to: HostId, record: &NameRecord) -> Option<Reason> {
        let core = self.wins(to)?.core();
        if record.owner == core.own || core.has_room_for(record.owner, 0) {
            return None;
        }
        let most = core.profile.owners_max;
        let puller = self.plan.server_name(to);
        let owner = self.server_label(record.owner.0);
        let summary = format!(
            "{puller} can track only {}, so it ignores the records of {owner}.",
            pluralize(most as u64, "owner")
        );
        let setting = self.wins_setting(to, WinsProfile::OWNERS_MAX, Some(&most));
        Some(reason(to, Setting, "wins.too-many-owners", summary).fix(setting, [1_000_000]))
    }

    /// Reports the static record at which the pulls of `to` from `from` fail, if there is one.
    fn blocked(&mut self, from: HostId, to: HostId, subject: &str) -> bool {
        let blocker =
            self.past(to).and_then(|past| past.blockers.get(&self.plan.server_address(from)));
        let Some(&(name, owner)) = blocker else { return false };
        let holder = self.server_at(owner.0).unwrap_or(from);
        let summary = format!(
            "Samba on {} aborts every pull from {} at {name}, which is a static record on {}, so \
             {subject} never arrives.",
            self.plan.server_name(to),
            self.plan.server_name(from),
            self.server_label(owner.0)
        );
        let cause = reason(holder, Setting, "wins.static-blocks-pull", summary);
        self.report(cause.fix(self.wins_setting(holder, ServerKeys::STATICS, None), ["[]"]))
    }

    /// Reports why `to` lacks `record` although it already knows that version ID, if it does.
    fn rejected(&mut self, from: HostId, to: HostId, record: &NameRecord) -> bool {
        let Some(core) = self.wins(to).map(|wins| wins.core()) else { return false };
        let name = record.name;
        let known = if core.own == record.owner {
            core.own_maximum()
        } else {
            core.names.maximum(record.owner)
        };
        if let Some(&at) = self.past(to).and_then(|past| past.unstored.get(&name)) {
            let summary = format!(
                "{} pulled {name} from {} at {}, but rejected the replica as invalid.",
                self.plan.server_name(to),
                self.plan.server_name(from),
                clock(at)
            );
            return self.report(reason(to, Event, "wins.replica-invalid", summary));
        }
        if known < record.version {
            // A later pull will still request this version.
            return false;
        }
        self.removed_by_step(to, name)
            || self.version_reused(from, to, record, known)
            || self.lost_before_commit(from, to, record)
            || self.version_skipped(from, to, record, known)
    }

    /// Reports that `to` had seen the version ID of `record` before the owner assigned it to this
    /// record, if that is so. `known` is the owner's highest version that `to` knows.
    fn version_reused(
        &mut self,
        from: HostId,
        to: HostId,
        record: &NameRecord,
        known: VersionId,
    ) -> bool {
        let Some(server) = self.server_at(record.owner.0) else { return false };
        let Some(assigned) = self.had_since(server, record) else { return false };
        let Some(seen) = self.had_since(to, record) else { return false };
        if seen >= assigned {
            return false;
        }

        let NameRecord { name, version, .. } = *record;
        let puller = self.plan.server_name(to);
        let owner = self.server_label(record.owner.0);
        let summary = format!(
            "The version counter of {owner} restarted: {name} has version {version}, but {puller} \
             already knows versions up to {known} and pulls only higher ones."
        );
        if self.restored(server, (seen, assigned), &summary) {
            return true;
        }
        let path = self.wins_path(server, WinsProfile::VERSION_START);
        let cause = reason(from, Event, "wins.version-reused", summary);
        self.report(cause.suggest([format!("{path}={}", known.next())]))
    }

    /// Reports what `to` has instead of `record`, which it will not request again. `known` is the
    /// owner's highest version that `to` knows. Always reports a cause.
    fn version_skipped(
        &mut self,
        from: HostId,
        to: HostId,
        record: &NameRecord,
        known: VersionId,
    ) -> bool {
        let NameRecord { name, version, .. } = *record;
        let puller = self.plan.server_name(to);
        let owner = self.server_label(record.owner.0);
        let summary = match self.record(to, name, &record.scope) {
            Some(stored) if stored.is_static() => {
                let effect = format!("{puller} rejected the replica from {owner}");
                return self.static_mapping(to, &stored, &effect);
            }
            Some(stored) => {
                if self.list_full(to, &stored, Newcomer::Replica) || self.duplicate(name) {
                    return true;
                }
                if let Some(cause) = self.fate_of_replica(from, to, record, &stored) {
                    return self.report(cause);
                }
                format!(
                    "{puller} has another record of {name} ({}) than version {version} of {owner}, \
                     but already knows versions up to {known} and pulls only higher ones.",
                    self.describe_record(&stored)
                )
            }
            None => {
                let removal = self.past(to).and_then(|past| past.removals.get(&name));
                let lost = removal.map_or(String::new(), |removal| {
                    format!(" Its record ceased to be active at {}.", clock(removal.at))
                });
                format!(
                    "{puller} lacks version {version} of {owner} ({name}), but already knows \
                     versions up to {known} and pulls only higher ones.{lost}"
                )
            }
        };
        self.report(reason(to, Event, "wins.version-skipped", summary))
    }

    /// Reports that `owner` lost `record` in a restart after `partner` had pulled it, if that is
    /// so.
    fn lost_before_commit(&mut self, partner: HostId, owner: HostId, record: &NameRecord) -> bool {
        let (Some(past), Some(wins)) = (self.past(owner), self.wins(owner)) else { return false };
        let Some(assigned) = self.had_since(owner, record) else { return false };
        let Some(stopped) = past.first_stop_since(assigned) else { return false };
        let name = record.name;
        let version = record.version;
        let stored = self.record(owner, name, &record.scope);
        let is_lost = wins.core().own == record.owner
            && past.removals.get(&name).is_none_or(|removal| removal.at < assigned)
            && stored.is_none_or(|stored| stored.owner == record.owner && stored.version < version);
        if !is_lost {
            return false;
        }
        let owner_name = self.plan.server_name(owner);
        let partner_name = self.plan.server_name(partner);
        let consequence = format!(
            "{partner_name} has a replica of {name}, which {owner_name} does not pull back."
        );
        if self.wiped(owner, assigned, &consequence)
            || self.restored(owner, (assigned, assigned), &consequence)
        {
            return true;
        }
        let summary = format!(
            "{owner_name} lost its record of {name} when WINS stopped at {}. {consequence}",
            clock(stopped)
        );
        let strict = format!("{}=strict", self.wins_path(owner, WinsProfile::COMMIT));
        self.report(reason(owner, Event, "wins.lost-in-restart", summary).suggest([strict]))
    }
}
