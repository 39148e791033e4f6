//! An intercepted system call, and the helpers with which its handler accesses the process.

use super::system::{Process, State, System, Wait};
use super::tracee::SCRATCH_BYTES;
use crate::host::events::Incident;
use crate::host::linux::folder::Folder;
use crate::host::linux::supervision::Failure;
use libc::c_long;
use nix::errno::Errno;
use std::fs::Metadata;
use winstorm_base::SimTime;

/// The maximum number of bytes that one call copies from or to a process.
pub(super) const COPY_BYTES_MAX: u64 = 1 << 20;
/// The time by which every timeout is late, which is the default timer slack of Linux. It lets time
/// pass for a program that sleeps for an instant in a loop.
const SLACK_NANOS: u64 = 50_000;

pub(super) struct Call<'a> {
    pub system: &'a mut System,
    pub process: &'a mut Process,
    pub folder: &'a mut Folder,
    pub number: c_long,
    pub arguments: [u64; 6],
    /// The earlier wait of this call, if the call is being repeated.
    pub repeated: Option<Wait>,
}

pub(super) enum Outcome {
    /// The kernel executes the call.
    PassOn,
    /// The call returns this value, which is a negated error number on failure.
    Return(i64),
    /// The process enters this state, and the other processes run.
    Suspend(State),
}

pub(super) enum CallError {
    /// The call fails, and the program continues.
    Errno(Errno),
    /// The run ends.
    Fatal(Failure),
}

pub(super) type Answer<T = Outcome> = Result<T, CallError>;

pub(super) const SUCCESS: Answer = Ok(Outcome::Return(0));

/// A buffer in the process, as an address and a length. This is the layout of `iovec`.
pub(super) type Buffer = [u64; 2];

impl From<Errno> for CallError {
    fn from(error: Errno) -> CallError {
        CallError::Errno(error)
    }
}

impl From<Failure> for CallError {
    fn from(failure: Failure) -> CallError {
        CallError::Fatal(failure)
    }
}

impl From<std::io::Error> for CallError {
    fn from(error: std::io::Error) -> CallError {
        CallError::Fatal(error.into())
    }
}

/// Ends the run because the program has done `what`, a phrase such as "started a thread".
pub(super) fn unsupported<T>(what: &str) -> Answer<T> {
    Err(refusal(what).into())
}

/// Returns the failure of [`unsupported`], for use outside a call.
pub(super) fn refusal(what: &str) -> Failure {
    Failure::Program(format!("{what}, which winstorm cannot simulate"))
}

pub(super) fn total_length(buffers: &[Buffer]) -> u64 {
    buffers.iter().fold(0, |sum, [_, length]| length.saturating_add(sum))
}

pub(super) fn to_bytes(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}

impl Call<'_> {
    pub(super) fn read(&self, address: u64, length: u64) -> Answer<Vec<u8>> {
        let mut bytes = vec![0; length.min(COPY_BYTES_MAX) as usize];
        self.process.tracee.read(address, &mut bytes)?;
        Ok(bytes)
    }

    pub(super) fn read_words<const N: usize>(&self, address: u64) -> Answer<[u64; N]> {
        let mut words = [[0; 8]; N];
        self.process.tracee.read(address, words.as_flattened_mut())?;
        Ok(words.map(u64::from_le_bytes))
    }

    pub(super) fn read_int(&self, address: u64) -> Answer<i32> {
        let mut bytes = [0; 4];
        self.process.tracee.read(address, &mut bytes)?;
        Ok(i32::from_le_bytes(bytes))
    }

    pub(super) fn read_buffers(&self, address: u64, count: u64) -> Answer<Vec<Buffer>> {
        let count = count.min(libc::UIO_MAXIOV as u64);
        (0..count).map(|index| self.read_words(address.wrapping_add(16 * index))).collect()
    }

    /// Writes `bytes` to the process, unless `address` is null.
    pub(super) fn write(&self, address: u64, bytes: &[u8]) -> Answer {
        if address != 0 {
            self.process.tracee.write(address, bytes)?;
        }
        SUCCESS
    }

    /// Writes as much of `bytes` as fits into `buffers`, and returns that length.
    pub(super) fn scatter(&self, buffers: &[Buffer], bytes: &[u8]) -> Answer<usize> {
        buffers.iter().try_fold(0, |done, &[address, length]| {
            let length = (length as usize).min(bytes.len() - done);
            self.write(address, &bytes[done..][..length]).map(|_| done + length)
        })
    }

    /// Writes `bytes` to temporary memory of the process, and returns their address.
    pub(super) fn stage(&self, bytes: &[u8]) -> Answer<u64> {
        if bytes.len() > SCRATCH_BYTES {
            // Only a path can be this long.
            return Err(Errno::ENAMETOOLONG.into());
        }
        let address = self.process.tracee.scratch();
        self.write(address, bytes).map(|_| address)
    }

    /// Executes another call in the process. If that call fails, so does the intercepted one.
    pub(super) fn execute(&mut self, number: c_long, arguments: &[u64]) -> Answer<u64> {
        match self.process.tracee.execute(number, arguments)? {
            error @ ..0 => Err(Errno::from_raw(-error as i32).into()),
            result => Ok(result as u64),
        }
    }

    /// Executes the intercepted call, so that the handler can correct its results.
    pub(super) fn execute_unchanged(&mut self) -> Answer<u64> {
        let arguments = self.arguments;
        self.execute(self.number, &arguments)
    }

    /// Lets the kernel execute the intercepted call with `arguments`.
    pub(super) fn pass_on_with(&mut self, arguments: [u64; 6]) -> Answer {
        if arguments == self.arguments {
            return Ok(Outcome::PassOn);
        }
        Ok(Outcome::Return(self.process.tracee.execute(self.number, &arguments)?))
    }

    /// Fails the call with `error`, and warns that the program has done `what`, such as "called mount".
    pub(super) fn deny<T>(&mut self, what: &str, error: Errno) -> Answer<T> {
        self.warn(format!("{what}; winstorm does not simulate that, and answered {error:?}"));
        Err(error.into())
    }

    /// Adds a warning to the run. `text` is a sentence without its subject.
    pub(super) fn warn(&mut self, text: String) {
        let text = self.folder.with_placeholders(&text);
        self.system.refusals.insert(Incident { executable: self.process.name.clone(), text });
    }

    /// Executes the intercepted call with one argument replaced, and returns its raw result.
    pub(super) fn execute_with(&mut self, index: usize, value: u64) -> Answer<i64> {
        let mut arguments = self.arguments;
        arguments[index] = value;
        Ok(self.process.tracee.execute(self.number, &arguments)?)
    }

    /// Returns the path through which winstorm reaches one of the process's descriptors.
    pub(super) fn path_of(&self, descriptor: u64) -> String {
        format!("/proc/{}/fd/{}", self.process.tracee.pid, descriptor as i32)
    }

    pub(super) fn metadata(&self, descriptor: u64) -> Answer<Metadata> {
        std::fs::metadata(self.path_of(descriptor)).map_err(|error| match error.kind() {
            std::io::ErrorKind::PermissionDenied => std::io::Error::other(
                "the program has changed its user, so winstorm needs the capability SYS_PTRACE \
                 (in Docker, add `--cap-add SYS_PTRACE`)",
            )
            .into(),
            _ => Errno::EBADF.into(),
        })
    }

    /// Returns whether the descriptor in the first argument has the `kind`, such as `eventfd`.
    pub(super) fn is_anonymous(&self, kind: &str) -> bool {
        let target = std::fs::read_link(self.path_of(self.arguments[0]));
        target.is_ok_and(|target| target.ends_with(format!("anon_inode:[{kind}]")))
    }

    /// Returns whether `poll` reports one of `events`, or an error, for a descriptor of the process.
    pub(super) fn is_ready(&mut self, descriptor: u64, events: i16) -> Answer<bool> {
        let request = u64::from(descriptor as u32) | (events as u64) << 32;
        Ok(self.execute(libc::SYS_poll, &[self.stage(&to_bytes(&[request]))?, 1, 0])? > 0)
    }

    /// Executes a call on a blocking descriptor as if it had `O_NONBLOCK`, and returns the raw result.
    pub(super) fn execute_without_blocking(
        &mut self,
        number: c_long,
        arguments: [u64; 6],
    ) -> Answer<i64> {
        self.set_blocking(arguments[0], false)?;
        let result = self.process.tracee.execute(number, &arguments)?;
        self.set_blocking(arguments[0], true)?;
        Ok(result)
    }

    pub(super) fn set_blocking(&mut self, descriptor: u64, blocks: bool) -> Answer<()> {
        let value = self.stage(&i32::from(!blocks).to_le_bytes())?;
        self.execute(libc::SYS_ioctl, &[descriptor, libc::FIONBIO, value]).map(drop)
    }

    /// Returns whether the call may wait for the descriptor in its first argument. `flags` are the
    /// `MSG_` flags of the call.
    pub(super) fn may_block(&self, flags: u64) -> bool {
        let file = format!("fdinfo/{}", self.arguments[0] as i32);
        let mode = || self.process.tracee.proc_field(&file, "flags:", 8).unwrap_or(0);
        flags as i32 & libc::MSG_DONTWAIT == 0 && mode() as i32 & libc::O_NONBLOCK == 0
    }

    /// Returns the time at which a call that may take `timeout` nanoseconds gives up.
    pub(super) fn deadline(&self, timeout: Option<u64>) -> Option<SimTime> {
        let now = self.system.now.time;
        match self.repeated {
            Some(wait) => wait.deadline,
            None if timeout? == 0 => Some(now),
            None => (now.0 + SLACK_NANOS).checked_add(timeout?).map(SimTime),
        }
    }

    /// Returns a wait of at most `timeout` nanoseconds. A signal handler ends it if it has a timeout.
    pub(super) fn wait_with_timeout(&self, timeout: Option<u64>) -> Wait {
        Wait { deadline: self.deadline(timeout), restarts: timeout.is_none(), ..Wait::INDEFINITE }
    }

    /// Suspends the process, or returns `result` if the deadline of `wait` has been reached.
    pub(super) fn wait(&mut self, wait: Wait, result: i64) -> Answer {
        if wait.deadline.is_none_or(|deadline| self.system.now.time < deadline) {
            return Ok(Outcome::Suspend(State::Waiting(wait)));
        }
        self.give_way(result)
    }

    /// Returns `result` after the other processes have run, because the caller may be polling for them.
    pub(super) fn give_way(&mut self, result: i64) -> Answer {
        self.process.tracee.complete(result)?;
        Ok(Outcome::Suspend(State::Ready))
    }
}
