//! Tests the NetBT client in scenarios: registry settings, scopes at servers, and invalid settings.

use crate::lab;
use crate::lab::{figure, holds, plan, run};
use winstorm_scenario::load_file;

const SITE: &str = r#"
title = "a file server behind a router"
duration = "20min"
subnet.office = "10.1.0.0/24"
subnet.hall = "10.2.0.0/24"
router.gate = { on = ["office", "hall"] }
host.wins = { on = "hall", wins = true, nbt = { local_master = true } }
host.files = { on = "hall", address = "10.2.0.20", nbt = { servers = ["wins"] } }
"#;

const FOUND: &str = r#"
host.dhcp.on = "office"
host.dhcp.dhcp_server.scopes = [{ subnet = "office", range = "10.1.0.100..10.1.0.150", wins = ["wins"] }]
workload.day.lookups = { hosts = "client", names = ["files"], every = "1min", from = "10min" }
[[expect]]
always = "found"
hosts_resolve = { hosts = "client", name = "files" }
"#;

const KEY: &str = r"System\CurrentControlSet\Services\NetBT\Parameters";

#[test]
fn values_of_the_registry_count_from_a_file_and_after_an_edit() {
    // Each case is the host, the registry value and its data, further setup, and whether the file
    // server is then found.
    for (host, value, data, rest, found) in [
        ("client", "ScopeId", "\"X\"", "host.client.nbt.servers = ['wins']", false),
        (
            "client",
            "ScopeId",
            "\"*\"",
            "host.client.dhcp = true\nhost.dhcp.dhcp_server.netbios_scope = 'X'",
            true,
        ),
        (
            "client",
            "NodeType",
            "1",
            "host.client.dhcp = true\nhost.dhcp.dhcp_server.node_type = 'H'",
            false,
        ),
        ("client", "EnableLMHOSTS", "0", "host.client.nbt.lmhosts = ['10.2.0.20 FILES']", false),
        ("dhcp", "EnableProxy", "1", "host.dhcp.nbt.servers = ['wins']", true),
    ] {
        let finds = |more: &str| {
            holds(&run(&format!("{SITE}host.client.on = 'office'\n{rest}\n{more}{FOUND}")), "found")
        };
        let kind = if data.starts_with('"') { "" } else { "dword:" };
        let file = format!("REGEDIT4\n[HKEY_LOCAL_MACHINE\\{KEY}]\n\"{value}\"={kind}{data}\n");
        let edit = format!("{{ on = '{host}', key = '{KEY}', value = '{value}', data = {data} }}");
        let reboot = format!("fault = [{{ at = '4min', lasts = '1min', reboot = '{host}' }}]");
        let empty = format!("host.{host}.registry = \"REGEDIT4\\n\"");
        assert_eq!(finds(""), !found, "without {value}");
        assert_eq!(finds(&format!("host.{host}.registry = {file:?}")), found, "{value}");
        let step = format!("step = [{{ at = '3min', set_registry = {edit} }}]");
        assert_eq!(finds(&format!("{step}\n{reboot}\n{empty}")), found, "{value}");
    }
}

#[test]
fn a_server_typed_into_windows_95_goes_before_option_46() {
    for (profile, found) in [("w95", true), ("nt40", false)] {
        let client = format!(
            "{{ on = 'office', profile = '{profile}', dhcp = true, nbt.servers = ['wins'] }}"
        );
        let text =
            format!("{SITE}host.client = {client}\nhost.dhcp.dhcp_server.node_type = 'B'{FOUND}");
        assert_eq!(holds(&run(&text), "found"), found, "{profile}");
    }
}

#[test]
fn a_server_does_not_defend_its_names_against_other_scopes_nor_its_1d_against_other_subnets() {
    let text = r#"
host.twin = { on = "hall", boot = "2min", names = ["WINS#20"], nbt = { servers = ["wins"], scope = "X" } }
host.master = { on = "office", boot = "2min", nbt = { servers = ["wins"], local_master = true } }
expect = [{ always = "all", from = "5min", registered = {} }]
"#;
    assert!(holds(&run(&format!("{SITE}{text}")), "all"));
}

#[test]
fn a_record_with_a_scope_keeps_databases_apart() {
    let text = r#"
title = "a record that is not pulled yet"
duration = "50min"
subnet.hall = "10.2.0.0/24"
host.a = { on = "hall", wins = { partners = ["b"] } }
host.b = { on = "hall", wins = { partners = ["a"] } }
fault = [{ at = "39min", partition = ["a", "b"] }]
step = [
    { at = "40min", put_record = { on = "a", name = "N#20", scope = "X", addresses = ["10.2.0.99"] } },
    { at = "45min", delete_record = { on = "a", name = "N#20", scope = "X" } },
]
expect = [
    { never = "with it", from = "41min", until = "44min", databases_agree = true },
    { always = "without it", from = "46min", databases_agree = true },
]
"#;
    let result = run(text);
    result.expectations.iter().for_each(|one| assert!(holds(&result, &one.name), "{one:?}"));
}

#[test]
fn errors_are_reported() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let write = |name, text: &str| std::fs::write(folder.path().join(name), text).expect("written");
    write("one", "#INCLUDE C:\\ETC\\TWO");
    write("two", "10.2.0.20 FILES\n#INCLUDE one");
    for (keys, description) in [
        ("nbt.lmhosts = 'one'", "circular #INCLUDE: `one` includes `two` includes `one`"),
        ("nbt.lmhosts = 'one'", "two:2"),
        (r"nbt.lmhosts = ['#INCLUDE etc\three']", "cannot find `etc/three` or `three`"),
        ("nbt.scope = 'a..b'", "is not a valid NetBIOS scope"),
        ("profile = 'xp', wins = true", "Windows XP has no WINS server"),
        ("profile = 'w11', wins = true", "Windows 11 has no WINS server"),
    ] {
        write("case.toml", &format!("{SITE}host.client = {{ on = 'office', {keys} }}"));
        let loaded = load_file(&lab::plugins(), &folder.path().join("case.toml"), &[]);
        let errors = loaded.err().map(|all| all.to_string());
        assert!(
            errors.as_ref().is_some_and(|errors| errors.contains(description)),
            "{keys}: {errors:?}"
        );
    }
}

#[test]
fn ineffective_settings_cause_warnings() {
    for (keys, description) in [
        (
            "lmhosts = ['10.2.0.20 FILES #pre']",
            "`#pre` is treated as a comment; the keyword is `#PRE`",
        ),
        (
            r#"lmhosts = ['10.2.0.20 "CORP  \0x1b"']"#,
            r"`\0x1b` is not treated as a suffix here; pad the name to 15 characters",
        ),
        (
            "swaps_for_each_name = true",
            "`swaps_for_each_name` has no effect: the host is not an \
                                        M-node",
        ),
        (
            "static_servers_make_h = true",
            "`static_servers_make_h` has no effect: the host does not use DHCP",
        ),
        ("proxy = true", "`proxy` has no effect: the host has no WINS server"),
        ("preloads_max = 3", "`preloads_max` has no effect: the host has no `lmhosts`"),
    ] {
        let plan = plan(&format!("{SITE}host.client = {{ on = 'office', nbt = {{ {keys} }} }}"));
        assert!(plan.notes.iter().any(|note| note.message == description), "{keys}");
    }
}

#[test]
fn lookup_evaluation_considers_scopes_and_lmhosts() {
    let hosts = "
host.x = { on = 'office', names = ['DATA#20'], nbt = { scope = 'X', local_master = true } }
host.y = { on = 'office', address = '10.1.0.77', names = ['DATA#20'], nbt.local_master = true }
step = [{ at = '1min', shut_down = 'x' }, { at = '5min', lookup = { on = 'client', name = 'ASKED' } }]";
    for (keys, name, failed_and_wrong) in [
        ("scope = 'X'", "DATA#20", [0.0, 0.0]),
        ("scope = 'TYPO'", "DATA#20", [1.0, 0.0]),
        ("scope = 'TYPO', lmhosts = ['10.1.0.77 DATA']", "DATA#20", [0.0, 1.0]),
        ("scope = 'X', lmhosts = ['10.2.0.20 FILES']", "files", [0.0, 1.0]),
        ("lmhosts = ['10.2.0.99 UNIX']", "UNIX#00", [0.0, 0.0]),
    ] {
        let text = format!("{SITE}host.client = {{ on = 'office', nbt = {{ {keys} }} }}{hosts}")
            .replace("ASKED", name);
        assert!(plan(&text).notes.is_empty(), "{keys}");
        let result = run(&text);
        let found = ["lookup.failed", "lookup.wrong"].map(|metric| figure(&result, metric));
        assert_eq!(found, failed_and_wrong, "{keys}");
    }
}

#[test]
fn an_unreachable_primary_stays_primary_after_a_promotion() {
    let text = "
domain.corp = 'CORP'
host.pdc = { on = 'office', nbt = { domain = 'corp', role = 'pdc' } }
host.bdc = { on = 'hall', nbt = { domain = 'corp', role = 'bdc' } }
step = [{ at = '5min', promote = 'bdc' }]
expect = [{ always = 'one', from = '15min', one_holder = 'CORP#1B' }]";
    for (fault, is_told) in [
        ("pause = 'files'", true),
        ("pause = 'pdc'", false),
        ("partition = ['office', 'hall']", false),
    ] {
        let fault = format!("fault = [{{ at = '4min', lasts = '3min', {fault} }}]");
        assert_eq!(holds(&run(&format!("{SITE}{fault}{text}")), "one"), is_told, "{fault}");
    }
}

#[test]
fn a_name_that_is_wanted_twice_is_claimed_once() {
    let names = |services| {
        let text = format!("{SITE}host.client = {{ on = 'office', nbt.services = {services} }}");
        figure(&run(&text), "client.names_registered")
    };
    assert_eq!(names("['iis', 'iis']"), names("['iis']"));
}

#[test]
fn more_domains_than_wins_can_list_are_noted() {
    let domain = |n| {
        format!(
            "domain.d{n} = 'D{n}'\nhost.p{n} = {{ on = 'hall', nbt.domain = 'd{n}', nbt.role = \
             'pdc' }}\n"
        )
    };
    for (count, notes) in [(82, 0), (83, 1)] {
        let domains = String::from_iter((0..count).map(domain));
        assert_eq!(plan(&format!("{SITE}{domains}")).notes.len(), notes);
    }
}

#[test]
fn a_name_that_cannot_be_registered_in_a_new_scope_is_lost_with_any_number_of_servers() {
    for spares in [1, 20] {
        let text = format!(
            "title = 'new scope'\nduration = '30min'\nsubnet.lan = '10.1.0.0/24'
            host.'w{{1..2}}' = {{ on = 'lan', wins = true }}
            host.'spare-{{1..{spares}}}' = {{ on = 'lan', boot = 'off', wins = true }}
            host.pc = {{ on = 'lan', profile = 'nt40', nbt.node_type = 'P', dhcp = true }}
            step = [{{ at = '5min', set_dhcp_options = {{ on = 'dh', netbios_scope = 'x.y' }} }}]
            [host.dh]\non = 'lan'\nprofile = 'w2k'\ndhcp_server.lease = '6min'
            dhcp_server.wins = ['w1']
            dhcp_server.scopes = [{{ subnet = 'lan', range = '10.1.0.100..10.1.0.120' }}]
            [[fault]]\nat = '4min'\npartition = ['pc', 'w1']
            [[fault]]\nat = '20min'\nlasts = '1min'\npower_cut = 'w2'\n"
        );
        let result = crate::lab::run_seed(&text, 1);
        assert_eq!(crate::lab::figure(&result, "loss.lost_registrations"), 1.0, "{spares}");
    }
}
