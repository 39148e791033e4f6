//! One traced process: its registers, its memory and its stops. See ptrace(2).
//!
//! [`Tracee::resume`] runs a process until its filter intercepts a call. The tracer may then
//! [`execute`](Tracee::execute) any number of calls of its own, and settles the intercepted call in
//! one of three ways before it resumes the process:
//!
//! | method | the intercepted call |
//! |---|---|
//! | [`pass_on`](Tracee::pass_on) | is executed by the kernel |
//! | [`complete`](Tracee::complete) | returns a given result |
//! | [`rewind`](Tracee::rewind) | is made again, and so is intercepted again |
//!
//! These four methods start from the registers that were saved at the interception, so the process
//! must not have run its own code since. Two other stops meet that condition:
//!
//! - the end of a `fork`, to which [`Tracee::step`] leads by way of [`Stop::Forked`];
//! - a [`Stop::Signal`] directly after `rewind`, where `complete` interrupts the call.

#![expect(unsafe_code, reason = "the safe wrappers of `nix` cannot represent real-time signals")]

use super::signal_calls::SignalInfo;
use libc::{c_int, c_long, c_uint, pid_t, user_regs_struct};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::fs::FileExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;

/// The length of the `syscall` instruction.
const SYSCALL_BYTES: u64 = 2;
/// The system call number that makes the kernel skip a call.
const NO_CALL: u64 = u64::MAX;
/// The signal that reports a [`Stop::CallBoundary`]. `PTRACE_O_TRACESYSGOOD` sets the high bit, which
/// tells it from a real `SIGTRAP`.
const CALL_BOUNDARY_SIGNAL: c_int = libc::SIGTRAP | 0x80;
/// The position of the `PTRACE_EVENT_*` number in a status from waitpid(2).
const EVENT_SHIFT: u32 = 16;
/// The distance of [`Tracee::scratch`] from the stack pointer. The top 128 bytes are the red zone.
const SCRATCH_OFFSET: u64 = 2048;
/// The size of the memory at [`Tracee::scratch`].
pub(super) const SCRATCH_BYTES: usize = SCRATCH_OFFSET as usize - 128;

/// The reason why a process has stopped running.
#[derive(Copy, Clone, PartialEq, Debug)]
pub(super) enum Stop {
    /// The process is entering a call that the filter intercepts.
    Intercepted,
    /// The process is entering or leaving a call that winstorm is executing in it.
    CallBoundary,
    /// The process has created a child with this real ID.
    Forked(pid_t),
    /// The process has loaded a new executable.
    Executed,
    /// The process is about to receive this signal.
    Signal(c_int),
    Ended(ExitStatus),
}

/// A line of `/proc/PID/maps`.
pub(super) struct Mapping {
    pub addresses: Range<u64>,
    pub is_shared: bool,
    /// The position in the file at which the mapping begins.
    pub offset: u64,
    pub inode: u64,
    /// The path of the file, or an empty string.
    pub path: String,
}

impl Mapping {
    fn parse(line: &str) -> Option<Mapping> {
        let hexadecimal = |text| u64::from_str_radix(text, 16).ok();
        let mut fields = line.splitn(6, ' ');
        let (start, end) = fields.next()?.split_once('-')?;
        Some(Mapping {
            addresses: hexadecimal(start)?..hexadecimal(end)?,
            is_shared: fields.next()?.ends_with('s'),
            offset: hexadecimal(fields.next()?)?,
            inode: fields.nth(1)?.parse().ok()?,
            path: fields.next().unwrap_or_default().trim().into(),
        })
    }
}

/// How far a process has come with the call that was intercepted last.
#[derive(Copy, Clone, PartialEq, Debug)]
enum CallStage {
    /// No call has been intercepted since the process was created or loaded an executable.
    NoCall,
    /// The kernel has not begun the call, which can still be replaced or skipped.
    Entering,
    /// The process has moved on, so another call needs the `syscall` instruction to be repeated.
    Passed,
}

/// A process that is stopped between the methods of this type. Dropping it kills the process.
pub(super) struct Tracee {
    pub pid: pid_t,
    memory: File,
    /// The result of pidfd_open(2), which needs Linux 5.3.
    handle: Option<OwnedFd>,
    /// The registers at the last intercepted call, or at the start of the process or its executable
    /// if that came later. Changing the registers of the process does not change this copy.
    registers: user_regs_struct,
    stage: CallStage,
    /// The exit status, once the process has ended and has been reaped.
    status: Option<ExitStatus>,
}

impl Tracee {
    /// Takes over a process that this thread traces, and waits for its first stop.
    pub(super) fn new(pid: pid_t) -> io::Result<Tracee> {
        // SAFETY: The structure consists of integers.
        let registers = unsafe { std::mem::zeroed() };
        // `open_image` replaces this placeholder and the registers once the process has stopped.
        let memory = File::open("/dev/null")?;
        // SAFETY: The call takes no pointers, and returns a new descriptor.
        let handle = unsafe { own(libc::syscall(libc::SYS_pidfd_open, pid, 0)) };
        let mut tracee =
            Tracee { pid, memory, handle, registers, stage: CallStage::NoCall, status: None };
        tracee.wait()?;
        let options = libc::PTRACE_O_EXITKILL
            | libc::PTRACE_O_TRACECLONE
            | libc::PTRACE_O_TRACEEXEC
            | libc::PTRACE_O_TRACEFORK
            | libc::PTRACE_O_TRACESECCOMP
            | libc::PTRACE_O_TRACESYSGOOD
            | libc::PTRACE_O_TRACEVFORK;
        // SAFETY: The request takes an integer.
        unsafe { tracee.request(libc::PTRACE_SETOPTIONS, options as usize)? };
        tracee.open_image().map(|()| tracee)
    }

    /// Delivers `signal` unless it is 0, and runs the process until its next stop.
    pub(super) fn resume(&mut self, signal: c_int) -> io::Result<Stop> {
        self.leave_entry();
        // SAFETY: The request takes an integer.
        unsafe { self.request(libc::PTRACE_CONT, signal as usize)? };
        let stop = self.wait()?;
        match stop {
            Stop::Intercepted => self.save_call()?,
            Stop::Executed => self.open_image()?,
            _ => {}
        }
        Ok(stop)
    }

    /// Runs the process until it enters or leaves a call, or stops for another reason.
    pub(super) fn step(&mut self) -> io::Result<Stop> {
        self.leave_entry();
        // SAFETY: The request takes an integer.
        unsafe { self.request(libc::PTRACE_SYSCALL, 0)? };
        self.wait()
    }

    /// Runs a process that has no filter yet until it enters a call, which then counts as intercepted.
    pub(super) fn run_to_first_call(&mut self) -> io::Result<()> {
        match self.step()? {
            Stop::CallBoundary => self.save_call(),
            other => Err(io::Error::other(format!("unexpected stop: {other:?}"))),
        }
    }

    /// Returns the number and the arguments of the intercepted call.
    pub(super) fn call(&self) -> (c_long, [u64; 6]) {
        let user_regs_struct { orig_rax, rdi, rsi, rdx, r10, r8, r9, .. } = self.registers;
        (orig_rax as c_long, [rdi, rsi, rdx, r10, r8, r9])
    }

    /// Executes a call in the process instead of the intercepted one, and returns its result, which is
    /// a negated error number on failure, and `-EINTR` if the process ends. The call must not block.
    pub(super) fn execute(&mut self, number: c_long, arguments: &[u64]) -> io::Result<i64> {
        let [rdi, rsi, rdx, r10, r8, r9] =
            std::array::from_fn(|index| *arguments.get(index).unwrap_or(&0));
        let registers = user_regs_struct { rdi, rsi, rdx, r10, r8, r9, ..self.registers };
        let (registers, mut boundaries) = if self.is_entering() {
            // The call takes the place of the intercepted one, so only its exit is still to come.
            (user_regs_struct { orig_rax: number as u64, ..registers }, 1)
        } else {
            // The process repeats the `syscall` instruction, and stops at the entry and the exit.
            (before_call(registers, number as u64), 2)
        };
        self.set_registers(registers)?;
        while boundaries > 0 {
            match self.step()? {
                Stop::CallBoundary => boundaries -= 1,
                // The filter may intercept this call too, between its entry and its exit.
                Stop::Intercepted => {}
                Stop::Ended(_) => return Ok((-libc::EINTR).into()),
                other => return Err(io::Error::other(format!("unexpected stop: {other:?}"))),
            }
        }
        Ok(self.current_registers()?.rax as i64)
    }

    /// Lets the kernel execute the intercepted call as it is.
    pub(super) fn pass_on(&mut self) -> io::Result<()> {
        if self.is_entering() {
            return Ok(());
        }
        // An `execute` has taken the place of the call.
        let (number, arguments) = self.call();
        let result = self.execute(number, &arguments)?;
        self.complete(result)
    }

    /// Makes the intercepted call return `result` when the process resumes.
    pub(super) fn complete(&mut self, result: i64) -> io::Result<()> {
        let orig_rax = if self.is_entering() { NO_CALL } else { self.registers.orig_rax };
        self.set_registers(user_regs_struct { rax: result as u64, orig_rax, ..self.registers })
    }

    /// Makes the process repeat the intercepted call when it resumes.
    pub(super) fn rewind(&mut self) -> io::Result<()> {
        self.assert_has_call();
        self.set_registers(before_call(self.registers, self.registers.orig_rax))
    }

    /// Sends `signal`. For `SIGKILL`, also waits until the process has ended.
    pub(super) fn signal(&mut self, signal: c_int) {
        if self.status.is_none() {
            // SAFETY: The call takes no pointers. The process has not been reaped, so the ID is its own.
            unsafe { libc::kill(self.pid, signal) };
        }
        while signal == libc::SIGKILL && self.status.is_none() && self.wait().is_ok() {}
    }

    /// If the process has stopped at `rdtsc` or `rdtscp`, completes that instruction with the result
    /// `count`, and returns the address of the next instruction.
    pub(super) fn answer_time_stamp(&self, count: u64) -> io::Result<Option<u64>> {
        let mut registers = self.current_registers()?;
        let mut code = [0; 3];
        // A process that has jumped to an invalid address has no instruction.
        _ = self.read(registers.rip, &mut code);
        match code {
            [0x0F, 0x31, _] => registers.rip += 2,
            [0x0F, 0x01, 0xF9] => {
                registers.rip += 3;
                // `rdtscp` also returns the number of the processor.
                registers.rcx = 0;
            }
            _ => return Ok(None),
        }
        (registers.rdx, registers.rax) = (count >> 32, count & 0xFFFF_FFFF);
        self.set_registers(registers).map(|()| Some(registers.rip))
    }

    /// Lets `edit` change the description of the signal that the process is about to receive.
    pub(super) fn edit_signal(&self, edit: impl FnOnce(&mut SignalInfo)) {
        let mut info = SignalInfo::default();
        // SAFETY: The array has the size of `siginfo_t`. The requests fail if a signal has stopped the
        // process; there is nothing to change in that case.
        unsafe {
            _ = self.request(libc::PTRACE_GETSIGINFO, &raw mut info as usize);
            edit(&mut info);
            _ = self.request(libc::PTRACE_SETSIGINFO, &raw mut info as usize);
        }
    }

    /// Returns the path by which winstorm reaches what the process calls `path`. A relative path
    /// starts at the descriptor `base`.
    pub(super) fn locate(&self, base: c_int, path: &Path) -> PathBuf {
        let process = PathBuf::from(format!("/proc/{}", self.pid));
        match path.strip_prefix("/") {
            Ok(below_root) => process.join("root").join(below_root),
            Err(_) if base == libc::AT_FDCWD => process.join("cwd").join(path),
            Err(_) => process.join(format!("fd/{base}")).join(path),
        }
    }

    /// Returns the mappings of the process in the order of their addresses.
    pub(super) fn mappings(&self) -> Vec<Mapping> {
        self.proc_file("maps").lines().filter_map(Mapping::parse).collect()
    }

    pub(super) fn mapping_at(&self, address: u64) -> Option<Mapping> {
        self.mappings().into_iter().find(|mapping| mapping.addresses.contains(&address))
    }

    /// Returns the number in the line `name` of one of the process's files in `/proc`.
    pub(super) fn proc_field(&self, file: &str, name: &str, radix: u32) -> Option<u64> {
        number_in_line(&self.proc_file(file), name, radix)
    }

    /// Returns whether `signal` is in any of the `sets` of `/proc/PID/status`, such as `SigBlk:`.
    pub(super) fn has_signal(&self, sets: &[&str], signal: c_int) -> bool {
        let status = self.proc_file("status");
        let mut masks = sets.iter().filter_map(|set| number_in_line(&status, set, 16));
        masks.any(|mask| mask >> (signal - 1) & 1 == 1)
    }

    /// Returns the text of one of the process's files in `/proc`, which is empty once it has ended.
    fn proc_file(&self, file: &str) -> String {
        std::fs::read_to_string(format!("/proc/{}/{file}", self.pid)).unwrap_or_default()
    }

    /// Returns whether one of the process's descriptors is readable, or `None` if the system does not let
    /// winstorm check that.
    pub(super) fn is_readable(&self, descriptor: u64) -> Option<bool> {
        let handle = self.handle.as_ref()?.as_raw_fd();
        // SAFETY: The call takes no pointers, and returns a new descriptor.
        let copy = unsafe { own(libc::syscall(libc::SYS_pidfd_getfd, handle, descriptor, 0))? };
        poll(&mut [PollFd::new(copy.as_fd(), PollFlags::POLLIN)], PollTimeout::ZERO)
            .ok()
            .map(|count| count > 0)
    }

    pub(super) fn next_instruction(&self) -> u64 {
        self.registers.rip
    }

    /// Returns the address of unused stack memory for the arguments of [`Tracee::execute`].
    pub(super) fn scratch(&self) -> u64 {
        self.registers.rsp.wrapping_sub(SCRATCH_OFFSET) & !15
    }

    /// Reads the process's memory. An invalid address is `EFAULT`, as in a real call.
    pub(super) fn read(&self, address: u64, bytes: &mut [u8]) -> nix::Result<()> {
        self.memory.read_exact_at(bytes, address).or(Err(nix::Error::EFAULT))
    }

    /// Reads a string that ends with a zero byte, up to the maximum length of a path.
    pub(super) fn read_string(&self, address: u64) -> Vec<u8> {
        let mut bytes = [0; libc::PATH_MAX as usize];
        _ = self.memory.read_at(&mut bytes, address);
        bytes.into_iter().take_while(|&byte| byte != 0).collect()
    }

    /// Writes to the process's memory, even if it is read-only.
    pub(super) fn write(&self, address: u64, bytes: &[u8]) -> nix::Result<()> {
        self.memory.write_all_at(bytes, address).or(Err(nix::Error::EFAULT))
    }

    fn assert_has_call(&self) {
        assert_ne!(self.stage, CallStage::NoCall, "the saved registers are not those of a call");
    }

    /// Returns whether the intercepted call, which must exist, can still be replaced or skipped.
    fn is_entering(&self) -> bool {
        self.assert_has_call();
        self.stage == CallStage::Entering
    }

    /// Makes the call that the process is entering the intercepted one.
    fn save_call(&mut self) -> io::Result<()> {
        self.stage = CallStage::Entering;
        self.registers = self.current_registers()?;
        Ok(())
    }

    /// Records that the process is about to run.
    fn leave_entry(&mut self) {
        if self.stage == CallStage::Entering {
            self.stage = CallStage::Passed;
        }
    }

    /// Opens the memory and saves the registers of a process that is new or has a new executable.
    fn open_image(&mut self) -> io::Result<()> {
        self.stage = CallStage::NoCall;
        self.memory =
            File::options().read(true).write(true).open(format!("/proc/{}/mem", self.pid))?;
        self.registers = self.current_registers()?;
        Ok(())
    }

    fn wait(&mut self) -> io::Result<Stop> {
        if let Some(status) = self.status {
            return Ok(Stop::Ended(status));
        }
        let mut status = 0;
        // SAFETY: `status` outlives the call.
        while unsafe { libc::waitpid(self.pid, &mut status, libc::__WALL) } < 0 {
            if nix::Error::last() != nix::Error::EINTR {
                return Err(io::Error::last_os_error());
            }
        }
        if !libc::WIFSTOPPED(status) {
            return Ok(Stop::Ended(*self.status.insert(ExitStatus::from_raw(status))));
        }
        Ok(match (status >> EVENT_SHIFT, libc::WSTOPSIG(status)) {
            (libc::PTRACE_EVENT_SECCOMP, _) => Stop::Intercepted,
            (libc::PTRACE_EVENT_EXEC, _) => Stop::Executed,
            (0, CALL_BOUNDARY_SIGNAL) => Stop::CallBoundary,
            (0, signal) => Stop::Signal(signal),
            (libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK | libc::PTRACE_EVENT_VFORK, _) => {
                let mut child = 0u64;
                // SAFETY: The request writes one `unsigned long`.
                unsafe { self.request(libc::PTRACE_GETEVENTMSG, &raw mut child as usize)? };
                // The request has no effect if the process was killed meanwhile.
                if child == 0 { self.wait()? } else { Stop::Forked(child as pid_t) }
            }
            (event, _) => unreachable!("`Tracee::new` does not ask for the event {event}"),
        })
    }

    fn current_registers(&self) -> io::Result<user_regs_struct> {
        let mut registers = self.registers;
        // SAFETY: The request writes one `user_regs_struct`.
        unsafe { self.request(libc::PTRACE_GETREGS, &raw mut registers as usize)? };
        Ok(registers)
    }

    fn set_registers(&self, registers: user_regs_struct) -> io::Result<()> {
        // SAFETY: The request reads one `user_regs_struct`.
        unsafe { self.request(libc::PTRACE_SETREGS, &raw const registers as usize) }
    }

    /// Makes a request. If the process has been killed, does nothing; the next wait reports that.
    ///
    /// # Safety
    ///
    /// If `request` takes a pointer, `data` must point to a value of the right type.
    unsafe fn request(&self, request: c_uint, data: usize) -> io::Result<()> {
        // SAFETY: The caller vouches for `data`.
        let has_failed =
            self.status.is_none() && unsafe { libc::ptrace(request, self.pid, 0usize, data) } < 0;
        if has_failed && nix::Error::last() != nix::Error::ESRCH {
            Err(io::Error::last_os_error())
        } else {
            Ok(())
        }
    }
}

impl Drop for Tracee {
    fn drop(&mut self) {
        self.signal(libc::SIGKILL);
    }
}

/// Takes ownership of the descriptor that a call has returned, unless the call has failed.
///
/// # Safety
///
/// Nothing else may own the descriptor.
unsafe fn own(result: c_long) -> Option<OwnedFd> {
    // SAFETY: The caller vouches for the descriptor.
    (result >= 0).then(|| unsafe { OwnedFd::from_raw_fd(result as c_int) })
}

/// Returns `registers` as they are just before the `syscall` instruction of the call `number`.
fn before_call(registers: user_regs_struct, number: u64) -> user_regs_struct {
    user_regs_struct {
        rip: registers.rip - SYSCALL_BYTES,
        rax: number,
        orig_rax: NO_CALL,
        ..registers
    }
}

/// Returns the number that follows `name` at the start of a line of `text`.
fn number_in_line(text: &str, name: &str, radix: u32) -> Option<u64> {
    let digits = text.lines().find_map(|line| line.strip_prefix(name))?;
    u64::from_str_radix(digits.trim(), radix).ok()
}
