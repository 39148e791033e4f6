//! Tests `winstorm import` on a folder with a damaged file.

use crate::support::assert_contains;
use crate::support::files::{arg, temp_dir};
use crate::support::program::expect_code;
use std::fs;
use winstorm_import_fixtures::formats::DHCPD;

#[test]
fn a_damaged_capture_does_not_abort_an_import() {
    let folder = temp_dir();
    fs::write(folder.path().join("dhcpd.conf"), DHCPD).unwrap();
    fs::write(folder.path().join("cut.pcap"), b"\xD4\xC3\xB2\xA1\x02\0\x04\0\0\0").unwrap();
    let output = expect_code(0, &["import", arg(folder.path())]).stdout;
    assert_contains(&output, &["impact.unread", "cut.pcap"]);
}
