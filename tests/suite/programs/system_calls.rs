//! An unmodified program sees simulated time, randomness, process IDs and sockets.

use super::support::{Workspace, host, metric, printed, shell, subject};

#[test]
#[ignore = "needs ptrace"]
fn clocks_signals_and_children_follow_simulated_time() {
    let lines = printed(&Workspace::new(&host("a", &subject("clocks"))).run(1));
    assert_eq!(
        lines,
        ["30 30 30 30 30", "35 signal 14", "35 55 left", "37 signal 14", "45 child", "52 select 0"]
    );
}

#[test]
#[ignore = "needs ptrace"]
fn random_bytes_and_process_ids_depend_only_on_the_seed() {
    let folder = Workspace::new(&host("a", &subject("chance")));
    let [first, again, other] = [1, 1, 2].map(|seed| printed(&folder.run(seed)));
    assert_eq!(first, again);
    assert!(first.iter().zip(&other).all(|(a, b)| a != b), "{first:?} {other:?}");
    assert!(
        first[2] != first[3] && first[3] == first[4],
        "the child has an ID of its own: {first:?}"
    );
}

#[test]
#[ignore = "needs ptrace"]
fn two_programs_use_tcp() {
    let hosts =
        host("a", &subject("accept 0.0.0.0 42")) + &host("b", &subject("connect 10.1.0.10 42"));
    assert_eq!(
        printed(&Workspace::new(&hosts).run(1)),
        ["40 read 100000", "50 Connection refused"]
    );
}

#[test]
#[ignore = "needs ptrace"]
fn written_datagrams_keep_their_order_and_may_be_empty() {
    let hosts =
        host("a", &subject("receive 0.0.0.0 9")) + &host("b", &subject("write 10.1.0.10 9"));
    assert_eq!(
        printed(&Workspace::new(&hosts).run(1)),
        [0, 1, 2].map(|number| format!("31 received {number}"))
    );
}

#[test]
#[ignore = "needs ptrace"]
fn packets_without_a_receiver_are_counted_and_shown() {
    for (arguments, reason) in [
        ("10.1.0.10 9", None),
        ("10.1.0.10 8", Some("nothing listens")),
        ("10.1.0.99 9", Some("no host")),
        ("127.0.0.1 9", Some("no socket")),
        ("10.1.0.10 9 2000", Some("fragment")),
    ] {
        let hosts = host("a", &subject("receive 0.0.0.0 9"))
            + &host("b", &subject(&format!("send {arguments}")));
        let result = Workspace::new(&hosts).run(1);
        assert_eq!(
            metric(&result, "program.undelivered"),
            if reason.is_some() { 3.0 } else { 0.0 }
        );
        assert!(
            reason.is_none_or(|reason| result.warnings[0].contains(reason)),
            "{:?}",
            result.warnings
        );
        assert!(reason.is_some() || metric(&result, "program.packets") == 3.0);
    }
}

#[test]
#[ignore = "needs ptrace"]
fn a_program_has_its_own_name_resolver_files_and_environment() {
    let script = "echo $(uname -n) {address} $A $CARGO $(tail -n 1 /etc/hosts) $(cat /etc/issue) $PWD >/dev/fd/2; exit 3";
    let keys =
        ", env.A = '{computer}', files = { 'etc/issue' = 'own' }, every = '8min', exit_codes = [3]";
    let folder = Workspace::new(&host("pc", &(shell(script) + keys)));
    folder.write("own", "mine");
    assert_eq!(
        printed(&folder.run(1)),
        [30, 510].map(|at| format!("{at} pc 10.1.0.10 PC 10.1.0.10 pc mine {{dir}}"))
    );
}
