//! The audit's to-do list.
//!
//! Hidden dependence comes first, then the names that the most clients would lose, then unclear
//! cases. Removing the servers' addresses from the clients comes last, but before the servers are
//! stopped.

use super::clients::{AuditedClient, EvaluatedQuestion, WinsAudit};
use super::verdict::NameVerdict;
use crate::traffic::{NoiseRule, is_host_name, short_name};
use std::cmp::Reverse;
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_base::figures::abbreviate_list;
use winstorm_wire::{NetbiosName, Suffix};

/// How to add a name with an underscore to DNS, as measured with BIND 9.18.
pub(crate) const UNDERSCORE_ADVICE: &str = "add it to DNS as an alias (CNAME) of a valid host name, \
     because an A record of that name makes a BIND primary refuse the whole zone";

/// An item on the to-do list.
#[derive(serde::Serialize, Debug)]
pub(super) struct AuditTask {
    pub kind: &'static str,
    pub text: String,
    /// The affected clients.
    pub clients: Vec<Ipv4Addr>,
}

/// The kinds of task that are created once per name.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum NameTask {
    PutInDns,
    Netbios,
    Differs,
    AnsweredNoise,
}

/// A client's query that calls for a task in the audit report.
#[derive(Copy, Clone)]
struct NameAsker<'a> {
    task: NameTask,
    /// A name with the suffix `<00>` stands for both its `<00>` and `<20>` forms.
    name: NetbiosName,
    client: Ipv4Addr,
    question: &'a EvaluatedQuestion<'a>,
}

/// Consecutive askers that have the same task and name. The fields sort the to-do list.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct AskerGroup {
    rank: NameTask,
    clients: Reverse<usize>,
    lookups: Reverse<u64>,
    /// The index of the first asker.
    start: usize,
}

impl WinsAudit<'_> {
    pub(super) fn tasks(&self) -> impl Iterator<Item = AuditTask> {
        let look_up = self.for_clients(
            "dns-asks-wins",
            "A DNS zone has a WINS lookup record, so any DNS client may depend on WINS. Add the \
             names that DNS resolves through WINS to the zone, then remove the record.",
            |client| client.asks_for_dns(),
        );
        look_up.into_iter().chain(self.for_names()).chain(self.last_tasks().into_iter().flatten())
    }

    /// Returns one asker for each task, name and client, sorted in that order.
    fn name_askers(&self) -> Vec<NameAsker<'_>> {
        let mut askers = Vec::new();
        for client in &self.clients {
            for question in &client.questions {
                if let Some((task, name)) = task_of(question) {
                    askers.push(NameAsker { task, name, client: client.address, question });
                }
            }
        }
        askers.sort_unstable_by_key(|asker| {
            (asker.task, asker.name, asker.client, asker.question.name)
        });
        askers.dedup_by_key(|asker| (asker.task, asker.name, asker.client));
        askers
    }

    fn for_names(&self) -> impl Iterator<Item = AuditTask> {
        let askers = self.name_askers();
        let mut groups = Vec::new();
        let mut start = 0;
        for same in askers.chunk_by(|a, b| a.task == b.task && a.name == b.name) {
            let lookups = same.iter().map(|asker| u64::from(asker.question.seen.times)).sum();
            groups.push(AskerGroup {
                // All names that would break share one rank, whatever the remedy.
                rank: same[0].task.max(NameTask::Netbios),
                clients: Reverse(same.len()),
                lookups: Reverse(lookups),
                start,
            });
            start += same.len();
        }
        groups.sort_unstable();
        let mut in_dns = SortedMap::new();
        for (full, answer) in &self.seen.dns_names {
            in_dns.insert((short_name(full), answer.addresses.first()), full.as_str());
        }
        groups.into_iter().map(move |AskerGroup { clients: Reverse(count), start, .. }| {
            let same = &askers[start..start + count];
            let NameAsker { task, name, question, .. } = same[0];
            let is_from_wins = same.iter().any(|asker| asker.question.seen.is_for_dns);
            let full =
                question.addresses().iter().find_map(|address| in_dns.get(&(name, Some(address))));
            let full = if is_from_wins { None } else { full.copied() };
            let (kind, text) = self.advice(task, question, full);
            AuditTask { kind, text, clients: same.iter().map(|asker| asker.client).collect() }
        })
    }

    fn advice(
        &self,
        task: NameTask,
        question: &EvaluatedQuestion<'_>,
        in_dns: Option<&str>,
    ) -> (&'static str, String) {
        let name = question.name.text_in(self.code_page);
        let at = abbreviate_list(question.addresses());
        let dns = &question.seen.dns;
        match (task, in_dns) {
            (NameTask::PutInDns, Some(full)) => {
                let advice =
                    "add that DNS suffix to these clients, and make sure that they query DNS";
                ("suffix", format!("{name} ({at}) is in DNS as {full}; {advice}."))
            }
            (NameTask::PutInDns, None)
                if name.contains('_') && fits_dns(name.replace('_', "-").as_bytes()) =>
            {
                ("rename", format!("{name} ({at}) has an underscore: {UNDERSCORE_ADVICE}."))
            }
            (NameTask::PutInDns, None) if !fits_dns(question.name.base()) => {
                let advice = "rename the computer, and add the new name to DNS";
                ("rename", format!("{name} ({at}) is not a valid DNS host name; {advice}."))
            }
            (NameTask::PutInDns, None) if dns.asked == 0 && !question.seen.is_for_dns => {
                let advice = "if it is missing, and make sure that these clients query DNS";
                ("put-in-dns", format!("Add {name} ({at}) to DNS {advice}."))
            }
            (NameTask::PutInDns, None) => ("put-in-dns", format!("Add {name} ({at}) to DNS.")),
            (NameTask::Netbios, _) => {
                let name = self.display_name(question.name);
                let advice = remedy_for(question.name.suffix());
                ("netbios-only", format!("{name} ({at}) has no DNS equivalent: {advice}."))
            }
            (NameTask::Differs, _) => {
                let other = abbreviate_list(&dns.addresses);
                let advice = "correct the stale record";
                ("differs", format!("{name} is {at} in WINS but {other} in DNS; {advice}."))
            }
            (NameTask::AnsweredNoise, _) => {
                let fact = format!("{name} is classified as noise, but WINS resolves it to {at}");
                (
                    "answered-noise",
                    fact + "; if this is intended, configure it through DHCP or Group Policy.",
                )
            }
        }
    }

    fn last_tasks(&self) -> [Option<AuditTask>; 7] {
        let is_silent = |server| {
            self.seen
                .servers
                .get(&server)
                .is_some_and(|seen| seen.requests > 0 && seen.answers == 0)
        };
        let silent = abbreviate_list(self.seen.servers.keys().filter(|server| is_silent(**server)));
        [
            self.for_clients(
                "silent-server",
                &format!(
                    "No response from {silent} was seen. Either clients time out waiting for it, \
                     or the capture contains only one direction of traffic."
                ),
                |client| client.host.wins_servers.iter().any(|server| is_silent(*server)),
            ),
            self.for_clients(
                "dead-names",
                "Find the programs that query names unknown to WINS. Once the server is stopped, \
                 each of these lookups takes 4.5 s longer on Windows.",
                |client| !is_samba(client) && client.questions.iter().any(is_dead),
            ),
            self.for_clients(
                "dead-names",
                "Find the programs that query names unknown to WINS. Once the server is stopped, \
                 Samba waits 2 s for it, and then skips it for 10 min.",
                |client| is_samba(client) && client.questions.iter().any(is_dead),
            ),
            self.for_clients(
                "p-node",
                "Change the node type from P-node (DHCP option 46, or NodeType). Without WINS, a \
                 P-node cannot resolve NetBIOS names even on its own subnet.",
                |client| client.node_type().as_deref() == Some("P"),
            ),
            self.for_clients(
                "option-44",
                "Remove option 44 from DHCP, and wait for one lease duration before you stop a \
                 server.",
                |client| !client.servers_by_dhcp().is_empty(),
            ),
            self.for_clients(
                "by-hand",
                "Remove the manually configured WINS server addresses, which did not come from \
                 DHCP.",
                |client| {
                    let is_by_hand = |server| !client.servers_by_dhcp().contains(server);
                    client.host.lease.is_some() && client.host.wins_servers.iter().any(is_by_hand)
                },
            ),
            self.for_clients(
                "remove-address",
                "Remove the WINS server addresses before you stop a server. The capture shows no \
                 lease, so check both the manual settings and DHCP.",
                |client| client.host.lease.is_none() && !client.host.wins_servers.is_empty(),
            ),
        ]
    }

    fn for_clients(
        &self,
        kind: &'static str,
        text: &str,
        concerns: impl Fn(&AuditedClient<'_>) -> bool,
    ) -> Option<AuditTask> {
        let clients: Vec<_> = self
            .clients
            .iter()
            .filter(|client| concerns(client))
            .map(|client| client.address)
            .collect();
        (!clients.is_empty()).then(|| AuditTask { kind, text: text.into(), clients })
    }
}

fn is_samba(client: &AuditedClient<'_>) -> bool {
    client.host.system().is_some_and(|system| system.profile == Some("samba"))
}

fn is_dead(question: &EvaluatedQuestion<'_>) -> bool {
    question.verdict == NameVerdict::Dead && !question.seen.is_for_dns
}

fn task_of(question: &EvaluatedQuestion<'_>) -> Option<(NameTask, NetbiosName)> {
    let is_in_wins_only = question.seen.wins.is_found() && !question.seen.dns.is_found();
    let task = match question.verdict {
        verdict if verdict.depends() && is_host_name(&question.name) => NameTask::PutInDns,
        verdict if verdict.depends() => return Some((NameTask::Netbios, question.name)),
        NameVerdict::Differs => NameTask::Differs,
        NameVerdict::Noise(NoiseRule::Wpad | NoiseRule::Isatap) if is_in_wins_only => {
            NameTask::AnsweredNoise
        }
        _ => return None,
    };
    Some((task, question.name.with_suffix(Suffix::WORKSTATION)))
}

/// Returns `true` if `name` is a valid DNS host name (RFC 1123 2.1). An all-digit name is not,
/// because it is taken for an address (Q190294).
pub(crate) fn fits_dns(name: &[u8]) -> bool {
    name.iter().all(|byte| byte.is_ascii_alphanumeric() || *byte == b'-')
        && !name.iter().all(u8::is_ascii_digit)
}

fn remedy_for(suffix: Suffix) -> &'static str {
    match suffix {
        Suffix::DOMAIN_CONTROLLERS => {
            "it locates domain controllers; use the domain's DNS name, or LMHOSTS before Windows \
             2000"
        }
        Suffix::DOMAIN_MASTER => {
            "it locates the PDC for password changes, trusts and browsing across routers; use \
             LMHOSTS instead"
        }
        Suffix::MESSENGER => "it receives Messenger service messages; find the sender",
        _ => "a program uses NetBIOS; find the program, then replace it or add an LMHOSTS entry",
    }
}
