//! The decision about every system call: it is simulated, passed to the kernel, or refused.
//!
//! Programs are told that they run on Linux 6.1, so the calls of later versions do not exist.

use super::call::{Answer, Call, Outcome, SUCCESS, to_bytes, unsupported};
use super::time_calls::Timeout::{Millis, Timespec, Timeval};
use super::vdso::{reading, timespec, timeval};
use crate::host::linux::seccomp::{Action, Filter};
use libc::{c_int, c_long};
use nix::errno::Errno;

/// The number of calls of Linux 6.1 on x86-64 (0 to 334 and 424 to 450), less the three calls for
/// modules that Linux 2.6 removed and `io_pgetevents`, for which `libc` has no names.
const CALL_COUNT: usize = 335 + 27 - 4;

/// The operations of `fcntl` that neither wait nor involve a process ID.
const PASSED_FCNTL: &[c_int] = &[
    libc::F_SETLK,
    libc::F_GETFL,
    libc::F_SETFL,
    libc::F_GETFD,
    libc::F_SETFD,
    libc::F_DUPFD,
    libc::F_DUPFD_CLOEXEC,
];

/// Returns the rules for the calls at which a process need not stop.
pub(super) fn filter() -> Filter {
    let mut filter = Filter::new();
    filter.add_operations(libc::SYS_fcntl, PASSED_FCNTL, Action::Allow);
    filter.add_calls(PASSED, Action::Allow);
    filter
}

/// Defines the filter's list and the dispatcher from one table, so that they always agree. The
/// compiler reports a call that is missing from the table, or that appears twice.
macro_rules! system_calls {
    (
        simulated |$call:ident, $arguments:pat_param| { $($($simulated:ident)|+ => $answer:expr,)* }
        passed { $($passed:ident)* }
        absent { $($absent:ident)* }
        denied { $($denied:ident)* }
        unsupported { $($unsupported:ident)* }
    ) => {
        const PASSED: &[c_long] = &[$(libc::$passed,)*];
        const _: () = {
            let stopped = [
                $($(libc::$simulated,)+)* $(libc::$absent,)* $(libc::$denied,)* $(libc::$unsupported,)*
            ];
            assert!(stopped.len() + PASSED.len() == CALL_COUNT, "every call needs a decision");
        };

        #[deny(unreachable_patterns)]
        pub(super) fn dispatch($call: &mut Call<'_>) -> Answer {
            let $arguments = $call.arguments;
            let called = |constant: &str| constant.replacen("SYS_", "called ", 1);
            match $call.number {
                $($(libc::$simulated)|+ => $answer,)*
                $(libc::$passed)|* => unreachable!("the filter passes this call"),
                $(libc::$absent)|* => Err(Errno::ENOSYS.into()),
                $(libc::$denied => $call.deny(&called(stringify!($denied)), Errno::EPERM),)*
                $(libc::$unsupported => unsupported(&called(stringify!($unsupported))),)*
                _ => Err(Errno::ENOSYS.into()),
            }
        }
    };
}

system_calls! {
    simulated |call, [a, b, c, d, e, f]| {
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

        // Waiting.
        SYS_nanosleep => call.sleep(libc::CLOCK_MONOTONIC, 0, a, b),
        SYS_clock_nanosleep => call.sleep(a as i32, b as i32, c, d),
        SYS_pause => call.suspend(0),
        SYS_rt_sigsuspend => call.suspend(a),
        SYS_rt_sigtimedwait => call.wait_for_signal(),
        SYS_poll => call.poll(2, Millis, 0),
        SYS_ppoll => call.poll(2, Timespec, 0),
        SYS_epoll_wait => call.epoll(),
        SYS_signalfd | SYS_signalfd4 => call.signal_descriptor(),
        SYS_epoll_pwait => call.epoll_with_mask(Millis),
        SYS_epoll_pwait2 => call.epoll_with_mask(Timespec),
        SYS_select => call.select(Timeval),
        SYS_pselect6 => call.select(Timespec),
        SYS_sched_yield => call.give_way(0),
        SYS_futex => call.futex(),
        SYS_fcntl => call.fcntl(),
        SYS_flock => call.flock(),

        // Processes.
        SYS_fork => call.fork(0),
        SYS_vfork => call.fork(libc::CLONE_VFORK),
        SYS_clone => call.fork(a as i32),
        SYS_unshare => call.deny_namespaces(a as i32),
        SYS_wait4 => call.wait_for_child(),
        SYS_kill | SYS_tkill => call.kill(a as i32, b as i32),
        SYS_tgkill => call.kill(a as i32, c as i32),
        SYS_getpid => call.own_id(),
        SYS_gettid => Ok(Outcome::Return(call.process.id.into())),
        SYS_getppid => call.parent_id(),
        SYS_getpgrp => Ok(Outcome::Return(call.process.group.into())),
        SYS_getpgid => Ok(Outcome::Return(call.find_process(a as i32)?.group.into())),
        SYS_getsid => Ok(Outcome::Return(call.find_process(a as i32)?.session.into())),
        SYS_setpgid => call.set_group(a as i32, b as i32),
        SYS_setsid => call.new_session(),
        SYS_prlimit64 | SYS_rt_sigqueueinfo | SYS_sched_getparam | SYS_sched_getscheduler
        | SYS_sched_setparam => call.pass_on_with_real_id(),
        SYS_uname => call.uname(),
        SYS_prctl => call.prctl(),

        // A host has one processor, and priorities make no difference on it.
        SYS_sched_getaffinity => call.write(c, &to_bytes(&[1])).map(|_| Outcome::Return(8)),
        SYS_sched_setaffinity => SUCCESS,
        SYS_getcpu => call.write(a, &[0; 4]).and(call.write(b, &[0; 4])),
        SYS_getpriority | SYS_setpriority => call.priority(),

        // Users. The simulated network needs no privileges, but dnsmasq checks that it has them.
        SYS_capget => call.capabilities(),
        SYS_capset => call.set_capabilities(),
        SYS_setuid | SYS_setfsuid => call.change_user(&[a]),
        SYS_setreuid => call.change_user(&[a, b]),
        SYS_setresuid => call.change_user(&[a, b, c]),

        // Files and randomness.
        SYS_open => call.open(0),
        SYS_openat => call.open(1),
        SYS_creat => call.create(),
        SYS_access => call.pass_on_with_own_path(0),
        SYS_faccessat | SYS_faccessat2 => call.pass_on_with_own_path(1),
        SYS_readlink => call.read_link(0),
        SYS_readlinkat => call.read_link(1),
        SYS_stat | SYS_lstat => call.path_status(0),
        SYS_newfstatat => call.path_status(1),
        SYS_fstat => call.status(call.arguments, b),
        SYS_statfs | SYS_fstatfs => call.file_system_status(),
        SYS_getdents64 => call.directory_entries(),
        SYS_read => call.read_into(vec![[b, c]]),
        SYS_readv => call.read_into(call.read_buffers(b, c)?),
        SYS_pread64 => call.read_at_offset(&[[b, c]]),
        SYS_preadv => call.read_at_offset(&call.read_buffers(b, c)?),
        SYS_write => call.write_from(&[[b, c]]),
        SYS_writev => call.write_from(&call.read_buffers(b, c)?),
        SYS_sendfile => call.send_file(),
        // This error says that a file does not support splicing, so programs read and write instead.
        SYS_splice => Err(Errno::EINVAL.into()),
        SYS_pwrite64 | SYS_pwritev | SYS_copy_file_range | SYS_truncate | SYS_ftruncate
        | SYS_fallocate | SYS_rename | SYS_renameat | SYS_renameat2 | SYS_mkdir | SYS_mkdirat
        | SYS_rmdir | SYS_link | SYS_linkat | SYS_unlink | SYS_unlinkat | SYS_symlink
        | SYS_symlinkat | SYS_mknod | SYS_mknodat | SYS_utime | SYS_utimes | SYS_futimesat
        | SYS_utimensat => call.modify_file(),
        SYS_getrandom => call.fill_randomly(&[[a, b]]),
        SYS_fsync | SYS_fdatasync => call.flush_file(),
        SYS_sync | SYS_syncfs => call.flush(None),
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
        SYS_setsockopt => match call.simulated()? {
            Some(socket) => call.set_option(socket),
            None => call.set_unix_option(),
        },
        SYS_getsockopt => match call.simulated()? {
            Some(socket) => call.get_option(socket),
            None => call.get_unix_option(),
        },
        SYS_connect => call.connect(),
        SYS_accept => call.accept(0),
        SYS_accept4 => call.accept(d),
        SYS_shutdown => call.on_socket(Call::shut_down),
        SYS_sendto => call.send(&[[b, c]], [e, f], [0, 0]),
        SYS_sendmsg => call.send_message(b),
        SYS_sendmmsg => call.send_messages(),
        SYS_recvfrom => call.receive_from(),
        SYS_recvmsg => call.receive_message(),
        SYS_ioctl => call.ioctl(),
    }

    // The kernel executes these calls. They never wait, and concern only the caller and its files.
    passed {
        // Memory.
        SYS_mmap SYS_mprotect SYS_munmap SYS_brk SYS_mremap SYS_madvise SYS_mlock SYS_mlock2
        SYS_munlock SYS_mlockall SYS_munlockall SYS_memfd_create SYS_membarrier
        // Descriptors.
        SYS_close SYS_close_range SYS_lseek SYS_dup SYS_dup2 SYS_dup3 SYS_pipe SYS_pipe2
        SYS_eventfd SYS_eventfd2 SYS_epoll_create SYS_epoll_create1 SYS_epoll_ctl
        SYS_inotify_init SYS_inotify_init1 SYS_inotify_add_watch SYS_inotify_rm_watch
        // Directories, and the attributes of files.
        SYS_getcwd SYS_chdir SYS_fchdir SYS_chroot SYS_umask SYS_chmod SYS_fchmod SYS_fchmodat
        SYS_chown SYS_fchown SYS_lchown SYS_fchownat SYS_setxattr SYS_lsetxattr SYS_fsetxattr
        SYS_getxattr SYS_lgetxattr SYS_fgetxattr SYS_listxattr SYS_llistxattr SYS_flistxattr
        SYS_removexattr SYS_lremovexattr SYS_fremovexattr
        // Hints, which promise nothing about durability.
        SYS_readahead SYS_fadvise64 SYS_sync_file_range
        // Signal handlers.
        SYS_rt_sigaction SYS_rt_sigprocmask SYS_rt_sigreturn SYS_rt_sigpending SYS_sigaltstack
        SYS_restart_syscall
        // Users and limits.
        SYS_getuid SYS_geteuid SYS_getresuid SYS_getgid SYS_getegid SYS_getresgid SYS_getgroups
        SYS_setgid SYS_setregid SYS_setresgid SYS_setfsgid SYS_setgroups SYS_getrlimit SYS_setrlimit
        // Starting and ending. The C library keeps the real thread ID for robust mutexes.
        SYS_execve SYS_execveat SYS_exit SYS_exit_group SYS_arch_prctl SYS_personality
        SYS_set_tid_address SYS_set_robust_list
        // Constants.
        SYS_clock_getres SYS_sched_get_priority_max SYS_sched_get_priority_min
    }

    // These calls fail with `ENOSYS`, as on a kernel that does not have them.
    absent {
        // Programs fall back to older calls, which are simulated.
        SYS_clone3 SYS_openat2 SYS_statx SYS_recvmmsg SYS_preadv2 SYS_pwritev2 SYS_rseq
        SYS_pidfd_open SYS_pidfd_send_signal SYS_pidfd_getfd
        // Optional parts of Linux, for which programs probe.
        SYS_io_uring_setup SYS_io_uring_enter SYS_io_uring_register SYS_add_key SYS_request_key
        SYS_keyctl SYS_mbind SYS_set_mempolicy SYS_get_mempolicy SYS_set_mempolicy_home_node
        SYS_migrate_pages SYS_move_pages SYS_pkey_mprotect SYS_pkey_alloc SYS_pkey_free
        SYS_landlock_create_ruleset SYS_landlock_add_rule SYS_landlock_restrict_self
        SYS_memfd_secret SYS_quotactl SYS_quotactl_fd SYS_name_to_handle_at SYS_open_by_handle_at
        // Calls that are obsolete, or that were never implemented.
        SYS_uselib SYS_ustat SYS_sysfs SYS__sysctl SYS_nfsservctl SYS_getpmsg SYS_putpmsg
        SYS_afs_syscall SYS_tuxcall SYS_security SYS_vserver SYS_epoll_ctl_old SYS_epoll_wait_old
        SYS_lookup_dcookie SYS_set_thread_area SYS_get_thread_area SYS_remap_file_pages
    }

    // These calls would change or reveal the real machine, or take over the handling of calls. They
    // fail with `EPERM`, and the run has a warning.
    denied {
        SYS_settimeofday SYS_clock_settime SYS_adjtimex SYS_clock_adjtime SYS_sethostname
        SYS_setdomainname SYS_reboot SYS_kexec_load SYS_kexec_file_load SYS_init_module
        SYS_finit_module SYS_delete_module SYS_swapon SYS_swapoff SYS_acct SYS_syslog SYS_vhangup
        SYS_iopl SYS_ioperm SYS_modify_ldt SYS_mount SYS_umount2 SYS_pivot_root SYS_open_tree
        SYS_move_mount SYS_fsopen SYS_fsconfig SYS_fsmount SYS_fspick SYS_mount_setattr SYS_setns
        SYS_sched_setscheduler SYS_sched_setattr SYS_sched_getattr SYS_sched_rr_get_interval
        SYS_ioprio_set SYS_ioprio_get SYS_mincore SYS_bpf SYS_ptrace SYS_seccomp SYS_userfaultfd
        SYS_perf_event_open SYS_fanotify_init SYS_fanotify_mark SYS_kcmp SYS_get_robust_list
        SYS_process_vm_readv SYS_process_vm_writev SYS_process_madvise SYS_process_mrelease
    }

    // These calls end the run, because programs do not expect them to fail.
    unsupported {
        // They would wait on the real clock, or use real process IDs.
        SYS_timer_create SYS_timer_settime SYS_timer_gettime SYS_timer_getoverrun SYS_timer_delete
        SYS_timerfd_create SYS_timerfd_settime SYS_timerfd_gettime SYS_waitid SYS_futex_waitv
        SYS_tee SYS_vmsplice SYS_io_setup SYS_io_destroy SYS_io_submit SYS_io_cancel
        SYS_io_getevents SYS_rt_tgsigqueueinfo
        // The C library has used `getdents64` instead since version 2.28.
        SYS_getdents
        // Their objects would be shared by all hosts, and outlive the run.
        SYS_shmget SYS_shmat SYS_shmdt SYS_shmctl SYS_semget SYS_semop SYS_semtimedop SYS_semctl
        SYS_msgget SYS_msgsnd SYS_msgrcv SYS_msgctl SYS_mq_open SYS_mq_unlink SYS_mq_timedsend
        SYS_mq_timedreceive SYS_mq_notify SYS_mq_getsetattr
    }
}
