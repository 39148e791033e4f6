//! What a scenario says of NetBT without effect, and master browsers too many: each is remarked, and the
//! scenario runs all the same.

use super::plan::DomainRef;
use super::promised::NamesAsked;
use crate::nbt::Role;
use crate::net::SubnetId;
use crate::scenario::diagnose::Mistake;
use crate::scenario::document::Table;
use crate::scenario::{Build, Edits, HostRef};
use crate::wire::name_service::{ENTRIES_MAX, NodeType};

/// What a client does with its LMHOSTS file.
const OF_LMHOSTS: &[&str] = &[
    "uses_lmhosts",
    "lmhosts_timeout",
    "preloads_max",
    "domain_lines_max",
    "reads_all_alternates",
    "joins_multihomed_lines",
    "preloads_before_network",
];
/// What one with several adapters does.
const OF_ADAPTERS: &[&str] =
    &["skips_multihomed_refresh", "releases_first_adapter", "reregisters_first_adapter"];
/// What a client does with its servers, and with broadcasts.
const OF_SERVERS: &[&str] =
    &["proxy", "server_timeout", "server_tries", "servers_max", "wins_down"];
const OF_BROADCASTS: &[&str] =
    &["broadcast_timeout", "broadcast_tries", "overwrite_demand", "repeats_broadcast_claim"];

impl Build<'_> {
    /// Remarks on the finished plan.
    pub(crate) fn remarks_on_clients(&mut self) {
        self.names_of_nobody();
        self.without_voice();
        self.users_elsewhere();
        self.idle_lookups();
        for (domain, entry) in (0..).map(DomainRef).zip(self.named("domain")) {
            if self.plan.members_of(domain).next().is_none() && !self.changes("host.") {
                let name = &entry.key;
                let message = format!("`{name}` has no members: no host's `nbt.domain` names it");
                self.out.remark(Mistake::new(entry.key_span, message));
            }
        }
        for (host, table) in self.unchanging_hosts() {
            // Its type, its servers and its switches stand in the registry too.
            if self.plan.facts::<Edits>().any(|(_, edits)| edits.0.hosts.contains(&host)) {
                continue;
            }
            self.idle_at_client(host, table.inner("nbt"));
            self.idle_switches(host, table.inner("nbt"));
        }
        self.rival_masters();
        self.domains_too_many();
    }

    /// More primary controllers than an answer to `*<1B>` has room for.
    fn domains_too_many(&mut self) {
        let is_primary = |host: &HostRef| {
            self.plan.nbt_of(*host).is_some_and(|nbt| nbt.role == Role::PrimaryController)
        };
        let Some(host) = self.plan.host_refs().filter(is_primary).nth(ENTRIES_MAX) else { return };
        let message = format!("browsers learn of {ENTRIES_MAX} domains at most from WINS");
        let hint = "the list is one datagram here, where Windows uses RPC";
        self.out.remark(Mistake::new(self.span_of(host), message).hint(hint));
    }

    /// Users at hosts that their entry does not have.
    fn users_elsewhere(&mut self) {
        for (first, table) in self.first_hosts() {
            let users = table.inner("user");
            for entry in &users.entries {
                let template = |host: &HostRef| &self.plan.group_of(*host).template;
                if self.hosts_by_name.get(&entry.key).map(template) != Some(template(&first)) {
                    self.no_effect(users, &entry.key, "it is no host of this entry");
                }
            }
        }
    }

    /// Names that a host without NetBIOS is given.
    fn without_voice(&mut self) {
        for (host, table) in self.first_hosts() {
            let (entry, mute) =
                (&self.plan.group_of(host).template, self.plan.nbt_of(host).is_none());
            for key in ["names", "group_names", "user"] {
                let Some(span) = table.key_span(key).filter(|_| mute) else { continue };
                let message = format!("`{key}` has no effect: `{entry}` has no NetBIOS");
                self.out.remark(Mistake::new(span, message).hint("remove it, or `nbt = false`"));
            }
        }
    }

    /// Look-ups by hosts that never run, or that find nothing but their own names in the list: nobody looks
    /// himself up.
    fn idle_lookups(&mut self) {
        for (entry, workload) in self.named("workload").iter().zip(&self.plan.workloads) {
            let Some(NamesAsked(targets)) = workload.what.facts.of().next() else { continue };
            if workload.what.hosts.iter().all(|host| self.never_runs(*host)) {
                let message = "nobody makes these look-ups: no such host is ever on";
                let hint = "boot a host in a step, or name another";
                self.out.remark(Mistake::new(entry.key_span, message).hint(hint));
            }
            let own = |host: &&HostRef| targets.iter().all(|t| t.host == Some(**host));
            if let Some(host) = workload.what.hosts.iter().find(own).filter(|_| !targets.is_empty())
            {
                let name = self.plan.name_of(*host);
                let message = format!("`{name}` looks nothing up here: the only name is its own");
                self.out.remark(Mistake::new(entry.key_span, message));
            }
        }
    }

    /// What a client is told of servers that it never asks, or of broadcasts that it never sends.
    fn idle_at_client(&mut self, host: HostRef, table: &Table) {
        let Some(nbt) = self.plan.nbt_of(host) else { return };
        let (keys, why) = match nbt.node_type {
            // A lease may bring servers.
            _ if nbt.plain.node_type.is_none()
                && self.plan.hosts[host.index()].address.is_unspecified() =>
            {
                return;
            }
            _ if nbt.server_addresses.is_empty() => (OF_SERVERS, "it has no WINS server"),
            NodeType::B => (OF_SERVERS, "a B-node asks no server"),
            NodeType::P => (OF_BROADCASTS, "a P-node never broadcasts"),
            _ => return,
        };
        if nbt.node_type == NodeType::B && !nbt.server_addresses.is_empty() {
            self.no_effect(table, "servers", why);
        }
        keys.iter().for_each(|key| self.no_effect(table, key, why));
    }

    /// Switches of something that a client does not have.
    fn idle_switches(&mut self, host: HostRef, table: &Table) {
        let Some(nbt) = self.plan.nbt_of(host) else { return };
        let has_lease = self.plan.hosts[host.index()].address.is_unspecified();
        let may_be_m = nbt.node_type == NodeType::M || has_lease;
        let needs: [(bool, &[&str], &str); 7] = [
            (has_lease, &["typed_servers_make_h"], "it takes no lease"),
            (may_be_m, &["swaps_for_each_name"], "it is no M-node"),
            (nbt.lmhosts.is_some(), OF_LMHOSTS, "it has no `lmhosts`"),
            (nbt.profile.uses_lmhosts, &["lmhosts"], "LMHOSTS is switched off"),
            (nbt.profile.proxy, &["proxy_checks_claims"], "it is no `proxy`"),
            (nbt.plain.scope.is_some(), &["capitalizes_scope"], "it has no `scope`"),
            (
                self.plan.hosts[host.index()].adapters().count() > 1,
                OF_ADAPTERS,
                "it has one adapter",
            ),
        ];
        for (_, keys, why) in needs.into_iter().filter(|(has, ..)| !has) {
            keys.iter().for_each(|key| self.no_effect(table, key, why));
        }
    }

    /// Two claimants of a domain's 1D name on one subnet: an election would have left one (Q102878).
    fn rival_masters(&mut self) {
        let mut masters: Vec<(SubnetId, _, &str)> = Vec::new();
        // One remark an entry.
        let mut told = None;
        for (host, own) in self.plan.host_refs().zip(&self.plan.hosts) {
            let Some(nbt) = self.plan.nbt_of(host).filter(|nbt| nbt.local_master) else { continue };
            let (span, two) = (self.span_of(host), &own.name);
            let group = (nbt.domain, nbt.scope.clone().unwrap_or_default());
            match masters.iter().find(|(on, of, _)| *of == group && own.address_on(*on).is_some()) {
                _ if told == Some(span) => {}
                Some((on, _, one)) => {
                    let subnet = &self.plan.subnets[on.index()].name;
                    let message = format!(
                        "`{one}` and `{two}` are both the master browser of subnet `{subnet}`"
                    );
                    let hint = "whichever claims the 1D name second is refused; give `local_master` to one";
                    self.out.remark(Mistake::new(span, message).hint(hint));
                    told = Some(span);
                }
                None => masters.extend(own.adapters().map(|(on, _)| (on, group.clone(), &**two))),
            }
        }
    }
}
