//! Merges the WINS databases, then accounts for every record: a host registers it, it becomes a
//! static mapping, or it is reported as a difference.

use super::types::{ImportedNetwork, NameHolder, ScopedName, comma_list};
use crate::facts::{Export, RecordFact};
use std::net::Ipv4Addr;
use winstorm_base::{SortedMap, SortedSet};
use winstorm_language::placeholders::Definitions;
use winstorm_netbios::wins::{MEMBERS_MAX, NameKind, RecordState};
use winstorm_netbios::wire::lmhosts::LmhostsMapping;
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

/// The WINS servers at which a name will be registered, and the addresses that it will have.
#[derive(Default)]
struct Registration {
    servers: SortedSet<Ipv4Addr>,
    addresses: SortedSet<Ipv4Addr>,
}

impl RecordFact {
    pub(super) fn key(&self) -> ScopedName {
        (self.name, self.scope.clone())
    }

    pub(crate) fn is_active(&self) -> bool {
        self.state == RecordState::Active
    }

    pub(crate) fn is_group(&self) -> bool {
        matches!(self.kind, NameKind::Group | NameKind::InternetGroup)
    }

    /// Returns the record's first address as the holder of its name.
    pub(super) fn holder(&self) -> Option<NameHolder> {
        Some(NameHolder { address: *self.addresses.first()?, at: self.at.clone() })
    }

    /// Describes the response that a query for this record would receive.
    pub(super) fn describe_answer(&self) -> String {
        match (self.state, self.kind) {
            (RecordState::Active, NameKind::Group) => "a group".into(),
            (RecordState::Active, _) => comma_list(SortedSet::from_iter(&self.addresses)),
            _ => "released".into(),
        }
    }
}

impl ImportedNetwork {
    /// Merges `record` into the combined WINS database.
    ///
    /// If the name already has a record with the same owner, the record with the higher version is
    /// kept. Otherwise an active record is preferred to an inactive one. In a tie, the record from
    /// the earlier source is kept.
    pub(super) fn merge_record(&mut self, mut record: RecordFact) {
        let Some(known) = self.records.get_mut(&record.key()) else {
            self.records.insert(record.key(), record);
            return;
        };
        let is_better = match record.version.zip(known.version) {
            Some((new, old)) if record.owner == known.owner && new != old => new > old,
            _ => record.is_active() && !known.is_active(),
        };
        if is_better {
            std::mem::swap(known, &mut record);
        }
        let taken = known.describe_answer();
        let other = record.describe_answer();
        if taken != other {
            self.findings.add_conflict(record.name, (&taken, &known.at), (&other, &record.at));
        }
    }

    /// Records a contradiction for each line of an LMHOSTS file that disagrees with an earlier line
    /// or with WINS.
    pub(super) fn check_lmhosts(&mut self, export: &Export) {
        let mut own: SortedMap<_, RecordFact> = SortedMap::new();
        for (at, line) in &export.lmhosts {
            for (name, kind) in names_of(line) {
                let new = RecordFact { kind, ..RecordFact::new(at.clone(), name) };
                let record = own.entry(name).or_insert(new);
                if record.addresses.contains(&line.address) {
                    continue;
                }
                match record.addresses.first() {
                    Some(first) if record.kind == NameKind::Unique => {
                        let what = name.text();
                        self.findings.add_conflict(what, (first, &record.at), (&line.address, at))
                    }
                    _ => record.addresses.push(line.address),
                }
            }
        }

        for record in own.into_values() {
            if let Some(known) = self.records.get(&record.key())
                && known.is_active()
                && record.addresses.iter().any(|address| !known.addresses.contains(address))
            {
                self.findings.add_conflict(
                    record.name.text_in(self.code_page),
                    (&known.describe_answer(), &known.at),
                    (&record.describe_answer(), &record.at),
                );
            }
        }
    }

    /// Compares the names that the hosts will register with the imported records, and reports the
    /// differences.
    pub(super) fn account_for_records(&mut self) {
        let mut registered = self.expected_registrations();
        let records = std::mem::take(&mut self.records);
        for (key, record) in &records {
            if let Some(why) = self.account_for_record(record, registered.remove(key)) {
                self.findings.add_difference(key, why);
            }
        }
        self.records = records;

        if self.has_database {
            let why =
                "registered in the scenario (not in any database, but found in other sources)";
            for key in registered.keys() {
                self.findings.add_difference(key, why);
            }
        }
    }

    /// Adds a static mapping for `record` if it needs one. Returns how the simulated record will
    /// differ from the imported one, if at all.
    fn account_for_record(
        &mut self,
        record: &RecordFact,
        registration: Option<Registration>,
    ) -> Option<&'static str> {
        if !record.is_active() {
            return Some(if registration.is_some() {
                "active in the scenario (released or tombstoned, but their computers were seen)"
            } else {
                "omitted (released or tombstoned)"
            });
        }
        if record.name.suffix() == Suffix::LOCAL_MASTER {
            return Some("omitted (master browser names)");
        }

        let owner = record.owner.map(|owner| self.primary_address(owner));
        if let Some(registration) = registration
            && !record.is_static
        {
            return self.compare_registration(record, owner, registration);
        }
        if !self.add_static_mapping(record, owner) {
            return Some("omitted (cannot be represented in a scenario)");
        }
        if record.is_static {
            None
        } else {
            Some("static in the scenario (no host can register them)")
        }
    }

    /// Returns how the result of `registration` will differ from `record`, if at all.
    fn compare_registration(
        &self,
        record: &RecordFact,
        owner: Option<Ipv4Addr>,
        registration: Registration,
    ) -> Option<&'static str> {
        let Registration { servers, addresses } = registration;
        let has_wins_server = addresses.iter().any(|address| self.servers.contains_key(address));
        if record.kind != NameKind::Group && addresses != record.addresses.iter().copied().collect()
        {
            Some(
                "different addresses (a host has one address per subnet, and uses its first \
                 address in groups)",
            )
        } else if !record.is_group() && addresses.len() > 1 && has_wins_server {
            Some("possibly only one address (multihomed WINS servers)")
        } else if owner.is_some_and(|owner| !servers.contains(&owner)) {
            Some("different owner (their computers register with another server first)")
        } else {
            None
        }
    }

    /// Predicts how the simulated hosts will register each name.
    fn expected_registrations(&self) -> SortedMap<ScopedName, Registration> {
        let mut all: SortedMap<_, Registration> = SortedMap::new();
        for (&address, machine) in &self.machines {
            let Some(server) = self.server_of(address) else { continue };
            for (name, is_group) in &machine.names {
                let entry = all.entry((*name, machine.scope.clone())).or_default();
                entry.servers.insert(server);
                entry.addresses.insert(address);
                if !is_group {
                    entry.addresses.extend(&machine.extra_addresses);
                }
            }
        }
        all
    }

    /// Adds `record` as a static mapping. Returns `false` if no server exists or the scenario
    /// cannot express the record.
    fn add_static_mapping(&mut self, record: &RecordFact, owner: Option<Ipv4Addr>) -> bool {
        let allowed = match record.kind {
            NameKind::Group => 0..=MEMBERS_MAX,
            NameKind::Unique => 1..=1,
            _ => 1..=MEMBERS_MAX,
        };
        if !allowed.contains(&record.addresses.len()) || !can_be_written(&record.key()) {
            return false;
        }
        let owner = owner.filter(|owner| self.servers.contains_key(owner));
        let Some(address) = owner.or(self.live_servers().next()) else { return false };
        let server = self.servers.get_mut(&address).expect("the address is that of a server");
        server.statics.push(record.clone());
        true
    }
}

/// Returns `true` if a name and its scope can be written to a scenario file and read back
/// unchanged.
pub(super) fn can_be_written((name, scope): &ScopedName) -> bool {
    let is_label = |label: &[u8]| {
        (1..=ScopeId::LABEL_MAX).contains(&label.len())
            && label.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(byte))
    };
    let text = name.text();
    let mut labels = scope.as_bytes().split(|&byte| byte == b'.');
    (scope.is_none() || labels.all(is_label))
        && !Definitions::default().needs_member(&text)
        && text != "*"
        && !text.trim().is_empty()
}

/// Returns the names that a line of an LMHOSTS file maps, each with its kind.
fn names_of(line: &LmhostsMapping) -> Vec<(NetbiosName, NameKind)> {
    let kind = match line.name.suffix() {
        Suffix::DOMAIN_CONTROLLERS => NameKind::InternetGroup,
        _ if line.keywords.multihomed => NameKind::Multihomed,
        _ => NameKind::Unique,
    };
    let suffixes = if line.exact { &[line.name.suffix()][..] } else { &Suffix::OF_COMPUTER };
    let groups = line.keywords.domain.into_iter().chain(line.keywords.group);
    let own = suffixes.iter().map(|&suffix| (line.name.with_suffix(suffix), kind));
    own.chain(groups.map(|name| (name, NameKind::InternetGroup))).collect()
}
