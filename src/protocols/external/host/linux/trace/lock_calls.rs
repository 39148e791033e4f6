//! The system calls that wait for another process's lock: `futex`, `fcntl` and `flock`.

use super::call::{Answer, Call, Outcome, SUCCESS, unsupported};
use super::system::{Progress, State, Wait};
use super::tdb_locks;
use super::time_calls::Timeout;
use super::vdso::reading;
use nix::errno::Errno;
use std::mem::offset_of;

/// `F_SETOWN_EX` and `F_GETOWN_EX`, for which `libc` has no names.
const F_SETOWN_EX: i32 = 15;
const F_GETOWN_EX: i32 = 16;

/// Identifies a futex in shared memory, which can have another address in each process.
#[derive(Copy, Clone, PartialEq)]
pub(super) struct SharedFutex {
    inode: u64,
    offset: u64,
}

impl Call<'_> {
    /// Handles `futex`; see futex(2).
    pub(super) fn futex(&mut self) -> Answer {
        let [_, operation, value, timeout, ..] = self.arguments;
        let clock = match operation as i32 & libc::FUTEX_CLOCK_REALTIME {
            0 => libc::CLOCK_MONOTONIC,
            _ => libc::CLOCK_REALTIME,
        };
        match operation as i32 & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT => self.wait_on_futex(self.read_timeout(timeout, Timeout::Timespec)?),
            libc::FUTEX_WAIT_BITSET => {
                let now = reading(clock, self.system.now);
                let until = self.read_timeout(timeout, Timeout::Timespec)?;
                self.wait_on_futex(until.map(|until| until.saturating_sub(now)))
            }
            libc::FUTEX_WAKE => self.wake_futex(value as u32),
            other => unsupported(&format!("called futex with the operation {other}")),
        }
    }

    pub(super) fn fcntl(&mut self) -> Answer {
        match self.arguments[1] as i32 {
            libc::F_SETLKW => self.wait_for_record_lock(libc::F_SETLK),
            libc::F_OFD_SETLKW => self.wait_for_record_lock(libc::F_OFD_SETLK),
            libc::F_GETLK | libc::F_OFD_GETLK => {
                self.execute_unchanged()?;
                self.translate_id(self.arguments[2] + offset_of!(libc::flock, l_pid) as u64)
            }
            libc::F_SETOWN | libc::F_GETOWN | F_SETOWN_EX | F_GETOWN_EX => {
                unsupported("used signal-driven input (F_SETOWN)")
            }
            // The kernel breaks a lease after a real timeout.
            libc::F_SETLEASE => self.deny("asked for a lease (F_SETLEASE)", Errno::EINVAL),
            _ => Ok(Outcome::PassOn),
        }
    }

    pub(super) fn flock(&mut self) -> Answer {
        let operation = self.arguments[1];
        let without_waiting = operation | libc::LOCK_NB as u64;
        let result = self.execute_with(1, without_waiting)?;
        if result == i64::from(-libc::EAGAIN) && operation != without_waiting {
            return self.wait(Wait::INDEFINITE, result);
        }
        Ok(Outcome::Return(result))
    }

    /// Waits for at most `timeout` nanoseconds while the futex has the expected value.
    fn wait_on_futex(&mut self, timeout: Option<u64>) -> Answer {
        let [address, _, expected, ..] = self.arguments;
        let has_changed = self.read_int(address)? != expected as i32;
        let progress = match self.repeated.map(|wait| wait.progress) {
            None if has_changed => return Err(Errno::EAGAIN.into()),
            None => self.shared_futex().map_or(Progress::None, Progress::OnFutex),
            Some(Progress::FutexWoken) => return SUCCESS,
            // If the holder of a robust mutex dies, the kernel changes the value without a call.
            Some(_) if has_changed => return SUCCESS,
            Some(progress) => progress,
        };
        // A timeout that has already passed still takes an instant, so that a loop makes progress.
        let wait = self.wait_with_timeout(timeout.map(|nanos| nanos.max(1)));
        self.wait(Wait { progress, ..wait }, (-libc::ETIMEDOUT).into())
    }

    /// Wakes at most `limit` of the processes that wait on the futex, and returns their number.
    fn wake_futex(&mut self, limit: u32) -> Answer {
        // Without threads, no other process can be waiting on a private futex.
        let Some(futex) = self.shared_futex() else { return SUCCESS };
        let mut woken = 0;
        for process in self.system.processes.values_mut() {
            if let State::Waiting(wait) = &mut process.state
                && wait.progress == Progress::OnFutex(futex)
                && woken < limit
            {
                wait.progress = Progress::FutexWoken;
                woken += 1;
            }
        }
        Ok(Outcome::Return(woken.into()))
    }

    fn shared_futex(&self) -> Option<SharedFutex> {
        let [address, operation, ..] = self.arguments;
        if operation as i32 & libc::FUTEX_PRIVATE_FLAG != 0 {
            return None;
        }
        let mapping = self.process.tracee.mapping_at(address)?;
        let offset = mapping.offset + address - mapping.addresses.start;
        mapping.is_shared.then_some(SharedFutex { inode: mapping.inode, offset })
    }

    /// Takes a record lock with `attempt`, the operation of `fcntl` that does not wait.
    fn wait_for_record_lock(&mut self, attempt: i32) -> Answer {
        let [descriptor, _, request, ..] = self.arguments;
        if std::mem::take(&mut self.system.will_skip_locks)
            && tdb_locks::skip(&self.process.tracee).is_some()
        {
            return SUCCESS;
        }
        // Unlocking never waits, and passing it on saves a stop.
        if self.read_int(request)? as i16 == libc::F_UNLCK as i16 {
            return Ok(Outcome::PassOn);
        }
        let result = self.execute_with(1, attempt as u64)?;
        if result != i64::from(-libc::EAGAIN) {
            return Ok(Outcome::Return(result));
        } else if attempt == libc::F_OFD_SETLK {
            // Linux detects no deadlocks among these locks.
            return self.wait(Wait::INDEFINITE, result);
        }
        let query = self.stage(&self.read(request, size_of::<libc::flock>() as u64)?)?;
        self.execute(libc::SYS_fcntl, &[descriptor, libc::F_GETLK as u64, query])?;
        let holder = self.read_int(query + offset_of!(libc::flock, l_pid) as u64)?;
        let holder = self.system.simulated_id(holder);
        if self.waits_for_caller(holder) {
            // The others may wait for locks that are free by now, so they try again first.
            if self.repeated.is_some() {
                return Err(Errno::EDEADLK.into());
            }
            let retry = Wait { deadline: Some(self.system.now.time), ..Wait::INDEFINITE };
            return Ok(Outcome::Suspend(State::Waiting(retry)));
        }
        self.wait(Wait { progress: Progress::OnLockOf(holder), ..Wait::INDEFINITE }, result)
    }

    /// Returns whether the process `id` waits, directly or through others, for a lock of the caller.
    fn waits_for_caller(&self, mut id: i32) -> bool {
        for _ in 0..self.system.processes.len() {
            let state = self.system.processes.get(&id).map(|process| process.state);
            match state {
                Some(State::Waiting(Wait { progress: Progress::OnLockOf(next), .. })) => id = next,
                _ => break,
            }
        }
        id == self.process.id
    }
}
