//! Tests how guesses and unread sources appear in a prediction.

use crate::lab::{errors_of, run_default, try_load};
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::{CommandExt, output_of, winstorm};
use crate::support::summary_of;
use winstorm_explore::{TrialRunner, weigh_assumptions};
use winstorm_import::facts::{AlternativeOptions, Export, OptionFacts};
use winstorm_import::traffic::TrafficDigest;
use winstorm_import::{ImportedScenario, formats};
use winstorm_import_fixtures::synthetic::SyntheticCapture;
use winstorm_scenario::metrics::RunResult;
use winstorm_scenario::metrics::impact::ImpactKind::{self, NotFound, Unaffected};
use winstorm_wire::CodePage;

/// After WINS stops, the client finds `files` by DNS, `near` by broadcast and `both` either way.
const OFFICE: &str = "title = 'office'
duration = '1h'
impact.since = '20min'
subnet = { servers = '10.1.0.0/24', office = '10.2.0.0/24' }
router.core = { on = ['servers', 'office'] }
host.wins = { on = 'servers', wins = true }
host.dns = { on = 'servers',
    dns_server.zones = [{ name = 'c.example', records = { files = '10.1.0.9', both = '10.2.0.9' } }] }
host.files = { on = 'servers', address = '10.1.0.9', nbt.servers = ['wins'] }
host.both = { on = 'office', address = '10.2.0.9', nbt.servers = ['wins'] }
host.near = { on = 'office', nbt.servers = ['wins'] }
host.'pc-{1..2}' = { on = 'office', profile = 'w10', nbt.servers = ['wins'],
    dns = { servers = ['dns'], domain = 'c.example' } }
workload.all.lookups = { hosts = 'pc-*', names = ['files', 'near', 'both'],
    every = '1min', from = '5min', cache = false }
step = [{ at = '20min', stop_wins = 'wins' }]
";
const OLD: &str = "[[impact.guess]]
unknown = 'the operating system'
settled_by = '`ver`'
alternatives.'it is old' = { 'host.pc-{1..2}.profile' = 'nt40' }
";
const SILENT: &str = "[[impact.guess]]
unknown = 'the devices'
settled_by = 'a test'
names = ['NEAR', 'BOTH']
[impact.guess.alternatives.'it is silent']
'fault.silent' = { at = '0s', block = { to = ['near', 'both'], only_broadcasts = true } }
";
const ZONE: &str = "$ORIGIN corp.example.
@ IN SOA ns hostmaster ( 1 900 600 86400 3600 )
@ IN NS ns
ns IN A 10.9.0.53
";

fn predict(text: &str, overrides: &[&str]) -> RunResult {
    let plan = try_load(text, overrides).unwrap_or_else(|errors| panic!("{errors}\n{text}"));
    let mut result = run_default(&plan);
    weigh_assumptions(&plan, &mut result, &TrialRunner::new(1, &|| false)).unwrap();
    result
}

/// Returns the summary on one line.
fn words(result: &RunResult) -> String {
    Vec::from_iter(summary_of(result, 200).split_whitespace()).join(" ")
}

/// Returns the uncertain pairs as `host NAME`, with their likely and their other outcome.
fn uncertain(result: &RunResult) -> Vec<(String, ImpactKind, ImpactKind)> {
    let pairs = result.impact.as_ref().unwrap().pairs.iter();
    let doubts = pairs.filter_map(|((host, name), pair)| {
        Some((
            format!("{host} {}", name.text()),
            pair.final_state()?,
            pair.uncertain.first()?.other,
        ))
    });
    doubts.collect()
}

fn file(name: &str, text: &str) -> Export {
    formats::read(name, text.as_bytes(), CodePage::DEFAULT).unwrap()
}

fn import(exports: &[Export]) -> String {
    ImportedScenario::from_exports(exports, &[], CodePage::DEFAULT).toml
}

fn switch_off(exports: &[Export]) -> RunResult {
    let result = predict(&import(exports), &["vary.plan=switch-off"]);
    assert!(!words(&result).contains("cannot be simulated"), "{}", words(&result));
    result
}

/// Returns a database of the server 10.9.0.1 in which each host has the suffixes 00 and 20.
fn database(hosts: &[(&str, &str)]) -> Export {
    let records = hosts.iter().flat_map(|host| [(host, 0), (host, 32)]).zip(1..);
    let line = |(((name, address), suffix), version): ((&(&str, &str), u8), u32)| {
        format!("10.9.0.1,\"{name:15}\",{suffix},17,0,0,0,{version},0,1800000000,1,{address}\n")
    };
    file("records.txt", &String::from_iter(records.map(line)))
}

#[test]
fn a_pair_that_an_alternative_breaks_gets_an_uncertain_row() {
    let result = predict(&[OFFICE, OLD].concat(), &[]);
    let files = |host| (format!("{host} FILES"), Unaffected, NotFound);
    assert_eq!(uncertain(&result), [files("pc-1"), files("pc-2")]);
    assert_contains(
        &words(&result),
        &[
            "uncertain FILES<20> pc-{1..2}",
            "not found if it is old; check `ver`",
            "1 name uncertain",
        ],
    );
}

#[test]
fn an_alternative_is_also_available_as_overrides() {
    let plan = try_load(&[OFFICE, OLD, SILENT].concat(), &[]).unwrap();
    for guess in plan.guesses() {
        let variation = &guess.alternatives[0].variation;
        let both =
            [plan.with_overrides(&variation.overrides()).ok(), plan.varied(&variation.edits).ok()];
        let [slow, fast] = both.map(|plan| run_default(&plan.unwrap().into()).digest);
        assert_eq!(slow, fast);
    }
}

#[test]
fn two_guesses_that_matter_only_together_are_found() {
    let result = predict(&[OFFICE, OLD, SILENT].concat(), &[]);
    assert_eq!(uncertain(&result).len(), 6);
    assert_contains(&words(&result), &["not found if it is old and it is silent"]);
}

#[test]
fn an_alternative_under_which_a_lookup_never_worked_is_no_evidence() {
    let without_wins = OLD.replace("'nt40'", "'nt40', 'host.pc-{1..2}.nbt.servers' = []");
    assert_eq!(uncertain(&predict(&[OFFICE, &without_wins].concat(), &[])), []);
}

#[test]
fn only_the_hosts_that_a_guess_concerns_are_uncertain() {
    let result = predict(&[OFFICE, OLD, "hosts = 'pc-2'"].concat(), &[]);
    assert_contains(&words(&result), &["uncertain FILES<20> pc-2 "]);
}

#[test]
fn nothing_breaks_only_if_nothing_is_open() {
    let certain = OFFICE.replace("'near', ", "");
    let says = |more: &str| words(&predict(&[&certain, more].concat(), &[]));
    assert_contains(&says(""), &["nothing breaks"]);
    assert_contains(&says(&OLD.replace("nt40", "w11")), &["nothing breaks"]);
    let unread = "impact.unread = [{ what = 'a.txt was not read', remedy = 'convert it' }]";
    assert_contains(&says(unread), &["Not checked: a.txt was not read; convert it"]);
    let untested = "workload.rare.lookups = { hosts = 'near', names = ['files'], every = '3000d' }";
    for open in [OLD, unread, untested, "workload.all.estimated = true"] {
        let text = says(open);
        assert!(text.contains("inconclusive") && !text.contains("nothing breaks"), "{text}");
    }
    let unweighed = run_default(&try_load(&[&certain, OLD].concat(), &[]).unwrap());
    assert_contains(&words(&unweighed), &["guesses not tested"]);
}

#[test]
fn an_invalid_alternative_is_an_error_at_its_line() {
    let line = OFFICE.lines().count() + 4;
    for (good, bad) in [("'nt40'", "'nt41'"), ("pc-{1..2}", "missing"), (".profile", ".profil")] {
        let errors = errors_of(&[OFFICE, &OLD.replace(good, bad)].concat());
        assert_contains(&errors, &[&format!(":{line}:")]);
    }
}

#[test]
fn an_alternative_that_conflicts_with_a_plan_is_listed_as_not_checked() {
    let guess = OLD.replace("pc-{1..2}.profile", "near.profile");
    let text = [&OFFICE.replace("'near', ", ""), &*guess].concat();
    assert_contains(
        &words(&predict(&text, &["host.near="])),
        &["cannot be simulated if it is old"],
    );
}

#[test]
fn every_format_gives_the_basis_and_shards_give_the_same() {
    let folder = temp_dir();
    let text = [OFFICE, "workload.all.observed_in = 'a.pcap'\n", OLD].concat();
    std::fs::write(folder.path().join("o.toml"), text).unwrap();
    let program = |line: &str| {
        let mut command = winstorm(&Vec::from_iter(line.split(' ')));
        command.current_dir(&folder).finish().expect_code(0).stdout
    };
    let read = |path: &str| read_file(folder.path().join(path));
    let output = program("sweep o.toml --seeds 1..2 --verbose --out all");
    for text in [output, read("all/report.html")] {
        assert_contains(&text, &["uncertain", "not found if it is old", "a.pcap"]);
    }
    assert_contains(
        &read("all/impact.csv"),
        &[",guessed,,true,not-found,it is old,`ver`", ",observed,a.pcap,false,,,"],
    );
    assert_contains(&read("all/summary.json"), &["\"other_effect\"", "\"conclusive\": false"]);
    program("sweep o.toml --seeds 1..2 --shard 1/2 --out a");
    program("sweep o.toml --seeds 1..2 --shard 2/2 --out b");
    program("compare --merge b a --out both");
    assert_eq!(read("both/impact.csv"), read("all/impact.csv"));
}

#[test]
fn an_unhealthy_network_says_so_first() {
    let without_lease = "host.lost = { on = 'office', dhcp = true }
        workload.lost.lookups = { hosts = 'lost', names = ['files'], every = '1min', from = '5min' }";
    let office = OFFICE.replace("'near', ", "");
    let failing = office.replace("'w10', nbt.servers = ['wins']", "'nt40'");
    for (text, symptom) in
        [(office + without_lease, "1 host without an address"), (failing, "2 of 4 host-name pairs")]
    {
        let summary = summary_of(&predict(&text, &[]), 200);
        assert_contains(summary.lines().nth(1).unwrap(), &["unhealthy before the change", symptom]);
        assert!(!summary.contains("nothing breaks"), "{summary}");
    }
}

#[test]
fn computers_of_unknown_address_do_not_rescue_each_other() {
    let samba = "[global]\nnetbios name = ARCHIVE\nworkgroup = PLANT\nwins server = 10.9.0.1\n";
    let zone = format!("{ZONE}@ IN WINS L2 C900 ( 10.9.0.1 )\n");
    for export in [file("smb.conf", samba), file("corp.zone", &zone)] {
        let result = switch_off(&[export]);
        assert!(result.impact.as_ref().unwrap().cut_off > 0, "{}", words(&result));
        assert_contains(&words(&result), &["resolved if both computers are on the same subnet"]);
    }
}

#[test]
fn a_guessed_mask_may_be_narrower_or_wider() {
    let hosts = [("ANNA", "10.1.0.5"), ("BERT", "10.1.0.200"), ("CARL", "10.1.1.5")];
    assert_contains(
        &words(&switch_off(&[database(&hosts)])),
        &[
            "not found if the subnet is smaller",
            "resolved if the subnet is larger",
            "ignores broadcasts",
        ],
    );
}

#[test]
fn an_old_system_is_considered_only_where_the_registrations_allow_it() {
    let mut records = database(&[("ANNA", "10.1.0.5"), ("FILES", "10.2.0.5")]);
    let zone = file("corp.zone", &format!("{ZONE}files IN A 10.2.0.5\n"));
    let text = words(&switch_off(&[records.clone(), zone.clone()]));
    assert!(text.contains("other DNS settings") && !text.contains("Windows 2000"), "{text}");
    let mut messenger = records.records[0].clone();
    messenger.name = messenger.name.with_suffix(winstorm_wire::Suffix::MESSENGER);
    records.records.push(messenger);
    assert_contains(&words(&switch_off(&[records, zone])), &["older than Windows 2000"]);
}

#[test]
fn unsettled_options_and_unknown_zones_are_simulated() {
    let dhcp = "option netbios-name-servers 10.9.0.1; option domain-name-servers 10.9.0.53;
        option domain-name \"corp.example\";
        subnet 10.1.0.0 netmask 255.255.255.0 { range 10.1.0.100 10.1.0.199; }";
    let (records, mut dhcp) = (database(&[("FILES", "10.2.0.5")]), file("dhcpd.conf", dhcp));
    assert_contains(&words(&switch_off(&[records.clone(), dhcp.clone()])), &["registers in DNS"]);
    dhcp.dhcp[0].options.alternatives.push(AlternativeOptions {
        at: Default::default(),
        unknown: "which clients belong to the class",
        settled_by: "the lease file",
        options: OptionFacts { dns: Some(Vec::new()), ..OptionFacts::default() },
    });
    let zone = file("corp.zone", &format!("{ZONE}files IN A 10.2.0.5\n"));
    assert_contains(
        &words(&switch_off(&[records, dhcp, zone])),
        &["not found if other options apply; check the lease file"],
    );
}

#[test]
fn a_dns_server_that_the_zone_does_not_list_may_have_other_data() {
    let dhcp = "option netbios-name-servers 10.9.0.1; option domain-name \"corp.example\";
        subnet 10.1.0.0 netmask 255.255.255.0 {
            range 10.1.0.100 10.1.0.199; option domain-name-servers 10.9.0.53; }
        subnet 10.3.0.0 netmask 255.255.255.0 {
            range 10.3.0.100 10.3.0.199; option domain-name-servers 10.9.0.54; }";
    let is_uncertain = |more: &str| {
        let zone = file("corp.zone", &format!("{ZONE}files IN A 10.2.0.5\n{more}"));
        let exports = [database(&[("FILES", "10.2.0.5")]), file("dhcpd.conf", dhcp), zone];
        words(&switch_off(&exports)).contains("DNS server cannot resolve the zone; check `nslookup")
    };
    assert!(is_uncertain("") && !is_uncertain("@ IN NS ns2\nns2 IN A 10.9.0.54\n"));
}

#[test]
fn a_plan_without_a_change_needs_no_alternatives() {
    let runs = |overrides: &[&str]| {
        let plan = try_load(&[OFFICE, OLD, SILENT].concat(), overrides).unwrap();
        let runner = TrialRunner::default();
        weigh_assumptions(&plan, &mut run_default(&plan), &runner).unwrap();
        runner.counts().runs
    };
    assert_eq!([runs(&[]), runs(&["step="])], [3, 0]);
}

#[test]
fn the_short_summary_shows_every_effect() {
    let lost = |n| {
        format!(
            "host.old{n} = {{ on = 'servers', nbt.servers = ['wins'] }}
            host.user{n} = {{ on = 'office', nbt.servers = ['wins'] }}
            workload.w{n}.lookups = {{ hosts = 'user{n}', names = ['old{n}', 'GHOST#20'], \
            every = '1min', from = '5min' }}\n"
        )
    };
    let linux = "host.linux = { on = 'office', profile = 'samba', nbt.servers = ['wins'],
        dns = { servers = ['dns'], domain = 'c.example' } }
        workload.linux.lookups = { hosts = 'linux', names = ['OLD0#20'], every = '1min', from = '5min' }\n";
    let office = OFFICE.replace("records = {", "records = { old0 = '10.9.0.9',");
    let text = [&office, &String::from_iter((0..12).map(lost)), linux, OLD].concat();
    let (_folder, file) = temp_file("site.toml", &text);
    let says = |more: &[&str]| {
        let output = output_of(0, &[&["run", arg(&file)], more].concat());
        Vec::from_iter(output.split_whitespace()).join(" ")
    };
    // Without WINS, a name that never resolved takes longer to fail.
    let failing = "1 name already failing";
    assert_contains(
        &says(&[]),
        &[" not found for ", "OLD0<20> misdirected for", " slower for ", "check `ver`", failing],
    );
    assert_contains(&says(&["--set", "step="]), &[failing]);
}

#[test]
fn a_lookup_that_skipped_dns_may_come_from_a_netbios_program() {
    let capture = SyntheticCapture::default().wins(20, "ERP#20", &[30]).pcap();
    let mut digest = TrafficDigest::default();
    digest.capture("c.pcap", &mut &capture[..]).unwrap();
    let mut exports = Export::from_traffic(&digest.finish(), CodePage::DEFAULT);
    exports.insert(0, file("corp.zone", &format!("{ZONE}erp IN A 10.0.0.30\n")));
    assert_contains(&words(&switch_off(&exports)), &["the program uses only NetBIOS"]);
}

#[test]
fn unread_input_is_listed_with_the_result() {
    let dhcp = "include \"more.conf\";\noption netbios-name-servers 10.9.0.1;\n\
                option netbios-node-type many;\n\
                subnet 10.1.0.0 netmask 255.255.255.0 { range 10.1.0.100 10.1.0.199;\n";
    let unknown = Export { file: "x.cfg".into(), format: "unknown", ..Export::default() };
    let (exports, notes) =
        ([file("dhcpd.conf", dhcp), unknown], ["2 packets were not read".into()]);
    let text = ImportedScenario::from_exports(&exports, &notes, CodePage::DEFAULT).toml;
    assert_contains(
        &words(&predict(&text, &[])),
        &[
            "Not checked: files of unknown format: x.cfg",
            "Not checked: lines not understood: dhcpd.conf:3",
            "Not checked: input that was not read or is not simulated: dhcpd.conf:1, dhcpd.conf:4",
            "Not checked: 2 packets were not read",
        ],
    );
}

/// Returns the scenario of a site with 100 DHCP clients per subnet and a server that only WINS knows.
fn site(clients: usize) -> String {
    let address = |n: usize| format!("10.20.{}.{}", n / 100, 100 + n % 100);
    let hosts = Vec::from_iter((0..clients).map(|n| (format!("PC-{n}"), address(n))));
    let hosts = hosts.iter().map(|(name, address)| (&**name, &**address));
    let scope = |n| {
        format!(
            "subnet 10.20.{n}.0 netmask 255.255.255.0 {{ range 10.20.{n}.100 10.20.{n}.220; }}\n"
        )
    };
    let scopes = String::from_iter((0..clients.div_ceil(100)).map(scope));
    import(&[
        database(&Vec::from_iter(hosts.chain([("ERP", "10.9.0.5")]))),
        file("dhcpd.conf", &format!("option netbios-name-servers 10.9.0.1;\n{scopes}")),
    ])
}

#[test]
fn the_computers_of_a_large_site_do_not_boot_at_once() {
    assert_contains(&site(600), &["boot = \"0s..7min\""]);
    assert!(!site(100).contains("boot ="));
}

#[test]
#[ignore = "slow"]
fn all_clients_of_a_site_of_5000_are_cut_off() {
    let plan = try_load(&site(5000), &["vary.plan=switch-off"]).unwrap();
    let impact = run_default(&plan).impact.unwrap();
    let losing = impact.pairs.iter().filter(|((host, name), pair)| {
        host.starts_with("pc-") && name.text() == "ERP" && pair.harm == Some(NotFound)
    });
    assert!(impact.health.is_good(), "{:?}", impact.health);
    assert_eq!(losing.count(), 5000);
}
