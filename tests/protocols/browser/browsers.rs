//! Tests browsers in complete runs: hosts that move, pause and get leases; the browser's keywords,
//! metrics and invariant; its cost; and the diagnostics for invalid scenarios.

use crate::lab::{self, count, figure, holds};
use std::sync::Arc;
use winstorm_explore::RunOptions;
use winstorm_scenario::metrics::{RunResult, Verdict};
use winstorm_scenario::{Plan, explain, load};
use winstorm_sim::World;

/// A scenario with a server that becomes master of the north subnet, and a client on the same
/// subnet. Tests modify it with overrides.
const OFFICE: &str = r#"
title = "an office"
duration = "1h"
subnet = { north = "10.1.0.0/24", south = "10.2.0.0/24" }
router.gate.on = ["north", "south"]
domain.corp = "CORP"
host.files = { on = "north", nbt = { domain = "corp", role = "server" }, browser = {} }
host.client = { on = "north", boot = "2min", nbt.domain = "corp", browser = {} }
"#;
const FAR: &str = r#"host.far={ on = "south", boot = "1min", nbt.domain = "corp", browser = {} }"#;
const RULE: &str = "each subnet has at most one master browser";

fn texts(sets: &[&str]) -> Vec<String> {
    sets.iter().map(ToString::to_string).collect()
}

fn office(more: &str, sets: &[&str]) -> Result<Plan, String> {
    let (text, no_file) = (format!("{OFFICE}{more}"), |_: &str| Err("no file".into()));
    let plan = load(&lab::plugins(), "office.toml", &text, &texts(sets), &no_file);
    plan.map_err(|errors| errors.to_string())
}

fn run(more: &str, sets: &[&str]) -> RunResult {
    let plan = Arc::new(office(more, sets).unwrap_or_else(|errors| panic!("{errors}")));
    winstorm_explore::run("office", &plan, RunOptions::default()).expect("a world")
}

/// Returns `true` if `condition` holds throughout the last minute.
fn in_the_end(condition: &str, sets: &[&str]) -> bool {
    holds(&run(&format!("[[expect]]\nalways = \"it\"\nfrom = \"59min\"\n{condition}"), sets), "it")
}

fn lists(browser: &str, server: &str, sets: &[&str]) -> bool {
    in_the_end(&format!("in_browse_list = {{ hosts = {server:?}, at = {browser:?} }}"), sets)
}

fn is(host: &str, role: &str, sets: &[&str]) -> bool {
    in_the_end(&format!("browser_role = {{ hosts = {host:?}, role = {role:?} }}"), sets)
}

fn timeline_has(result: &RunResult, who: &str, what: &str) -> bool {
    result.timeline.notable.iter().any(|moment| moment.who == who && moment.what.contains(what))
}

/// Runs a shipped scenario. Returns the result and the number of times a broadcast woke a host.
fn shipped(name: &str, sets: &[&str]) -> (RunResult, u64) {
    let plan = lab::file_plan(format!("scenarios/browser/{name}.toml"), &texts(sets));
    let (plan, mut wake_ups) = (Arc::new(plan), 0);
    let mut count_wake_ups = |world: &World| wake_ups = world.wake_ups();
    let options = RunOptions { at_end: Some(&mut count_wake_ups), ..RunOptions::default() };
    (winstorm_explore::run(name, &plan, options).expect("a world"), wake_ups)
}

/// Returns an override that adds `line` to a service's parameters in the client's registry.
fn registry(service: &str, line: &str) -> String {
    let key = format!(r"HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\{service}\Parameters");
    format!("host.client.registry={:?}", format!("REGEDIT4\n\n[{key}]\n{line}\n"))
}

#[test]
fn a_host_takes_part_only_where_the_scenario_says_so() {
    let ask = r#"step.ask={ at = "10min", browse.on = "files" }"#;
    assert!(timeline_has(&run("", &[ask]), "operator", "files sees 2 servers"));
    let alone = run("", &[ask, "host.client.browser=false"]);
    assert!(timeline_has(&alone, "operator", "files sees 1 server"));
    let unused = run("", &["host.client.browser=false", "host.files.browser=false"]);
    assert!(unused.metrics.iter().all(|metric| !metric.name.starts_with("browse")));
}

#[test]
fn a_host_that_moves_is_listed_where_it_is_now() {
    let roam = r#"step.move={ at = "5min", roam = { on = "client", to = "south" } }"#;
    let asleep = r#"fault.lid={ at = "4min", lasts = "2min", pause = "client" }"#;
    let server = r#"host.dhcp={ on = "north", also_on = "south", dhcp_server.scopes = [
        { subnet = "north", range = "10.1.0.50..10.1.0.59" }, { subnet = "south", range = "10.2.0.50..10.2.0.59" }] }"#;
    let leased = [server, "host.client.dhcp=true", "host.client.profile=w2k"];
    for more in [&[][..], &[asleep], &leased] {
        let (stays, moves) = ([&[FAR], more].concat(), [&[FAR, roam], more].concat());
        assert!(lists("files", "client", &stays) && !lists("far", "client", &stays), "{more:?}");
        assert!(!lists("files", "client", &moves) && lists("far", "client", &moves), "{more:?}");
        assert!(is("client", "backup", &moves), "it hears its new master: {more:?}");
    }
}

#[test]
fn each_adapter_has_a_browser_and_a_list_of_its_own() {
    let both = [FAR, "host.files.also_on=south", r#"step.ask={ at = "10min", browse.on = "far" }"#];
    assert!(!is("far", "master", &both) && in_the_end("master_browsers = {}", &both));
    assert!(in_the_end(r#"browse_succeeds = { hosts = "far", shows = ["far", "files"] }"#, &both));
    assert!(in_the_end(r#"browse_fails = { hosts = "far", shows = "client" }"#, &both));
}

#[test]
fn forwarded_broadcasts_join_subnets_and_scopes_split_them() {
    let forwarded = [FAR, "router.gate.forward_broadcasts=true"];
    assert!(is("far", "master", &[FAR]) && !is("far", "master", &forwarded));
    assert!(lists("files", "far", &forwarded));
    let scoped = ["host.client.nbt.scope=LAB"];
    assert!(is("browsers", "master", &scoped) && !lists("files", "client", &scoped));
    assert_eq!(run("", &scoped).verdict(), Verdict::Pass, "different scopes do not compete");
}

#[test]
fn role_keywords_resolve_to_the_current_holder_when_a_fault_strikes() {
    for (who, hit) in [
        ("master-browser", "files, far"),
        ("master-browser of south", "far"),
        ("master-browser of corp on north", "files"),
        ("backup-browsers of corp", "client"),
        ("domain-master", "no hosts"),
    ] {
        let fault = format!(r#"fault.it={{ at = "50min", crash = "{who}" }}"#);
        assert_eq!(run("", &[FAR, &fault]).faults[0].hit, hit, "{who}");
    }
    let fault = r#"fault.it={ at = "50min", crash = "master-browser" }"#;
    assert!(explain(&office("", &[fault]).unwrap()).contains("the current master browser"));
}

#[test]
fn administrators_stop_start_and_reset_browsers() {
    let stop = r#"step.stop={ at = "10min", stop_browser = "master-browser" }"#;
    let start = r#"step.start={ at = "20min", start_browser = "files" }"#;
    let elect = r#"step.elect={ at = "30min", force_election = "client" }"#;
    assert!(is("files", "non-browser", &[stop]) && lists("client", "files", &[stop]));
    assert!(is("client", "master", &[stop, start]) && is("files", "master", &[stop, start, elect]));
    let needless = run("", &[start]);
    assert!(timeline_has(
        &needless,
        "operator",
        "no effect: files is already running the browser service"
    ));
    let result = run("", &[stop, start, elect]);
    for cause in ["no-master", "master-leaves", "forced"] {
        assert_eq!(figure(&result, &format!("browser.elections.{cause}")), 1.0, "{cause}");
    }
    assert_eq!(figure(&result, "browser.elections"), 3.0);
    let reset = r#"step.reset={ at = "58min", reset_browser = { from = "client", to = "files" } }"#;
    assert!(!is("files", "master", &[reset]));
    assert!(is("files", "master", &[reset, "host.files.browser.refuse_reset=true"]));
}

#[test]
fn registry_values_apply_from_the_next_start_and_keys_override_them() {
    let hidden = registry("LanmanServer", r#""Hidden"=dword:00000001"#);
    assert!(!lists("files", "client", &[&hidden]));
    assert!(lists("files", "client", &[&hidden, "host.client.browser.hidden=false"]));
    assert!(explain(&office("", &[&hidden]).unwrap()).contains("OS level 16, hidden"));
    let never = registry("Browser", r#""MaintainServerList"="No""#);
    let edit = r#"step.edit={ at = "5min", set_registry = { on = "client", value = "MaintainServerList", data = "Yes", key = 'System\CurrentControlSet\Services\Browser\Parameters' } }"#;
    let start = r#"step.start={ at = "50min", start_browser = "client" }"#;
    assert!(is("client", "non-browser", &[&never, edit]));
    assert!(is("client", "backup", &[&never, edit, start]));
}

#[test]
fn the_time_without_a_master_is_measured_drawn_and_reported() {
    let result = run("", &[r#"fault.it={ at = "5min", lasts = "3min", pause = "files" }"#]);
    assert_eq!(figure(&result, "browser.subnet.north.time_without_master"), 180.0);
    assert_eq!(count(&result, "browser.time_without_master"), 2, "the start, and the pause");
    let line =
        result.charts.series.iter().find(|series| series.line == "north: files").expect("a lane");
    assert_eq!(line.points[1..], [(300.0, 0.0), (480.0, 1.0)]);
    let election = "forces an election for CORP on north: it cannot find a master browser";
    assert!(timeline_has(&result, "files", election));
    assert!(timeline_has(&result, "files", "becomes master browser of CORP on north"));
    // The frame has 243 bytes on Ethernet; subtract the Ethernet, IP and UDP headers.
    let [frames, bytes] =
        ["frames", "bytes"].map(|unit| format!("browser.{unit}.host-announcement"));
    assert_eq!(figure(&result, &bytes) / figure(&result, &frames), 201.0);
}

#[test]
fn staleness_and_completeness_match_a_calculation_by_hand() {
    let near = |result: &RunResult, name, wanted: f64| {
        let value = figure(result, name);
        assert!((value / wanted - 1.0).abs() < 0.03, "{name}: {value}");
    };
    // The client promised its next announcement in four minutes, so one of two entries is stale for
    // twelve of sixty minutes.
    let dead = run("", &[r#"fault.it={ at = "2min 35s", crash = "client" }"#]);
    near(&dead, "browser.stale_time", 720.0);
    near(&dead, "browser.list_staleness", 10.0);
    near(&dead, "browser.list_completeness", 100.0);
    // Without WINS, the south subnet never finds the PDC and lists only one of three servers.
    let apart = run("", &[FAR, "host.files.nbt.role=pdc"]);
    let reports = apart
        .timeline
        .notable
        .iter()
        .filter(|event| event.what.contains("cannot find the domain master"));
    assert_eq!(reports.count(), 1);
    near(&apart, "browser.subnet.south.list_completeness", 100.0 / 3.0);
    near(&run("", &[FAR]), "browser.subnet.south.list_completeness", 100.0);
}

#[test]
fn two_masters_violate_the_invariant_only_if_they_persist_after_meeting() {
    let cut = |lasts| {
        format!(
            r#"fault.cut={{ at = "1min", lasts = "{lasts}", partition = ["files", "client"] }}"#
        )
    };
    let (healed, state) = (cut("20min"), cut("59min"));
    let stubborn = ["files", "client"]
        .map(|host| format!("host.{host}.browser.injected_bugs=['ignores-other-masters']"));
    for sets in [&[&*healed][..], &[&state, &stubborn[0], &stubborn[1]]] {
        let result = run("", sets);
        assert!(figure(&result, "browser.time_with_several_masters") > 1000.0);
        assert_eq!((result.verdict(), figure(&result, "browser.violations")), (Verdict::Pass, 0.0));
    }
    let sets = [&*healed, &stubborn[0], &stubborn[1]];
    let broken = run("", &sets);
    assert!(!holds(&broken, RULE) && figure(&broken, "browser.violations") == 1.0);
    let detail = &broken.expectations[0].detail;
    assert!(detail.contains("files and client are both master browser of CORP on north"));
    for harmless in
        ["block = { to = 'files', ports = [42] }", "loss = { on = 'north', odds = '1%' }"]
    {
        let fault = format!("fault.beside={{ at = '1s', {harmless} }}");
        assert!(!holds(&run("", &[sets[0], sets[1], sets[2], &fault]), RULE), "{harmless}");
    }
    let expected = run("[[expect]]\nreach = \"two\"\nmaster_browsers = { count = 2 }", &sets);
    assert_eq!((expected.verdict(), figure(&expected, "browser.violations")), (Verdict::Pass, 1.0));
}

#[test]
fn each_sentence_of_q140064_fails_without_its_behaviour() {
    let no_holder = "host.branch-server.browser.maintain_server_list=no";
    let forwarding = "router.gate.forward_broadcasts=true";
    let not_preferred = "host.server.browser.preferred_master=false";
    let old_server = "host.server.browser.knows_domain_master=false";
    let old_visitor = "host.visitor.browser={ knows_domain_master = false }";
    for (name, without, fails) in [
        ("1e-elections", forwarding, "the PDC takes no part in the branch election"),
        ("1e-elections", not_preferred, "the preferred master wins the branch election"),
        ("1d-master", no_holder, "the branch client reaches its own master"),
        ("1d-master", forwarding, "each subnet has its master"),
        ("1b-domain-master", old_server, "the domain master has the list of the branch"),
        ("1b-domain-master", old_visitor, "the visitor can browse the domain"),
        ("domain-list", "host.corp-pdc.nbt.servers=[]", "the old domain lists the new one"),
    ] {
        let name = format!("q140064-{name}");
        assert!(holds(&shipped(&name, &[]).0, fails), "{name}");
        assert!(!holds(&shipped(&name, &[without]).0, fails), "{name} with {without}");
    }
    let (forwarded, _) = shipped("../datagrams/normal-group", &[forwarding]);
    assert!(!holds(&forwarded, "members behind the router receive nothing"));
}

#[test]
fn an_idle_day_of_a_thousand_hosts_costs_two_events_per_packet() {
    let rare = r#"host."client-{1..1000}".browser={ announce = "6h", first_periods = [] }"#;
    let day = |hours: &str| {
        let (result, _) = shipped("idle-day", &[rare, "host.server.browser.backups_max=0", hours]);
        (result.events as f64, figure(&result, "net.packets"))
    };
    let (morning, whole) = (day("duration=1h"), day("duration=24h"));
    let (events, packets) = (whole.0 - morning.0, whole.1 - morning.1);
    // Each packet costs one deadline event and one arrival event.
    assert!((3000.0..5000.0).contains(&packets), "{packets}");
    assert!(events < 2.1 * packets, "{events} for {packets}");
}

#[test]
fn received_traffic_grows_with_the_number_of_hosts() {
    let at_once = [r#"host."client-{1..1000}".boot=0s..1s"#, "host.server.boot=off"];
    let dies = [r#"fault.it={ at = "20min", crash = "master-browser" }"#];
    let samba =
        [r#"host."client-{1..1000}".profile=samba"#, r#"host."client-{1..1000}".boot=120s..122s"#];
    for overrides in [&[][..], &at_once, &dies, &samba] {
        let [few, many] = [50, 200].map(|hosts| {
            let size = format!(r#"host."client-{{1..1000}}".count={hosts}"#);
            shipped("idle-day", &[&[&size, "duration=1h"], overrides].concat()).1
        });
        assert!(few > 250 && many < few * 5, "{overrides:?}: {few} wake-ups, then {many}");
    }
}

#[test]
fn samba_is_domain_master_without_being_a_controller() {
    let wins = r#"host.wins={ on = "north", boot_takes = "1s", wins = true }"#;
    let clients = ["files", "far"].map(|host| format!(r#"host.{host}.nbt.servers=["wins"]"#));
    let plain = [FAR, wins, &clients[0], &clients[1], "host.files.profile=samba"];
    let master = [&plain[..], &["host.files.browser.domain_master=true"]].concat();
    assert!(!lists("far", "client", &plain) && in_the_end("browse_lists_complete = true", &master));
    let modern = run("", &[&master[..], &["host.files.browser.smb1=false"]].concat());
    assert!(timeline_has(&modern, "far", "cannot fetch the browse list from FILES"));
    assert!(timeline_has(&modern, "far", "SMB1"));
}

#[test]
fn finding_no_master_of_another_domain_forces_an_election_there() {
    let ask = r#"step.ask={ at = "10min", browse = { on = "client", domain = "lab" } }"#;
    let result = run("domain.lab = \"LAB\"", &[ask]);
    assert!(timeline_has(&result, "client", "forces an election for LAB on north"));
    assert!(timeline_has(&result, "operator", "error 6118"));
    assert_eq!(figure(&result, "browse.success"), 0.0);
}

#[test]
fn random_faults_never_leave_two_masters_or_an_incomplete_list() {
    for seed in 2..6 {
        let (result, _) = shipped("swarm", &[&format!("seed={seed}")]);
        assert_eq!(result.verdict(), Verdict::Pass, "seed {seed}: {:?}", result.expectations);
    }
}

#[test]
fn invalid_settings_are_rejected() {
    let (samba, master) = ("host.client.profile=samba", "host.client.browser.domain_master=true");
    let browse = r#"step.a={ at = "5min", browse.on = "client" }"#;
    for (sets, description) in [
        (
            &[samba, master, "host.client.nbt={}"][..],
            "a domain master browser must belong to a domain",
        ),
        (&[&format!("host.client.browser.comment={}", "x".repeat(256))], "too long"),
        (&[master], "on Windows, only the PDC"),
        (
            &["host.client.nbt.local_master=true"],
            "`local_master` cannot be combined with `browser`",
        ),
        (&["host.client.nbt=false"], "NetBIOS over TCP/IP is disabled"),
        (&["host.client.browser=false", browse], "does not take part"),
        (&[r#"fault.a={ at = "5min", crash = "master-browser of nrth" }"#], "did you mean `north`"),
    ] {
        let errors = office("", sets).err().unwrap_or_default();
        assert!(errors.contains(description), "{sets:?}: {errors}");
        assert_eq!(errors.matches("error:").count(), 1, "{sets:?}: {errors}");
    }
}

#[test]
fn ineffective_settings_cause_warnings() {
    let (plain, short) =
        ("host.client.browser=false", registry("Browser", r#""BackupPeriodicity"=dword:0000003c"#));
    assert_eq!(office("", &[]).unwrap().notes, []);
    for (sets, description) in [
        (&["host.client.browser.master_check=1min"][..], "applies only to Samba"),
        (&["host.client.profile=samba", "host.client.browser.backup_delay=1s"], "its own timers"),
        (
            &[r#"host.client.browser={ maintain_server_list = "no", os_level = 64 }"#],
            "never acts as a browser",
        ),
        (&[plain, "host.client.nbt.local_master=true"], "holds the <1D> name that `files` needs"),
        (&[plain, "host.files.nbt.role=pdc", "host.client.nbt.role=pdc"], "both the PDC"),
        (&["host.files.nbt.role=pdc", "host.client.nbt.role=pdc"], "are both the PDC of CORP"),
        (
            &[
                "host.files.nbt.role=pdc",
                "host.client.profile=samba",
                "host.client.browser.domain_master=true",
            ],
            "both the domain master browser of CORP",
        ),
        (&[&short], "60 is outside the range 300"),
        (&[&short, plain], "does not take part in browsing"),
        (&[&registry("Browser", r#""IsDomainMasterBrowser"="True""#)], "is not simulated"),
    ] {
        let notes = office("", sets).unwrap_or_else(|errors| panic!("{errors}")).notes;
        let [note] = &notes[..] else { panic!("{sets:?}: {notes:?}") };
        assert!(note.rendered.contains(description), "{sets:?}: {note:?}");
    }
}

#[test]
fn any_number_of_equal_nmbd_that_start_together_find_a_master() {
    for (hosts, within) in [(4, "3h"), (20, "1min")] {
        let result = crate::lab::run(&format!(
            "title = 'equals'\nduration = '4h'\nsubnet.a = '10.1.0.0/24'\nhost.'h{{1..{hosts}}}' \
             = {{ on = 'a', profile = 'samba', browser = true }}\n[[expect]]\nalways = \
             'one'\nmaster_browsers.count = 1\nfrom = '{within}'"
        ));
        assert!(holds(&result, "one"), "{hosts}");
    }
}

#[test]
fn an_error_neither_hides_another_nor_causes_a_false_one() {
    let fault = "[[fault]]\nat = '1min'\npower_cut = 'master-browser of nort'";
    let errors =
        office(fault, &["host.client.browser.colour=1"]).map(drop).expect_err("two errors");
    assert!(errors.contains("`colour`") && errors.contains("`nort`"), "{errors}");
    let people = "workload.people.browsing = { hosts = 'client', every = '15 mn' }
        [[expect]]\nalways = 'it'\nbrowse_succeeds = { hosts = 'client' }";
    let errors = office(people, &[]).map(drop).expect_err("one error");
    assert!(errors.contains("`15 mn`") && !errors.contains("ever requests"), "{errors}");
}
