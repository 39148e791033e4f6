//! What a capture saw goes before configurations and guesses; where the scenario cannot follow, its answer
//! says so.

use super::network::{ImportedName, ImportedNetwork, joined};
use crate::import::facts::{ClientFact, Export, LookupFact, OptionFacts};
use crate::measure::figures::{so_many, some_of};
use crate::traffic::is_host_name;
use crate::wire::name_service::NodeType;
use crate::wire::{NetbiosName, ScopeId, Suffix};
use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

impl ImportedNetwork {
    /// Who asked WINS uses it; and where no answer was seen, the name is taken to exist.
    pub(super) fn heed_questions(&mut self, exports: &[Export]) {
        let mut made_up = BTreeSet::new();
        for lookup in exports.iter().flat_map(|it| &it.lookups).filter(|it| it.asks_wins) {
            let (client, name) = (self.first_address(lookup.client), lookup.name);
            let scope = self.scope_at(client).map(|it| (it.options.clone(), it.at.clone()));
            let Some(machine) = self.machines.get_mut(&client) else { continue };
            machine.asks_wins = true;
            let forbids =
                |it: &OptionFacts| it.netbios == Some(false) || it.node_type == Some(NodeType::B);
            let own = machine.settings_at.clone().map(|at| (machine.options.clone(), at));
            for (_, by) in scope.into_iter().chain(own).filter(|it| forbids(&it.0)) {
                self.doubts.contradict(
                    client,
                    (&"asks WINS", &lookup.at),
                    (&"is told not to", &by),
                );
            }
            if lookup.is_unanswered && !self.has_database && self.holder_of(name).is_none() {
                let names = vec![(name, name.suffix() == Suffix::DOMAIN_CONTROLLERS)];
                let computer = is_host_name(&name).then(|| name.text());
                if made_up.insert(name) {
                    self.add_client(&ClientFact {
                        at: lookup.at.clone(),
                        name: computer,
                        names,
                        ..ClientFact::default()
                    });
                }
            }
        }
        if !made_up.is_empty() {
            self.doubts
                .caveats
                .push(format!("no answer was captured for {}: taken to exist", some_of(made_up)));
        }
    }

    /// The address that a unique name leads to.
    pub fn holder_of(&self, name: NetbiosName) -> Option<Ipv4Addr> {
        let key = (name, ScopeId::none());
        let record = self.records.get(&key).filter(|it| it.is_active() && !it.is_group());
        self.holders
            .get(&key)
            .map(|it| it.0)
            .or(record.and_then(|it| it.addresses.first().copied()))
    }

    /// What the scenario's DNS would tell the client.
    fn in_dns(&self, lookup: &LookupFact) -> Option<&ImportedName> {
        let (client, label) =
            (self.first_address(lookup.client), lookup.name.text().to_lowercase());
        let machine = self.machines.get(&client).filter(|_| is_host_name(&lookup.name))?;
        let domain = self.options_at(client).domain;
        let mut zones = machine.search.iter().chain(&domain).filter_map(|it| self.zones.get(it));
        zones.find_map(|it| it.records.get(&label)).or(self.global_names.get(&label))
    }

    /// Whether a look-up must go past DNS to come out as it was seen to.
    pub(super) fn goes_past_dns(&mut self, lookup: &LookupFact) -> bool {
        let LookupFact { at, client, name, .. } = lookup;
        if let Some((by, data)) = self.in_dns(lookup).cloned() {
            if lookup.dns_denied {
                let what = format_args!("{} in DNS, for {client}", name.text());
                self.doubts.contradict(what, (&"no such name", at), (&joined(&data), &by));
                return true;
            }
            let holder = self.holder_of(*name).map(|it| self.first_address(it));
            let is_other =
                |it: &String| it.parse().is_ok_and(|it| Some(self.first_address(it)) != holder);
            if let Some(holder) = holder.filter(|_| data.iter().all(is_other)) {
                self.doubts.contradictions.insert(format!("{} is {holder} in NetBIOS, asked for in {at}, but {} in DNS by {by}; both are kept", name.text(), joined(&data)));
            }
        }
        lookup.skips_dns && !lookup.is_for_dns
    }

    /// Why a look-up that only WINS was seen to answer may not show as such.
    fn hides_dependence(&self, lookup: &LookupFact) -> Option<&'static str> {
        let client = self.first_address(lookup.client);
        let subnet = |address| self.subnet_of(address).map(|it| it.prefix);
        match self.holder_of(lookup.name) {
            _ if !self.machines.contains_key(&client)
                || self.server_of(client).is_none() && lookup.asks_wins =>
            {
                Some("the asker has no WINS server")
            }
            _ if !lookup.skips_dns && !lookup.dns_denied && self.in_dns(lookup).is_some() => {
                Some("DNS has it")
            }
            Some(holder) if self.servers.contains_key(&holder) => {
                Some("the WINS host may answer for itself")
            }
            Some(holder) if subnet(holder) == subnet(client) => Some("a broadcast may find it"),
            None if is_host_name(&lookup.name) => Some("nobody has it"),
            _ => None,
        }
    }

    /// What the answer rests on.
    pub(super) fn add_caveats(&mut self, exports: &[Export]) {
        let mut hidden: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
        for lookup in exports.iter().flat_map(|it| &it.lookups).filter(|it| it.needs_wins) {
            if let Some(why) = self.hides_dependence(lookup) {
                hidden.entry(why).or_default().insert(lookup.name);
            }
        }
        let counted = |n: usize, what| (n > 0).then(|| so_many(n as u64, what));
        let versions =
            self.machines.values().filter(|it| it.guessed.contains_key("profile")).count();
        let masks = self.subnets.values().filter(|it| it.at.is_none()).count();
        let has_zone_file = exports.iter().flat_map(|it| &it.zones).any(|it| it.at.line > 0);
        let all = [
            self.demands.iter().any(|it| it.seen.is_none()).then(|| {
                "who asks for what is guessed: import a capture taken at a WINS server".into()
            }),
            self.dns_servers.is_empty().then(|| "no source shows DNS, so hosts have none".into()),
            (!self.dns_servers.is_empty() && !has_zone_file)
                .then(|| "DNS knows only what it was seen to answer: import a zone file".into()),
            counted(versions, "machine").map(|it| format!("the version is guessed for {it}")),
            counted(masks, "subnet").map(|it| format!("the mask is guessed for {it}")),
            counted(self.doubts.contradictions.len(), "contradiction")
                .map(|it| format!("{it} between sources: see the end of the file")),
        ];
        let hidden = hidden.into_iter().map(|(why, names)| {
            format!("only WINS was seen to answer for {}, but here {why}", some_of(names))
        });
        self.doubts.caveats.extend(hidden.chain(all.into_iter().flatten()));
    }
}
