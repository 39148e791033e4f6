//! The browser of one adapter. This file dispatches frames, NetBT replies and timers to their
//! handlers.

mod announce;
mod client;
mod context;
mod election;
mod exchange;
mod master;
mod nmbd;
mod roles;
mod state;

pub(crate) use context::BrowserContext;
pub(crate) use state::{Computer, Endpoint, Pending, Timer};

use super::datagram::{DatagramInput, DatagramOutput, MailslotMessage, NameHolders};
use super::fetch::FetchFailure;
use super::injected_bugs::InjectedBug;
use super::io::{BrowserEvent, ListKind};
use super::topics::topic_of;
use super::wire::browse::{BrowseFrame, BrowseFrameError, ServerType, to_netbios_name};
use winstorm_base::{Machine, Outbox, SimTime, earliest};
use winstorm_wire::name_calls::NameReply;
use winstorm_wire::name_service::NodeStatusName;
use winstorm_wire::{NetbiosName, Suffix};

impl Endpoint {
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        let own = match &self.nmbd {
            Some(nmbd) if nmbd.has_work => Some(nmbd.wait_ends(self)),
            _ => self.due(),
        };
        let user = self.browses.iter().filter_map(|browse| browse.until).min();
        earliest(&[own, user, self.datagrams.next_deadline()])
    }

    /// Returns the topics that this browser is subscribed to.
    pub(crate) fn topics(&self, host: &Computer) -> impl Iterator<Item = NetbiosName> + use<> {
        let listens = self.listens;
        let numbered = (0..).zip(host.topics());
        numbered.filter_map(move |(bit, topic)| (listens >> bit & 1 == 1).then_some(topic))
    }
}

/// Returns the computer name found in a node status response.
fn computer_name_in(names: &[NodeStatusName]) -> Option<NetbiosName> {
    let own = names.iter().find(|own| own.name.suffix() == Suffix::SERVER && !own.flags.is_group());
    own.map(|own| own.name.with_suffix(Suffix::WORKSTATION))
}

impl BrowserContext<'_> {
    pub(crate) fn on_deadline(&mut self) {
        self.own.datagrams.on_deadline(self.now, &mut Outbox::default());
        self.browses_due();
        match &self.own.nmbd {
            Some(nmbd) if nmbd.wait_ends(self.own) <= self.now.time => self.nmbd_iterate(),
            Some(_) => {}
            None => self.act_on_timers(),
        }
    }

    fn act_on_timers(&mut self) {
        for timer in Timer::ALL {
            if self.own.timers[timer as usize].take_if(|at| *at <= self.clock).is_none() {
                continue;
            }
            assert_eq!(
                matches!(timer, Timer::Start),
                !self.own.is_started,
                "a stopped browser has only the start timer, and a started one never has it"
            );
            match timer {
                Timer::Start => self.start(),
                Timer::Election if self.profile.nmbd => self.nmbd_resume_election(),
                Timer::Election => self.election_timer(),
                Timer::Search => self.search(),
                Timer::Announce => self.announce(),
                Timer::AnnounceOnRequest => self.announce_again(),
                Timer::Storm => self.storm(),
                Timer::AnnounceDomain => self.announce_domain(),
                Timer::Promotion => self.promote_backup(),
                Timer::Exchange => self.exchange(),
                Timer::ScheduledFetch => self.run_due_fetches(),
            }
        }
        self.expire_entries();
    }

    pub(crate) fn on_datagram(&mut self, broadcast: bool, bytes: &[u8]) {
        let own = [self.host.name, self.host.domain, NetbiosName::MSBROWSE];
        let holds =
            |name: NetbiosName| own.iter().any(|own| own.with_suffix(name.suffix()) == name);
        let done = self.drive_datagram_service(DatagramInput::Packet { bytes, holds: &holds });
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
                        self.on_frame(&frame, message);
                        self.nmbd_iterate();
                    }
                }
            }
        }
    }

    fn on_frame(&mut self, frame: &BrowseFrame<'_>, message: &MailslotMessage) {
        use BrowseFrame::*;
        let to = message.to;
        let topic = topic_of(message.to, frame);
        if to.base() != self.host.name.base() && !self.own.topics(self.host).any(|own| own == topic)
        {
            return;
        }
        let is_master = |server_type: ServerType| server_type.contains(ServerType::MASTER_BROWSER);
        match *frame {
            HostAnnouncement(body) | LocalMasterAnnouncement(body) if self.is_master() => {
                self.on_server_announcement(&body, message);
                if is_master(body.server_type)
                    && !self.profile.has_injected_bug(InjectedBug::IgnoresOtherMasters)
                {
                    self.on_rival_master(&body, message);
                }
            }
            LocalMasterAnnouncement(body) if self.profile.nmbd => {
                self.record_announcement(ListKind::Servers, &body)
            }
            LocalMasterAnnouncement(body) if is_master(body.server_type) => {
                self.end_search();
                self.on_master_announcement(body.name.name(Suffix::WORKSTATION), body.period_ms);
            }
            DomainAnnouncement(body) if self.is_master() => {
                self.record_announcement(ListKind::Domains, &body)
            }
            AnnouncementRequest { .. } => self.on_announcement_request(to),
            RequestElection(rival) => self.on_election_request(&rival),
            GetBackupListRequest { count, token } => {
                let suffixes = [Suffix::LOCAL_MASTER, Suffix::DOMAIN_MASTER];
                let is_asked = suffixes.map(|suffix| self.group(suffix)).contains(&to);
                if is_asked && self.is_browser() && !self.profile.drops_backup_list_requests {
                    self.send_backup_list(count, token, message);
                }
            }
            GetBackupListResponse { token, names } => self.on_backup_list(token, names),
            BecomeBackup { .. } if topic == self.host.name => {
                self.on_become_backup(message.from.with_suffix(Suffix::WORKSTATION))
            }
            MasterAnnouncement { name } => {
                let master = to_netbios_name(name, Suffix::WORKSTATION);
                self.on_local_master_contact(master, *message.reply_to.ip())
            }
            ResetState { options } => self.reset(options),
            HostAnnouncement(_)
            | LocalMasterAnnouncement(_)
            | DomainAnnouncement(_)
            | BecomeBackup { .. }
            | LanManAnnouncement { .. } => {}
        }
    }

    /// Handles a reply from NetBT. Replies meant for another adapter's browser or another
    /// service, and replies to cancelled requests, are ignored.
    pub(crate) fn on_name_reply(&mut self, reply: &NameReply) {
        match *reply {
            NameReply::Held { name, .. } if name == self.group(Suffix::DOMAIN_MASTER) => {
                self.host.is_refused_domain_name = false;
                return;
            }
            NameReply::Refused { name, .. } if name == self.group(Suffix::DOMAIN_MASTER) => {
                self.host.is_refused_domain_name = true;
                return;
            }
            NameReply::Held { name, adapter } if adapter == self.own.adapter => {
                self.name_held(name)
            }
            NameReply::Refused { name, adapter, by } if adapter == self.own.adapter => {
                self.name_refused(name, by)
            }
            NameReply::Resolved { request, .. }
            | NameReply::NodeStatus { request, .. }
            | NameReply::DomainMasters { request, .. } => {
                let Some(pending) = self.take_request(request) else { return };
                self.nmbd_woken();
                self.nmbd_stay_busy();
                self.complete_request(pending, reply);
            }
            _ => return,
        }
        self.nmbd_iterate();
    }

    fn complete_request(&mut self, pending: Pending, reply: &NameReply) {
        use NameReply::{DomainMasters, NodeStatus, Resolved};
        match (pending, reply) {
            (Pending::Address(fetch), Resolved { addresses, .. }) => match addresses.first() {
                Some(&address) => self.start_fetch(fetch, address),
                None => self.on_fetch_done(fetch, Err(FetchFailure::NameNotFound)),
            },
            (Pending::Datagram, &Resolved { name, ref addresses, group, by_broadcast, .. }) => {
                let holders = NameHolders { addresses, is_group: group, by_broadcast };
                self.drive_datagram_service(DatagramInput::Resolved { name, holders });
            }
            (Pending::MasterCheck, Resolved { addresses, .. }) if addresses.is_empty() => {
                self.nmbd_found_no_master()
            }
            (Pending::DomainMaster, Resolved { name, addresses, .. }) => {
                self.found_controllers(*name, addresses)
            }
            (Pending::DomainMaster, NodeStatus { address, names, .. }) => {
                let is_domain_master =
                    names.iter().any(|own| own.name == self.group(Suffix::DOMAIN_MASTER));
                if let Some(master) = computer_name_in(names)
                    && is_domain_master
                {
                    self.found_domain_master(master, *address);
                }
            }
            (Pending::Refuser, NodeStatus { names, .. }) => {
                self.log_refusal(computer_name_in(names))
            }
            (Pending::Domains, DomainMasters { masters, .. }) => self.found_domains(masters),
            // A check that finds a master needs no action.
            _ => {}
        }
    }
}
