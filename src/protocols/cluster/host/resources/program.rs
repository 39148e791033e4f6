//! Resources that run a service or program on the host: Generic Service, Generic Application, WINS
//! and DHCP.
//!
//! WINS and DHCP are resource types from Windows 2000 on. They bind to an address of their group
//! and keep their databases on one of its disks. Their parameters are in the registry of the node
//! they run on.
//!
//! A service is alive if the service control manager reports it as running, and a process is alive
//! if it exists. A process's exit is noticed immediately, and a service's at the next poll.

use super::{DllBehavior, DllPhase, ResourceFailure, TRANSITION_DELAY, Topic, codes};
use crate::host::service::ClusterHost;
use crate::machines::config::ResourceKind;
use crate::machines::wire::ResourceId;
use std::sync::Arc;
use winstorm_sim::{HostContext, HostNotice, ServicePlacement, StopKind};

/// `ERROR_RESOURCE_NOT_FOUND`: the disk, address or name that the server needs is missing.
const MISSING_DEPENDENCY: ResourceFailure = ResourceFailure::number(codes::RESOURCE_NOT_FOUND);
/// The failure reported when a resource's program has exited or could not be started. The details
/// that are logged depend on the type of the resource (event 1042).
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

impl ClusterHost {
    pub(super) fn program_online(
        &mut self,
        resource: ResourceId,
        name: Arc<str>,
        cx: &mut HostContext<'_>,
    ) {
        match self.service_place(resource, cx) {
            Err(why) => self.failed(resource, why, cx),
            Ok(place) if cx.has_program(&name) => cx.notify(HostNotice::Run(name, place)),
            Ok(_) => self.done_after(resource, TRANSITION_DELAY, cx),
        }
    }

    pub(super) fn program_offline(
        &mut self,
        resource: ResourceId,
        name: Arc<str>,
        cx: &mut HostContext<'_>,
    ) {
        if cx.has_program(&name) {
            cx.notify(HostNotice::Halt(name, StopKind::ShutDown))
        } else {
            self.done_after(resource, TRANSITION_DELAY, cx)
        }
    }

    /// Handles the start or exit of a service or program. `runs` is `true` for a start.
    pub(crate) fn on_program_state(&mut self, name: &str, runs: bool, cx: &mut HostContext<'_>) {
        for resource in self.running_with(Topic::program(name)).collect::<Vec<_>>() {
            let code = self.dll(resource).map(|dll| &dll.code);
            let watched = matches!(code, Some(DllBehavior::Program { watched: true, .. }));
            match (self.phase(resource), runs) {
                (DllPhase::Starting, true) => self.finish_online(resource),
                (DllPhase::Starting, false) => self.failed(resource, ENDED, cx),
                (DllPhase::Running, false) if watched => self.failed(resource, ENDED, cx),
                (DllPhase::Running, false) => {
                    self.exited.insert(resource);
                    self.record_change(resource, cx);
                    self.report_health(resource, false);
                }
                (DllPhase::Stopping, false) => self.finish_offline(resource, cx),
                _ => {}
            }
        }
    }

    /// Returns the interface, disk and database file that a WINS or DHCP server runs on, or `None`
    /// for other programs.
    fn service_place(
        &self,
        resource: ResourceId,
        cx: &mut HostContext<'_>,
    ) -> Result<Option<ServicePlacement>, ResourceFailure> {
        let (path, default, needs_name) = match self.dll(resource).map(|dll| &dll.config.kind) {
            Some(ResourceKind::Wins { database_path, .. }) => (database_path, "wins.mdb", false),
            Some(ResourceKind::Dhcp { database_path, .. }) => (database_path, "dhcp.mdb", true),
            _ => return Ok(None),
        };
        let Some((Some(lease), file)) = cx.shared_file(path) else {
            return Err(MISSING_DEPENDENCY);
        };
        let named = if file.is_empty() || file.ends_with('\\') { default } else { "" };
        let below = self.dependency_closure(resource);
        let is_name = |r: &ResourceId| {
            let dll = &self.dlls[usize::from(r.0)];
            matches!(dll.code, DllBehavior::Name) && dll.phase == DllPhase::Running
        };
        let held = self.addresses.iter().find(|(r, _)| below.contains(r));
        let (_, address) = held.ok_or(MISSING_DEPENDENCY)?;
        if needs_name && !below.iter().any(is_name) {
            return Err(MISSING_DEPENDENCY);
        }
        Ok(Some(ServicePlacement {
            interface: address.interface,
            // Nothing is known about a server cluster whose WINS address has NetBIOS disabled.
            receives_netbios: address.has_names || !self.spec.config.is_failover_cluster(),
            lease,
            file: format!("{file}{named}"),
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_sim::same_program;

    #[test]
    fn a_command_line_names_its_program() {
        assert_eq!(file_name(r"d:\app\notes.exe /quiet"), "notes.exe");
        assert_eq!(file_name("\"d:\\my app\\notes.exe\" /quiet"), "notes.exe");
        assert_eq!(file_name("notes"), "notes");
        assert!(same_program("Notes", "notes.EXE") && !same_program("notes", "note.exe"));
    }

    #[test]
    fn names_of_the_same_program_have_the_same_topic() {
        let names = ["notes", "Notes.EXE", "notes.exe.exe", "note.exe", ".exe", "", "é.Exe", "É"];
        for (a, b) in names.iter().flat_map(|a| names.iter().map(move |b| (a, b))) {
            assert_eq!(Topic::program(a) == Topic::program(b), same_program(a, b), "{a}, {b}");
        }
    }
}
