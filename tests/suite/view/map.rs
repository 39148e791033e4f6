//! The layout of the map, and the marks on its hosts.

use super::support::*;
use serde_json::{Value, json};
use winstorm_test_support::digests::on_two_threads;

/// A cluster with a node in each of two sites, and a cloud witness behind the office.
pub(super) const ROOMS: &str = include_str!("../data/rooms.toml");

/// Returns the left, top, right and bottom edge of a place.
fn edges(place: &Value) -> [f64; 4] {
    let [x, y, width, height] =
        ["x", "y", "width", "height"].map(|key| place[key].as_f64().unwrap());
    [x, y, x + width, y + height]
}

/// Checks that each node lies inside its frame and its site in every layout, and overlaps no other node.
fn assert_tidy(name: &str, picture: &Value) {
    let nodes = list(&picture["nodes"]);
    for layout in list(&picture["layouts"]) {
        let places = list(&layout["places"]);
        let is_inside = |inner: usize, outer: usize| {
            let node = &nodes[inner];
            node["site"] == outer || (places[inner]["form"] == "member" && node["parent"] == outer)
        };
        let is_box = |&index: &usize| !places[index].is_null() && places[index]["form"] != "dot";
        let boxes = Vec::from_iter((0..places.len()).filter(is_box));
        let all_edges = Vec::from_iter(boxes.iter().map(|&index| edges(&places[index])));
        for (&one, &[left, top, right, bottom]) in boxes.iter().zip(&all_edges) {
            for (&other, around) in boxes.iter().zip(&all_edges).filter(|(other, _)| **other != one)
            {
                let overlaps =
                    left < around[2] && around[0] < right && top < around[3] && around[1] < bottom;
                let is_contained =
                    around[0] < left && around[1] < top && right < around[2] && bottom < around[3];
                // A link has no site, but its label may lie in one.
                let is_link_in_site = |link: usize, site: usize| {
                    let ends = list(&nodes[link]["joins"]).iter();
                    nodes[link]["kind"] == "link"
                        && ends
                            .map(|end| end.as_u64().unwrap() as usize)
                            .all(|end| is_inside(end, site))
                };
                if is_inside(one, other) {
                    assert!(is_contained, "{name}: node {one} is outside node {other}");
                } else if overlaps && !is_inside(other, one) {
                    let is_allowed = is_link_in_site(one, other) || is_link_in_site(other, one);
                    assert!(is_allowed, "{name}: node {one} overlaps node {other}");
                }
            }
        }
    }
}

/// Returns the nodes for which `test` holds, as in `site main, link fibre`.
fn names(picture: &Value, test: impl Fn(&Value) -> bool) -> String {
    let nodes = list(&picture["nodes"]).iter().filter(|node| test(node));
    Vec::from_iter(nodes.map(|node| format!("{} {}", text(&node["kind"]), text(&node["name"]))))
        .join(", ")
}

/// Returns a scenario with `count` subnets of one host each, and the given `links` between them.
fn subnets(count: usize, links: impl Iterator<Item = [usize; 2]>) -> Value {
    let mut text = String::from("title = 'subnets'\nduration = '1s'\n");
    for subnet in 0..count {
        text +=
            &format!("subnet.s{subnet} = '10.{subnet}.0.0/24'\nhost.h{subnet}.on = 's{subnet}'\n");
    }
    for [a, b] in links {
        text += &format!("link.l{a}-{b} = {{ joins = ['s{a}', 's{b}'], delay = '1ms' }}\n");
    }
    source(&text)
}

#[test]
fn nothing_overlaps_in_any_shape_of_network() {
    let page = Page::new(None);
    for (name, scenario) in [
        ("hub", subnets(200, (1..200).map(|site| [0, site]))),
        ("two hubs", subnets(42, (2..42).flat_map(|site| [[0, site], [1, site]]))),
        ("ring", subnets(40, (0..40).map(|site| [site, (site + 1) % 40]))),
        ("chain", subnets(30, (1..30).map(|site| [site - 1, site]))),
        ("tree", subnets(40, (1..40).map(|site| [(site - 1) / 3, site]))),
        ("mesh", subnets(12, (0..12).flat_map(|a| (0..a).map(move |b| [a, b])))),
        ("pieces", subnets(20, (0..6).map(|pair| [2 * pair, 2 * pair + 1]))),
    ] {
        let picture = &page.run(&scenario)["picture"];
        assert_tidy(name, picture);
        // At the size of the page's map, the names of 40 subnets must still fit into their shapes.
        let width = picture["layouts"][0]["width"].as_f64().unwrap();
        assert!(width < if name == "hub" { 6000.0 } else { 4500.0 }, "{name} is {width} wide");
    }
    on_two_threads(&quick_examples(), |name| {
        let page = Page::new(None);
        assert_tidy(name, &page.run(&page.example(name))["picture"]);
    });
}

#[test]
fn hosts_stand_in_their_sites_and_a_small_cluster_needs_no_zoom() {
    let page = Page::new(None);
    let stretched = "subnet.both = { network = '10.9.0.0/24', site = ['main', 'annex'] }
        host.near = { on = 'both', site = 'main' }
        host.far = { on = 'both', site = 'annex' }
        link.spare.joins = ['main', 'annex']";
    let mut branches = String::new();
    for n in 1..=20 {
        branches += &format!(
            "subnet.b{n} = {{ network = '10.{n}.0.0/24', site = 'b{n}' }}
            host.h{n}.on = 'b{n}'
            link.l{n}.joins = ['office', 'b{n}']\n"
        );
    }
    for (more, in_main) in [
        ("", "subnet main, hosts db-1, hosts kiosk"),
        (stretched, "subnet main, hosts db-1, hosts kiosk, hosts near"),
        (&branches, "subnet main, hosts db-1, hosts kiosk"),
    ] {
        let picture = &page.run(&source(&format!("{ROOMS}{more}")))["picture"];
        assert_tidy(more, picture);
        let is_main = |node: &Value| node["kind"] == "site" && node["name"] == "main";
        let main = list(&picture["nodes"]).iter().position(is_main).unwrap();
        assert_eq!(names(picture, |node| node["site"] == main), in_main);
    }

    // The map of a window of 1440 by 900 pixels has 960 by 420, and shows whole names down to 90 %.
    let layout = &page.run(&source(ROOMS))["picture"]["layouts"][0];
    let [width, height] = ["width", "height"].map(|key| layout[key].as_f64().unwrap());
    assert!(0.9 * width <= 960.0 && 0.9 * height <= 420.0, "{width} by {height}");
}

#[test]
fn a_cut_lies_on_the_border_of_what_it_cuts_off() {
    let page = Page::new(None);
    let border = "link fibre, link office-main, site main";
    for (keys, marked, cut_off) in [
        ("partition = ['main', ['annex', 'office', 'internet']]", border, "site main"),
        ("partition = [['annex', 'office', 'internet'], 'main']", border, "site main"),
        ("site_cut_off = 'main'", border, "site main"),
        (
            "partition = ['main', 'annex']",
            "link fibre, site annex, site main",
            "site annex, site main",
        ),
        ("partition = ['kiosk', 'pc']", "hosts kiosk, hosts pc", "hosts kiosk, hosts pc"),
        ("router_down = 'main-router'", "subnet main, link fibre, link office-main", ""),
        ("link_down = 'fibre'", "link fibre", ""),
        ("loss = { on = ['kiosk', 'pc'], odds = '5%' }", "hosts kiosk, hosts pc", ""),
        (
            "power_cut = 'site annex'",
            "subnet annex, link fibre, link office-annex, site annex, hosts db-2",
            "",
        ),
        ("power_cut = 'db-2'", "hosts db-2", ""),
    ] {
        let picture = &page.run(&page.fault(&source(ROOMS), keys, 10, None))["picture"];
        assert_eq!(names(picture, |node| node["faults"] == json!([0])), marked, "{keys}");
        assert_eq!(names(picture, |node| node["cuts"] == json!([0])), cut_off, "{keys}");
    }
}

#[test]
fn the_page_opens_on_a_split_brain_and_shows_a_client_as_out_from_the_start() {
    let page = Page::new(None);
    let split_brains = |run: &Value| {
        let marks = list(&run["picture"]["marks"]).iter();
        Vec::from_iter(marks.filter(|mark| mark["kind"] == "split-brain").cloned())
    };
    let cut = "partition = ['main', ['annex', 'office', 'internet']]";
    let run = page.run(&page.fault(&source(ROOMS), cut, 10, Some(10)));
    let [mark] = &split_brains(&run)[..] else { panic!("one split brain") };
    assert_eq!(mark["title"], r#"group "sales": split brain, online on db-1 and db-2"#);
    let times = [&mark["at"], &run["picture"]["opening"]["at"], &mark["until"]];
    let [from, opening, until] = times.map(|time| time.as_u64().unwrap());
    assert!([10 * MINUTE, from, opening, until, 21 * MINUTE].is_sorted(), "{mark}");

    let victims = &run["victims"][0];
    assert_eq!(victims["who"], "Host pc in subnet office");
    let times = |key: &str| victims[key].as_u64().unwrap();
    assert_eq!(marked_times(&run, "pc"), [times("from"), times("until")]);
    assert_eq!(times("from"), 10 * MINUTE);

    let failover = page.run(&page.fault(&source(ROOMS), "power_cut = 'db-1'", 10, None));
    assert_eq!(split_brains(&failover), [] as [Value; 0]);
}

#[test]
fn a_fault_moves_nothing() {
    let (page, sites) = (Page::new(None), source(SITES));
    let broken =
        page.fault(&page.fault(&sites, "crash = 'far-2'", 9, None), "link_down = 'wan'", 10, None);
    assert_eq!(page.run(&sites)["picture"]["layouts"], page.run(&broken)["picture"]["layouts"]);
}

/// Returns the minutes at which `host` begins and ceases to be marked as lacking a name.
fn marked_minutes(run: &Value, host: &str) -> Vec<u64> {
    marked_times(run, host).into_iter().map(|time| time / MINUTE).collect()
}

/// Returns the microseconds at which `host` begins and ceases to be marked as troubled.
fn marked_times(run: &Value, host: &str) -> Vec<u64> {
    let picture = &run["picture"];
    let lane = list(&picture["lanes"]).iter().find(|lane| lane["name"] == host).unwrap();
    let (mut times, mut was_marked) = (Vec::new(), false);
    for (time, state) in list(&lane["times"]).iter().zip(list(&lane["states"])) {
        let is_marked = picture["states"][state.as_u64().unwrap() as usize][0] == "troubled";
        if std::mem::replace(&mut was_marked, is_marked) != is_marked {
            times.push(time.as_u64().unwrap());
        }
    }
    times
}

/// Returns [`SITES`] in which `far-1` looks up nothing but the given names at the given minutes.
fn asking(lookups: &[(u64, &str)]) -> String {
    let mut text = SITES.replace(r#"["near", "far-*"]"#, "'near'");
    for (minute, name) in lookups {
        text += &format!(
            "[[step]]\nat = '{minute}min'\nlookup = {{ on = 'far-1', name = '{name}' }}\n"
        );
    }
    text
}

#[test]
fn a_host_is_marked_until_the_name_that_it_lacks_resolves() {
    let page = Page::new(None);
    // Without WINS, `far-1` finds only its neighbors, and what its LMHOSTS file lists.
    let lookups = [(10, "files"), (11, "far-2"), (12, "files#00"), (20, "files"), (21, "far-3")];
    let text = asking(&lookups).replace(
        r#"on = "south", boot = "1min", nbt.servers = ["wins"]"#,
        r#"on = "south", nbt.lmhosts = ['10.1.0.9 "FILES          \0x00" #PRE']"#,
    );
    let run =
        page.run(&source(&text.replace("host.files = {", "host.files = { address = '10.1.0.9',")));
    assert_eq!(marked_minutes(&run, "far-1"), [10]);
    let row = &run["lookup_problems"][0];
    assert_eq!([&row["names"], &row["unrecovered"]], [&json!(["FILES<20>"]), &json!(1)]);
    assert_eq!(run["victims"][0]["unrecovered"], 1);
}

#[test]
fn a_name_that_a_fault_took_is_regained_when_that_fault_ends_whether_or_not_the_host_asks() {
    let page = Page::new(None);
    let run = |lookups: &[(u64, &str)]| {
        page.run(&page.fault(&source(&asking(lookups)), "link_down = 'wan'", 9, Some(10)))
    };
    // The neighbor that answers during the fault is no sign of a repair.
    let recovered = run(&[(10, "files"), (12, "far-2"), (25, "near")]);
    assert_eq!(marked_minutes(&recovered, "far-1"), [10, 19]);
    assert_eq!(recovered["lookup_problems"][0]["unrecovered"], 0);
    let silent = run(&[(10, "files"), (12, "far-2")]);
    assert_eq!(marked_minutes(&silent, "far-1"), [10, 19]);
    assert_eq!(silent["lookup_problems"][0]["unrecovered"], 0);
}
