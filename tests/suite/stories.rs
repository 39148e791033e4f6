//! Checks that the walkthroughs in `docs/stories` show what their commands print. A block that
//! begins with `$ winstorm` contains that command's standard output, or the failures in the case of
//! a sweep.
//!
//! The commands take hundreds of runs, so only release builds check them.
//! `cargo xtask regenerate` regenerates the blocks.

use crate::tidy::files;
use std::process::Command;
use winstorm_test_support::generated;

const OPENING: &str = "```\n$ winstorm ";

fn printed(command: &str) -> String {
    let out = tempfile::tempdir().expect("a folder");
    let words = command.split(' ').map(|word| {
        if word.starts_with("out/") { out.path().into() } else { std::ffi::OsString::from(word) }
    });
    let output =
        Command::new(env!("CARGO_BIN_EXE_winstorm")).args(words).output().expect("it starts");
    let (text, is_sweep) = (String::from_utf8_lossy(&output.stdout), command.starts_with("sweep"));
    assert_eq!(output.status.code(), Some(is_sweep.into()), "{command}: {output:?}");
    match text.split("\n\n").find(|part| is_sweep && part.starts_with("failures")) {
        Some(failures) => format!("...\n{failures}\n...\n"),
        None => text.into_owned(),
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "hundreds of runs; needs --release")]
fn generated_stories_show_what_their_commands_print() {
    let stories = files(&["docs/stories"], &[".md"]);
    assert_eq!(stories.len(), 3);
    for path in stories {
        let known = std::fs::read_to_string(&path).expect("a story");
        let mut blocks = known.split(OPENING);
        let mut right = blocks.next().expect("its beginning").to_string();
        for block in blocks {
            let (command, (_, prose)) =
                block.lines().next().zip(block.split_once("```\n")).expect("a block");
            right += &format!("{OPENING}{command}\n{}```\n{prose}", printed(command));
        }
        assert!(
            ["sweep", "why", "shrink"]
                .iter()
                .all(|verb| right.contains(&format!("{OPENING}{verb}")))
        );
        generated::check(&path, right);
    }
}
