//! Faults apply to programs and to their files.

use super::support::{Workspace, host, printed, shell, subject};

fn under(hosts: &str, fault: &str) -> Vec<String> {
    printed(&Workspace::new(&format!("{hosts}fault = [{{ at = '100s', {fault} }}]")).run(1))
}

#[test]
#[ignore = "needs ptrace"]
fn a_power_cut_loses_only_what_was_not_flushed() {
    let script = "echo has $(cat * 2>&-); echo old > 1; sleep 65; echo unflushed > 2; echo flushed > 3; sync 3; \
                  echo renamed > new; sync new; mv new 4; sync .; echo direct | dd of=5 oflag=dsync status=none; sleep 1h";
    for (fault, kept) in [
        ("power_cut = 'a'", "has old flushed renamed direct"),
        ("crash = 'a'", "has old unflushed flushed renamed direct"),
        (
            "service_crash = { on = 'a', service = 'program' }",
            "has old unflushed flushed renamed direct",
        ),
        ("restore = { on = 'a', image = '50s' }", "has old"),
        ("wipe = 'a'", "has"),
    ] {
        let lines = under(&host("a", &shell(script)), &format!("lasts = '1min', {fault}"));
        assert_eq!(lines[1].split_once(' ').unwrap().1, kept, "{fault}");
    }
}

#[test]
#[ignore = "needs ptrace"]
fn a_program_is_rebooted_paused_and_misled_about_the_time() {
    let program = host(
        "a",
        &shell("trap 'echo stopping; exit' TERM; for n in 1 2; do sleep 60 & wait; date +%T; done"),
    );
    for (fault, expected) in [
        ("lasts = '100s', pause = 'a'", "200 00:03:20"),
        ("clock_jump = { on = 'a', by = '+2h' }", "150 02:02:30"),
        ("reboot = 'a'", "100 stopping"),
    ] {
        assert_eq!(under(&program, fault)[..2], ["90 00:01:30", expected]);
    }
}

#[test]
#[ignore = "needs ptrace"]
fn partitions_and_loss_drop_the_packets_of_programs() {
    let hosts = host("a", &subject("receive 0.0.0.0 9")) + &host("b", &subject("send 10.1.0.10 9"));
    for fault in ["partition = ['a', 'b']", "loss = { on = 'lan', odds = '100%' }"] {
        assert_eq!(
            under(&hosts, &format!("lasts = '1min', {fault}")),
            ["90 received 1", "210 received 1"]
        );
    }
}

#[test]
#[ignore = "needs ptrace"]
fn flushed_mappings_and_hard_links_survive_a_power_cut() {
    let cut = "lasts = '10s', power_cut = 'a'";
    assert_eq!(under(&host("a", &subject("map")), cut), ["30 count 0", "140 count 1"]);
    let script = "stat -c '%h %s' a b 2>&- || { sleep 65; echo > a; sync a; ln a b; sync .; }";
    assert_eq!(under(&host("a", &shell(script)), cut), ["140 2 1"; 2]);
}

#[test]
#[ignore = "needs ptrace"]
fn a_repeating_program_does_not_start_while_it_is_crashed() {
    let crash = "lasts = '400s', service_crash = { on = 'a', service = 'program' }";
    assert_eq!(
        under(&host("a", &(shell("echo up") + ", every = '2min'")), crash),
        ["30 up", "500 up"]
    );
}

#[test]
fn a_program_with_json_lines_gets_every_kind_of_event() {
    let script = r#"n=0; while read -r event; do n=$((n + 1)); kind=${event#*\"type\":\"}; kind=${kind%%\"*}; more=
        echo $kind $(ls) >&2; touch $kind
        case $kind in
        boot) more=',"listen":[9],"deadline_us":95000000';;
        deadline) more=',"flush":true,"send":[{"from_port":9,"to":["127.0.0.1",9],"data":"00"}]';;
        esac; echo "{\"turn\":$n$more}"; done"#;
    let program = host("a", &(shell(script) + ", interface = 'json-lines'"));
    assert_eq!(
        under(&program, "reboot = 'a'")[..4],
        [
            "30 boot",
            "95 deadline boot",
            "95 datagram boot deadline",
            "100 stop boot datagram deadline"
        ]
    );
    assert_eq!(under(&program, "lasts = '10s', power_cut = 'a'")[3], "140 boot boot deadline");
}
