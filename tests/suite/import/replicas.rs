//! Tests the import of the replicas of availability groups.

use super::clusters::{import_text, survives};
use crate::lab;
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_dir, temp_file};
use crate::support::program::{expect_code, imported, output_of};
use winstorm_import::formats::read_or_describe;
use winstorm_wire::CodePage;

const NODES: &str = "Name  Id State\n----  -- -----\nQUAY1 1  Up\nQUAY2 2  Up\nSPARE 3  Up\n";
const RESOURCES: &str = "
Name    OwnerGroup    ResourceType
----    ----------    ------------
Arbiter Cluster Group File Share Witness
Shop    Orders        Network Name
Orders  Orders        SQL Server Availability Group
";
const SCRIPT: &str = include_str!("../data/clusters/create-groups.sql");
const GUESS: &str = r#"unknown = "the mode of the replicas""#;

/// What [`SCRIPT`] and each of [`LISTINGS`] say.
const MODES: &str = r#"replica.quay1.availability_mode = "synchronous-commit"
replica.quay1.failover_mode = "automatic"
replica.quay2.availability_mode = "asynchronous-commit"
replica.quay2.failover_mode = "manual"
"#;
const LISTINGS: [&str; 8] = [
    r"1> SELECT name,
2> replica_server_name, availability_mode, failover_mode
3> FROM sys.availability_replicas r, sys.availability_groups g WHERE g.group_id = r.group_id
4> GO
name       replica_server_name      availability_mode failover_mode
---------- ------------------------ ----------------- -------------
Orders     QUAY1\KILN                               1             0
Orders     QUAY2\KILN                               0             1

(2 rows affected)
",
    "replica_server_name availability_mode failover_mode
------------------- ----------------- -------------\nQUAY1 1 0\nQUAY2 0 1\n",
    "replica_server_name|availability_mode|failover_mode\n---|---|---\nQUAY1|1|0\nQUAY2|0|1\n",
    "select * from sys.availability_replicas
AG Name\treplica_server_name\tavailability_mode_desc\tfailover_mode_desc\tread_only_routing_url
ORDERS\tquay1\tSYNCHRONOUS_COMMIT\tAUTOMATIC\t\nORDERS\tquay2\tASYNCHRONOUS_COMMIT\tMANUAL\tNULL\n",
    r#"#TYPE System.Data.DataRow
"replica_server_name","availability_mode_desc","failover_mode_desc"
"quay1.pottery.test","SYNCHRONOUS_COMMIT","AUTOMATIC"
"quay2.pottery.test","ASYNCHRONOUS_COMMIT","MANUAL"
"#,
    "ag_name;replica_server_name;availability_mode;failover_mode\nOrders;QUAY1;1;0\nOrders;QUAY2;0;1\n",
    r"PS C:\> Get-DbaAgReplica -SqlInstance quay1

ComputerName      : QUAY1
AvailabilityGroup : Orders
Name              : QUAY1
AvailabilityMode  : SynchronousCommit
FailoverMode      : Automatic

ComputerName      : QUAY1
AvailabilityGroup : Orders
Name              : QUAY2
AvailabilityMode  : AsynchronousCommit
FailoverMode      : Manual
",
    r"AvailabilityGroup Name        AvailabilityMode FailoverMode
----------------- ----        ---------------- ------------
Orders            QUAY1\K... SynchronousCommit    Automatic
Orders            QUAY2\K... AsynchronousCo...       Manual
",
];

#[track_caller]
fn import_with(code: i32, source: &str) -> String {
    import_text(code, &format!("{NODES}{RESOURCES}\n{source}"), &[])
}

#[test]
fn every_source_gives_the_modes_in_the_same_paste_or_in_its_own_file() {
    let cluster = format!("{NODES}{RESOURCES}");
    let (_folder, cluster_file) = temp_file("cluster.txt", &cluster);
    for source in LISTINGS.into_iter().chain([SCRIPT]) {
        let (_source_folder, file) = temp_file("replicas.txt", source);
        for output in [
            import_with(0, source),
            import_text(0, &format!("{source}\n{cluster}"), &[]),
            output_of(0, &["import", arg(&file), arg(&cluster_file)]),
        ] {
            assert_contains(&output, &[MODES, r#"possible_owners = ["quay1", "quay2"]"#]);
            // The script also has a listener.
            assert_eq!(output.contains("Warnings"), source == SCRIPT, "{source}\n{output}");
            for unwanted in [GUESS, "Not understood", "Contradictions"] {
                assert!(!output.contains(unwanted), "{source}\n{output}");
            }
        }
        assert_contains(&import_text(2, source, &[]), &["Get-ClusterNode"]);
    }
}

#[test]
fn replicas_override_the_owner_list_and_give_the_timeout() {
    let owners =
        "Get-ClusterResource | Get-ClusterOwnerNode\nObject : Orders\nOwnerNodes : {quay1}\n";
    let output = import_with(0, &format!("{owners}{SCRIPT}"));
    assert_contains(&output, &[MODES, r#"session_timeout = "15s""#]);
    let output = import_with(0, &SCRIPT.replace("=15", "=25"));
    assert_contains(&output, &[r#"session_timeout = "15s""#, "all use 15 s"]);
}

#[test]
fn no_option_or_statement_that_can_change_a_verdict_is_dropped_silently() {
    let create = "CREATE AVAILABILITY GROUP Orders
WITH (DB_FAILOVER = ON, REQUIRED_SYNCHRONIZED_SECONDARIES_TO_COMMIT = 1) FOR REPLICA ON
'QUAY1' WITH (FAILOVER_MODE = AUTOMATIC), 'QUAY2' WITH (FAILOVER_MODE = AUTOMATIC);\n";
    assert_contains(
        &import_with(0, create),
        &[r#"not_simulated = ["REQUIRED_SYNC"#, "DB_FAILOVER"],
    );
    let alter = "EXEC('ALTER AVAILABILITY GROUP Orders MODIFY REPLICA ON ''QUAY2'' WITH (FAILOVER_MODE = MANUAL)')";
    assert_contains(
        &import_with(0, &format!("{create}{alter}\n")),
        &["changes the replicas", GUESS],
    );
}

#[test]
fn the_owner_always_has_a_replica_and_a_node_without_an_address_has_none() {
    let example = read_file("docs/guide/your-cluster/cluster.json");
    let unlisted = example.replace(r#"server_name": "SQL-EAST"#, r#"server_name": "SQL-WEST"#);
    assert_contains(
        &import_text(0, &unlisted, &[]),
        &[r#"east.failover_mode = "automatic"  # guessed"#],
    );
    let one_subnet = example.replace("10.2.0.50", "10.1.0.51");
    assert_contains(&import_text(0, &one_subnet, &[]), &["the replica on sql-west was left out"]);
}

#[test]
fn each_group_gets_its_own_replicas() {
    let script = format!(
        "{SCRIPT}create availability group Glazes for replica on 'SPARE' with (failover_mode = automatic)\n"
    );
    let cluster =
        format!("{NODES}{RESOURCES}Glazes  Glazes        SQL Server Availability Group\n");
    for cluster in [cluster.as_str(), NODES] {
        let wanted =
            [MODES, r#"possible_owners = ["spare"]"#, "spare has the only replica of Glazes"];
        assert_contains(&import_text(0, &format!("{cluster}{script}"), &[]), &wanted);
    }
    let unnamed = import_text(0, &format!("{cluster}\n{}", LISTINGS[1]), &[]);
    assert_contains(&unnamed, &["the group of these replicas is unknown", GUESS]);
}

#[test]
fn a_mode_without_a_column_remains_a_guess() {
    let table = "Name,Role,AvailabilityMode\nQUAY1,Secondary,SynchronousCommit\n\
        QUAY2,Primary,SynchronousCommit\n";
    let (_folder, file) = temp_file("paste.txt", &format!("{NODES}{RESOURCES}{table}"));
    let plan = lab::plan(&expect_code(0, &["import", arg(&file)]).stdout);
    assert_contains(&plan.text, &[r#"starts_on = "quay2""#]);
    let manual = plan.varied(&plan.guesses()[0].alternatives[0].variation.edits).unwrap();
    assert!(survives(&plan, "quay2") && !survives(&manual, "quay2"));
}

#[test]
fn replicas_that_cannot_be_used_are_reported_and_remain_a_guess() {
    for (source, why) in [
        (SCRIPT.replace("quay2.pottery.test", "$(Second)"), "with variables is not read"),
        (SCRIPT.replace("=manual", "=$(Mode)"), "with variables is not read"),
        (SCRIPT.replace("[Orders]", "@name"), "with variables is not read"),
        ("EXEC ('CREATE AVAILABILITY GROUP ' + @name)".into(), "with variables is not read"),
        (SCRIPT.replace("quay2.", "hill2."), "on no node of the cluster"),
        (SCRIPT.replace("[Orders]", "[Glazes]"), "no availability group of this name"),
        (SCRIPT.replace("15),", "15)"), "no complete `REPLICA ON` clause"),
        (SCRIPT.replace("JOIN", "REMOVE REPLICA ON 'QUAY2'"), "changes the replicas"),
        (SCRIPT.replace("=manual", "=external"), "in no Windows cluster"),
        (LISTINGS[1].replace("QUAY2 0 1", "QUAY2 0"), "cannot be read"),
        (
            "select * from sys.availability_replicas\nQUAY1\tSYNCHRONOUS_COMMIT\n".into(),
            "with Headers",
        ),
    ] {
        assert_contains(&import_with(0, &source), &[why, GUESS]);
    }
    let other = LISTINGS[1].replace("2 0 1", "2 1 1");
    assert_contains(
        &import_with(0, &format!("{SCRIPT}{other}")),
        &[MODES, "AvailabilityMode differs"],
    );
}

#[test]
fn a_group_whose_replica_may_be_on_a_clustered_instance_is_marked() {
    let instance = format!("{NODES}{RESOURCES}Engine  Kiln          SQL Server\n");
    let mark = "a replica on a failover cluster instance";
    assert!(import_text(0, &instance, &[]).contains(mark));
    assert!(!import_text(0, &format!("{instance}\n{}", LISTINGS[1]), &[]).contains(mark));
}

#[test]
fn automatic_failover_on_an_asynchronous_replica_is_refused() {
    let output = import_with(2, &SCRIPT.replace("=manual", "=automatic"));
    assert_contains(&output, &["paste.txt:38: automatic failover needs synchronous commit"]);
}

#[test]
fn no_secret_of_a_script_is_kept_even_if_the_script_is_damaged() {
    let anonymous = import_text(0, &format!("{NODES}{RESOURCES}{SCRIPT}"), &["--anonymous"]);
    assert!(anonymous.contains("\"asynchronous-commit\"\n"));
    for word in ["hunter2", "quay", "orders"] {
        assert!(!anonymous.to_lowercase().contains(word), "{anonymous}");
    }
    // These would fit the columns of the table above them.
    for line in ["EXEC sp_addlogin 'hunter2'", "PASSWORD = 'hunter2'", ":setvar Key hunter2"] {
        assert!(!import_text(0, &format!("{NODES}{RESOURCES}{line}\n"), &[]).contains("hunter2"));
    }
    // Every output derives from the export. Outside its string, the list would be a real listing.
    let script = SCRIPT.replace(" : hunter2", "") + "CREATE LOGIN [a] WITH PASSWORD = 'hunter2'\n";
    for at in 0..script.len() {
        let (start, end) = (&script[..at], &script[at + 1..]);
        for text in [start.into(), end.into(), format!("{NODES}{RESOURCES}\n{start}{end}")] {
            let export = read_or_describe("a.sql", text.as_bytes(), CodePage::DEFAULT);
            assert!(!format!("{export:?}").to_lowercase().contains("hunter2"), "{text}");
        }
    }
}

#[test]
#[ignore = "slow: three survival tables"]
fn the_survival_table_states_known_modes_and_doubts_guessed_ones() {
    let table = |more: &str| {
        let pair = NODES.replace("SPARE 3  Up\n", "");
        let (_folder, paste) = temp_file("paste.txt", &format!("{pair}{RESOURCES}\n{more}"));
        let (_scenario_folder, file) = imported(&[arg(&paste)]);
        let output =
            output_of(0, &["survive", &file, "--verbose", "--out", arg(temp_dir().path())]);
        Vec::from_iter(output.split_whitespace()).join(" ")
    };
    let caveat = "the mode of the replicas is a guess";
    assert_contains(&table(""), &["quay1 (runs orders) survives [", caveat]);
    let known = table(&LISTINGS[1].replace("1 1 0", "1 0 1"));
    assert_contains(
        &known,
        &["needs an operator", "operator: force a failover, which may lose data"],
    );
    assert!(!known.contains(caveat), "{known}");
    let failed = table("Name : Arbiter\nOwnerGroup : Cluster Group\nState : Failed\n");
    assert_contains(
        &failed,
        &["before any failure: the failed witness", "1. repair the failed witness"],
    );
}
