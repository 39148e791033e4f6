//! Evaluates a survey's responses: which hosts are master browsers, which lists contain each
//! server, and what is wrong.

use serde::Serialize;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedMap, SortedSet, sort_by_key};
use winstorm_browser::fetch::{FetchFailure, FetchedList};
use winstorm_browser::wire::browse::{PaddedName, ServerType};
use winstorm_wire::name_service::NodeStatusName;
use winstorm_wire::{CodePage, NetbiosName, Suffix};

/// A workgroup or domain in which at least one host responded.
#[derive(Clone, Debug, Serialize)]
pub struct Workgroup {
    pub name: String,
    /// The hosts that keep browse lists, masters first.
    pub browsers: Vec<SurveyedBrowser>,
    /// The hosts that responded as servers or appear in a list, sorted by name.
    pub servers: Vec<SurveyedServer>,
    /// The problems found, one sentence each.
    pub problems: Vec<String>,
}

/// A host that keeps browse lists.
#[derive(Clone, Debug, Serialize)]
pub struct SurveyedBrowser {
    pub name: String,
    /// The address from which the browser responded.
    pub address: Ipv4Addr,
    /// `domain master`, `master` or `backup`.
    pub role: &'static str,
    /// The servers in the browser's list, or `None` if it returned no list.
    pub servers: Option<Vec<String>>,
    /// The workgroups in the browser's list, or `None` if it returned no list.
    pub workgroups: Option<Vec<String>>,
}

/// A host that appears in a browse list, or should.
#[derive(Clone, Debug, Default, Serialize)]
pub struct SurveyedServer {
    pub name: String,
    /// The address from which the server responded, or `None` if the server is switched off or is
    /// on a subnet that was not queried.
    pub address: Option<Ipv4Addr>,
    /// The server's comment in the browse lists.
    pub comment: String,
    /// The browsers that list the server.
    pub listed_by: Vec<String>,
    /// The browsers that should list the server but do not.
    pub missing_from: Vec<String>,
}

/// A host that answered a node status request with its name table. The `name` and `workgroup`
/// fields are stored with the suffix `<00>`.
pub(super) struct SurveyedHost {
    pub address: Ipv4Addr,
    pub name: NetbiosName,
    pub workgroup: NetbiosName,
    is_server: bool,
    pub is_master: bool,
    is_domain_master: bool,
    pub is_backup: bool,
    /// The result of fetching the host's lists, or `None` if they have not been requested.
    pub lists: Option<Result<BrowserLists, FetchFailure>>,
}

/// The lists that a browser returned.
#[derive(Default)]
pub(super) struct BrowserLists {
    servers: SortedMap<NetbiosName, ListedServer>,
    workgroups: Vec<String>,
    is_truncated: bool,
}

/// The properties of a server in a browse list.
#[derive(Default)]
struct ListedServer {
    server_type: ServerType,
    comment: String,
}

impl BrowserLists {
    /// Converts the fetched server list and workgroup list, given in that order.
    pub(super) fn new(lists: &[FetchedList], page: CodePage) -> BrowserLists {
        let entries = |place| lists.get(place).into_iter().flat_map(FetchedList::iter);
        let name = |field: PaddedName| field.name(Suffix::WORKSTATION);
        let letter = |&byte: &u8| page.decode(byte).filter(|c| !c.is_control()).unwrap_or('?');
        let servers = entries(0usize).map(|entry| {
            let comment = entry.comment.iter().map(letter).collect();
            (name(entry.name), ListedServer { server_type: entry.server_type, comment })
        });
        BrowserLists {
            servers: servers.collect(),
            workgroups: entries(1).map(|entry| name(entry.name).text_in(page)).collect(),
            is_truncated: lists.iter().any(|list| list.is_truncated),
        }
    }
}

impl SurveyedHost {
    /// Creates a host from its name table. Returns `None` if the table has no computer name or no
    /// workgroup.
    pub(super) fn new(
        address: Ipv4Addr,
        names: impl Iterator<Item = NodeStatusName>,
    ) -> Option<SurveyedHost> {
        let held =
            names.filter(|entry| !entry.flags.is_conflict() && !entry.flags.is_deregistering());
        let held = Vec::from_iter(held);
        let find = |suffix, is_group| {
            let found = held
                .iter()
                .find(|entry| entry.name.suffix() == suffix && entry.flags.is_group() == is_group);
            found.map(|entry| entry.name.with_suffix(Suffix::WORKSTATION))
        };
        let server = find(Suffix::SERVER, false);
        let master = find(Suffix::LOCAL_MASTER, false);
        Some(SurveyedHost {
            address,
            name: server.or(find(Suffix::WORKSTATION, false))?,
            workgroup: master.or(find(Suffix::WORKSTATION, true))?,
            is_server: server.is_some(),
            is_master: master.is_some(),
            is_domain_master: find(Suffix::DOMAIN_MASTER, false).is_some(),
            is_backup: false,
            lists: None,
        })
    }

    pub(super) fn is_browser(&self) -> bool {
        self.is_master || self.is_domain_master || self.is_backup
    }

    fn fetched_lists(&self) -> Option<&BrowserLists> {
        self.lists.as_ref()?.as_ref().ok()
    }

    fn listed(&self) -> impl Iterator<Item = (&NetbiosName, &ListedServer)> {
        self.fetched_lists().into_iter().flat_map(|lists| &lists.servers)
    }

    fn as_browser(&self, page: CodePage) -> SurveyedBrowser {
        SurveyedBrowser {
            name: self.name.text_in(page),
            address: self.address,
            role: match (self.is_domain_master, self.is_master) {
                (true, _) => "domain master",
                (false, true) => "master",
                (false, false) => "backup",
            },
            servers: self
                .fetched_lists()
                .map(|lists| lists.servers.keys().map(|name| name.text_in(page)).collect()),
            workgroups: self.fetched_lists().map(|lists| lists.workgroups.clone()),
        }
    }
}

/// Marks the hosts that any browse list flags as backup browsers.
pub(super) fn mark_backups(hosts: &mut [SurveyedHost]) {
    let listed = hosts.iter().flat_map(SurveyedHost::listed);
    let backups =
        listed.filter(|(_, server)| server.server_type.contains(ServerType::BACKUP_BROWSER));
    let backups = SortedSet::from_iter(backups.map(|(name, _)| *name));
    for host in hosts {
        host.is_backup |= backups.contains(&host.name);
    }
}

pub(super) fn workgroups(
    hosts: &[SurveyedHost],
    subnets: &[Prefix],
    page: CodePage,
) -> Vec<Workgroup> {
    let workgroup = |name: NetbiosName| {
        let mut members = Vec::from_iter(hosts.iter().filter(|host| host.workgroup == name));
        sort_by_key(&mut members, |host| (!host.is_domain_master, !host.is_master));
        let counts = subnets.iter().filter_map(|&on| master_count_problem(&members, on, page));
        let mut problems = Vec::from_iter(counts);
        let servers = servers(page, &members, subnets, &mut problems);
        let browsers =
            members.iter().filter(|host| host.is_browser()).map(|host| host.as_browser(page));
        Workgroup { name: name.text_in(page), browsers: browsers.collect(), servers, problems }
    };
    let names = SortedSet::from_iter(hosts.iter().map(|host| host.workgroup));
    names.into_iter().map(workgroup).collect()
}

fn master_count_problem(
    members: &[&SurveyedHost],
    subnet: Prefix,
    page: CodePage,
) -> Option<String> {
    let there = || members.iter().filter(|host| subnet.contains(host.address));
    let masters = there().filter(|host| host.is_master).map(|host| host.name.text_in(page));
    let masters = Vec::from_iter(SortedSet::from_iter(masters));
    match masters.len() {
        0 => there().next().map(|_| format!("{subnet} has no master browser")),
        1 => None,
        count => Some(format!("{subnet} has {count} master browsers: {}", masters.join(", "))),
    }
}

/// Returns the servers that the list of `browser` should contain: every server on the browser's
/// subnet that responded, and every server that a master browser on that subnet lists.
///
/// If the workgroup has a domain master browser, servers on other subnets are expected too. Without
/// one, browse lists do not cross routers (Q117633).
fn expected_servers(
    browser: &SurveyedHost,
    members: &[&SurveyedHost],
    subnets: &[Prefix],
) -> Vec<NetbiosName> {
    let has_domain_master = members.iter().any(|host| host.is_domain_master);
    let subnet_of = |host: &SurveyedHost| subnets.iter().position(|on| on.contains(host.address));
    let mut expected = Vec::new();
    for host in members {
        if !has_domain_master && subnet_of(host) != subnet_of(browser) {
            continue;
        }
        if host.is_server {
            expected.push(host.name);
        }
        if host.is_master {
            expected.extend(host.listed().map(|(name, _)| *name));
        }
    }
    expected
}

/// Returns a workgroup's servers, and appends a sentence to `problems` for each browser whose list
/// is incomplete.
fn servers(
    page: CodePage,
    members: &[&SurveyedHost],
    subnets: &[Prefix],
    problems: &mut Vec<String>,
) -> Vec<SurveyedServer> {
    let mut all: SortedMap<NetbiosName, SurveyedServer> = SortedMap::new();
    for host in members {
        if host.is_server {
            all.entry(host.name).or_default().address = Some(host.address);
        }
        let browser = host.name.text_in(page);
        if let Some(Err(why)) = &host.lists {
            let mut problem = format!("cannot get the browse list from {browser}: {why}");
            page.decode_escapes(&mut problem);
            problems.push(problem);
        }
        let Some(lists) = host.fetched_lists() else { continue };
        for (name, listed) in &lists.servers {
            let server = all.entry(*name).or_default();
            server.comment.clone_from(&listed.comment);
            server.listed_by.push(browser.clone());
        }

        let due = expected_servers(host, members, subnets).into_iter();
        let missing = SortedSet::from_iter(due.filter(|name| !lists.servers.contains_key(name)));
        for name in &missing {
            all.entry(*name).or_default().missing_from.push(browser.clone());
        }
        if lists.is_truncated {
            problems.push(format!("{browser} returned only part of its browse list"));
        }
        if !missing.is_empty() {
            let names = Vec::from_iter(missing.iter().map(|name| name.text_in(page))).join(", ");
            problems.push(format!("the browse list of {browser} is missing {names}"));
        }
    }
    all.into_iter()
        .map(|(name, server)| SurveyedServer { name: name.text_in(page), ..server })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a test server with the one-letter name `letter` on subnet 1 or 2.
    ///
    /// If `lists` is `Some`, the server is a master browser, and each character of the string is
    /// the name of a server in its browse list.
    fn host(letter: u8, subnet: u8, lists: Option<&str>) -> SurveyedHost {
        let name = |letter| PaddedName::new(&[letter]).name(Suffix::WORKSTATION);
        let servers = |all: &str| all.bytes().map(|one| (name(one), Default::default())).collect();
        SurveyedHost {
            address: Ipv4Addr::new(10, 0, subnet, letter),
            name: name(letter),
            workgroup: name(b'W'),
            is_server: true,
            is_master: lists.is_some(),
            is_domain_master: false,
            is_backup: false,
            lists: lists
                .map(|all| Ok(BrowserLists { servers: servers(all), ..BrowserLists::default() })),
        }
    }

    fn problems(hosts: &[SurveyedHost]) -> Vec<String> {
        let subnets =
            [1, 2].map(|n| Prefix::new(Ipv4Addr::new(10, 0, n, 0), 24).expect("a subnet"));
        workgroups(hosts, &subnets, CodePage::DEFAULT).remove(0).problems
    }

    #[test]
    fn a_subnet_with_members_has_one_master() {
        assert_eq!(problems(&[host(b'A', 2, None)]), ["10.0.2.0/24 has no master browser"]);
        let two = [host(b'A', 1, Some("AB")), host(b'B', 1, Some("AB"))];
        assert_eq!(problems(&two), ["10.0.1.0/24 has 2 master browsers: A, B"]);
    }

    #[test]
    fn names_are_shown_in_the_code_page() {
        let mut hosts = [host(b'A', 1, Some("A")), host(0x8E, 1, None)];
        assert_eq!(problems(&hosts), ["the browse list of A is missing Ä"]);
        let name = hosts[1].name;
        let servers = [(name, Default::default())].into();
        hosts[0].lists = Some(Ok(BrowserLists { servers, ..BrowserLists::default() }));
        assert_eq!(hosts[0].as_browser(CodePage::DEFAULT).servers, Some(vec!["Ä".into()]));
    }

    #[test]
    fn hosts_of_other_subnets_are_missed_only_with_a_domain_master() {
        let mut hosts = [host(b'A', 1, Some("AZ")), host(b'B', 1, None), host(b'C', 2, Some("C"))];
        assert_eq!(problems(&hosts), ["the browse list of A is missing B"]);
        hosts[0].is_domain_master = true;
        assert_eq!(
            problems(&hosts),
            ["the browse list of A is missing B, C", "the browse list of C is missing A, B, Z"]
        );
    }
}
