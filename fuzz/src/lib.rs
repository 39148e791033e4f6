//! Support code for the fuzz targets.

use std::fs;
use std::path::Path;

/// Writes `seeds` to `corpus/TARGET`, where both run.sh and `cargo fuzz` keep the corpus.
///
/// # Panics
///
/// Panics if a file cannot be written.
pub fn write_seeds(target: &str, seeds: impl IntoIterator<Item = impl AsRef<[u8]>>) {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus").join(target);
    fs::create_dir_all(&corpus).expect("cannot create the corpus directory");
    for (number, seed) in seeds.into_iter().enumerate() {
        fs::write(corpus.join(format!("seed-{number}")), seed).expect("cannot write a seed");
    }
}
