//! Services and programs of the host behind a resource: Generic Service and Generic Application, WINS and
//! DHCP. The two servers exist as resources from Windows 2000 on, bind to an address of their group and have
//! their databases on a disk of it; their parameters are in the registry of the node they run on.
//!
//! Alive is a service that the service control manager says is running, and a process that exists. The end
//! of a process is seen at once, that of a service by the next poll.

use super::{Code, Dll, DllPhase, MOMENT, ResourceFailure};
use crate::model::service::ClusterHost;
use crate::{ResourceId, ResourceKind};
use std::sync::Arc;
use winstorm_sim::{Death, Desk, HostNotice, ServicePlace, same_program};

/// ERROR_RESOURCE_NOT_FOUND: no disk, no address or no name to run on.
const NO_PLACE: ResourceFailure = ResourceFailure::number(5007);
/// It ended, or could not be started: what follows says which type it is (event 1042).
const ENDED: ResourceFailure = ResourceFailure::number(0);

/// The program's own file, out of a command line: `notes.exe` of `d:\app\notes.exe /quiet`.
pub(super) fn file_name(command_line: &str) -> String {
    let program = match command_line.trim_start().strip_prefix('"') {
        Some(quoted) => quoted.split('"').next().unwrap_or(quoted),
        None => command_line.split_whitespace().next().unwrap_or(command_line),
    };
    program.rsplit(['\\', '/']).next().unwrap_or(program).to_owned()
}

/// Whatever still runs of it ends at once.
pub(super) fn kill(name: &Arc<str>, desk: &mut Desk<'_>) {
    desk.notify(HostNotice::Halt(name.clone(), Death::Crash));
}

impl ClusterHost {
    pub(super) fn program_online(
        &mut self,
        resource: ResourceId,
        name: Arc<str>,
        desk: &mut Desk<'_>,
    ) {
        match self.place(resource, desk) {
            Err(why) => self.failed(resource, why, desk),
            Ok(place) if desk.has_program(&name) => desk.notify(HostNotice::Run(name, place)),
            Ok(_) => self.done_after(resource, MOMENT, desk),
        }
    }

    pub(super) fn program_offline(
        &mut self,
        resource: ResourceId,
        name: Arc<str>,
        desk: &mut Desk<'_>,
    ) {
        match desk.has_program(&name) {
            true => desk.notify(HostNotice::Halt(name, Death::ShutDown)),
            false => self.done_after(resource, MOMENT, desk),
        }
    }

    /// A service or program runs, or does not any more.
    pub(in crate::model) fn program_is(&mut self, name: &str, runs: bool, desk: &mut Desk<'_>) {
        let is_behind = |dll: &Dll| match &dll.code {
            Code::Program { name: own, .. } => dll.runs() && same_program(own, name),
            _ => false,
        };
        let all = self.dlls.iter().zip(0..).filter(|(dll, _)| is_behind(dll));
        for resource in all.map(|(_, r)| ResourceId(r)).collect::<Vec<_>>() {
            let code = self.dll(resource).map(|dll| &dll.code);
            let watched = matches!(code, Some(Code::Program { watched: true, .. }));
            match (self.phase(resource), runs) {
                (DllPhase::Starting, true) => self.is_online(resource),
                (DllPhase::Starting, false) => self.failed(resource, ENDED, desk),
                (DllPhase::Running, false) if watched => self.failed(resource, ENDED, desk),
                (DllPhase::Running, false) => self.tell_health(resource, false),
                (DllPhase::Stopping, false) => self.is_offline(resource, desk),
                _ => {}
            }
        }
    }

    /// What a server with a database has to run on now; nothing for other programs.
    fn place(
        &self,
        resource: ResourceId,
        desk: &mut Desk<'_>,
    ) -> Result<Option<ServicePlace>, ResourceFailure> {
        let (path, default, needs_name) = match self.dll(resource).map(|dll| &dll.config.kind) {
            Some(ResourceKind::Wins { database_path, .. }) => (database_path, "wins.mdb", false),
            Some(ResourceKind::Dhcp { database_path, .. }) => (database_path, "dhcp.mdb", true),
            _ => return Ok(None),
        };
        let Some((Some(lease), file)) = desk.shared_file(path) else { return Err(NO_PLACE) };
        let named = if file.is_empty() || file.ends_with('\\') { default } else { "" };
        let below = self.below(resource);
        let is_name = |r: &ResourceId| {
            let dll = self.dll(*r);
            dll.is_some_and(|dll| matches!(dll.code, Code::Name) && dll.phase == DllPhase::Running)
        };
        let address = self.attached().find(|(r, _, _)| below.contains(r)).ok_or(NO_PLACE)?;
        if needs_name && !below.iter().any(is_name) {
            return Err(NO_PLACE);
        }
        Ok(Some(ServicePlace { interface: address.1, lease, file: format!("{file}{named}") }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_line_names_its_program() {
        assert_eq!(file_name(r"d:\app\notes.exe /quiet"), "notes.exe");
        assert_eq!(file_name("\"d:\\my app\\notes.exe\" /quiet"), "notes.exe");
        assert_eq!(file_name("notes"), "notes");
        assert!(same_program("Notes", "notes.EXE") && !same_program("notes", "note.exe"));
    }
}
