//! The short output says each thing once, and lists only what was asked for.

use crate::support::workspace::Workspace;

/// Returns the summary of a run without its first line, which has the elapsed time, and its digest.
fn summary(folder: &Workspace, options: &str) -> String {
    let text = folder.run(0, &format!("run {options}")).stdout;
    let lines = text.split_inclusive('\n').skip(1);
    String::from_iter(
        lines.filter(|line| !line.contains("digest") && !line.contains("simulated in")),
    )
}

#[test]
fn a_run_states_each_figure_once() {
    let folder = Workspace::with(&["failover", "convergence", "checkpoint", "multi-site"]);
    for (template, figures) in [
        ("failover", &["Failover time", "Lookups slower than 1 s"][..]),
        ("convergence", &["Convergence time", "Replication lag", "Packets dropped"]),
        ("checkpoint", &["group \"sales\"", "\"cluster-group\"", "Lost registry changes"]),
        ("multi-site", &["42.4 s", "\"cluster-group\"", "41.5 s"]),
    ] {
        let text = summary(&folder, &format!("{template}.toml")).to_lowercase();
        for figure in figures {
            assert_eq!(text.matches(&figure.to_lowercase()).count(), 1, "{figure} in\n{text}");
        }
    }
}

#[test]
fn a_scenario_without_expectations_is_not_scolded() {
    let folder = Workspace::with(&["failover"]);
    for command in ["run", "run --verbose", "sweep --seeds 1..2"] {
        let text = folder.run(0, &format!("{command} failover.toml --set expect=[]")).stdout;
        assert!(text.starts_with("DONE") && !text.contains("expectations"), "{text}");
    }
}

#[test]
fn the_list_has_the_templates_and_a_word_finds_examples() {
    let folder = Workspace::with(&[]);
    let mut text = String::new();
    for (code, line) in [(0, "new --list"), (0, "new --list q174070"), (2, "new --list tokenring")]
    {
        let output = folder.run(code, line);
        text += &format!("$ winstorm {line}\n{}{}\n", output.stdout, output.stderr);
    }
    insta::assert_snapshot!(text);
    // Only its comments have the word.
    assert!(folder.run(0, "new --list sql").stdout.contains("silent-secondary-stalls-writes"));
}

#[test]
fn completeness_says_that_a_workgroup_is_counted_by_subnet() {
    let folder = Workspace::with(&[]);
    folder.write(
        "case.toml",
        "title = 'a workgroup in two subnets'
         duration = '1h'
         subnet = { a = '10.1.0.0/24', b = '10.2.0.0/24' }
         router.core.on = ['a', 'b']
         domain.home = { name = 'HOME', workgroup = true }
         host.nas = { on = 'a', profile = 'samba', nbt.domain = 'home', browser = true }
         host.music = { on = 'b', profile = 'samba', nbt.domain = 'home', browser = true }",
    );
    let remark = "completeness (each subnet of a workgroup by itself)";
    assert!(summary(&folder, "case.toml").contains(remark));
    assert!(!summary(&folder, "case.toml --set host.music.on=a").contains(remark));
}
