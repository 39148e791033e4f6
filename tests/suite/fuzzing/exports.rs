//! Fuzz target for the export readers. Any input must yield facts or advice, without terminal
//! control characters.

use super::Features;
use winstorm_base::hash_bytes;
use winstorm_import::formats::read;
use winstorm_import_fixtures::formats::{samples, tdb};
use winstorm_wire::{CodePage, is_host_address};

pub(crate) fn export(bytes: &[u8], features: &mut Features) {
    let export = match read("file", bytes, CodePage::DEFAULT) {
        Ok(export) => export,
        Err(why) => return features.variant(0, &why),
    };
    features.shape(1, &export.format);
    for warning in &export.warnings {
        features.reach(2, hash_bytes([export.format, warning.why].concat().as_bytes()));
        assert!(!warning.text.contains(char::is_control));
    }
    assert!(
        export.records.iter().flat_map(|record| &record.addresses).all(|&a| is_host_address(a))
    );
    for scope in export.dhcp.iter().flat_map(|server| &server.scopes) {
        for &(first, last) in scope.ranges.iter().chain(&scope.excluded) {
            assert!(first <= last && scope.subnet.has_host(first) && scope.subnet.has_host(last));
        }
    }
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let entry =
        b"\x67\x19\x01\x26\x01\0\0\0name=A,type=0x20\0address\0\x01\0\0\0\x08\0\0\x0010.7.3.4\0";
    let texts = samples().into_iter().map(|(_, text)| text.into_bytes());
    texts.chain([tdb(0, b"DN=A\0", entry)]).collect()
}
