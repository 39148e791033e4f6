//! Tests the charts of sweeps as figures for a paper: their titles, their size and their CSV files.

use crate::support::workspace::Workspace;
use std::collections::BTreeMap;

/// Up to eight servers. Runs end 30 min after the repair, which is too early for some of the star's.
const SERVERS: &str = r#"title = "servers"
duration = "70min"
subnet.office = "10.0.0.0/24"
host."wins-{1..8}" = { on = "office", wins.partners = "wins-*" }
host.pc = { on = "office", boot = "35min", nbt.servers = ["wins-2"] }
fault = [{ label = "cut", at = "30min", lasts = "10min", partition = ["wins-1", "wins-2"] }]
[vary.topology]
mesh = {}
star = { "host.wins-*.wins.partners" = ["wins-1"], "host.wins-1.wins.partners" = "wins-*" }
"#;
const COUNTS: &str = "--vary host.wins-{1..8}.count=2,4,8";
const TIME: &str = "fault.cut.convergence_time";

type Row = BTreeMap<String, String>;

fn swept(options: &str) -> Workspace {
    let folder = Workspace::with(&[]);
    folder.write("s.toml", SERVERS);
    folder.run(0, format!("sweep s.toml --seeds 1..10 --out out {options}").trim_end());
    folder
}

fn rows(folder: &Workspace, name: &str) -> Vec<Row> {
    let text = folder.read(&format!("out/{name}.csv"));
    csv::Reader::from_reader(text.as_bytes()).deserialize().map(Result::unwrap).collect()
}

fn number(row: &Row, column: &str) -> f64 {
    row[column].parse().unwrap()
}

/// Returns the convergence times in runs.csv for the setting of a chart's `row`, in minutes and in
/// ascending order, each with whether it is a lower bound.
fn times_of(runs: &[Row], row: &Row) -> Vec<(f64, bool)> {
    let mut times = Vec::new();
    for run in runs.iter().filter(|run| run["vary.topology"] == row["Topology"]) {
        let count = run.iter().find(|(column, _)| column.ends_with("}.count"));
        if count
            .is_none_or(|(column, _)| number(run, column) == number(row, "Number of wins hosts"))
        {
            let is_bound = run[&format!("{TIME}.is_lower_bound")] == "true";
            times.push((number(run, TIME) / 60.0, is_bound));
        }
    }
    assert_eq!(times.len(), 10);
    times.sort_by(|a, b| a.partial_cmp(b).unwrap());
    times
}

/// Returns the font size and the words of each text of a chart, in points at a width of 9 cm.
fn texts(folder: &Workspace, name: &str) -> Vec<(f64, String)> {
    let svg = folder.read(&format!("out/charts/{name}.svg"));
    let after = |text: &str, start: &str| -> f64 {
        text.split_once(start).unwrap().1.split(['"', ' ']).next().unwrap().parse().unwrap()
    };
    let points_per_unit = 9.0 / 2.54 * 72.0 / after(&svg, "viewBox=\"0 0 ");
    let text = |element: &str| {
        let words = element.lines().nth(1).unwrap().to_string();
        (after(element, "font-size=\"") * points_per_unit, words)
    };
    svg.split("<text").skip(1).map(text).collect()
}

#[test]
fn the_csv_of_a_curve_has_the_quantiles_of_the_runs() {
    let folder = swept(COUNTS);
    let (runs, points) = (rows(&folder, "runs"), rows(&folder, "charts/convergence-time-cut"));
    assert_eq!(points.len(), 6);
    for point in &points {
        let times = times_of(&runs, point);
        let mut bounds = Vec::new();
        for (suffix, name, rank) in [("", "median", 4), (", p10", "p10", 0), (", p90", "p90", 8)] {
            let plotted = number(point, &format!("Convergence time{suffix} (min)"));
            assert!((plotted - times[rank].0).abs() < 1e-9, "{point:?}: {times:?}");
            bounds.extend(times[rank].1.then_some(name));
        }
        assert_eq!(point["lower_bounds"], bounds.join(" "));
        let unfinished = times.iter().filter(|time| time.1).count();
        assert_eq!(point["unfinished_runs"], unfinished.to_string());
    }
    assert!(points.iter().any(|point| !point["lower_bounds"].is_empty()));
}

#[test]
fn the_share_of_converged_runs_never_includes_an_unfinished_one() {
    let folder = swept(COUNTS);
    let (runs, steps) = (rows(&folder, "runs"), rows(&folder, "charts/convergence-time-cut-share"));
    let mut last_shares = BTreeMap::new();
    for step in &steps {
        let (times, at) = (times_of(&runs, step), number(step, "Time since the repair (min)"));
        let ended = |is_bound| times.iter().filter(|t| t.0 <= at + 1e-9 && t.1 == is_bound).count();
        let share = number(step, "Runs that have converged (%)");
        assert_eq!(share, ended(false) as f64 * 10.0, "{step:?}");
        assert_eq!(step["lower_bounds"].is_empty(), ended(true) == 0, "{step:?}");
        let all = times.iter().filter(|time| !time.1).count() as f64 * 10.0;
        last_shares.insert((&step["Topology"], &step["Number of wins hosts"]), (share, all));
    }
    assert!(last_shares.len() == 6 && last_shares.values().all(|(last, all)| last == all));
    assert!(last_shares.values().any(|&(last, _)| last < 100.0));
}

#[test]
fn the_csv_of_a_strip_chart_has_every_run() {
    let folder = swept("");
    let (runs, marks) = (rows(&folder, "runs"), rows(&folder, "charts/convergence-time-cut"));
    for strip in marks.chunk_by(|a, b| a["Topology"] == b["Topology"]) {
        let times = times_of(&runs, &strip[0]);
        let plotted = |statistic: &str| {
            let own = strip.iter().filter(|mark| mark["statistic"] == statistic);
            let value =
                |mark: &Row| (number(mark, "Convergence time (min)"), mark["bound"] == "lower");
            Vec::from_iter(own.map(value))
        };
        assert_eq!((plotted("run"), plotted("median")), (times.clone(), vec![times[4]]));
    }
}

#[test]
fn axes_and_legends_are_words_that_are_legible_in_a_column() {
    let folder = swept(COUNTS);
    let legible = |name| {
        let mut texts = texts(&folder, name);
        texts.retain(|(size, words)| *size >= 6.5 && words.parse::<f64>().is_err());
        Vec::from_iter(texts.into_iter().map(|(_, words)| words)).join("\n")
    };
    let charts = ["convergence-time-cut", "convergence-time-cut-share"];
    insta::assert_snapshot!(charts.map(legible).join("\n\n"));
}

#[test]
fn every_chart_has_a_csv_file_that_goes_with_it() {
    let folder = swept(&format!("{COUNTS} --all-files"));
    let with_ending = |ending: &str| {
        let files = folder.files("out/charts");
        Vec::from_iter(files.iter().filter_map(|file| Some(file.strip_suffix(ending)?.to_string())))
    };
    let charts = with_ending(".svg");
    assert_eq!(with_ending(".csv"), charts);
    assert!(charts.len() > 5 && !charts.iter().any(|name| name.contains("wins-")), "{charts:?}");
    folder.run(0, "sweep s.toml --seeds 1..2 --out out --metric net.bytes");
    assert_eq!(folder.files("out/charts"), ["network-traffic.csv", "network-traffic.svg"]);
}

#[test]
fn two_chosen_metrics_stand_side_by_side_in_a_crowded_summary() {
    let folder = Workspace::with(&["convergence"]);
    let options = "--vary host.wins-*.wins.pull_interval=15min,30min,1h,2h,4h \
                   --metric replication.lag --metric net.bytes";
    let text = folder.run(1, &format!("sweep convergence.toml {options} --out out")).stdout;
    assert_eq!(text.lines().filter(|line| line.ends_with(" bytes")).count(), 5, "{text}");
    let page = folder.read("out/report.html");
    assert_eq!(page.split_once("<nav>").unwrap().0.matches("<figure").count(), 2);
}
