//! The one network that all sources describe.

use crate::facts::*;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SimDuration};
use winstorm_netbios::wire::lmhosts::LmhostsMapping;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NetbiosName, ScopeId, Suffix, is_a_host};

/// Machines of unknown address are counted on from here: a range for tests (RFC 2544).
const INVENTED_FROM: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 10);

pub type ScopedName = (NetbiosName, ScopeId);
pub type PartnerSettings = BTreeMap<&'static str, SettingValue>;

/// A machine goes by its first address, here and in all parts.
#[derive(Default)]
pub struct ImportedNetwork {
    /// The databases as one.
    pub records: BTreeMap<ScopedName, RecordFact>,
    /// Whether any source is one.
    pub has_database: bool,
    pub machines: BTreeMap<Ipv4Addr, ImportedHost>,
    /// Whose the further addresses are.
    pub adapters: BTreeMap<Ipv4Addr, Ipv4Addr>,
    /// Who has a unique name, and who says so.
    pub holders: BTreeMap<ScopedName, (Ipv4Addr, Cite)>,
    /// By computer name, with suffix 00.
    pub computers: BTreeMap<NetbiosName, Ipv4Addr>,
    pub servers: BTreeMap<Ipv4Addr, ImportedServer>,
    /// By network address; none overlap.
    pub subnets: BTreeMap<Ipv4Addr, ImportedSubnet>,
    /// The first has the zones, the others forward to it.
    pub dns_servers: Vec<Ipv4Addr>,
    pub zones: BTreeMap<String, ImportedZone>,
    pub global_names: BTreeMap<String, ImportedName>,
    pub demands: Vec<ImportedDemand>,
    pub doubts: ImportDoubts,
    invented: u32,
}

#[derive(Default)]
pub struct ImportedHost {
    /// Its name in the scenario.
    pub id: String,
    /// With suffix 00.
    pub computer: Option<NetbiosName>,
    /// What it registers, and whether as a group.
    pub names: BTreeMap<NetbiosName, bool>,
    pub scope: ScopeId,
    pub more_addresses: Vec<Ipv4Addr>,
    /// The server that has its records.
    pub owner: Option<Ipv4Addr>,
    /// At first what is known of it; in the end what is typed in there, without what a lease brings.
    pub options: OptionFacts,
    /// The file that lists its WINS servers.
    pub settings_at: Option<Cite>,
    /// What files say of its other settings, each in words, with the first that does.
    pub said: BTreeMap<&'static str, (String, Cite)>,
    pub search: Vec<String>,
    pub by_dhcp: Option<bool>,
    pub profile: Option<&'static str>,
    pub is_proxy: bool,
    /// Whether it was seen to.
    pub asks_wins: bool,
    /// Whether it announces itself as more than a desk.
    pub is_server: bool,
    /// What it is called if it has no name.
    pub purpose: Option<&'static str>,
    pub lmhosts: Vec<LmhostsMapping>,
    /// Keys of its entry that are guessed, each with the reason.
    pub guessed: BTreeMap<&'static str, &'static str>,
}

#[derive(Default)]
pub struct ImportedServer {
    pub settings: BTreeMap<&'static str, (Cite, SettingValue)>,
    pub pull_from: BTreeMap<Ipv4Addr, PartnerSettings>,
    pub push_to: BTreeMap<Ipv4Addr, PartnerSettings>,
    pub persona_non_grata: BTreeSet<Ipv4Addr>,
    pub statics: Vec<RecordFact>,
    /// The owners in its database, if that is among the sources.
    pub owners: Option<BTreeSet<Ipv4Addr>>,
    /// Where its partners are listed.
    pub partners_at: Option<Cite>,
    pub is_silent: bool,
}

pub struct ImportedSubnet {
    pub id: String,
    pub prefix: Prefix,
    /// None if it is guessed.
    pub at: Option<Cite>,
    pub router: Option<Ipv4Addr>,
    /// Who serves it, and the scope with all options that hold there. Exclusions are taken out of its ranges.
    pub dhcp: Option<(Ipv4Addr, ScopeFact)>,
}

#[derive(Default)]
pub struct ImportedZone {
    pub records: BTreeMap<String, ImportedName>,
    pub wins: Option<WinsLookupFact>,
}

/// Addresses, or one full name; and who says so.
pub type ImportedName = (Cite, BTreeSet<String>);

/// Each of the hosts asks for each of the names.
pub struct ImportedDemand {
    pub hosts: Vec<Ipv4Addr>,
    pub names: Vec<NetbiosName>,
    pub every: SimDuration,
    /// The kind of program, if not the usual one for the suffix.
    pub by: Option<&'static str>,
    /// The shortest and the longest time between two look-ups in a capture; none if all is guessed.
    pub seen: Option<(SimDuration, SimDuration)>,
}

/// What a reader must know before he trusts the scenario.
#[derive(Default)]
pub struct ImportDoubts {
    pub contradictions: BTreeSet<String>,
    pub guesses: Vec<String>,
    /// What is printed with the answer.
    pub caveats: Vec<String>,
    /// Records that the simulated servers have otherwise, by reason.
    pub differences: BTreeMap<&'static str, Vec<String>>,
}

impl ImportDoubts {
    /// Of two sources the first is believed.
    pub fn contradict(
        &mut self,
        what: impl Display,
        taken: (&dyn Display, &Cite),
        other: (&dyn Display, &Cite),
    ) {
        self.contradictions.insert(format!(
            "{what}: {} by {} (taken), but {} by {}",
            taken.0, taken.1, other.0, other.1
        ));
    }

    pub fn differs(&mut self, (name, scope): &ScopedName, why: &'static str) {
        let dot = if scope.is_none() { "" } else { "." };
        self.differences.entry(why).or_default().push(format!("{name}{dot}{}", scope.text()));
    }
}

impl ImportedNetwork {
    /// The address by which the machine with this one goes.
    pub fn first_address(&self, address: Ipv4Addr) -> Ipv4Addr {
        self.adapters.get(&address).copied().unwrap_or(address)
    }

    /// A machine in a sentence: by its name, for its address may be made up.
    pub fn shown(&self, address: Ipv4Addr) -> String {
        self.machines
            .get(&address)
            .and_then(|it| it.computer)
            .map_or(address.to_string(), |it| it.text())
    }

    pub fn is_taken(&self, address: Ipv4Addr) -> bool {
        self.machines.contains_key(&self.first_address(address))
    }

    /// The machine with this address, new if need be.
    pub fn machine(&mut self, address: Ipv4Addr) -> &mut ImportedHost {
        self.machines.entry(self.first_address(address)).or_default()
    }

    /// A machine that must be there, although no source gives its address.
    pub fn invent(&mut self, purpose: &'static str) -> Ipv4Addr {
        loop {
            let address = Ipv4Addr::from_bits(INVENTED_FROM.to_bits() + self.invented);
            self.invented += 1;
            if !self.is_taken(address) {
                self.machine(address).purpose = Some(purpose);
                self.machine(address).guessed.insert("address", "no source gives it");
                return address;
            }
        }
    }

    pub fn subnet_of(&self, address: Ipv4Addr) -> Option<&ImportedSubnet> {
        let (_, subnet) = self.subnets.range(..=address).next_back()?;
        subnet.prefix.has_host(address).then_some(subnet)
    }

    pub fn machines_on(&self, prefix: Prefix) -> impl Iterator<Item = (&Ipv4Addr, &ImportedHost)> {
        self.machines.range(prefix.network()..=prefix.broadcast())
    }

    /// The scope that serves an address.
    pub fn scope_at(&self, address: Ipv4Addr) -> Option<&ScopeFact> {
        self.subnet_of(address)?.dhcp.as_ref().map(|(_, scope)| scope)
    }

    /// Each with its subnet and its server.
    pub fn scopes(&self) -> impl Iterator<Item = (&ImportedSubnet, Ipv4Addr, &ScopeFact)> {
        self.subnets
            .values()
            .filter_map(|it| it.dhcp.as_ref().map(|(server, scope)| (it, *server, scope)))
    }

    pub fn dhcp_servers(&self) -> BTreeSet<Ipv4Addr> {
        self.scopes().map(|(_, server, _)| server).collect()
    }

    /// Those with WINS, DHCP or DNS.
    pub fn infrastructure(&self) -> BTreeSet<Ipv4Addr> {
        self.servers.keys().chain(&self.dns_servers).copied().chain(self.dhcp_servers()).collect()
    }

    /// The WINS servers that answer.
    pub fn live_servers(&self) -> impl Iterator<Item = Ipv4Addr> {
        self.servers.iter().filter(|(_, it)| !it.is_silent).map(|(address, _)| *address)
    }

    /// What is typed in at a machine, and what its lease brings.
    pub fn options_at(&self, address: Ipv4Addr) -> OptionFacts {
        let machine = &self.machines[&address];
        let scope = self.scope_at(address).filter(|_| machine.is_leased());
        let all = scope.map_or(machine.options.clone(), |scope| machine.options.or(&scope.options));
        // These know no option that switches NetBIOS off.
        let is_deaf = machine.is_before_2000() || machine.profile == Some("samba");
        OptionFacts { netbios: if is_deaf { machine.options.netbios } else { all.netbios }, ..all }
    }

    /// The server with which a machine registers.
    pub fn server_of(&self, address: Ipv4Addr) -> Option<Ipv4Addr> {
        let options = self.options_at(address);
        let asks = options.netbios != Some(false) && options.node_type != Some(NodeType::B);
        let mut all = options.wins?.into_iter().map(|it| self.first_address(it));
        all.find(|it| asks && self.servers.get(it).is_some_and(|it| !it.is_silent))
    }
}

impl ImportedHost {
    pub fn is_leased(&self) -> bool {
        self.by_dhcp == Some(true)
    }

    pub fn has_netbios(&self) -> bool {
        self.options.netbios != Some(false)
    }

    pub fn is_before_2000(&self) -> bool {
        matches!(self.profile, Some("wfw" | "w95" | "w98" | "nt35" | "nt351" | "nt40"))
    }

    pub fn has_typed_servers(&self) -> bool {
        self.has_netbios() && self.options.wins.iter().any(|it| !it.is_empty())
    }

    /// Whether it registers its computer name with this suffix.
    pub fn has_suffix(&self, suffix: Suffix) -> bool {
        self.computer.is_some_and(|name| self.names.get(&name.with_suffix(suffix)) == Some(&false))
    }

    /// The 1C name of the domain that it controls. Web servers have such a group too, in small letters.
    pub fn controls(&self) -> Option<NetbiosName> {
        let groups = self.names.iter().filter(|(_, is_group)| **is_group).map(|(name, _)| *name);
        groups
            .filter(|name| name.suffix() == Suffix::DOMAIN_CONTROLLERS)
            .find(|name| !name.base().contains(&b'~'))
    }
}

/// Whether a machine of a scenario can have this address.
pub fn is_usable(address: Ipv4Addr) -> bool {
    is_a_host(address)
        && !matches!(address.octets()[0], 0 | 255)
        && Prefix::new(address, 8).is_some_and(|it| it.has_host(address))
}

pub fn joined(all: impl IntoIterator<Item = impl ToString>) -> String {
    let all = Vec::from_iter(all.into_iter().map(|it| it.to_string()));
    if all.is_empty() { "none".into() } else { all.join(", ") }
}
