//! Tries to refute "verified", by following checklists as fast as their text allows.
//!
//! The tests read the headings of `checklist.md` as a person would, and carry them out on the
//! original site, with its own leases and times to live.

use crate::lab;
use crate::support::assert_contains;
use crate::support::files::{arg, read_file, temp_file};
use crate::support::program::output_of;
use winstorm_scenario::metrics::impact::ImpactKind::{Elsewhere, Interrupted, NotFound};

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;

/// A site in which only WINS knows `erp`.
#[derive(Copy, Clone, Debug)]
struct Site {
    /// Further keys of the zone, each followed by a comma.
    zone: &'static str,
    /// The lease duration, if the clients use DHCP.
    lease: Option<&'static str>,
    /// Whether the clients ask a forwarder instead of the zone's server.
    has_forwarder: bool,
    /// Whether DHCP lacks the DNS options.
    lacks_dns_options: bool,
    /// Further keys of the clients.
    clients: &'static str,
}

const STATIC: Site = Site {
    zone: "",
    lease: None,
    has_forwarder: false,
    lacks_dns_options: false,
    clients: "profile = 'w11'",
};
const LONG_CLIENT_CACHE: &str = "profile = 'w11'\ndns.negative_cache_life = '3h'";

impl Site {
    fn text(&self) -> String {
        let Site { zone, clients, .. } = self;
        let dns = if self.has_forwarder { "cache" } else { "dc" };
        let relay = if self.lease.is_some() { ", dhcp_relay = ['dc']" } else { "" };
        let mut text = format!(
            "title = 'site'
impact.since = '1h'
subnet = {{ servers = '10.1.0.0/24', office = '10.2.0.0/24' }}
router.core = {{ on = ['servers', 'office']{relay} }}
workload.a.lookups = {{ hosts = 'pc-*', names = ['erp'], every = '2min', from = '10min' }}
[host.wins]\non = 'servers'\nprofile = 'w2019'\nwins = true
[host.erp]\non = 'servers'\nprofile = 'nt40'\naddress = '10.1.0.40'\nnbt.servers = ['wins']
[host.'pc-{{1..3}}']\non = 'office'\n{clients}\n"
        );
        text += &match self.lease {
            Some(_) => "dhcp = true\ndns.register = false\n".into(),
            None => format!(
                "nbt.servers = ['wins']\ndns.servers = ['{dns}']\ndns.domain = 'corp.example'\n"
            ),
        };
        text += &format!(
            "[host.dc]\non = 'servers'\nprofile = 'w2019'\naddress = '10.1.0.5'
dns_server.zones = [{{ {zone} name = 'corp.example' }}]\n"
        );
        if let Some(lease) = self.lease {
            text += &format!(
                "[[host.dc.dhcp_server.scopes]]\nsubnet = 'office'\nrange = '10.2.0.100..10.2.0.199'
lease = '{lease}'\nwins = ['wins']\n"
            );
            if !self.lacks_dns_options {
                text += &format!("dns = ['{dns}']\ndomain = 'corp.example'\n");
            }
        }
        if self.has_forwarder {
            text += "[host.cache]\non = 'servers'\nprofile = 'samba'\nnbt = false
dns_server = { software = 'dnsmasq', forwarders = ['dc'] }\n";
        }
        text
    }

    /// Returns `checklist.md` and `fixed.toml`, which must be verified.
    fn retire(&self) -> (String, String) {
        let plan = "duration = '3h'\nstep = [{ at = '1h', stop_wins = 'wins' }]\n";
        retire(0, &(plan.to_string() + &self.text()))
    }

    /// Returns whether a lookup fails if `lines` are carried out from `start`, `gap` seconds apart.
    fn breaks(&self, lines: &[Line], start: u64, gap: u64) -> bool {
        let mut now = start;
        let mut steps = String::new();
        for line in lines {
            match line {
                Line::Wait(seconds) => now += seconds,
                Line::Do(action) => {
                    steps += &format!("{{ at = '{now}s', {action} }},\n");
                    now += gap;
                }
            }
        }
        let text = format!("duration = '{}s'\nstep = [{steps}]\n{}", now + HOUR, self.text());
        let pairs = lab::run(&text).impact.unwrap().pairs;
        assert_eq!(pairs.values().filter(|pair| pair.after.is_some()).count(), 3);
        pairs.values().any(|pair| matches!(pair.harm, Some(NotFound | Elsewhere | Interrupted)))
    }
}

pub(super) fn retire(code: i32, scenario: &str) -> (String, String) {
    let (folder, file) = temp_file("site.toml", scenario);
    let out = folder.path().join("fix");
    output_of(code, &["retire", arg(&file), "--out", arg(&out)]);
    (read_file(out.join("checklist.md")), read_file(out.join("fixed.toml")))
}

/// The instruction that one step of a checklist gives its reader.
#[derive(Clone, PartialEq, Debug)]
enum Line {
    /// A time in seconds.
    Wait(u64),
    /// The action of a scenario's step.
    Do(String),
}

/// Parses a time such as `1 h 30 min` or `1h30min`.
fn seconds(text: &str) -> u64 {
    let numbers = text.split(|c: char| !c.is_ascii_digit()).filter(|word| !word.is_empty());
    let units = text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty());
    let mut sum = 0;
    for (number, unit) in numbers.zip(units) {
        let sizes = [("s", 1), ("min", MINUTE), ("h", HOUR), ("d", 24 * HOUR)];
        let (_, size) = sizes.into_iter().find(|&(name, _)| name == unit).unwrap();
        sum += number.parse::<u64>().unwrap() * size;
    }
    sum
}

/// Returns the steps of `checklist`, without the month of observation at its end.
fn read(checklist: &str) -> Vec<Line> {
    let mut lines = Vec::new();
    for section in checklist.split("\n## ").skip(1) {
        let (_, text) = section.split_once(". ").unwrap();
        if let Some(wait) = text.strip_prefix("Wait ") {
            lines.push(Line::Wait(seconds(wait.split_once(',').unwrap().0)));
            continue;
        }
        let (title, rest) = text.split_once("\n\nOn ").unwrap();
        let hosts = Vec::from_iter(rest.split_once(".\n").unwrap().0.split(", "));
        let option = |option| format!("set_dhcp_options = {{ on = 'dc', {option} }}");
        lines.push(Line::Do(match title {
            "Add erp to the zone corp.example" => {
                "set_zone = { on = 'dc', zone = 'corp.example', records.erp = '10.1.0.40' }".into()
            }
            "Remove the manually configured WINS servers" => {
                format!("set_wins_servers = {{ on = {hosts:?}, servers = [] }}")
            }
            "Stop the WINS service" => format!("stop_wins = {hosts:?}"),
            _ if title.contains("(option 6)") => option("dns = ['dc']"),
            _ if title.contains("(option 15)") => option("domain = 'corp.example'"),
            _ if title.contains("(option 44)") => option("wins = []"),
            _ => panic!("the test cannot follow this step: {title}"),
        }));
    }
    assert_eq!(lines.pop(), Some(Line::Wait(31 * 24 * HOUR)));
    lines
}

fn waits(lines: &[Line]) -> Vec<u64> {
    let mut waits = Vec::new();
    for line in lines {
        if let Line::Wait(seconds) = line {
            waits.push(*seconds);
        }
    }
    waits
}

/// Checks that the checklist of `site` has the waits `expected`, in minutes, and that they suffice.
fn check(site: Site, expected: &[u64]) {
    let (checklist, fixed) = site.retire();
    let lines = read(&checklist);
    // Whether haste does harm depends on when the caches were filled.
    let starts = [0, 190, 380, 570, 760].map(|offset| HOUR + offset);
    for (start, gap) in starts.map(|start| (start, 0)).into_iter().chain([(2 * HOUR, 5 * MINUTE)]) {
        assert!(!site.breaks(&lines, start, gap), "{site:?} from {start} s, {gap} s apart");
    }
    let printed = waits(&lines);
    assert_eq!(Vec::from_iter(printed.iter().map(|wait| wait / MINUTE)), expected, "{site:?}");

    let times = fixed.split("\"at\" = \"").skip(1).map(|rest| rest.split_once('"').unwrap().0);
    let times = Vec::from_iter(times.map(seconds));
    assert!(times.len() >= 3, "{fixed}");
    let simulated = times[times.len() - 1] - times[0];
    assert!(simulated <= printed.iter().sum(), "a pause is not printed: {fixed}");

    let mut hurried = lines;
    hurried.retain(|line| matches!(line, Line::Do(_)));
    let needs_waits = starts.iter().any(|&start| site.breaks(&hurried, start, 0));
    assert!(needs_waits, "{site:?} needs no wait, so it tests nothing");
}

#[test]
#[ignore = "slow"]
fn static_clients_wait_for_the_shorter_of_their_limit_and_the_negative_ttl() {
    check(STATIC, &[15]);
    check(Site { clients: "profile = 'xp'", zone: "ttl = '1d',", ..STATIC }, &[15]);
    let zone = "ttl = '1min', negative_ttl = '40min',";
    check(Site { clients: LONG_CLIENT_CACHE, zone, ..STATIC }, &[40]);
    check(Site { clients: LONG_CLIENT_CACHE, zone: "ttl = '2h',", ..STATIC }, &[120]);
}

#[test]
#[ignore = "slow"]
fn a_forwarder_keeps_a_negative_response_for_the_whole_ttl() {
    check(Site { has_forwarder: true, ..STATIC }, &[60]);
    check(Site { has_forwarder: true, zone: "negative_ttl = '150min',", ..STATIC }, &[150]);
}

#[test]
fn behind_a_forwarder_the_caches_of_the_clients_are_not_the_only_ones() {
    let site = Site { has_forwarder: true, zone: "negative_ttl = '150min',", ..STATIC };
    let mut lines = read(&site.retire().0);
    assert_eq!(lines[1], Line::Wait(150 * MINUTE));
    for (instead, breaks) in [
        (Line::Wait(15 * MINUTE), true),
        (Line::Do("flush_dns = 'pc-*'".into()), true),
        (Line::Do("flush_dns = ['cache', 'pc-*']".into()), false),
    ] {
        lines[1] = instead;
        assert_eq!(site.breaks(&lines, HOUR, 0), breaks, "{lines:?}");
    }
}

#[test]
#[ignore = "slow"]
fn systemd_resolved_needs_its_wait() {
    let clients = "profile = 'samba'\ndns.library = 'resolved'\ndns.smb_cache_life = '0s'
dns.smb_order = ['sockets', 'wins']";
    check(Site { clients, ..STATIC }, &[60]);
    check(Site { clients, zone: "negative_ttl = '1d',", ..STATIC }, &[120]);
}

#[test]
#[ignore = "slow"]
fn the_caches_expire_before_dhcp_takes_wins_away() {
    check(Site { lease: Some("4min"), ..STATIC }, &[15, 4]);
    check(Site { lease: Some("2h"), has_forwarder: true, ..STATIC }, &[60, 120]);
}

#[test]
fn clients_get_their_dns_options_before_they_lose_wins() {
    check(Site { lease: Some("2h"), lacks_dns_options: true, ..STATIC }, &[120, 15, 120]);
}

#[test]
fn the_waits_for_leases_and_the_one_between_them_say_why() {
    let (checklist, _) = Site { lease: Some("2h"), lacks_dns_options: true, ..STATIC }.retire();
    let reasons = ["it still needs WINS", "from the last renewal", "what the next steps take away"];
    assert_contains(&checklist, &reasons);
}

#[test]
fn a_scenario_without_a_plan_gets_the_lines_to_add() {
    let site = format!("duration = '3h'\n{}", STATIC.text().replace("impact.since = '1h'\n", ""));
    let (_folder, file) = temp_file("site.toml", &site);
    let error = output_of(2, &["retire", arg(&file)]);
    assert!(!error.contains("--plan"), "{error}");
    let lines = Vec::from_iter(error.lines().filter(|line| line.contains(" = ")));
    retire(0, &format!("{}\n{site}", lines.join("\n")));
}

#[test]
fn each_resolver_gets_the_wait_of_its_own_cache() {
    let waits_of = |clients| waits(&read(&Site { clients, ..STATIC }.retire().0));
    assert_eq!(waits_of("profile = 'w2k'"), [5 * MINUTE]);
    assert_eq!(waits_of("profile = 'samba'"), [0; 0]);
    assert_eq!(waits_of("profile = 'samba'\ndns.library = 'resolved'"), [HOUR]);
}

#[test]
fn clearing_the_caches_replaces_the_wait() {
    let (checklist, _) = STATIC.retire();
    assert_contains(&checklist, &["To skip the wait, clear", "`ipconfig /flushdns`"]);
    let mut lines = read(&checklist);
    assert_eq!(lines[1], Line::Wait(15 * MINUTE));
    lines[1] = Line::Do("flush_dns = 'pc-*'".into());
    assert!(!STATIC.breaks(&lines, HOUR, 0));
}

#[test]
fn a_wait_says_why_how_to_skip_it_and_whether_it_is_a_guess() {
    let wait = |zone| {
        let (checklist, _) = Site { has_forwarder: true, zone, ..STATIC }.retire();
        checklist.split("\n## ").nth(2).unwrap().to_string()
    };
    insta::assert_snapshot!(wait(""));
    assert!(!wait("negative_ttl = '1h',").contains("guess"));
}

#[test]
fn a_printed_wait_is_never_rounded_down() {
    let site = Site { has_forwarder: true, zone: "negative_ttl = '3620s',", ..STATIC };
    assert_eq!(waits(&read(&site.retire().0)), [61 * MINUTE]);
}

#[test]
fn a_wait_also_covers_the_guesses() {
    let plan = "duration = '3h'\nstep = [{ at = '1h', stop_wins = 'wins' }]\n";
    let guess = "[[impact.guess]]\nunknown = 'the system'\nsettled_by = '`ver`'\n\
                 alternatives.newer = { 'host.pc-{1..3}.profile' = 'w11' }\n";
    let site = Site { clients: "profile = 'w2k'", ..STATIC }.text();
    assert_eq!(waits(&read(&retire(0, &[plan, &site, guess].concat()).0)), [15 * MINUTE]);
}

#[test]
fn a_lookup_that_fails_between_the_steps_is_not_verified() {
    let plan = "duration = '3h'\nstep = [{ at = '1h', stop_wins = 'wins' }]
fault = [{ at = '70min', lasts = '25min', power_cut = 'dc' }]\n";
    let (checklist, _) = retire(1, &(plan.to_string() + &STATIC.text()));
    assert_contains(&checklist, &["NOT VERIFIED", "fails for a while during the steps"]);
}
