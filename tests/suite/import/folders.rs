//! Tests `winstorm import` on folders with unknown files, unreadable files and secrets.

use crate::support::assert_contains;
use crate::support::files::{arg, contents, temp_dir};
use crate::support::program::{expect_code, imported, output_of};
use std::fs;
use std::path::Path;
use tempfile::TempDir;
use winstorm_import::facts::ExportWarningKind::NotUnderstood;
use winstorm_import_fixtures::formats::samples;
use winstorm_import_fixtures::routers::{DHCPD, JUNIPER, SECRET, parse, sample, warned_lines};

fn folder_with(files: &[(impl AsRef<Path>, impl AsRef<[u8]>)]) -> TempDir {
    let folder = temp_dir();
    for (name, bytes) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }
    folder
}

#[test]
fn a_router_without_wins_is_valid() {
    let switch =
        "hostname sw1\nservice timestamps log uptime\nvlan 7\n name hall\nntp server 10.7.9.5\n";
    let text = sample("cisco-asa.txt");
    let lines = text.lines().filter(|line| !line.contains("wins"));
    for text in [switch.to_string(), lines.flat_map(|line| [line, "\n"]).collect()] {
        assert_eq!(warned_lines(&parse(&text), NotUnderstood), [0; 0]);
        imported(&[arg(folder_with(&[("config", text)]).path())]);
    }
}

#[test]
fn unreadable_files_do_not_abort_an_import() {
    let folder = folder_with(&[
        ("empty", &b""[..]),
        ("gw/juniper.conf", JUNIPER.as_bytes()),
        ("program", &[1; 900]),
        ("wins.mdb", b"\0\0\0\0\xEF\xCD\xAB\x89"),
        ("a.zip", b"PK\x03\x04"),
    ]);
    let listed =
        ["juniper.conf: WINS is mentioned on line 13 (10.7.9.1)", "Jet", "binary", "compressed"];
    let refusal = output_of(2, &["import", arg(folder.path())]);
    assert_contains(&refusal, &listed);
    fs::write(folder.path().join("dhcpd.conf"), DHCPD).unwrap();
    assert_contains(&output_of(0, &["import", arg(folder.path())]), &listed);
    for (code, path) in [(0, folder.path()), (2, &folder.path().join("gw"))] {
        let text = output_of(code, &["import", "--anonymous", arg(path)]);
        assert!(text.contains("line 13") && !text.contains("10.7.") && !text.contains("juniper"));
    }
}

#[cfg(unix)]
#[test]
fn link_loops_broken_links_and_huge_files_are_survived() {
    let folder = folder_with(&[("a/dhcpd.conf", DHCPD)]);
    std::os::unix::fs::symlink(folder.path(), folder.path().join("a/loop")).unwrap();
    std::os::unix::fs::symlink("missing", folder.path().join("broken")).unwrap();
    fs::File::create(folder.path().join("huge")).unwrap().set_len(1 << 30).unwrap();
    let output = expect_code(0, &["import", arg(folder.path())]);
    assert_contains(&output.stderr, &["broken: the file cannot be", "huge: the file is too large"]);
    assert_eq!(output.stdout.matches("(dhcpd.conf)").count(), 1);
}

#[test]
fn a_thousand_mixed_files_give_a_short_summary() {
    let file = |n: usize| {
        let texts = [DHCPD, JUNIPER, "Dear all\n", "", &sample("cisco-asa.txt")];
        (format!("a-long-name-of-a-folder/site/pc{}/file{n}", n / 5), texts[n % 5].to_string())
    };
    let folder = folder_with(&Vec::from_iter((0..1_000).map(file)));
    let site = folder.path().join("a-long-name-of-a-folder/site");
    let summary = expect_code(0, &["import", arg(&site)]).stderr;
    assert!(summary.lines().count() < 70 && !summary.contains("a-long-name"), "{summary}");
    assert_contains(&summary, &["Files not read", "file1: WINS is mentioned"]);
}

#[test]
#[ignore = "slow"]
fn no_output_contains_a_password() {
    let planted = |(name, text): (String, String)| (name, text + "wins key=hunter2");
    let mut files = Vec::from_iter(samples().into_iter().map(planted));
    files.push(("juniper.conf".into(), JUNIPER.into()));
    let (folder, out) = (folder_with(&files), temp_dir());
    let (file, report) = (out.path().join("ours.toml"), out.path().join("report"));
    let mut text = output_of(0, &["import", arg(folder.path()), "--out", arg(&file)]);
    text += &output_of(0, &["import", arg(folder.path()), "--anonymous"]);
    text += &output_of(0, &["run", arg(&file), "--out", arg(&report)]);
    // The results are not sources, so the folder has nothing to import.
    assert_contains(&output_of(2, &["import", arg(out.path())]), &["has no files to import"]);
    let written = contents(out.path());
    assert!(written.len() > 2);
    text.extend(written.values().map(|bytes| String::from_utf8_lossy(bytes)));
    assert!(!text.to_lowercase().contains(SECRET));
}
