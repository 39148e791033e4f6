//! How a scenario's WINS servers are read: what names one, their partners, parameters and static mappings.

use super::plan::{PartnerPlan, PullPlan, PushPlan, StaticFile, WinsPlan, fresh_wins};
use super::words::PARAMETERS;
use crate::measure::figures::so_many;
use crate::net::SubnetId;
use crate::scenario::diagnose::{Basis, Mistake};
use crate::scenario::document::{Item, Span, Table};
use crate::scenario::parameters::{set_parameters, word_of};
use crate::scenario::{Build, HostRef, values};
use crate::wins::{
    MEMBERS_MAX, PULL_INTERVAL, PullPartner, PushPartner, StaticMapping, StaticType, UPDATE_COUNT,
    lmhosts_remarks, parse_lmhosts,
};
use crate::wire::{Suffix, WrittenName};
use std::collections::BTreeSet;
use std::net::Ipv4Addr;

/// Lines of an LMHOSTS file that are complained about; the others are of the same kind as a rule.
const SKIPS_SHOWN: usize = 5;

/// Partners of one server.
pub(crate) type Partners = (Vec<PullPlan>, Vec<PushPlan>);

impl Build<'_> {
    /// A new host runs the server of its version.
    pub(crate) fn new_server(&mut self, host: HostRef, table: &Table) {
        let profile = self.plan.group_of(host).profile;
        if table.switch("nbt") == Some(false) {
            self.mistake(table.span("nbt"), "a WINS server needs NetBIOS over TCP/IP");
        }
        if let Some(why) =
            profile.lacks("WINS server").filter(|_| profile != crate::scenario::HostProfile::Samba)
        {
            self.mistake(table.span("wins"), why);
        }
        self.plan.set_part_of_group(host, fresh_wins(profile));
        let own = &mut self.plan.hosts[host.index()];
        (own.has_server, own.needs_registry) = (true, true);
    }

    /// One WINS server: a host that runs it, or a cluster's.
    pub(crate) fn wins_host(&mut self, node: &Item) -> Option<HostRef> {
        if let Some(server) = self.clustered_named(node) {
            return Some(server);
        }
        let host = self.host(node)?;
        self.needs_wins(host, node.span).then_some(host)
    }

    /// Several WINS servers.
    pub(crate) fn wins_hosts(&mut self, node: &Item) -> Vec<HostRef> {
        if matches!(node.text(), Some("wins-servers" | "wins servers")) {
            let all: Vec<HostRef> = self.plan.wins_servers().collect();
            if !all.is_empty() {
                return all;
            }
        }
        if !node.items().iter().any(|item| self.clustered_named(item).is_some()) {
            let hosts = self.host_set(node);
            return hosts.into_iter().filter(|&h| self.needs_wins(h, node.span)).collect();
        }
        let mut servers = BTreeSet::new();
        for item in node.items() {
            match self.clustered_named(item) {
                Some(server) => drop(servers.insert(server)),
                None => servers.extend(self.wins_hosts(item)),
            }
        }
        servers.into_iter().collect()
    }

    /// WINS services that an administrator starts and stops himself: those of a cluster it starts and stops.
    pub(crate) fn wins_services(&mut self, node: &Item) -> Vec<HostRef> {
        let servers = self.wins_hosts(node);
        if let Some(&clustered) = servers.iter().find(|&&s| self.plan.wins_cluster(s).is_some()) {
            let name = self.plan.server_name(clustered);
            let message = format!("the WINS server `{name}` is a resource of a cluster");
            let hint = "use the steps offline_resource and online_resource";
            self.out.refuse(node.span, message, hint);
        }
        servers
    }

    /// The clustered server that a value names, unless a host has that name.
    fn clustered_named(&self, node: &Item) -> Option<HostRef> {
        let text = node.text().filter(|text| !self.hosts_by_name.contains_key(*text))?;
        self.plan.clustered_server(text)
    }

    fn needs_wins(&mut self, host: HostRef, span: Span) -> bool {
        if self.plan.own_wins(host).is_some() {
            return true;
        }
        let name = self.plan.name_of(host);
        let message = format!("host `{name}` runs no WINS");
        let servers: Vec<String> =
            self.plan.wins_servers().map(|h| self.plan.server_name(h)).collect();
        let mistake =
            Mistake::new(span, message).note(format!("WINS servers: {}", servers.join(", ")));
        self.out.add(mistake.if_none("no host does: give one `wins = true`"));
        false
    }

    /// A client's server must run WINS and be within reach at this address.
    pub(crate) fn check_server(
        &mut self,
        client: HostRef,
        server: HostRef,
        address: Ipv4Addr,
        span: Span,
    ) {
        let name = self.plan.hosts[server.index()].name.clone();
        if self.plan.wins_of(server).is_none() {
            let note = "a client's servers are hosts with `wins`, or bare addresses";
            let mistake = Mistake::new(span, format!("host `{name}` runs no WINS")).note(note);
            // The mistake is the host's: it is told once, with all who name it.
            self.out.add(mistake.based_on(Basis::Name));
        }
        let mut adapters = self.plan.hosts[server.index()].interfaces.iter();
        let beside = adapters.find(|adapter| adapter.address == address).map(|a| a.subnet);
        let there = beside.unwrap_or_else(|| self.subnet_of(server));
        self.check_way(client, server, there, span);
    }

    /// A host with several adapters needs a way from one of them.
    fn check_way(&mut self, from: HostRef, to: HostRef, b: SubnetId, span: Span) {
        let a = self.subnet_of(from);
        let more = self.plan.hosts[from.index()].interfaces.iter().map(|adapter| adapter.subnet);
        if std::iter::once(a).chain(more).any(|here| self.reachable(here, b)) {
            return;
        }
        let subnet = |s: SubnetId| self.plan.subnets[s.index()].name.as_str();
        let [own, other] = [from, to].map(|host| self.plan.server_name(host));
        let message = format!("`{own}` cannot reach `{other}`");
        let hint = format!("no router or link joins `{}` and `{}`", subnet(a), subnet(b));
        self.out.add(Mistake::new(span, message).hint(hint).based_on(Basis::Network));
    }

    /// Where a host is; for a clustered server, where its address is.
    fn subnet_of(&self, host: HostRef) -> SubnetId {
        let own = self.plan.hosts[host.index()].subnet;
        let address = self.plan.server_address(host);
        let virtual_one = self.plan.wins_cluster(host).and_then(|cluster| {
            cluster.subnets.iter().find(|s| self.plan.subnets[s.index()].prefix.contains(address))
        });
        virtual_one.copied().unwrap_or(own)
    }

    /// How a WINS server is set up at a host; one of a cluster goes by the first node of that, and is set up
    /// at each.
    pub(crate) fn server(&mut self, [own, host]: [HostRef; 2], wins: &mut WinsPlan, table: &Table) {
        (wins.pull_from, wins.push_to) = self.partners(own, table);
        self.wins_from_registry(own, host, wins, table);
        wins.starts_after = table.parse("starts_after", values::duration).unwrap_or_default();
        let store = table.get("store").and_then(|node| node.text());
        wins.has_file = store == Some("redb");
        if store == Some("table") && self.plan.wins_cluster(own).is_some() {
            let message = "the nodes of a cluster hand the database's file to each other";
            self.out.refuse(table.span("store"), message, "leave `store` out");
        }
        set_parameters(&PARAMETERS, &mut wins.plain_profile, table);
        wins.changed.extend(set_parameters(&PARAMETERS, &mut wins.profile, table));
        if table.get("persona_non_grata").is_some() {
            wins.profile.persona_non_grata = self.addresses_of(table.items("persona_non_grata"));
            (wins.plain_profile.persona_non_grata).clone_from(&wins.profile.persona_non_grata);
        }
        for error in wins.profile.validate().err().unwrap_or_default() {
            let text = error.to_string();
            let own = table.get(text.split(' ').next().unwrap_or_default());
            let said = self.service_values(host, crate::registry::services::wins::SERVICE);
            let span = own.map_or(table.span("renewal_interval"), |node| node.span);
            let in_registry = self.registry_limit(&said, &text).filter(|_| own.is_none());
            let mistake = in_registry.unwrap_or(Mistake::new(span, text));
            self.out.add(mistake.note("limits: Q135922, Q142305, Q176505"));
        }
        for node in table.items("statics") {
            if let Some(mapping) = node.table().and_then(|t| self.static_mapping(t, node.span)) {
                wins.statics.push(mapping);
            }
        }
        for node in table.items("lmhosts") {
            wins.static_files.extend(self.lmhosts(node));
        }
    }

    /// The partners a table names, with its defaults for them.
    pub(crate) fn partners(&mut self, own: HostRef, table: &Table) -> Partners {
        let interval = table.parse("pull_interval", values::interval).unwrap_or(PULL_INTERVAL);
        let changes = self.update_count(table, "push_after_changes").unwrap_or(UPDATE_COUNT);
        let pull = |entry: &Table| PullPartner {
            interval: (entry.text("interval") != Some("none"))
                .then(|| entry.parse("interval", values::interval).unwrap_or(interval)),
            first_at: entry.parse("at", values::time_of_day),
            at_start: entry.switch("on_start").unwrap_or(true),
            members_first: entry.is_on("high_precedence"),
        };
        let push = |build: &mut Self, entry: &Table| PushPartner {
            update_count: build.update_count(entry, "after_changes").or(Some(changes)),
            at_start: entry.is_on("on_start"),
            on_address_change: entry.is_on("on_address_change"),
            only_dynamic: entry.is_on("only_dynamic"),
        };
        let pulls = self.one_way(own, table, "pull_from", |_, entry| pull(entry));
        (pulls, self.one_way(own, table, "push_to", push))
    }

    /// The partners of both ways, then those below `key`: names, or tables that say how.
    fn one_way<How>(
        &mut self,
        own: HostRef,
        table: &Table,
        key: &str,
        how: impl Fn(&mut Self, &Table) -> How,
    ) -> Vec<PartnerPlan<How>> {
        let mut all: Vec<PartnerPlan<How>> = Vec::new();
        let both_ways = table.items("partners");
        for (place, node) in both_ways.iter().chain(table.items(key)).enumerate() {
            let Some(name) = node.or_key("host") else { continue };
            for host in self.partner(own, name) {
                let how = how(self, node.keys());
                if place >= both_ways.len() && all.iter().any(|known| known.host == host) {
                    self.mistake(name.span, "this partner is listed twice");
                }
                all.push(PartnerPlan { host, how });
            }
        }
        all
    }

    fn partner(&mut self, own: HostRef, node: &Item) -> Vec<HostRef> {
        let pattern = node.text().is_some_and(|t| t.contains(['*', '{']));
        let mut found = Vec::new();
        for host in self.wins_hosts(node) {
            if host == own {
                // A pattern may well match the server itself; a name is a slip.
                if !pattern {
                    let name = self.plan.server_name(own);
                    let message = format!("`{name}` cannot be its own partner");
                    self.out.refuse(node.span, message, "name another WINS server");
                }
                continue;
            }
            self.check_way(own, host, self.subnet_of(host), node.span);
            found.push(host);
        }
        found
    }

    fn update_count(&mut self, table: &Table, key: &str) -> Option<u32> {
        let count = table.count(key)?;
        if count < UPDATE_COUNT.into() {
            let span = table.get(key)?.span;
            let message = format!("`{key}` is {count}, the least is {UPDATE_COUNT}");
            self.out.refuse(span, message, "write 20 or more (UpdateCount: Q135922, Q147356)");
        }
        u32::try_from(count).ok()
    }

    /// A static mapping, from a server's table or a step.
    pub(crate) fn static_mapping(&mut self, table: &Table, span: Span) -> Option<StaticMapping> {
        let text = table.text("name")?;
        let kind = table.value("kind").unwrap_or(StaticType::Unique);
        let fallback = match kind {
            StaticType::Group => Suffix::BROWSER_ELECTIONS,
            StaticType::DomainName => Suffix::DOMAIN_CONTROLLERS,
            _ => Suffix::SERVER,
        };
        let written: WrittenName = text.parse().ok()?;
        let (name, exact) = (written.or(fallback), written.suffix().is_some());
        let addresses = self.addresses_of(table.items("addresses"));
        let span = table.span_or("addresses", span);
        let most = match kind {
            StaticType::Unique => 1,
            _ => MEMBERS_MAX,
        };
        let kind_word = word_of(kind);
        if addresses.len() > most {
            let message =
                format!("{} addresses for a mapping of kind {kind_word}", addresses.len());
            let hint = format!("{most} at most (Q140064)");
            self.out.refuse(span, message, hint);
        } else if addresses.is_empty()
            && table.items("addresses").is_empty()
            && kind != StaticType::Group
        {
            let message = format!("a mapping of kind {kind_word} needs `addresses`");
            self.mistake(span, message);
        }
        let (scope, _) = self.scope_of_name(table);
        Some(StaticMapping { exact, scope, ..StaticMapping::new(name, kind, addresses) })
    }

    /// An LMHOSTS file, read and checked.
    pub(crate) fn lmhosts(&mut self, node: &Item) -> Option<StaticFile> {
        let path = node.text()?;
        let text = self.read_file(node, "")?;
        match parse_lmhosts(&text) {
            Err(error) => {
                let message = format!("`{path}` cannot be imported");
                self.out.refuse(node.span, message, error.to_string());
            }
            Ok((entries, skips)) if entries.is_empty() && skips.is_empty() => {
                let remark = Mistake::new(node.span, format!("`{path}` adds no mapping"));
                self.out.remark(remark.hint("every line of it is empty or a comment"));
            }
            // A server skips such a line and logs an event; in a scenario it is a slip all the same.
            Ok((_, skips)) => {
                let more = skips.len().saturating_sub(SKIPS_SHOWN);
                for (place, skip) in (1..=SKIPS_SHOWN).zip(&skips) {
                    let message = format!("a line of `{path}` would be skipped by the import");
                    let mistake = Mistake::new(node.span, message).hint(skip.to_string());
                    self.out.add(match more {
                        1.. if place == SKIPS_SHOWN => mistake
                            .note(format!("and so would {}", so_many(more as u64, "more line"))),
                        _ => mistake,
                    });
                }
            }
        }
        for remark in lmhosts_remarks(&text) {
            let place = Mistake::new(node.span, remark.what);
            self.out.remark(place.in_line(path, remark.line, &remark.text));
        }
        Some(StaticFile { path: path.to_string(), text })
    }
}
