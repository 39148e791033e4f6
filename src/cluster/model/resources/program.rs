//! Resources that run a service or program on the host: Generic Service, Generic Application, WINS
//! and DHCP.
//!
//! WINS and DHCP are resource types from Windows 2000 on. They bind to an address of their group
//! and keep their databases on one of its disks. Their parameters are in the registry of the node
//! they run on.
//!
//! A service is alive if the service control manager reports it as running, and a process is alive
//! if it exists. A process's exit is noticed immediately, and a service's at the next poll.

use super::{Code, Dll, DllPhase, MOMENT, ResourceFailure};
use crate::model::service::ClusterHost;
use crate::{ResourceId, ResourceKind};
use std::sync::Arc;
use winstorm_sim::{Death, Desk, HostNotice, ServicePlace, same_program};

/// `ERROR_RESOURCE_NOT_FOUND`: the disk, address or name that the server needs is missing.
const NO_PLACE: ResourceFailure = ResourceFailure::number(5007);
/// The program exited or could not be started. The resource's type determines what is logged (event
/// 1042).
const ENDED: ResourceFailure = ResourceFailure::number(0);

/// Extracts the program's file name from a command line, such as `mail.exe` from
/// `d:\app\mail.exe /quiet`.
pub(super) fn file_name(command_line: &str) -> String {
    let program = match command_line.trim_start().strip_prefix('"') {
        Some(quoted) => quoted.split('"').next().unwrap_or(quoted),
        None => command_line.split_whitespace().next().unwrap_or(command_line),
    };
    program.rsplit(['\\', '/']).next().unwrap_or(program).to_owned()
}

/// Kills the named program if it is still running.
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

    /// Handles the start (`runs`) or exit of a service or program.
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

    /// Returns the interface, disk and database file that a WINS or DHCP server runs on, or `None`
    /// for other programs.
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
