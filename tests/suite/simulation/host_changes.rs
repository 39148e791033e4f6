//! Tests what happens on a running host when its address changes, a service crashes or its cable is
//! faulty, and which DHCP options the host follows.

use crate::lab::{self, errors_of, figure, plan_of, run_default, warnings_of};
use winstorm_scenario::metrics::{RunResult, Verdict};

/// Runs a one-hour scenario on the subnets `a` and `b`, and requires all its expectations to pass.
#[track_caller]
fn passes(text: &str) -> RunResult {
    let result = lab::run(&scenario(text));
    assert!(!result.expectations.is_empty());
    for expectation in &result.expectations {
        assert_eq!(expectation.verdict, Verdict::Pass, "{expectation:?}\n{text}");
    }
    result
}

fn scenario(text: &str) -> String {
    format!(
        "title = 'a test'\nduration = '1h'\nsubnet = {{ a = '10.1.0.0/24', b = '10.2.0.0/24' }}\n\
         {text}"
    )
}

/// A DHCP server with short leases for both subnets, which also runs WINS.
const SERVER: &str = "
router.r = { on = ['a', 'b'], dhcp_relay = ['server'] }
host.server = { on = 'a', profile = 'w2k3', wins = true, dhcp_server = { lease = '10min',
    wins = ['server'], scopes = [
        { subnet = 'a', range = '10.1.0.100..10.1.0.200' },
        { subnet = 'b', range = '10.2.0.100..10.2.0.200' }] } }
";

/// The ways in which the host `pc` gets a new address between 00:10 and 00:35.
const ADDRESS_CHANGES: [&str; 2] = [
    "[[step]]\nat = '10min'\nroam = { on = 'pc', to = 'b' }\n",
    "[[fault]]\nat = '10min'\nlasts = '15min'\ncrash = 'server'\n",
];

#[test]
fn self_assigned_addresses_reach_only_their_own_subnet() {
    passes(
        "router.r.on = ['a', 'b']
host.'pc-{1..2}' = { on = 'a', profile = 'xp', dhcp = true, browser = true, nbt.servers = ['wins'] }
host.far = { on = 'b', profile = 'xp', dhcp = true }
host.near = { on = 'a', profile = 'xp', browser = true }
host.wins = { on = 'a', wins = true }
workload.w.lookups = { hosts = 'pc-1', names = ['pc-2', 'far', 'near'], every = '1min', from = '5min' }
expect = [
    { always = 'peer', hosts_resolve = { hosts = 'pc-1', name = 'pc-2' } },
    { never = 'other subnet', hosts_resolve = { hosts = 'pc-1', name = 'far' } },
    { never = 'static address', hosts_resolve = { hosts = 'pc-1', name = 'near' } },
    { never = 'registered', server_knows = { server = 'wins', name = 'pc-1' } },
    { always = 'a master in each network', master_browsers.count = 1, from = '15min' },
    { always = 'invariants', invariants_hold = true },
]",
    );
}

#[test]
fn a_lease_replaces_a_self_assigned_address_before_wins_hears_of_it() {
    let result = passes(&format!(
        "{SERVER}host.pc = {{ on = 'a', profile = 'xp', dhcp = true, boot = '1min' }}
host.other = {{ on = 'a', nbt = {{ servers = ['server'], node_type = 'P' }} }}
fault = [{{ at = '30s', lasts = '20min', service_crash = {{ on = 'server', service = 'DHCPServer' }} }}]
workload.w.lookups = {{ hosts = 'other', names = ['pc'], every = '1min', from = '30min' }}
expect = [
    {{ never = 'early', server_knows = {{ server = 'server', name = 'pc' }}, until = '20min' }},
    {{ always = 'found', lookup_success.at_least = '100%' }},
]"
    ));
    assert_eq!(figure(&result, "wins.challenges"), 0.0);
}

#[test]
fn names_and_users_survive_a_new_address_but_not_a_restart() {
    let [roam, outage] = ADDRESS_CHANGES;
    for (profile, change) in [("xp", roam), ("xp", outage), ("nt40", outage)] {
        let resolves = |kind, name, period| {
            format!(
                "[[expect]]\n{kind} = '{kind} {name}'\n\
                 hosts_resolve = {{ hosts = 'other', name = '{name}' }}\n{period}\n"
            )
        };
        let (before, after) = ("from = '40min'\nuntil = '49min'", "from = '55min'");
        let expectations = [
            resolves("always", "FAX#20", before),
            resolves("always", "ANN#03", before),
            resolves("never", "OLD#20", before),
            resolves("never", "FAX#20", after),
            resolves("always", "OLD#20", after),
        ];
        passes(&format!(
            "{SERVER}host.pc = {{ on = 'a', profile = '{profile}', dhcp = true, boot = '1min', \
             names = ['OLD#20'] }}
host.other = {{ on = 'a', nbt.servers = ['server'] }}
workload.w.lookups = {{ hosts = 'other', names = ['FAX#20', 'ANN#03', 'OLD#20'], every = '10s',
    from = '39min', cache = false }}
[[step]]\nat = '5min'\nregister = {{ on = 'pc', name = 'FAX#20' }}
[[step]]\nat = '5min'\nrelease = {{ on = 'pc', name = 'OLD#20' }}
[[step]]\nat = '5min'\nlog_on = {{ on = 'pc', user = 'ANN' }}
[[fault]]\nat = '50min'\nlasts = '1min'\npower_cut = 'pc'
{change}{}",
            expectations.concat()
        ));
    }
}

#[test]
fn a_reloaded_lmhosts_file_survives_a_new_address() {
    let overrides = [
        "host.client-new.dhcp=true",
        "host.dhcp={ on = 'office', dhcp_server = { lease = '4min', \
         scopes = [{ subnet = 'office', range = '10.1.0.100..10.1.0.200' }] } }",
        "fault=[{ at = '5min', lasts = '6min', crash = 'dhcp' }]",
        "duration=1h",
        "expect=[{ always = 'it', from = '40min', \
         lookup_time = { hosts = 'client-new', at_most = '1ms' } }]",
    ];
    let result = run_default(&plan_of("scenarios/kb/Q120896.toml", &overrides));
    assert!(lab::holds(&result, "it"));
}

#[test]
fn a_stopped_browser_stays_stopped_at_a_new_address() {
    for change in ADDRESS_CHANGES {
        passes(&format!(
            "{SERVER}host.pc = {{ on = 'a', profile = 'xp', dhcp = true, boot = '1min', browser = true }}
[[step]]\nat = '5min'\nstop_browser = 'pc'
[[expect]]\nalways = 'it'\nfrom = '6min'
frames_sent = {{ hosts = 'pc', frame = 'election', at_most = 0 }}
{change}"
        ));
    }
}

#[test]
fn packet_faults_on_a_host_affect_the_broadcasts_that_it_receives() {
    for (fault, at_first, in_the_end) in [
        ("loss = { on = 'bad', odds = '100%' }", 0, 0),
        ("delay = { on = 'bad', by = '1min' }", 0, 1),
        ("duplicate = { on = 'bad', odds = '100%' }", 2, 2),
    ] {
        passes(&format!(
            "host = {{ bad.on = 'a', good.on = 'a', sender.on = 'a' }}
fault = [{{ at = '2min', lasts = '5min', {fault} }}]
step = [{{ at = '3min', send_datagram = {{ on = 'sender', to = '*' }} }}]
expect = [
    {{ always = 'at first', until = '3min 30s',
        received_datagrams = {{ hosts = 'bad', at_most = {at_first} }} }},
    {{ always = 'in the end', from = '5min',
        received_datagrams = {{ hosts = 'bad', at_least = {in_the_end}, at_most = {in_the_end} }} }},
    {{ always = 'others', from = '3min 1s',
        received_datagrams = {{ hosts = 'good', at_least = 1, at_most = 1 }} }},
]"
        ));
    }
}

const SERVICES: &str = "
router.r.on = ['a', 'b']
host.server = { on = 'a', profile = 'w2k3', wins = true, browser = true,
    dns_server.zones = [{ name = 'corp.example' }], service.Own.automatic = true,
    dhcp_server.scopes = [{ subnet = 'b', range = '10.2.0.100..10.2.0.200' }] }
host.relay = { on = 'b', dhcp_relay = ['server'] }
host.'node-{1..2}' = { on = 'a', profile = 'nt40' }
cluster.c = { nodes = ['node-1', 'node-2'], networks = { a = 'all' }, quorum = 'quorum',
    disk.quorum.letter = 'Q' }
";

#[test]
fn each_service_crashes_alone_and_restarts_when_the_fault_ends() {
    let all = [
        ("server", "WINS"),
        ("server", "dhcpserver"),
        ("server", "DNS"),
        ("server", "Browser"),
        ("server", "Own"),
        ("relay", "RelayAgent"),
        ("node-2", "ClusSvc"),
    ];
    let target = |(host, name)| format!("{{ on = '{host}', service = '{name}' }}");
    for crashed in all {
        let others = all.into_iter().filter(|other| *other != crashed).map(|other| {
            let (name, other) = (other.1, target(other));
            format!("{{ always = '{name}', service_runs = {other}, from = '10min' }},\n")
        });
        let (others, crashed_target) = (String::from_iter(others), target(crashed));
        passes(&format!(
            "{SERVICES}fault = [{{ at = '20min', lasts = '30s', service_crash = {crashed_target} }}]
expect = [{others}
    {{ never = 'down', service_runs = {crashed_target}, from = '20min 1s', until = '20min 29s' }},
    {{ always = 'back', service_runs = {crashed_target}, from = '20min 40s' }},
]"
        ));
    }
}

#[test]
fn a_relay_agent_survives_the_crash_of_a_dhcp_server_on_its_host() {
    passes(
        "router.r.on = ['a', 'b']
host.far = { on = 'b', dhcp_server.scopes = [{ subnet = 'a', range = '10.1.0.200..10.1.0.220' }] }
host.pc = { on = 'a', boot = '20min', dhcp = true }
fault = [{ at = '10min', service_crash = { on = 'both', service = 'DHCPServer' } }]
expect = [{ reach = 'leased', registered.hosts = 'pc' }]
[host.both]
on = 'a'
dhcp_relay = ['far']
dhcp_server.scopes = [{ subnet = 'a', range = '10.1.0.100..10.1.0.199' }]",
    );
}

#[test]
fn crashed_servers_do_not_answer() {
    for service in ["WINS", "DNS"] {
        let client = match service {
            "WINS" => "nbt = { servers = ['server'], node_type = 'P' }",
            _ => "nbt = false, dns = { servers = ['server'], domain = 'corp.example' }",
        };
        passes(&format!(
            "{SERVICES}host.pc = {{ on = 'b', profile = 'xp', {client} }}
host.files = {{ on = 'a', profile = 'xp', nbt.servers = ['server'],
    dns = {{ servers = ['server'], domain = 'corp.example' }} }}
workload.w.lookups = {{ hosts = 'pc', names = ['files'], every = '1min', from = '5min', cache = false }}
fault = [{{ at = '20min', lasts = '10min', service_crash = {{ on = 'server', service = '{service}' }} }}]
expect = [
    {{ never = 'down', hosts_resolve = {{ hosts = 'pc', name = 'files' }}, from = '21min', until = '29min' }},
    {{ always = 'back', hosts_resolve = {{ hosts = 'pc', name = 'files' }}, from = '35min' }},
]"
        ));
    }
}

#[test]
fn a_crashed_wins_server_loses_uncommitted_changes() {
    passes(
        "host.wins = { on = 'a', wins = true }
host.pc = { on = 'a', nbt.servers = ['wins'] }
step = [{ at = '10min', register = { on = 'pc', name = 'FAX#20' } }]
fault = [{ at = '10min 100ms', lasts = '1s', service_crash = { on = 'wins', service = 'WINS' } }]
expect = [
    { reach = 'stored', server_knows = { server = 'wins', name = 'FAX#20' } },
    { never = 'kept', server_knows = { server = 'wins', name = 'FAX#20' }, from = '11min', until = '12min' },
    { always = 'older', server_knows = { server = 'wins', name = 'pc' }, from = '11min' },
]",
    );
}

#[test]
fn a_crashed_service_waits_for_the_last_fault_and_for_a_paused_host() {
    let crash = "service_crash = { on = 'wins', service = 'WINS' }";
    for other in [crash, "pause = 'wins'"] {
        passes(&format!(
            "host.wins = {{ on = 'a', wins = true }}
fault = [{{ at = '10min', lasts = '10min', {crash} }}, {{ at = '15min', lasts = '10min', {other} }}]
expect = [
    {{ never = 'down', service_runs = {{ on = 'wins', service = 'WINS' }}, from = '11min', until = '24min' }},
    {{ always = 'back', service_runs = {{ on = 'wins', service = 'WINS' }}, from = '26min' }},
]"
        ));
    }
}

#[test]
fn an_unknown_service_is_reported_with_the_known_ones() {
    let fault = "fault = [{ at = '1min', service_crash = { on = 'server', service = 'Spooler' } }]";
    let errors = errors_of(&scenario(&format!("{SERVICES}{fault}")));
    insta::assert_snapshot!(errors, @r"
    error: host `server` has no service `Spooler`
      --> case.toml:13:68
       |
    13 | fault = [{ at = '1min', service_crash = { on = 'server', service = 'Spooler' } }]
       |                                                                    ^^^^^^^^^
       |
       = note: services of this host: Wins, Browser, DNS, DHCPServer, Own

    1 error in 1 file
    ");
}

#[test]
fn a_healthy_run_drops_no_request() {
    let result = run_default(&plan_of("scenarios/basics/two-hosts.toml", &[]));
    assert_eq!(figure(&result, "wins.dropped"), 0.0);
}

#[test]
fn only_hosts_that_follow_dhcp_register_with_the_server_of_their_lease() {
    for (settings, kind) in [
        ("profile = 'samba'", "never"),
        ("profile = 'samba', nbt.follows_dhcp = true", "reach"),
        ("profile = 'samba', nbt = { follows_dhcp = true, servers = [] }", "never"),
        ("profile = 'xp'", "reach"),
        ("profile = 'xp', nbt.servers = []", "never"),
    ] {
        passes(&format!(
            "{SERVER}host.pc = {{ on = 'a', dhcp = true, boot = '1min', {settings} }}
expect = [{{ {kind} = 'it', server_knows = {{ server = 'server', name = 'pc' }} }}]"
        ));
    }
}

#[test]
fn a_static_group_of_outside_machines_causes_no_warning_unless_its_name_differs() {
    let warnings = |kind: &str| {
        warnings_of(&scenario(&format!(
            "host.wins = {{ on = 'a', wins.statics = [
    {{ name = 'OLD', kind = '{kind}', addresses = ['10.1.0.200'] }}] }}
host.pc = {{ on = 'a', nbt.servers = ['wins'] }}
step = [{{ at = '5min', lookup = {{ on = 'pc', name = 'OLD#1C' }} }}]"
        )))
    };
    assert_eq!(warnings("domain-name"), "");
    insta::assert_snapshot!(warnings("internet-group"), @r#"
    warning: no host in this scenario ever owns `OLD#1C`
     --> laboratory:7:53
      |
    7 | step = [{ at = '5min', lookup = { on = 'pc', name = 'OLD#1C' } }]
      |                                                     ^^^^^^^^ a host with `nbt.role = "pdc"` or `"bdc"` registers this name for its domain; for the static internet group of Q140064, write `kind = "domain-name"` in the mapping or use the profile `nt351`
      |
      = note: every lookup of this name will fail
    "#);
}
