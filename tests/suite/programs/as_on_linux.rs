//! What a program can observe is as on Linux, or is refused by name.

use super::support::{Workspace, host, output, printed, shell, subject};
use crate::support::assert_contains;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

const PYTHON: &str = "/usr/bin/python3";

/// Runs one check of `as_on_linux.py` in the simulation.
fn simulate(check: &str) -> Workspace {
    let keys =
        format!("command = '{PYTHON}', args = ['checks.py', '{check}'], files = ['checks.py']");
    let folder = Workspace::new(&host("a", &keys));
    folder.write("checks.py", include_str!("as_on_linux.py"));
    let lines = printed(&folder.run(1));
    assert!(lines.len() == 1 && lines[0].ends_with(" ok"), "{lines:?}");
    folder
}

/// Defines a test for each check, which must pass both in the simulation and on the real kernel.
macro_rules! checks {
    ($($check:ident)*) => {$(
        #[test]
        #[ignore = "needs ptrace and Python"]
        fn $check() {
            let folder = simulate(stringify!($check));
            let mut real = Command::new(PYTHON);
            real.args(["checks.py", stringify!($check)]).env("PAUSE", "0.1").current_dir(&folder.0);
            assert_eq!(output(0, &mut real), "ok");
        }
    )*};
}

checks! {
    timed_wait shared_semaphore file_locks full_pipes_and_sockets named_pipe socket_timeouts
    full_backlog process_ids signal_senders giving_up_root changing_root nearly_full_pipe
    waiting_for_all_bytes process_groups full_event_counter named_pipe_by_other_paths
    listing_while_deleting listing_without_permission links_to_descriptors raw_socket_type
    connecting_to_no_address idle_datagram_socket polling_for_a_netlink_answer
    second_loopback_address
}

#[test]
#[ignore = "needs ptrace and Python"]
fn a_connection_attempt_obeys_its_timeout_and_has_no_peer() {
    simulate("connecting_to_a_missing_host");
}

#[test]
#[ignore = "needs ptrace and Python"]
fn options_and_flags_that_are_not_simulated_are_named() {
    let script = "import ctypes, socket
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
udp.setsockopt(socket.SOL_IP, socket.IP_TOS, 16)
udp.setsockopt(socket.SOL_IP, socket.IP_TTL, 1)
udp.getsockopt(socket.SOL_SOCKET, socket.SO_RCVLOWAT)
ctypes.CDLL(None).prctl(36, 1)
udp.sendto(b'x', socket.MSG_MORE, ('127.0.0.1', 9))";
    let keys = format!("command = '{PYTHON}', args = ['options.py'], files = ['options.py']");
    let folder = Workspace::new(&host("a", &keys));
    folder.write("options.py", script);
    let result = folder.run(1);
    assert_eq!(result.warnings.len(), 3, "{:?}", result.warnings);
    assert_contains(
        &result.warnings.concat(),
        &["set the SOL_IP option 2,", "read the SOL_SOCKET option 18,", "PR_SET_CHILD_SUBREAPER"],
    );
    assert_contains(&result.first_failure().unwrap().detail, &["MSG_MORE"]);
}

#[test]
#[ignore = "needs ptrace and Python"]
fn file_times_uptime_and_deadlocks_are_simulated() {
    simulate("simulated_only");
}

#[test]
#[ignore = "needs ptrace"]
fn descriptions_of_files_and_of_the_machine_repeat() {
    let script = "date >new; ls -li --full-time . /etc/hosts; stat -f .; cd /proc; cat sys/kernel/random/uuid";
    let folder = Workspace::new(&host("a", &shell(script)));
    assert_eq!(printed(&folder.run(1)), printed(&folder.run(1)));
}

#[test]
#[ignore = "needs ptrace"]
fn the_order_of_a_directory_depends_only_on_its_names() {
    let script = "mkdir x y; touch x/a x/b x/c y/c y/a y/b; echo $(ls -f x); echo $(ls -f y)";
    let lines = printed(&Workspace::new(&host("a", &shell(script))).run(1));
    assert_eq!(lines, ["30 . .. a b c"; 2]);
}

#[test]
#[ignore = "needs ptrace"]
fn the_time_stamp_counter_counts_simulated_nanoseconds() {
    let result = Workspace::new(&host("a", &subject("cycles"))).run(1);
    assert_eq!(printed(&result), ["30 30", "90 90"]);
    assert!(
        matches!(&result.warnings[..], [only] if only.starts_with("subject read the time stamp"))
    );
}

#[test]
#[ignore = "needs ptrace"]
fn starting_with_sigsegv_blocked_or_ignored_has_a_warning() {
    for (option, count) in
        [("block-signal=SEGV", 1), ("ignore-signal=SEGV", 1), ("block-signal=BUS", 0)]
    {
        let result = Workspace::new(&host("a", &shell(&format!("env --{option} true")))).run(1);
        assert_eq!(result.warnings.len(), count, "{option}: {:?}", result.warnings);
    }
}

#[test]
#[ignore = "needs ptrace"]
fn writing_outside_the_folder_of_the_host_has_a_warning() {
    let outside = tempfile::tempdir().unwrap();
    let outside = outside.path().display();
    let script = format!("ln -s {outside} link; : >own >/dev/null >link/a >link/a >link/b");
    let result = Workspace::new(&host("a", &shell(&script))).run(1);
    let start = format!("sh opened a file in {outside} for writing;");
    assert!(
        matches!(&result.warnings[..], [only] if only.starts_with(&start)),
        "{:?}",
        result.warnings
    );
}

#[test]
#[ignore = "needs ptrace"]
fn owners_and_times_of_files_survive_a_power_cut() {
    let script = "[ -e f ] || { touch f; chown 65534 f 2>/dev/null; sync; }; stat -c '%u %Y' f";
    let fault = "fault = [{ at = '2min', power_cut = 'a', lasts = '1min' }]";
    let lines = printed(&Workspace::new(&(host("a", &shell(script)) + fault)).run(1));
    let [before, after] = [0, 1].map(|index| lines[index].split_once(' ').unwrap().1);
    assert_eq!(before, after);
}

#[test]
#[ignore = "needs ptrace"]
fn an_initial_file_that_replaces_another_one_survives_a_power_cut() {
    let keys = shell("[ -e new ] && mv new old; sync; cat old") + ", files = ['old', 'new']";
    let fault = "fault = [{ at = '2min', power_cut = 'a', lasts = '1min' }]";
    let folder = Workspace::new(&(host("a", &keys) + fault));
    for name in ["old", "new"] {
        folder.write(name, name);
    }
    assert_eq!(printed(&folder.run(1)), ["30 new", "210 new"]);
}

#[test]
#[ignore = "needs ptrace"]
fn requests_that_concern_the_real_machine_are_refused_by_name() {
    let script = "cat /proc/net/dev /proc/$$/stat /dev/fd/../status /dev/ptmx || dmesg --syslog || echo refused";
    let result = Workspace::new(&host("a", &shell(script))).run(1);
    assert_eq!(printed(&result).last().unwrap(), "30 refused");
    for start in [
        "cat opened /proc/net/dev;",
        "cat opened /proc/PID/stat;",
        "cat opened /proc/PID/status;",
        "cat opened the device /dev/ptmx;",
        "dmesg called syslog;",
    ] {
        let count = result.warnings.iter().filter(|text| text.starts_with(start)).count();
        assert_eq!(count, 1, "{start} {:?}", result.warnings);
    }
}

#[test]
#[ignore = "needs ptrace"]
fn the_results_name_the_programs_that_a_shell_starts() {
    for (command, name, call) in
        [("timeout 1 sleep 5", "timeout", "timer_create"), ("ipcmk -Q", "ipcmk", "msgget")]
    {
        let result = Workspace::new(&host("a", &shell(command))).run(1);
        let detail = &result.first_failure().unwrap().detail;
        assert!(detail.contains(&format!("{name} on a called {call}")), "{detail}");
        let program = result.programs.iter().find(|program| program.name == name).expect(name);
        let hash = output(0, Command::new("sha256sum").arg(format!("/usr/bin/{name}")));
        assert!(hash.starts_with(&program.sha256));
    }
}

#[test]
#[ignore = "needs ptrace"]
fn files_keep_their_modes_also_in_a_saved_run() {
    let keys = shell("stat -c %a key tool") + ", files = ['key', 'tool']";
    let folder = Workspace::new(&host("a", &keys));
    for (name, mode) in [("key", 0o600), ("tool", 0o750)] {
        folder.write(name, "x");
        fs::set_permissions(folder.0.path().join(name), Permissions::from_mode(mode)).unwrap();
    }
    assert_eq!(printed(&folder.run(1)), ["30 600", "30 750"]);
    for command in ["run", "sweep"] {
        let line = format!("{command} test.toml --allow-programs --out {command}");
        output(0, &mut folder.command(&line));
        let copy = fs::metadata(folder.0.path().join(command).join("inputs/tool")).unwrap();
        assert_eq!(copy.permissions().mode() & 0o777, 0o750);
    }
}

#[test]
#[ignore = "needs ptrace"]
fn arguments_and_variables_may_be_empty() {
    let keys = "command = 'sh', args = ['-c', 'echo $# ${A+set}', 'sh', '', ' '], env.A = ''";
    assert_eq!(printed(&Workspace::new(&host("a", keys)).run(1)), ["30 2 set"]);
}

#[test]
#[ignore = "needs ptrace"]
fn a_script_without_its_interpreter_is_an_error() {
    let folder = Workspace::new(&host("a", "command = 'script', files = ['script']"));
    folder.write("script", "#!/no/such/shell\n");
    let text = output(4, &mut folder.command("run test.toml --allow-programs"));
    assert!(text.contains("cannot run script on a: No such file"), "{text}");
}
