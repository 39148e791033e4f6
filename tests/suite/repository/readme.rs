//! Checks the length of the README and the manual, and the main commands. `walkthroughs` checks the output.

use crate::support::assert_contains;
use crate::support::files::{files_in, read_file};
use std::path::Path;

fn words_in(path: impl AsRef<Path>) -> usize {
    read_file(path).split_whitespace().count()
}

#[test]
fn the_readme_has_at_most_800_words() {
    let words = words_in("README.md");
    assert!(words <= 800, "README.md has {words} words; move details to the book");
}

#[test]
fn the_book_and_the_results_have_at_most_155000_words() {
    let words: usize = files_in(&["docs", "results"], &[".md"]).iter().map(words_in).sum();
    assert!(words <= 155_000, "the book and the results have {words} words");
}

#[test]
fn the_readme_has_the_two_commands() {
    let commands = "cargo run --release -- run scenarios/wins/primary-failover.toml \
                    --out out/primary-failover\ncargo test --release\n";
    assert_contains(&read_file("README.md"), &[commands]);
}
