//! Follows an entry from its server to a browse list or a client, and explains where it stopped or
//! why it has not gone.

use super::case::{Browser, Case, Entry, before};
use crate::model::descriptions::describe_role;
use crate::model::events::Electorate;
use crate::model::plan::{BrowserPlanExt, ElectorateFilter};
use crate::model::service::machine_of;
use crate::wire::datagram::PORT;
use crate::{BrowserProfile, EntrySource, ListKind, MaintainServerList};
use winstorm_language::document::quoted;
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_netbios::nbt::model::questions::UnresolvedName;
use winstorm_scenario::metrics::CauseKind::{Setting, Timer};
use winstorm_scenario::{MissingName, Port, Suspect, unavailable_reason};
use winstorm_sim::HostId;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

impl<'a> Case<'a, '_> {
    /// Explains why the list of `browser` lacks an entry.
    pub(super) fn missing(&mut self, browser: Browser<'a>, entry: Entry) -> Option<()> {
        let (electorate, name) = (&browser.status.electorate, entry.1.text());
        let Some(master) = self.master_of(electorate) else { return self.no_master(electorate) };
        if self.absent(browser.host).or_else(|| self.absent(master.host)).is_some() {
            return Some(());
        }
        if self.entry(master, entry).is_some() {
            self.has(master, entry);
            return self.backup_behind(browser, master, &format!("has no entry for {name}"));
        }
        let is_origin = |it: &Browser<'_>| {
            let theirs = &it.status.electorate;
            it.status.is_master()
                && (theirs.group, &theirs.scope) == (electorate.group, &electorate.scope)
                && self
                    .entry(*it, entry)
                    .is_some_and(|it| it.is_local() || it.from == EntrySource::Wins)
        };
        let Some(origin) = self.browsers().find(is_origin) else {
            return match entry.0 {
                ListKind::Servers => self.unannounced(master, entry.1),
                ListKind::Domains => self.unknown_domain(master, entry.1),
            };
        };
        self.has(origin, entry);
        if origin.status.electorate == *electorate {
            let filter =
                ElectorateFilter { group: Some(electorate.group), subnet: Some(electorate.subnet) };
            return self.masters(filter, 1);
        }
        let subnet = &self.plan.subnets[electorate.subnet.index()].name;
        let hop = format!("{} is the master browser of {subnet}", self.inquiry.name(master.host));
        self.inquiry.passed(master.host, "browser.master-elected", hop);
        if self.is_full(master, entry.0).is_some() {
            return Some(());
        }
        let Some(hub) = self.domain_master(electorate) else {
            return self.no_domain_master(origin.host, electorate.group);
        };
        if self.absent(hub.host).is_some() {
            return Some(());
        }
        if !hub.status.is_master() && !self.profile(hub.host).nmbd {
            let context = "The PDC merges lists only while it is the master of its own subnet. ";
            return self.not_elected(hub.host, &hub.status.electorate, context);
        }
        let own = Vec::from_iter(self.browsers().filter(|it| it.host == hub.host));
        let Some(&holder) = own.iter().find(|&&it| self.entry(it, entry).is_some()) else {
            return self
                .is_full(hub, entry.0)
                .or_else(|| self.exchange(origin, hub, hub.host, &name));
        };
        self.has(holder, entry);
        let is_split = own.iter().any(|&it| self.entry(it, entry).is_none());
        let fetched = self.history.fetches.latest(master.host, self.plan.listed_as(hub.host));
        if is_split
            && (master.host == hub.host || fetched.is_some_and(|fetch| fetch.outcome.is_ok()))
        {
            let subnet = &self.plan.subnets[holder.status.electorate.subnet.index()].name;
            let summary = format!(
                "The domain master browser {} is multihomed and keeps a separate list for each \
                 adapter. It has {name} only in the list for {subnet} (Q133241).",
                self.inquiry.name(hub.host)
            );
            return self.report(hub.host, Setting, "browser.multihomed", summary, []);
        }
        self.exchange(master, hub, master.host, &name)
    }

    fn has(&mut self, browser: Browser<'_>, (_, name): Entry) {
        let (host, role) = (self.inquiry.name(browser.host), describe_role(browser.status));
        self.inquiry.passed(
            browser.host,
            "browser.listed",
            format!("the {role} {host} lists {}", name.text()),
        );
    }

    /// Returns the domain master browser of an electorate's domain.
    pub(super) fn domain_master(&self, electorate: &Electorate) -> Option<Browser<'a>> {
        self.browsers()
            .find(|it| it.status.is_domain_master && it.status.electorate.group == electorate.group)
    }

    /// Reports that a browser's list has no room, if that is so.
    fn is_full(&mut self, browser: Browser<'_>, kind: ListKind) -> Option<()> {
        let (host, most) = (browser.host, self.profile(browser.host).entries_max);
        machine_of(host, self.world)?
            .list(browser.adapter, kind)
            .filter(|it| it.len() >= most as usize)?;
        let summary = format!(
            "The browse list of {} is full: `entries_max` is {most}.",
            self.inquiry.name(host)
        );
        let suspect = self.key(host, BrowserProfile::ENTRIES_MAX, most, 100_000);
        self.report(host, Setting, "browser.list-full", summary, [suspect])
    }

    /// Explains why no master in the domain of `reader` has heard from the server `name`.
    fn unannounced(&mut self, reader: Browser<'a>, name: NetbiosName) -> Option<()> {
        let Some(host) = self.plan.host_listed_as(name) else {
            return self.inquiry.ask(&MissingName(name.with_suffix(Suffix::SERVER))).map(drop);
        };
        if self.absent(host).or_else(|| self.no_server_service(host, "")).is_some() {
            return Some(());
        }
        let (server, profile, wanted) =
            (self.inquiry.name(host), self.profile(host), &reader.status.electorate);
        if profile.hidden {
            let summary = format!("{server} does not announce itself: `hidden` is true.");
            let suspect = self.key(host, BrowserProfile::HIDDEN, true, false);
            return self.report(host, Setting, "browser.hidden", summary, [suspect]);
        }
        let adapters = self.browsers().filter(|it| it.host == host);
        let own = &adapters
            .max_by_key(|it| it.status.electorate.subnet == wanted.subnet)?
            .status
            .electorate;
        if self.apart(host, own, reader).is_some() {
            return Some(());
        }
        self.inquiry.passed(host, "browser.announced", format!("{server} announces itself"));
        let Some(master) = self.master_of(own) else { return self.no_master(own) };
        let (other, limit) =
            (self.inquiry.name(master.host), self.profile(master.host).comment_max);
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
        let (every, since) = (profile.announce, self.details(master.host).role_since);
        let period = (before(self.now, every).0.max(self.details(host).role_since), self.now);
        let unheard = format!("The announcements of {server} do not reach {other}.");
        let found = self.absent(master.host).or_else(|| self.is_full(master, ListKind::Servers));
        let port = Port::Udp(PORT);
        let found = found.or_else(|| self.unreachable(host, master, port, period, &unheard));
        if found.is_some() || self.now.since(since) > every {
            return found;
        }
        let summary = format!(
            "{other} has been master browser since {since} and has not heard from {server}, which \
             announces itself only every {every} (`announce`)."
        );
        let suspect = self.interval(host, BrowserProfile::ANNOUNCE, every);
        self.report(host, Timer, "browser.announcement-not-due", summary, [suspect])
    }

    /// Reports that `host`, which belongs to `own`, has another domain or scope than `other`.
    fn apart(&mut self, host: HostId, own: &Electorate, other: Browser<'_>) -> Option<()> {
        let (name, theirs) = (self.inquiry.name(host), &other.status.electorate);
        if own.group != theirs.group {
            let summary = format!(
                "{name} is in {} (`nbt.domain`), but {} lists the servers of {}.",
                own.group.text(),
                self.inquiry.name(other.host),
                theirs.group.text()
            );
            let domain = |host| {
                let domain = self.plan.nbt_of(host).and_then(|nbt| nbt.domain);
                domain.map_or(String::new(), |it| quoted(&self.plan.domains()[it.index()].name))
            };
            let suspect = Suspect::new(
                self.inquiry.key_of(host, "nbt.domain"),
                domain(host),
                domain(other.host),
            );
            return self.report(host, Setting, "browser.other-domain", summary, [suspect]);
        }
        self.other_scope(host, &own.scope, other)
    }

    /// Reports that `host`, which has the scope `own`, is in another scope than `other`.
    pub(super) fn other_scope(
        &mut self,
        host: HostId,
        own: &ScopeId,
        other: Browser<'_>,
    ) -> Option<()> {
        let theirs = Some(&other.status.electorate.scope).filter(|&theirs| theirs != own)?;
        let [own, theirs] =
            [own, theirs].map(|it| String::from_utf8_lossy(it.as_bytes()).into_owned());
        let [has, other_has] = [&own, &theirs].map(|it| match it.is_empty() {
            true => "no NetBIOS scope".to_string(),
            false => format!("the NetBIOS scope {it}"),
        });
        let (name, other_name) = (self.inquiry.name(host), self.inquiry.name(other.host));
        let summary = format!(
            "{name} has {has} and {other_name} has {other_has}, so they ignore each other's \
             browser frames."
        );
        let (host, own, theirs) =
            if own.is_empty() { (other.host, theirs, own) } else { (host, own, theirs) };
        let suspect = Suspect::new(self.inquiry.key_of(host, "nbt.scope"), own, theirs);
        self.report(host, Setting, "browser.other-scope", summary, [suspect])
    }

    /// Explains why no master in the domain of `reader` has heard of the domain `name`.
    fn unknown_domain(&mut self, reader: Browser<'a>, name: NetbiosName) -> Option<()> {
        let own = &reader.status.electorate;
        let members = self.browsers().filter(|it| it.status.electorate.group == name);
        let Some(nearest) = members
            .max_by_key(|it| (it.status.electorate.subnet == own.subnet, it.status.is_master()))
        else {
            return self.masters(ElectorateFilter { group: Some(name), subnet: None }, 1);
        };
        let theirs = &nearest.status.electorate;
        if self.other_scope(nearest.host, &theirs.scope, reader).is_some() {
            return Some(());
        }
        if !nearest.status.is_master() {
            return self.no_master(theirs);
        }
        if theirs.subnet == own.subnet {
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
        // A domain on another subnet is known only by its `<1B>` name in WINS (Q140064).
        let (Some(hub), Some(_)) = (self.domain_master(own), self.domain_master(theirs)) else {
            let lacking = if self.domain_master(own).is_none() { reader } else { nearest };
            return self.no_domain_master(lacking.host, lacking.status.electorate.group);
        };
        let unresolved =
            UnresolvedName { client: hub.host, name: name.with_suffix(Suffix::DOMAIN_MASTER) };
        if self.inquiry.ask(&unresolved).is_some() {
            return Some(());
        }
        let every = self.profile(hub.host).master_periodicity;
        let summary = format!(
            "{} has not learned of {} from WINS, which it asks for the list of domains only every \
             {every} (`master_periodicity`).",
            self.inquiry.name(hub.host),
            name.text()
        );
        let suspect = self.interval(hub.host, BrowserProfile::MASTER_PERIODICITY, every);
        self.plan.uses_wins(hub.host).then(|| {
            self.report(hub.host, Timer, "browser.domain-query-not-due", summary, [suspect])
        })?
    }

    /// Explains why the list of `browser` still has an entry.
    pub(super) fn stale(&mut self, browser: Browser<'a>, entry: Entry) -> Option<()> {
        let (name, host) = (
            entry.1.text(),
            self.plan.host_listed_as(entry.1).filter(|_| entry.0 == ListKind::Servers),
        );
        let group = browser.status.electorate.group;
        let is_announced = |it: &Browser<'_>| {
            Some(it.host) == host
                && it.status.electorate.group == group
                && unavailable_reason(it.host, self.world).is_none()
                && (it.status.is_visible || it.status.is_master())
        };
        if let Some(server) = self.browsers().find(is_announced) {
            let (host, server_name) = (server.host, self.inquiry.name(server.host));
            let (code, summary, suspect) = match server.status.is_visible {
                true => {
                    let summary = format!(
                        "{server_name} is running and announces itself: `hidden` was false when \
                         it started."
                    );
                    (
                        "browser.not-hidden",
                        summary,
                        self.key(host, BrowserProfile::HIDDEN, false, true),
                    )
                }
                false => {
                    let summary = format!(
                        "{server_name} is hidden, but it is a master browser, and a master \
                         announces itself anyway."
                    );
                    (
                        "browser.hidden-master",
                        summary,
                        self.maintain_server_list(host, MaintainServerList::No),
                    )
                }
            };
            return self.report(host, Setting, code, summary, [suspect]);
        }

        // The copy that is nearest to the server keeps all later ones alive.
        let mut holders = self
            .browsers()
            .filter(|it| it.status.is_master() && it.status.electorate.group == group);
        if let Some((master, kept)) =
            holders.find_map(|it| Some((it, self.entry(it, entry).filter(|it| it.is_local())?)))
        {
            let every = host.map(|host| (host, self.profile(host).announce));
            let rule = every.map_or(String::new(), |(host, every)| {
                format!(
                    ", and {} announced itself every {every} at most (`announce`)",
                    self.inquiry.name(host)
                )
            });
            let summary = format!(
                "{} keeps {name} until {}: an entry expires only after three missed \
                 announcements{rule}.",
                self.inquiry.name(master.host),
                kept.expires
            );
            let suspect =
                every.map(|(host, every)| self.interval(host, BrowserProfile::ANNOUNCE, every));
            return self.report(master.host, Timer, "browser.entry-not-expired", summary, suspect);
        }
        let electorate = &browser.status.electorate;
        let Some(master) = self.master_of(electorate) else { return self.no_master(electorate) };
        let Some(kept) = self.entry(master, entry) else {
            return self.backup_behind(browser, master, &format!("still lists {name}"));
        };
        let hub = self.domain_master(electorate);
        let keeper = hub.filter(|&hub| self.entry(hub, entry).is_some()).unwrap_or(master);
        let (profile, kept) =
            (self.profile(keeper.host), self.entry(keeper, entry).unwrap_or(kept));
        let source = match kept.from {
            EntrySource::LocalMaster(address) => self.browsers().find(|it| {
                it.status.is_master() && self.world.net.interface(it.status.interface).1 == address
            }),
            _ => Some(master).filter(|master| master.host != hub.map_or(master.host, |it| it.host)),
        };
        if let Some((source, hub)) = source.zip(hub).filter(|_| !profile.nmbd) {
            return self.exchange(source, hub, keeper.host, &name);
        }
        let (key, lifetime) = profile
            .max_ttl
            .map_or((BrowserProfile::BACKUP_PERIODICITY, profile.backup_periodicity), |ttl| {
                (BrowserProfile::MAX_TTL, ttl)
            });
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
