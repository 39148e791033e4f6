//! Runs the commands of the README, the tutorial and the walkthroughs, and checks that the pages
//! show their output. `cargo xtask regenerate` rewrites the output and the pictures.
//!
//! Every line of an `sh` block that starts with `winstorm` or `cargo run --release --` is run, in
//! order, in a temporary folder. A comment on the line above a block or an image controls it:
//!
//! | comment | meaning |
//! |---|---|
//! | `<!-- file: NAME -->` | The block is saved as the file NAME. |
//! | `<!-- exit: N -->` | The block's commands must exit with code N instead of 0. |
//! | `<!-- output -->` | The block is the output of the last command, without the elapsed time. |
//! | `<!-- output: A; B -->` | The same, but only the paragraphs that start with A or B. |
//! | `<!-- source: PATH -->` | The block is a copy of the file PATH. With `; A`, only of the paragraph A. |
//! | `<!-- image: PATH -->` | The image is a copy of the file PATH, after the page's last command. |
//! | `<!-- screenshot -->` | The image comes from `cargo xtask screenshots`, and is not compared. |
//! | `<!-- saved sweep -->` | The image or command is that of a slow sweep, which the step `sweeps` checks. |
//!
//! The commands of every other page of the book are pasted into a shell, which must not refuse them. Only
//! those for Windows and those with `--allow-programs` are left out. These comments apply there:
//!
//! | comment | meaning |
//! |---|---|
//! | `<!-- file: NAME -->`, `<!-- exit: N -->` | As above. |
//! | `<!-- given: COMMAND -->` | The command first creates a file that stands for one of the reader. |
//! | `<!-- needs: WHAT -->` | The block is not run, because no test has what it needs. |
//!
//! `winstorm view` does not end by itself, so `check` is run on its file instead.
//!
//! The commands take hundreds of runs, so `cargo test` ignores them. The environment
//! variable `WINSTORM` names a program to use instead of the one that Cargo built.

use crate::support::files::{files_in, read_file, temp_dir};
use crate::support::program::{CommandExt, PROGRAM};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;
use winstorm_test_support::generated;

const COMMAND_PREFIXES: [&str; 2] = ["winstorm ", "cargo run --release -- "];
/// The one chapter of the tutorial that needs more than winstorm.
const PROGRAM_CHAPTER: &str = "docs/guide/tutorial/9-own-server.md";
/// The pages and folders of the book whose output the `generated_` tests check.
const JOBS: [&str; 3] = ["docs/guide/jobs.md", "docs/guide/ci.md", "docs/guide/rust.md"];
const TUTORIAL: &str = "docs/guide/tutorial";
const STORIES: &str = "docs/guide/stories";
const YOUR_CLUSTER: &str = "docs/guide/your-cluster.md";

/// Returns a temporary folder with the files of the checkout that pages refer to.
fn checkout() -> TempDir {
    let folder = temp_dir();
    let folders = [
        "scenarios",
        "docs/guide/retire",
        "docs/guide/your-cluster",
        "examples/python-name-server",
    ];
    for path in files_in(&folders, &[""]) {
        let copy = folder.path().join(&path);
        fs::create_dir_all(copy.parent().expect("a parent")).expect("the folder is writable");
        fs::copy(path, copy).expect("the folder is writable");
    }
    folder
}

/// Runs `winstorm` in `folder`, and returns its output, or its error message if `code` is 2.
#[allow(clippy::disallowed_methods, reason = "the environment can select a faster build")]
fn run(folder: &Path, arguments: &str, code: i32) -> String {
    assert!(!arguments.contains(['\'', '\\', '#']), "cmd.exe misreads `{arguments}`");
    let program = std::env::var_os("WINSTORM").unwrap_or_else(|| PROGRAM.into());
    let mut is_quoted = false;
    let words = arguments.split(|character| {
        is_quoted ^= character == '"';
        character == ' ' && !is_quoted
    });
    let words = words.map(|word| word.trim_matches('"'));
    let mut command = Command::new(std::path::absolute(program).expect("a path"));
    let output = command.current_dir(folder).args(words).finish().expect_code(code);
    match code {
        2 => output.stderr,
        _ => without_elapsed_time(arguments, &output.stdout),
    }
}

/// Removes the elapsed time from the heading of a summary.
fn without_elapsed_time(arguments: &str, text: &str) -> String {
    if arguments.starts_with("run ") && text.contains("digest ") {
        // Which facts fit on the title line depends on the length of the elapsed time.
        let (opening, rest) = text.split_at(text.find("\n\n").map_or(text.len(), |end| end + 1));
        let (mut title, mut others, mut digest) = (Vec::new(), String::new(), "");
        for (number, line) in opening.lines().enumerate() {
            if number > 0 && !line.contains("digest ") {
                others.extend([line, "\n"]);
                continue;
            }
            for fact in line.trim().split(" · ") {
                match fact.find(" simulated in ") {
                    Some(at) => title.push(&fact[..at + " simulated".len()]),
                    None if fact.starts_with("digest ") => digest = fact,
                    None => title.push(fact),
                }
            }
        }
        format!("{}\n{others}      {digest}\n{rest}", title.join(" · "))
    } else if arguments.starts_with("sweep ") && !text.contains(" scenarios: ") {
        // The elapsed time ends the list of facts, and a line break can fall anywhere in it.
        let (title, facts) = text.split_once(" · ").expect("a list of facts");
        let start = facts.replace('\n', " ").find(" in ").expect("an elapsed time");
        let (_, rest) = facts[start..].split_once("s\n").expect("a unit");
        format!("{title} · {}\n{rest}", facts[..start].trim_end())
    } else {
        text.to_string()
    }
}

/// Returns the paragraphs of `text` that begin with one of `starts`, with `...` for each gap.
fn excerpt(text: &str, starts: &str) -> String {
    let paragraphs =
        Vec::from_iter(text.split("\n\n").map(|paragraph| paragraph.trim_matches('\n')));
    let mut shown = vec!["..."; paragraphs.len()];
    for start in starts.split("; ") {
        let index =
            paragraphs.iter().position(|paragraph| paragraph.trim_start().starts_with(start));
        let index = index.unwrap_or_else(|| panic!("no paragraph starts with {start:?}:\n{text}"));
        shown[index] = paragraphs[index];
    }
    shown.dedup();
    (shown.join("\n\n") + "\n").replace("\n\n...\n", "\n...\n").replace("...\n\n", "...\n")
}

/// Follows the page at `path` as a reader would, and checks its output blocks and images.
fn check_page(path: &Path, folder: &Path) {
    let text = read_file(path);
    let (mut page, mut output, mut marker) = (String::new(), String::new(), None);
    let (mut lines, mut images) = (text.lines(), Vec::new());
    while let Some(line) = lines.next() {
        page.extend([line, "\n"]);
        let comment = line.strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" -->"));
        let next_marker = comment.map(|text| text.split_once(": ").unwrap_or((text, "")));
        let marker = std::mem::replace(&mut marker, next_marker);
        let Some(language) = line.strip_prefix("```") else {
            if let Some((_, target)) = line.split_once("](").filter(|_| line.starts_with("![")) {
                if matches!(marker, Some(("screenshot" | "saved sweep", ""))) {
                    continue;
                }
                let Some(("image", source)) = marker else { panic!("no marker checks {line}") };
                images
                    .push((folder.join(source), path.with_file_name(target.trim_end_matches(')'))));
            } else {
                assert_eq!(marker, None, "{}: the marker applies to nothing", path.display());
            }
            continue;
        };
        let body = lines.by_ref().take_while(|line| *line != "```");
        let mut body = String::from_iter(body.flat_map(|line| [line, "\n"]));
        match (language, marker) {
            ("text", Some(("output", ""))) => body.clone_from(&output),
            ("text", Some(("output", starts))) => body = excerpt(&output, starts),
            ("rust" | "toml", Some(("source", source))) => {
                body = match source.split_once("; ") {
                    Some((path, start)) => excerpt(&read_file(path), start).replace("...\n", ""),
                    None => read_file(source),
                };
            }
            ("toml", Some(("file", name))) => {
                fs::write(folder.join(name), &body).expect("the folder is writable");
            }
            ("sh", None | Some(("exit", _))) => {
                let code = marker.map_or(0, |(_, code)| code.parse().expect("an exit code"));
                for line in body.lines() {
                    if let Some(rest) =
                        COMMAND_PREFIXES.iter().find_map(|prefix| line.strip_prefix(prefix))
                    {
                        let check = rest.strip_prefix("view ").map(|file| format!("check {file}"));
                        output = run(folder, check.as_deref().unwrap_or(rest), code);
                    }
                }
            }
            ("sh", Some(("saved sweep", ""))) => {
                // The step `sweeps` runs only the commands of the book.
                let book = String::from_iter(files_in(&["docs"], &[".md"]).iter().map(read_file));
                assert!(book.contains(&body), "{}: the book has no {body}", path.display());
            }
            // A job for a CI server, or a command for Windows, cannot run here. Its page says so.
            ("yaml" | "powershell", None) => {}
            _ => panic!("{}: cannot check a `{language}` block after {marker:?}", path.display()),
        }
        page.extend([&body, "```\n"]);
    }
    assert!(!output.is_empty(), "{} has no commands", path.display());
    generated::check(path, page);
    // Images come last, because a page can show one above the command that writes it.
    for (source, target) in images {
        generated::check(target, read_file(source));
    }
}

fn check_pages(pages: &[PathBuf], folder: &TempDir) {
    assert!(!pages.is_empty());
    pages.iter().for_each(|page| check_page(page, folder.path()));
}

#[test]
#[ignore = "needs hundreds of runs"]
fn generated_readme_shows_what_its_commands_print() {
    check_pages(&["README.md".into()], &checkout());
    check_pages(&["results/README.md".into()], &temp_dir());
    check_pages(&JOBS.map(PathBuf::from), &temp_dir());
}

#[test]
#[ignore = "needs hundreds of runs"]
fn generated_tutorial_works_in_an_empty_folder() {
    let mut pages = files_in(&[TUTORIAL], &[".md"]);
    pages.retain(|page| page != Path::new(PROGRAM_CHAPTER));
    check_pages(&pages, &temp_dir());
}

#[test]
#[ignore = "needs Python on Linux"]
fn generated_chapter_on_programs_works_in_a_checkout() {
    check_pages(&[PROGRAM_CHAPTER.into()], &checkout());
}

#[test]
#[ignore = "needs hundreds of runs"]
fn generated_walkthroughs_show_what_their_commands_print() {
    check_pages(&files_in(&[STORIES], &[".md"]), &checkout());
    check_pages(&[YOUR_CLUSTER.into()], &checkout());
}

/// Returns the commands of `page` that a test can run, each with the exit code that the page states.
#[cfg(unix)]
fn commands_of(page: &str) -> Vec<(String, Option<i32>)> {
    let page = page.replace("\\\n", "");
    let (mut lines, mut commands, mut marker) = (page.lines().map(str::trim), Vec::new(), None);
    while let Some(line) = lines.next() {
        let comment = line.strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" -->"));
        let marker = std::mem::replace(&mut marker, comment.and_then(|text| text.split_once(": ")));
        let Some(language) = line.strip_prefix("```") else { continue };
        let body = Vec::from_iter(lines.by_ref().take_while(|line| *line != "```"));
        let code = match (language, marker) {
            ("toml", Some(("file", name))) => {
                commands
                    .push((format!("cat > {name} << 'END'\n{}\nEND", body.join("\n")), Some(0)));
                continue;
            }
            ("text" | "toml" | "powershell", _) | (_, Some(("needs", _))) => continue,
            (_, Some(("given", command))) => {
                commands.push((command.to_string(), Some(0)));
                None
            }
            (_, Some(("exit", code))) => Some(code.parse().expect("an exit code")),
            _ => None,
        };
        for line in body.into_iter().filter(|line| !line.contains("--allow-programs")) {
            let line = line.trim_start_matches("$ ");
            let Some(rest) = COMMAND_PREFIXES.iter().find_map(|prefix| line.strip_prefix(prefix))
            else {
                continue;
            };
            let rest = match rest.strip_prefix("view ").map(str::trim_start) {
                Some(file) if !file.starts_with('#') => format!("check {file}"),
                Some(_) => continue,
                None => rest.to_string(),
            };
            commands.push((format!("winstorm {rest}"), code));
        }
    }
    commands
}

#[test]
#[cfg(unix)]
#[ignore = "needs thousands of runs"]
fn the_commands_of_all_other_pages_are_accepted() {
    let followed = [&JOBS[..], &[TUTORIAL, STORIES, YOUR_CLUSTER]].concat();
    let mut pages = files_in(&["docs"], &[".md"]);
    pages.retain(|page| !followed.iter().any(|own| page.starts_with(own)));
    let (mut pasted, mut refused) = (0, String::new());
    for page in pages {
        let folder = std::cell::LazyCell::new(checkout);
        for (line, code) in commands_of(&read_file(&page)) {
            let output = crate::support::program::paste(folder.path(), &line);
            pasted += 1;
            if !code.map_or(matches!(output.code, Some(0 | 1 | 5)), |_| output.code == code) {
                refused += &format!("{}: {line}\n{}\n", page.display(), output.stderr);
            }
        }
    }
    assert!(refused.is_empty(), "{refused}");
    assert!(pasted >= 50, "only {pasted} commands were found");
}

#[test]
fn elapsed_time_and_its_line_breaks_are_removed() {
    for text in [
        "PASS  a in b · seed 1 · 1 h simulated in 1 ms · digest 0f\n",
        "PASS  a in b · seed 1\n      1 h simulated in 1 min 2 s · digest 0f\n",
    ] {
        let expected = "PASS  a in b · seed 1 · 1 h simulated\n      digest 0f\n";
        assert_eq!(without_elapsed_time("run a.toml", text), expected);
    }
    for elapsed in [" in 2 ms", "\n      in 2 s", " in\n      2 s", " in 1 min\n      2 s"] {
        let text = format!("PASS  a in b\n      a.toml · 2 runs{elapsed}\n      2 passed\n");
        let expected = "PASS  a in b\n      a.toml · 2 runs\n      2 passed\n";
        assert_eq!(without_elapsed_time("sweep a.toml", &text), expected);
    }
}

#[test]
fn an_excerpt_marks_each_gap_once() {
    assert_eq!(excerpt("a\n\nb\n\nc\n\nd\n 1\n\ne\n\nf\n", "a; d; e"), "a\n...\nd\n 1\n\ne\n...\n");
}
