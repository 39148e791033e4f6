//! Imports the example configurations in Debian's packages of Kea, dhcpd and dnsmasq.

use crate::support::files::{arg, contents, read_file, temp_dir};
use crate::support::program::{imported, output_of};
use std::path::Path;
use winstorm_import::facts::ExportWarningKind::NotUnderstood;

/// The maximum number of lines of one example that may be listed as not understood.
const NOT_UNDERSTOOD_MAX: usize = 20;

/// Removes the `#` from the example settings. Prose has exactly one space after it.
fn with_examples_enabled(text: &str) -> String {
    let mut enabled = String::new();
    for line in text.split_inclusive('\n') {
        let setting = line.strip_prefix('#').filter(|rest| {
            !rest.starts_with(' ') || rest.starts_with("  ") && rest.contains([';', '{', '}'])
        });
        enabled += setting.unwrap_or(line);
    }
    enabled
}

#[test]
#[ignore = "needs the packages that tests/scripts/dhcp/examples.sh unpacks"]
#[expect(clippy::disallowed_methods, reason = "the examples are not part of the repository")]
fn every_dhcpv4_example_imports_unless_it_has_only_comments() {
    let root = std::env::var("WINSTORM_DHCP_EXAMPLES").expect("see tests/scripts/dhcp/examples.sh");
    let mut examples = Vec::new();
    for (path, bytes) in contents(Path::new(&root)) {
        let (name, text) = (format!("{path:?}"), String::from_utf8_lossy(&bytes).into_owned());
        if name.contains("dhcpd.conf") || name.contains("dnsmasq.conf") {
            examples.push((format!("{name}, enabled"), with_examples_enabled(&text)));
            examples.push((name, text));
        } else if text.contains("\"Dhcp4\"") {
            examples.push((name, text));
        }
    }
    assert!(examples.len() >= 36, "only {} examples in {root}", examples.len());
    let folder = temp_dir();
    let path = folder.path().join("example");
    for (name, text) in examples {
        println!("{name}");
        std::fs::write(&path, &text).unwrap();
        let mut settings = text.lines().map(str::trim).filter(|line| !line.starts_with(['#', '/']));
        if settings.clone().all(str::is_empty) {
            assert!(output_of(2, &["import", arg(&path)]).contains("only comments"));
            continue;
        }
        let (_folder, scenario) = imported(&[arg(&path)]);
        if settings.any(|line| {
            line.contains("\"pool\"")
                || line.starts_with("dhcp-range=")
                || line.starts_with("range ")
        }) {
            assert!(read_file(scenario).contains("dhcp_server"), "the pools are missing");
        }
        let warnings = winstorm_import_fixtures::scenarios::file("example", &text).warnings;
        let listed = warnings.iter().filter(|warning| warning.kind == NotUnderstood);
        assert!(listed.count() <= NOT_UNDERSTOOD_MAX, "{warnings:#?}");
    }
}
