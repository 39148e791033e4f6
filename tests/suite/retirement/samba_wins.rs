//! Tests Samba's WINS servers against measurements of the real ones.

mod comparisons;

use crate::lab::{self, errors_of, run_plan, time_at, try_load, warnings_of};
use crate::support::assert_contains;
use crate::support::files::{arg, temp_file};
use crate::support::program::output_of;
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, SimTime};
use winstorm_explore::RunOptions;
use winstorm_netbios::host::operations::NetbiosHostExt;
use winstorm_netbios::wins::{NameRecord, RecordState, WinsInput, WinsOutput};
use winstorm_scenario::Plan;
use winstorm_sim::{Host, World};
use winstorm_wire::ScopeId;
use winstorm_wire::name_service::compose::{self, Claim};
use winstorm_wire::name_service::{NamePacket, NbFlags, NodeType};

/// Returns two Samba partners `a` and `b` whose `wins` tables also have `keys`, and the hosts
/// `tool` and `far`. The servers do not register their own names.
fn partners(duration: &str, keys: &str) -> String {
    let comma = if keys.is_empty() { "" } else { ", " };
    let server = |name, subnet, other| {
        format!(
            "[host.{name}]\non = '{subnet}'\nprofile = 'samba'\nboot = '0s'\nboot_takes = '0s'\n\
             nbt.servers = []\nwins = {{ partners = ['{other}']{comma}{keys} }}\n"
        )
    };
    format!(
        "title = 'Samba'\nduration = '{duration}'\n\
         subnet = {{ one = '10.0.1.0/24', two = '10.0.2.0/24' }}\nrouter.r.on = ['one', 'two']\n\
         {}{}[host.tool]\non = 'one'\naddress = '10.0.1.50'\n[host.far]\non = 'two'\n",
        server("a", "one", "b"),
        server("b", "two", "a")
    )
}

/// Returns a scenario with the lone Samba server `a`, whose `wins` table has `keys`.
fn lone(keys: &str) -> String {
    format!(
        "title = 'Samba'\nduration = '12d'\nsubnet.one = '10.0.1.0/24'\n\
         [host.a]\non = 'one'\nprofile = 'samba'\nboot = '0s'\nwins = {{ {keys} }}\n\
         [host.tool]\non = 'one'\naddress = '10.0.1.50'\n"
    )
}

/// Returns a step that sends one request to `server`: from `far` if it is for an address in the
/// subnet of that host, and otherwise from `tool`.
fn claim(at: &str, server: &str, keys: &str) -> String {
    let host = if keys.contains("10.0.2.") { "far" } else { "tool" };
    format!("[[step]]\nat = '{at}'\nclaim = {{ on = '{host}', server = '{server}', {keys} }}\n")
}

/// The WINS servers of a run at one time.
struct ServerProbe<'a> {
    plan: &'a Plan,
    world: &'a World,
    at: SimTime,
}

impl ServerProbe<'_> {
    fn host(&self, server: &str) -> &Host {
        self.world.host(self.plan.host(server).expect("a host"))
    }

    /// Sends a request to a copy of `server`, and returns the TTL and addresses in the response.
    fn ask(&self, server: &str, request: impl FnOnce(&mut Vec<u8>)) -> (u32, Vec<String>) {
        let (host, mut bytes, mut out) = (self.host(server), Vec::new(), Outbox::default());
        let Some(mut wins) = host.wins().cloned() else { return (0, Vec::new()) };
        request(&mut bytes);
        let from = "10.0.1.50:137".parse().expect("an address");
        let now = Now { time: self.at, wall: host.wall(self.at) };
        wins.handle(WinsInput::Datagram { from, bytes: &bytes }, now, &mut out);
        let sent = out.items.iter().find_map(|output| match output {
            WinsOutput::Send { bytes, .. } => Some(out.bytes(*bytes)),
            _ => None,
        });
        let packet = NamePacket::decode(sent.expect("a response")).expect("a valid response");
        let record = packet.answer.as_ref().expect("an answer record");
        (record.ttl, record.entries().map(|entry| entry.address.to_string()).collect())
    }

    fn answer(&self, server: &str, name: &str) -> Vec<String> {
        let name = name.parse().expect("a name");
        self.ask(server, |out| compose::query(1, &name, &ScopeId::none(), false, out)).1
    }

    fn knows(&self, server: &str, name: &str) -> bool {
        !self.answer(server, name).is_empty()
    }

    fn record(&self, server: &str, name: &str) -> Option<NameRecord> {
        let names = &self.host(server).wins()?.core().names;
        names
            .get(&name.parse().expect("a name"), &ScopeId::none())
            .map(|record| record.into_owned())
    }

    fn state(&self, server: &str, name: &str) -> Option<RecordState> {
        self.record(server, name).map(|record| record.state)
    }

    fn version(&self, server: &str, name: &str) -> u64 {
        self.record(server, name).map_or(0, |record| record.version.0)
    }
}

fn probe_at<T>(plan: &Arc<Plan>, at: SimTime, read: impl Fn(&ServerProbe<'_>) -> T) -> T {
    let mut found = None;
    let mut look = |world: &World| found = Some(read(&ServerProbe { plan, world, at }));
    run_plan(plan, RunOptions { until: Some(at), at_end: Some(&mut look), ..Default::default() });
    found.expect("the run ends")
}

fn answer_at(text: &str, at: &str, server: &str, name: &str) -> Vec<String> {
    probe_at(&lab::plan(text), time_at(at), |probe| probe.answer(server, name))
}

#[test]
fn explain_names_the_server() {
    let explained = |text: &str| winstorm_scenario::explain(&lab::plan(text));
    assert_contains(&explained(&partners("1h", "")), &["software: samba-ad", "on demand"]);
    assert_contains(&explained(&lone("")), &["software: nmbd"]);
    assert_contains(&explained(&lone("software = 'samba-ad'")), &["software: samba-ad"]);
}

#[test]
fn nmbd_has_no_partners() {
    let text = partners("1h", "software = 'nmbd'");
    insta::assert_snapshot!(errors_of(&text), @r#"
    error: `a` runs Samba's nmbd, which cannot replicate
      --> case.toml:11:22
       |
    11 | wins = { partners = ['b'], software = 'nmbd' }
       |                      ^^^ if `a` is a domain controller, set `wins.software = "samba-ad"`

    1 error in 1 file
    "#);
    let one_sided = partners("1h", "").replace("partners = ['a']", "");
    insta::assert_snapshot!(errors_of(&one_sided), @r#"
    error: `b` runs Samba's nmbd, which cannot replicate
      --> case.toml:11:22
       |
    11 | wins = { partners = ['b'] }
       |                      ^^^ if `b` is a domain controller, set `wins.software = "samba-ad"`

    1 error in 1 file
    "#);
}

#[test]
fn only_windows_has_lower_limits() {
    let keys = "renewal_interval = '10s', extinction_interval = '40min', push_after_changes = 1";
    let text = partners("1h", keys);
    insta::assert_snapshot!(warnings_of(&text), @r"
    warning: a keeps a name for 10 s, but does not tell its clients
     --> laboratory:5:7
      |
    5 | [host.a]
      |       ^ Windows clients refresh too late, so their names expire; raise `ttl_max`

    warning: b keeps a name for 10 s, but does not tell its clients
      --> laboratory:12:7
       |
    12 | [host.b]
       |       ^ Windows clients refresh too late, so their names expire; raise `ttl_max`
    ");
    assert_contains(&errors_of(&text.replace("samba", "w2k3")), &["minimum is 20", "40 min"]);
}

#[test]
fn settings_that_samba_lacks_are_reported() {
    let text = partners("1h", "pull_retries = 1")
        .replace("partners = ['a']", "push_to = [{ host = 'a', only_dynamic = true }]");
    let warnings = warnings_of(&text);
    insta::assert_snapshot!(warnings, @r"
    warning: `pull_retries` has no effect: `pull_retry_step` is set
      --> laboratory:11:28
       |
    11 | wins = { partners = ['b'], pull_retries = 1 }
       |                            ^^^^^^^^^^^^
       |
       = note: also in line 18

    warning: `only_dynamic` has no effect: Samba has no such setting
      --> laboratory:18:35
       |
    18 | wins = { push_to = [{ host = 'a', only_dynamic = true }], pull_retries = 1 }
       |                                   ^^^^^^^^^^^^
    ");
}

#[test]
fn the_servers_differ_in_the_ttl_that_they_confirm() {
    for (software, confirmed) in
        [("samba-ad", [60, 300_000, 900_000]), ("nmbd", [21_600, 300_000, 518_400])]
    {
        let plan = lab::plan(&lone(&format!("software = '{software}'")));
        let (name, scope) = (&"NEW#20".parse().expect("a name"), &ScopeId::none());
        let (nb_flags, address) = (NbFlags::new(false, NodeType::H), [10, 0, 1, 50].into());
        let confirm = |probe: &ServerProbe<'_>, ttl| {
            let claim = Claim { id: 1, name, scope, nb_flags, address, ttl, broadcast: false };
            probe.ask("a", |out| compose::registration(&claim, out)).0
        };
        let requested = [60, 300_000, 900_000];
        let ttls =
            probe_at(&plan, time_at("5min"), |probe| requested.map(|ttl| confirm(probe, ttl)));
        assert_eq!(ttls, confirmed, "{software}");
    }
}

#[test]
fn a_refreshed_member_moves_to_the_end_and_nmbd_keeps_dead_members() {
    let member = |at, n| {
        claim(at, "a", &format!("name = 'CORP#1C', kind = 'group', address = '10.0.1.{n}'"))
    };
    let steps = member("1min", 101) + &member("2min", 102) + &member("5h", 102);
    let text = lone("software = 'samba-ad'") + &steps;
    assert_eq!(answer_at(&text, "1h", "a", "CORP#1C"), ["10.0.1.102", "10.0.1.101"]);
    assert_eq!(answer_at(&text, "05:01", "a", "CORP#1C"), ["10.0.1.101", "10.0.1.102"]);
    assert_eq!(answer_at(&text, "7h", "a", "CORP#1C"), ["10.0.1.102"]);
    assert_eq!(answer_at(&(lone("") + &steps), "7h", "a", "CORP#1C"), ["10.0.1.101", "10.0.1.102"]);
}

#[test]
fn nmbd_refuses_a_multihomed_name_whose_holder_is_silent() {
    for (keys, kind, holder) in [
        ("", "multihomed", "10.0.1.101"),
        ("", "unique", "10.0.1.102"),
        ("software = 'samba-ad'", "multihomed", "10.0.1.102"),
    ] {
        let step = |at, n| {
            claim(at, "a", &format!("name = 'NAS#20', kind = '{kind}', address = '10.0.1.{n}'"))
        };
        let text = lone(keys) + &step("1min", 101) + &step("2min", 102);
        assert_eq!(answer_at(&text, "5min", "a", "NAS#20"), [holder], "{keys} {kind}");
    }
}

#[test]
fn a_static_record_that_stops_replication_is_reported_but_violates_no_invariant() {
    let printer = "wins = { statics = [{ name = 'PRN#20', addresses = ['10.0.1.51'] }], ";
    let text = partners("2h", "").replacen("wins = { ", printer, 1)
        + "[host.files]\non = 'one'\nboot = '5min'\nnbt.servers = ['a']\n\
           [host.pc]\non = 'two'\nnbt.servers = ['b']\n\
           [[step]]\nat = '90min'\nlookup = { on = 'pc', name = 'files' }\n\
           [[expect]]\nalways = 'sound'\ninvariants_hold = true\n\
           [[expect]]\nalways = 'found'\nlookup_success.at_least = '100%'\n";
    insta::assert_snapshot!(warnings_of(&text), @r"
    warning: b will not replicate from a, because Samba aborts every pull at the first static record
      --> laboratory:12:7
       |
    12 | [host.b]
       |       ^ add static records without a `versionID` (`sends_statics = false`)
    ");
    let result = lab::run(&text);
    assert!(lab::holds(&result, "sound") && !lab::holds(&result, "found"));
    let stops = result
        .timeline
        .notable
        .iter()
        .filter(|event| event.what.contains("static record PRN<20> of a"));
    assert_eq!(stops.count(), 1);
    let (_folder, file) = temp_file("case.toml", &text);
    let why = output_of(0, &["why", arg(&file), "--format", "json"]);
    assert_contains(&why, &["wins.static-blocks-pull", "at PRN<20>"]);

    let withheld = text.replacen("wins = { ", "wins = { sends_statics = false, ", 1);
    assert!(!warnings_of(&withheld).contains("will not replicate"));
    assert!(lab::holds(&lab::run(&withheld), "found"));
}

#[test]
fn a_name_that_expires_unannounced_is_explained_but_violates_no_invariant() {
    let text = partners("3h", "ttl_max = '10min'")
        + "[host.files]\non = 'one'\nprofile = 'xp'\nnbt.servers = ['a']\n\
           [host.pc]\non = 'two'\nnbt.servers = ['a']\n\
           [[step]]\nat = '170min'\nlookup = { on = 'pc', name = 'files' }\n\
           [[expect]]\nalways = 'sound'\ninvariants_hold = true\n\
           [[expect]]\nalways = 'found'\nlookup_success.at_least = '100%'\n"
        + &claim("175min", "a", "name = 'FILES#20'");
    assert!(lab::holds(&lab::run(&text), "sound"));
    let (_folder, file) = temp_file("case.toml", &text);
    let why = output_of(0, &["why", arg(&file), "--format", "json"]);
    assert_contains(&why, &["wins.expired", "for only 10 min"]);
}

#[test]
fn dns_proxy_is_reported_as_not_simulated() {
    let dns =
        "[host.dns]\non = 'one'\nprofile = 'w2019'\ndns_server.zones = [{ name = 'a.example' }]\n";
    let plan = lab::plan(&(lone("") + dns));
    insta::assert_snapshot!(
        plan.impact_caveats.concat(),
        @"`dns proxy` on a is not simulated: in reality, its clients also resolve names that only DNS has, and lose them with WINS unless they query DNS themselves"
    );
    insta::assert_snapshot!("dns_proxy", warnings_of(&(lone("") + dns)));
    assert!(!warnings_of(&(lone("dns_proxy = false") + dns)).contains("dns proxy"));
}

#[test]
fn a_service_that_is_not_modeled_is_refused_or_marked() {
    let with = |profile, keys| {
        format!(
            "title = 't'\nduration = '1h'\nsubnet.one = '10.0.1.0/24'\n\
             host.x = {{ on = 'one', profile = '{profile}', {keys} }}\n"
        )
    };
    let dhcp = "dhcp_server.scopes = [{ subnet = 'one', range = '10.0.1.100..10.0.1.120' }]";
    for profile in ["wfw", "w95", "w98", "xp", "w10"] {
        for keys in ["wins = true", "dns_server = {}", dhcp] {
            assert_contains(&errors_of(&with(profile, keys)), &["has no"]);
        }
    }
    let linux = "host.y = { on = 'one', profile = 'samba', dhcp = true }";
    for (text, caveat) in [
        (with("w2019", "wins = true"), "WINS modeled as Server 2003"),
        (with("samba", "wins = true"), "nmbd modeled in part as Server 2003"),
        (with("w10", "browser = true"), "browser modeled as XP or Server 2003"),
        (with("w2k3", dhcp) + linux, "Linux DHCP client modeled as NT 4.0"),
    ] {
        let plan = try_load(&text, &[]).unwrap_or_else(|errors| panic!("{errors}"));
        let all = plan.plugins.iter().flat_map(|plugin| (plugin.reporting.approximations)(&plan));
        let mut all = all.filter(|approximation| !approximation.hosts.is_empty());
        assert!(all.any(|approximation| approximation.reason == caveat), "{caveat}");
    }
}
