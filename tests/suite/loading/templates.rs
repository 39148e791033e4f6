//! Tests templates of subnets, routers, links and hosts, their placeholders, and patterns in paths.

use crate::lab::{errors_of, plugins, run_default, try_load, warnings_of};
use crate::support::assert_contains;
use crate::support::workspace::Workspace;
use winstorm_scenario::load_text;

const HEAD: &str = "title = 't'\nduration = '3h'\n";
/// Sites on a ring of lines, whose servers form a ring too.
const RING: &str = "let.sites = 4
subnet.'s{1..sites}' = '10.{100+n}.0.0/24'
link.'l{1..sites}' = { joins = ['s{n}', 's{next}'], delay = '{10*n}ms' }
host.'w{1..sites}' = { on = 's{n}', wins.partners = ['w{previous}', 'w{next}'] }
host.'pc{1..sites}-{1..2}' = { on = 's{n}', boot = '1h..2h', nbt.servers = ['w{n}'] }
";

#[track_caller]
fn digest(text: &str, overrides: &[&str]) -> u64 {
    let plan = try_load(&format!("{HEAD}{text}"), overrides);
    run_default(&plan.unwrap_or_else(|errors| panic!("{errors}"))).digest
}

/// Returns [`RING`] without placeholders. `partners` gives the numbers of a server's partners.
fn written_out(sites: usize, partners: impl Fn(usize) -> Vec<usize>) -> String {
    let (mut network, mut servers, mut computers) = (String::new(), String::new(), String::new());
    for n in 1..=sites {
        let (next, delay) = (n % sites + 1, 10 * n);
        let partners = Vec::from_iter(partners(n).iter().map(|other| format!("w{other}")));
        network += &format!("subnet.s{n} = '10.{}.0.0/24'\n", 100 + n);
        network += &format!("link.l{n} = {{ joins = ['s{n}', 's{next}'], delay = '{delay}ms' }}\n");
        servers += &format!("host.w{n} = {{ on = 's{n}', wins.partners = {partners:?} }}\n");
        for pc in 1..=2 {
            let keys = format!("on = 's{n}', boot = '1h..2h', nbt.servers = ['w{n}']");
            computers += &format!("host.pc{n}-{pc} = {{ {keys} }}\n");
        }
    }
    network + &servers + &computers
}

#[test]
fn a_ring_or_chain_of_any_size_runs_as_its_long_form() {
    for sites in [2, 3, 11] {
        let size = format!("let.sites={sites}");
        let ring = written_out(sites, |n| {
            let mut both = vec![(n + sites - 2) % sites + 1, n % sites + 1];
            both.dedup();
            both
        });
        assert_eq!(digest(RING, &[&size]), digest(&ring, &[]), "a ring of {sites}");

        let exists = |other: &usize| (1..=sites).contains(other);
        let chain = written_out(sites, |n| [n - 1, n + 1].into_iter().filter(exists).collect());
        let opened = "host.w*.wins.partners=['w{n-1}', 'w{n+1}']";
        assert_eq!(digest(RING, &[&size, opened]), digest(&chain, &[]), "a chain of {sites}");
    }
}

#[test]
fn routers_have_templates_and_a_member_can_be_changed() {
    let subnets = "subnet = { hq = '10.0.0.0/24', 'b{1..2}' = '10.{n}.0.0/24' }\n";
    let hosts = "host.w = { on = 'hq', wins = true }
        host.'pc{1..2}' = { on = 'b{n}', address = '10.{n}.0.9', nbt.servers = ['w'] }
        host.pc2.boot = '{n}h'";
    let long = "subnet = { hq = '10.0.0.0/24', b1 = '10.1.0.0/24', b2 = '10.2.0.0/24' }
        router = { r1.on = ['hq', 'b1'], r2.on = ['hq', 'b2'] }
        host.w = { on = 'hq', wins = true }
        host.pc1 = { on = 'b1', address = '10.1.0.9', nbt.servers = ['w'] }
        host.pc2 = { on = 'b2', address = '10.2.0.9', nbt.servers = ['w'], boot = '2h' }";
    let short = format!("{subnets}router.'r{{1..2}}'.on = ['hq', 'b{{n}}']\n{hosts}");
    assert_eq!(digest(&short, &[]), digest(long, &[]));
}

#[test]
fn only_a_template_may_list_a_server_twice() {
    let with_secondary = "host.pc*.nbt.servers=['w{n}', 'w1']";
    let each = (2..=4).map(|n| format!("host.pc{n}-*.nbt.servers=['w{n}', 'w1']"));
    let each = Vec::from_iter(each);
    let each = Vec::from_iter(each.iter().map(String::as_str));
    assert_eq!(digest(RING, &[with_secondary]), digest(RING, &each));
    let long = written_out(2, |n| vec![3 - n; 2]);
    assert_contains(&errors_of(&format!("{HEAD}{long}")), &["this partner is listed twice"]);
}

#[test]
fn a_pattern_in_a_path_selects_in_every_table() {
    let faults = "[[fault]]\nlabel = 'cut-1'\nat = '1h'\nlasts = '1min'\nlink_down = 'l{1..2}'
        [[fault]]\nlabel = 'cut-2'\nat = '2h'\nlasts = '1min'\nlink_down = 'l*'";
    let long = written_out(3, |n| vec![(n + 1) % 3 + 1, n % 3 + 1]) + faults;
    let short = RING.replace("= 4", "= 3") + faults;
    for (pattern, each) in [
        ("link.l*.delay=1s", &["link.l1.delay=1s", "link.l2.delay=1s", "link.l3.delay=1s"][..]),
        ("link.l{2..3}.delay=1s", &["link.l2.delay=1s", "link.l3.delay=1s"]),
        ("subnet.s{1,3}.delay=1s", &["subnet.s1.delay=1s", "subnet.s3.delay=1s"]),
        ("fault.cut-*.lasts=40min", &["fault.1.lasts=40min", "fault.2.lasts=40min"]),
    ] {
        let expected = digest(&long, each);
        assert_ne!(expected, digest(&long, &[]), "{pattern}");
        assert_eq!(
            [digest(&long, &[pattern]), digest(&short, &[pattern])],
            [expected; 2],
            "{pattern}"
        );
    }
}

#[test]
fn a_pattern_selects_among_the_members_of_the_final_size() {
    let large = RING.replace("= 4", "= 6");
    let alternative = "[vary.size.large]\n'link.l{5..6}.loss' = '1%'\n'let.sites' = 6";
    for pattern in ["host.pc*-1.boot=off", "host.pc{2..sites}-*.boot=off", "link.l{1..4}.delay=1s"]
    {
        let expected = digest(&large, &[pattern]);
        assert_eq!(digest(RING, &[pattern, "let.sites=6"]), expected, "{pattern}");
        assert_eq!(
            digest(&format!("{RING}{alternative}"), &[pattern, "vary.size=large"]),
            digest(&large, &[pattern, "link.l{5..6}.loss=1%"])
        );

        let (text, varied) = (format!("{HEAD}{RING}"), ["let.sites=4,6".into()]);
        let sweep = load_text(&plugins(), "t.toml".as_ref(), text, &[pattern.into()], &varied);
        let plan = sweep.and_then(|sweep| sweep.combination(1));
        let plan = plan.unwrap_or_else(|errors| panic!("{errors}"));
        assert_eq!(run_default(&plan.into()).digest, expected, "{pattern}");
    }
}

#[test]
fn an_override_wins_wherever_it_stands_but_not_against_an_option() {
    let early = format!("link.'l{{1..3}}'.delay = '1s'\n{RING}");
    assert_eq!(
        digest(&early, &["let.sites=3"]),
        digest(RING, &["let.sites=3", "link.l*.delay=1s"])
    );
    for (own, range) in [("l2", "link.l{2..3}.delay=2s"), ("'l{3..4}'", "link.l{1..3}.delay=2s")] {
        let text = format!("{RING}link.{own}.delay = '40ms'");
        assert_eq!(digest(&text, &[range]), digest(RING, &[range]), "{own}");
    }
}

#[test]
fn laptops_roam_among_the_subnets_of_a_pattern() {
    let roaming =
        |to| format!("{RING}workload.w.roaming = {{ hosts = 'pc*', every = '20min', to = {to} }}");
    assert_eq!(digest(&roaming("'s*'"), &[]), digest(&roaming("['s1', 's2', 's3', 's4']"), &[]));
}

#[test]
fn a_name_that_is_unused_gets_a_warning() {
    let warnings = warnings_of(&format!("{HEAD}let.idle = 1\n{RING}"));
    assert_contains(&warnings, &["`idle` has no effect"]);
}

#[test]
fn an_error_points_to_the_line_and_gives_the_value_of_n() {
    for (more, expected) in [
        (
            "subnet.x = '10.{n}.0.0/24'",
            &[":8:", "`n` has a value only in the table of a template"][..],
        ),
        ("subnet.'x{250..260}' = '9.{n}.0.0/24'", &[":8:", "`9.256.0.0`", "n = 256"]),
        ("host.'x{8..12}' = { on = 's1', computer = 'fourteen-chars{n+0}' }", &[":8:", "n = 10"]),
        ("host.'x{1..9}'.on = 's{n}'", &[":8:", "unknown subnet `s5`", "n = 5"]),
        ("host.'x{a,b}'.on = 's{n+1}'", &[":8:", "`a` is not a whole number", "n = a"]),
        ("link.'x{1..1000000000}'.joins = ['s1', 's2']", &[":8:", "at most 1000000 names"]),
        ("link.'x{1..20000}'.joins = ['s1', 's2']", &[":8:", "at most 10000 members"]),
        ("host.'x{1..site}'.on = 's1'", &[":8:", "a name from [let]"]),
    ] {
        let errors = errors_of(&format!("{HEAD}{RING}{more}"));
        assert_contains(&errors, &[expected, &["1 error in"]].concat());
    }
}

#[test]
fn a_bad_option_says_what_is_wrong() {
    for (option, expected) in [
        ("let.sites=1", &["`w1` cannot be its own partner", "n = 1"][..]),
        ("let.sites=1000000000", &["at most 1000000 names"]),
        ("let.site=3", &["did you mean `sites`?"]),
        ("link.wan-*.delay=1s", &["`wan-*` matches no link"]),
        ("link.l{1..5}.delay=1s", &["`l5`, which is no link"]),
    ] {
        let errors = try_load(&format!("{HEAD}{RING}"), &[option]).expect_err(option);
        assert_contains(&errors, expected);
    }
}

#[test]
fn an_included_file_takes_the_size_of_the_one_that_includes_it() {
    let here = Workspace::with(&[]);
    here.write("ring.toml", &format!("{HEAD}{RING}"));
    here.write("large.toml", "include = 'ring.toml'\nlet.sites = 6\nlink.l6.delay = '1s'\n");
    let digest =
        |line: &str| here.run(0, &format!("run {line} --format json")).json()["digest"].take();
    assert_eq!(digest("large.toml"), digest("ring.toml --set let.sites=6 --set link.l6.delay=1s"));
}

#[test]
fn a_scenario_with_templates_can_be_explained_and_shrunk() {
    let here = Workspace::with(&[]);
    let failure = "fault = [{ at = '30min', link_down = 'l{2..3}' }]
        [[expect]]\ngoal = 'known'\nafter = '2h'\nwithin = '59min'
        server_knows = { server = 'w1', name = 'pc3-1' }";
    here.write("ring.toml", &format!("{HEAD}{RING}{failure}"));
    assert_contains(&here.run(0, "why ring.toml").stdout, &["l2"]);
    here.run(0, "shrink ring.toml --out small.toml");
    assert!(!here.read("small.toml").contains("pc4"));
    here.run(1, "run small.toml");
}

#[test]
fn help_finds_the_topologies() {
    for word in ["topology", "ring", "mesh", "chain"] {
        let help = Workspace::with(&[]).run(0, &format!("help {word}")).stdout;
        assert_contains(&help, &["wins-{next}"]);
    }
}
