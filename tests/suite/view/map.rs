//! The layout of the map, and the marks on its hosts.

use super::support::*;
use serde_json::{Value, json};
use winstorm_test_support::digests::on_two_threads;

/// Returns the left, top, right and bottom edge of a place.
fn edges(place: &Value) -> [f64; 4] {
    let [x, y, width, height] =
        ["x", "y", "width", "height"].map(|key| place[key].as_f64().unwrap());
    [x, y, x + width, y + height]
}

/// Checks that no two boxes of one level overlap in any layout, and that each member is inside its site.
fn assert_tidy(name: &str, picture: &Value) {
    for layout in list(&picture["layouts"]) {
        let places = list(&layout["places"]);
        for (index, place) in places.iter().enumerate().filter(|(_, place)| !place.is_null()) {
            let [left, top, right, bottom] = edges(place);
            if place["form"] == "member" {
                let parent = picture["nodes"][index]["parent"].as_u64().unwrap() as usize;
                let site = edges(&places[parent]);
                assert!(
                    site[0] < left && site[1] < top && right < site[2] && bottom < site[3],
                    "{name}"
                );
            }
            for other in places[..index].iter().filter(|other| !other.is_null()) {
                let forms = [place, other].map(|place| text(&place["form"]));
                let is_same_level = (forms[0] == "member") == (forms[1] == "member");
                let other = edges(other);
                let overlaps =
                    left < other[2] && other[0] < right && top < other[3] && other[1] < bottom;
                assert!(
                    !overlaps || !is_same_level || forms.contains(&"dot"),
                    "{name}: node {index}"
                );
            }
        }
    }
}

/// Returns a scenario with `count` subnets of one host each, and the given `links` between them.
fn sites(count: usize, links: impl Iterator<Item = [usize; 2]>) -> Value {
    let mut text = String::from("title = 'sites'\nduration = '1s'\n");
    for site in 0..count {
        text += &format!("subnet.s{site} = '10.{site}.0.0/24'\nhost.h{site}.on = 's{site}'\n");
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
        ("hub", sites(200, (1..200).map(|site| [0, site]))),
        ("two hubs", sites(42, (2..42).flat_map(|site| [[0, site], [1, site]]))),
        ("ring", sites(40, (0..40).map(|site| [site, (site + 1) % 40]))),
        ("chain", sites(30, (1..30).map(|site| [site - 1, site]))),
        ("tree", sites(40, (1..40).map(|site| [(site - 1) / 3, site]))),
        ("mesh", sites(12, (0..12).flat_map(|a| (0..a).map(move |b| [a, b])))),
        ("pieces", sites(20, (0..6).map(|pair| [2 * pair, 2 * pair + 1]))),
    ] {
        let picture = &page.run(&scenario)["picture"];
        assert_tidy(name, picture);
        // At the size of the page's map, the names of 40 sites must still fit into their shapes.
        let width = picture["layouts"][0]["width"].as_f64().unwrap();
        assert!(width < if name == "hub" { 6000.0 } else { 4500.0 }, "{name} is {width} wide");
    }
    on_two_threads(&quick_examples(), |name| {
        let page = Page::new(None);
        assert_tidy(name, &page.run(&page.example(name))["picture"]);
    });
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
    let picture = &run["picture"];
    let lane = list(&picture["lanes"]).iter().find(|lane| lane["name"] == host).unwrap();
    let (mut minutes, mut was_marked) = (Vec::new(), false);
    for (time, state) in list(&lane["times"]).iter().zip(list(&lane["states"])) {
        let is_marked = picture["states"][state.as_u64().unwrap() as usize][0] == "troubled";
        if std::mem::replace(&mut was_marked, is_marked) != is_marked {
            minutes.push(time.as_u64().unwrap() / MINUTE);
        }
    }
    minutes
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
fn a_name_that_a_fault_took_counts_as_regained_with_the_first_answer_after_that_fault() {
    let page = Page::new(None);
    let run = |lookups: &[(u64, &str)]| {
        page.run(&page.fault(&source(&asking(lookups)), "link_down = 'wan'", 9, Some(10)))
    };
    // The neighbor that answers during the fault is no sign of a repair.
    let recovered = run(&[(10, "files"), (12, "far-2"), (25, "near")]);
    assert_eq!(marked_minutes(&recovered, "far-1"), [10, 25]);
    assert_eq!(recovered["lookup_problems"][0]["unrecovered"], 0);
    let silent = run(&[(10, "files"), (12, "far-2")]);
    assert_eq!(marked_minutes(&silent, "far-1"), [10]);
    assert_eq!(silent["lookup_problems"][0]["unrecovered"], 1);
}
