//! Explains why clients took long to leave a WINS server that had failed.

use super::case::{Case, clock, reason};
use crate::history::nbt::details::Switch;
use crate::host::operations::NetbiosHostExt;
use crate::keys::servers::WinsPlanExt;
use crate::machines::nbt::NbtProfile;
use winstorm_base::SimDuration;
use winstorm_scenario::Occurrence;
use winstorm_scenario::metrics::CauseKind::Timer;
use winstorm_scenario::metrics::Disturbance;
use winstorm_sim::HostId;

impl Case<'_, '_> {
    /// Reports why the slowest client noticed the fault with the metric label `label` so late.
    pub(super) fn late_detection(&mut self, label: &str) -> bool {
        let mut slowest: Option<(SimDuration, &Occurrence, Switch)> = None;
        let Some(Disturbance { occurrences: faults, .. }) = self.inquiry.fault_labeled(label)
        else {
            return false;
        };
        for &fault in &faults {
            let servers = self.servers_hit_by(fault);
            for &switch in &self.clients.switches {
                let is_during =
                    fault.from <= switch.at && fault.until.is_none_or(|end| switch.at <= end);
                if !is_during
                    || !servers.iter().any(|&hit| self.server_at(switch.from) == Some(hit))
                {
                    continue;
                }
                let delay = switch.at.since(fault.from);
                if slowest.is_none_or(|(longest, ..)| delay > longest) {
                    slowest = Some((delay, fault, switch));
                }
            }
        }
        match slowest {
            Some((_, fault, switch)) => self.late_switch(fault, switch),
            None => faults.iter().any(|fault| self.no_switch(fault)),
        }
    }

    fn servers_hit_by(&self, fault: &Occurrence) -> Vec<HostId> {
        fault.hosts.iter().filter_map(|&host| self.plan.server_on(host)).collect()
    }

    /// Reports the longer part of the time from `fault` to `switch`: the time in which the client
    /// had no request, or its timeouts.
    fn late_switch(&mut self, fault: &Occurrence, switch: Switch) -> bool {
        let Switch { client, at, from, to, timeout, tries } = switch;
        for &host in fault.hosts.iter().chain([&client]) {
            self.inquiry.concerns(host);
        }
        let who = self.inquiry.name(client);
        let old = self.server_label(from);
        let new = self.server_label(to);
        let waited = timeout * tries;
        let idle = SimDuration(at.since(fault.from).0.saturating_sub(waited.0));
        let took = format!("{waited} ({tries} tries, {timeout} each)");
        if idle > waited {
            let summary = format!(
                "{who}, the slowest client, did not ask {old} for {} after the fault at {}. The \
                 switch to {new} then took {took}. The detection time includes the time without \
                 requests, and the failover time does not.",
                SimDuration::from_secs(idle.secs()),
                clock(fault.from)
            );
            return self.report(reason(client, Timer, "nbt.server-not-asked", summary));
        }
        let summary =
            format!("{who} waited {took} for {old} before it switched to {new} at {}.", clock(at));
        let setting = self.nbt_setting(client, NbtProfile::SERVER_TIMEOUT, Some(&timeout));
        let shorter = [timeout / 3, timeout / 10].map(SimDuration::to_exact_string);
        self.report(reason(client, Timer, "nbt.server-timeout", summary).fix(setting, shorter))
    }

    /// Reports why no client has left the server that `fault` still keeps down.
    fn no_switch(&mut self, fault: &Occurrence) -> bool {
        for server in self.servers_hit_by(fault) {
            let address = self.plan.server_address(server);
            let own = self.plan.server_name(server);
            let mut clients = Vec::new();
            for host in self.plan.host_refs() {
                if let Some(nbt) = self.world.host(host).nbt()
                    && nbt.current_server() == Some(address)
                    && !fault.hosts.contains(&host)
                {
                    clients.push((host, nbt.server_list().len()));
                }
            }
            let Some(&(first, _)) = clients.first() else { continue };
            if clients.iter().all(|&(_, servers)| servers == 1) {
                let summary =
                    format!("No client of {own} has a secondary WINS server to switch to.");
                return self.wrong_servers(first, "nbt.no-secondary", summary, [server]);
            }
            if self.server_down(server, "No client has switched to another server.") {
                return true;
            }
        }
        false
    }
}
