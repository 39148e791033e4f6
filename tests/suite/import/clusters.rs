//! Tests the import of failover clusters, and the collector for them.

use crate::lab;
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::{CommandExt, expect_code, imported, output_of, winstorm};
use winstorm_base::SortedSet;
use winstorm_import::formats::CLUSTER_COLLECTOR;
use winstorm_import_fixtures::windows::run_pwsh;
use winstorm_scenario::{Edit, Plan};

const TWO_NODES: &str = "tests/suite/data/clusters/two-nodes.txt";
const FRENCH: &str = "tests/suite/data/clusters/french.txt";
const HYPER_V: &str = "tests/suite/data/clusters/hyper-v.txt";

/// Imports a paste, and returns the scenario followed by the summary.
#[track_caller]
pub(super) fn import_text(code: i32, text: &str, options: &[&str]) -> String {
    let (folder, _file) = temp_file("paste.txt", text);
    // The length of an absolute path would decide where the comments wrap.
    let mut command = winstorm(&[&["import", "paste.txt"], options].concat());
    command.current_dir(folder.path()).finish().expect_code(code).text()
}

/// Imports a paste, and runs it for six minutes with a power cut of `node` and the expectation `more`.
#[track_caller]
fn run_with_power_cut(text: &str, node: &str, more: &str) -> String {
    let (_folder, paste) = temp_file("paste.txt", text);
    let (_scenario_folder, file) = imported(&[arg(&paste)]);
    assert!(!output_of(0, &["check", &file]).contains("warning"));
    let fault = format!("[[fault]]\nat = '4min'\nlasts = '2min'\npower_cut = '{node}'\n");
    let expectation = format!("[[expect]]\nalways = 'the outcome'\nfrom = '5min'\n{more}\n");
    std::fs::write(&file, read_file(&file) + &fault + &expectation).unwrap();
    let output = output_of(0, &["run", &file, "--set", "duration=6min"]);
    Vec::from_iter(output.split_whitespace()).join(" ")
}

/// Returns the lines of the scenario for `source`, without comments and the alternatives of guesses.
fn settings(source: &str) -> String {
    let scenario = expect_code(0, &["import", source]).stdout;
    let lines = scenario.lines().take_while(|&line| line != "[[impact.guess]]");
    Vec::from_iter(lines.filter(|line| !line.starts_with('#') && !line.is_empty())).join("\n")
}

#[test]
fn a_paste_becomes_a_scenario_with_its_guesses_first() {
    insta::assert_snapshot!(import_text(0, &read_file(TWO_NODES), &[]));
}

#[test]
fn the_exported_votes_decide_whose_power_cut_stops_the_cluster() {
    let paste = read_file(TWO_NODES);
    let output = run_with_power_cut(&paste, "quay2", "nodes_up.at_most = 0");
    assert!(!output.contains("odd_vote_loser"), "the votes are no guess: {output}");

    let swapped = paste.replace("Up             0", "Up             2");
    let swapped = swapped.replace("Up             1", "Up             0");
    let swapped = swapped.replace("Up             2", "Up             1");
    run_with_power_cut(&swapped, "quay2", "group_online = { group = 'orders', on = 'quay1' }");
}

#[test]
fn translated_groups_start_with_their_owners() {
    let paste = read_file(FRENCH);
    // The second node has the group from the start, so losing the first one does not interrupt it.
    let uninterrupted = "group_online = { group = 'sql-server-ventes', on = 'atelier-b' }";
    let output = run_with_power_cut(&paste, "atelier-a", uninterrupted);
    assert!(!output.contains("Downtime of group \"sql-server-ventes\""), "{output}");
    insta::assert_snapshot!(import_text(0, &paste, &[]));
}

#[test]
fn what_is_not_simulated_puts_a_caveat_on_the_downtime() {
    let paste = read_file(HYPER_V);
    let wanted = [
        r#"not_simulated = ["Storage Spaces Direct", "Cluster Shared Volumes"]"#,
        r#"not_simulated = ["virtual machines"]"#,
        r#"file_share_witness = "shelf""#,
    ];
    assert_contains(&import_text(0, &paste, &[]), &wanted);
    let output = run_with_power_cut(&paste, "hv2", "group_online = { group = 'web', on = 'hv1' }");
    assert_contains(&output, &["(parts of the cluster are not simulated"]);
}

/// Imports the guide's example, in which `old` is replaced by `new`.
#[track_caller]
fn import_example_with(old: &str, new: &str) -> String {
    let example = read_file("docs/guide/your-cluster/cluster.json");
    assert!(example.contains(old));
    import_text(0, &example.replacen(old, new, 1), &[])
}

#[test]
fn the_path_of_a_share_can_show_where_the_witness_is() {
    let with_server = |server: &str| import_example_with(r"\\files\\", &format!(r"\\{server}\\"));
    assert_contains(&with_server("10.2.0.21"), &[r#"file_share_witness = "sql-west""#]);
    assert_contains(&with_server("10.2.0.11"), &["address = \"10.2.0.11\"\nsite = \"west\""]);
    for own in ["SALES", "10.1.0.50"] {
        let caveat = r#"not_simulated = ["a witness share that the cluster itself provides"]"#;
        assert_contains(&with_server(own), &[caveat, r#"name = "SALES""#]);
    }
}

#[test]
fn nothing_that_the_scenario_lacks_goes_without_a_caveat() {
    let witness = r#""ResourceType": "File Share Witness", "OwnerGroup": "Cluster Group", "#;
    for (old, new, missing) in [
        (witness, witness.replace("File Share Witness", "Mirror"), "resources of the type Mirror"),
        (
            "([Sales_SALES])",
            "([Sales_SALES]) and ([Log])".into(),
            "the resource Log, which no source lists",
        ),
    ] {
        let wanted = format!("not_simulated = [\"{missing}\"]");
        assert_contains(&import_example_with(old, &new), &[&wanted]);
    }
    let closed = import_example_with("ClusterAndClient", "Cluster");
    assert_contains(&closed, &["the network East is only for the cluster"]);
}

/// Imports two nodes with an availability group, given the state of the second node and the witness's row.
fn pair(node_state: &str, witness: &str) -> std::sync::Arc<Plan> {
    let paste = format!(
        "Name  Id State\n----  -- -----\nQUAY1 1  Up\nQUAY2 2  {node_state}\n
Name    OwnerGroup    State   ResourceType
----    ----------    -----   ------------
Orders  Orders        Online  SQL Server Availability Group
Arbiter Cluster Group {witness}\n"
    );
    let (_folder, file) = temp_file("paste.txt", &paste);
    lab::plan(&expect_code(0, &["import", arg(&file)]).stdout)
}

/// Returns whether the group of a [`pair`] is served some minutes after a power cut of `host`.
pub(super) fn survives(plan: &Plan, host: &str) -> bool {
    let cut = Edit::fault(lab::time_at("5min"), &format!("power_cut = '{host}'"));
    let plan = plan.varied(&[cut, Edit::set("duration", "9min")]).unwrap();
    lab::run_default(&plan.into()).measured.services[1].served_by.is_some()
}

#[test]
fn the_scenario_starts_in_the_state_of_the_export() {
    for (node, witness, expected) in [
        ("Up", "Online  File Share Witness", [true, true]),
        ("Up", "Failed  File Share Witness", [false, false]),
        ("Up", "Offline Cloud Witness", [false, false]),
        ("Up", "Failed  Physical Disk", [false, false]),
        ("Down", "Online  File Share Witness", [false, true]),
        ("Down", "Online  Network Name", [false, true]),
    ] {
        let plan = pair(node, witness);
        assert!(survives(&plan, "dns"), "{node}, {witness}");
        assert_eq!(
            ["quay1", "quay2"].map(|host| survives(&plan, host)),
            expected,
            "{node}, {witness}"
        );
    }
    assert_contains(&pair("Paused", "Online  Cloud Witness").text, &[r#"paused = ["quay2"]"#]);
}

#[test]
fn of_the_guesses_only_the_mode_of_the_replicas_prevents_a_failover() {
    let plan = pair("Up", "Online  File Share Witness");
    let mut outcomes = Vec::new();
    for other in plan.guesses().iter().flat_map(|guess| &guess.alternatives) {
        outcomes.push(survives(&plan.varied(&other.variation.edits).unwrap(), "quay1"));
    }
    assert_eq!(outcomes, [false, true, true, true]);
    let with_caveat = plan.varied(&[Edit::set("impact.caveats", "['a caveat']")]);
    assert_eq!(with_caveat.err().unwrap().0, "`impact` needs the key `since`");
}

#[test]
fn addresses_that_are_offline_show_the_subnets_of_the_other_nodes() {
    let paste = read_file(TWO_NODES) + "Orders_10.7.2.131  Offline  Orders  IP Address\n";
    let wanted = [
        "[host.quay1]\non = \"lan\"\naddress = \"10.7.1.",
        "[host.quay2]\non = \"lan-2\"\naddress = \"10.7.2.",
        r#"depends_on = ["orders-10-7-1-131 or orders-10-7-2-131"]"#,
    ];
    assert_contains(&import_text(0, &paste, &[]), &wanted);
}

#[test]
fn the_key_of_a_cloud_witness_reaches_no_output() {
    let key = "hunter2".repeat(12) + "AB==";
    let leaks = [
        format!("Set-ClusterQuorum -CloudWitness -AccountName hunter2 -AccessKey {key}\n"),
        format!("Set-ClusterQuorum -CloudWitness `\n  -AccessKey {key}\n"),
        format!("{key}  Online  Orders  Generic Service\n"),
        format!("\nObject  Name       Value\n------  ----       -----\nWitness PrimaryKey {key}\n"),
        format!("\nObject : Witness\nName   : PrimaryKey\nValue  : hunter2\n         {key}\n"),
        format!("\nGet-ClusterQuorum : dns {key}\n+ Set-ClusterQuorum -AccessKey {key}\n"),
    ];
    for leak in leaks {
        let output = import_text(0, &(read_file(TWO_NODES) + &leak), &[]);
        assert!(!output.to_lowercase().contains("hunter2"), "{leak}");
        assert!(!import_text(2, &leak, &[]).contains("hunter2"), "{leak}");
    }
}

#[test]
fn an_anonymous_cluster_has_no_real_names_and_the_same_shape() {
    for (file, secrets) in [
        (TWO_NODES, "kiln quay order 10.7. 10-7-"),
        (FRENCH, "atelier vente poterie tapeworks sauvegarde"),
        (HYPER_V, "shelf pottery hv1"),
    ] {
        let paste = read_file(file);
        let anonymous = import_text(0, &paste, &["--anonymous"]).to_lowercase();
        for secret in secrets.split(' ') {
            assert!(!anonymous.contains(secret), "{secret} in {anonymous}");
        }
        let keys = |text: &str| text.lines().filter(|line| line.contains(" = \"")).count();
        assert_eq!(keys(&anonymous), keys(&import_text(0, &paste, &[])), "{file}");
    }
}

#[test]
fn sources_that_give_no_cluster_say_what_to_do() {
    let two_nodes = read_file(TWO_NODES);
    let pastes = [
        two_nodes.clone() + "\n" + &read_file(FRENCH),
        two_nodes + "\nName  Id State\n----  -- -----\nHILL1 1  Up\nHILL2 2  Up\n",
        "Name                : kilns\nSameSubnetThreshold : 20\n".into(),
        "PS C:\\> Get-ClusterNode\nGet-ClusterNode : Le service est inactif.\nAu caractere Ligne:1\n".into(),
        "00000b2c.00000f10::2026/03/04-09:15:02.114 INFO  [NM] Starting\n".into(),
        "{\"WinstormCluster\": 1, \"Objects\": [\n{\"Command\": \"Get-Cluster\", \"Na".into(),
    ];
    insta::assert_snapshot!(String::from_iter(pastes.iter().map(|paste| import_text(
        2,
        paste,
        &[]
    ))));
}

#[test]
fn the_output_of_cluster_exe_is_answered_with_the_powershell_command() {
    for paste in [
        "Listing status for all available nodes:\n\nNode  Node ID Status\n----- ------- ------\n\
         QUAY1       1 Up\n",
        "C:\\>cluster.exe group\nStatus:\n\nGruppe Knoten Status\n------ ------ ------\nOrders \
         QUAY1  Online\n",
        "Node  Network Status\n----- ------- ------\nQUAY1 Public  Up\n",
    ] {
        let wanted = ["cluster.exe is not read", "`Get-ClusterNode | Format-List *`"];
        assert_contains(&import_text(2, paste, &[]), &wanted);
        assert_contains(&import_text(0, &(read_file(TWO_NODES) + "\n" + paste), &[]), &wanted);
    }
}

#[test]
fn a_preview_counts_as_the_release_that_followed_it() {
    for (build, profile, is_guess) in [
        (7601, "w2008r2", false),
        (8250, "w2012", true),
        (9200, "w2012", false),
        (14300, "w2016", true),
    ] {
        let paste =
            format!("DynamicQuorum : 1\n\nName : QUAY1\nNodeWeight : 1\nBuildNumber : {build}\n");
        let output = import_text(0, &paste, &[]);
        assert_contains(&output, &[&format!("profile = \"{profile}\"")]);
        assert_eq!(output.contains("dynamic_quorum = true"), profile != "w2008r2");
        assert_eq!(output.contains("is no known release"), is_guess);
    }
}

#[test]
fn other_exports_beside_a_cluster_are_named() {
    let with_dhcp = output_of(0, &["import", TWO_NODES, "tests/exports/dhcpd.conf"]);
    assert_contains(
        &with_dhcp,
        &["[cluster.kilns]", "dhcpd.conf: the scenario of a cluster does not use"],
    );
    let with_wins = output_of(0, &["import", TWO_NODES, "tests/exports/winsdmp.txt"]);
    assert_contains(
        &with_wins,
        &["impact of retiring WINS", "two-nodes.txt: a failover cluster is not part"],
    );
}

#[test]
fn the_collector_is_printed_in_ascii_with_its_caveat() {
    let script = expect_code(0, &["import", "--collector", "cluster"]).stdout;
    assert!(script == CLUSTER_COLLECTOR && script.is_ascii());
    assert_contains(&script, &["HAS NOT BEEN RUN ON WINDOWS"]);
}

#[test]
#[ignore = "needs pwsh"]
fn the_collector_and_powershells_own_layouts_give_the_same_scenario() {
    let folder = temp_dir();
    run_pwsh("cluster_stand_ins.ps1", CLUSTER_COLLECTOR, folder.path(), &[arg(folder.path())]);
    let file = |name: &str| arg(&folder.path().join(name)).to_string();
    let collected = read_file(file("cluster.json"));
    assert!(
        collected.is_ascii()
            && !collected.contains("hunter2")
            && !collected.contains("potterystore")
    );

    let scenario = settings(&file("cluster.json"));
    insta::assert_snapshot!(scenario);
    assert_eq!(settings(&file("lists.txt")), scenario);
    assert_eq!(settings(&file("tables.txt")), scenario);
    // Narrow tables lack their last columns.
    let both = r#"depends_on = ["orders-10-7-1-131 or orders-10-7-2-131"]"#;
    assert_contains(
        &settings(&file("wrapped.txt")),
        &[&format!("{both}\n"), r#"address = "10.7.2.25""#],
    );
    assert_contains(
        &output_of(0, &["import", &file("cut.txt")]),
        &[&format!("{both}  # guessed"), "is cut off"],
    );
    assert_contains(
        &output_of(2, &["import", &file("no-quorum.json")]),
        &["json:2: a command failed"],
    );
    for name in ["no-rights.json", "no-sql-server.json"] {
        let wanted =
            ["could not read the replicas", r#"hill2.failover_mode = "manual"  # guessed"#];
        assert_contains(&output_of(0, &["import", &file(name)]), &wanted);
    }

    let (_scenario_folder, scenario) = imported(&[&file("cluster.json")]);
    assert!(!output_of(0, &["run", &scenario, "--set", "duration=4min"]).contains("warning"));
}

#[test]
#[ignore = "needs pwsh"]
fn the_collector_calls_only_commands_that_read() {
    let calls = run_pwsh("calls.ps1", CLUSTER_COLLECTOR, temp_dir().path(), &[]);
    let others = SortedSet::from_iter(calls.lines().filter(|call| !call.starts_with("Get-")));
    let allowed = [
        "& $Query",
        ".Add",
        ".Fill",
        "New-Object System.Data.DataTable",
        "New-Object System.Data.SqlClient.SqlDataAdapter $select, $connection",
        ".ToCharArray",
        "Import-Module",
        "New-Object System.Collections.ArrayList",
        "Select-Object",
        "Set-Content -LiteralPath $Path -Value $json -Encoding ASCII",
        "Test-Path",
        "Where-Object",
        "Write-Host",
        "Write-Warning",
    ];
    assert_eq!(others, SortedSet::from_iter(allowed));
}
