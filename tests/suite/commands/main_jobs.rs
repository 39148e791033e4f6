//! The main jobs: each has its figure after the verdict, and its chart at the top of the report.

use crate::support::assert_contains;
use crate::support::files::read_file;
use crate::support::workspace::Workspace;

const INTERVALS: &str = "--vary host.wins-*.wins.pull_interval=5min..60min~step~5min";

/// Returns the chart that comes before all sections of the report in the folder `out`.
fn lead_chart(folder: &Workspace) -> String {
    let page = folder.read("out/report.html");
    let (opening, _) = page.split_once("<nav>").unwrap();
    opening.split_once("<figure").expect("a chart opens the report").1.into()
}

/// Its links have jitter, so its failovers are no whole numbers of microseconds as the templates' are.
#[test]
fn the_readmes_scenario_opens_with_its_failover_time() {
    let folder = Workspace::with(&[]);
    folder.write("main.toml", &read_file("scenarios/wins/primary-failover.toml"));
    let text = folder.run(0, "run main.toml").stdout;
    assert!(text.lines().nth(1).unwrap().trim().starts_with("Failover time: 4.6 s"), "{text}");
}

#[test]
#[ignore = "slow"]
fn each_job_opens_with_its_figure_and_its_chart() {
    let storm = ["Hosts that can be found", "Queue length", "answered early", "monday"];
    let checkpoint =
        ["node-1: registry", "node-2: registry", "quorum disk: checkpoint", "1 change lost"];
    let healthy = " --set host.wins.cpu.registration=1ms --set expect.1.after=monday";
    for (name, options, code, figure, chart) in [
        ("failover", "", 0, "Failover time: 4.51 s", &["Client lookups"][..]),
        (
            "convergence",
            "",
            0,
            "Convergence time (partition): ",
            &["Earlier changes that each server lacks", "wins-north"],
        ),
        ("storm", "", 0, "Time until every host can be found: 1 min", &storm),
        ("checkpoint", "", 0, "Downtime of group ", &checkpoint),
        ("own-three-sites", "", 1, "Failover time: 4.5", &["Client lookups"]),
        (
            "own-storm",
            healthy,
            0,
            "Time until every host can be found: 2",
            &["Hosts that can be found", "monday"],
        ),
        ("own-offline-edit", "", 1, "Downtime of group ", &checkpoint),
    ] {
        let folder = Workspace::with(&[name]);
        let text = folder.run(code, &format!("run {name}.toml --out out{options}")).stdout;
        assert!(text.lines().nth(1).unwrap().trim().starts_with(figure), "{text}");
        assert_contains(&lead_chart(&folder), &[chart, &[figure]].concat());
        let charts = folder.files("out/charts");
        assert!(
            charts.len() <= 5 && charts.iter().all(|file| file.ends_with(".svg")),
            "{charts:?}"
        );
        assert!(folder.files("out").len() <= 12);
    }
}

#[test]
fn the_readmes_curve_rises_at_every_step() {
    let folder = Workspace::with(&["convergence"]);
    folder.run(0, &format!("sweep convergence.toml --seeds 1..100 {INTERVALS} --out out"));
    let chart = lead_chart(&folder);
    let height = |circle: &str| circle.split("cy=\"").nth(1)?.split('"').next()?.parse().ok();
    let heights: Vec<f64> = chart.split("<circle").skip(1).filter_map(height).collect();
    // The y axis of an image points down.
    assert!(heights.len() == 12 && heights.is_sorted_by(|a, b| a > b), "{heights:?}");
}

#[test]
#[ignore = "slow"]
fn the_convergence_curve_follows_the_pull_interval() {
    let folder = Workspace::with(&["convergence"]);
    let text = folder.run(0, &format!("sweep convergence.toml {INTERVALS} --out out")).stdout;
    assert_contains(
        &text,
        &["seeds 1 to 20", "pull_interval = 25min", "The same with every setting"],
    );
    let chart = lead_chart(&folder);
    assert_contains(&chart, &["Convergence time (partition), by pull interval"]);
    assert_eq!(chart.matches("<circle").count(), 12);
    assert!(
        folder.files("out").len() <= 14
            && folder.path("out/charts/convergence-time-partition-share.svg").exists()
    );
    // Both servers pull within one interval of the repair. The later of two uniform times has the mean 2/3.
    let table = folder.read("out/runs.csv");
    let rows = Vec::from_iter(table.lines().map(|line| Vec::from_iter(line.split(','))));
    let column =
        rows[0].iter().position(|&name| name == "fault.partition.convergence_time").unwrap();
    let number = |cell: &str| cell.parse::<f64>().unwrap();
    let shares =
        Vec::from_iter(rows[1..].iter().map(|row| number(row[column]) / (300.0 * number(row[0]))));
    let mean = shares.iter().sum::<f64>() / shares.len() as f64;
    assert!(shares.iter().all(|&share| share < 1.01) && (0.6..0.73).contains(&mean), "{mean}");
}

#[test]
fn in_the_convergence_template_the_partition_is_what_delays_the_servers() {
    let folder = Workspace::with(&["convergence"]);
    for interval in ["5min", "30min", "1h"] {
        let set = format!("--set host.wins-*.wins.pull_interval={interval}");
        let json = folder.run(0, &format!("run convergence.toml {set} --format json")).json();
        let incidents = json["incidents"].as_array().unwrap();
        let own = incidents.iter().find(|own| own["title"] == "fault.partition.convergence_time");
        assert_contains(&own.unwrap()["blame"].to_string(), &["partition"]);
    }
    assert!(!folder.run(0, "run convergence.toml").stdout.contains("about the same"));
}

#[test]
fn a_second_axis_gives_several_curves_and_a_metric_selects() {
    let folder = Workspace::with(&["convergence"]);
    let axes =
        "--vary link.wan.delay=5ms,50ms --vary host.wins-*.wins.pull_interval=5min,10min,30min";
    for metric in ["fault.partition.convergence_time", "Convergence~time"] {
        let text = folder
            .run(
                0,
                &format!("sweep convergence.toml {axes} --seeds 1..3 --metric {metric} --out out"),
            )
            .stdout;
        assert!(!text.contains("Replication lag"), "{text}");
        let charts = ["-share.csv", "-share.svg", ".csv", ".svg"];
        assert_eq!(
            folder.files("out/charts"),
            charts.map(|end| format!("convergence-time-partition{end}"))
        );
    }
    assert_contains(&lead_chart(&folder), &["\nDelay:\n", "\n5ms\n", "\n50ms\n"]);
    // The first curve and its legend entry have dots, and the second has squares.
    assert_eq!(lead_chart(&folder).matches("<circle").count(), 4);
    let text = folder
        .run(
            0,
            &format!(
                "sweep convergence.toml {axes} --seeds 1 --metric client.time_until_found --out out"
            ),
        )
        .stdout;
    assert!(
        text.contains("2.04 s with every setting") && !folder.path("out/charts").exists(),
        "{text}"
    );
}

#[test]
fn a_host_pattern_in_a_path_stands_for_each_host_that_it_matches() {
    let folder = Workspace::with(&["convergence"]);
    let digest = |sets: &str| {
        folder.run(0, &format!("run convergence.toml --format json --set {sets}")).json()["digest"]
            .clone()
    };
    for (pattern, each) in [
        ("host.wins-*.boot=1s", "host.wins-north.boot=1s --set host.wins-south.boot=1s"),
        ("host.late-*.boot=", "host.late-north-{1..10}.boot= --set host.late-south-{1..10}.boot="),
        ("host.north-1*.boot=70min", "host.north-1.boot=70min --set host.north-10.boot=70min"),
        ("host.north-*.boot=70min", "host.north-1.boot=70min --set host.north-{1..10}.boot=70min"),
    ] {
        assert_eq!(digest(pattern), digest(each), "{pattern}");
        assert_ne!(digest(pattern), digest("seed=1"), "{pattern}");
    }
    for command in ["run convergence.toml --set", "sweep convergence.toml --vary"] {
        assert_contains(
            &folder.run(2, &format!("{command} host.dns-*.boot=1s")).stderr,
            &["`dns-*` matches no host"],
        );
    }
}

#[test]
#[ignore = "needs many runs"]
fn why_explains_a_figure_of_a_run_that_passes() {
    for (name, metric, cause) in [
        ("failover", "failover.time", "server_timeout"),
        ("failover", "lookup.success", "shows no harm"),
        ("failover", "Time~until~a~host~can~be~found~at~its~server", "client.time_until_found"),
        ("failover", "lookup.within_1s", "wins-a"),
        ("convergence", "convergence", "pull_interval"),
        ("storm", "client.time_until_found", "cpu.registration"),
        ("checkpoint", "downtime", "arbitrates for the quorum"),
        ("checkpoint", "cluster.lost_changes", "Q174070"),
    ] {
        assert_contains(
            &Workspace::with(&[name]).run(0, &format!("why {name}.toml --metric {metric}")).stdout,
            &[cause],
        );
    }
    Workspace::with(&["checkpoint"]).run(2, "why checkpoint.toml --metric replication.lag");
}

#[test]
fn every_shipped_example_can_be_copied_with_its_files() {
    for path in winstorm_test_size::sample(winstorm_test_support::lab::shipped_scenarios()) {
        let name = path.display().to_string();
        let folder = Workspace::with(&[]);
        folder.run(0, &format!("new {name} --out my/copy.toml"));
        // These need permission or much memory, or show an error on purpose.
        if ![crate::lab::PROGRAMS, crate::lab::MILLION, crate::lab::REFUSED]
            .iter()
            .any(|part| name.contains(part))
        {
            folder.run(0, "check my/copy.toml");
        }
    }
}

#[test]
#[ignore = "needs many runs"]
fn why_measures_its_improvement_and_names_the_name_that_was_missing() {
    let folder = Workspace::with(&["failover", "storm"]);
    // Three tries of 500 ms instead of 1.5 s, so that no client waits for the 4 s of the `reach`.
    assert_contains(
        &folder.run(0, "why failover.toml --metric failover.time").stdout,
        &["from 4.51 s to 1.51 s", "no longer reaches", "can use a WINS server falls"],
    );
    for metric in ["client.time_until_found", "loss.lost_registrations"] {
        assert_contains(
            &folder.run(0, &format!("why storm.toml --metric {metric}")).stdout,
            &["<20>", "(burst handling)", "cpu.registration"],
        );
    }
}

#[test]
fn an_outage_without_a_failover_opens_with_the_failed_lookups() {
    let folder = Workspace::with(&["failover"]);
    for set in ["host.client-*.nbt.servers=['wins-a']", "fault.outage.power_cut=wins-*"] {
        let text = folder.run(1, &format!("run failover.toml --set {set}")).stdout;
        assert_contains(text.lines().nth(1).unwrap(), &["Failed lookups"]);
    }
}

#[test]
fn a_pattern_cannot_silently_undo_an_earlier_option() {
    let folder = Workspace::with(&["convergence"]);
    let (one, all) = (
        "--set host.wins-south.wins.pull_interval=1h",
        "--set host.wins-*.wins.pull_interval=5min",
    );
    folder.run(2, &format!("sweep convergence.toml {one} {INTERVALS}"));
    folder.run(2, &format!("run convergence.toml {one} {all}"));
    folder.run(0, &format!("run convergence.toml {all} {one} --out out"));
    let digest =
        |input| folder.run(0, &format!("run {input} {all} --format json")).json()["digest"].clone();
    assert_eq!(digest("out"), digest("convergence.toml"));
}

#[test]
fn nodes_that_halt_together_leave_no_failure_to_detect() {
    let folder = Workspace::with(&["checkpoint"]);
    folder.edit("checkpoint.toml", "{1..2}", "{1..3}");
    folder.edit("checkpoint.toml", r#""node-2"]"#, r#""node-2", "node-3"]"#);
    let text = folder.read("checkpoint.toml");
    // In one of these, the owner of the quorum disk is alone and the other two halt.
    for (alone, others) in
        [(1, "'node-2', 'node-3'"), (2, "'node-1', 'node-3'"), (3, "'node-1', 'node-2'")]
    {
        let split = format!(
            "[[fault]]\nat = '3min'\nlasts = '1min'\npartition = ['node-{alone}', [{others}]]"
        );
        folder.write("split.toml", &(text.clone() + &split));
        let run = folder.run(0, "run split.toml --set expect=[] --format json").json();
        assert!(run["metrics"]["cluster.detection_time"]["max"].as_f64().unwrap() < 10.0);
    }
}

#[test]
fn a_fault_that_only_cuts_off_clients_opens_with_their_failed_lookups() {
    let folder = Workspace::with(&["failover"]);
    let branch = "branch = '10.3.0.0/24'\n[link.spur]\njoins = ['north', 'branch']\n[link.wan]";
    folder.edit("failover.toml", "[link.wan]", branch);
    folder.edit("failover.toml", "on = \"south\"\nboot", "on = \"branch\"\nboot");
    // A new name just before the repair makes the servers disagree, as it would without any fault.
    let late = "--set host.late={on='north',boot='02:28',nbt.servers=['wins-a']} --set expect=[]";
    let headlines = |fault: &str| {
        let options = format!("{late} --set fault.outage.power_cut= --set fault.outage.{fault}");
        let text = folder.run(0, &format!("run failover.toml {options}")).stdout;
        text.split_once("\n\n").unwrap().0.to_string()
    };
    for fault in
        ["link_down=spur", "loss={on='spur',odds='100%'}", "partition=['client-*','wins-*']"]
    {
        let text = headlines(fault);
        assert!(text.contains("Failed lookups") && !text.contains("Convergence"), "{text}");
    }
    for fault in ["link_down=wan", "loss={on='wan',odds='90%'}"] {
        assert_contains(&headlines(fault), &["Convergence time"]);
    }
    assert!(!headlines("block={to='wins-b',ports=[80]}").contains("Convergence"));
}

#[test]
fn a_failover_from_a_server_that_is_only_overloaded_says_so() {
    const REMARK: &str = "server up, but not answering in time";
    let folder = Workspace::with(&["storm", "failover"]);
    let second =
        "--set host.spare={on='servers',wins=true} --set host.pc-*.nbt.servers=['wins','spare']";
    let options = format!("{second} --set host.wins.wins.burst_handling=false");
    assert_contains(&folder.run(0, &format!("run storm.toml {options}")).stdout, &[REMARK]);
    assert!(!folder.run(0, "run failover.toml --verbose").stdout.contains(REMARK));
}

#[test]
fn a_side_of_a_partition_can_be_a_role() {
    let folder = Workspace::with(&["checkpoint"]);
    let run = |fault: &str| {
        let options =
            format!("--set expect=[] --set fault.outage.power_cut= --set fault.outage.{fault}");
        folder.run(0, &format!("run checkpoint.toml --format json {options}")).json()
    };
    let owner =
        folder.run(0, "run checkpoint.toml --format json").json()["faults"][0]["hit"].clone();
    let (owner, other) =
        if owner == "node-1" { ("node-1", "node-2") } else { ("node-2", "node-1") };
    for fault in [
        "partition={from='FIRST',to='SECOND',one_way=true}",
        "block={from='FIRST',to='SECOND',ports=[3343]}",
    ] {
        let by_role = run(&fault
            .replace("FIRST", "owner-of~sales")
            .replace("SECOND", "all~but~owner-of~sales"));
        let by_name = |first, second| run(&fault.replace("FIRST", first).replace("SECOND", second));
        assert_eq!(by_role["faults"][0]["hit"], owner);
        assert_eq!(by_role["digest"], by_name(owner, other)["digest"]);
        assert_ne!(by_role["digest"], by_name(other, owner)["digest"]);
    }
    let overlap = run(&format!("partition=['owner-of~sales','{owner}']"));
    assert_eq!(overlap["faults"][0]["hit"], format!("{owner}, on both sides"));
    let same = "fault.x={at='1min',partition=['quorum-owner','quorum-owner']}";
    insta::assert_snapshot!(folder.run(2, &format!("check checkpoint.toml --set {same}")).stderr, @r"
    error: both sides have the same role
     --> --set:1:46
      |
    1 | fault.x={at='1min',partition=['quorum-owner','quorum-owner']}
      |                                              ^^^^^^^^^^^^^^

    1 error in 1 file
    ");
}

#[test]
fn help_outlines_a_scenario_and_lists_the_keys_of_its_tables() {
    let folder = Workspace::with(&[]);
    let outline = folder.run(0, "help scenario").stdout;
    assert_contains(&outline, &["is a TOML file", "\nsubnet (", "\nfault (", "\nexpect ("]);
    assert!(!outline.contains("host.NAME"), "{outline}");
    assert_contains(
        &folder.run(0, "help hosts").stdout,
        &["\nhost.NAME.on (", "\nhost.NAME.wins ("],
    );
}

#[test]
#[ignore = "slow"]
fn a_curve_that_moves_against_its_trend_comes_with_a_command_that_explains_it() {
    let folder = Workspace::with(&["convergence"]);
    let sweep =
        "sweep convergence.toml --vary host.wins-*.wins.pull_interval=5min,10min,20min,60min";
    assert!(!folder.run(0, &format!("{sweep} --out steady")).stdout.contains("Against the trend"));
    // Within 50 minutes, a server that pulls every 10 fails four times, and then skips three pulls.
    let settings = "--set host.wins-*.wins.pull_retries=3 --set fault.partition.lasts=50min";
    let text = folder.run(0, &format!("{sweep} {settings} --out out")).stdout;
    assert_contains(&text, &["Against the trend"]);
    let command = text.lines().find_map(|line| line.trim().strip_prefix("winstorm ")).unwrap();
    assert_contains(command, &["pull_interval=10min"]);
    assert_contains(&folder.run(0, &command.replace('\'', "")).stdout, &["suspended"]);
}

#[test]
#[ignore = "needs many runs"]
fn the_job_and_the_headline_of_a_storm_select_its_metric() {
    let folder = Workspace::with(&["storm"]);
    for name in ["storm", "Time~until~every~host~can~be~found"] {
        assert_contains(
            &folder.run(0, &format!("why storm.toml --metric {name}")).stdout,
            &["cpu.registration"],
        );
    }
}

#[test]
#[ignore = "slow"]
fn why_describes_the_request_that_waited_for_another_server() {
    let folder = Workspace::with(&["failover"]);
    let why = |options: &str| {
        let json = folder
            .run(0, &format!("why failover.toml --metric failover --format json{options}"))
            .json();
        json["causes"][0]["summary"].as_str().unwrap().to_string()
    };
    assert_contains(&why(""), &["a lookup", "3 times", "after 4.5 s"]);
    // nmbd sends a refresh once, and waits 5 s and 2 s more.
    assert_contains(
        &why(" --set host.files.profile=samba"),
        &["a name refresh", "once", "after 7 s"],
    );
}

/// `spoke` has the longest wait for a single pull. But the records that `hub` gets from it just before
/// then still have to reach `far`.
#[test]
fn why_blames_the_route_of_the_record_that_arrived_last() {
    let folder = Workspace::with(&[]);
    folder.write(
        "hub.toml",
        "title = 'a hub'
duration = '5h'
subnet = { centre = '10.1.0.0/24', branch = '10.2.0.0/24' }
link.wan.joins = ['centre', 'branch']
host.hub = { on = 'centre', boot = '00:00', wins = { partners = ['spoke', 'far'], pull_interval = '1h' } }
host.spoke = { on = 'branch', boot = '00:02', wins = { partners = ['hub'], pull_interval = '1h' } }
host.far = { on = 'centre', boot = '00:10', wins = { partners = ['hub'], pull_interval = '1h' } }
host.here = { on = 'centre', boot = '02:06', nbt.servers = ['hub'] }
host.there = { on = 'branch', boot = '02:06', nbt.servers = ['spoke'] }
fault = [{ label = 'cut', at = '02:05', lasts = '10min', link_down = 'wan' }]",
    );
    let why = folder.run(0, "why hub.toml --metric convergence --format json").json();
    assert_eq!(why["causes"][0]["host"], "hub", "{why:#}");
}

#[test]
fn a_count_of_failures_that_is_not_all_of_them_says_so() {
    let folder = Workspace::with(&["convergence"]);
    let sets = "--set fault.partition.lasts=2h --set host.wins-*.wins.pull_retries=3";
    let text = folder.run(1, &format!("sweep convergence.toml --seeds 1..10 {sets}")).stdout;
    assert_contains(&text, &["10 failed", "for the reason below"]);
}

#[test]
fn why_explains_a_repeating_fault_from_its_last_end() {
    let folder = Workspace::with(&["convergence"]);
    let options =
        "--set expect=[] --set fault.partition.every=3h --metric fault.partition.convergence_time";
    let text = folder.run(0, &format!("why convergence.toml {options}")).stdout;
    assert_contains(&text, &["Convergence time (partition)", "05:20:00.000"]);
}
