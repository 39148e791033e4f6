//! Determines the replication topology: the configured partners, plus the links needed to explain
//! where records were found.

use super::types::{ImportedNetwork, PartnerSettings};
use crate::facts::{NMBD, PartnerFact, SettingValue};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;
use winstorm_base::{SimDuration, SortedMap, SortedSet};
use winstorm_netbios::keys::wins::keywords::{PartnerDefaultKeys, PullKeys, PushKeys};
use winstorm_netbios::wins::{PULL_INTERVAL, UPDATE_COUNT};

/// The valid range of a push partner's `after_changes` setting, the number of changes after which
/// the partner is notified.
const UPDATE_COUNTS: RangeInclusive<u64> = UPDATE_COUNT as u64..=1_000_000;
/// The longest pull interval that is imported. It is longer than any run.
const PULL_INTERVAL_MAX: SimDuration = SimDuration::from_days(999);
const DAY: SimDuration = SimDuration::from_days(1);
/// Time by which all hosts have booted and registered their names.
const STARTUP_TIME: SimDuration = SimDuration::from_mins(10);

impl ImportedNetwork {
    pub(super) fn add_partner(&mut self, own: Ipv4Addr, fact: &PartnerFact) {
        let other = self.locate(Some(&fact.partner), "wins");
        if other == own {
            return;
        }
        self.server(other);
        let pair = format!("{} for {}", self.display_name(own), self.display_name(other));
        let server = self.servers.entry(own).or_default();
        // A capture shows only some partners, whereas a configuration lists all of them.
        let listed = server.partners_at.clone();
        if listed.is_none() && fact.at.has_line() {
            server.partners_at = Some(fact.at.clone());
        }

        for (all, settings) in
            [(&mut server.pull_from, &fact.pull), (&mut server.push_to, &fact.push)]
        {
            let Some(settings) = settings else { continue };
            let known = all.entry(other).or_default();
            for (key, &value) in settings {
                let taken = *known.entry(key).or_insert(value);
                if let Some(by) = &listed
                    && taken != value
                    && fact.at.has_line()
                {
                    let what = format_args!("{key} of {pair}");
                    self.findings.add_conflict(what, (&taken, by), (&value, &fact.at));
                }
            }
        }
    }

    /// Infers the replication partners of each server whose own configuration was not imported. If
    /// another server lists this server as a partner, the matching entry is added on this side.
    fn mirror_partners(&mut self) {
        for own in Vec::from_iter(self.live_servers()) {
            let server = &self.servers[&own];
            // A server that `own` pulls from pushes to `own`, and the other way round.
            let sources = server.pull_from.keys().map(|&other| (other, false));
            let targets = server.push_to.keys().map(|&other| (other, true));
            for (other, other_pulls) in Vec::from_iter(sources.chain(targets)) {
                let theirs = self.server(other);
                let list = if other_pulls { &mut theirs.pull_from } else { &mut theirs.push_to };
                if theirs.partners_at.is_none() && !list.contains_key(&own) {
                    list.entry(own).or_default();
                    self.machine(other)
                        .guessed
                        .insert("partners", "mirrors the partner's configuration");
                }
            }
        }
    }

    /// Guesses the replication links that the sources imply but do not list.
    pub(super) fn complete_partners(&mut self) {
        self.mirror_partners();
        let replicates = |server: &Ipv4Addr| self.servers[server].software != Some(NMBD);
        let all = Vec::from_iter(self.live_servers().filter(replicates));
        for &own in &all {
            let reached = self.replication_sources(own);
            for owner in self.servers[&own].owners.clone().into_iter().flatten() {
                let replicates =
                    self.servers.get(&owner).is_some_and(|server| server.software != Some(NMBD));
                if !reached.contains_key(&owner) && replicates {
                    self.guess_pull(own, owner, "one server has records owned by the other");
                }
            }
        }

        let hub = all.iter().find(|server| self.servers[server].owners.is_some()).or(all.first());
        let Some(&hub) = hub else { return };
        for &own in all.iter().filter(|&&server| server != hub) {
            let server = &self.servers[&own];
            let hub = self.hub_within_tag(own, hub);
            if hub != own
                && server.owners.is_none()
                && server.partners_at.is_none()
                && server.pull_from.is_empty()
                && !self.lists_only_reverse(own, hub)
            {
                self.guess_pull(own, hub, "WINS servers in one network usually replicate");
            }
        }
    }

    /// Applies each server's server-wide replication settings to its partners, then removes
    /// settings that equal the defaults.
    pub(super) fn resolve_partner_settings(&mut self) {
        let default_interval = Some(SettingValue::Time(PULL_INTERVAL));
        let guesses = &mut self.findings.guesses;
        for (&own, server) in &mut self.servers {
            // Samba has no default update count, and accepts any.
            let (default_count, counts) = match server.software {
                Some(_) => (None, 1..=*UPDATE_COUNTS.end()),
                None => (Some(SettingValue::Number(UPDATE_COUNT.into())), UPDATE_COUNTS),
            };
            let directions = [
                (
                    &mut server.pull_from,
                    PartnerDefaultKeys::PULL_INTERVAL,
                    PullKeys::INTERVAL,
                    default_interval,
                ),
                (
                    &mut server.push_to,
                    PartnerDefaultKeys::PUSH_AFTER_CHANGES,
                    PushKeys::AFTER_CHANGES,
                    default_count,
                ),
            ];
            for (partners, server_key, key, default) in directions {
                let server_wide = server.settings.remove(server_key).map(|(_, value)| value);
                for (&other, settings) in partners {
                    if let Some(inherited) = server_wide.or(default) {
                        settings.entry(key).or_insert(inherited);
                    }
                    if let Some(value) = settings.get_mut(key)
                        && let Some(guess) = clamp_setting(value, &counts, own, other)
                    {
                        guesses.push(guess);
                    }
                    remove_defaults(settings, key, default);
                }
            }
        }
    }

    /// Adds a guessed replication link over which the server `own` pulls from the server `from`.
    ///
    /// The reverse link is added too, unless the database of `from` shows that replication is
    /// one-way. No link is added that the configuration of one end rules out.
    fn guess_pull(&mut self, own: Ipv4Addr, from: Ipv4Addr, why: &'static str) {
        let has = |at, owner| self.servers[&at].owners.as_ref().map(|all| all.contains(&owner));
        let is_one_way = has(from, own) == Some(false) && has(own, own) == Some(true);
        let links = [(own, from), (from, own)];
        for &(puller, source) in if is_one_way { &links[..1] } else { &links } {
            if self.lists_only_reverse(puller, source) {
                continue;
            }
            self.server(puller).pull_from.entry(source).or_default();
            self.server(source).push_to.entry(puller).or_default();
            for server in [own, from] {
                self.machine(server).guessed.insert("partners", why);
            }
        }
    }

    /// Returns `true` if the configuration of either server has the other only for the direction in which
    /// `source` pulls from `puller`.
    fn lists_only_reverse(&self, puller: Ipv4Addr, source: Ipv4Addr) -> bool {
        let configured =
            |address| self.servers.get(&address).filter(|own| own.partners_at.is_some());
        configured(source).is_some_and(|server| {
            server.pull_from.contains_key(&puller) && !server.push_to.contains_key(&puller)
        }) || configured(puller).is_some_and(|server| {
            server.push_to.contains_key(&source) && !server.pull_from.contains_key(&source)
        })
    }

    /// Returns the servers whose records replicate, directly or indirectly, to the server `own`.
    /// Each maps to its worst-case replication delay.
    fn replication_sources(&self, own: Ipv4Addr) -> SortedMap<Ipv4Addr, SimDuration> {
        // Dijkstra's algorithm, with the longest wait for a pull as the length of a link.
        let mut found = SortedMap::new();
        let mut open = SortedSet::from([(SimDuration::ZERO, own)]);
        while let Some((time, server)) = open.pop_first() {
            if found.contains_key(&server) {
                continue;
            }
            found.insert(server, time);
            for (&source, settings) in &self.servers[&server].pull_from {
                let wait = match settings.get(PullKeys::INTERVAL) {
                    _ if settings.contains_key(PullKeys::AT) => DAY,
                    Some(SettingValue::Time(interval)) => DAY.min(*interval),
                    _ => PULL_INTERVAL,
                };
                open.insert((time + wait, source));
            }
        }
        found
    }

    /// Returns the time after which replication has converged on every server, rounded up to whole
    /// hours.
    pub(crate) fn convergence_time(&self) -> SimDuration {
        let longest =
            self.servers.keys().flat_map(|&own| self.replication_sources(own).into_values()).max();
        SimDuration::from_hours((longest.unwrap_or_default() + STARTUP_TIME).secs().div_ceil(3600))
    }
}

/// Limits the update count or pull interval that the server `own` has for its partner `other`.
/// `counts` is the range of valid update counts besides 0. Returns a description of the change, if any.
fn clamp_setting(
    value: &mut SettingValue,
    counts: &RangeInclusive<u64>,
    own: Ipv4Addr,
    other: Ipv4Addr,
) -> Option<String> {
    match *value {
        SettingValue::Number(count) if count != 0 && !counts.contains(&count) => {
            let limit = count.clamp(*counts.start(), *counts.end());
            *value = SettingValue::Number(limit);
            Some(format!(
                "{own} notifies {other} after {limit} changes (the limit) instead of {count}"
            ))
        }
        SettingValue::Time(interval) if interval > PULL_INTERVAL_MAX => {
            *value = SettingValue::Time(PULL_INTERVAL_MAX);
            Some(format!(
                "{own} pulls from {other} every {} (the limit) instead of every {}",
                PULL_INTERVAL_MAX.to_exact_string(),
                interval.to_exact_string()
            ))
        }
        _ => None,
    }
}

/// Removes the flags that have their default values, and `main_key` if its value is `default`.
fn remove_defaults(settings: &mut PartnerSettings, main_key: &str, default: Option<SettingValue>) {
    let is_pull = main_key == PullKeys::INTERVAL;
    settings.retain(|&key, value| match *value {
        SettingValue::Flag(is_on) => {
            let is_on_by_default = is_pull && key == PullKeys::ON_START;
            is_on != is_on_by_default
        }
        value => key != main_key || Some(value) != default,
    });
}
