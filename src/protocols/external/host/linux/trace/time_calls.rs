//! The system calls that read clocks, set timers or wait with a timeout.

use super::call::{Answer, Call, Outcome, to_bytes, unsupported};
use super::system::{State, Wait};
use super::vdso::{reading, timespec, timeval};
use nix::errno::Errno;
use winstorm_base::{SimDuration, SimTime};

const NANOS_PER_SEC: u64 = 1_000_000_000;
/// The length of a tick of `times`.
const NANOS_PER_TICK: u64 = 10_000_000;
/// The longest timeout, which is over a century and leaves room for additions.
const TIMEOUT_NANOS_MAX: u64 = 1 << 62;

/// The way in which a call passes a timeout.
#[derive(Copy, Clone, PartialEq)]
pub(super) enum Timeout {
    Millis,
    Timespec,
    Timeval,
}

impl Call<'_> {
    pub(super) fn time(&mut self) -> Answer {
        let seconds = self.system.now.wall.0 / NANOS_PER_SEC;
        self.write(self.arguments[0], &seconds.to_le_bytes())
            .map(|_| Outcome::Return(seconds as i64))
    }

    pub(super) fn times(&mut self) -> Answer {
        self.write(self.arguments[0], &[0; size_of::<libc::tms>()])?;
        Ok(Outcome::Return((self.system.now.time.0 / NANOS_PER_TICK) as i64))
    }

    /// Describes an idle machine with 4 GiB of free memory.
    pub(super) fn sysinfo(&mut self) -> Answer {
        let uptime = self.system.now.time.0 / NANOS_PER_SEC;
        let memory = 4 << 30;
        self.write(
            self.arguments[0],
            &to_bytes(&[uptime, 0, 0, 0, memory, memory, 0, 0, 0, 0, 1, 0, 0, 1]),
        )
    }

    pub(super) fn alarm(&mut self) -> Answer {
        let left = self.time_until(self.process.alarm.map(|(at, _)| at));
        self.set_alarm(u64::from(self.arguments[0] as u32) * NANOS_PER_SEC, 0);
        Ok(Outcome::Return(left.div_ceil(NANOS_PER_SEC) as i64))
    }

    /// Handles `setitimer` and `getitimer`. `new` and `old` point to an `itimerval`, or are null.
    pub(super) fn interval_timer(&mut self, new: u64, old: u64) -> Answer {
        if self.arguments[0] as i32 != libc::ITIMER_REAL {
            return unsupported("used a timer of processor time");
        }
        let (at, interval) = self.process.alarm.unzip();
        if let Some(interval) = self.read_timeout(new, Timeout::Timeval)? {
            self.set_alarm(self.read_timeout(new + 16, Timeout::Timeval)?.unwrap_or(0), interval);
        }
        self.write(
            old,
            &to_bytes(
                &[interval.map_or(0, |interval| interval.0), self.time_until(at)]
                    .map(timeval)
                    .concat(),
            ),
        )
    }

    pub(super) fn sleep(&mut self, clock: i32, flags: i32, time: u64, remaining: u64) -> Answer {
        let time = self.read_timeout(time, Timeout::Timespec)?.ok_or(Errno::EFAULT)?;
        let (timeout, remaining) = match flags & libc::TIMER_ABSTIME {
            0 => (time, remaining),
            _ => (time.saturating_sub(reading(clock, self.system.now)), 0),
        };
        let deadline = self.deadline(Some(timeout.max(1)));
        self.wait(
            Wait {
                deadline,
                times_out_with_zero: true,
                restarts: false,
                remaining,
                ..Wait::INDEFINITE
            },
            0,
        )
    }

    /// Waits for a signal. `mask` points to the signals to block meanwhile, or is null.
    pub(super) fn suspend(&mut self, mask: u64) -> Answer {
        match self.check_signals(mask)? {
            0 => self.wait(Wait { restarts: false, ..Wait::INDEFINITE }, 0),
            interrupted => Ok(Outcome::Return(interrupted)),
        }
    }

    /// Handles a call whose argument at `index` is a timeout, after which it returns `timed_out`.
    pub(super) fn poll(&mut self, index: usize, format: Timeout, timed_out: i32) -> Answer {
        let deadline = self.deadline(self.read_timeout(self.arguments[index], format)?);
        let zero = if format == Timeout::Millis { 0 } else { self.stage(&[0; 16])? };
        let result = self.execute_with(index, zero)?;
        if result != i64::from(timed_out) {
            return Ok(Outcome::Return(result));
        }
        self.wait(
            Wait {
                deadline,
                times_out_with_zero: result == 0,
                restarts: false,
                ..Wait::INDEFINITE
            },
            result,
        )
    }

    /// Handles `epoll_wait`, the most frequent call. If possible, winstorm polls the descriptor itself,
    /// which has the same result as an attempt in the process and saves a stop.
    pub(super) fn epoll(&mut self) -> Answer {
        let may_poll = !self.system.has_signal_descriptor;
        let is_ready =
            may_poll.then(|| self.process.tracee.is_readable(self.arguments[0])).flatten();
        let deadline = self.deadline(self.read_timeout(self.arguments[3], Timeout::Millis)?);
        match is_ready {
            None => self.poll(3, Timeout::Millis, 0),
            Some(true) => Ok(Outcome::PassOn),
            Some(false) => self.wait(
                Wait { deadline, times_out_with_zero: true, restarts: false, ..Wait::INDEFINITE },
                0,
            ),
        }
    }

    /// Handles `epoll_pwait`, which does not check for signals if its timeout is zero.
    pub(super) fn epoll_with_mask(&mut self, format: Timeout) -> Answer {
        match self.check_signals(self.arguments[4])? {
            0 => self.poll(3, format, 0),
            interrupted => Ok(Outcome::Return(interrupted)),
        }
    }

    pub(super) fn select(&mut self, format: Timeout) -> Answer {
        let [count, read, write, except, timeout, _] = self.arguments;
        let sets = [read, write, except].into_iter().filter(|&set| set != 0);
        let save =
            |address| Ok((address, self.read(address, u64::from(count as u32).div_ceil(8))?));
        let saved: Vec<_> = sets.map(save).collect::<Answer<_>>()?;
        let left = self.read_timeout(timeout, format)?;
        let left = left.unwrap_or(0).min(self.time_until(self.deadline(left)));
        let mut outcome = self.poll(4, format, 0)?;
        self.write(
            timeout,
            &to_bytes(&if format == Timeout::Timeval { timeval(left) } else { timespec(left) }),
        )?;
        // The attempt has cleared the sets, which the repeated call needs.
        if let Outcome::Suspend(State::Waiting(wait)) = &mut outcome {
            wait.times_out_with_zero = false;
            wait.remaining = if format == Timeout::Timespec { timeout } else { 0 };
            for (address, bytes) in saved {
                self.write(address, &bytes)?;
            }
        }
        Ok(outcome)
    }

    /// Converts the argument `value` to nanoseconds. Returns `None` if it sets no limit.
    pub(super) fn read_timeout(&self, value: u64, format: Timeout) -> Answer<Option<u64>> {
        let unit = match format {
            Timeout::Millis => {
                return Ok(u64::try_from(value as i32).ok().map(|millis| millis * 1_000_000));
            }
            _ if value == 0 => return Ok(None),
            Timeout::Timespec => 1,
            Timeout::Timeval => 1000,
        };
        let [seconds, fraction] = self.read_words(value)?;
        if ((seconds | fraction) as i64) < 0 {
            return Err(Errno::EINVAL.into());
        }
        let nanos =
            seconds.saturating_mul(NANOS_PER_SEC).saturating_add(fraction.saturating_mul(unit));
        Ok(Some(nanos.min(TIMEOUT_NANOS_MAX)))
    }

    /// Returns the kernel's result for an interrupted call if a signal outside `mask` is pending, or 0.
    fn check_signals(&mut self, mask: u64) -> Answer<i64> {
        if mask == 0 {
            return Ok(0);
        }
        let zero = self.stage(&[0; 16])?;
        Ok(self.process.tracee.execute(libc::SYS_ppoll, &[0, 0, zero, mask, 8])?)
    }

    fn set_alarm(&mut self, after: u64, interval: u64) {
        let at = self.system.now.time + SimDuration(after);
        self.process.alarm = (after > 0).then_some((at, SimDuration(interval)));
    }

    fn time_until(&self, at: Option<SimTime>) -> u64 {
        at.map_or(0, |at| at.0.saturating_sub(self.system.now.time.0))
    }
}
