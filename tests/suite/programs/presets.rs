//! The presets with Debian's programs. `cargo xtask ci` also runs `scenarios/programs`.

use super::support::{Workspace, load, metric, output, printed};
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::process::Command;
use winstorm::Verdict;
use winstorm_test_support::digests::on_two_threads;
use winstorm_test_support::files::files_in;
use winstorm_test_support::generated;

const OFFICE: &str = "
host.wins = { on = 'lan', wins = true, program = 'nmbd' }
host.dhcp = { on = 'lan', program = 'dnsmasq' }
host.files = { on = 'lan', boot = '1min', dhcp = true, nbt = { servers = ['wins'], node_type = 'P' } }
host.client = { on = 'lan', nbt.servers = ['wins'] }
step = [{ at = '8min', lookup = { on = 'client', name = 'files' } },
        { at = '8min', lookup = { on = 'client', name = 'wins' } }]
expect = [{ always = 'found', lookup_success.at_least = '100%' }]
";

/// Runs the scenario as an ordinary user, and returns the summary. The run must pass.
fn run_unprivileged(folder: &Workspace) -> String {
    const UNPRIVILEGED: u32 = 65534;
    let arguments = "run test.toml --allow-programs -v";
    output(0, Command::new("cp").arg(env!("CARGO_BIN_EXE_winstorm")).arg(folder.0.path()));
    fs::set_permissions(&folder.0, fs::Permissions::from_mode(0o755)).unwrap();
    let mut copy = Command::new(folder.0.path().join("winstorm"));
    if folder.0.path().metadata().unwrap().uid() == 0 {
        copy.uid(UNPRIVILEGED).gid(UNPRIVILEGED);
    }
    output(0, copy.env_clear().current_dir(&folder.0).args(arguments.split(' ')))
}

#[test]
#[ignore = "needs Samba and dnsmasq"]
fn the_output_folder_has_the_files_log_packets_and_identity_of_a_program() {
    let folder = Workspace::new(OFFICE);
    output(0, &mut folder.command("run test.toml --allow-programs --out out --pcap"));
    output(0, &mut folder.command("sweep test.toml --allow-programs --out swept --seeds 1..2"));
    let hash = output(0, Command::new("sha256sum").arg("/usr/sbin/nmbd"));
    for (file, text) in [
        ("out/programs/wins/disk/wins.dat", "FILES#20"),
        ("out/programs/wins/disk/wins.dat", "WINS#20"),
        ("out/programs/wins/smb.conf", "wins support = true"),
        ("out/programs/wins/output.log", "00:00:30.000  nmbd version"),
        ("out/packets.pcapng", "Samba 4."),
        ("out/report.html", "dnsmasq prints: "),
        ("out/summary.json", "\"Version 4."),
        ("out/summary.json", &hash[..64]),
        ("swept/summary.json", &hash[..64]),
    ] {
        let bytes = fs::read(folder.0.path().join(file)).expect(file);
        assert!(String::from_utf8_lossy(&bytes).contains(text), "{file} lacks {text}");
    }
}

#[test]
#[ignore = "needs Samba and dnsmasq"]
fn an_ordinary_user_can_run_the_presets() {
    let folder = Workspace::new(OFFICE);
    let text = run_unprivileged(&folder);
    // The digests can differ, because dnsmasq warns if it runs as root.
    let packets = metric(&folder.run(1), "program.packets");
    assert!(text.contains(&format!("Packets sent by programs {packets} ")), "{text}");
}

#[test]
#[ignore = "needs Samba and dnsmasq"]
fn why_explains_a_lookup_that_a_program_has_failed() {
    for (fault, cause) in [
        ("at = '3min', lasts = '1s', wipe = 'wins'", "nmbd on wins told client"),
        ("at = '3min', service_crash = { on = 'wins', service = 'program' }", "crashed at 00:03"),
        ("at = '40s', power_cut = 'dhcp'", "dhcp lost power"),
    ] {
        let folder = Workspace::new(&format!("{OFFICE}fault = [{{ {fault} }}]"));
        let text = output(1, &mut folder.command("run test.toml --allow-programs"));
        let why = text.split_once("why: ").unwrap().1.split_once(" faults ").unwrap().0;
        assert!(why.contains(cause), "{text}");
    }
}

#[test]
#[ignore = "needs Samba and dnsmasq"]
fn a_real_configuration_is_used_except_for_its_folders() {
    let folder = Workspace::new(
        "host.a = { on = 'lan', browser = true, program = { preset = 'nmbd', config_file = 'smb.conf', config = ['netbios name = NAS'] } }
         host.b = { on = 'lan', program = { preset = 'dnsmasq', config_file = 'dnsmasq.conf' } }
         host.c = { on = 'lan', boot = '1min', dhcp = true }",
    );
    folder.write(
        "smb.conf",
        "[global]\nworkgroup = PLANT\nlock directory = /proc/none\n[share]\npath = /srv\n",
    );
    folder.write(
        "dnsmasq.conf",
        "interface=eth0\nuser=nobody\ndhcp-leasefile=/proc/none\ndhcp-range=10.1.0.77,10.1.0.77",
    );
    let lines = printed(&folder.run(1)).join("\n");
    assert!(
        lines.contains("NAS is now a local master browser for workgroup PLANT")
            && lines.contains("DHCPACK(eth0) 10.1.0.77"),
        "{lines}"
    );
}

#[test]
#[ignore = "needs Samba and a provisioned domain"]
fn the_limits_of_windows_do_not_apply_to_a_program() {
    let folder = Workspace::new(
        "host.a = { on = 'lan', program = 'samba-ad', wins = { partners = ['b'], push_after_changes = 1 } }
         host.b = { on = 'lan', wins.partners = ['a'] }
         host.c = { on = 'lan', program = 'nmbd', nbt.servers = ['a', 'b', '10.1.0.99'] }",
    );
    let text = output(0, &mut folder.command("check --expand test.toml"));
    assert!(text.contains("pushChangeCount") && text.contains("10.1.0.99"), "{text}");
}

#[test]
#[ignore = "needs Samba and user namespaces"]
fn a_missing_package_or_domain_comes_with_the_command_that_provides_it() {
    let folder = Workspace::new("host.a = { on = 'lan', wins = true, program = 'samba-ad' }");
    let text = output(2, folder.command("check test.toml").env("WINSTORM_SAMBA_DOMAIN", "none"));
    assert!(text.contains("samba-tool domain provision"), "{text}");
    let hide = [
        "--map-root-user",
        "--mount",
        "sh",
        "-c",
        "mount -t tmpfs none /usr/sbin && $0 check test.toml",
    ];
    let text = output(
        2,
        Command::new("unshare")
            .args(hide)
            .arg(env!("CARGO_BIN_EXE_winstorm"))
            .current_dir(&folder.0),
    );
    assert!(text.contains("sudo apt-get install samba "), "{text}");
}

#[test]
#[ignore = "needs Samba and a provisioned domain"]
fn generated_conformance_table_is_current() {
    const PAGE: &str = "docs/guide/programs.md";
    const MARKER: &str = "<!-- tests/suite/programs/presets.rs generates the rest. -->\n";
    const SERVERS: [(&str, &str); 5] = [
        ("winstorm", "host.wins.wins.software=windows"),
        ("nmbd", "host.wins.program=nmbd"),
        ("Model of nmbd", "host.wins.wins.software=nmbd"),
        ("Domain controller", "host.wins.program=samba-ad"),
        ("Model of the controller", "host.wins.wins.software=samba-ad"),
    ];
    let mut page =
        fs::read_to_string(PAGE).unwrap().split_inclusive(MARKER).next().unwrap().to_string();
    page += &format!(
        "\n| Story | Expectation | {} |\n|{}\n",
        SERVERS.map(|server| server.0).join(" | "),
        " --- |".repeat(7)
    );
    for file in files_in(&["scenarios/conformance"], &[".toml"]) {
        let story = file.file_stem().unwrap().display().to_string();
        let runs = on_two_threads(&SERVERS, |(_, server)| {
            let mut overrides = vec![*server];
            if story == "storm" && server.contains(".program=") {
                // A program uses no processor time, and so accepts no `cpu`.
                overrides.push("host.wins.cpu=");
            }
            (story != "replication" || !server.ends_with("nmbd"))
                .then(|| load(&file, &overrides).unwrap().run(1).expectations)
        });
        let expectations = runs[0].iter().flatten().enumerate();
        for (index, expectation) in
            expectations.filter(|entry| entry.1.name != "the workload performs lookups")
        {
            let cells = runs.iter().map(|run| {
                match run.as_ref().map(|expectations| expectations[index].verdict) {
                    Some(Verdict::Pass) => "pass",
                    Some(Verdict::Fail) => "**fail**",
                    Some(Verdict::Inconclusive) => "inconclusive",
                    None => "not supported",
                }
            });
            page += &format!(
                "| {story} | {} | {} |\n",
                expectation.name,
                Vec::from_iter(cells).join(" | ")
            );
        }
    }
    generated::check(PAGE, page);
}

#[test]
#[ignore = "needs Python"]
fn the_python_server_passes_once_its_bug_is_fixed() {
    let (example, folder) = ("examples/python-name-server", Workspace::new(""));
    let server = fs::read_to_string(format!("{example}/server.py")).unwrap();
    folder.write("test.toml", &fs::read_to_string(format!("{example}/office.toml")).unwrap());
    for (fix, verdict) in [("", Verdict::Fail), ("; save(reply)", Verdict::Pass)] {
        folder.write(
            "server.py",
            &server.replace(r#"log("released", name)"#, &format!(r#"log("released", name){fix}"#)),
        );
        assert_eq!(folder.run(2).verdict(), verdict);
    }
}

#[test]
#[ignore = "needs Python"]
fn the_conformance_suite_catches_broken_variants_of_the_python_server() {
    let folder = Workspace::new("");
    let server = fs::read_to_string("examples/python-name-server/server.py").unwrap();
    folder.write("test.toml", &fs::read_to_string("scenarios/conformance/restart.toml").unwrap());
    let program = "host.wins.program={ command = 'python3', args = ['s.py'], files = ['s.py'], interface = 'json-lines' }";
    let forgetful = server.replace("json.load(open(DATABASE))", "{}");
    for (source, invariant) in [
        (server.clone(), "released-name-unanswered"),
        (server.replace("OK if holder else ", ""), "live-holder-keeps-name"),
        (server.replace("= [PORT]", "= [] if names else [PORT]"), "granted-name-answered"),
        (forgetful.replace("else NAME_ERROR", "else 2"), "granted-name-answered"),
        (
            forgetful.replace("opcode == QUERY", "opcode == QUERY and holder"),
            "granted-name-answered",
        ),
    ] {
        folder.write("s.py", &source);
        let expect = format!("expect=[{{ always = 'it', invariants_hold = ['{invariant}'] }}]");
        let result = load(folder.0.path().join("test.toml"), &[program, &expect]).unwrap().run(1);
        assert_eq!(result.expectations[0].verdict, Verdict::Fail, "{source}");
    }
}

#[test]
#[ignore = "needs Samba"]
fn a_real_master_browser_is_not_taken_for_a_missing_one() {
    let hosts = "host.a = { on = 'lan', browser.os_level = 65, program = 'nmbd' }\nhost.b = { on = 'lan', browser = true }\n";
    let result = Workspace::new(hosts).run(1);
    let is_of_browsers = |log: &winstorm_scenario::metrics::HarmLog| log.title.contains("browser");
    assert!(
        !result.measured.harm.iter().any(is_of_browsers)
            && result.warnings.concat().contains("not measured")
    );
    let folder =
        Workspace::new(&format!("{hosts}expect = [{{ always = 'x', master_browsers.count = 0 }}]"));
    assert!(output(2, &mut folder.command("check test.toml")).contains("cannot see the role"));
}

#[test]
#[ignore = "needs Samba, CTDB and dhcpd"]
fn smbd_ctdb_and_dhcpd_need_no_privileges() {
    for name in ["smbd-browse-lists", "ctdb-cluster", "dhcpd-failover"] {
        let folder = Workspace::new("");
        let text = fs::read_to_string(format!("scenarios/programs/{name}.toml")).unwrap();
        folder.write("test.toml", &text);
        run_unprivileged(&folder);
    }
}

#[test]
#[ignore = "needs Samba"]
fn an_incomplete_list_is_not_blamed_on_a_missing_master() {
    let folder = Workspace::new("");
    folder.write("test.toml", include_str!("../../../scenarios/programs/smbd-browse-lists.toml"));
    let text =
        output(1, &mut folder.command("run test.toml --allow-programs --set host.branch.boot=0s"));
    assert!(!text.contains("has no master browser"), "{text}");
}

#[test]
#[ignore = "needs Samba"]
fn simulated_browsers_and_samba_fetch_each_others_lists() {
    let scenario = fs::read_to_string("scenarios/programs/windows-among-samba.toml").unwrap();
    let folder = Workspace::new("");
    folder.write("test.toml", &scenario);
    output(0, &mut folder.command("run test.toml --allow-programs --trace --out out"));

    let events = fs::read_to_string(folder.0.path().join("out/events.jsonl")).unwrap();
    let events = Vec::from_iter(events.split_whitespace()).join(" ");
    let mut rest = events.as_str();
    for next in [
        "fetches the browse list from HEAD",
        "browse list from NEWER: the server refuses SMB1",
        "fetches the browse list from STRONG",
    ] {
        (_, rest) = rest.split_once(next).expect(next);
    }
}

#[test]
#[ignore = "needs Samba"]
fn the_preset_smbd_fails_if_its_nmbd_does() {
    let folder = Workspace::new(
        "host.a = { on = 'lan', program = { preset = 'smbd', config = ['nbt client socket address = 10.9.9.9'] } }",
    );
    let text = output(1, &mut folder.command("run test.toml --allow-programs"));
    assert!(text.contains("nmbd exited with code 1"), "{text}");
}

#[test]
#[ignore = "needs CTDB"]
fn ctdb_gets_its_settings_tunables_and_scripts() {
    let folder = Workspace::new(
        "[host.a]
         on = 'lan'
         [host.a.program]
         preset = 'ctdb'
         members = 'a'
         files = ['notify.sh']
         config = ['KeepaliveLimit=3', '[legacy]', 'lmaster capability = false']",
    );
    let script = "[ $1 != setup ] || { ctdb getvar KeepaliveLimit; ctdb getcapabilities; } >&2";
    folder.write("notify.sh", &format!("#!/bin/sh\n{script}\n"));
    let path = folder.0.path().join("test.toml");
    let lines = printed(&load(&path, &["duration=33s"]).unwrap().run(1)).concat().replace(' ', "");
    assert!(lines.contains("KeepaliveLimit=3") && lines.contains("LMASTER:NO"), "{lines}");
    for (setting, message) in [
        ("host.a.program=ctdb", "needs the list of all nodes"),
        ("host.a.wins=true", "does not apply to the preset `ctdb`"),
        ("host.a.dhcp=true", "needs a fixed address"),
    ] {
        assert!(load(&path, &[setting]).expect_err(setting).contains(message), "{setting}");
    }
}
