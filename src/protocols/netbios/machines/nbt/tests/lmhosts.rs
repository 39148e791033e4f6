//! Tests of loading LMHOSTS files and of resolving names with them.

use super::*;
use proptest::prelude::*;

/// Loads the table of the first text. The last component of an `#INCLUDE` path is an index into
/// `texts`.
fn load(texts: &[&str]) -> (Lmhosts, Vec<String>) {
    let open = |path: &str| {
        let name = path.rsplit('\\').next().unwrap_or(path).to_string();
        let text =
            name.parse().ok().and_then(|place: usize| texts.get(place)).ok_or("no such file")?;
        Ok(LmhostsFile { name, text: text.as_bytes().to_vec() })
    };
    let (table, errors) = Lmhosts::load(&open("0").expect("a file"), Default::default(), open);
    let describe =
        |error: &LmhostsLineError| format!("{}:{}: {}", error.file, error.line, error.message);
    (table, errors.iter().map(describe).collect())
}

fn client(texts: &[&str], node_type: NodeType, wins: ServerBehavior) -> Rig {
    let mut rig = Rig::bare(NbtProfile::w2k(), node_type, &[(PRIMARY, wins)]);
    Arc::make_mut(&mut rig.client.config).lmhosts = Some(Arc::new(load(texts).0));
    rig.input(NbtInput::Reload);
    rig
}

#[test]
fn the_file_comes_last_for_every_node_type_and_its_first_line_counts() {
    let file = ["10.0.0.9 FILES\n10.0.0.3 FILES"];
    for (node_type, takes) in
        [(NodeType::B, 2250), (NodeType::P, 4500), (NodeType::M, 6750), (NodeType::H, 6750)]
    {
        let mut rig = client(&file, node_type, Silent);
        assert_eq!(rig.resolve(name("FILES")), (takes, Some(OTHER), AnswerSource::Lmhosts));
        assert_eq!(rig.resolve(name("FILES")), (0, Some(OTHER), AnswerSource::Cache));
    }
    assert_eq!(client(&file, NodeType::H, Knows(THIRD)).resolve(name("FILES")).1, Some(THIRD));
}

#[test]
fn a_preloaded_line_stands_for_three_names_and_goes_before_wins() {
    let mut rig = client(&["10.0.0.9 FILES #PRE"], NodeType::H, Knows(THIRD));
    let found =
        ["FILES#00", "FILES#03", "FILES#20", "FILES#1F"].map(|text| rig.resolve(name(text)).1);
    assert_eq!(found, [OTHER, OTHER, OTHER, THIRD].map(Some));
}

#[test]
fn silent_servers_are_waited_for_until_the_time_is_up() {
    let include = |n| format!("10.0.5.{n} S{n} #PRE\n#INCLUDE \\\\S{n}\\public\\1\n");
    for (servers, takes, found) in [(1, 4500, Some(OTHER)), (3, 12_000, None)] {
        let text = (1..=servers).map(include).collect::<String>() + "10.0.0.9 FILES";
        let mut rig = client(&[&text, "10.0.0.3 FILES #PRE"], NodeType::P, GRANTS);
        assert_eq!(rig.resolve(name("FILES")), (takes, found, AnswerSource::Lmhosts));
    }
}

#[test]
fn errors_name_file_and_line() {
    let cases: [(&[&str], &str); 7] = [
        (&["#INCLUDE 0"], "0:1: circular #INCLUDE: `0` includes `0`"),
        (
            &["#INCLUDE 1", "#INCLUDE 2", "\n#INCLUDE C:\\1"],
            "2:2: circular #INCLUDE: `1` includes `2` includes `1`",
        ),
        (
            &["10.0.0.1 S\n#INCLUDE \\\\S\\a\\1", ""],
            "0:2: the server `S` needs a line with #PRE above its #INCLUDE",
        ),
        (&["#INCLUDE"], "0:1: #INCLUDE needs the path of a file"),
        (&["#BEGIN_ALTERNATE"], "0:1: this block has no #END_ALTERNATE"),
        (&["#END_ALTERNATE"], "0:1: #END_ALTERNATE has no matching #BEGIN_ALTERNATE"),
        (&["#INCLUDE 1\n#INCLUDE \"1\"\nten A", ""], "0:3: `ten` is not a valid IP address"),
    ];
    for (texts, error) in cases {
        assert_eq!(load(texts).1, [error]);
    }
}

#[test]
fn includes_that_double_at_every_level_come_to_an_end() {
    let texts = Vec::from_iter((1..50).map(|next| format!("#INCLUDE {next}\n").repeat(2)));
    let (_, errors) = load(&Vec::from_iter(texts.iter().map(String::as_str)));
    assert!(errors.iter().any(|error| error.ends_with("more than 64 files")));
}

#[test]
fn includes_that_fail_and_long_files_use_up_the_bounds_too() {
    let (_, errors) = load(&[&"#INCLUDE 0\n".repeat(200)]);
    assert_eq!(errors.iter().filter(|error| error.contains("circular")).count(), 63);
    let (_, errors) =
        load(&[&"#INCLUDE 1\n".repeat(3), &"#BEGIN_ALTERNATE\n#END_ALTERNATE\n".repeat(25_000)]);
    assert_eq!(errors, ["0:3: the LMHOSTS table already has more than 100000 lines"]);
}

#[test]
fn room_for_preloads_is_counted_across_includes() {
    let files = [
        "10.0.0.9 A #PRE\n#INCLUDE 1\n10.0.0.9 C #PRE\n10.0.0.9 D #PRE",
        "10.0.0.9 X\n10.0.0.9 B #PRE",
    ];
    let mut rig = client(&files, NodeType::H, Knows(THIRD));
    Arc::make_mut(&mut rig.client.config).profile.preloads_max = 3;
    let found = ["B", "C", "D"].map(|text| rig.resolve(name(text)).1);
    assert_eq!(found, [OTHER, OTHER, THIRD].map(Some));
}

proptest! {
    #[test]
    fn a_lookup_ends_exactly_once_for_any_files(
        files in prop::collection::vec(prop::collection::vec(prop::sample::select(vec![
            "10.0.5.1 S #PRE", "10.0.0.9 FILES", "10.0.0.3 FILES #MH", "#INCLUDE 1", "#INCLUDE 2",
            r"#INCLUDE \\S\a\2", "#BEGIN_ALTERNATE", "#END_ALTERNATE", "\"",
        ]), 0..8), 3),
        stops_at in 0u64..9000,
    ) {
        let texts = Vec::from_iter(files.iter().map(|lines| lines.join("\n")));
        let mut rig = client(&[&texts[0], &texts[1], &texts[2]], NodeType::B, Silent);
        rig.input(NbtInput::Resolve { request: 1, name: name("FILES") });
        rig.run(at(stops_at));
        rig.input(NbtInput::ShutDown);
        let ends = rig.outputs.iter().filter(|output| matches!(output.1, NbtOutput::Resolved { .. }));
        prop_assert_eq!((ends.count(), rig.client.next_deadline()), (1, None));
    }
}
