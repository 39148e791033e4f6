//! The system calls that create, identify and wait for processes.
//!
//! Programs see only simulated process IDs, because they derive random numbers from their IDs.

use super::call::{Answer, Call, Outcome, SUCCESS, unsupported};
use super::system::{INIT, Process, State, System, Wait};
use super::tracee::{Stop, Tracee};
use libc::{CLONE_PARENT, CLONE_THREAD, CLONE_UNTRACED, CLONE_VFORK, CLONE_VM, WNOHANG};
use nix::errno::Errno;

/// The maximum number of processes on a host.
const PROCESSES_MAX: usize = 128;
/// `CAP_NET_BIND_SERVICE`, `CAP_NET_BROADCAST`, `CAP_NET_ADMIN` and `CAP_NET_RAW`.
const NETWORKING: i32 = 0b1111 << 10;

impl Call<'_> {
    pub(super) fn fork(&mut self, flags: i32) -> Answer {
        if flags & CLONE_THREAD != 0 || flags & (CLONE_VM | CLONE_VFORK) == CLONE_VM {
            return unsupported("started a thread");
        } else if flags & (CLONE_UNTRACED | CLONE_PARENT) != 0 {
            return self.deny("called clone with CLONE_UNTRACED or CLONE_PARENT", Errno::EPERM);
        } else if self.system.processes.len() + 1 >= PROCESSES_MAX {
            return unsupported(&format!("started more than {PROCESSES_MAX} processes"));
        }
        self.deny_namespaces(flags & !libc::CSIGNAL)?;
        let Stop::Forked(pid) = self.process.tracee.step()? else {
            self.warn(
                "could not create a process, because of its own limit or the machine's".into(),
            );
            return Err(Errno::EAGAIN.into());
        };
        let child = self.system.new_process(Tracee::new(pid)?, Some(self.process));
        let id = child.id;
        let suspends_parent = flags & CLONE_VFORK != 0;
        self.system.processes.insert(id, Process { suspends_parent, ..child });
        Ok(Outcome::Suspend(State::Forking(id)))
    }

    /// Handles `wait4`.
    pub(super) fn wait_for_child(&mut self) -> Answer {
        let [child, status, options, usage, ..] = self.arguments;
        let real = match child as i32 {
            -1 => -1,
            0 => self.child_in_group(self.process.group)?,
            group @ ..0 => self.child_in_group(group.wrapping_neg())?,
            id => self.system.real_id(id).ok_or(Errno::ECHILD)?,
        };
        self.write(usage, &[0; size_of::<libc::rusage>()])?;
        // Processes are never stopped by signals, so only their end is reported.
        match self
            .execute(libc::SYS_wait4, &[real as u64, status, (WNOHANG | libc::__WALL) as u64])?
        {
            0 if options as i32 & WNOHANG != 0 => self.give_way(0),
            0 => self.wait(Wait::INDEFINITE, 0),
            real => {
                let id = self.system.ids.remove(&(real as i32)).expect("every child has an ID");
                self.system.zombies.remove(&id);
                Ok(Outcome::Return(id.into()))
            }
        }
    }

    /// Returns the real ID of a child in `group`, preferably of one that has ended.
    fn child_in_group(&self, group: i32) -> Answer<i32> {
        let (System { zombies, processes, .. }, own) = (&*self.system, self.process.id);
        let ended = zombies.iter().find(|(_, child)| child.parent == own && child.group == group);
        let running = processes.values().find(|child| child.parent == own && child.group == group);
        let id = ended.map(|(&id, _)| id).or(running.map(|child| child.id));
        Ok(id.and_then(|id| self.system.real_id(id)).ok_or(Errno::ECHILD)?)
    }

    /// Passes the call on, unless the `CLONE_` flags ask for a new namespace.
    pub(super) fn deny_namespaces(&mut self, flags: i32) -> Answer {
        const NAMESPACES: i32 = libc::CLONE_NEWCGROUP
            | libc::CLONE_NEWIPC
            | libc::CLONE_NEWNET
            | libc::CLONE_NEWNS
            | libc::CLONE_NEWPID
            | libc::CLONE_NEWTIME
            | libc::CLONE_NEWUSER
            | libc::CLONE_NEWUTS;
        match flags & NAMESPACES {
            0 => Ok(Outcome::PassOn),
            _ => self.deny("asked for a new namespace", Errno::EPERM),
        }
    }

    /// Passes on a call whose first argument is a process ID, or 0 for the caller.
    pub(super) fn pass_on_with_real_id(&mut self) -> Answer {
        let mut arguments = self.arguments;
        if arguments[0] as i32 != 0 {
            arguments[0] = self.find_process(arguments[0] as i32)?.tracee.pid as u64;
        }
        self.pass_on_with(arguments)
    }

    /// Replaces the real process ID that the kernel has stored at `address`.
    pub(super) fn translate_id(&self, address: u64) -> Answer {
        self.write(address, &self.system.simulated_id(self.read_int(address)?).to_le_bytes())
    }

    /// Handles `getpriority` and `setpriority`.
    pub(super) fn priority(&mut self) -> Answer {
        let [kind, id, niceness, ..] = self.arguments;
        if kind as u32 != libc::PRIO_PROCESS {
            return self.deny("used the priority of a group or user", Errno::EPERM);
        } else if self.number == libc::SYS_setpriority {
            self.find_process(id as i32)?.niceness = (niceness as i32).clamp(-20, 19);
            return SUCCESS;
        }
        // The kernel avoids negative results in this way; see getpriority(2).
        Ok(Outcome::Return((20 - self.find_process(id as i32)?.niceness).into()))
    }

    pub(super) fn prctl(&mut self) -> Answer {
        match self.arguments[0] as i32 {
            // The descriptors of a process that is not dumpable are hidden from an ordinary user.
            libc::PR_SET_DUMPABLE => SUCCESS,
            libc::PR_SET_TSC => self.deny("called prctl with PR_SET_TSC", Errno::EINVAL),
            libc::PR_SET_CHILD_SUBREAPER => {
                self.deny("called prctl with PR_SET_CHILD_SUBREAPER", Errno::EINVAL)
            }
            libc::PR_SET_SECCOMP => self.deny("called prctl with PR_SET_SECCOMP", Errno::EINVAL),
            _ => Ok(Outcome::PassOn),
        }
    }

    /// Handles a call that changes the user IDs of the process to `users`.
    pub(super) fn change_user(&mut self, users: &[u64]) -> Answer {
        // -1 leaves an ID as it is.
        let gives_up_root = users.iter().any(|&user| !matches!(user as i32, 0 | -1));
        if gives_up_root && nix::unistd::geteuid().is_root() {
            self.folder.admit_other_users()?;
        }
        Ok(Outcome::PassOn)
    }

    /// Handles `getpid`. Samba calls it several times for each event, so the call is also replaced by
    /// a constant if its code has the usual form.
    pub(super) fn own_id(&mut self) -> Answer {
        const CALL: &[u8] = b"\xb8\x27\0\0\0\x0f\x05\xc3"; // mov eax, 39; syscall; ret
        let Process { id, id_address, suspends_parent, ref tracee, .. } = *self.process;
        let start = tracee.next_instruction() - (CALL.len() as u64 - 1);
        if id_address.is_none()
            && !suspends_parent
            && self.read(start, CALL.len() as u64).is_ok_and(|code| code == CALL)
        {
            self.write(start + 1, &[&id.to_le_bytes()[..], b"\x66\x90"].concat())?; // mov eax, id; nop
            self.process.id_address = Some(start + 1);
        }
        Ok(Outcome::Return(id.into()))
    }

    pub(super) fn parent_id(&mut self) -> Answer {
        let parent = self.system.processes.get(&self.process.parent);
        Ok(Outcome::Return(parent.map_or(INIT, |parent| parent.id).into()))
    }

    pub(super) fn set_group(&mut self, id: i32, group: i32) -> Answer {
        let process = self.find_process(id)?;
        process.group = if group <= 0 { process.id } else { group };
        SUCCESS
    }

    pub(super) fn new_session(&mut self) -> Answer {
        self.process.group = self.process.id;
        self.process.session = self.process.id;
        Ok(Outcome::Return(self.process.id.into()))
    }

    pub(super) fn uname(&mut self) -> Answer {
        const FIELD_BYTES: usize = 65;
        let fields = ["Linux", &self.system.host_name, "6.1.0", "#1 winstorm", "x86_64", "(none)"];
        let padded = |field: &str| {
            let text = field.bytes().take(FIELD_BYTES - 1);
            Vec::from_iter(text.chain(std::iter::repeat(0)).take(FIELD_BYTES))
        };
        self.write(self.arguments[0], &fields.map(padded).concat())
    }

    /// Handles `capget`, and reports the capabilities for networking as effective and permitted.
    pub(super) fn capabilities(&mut self) -> Answer {
        let [header, data, ..] = self.arguments;
        // The header may hold a simulated process ID.
        self.write(header.wrapping_add(4), &[0; 4])?;
        self.execute(libc::SYS_capget, &[header, data])?;
        if data != 0 {
            for set in [data, data + 4] {
                self.write(set, &(self.read_int(set)? | NETWORKING).to_le_bytes())?;
            }
        }
        SUCCESS
    }

    /// Handles `capset`. The process need not really have the capabilities for networking.
    pub(super) fn set_capabilities(&mut self) -> Answer {
        let [header, data, ..] = self.arguments;
        self.write(header.wrapping_add(4), &[0; 4])?;
        let permitted = self.process.tracee.proc_field("status", "CapPrm:", 16).unwrap_or(0);
        let pretended = NETWORKING & !(permitted as i32);
        // The lower halves of the effective, permitted and inheritable sets precede the upper ones.
        let copy = self.stage(&self.read(data, 24)?)?;
        for set in [copy, copy + 4, copy + 8] {
            self.write(set, &(self.read_int(set)? & !pretended).to_le_bytes())?;
        }
        Ok(Outcome::Return(self.execute_with(1, copy)?))
    }

    /// Returns the process with the simulated ID `id`, or the caller if `id` is 0.
    pub(super) fn find_process(&mut self, id: i32) -> Answer<&mut Process> {
        let id = if id == 0 { self.process.id } else { id };
        Ok(self.processes().find(|process| process.id == id).ok_or(Errno::ESRCH)?)
    }

    pub(super) fn processes(&mut self) -> impl Iterator<Item = &mut Process> {
        self.system.processes.values_mut().chain([&mut *self.process])
    }
}
