//! The browser of one adapter. This file dispatches frames, NetBT replies and timers to their
//! handlers.

mod announce;
mod client;
mod election;
mod exchange;
mod master;
mod nmbd;
mod roles;
mod state;
mod turn;

pub(super) use state::{BrowserTimer, Computer, Endpoint, Errand};
pub(super) use turn::BrowserTurn;

use super::datagram::{DatagramInput, DatagramOutput, MailslotMessage, NameHolders};
use super::fetch::FetchFailure;
use super::io::{BrowserEvent, ListKind};
use super::planted::BrowserMistake;
use super::topics::topic_of;
use crate::wire::browse::{BrowseFrame, BrowseFrameError, ServerType, name_of};
use winstorm_base::{Machine, Outbox, SimTime, earliest};
use winstorm_wire::name_calls::NameReply;
use winstorm_wire::name_service::NodeStatusName;
use winstorm_wire::{NetbiosName, Suffix};

impl Endpoint {
    pub fn next_deadline(&self) -> Option<SimTime> {
        let own = match &self.nmbd {
            Some(nmbd) if nmbd.is_alert => Some(nmbd.wait_ends(self)),
            _ => self.due(),
        };
        let user = self.browses.iter().filter_map(|browse| browse.until).min();
        earliest(&[own, user, self.datagrams.next_deadline()])
    }

    /// Returns the topics that this browser is subscribed to.
    pub fn topics(&self, host: &Computer) -> impl Iterator<Item = NetbiosName> + use<> {
        let listens = self.listens;
        host.topics()
            .into_iter()
            .enumerate()
            .filter(move |(bit, _)| listens >> bit & 1 == 1)
            .map(|(_, topic)| topic)
    }
}

/// Returns the computer name found in a node status response.
fn computer_among(names: &[NodeStatusName]) -> Option<NetbiosName> {
    let own = names.iter().find(|own| own.name.suffix() == Suffix::SERVER && !own.flags.is_group());
    own.map(|own| own.name.with_suffix(Suffix::WORKSTATION))
}

impl BrowserTurn<'_> {
    pub fn on_deadline(&mut self) {
        self.own.datagrams.on_deadline(self.now, &mut Outbox::default());
        self.browses_due();
        match &self.own.nmbd {
            Some(nmbd) if nmbd.wait_ends(self.own) <= self.now.time => self.nmbd_turn(),
            Some(_) => {}
            None => self.act_on_timers(),
        }
    }

    fn act_on_timers(&mut self) {
        for timer in BrowserTimer::ALL {
            if self.own.timers[timer as usize].take_if(|at| *at <= self.clock).is_none() {
                continue;
            }
            match timer {
                BrowserTimer::Start => self.start(),
                BrowserTimer::Election if self.profile.nmbd => self.nmbd_elect_on(),
                BrowserTimer::Election => self.election_timer(),
                BrowserTimer::Search => self.search(),
                BrowserTimer::Announce => self.announce(),
                BrowserTimer::RollCall => self.announce_again(),
                BrowserTimer::Storm => self.storm(),
                BrowserTimer::AnnounceDomain => self.announce_domain(),
                BrowserTimer::Draft => self.draft(),
                BrowserTimer::Exchange => self.exchange(),
                BrowserTimer::Visit => self.pay_visits(),
            }
        }
        self.age();
    }

    pub fn datagram(&mut self, broadcast: bool, bytes: &[u8]) {
        let own = [self.host.name, self.host.domain, NetbiosName::MSBROWSE];
        let holds =
            |name: NetbiosName| own.iter().any(|own| own.with_suffix(name.suffix()) == name);
        let done = self.tell_datagrams(DatagramInput::Packet { bytes, holds: &holds });
        for item in &done.items {
            let DatagramOutput::Delivered(message) = item else { continue };
            let sender = message.from.with_suffix(Suffix::WORKSTATION);
            match BrowseFrame::decode(done.bytes(message.mailslot), done.bytes(message.data)) {
                _ if sender == self.host.name || !self.own.is_started => {}
                Err(BrowseFrameError::OtherMailslot) => {}
                Err(_) => self.log(BrowserEvent::IllegalDatagram, Some(sender)),
                Ok(frame) => {
                    // nmbd receives each broadcast twice by default, and handles both copies.
                    for _ in 0..1 + u8::from(broadcast && self.profile.hears_twice) {
                        self.frame(&frame, message);
                        self.nmbd_turn();
                    }
                }
            }
        }
    }

    fn frame(&mut self, frame: &BrowseFrame<'_>, message: &MailslotMessage) {
        use BrowseFrame::*;
        let (to, topic) = (message.to, topic_of(message.to, frame));
        if to.base() != self.host.name.base() && !self.own.topics(self.host).any(|own| own == topic)
        {
            return;
        }
        let is_master = |server_type: ServerType| server_type.contains(ServerType::MASTER_BROWSER);
        match *frame {
            HostAnnouncement(said) | LocalMasterAnnouncement(said) if self.is_master() => {
                self.heard_server(&said, message);
                if is_master(said.server_type)
                    && !self.profile.makes(BrowserMistake::IgnoresOtherMasters)
                {
                    self.heard_rival(&said, message);
                }
            }
            LocalMasterAnnouncement(said) if self.profile.nmbd => {
                self.list(ListKind::Servers, &said)
            }
            LocalMasterAnnouncement(said) if is_master(said.server_type) => {
                self.end_search();
                self.heard_master(said.name.name(Suffix::WORKSTATION), said.period_ms);
            }
            DomainAnnouncement(said) if self.is_master() => self.list(ListKind::Domains, &said),
            AnnouncementRequest { .. } => self.asked_to_announce(to),
            RequestElection(rival) => self.heard_candidate(&rival),
            GetBackupListRequest { count, token } => {
                let is_asked = [Suffix::LOCAL_MASTER, Suffix::DOMAIN_MASTER]
                    .map(|suffix| self.group(suffix))
                    .contains(&to);
                if is_asked && self.is_browser() && !self.profile.drops_backup_list_requests {
                    self.name_backups(count, token, message);
                }
            }
            GetBackupListResponse { token, names } => self.heard_backups(token, names),
            BecomeBackup { .. } if topic == self.host.name => {
                self.drafted(message.from.with_suffix(Suffix::WORKSTATION))
            }
            MasterAnnouncement { name } => {
                self.heard_local_master(name_of(name, Suffix::WORKSTATION), *message.reply_to.ip())
            }
            ResetState { options } => self.reset(options),
            HostAnnouncement(_)
            | LocalMasterAnnouncement(_)
            | DomainAnnouncement(_)
            | BecomeBackup { .. }
            | LanManAnnouncement { .. } => {}
        }
    }

    /// Handles a reply from NetBT. Replies meant for another adapter's browser are ignored.
    pub fn name_reply(&mut self, reply: &NameReply) {
        match *reply {
            NameReply::Held { name, adapter } if adapter == self.own.adapter => {
                self.name_held(name)
            }
            NameReply::Refused { name, adapter, by } if adapter == self.own.adapter => {
                self.name_refused(name, by)
            }
            NameReply::Resolved { request, .. }
            | NameReply::NodeStatus { request, .. }
            | NameReply::DomainMasters { request, .. } => {
                let Some(errand) = self.end(request) else { return };
                self.nmbd_woken();
                self.nmbd_stay_busy();
                self.errand_done(errand, reply);
            }
            _ => return,
        }
        self.nmbd_turn();
    }

    fn errand_done(&mut self, errand: Errand, reply: &NameReply) {
        match (errand, reply) {
            (Errand::Address(why, server, questions), NameReply::Resolved { addresses, .. }) => {
                match addresses.first() {
                    Some(&address) => self.fetch(why, server, address, questions),
                    None => self.fetched(why, server, Err(FetchFailure::NameNotFound)),
                }
            }
            (
                Errand::Datagram,
                &NameReply::Resolved { name, ref addresses, group, by_broadcast, .. },
            ) => {
                let holders = NameHolders { addresses, is_group: group, by_broadcast };
                self.tell_datagrams(DatagramInput::Resolved { name, holders });
            }
            (Errand::MasterLives, NameReply::Resolved { addresses, .. })
                if addresses.is_empty() =>
            {
                self.nmbd_found_no_master()
            }
            (Errand::DomainMaster, NameReply::Resolved { name, addresses, .. }) => {
                self.found_controllers(*name, addresses)
            }
            (Errand::DomainMaster, NameReply::NodeStatus { address, names, .. }) => {
                let is_it = names.iter().any(|own| own.name == self.group(Suffix::DOMAIN_MASTER));
                if let Some(master) = computer_among(names).filter(|_| is_it) {
                    self.found_domain_master(master, *address);
                }
            }
            (Errand::Refuser, NameReply::NodeStatus { names, .. }) => {
                self.log_refusal(computer_among(names))
            }
            (Errand::Domains, NameReply::DomainMasters { masters, .. }) => {
                self.found_domains(masters)
            }
            _ => {}
        }
    }
}
