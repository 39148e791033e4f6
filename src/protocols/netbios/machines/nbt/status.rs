//! Node status requests to other hosts (RFC 1002 4.2.17), and the list of domain masters that is
//! built from them.
//!
//! The name server supplies the addresses of the domain masters, and each master's node status
//! supplies its names (Q120151).

use super::client::NbtClient;
use super::pending::{StatusPurpose, StatusRequest};
use super::retry::RetryPolicy;
use super::types::NbtOut;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::name_calls::{FoundDomainMaster, NameReply};
use winstorm_wire::name_service::{NamePacket, NodeStatusName, TYPE_NBSTAT, compose};
use winstorm_wire::{NetbiosName, Suffix};

impl NbtClient {
    /// Queues a node status request to be sent immediately. Returns `false` if the client is not
    /// running.
    pub(super) fn ask_status(
        &mut self,
        purpose: StatusPurpose,
        name: NetbiosName,
        address: Ipv4Addr,
        now: SimTime,
    ) -> bool {
        let id = self.new_id();
        let runs = self.is_running();
        let statuses = &mut self.pending.get_or_insert_default().statuses;
        if runs {
            statuses.push(StatusRequest { purpose, name, address, id, tries: 0, timer: now });
        }
        runs
    }

    /// Asks each host in `masters` which domain it is the master of.
    pub(super) fn ask_domain_masters(
        &mut self,
        request: u32,
        masters: &[Ipv4Addr],
        now: SimTime,
        out: &mut NbtOut,
    ) {
        for &address in masters {
            self.ask_status(StatusPurpose::DomainList(request), NetbiosName::ANY, address, now);
        }
        self.report_list_if_complete(request, out);
    }

    /// Sends or resends the node status request at `index`, or abandons it after the last try.
    pub(super) fn status_due(&mut self, index: usize, now: SimTime, out: &mut NbtOut) {
        let pending = self.pending.as_mut().expect("a node status request is outstanding");
        let status = &mut pending.statuses[index];
        let profile = &self.config.profile;
        if status.tries >= RetryPolicy::ServiceQuery.tries(profile) {
            return self.end_status(index, Vec::new(), now, out);
        }
        status.tries += 1;
        status.timer = now + RetryPolicy::ServiceQuery.wait_after(status.tries, profile);
        let StatusRequest { id, name, address, .. } = *status;
        if self.has_address(address) {
            return self.end_status(index, self.status_names(), now, out);
        }
        self.send(address, out, |to| {
            compose::node_status_request(id, &name, &self.config.scope, false, to)
        });
    }

    /// Delivers a node status response to its request. Returns `false` if there is no such request.
    ///
    /// The sender is not checked, because a multihomed host may respond from another of its
    /// addresses.
    pub(super) fn receive_status(
        &mut self,
        packet: &NamePacket<'_>,
        name: &NetbiosName,
        now: SimTime,
        out: &mut NbtOut,
    ) -> bool {
        let is_it = |status: &StatusRequest| status.id == packet.id && status.name == *name;
        let index =
            self.pending.as_ref().and_then(|pending| pending.statuses.iter().position(is_it));
        let record = packet.answer.as_ref().filter(|record| record.rr_type == TYPE_NBSTAT);
        let Some((index, table)) = index.zip(record.and_then(|record| record.node_status())) else {
            return false;
        };
        self.end_status(index, table.names().collect(), now, out);
        true
    }

    /// Abandons all outstanding node status requests.
    pub(super) fn give_up_statuses(&mut self, now: SimTime, out: &mut NbtOut) {
        while self.pending.as_ref().is_some_and(|pending| !pending.statuses.is_empty()) {
            self.end_status(0, Vec::new(), now, out);
        }
    }

    fn end_status(
        &mut self,
        index: usize,
        names: Vec<NodeStatusName>,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let pending = self.pending.as_mut().expect("a node status request is outstanding");
        let StatusRequest { purpose, name, address, .. } = pending.statuses.remove(index);
        let request = match purpose {
            StatusPurpose::Call(request) => {
                return out.push(NameReply::NodeStatus { request, address, names }.into());
            }
            StatusPurpose::File(mut scan) => {
                let answered =
                    self.has_address(address) || names.iter().any(|entry| entry.name == name);
                scan.tried.push(((name, address), answered));
                return self.continue_lmhosts_scan(scan, now, out);
            }
            StatusPurpose::DomainList(request) => request,
        };
        let unique = |suffix| {
            let held = names.iter().filter(|own| !own.flags.is_group() && !own.flags.is_conflict());
            held.map(|own| own.name).find(|name| name.suffix() == suffix)
        };
        if let Some((domain, computer)) =
            unique(Suffix::DOMAIN_MASTER).zip(unique(Suffix::WORKSTATION))
        {
            pending.masters.push((request, FoundDomainMaster { domain, computer, address }));
        }
        self.report_list_if_complete(request, out);
    }

    fn report_list_if_complete(&mut self, request: u32, out: &mut NbtOut) {
        let pending = self.pending.get_or_insert_default();
        let purpose = StatusPurpose::DomainList(request);
        if pending.statuses.iter().any(|status| status.purpose == purpose) {
            return;
        }
        let found = pending.masters.extract_if(.., |(list, _)| *list == request);
        let mut masters = Vec::from_iter(found.map(|(_, master)| master));
        masters.sort_unstable();
        masters.dedup_by_key(|master| master.domain);
        out.push(NameReply::DomainMasters { request, masters }.into());
    }
}
