//! Switches NetBIOS over TCP/IP off and on while the host is running, either manually or through
//! its DHCP lease (KB313314).

use super::{At, Names, listen};
use crate::nameserver::NameHost;
use crate::nbt::model::NbtNews;
use crate::nbt::{NameState, NbtInput};
use winstorm_sim::{Desk, HostNotice, Life, Service};
use winstorm_wire::name_calls::{LookupWay, NameCall, NameReply};

/// The reasons why NetBIOS is switched off, and the progress of switching it off.
#[derive(Copy, Clone, Default, Debug)]
pub(super) struct NetbiosSwitch {
    pub by_hand: bool,
    pub by_lease: bool,
    /// Whether NetBT is releasing its names because it was switched off.
    pub is_leaving: bool,
    /// Whether NetBT has finished releasing its names, or never started.
    pub has_left: bool,
}

impl Names {
    /// Returns whether NetBIOS is switched off. It is never off on a host with a WINS server.
    pub(super) fn is_switched_off(&self) -> bool {
        (self.switch.by_hand || self.switch.by_lease) && self.wins.is_none()
    }

    /// Starts or stops NetBT to match the switch.
    pub(super) fn follow_switch(&mut self, desk: &mut Desk<'_>) {
        match (self.is_switched_off(), self.netbt()) {
            _ if self.switch.is_leaving || desk.life() != Life::On => {}
            (true, Some(netbt)) => {
                netbt
                    .owned_names()
                    .for_each(|own| desk.tell_news(NbtNews::Name(own.name, NameState::Released)));
                self.close_ears(desk);
                self.switch.is_leaving = true;
                desk.notify(HostNotice::Netbios(false));
                self.tell_netbt(At::Own, NbtInput::ShutDown, desk);
            }
            (false, None) if self.switch.has_left => {
                self.boot(desk);
                desk.notify(HostNotice::Netbios(true));
            }
            _ => {}
        }
    }

    /// Discards the NetBT client once it has released its names on a host that keeps running.
    pub(super) fn has_left(&mut self, desk: &mut Desk<'_>) {
        (self.own, self.switch.is_leaving, self.switch.has_left) =
            (NameHost::default(), false, true);
        self.follow_switch(desk);
    }

    /// Cancels all broadcast subscriptions of the host's own NetBT.
    pub(super) fn close_ears(&self, desk: &mut Desk<'_>) {
        for (_, on, _) in Vec::from_iter(desk.adapters()) {
            listen(&self.own, on, false, desk);
            self.overhear(on, false, desk);
        }
    }

    /// Handles a call from another service, even if NetBT is not running.
    pub(super) fn called(&mut self, call: NameCall, desk: &mut Desk<'_>) {
        match call {
            NameCall::LookUp { request, .. } if self.netbt().is_none() => {
                let nothing = NameReply::LookedUp {
                    request,
                    addresses: Vec::new(),
                    way: LookupWay::DnsNotAsked,
                };
                desk.notify(HostNotice::NameReply(nothing));
            }
            NameCall::Settings if self.is_switched_off() => desk.notify(HostNotice::Netbios(false)),
            _ => self.tell_netbt(At::Own, NbtInput::Call(call), desk),
        }
    }
}
