//! Lists the files in `scenarios/`, so that `examples.rs` can compile them into the program.

#![expect(clippy::disallowed_methods, reason = "a build script reads and writes files")]

use std::path::Path;
use std::{env, fs, io};

fn main() -> io::Result<()> {
    const FOLDER: &str = "../../../scenarios";
    println!("cargo::rerun-if-changed={FOLDER}");
    let mut folders = vec![String::new()];
    let mut entries = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(Path::new(FOLDER).join(&folder))? {
            let entry = entry?;
            let name = format!("{folder}{}", entry.file_name().display());
            if entry.file_type()?.is_dir() {
                folders.push(name + "/");
            } else if [".toml", ".lmhosts", ".reg"].iter().any(|suffix| name.ends_with(suffix)) {
                let path = std::path::absolute(entry.path())?;
                entries.push(format!("({name:?}, include_bytes!({path:?})),\n"));
            }
        }
    }
    entries.sort();
    let out = env::var_os("OUT_DIR").expect("Cargo sets OUT_DIR");
    fs::write(Path::new(&out).join("examples.rs"), format!("&[\n{}]", entries.concat()))
}
