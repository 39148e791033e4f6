//! Runs a program that exchanges lines of JSON with the simulator, in lock step.
//!
//! winstorm writes one event to the program's standard input, and reads one reply from its standard
//! output. `docs/guide/programs.md` defines the messages.

use super::folder::{Folder, printable};
use super::network::send_datagram;
use super::seccomp::{Action, Filter};
use super::supervision::{Cleanup, Failure, Watchdog, spawn};
use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use nix::poll::{PollFd, PollFlags, poll};
use serde::Deserialize;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStdout, Command, Stdio};
use winstorm_base::{Now, SimDuration, SimTime, SortedSet};
use winstorm_sim::{HostContext, Received};

/// The maximum length of a reply. It stops a program that prints an endless line.
const REPLY_BYTES_MAX: usize = 16 << 20;
/// The number of characters of an invalid reply that the error quotes.
const QUOTED_CHARS: usize = 80;
/// The interval, in milliseconds, at which a silent program is checked for having exited.
const CHECK_MILLIS: u8 = 100;

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object")]
struct Reply {
    turn: u64,
    listen: Option<Vec<u16>>,
    #[serde(default)]
    send: Vec<Outgoing>,
    deadline_us: Option<u64>,
    #[serde(default)]
    flush: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object")]
struct Outgoing {
    from_port: u16,
    to: (Ipv4Addr, u16),
    data: String,
}

pub(super) struct LineProgram {
    child: Child,
    replies: BufReader<ChildStdout>,
    /// The event for the next turn.
    pub event: Value,
    pub ports: SortedSet<u16>,
    pub deadline: Option<SimTime>,
    turn: u64,
    watchdog: Watchdog,
    killer: Cleanup,
}

impl LineProgram {
    /// Starts `command`, whose first turn handles the event `boot`.
    pub(super) fn start(
        mut command: Command,
        boot: Value,
        turn_limit: SimDuration,
    ) -> Result<LineProgram, Failure> {
        let killer = Cleanup::new("kill -KILL 0", "".as_ref())?;
        let watchdog = Watchdog::new(turn_limit)?;
        // These calls return 0 and have no effect, so `killer` finds every descendant in its group.
        let mut filter = Filter::new();
        filter.add_calls(&[libc::SYS_setsid, libc::SYS_setpgid], Action::Skip);
        filter.install(&mut command, Action::Allow);
        let mut child = spawn(
            command
                .process_group(killer.process_group())
                .stdin(Stdio::piped())
                .stdout(Stdio::piped()),
        )?;
        let replies = BufReader::new(child.stdout.take().expect("the output is a pipe"));
        Ok(LineProgram {
            child,
            replies,
            event: boot,
            ports: SortedSet::new(),
            deadline: None,
            turn: 0,
            watchdog,
            killer,
        })
    }

    pub(super) fn receive(&mut self, Received { from, to, bytes, .. }: &Received<'_>) {
        let [from, to] = [from, to].map(|address| (*address.ip(), address.port()));
        self.event =
            json!({ "type": "datagram", "from": from, "to": to, "data": HEXLOWER.encode(bytes) });
    }

    /// Sends [`LineProgram::event`] to the program, and performs its reply.
    pub(super) fn run(
        &mut self,
        now: Now,
        folder: &mut Folder,
        cx: &mut HostContext<'_>,
    ) -> Result<(), Failure> {
        let mut event = std::mem::replace(&mut self.event, json!({ "type": "deadline" }));
        self.turn += 1;
        for (key, value) in
            [("turn", self.turn), ("time_us", now.time.0 / 1000), ("wall_us", now.wall.0 / 1000)]
        {
            event[key] = value.into();
        }
        let (_, subnet, address) = cx.adapter();
        (event["address"], event["broadcast"]) = (json!(address), json!(cx.broadcast_of(subnet)));
        self.watchdog.watch(self.child.id() as i32);
        let line = self.exchange(&event);
        self.watchdog.check()?;
        self.watchdog.end_turn();
        let line = line?;
        let invalid = |why: &dyn std::fmt::Display| {
            let start =
                String::from_iter(String::from_utf8_lossy(&line).trim().chars().take(QUOTED_CHARS));
            Failure::Program(printable(&format!(
                "printed `{start}`, which is not a valid reply: {why}"
            )))
        };
        if !line.trim_ascii().starts_with(b"{") {
            return Err(invalid(&"messages belong on standard error"));
        }
        if line.len() >= REPLY_BYTES_MAX && !line.ends_with(b"\n") {
            return Err(invalid(&format!("it is longer than {} MiB", REPLY_BYTES_MAX >> 20)));
        }
        let reply: Reply = serde_json::from_slice(&line).map_err(|error| invalid(&error))?;
        if reply.turn != self.turn {
            return Err(invalid(&format_args!("`turn` must be {}", self.turn)));
        }
        self.deadline =
            reply.deadline_us.map(|micros| SimTime(micros.saturating_mul(1000)).max(now.time));
        if event["type"] == "deadline" && self.deadline == Some(now.time) {
            return Err(Failure::Program(
                "spun: it answered a deadline with a `deadline_us` that has passed".into(),
            ));
        }
        if let Some(ports) = reply.listen {
            self.ports = ports.into_iter().collect();
        }
        if reply.flush {
            folder.flush(None)?;
        }
        for Outgoing { from_port, to: (address, port), data } in reply.send {
            let payload = HEXLOWER_PERMISSIVE
                .decode(data.as_bytes())
                .map_err(|_| invalid(&"`data` is not hexadecimal"))?;
            let to = SocketAddrV4::new(
                if address.is_loopback() { cx.adapter().2 } else { address },
                port,
            );
            send_datagram(SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, from_port), to, &payload, cx);
        }
        Ok(())
    }

    fn exchange(&mut self, event: &Value) -> Result<Vec<u8>, Failure> {
        // If the program has ended, reading finds out why.
        if let Some(mut stdin) = self.child.stdin.as_ref() {
            _ = stdin.write_all(format!("{event}\n").as_bytes());
        }
        let mut line = Vec::new();
        while line.last() != Some(&b'\n') && line.len() < REPLY_BYTES_MAX {
            // The pipe stays open after the program's end if one of its children has inherited it.
            if !self.can_read() && (self.child.try_wait()?.is_none() || self.can_read()) {
                continue;
            }
            let bytes = if self.can_read() { self.replies.fill_buf()? } else { &[] };
            let Some(part) = bytes.split_inclusive(|&byte| byte == b'\n').next() else {
                return Err(Failure::exited(self.child.wait()?));
            };
            let length = part.len();
            line.extend(part);
            self.replies.consume(length);
        }
        Ok(line)
    }

    /// Waits briefly for output or for the end of the pipe, and returns whether either has come.
    fn can_read(&self) -> bool {
        let mut pipe = [PollFd::new(self.replies.get_ref().as_fd(), PollFlags::POLLIN)];
        !self.replies.buffer().is_empty() || poll(&mut pipe, CHECK_MILLIS) == Ok(1)
    }
}

impl Drop for LineProgram {
    fn drop(&mut self) {
        // The processes must end before their input is closed, or they could still save their state.
        self.killer.run();
        _ = self.child.kill().and_then(|()| self.child.wait());
    }
}
