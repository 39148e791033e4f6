//! Handles the calls ([`NameCall`]) that another service on the host makes to the client, and
//! reports the outcome of that service's name claims.

use super::client::NbtClient;
use super::identity::StartupName;
use super::name_table::ALL_ADAPTERS;
use super::pending::{CallerClaim, StatusPurpose};
use super::query::{Query, QueryOwner};
use super::types::{NameState, NameUse, NbtOut};
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::name_calls::{NameCall, NameReply};
use winstorm_wire::{NetbiosName, Suffix};

impl NbtClient {
    /// Handles a call from another service.
    pub(super) fn call(&mut self, call: NameCall, now: SimTime, out: &mut NbtOut) {
        match call {
            NameCall::Claim { name, group, adapter } => {
                let kind = if group { NameUse::Group } else { NameUse::Unique };
                self.claim_for_caller(StartupName::after_startup(name, kind), adapter, now, out);
            }
            NameCall::Release { name, adapter } => {
                if self.forget_claim(name, adapter) {
                    self.remove_name(&name, adapter, now, out);
                }
            }
            NameCall::Holds { name, adapter } => {
                let held = self.holds_on(&name, Some(adapter));
                out.push(NameReply::Holds { name, held }.into());
            }
            NameCall::Resolve { request, name, adapter } => {
                let query = Query::new(QueryOwner::Service(request), name, now);
                self.resolve(Query { adapter: adapter_scope(&name, adapter), ..query }, now, out);
            }
            NameCall::LookUp { request, name, part } => {
                self.resolve(Query::new(QueryOwner::Resolver(request, part), name, now), now, out);
            }
            NameCall::NodeStatus { request, name, address } => {
                if !self.ask_status(StatusPurpose::Call(request), name, address, now) {
                    out.push(NameReply::NodeStatus { request, address, names: Vec::new() }.into());
                }
            }
            NameCall::DomainMasters { request } if self.uses_servers() => {
                let name = NetbiosName::ALL_DOMAIN_MASTERS;
                self.resolve(Query::new(QueryOwner::DomainList(request), name, now), now, out);
            }
            NameCall::DomainMasters { request } => self.ask_domain_masters(request, &[], now, out),
            NameCall::Settings => {
                self.pending.get_or_insert_default().wants_settings = true;
                self.report_settings(out);
            }
        }
    }

    fn claim_for_caller(
        &mut self,
        wanted: StartupName,
        adapter: u8,
        now: SimTime,
        out: &mut NbtOut,
    ) {
        let name = wanted.name;
        if let Some(index) = self.find_on(&name, adapter)
            && self.names[index].state == NameState::Conflict
        {
            // The previous owner may have gone since the conflict, so try again.
            self.claim_anew(index, now, out);
        }
        if !self.forget_claim(name, adapter) {
            self.add_name(wanted, adapter_scope(&name, adapter), now, out);
        }
        let Some(index) = self.find_on(&name, adapter) else {
            return out.push(NameReply::Refused { name, adapter, by: self.address }.into());
        };
        let claim = CallerClaim { name, adapter, notified: false };
        self.pending.get_or_insert_default().claims.push(claim);
        self.report_if_held(index, out);
    }

    /// Removes the calling service's claim to `name` on `adapter`. Returns whether the claim
    /// existed.
    fn forget_claim(&mut self, name: NetbiosName, adapter: u8) -> bool {
        let Some(pending) = &mut self.pending else { return false };
        let is_it = |claim: &mut CallerClaim| (claim.name, claim.adapter) == (name, adapter);
        pending.claims.extract_if(.., is_it).count() > 0
    }

    /// If the local name at `index` is now held, sends `NameReply::Held` for each claim by another
    /// service that was waiting for it.
    pub(super) fn report_if_held(&mut self, index: usize, out: &mut NbtOut) {
        let (Some(pending), held) = (&mut self.pending, &self.names[index]) else { return };
        for claim in pending.claims.iter_mut().filter(|claim| !claim.notified) {
            if claim.name == held.name && held.is_on(claim.adapter) && held.is_held() {
                claim.notified = true;
                out.push(NameReply::Held { name: claim.name, adapter: claim.adapter }.into());
            }
        }
    }

    /// Reports a refused name claim to the local services that requested it. `index` identifies the
    /// name in the name table, and `by` is the address of the host that refused. The name is
    /// removed from the table if no service uses it any longer.
    pub(super) fn report_refused(&mut self, index: usize, by: Ipv4Addr, out: &mut NbtOut) {
        let (Some(pending), held) = (&mut self.pending, &self.names[index]) else { return };
        let is_lost =
            |claim: &mut CallerClaim| claim.name == held.name && held.is_on(claim.adapter);
        let mut users = held.users;
        for CallerClaim { name, adapter, .. } in pending.claims.extract_if(.., is_lost) {
            users = users.saturating_sub(1);
            out.push(NameReply::Refused { name, adapter, by }.into());
        }
        self.names[index].users = users;
        if users == 0 {
            self.set_state(index, NameState::Released, out);
            self.names.remove(index);
        }
    }

    /// Reports the client's settings if a service has asked for them.
    pub(super) fn report_settings(&self, out: &mut NbtOut) {
        if self.pending.as_ref().is_some_and(|pending| pending.wants_settings) {
            let scope = self.config.scope.clone();
            let node_type = self.node_type();
            let has_server = self.uses_servers();
            out.push(NameReply::Settings { scope, node_type, has_server }.into());
        }
    }
}

/// Returns the adapter index to use for `name` when it is requested on `adapter`. A `<1D>` name is
/// specific to a subnet, so it keeps `adapter`. Any other name gets `ALL_ADAPTERS`.
fn adapter_scope(name: &NetbiosName, adapter: u8) -> u8 {
    if name.suffix() == Suffix::LOCAL_MASTER { adapter } else { ALL_ADAPTERS }
}
