//! The description of a program to run: its executable, its arguments and its files.

use std::fmt;
use std::path::PathBuf;
use std::sync::OnceLock;
use winstorm_base::SimDuration;
use winstorm_sim::HostId;

#[derive(Debug, Default)]
pub(crate) struct ProgramPlan {
    /// The name of the program in messages, such as `nmbd`.
    pub title: String,
    pub executable: Executable,
    /// The arguments, with placeholders such as `{dir}`.
    pub arguments: Vec<String>,
    pub environment: Vec<(String, String)>,
    /// A command that prepares a new disk before the first start, with its arguments.
    pub preparation: Option<(Executable, Vec<String>)>,
    pub files: Vec<InitialFile>,
    /// A folder of the real machine of which the host's disk initially has a copy.
    pub copied_folder: Option<PathBuf>,
    /// The files that are written to `{run}` before each start. Their texts have placeholders.
    pub generated: Vec<(&'static str, String)>,
    pub uses_json_lines: bool,
    /// Whether TDB's locks succeed without the kernel. Only one process runs at a time, so this is
    /// safe if, and only if, no process waits while it holds a lock that another one needs.
    pub skips_locks: bool,
    /// The time after which the program is started again once it has exited.
    pub every: Option<SimDuration>,
    /// The exit codes other than 0 that do not fail the run.
    pub exit_codes: Vec<i32>,
    /// The real time that one turn of the program may take.
    pub turn_limit: SimDuration,
    /// Whether the host's wall clock is ahead by a random fraction of a second.
    pub offsets_clock: bool,
    /// The partners from which the program pulls, with their intervals, if it is a WINS server.
    pub wins_partners: Option<Vec<(HostId, SimDuration)>>,
    /// The hosts of the cluster or failover pair, including this one. Empty for a program on its own.
    pub members: Vec<HostId>,
    pub version_option: Option<String>,
    pub version: CachedVersion,
}

#[derive(Debug, Default)]
pub(crate) struct Executable {
    /// The path, which is absolute or relative to the host's disk.
    pub path: PathBuf,
    pub sha256: String,
}

/// A file that a host's disk has before the first boot.
#[derive(Debug)]
pub(crate) struct InitialFile {
    /// The path relative to the disk.
    pub path: String,
    pub bytes: Vec<u8>,
    /// The Unix permission bits.
    pub mode: u32,
}

/// The version of a program, which is determined only when results need it.
#[derive(Default)]
pub(crate) struct CachedVersion(pub OnceLock<Option<String>>);

// The `Debug` text of a plan identifies it in sweeps, and must not change when the cache is filled.
impl fmt::Debug for CachedVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

/// The name of the generated shell script that starts a program, if its preset needs one. The
/// script's arguments are the program's executable and arguments.
pub(crate) const START_SCRIPT: &str = "start.sh";

/// The name under which `service_crash` and `service_runs` know every program.
pub(crate) const SERVICE: &str = "program";
