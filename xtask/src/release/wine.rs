//! Tests `winstorm.exe` under Wine. Commands run in Wine's `cmd`, in a copy of the repository's
//! scenarios and documents.
//!
//! Wine cannot show everything: it does not report closed UDP ports, and it does not deliver
//! Ctrl-Break to a handler. PowerShell is not tested either.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use xshell::{Shell, cmd};

use crate::process::ANY_VERDICT;

/// A scenario whose hosts are named like Windows devices.
const SCENARIO: &str = r#"title = "devices"
duration = "10min"
subnet.office = "10.0.0.0/24"
host.prn = { on = "office", wins = true }
host.com1 = { on = "office", wins = true }
host.client = { on = "office", nbt = { servers = ["prn"] } }
"#;

type Test = fn(&Shell) -> Result<()>;

const TESTS: [(&str, Test); 7] = [
    ("wildcards are expanded, and a pattern without a match is an error", wildcards),
    ("a printed command with quotes, spaces and backslashes repeats the run", quoting),
    ("Ctrl-C stops a sweep with exit code 130 and keeps its results", ctrl_c),
    ("an open runs.csv leaves the output folder unchanged", open_file),
    ("hosts named like devices are exported, and Thumbs.db is ignored", file_names),
    ("redirected output is ASCII and has Windows path separators", redirected_output),
    ("`serve` says that it needs Linux", |sh| {
        expect(sh, "winstorm-wins serve --store s", 2, "Linux")
    }),
];

/// Tests the programs in `files`, in a new folder within `work`, and prints a line for each test.
/// Scenarios with more than `events_max` events are left out of the comparison of digests.
pub(super) fn test(sh: &Shell, files: &Path, work: &Path, events_max: u64) -> Result<()> {
    let (readme, digests) = (sh.read_file("README.md")?, sh.read_file("tests/digests.txt")?);
    let sh = &prepare(sh, files, work)?;
    let mut failures = 0;
    let mut report = |name: &str, result: Result<()>| match result {
        Ok(()) => println!("ok       {name}"),
        Err(error) => {
            failures += 1;
            println!("FAILED   {name}\n{error:#}");
        }
    };
    for (name, test) in TESTS {
        report(name, test(sh));
    }

    let runs = moderate_runs(&digests, events_max);
    let name = format!("{} runs of up to {events_max} events match tests/digests.txt", runs.len());
    report(&name, compare_digests(sh, &runs));

    println!("\nThe README's commands in cmd, and (indented) the commands that they suggest:");
    let commands = readme_commands(&readme);
    if commands.is_empty() {
        report("README.md", Err(anyhow::anyhow!("no commands were found")));
    }
    for command in commands {
        if command.split(' ').any(|word| word == "--server") {
            println!("skipped  {command} (needs a network)");
            continue;
        }
        let output = try_command(sh, &command);
        let suggested = output.as_deref().map(suggested_commands).unwrap_or_default();
        report(&command, output.map(drop));
        for command in suggested {
            report(&format!("  {command}"), try_command(sh, &command).map(drop));
        }
    }
    // This stops only the server of the private WINEPREFIX.
    cmd!(sh, "wineserver --kill").quiet().ignore_status().run()?;
    ensure!(failures == 0, "{failures} tests of winstorm.exe failed");
    println!("\nAll tests passed.");
    Ok(())
}

/// Starts a private Wine installation, and returns a shell in the folder with the programs.
fn prepare(sh: &Shell, files: &Path, work: &Path) -> Result<Shell> {
    let dir = sh.create_dir(work.join("test"))?;
    cmd!(sh, "cp -r scenarios docs {files}/winstorm.exe {files}/winstorm-wins.exe {dir}").run()?;
    let gcc = || cmd!(sh, "x86_64-w64-mingw32-gcc -o");
    gcc().arg(dir.join("disturb.exe")).arg("xtask/wine/disturb.c").run()?;
    let library = ["-shared", "xtask/wine/bcryptprimitives.c", "-ladvapi32"];
    gcc().arg(dir.join("bcryptprimitives.dll")).args(library).run()?;

    let sh = sh.clone();
    sh.change_dir(dir);
    sh.write_file("devices.toml", SCENARIO)?;
    sh.set_var("WINEPREFIX", sh.create_dir(work.join("wine"))?);
    sh.set_var("WINEDEBUG", "-all");
    sh.set_var("WINEDLLOVERRIDES", "mscoree,mshtml=");
    sh.set_var("LC_ALL", "C.UTF-8");
    // Wine's background processes must not inherit a pipe, whose reader would wait for them.
    for command in [cmd!(sh, "wineserver --persistent=600"), cmd!(sh, "wine wineboot --init")] {
        let status = Command::from(command).stdout(Stdio::null()).stderr(Stdio::null()).status()?;
        ensure!(status.success(), "cannot start Wine: {status}");
    }
    Ok(sh)
}

/// Runs `line` as if it were pasted into cmd. Returns standard output followed by standard error,
/// or an error if the exit code is not one of `accepted`.
fn paste(sh: &Shell, line: &str, accepted: &[i32]) -> Result<String> {
    // Unlike the prompt, a batch file needs percent signs to be doubled.
    let batch = format!("@{}\r\n@exit %errorlevel%\r\n", line.replace('%', "%%"));
    sh.write_file("pasted.bat", batch)?;
    let output = cmd!(sh, "wine cmd /c pasted.bat").ignore_status().output()?;
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let is_accepted = output.status.code().is_some_and(|code| accepted.contains(&code));
    ensure!(is_accepted, "{line}\n{text}{}", output.status);
    Ok(text)
}

/// Runs a documented command, and returns its output. `view` runs until it is stopped, so it must
/// serve its page instead.
fn try_command(sh: &Shell, line: &str) -> Result<String> {
    let Some(arguments) = line.strip_prefix("winstorm view").map(str::split_whitespace) else {
        return paste(sh, line, ANY_VERDICT);
    };
    let mut view = Command::from(cmd!(sh, "wine winstorm.exe view --no-open {arguments...}"));
    let mut server = view.stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let url = server.stdout.take().and_then(|pipe| BufReader::new(pipe).lines().next()?.ok());
    let page = cmd!(sh, "curl --silent --fail --max-time 60 --noproxy 127.0.0.1 {url...}").read();
    server.kill().and_then(|()| server.wait())?;
    ensure!(page?.contains("view.js"), "the page lacks its script");
    Ok(String::new())
}

/// Runs `line`, which must exit with `code` and print `wanted`.
fn expect(sh: &Shell, line: &str, code: i32, wanted: &str) -> Result<()> {
    let text = paste(sh, line, &[code])?;
    ensure!(text.contains(wanted), "{line}\n{text}`{wanted}` is missing");
    Ok(())
}

/// Runs `line`, which must print a JSON summary, and returns the run's digest.
fn digest_of(sh: &Shell, line: &str) -> Result<String> {
    let text = paste(sh, &format!("{line} --format json"), ANY_VERDICT)?;
    // Warnings may follow the summary.
    let mut values = serde_json::Deserializer::from_str(&text).into_iter::<serde_json::Value>();
    let summary = values.next().context("nothing was printed")??;
    Ok(summary["digest"].as_str().context("the summary has no digest")?.into())
}

fn wildcards(sh: &Shell) -> Result<()> {
    expect(sh, r"winstorm check scenarios\basics\*.TOML", 0, r"basics\two-hosts.toml")?;
    expect(sh, "winstorm import docs/guide/retire/*.txt --out imported.toml", 0, "imported.toml")?;
    expect(sh, "winstorm audit *.pcap", 2, "no file matches")
}

fn quoting(sh: &Shell) -> Result<()> {
    sh.write_file("it's here/a & b.toml", SCENARIO)?;
    let line = r#"winstorm run "it's here\a & b.toml" --set "host.client.nbt.servers=[""com1"", ""prn""]""#;
    let suggested = suggested_commands(&paste(sh, line, &[0])?);
    let again = suggested.first().context("no command was printed")?;
    ensure!(digest_of(sh, line)? == digest_of(sh, again)?, "{again}\nhas another digest");
    Ok(())
}

/// Sends Ctrl-C to a long sweep. `script` provides the terminal that Wine needs for a console.
fn ctrl_c(sh: &Shell) -> Result<()> {
    let sweep = "winstorm sweep devices.toml --seeds 1..1000000 --out stopped";
    let line = format!("wine disturb.exe ctrl-c stopped/unfinished-1.jsonl '{sweep}'");
    let output = cmd!(sh, "script -qec {line} /dev/null").ignore_status().output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.code() == Some(130), "{text}{}", output.status);
    ensure!(sh.read_file("stopped/runs.csv")?.lines().count() > 1, "no run was kept");
    Ok(())
}

fn open_file(sh: &Shell) -> Result<()> {
    let sweep = |seeds| format!("winstorm sweep devices.toml --seeds {seeds} --out held");
    let checksums = || cmd!(sh, "find held -type f -exec sha256sum '{}' +").read();
    paste(sh, &sweep("1..3"), &[0])?;
    let before = checksums()?;
    let held = format!(r#"disturb hold held\runs.csv "{}""#, sweep("1..5"));
    expect(sh, &held, 2, "close that program")?;
    ensure!(checksums()? == before, "the folder was changed");
    paste(sh, &sweep("1..5"), &[0]).map(drop)
}

fn file_names(sh: &Shell) -> Result<()> {
    let run = "winstorm run devices.toml --all-files --out names";
    paste(sh, run, &[0])?;
    sh.write_file("names/registry/Thumbs.db", "")?;
    paste(sh, run, &[0])?;
    ensure!(sh.path_exists("names/registry/prn~.reg"), "prn~.reg is missing");
    Ok(())
}

fn redirected_output(sh: &Shell) -> Result<()> {
    let text = paste(sh, r"winstorm run devices.toml --out piped\run", &[0])?;
    ensure!(text.is_ascii() && text.contains(r"piped\run") && !text.contains("run/"), "{text}");
    Ok(())
}

/// Returns the command and the digest of each complete run in `digests` with at most `events_max`
/// events.
fn moderate_runs(digests: &str, events_max: u64) -> Vec<(String, &str)> {
    let run = |line| match Vec::from_iter(str::split(line, ' '))[..] {
        [scenario, "end", seed, events, digest] if events.parse::<u64>().ok()? <= events_max => {
            Some((format!("winstorm run {scenario} --seed {seed}"), digest))
        }
        _ => None,
    };
    digests.lines().filter_map(run).collect()
}

fn compare_digests(sh: &Shell, runs: &[(String, &str)]) -> Result<()> {
    let difference = |(line, expected): &(String, &str)| match digest_of(sh, line) {
        Ok(digest) => (digest != *expected).then(|| format!("{line}: {digest}, not {expected}")),
        Err(error) => Some(format!("{error:#}")),
    };
    let differences = Vec::from_iter(runs.iter().filter_map(difference));
    ensure!(!runs.is_empty() && differences.is_empty(), "{}", differences.join("\n"));
    Ok(())
}

/// Returns the lines of code blocks that start with `winstorm `. A trailing backslash is left in
/// place, because it does not continue a line in cmd either.
fn readme_commands(readme: &str) -> Vec<String> {
    let lines = readme.split("```").skip(1).step_by(2).flat_map(str::lines);
    lines.filter(|line| line.starts_with("winstorm ")).map(String::from).collect()
}

/// Returns the first suggestion of each subcommand in `output`. A suggestion names a scenario file,
/// and extends to the end of its line or to a backtick.
fn suggested_commands(output: &str) -> Vec<String> {
    let mut commands: Vec<String> = Vec::new();
    let verb =
        |line: &str| line.split(' ').skip(1).find(|word| *word != "--escaped").map(String::from);
    for line in output.lines().filter_map(|line| line[line.find("winstorm ")?..].split('`').next())
    {
        if line.contains(".toml") && commands.iter().all(|known| verb(known) != verb(line)) {
            commands.push(line.trim_end().into());
        }
    }
    commands
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_extracted() {
        let readme =
            "winstorm is fast.\n```sh\ncargo build\nwinstorm new\n```\nwinstorm has tests.";
        assert_eq!(readme_commands(readme), ["winstorm new"]);
        let output = "see `winstorm help metrics` for a.toml\nagain  winstorm run a.toml --seed 1\r\n\
                      again  winstorm --escaped run a.toml --seed 2\nor `winstorm why a.toml`.";
        let expected = ["winstorm run a.toml --seed 1", "winstorm why a.toml"];
        assert_eq!(suggested_commands(output), expected);
        let runs = moderate_runs("# note\na end 1 9 aa\nb end 1 11 bb\nc small 1 5 cc", 10);
        assert_eq!(runs, [("winstorm run a --seed 1".to_string(), "aa")]);
    }
}
