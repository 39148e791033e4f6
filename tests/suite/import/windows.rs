//! Tests the collector script, and `winstorm retire` on the output of Windows commands.

use crate::support::assert_contains;
use crate::support::files::{arg, contents, read_file, temp_dir};
use crate::support::program::expect_code;
use winstorm_import::facts::ExportWarningKind::NotUnderstood;
use winstorm_import::formats::COLLECTOR;
use winstorm_import_fixtures::windows::{computers, parse, reasons, run_pwsh};

#[test]
fn a_cached_name_on_another_subnet_is_lost_without_wins() {
    let (_folder, file) = crate::support::program::imported(&["tests/exports/nbtstat.txt"]);
    assert_contains(&read_file(&file), &["10.7.5.50 GLAZE #PRE"]);
    let output = expect_code(5, &["retire", &file, "--out", &format!("{file}.fix")]).stdout;
    assert_contains(&output, &["LEDGER<20> uncertain (likely not found) for kiln4"]);
}

#[test]
fn the_collector_is_printed_in_ascii_with_its_caveat() {
    let script = expect_code(0, &["import", "--collector"]).stdout;
    assert!(script == COLLECTOR && script.is_ascii());
    assert_contains(&script, &["HAS NOT BEEN RUN ON WINDOWS"]);
}

#[test]
#[ignore = "needs pwsh"]
fn what_the_collector_gathers_is_imported() {
    let folder = temp_dir();
    run_pwsh("stand_ins.ps1", COLLECTOR, folder.path(), &[arg(folder.path())]);
    let site = folder.path().join("site");
    let files = contents(&site);
    assert_eq!(
        Vec::from_iter(files.keys().map(String::as_str)).join(" "),
        "KILN4.lmhosts adapters.csv dhcp-failover.csv dhcp-quay1.pottery.test.xml \
         dns-elder.pottery.test-GlobalNames.csv dns-elder.pottery.test-pottery.test.csv \
         not-collected.csv wins-10.7.9.1-records.txt wins-10.7.9.1-settings.txt"
    );
    for (name, bytes) in &files {
        let count = reasons(&parse(bytes), NotUnderstood).lines().count();
        assert_eq!(count, if name == "not-collected.csv" { 7 } else { 0 }, "{name}");
        assert!(!String::from_utf8_lossy(bytes).contains("hunter2"), "{name}");
    }
    let adapters = parse(&files["adapters.csv"]);
    let wanted = ["KILN4 10.7.3.44/24 [10.7.9.1]", "WHEEL8 10.7.3.111/24 [10.7.9.1]"];
    assert_eq!(computers(&adapters), wanted);
    let (_scenario, file) = crate::support::program::imported(&[arg(&site)]);
    assert_contains(
        &read_file(file),
        &[
            "profile = \"xp\"\n",
            "profile = \"w11\"\n",
            "nbt.node_type = \"P\"",
            "search = [\"pottery.test\", \"yonder.test\"]",
            "showroom",
            "negative_ttl = \"30min\"",
            "[host.quay1.dhcp_server]",
            "the DHCP failover partner DOWN is missing",
            "10.7.5.20",
            "10.7.5.50 GLAZE #PRE",
            "could not read this WINS server",
        ],
    );
}
