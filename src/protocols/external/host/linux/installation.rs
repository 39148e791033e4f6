//! Finds what is installed on the real machine, and runs the commands that need no simulated host.

use super::folder::Folder;
use super::supervision::Failure;
use super::trace::{Interface, System};
use crate::host::program::{Executable, InitialFile, ProgramPlan, START_SCRIPT};
use data_encoding::HEXLOWER;
use sha2::{Digest, Sha256};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};
use winstorm_base::{Now, RngFactory, SimDuration, SimTime, WallTime};
use winstorm_scenario::EPOCH_UNIX_S;

/// The folders of system programs. An ordinary user's `PATH` lacks some of them.
const SYSTEM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Finds `command` among the `files` of a host, at its absolute path, or in `PATH`.
pub(crate) fn find_executable(command: &str, files: &[InitialFile]) -> Option<Executable> {
    let found = |path, bytes: &[u8]| Some(Executable { path, sha256: sha256(bytes) });
    if let Some(file) = files.iter().find(|file| file.path == command.trim_start_matches("./")) {
        return found(PathBuf::from(&file.path), &file.bytes);
    }
    let search = env::var_os("PATH").unwrap_or_default();
    let folders = env::split_paths(&search).chain(env::split_paths(SYSTEM_PATH));
    let is_executable =
        |path: &Path| path.metadata().is_ok_and(|file| file.is_file() && file.mode() & 0o111 != 0);
    let path = folders
        .map(|folder| folder.join(command))
        .find(|path| path.is_absolute() && is_executable(path))?;
    let bytes = fs::read(&path).ok()?;
    found(path, &bytes)
}

pub(super) fn sha256(bytes: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(bytes))
}

/// Returns the `private` folder of the provisioned Samba domain, or else the place for a new domain.
pub(crate) fn find_domain() -> Result<PathBuf, PathBuf> {
    let usual = || env::home_dir().unwrap_or_default().join(".cache/winstorm/samba-domain");
    let domain = env::var_os("WINSTORM_SAMBA_DOMAIN").map_or_else(usual, PathBuf::from);
    let private = domain.join("private");
    fs::File::open(private.join("sam.ldb")).map(|_| private).or(Err(domain))
}

/// Returns the first line that the program prints when it is asked for its version.
pub(crate) fn version(program: &ProgramPlan) -> Option<String> {
    let option = program.version_option.clone()?;
    let mut folder = Folder::create(&program.files, None).ok()?;
    let command = command(program, &program.executable, &[option], &folder).ok()?;
    run_to_end(command, program, &mut folder).ok()?;
    let line = folder.read_output(true).ok()?.into_iter().next()?;
    line.split("Copyright").next().map(|version| version.trim().into())
}

/// Returns the command that starts the program, through its start script if it has one.
pub(super) fn start_command(program: &ProgramPlan, folder: &Folder) -> Result<Command, Failure> {
    if program.generated.iter().all(|(name, _)| *name != START_SCRIPT) {
        return command(program, &program.executable, &program.arguments, folder);
    }
    let shell = Executable { path: "/bin/sh".into(), ..Executable::default() };
    let paths = [folder.run().join(START_SCRIPT), folder.disk().join(&program.executable.path)];
    let mut arguments = Vec::from(paths.map(|path| path.display().to_string()));
    arguments.extend_from_slice(&program.arguments);
    command(program, &shell, &arguments, folder)
}

/// Returns the command that starts `executable` in `folder`, with its output directed to the log.
pub(super) fn command(
    program: &ProgramPlan,
    executable: &Executable,
    arguments: &[String],
    folder: &Folder,
) -> Result<Command, Failure> {
    let mut command = Command::new(folder.disk().join(&executable.path));
    // The launchers of interpreters need the user's environment.
    if !program.uses_json_lines {
        command.env_clear().env("PATH", SYSTEM_PATH).env("HOME", folder.disk());
    }
    command.envs([("TZ", "UTC0"), ("PYTHONHASHSEED", "0"), ("PYTHONUNBUFFERED", "1")]);
    command.envs(program.environment.iter().map(|(name, value)| (name, folder.expand(value))));
    command
        .args(arguments.iter().map(|argument| folder.expand(argument)))
        .current_dir(folder.disk());
    command.stdin(Stdio::null()).stdout(folder.open_output()?).stderr(folder.open_output()?);
    Ok(command)
}

/// Runs a command that ends without waiting. The command has no network.
pub(super) fn run_to_end(
    command: Command,
    program: &ProgramPlan,
    folder: &mut Folder,
) -> Result<(), Failure> {
    let name = command.get_program().display().to_string();
    let interfaces = vec![Interface::LOOPBACK];
    let rng = RngFactory::new(0).stream("command");
    let mut system = System::start(command, "localhost", interfaces, rng, program)?;
    let wall = WallTime(SimDuration::from_secs(EPOCH_UNIX_S).0);
    system.run(Now { time: SimTime::ZERO, wall }, folder)?;
    if system.status.is_some_and(|status| status.success()) {
        Ok(())
    } else {
        Err(Failure::Program(format!("cannot start, because {name} failed")))
    }
}
