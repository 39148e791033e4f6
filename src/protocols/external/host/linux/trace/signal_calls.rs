//! The system calls that send and accept signals, and the simulated description of a signal.

use super::call::{Answer, Buffer, Call, Outcome, SUCCESS, unsupported};
use super::system::{Process, System};
use super::time_calls::Timeout;
use nix::errno::Errno;
use std::ops::Range;

/// A `siginfo_t` or `signalfd_siginfo`. Both begin with the signal, an error number and a code.
pub(super) type SignalInfo = [[u8; 4]; 32];

/// The places of the real values in a [`SignalInfo`].
pub(super) struct Layout {
    sender: usize,
    /// The processor times of a child that has ended.
    times: Range<usize>,
}

pub(super) const SIGINFO: Layout = Layout { sender: 4, times: 8..12 };
const SIGNALFD_SIGINFO: Layout = Layout { sender: 3, times: 14..18 };

impl Layout {
    /// Replaces the real values in `info`, which describes a signal to `receiver`.
    pub(super) fn translate(&self, info: &mut SignalInfo, receiver: &Process, system: &System) {
        let [signal, code, sender] = [0, 2, self.sender].map(|at| i32::from_le_bytes(info[at]));
        if signal == libc::SIGCHLD && code > 0 {
            info[self.times.clone()].fill([0; 4]);
        } else if code > 0 {
            // The kernel has sent the signal, and the field has another meaning.
            return;
        }
        // winstorm sends signals on behalf of the processes.
        let simulated = match receiver.signal_senders.get(&signal) {
            Some(&id) if sender == std::process::id() as i32 => id,
            _ => system.simulated_id(sender),
        };
        info[self.sender] = simulated.to_le_bytes();
    }
}

impl Call<'_> {
    /// Handles `kill`, which reaches only processes of the same host.
    pub(super) fn kill(&mut self, target: i32, signal: i32) -> Answer {
        match signal {
            libc::SIGSTOP => return unsupported("sent SIGSTOP"),
            libc::SIGTSTP | libc::SIGTTIN | libc::SIGTTOU => {
                self.warn("sent a job control signal, for which winstorm stops no process".into())
            }
            0..=64 => {}
            _ => return Err(Errno::EINVAL.into()),
        }
        if self.system.zombies.contains_key(&target) {
            return SUCCESS;
        }
        let own = self.process.id;
        let group = self.process.group;
        let targets = self.processes().filter(|process| match target {
            0 => process.group == group,
            -1 => process.id != own,
            _ => process.id == target || -process.group == target,
        });
        let targets = Vec::from_iter(targets.map(|process| process.tracee.pid));
        // The kernel checks the permissions. That comes first, because the caller can execute no
        // further call once it has a signal itself.
        let mut permitted = Vec::new();
        for &pid in &targets {
            // `SIGCONT` needs no permission within a session.
            if signal == libc::SIGCONT
                || self.process.tracee.execute(libc::SYS_kill, &[pid as u64, 0])?
                    != i64::from(-libc::EPERM)
            {
                permitted.push(pid);
            }
        }
        if permitted.is_empty() {
            return Err(if targets.is_empty() { Errno::ESRCH } else { Errno::EPERM }.into());
        }
        for process in self.processes().filter(|process| permitted.contains(&process.tracee.pid)) {
            process.signal(signal, own);
        }
        SUCCESS
    }

    /// Handles `rt_sigtimedwait`.
    pub(super) fn wait_for_signal(&mut self) -> Answer {
        let outcome = self.poll(2, Timeout::Timespec, -libc::EAGAIN)?;
        if matches!(outcome, Outcome::Return(1..)) && self.arguments[1] != 0 {
            self.translate_signal(self.arguments[1], &SIGINFO)?;
        }
        Ok(outcome)
    }

    pub(super) fn signal_descriptor(&mut self) -> Answer {
        self.system.has_signal_descriptor = true;
        Ok(Outcome::PassOn)
    }

    /// Returns whether the first argument was created by `signalfd`.
    pub(super) fn is_signal_descriptor(&self) -> bool {
        self.system.has_signal_descriptor && self.is_anonymous("signalfd")
    }

    /// Reads from a signal descriptor.
    pub(super) fn read_signals(&mut self, [start, room]: Buffer) -> Answer {
        let outcome = self.pass_on_when_readable(0)?;
        if !matches!(outcome, Outcome::PassOn) {
            return Ok(outcome);
        }
        let length = self.execute(libc::SYS_read, &[self.arguments[0], start, room])?;
        for address in (start..start + length).step_by(size_of::<SignalInfo>()) {
            self.translate_signal(address, &SIGNALFD_SIGINFO)?;
        }
        Ok(Outcome::Return(length as i64))
    }

    fn translate_signal(&self, address: u64, layout: &Layout) -> Answer {
        let mut info = SignalInfo::default();
        self.process.tracee.read(address, info.as_flattened_mut())?;
        layout.translate(&mut info, self.process, self.system);
        self.write(address, info.as_flattened())
    }
}
