//! Follows an entry from its server to a browse list or a client, and explains where it stopped or
//! why it has not gone.
//!
//! An entry passes from its server to the master of the server's subnet (the `origin`), then to the
//! domain master (the `hub`), to the other masters, and to their backups. `missing` finds the last
//! list on that way that has the entry, and explains the next hop. `stale` finds the first place
//! that still has the entry, because that copy keeps all later ones alive.
//!
//! Hops that worked must be noted before the cause is reported, or they are not part of its path.

use super::case::{Browser, Case, Entry, Reported, before};
use crate::history::describe::describe_role;
use crate::history::details::Means;
use crate::host::events::Electorate;
use crate::keys::plan::{BrowserPlanExt, ElectorateFilter};
use crate::machines::fetch::SESSION_PORT;
use crate::machines::io::ListKind;
use crate::machines::list::{BrowseEntry, EntrySource};
use crate::machines::profile::BrowserProfile;
use crate::machines::wire::datagram::PORT;
use winstorm_base::{SimDuration, SimTime};
use winstorm_language::document::quoted;
use winstorm_netbios::history::nbt::questions::UnresolvedName;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};
use winstorm_scenario::metrics::CauseRole;
use winstorm_scenario::{HostStopped, MissingName, Port, Suspect, unavailable_reason};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

impl<'a> Case<'a, '_> {
    /// Explains why the list of `browser` lacks an entry.
    pub(super) fn missing(&mut self, browser: Browser<'a>, entry: Entry) -> Option<Reported> {
        let first = self.inquiry.causes_mut().len();
        let reported = self.not_arrived(browser, entry);
        // If the entry only has to wait, the larger question is why it has to come again.
        if self.inquiry.causes_mut().get(first).is_some_and(|cause| cause.kind == Timer) {
            let role = self.inquiry.role.replace(CauseRole::Trigger);
            self.lost(browser, entry.name);
            self.inquiry.role = role;
        }
        reported
    }

    /// Explains why the list of `browser` has lost the server `name`, if it has had it. The loss is followed
    /// back through the fetches that passed it on.
    fn lost(&mut self, browser: Browser<'a>, name: NetbiosName) -> Option<Reported> {
        let (mut host, mut until) = (browser.host, self.now);
        let change = loop {
            let changes = self.history.details.get(&host)?.list_changes.iter();
            let mut earlier = changes.filter(|change| change.at < until);
            let change = earlier.rfind(|own| own.names.iter().any(|&(other, _)| other == name))?;
            let outage = self.inquiry.view.hosts.outage_within(host, (change.at, until));
            let is_gain = change.names.contains(&(name, true));
            if let Some(outage) = outage.filter(|outage| outage.stop.is_some())
                && (is_gain || change.means == Means::RoleChange)
            {
                let cause = self.inquiry.ask(&HostStopped(host, outage))?;
                cause.summary += " It came back with an empty browse list.";
                return Some(Reported);
            }
            match change.means {
                _ if is_gain => return None,
                Means::Fetch(source) => {
                    (host, until) = (self.plan.host_listed_as(source)?, change.at)
                }
                Means::Own => break change,
                Means::Departure | Means::RoleChange => return None,
            }
        };

        let is_heard = change.heard.contains(&name);
        // The domain master gets the entry from the server's subnet, and other masters from the domain
        // master.
        let source = if is_heard || change.is_domain_master {
            let server = self.plan.host_listed_as(name)?;
            self.browsers().find(|other| other.host == server)?
        } else {
            self.domain_master(&browser.status.electorate).filter(|_| change.is_master)?
        };
        let port = if is_heard { Port::Udp(PORT) } else { Port::Tcp(SESSION_PORT) };
        let period = before(change.at, self.profile(host).master_periodicity);
        let (name, keeper) = (name.text(), self.inquiry.name(host));
        let expired = format!("The entry of {name} expired on {keeper} at {}.", change.at);
        self.unreachable(host, source, port, period, &expired)
    }

    /// Explains the next hop that an entry has to make on its way to the list of `browser`.
    fn not_arrived(&mut self, browser: Browser<'a>, entry: Entry) -> Option<Reported> {
        let electorate = &browser.status.electorate;
        let name = entry.name.text();
        let Some(master) = self.master_of(electorate) else { return self.no_master(electorate) };
        if self.absent(browser.host).or_else(|| self.absent(master.host)).is_some() {
            return Some(Reported);
        }
        if self.entry(master, entry).is_some() {
            self.note_listed(master, entry);
            return self.fetch_truncated(browser.host, master.host, entry).or_else(|| {
                self.backup_behind(browser, master, &format!("has no entry for {name}"))
            });
        }

        let Some(origin) = self.origin_of(entry, electorate) else {
            return match entry.kind {
                ListKind::Servers => self.unannounced(master, entry.name),
                ListKind::Domains => self.unknown_domain(master, entry.name),
            };
        };
        self.note_listed(origin, entry);
        // `master` lacks the entry, so an origin in the same electorate is a second master.
        if origin.status.electorate == *electorate {
            let filter =
                ElectorateFilter { group: Some(electorate.group), subnet: Some(electorate.subnet) };
            return self.masters(filter, 1);
        }

        let subnet = &self.plan.subnets[electorate.subnet.index()].name;
        let hop = format!("{} is the master browser of {subnet}", self.inquiry.name(master.host));
        self.inquiry.passed(master.host, "browser.master-elected", hop);
        self.not_merged(origin, master, entry)
    }

    /// Returns a master in the domain and scope of `electorate` that has `entry` at first hand:
    /// from an announcement or from WINS, and not from another browser.
    fn origin_of(&self, entry: Entry, electorate: &Electorate) -> Option<Browser<'a>> {
        let is_first_hand = |kept: &BrowseEntry| kept.is_local() || kept.from == EntrySource::Wins;
        self.browsers().find(|&browser| {
            browser.status.is_master()
                && browser.status.electorate.group == electorate.group
                && browser.status.electorate.scope == electorate.scope
                && self.entry(browser, entry).is_some_and(is_first_hand)
        })
    }

    /// Explains why an entry has not passed from the master `origin` through the domain master to
    /// `master`, which is on another subnet.
    fn not_merged(
        &mut self,
        origin: Browser<'a>,
        master: Browser<'a>,
        entry: Entry,
    ) -> Option<Reported> {
        let electorate = &master.status.electorate;
        let name = entry.name.text();
        let Some(hub) = self.domain_master(electorate) else {
            return self.no_domain_master(origin.host, electorate.group);
        };
        if self.absent(hub.host).is_some() {
            return Some(Reported);
        }
        if !hub.status.is_master() && !self.profile(hub.host).nmbd {
            let context = "The PDC merges lists only while it is the master of its own subnet. ";
            return self.not_elected(hub.host, &hub.status.electorate, context);
        }

        let adapters = Vec::from_iter(self.browsers().filter(|adapter| adapter.host == hub.host));
        let Some(&holder) = adapters.iter().find(|&&adapter| self.entry(adapter, entry).is_some())
        else {
            return self
                .fetch_truncated(hub.host, origin.host, entry)
                .or_else(|| self.exchange(origin, hub, hub.host, &name));
        };
        self.note_listed(holder, entry);

        let is_split = adapters.iter().any(|&adapter| self.entry(adapter, entry).is_none());
        let fetched = self.history.fetches.latest(master.host, self.plan.listed_as(hub.host));
        // The separate lists are to blame only if nothing else keeps the master from the hub.
        let reaches_hub =
            master.host == hub.host || fetched.is_some_and(|fetch| fetch.outcome.is_ok());
        if is_split && reaches_hub {
            let subnet = &self.plan.subnets[holder.status.electorate.subnet.index()].name;
            let summary = format!(
                "The domain master browser {} is multihomed and keeps a separate list for each \
                 adapter. It has {name} only in the list for {subnet} (Q133241).",
                self.inquiry.name(hub.host)
            );
            return self.report(hub.host, Setting, "browser.multihomed", summary, []);
        }
        self.fetch_truncated(master.host, hub.host, entry)
            .or_else(|| self.exchange(master, hub, master.host, &name))
    }

    /// Notes in the explanation that an entry has come as far as the list of `browser`.
    fn note_listed(&mut self, browser: Browser<'_>, entry: Entry) {
        let host = self.inquiry.name(browser.host);
        let role = describe_role(browser.status);
        self.inquiry.passed(
            browser.host,
            "browser.listed",
            format!("the {role} {host} lists {}", entry.name.text()),
        );
    }

    /// Returns the domain master browser of an electorate's domain.
    pub(super) fn domain_master(&self, electorate: &Electorate) -> Option<Browser<'a>> {
        self.browsers().find(|browser| {
            browser.status.is_domain_master && browser.status.electorate.group == electorate.group
        })
    }

    /// Explains why no master in the domain of `reader` has heard from the server `name`.
    fn unannounced(&mut self, reader: Browser<'a>, name: NetbiosName) -> Option<Reported> {
        let Some(host) = self.plan.host_listed_as(name) else {
            return self
                .inquiry
                .ask(&MissingName(name.with_suffix(Suffix::SERVER)))
                .map(|_| Reported);
        };
        if self.absent(host).or_else(|| self.no_server_service(host, "")).is_some() {
            return Some(Reported);
        }
        let server = self.inquiry.name(host);
        let profile = self.profile(host);
        let wanted = &reader.status.electorate;
        if profile.hidden {
            let summary = format!("{server} does not announce itself: `hidden` is true.");
            let suspect = self.key(host, BrowserProfile::HIDDEN, true, false);
            return self.report(host, Setting, "browser.hidden", summary, [suspect]);
        }

        // A multihomed server is judged by its adapter on the reader's subnet, or else by its last.
        let adapters = self.browsers().filter(|browser| browser.host == host);
        let nearest =
            adapters.max_by_key(|adapter| adapter.status.electorate.subnet == wanted.subnet)?;
        let electorate = &nearest.status.electorate;
        if self.other_domain_or_scope(host, electorate, reader).is_some() {
            return Some(Reported);
        }
        self.inquiry.passed(host, "browser.announced", format!("{server} announces itself"));
        let Some(master) = self.master_of(electorate) else { return self.no_master(electorate) };
        self.unheard(host, master)
    }

    /// Explains why `master` does not list `host`, which announces itself in the same electorate.
    fn unheard(&mut self, host: HostId, master: Browser<'_>) -> Option<Reported> {
        let server = self.inquiry.name(host);
        let profile = self.profile(host);
        let other = self.inquiry.name(master.host);
        let limit = self.profile(master.host).comment_max;
        if profile.comment.len() > limit.into() {
            let summary = format!(
                "{other} drops the announcements of {server}: the `comment` has {} bytes, and the \
                 limit is {limit} (Q231312).",
                profile.comment.len()
            );
            let suspect =
                self.key(host, BrowserProfile::COMMENT, quoted(&profile.comment), quoted("server"));
            return self.report(host, Setting, "browser.comment-too-long", summary, [suspect]);
        }

        let every = profile.announce;
        let since = self.details(master.host).role_since;
        let period = (self.now.saturating_sub(every).max(self.details(host).role_since), self.now);
        let unheard = format!("The announcements of {server} do not reach {other}.");
        let reported = self
            .absent(master.host)
            .or_else(|| self.unreachable(host, master, Port::Udp(PORT), period, &unheard));
        // The interval explains nothing once the master has been in office for longer than that.
        if reported.is_some() || self.now.since(since) > every {
            return reported;
        }
        let summary = format!(
            "{other} has been master browser since {since} and has not heard from {server}, which \
             announces itself only every {every} (`announce`)."
        );
        let suspect = self.interval(host, BrowserProfile::ANNOUNCE, every);
        self.report(host, Timer, "browser.announcement-not-due", summary, [suspect])
    }

    /// Reports that `host`, a member of `electorate`, has another domain or scope than `other`.
    fn other_domain_or_scope(
        &mut self,
        host: HostId,
        electorate: &Electorate,
        other: Browser<'_>,
    ) -> Option<Reported> {
        let name = self.inquiry.name(host);
        let other_electorate = &other.status.electorate;
        if electorate.group != other_electorate.group {
            let summary = format!(
                "{name} is in {} (`nbt.domain`), but {} lists the servers of {}.",
                electorate.group.text(),
                self.inquiry.name(other.host),
                other_electorate.group.text()
            );
            let domain = |host| {
                let domain = self.plan.nbt_of(host).and_then(|nbt| nbt.domain);
                domain.map_or(String::new(), |id| quoted(&self.plan.domains()[id.index()].name))
            };
            let suspect = Suspect::new(
                self.inquiry.key_of(host, "nbt.domain"),
                domain(host),
                domain(other.host),
            );
            return self.report(host, Setting, "browser.other-domain", summary, [suspect]);
        }
        self.other_scope(host, &electorate.scope, other)
    }

    /// Reports that `host`, which has `scope`, is in another scope than `other`.
    pub(super) fn other_scope(
        &mut self,
        host: HostId,
        scope: &ScopeId,
        other: Browser<'_>,
    ) -> Option<Reported> {
        let other_scope = &other.status.electorate.scope;
        if other_scope == scope {
            return None;
        }

        let [scope, other_scope] = [scope, other_scope]
            .map(|scope| String::from_utf8_lossy(scope.as_bytes()).into_owned());
        let [has, other_has] = [&scope, &other_scope].map(|scope| {
            if scope.is_empty() {
                "no NetBIOS scope".to_string()
            } else {
                format!("the NetBIOS scope {scope}")
            }
        });
        let name = self.inquiry.name(host);
        let other_name = self.inquiry.name(other.host);
        let summary = format!(
            "{name} has {has} and {other_name} has {other_has}, so they ignore each other's \
             browser frames."
        );
        // The suspect is a host that sets a scope.
        let (host, scope, other_scope) = if scope.is_empty() {
            (other.host, other_scope, scope)
        } else {
            (host, scope, other_scope)
        };
        let suspect = Suspect::new(self.inquiry.key_of(host, "nbt.scope"), scope, other_scope);
        self.report(host, Setting, "browser.other-scope", summary, [suspect])
    }

    /// Explains why no master in the domain of `reader` has heard of the domain `name`.
    fn unknown_domain(&mut self, reader: Browser<'a>, name: NetbiosName) -> Option<Reported> {
        let home = &reader.status.electorate;
        let members = self.browsers().filter(|browser| browser.status.electorate.group == name);
        // A member on the reader's subnet is preferred even to a master elsewhere.
        let nearest = members.max_by_key(|member| {
            (member.status.electorate.subnet == home.subnet, member.status.is_master())
        });
        let Some(nearest) = nearest else {
            return self.masters(ElectorateFilter { group: Some(name), subnet: None }, 1);
        };
        let foreign = &nearest.status.electorate;
        if self.other_scope(nearest.host, &foreign.scope, reader).is_some() {
            return Some(Reported);
        }
        if !nearest.status.is_master() {
            return self.no_master(foreign);
        }
        if foreign.subnet == home.subnet {
            let since = self.details(nearest.host).role_since;
            let unheard = format!("The announcements of {} do not arrive.", name.text());
            return self.unreachable(
                nearest.host,
                reader,
                Port::Udp(PORT),
                (since, self.now),
                &unheard,
            );
        }

        self.unknown_remote_domain(reader, nearest)
    }

    /// Explains why `reader` has not heard of the domain of `remote`, a master on another subnet.
    /// Such a domain is known only by its `<1B>` name in WINS (Q140064), so both domains need a
    /// domain master: one to register the name, and one to ask for it.
    fn unknown_remote_domain(
        &mut self,
        reader: Browser<'a>,
        remote: Browser<'a>,
    ) -> Option<Reported> {
        let name = remote.status.electorate.group;
        let Some(hub) = self.domain_master(&reader.status.electorate) else {
            return self.no_domain_master(reader.host, reader.status.electorate.group);
        };
        if self.domain_master(&remote.status.electorate).is_none() {
            return self.no_domain_master(remote.host, name);
        }
        let unresolved =
            UnresolvedName { client: hub.host, name: name.with_suffix(Suffix::DOMAIN_MASTER) };
        if self.inquiry.ask(&unresolved).is_some() {
            return Some(Reported);
        }
        if !self.plan.uses_wins(hub.host) {
            return None;
        }
        let every = self.profile(hub.host).master_periodicity;
        let summary = format!(
            "{} has not learned of {} from WINS, which it asks for the list of domains only every \
             {every} (`master_periodicity`).",
            self.inquiry.name(hub.host),
            name.text()
        );
        let suspect = self.interval(hub.host, BrowserProfile::MASTER_PERIODICITY, every);
        self.report(hub.host, Timer, "browser.domain-query-not-due", summary, [suspect])
    }

    /// Explains why the list of `browser` still has an entry.
    pub(super) fn stale(&mut self, browser: Browser<'a>, entry: Entry) -> Option<Reported> {
        let host = match entry.kind {
            ListKind::Servers => self.plan.host_listed_as(entry.name),
            ListKind::Domains => None,
        };
        let group = browser.status.electorate.group;
        let is_announced = |server: &Browser<'_>| {
            Some(server.host) == host
                && server.status.electorate.group == group
                && unavailable_reason(server.host, self.world).is_none()
                && server.status.is_visible
        };
        if let Some(server) = self.browsers().find(is_announced) {
            return self.still_announced(server);
        }

        // The copy that is nearest to the server keeps all later ones alive.
        for master in self.browsers() {
            if master.status.is_master()
                && master.status.electorate.group == group
                && let Some(kept) = self.entry(master, entry)
                && kept.is_local()
            {
                return self.not_expired(master.host, entry, kept.expires, host);
            }
        }
        self.stale_copy(browser, entry)
    }

    /// Explains why a running server announces itself.
    fn still_announced(&mut self, server: Browser<'_>) -> Option<Reported> {
        let host = server.host;
        let name = self.inquiry.name(host);
        let summary =
            format!("{name} is running and announces itself: `hidden` was false when it started.");
        let suspect = self.key(host, BrowserProfile::HIDDEN, false, true);
        self.report(host, Setting, "browser.not-hidden", summary, [suspect])
    }

    /// Reports that `master` keeps an announced entry until it `expires`. `server` is the host that
    /// the entry names, if any.
    fn not_expired(
        &mut self,
        master: HostId,
        entry: Entry,
        expires: SimTime,
        server: Option<HostId>,
    ) -> Option<Reported> {
        let mut rule = String::new();
        let mut suspect = None;
        if let Some(server) = server {
            let name = self.inquiry.name(server);
            let every = self.profile(server).announce;
            rule = format!(", and {name} announced itself every {every} at most (`announce`)");
            suspect = Some(self.interval(server, BrowserProfile::ANNOUNCE, every));
        }
        let summary = format!(
            "{} keeps {} until {expires}: an entry expires only after three missed \
             announcements{rule}.",
            self.inquiry.name(master),
            entry.name.text()
        );
        self.report(master, Timer, "browser.entry-not-expired", summary, suspect)
    }

    /// Explains why `browser` still has an entry of which only fetched copies remain.
    fn stale_copy(&mut self, browser: Browser<'a>, entry: Entry) -> Option<Reported> {
        let name = entry.name.text();
        let electorate = &browser.status.electorate;
        let Some(master) = self.master_of(electorate) else { return self.no_master(electorate) };
        let Some(kept) = self.entry(master, entry) else {
            return self.backup_behind(browser, master, &format!("still lists {name}"));
        };

        let hub = self.domain_master(electorate);
        // The hub's copy, if there is one, keeps that of the master alive.
        let keeper = hub.filter(|&hub| self.entry(hub, entry).is_some()).unwrap_or(master);
        let profile = self.profile(keeper.host);
        let kept = self.entry(keeper, entry).unwrap_or(kept);
        // The local master whose next exchange with the hub would remove the keeper's copy.
        let source = match kept.from {
            EntrySource::LocalMaster(address) => self
                .browsers()
                .find(|other| other.status.is_master() && self.address_of(*other) == address),
            _ if hub.is_some_and(|hub| hub.host != master.host) => Some(master),
            _ => None,
        };
        // A fetch by nmbd only adds entries, so its copies can only expire.
        if !profile.nmbd
            && let Some(source) = source
            && let Some(hub) = hub
        {
            return self.exchange(source, hub, keeper.host, &name);
        }

        let (key, lifetime) = copy_lifetime(profile);
        let summary = format!(
            "{} keeps {name} until {}: no later fetch removes the entry, so it expires only after \
             three times {lifetime} (`{key}`).",
            self.inquiry.name(keeper.host),
            kept.expires
        );
        let suspect = self.key(keeper.host, key, lifetime.to_exact_string(), "5min");
        self.report(keeper.host, Timer, "browser.copy-not-expired", summary, [suspect])
    }
}

/// Returns the key and the value of the period, three of which a browser keeps a fetched entry.
pub(super) fn copy_lifetime(profile: &BrowserProfile) -> (&'static str, SimDuration) {
    match profile.max_ttl {
        Some(ttl) => (BrowserProfile::MAX_TTL, ttl),
        None => (BrowserProfile::BACKUP_PERIODICITY, profile.backup_periodicity),
    }
}
