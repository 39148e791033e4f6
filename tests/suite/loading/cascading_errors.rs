//! Checks that one root error produces one message, regardless of what refers to or depends on the
//! faulty item.

use crate::support::assert_contains;
use winstorm_scenario::load;

/// A scenario in which every item is referenced from everywhere possible.
const EVERYTHING: &str = include_str!("../data/cascading_errors_everything.toml");

fn read_file(name: &str) -> Result<String, String> {
    match name {
        "office.lmhosts" => Ok("10.1.0.200 PRINTER\r\n".to_string()),
        "stock.reg" => Ok("REGEDIT4\r\n\r\n[HKEY_LOCAL_MACHINE\\Software\\Inventory]\r\n\
                           \"Stock\"=dword:7\r\n"
            .to_string()),
        _ => Err("No such file or directory (os error 2)".to_string()),
    }
}

/// Returns the rendered diagnostics for a scenario, which are empty if it is valid.
fn diagnostics(text: &str) -> String {
    let loaded = load(&winstorm::plugins(), "case.toml", text, &[], &read_file);
    loaded.err().map(|errors| errors.to_string()).unwrap_or_default()
}

/// The test cases: the original text, its replacement, and the start of the only expected message.
const CASES: &[(&str, &str, &str)] = &[
    (
        r#"on = ["office", "branch"], addresses = { office = "10.1.0.1" }"#,
        r#"addresses = { office = "10.1.0.1" }"#,
        "missing required key `on` in a router",
    ),
    (r#"on = ["office", "branch"]"#, r#"on = ["office", "brnch"]"#, "unknown subnet `brnch`"),
    ("gate = { on =", "gate = { subnets =", "unknown key `subnets`"),
    (
        r#"router.gate = { on = ["office", "branch"], addresses = { office = "10.1.0.1" } }"#,
        r#"router.gate = "office""#,
        "expected a table for `gate`",
    ),
    (
        r#"link.wan = { joins = ["branch", "far"], "#,
        "link.wan = { ",
        "missing required key `joins` in a link",
    ),
    (
        r#"joins = ["branch", "far"]"#,
        r#"joins = ["branch", "fr"]"#,
        "unknown subnet or router `fr`",
    ),
    (r#"joins = ["branch""#, r#"jions = ["branch""#, "unknown key `jions`"),
    (
        r#"joins = ["branch", "far"]"#,
        r#"joins = ["branch", "far", "office"]"#,
        "a link must join exactly two routers or subnets",
    ),
    (
        r#"subnet.office = "10.1.0.0/24""#,
        r#"subnet.office = "10.1.0.0/33""#,
        "invalid value `10.1.0.0/33` for `office`",
    ),
    (
        r#"subnet.office = "10.1.0.0/24""#,
        r#"subnet.office = "10.1.0/24""#,
        "invalid value `10.1.0/24` for `office`",
    ),
    (r#"network = "10.2.0.0/24", "#, "", "missing required key `network` in a subnet"),
    (
        r#"subnet.office = "10.1.0.0/24""#,
        "subnet.office = 10",
        r#"expected a network such as "10.1.0.0/24" for `office`"#,
    ),
    (
        r#"subnet.far = "10.3.0.0/24""#,
        r#"subnet.far = "10.2.0.0/16""#,
        "10.2.0.0/16 overlaps with subnet `branch` (10.2.0.0/24)",
    ),
    ("subnet.far = ", "subnet.fra = ", "unknown subnet or router `far`"),
    (
        r#"corp = "CORP""#,
        r#"corp = "A NAME OF TWENTY LETTERS""#,
        "invalid value `A NAME OF TWENTY LETTERS` for `corp`",
    ),
    (r#"corp = "CORP""#, "corp = 7", "expected a NetBIOS name without a suffix"),
    ("[host.wins-a]\non = \"office\"\n", "[host.wins-a]\n", "missing required key `on` in a host"),
    ("[host.wins-a]\non = \"office\"", "[host.wins-a]\non = \"offce\"", "unknown subnet `offce`"),
    (
        r#"wins = { partners = ["wins-b"], renewal_interval = "40min" }"#,
        r#"wisn = { partners = ["wins-b"] }"#,
        "unknown key `wisn`",
    ),
    (
        r#"wins = { partners = ["wins-b"], renewal_interval = "40min" }"#,
        r#"wins = "yes""#,
        "expected a boolean or a table",
    ),
    (
        r#"renewal_interval = "40min""#,
        r#"renewal_interval = "40""#,
        "invalid value `40` for `renewal_interval`",
    ),
    (
        r#"renewal_interval = "40min""#,
        r#"renewal_interval = "1min""#,
        "renewal_interval is 1 min, below its minimum of 40 min",
    ),
    (r#"partners = ["wins-b"]"#, r#"partners = ["wins-x"]"#, "unknown host `wins-x`"),
    (
        r#"address = "10.1.0.5""#,
        r#"address = "10.7.0.5""#,
        "10.7.0.5 is outside subnet `office` (10.1.0.0/24)",
    ),
    (
        r#"address = "10.1.0.5""#,
        r#"address = "10.1.0.1""#,
        "10.1.0.1 already belongs to router `gate`",
    ),
    ("client-{1..4}", "client-{1..x}", "invalid template `client-{1..x}`"),
    ("client-{1..4}", "client-{1..4", "invalid template `client-{1..4`"),
    (
        "[host.\"client-{1..4}\"]\non = \"branch\"\n\
         nbt = { servers = [\"wins-a\", \"wins-b\"], domain = \"corp\" }",
        "[host]\n\"client-{1..4}\" = \"branch\"",
        "expected a table for `client-{1..4}`",
    ),
    (
        "[host.pdc]\non = \"far\"",
        "[host.pdc]\ncomputer = \"A-NAME-OF-TWENTY-LETTERS\"\non = \"far\"",
        "`A-NAME-OF-TWENTY-LETTERS` has 24 characters, but a NetBIOS name",
    ),
    (
        "[host.\"client-{1..4}\"]\n",
        "[host.\"client-{1..4}\"]\ncount = 9\n",
        "`client-{1..4}` defines only 4 hosts",
    ),
    (r#"role = "pdc""#, r#"role = "bcd""#, "invalid value `bcd` for `role`"),
    (
        "[host.pdc]",
        "[host.far]\non = \"far\"\n[host.pdc]",
        "the name `far` is already used by a subnet",
    ),
    (r#"profile = "w2k""#, r#"profile = "w2kk""#, "invalid value `w2kk` for `profile`"),
    (r#"profile = "w2k""#, r#"profil = "w2k""#, "unknown key `profil`"),
    (r#"registry = "stock.reg""#, r#"registry = "stck.reg""#, "cannot read `stck.reg`"),
    ("needs = { key = ", "needs = { kye = ", "unknown key `kye`"),
    ("service.Inventory = {", "servce.Inventory = {", "unknown key `servce`"),
    (r#"also_on = "heart""#, r#"also_on = "hart""#, "unknown subnet `hart`"),
    (
        r#"lmhosts = "office.lmhosts""#,
        r#"lmhosts = "offce.lmhosts""#,
        "cannot read `offce.lmhosts`",
    ),
    (
        "nodes = [\"node-1\", \"node-2\"]\nnetworks",
        "nodes = [\"node-1\", \"node-3\"]\nnetworks",
        "unknown host `node-3`",
    ),
    (
        "nodes = [\"node-1\", \"node-2\"]\nnetworks",
        "networks",
        "missing required key `nodes` in a cluster",
    ),
    (r#"heart = "internal""#, r#"hart = "internal""#, "unknown subnet `hart`"),
    (r#"heart = "internal""#, r#"heart = "intern""#, "invalid value `intern` for `heart`"),
    (
        "networks = { office = \"all\", heart = \"internal\" }\n",
        "",
        "missing required key `networks` in a cluster",
    ),
    (r#"quorum = "quorum""#, r#"quorum = "qorum""#, "unknown shared disk `qorum`"),
    ("quorum = \"quorum\"\n", "", "a cluster of Windows 2000 SP4 requires the key `quorum`"),
    (
        r#"disk.data = { letter = "F" }"#,
        r#"disk.data = { letter = "FF" }"#,
        "`FF` is not a drive letter",
    ),
    (r#"disk.data = { letter = "F" }"#, r#"disk.data = { leter = "F" }"#, "unknown key `leter`"),
    (
        r#"address = "10.1.0.40""#,
        r#"address = "10.7.0.40""#,
        "10.7.0.40 is not in any of the cluster's networks",
    ),
    (
        "[cluster.mars]\n",
        "[cluster.mars]\nprofile = \"w2kk\"\n",
        "invalid value `w2kk` for `profile`",
    ),
    ("[cluster.mars]\n", "[cluster.mars]\nnods = 1\n", "unknown key `nods`"),
    (
        r#"failback = "immediate""#,
        r#"failback = "immedate""#,
        "`immedate` is not a valid failback setting",
    ),
    (r#"preferred = ["node-1"]"#, r#"preferred = ["node-9"]"#, "unknown host `node-9`"),
    (
        r#"data = { type = "physical-disk" }"#,
        r#"data = { type = "phisical-disk" }"#,
        "invalid value `phisical-disk` for `type`",
    ),
    (
        r#"data = { type = "physical-disk" }"#,
        "data = { }",
        "missing required key `type` in a resource",
    ),
    (
        r#"address = "10.1.0.50""#,
        r#"address = "10.1.0.500""#,
        "invalid value `10.1.0.500` for `address`",
    ),
    (
        r#"address = "10.1.0.50""#,
        r#"address = "10.7.0.50""#,
        "10.7.0.50 is not in any of the cluster's networks",
    ),
    (r#"name = "FILES", "#, "", "a network-name resource requires the key `name`"),
    (r#"depends_on = ["ip"] }"#, r#"depends_on = ["pi"] }"#, "group `files` has no resource `pi`"),
    (
        r#"service = "Inventory", depends_on"#,
        r#"service = "Inventry", depends_on"#,
        "host `node-1` has no service `Inventry`",
    ),
    (
        r#"possible_owners = ["node-1", "node-2"]"#,
        r#"possible_owners = ["node-1", "node-3"]"#,
        "unknown host `node-3`",
    ),
    (
        r#"inventory = { type = "generic-service", service = "Inventory", depends_on = ["name", "data"], possible_owners = ["node-1", "node-2"], checkpoints = ['Software\Inventory'] }"#,
        r#"inventory = "generic-service""#,
        "expected a table for `inventory`",
    ),
    (
        r#"database_path = 'F:\wins\'"#,
        r#"database_path = 'F:\wins'"#,
        "`database_path` does not end with a backslash",
    ),
    (
        r#"server = { partners = ["wins-a"] }"#,
        r#"server = { partners = ["wins-x"] }"#,
        "unknown host `wins-x`",
    ),
    (r#"every = "5min""#, r#"evry = "5min""#, "unknown key `evry`"),
    ("[workload.look.lookups]", "[workload.look.lokups]", "unknown key `lokups`"),
    (r#"hosts = "client-*""#, r#"hosts = "dsk-*""#, "`dsk-*` matches no host"),
    (r#"link_down = "wan""#, r#"link_dwn = "wan""#, "unknown key `link_dwn`"),
    ("link_down = \"wan\"\n", "", "a fault must specify what fails"),
    (r#"link_down = "wan""#, r#"link_down = "wn""#, "unknown link `wn`"),
    ("at = \"1h\"\nlasts", "at = \"1hh\"\nlasts", "invalid value `1hh` for `at`"),
    ("at = \"1h\"\nlasts", "lasts", "this fault has no start time"),
    (
        "at = \"1h\"\nlasts = \"10min\"",
        "at = \"1h\"\nlasts = \"10\"",
        "invalid value `10` for `lasts`",
    ),
    ("at = \"1h\"\nlasts = \"10min\"", "at = \"1h\"\nlast = \"10min\"", "unknown key `last`"),
    (
        "at = \"1h\"\nlasts = \"10min\"",
        "at = \"1h\"\nduration = \"10min\"",
        "unknown key `duration`",
    ),
    (r#"label = "cut""#, r#"lable = "cut""#, "unknown key `lable`"),
    (r#"label = "outage""#, r#"label = "outge""#, "unknown time or label `outage`"),
    (r#"power_cut = "owner-of files""#, r#"power_cut = "owner-of fles""#, "unknown group `fles`"),
    ("label = \"sync\"\nat = \"5h\"", "label = \"sync\"\nat = \"5\"", "invalid value `5` for `at`"),
    ("label = \"sync\"\nat = \"5h\"", r#"label = "sync""#, "this step has no time"),
    (
        r#"replicate = { on = "wins-a", partner = "wins-b" }"#,
        r#"replicat = { server = "wins-a", partner = "wins-b" }"#,
        "unknown key `replicat`",
    ),
    (r#"replicate = { on = "wins-a""#, r#"replicate = { on = "wins-x""#, "unknown host `wins-x`"),
    (
        r#"replicate = { on = "wins-a", "#,
        "replicate = { ",
        "missing required key `on` in a forced replication",
    ),
    (
        "label = \"sync\"\nat = \"5h\"",
        "label = \"sync\"\nat = \"50h\"",
        "2d 02:00:00.000 is after the end of the run",
    ),
    (r#"label = "sync""#, r#"label = "snc""#, "unknown time or label `sync`"),
    (
        r#"import_reg = { on = "node-1", file = "stock.reg" }"#,
        r#"import_reg = { on = "node-1", file = "stok.reg" }"#,
        "cannot read `stok.reg`",
    ),
    (r#"records = "wins-servers""#, r#"recrds = "wins-servers""#, "unknown key `recrds`"),
    (r#"group_online = "files""#, r#"group_onlin = "files""#, "unknown key `group_onlin`"),
    ("replication.lag", "replication.lga", "unknown metric `replication.lga`"),
    (r#"reach = "known""#, r#"rech = "known""#, "unknown key `rech`"),
    ("duration = \"10h\"\n", "", "missing required key `duration` in a scenario"),
    (r#"duration = "10h""#, r#"duration = "10""#, "invalid value `10` for `duration`"),
    ("[host.wins-a]", "[hosts.wins-a]", "unknown key `hosts`"),
    (
        r#"goal = "all agree after the cut""#,
        r#"eventually = "all agree""#,
        "unknown key `eventually`",
    ),
    // Unknown keys that resemble no valid key.
    ("at = \"1h\"\n", "when = \"1h\"\n", "expected a table for `when`"),
    ("link_down = \"wan\"", "zzz = \"wan\"", "unknown key `zzz`"),
    ("import_reg = {", "zzz = {", "unknown key `zzz`"),
    ("on = \"far\"\nnbt", "zzz = \"far\"\nnbt", "unknown key `zzz`"),
    (r#"reach = "known""#, r#"zzz = "known""#, "unknown key `zzz`"),
    ("subnet.office = ", "subnets.office = ", "unknown key `subnets`"),
];

#[test]
#[ignore = "slow"]
fn one_root_error_produces_one_message() {
    assert_eq!(diagnostics(EVERYTHING), "");
    let mut wrong = String::new();
    for (from, to, message) in CASES {
        assert!(EVERYTHING.contains(from), "`{from}` not found");
        let text = EVERYTHING.replacen(from, to, 1);
        let found = diagnostics(&text);
        let is_it = found.starts_with(&format!("error: {message}"));
        if !is_it || !found.ends_with("\n1 error in 1 file") {
            wrong += &format!("## {from:?} as {to:?}\n{found}\n");
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[test]
fn unrelated_errors_are_all_reported() {
    let text = EVERYTHING
        .replacen("addresses = { office", "adresses = { office", 1)
        .replacen("renewal_interval = \"40min\"", "renewal_interval = \"40\"", 1)
        .replacen("hosts = \"client-4\"", "hosts = \"dsk-4\"", 1)
        .replacen("power_cut = \"owner-of files\"", "power_cut = \"owner-of fles\"", 1)
        .replacen("from = \"sync\"", "from = \"snc\"", 1);
    let found = diagnostics(&text);
    assert_contains(&found, &["`adresses`", "`40`", "`dsk-4`", "`fles`", "`snc`"]);
    assert!(found.ends_with("5 errors in 1 file"), "{found}");
}

#[test]
fn an_undefined_name_is_reported_once_with_all_its_locations() {
    let text = EVERYTHING.replace("\"wins-b\"", "\"wins-bb\"");
    let found = diagnostics(&text);
    insta::assert_snapshot!("unknown_host", found);
    assert!(found.ends_with("1 error in 1 file"), "{found}");
}
