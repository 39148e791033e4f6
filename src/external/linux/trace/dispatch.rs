//! The list of intercepted system calls, each with its handler.

use super::call::{Answer, Call, Outcome, SUCCESS, to_bytes, unsupported};
use super::time_calls::Timeout::{Millis, Timespec, Timeval};
use super::vdso::{reading, timespec, timeval};
use nix::errno::Errno;

/// Defines the seccomp filter's list and the dispatcher from one table, so that they always agree.
macro_rules! intercept {
    (|$call:ident, $arguments:pat_param| $($($name:ident)|+ => $answer:expr,)*) => {
        pub(super) const INTERCEPTED: &[libc::c_long] = &[$($(libc::$name,)+)*];

        pub(super) fn dispatch($call: &mut Call<'_>) -> Answer {
            let $arguments = $call.arguments;
            match $call.number {
                $($(libc::$name)|+ => $answer,)*
                _ => Err(Errno::ENOSYS.into()),
            }
        }
    };
}

intercept! { |call, [a, b, c, d, e, f]|
    // Clocks and timers.
    SYS_clock_gettime => call.write(b, &to_bytes(&timespec(reading(a as i32, call.system.now)))),
    SYS_gettimeofday => call.write(a, &to_bytes(&timeval(call.system.now.wall.0))),
    SYS_time => call.time(),
    SYS_times => call.times(),
    SYS_getrusage => call.write(b, &[0; size_of::<libc::rusage>()]),
    SYS_sysinfo => call.sysinfo(),
    SYS_alarm => call.alarm(),
    SYS_setitimer => call.interval_timer(b, c),
    SYS_getitimer => call.interval_timer(0, b),
    SYS_timer_create => unsupported("called timer_create"),
    SYS_timerfd_create => unsupported("called timerfd_create"),

    // Waiting.
    SYS_nanosleep => call.sleep(libc::CLOCK_MONOTONIC, 0, a, b),
    SYS_clock_nanosleep => call.sleep(a as i32, b as i32, c, d),
    SYS_pause => call.suspend(0),
    SYS_rt_sigsuspend => call.suspend(a),
    SYS_rt_sigtimedwait => call.poll(2, Timespec, -libc::EAGAIN),
    SYS_poll => call.poll(2, Millis, 0),
    SYS_ppoll => call.poll(2, Timespec, 0),
    SYS_epoll_wait => call.epoll(),
    SYS_signalfd | SYS_signalfd4 => call.signal_descriptor(),
    SYS_epoll_pwait => call.epoll_with_mask(Millis),
    SYS_epoll_pwait2 => call.epoll_with_mask(Timespec),
    SYS_select => call.select(Timeval),
    SYS_pselect6 => call.select(Timespec),
    SYS_sched_yield => call.give_way(0),

    // Processes.
    SYS_fork => call.fork(0),
    SYS_vfork => call.fork(libc::CLONE_VFORK),
    SYS_clone => call.fork(a as i32),
    SYS_wait4 => call.wait_for_child(),
    SYS_waitid => unsupported("called waitid"),
    SYS_kill | SYS_tkill => call.kill(a as i32, b as i32),
    SYS_tgkill => call.kill(a as i32, c as i32),
    SYS_getpid => call.own_id(),
    SYS_gettid => Ok(Outcome::Return(call.process.id.into())),
    SYS_getppid => call.parent_id(),
    SYS_getpgrp | SYS_getpgid | SYS_getsid => Ok(Outcome::Return(call.process.group.into())),
    SYS_setpgid => call.set_group(a as i32, b as i32),
    SYS_setsid => call.set_group(0, 0).map(|_| Outcome::Return(call.process.id.into())),
    SYS_uname => call.uname(),
    SYS_sched_getaffinity => call.write(c, &to_bytes(&[1])).map(|_| Outcome::Return(8)),
    // The simulated network needs no privileges, but dnsmasq checks that it has them.
    SYS_capget => call.capabilities(),
    SYS_capset => SUCCESS,
    // The descriptors of a process that is not dumpable are hidden from an ordinary user.
    SYS_prctl => if a as i32 == libc::PR_SET_DUMPABLE { SUCCESS } else { Ok(Outcome::PassOn) },

    // Files and randomness.
    SYS_open => call.open(0),
    SYS_openat => call.open(1),
    SYS_read => call.read_into(vec![[b, c]]),
    SYS_readv => call.read_into(call.read_buffers(b, c)?),
    SYS_getrandom => call.fill_randomly(&[[a, b]]),
    SYS_fsync | SYS_fdatasync => call.flush_file(),
    SYS_sync | SYS_syncfs => call.flush_all(),
    SYS_msync => call.flush_mapping(),

    // Sockets.
    SYS_socket => call.socket(),
    SYS_socketpair => match a as i32 {
        libc::AF_UNIX => Ok(Outcome::PassOn),
        _ => Err(Errno::EOPNOTSUPP.into()),
    },
    SYS_bind => call.bind(),
    SYS_listen => call.on_socket(Call::listen),
    SYS_getsockname | SYS_getpeername => call.on_socket(Call::socket_name),
    SYS_setsockopt => call.on_socket(Call::set_option),
    SYS_getsockopt => call.on_socket(Call::get_option),
    SYS_connect => call.connect(),
    SYS_accept => call.accept(0),
    SYS_accept4 => call.accept(d),
    SYS_sendto => call.send(&[[b, c]], [e, f], [0, 0]),
    SYS_sendmsg => call.send_message(b),
    SYS_sendmmsg => call.send_messages(),
    SYS_recvfrom => call.receive_from(),
    SYS_recvmsg => call.receive_message(),
    SYS_ioctl => call.ioctl(),

    // Programs fall back to older calls, which are simulated.
    SYS_clone3 | SYS_openat2 | SYS_recvmmsg | SYS_io_uring_setup | SYS_pidfd_open
    | SYS_pidfd_send_signal | SYS_pidfd_getfd => Err(Errno::ENOSYS.into()),
    // These calls would change the real machine, or take over the handling of calls.
    SYS_settimeofday | SYS_clock_settime | SYS_adjtimex | SYS_clock_adjtime | SYS_sethostname
    | SYS_setdomainname | SYS_reboot | SYS_bpf | SYS_ptrace | SYS_seccomp => Err(Errno::EPERM.into()),
}
