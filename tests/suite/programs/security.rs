//! Programs run only with permission, reach no real network, and do not outlive their run.

use super::support::{Workspace, host, output, printed, shell, subject};
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpStream, UdpSocket};
use std::os::unix::net::UnixDatagram;
use std::process::Stdio;
use std::time::Duration;

/// Returns a folder whose scenario includes a program that creates the file `ran` there.
fn with_included_program() -> Workspace {
    let folder = Workspace::new(
        "include = 'other.toml'\nexpect = [{ always = 'x', program_logged = { hosts = 'a', text = 'x' } }]",
    );
    let script = shell(&format!("touch {}/ran", folder.0.path().display()));
    folder.write("other.toml", &host("a", &(script + ", interface = 'json-lines'")));
    folder
}

#[test]
fn no_command_runs_a_program_without_the_option() {
    let folder = with_included_program();
    for command in [
        "run",
        "sweep --seeds 1..2",
        "search",
        "why",
        "why --diff",
        "why --onset",
        "show --at 1min",
        "shrink",
        "retire",
        "check --each-entry",
    ] {
        let text = output(2, &mut folder.command(&format!("{command} test.toml")));
        assert!(text.contains("which needs --allow-programs"), "{command}: {text}");
    }
    assert!(
        output(0, &mut folder.command("check test.toml")).contains("only with --allow-programs")
    );
    assert!(output(0, &mut folder.command("check --expand test.toml")).contains("sh -c touch"));
    assert!(!folder.0.path().join("ran").exists());
    assert!(
        output(1, &mut folder.command("run test.toml --allow-programs"))
            .contains("--seed 1 --allow-programs")
    );
    assert!(folder.0.path().join("ran").exists());
}

#[test]
fn the_page_runs_a_program_only_if_the_command_line_allows_it() {
    for (option, is_allowed) in [("", false), (" --allow-programs", true)] {
        let folder = with_included_program();
        let mut view = folder.command(&format!("view test.toml --no-open{option}"));
        let mut server = view.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let url = BufReader::new(server.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let (address, secret) = url.trim_start_matches("http://").split_once('/').unwrap();
        let text = fs::read_to_string(folder.0.path().join("test.toml")).unwrap();
        let source = serde_json::json!({ "name": "test.toml", "is_example": false, "text": text, "generation": 0 });
        let (body, mut answer) = (format!(r#"{{"run":{{"source":{source}}}}}"#), String::new());
        let mut stream = TcpStream::connect(address).unwrap();
        let head = format!(
            "Host: {address}\r\nOrigin: http://{address}\r\nContent-Length: {}",
            body.len()
        );
        write!(stream, "POST /{secret}api HTTP/1.0\r\n{head}\r\n\r\n{body}").unwrap();
        stream.read_to_string(&mut answer).unwrap();
        server.kill().and_then(|()| server.wait()).unwrap();
        assert_eq!(folder.0.path().join("ran").exists(), is_allowed, "{answer}");
        assert_eq!(answer.contains("which needs --allow-programs"), !is_allowed, "{answer}");
    }
}

#[test]
#[ignore = "needs ptrace"]
fn no_datagram_reaches_a_real_socket() {
    let (udp, outside) = (UdpSocket::bind("127.0.0.1:0").unwrap(), tempfile::tempdir().unwrap());
    let (port, path) = (udp.local_addr().unwrap().port(), outside.path().join("socket"));
    let unix = UnixDatagram::bind(&path).unwrap();
    let hosts = host("a", &subject(&format!("send 127.0.0.1 {port}")))
        + &host("b", &subject(&format!("unix {}", path.display())));
    assert_eq!(printed(&Workspace::new(&hosts).run(1)), ["30 sent -1"]);
    udp.set_nonblocking(true).and(unix.set_nonblocking(true)).unwrap();
    assert!(udp.recv(&mut [0]).is_err() && unix.recv(&mut [0]).is_err());
}

#[test]
#[ignore = "needs ptrace"]
fn no_process_or_file_outlives_a_run_even_if_winstorm_is_killed() {
    const CHILDREN: &str = "sleep 1h & setsid sleep 1h & env -i setsid sleep 1h & \
                            env -i perl -e 'setpgrp; sleep 3600' &";
    for interface in ["system-calls", "json-lines"] {
        for (rest, is_killed) in
            [("while :; do :; done", true), (r#"echo '{"turn":1}'; sleep 1h"#, false)]
        {
            let keys = shell(&format!("{CHILDREN} {rest}"));
            let folder = Workspace::new(&host("a", &format!("{keys}, interface = '{interface}'")));
            let temporary = tempfile::tempdir().unwrap();
            let processes = || {
                let folders = fs::read_dir("/proc")
                    .unwrap()
                    .flatten()
                    .flat_map(|entry| entry.path().join("cwd").read_link());
                folders.filter(|folder| folder.starts_with(&temporary)).count()
            };
            let mut run = folder.command("run test.toml --allow-programs");
            let mut run =
                run.env("TMPDIR", temporary.path()).stdout(Stdio::null()).spawn().unwrap();
            if is_killed {
                wait_until(interface, || processes() == 5);
                run.kill().unwrap();
            }
            assert_eq!(run.wait().unwrap().success(), !is_killed);
            wait_until(interface, || processes() + fs::read_dir(&temporary).unwrap().count() == 0);
        }
    }
}

#[track_caller]
fn wait_until(what: &str, holds: impl Fn() -> bool) {
    let mut attempts = (0..1500).inspect(|_| std::thread::sleep(Duration::from_millis(10)));
    assert!(attempts.any(|_| holds()), "{what}");
}
