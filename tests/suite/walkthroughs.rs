//! Checks that the walkthroughs in `docs/stories` show what their commands print. A block that
//! begins with `$ winstorm` contains that command's standard output, or the failures in the case of
//! a sweep.
//!
//! The commands take hundreds of runs, so only release builds check them.
//! `cargo xtask regenerate` regenerates the blocks.

use crate::support::assert_contains;
use crate::support::files::{files_in, read_file, temp_dir};
use crate::support::program::expect_code;
use winstorm_test_support::generated;

const OPENING: &str = "```\n$ winstorm ";

fn printed(command: &str) -> String {
    let out = temp_dir();
    let words = command.split(' ').map(|word| {
        if word.starts_with("out/") { out.path().into() } else { std::ffi::OsString::from(word) }
    });
    let is_sweep = command.starts_with("sweep");
    let text = expect_code(is_sweep.into(), &Vec::from_iter(words)).stdout;
    match text.split("\n\n").find(|part| is_sweep && part.starts_with("failures")) {
        Some(failures) => format!("...\n{failures}\n...\n"),
        None => text,
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs hundreds of runs; use --release")]
fn generated_walkthroughs_show_what_their_commands_print() {
    let pages = files_in(&["docs/stories"], &[".md"]);
    assert_eq!(pages.len(), 3);
    for path in pages {
        let known = read_file(&path);
        let mut blocks = known.split(OPENING);
        let mut right = blocks.next().expect("its beginning").to_string();
        for block in blocks {
            let (command, (_, prose)) =
                block.lines().next().zip(block.split_once("```\n")).expect("a block");
            right += &format!("{OPENING}{command}\n{}```\n{prose}", printed(command));
        }
        for verb in ["sweep", "why", "shrink"] {
            assert_contains(&right, &[&format!("{OPENING}{verb}")]);
        }
        generated::check(&path, right);
    }
}
