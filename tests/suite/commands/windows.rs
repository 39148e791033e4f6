//! Checks the behavior that Windows users need and that is the same on every system. The rest is
//! tested under Wine by `cargo xtask release`.

use crate::support::assert_contains;
use crate::support::files::{read_file, temp_file};
use crate::support::program::{CommandExt, winstorm};
use std::fs;
use tempfile::TempDir;

const SCENARIO: &str = "title = \"t\"\nduration = \"1min\"\nsubnet.a = \"10.0.0.0/24\"\n";

#[track_caller]
fn output_in(folder: &TempDir, code: i32, arguments: &[&str]) -> String {
    winstorm(arguments).current_dir(folder).finish().expect_code(code).text()
}

#[test]
fn wildcards_in_paths_are_expanded_in_sorted_order() {
    let (folder, _) = temp_file("b[1].toml", SCENARIO);
    for (name, text) in [("c.toml", SCENARIO), ("-a.toml", SCENARIO), ("~$c.toml", "invalid")] {
        fs::write(folder.path().join(name), text).expect("a new file");
    }
    let output = output_in(&folder, 0, &["check", "*.toml"]);
    let files = output.split_whitespace().filter(|word| word.ends_with(".toml"));
    assert_eq!(Vec::from_iter(files), ["./-a.toml", "b[1].toml", "c.toml"]);
    // The value of an option is not a pattern.
    let output =
        output_in(&folder, 0, &["--escaped", "run", "b[1].t?ml", "--set", "title=~24any*"]);
    assert_contains(&output, &["$any*"]);
}

#[test]
fn wildcards_skip_hidden_and_unrelated_files() {
    let (folder, _) = temp_file("a.toml", SCENARIO);
    fs::write(folder.path().join(".b.toml"), SCENARIO).expect("a new file");
    #[cfg(target_os = "linux")]
    {
        // Files copied from an old Windows share often have names in code page 1252.
        let name: &std::ffi::OsStr = std::os::unix::ffi::OsStrExt::from_bytes(b"caf\xe9.txt");
        fs::write(folder.path().join(name), "").expect("a new file");
    }
    assert!(!output_in(&folder, 0, &["check", "*.toml"]).contains(".b.toml"));
    assert_contains(&output_in(&folder, 0, &["check", ".*.toml"]), &[".b.toml"]);
    fs::write(folder.path().join("c.toml"), SCENARIO).expect("a new file");
    assert_contains(&output_in(&folder, 2, &["why", "?.toml"]), &["matches 2 files"]);
}

#[test]
fn a_missing_input_is_a_usage_error() {
    let (folder, _) = temp_file("a.toml", SCENARIO);
    for command in ["audit", "chart", "check", "import", "run"] {
        let output = output_in(&folder, 2, &[command, "*.pcap"]);
        assert_contains(&output, &["no file matches `*.pcap`"]);
        assert_contains(&output_in(&folder, 2, &[command, "a.toml/b"]), &["a.toml"]);
    }
}

#[test]
fn an_escaped_line_break_in_a_reg_file_is_read_with_a_warning() {
    let host = "host.prn = { on = \"a\", registry = \"wine.reg\" }\n";
    let (folder, _) = temp_file("a.toml", &format!("{SCENARIO}{host}"));
    let write = |value: &str| {
        let text = format!("REGEDIT4\n[HKEY_LOCAL_MACHINE\\SOFTWARE\\A]\n\"B\"=\"{value}\"\n");
        fs::write(folder.path().join("wine.reg"), text).expect("a new file");
    };
    let exported = |value: &str| {
        write(value);
        output_in(&folder, 0, &["run", "a.toml", "--out", "out", "--all-files"]);
        fs::read(folder.path().join("out/registry/prn~.reg")).expect("an export")
    };
    assert_eq!(exported("one\r\ntwo"), exported(r"one\r\ntwo"));
    assert_contains(&output_in(&folder, 0, &["check", "a.toml"]), &["read as a line break"]);
    write(r"C:\new");
    output_in(&folder, 2, &["check", "a.toml"]);
}

#[test]
fn import_skips_loopback_adapters_and_desktop_files() {
    let adapter = |name: &str, address: &str, mask: &str| {
        format!(
            "Ethernet adapter {name}:\n   IPv4 address. . . . : {address}\n   \
             Subnet Mask . . . . : {mask}\n"
        )
    };
    let text = "Windows IP Configuration\n   Host Name . . . . : pc\n".to_string()
        + &adapter("lo", "127.0.0.1", "255.0.0.0")
        + &adapter("eth0", "10.1.2.3", "255.255.255.0");
    let (folder, _) = temp_file("ipconfig.txt", &text);
    fs::write(folder.path().join("Thumbs.db"), [0xd0, 0xcf, 0, 0]).expect("a new file");
    output_in(&folder, 0, &["import", ".", "--out", "a.toml"]);
    let scenario = read_file(folder.path().join("a.toml"));
    assert!(scenario.contains("10.1.2.0/24") && !scenario.contains("net-127"), "{scenario}");
}
