//! NetBIOS over TCP/IP is switched off and on while the host runs: by hand, or by its lease (KB313314).

use super::{At, Names, listen};
use crate::nameserver::NameHost;
use crate::nbt::model::NbtNews;
use crate::nbt::{NameState, NbtInput};
use winstorm_sim::{Desk, HostNotice, Life, Service};
use winstorm_wire::name_calls::{LookupWay, NameCall, NameReply};

/// Who has switched it off.
#[derive(Copy, Clone, Default, Debug)]
pub(super) struct NetbiosSwitch {
    pub by_hand: bool,
    pub by_lease: bool,
    /// NetBT is releasing its names for that.
    pub is_leaving: bool,
    /// It has, or never started.
    pub has_left: bool,
}

impl Names {
    /// A WINS server keeps its NetBT.
    pub(super) fn is_switched_off(&self) -> bool {
        (self.switch.by_hand || self.switch.by_lease) && self.wins.is_none()
    }

    /// Makes NetBT do what the switch says.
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

    /// NetBT has released its names while the host goes on.
    pub(super) fn has_left(&mut self, desk: &mut Desk<'_>) {
        (self.own, self.switch.is_leaving, self.switch.has_left) =
            (NameHost::default(), false, true);
        self.follow_switch(desk);
    }

    /// No broadcast wakes the host's own NetBT any more.
    pub(super) fn close_ears(&self, desk: &mut Desk<'_>) {
        for (_, on, _) in Vec::from_iter(desk.adapters()) {
            listen(&self.own, on, false, desk);
            self.overhear(on, false, desk);
        }
    }

    /// Another service asks something of a NetBT that may not be there.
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
