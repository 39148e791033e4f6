//! Checks the exact diagnostic for every kind of error in a scenario file.
//!
//! The texts are part of the program's interface: each states where the error is, what it is, and
//! what to write instead. Tools may parse `file:line:column` from the second line.

use crate::support::files::temp_dir;
use proptest::prelude::*;
use winstorm_scenario::{load, load_file};
use winstorm_test_support::diagnostics;

/// The shipped scenarios to which random damage is applied.
const SHIPPED: [&str; 5] = [
    "basics/two-hosts",
    "basics/roaming",
    "wins/primary-failover",
    "wins/partition-heal",
    "wins/static-mappings",
];

/// A valid scenario that the test cases extend.
const BASE: &str = include_str!("../data/scenario_errors_base.toml");

fn read_file(name: &str) -> Result<String, String> {
    match name {
        "bad.lmhosts" => Ok("10.1.0.200 PRINTER\n10.1.0.201\n".to_string()),
        "skips.lmhosts" => Ok("10.1.0.300 PRINTER\n10.1.0.201 GATE\n".to_string()),
        _ => Err("No such file or directory (os error 2)".to_string()),
    }
}

#[test]
fn a_malformed_group_mask_is_refused() {
    let text = "title = 't'\nduration = '1h'\nsubnet.a = '10.1.0.0/24'\n\
                host.b = { on = 'a', wins.special_group_masks = ['41'] }";
    let errors = load(&winstorm::plugins(), "a.toml", text, &[], &read_file).unwrap_err();
    assert!(errors.to_string().contains("`41` is not a group mask"), "{errors}");
}

#[test]
fn a_list_of_hosts_is_told_to_name_them() {
    let text = "title = 't'\nduration = '1h'\nsubnet.a = '10.1.0.0/24'\n[[host]]\non = 'a'";
    let errors = load(&winstorm::plugins(), "a.toml", text, &[], &read_file).unwrap_err();
    assert!(errors.to_string().contains("write [host.NAME] above each entry"), "{errors}");
}

#[test]
fn every_case_has_its_diagnostics() {
    let cases = include_str!("../data/scenario_errors.toml");
    let found = diagnostics::of_cases(&winstorm::plugins(), BASE, cases, &read_file);
    insta::assert_snapshot!("diagnostics", found);
}

#[test]
fn a_service_on_invalid_hosts_causes_no_further_error() {
    for name in ["office", "'pc-{2..1}'"] {
        let text = format!("{BASE}host.{name} = {{ on = 'office', dhcp = true }}");
        assert_eq!(
            load(&winstorm::plugins(), "case.toml", &text, &[], &read_file).expect_err(name).len(),
            1
        );
    }
}

#[cfg(unix)]
#[test]
fn an_endless_file_is_an_error() {
    let output = |path: &std::path::Path| {
        load_file(&winstorm::plugins(), path, &[]).expect_err("no plan").to_string()
    };
    let folder = temp_dir();
    let path = folder.path().join("case.toml");
    for added in [
        "[[step]]\nat = '1h'\nimport_lmhosts = { on = 'wins-a', file = '/dev/zero' }",
        "[[step]]\nat = '1h'\nimport_reg = { on = 'wins-a', file = '/dev/zero' }",
        "host.more = { on = 'office', wins.lmhosts = '/dev/zero' }",
        "host.more = { on = 'office', registry = '/dev/zero' }",
    ] {
        std::fs::write(&path, format!("{BASE}{added}")).expect("written");
        assert!(output(&path).contains("in the scenario's folder"), "{}", output(&path));
    }
    let socket = "host.more = { on = 'office', registry = 'socket' }";
    let _socket = std::os::unix::net::UnixListener::bind(folder.path().join("socket"));
    std::fs::write(&path, format!("{BASE}{socket}")).expect("written");
    assert!(output(&path).contains("it is a device or a pipe"), "{}", output(&path));
    let large = std::fs::File::create(folder.path().join("large.reg")).expect("created");
    large.set_len(winstorm_base::NAMED_BYTES_MAX + 1).expect("a sparse file");
    let host = "host.more = { on = 'office', registry = 'large.reg' }";
    std::fs::write(&path, format!("{BASE}{host}")).expect("written");
    assert!(output(&path).contains("; export only the relevant keys"), "{}", output(&path));
    // The scenario itself may come through a pipe.
    assert!(output("/dev/zero".as_ref()).contains("exceeds the limit of 16777216 bytes"));
}

#[test]
fn labels_that_metrics_cannot_distinguish_are_rejected() {
    let fault =
        |label: &str| format!("[[fault]]\nlabel = \"{label}\"\nat = \"1h\"\ncrash = \"wins-a\"\n");
    let step = "[[step]]\nlabel = \"POWER cut\"\nat = \"2h\"\nboot = \"wins-a\"\n";
    let vary = "[vary.design]\n\"as it is\" = {}\n\"as-it-is\" = {}\n";
    for (added, expected) in [
        (fault("power cut") + &fault("Power: cut!"), "the label `power cut` is already in use"),
        (fault("power cut") + &fault("power-cut"), "both would be `power-cut`"),
        (fault("power cut") + step, "the label `power cut` is already in use"),
        (fault("!?"), "a label must contain a letter or a digit"),
        (vary.to_string(), "`design` already has an alternative `as it is`"),
    ] {
        let errors =
            load(&winstorm::plugins(), "case.toml", &format!("{BASE}{added}"), &[], &read_file);
        let found = errors.expect_err(&added).to_string();
        assert!(found.contains(expected), "{added}\n{found}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    /// A damaged file either still loads or yields printable diagnostics, and never causes a panic.
    #[test]
    fn damaged_files_never_panic(
        which in any::<prop::sample::Index>(),
        damage in prop::collection::vec((0u8..4, any::<prop::sample::Index>(), any::<u8>()), 1..6),
    ) {
        let file = which.get(&SHIPPED);
        let mut bytes = std::fs::read(format!("scenarios/{file}.toml")).expect("a shipped file");
        for (what, place, value) in damage {
            let mut lines: Vec<Vec<u8>> = bytes.split(|b| *b == b'\n').map(<[u8]>::to_vec).collect();
            let line = place.index(lines.len());
            match what {
                0 => drop(lines.remove(line)),
                1 => lines.insert(line, lines[line].clone()),
                2 if !lines[line].is_empty() => {
                    let at = usize::from(value) % lines[line].len();
                    lines[line][at] ^= 1 << (value % 7);
                }
                _ => lines[line].push(value & 0x7F),
            }
            bytes = lines.join(&b'\n');
            if bytes.is_empty() {
                bytes.push(b' ');
            }
        }
        let text = String::from_utf8_lossy(&bytes);
        match load(&winstorm::plugins(), file, &text, &[], &read_file) {
            Ok(plan) => prop_assert!(!plan.duration.is_zero()),
            Err(errors) => {
                prop_assert!(!errors.is_empty());
                prop_assert!(errors.to_string().starts_with("error: "));
            }
        }
    }
}
