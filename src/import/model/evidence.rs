//! Reconciles the model with captured traffic, which takes precedence over configurations and
//! guesses.
//!
//! Where the scenario cannot reproduce an observation, a caveat is printed with the result.

use super::clients::PLACEHOLDER_SERVER;
use super::network::{ImportedName, ImportedNetwork, comma_list};
use crate::facts::{
    Citation, ClientFact, Export, HostFileKind, LookupFact, NEVER_ANSWERED, OptionFacts,
};
use crate::traffic::is_host_name;
use std::net::Ipv4Addr;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::{SortedMap, SortedSet, sorted_by_key};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

impl ImportedNetwork {
    /// Marks every host that was seen querying WINS as a WINS client.
    ///
    /// If a query's response was not captured and no WINS database was imported, the queried name
    /// is assumed to exist, and a host is added to hold it.
    pub(super) fn apply_observed_queries(&mut self, exports: &[Export]) {
        let mut assumed = SortedSet::new();
        for lookup in exports.iter().flat_map(|it| &it.lookups).filter(|it| it.asks_wins) {
            let (client, name) = (self.primary_address(lookup.client), lookup.name);
            let scope = self.scope_at(client).map(|it| (it.options.clone(), it.at.clone()));
            let Some(machine) = self.machines.get_mut(&client) else { continue };
            machine.queries_wins = true;
            let forbids =
                |it: &OptionFacts| it.netbios == Some(false) || it.node_type == Some(NodeType::B);
            let own = machine.settings_at.clone().map(|at| (machine.options.clone(), at));
            for (_, by) in scope.into_iter().chain(own).filter(|it| forbids(&it.0)) {
                let observed = (&"queries WINS" as _, &lookup.at);
                self.findings.add_conflict(
                    client,
                    observed,
                    (&"is configured not to query WINS", &by),
                );
            }
            if lookup.is_unanswered && !self.has_database && self.holder_of(name).is_none() {
                let names = vec![(name, name.suffix() == Suffix::DOMAIN_CONTROLLERS)];
                let (at, computer) = (lookup.at.clone(), is_host_name(&name).then_some(name));
                if assumed.insert(name) {
                    let name = computer.map(|it| it.text_in(self.code_page));
                    self.add_client(&ClientFact { at, name, names, ..ClientFact::default() });
                }
            }
        }
        if !assumed.is_empty() {
            let names = abbreviate_list(assumed.iter().map(|it| it.to_string_in(self.code_page)));
            self.findings
                .caveats
                .push(format!("no response was captured for {names}; assumed to exist"));
        }
    }

    /// Returns the address that a unique name resolves to.
    pub(crate) fn holder_of(&self, name: NetbiosName) -> Option<Ipv4Addr> {
        let key = (name, ScopeId::none());
        let record = self.records.get(&key).filter(|it| it.is_active() && !it.is_group());
        let holder = self.holders.get(&key).map(|it| it.0);
        holder.or(record.and_then(|it| it.addresses.first().copied()))
    }

    /// Returns the record with which the scenario's DNS would answer `lookup`, if any.
    pub(super) fn dns_answer(&self, lookup: &LookupFact) -> Option<&ImportedName> {
        let (client, label) = (self.primary_address(lookup.client), self.dns_label(&lookup.name));
        let machine = self.machines.get(&client).filter(|_| is_host_name(&lookup.name))?;
        let domain = self.options_at(client).domain;
        let mut zones = machine.search.iter().chain(&domain).filter_map(|it| self.zones.get(it));
        zones.find_map(|it| it.records.get(&label)).or(self.global_names.get(&label))
    }

    /// Returns `true` if the generated scenario must skip DNS for `lookup` to give the result that
    /// was observed.
    ///
    /// If DNS answered "no such name" although the imported zones contain the name, this method
    /// also records the contradiction.
    pub(super) fn must_bypass_dns(&mut self, lookup: &LookupFact) -> bool {
        let LookupFact { at, client, name, .. } = lookup;
        if let Some((by, data)) = self.dns_answer(lookup).filter(|_| lookup.dns_denied).cloned() {
            let what = format_args!("{} in DNS, for {client}", name.text_in(self.code_page));
            self.findings.add_conflict(what, (&"name not found", at), (&comma_list(&data), &by));
            return true;
        }
        // A client that was seen to get one address from WINS is unlikely to use another from DNS.
        let skips_dns =
            lookup.skips_dns || lookup.needs_wins && self.has_other_address_in_dns(lookup);
        skips_dns && !lookup.is_for_dns && self.explain_skipped_dns(lookup)
    }

    /// Returns `true` if DNS would answer `lookup` only with addresses that the name's holder lacks.
    fn has_other_address_in_dns(&self, lookup: &LookupFact) -> bool {
        let holder = self.holder_of(lookup.name).map(|it| self.primary_address(it));
        holder.zip(self.dns_answer(lookup)).is_some_and(|(holder, (_, data))| {
            data.iter().all(|it| it.parse().is_ok_and(|it| self.primary_address(it) != holder))
        })
    }

    /// Returns the address to which NetBIOS resolves each computer name and static mapping,
    /// together with the source of that fact. The keys are the names in lowercase.
    fn host_names(&self) -> SortedMap<String, (Ipv4Addr, &Citation)> {
        let records = self.records.values().filter(|it| it.is_active() && !it.is_group());
        let records = records.filter_map(|it| Some((it.name, (*it.addresses.first()?, &it.at))));
        let held = self.holders.iter().map(|((name, _), (address, at))| (*name, (*address, at)));
        let all = records.chain(held).filter(|(name, _)| is_host_name(name));
        all.map(|(name, target)| (self.dns_label(&name), target)).collect()
    }

    /// Returns the DNS records for a single-label name, from every zone.
    fn dns_records_for_label(&self, label: &str) -> impl Iterator<Item = &ImportedName> {
        let zones = self.zones.values().map(|it| &it.records).chain([&self.global_names]);
        zones.filter_map(move |records| records.get(label))
    }

    /// Records a contradiction for each name that has a different address in DNS than in NetBIOS.
    /// Such a DNS record may be out of date, which causes harm once DNS is the only name service.
    pub(super) fn find_stale_records(&mut self) {
        let (mut stale, asked, mut simulated) = (Vec::new(), self.looked_up_labels(), 0);
        for (label, (address, at)) in self.host_names() {
            let holder = self.primary_address(address);
            let is_other =
                |it: &String| it.parse().is_ok_and(|it| self.primary_address(it) != holder);
            let records = self.dns_records_for_label(&label);
            for (by, data) in records.filter(|it| it.1.iter().all(is_other)) {
                let (name, data) = (label.to_uppercase(), comma_list(data));
                simulated += usize::from(asked.contains(&label));
                stale.push(format!(
                    "{name} is {address} in NetBIOS ({at}), but {data} in DNS ({by}); both are \
                     kept"
                ));
            }
        }
        self.findings.conflicts.extend(stale);
        self.findings.simulated_conflicts = simulated;
    }

    fn looked_up_labels(&self) -> SortedSet<String> {
        self.demands.iter().flat_map(|it| &it.names).map(|it| self.dns_label(it)).collect()
    }

    /// Returns the names that only WINS knows and that no workload looks up.
    ///
    /// Static mappings are listed first, because an administrator who entered one must have needed
    /// the name at some point.
    fn unevaluated_names(&self) -> Vec<String> {
        let (asked, mut all) = (self.looked_up_labels(), self.host_names());
        all.retain(|label, _| {
            !asked.contains(label) && self.dns_records_for_label(label).next().is_none()
        });
        let statics = self.records.values().filter(|it| it.is_static);
        let statics = SortedSet::from_iter(statics.map(|it| self.dns_label(&it.name)));
        // Sort by address, so that renaming the hosts does not change which ones are listed.
        let all = sorted_by_key(all, |(label, (address, _))| (!statics.contains(label), *address));
        all.into_iter().map(|(label, _)| label.to_uppercase()).collect()
    }

    /// Returns the reason why `lookup` may behave the same in the simulation with and without WINS,
    /// although only WINS answered it in the capture. Returns `None` if there is no such reason, or
    /// if a guess covers it.
    fn hidden_dependency_reason(&self, lookup: &LookupFact) -> Option<&'static str> {
        let client = self.primary_address(lookup.client);
        match self.holder_of(lookup.name) {
            _ if !self.machines.contains_key(&client)
                || self.server_of(client).is_none() && lookup.asks_wins =>
            {
                Some("the client has no WINS server")
            }
            Some(holder) if self.servers.contains_key(&holder) => {
                Some("the WINS server may respond for its own name")
            }
            None if is_host_name(&lookup.name) => Some("no host owns the name"),
            _ => None,
        }
    }

    /// Adds the caveats that list the assumptions behind the result, and what it leaves unchecked.
    pub(super) fn add_caveats(&mut self, exports: &[Export]) {
        let mut hidden: SortedMap<_, SortedSet<NetbiosName>> = SortedMap::new();
        for lookup in exports.iter().flat_map(|it| &it.lookups).filter(|it| it.needs_wins) {
            if let Some(why) = self.hidden_dependency_reason(lookup) {
                hidden.entry(why).or_default().insert(lookup.name);
            }
            // Windows asks DNS first, so a query that DNS could have answered needs another reason.
            if !lookup.dns_denied && self.dns_answer(lookup).is_some() {
                let client = self.machine(lookup.client);
                if client.profile != Some("samba") && !client.is_before_2000() {
                    client.guessed.entry("lookups.by").or_insert("only WINS was seen to answer");
                }
            }
        }
        let counted = |n: usize, what| (n > 0).then(|| pluralize(n as u64, what));
        let clients = SortedSet::from_iter(self.demands.iter().flat_map(|it| &it.hosts));
        // If a client's hosts file was imported without an LMHOSTS file, it probably has none.
        let clients = clients.into_iter().map(|it| &self.machines[it]);
        let without_files = clients
            .filter(|it| it.lmhosts.is_empty() && !it.files.contains_key(&HostFileKind::Hosts))
            .count();
        let has_zone_file = exports.iter().flat_map(|it| &it.zones).any(|it| it.at.line > 0);
        let guessed = self.demands.iter().filter(|it| it.observed_intervals.is_none());
        let guessed = SortedSet::from_iter(guessed.flat_map(|it| &it.hosts)).len();
        let has_capture = exports.iter().flat_map(|it| &it.lookups).any(|it| it.asks_wins);
        let unevaluated =
            Some(self.unevaluated_names()).filter(|it| !it.is_empty()).map(abbreviate_list);
        let is_doubted =
            exports.iter().flat_map(|it| &it.warnings).any(|it| it.why == NEVER_ANSWERED);
        let all = [
            counted(guessed, "computer").map(|it| match has_capture {
                true => format!("lookups are guessed for {it} not seen in any capture"),
                false => "lookups are guessed; import a capture taken on a WINS server".into(),
            }),
            is_doubted
                .then(|| "a WINS server that never responded is assumed to be running".into()),
            self.address_of(PLACEHOLDER_SERVER)
                .map(|_| format!("{PLACEHOLDER_SERVER} represents all unknown names in WINS")),
            self.dns_servers
                .is_empty()
                .then(|| "no source contains DNS data, so the hosts have no DNS server".into()),
            (!self.dns_servers.is_empty() && !has_zone_file).then(|| {
                "DNS contains only the names that it was seen to resolve; import a zone file".into()
            }),
            counted(without_files, "client").map(|it| {
                format!(
                    "hosts and LMHOSTS files that were not imported may change the results of {it}"
                )
            }),
        ];
        self.findings.caveats.extend(all.into_iter().flatten());
        let hidden = hidden.into_iter().map(|(why, names)| {
            let names = abbreviate_list(names.iter().map(|it| it.to_string_in(self.code_page)));
            let what =
                format!("only WINS was seen to resolve {names}, but in the simulation {why}");
            (what, "test these lookups by hand")
        });
        let unevaluated = unevaluated.map(|it| {
            let what =
                format!("names that are not in DNS and that no simulated client looks up: {it}");
            (what, "add those that are needed to DNS or to a workload")
        });
        let conflicts =
            self.findings.conflicts.len().saturating_sub(self.findings.simulated_conflicts);
        let conflicts = counted(conflicts, "contradiction")
            .map(|it| (format!("{it} between sources"), "see the end of the scenario file"));
        self.findings.unchecked.extend(hidden.chain(unevaluated).chain(conflicts));
    }
}

#[cfg(test)]
mod tests {
    use crate::ImportedScenario;
    use crate::facts::{ClientFact, Export, LookupFact};
    use winstorm_wire::{CodePage, NetbiosName};

    #[test]
    fn caveats_show_names_in_the_code_page() {
        let (page, client) = (CodePage::DEFAULT, [10, 0, 0, 7].into());
        let lookup = LookupFact {
            at: Default::default(),
            client,
            name: NetbiosName::parse_in("BÜRO", page).unwrap(),
            every: winstorm_base::SimDuration::from_mins(1),
            asks_wins: true,
            needs_wins: false,
            is_unanswered: true,
            dns_denied: false,
            skips_dns: false,
            is_for_dns: false,
        };
        let clients = vec![ClientFact::new(Default::default(), client)];
        let export = Export { clients, lookups: vec![lookup], ..Export::default() };
        let toml = ImportedScenario::from_exports(&[export], &[], page).toml;
        assert!(toml.contains("no response was captured for BÜRO<20>"), "{toml}");
    }
}
