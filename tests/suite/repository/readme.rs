//! Checks the size and the main commands of README.md. `walkthroughs` checks its output blocks.

use crate::support::assert_contains;
use crate::support::files::read_file;

#[test]
fn the_readme_is_at_most_9000_bytes() {
    let size = read_file("README.md").len();
    assert!(size <= 9000, "README.md has {size} bytes; move details to the book");
}

#[test]
fn the_readme_has_the_two_commands() {
    let commands = "cargo run --release -- run scenarios/wins/primary-failover.toml \
                    --out out/primary-failover\ncargo test --release\n";
    assert_contains(&read_file("README.md"), &[commands]);
}
