//! Tests the command `winstorm audit`: its formats and bad files.

use crate::support::assert_contains;
use crate::support::files::temp_dir;
use crate::support::program::output_of;
use winstorm_import_fixtures::audit::office;
use winstorm_import_fixtures::capture_files::pcapng;
use winstorm_import_fixtures::synthetic::SyntheticCapture;

fn command(code: i32, file: &[u8], options: &[&str]) -> String {
    let folder = temp_dir();
    let path = folder.path().join("capture").display().to_string();
    std::fs::write(&path, file).expect("written");
    output_of(code, &[&["audit", &path], options].concat())
}

#[test]
fn user_names_are_printed_only_on_request_and_csv_formulas_are_escaped() {
    let file = office().wins(10, "=1+2#20", &[8]).pcap();
    for form in ["--verbose", "--format=json", "--format=csv"] {
        let output = command(0, &file, &[form]);
        assert!(
            output.contains("(user 1)<03>")
                && !output.contains("ANNA")
                && !output.contains("KRAFT"),
            "{output}"
        );
    }
    let table = command(0, &file, &["--format=csv", "--persons"]);
    assert_contains(&table, &["ANNA BERG", ",'=1+2<20>,"]);
    assert_contains(
        &table,
        &[
            "10.0.0.10,CLIENT,Windows,H,depends,10.0.0.1,,2,1,0,1,0,PRESS<20>,only-wins,true,,1,1,10.0.0.6,name not found,,,\n",
        ],
    );
}

#[test]
fn bad_files_are_reported() {
    assert_contains(&command(2, b"", &[]), &["the file is empty"]);
    assert_contains(&command(2, b"\x1f\x8b\x08\0", &[]), &["compressed; extract it"]);
    assert_contains(&command(2, b"TRSNIFF data", &[]), &["editcap -T ether IN OUT"]);
    assert_contains(&output_of(2, &["audit", "nowhere.pcap"]), &["cannot read nowhere.pcap"]);
    assert_contains(
        &command(1, &SyntheticCapture::default().dns(10, "erp.example", &[5]).pcap(), &[]),
        &["too little data to show which clients depend on WINS"],
    );
    let mut net = office();
    for file in [net.pcap(), pcapng(&net)] {
        assert_contains(&command(2, &file[..10], &[]), &["header is truncated"]);
        let output = command(0, &file[..file.len() - 9], &["--format=csv"]);
        assert_contains(
            &output,
            &[&format!("truncated or corrupt after {} packets", net.frames.len() - 1)],
        );
        assert_contains(&output, &["PRESS<20>,only-wins"]);
    }
    net.frames.iter_mut().for_each(|(_, frame)| frame.truncate(60));
    assert_contains(
        &command(1, &net.pcap(), &["--format=json"]),
        &[&format!("{} packets skipped: truncated", net.frames.len())],
    );
}
