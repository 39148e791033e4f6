//! The checksum of a crate's sources, from which the identity of a build is made.
//!
//! Each crate reads only its own folder, so a packaged crate has the same checksum as a checkout.

#![expect(clippy::disallowed_methods, reason = "runs in the compiler")]

use proc_macro2::{Span, TokenStream};
use quote::quote;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{env, fs, io};
use syn::Error;

pub(crate) fn expand() -> Result<TokenStream, Error> {
    let root = env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    let root = root.ok_or_else(|| Error::new(Span::call_site(), "this macro needs Cargo"))?;
    let (names, checksum) = checksum_of(&root).map_err(|error| {
        Error::new(Span::call_site(), format!("cannot read {}: {error}", root.display()))
    })?;
    // The compiler does not read the modules of other platforms and features. Including them makes
    // Cargo build the crate again when one of them changes.
    Ok(quote!({
        #(const _: &[u8] = include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/", #names));)*
        #checksum
    }))
}

/// Returns the names of the sources below `root`, and the checksum of their names and lines.
fn checksum_of(root: &Path) -> io::Result<(Vec<String>, u32)> {
    let mut names = BTreeSet::new();
    find_sources(root, "", &mut names)?;
    let mut checksum = crc32fast::Hasher::new();
    for name in &names {
        checksum.update(name.as_bytes());
        // Git may have changed the line endings for Windows.
        checksum.update(fs::read_to_string(root.join(name))?.replace("\r\n", "\n").as_bytes());
    }
    Ok((Vec::from_iter(names), checksum.finalize()))
}

/// Adds the sources in the subfolder `inside`, which is empty or ends in `/`.
fn find_sources(root: &Path, inside: &str, names: &mut BTreeSet<String>) -> io::Result<()> {
    for entry in fs::read_dir(root.join(inside))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_test = name == "tests" || name == "tests.rs";
        let is_cargo_output = inside.is_empty() && name == "target";
        if is_test || is_cargo_output || name.starts_with('.') {
            continue;
        }
        if entry.file_type()?.is_dir() {
            find_sources(root, &format!("{inside}{name}/"), names)?;
        } else if name.ends_with(".rs") {
            names.insert(format!("{inside}{name}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checksum(files: &[(&str, &str)]) -> u32 {
        let root = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        checksum_of(root.path()).unwrap().1
    }

    #[test]
    fn the_checksum_follows_the_sources_and_nothing_else() {
        let lib = ("lib.rs", "mod a;\n");
        let plain = checksum(&[lib, ("a/mod.rs", "fn f() {}\n")]);
        assert_ne!(plain, checksum(&[lib, ("a/mod.rs", "fn g() {}\n")]));
        assert_ne!(plain, checksum(&[lib, ("b/mod.rs", "fn f() {}\n")]));
        let elsewhere = [
            ("a/mod.rs", "fn f() {}\r\n"),
            lib,
            ("a/tests.rs", "x"),
            ("tests/main.rs", "x"),
            ("target/out.rs", "x"),
            (".#lib.rs", "x"),
            ("Cargo.toml", "x"),
        ];
        assert_eq!(plain, checksum(&elsewhere));
    }
}
