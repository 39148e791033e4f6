//! Scenarios whose network, hosts or servers grow with `n`.

use winstorm_test_support::scaled::{self, core_router, each, lan, network, subnets};

const ONE_MASTER: &str =
    "[[expect]]\nalways = 'one master'\nmaster_browsers = { count = 1 }\nfrom = '00:50'\n";

/// Returns a scenario with two WINS servers and clients that look up each other's names.
pub(super) fn office(duration: &str, clients: usize) -> String {
    lan(duration)
        + &format!(
            "[host.wins-a]\non = 'lan'\nwins.partners = ['wins-b']\nwins.pull_interval = '30min'
            [host.wins-b]\non = 'lan'\nwins.partners = ['wins-a']\nwins.pull_interval = '30min'
            [host.'pc-{{1..{clients}}}']\non = 'lan'\nboot = '00:02..00:20'
            nbt.servers = ['wins-a', 'wins-b']
            [workload.day.lookups]\nhosts = 'pc-*'\nnames = ['pc-*']\nevery = '10min'\nfrom = '00:30'\n"
        )
}

pub(super) fn individual_hosts(n: usize) -> String {
    let host = |i| {
        let address = format!("10.1.{}.{}", 100 + i / 250, 1 + i % 250);
        format!("[host.h{i}]\non = 'lan'\naddress = '{address}'\nnbt.servers = ['wins-a']\n")
    };
    office("40min", 2) + &each(n, host)
}

pub(super) fn overridden_hosts(n: usize) -> String {
    office("1h", n + 1) + &each(n, |i| format!("[host.pc-{}]\nboot = '00:05'\n", i + 1))
}

/// Returns a scenario with the templates `h-{0..1}x`, `h-{2..3}x` and so on, and a fault on each.
pub(super) fn templates_with_one_prefix(n: usize) -> String {
    let template = |i| {
        format!(
            "[host.'h-{{{}..{}}}x']\non = 'lan'\n[[fault]]\nat = '00:30'\nreboot = 'h-{}x*'\n",
            2 * i,
            2 * i + 1,
            2 * i
        )
    };
    lan("1h") + &each(n, template)
}

pub(super) fn lmhosts_lines(n: usize) -> String {
    let lines = each(n, |i| format!("'{}.9 L{i}', ", network(i + 250)));
    lan("1h") + &format!("[host.pc0]\non = 'lan'\nnbt.lmhosts = [{lines}]\n") + &lookups("L", n)
}

/// Returns a workload in which `pc0` makes about `n` lookups in an hour, of `n` different names.
fn lookups(prefix: &str, n: usize) -> String {
    let (names, every) = (each(n, |i| format!("'{prefix}{i}#20', ")), 3_600_000 / n);
    format!("[workload.day.lookups]\nhosts = 'pc0'\nnames = [{names}]\nevery = '{every}ms'\n")
}

pub(super) fn broadcasting_hosts(n: usize) -> String {
    // Each workgroup has ten members, because every member receives the others' registrations.
    let workgroup = |i| {
        format!(
            "[domain.g{i}]\nname = 'G{i}'\nworkgroup = true\n[host.'h{i}-{{1..10}}']\non = 'lan'
            boot = '00:00..00:20'\nnbt = {{ node_type = 'B', domain = 'g{i}' }}\n"
        )
    };
    lan("1h")
        + &each(n.div_ceil(10), workgroup)
        + "[workload.day.lookups]\nhosts = 'h*'\nnames = ['h*']\nevery = '10min'\nfrom = '00:30'\n"
}

pub(super) fn flat_subnets(n: usize) -> String {
    subnets("1h", n)
        + &core_router(n, "")
        + "[host.wins]\non = 'hq'\nwins = true\n"
        + &each(n, |i| format!("[host.h{i}]\non = 's{i}'\nnbt.servers = ['wins']\n"))
        + "[workload.day.lookups]\nhosts = 'h*'\nnames = ['h*']\nevery = '10min'\nfrom = '00:30'\n"
}

/// Returns a scenario with failing links, in which each branch has a second link to another router.
pub(super) fn redundant_links(n: usize) -> String {
    scaled::failing_links(n).replace("['d0-*']", "['d*']")
        + "[router.spare]\non = 'hq'\n"
        + &each(n, |i| format!("[link.m{i}]\njoins = ['spare', 'r{i}']\n"))
}

/// Returns a scenario with a ring of `n` routers, in which four links fail. Each router has a subnet
/// with a client, and a link to another router with eight subnets.
///
/// The clients boot at different times. Simultaneous registrations would overload the server, and from
/// some size on, the run would be repeated to weigh an assumption about burst handling.
pub(super) fn ring(n: usize) -> String {
    let site = |i| {
        let (floors, next) = (each(8, |j| format!("'s{}', ", 9 * i + 1 + j)), (i + 1) % n);
        format!(
            "[router.d{i}]\non = [{floors}]\n[router.c{i}]\non = 's{0}'
            [link.u{i}]\njoins = ['d{i}', 'c{i}']\n[link.r{i}]\njoins = ['c{i}', 'c{next}']
            [host.pc{i}]\non = 's{0}'\nboot = '00:01..00:05'\nnbt.servers = ['wins']\n",
            9 * i
        )
    };
    let fault =
        |i| format!("[[fault]]\nat = '00:1{i}'\nlasts = '50s'\nlink_down = 'r{}'\n", i * n / 4);
    subnets("20min", 9 * n)
        + "[host.wins]\non = 's1'\nwins = true\n"
        + &each(n, site)
        + &each(4, fault)
        + "[workload.day.lookups]\nhosts = 'pc*'\nnames = ['pc*']\nevery = '30s'\nfrom = '00:06'\n"
}

/// Returns a scenario with a chain of WINS servers that have no clients.
pub(super) fn chain(n: usize) -> String {
    let server = |i: usize| {
        let neighbors = [i.wrapping_sub(1), i + 1].into_iter().filter(|&j| j < n);
        let partners = String::from_iter(neighbors.map(|j| format!("'w{j}', ")));
        format!(
            "[host.w{i}]\non = 'lan'\nwins = {{ partners = [{partners}], pull_interval = '30min' }}\n"
        )
    };
    lan("1h") + &each(n, server)
}

/// Returns a scenario in which the clients of three WINS servers start and stop on each of `n` days.
pub(super) fn working_days(n: usize) -> String {
    let site = |i| {
        format!(
            "[host.w{i}]\non = 'lan'\nwins.partners = 'w*'\n[host.'c{i}-{{1..50}}']\non = 'lan'\nnbt.servers = ['w{i}']\n"
        )
    };
    lan(&format!("{n}d"))
        + &each(3, site)
        + "[workload.office.routine]\nhosts = 'clients'\nstarts = '07:00..09:00'\nstops = '17:00..19:00'\n"
}

/// Returns a scenario in which each subnet has the WINS server `w{i}` and three clients.
pub(super) fn server_per_subnet(n: usize) -> String {
    let server = |i| {
        format!(
            "[host.w{i}]\non = 's{i}'\nwins = true
            [host.'c{i}-{{1..3}}']\non = 's{i}'\nboot = '00:02..00:20'\nnbt.servers = ['w{i}']\n"
        )
    };
    subnets("1h", n) + &core_router(n, "") + &each(n, server)
}

pub(super) fn static_mappings(n: usize) -> String {
    let mapping = |i| {
        format!(
            "[[host.wins-a.wins.statics]]\nname = 'S{i}'\naddresses = ['{}.9']\n",
            network(i + 250)
        )
    };
    office("2h", 2) + &each(n, mapping)
}

/// Returns a scenario with a scope, five clients and a step for each subnet, and one relay agent.
pub(super) fn relayed_scopes(n: usize) -> String {
    let scope = |i| {
        let net = network(i);
        format!(
            "[host.'d{i}-{{1..5}}']\non = 's{i}'\ndhcp = true\nnbt = false\nboot = '00:01..00:09'
            [[host.dc.dhcp_server.scopes]]\nsubnet = 's{i}'\nrange = '{net}.100..{net}.220'
            [[step]]\nat = '00:10'
            set_dhcp_options = {{ on = 'dc', subnet = 's{i}', node_type = 'H' }}\n"
        )
    };
    subnets("20min", n)
        + &core_router(n, "dhcp_relay = ['dc']")
        + "[host.dc]\non = 'hq'\n"
        + &each(n, scope)
}

/// Returns a scenario with one scope that has `n` reservations.
pub(super) fn reservations(n: usize) -> String {
    let range = format!("'10.1.100.0..10.1.{}.{}'", 100 + (n - 1) / 256, (n - 1) % 256);
    lan("20min")
        + &format!(
            "[host.'d-{{1..{n}}}']\non = 'lan'\ndhcp = true\nnbt = false\nboot = '00:00..00:15'
            [host.dc]\non = 'lan'\n[[host.dc.dhcp_server.scopes]]\nsubnet = 'lan'\nrange = {range}
            reserve.'d-{{1..{n}}}' = [{range}]\n"
        )
}

fn dns_server() -> String {
    lan("1h") + "[host.dns]\non = 'lan'\nprofile = 'w2019'\n"
}

/// Returns the zone `z{i}.example` of the [`dns_server`] with `records`, and its client `pc{i}`.
fn zone(i: usize, records: &str) -> String {
    format!(
        "[[host.dns.dns_server.zones]]\nname = 'z{i}.example'\n{records}
        [host.pc{i}]\non = 'lan'\nprofile = 'w11'\nboot = '00:01..00:10'
        dns = {{ servers = ['dns'], domain = 'z{i}.example' }}\n"
    )
}

pub(super) fn zones(n: usize) -> String {
    dns_server()
        + &each(n, |i| zone(i, "records.www = '10.9.0.9'"))
        + "[workload.day.lookups]\nhosts = 'pc*'\nnames = ['WWW#20']\nevery = '10min'\nfrom = '00:15'\n"
}

pub(super) fn dns_records(n: usize) -> String {
    let records = each(n, |i| format!("records.r{i} = '{}.9'\n", network(i + 250)));
    dns_server() + &zone(0, &records) + &lookups("R", n)
}

pub(super) fn dns_aliases(n: usize) -> String {
    dns_server()
        + &zone(0, &each(n, |i| format!("records.a{i} = 'd-{}'\n", i + 1)))
        + &format!("[host.'d-{{1..{n}}}']\non = 'lan'\n")
}

/// Returns a scenario with `n` browsers in one subnet, which obtain their addresses by DHCP.
pub(super) fn leased_browsers(n: usize) -> String {
    lan("1h")
        + &format!(
            "[host.server]\non = 'lan'\nprofile = 'w2k'\nbrowser.preferred_master = true
            dhcp_server.scopes = [{{ subnet = 'lan', range = '10.1.100.0..10.1.200.0' }}]
            [host.'pc-{{1..{n}}}']\non = 'lan'\nprofile = 'w2k'\nboot = '00:05..00:30'
            dhcp = true\nbrowser = true\n{ONE_MASTER}"
        )
}

/// Returns a scenario with a workgroup of five browsers in each of `n` subnets.
pub(super) fn browser_subnets(n: usize) -> String {
    let workgroup = |i| {
        format!(
            "[domain.g{i}]\nname = 'G{i}'\nworkgroup = true\n[host.'b{i}-{{1..5}}']\non = 's{i}'
            boot = '00:00..00:20'\nnbt.domain = 'g{i}'\nbrowser = true\n"
        )
    };
    subnets("1h", n) + &core_router(n, "") + &each(n, workgroup) + ONE_MASTER
}
