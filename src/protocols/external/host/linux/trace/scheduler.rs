//! Runs the processes of a host one at a time, in the order of their IDs, until all of them wait.

use super::affinity::{Pinned, pin};
use super::call::{Call, CallError, Outcome, to_bytes};
use super::dispatch::{dispatch, filter};
use super::interfaces::Interface;
use super::launch::{confine, launch};
use super::paths::is_alias;
use super::signal_calls::SIGINFO;
use super::sockets::Sockets;
use super::system::{ID_MIN, Process, Progress, State, System, Wait, Zombie};
use super::tracee::{Stop, Tracee};
use super::vdso;
use crate::host::events::Incident;
use crate::host::linux::folder::Folder;
use crate::host::linux::supervision::{Failure, Watchdog, is_crash};
use crate::host::program::ProgramPlan;
use std::ffi::OsString;
use std::fs::{self, File};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::Command;
use winstorm_base::{Now, RngStream, SortedMap, SortedSet};

/// The result with which the kernel restarts a call, or fails it with `EINTR`, as `SA_RESTART` says.
const ERESTARTSYS: i64 = 512;
/// The interval between turns that run unpinned. They let the kernel move the thread to an idle processor.
const UNPINNED_EVERY: u64 = 128;

impl System {
    /// Starts `command`. The process makes no call before [`System::run`].
    pub(in crate::host::linux) fn start(
        command: Command,
        host_name: &str,
        interfaces: Vec<Interface>,
        mut rng: RngStream,
        program: &ProgramPlan,
    ) -> Result<System, Failure> {
        let first_id = ID_MIN + rng.between(0, 1_000_000) as i32;
        let mut system = System {
            processes: SortedMap::new(),
            ids: SortedMap::new(),
            zombies: SortedMap::new(),
            first_id,
            next_id: first_id,
            sockets: Sockets::new(interfaces),
            status: None,
            loaded: SortedMap::new(),
            refusals: SortedSet::new(),
            culprit: None,
            will_skip_locks: program.skips_locks,
            // The host has just written the generated files.
            has_modified_files: true,
            host_name: host_name.into(),
            now: Now { time: Default::default(), wall: Default::default() },
            rng,
            has_signal_descriptor: false,
            turns: 0,
            watchdog: Watchdog::new(program.turn_limit)?,
        };
        let mut first = system.new_process(launch(command)?, None);
        system.prepare_image(&mut first)?;
        confine(&mut first.tracee, filter())?;
        system.processes.insert(first_id, first);
        Ok(system)
    }

    /// Gives the program one turn at the time `now`: runs its processes until none can continue.
    pub(in crate::host::linux) fn run(
        &mut self,
        now: Now,
        folder: &mut Folder,
    ) -> Result<(), Failure> {
        (self.now, self.turns) = (now, self.turns + 1);
        for process in self.processes.values_mut() {
            if let Some((_, interval)) = process.alarm.take_if(|(at, _)| *at <= now.time) {
                process.alarm = (!interval.is_zero()).then(|| (now.time + interval, interval));
                process.signal(libc::SIGALRM, 0);
                process.is_woken = true;
            }
        }
        let pinned = (!self.turns.is_multiple_of(UNPINNED_EVERY)).then(Pinned::new).flatten();
        let mut last = 0;
        loop {
            if self.sockets.take_activity() {
                self.wake_all();
            }
            let mut order = self.processes.range(last + 1..).chain(&self.processes);
            let Some((&id, _)) = order.find(|(_, process)| self.can_continue(process)) else {
                self.watchdog.end_turn();
                self.sockets.check_filters()?;
                return self.update_file_times(folder);
            };
            let mut process = self.processes.remove(&id).expect("the process was just found");
            if let Some(own) =
                pinned.as_ref().filter(|own| process.processor != Some(own.processor))
            {
                pin(process.tracee.pid, *process.processor.insert(own.processor));
            }
            self.watchdog.watch(process.tracee.pid);
            let state = self.run_process(&mut process, folder);
            let state = self.watchdog.check().and(state);
            if state.is_err() {
                self.culprit = process.name.take();
            }
            if let Some(state) = state? {
                self.processes.insert(id, Process { state, is_woken: false, ..process });
            }
            self.sockets.exchange()?;
            last = id;
        }
    }

    /// Gives the files that have been modified in this turn the time of the turn.
    pub(super) fn update_file_times(&mut self, folder: &mut Folder) -> Result<(), Failure> {
        if std::mem::take(&mut self.has_modified_files) {
            folder.times.replace_real(vec![folder.disk(), folder.run()], self.now.wall)?;
        }
        Ok(())
    }

    fn can_continue(&self, process: &Process) -> bool {
        match process.state {
            State::Ready => true,
            State::Forking(child) => {
                !self.processes.get(&child).is_some_and(|child| child.suspends_parent)
            }
            State::Waiting(wait) => {
                process.is_woken || wait.deadline.is_some_and(|deadline| deadline <= self.now.time)
            }
        }
    }

    /// Runs `process` until it gives way to the others. Returns its new state, or `None` if it has ended.
    fn run_process(
        &mut self,
        process: &mut Process,
        folder: &mut Folder,
    ) -> Result<Option<State>, Failure> {
        process.clock_table.inspect(|&table| vdso::set_time(&process.tracee, table, self.now));
        // After a fork, the memory can hold the ID of the other process.
        if let (Some(address), State::Ready | State::Forking(_)) =
            (process.id_address, process.state)
        {
            _ = process.tracee.write(address, &process.id.to_le_bytes());
        }
        // The wait whose call the process is about to repeat.
        let mut repeated = None;
        match process.state {
            State::Ready => {}
            State::Forking(child) => {
                process.tracee.step()?;
                process.tracee.complete(child.into())?;
            }
            State::Waiting(wait) if wait.times_out_with_zero && !process.is_woken => {
                process.tracee.complete(0)?
            }
            State::Waiting(wait) => {
                repeated = Some(wait);
                process.tracee.rewind()?;
            }
        }
        let mut signal = 0;
        loop {
            // A process that only repeats a call in vain has done nothing that concerns the others.
            if repeated.is_none() {
                self.wake_all();
            }
            match process.tracee.resume(std::mem::take(&mut signal))? {
                Stop::Intercepted => {
                    if let Some(state) = self.answer(process, folder, repeated.take())? {
                        return Ok(Some(state));
                    }
                }
                Stop::Executed => process.name = Some(self.prepare_image(process)?),
                Stop::Signal(libc::SIGSEGV) if self.answer_time_stamp(process)? => {}
                Stop::Signal(number) => {
                    signal = number;
                    self.prepare_signal(process, number, &mut repeated)?;
                }
                Stop::Ended(status) if is_crash(status) => return Err(Failure::exited(status)),
                Stop::Ended(status) => {
                    let is_last = self.processes.is_empty() && status.code().is_some();
                    if process.id == self.first_id
                        || is_last && self.status.is_some_and(|status| status.success())
                    {
                        self.status = Some(status);
                    }
                    self.record_end(process);
                    self.wake_all();
                    return Ok(None);
                }
                stop @ (Stop::CallBoundary | Stop::Forked(_)) => {
                    unreachable!("{stop:?} needs a step")
                }
            }
        }
    }

    /// Returns whether `process` has stopped to read the time stamp counter, and answers it if so.
    fn answer_time_stamp(&mut self, process: &Process) -> Result<bool, Failure> {
        // Like every clock, the counter is stopped during a turn. It counts nanoseconds.
        let Some(address) = process.tracee.answer_time_stamp(self.now.time.0)? else {
            return Ok(false);
        };
        // By now, Linux has discarded the earlier treatment of the signal. For the loader,
        // `prepare_image` has seen that treatment.
        if !process.loader.contains(&address) {
            let text =
                "read the time stamp counter, which resets SIGSEGV if it is blocked or ignored";
            self.refusals.insert(Incident { executable: process.name.clone(), text: text.into() });
        }
        Ok(true)
    }

    fn record_end(&mut self, process: &Process) {
        // `init` reaps orphans at once, and the kernel reaps for a parent that ignores `SIGCHLD`.
        self.zombies.retain(|_, zombie| zombie.parent != process.id);
        let Process { id, parent, group, ref tracee, .. } = *process;
        if self.processes.contains_key(&parent)
            && fs::metadata(format!("/proc/{}", tracee.pid)).is_ok()
        {
            self.zombies.insert(id, Zombie { parent, group });
        }
    }

    /// Handles the intercepted call. Returns the new state of the process if it gives way to the others.
    fn answer(
        &mut self,
        process: &mut Process,
        folder: &mut Folder,
        repeated: Option<Wait>,
    ) -> Result<Option<State>, Failure> {
        let (number, arguments) = process.tracee.call();
        match dispatch(&mut Call { system: self, process, folder, number, arguments, repeated }) {
            Ok(Outcome::PassOn) => process.tracee.pass_on()?,
            Ok(Outcome::Return(result)) => process.tracee.complete(result)?,
            Ok(Outcome::Suspend(state)) => return Ok(Some(state)),
            Err(CallError::Errno(error)) => process.tracee.complete(-(error as i64))?,
            Err(CallError::Fatal(failure)) => return Err(failure),
        }
        Ok(None)
    }

    /// Interrupts the call that `process` was about to repeat, if it has a handler for `signal`.
    fn prepare_signal(
        &self,
        process: &mut Process,
        signal: i32,
        repeated: &mut Option<Wait>,
    ) -> Result<(), Failure> {
        process.tracee.edit_signal(|info| SIGINFO.translate(info, process, self));
        let tracee = &mut process.tracee;
        let Some(wait) = repeated.take_if(|_| tracee.has_signal(&["SigCgt:"], signal)) else {
            return Ok(());
        };
        if let Some(deadline) = wait.deadline
            && wait.remaining != 0
        {
            let left = vdso::timespec(deadline.0.saturating_sub(self.now.time.0));
            _ = tracee.write(wait.remaining, &to_bytes(&left));
        }
        let result = match wait.progress {
            Progress::Transferred(count) => count as i64,
            Progress::FutexWoken => 0,
            _ if wait.restarts => -ERESTARTSYS,
            _ => (-libc::EINTR).into(),
        };
        Ok(tracee.complete(result)?)
    }

    /// Replaces the clocks and the initial random bytes of a process that has just loaded an executable.
    /// Returns the file name under which the executable or script was started.
    fn prepare_image(&mut self, process: &mut Process) -> Result<String, Failure> {
        let tracee = &process.tracee;
        let vector = fs::read(format!("/proc/{}/auxv", tracee.pid))?;
        let words = Vec::from_iter(vector.as_chunks().0.iter().copied().map(u64::from_le_bytes));
        let pairs = || words.as_chunks().0.iter().filter(|[_, value]| *value != 0);
        let entry = |key| pairs().find(|pair| pair[0] == key).map(|pair| pair[1]);
        let Some(loader_start) = entry(libc::AT_BASE) else {
            let file = fs::read_link(format!("/proc/{}/exe", tracee.pid))?;
            let name = file.file_name().unwrap_or_default().display();
            return Err(Failure::Program(format!(
                "cannot run, because `{name}` is linked statically"
            )));
        };
        let mut mappings = tracee.mappings().into_iter();
        let loader = mappings.find(|mapping| mapping.addresses.start == loader_start);
        if let Some(first) = loader {
            let last = mappings.rfind(|mapping| mapping.inode == first.inode).unwrap_or(first);
            process.loader = loader_start..last.addresses.end;
        }
        if let Some(address) = entry(libc::AT_RANDOM) {
            tracee.write(address, &self.random_bytes(16)).map_err(std::io::Error::from)?;
        }
        (process.suspends_parent, process.id_address) = (false, None);
        process.clock_table =
            entry(libc::AT_SYSINFO_EHDR).map(|base| vdso::patch(tracee, base)).transpose()?;
        process.clock_table.inspect(|&table| vdso::set_time(tracee, table, self.now));
        let path = tracee.read_string(entry(libc::AT_EXECFN).unwrap_or_default());
        let path = PathBuf::from(OsString::from_vec(path));
        let name = path.file_name().unwrap_or_default().display().to_string();
        // The loader reads the time stamp counter. Linux reports that to winstorm by forcing `SIGSEGV`.
        if tracee.has_signal(&["SigBlk:", "SigIgn:"], libc::SIGSEGV) {
            let text = "was started with SIGSEGV blocked or ignored, which is not simulated";
            self.refusals.insert(Incident { executable: Some(name.clone()), text: text.into() });
        }

        self.record_loaded(tracee, path)?;
        Ok(name)
    }

    /// Records the file that `tracee` has started as `path`, and its interpreter if it is a script.
    fn record_loaded(&mut self, tracee: &Tracee, path: PathBuf) -> std::io::Result<()> {
        let link = format!("/proc/{}/exe", tracee.pid);
        let executable = File::open(&link)?;
        let started = tracee.locate(libc::AT_FDCWD, &path);
        let started = if is_alias(&path) { None } else { File::open(started).ok() };
        if let Some(started) = started {
            let is_script = started.metadata()?.ino() != executable.metadata()?.ino();
            self.loaded.insert(path, started);
            if !is_script {
                return Ok(());
            }
        }
        self.loaded.insert(fs::read_link(link)?, executable);
        Ok(())
    }
}
