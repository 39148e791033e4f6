//! The context through which all browser logic reads its state and emits outputs.

use super::state::{Candidacy, Computer, Endpoint, Pending, Timer};
use crate::machines::datagram::{DatagramInput, DatagramOutput, DatagramRoute};
use crate::machines::io::{BrowserEvent, BrowserObservation, BrowserOutput, BrowserRole, ListKind};
use crate::machines::list::{BrowseList, ListChanges};
use crate::machines::profile::{BrowserProfile, DomainRole};
use crate::machines::topics::MASTER_ANNOUNCEMENTS;
use crate::machines::wire::browse::{BrowseFrame, FrameKind, peek_frame};
use crate::machines::wire::mailslot::{MailslotStyle, MailslotWrite};
use winstorm_base::{DurationRange, Machine, Now, Outbox, RngStream, SimDuration, SimTime};
use winstorm_wire::name_calls::NameCall;
use winstorm_wire::{NetbiosName, Suffix};

/// The bit that is set in the ID of every request that the browser makes to NetBT. All services on
/// the host receive NetBT's replies, and this bit keeps the browser's IDs distinct from theirs.
const OWN_REQUEST: u32 = 1 << 31;

/// A browser and its host, borrowed while one input is handled.
pub(crate) struct BrowserContext<'a> {
    pub own: &'a mut Endpoint,
    pub host: &'a mut Computer,
    pub profile: &'a BrowserProfile,
    pub now: Now,
    /// The time used to set and check timers. For Samba's nmbd, this is the clock of its main loop.
    /// For other browsers, it is the current time.
    pub clock: SimTime,
    pub out: &'a mut Outbox<BrowserOutput>,
}

impl Computer {
    /// Returns `true` if the host is the primary domain controller, unless it is an nmbd that was
    /// refused the `<1B>` name.
    pub(crate) fn leads_domain(&self) -> bool {
        self.role == DomainRole::PrimaryController && !self.is_refused_domain_name
    }

    /// Returns the NetBIOS names whose broadcasts a browser can subscribe to. The name at index `n`
    /// corresponds to bit `n` of [`Endpoint::listens`].
    pub(crate) fn topics(&self) -> [NetbiosName; 7] {
        let of = |suffix| self.domain.with_suffix(suffix);
        [
            self.name,
            self.domain,
            of(Suffix::BROWSER_ELECTIONS),
            of(MASTER_ANNOUNCEMENTS),
            of(Suffix::LOCAL_MASTER),
            NetbiosName::MSBROWSE,
            of(Suffix::DOMAIN_MASTER),
        ]
    }
}

impl BrowserContext<'_> {
    pub(crate) fn is_master(&self) -> bool {
        self.own.role == BrowserRole::Master
    }

    pub(crate) fn is_browser(&self) -> bool {
        self.own.role != BrowserRole::NonBrowser
    }

    pub(crate) fn is_primary(&self) -> bool {
        self.host.role == DomainRole::PrimaryController
    }

    pub(crate) fn is_preferred(&self) -> bool {
        self.profile.preferred_master.unwrap_or(self.is_primary())
    }

    /// Returns the name of this host's domain or workgroup with the given suffix.
    pub(crate) fn group(&self, suffix: Suffix) -> NetbiosName {
        self.host.domain.with_suffix(suffix)
    }

    pub(crate) fn set(&mut self, timer: Timer, after: SimDuration) {
        self.own.timers[timer as usize] = Some(self.clock + after);
    }

    pub(crate) fn cancel(&mut self, timer: Timer) {
        self.own.timers[timer as usize] = None;
    }

    pub(crate) fn is_set(&self, timer: Timer) -> bool {
        self.own.timers[timer as usize].is_some()
    }

    pub(crate) fn draw<T>(&mut self, draw: impl FnOnce(&mut RngStream) -> T) -> T {
        let (factory, stream) = &mut self.host.rng;
        factory.draw(stream, draw)
    }

    pub(crate) fn random_duration(&mut self, range: DurationRange) -> SimDuration {
        let DurationRange { low, high } = range;
        if low >= high { low } else { self.draw(|rng| rng.duration(low, high)) }
    }

    pub(crate) fn observe(&mut self, what: BrowserObservation) {
        self.out.push(BrowserOutput::Observed(self.own.adapter, what));
    }

    /// Writes an event log entry, if this version has an event log.
    pub(crate) fn log(&mut self, event: BrowserEvent, about: Option<NetbiosName>) {
        if self.profile.nt_family {
            self.observe(BrowserObservation::Event(event, about));
        }
    }

    pub(crate) fn servers(&self) -> &BrowseList {
        &self.own.lists[ListKind::Servers as usize]
    }

    /// Applies `modify` to a browse list, and reports the names that were added or removed. For
    /// nmbd, the changes are reported only when it next writes its `browse.dat` file.
    pub(crate) fn modify_list(
        &mut self,
        kind: ListKind,
        modify: impl FnOnce(&mut BrowseList) -> ListChanges,
    ) {
        let changes = modify(&mut self.own.lists[kind as usize]);
        match &mut self.own.nmbd {
            Some(nmbd) => nmbd.is_file_stale = true,
            None => self.report_changes(kind, changes),
        }
    }

    pub(crate) fn report_changes(&mut self, kind: ListKind, changes: ListChanges) {
        if !changes.is_empty() {
            self.observe(BrowserObservation::Listed(kind, changes));
        }
    }

    pub(crate) fn call(&mut self, call: NameCall) {
        self.out.push(BrowserOutput::Call(call));
    }

    /// Records a pending request and returns the ID that its reply will carry.
    pub(crate) fn begin_request(&mut self, pending: Pending) -> u32 {
        self.host.requests = self.host.requests % (OWN_REQUEST - 1) + 1;
        let request = OWN_REQUEST | self.host.requests;
        self.own.pending.push((request, pending));
        request
    }

    pub(crate) fn take_request(&mut self, request: u32) -> Option<Pending> {
        let index = self.own.pending.iter().position(|&(id, _)| id == request)?;
        let (_, pending) = self.own.pending.remove(index);
        Some(pending)
    }

    pub(crate) fn resolve(&mut self, name: NetbiosName, pending: Pending) {
        let request = self.begin_request(pending);
        self.call(NameCall::Resolve { request, name, adapter: self.own.adapter });
    }

    /// Broadcasts a frame to the `<1E>` name, which all browsers of this host's domain hold.
    pub(crate) fn tell_browsers(&mut self, frame: BrowseFrame<'_>) {
        self.broadcast(self.group(Suffix::BROWSER_ELECTIONS), frame);
    }

    pub(crate) fn broadcast(&mut self, to: NetbiosName, frame: BrowseFrame<'_>) {
        if let Some(nmbd) = &mut self.own.nmbd {
            nmbd.has_broadcast = true;
        }
        self.send(to, DatagramRoute::Subnet, frame);
    }

    pub(crate) fn send(&mut self, to: NetbiosName, route: DatagramRoute, frame: BrowseFrame<'_>) {
        use FrameKind::*;
        let (style, suffix) = match frame.kind() {
            _ if !self.profile.nt_family => (MailslotStyle::Plain, Suffix::WORKSTATION),
            HostAnnouncement | LocalMasterAnnouncement | LanManAnnouncement => {
                (MailslotStyle::NtServer, Suffix::SERVER)
            }
            _ => (MailslotStyle::NtBrowser, Suffix::WORKSTATION),
        };
        let mut data = Vec::with_capacity(64);
        frame.encode(&mut data);
        let write = MailslotWrite::new(style, frame.kind().mailslot(), &data);
        let from = self.host.name.with_suffix(suffix);
        self.drive_datagram_service(DatagramInput::Send { from, to, route, write });
    }

    /// Passes `input` to the datagram service and carries out its sends and lookups.
    ///
    /// Returns the service's outputs, from which the caller takes the delivered messages.
    pub(crate) fn drive_datagram_service(
        &mut self,
        input: DatagramInput<'_>,
    ) -> Outbox<DatagramOutput> {
        let adapter = self.own.adapter;
        let mut done = Outbox::default();
        self.own.datagrams.handle(input, self.now, &mut done);
        for &item in &done.items {
            let (to, packet) = match item {
                DatagramOutput::Send { to, bytes } => (Some(to), done.bytes(bytes)),
                DatagramOutput::Broadcast { bytes } => (None, done.bytes(bytes)),
                DatagramOutput::Resolve { name } => {
                    self.resolve(name, Pending::Datagram);
                    continue;
                }
                // Frames are not acknowledged. Code that expects a response has its own timer.
                DatagramOutput::Delivered(_)
                | DatagramOutput::NotSent { .. }
                | DatagramOutput::Discarded(_) => continue,
            };
            let bytes = self.out.write(|buf| buf.extend_from_slice(packet));
            self.out.push(BrowserOutput::Send { adapter, to, bytes });
            if let Some((_, frame)) = peek_frame(packet) {
                self.observe(BrowserObservation::Sent(frame.kind(), packet.len()));
            }
        }
        done
    }

    /// Emits a `Listen` output for each topic whose subscription has changed.
    pub(crate) fn update_subscriptions(&mut self) {
        let election = &self.own.election;
        let votes = self.is_browser() && election.candidacy != Candidacy::Resting;
        let tracks_master =
            self.own.role >= BrowserRole::Backup || election.searches > 0 || self.profile.nmbd;
        let is_master = self.is_master();
        // In the order of `Computer::topics`.
        let wanted =
            [true, true, votes, tracks_master, is_master, is_master, self.host.leads_domain()];
        for (bit, (topic, wanted)) in self.host.topics().into_iter().zip(wanted).enumerate() {
            let on = wanted && self.own.is_started;
            if on != (self.own.listens >> bit & 1 == 1) {
                self.own.listens ^= 1 << bit;
                self.out.push(BrowserOutput::Listen { adapter: self.own.adapter, topic, on });
            }
        }
    }
}
