//! Identifies queries that systems send automatically and that only look like a dependence on WINS.
//!
//! In public captures, these make up more than half of all query packets. Except for the fixed
//! names and browsing, a name that WINS resolved to another host's address is never noise.

use super::recent::apart;
use super::seen::{NoiseRule, SeenQuestion, SeenTraffic, is_host_name, short_name};
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, SortedMap, SortedSet};
use winstorm_browser::wire::browse::ServerType;
use winstorm_wire::{NetbiosName, Suffix, is_host_address};

/// The default workgroup names of Windows setup in several languages.
const WORKGROUPS: [&[u8]; 5] =
    [b"WORKGROUP", b"MSHOME", b"ARBEITSGRUPPE", b"MSHEIMNETZ", b"GRUPO_TRABAJO"];
/// The number of random names that the Chromium browser queries at once to test DNS. Each name has
/// 7 to 15 letters and is never queried again.
const PROBES: usize = 3;
const PROBE_LETTERS_MIN: usize = 7;
const PROBES_WITHIN: SimDuration = SimDuration::from_secs(3);
const PROBE_LASTS_MAX: SimDuration = SimDuration::from_secs(60);
/// The weights of the letters A to Z: ten times the natural logarithm of the letter's frequency in
/// English relative to a uniform distribution.
const LETTER_WEIGHTS: [i32; 26] = [
    8, -9, -3, 1, 12, -5, -6, 5, 6, -32, -16, 0, -5, 6, 7, -7, -37, 4, 5, 9, -3, -14, -5, -32, -7,
    -40,
];

/// The names seen anywhere in the capture, divided into computers, groups and domains. Each name is
/// stored with the suffix `<00>`.
#[derive(Default)]
struct NameKinds {
    computers: SortedSet<NetbiosName>,
    groups: SortedSet<NetbiosName>,
    domains: SortedSet<NetbiosName>,
}

impl NoiseRule {
    /// Returns the rule's name and its rationale.
    pub fn describe(self) -> (&'static str, &'static str) {
        match self {
            NoiseRule::Wpad => ("wpad", "automatic web proxy discovery by Windows"),
            NoiseRule::Isatap => ("isatap", "automatic IPv6 tunnel discovery by Windows"),
            NoiseRule::Localhost => ("localhost", "Samba tools look up the local computer"),
            NoiseRule::Tsclient => ("tsclient", "drives redirected to a Remote Desktop session"),
            NoiseRule::Ras => ("ras", "Remote Access looks up a name that does not exist"),
            NoiseRule::RandomLetters => ("random-letters", "a web browser tests for DNS hijacking"),
            NoiseRule::Dotted => ("dotted", "a DNS name that DNS did not resolve"),
            NoiseRule::WorkgroupAsDomain => {
                ("workgroup-1c", "a <1C> query for a group with no observed domain controller")
            }
            NoiseRule::ComputerAsDomain => (
                "computer-1c",
                "a <1C> query for a computer name, caused by a logon with a local account",
            ),
            NoiseRule::Browsing => ("browsing", "discovery of master browsers and workgroups"),
            NoiseRule::OwnName => ("own-name", "a host looks up its own name"),
        }
    }
}

/// Sets the noise rule of every query that has one.
pub(super) fn mark(seen: &mut SeenTraffic) {
    let kinds = NameKinds::of(seen);
    for (&(client, name), question) in &mut seen.questions {
        let own = seen.hosts.get(&client).and_then(|host| host.names.get(&name));
        let holds_it =
            own.is_some_and(|own| !own.is_group && !own.is_given_up && own.address == client);
        let is_own = !question.is_for_dns && (holds_it || *question.wins.addresses == [client]);
        question.noise = kinds.rule(name, question).or(is_own.then_some(NoiseRule::OwnName));
    }
    for key in probes(seen, &kinds) {
        let question = seen.questions.get_mut(&key).expect("every probe is a recorded query");
        question.noise = Some(NoiseRule::RandomLetters);
    }
}

impl NameKinds {
    fn of(seen: &SeenTraffic) -> NameKinds {
        let mut kinds = NameKinds::default();
        for host in seen.hosts.values() {
            for (name, seen) in &host.names {
                kinds.add(*name, seen.is_group);
            }
            kinds.computers.extend(host.dhcp_name.as_deref().map(short_name));
            let controller = ServerType::PDC | ServerType::BDC;
            if host.announced.is_some_and(|announced| announced.server_type.intersects(controller))
            {
                kinds.domains.extend(host.workgroup());
            }
        }
        for ((_, name), question) in &seen.questions {
            if question.is_found() {
                kinds.add(*name, question.wins.addresses.contains(&Ipv4Addr::BROADCAST));
            }
        }
        kinds
    }

    fn add(&mut self, name: NetbiosName, is_group: bool) {
        let kind = match name.suffix() {
            Suffix::DOMAIN_CONTROLLERS | Suffix::DOMAIN_MASTER => &mut self.domains,
            _ if is_group => &mut self.groups,
            _ if is_host_name(&name) => &mut self.computers,
            _ => return,
        };
        kind.insert(name.with_suffix(Suffix::WORKSTATION));
    }

    fn rule(&self, name: NetbiosName, question: &SeenQuestion) -> Option<NoiseRule> {
        Some(match (name.base(), name.suffix()) {
            (b"WPAD", _) => NoiseRule::Wpad,
            (b"ISATAP", _) => NoiseRule::Isatap,
            (b"LOCALHOST", _) => NoiseRule::Localhost,
            (b"TSCLIENT", _) => NoiseRule::Tsclient,
            (b"JSPNRMPTGSBSSDI", _) => NoiseRule::Ras,
            (_, Suffix::LOCAL_MASTER | Suffix::BROWSER_ELECTIONS) => NoiseRule::Browsing,
            _ if name == NetbiosName::MSBROWSE || name == NetbiosName::ALL_DOMAIN_MASTERS => {
                NoiseRule::Browsing
            }
            // WINS answers for a normal group with only the broadcast address.
            _ if matches!(*question.wins.addresses, [only] if !is_host_address(only)) => {
                NoiseRule::Browsing
            }
            _ if question.is_found() => return None,
            _ => return self.rule_for_unresolved(name, question),
        })
    }

    /// Applies the rules that hold only for a name that was not found.
    fn rule_for_unresolved(&self, name: NetbiosName, question: &SeenQuestion) -> Option<NoiseRule> {
        let base = name.base();
        let plain = name.with_suffix(Suffix::WORKSTATION);
        let is_unknown_domain = |suffix| name.suffix() == suffix && !self.domains.contains(&plain);
        // A server that did not answer may still have known the domain.
        let is_open = question.wins.asked > 0 && !question.wins.denied;
        if is_unknown_domain(Suffix::DOMAIN_MASTER) && !is_open {
            Some(NoiseRule::Browsing)
        } else if base.contains(&b'.') && is_host_name(&name) && !self.computers.contains(&plain) {
            Some(NoiseRule::Dotted)
        } else if !is_unknown_domain(Suffix::DOMAIN_CONTROLLERS) {
            None
        } else if self.computers.contains(&plain) || is_default_computer_name(base) {
            Some(NoiseRule::ComputerAsDomain)
        } else if WORKGROUPS.contains(&base) || (!is_open && self.groups.contains(&plain)) {
            Some(NoiseRule::WorkgroupAsDomain)
        } else {
            None
        }
    }
}

/// Returns `true` for the default computer names of Windows 7 and Windows 10 setup.
fn is_default_computer_name(name: &[u8]) -> bool {
    name.ends_with(b"-PC") || name.starts_with(b"DESKTOP-")
}

/// Finds the queries for random names with which web browsers test DNS. Returns the client and name
/// of each.
///
/// Length alone does not identify such a name, since `FILESERVER` also has 7 to 15 letters. The
/// names must also come in threes, be neither held nor queried by any other host, and look like
/// random letters rather than words.
fn probes(seen: &SeenTraffic, kinds: &NameKinds) -> Vec<(Ipv4Addr, NetbiosName)> {
    let has_shape =
        |base: &[u8]| base.len() >= PROBE_LETTERS_MIN && base.iter().all(u8::is_ascii_uppercase);
    let mut askers = SortedMap::<_, u32>::new();
    let mut maybe = Vec::new();
    for (&(client, name), question) in &seen.questions {
        if !has_shape(name.base()) {
            continue;
        }
        *askers.entry(name.with_suffix(Suffix::WORKSTATION)).or_default() +=
            u32::from(!question.is_for_dns);
        let is_brief = apart(question.first, question.last) <= PROBE_LASTS_MAX;
        let is_unexplained = question.noise.is_none() && !question.is_found();
        if name.suffix() == Suffix::WORKSTATION && is_unexplained && is_brief {
            maybe.push((client, question.first, name));
        }
    }
    maybe.retain(|(.., name)| askers[name] <= 1 && !kinds.computers.contains(name));
    maybe.sort_unstable();
    let mut found = Vec::new();
    let bursts = maybe.chunk_by(|&(client, time, _), &(next_client, next_time, _)| {
        client == next_client && apart(time, next_time) <= PROBES_WITHIN
    });
    for together in bursts {
        // A real name queried at the same moment sorts last and is left out.
        let together = winstorm_base::sorted_by_key(together.iter().copied(), |(.., name)| {
            likeness_to_words(name)
        });
        let probes = &together[..together.len() / PROBES * PROBES];
        if probes.iter().map(|(.., name)| likeness_to_words(name)).sum::<i32>() < 0 {
            found.extend(probes.iter().map(|&(client, _, name)| (client, name)));
        }
    }
    found
}

/// Scores how much a name resembles English. The name must consist of capital letters only.
fn likeness_to_words(name: &NetbiosName) -> i32 {
    name.base().iter().map(|letter| LETTER_WEIGHTS[usize::from(letter - b'A')]).sum()
}
