//! Tests the report of a synthetic failover run: its text, charts and tables.

mod sample;

use std::io::Write;
use std::path::{Path, PathBuf};
use winstorm_base::SimDuration;
use winstorm_report::{FileSet, Style, SummaryExtras};
use winstorm_results::saved::{Folder, OutputError, OutputFolder, Purpose, Source};
use winstorm_scenario::metrics::{FaultSpan, RunResult, Series, Verdict};
use winstorm_test_size::sized;
use winstorm_test_support::files::{read_file, temp_dir};

fn open(dir: &Path) -> Result<Folder, OutputError> {
    OutputFolder::named(dir, Default::default(), Source::of([])).open(Purpose::Results)
}

/// Writes all files of `result` into `dir`, and returns their paths.
fn write_all(
    dir: &Path,
    result: &RunResult,
    wall_s: Option<f64>,
) -> Result<Vec<PathBuf>, OutputError> {
    let files = winstorm_report::render_all(result, None, wall_s, FileSet::All);
    open(dir)?.replace(&files, Vec::new())
}

#[test]
fn the_summary_reads_verdict_first_and_ends_with_how_to_run_it_again() {
    let extras = SummaryExtras {
        wall_s: Some(1.2),
        files: vec!["out/report.html".into()],
        ..SummaryExtras::default()
    };
    let text = winstorm_report::text(&sample::failover(), &extras, Style::PLAIN);
    insta::assert_snapshot!(text, @r"
    FAIL  WINS primary failover · seed 1 · 24 h simulated in 1.2 s
          digest 001a2b3c4d5e6f70 (the same whenever this run is repeated)

    expectations: 1 failed, 1 inconclusive, 1 passed
      FAIL          databases agree after the return  not by 10:00:00: wins-b lacks 3 of 812 records,
                                                      first CLIENT-17<00> version 0x2a1, registered at
                                                      09:12:44.020 with wins-a
      inconclusive  no stale answer after a release   no name was released
      pass          names resolve again

    faults
      09:00:00 to 09:30:00  power cut of wins-a
                            Convergence time: 31 min · Packets dropped: 1,234

    metrics of the whole run
      Lookups answered correctly  99.98 %
      Lookup time                 median 900 µs, max 4.5 s (48,211 values)

    files  out/report.html
    hint   add --verbose for the full summary
    rerun  winstorm run scenarios/wins/primary-failover.toml --seed 1
    ");
}

#[test]
fn no_line_of_the_summary_is_wider_than_asked_and_plain_text_has_no_control_characters() {
    for width in [60, 80, 100] {
        let extras = SummaryExtras { verbose: true, ..SummaryExtras::default() };
        let text =
            winstorm_report::text(&sample::failover(), &extras, Style { colour: false, width });
        // Commands are exempt, because a wrapped command cannot be pasted.
        for line in text.lines().filter(|line| !line.starts_with("rerun")) {
            assert!(line.chars().count() <= width, "{width}: {line}");
            assert!(!line.chars().any(char::is_control), "{line:?}");
        }
    }
    let coloured = winstorm_report::text(
        &sample::failover(),
        &SummaryExtras::default(),
        Style { colour: true, ..Style::PLAIN },
    );
    assert!(coloured.starts_with("\u{1b}[1;31mFAIL"));
}

#[test]
fn hostile_names_cannot_reach_the_terminal_the_shell_or_the_page() {
    let mut run = sample::failover();
    run.title = "\u{1b}[2Jx\n<script>alert(1)</script>".into();
    run.scenario = "a b'; rm -rf x.toml".into();
    run.overrides = vec!["host.wins-a.wins={ pull = 1 }".into()];
    run.faults[0].name = "</svg><b>&".into();
    let text = winstorm_report::text(&run, &SummaryExtras::default(), Style::PLAIN);
    assert!(!text.contains('\u{1b}'));
    let again = r"rerun  winstorm run 'a b'\''; rm -rf x.toml' --seed 1 --set 'host.wins-a.wins={ pull = 1 }'";
    assert!(text.contains(again), "{text}");
    let page = winstorm_report::page(&run, None, &winstorm_report::charts(&run));
    assert!(!page.contains("<script") && !page.contains("</svg><b>"));
    assert!(page.contains("&lt;script&gt;"));
    for chart in winstorm_report::charts(&run) {
        well_formed(&chart.svg());
    }
}

#[test]
fn the_json_has_the_keys_that_were_promised() {
    let run = sample::failover();
    let json: serde_json::Value =
        serde_json::from_str(&winstorm_report::json(&run, Some(1.5))).expect("one JSON object");
    assert_eq!(json["scenario"], "scenarios/wins/primary-failover.toml");
    assert_eq!(json["seed"], 1);
    assert_eq!(json["digest"], "001a2b3c4d5e6f70");
    assert_eq!(json["verdict"], "fail");
    assert_eq!(json["events"], 1_234_567);
    assert_eq!(json["sim_time_ns"], 86_400_000_000_000_u64);
    assert_eq!(json["wall_s"], 1.5);
    assert_eq!(json["expectations"][2]["verdict"], "inconclusive");
    assert_eq!(json["expectations"][0]["name"], "names resolve again");
    assert_eq!(json["metrics"]["lookup.time"]["p99"], 1512.0);
    assert_eq!(json["metrics"]["lookup.time"]["n"], 48_211);
    assert!(json["metrics"]["never.measured"]["p50"].is_null());
    let keys: Vec<&str> = json.as_object().expect("an object").keys().map(String::as_str).collect();
    assert_eq!(keys.len(), 13, "{keys:?}");
}

/// Asserts that tags are properly nested and that every `&` starts an entity, which is enough to
/// catch escaping bugs.
fn well_formed(svg: &str) {
    let mut open: Vec<&str> = Vec::new();
    let mut rest = svg;
    while let Some(at) = rest.find('<') {
        assert!(!rest[..at].contains('>'), "a bare > in {:?}", &rest[..at]);
        let end = at + rest[at..].find('>').expect("a tag ends");
        let tag = &rest[at + 1..end];
        let name = tag.trim_start_matches('/').split([' ', '\n']).next().expect("a name");
        if tag.starts_with('/') {
            assert_eq!(open.pop(), Some(name), "closed out of order");
        } else if !tag.ends_with('/') {
            open.push(name);
        }
        assert_eq!(tag.matches('"').count() % 2, 0, "{tag}");
        rest = &rest[end + 1..];
    }
    assert!(open.is_empty(), "left open: {open:?}");
    for entity in svg.split('&').skip(1) {
        let known = ["amp;", "lt;", "gt;", "quot;", "apos;", "#39;"];
        assert!(known.iter().any(|k| entity.starts_with(k)), "{entity:.20}");
    }
}

#[test]
fn charts_come_in_order_as_text_and_as_pictures_of_1200_by_600() {
    let run = sample::failover();
    let charts = winstorm_report::charts(&run);
    let names: Vec<&str> = charts.iter().map(winstorm_report::Chart::name).collect();
    assert_eq!(
        names,
        [
            "resolution",
            "resolution-fault",
            "names-known",
            "names-known-fault",
            "replication-lag",
            "queue"
        ]
    );
    let svg = charts[0].svg();
    well_formed(&svg);
    assert!(
        svg.contains("sans-serif") && svg.contains("power cut of wins-a") && svg.contains("seed 1")
    );
    assert!(
        svg.contains("Share of lookups (%)")
            && svg.contains("24:00")
            && svg.contains("north: right answer")
    );
    let files = winstorm_report::render_all(&run, None, None, FileSet::All);
    let (_, png) =
        files.iter().find(|(name, _)| name == "charts/resolution.png").expect("a picture");
    let reader =
        png::Decoder::new(std::io::Cursor::new(png.as_slice())).read_info().expect("a PNG");
    assert_eq!((reader.info().width, reader.info().height), (1200, 600));
}

#[test]
fn the_same_result_gives_the_same_bytes() {
    let once = winstorm_report::render_all(&sample::failover(), None, None, FileSet::All);
    let twice = winstorm_report::render_all(&sample::failover(), None, None, FileSet::All);
    assert!(once == twice);
}

#[test]
fn odd_runs_are_drawn_without_panics() {
    let odd = |points: Vec<(f64, f64)>, steps| Series {
        chart: "Ö dd/../name".into(),
        line: "x".repeat(500),
        unit: "requests".into(),
        steps,
        points,
    };
    let mut run = RunResult { sim_time: SimDuration::ZERO, ..RunResult::default() };
    assert!(winstorm_report::charts(&run).is_empty());
    let _ =
        winstorm_report::text(&run, &SummaryExtras::default(), Style { colour: true, width: 1 });
    run.charts.series.push(odd(vec![(0.0, f64::NAN), (1.0, f64::INFINITY), (2.0, 3.0)], true));
    run.charts.series.push(odd(vec![(0.0, 0.0)], false));
    run.charts
        .series
        .extend((0..sized(40, 12)).map(|_| odd(vec![(5.0, -1.0), (4.0, 1e300)], false)));
    run.faults = (0..sized(1000, 50))
        .map(|i| {
            let name = format!("f{i}");
            let at = winstorm_base::SimTime(i * 1_000_000_000);
            FaultSpan { name, from: at, until: at, ..FaultSpan::default() }
        })
        .collect();
    for chart in winstorm_report::charts(&run) {
        assert!(chart.name().chars().all(|c| c.is_ascii_alphanumeric() || c == '-'));
        well_formed(&chart.svg());
    }
    let files = winstorm_report::render_all(&run, None, None, FileSet::All);
    assert!(files.iter().any(|(name, bytes)| name.ends_with(".png") && !bytes.is_empty()));
}

#[test]
fn the_page_is_one_file_with_everything_in_it() {
    let run = sample::failover();
    let page = winstorm_report::page(&run, None, &winstorm_report::charts(&run));
    for part in [
        "FAIL",
        "inconclusive",
        "databases agree",
        "wins-b lacks 3 of 812",
        "<svg",
        "Lookup time",
        "database recovered, 800 records",
        "power cut of wins-a",
        "winstorm run scenarios",
        "001a2b3c4d5e6f70",
    ] {
        assert!(page.contains(part), "{part} is missing");
    }
    let links = page.replace("http://www.w3.org/2000/svg", "");
    assert!(!links.contains("http") && !links.contains("src=") && !links.contains("<link"));
    assert_eq!(page.matches("<svg").count(), page.matches("</svg>").count());
}

fn names_in(dir: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(dir).expect("a folder");
    let name = |e: std::io::Result<std::fs::DirEntry>| e.expect("an entry").file_name();
    let mut names: Vec<String> = entries.map(|e| name(e).to_string_lossy().into_owned()).collect();
    names.sort();
    names
}

#[test]
fn an_output_folder_gets_every_file_and_nothing_else() {
    let dir = temp_dir();
    let out = dir.path().join("deep/out");
    let paths = write_all(&out, &sample::failover(), Some(1.0)).expect("written");
    assert!(paths.iter().all(|p| p.is_file()));
    assert_eq!(
        names_in(&out),
        [
            "charts",
            "files.txt",
            "report.html",
            "rows.jsonl",
            "summary.json",
            "tables",
            "timeline.txt",
        ]
    );
    assert_eq!(
        names_in(&out.join("charts")).len() + names_in(&out.join("tables")).len() + 4,
        paths.len(),
        "the list itself is not named"
    );
    write_all(&out, &sample::failover(), Some(2.0)).expect("written over");
}

#[test]
fn a_file_in_the_place_of_the_folder_is_an_error_and_stays_as_it_was() {
    let dir = temp_dir();
    let file = dir.path().join("taken");
    std::fs::write(&file, "mine").expect("written");
    for out in [file.clone(), file.join("below")] {
        let error = write_all(&out, &sample::failover(), None).expect_err("a file is there");
        assert!(error.to_string().contains("taken"), "{error}");
    }
    assert_eq!(read_file(&file), "mine");
}

#[cfg(unix)]
#[test]
#[ignore = "needs a user other than root"]
fn a_read_only_folder_is_an_error_and_gets_no_file_on_request() {
    use std::os::unix::fs::PermissionsExt;
    let dir = temp_dir();
    std::fs::set_permissions(dir.path(), PermissionsExt::from_mode(0o555)).expect("set");
    let error = write_all(dir.path(), &sample::failover(), None).expect_err("read-only");
    assert_eq!(error.path, dir.path());
    assert!(names_in(dir.path()).is_empty());
}

/// A 64 KB file system that is unmounted on drop. Creating it fails if the user may not mount one.
#[cfg(target_os = "linux")]
struct SmallFileSystem(tempfile::TempDir);

#[cfg(target_os = "linux")]
impl SmallFileSystem {
    fn mount() -> Option<SmallFileSystem> {
        let dir = tempfile::tempdir().ok()?;
        let mount = std::process::Command::new("mount")
            .args(["-t", "tmpfs", "-o", "size=64k", "tmpfs"])
            .arg(dir.path())
            .output()
            .ok()?;
        mount.status.success().then_some(SmallFileSystem(dir))
    }
}

#[cfg(target_os = "linux")]
impl Drop for SmallFileSystem {
    fn drop(&mut self) {
        let _ = std::process::Command::new("umount").arg(self.0.path()).status();
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "needs the right to mount a file system"]
fn a_full_file_system_keeps_the_old_files_and_gets_no_half_ones_needs_root() {
    let small = SmallFileSystem::mount().expect("this user may mount a file system");
    let out = small.0.path();
    let folder = open(out).expect("there is room for a small file");
    folder
        .replace(&[("summary.json".to_string(), b"old".to_vec())], Vec::new())
        .expect("and for this");
    drop(folder);
    let error = write_all(out, &sample::failover(), None).expect_err("64 KB are too few");
    assert_eq!(error.reason.kind(), std::io::ErrorKind::StorageFull, "{error}");
    assert_eq!(read_file(out.join("summary.json")), "old");
    let left: Vec<String> = names_in(out).into_iter().filter(|n| n != "charts").collect();
    assert_eq!(left, ["files.txt", "summary.json"]);
}

#[test]
fn a_pending_file_appears_only_when_committed() {
    let dir = temp_dir();
    let path = dir.path().join("packets.pcapng");
    let folder = open(dir.path()).expect("a folder");
    let mut file = folder.create("packets.pcapng").expect("created");
    file.write_all(b"half").expect("written");
    drop((file, folder));
    assert!(names_in(dir.path()).is_empty(), "an abandoned file leaves nothing");
    let folder = open(dir.path()).expect("a folder");
    let mut file = folder.create("packets.pcapng").expect("created");
    file.write_all(b"whole").expect("written");
    assert!(!path.exists());
    assert_eq!(folder.replace(&[], vec![file]).expect("committed"), std::slice::from_ref(&path));
    assert_eq!(std::fs::read(&path).expect("there"), b"whole");
}

#[test]
fn the_timeline_lists_faults_and_events_in_order() {
    insta::assert_snapshot!(winstorm_report::timeline(&sample::failover()), @r"
    00:00:30      client-1   first name registered
    09:00:00      fault      power cut of wins-a: starts
    09:00:04.500  client-17  gives wins-a up, asks wins-b
    09:30:00      fault      power cut of wins-a: ends, 1,234 packets dropped
    09:30:20      wins-a     database recovered, 800 records
    23:59:00      wins-b     agrees with wins-a
    ");
}

#[test]
fn the_verdict_of_a_run_is_the_worst_of_its_expectations() {
    let mut run = sample::failover();
    assert_eq!(run.verdict(), Verdict::Fail);
    run.expectations.retain(|e| e.verdict != Verdict::Fail);
    assert!(
        winstorm_report::text(&run, &SummaryExtras::default(), Style::PLAIN)
            .starts_with("INCONCLUSIVE  ")
    );
}
