//! Tests alternative spellings, template overrides, `include` and ranges in `vary`.

use crate::support::assert_contains;
use crate::support::files::{temp_dir, temp_file};
use crate::support::program::{CommandExt, winstorm};
use std::path::Path;
use std::sync::Arc;
use winstorm::plugins;
use winstorm_explore::RunOptions;
use winstorm_language::document::{Item, Toml, write_value};
use winstorm_scenario::{Plan, SweepPlan, load_text};

const BASE: &str = r#"title = "t"
duration = "1h"
subnet = { office = "10.1.0.0/24", lab = "10.2.0.0/24" }
link.wan.joins = ["office", "lab"]
host.wins = { on = "office", wins = true }
host."client-{1..5}" = { on = "office", nbt.servers = ["wins"] }
host.last = { on = "lab" }
"#;

fn load_at(path: &Path, text: &str, set: &[&str], vary: &[&str]) -> Result<SweepPlan, String> {
    let owned = |all: &[&str]| Vec::from_iter(all.iter().map(ToString::to_string));
    load_text(&plugins(), path, text.into(), &owned(set), &owned(vary))
        .map_err(|error| error.to_string())
}

#[track_caller]
fn sweep(more: &str, set: &[&str], vary: &[&str]) -> SweepPlan {
    let loaded = load_at(Path::new("t.toml"), &format!("{BASE}{more}"), set, vary);
    loaded.unwrap_or_else(|errors| panic!("{errors}"))
}

#[track_caller]
fn plan(more: &str) -> Plan {
    sweep(more, &[], &[]).plan
}

#[track_caller]
fn errors(more: &str) -> String {
    load_at(Path::new("t.toml"), &format!("{BASE}{more}"), &[], &[]).err().expect(more)
}

/// Returns everything in a plan that affects a run.
fn identity(plan: Plan) -> String {
    let (notes, files, text) = Default::default();
    format!("{:?}", Plan { notes, files, text, ..plan })
}

#[test]
fn a_key_or_metric_of_an_unreleased_version_is_unknown() {
    let cases = [
        "host.x = { on = 'lab', wins.statics_to_strangers = true }",
        "host.x = { on = 'lab', wins.malformed_stops = true }",
        "host.x = { on = 'lab', wins.burst_enters_later = true }",
        "fault = [{ at = '1min', disk_slow = { on = 'wins', factor = 2 } }]",
        "fault = [{ at = '1min', slow_host = { hosts = 'wins', factor = 2 } }]",
        "step = [{ at = '1min', lookup = { host = 'last', name = 'wins' } }]",
        "step = [{ at = '1min', scavenge = { server = 'wins' } }]",
        "expect = [{ always = 'a', measure = { name = 'net.packets', at_most = 0 } }]",
        "expect = [{ always = 'a', metric = { name = 'databases.disagree_total', at_most = 0 } }]",
    ];
    let mut all = Vec::from(cases.map(errors));
    let set = ["host.wins.wins.statics_to_strangers=true"];
    all.extend(load_at(Path::new("t.toml"), BASE, &set, &[]).err());
    // The notes list valid keys, which change whenever a key is added.
    let text = all.join("\n");
    let lines = text.lines().filter(|line| line.starts_with("error") || line.contains('^'));
    let lines = Vec::from_iter(lines.map(|line| line.trim_start_matches([' ', '|', '^'])));
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn alternative_spellings_give_the_same_world() {
    let world = |more: &str| format!("{:?}", plan(&format!("[host.x]\n{more}")).world);
    for (pasted, canonical) in [
        ("on = ['lab', 'office']", "on = 'lab'\nalso_on = 'office'"),
        ("on = 'lab'\nprofile = 'NT351'", "on = 'lab'\nprofile = 'nt351'"),
        ("on = 'lab'\nnbt.servers = 'wins'", "on = 'lab'\nnbt.servers = ['wins']"),
        ("on = 'lab'\naddress = ['10.2.0.7 - 10.2.0.7']", "on = 'lab'\naddress = '10.2.0.7'"),
        (
            "on = 'lab'\nnbt.domain = 'SALES'",
            "on = 'lab'\nnbt.domain = 'SALES'\n[domain]\nSALES = 'SALES'",
        ),
        (
            "on = 'lab'\nnbt.domain = 'SALES'\n[domain]\ns = 'SALES'",
            "on = 'lab'\nnbt.domain = 's'\n[domain]\ns = 'SALES'",
        ),
    ] {
        assert!(world(pasted) == world(canonical), "{pasted}");
    }
    let key = |key: &str| world(&format!("on = 'lab'\nservice.s.keeps_open = ['{key}']"));
    for root in [r"HKLM\Software\Classes", r"Computer\HKEY_LOCAL_MACHINE\Software\Classes", "hkcr:"]
    {
        assert!(key(&format!(r"{root}\X\")) == key(r"Software\Classes\X"), "{root}");
    }
    let misspelled = errors("domain.corp = 'CORP'\nhost.x = { on = 'lab', nbt.domain = 'crop' }");
    insta::assert_snapshot!(misspelled, @r"
    error: unknown domain `crop`
     --> t.toml:9:37
      |
    9 | host.x = { on = 'lab', nbt.domain = 'crop' }
      |                                     ^^^^^^ did you mean `corp`?
      |
      = note: domains: corp

    1 error in 1 file
    ");
}

#[test]
fn overriding_a_member_changes_no_other_address() {
    let others = |plan: Plan| {
        let hosts = plan.hosts.iter().filter(|host| host.name != "client-2");
        Vec::from_iter(hosts.map(|host| (host.name.clone(), host.address)))
    };
    for keys in
        ["profile = 'w95'", "on = 'lab'", "address = '10.1.0.99'", "dhcp = true", "also_on = 'lab'"]
    {
        assert_eq!(others(plan(&format!("[host.client-2]\n{keys}"))), others(plan("")), "{keys}");
    }
    assert_eq!(plan("host.client-2.on = 'lab'").hosts[2].address.to_string(), "10.2.0.11");
    let digest = |more| {
        let plan = Arc::new(plan(more));
        winstorm_explore::run("t", &plan, RunOptions::default()).expect("a world").digest
    };
    assert_eq!(digest("host.client-2.profile = 'nt40'"), digest(""));
}

#[test]
fn member_overrides_nest_and_can_be_set() {
    let plan =
        sweep("host.'client-{2..4}'.profile = 'w95'", &["host.client-3.profile=xp"], &[]).plan;
    let profiles =
        Vec::from_iter(plan.host_refs().map(|host| plan.group_of(host).profile.to_string()));
    assert_eq!(
        profiles[1..6],
        ["NT 4.0 SP6", "Windows 95", "Windows XP", "Windows 95", "NT 4.0 SP6"]
    );
    for (more, message) in [
        ("host.'client-{1..3}'.boot = '1s'\nhost.'client-{3..4}'.boot = '2s'", "overlaps with"),
        ("host.client-2.address = '10.1.0.13'", "already belongs to host `client-3`"),
        ("host.client-2.count = 1", "cannot be overridden"),
        ("host.client-6.boot = '1s'", "missing required key `on`"),
        ("host.'client-*'.on = 'lab'", "cannot contain `*`"),
    ] {
        assert_contains(&errors(more), &[message, "1 error in 1 file"]);
    }
}

#[test]
fn included_files_merge_and_keep_their_own_paths() {
    let folder = temp_dir();
    let write = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
    std::fs::create_dir(folder.path().join("parts")).unwrap();
    let fault = |host| format!("[[fault]]\nat = '1min'\ncrash = '{host}'\n");
    write("base.toml", &format!("{BASE}{}", fault("wins")));
    write("parts/more.toml", "include = '../base.toml'\nhost.last.registry = 'a.reg'");
    write("parts/a.reg", "REGEDIT4\n");
    let load = |text: &str| load_at(&folder.path().join("top.toml"), text, &["seed=2"], &[]);
    let top =
        "include = ['base.toml', 'parts/more.toml']\ntitle = 'top'\nsubnet.lab.delay = '1ms'\n";
    let loaded = load(&format!("{top}{}", fault("last"))).unwrap_or_else(|error| panic!("{error}"));
    let labels = Vec::from_iter(loaded.plan.faults.iter().map(|fault| &*fault.label));
    assert_eq!((&*loaded.plan.title, labels), ("top", vec!["crash wins", "crash last"]));
    assert!(loaded.combination(0).is_ok());
    let document = Item { span: Default::default(), value: Toml::Table(loaded.document()) };
    let text = write_value(&document);
    assert!(text.contains("parts/a.reg") && !text.contains("include"), "{text}");

    write("parts/more.toml", "\nhost.last.boot = '2h'");
    assert_contains(&load(top).err().unwrap(), &["more.toml:2:18", "after the end of the run"]);
    write("parts/more.toml", "include = '../top.toml'");
    let mut cases = vec![
        ("parts/more.toml", "top.toml -> parts/more.toml -> top.toml"),
        ("missing.toml", "cannot include `missing.toml`"),
        ("../base.toml", "in the scenario's folder"),
        ("/base.toml", "in the scenario's folder"),
    ];
    #[cfg(unix)]
    {
        let outside = Path::new("scenarios/basics/two-hosts.toml").canonicalize().unwrap();
        std::os::unix::fs::symlink(outside, folder.path().join("link.toml")).unwrap();
        cases.push(("link.toml", "symbolic link"));
    }
    for (name, message) in cases {
        let found = load(&format!("include = '{name}'")).err().expect(name);
        assert_contains(&found, &[message, "1 error in 1 file"]);
    }
    insta::assert_snapshot!(errors("vary.include = ['a.toml']"), @r"
    error: `include` cannot be set or varied
     --> t.toml:8:6
      |
    8 | vary.include = ['a.toml']
      |      ^^^^^^^ write it in the scenario file

    1 error in 1 file
    ");
}

#[test]
fn vary_expands_ranges_that_have_a_step() {
    let values = |vary: &str| {
        let plan = sweep("", &[], &[vary]).plan;
        Vec::from_iter(plan.vary[0].values.iter().map(|value| value.name.clone())).join(",")
    };
    assert_eq!(values("link.wan.delay=5ms..16ms step 5ms,1s..2s"), "5ms,10ms,15ms,1s..2s");
    assert_eq!(values("link.wan.loss=0%..1% step 0.5%"), "0%,0.5%,1%");
    assert_eq!(values("link.wan.bandwidth=500kbps..1Mbps step 500kbps"), "500kbit/s,1Mbit/s");
    assert_eq!(values("host.last.boot=00:10..00:30 step 20m"), "00:10,00:30");
    assert_eq!(values("host.client-{1..5}.count=2..4"), "2,3,4");
    assert_eq!(
        sweep("vary.'link.wan.delay' = '1ms..3ms step 1ms'", &[], &[]).combinations.len(),
        3
    );
    assert_contains(
        &plan("vary.'link.wan.delay' = ['1ms..3ms']").notes[0].message,
        &["single value"],
    );
    for (range, message) in [
        ("1ms..3ms", "a range with a step"),
        ("1ms..1h step 1ms", "at most 1000"),
        ("1ms..3ms step 0s", "greater than zero"),
        ("3ms..1ms step 1ms", "ends before it starts"),
        ("1ms..3ms step 1", "the same kind"),
    ] {
        let found = errors(&format!("vary.'link.wan.delay' = '{range}'"));
        assert_contains(&found, &[message, "1 error in 1 file"]);
    }
}

#[test]
fn an_error_does_not_hide_an_independent_one() {
    let host = "host.x = { on = 'office', address = '10.2.0.1' }\n";
    for entry in [
        "[[fault]]\ncrash = 'x'\nat = '2h'",
        "[[fault]]\ncrash = 'x'\nat = '1min'\nlasts = '0s'",
        "[[step]]\nboot = 'x'\nat = '2h'",
    ] {
        assert_contains(&errors(&format!("{host}{entry}")), &["2 errors in 1 file"]);
    }
    assert_contains(&errors("seed = 'x'\nepoch = = 1"), &["for `seed`", "t.toml:9:"]);
}

#[test]
fn line_endings_and_a_byte_order_mark_do_not_change_the_plan() {
    let text =
        format!("# A comment.\n{BASE}host.x = {{ on = 'lab', registry = '''\nREGEDIT4\n''' }}");
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let [unix, windows] = [text, windows].map(|text| load_at(Path::new("t.toml"), &text, &[], &[]));
    assert!(identity(unix.unwrap().plan) == identity(windows.unwrap().plan));
}

/// Loads `text` as `top.toml` in a folder that also contains `files`.
fn load_with_files(files: &[(&str, &[u8])], text: &str) -> Result<SweepPlan, String> {
    let folder = temp_dir();
    for (name, contents) in files {
        let path = folder.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, contents).unwrap();
    }
    load_at(&folder.path().join("top.toml"), text, &[], &[])
}

/// Loads a scenario `top` that includes [`BASE`] followed by `more`.
fn including(more: &str, top: &str) -> Result<SweepPlan, String> {
    let base = format!("{BASE}{more}");
    load_with_files(&[("base.toml", base.as_bytes())], &format!("include = 'base.toml'\n{top}"))
}

/// Returns all addresses of the host `name`, the primary one first.
fn addresses(plan: &Plan, name: &str) -> String {
    let host = plan.hosts.iter().find(|host| host.name == name).expect(name);
    let all =
        [host.address].into_iter().chain(host.interfaces.iter().map(|interface| interface.address));
    Vec::from_iter(all.map(|address| address.to_string())).join(" ")
}

#[test]
fn a_larger_template_inherits_from_an_included_one_and_wins() {
    let member = "host.client-2.boot = '5s'\nsmall = { 'host.\"client-{1..5}\".count' = 2 }";
    let top = "host.'client-{1..9}' = { on = 'lab', profile = 'xp' }";
    let found = including(member, top).unwrap().plan;
    let whole = format!("{BASE}{member}")
        .replace("{1..5}", "{1..9}")
        .replace(r#"{ on = "office", nbt"#, "{ on = 'lab', profile = 'xp', nbt");
    assert!(identity(found) == identity(load_at(Path::new("t"), &whole, &[], &[]).unwrap().plan));

    let pair = "host.n-a.on = 'lab'\nhost.n-b.on = 'lab'";
    let found = including(pair, "host.'n-{a,b}'.on = 'office'").unwrap().plan;
    assert!(addresses(&found, "n-b").starts_with("10.1."));
    let found = including(pair, "host.'n-{a,b,c}'.on = 'office'").err().unwrap();
    assert_contains(&found, &["both new hosts and", "1 error in 1 file"]);
}

#[test]
fn a_value_of_the_including_file_stops_an_included_variation() {
    let vary = "vary.'link.wan.delay' = ['1ms', '2ms']";
    let settings = |top| including(vary, top).unwrap().combinations.len();
    assert_eq!([settings("link.wan.delay = '9ms'"), settings("link.wan.loss = '1%'")], [1, 2]);
}

#[test]
#[cfg(unix)]
fn a_file_with_two_names_is_included_once() {
    let folder = temp_dir();
    let text = format!("{BASE}[[fault]]\nat = '1min'\ncrash = 'last'");
    std::fs::write(folder.path().join("a.toml"), text).unwrap();
    std::os::unix::fs::symlink("a.toml", folder.path().join("b.toml")).unwrap();
    let loaded = load_at(&folder.path().join("t.toml"), "include = ['a.toml', 'b.toml']", &[], &[]);
    assert_eq!(loaded.unwrap().plan.faults.len(), 1);
}

#[test]
fn line_endings_and_separators_of_named_files_do_not_change_the_plan() {
    let load = |newline: &str, separator: &str, is_wide: bool| {
        let [registry, lmhosts] = [
            "REGEDIT4\n[HKEY_LOCAL_MACHINE\\Software\\A]\n\"B\"=\"1\"\n",
            "10.1.0.200 PRINTER #PRE\n10.1.0.201 PLOTTER\n",
        ]
        .map(|text| match text.replace('\n', newline) {
            text if is_wide => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            text => text.into_bytes(),
        });
        let text = format!(
            "{BASE}host.x = {{ on = 'lab', registry = 'p{separator}a.reg', nbt.lmhosts = 'h' }}\n\
             [[step]]\nat = '1min'\nimport_lmhosts = {{ on = 'wins', file = 'h' }}"
        );
        let files = [("p/a.reg", &registry[..]), ("h", &lmhosts[..])];
        identity(load_with_files(&files, &text).unwrap().plan)
    };
    for is_wide in [false, true] {
        assert!(load("\n", "/", is_wide) == load("\r\n", "\\", is_wide));
    }
}

#[test]
fn a_member_changes_only_the_addresses_that_it_overrides() {
    let load = |more: &str| {
        let base = BASE.replace("{ office =", "{ hb = '10.9.0.0/24', office =");
        let loaded = load_at(Path::new("t"), &format!("{base}{more}"), &[], &[]);
        loaded.unwrap_or_else(|errors| panic!("{errors}")).plan
    };
    for (template, member, expected) in [
        (
            "on = 'lab', also_on.hb = '10.9.0.1'",
            "also_on.office = '10.1.0.77'",
            "10.9.0.2 10.1.0.77",
        ),
        ("on = ['lab', 'hb']", "on = ['office', 'hb']", "10.1.0.16 10.9.0.11"),
        ("on = 'lab', dhcp = true", "address = '10.2.0.99'", "10.2.0.99"),
    ] {
        let found = load(&format!("host.'n-{{1..2}}' = {{ {template} }}\nhost.n-2.{member}"));
        assert!(addresses(&found, "n-2").ends_with(expected), "{}", addresses(&found, "n-2"));
    }
    let swapped = load("host.client-1.address = '10.1.0.12'\nhost.client-2.address = '10.1.0.11'");
    assert_eq!(addresses(&swapped, "client-1"), "10.1.0.12");
    let only = load("host.'n-{1..1}'.on = 'lab'\nhost.n-1.address = '10.2.0.9'");
    assert_eq!(addresses(&only, "n-1"), "10.2.0.9");
    let range = load("host.'n-{1..3}' = { on = 'lab', address = '10.2.0.50-10.2.0.52' }");
    assert_eq!(addresses(&range, "n-3"), "10.2.0.52");
}

#[test]
fn an_override_decides_whether_a_member_obtains_its_address() {
    for (template, member, expected) in [
        ("on = 'lab'", "dhcp = true", "n-2"),
        ("on = 'lab', dhcp = true", "address = '10.2.0.99'", "n-1"),
    ] {
        let found = plan(&format!("host.'n-{{1..2}}' = {{ {template} }}\nhost.n-2.{member}"));
        let clients = found.hosts.iter().filter(|host| host.obtains_address);
        assert_eq!(Vec::from_iter(clients.map(|host| host.name.as_str())), [expected]);
    }
}

#[test]
fn an_automatic_router_address_avoids_dhcp_ranges_if_it_can() {
    for (last, expected) in [("10.1.0.9", "10.1.0.10"), ("10.1.0.254", "10.1.0.1")] {
        let text = format!(
            "title = 't'
             duration = '1h'
             subnet = {{ a = '10.1.0.0/24', b = '10.2.0.0/24' }}
             router.r.on = ['a', 'b']
             host.d.on = 'b'
             host.d.dhcp_server.scopes = [{{ subnet = 'a', range = '10.1.0.1..{last}' }}]"
        );
        let found = load_at(Path::new("t.toml"), &text, &[], &[]).unwrap().plan;
        let (_, address) = found.routers[0].attached[0];
        assert_eq!(address.to_string(), expected);
    }
}

#[test]
fn a_subnet_without_room_for_its_router_is_refused() {
    let text = "title = 't'
        duration = '1h'
        subnet = { a = '10.1.0.0/30', b = '10.2.0.0/24' }
        router.r.on = ['a', 'b']
        host.'pc-{1..2}' = { on = 'a', address = '10.1.0.1' }";
    let found = load_at(Path::new("t.toml"), text, &[], &[]).err().expect("an error");
    assert_contains(&found, &["subnet `a` (10.1.0.0/30) is full", "router `r`"]);
}

#[test]
fn members_are_described_and_removed_correctly() {
    let split = plan("host.client-3.service.z = {}");
    let names = Vec::from_iter(split.groups.iter().map(|group| &*group.name));
    assert_eq!(names, ["wins", "client-1..client-2", "client-3", "client-4..client-5", "last"]);
    let (folder, _) = temp_file("a.toml", &format!("{BASE}host.client-3.service.zz = {{}}"));
    let text = winstorm(&["check", "--expand", "a.toml"]).current_dir(&folder).finish().text();
    let row = text.lines().find(|line| line.trim_start().starts_with("zz ")).expect(&text);
    assert_contains(row, &["client-3"]);
    let without = "host.client-2.boot = '1s'\nvary.a.b.remove = ['host.client-{1..5}']";
    assert_eq!(sweep(without, &[], &[]).combination(0).unwrap().hosts.len(), 2);
}

#[test]
fn a_range_in_the_at_of_a_fault_means_between() {
    let fault = |key| identity(plan(&format!("[[fault]]\ncrash = 'last'\n{key} = '00:30..00:31'")));
    assert!(fault("at") == fault("between"));
}

#[test]
fn pasted_values_are_accepted() {
    let world = |more: &str| format!("{:?}", plan(&format!("[host.x]\non = 'lab'\n{more}")).world);
    assert!(world("nbt.node_type = 'Broadcast'") == world("nbt.node_type = 'B'"));
    let key = |key: &str| world(&format!("service.s.keeps_open = ['{key}Software\\X']"));
    for root in [r"Registry::HKEY_LOCAL_MACHINE\", r"\REGISTRY\MACHINE\"] {
        assert!(key(root) == key(""), "{root}");
    }
    assert_eq!(sweep("", &[], &["link.wan.delay=1ms..3ms BY 1ms"]).combinations.len(), 3);
}

#[test]
fn errors_say_what_to_write() {
    for (more, message) in [
        (
            "[[step]]\nboot = 'last'\nevery = '1min'\nuntil = '00:30..00:31'",
            "not a range; did you mean `00:30`?",
        ),
        ("link.wan.loss = '1%..2%'", "`loss` takes a single value"),
        ("link.wan.delay = '5-10ms'", "did you mean `5ms..10ms`?"),
        ("[[step]]\nboot = 'last'\nat = '2:00 PM'", "did you mean `14:00`?"),
        (
            "[[fault]]\ncrash = 'last'\nbetween = '1s..9s'\nevery = '9min'\nuntil = '5s'",
            "as late as",
        ),
        ("[[fault]]\ncrash = 'last, wins'\nat = '1s'", r#"["last", "wins"]"#),
        ("host.client-2.boot = '1s'\nvary.a.b.remove = ['host.client-2']", "is part of"),
        ("host.client-2.address = '10.1.0.13'", "assigned automatically"),
        ("host.'client-{4..8}'.on = 'lab'", "overlaps partly with `client-{1..5}`"),
        ("host.x = { on = 'lab', nbt.domain = 'A-NAME-THAT-IS-TOO-LONG' }", "15"),
        ("domain.c = 'CORP'\nhost.x = { on = 'lab', nbt.domain = 'corp.com' }", "unknown domain"),
        ("host.x = { on = 'lab', service.s.keeps_open = ['HKLM/A'] }", "has an unknown root"),
        ("[host.x]\non = 'lab'\ninclude = 'a.toml'", "move `include` above"),
        ("[host.x]\non = lab\nprofle = 'xp'", "the rest of the file were not checked"),
    ] {
        assert_contains(&errors(more), &[message, "1 error in 1 file"]);
    }
    let host = errors("host.x = { on = 'lab', bot = '1min', address = '10.1.0.1' }");
    assert_contains(&host, &["`bot`", "outside subnet"]);
    let missing = load_with_files(&[], "include = 'no.toml'\nseed = 'x'").err().unwrap();
    assert_contains(&missing, &["cannot include", "for `seed`"]);
}

#[test]
fn likely_errors_cause_one_warning() {
    let host = |name, domain| format!("host.{name} = {{ on = 'lab', nbt.domain = '{domain}' }}\n");
    for (more, message) in [
        (&*(host("a", "CORP") + &host("b", "CROP")), "two different domains"),
        ("vary.'link.wan.delay' = '5ms..50ms step 100ms'", "only one value"),
    ] {
        let notes = plan(more).notes;
        assert_eq!(
            notes.iter().filter(|note| note.message.contains(message)).count(),
            1,
            "{notes:?}"
        );
    }
    assert_eq!(plan("vary.title = ['1..3']").notes, []);
}

#[test]
fn a_member_of_a_template_inherits_the_required_keys_of_nested_tables() {
    let text = "title = 'a pair'
        duration = '1h'
        subnet.lan = '10.1.0.0/24'
        host.'pc-{1..2}'.on = 'lan'
        [host.'dhcp-{1..2}']
        on = 'lan'
        dhcp_server.scopes = [{ subnet = 'lan', range = '10.1.0.50..10.1.0.60' }]";
    for (setting, is_valid) in [
        ("host.dhcp-2.dhcp_server.lease=1h", true),
        ("host.pc-2.dhcp_server.lease=1h", false),
        ("host.dhcp-2.dhcp_server.scopes=[{ subnet = 'lan' }]", false),
    ] {
        let result = crate::lab::try_load(text, &[setting]).map(drop);
        assert_eq!(result.is_ok(), is_valid, "{setting}: {result:?}");
    }
}

#[test]
fn a_sign_is_not_a_hexadecimal_digit() {
    let step = r"[[step]]
        at = '1min'
        set_registry = { on = 'last', key = 'Software\X', value = 'v', data.hex = '+f' }";
    assert_contains(&errors(step), &["REG_DWORD"]);
}

#[test]
fn two_computers_with_one_name_are_a_warning_and_a_conflict() {
    let text = format!(
        "{BASE}host.clone = {{ on = 'office', computer = 'client-1', boot = '10min' }}
         [[expect]]
         goal = 'the clone has its names'
         registered.hosts = 'clone'
         within = '20min'"
    );
    let (_folder, file) = temp_file("case.toml", &text);
    let output = winstorm(&["run".as_ref(), file.as_os_str()]).finish().expect_code(1);
    assert_contains(&output.stderr, &["warning: the computer name CLIENT-1 is already used"]);

    let twins = ["host.node-2.computer=NODE-1"];
    let cluster = include_str!("../../../src/cli/templates/cluster.toml");
    let error = load_at(&file, cluster, &twins, &[]).err().expect("a cluster refuses that");
    assert_contains(&error, &["two nodes have the name NODE-1"]);
}
