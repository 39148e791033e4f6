//! Switches NetBIOS over TCP/IP off and on while the host is running, either manually or through
//! its DHCP lease (KB313314).

use super::nbt_events::NbtProtocolEvent;
use super::service::{AddressSlot, NetbiosNameService, listen};
use crate::machines::nameserver::NameHost;
use crate::machines::nbt::{NameState, NbtInput};
use winstorm_sim::{HostContext, HostState, Service};
use winstorm_wire::name_calls::{LookupOutcome, NameCall, NameReply};
use winstorm_wire::name_notices::NetbiosSwitched;

/// Tracks why NetBIOS is disabled on a host and how far NetBT has got in stopping.
#[derive(Copy, Clone, Default, Debug)]
pub(crate) struct NetbiosSwitch {
    pub manually: bool,
    pub by_lease: bool,
    /// Whether NetBT is releasing its names because it was switched off.
    pub is_stopping: bool,
    /// Whether NetBT has finished releasing its names, or never started.
    pub is_stopped: bool,
}

impl NetbiosNameService {
    /// Returns whether NetBIOS is switched off. It is never off on a host with a WINS server.
    pub(super) fn is_switched_off(&self) -> bool {
        (self.switch.manually || self.switch.by_lease) && self.wins.is_none()
    }

    /// Stops NetBT if NetBIOS has been switched off, or starts it if NetBIOS has been switched on
    /// again.
    pub(super) fn follow_switch(&mut self, cx: &mut HostContext<'_>) {
        match (self.is_switched_off(), self.netbt()) {
            _ if self.switch.is_stopping || cx.host_state() != HostState::On => {}
            (true, Some(netbt)) => {
                for own in netbt.owned_names() {
                    cx.emit_event(NbtProtocolEvent::Name(own.name, NameState::Released));
                }
                self.cancel_subscriptions(cx);
                self.save_netbt();
                self.switch.is_stopping = true;
                cx.notify(NetbiosSwitched(false));
                self.handle_netbt(AddressSlot::Own, NbtInput::ShutDown, cx);
            }
            (false, None) if self.switch.is_stopped => {
                self.boot(cx);
                cx.notify(NetbiosSwitched(true));
            }
            _ => {}
        }
    }

    /// Discards the NetBT client once it has released its names on a host that keeps running.
    pub(super) fn on_netbt_stopped(&mut self, cx: &mut HostContext<'_>) {
        self.own = NameHost::default();
        self.switch.is_stopping = false;
        self.switch.is_stopped = true;
        self.follow_switch(cx);
    }

    /// Cancels all broadcast subscriptions of the host's own NetBT.
    pub(super) fn cancel_subscriptions(&self, cx: &mut HostContext<'_>) {
        for (_, on, _) in Vec::from_iter(cx.adapters()) {
            listen(&self.own, on, false, cx);
            self.sniff(on, false, cx);
        }
    }

    /// Handles a call from another service, even if NetBT is not running.
    pub(super) fn handle_call(&mut self, call: NameCall, cx: &mut HostContext<'_>) {
        match call {
            NameCall::LookUp { request, .. } if self.netbt().is_none() => {
                let way = LookupOutcome::DnsNotAsked;
                cx.notify(NameReply::LookedUp { request, addresses: Vec::new(), way });
            }
            NameCall::Settings if self.is_switched_off() => cx.notify(NetbiosSwitched(false)),
            _ => self.handle_netbt(AddressSlot::Own, NbtInput::Call(call), cx),
        }
    }
}
