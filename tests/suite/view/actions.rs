//! Faults and steps that are added with a click, and the changes that they cause.

use super::support::*;
use serde_json::{Value, json};
use winstorm_test_support::digests::on_two_threads;

/// Returns each row as `effect who names recovered|unrecovered`.
fn summary(rows: &Value) -> Vec<String> {
    let row = |row: &Value| {
        let end = if row["unrecovered"] == 0 { "recovered" } else { "unrecovered" };
        format!("{} {} {} {end}", text(&row["effect"]), row["hosts"], text(&row["names"][0]))
    };
    list(rows).iter().map(row).collect()
}

#[test]
fn a_fault_shows_who_loses_which_names_and_undoing_it_shows_who_regains_them() {
    let (page, before) = (Page::new(None), source(SITES));
    let changes = |source, previous| {
        page.ask("run", json!({ "source": source, "previous": previous }))["lookup_changes"].take()
    };
    let cut = page.fault(&before, "power_cut = 'wins'", 20, None);
    assert!(text(&cut["text"]).starts_with(SITES));
    let lost = ["failed 6 FILES<20> unrecovered", "slow 1 FILES<20> recovered"];
    assert_eq!(summary(&changes(&cut, &before)["lost"]), lost);
    assert_eq!(changes(&cut, &before)["regained"], json!([]));
    assert_eq!(summary(&changes(&before, &cut)["regained"]), lost);
    assert_eq!(changes(&cut, &cut), json!({ "lost": [], "regained": [] }));

    // A host that no longer asks regains nothing, and a different problem is a new one.
    let off = page
        .append(&cut, &json!({ "kind": "step", "keys": "shut_down = 'far-1'", "at": 19 * MINUTE }));
    assert_eq!(changes(&off, &cut)["regained"], json!([]));
    let both = page.fault(&cut, "crash = 'files'", 40, None);
    assert_eq!(summary(&changes(&both, &cut)["lost"]), ["owner-down 7 FILES<20> unrecovered"]);

    // Damage that both runs have is not a change, but further damage to the same hosts is.
    let once = page.fault(&before, "link_down = 'wan'", 10, Some(15));
    let twice = page.fault(&once, "link_down = 'wan'", 35, Some(15));
    let row = &changes(&twice, &once)["lost"][0];
    assert!(row["from"].as_u64() > Some(34 * MINUTE) && row["unrecovered"] == 0, "{row}");

    // Lookups without a counterpart are neither hidden by an earlier failure nor counted as regained.
    let late = page.append(
        &once,
        &json!({ "kind": "fault", "keys": "link_down = 'wan'", "at": 60 * MINUTE - 1 }),
    );
    let longer = with_text(&late, &page.ask("extend", json!({ "source": late })));
    assert_eq!(summary(&changes(&longer, &late)["lost"]), [lost[0]]);
    let shifted = source(&text(&once["text"]).replace("every = \"1min", "every = \"3min"));
    assert_eq!(changes(&shifted, &once)["regained"], json!([]));
}

#[test]
fn a_run_without_lookups_says_that_losses_are_not_measured() {
    let page = Page::new(None);
    let run = page.run(&page.example("cluster/offline-edit-lost.toml"));
    assert!(
        run["has_lookups"] == false && text(&run["lookup_caveats"][0]).starts_with("Not measured")
    );
}

#[test]
#[ignore = "slow"]
fn a_manual_fault_occurs_with_every_seed_of_a_swarm_and_leaves_its_faults_alone() {
    let page = Page::new(None);
    let swarm = page.example("swarms/names.toml");
    for seed in 1..=6 {
        let text =
            page.ask("variant", json!({ "source": swarm, "seed": seed.to_string(), "picks": [] }));
        let before = with_text(&swarm, &text);
        let faults = |source| {
            let run = page.run(source);
            let all = list(&run["picture"]["marks"]).iter().filter(|mark| mark["kind"] == "fault");
            Vec::from_iter(all.map(|mark| json!([mark["at"], mark["until"]])))
        };
        // The fault exceeds the budget of one server, and lasts beyond or begins after `heal_at`.
        let at = if seed % 2 == 0 { 20 } else { 60 };
        let after = page.fault(&before, "crash = 'wins-*'", at, None);
        let (added, others): (Vec<_>, Vec<_>) =
            faults(&after).into_iter().partition(|span| *span == json!([at * MINUTE, 90 * MINUTE]));
        assert_eq!((added.len(), others), (1, faults(&before)), "seed {seed}");
    }
}

#[test]
fn a_manual_fault_does_not_move_heal_and_need_not_fit_the_small_variant() {
    let page = Page::new(None);
    let goal = "{ goal = 'g', registered.hosts = 'files', after = 'heal', within = '10min' }, ";
    let text = SITES.replace("expect = [", &format!("expect = [{goal}"))
        + "small.duration = '30min'\nfault = [{ at = '5min', lasts = '1min', pause = 'near' }]\n";
    let late = page.fault(&source(&text), "crash = 'files'", 58, Some(1));
    let goal = |source: &Value| page.run(source)["outcome"]["expectations"][0].take();
    assert_eq!(goal(&late), goal(&source(&text)));
}

#[test]
fn every_offered_action_is_valid_in_the_shipped_scenarios() {
    let problems = on_two_threads(&quick_examples(), |name| {
        let page = Page::new(None);
        let source = page.example(name);
        let picture = &page.run(&source)["picture"];
        let (nodes, mut problems, mut seen) = (list(&picture["nodes"]), Vec::new(), Vec::new());
        for node in nodes.iter().rev() {
            let mut target = node.clone();
            target["cluster"] =
                json!(node["parent"].as_u64().map(|parent| &nodes[parent as usize]["name"]));
            for action in list(&page.ask("actions", json!({ "source": source, "target": target })))
            {
                let class = json!([node["kind"], text(&action["keys"]).split(' ').next()]);
                if !seen.contains(&class) {
                    seen.push(class);
                    let entry = json!({ "kind": action["kind"], "keys": action["keys"], "at": picture["end"].as_u64().unwrap() / 7 * 6 });
                    let error =
                        page.try_ask("append", json!({ "source": source, "entry": entry })).err();
                    problems
                        .extend(error.map(|error| format!("{name}: {}: {error}", action["keys"])));
                }
            }
        }
        problems
    });
    assert!(problems.concat().is_empty(), "{}", problems.concat().join("\n"));
}

#[test]
fn dropping_a_message_loses_exactly_that_one() {
    let (page, filter) = (Page::new(None), json!({ "routine": true }));
    // Both have hosts that send several similar messages at one instant.
    for source in [source(SITES), page.example("cluster/offline-edit-lost.toml")] {
        let rows = page.rows(&source, 0, &filter).1;
        let sent =
            rows.iter().enumerate().filter(|entry| entry.1.position.is_some() && !entry.1.is_lost);
        let mut dropped = 0;
        for (index, row) in sent.take(200).step_by(winstorm_test_size::sized(5, 29)) {
            let packet = page.ask("packet", json!({ "source": source, "host": row.host, "at": row.at, "position": row.position }));
            assert!(list(&packet["fields"]).len() > 8, "{packet}");
            if !packet["drop"].is_null() {
                let mut after = page.rows(&page.append(&source, &packet["drop"]), 0, &filter).1;
                after.retain(|other| other.position.is_some() && other.at <= row.at);
                let mut expected = rows.clone();
                expected[index].is_lost = true;
                expected.retain(|other| other.position.is_some() && other.at <= row.at);
                assert!(after == expected, "{row:?} {}", packet["drop"]);
                dropped += 1;
            }
        }
        assert!(dropped >= 3);
    }
}

#[test]
fn a_variant_that_replaces_the_steps_keeps_a_manual_one() {
    let (page, plan) =
        (Page::new(None), "vary.plan.off.step = [{ at = '9min', stop_wins = 'wins' }]");
    let step = json!({ "kind": "step", "keys": "shut_down = 'near'", "at": 20 * MINUTE });
    let source = page.append(&source(&format!("{SITES}{plan}")), &step);
    let text =
        page.ask("variant", json!({ "source": source, "seed": "1", "picks": ["vary.plan=off"] }));
    let run = page.run(&with_text(&source, &text));
    assert_eq!(
        list(&run["picture"]["marks"]).iter().filter(|mark| mark["kind"] == "step").count(),
        2
    );
}

#[test]
fn a_group_that_stays_offline_exceeds_the_limit_on_its_downtime() {
    let (page, cluster) =
        (Page::new(None), source(include_str!("../../../src/cli/templates/cluster-2000.toml")));
    let off = page.append(
        &cluster,
        &json!({ "kind": "step", "keys": "offline_group = 'files'", "at": 21 * MINUTE }),
    );
    assert_eq!(page.run(&off)["outcome"]["expectations"][0]["verdict"], "fail");
}
