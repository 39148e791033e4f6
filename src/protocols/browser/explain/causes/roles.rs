//! Explains the roles of browsers: why a subnet has no master or several, and why a host was or was
//! not elected or promoted.
//!
//! An electorate is the set of hosts that elect one master. Roles and settings are read as they are
//! at the time of the inquiry; of past elections, only each host's latest step is known. Where
//! that does not show the cause, a method reports nothing.
//!
//! A `context` is put directly before a summary, so it is empty or ends with a space. `vacant` is
//! a clause without a final period which states that there is no master.

use super::case::{ATTEMPT, Browser, Case, Reported};
use crate::history::describe::{describe_electorate, describe_role};
use crate::history::details::Contest;
use crate::host::events::Electorate;
use crate::host::service::{browser_statuses, machine_of};
use crate::keys::keywords::{BrowserHostKeys, BrowserKeys};
use crate::keys::plan::{BrowserPlanExt, ElectorateFilter, ExternalBrowser};
use crate::machines::io::{BrowserRole, ElectionGround, ElectionStep};
use crate::machines::profile::{BrowserProfile, DomainRole, MaintainServerList};
use crate::machines::wire::datagram::PORT;
use winstorm_base::{SimTime, SortedMap, keyword_of};
use winstorm_netbios::history::nbt::questions::RefusedName;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::nbt::Role;
use winstorm_scenario::metrics::CauseKind::{Event, Setting, Timer};
use winstorm_scenario::{Port, Suspect, host_name_at, unavailable_reason};
use winstorm_sim::{HostId, StopKind};
use winstorm_wire::{NetbiosName, Suffix};

/// The reason why a host is not master in place of the current one.
enum Defeat {
    LowerOsLevel,
    /// The host started when the master was in office, and has not stood in an election since.
    NoElection {
        started: SimTime,
    },
    MasterIsPdc,
    MasterIsPreferred,
    /// No setting decided the election. `ground` is a clause that says why the master won.
    Outranked {
        ground: &'static str,
    },
}

fn is_preferred(profile: &BrowserProfile) -> bool {
    profile.preferred_master == Some(true)
}

impl Case<'_, '_> {
    /// Explains why a selected electorate does not have `count` masters.
    pub(super) fn masters(&mut self, filter: ElectorateFilter, count: usize) -> Option<Reported> {
        let mut electorates = SortedMap::<_, Vec<_>>::new();
        for browser in self.browsers().filter(|browser| filter.matches(&browser.status.electorate))
        {
            let is_serving = browser.status.is_master()
                && unavailable_reason(browser.host, self.world).is_none();
            // An electorate without a master needs an entry too.
            let masters = electorates.entry(&browser.status.electorate).or_default();
            if is_serving {
                masters.push(browser);
            }
        }

        // No selected browser is running, so the first one of the plan stands for all.
        if electorates.is_empty() {
            let plan = self.plan;
            let host = plan.browsers().find(|&host| {
                filter.group.is_none_or(|group| group == plan.workgroup_of(host))
                    && filter
                        .subnet
                        .is_none_or(|on| plan.hosts[host.index()].address_on(on).is_some())
            });
            return self.absent(host?);
        }

        let (electorate, masters) =
            electorates.iter().find(|(_, masters)| masters.len() != count)?;
        match masters[..] {
            [] => self.no_master(electorate),
            [master] if count == 0 => self.unwanted_master(master.host),
            [one, other, ..] if masters.len() > count => self.rival_masters(one, other),
            _ => None,
        }
    }

    /// Explains why two masters of one electorate have not heard each other.
    fn rival_masters(&mut self, one: Browser<'_>, other: Browser<'_>) -> Option<Reported> {
        let names = [one, other].map(|master| self.inquiry.name(master.host)).join(" and ");
        let place = describe_electorate(self.plan, &one.status.electorate);
        let both = format!("{names} are both master browser of {place}.");
        let since = self.details(one.host).role_since.max(self.details(other.host).role_since);
        // The period includes the last search before the later of the two took office.
        let period = (since.saturating_sub(self.profile(one.host).search_wait), self.now);
        self.unreachable(one.host, other, Port::Udp(PORT), period, &both)
    }

    /// Explains why an electorate has no working master.
    pub(super) fn no_master(&mut self, electorate: &Electorate) -> Option<Reported> {
        if let Some(master) = self.master_of(electorate) {
            return self.absent(master.host);
        }
        // The role of an external program cannot be seen, so it may well be the master.
        if self.plan.parts.of().contains(&ExternalBrowser(electorate.subnet)) {
            return None;
        }

        let vacant =
            format!("{} has no master browser", describe_electorate(self.plan, electorate));
        let members = Vec::from_iter(self.members_of(electorate));
        let candidates =
            members.iter().filter(|member| member.status.role != BrowserRole::NonBrowser);
        let is_back = |host| candidates.clone().any(|candidate| candidate.host == host);
        let state = self.history.census.state_of(electorate);
        let former = state
            .and_then(|state| state.mastership.former_master())
            .filter(|&(host, _)| !is_back(host));

        // `BrowserRole` is ordered by rank, so a backup browser is chosen if there is one.
        let Some(&candidate) = candidates.clone().max_by_key(|member| member.status.role) else {
            // Both causes are reported: why no host can take over, and why the last master left.
            let reported = self.no_candidate(&members, &vacant);
            let Some((former, _)) = former else { return reported };
            return self.absent(former).or_else(|| self.crashed(former, "")).or(reported);
        };
        for candidate in candidates {
            if self.name_refused(candidate.host).is_some() {
                return Some(Reported);
            }
        }

        let Some((former, term_end)) = former else {
            return self.election_pending(candidate.host, &vacant);
        };
        let has_noticed = |member: &Browser<'_>| {
            self.details(member.host).contest.is_some_and(|contest| contest.at > term_end)
        };
        if members.iter().any(has_noticed) {
            return None;
        }
        self.master_not_missed(candidate, former, term_end, &vacant)
    }

    /// Explains why none of `members` can become master. `vacant` states that there is no master.
    fn no_candidate(&mut self, members: &[Browser<'_>], vacant: &str) -> Option<Reported> {
        // A host that could serve explains more than one that is only a client.
        // `max_by_key` takes the last of equals, so the reversal makes it the first member.
        let member = members.iter().rev().max_by_key(|member| {
            let may_keep_list =
                self.profile(member.host).maintain_server_list != MaintainServerList::No;
            let can_serve =
                self.plan.nbt_of(member.host).is_some_and(|nbt| nbt.role != Role::Minimal);
            (may_keep_list, can_serve)
        })?;
        self.non_browser(member.host, &format!("{vacant}, and no host there can become one. "))
    }

    /// Reports that `host` is still searching for a master, if that is so.
    fn election_pending(&mut self, host: HostId, vacant: &str) -> Option<Reported> {
        let name = self.inquiry.name(host);
        let tries = self.profile(host).search_tries;
        let wait = self.profile(host).search_wait;
        let time_to_elect = wait * u64::from(tries) + ATTEMPT;
        if self.now.since(self.details(host).role_since) > time_to_elect {
            return None;
        }
        let summary = format!(
            "{vacant} yet: {name} started at {}, and searches for a master {tries} times, \
             {wait} apart (`search_wait`), before it holds an election.",
            self.details(host).role_since
        );
        let suspects = [
            self.key(host, BrowserProfile::SEARCH_WAIT, wait.to_exact_string(), "1s"),
            self.key(host, BrowserProfile::SEARCH_TRIES, tries, 1),
        ];
        self.report(host, Timer, "browser.election-pending", summary, suspects)
    }

    /// Explains why `candidate` has not noticed that the term of the master `former` has ended.
    fn master_not_missed(
        &mut self,
        candidate: Browser<'_>,
        former: HostId,
        term_end: SimTime,
        vacant: &str,
    ) -> Option<Reported> {
        let host = candidate.host;
        let name = self.inquiry.name(host);
        let profile = self.profile(host);
        let (check, suspect) = match candidate.status.role {
            BrowserRole::Backup => {
                let every = profile.backup_periodicity;
                let check = format!(
                    "the backup browser {name} fetches its list only every {every} \
                     (`backup_periodicity`)"
                );
                (check, self.interval(host, BrowserProfile::BACKUP_PERIODICITY, every))
            }
            _ if profile.nmbd => {
                let every = profile.master_check;
                (
                    format!("{name} checks for a master only every {every} (`master_check`)"),
                    self.interval(host, BrowserProfile::MASTER_CHECK, every),
                )
            }
            _ => {
                let check =
                    "there is no backup browser, and no client has browsed since".to_string();
                (check, self.maintain_server_list(host, MaintainServerList::Yes))
            }
        };

        // A pause or an isolation may have ended the term before the host stopped.
        let outage = self.inquiry.view.hosts.latest_stop(former);
        let since = outage.map_or(term_end, |outage| outage.from.max(term_end));
        let stop = outage.and_then(|outage| outage.stop);
        let is_quiet = stop == Some(StopKind::ShutDown) && !self.profile(former).elects_at_shutdown;
        let quiet =
            is_quiet.then(|| self.key(former, BrowserProfile::ELECTS_AT_SHUTDOWN, false, true));
        let how = if is_quiet { " without forcing an election" } else { "" };
        let summary = format!(
            "{vacant}: {} stopped at {since}{how}, and no host has noticed, because {check}.",
            self.inquiry.name(former)
        );
        // A crash of the service is a cause of its own, which comes first.
        self.crashed(former, "");
        let suspects = quiet.into_iter().chain([suspect]);
        self.report(host, Timer, "browser.master-not-missed", summary, suspects)
    }

    /// Reports that a host won its last election but was refused the master's name, if that is so.
    fn name_refused(&mut self, host: HostId) -> Option<Reported> {
        let Contest { at, step: ElectionStep::Refused(by) } = self.details(host).contest? else {
            return None;
        };
        let summary = format!(
            "{} won the election, but could not register {}<1D> at {at}, because {} holds that \
             name.",
            self.inquiry.name(host),
            self.plan.workgroup_of(host).text(),
            host_name_at(self.plan, self.world, by)
        );
        let holder = self.plan.host_refs().find(|&other| self.world.host(other).address() == by);
        let mut suspect = None;
        if let Some(holder) = holder
            && self.plan.nbt_of(holder).is_some_and(|nbt| nbt.local_master)
        {
            let key = self.inquiry.key_of(holder, "nbt.local_master");
            suspect = Some(Suspect::new(key, true, false));
        }
        self.report(host, Event, "browser.master-name-refused", summary, suspect)
    }

    /// Explains why a running host does not act as a browser. `context` precedes the reason.
    fn non_browser(&mut self, host: HostId, context: &str) -> Option<Reported> {
        let name = self.inquiry.name(host);
        if self.no_server_service(host, context).or_else(|| self.crashed(host, context)).is_some() {
            Some(Reported)
        } else if self.profile(host).maintain_server_list == MaintainServerList::No {
            let summary =
                format!("{context}{name} never acts as a browser: `maintain_server_list` is no.");
            let suspect = self.maintain_server_list(host, MaintainServerList::Yes);
            self.report(host, Setting, "browser.never-a-browser", summary, [suspect])
        } else {
            let since = self.details(host).role_since;
            let summary =
                format!("{context}A step stopped the browser service on {name} at {since}.");
            self.report(host, Event, "browser.service-stopped", summary, [])
        }
    }

    /// Reports that a host does not run the Server service, if that is so.
    pub(super) fn no_server_service(&mut self, host: HostId, context: &str) -> Option<Reported> {
        if self.plan.nbt_of(host)?.role != Role::Minimal {
            return None;
        }
        let summary = format!(
            "{context}{} does not run the Server service (`nbt.role` is no-sharing), so it neither \
             announces itself nor acts as a browser.",
            self.inquiry.name(host)
        );
        let suspect =
            Suspect::new(self.inquiry.key_of(host, "nbt.role"), "no-sharing", "workstation");
        self.report(host, Setting, "browser.no-server-service", summary, [suspect])
    }

    /// Explains why a host does not have `role`. `None` stands for the domain master.
    pub(super) fn lacks_role(
        &mut self,
        host: HostId,
        role: Option<BrowserRole>,
    ) -> Option<Reported> {
        use BrowserRole::{Backup, Master, NonBrowser, Potential};
        if self.absent(host).is_some() {
            return Some(Reported);
        }
        let status = browser_statuses(host, self.world).next()?;
        let name = self.inquiry.name(host);
        match (status.role, role) {
            (NonBrowser, _) => self.non_browser(host, ""),
            (_, None) => {
                if self.domain_name_refused(host).is_some() {
                    return Some(Reported);
                }
                let summary = format!(
                    "{name} is not the PDC, and only the PDC is the domain master browser."
                );
                let suspect = self.as_domain_master(host);
                self.report(host, Setting, "browser.not-the-pdc", summary, suspect)
            }
            (Master, _) => self.unwanted_master(host),
            (_, Some(Master)) => self.not_elected(host, &status.electorate, ""),
            (Potential, Some(Backup)) => self.not_promoted(host, &status.electorate),
            (_, Some(role)) => {
                let value = keyword_of(self.profile(host).maintain_server_list);
                let summary = format!(
                    "{name} is {}: `maintain_server_list` is {value}.",
                    describe_role(status)
                );
                let remedy = if role == Potential {
                    MaintainServerList::Auto
                } else {
                    MaintainServerList::No
                };
                let suspect = self.maintain_server_list(host, remedy);
                self.report(host, Setting, "browser.acts-as-browser", summary, [suspect])
            }
        }
    }

    /// Explains why the potential browser `host` has not been promoted to backup browser.
    fn not_promoted(&mut self, host: HostId, electorate: &Electorate) -> Option<Reported> {
        let name = self.inquiry.name(host);
        let Some(master) = self.master_of(electorate) else {
            return self.no_master(electorate);
        };
        if self.failed_fetch(host, self.plan.listed_as(master.host)).is_some() {
            return Some(Reported);
        }
        let other = self.inquiry.name(master.host);
        let profile = self.profile(master.host);
        let reason = if profile.nmbd || self.profile(host).nmbd {
            "Samba neither promotes backup browsers nor becomes one".to_string()
        } else {
            format!(
                "{other} promotes one for every {} servers (`servers_per_backup`) and at \
                 most {} (`backups_max`), and has not chosen {name}",
                profile.servers_per_backup, profile.backups_max
            )
        };
        let summary =
            format!("{name} keeps no list unless it is promoted to backup browser: {reason}.");
        let suspect = self.maintain_server_list(host, MaintainServerList::Yes);
        self.report(host, Setting, "browser.not-promoted", summary, [suspect])
    }

    /// Explains why `host` is not the master of its electorate. `context` precedes the reason.
    pub(super) fn not_elected(
        &mut self,
        host: HostId,
        electorate: &Electorate,
        context: &str,
    ) -> Option<Reported> {
        let Some(master) = self.master_of(electorate).map(|master| master.host) else {
            return self.no_master(electorate);
        };
        let defeat = self.defeat(host, master)?;
        let name = self.inquiry.name(host);
        let other = self.inquiry.name(master);
        let since = self.details(master).role_since;
        let profile = self.profile(host);
        let level = profile.os_level;
        let master_level = self.profile(master).os_level;
        let prefer = self.key(host, BrowserProfile::PREFERRED_MASTER, is_preferred(profile), true);
        let raise = self.key(host, BrowserProfile::OS_LEVEL, level, master_level.saturating_add(1));

        let (code, reason, suspects) = match defeat {
            Defeat::LowerOsLevel => {
                let reason =
                    format!("its `os_level` is {level}, and that of {other} is {master_level}");
                let lower = self.key(master, BrowserProfile::OS_LEVEL, master_level, 0);
                ("browser.lower-os-level", reason, vec![raise, lower])
            }
            Defeat::NoElection { started } => {
                let reason = format!(
                    "it started later, at {started}, and does not force an election, because it \
                     is not a preferred master"
                );
                ("browser.no-election", reason, vec![prefer, raise])
            }
            Defeat::MasterIsPdc => {
                let reason = format!("{other} is the PDC, which wins at the same OS level");
                ("browser.outranked-by-pdc", reason, vec![raise])
            }
            Defeat::MasterIsPreferred => {
                let reason = format!("{other} is a preferred master (`preferred_master`)");
                let demote = self.key(master, BrowserProfile::PREFERRED_MASTER, true, false);
                ("browser.other-preferred", reason, vec![demote, raise])
            }
            Defeat::Outranked { ground } => {
                let reason =
                    format!("{name} is not a preferred master, and {other} won because {ground}");
                ("browser.not-preferred", reason, vec![prefer, raise])
            }
        };

        let summary = format!(
            "{context}{other} has been master browser since {since} instead of {name}: {reason}."
        );
        self.report(host, Setting, code, summary, suspects)
    }

    /// Decides why `master` is in office instead of `host`. The criteria are tried in the order of
    /// their weight in an election.
    fn defeat(&self, host: HostId, master: HostId) -> Option<Defeat> {
        let started = self.details(host).started?;
        // With a lower OS level, the host would also lose an election that it has not yet held.
        if self.profile(host).os_level < self.profile(master).os_level {
            return Some(Defeat::LowerOsLevel);
        }
        let contest = self.details(host).contest.filter(|contest| contest.at >= started);
        if contest.is_none() && self.details(master).role_since < started {
            return Some(Defeat::NoElection { started });
        }
        if browser_statuses(master, self.world).any(|status| status.is_domain_master) {
            return Some(Defeat::MasterIsPdc);
        }
        if is_preferred(self.profile(master)) {
            return Some(Defeat::MasterIsPreferred);
        }
        let ground = match contest.map(|contest| contest.step) {
            Some(ElectionStep::Outranked(_, ElectionGround::Uptime(..))) => {
                "it has been running for longer"
            }
            Some(ElectionStep::Outranked(_, ElectionGround::Name)) => "its name sorts first",
            // Both hosts won separate elections, so their ranks do not explain the outcome.
            Some(ElectionStep::Won) => return None,
            _ => "it ranked higher in the election",
        };
        Some(Defeat::Outranked { ground })
    }

    /// Explains why a host that should not be master is one.
    pub(super) fn unwanted_master(&mut self, host: HostId) -> Option<Reported> {
        let status = browser_statuses(host, self.world).find(|status| status.is_master())?;
        let rivals = self
            .members_of(&status.electorate)
            .filter(|rival| rival.host != host && rival.status.role != BrowserRole::NonBrowser);
        let name = self.inquiry.name(host);
        let profile = self.profile(host);
        let since = self.details(host).role_since;
        let best = rivals.max_by_key(|rival| self.profile(rival.host).os_level);
        if let Some(rival) = best
            && self.profile(rival.host).os_level < profile.os_level
        {
            return self.not_elected(rival.host, &status.electorate, "");
        }

        let reason = match best {
            None => "no other running host on the subnet can be a browser",
            Some(_) if is_preferred(profile) => "it is a preferred master (`preferred_master`)",
            Some(_) => "no host with a higher rank took part in the election",
        };
        let value = keyword_of(profile.maintain_server_list);
        let summary = format!(
            "{name} became master browser at {since}: its `maintain_server_list` is {value}, and \
             {reason}."
        );
        let mut suspects = Vec::new();
        if is_preferred(profile) {
            suspects.push(self.key(host, BrowserProfile::PREFERRED_MASTER, true, false));
        }
        suspects.push(self.maintain_server_list(host, MaintainServerList::No));
        self.report(host, Setting, "browser.won-election", summary, suspects)
    }

    /// Explains why `domain` has no domain master browser. `host` is the master that needs one.
    pub(super) fn no_domain_master(
        &mut self,
        host: HostId,
        domain: NetbiosName,
    ) -> Option<Reported> {
        let plan = self.plan;
        let members = || {
            plan.host_refs().filter(|&member| {
                plan.nbt_of(member).is_some() && plan.workgroup_of(member) == domain
            })
        };
        let is_primary = |&member: &HostId| {
            plan.browser_of(member)
                .is_some_and(|browser| browser.role == DomainRole::PrimaryController)
        };
        let vacant = format!(
            "{} has no domain master browser, so lists do not cross subnets",
            domain.text()
        );

        if let Some(primary) = members().find(is_primary) {
            let is_stopped = browser_statuses(primary, self.world)
                .any(|status| status.role == BrowserRole::NonBrowser);
            let reported = self.absent(primary).or_else(|| self.domain_name_refused(primary));
            if reported.is_none() && is_stopped {
                return self.non_browser(primary, &format!("{vacant}. "));
            }
            return reported;
        }

        // No browser is a PDC, but a host without the browser service may be one.
        let role = |member| plan.nbt_of(member).map(|nbt| nbt.role);
        if let Some(primary) =
            members().find(|&member| role(member) == Some(Role::PrimaryController))
        {
            let summary = format!(
                "{vacant}: its PDC, {}, does not run the browser service.",
                self.inquiry.name(primary)
            );
            let suspect =
                Suspect::new(self.inquiry.key_of(primary, BrowserHostKeys::BROWSER), false, true);
            return self.report(
                primary,
                Setting,
                "browser.pdc-without-browser",
                summary,
                [suspect],
            );
        }

        let best = members().find(|&member| plan.may_be_domain_master(member)).unwrap_or(host);
        let summary =
            format!("{vacant}: none of its hosts is a PDC (`nbt.role`) or sets `domain_master`.");
        let suspect = self.as_domain_master(best);
        self.report(best, Setting, "browser.no-domain-master", summary, suspect)
    }

    /// Reports that nmbd on `host` was refused the `<1B>` name. Returns `None` if it was not.
    fn domain_name_refused(&mut self, host: HostId) -> Option<Reported> {
        let name = self.plan.workgroup_of(host).with_suffix(Suffix::DOMAIN_MASTER);
        if !machine_of(host, self.world)?.is_refused_domain_name() {
            return None;
        }
        self.inquiry.ask(&RefusedName { host, name }).map(|_| Reported)
    }

    /// Returns a suspect that makes `host` the domain master browser.
    fn as_domain_master(&self, host: HostId) -> Option<Suspect> {
        if self.profile(host).nmbd {
            return Some(self.key(host, BrowserKeys::DOMAIN_MASTER, false, true));
        }
        let path = self.inquiry.key_of(host, "nbt.role");
        let role = self.plan.nbt_of(host)?.role;
        Some(Suspect::new(path, keyword_of(role), "pdc"))
    }
}
