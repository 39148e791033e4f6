//! Tests that `winstorm import` reads a setting correctly, or says why it does not.

use crate::support::workspace::Workspace;

const WINS_DAT: &str = r#"VERSION 1 0
"FS1#00" 1799300000 10.1.0.20 64R
"FS1#03" 1799300000 10.1.0.20 64R
"FS1#20" 1799300000 10.1.0.20 64R
"ERP#00" 1799300000 10.1.0.20 64R
"ERP#03" 1799300000 10.1.0.20 64R
"ERP#20" 1799300000 10.1.0.20 64R
"#;
const NODES: &str = "Name  Id State\n----  -- -----\nsql-1 1  Up\nsql-2 2  Up\n";
const CREATE: &str = "CREATE AVAILABILITY GROUP sales WITH (CLUSTER_TYPE = WSFC) FOR REPLICA ON
'sql-1' WITH (FAILOVER_MODE = MANUAL), 'sql-2' WITH (FAILOVER_MODE = MANUAL)\n";

/// Imports `files`, each a name and a text, and asserts the exit code. Returns the command, its
/// warnings, and the lines of the scenario that begin with one of `keys`.
#[track_caller]
fn transcript(code: i32, files: &[(&str, &str)], keys: &[&str]) -> String {
    let workspace = Workspace::with(&[]);
    let mut command = String::from("import");
    for (name, text) in files {
        workspace.write(name, text);
        command += &format!(" {name}");
    }
    let finished = workspace.run(code, &command);
    let messages = finished.stderr.lines().skip_while(|line| {
        !["error", "Contradictions", "Not understood", "Warnings"]
            .iter()
            .any(|start| line.starts_with(start))
    });
    let warnings = messages.take_while(|line| *line != "Guessed").filter(|line| !line.is_empty());
    let lines = finished.stdout.lines().filter(|line| keys.iter().any(|key| line.starts_with(key)));
    format!(
        "$ {command}\n{}\n",
        String::from_iter(warnings.chain(lines).flat_map(|line| [line, "\n"]))
    )
}

#[test]
fn a_loopback_address_gives_no_computer() {
    let keys = ["[host.", "address =", "nbt.servers", "dns.servers"];
    let member = "[global]\ninterfaces = 10.1.0.10/24\nnetbios name = DC1\n";
    let controller = format!("{member}server role = dc\nwins support = yes\ndns proxy = no\n");
    let zone = "$ORIGIN corp.example.\n@ IN SOA ns admin 1 1 1 1 1\n@ WINS L2 C900 127.0.0.1\n\
        ns IN A 10.1.0.3\nblocked IN A 127.0.0.2\n";
    let dhcpd = "subnet 10.1.0.0 netmask 255.255.255.0 {\nrange 10.1.0.100 10.1.0.199;\n\
        option netbios-name-servers 127.0.0.1;\n}\n";
    let resolver = "nameserver 10.1.0.3\nnameserver 127.0.0.1\nsearch corp.example\n";
    let imports: [&[(&str, &str)]; 6] = [
        &[("smb.conf", &format!("{controller}wins server = 127.0.0.1\n"))],
        &[("smb.conf", &format!("{controller}wins server = a:127.0.1.1 b:10.1.0.2\n"))],
        &[("smb.conf", member), ("resolv.conf", resolver)],
        &[("zone.txt", zone)],
        &[("dhcpd.conf", dhcpd)],
        &[("wins.dat", &format!("{WINS_DAT}\"NAS#20\" 1799300000 127.0.0.1 66R\n"))],
    ];
    insta::assert_snapshot!(imports.map(|files| transcript(0, files, &keys)).concat());
}

#[test]
fn a_host_is_not_named_after_its_alias() {
    let settings = [
        "netbios name = FS1\nnetbios aliases = ERP\ninterfaces = 10.1.0.20/24",
        "netbios aliases = ERP\ninterfaces = 10.1.0.20/24",
        "netbios aliases = ZED ERP\nnetbios name = FS1",
        "netbios name = FS1",
    ];
    for settings in settings {
        let text = format!("[global]\n{settings}\n");
        let (conf, database) = (("smb.conf", text.as_str()), ("wins.dat", WINS_DAT));
        for files in [[conf, database], [database, conf]] {
            let hosts = transcript(0, &files, &["[host.", "user."]);
            assert!(hosts.ends_with("[host.wins-1.wins]\n[host.fs1]\n\n"), "{settings}\n{hosts}");
        }
    }
}

#[test]
fn dns_tells_a_host_from_its_alias_or_else_the_name_is_a_guess() {
    let workspace = Workspace::with(&[]);
    workspace.write("wins.dat", WINS_DAT);
    workspace.write("zone.txt", "$ORIGIN corp.example.\n@ SOA ns a 1 1 1 1 1\nfs1 A 10.1.0.20\n");
    let guess = "10.1.0.20 has several names";
    assert!(workspace.run(0, "import wins.dat").stderr.contains(guess));
    let with_zone = workspace.run(0, "import wins.dat zone.txt");
    assert!(with_zone.stdout.contains("[host.fs1]") && !with_zone.stderr.contains(guess));
}

#[test]
fn the_label_of_a_reservation_does_not_contradict_wins() {
    let dhcpd = "subnet 10.1.0.0 netmask 255.255.255.0 {\nrange 10.1.0.100 10.1.0.199;\n}\n\
        host rack2 { hardware ethernet 02:00:00:00:00:01; fixed-address 10.1.0.20; }\n";
    let text = transcript(0, &[("dhcpd.conf", dhcpd), ("wins.dat", WINS_DAT)], &[]);
    assert!(!text.contains("Contradictions"), "{text}");
}

#[test]
fn the_files_of_one_samba_server_give_one_computer_in_any_order() {
    let own_record = format!("{WINS_DAT}\"NAS#20\" 1799300000 10.1.0.2 66R\n");
    for identity in ["", "netbios name = NAS\n", "interfaces = 10.1.0.2/24\n"] {
        let conf = format!("[global]\nworkgroup = HOME\nwins support = yes\n{identity}");
        for database in [WINS_DAT, &own_record] {
            let mut files = [
                ("nas/nsswitch.conf", "hosts: files wins\n"),
                ("nas/smb.conf", &conf),
                ("nas/wins.dat", database),
            ];
            for _ in 0..files.len() {
                files.rotate_left(1);
                let hosts = transcript(0, &files, &["profile", "software", "dns."]);
                // The other computer is the client in the database.
                assert_eq!(hosts.matches("profile =").count(), 2, "{conf}{hosts}");
                assert_eq!(hosts.matches("software =").count(), 1, "{conf}{hosts}");
                assert!(!hosts.contains("import the host's"), "{conf}{hosts}");
            }
        }
    }
}

#[test]
fn each_samba_server_gets_the_database_in_its_folder() {
    let conf = "[global]\nwins support = yes\ndns proxy = no\n";
    let other = WINS_DAT.replace("10.1.", "10.2.").replace("FS1", "FS2").replace("ERP", "HR");
    let files = [
        ("a/smb.conf", conf),
        ("b/smb.conf", conf),
        ("b/wins.dat", &other),
        ("a/wins.dat", WINS_DAT),
    ];
    insta::assert_snapshot!(transcript(0, &files, &["[host.", "nbt.servers"]));
}

#[test]
fn a_name_that_is_not_registered_still_shows_its_computer() {
    let imports = ["Conflict", "Registering", "Deregistered"].map(|status| {
        let table = format!(
            "Ethernet:\nNode IpAddress: [10.1.0.10] Scope Id: []\n\n    PLANT <00> GROUP Registered\n    \
             DC1 <00> UNIQUE {status}\n    PLANT <1C> GROUP Registered\n    DC1 <20> UNIQUE {status}\n"
        );
        transcript(0, &[(&format!("{status}.txt"), &table)], &["[host.", "nbt.role"])
    });
    insta::assert_snapshot!(imports.concat());
}

#[test]
fn the_clauses_of_a_script_that_are_not_read_are_reported() {
    let script = format!(
        "{CREATE}LISTENER 'A' (WITH DHCP);
ALTER AVAILABILITY GROUP sales ADD LISTENER 'B' (WITH IP (('10.1.0.50', '255.255.255.0')))
EXEC ('ALTER AVAILABILITY GROUP sales ADD LISTENER ' + @name)
ALTER AVAILABILITY GROUP sales MODIFY REPLICA ON 'sql-1' WITH (PRIMARY_ROLE (READ_ONLY_ROUTING_LIST = NONE))
ALTER AVAILABILITY GROUP sales FAILOVER
ALTER AVAILABILITY GROUP sales JOIN
EXEC ('ALTER AVAILABILITY GROUP sales SET (REQUIRED_SYNCHRONIZED_SECONDARIES_TO_COMMIT = 1)')
ALTER DATABASE orders SET HADR SUSPEND
DROP AVAILABILITY GROUP sales\n"
    );
    insta::assert_snapshot!(transcript(
        0,
        &[("a.sql", &script), ("nodes.txt", NODES)],
        &["replica."]
    ));
}

#[test]
fn a_refusal_gives_its_reason() {
    let external =
        CREATE.replace("WSFC", "EXTERNAL, DB_FAILOVER = ON").replace("MANUAL", "EXTERNAL");
    let query = "replica_server_name,failover_mode_desc\nsql-1,EXTERNAL\nsql-2,EXTERNAL\n";
    let imports = [
        transcript(2, &[("external.sql", &external)], &[]),
        transcript(2, &[("query.csv", query)], &[]),
        transcript(
            0,
            &[("none.sql", &CREATE.replace("WSFC", "NONE")), ("nodes.txt", NODES)],
            &["replica."],
        ),
        transcript(2, &[("SYSTEM", "regf\x01\0\0\0")], &[]),
    ];
    insta::assert_snapshot!(imports.concat());
}

#[test]
fn a_samba_host_is_neither_invented_nor_lost() {
    let member = "[global]\nnetbios name = FS1\ninterfaces = 10.1.0.20/24\n";
    let server = "[global]\nnetbios name = NAS\nwins support = yes\ndns proxy = no\n";
    let own_loopback = format!("{WINS_DAT}\"NAS#20\" 1799300000 127.0.1.1 66R\n");
    let stale = WINS_DAT.replace("FS1", "BOX");
    let imports: [&[(&str, &str)]; 3] = [
        &[("smb.conf", &format!("{member}wins server = 127.0.0.1\n"))],
        &[("smb.conf", server), ("wins.dat", &own_loopback)],
        &[("smb.conf", member), ("wins.dat", &stale)],
    ];
    insta::assert_snapshot!(imports.map(|files| transcript(0, files, &["[host."])).concat());
}
