//! Reads the golden bytes of packets in `tests/golden`.

use crate::files::{files_in, read_file, relative};
use std::path::PathBuf;

/// Offset of the browser frame in a packet without a scope.
pub const FRAME_AT: usize = 168;

/// Returns the directory of the golden files.
pub fn folder() -> PathBuf {
    crate::root().join("tests/golden")
}

/// Reads a golden file, which consists of hexadecimal digits, whitespace and `#` comments.
pub fn read(file: &str) -> Vec<u8> {
    parse_hex(&read_file(folder().join(file).with_extension("hex")))
}

/// Parses text in the format of the golden files.
pub fn parse_hex(text: &str) -> Vec<u8> {
    let digits: Vec<u8> = text
        .lines()
        .flat_map(|line| line.split('#').next().unwrap_or("").chars())
        .filter(|c| !c.is_whitespace())
        .map(|c| c.to_digit(16).unwrap_or_else(|| panic!("{text}: `{c}` is no digit")) as u8)
        .collect();
    assert!(digits.len().is_multiple_of(2), "{text}: half a byte");
    digits.as_chunks().0.iter().map(|[high, low]| high << 4 | low).collect()
}

/// Returns the file name, without `.hex`, and the bytes of each name service message.
pub fn name_service() -> Vec<(String, Vec<u8>)> {
    read_matching(|name| !name.contains('/') && !name.starts_with("winsrepl"))
}

/// Returns the file name, without `.hex`, and the bytes of each replication message.
pub fn replication() -> Vec<(String, Vec<u8>)> {
    read_matching(|name| name.starts_with("winsrepl"))
}

/// Returns the bytes of each packet for port 138.
pub fn browser_packets() -> Vec<Vec<u8>> {
    let files = read_matching(|name| name.starts_with("browser/"));
    files.into_iter().map(|(_, bytes)| bytes).collect()
}

/// Reads the files whose names `is_wanted` accepts, in the order of their names.
fn read_matching(is_wanted: fn(&str) -> bool) -> Vec<(String, Vec<u8>)> {
    let mut found = Vec::new();
    for path in files_in(&[folder()], &[".hex"]) {
        let name = relative(&path.with_extension(""), folder());
        if is_wanted(&name) {
            let bytes = read(&name);
            found.push((name, bytes));
        }
    }
    assert!(!found.is_empty(), "no golden file matches");
    found
}
