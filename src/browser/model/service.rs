//! Ports 138 and 139 of a simulated host: connects [`BrowserHost`] to the simulated network and to
//! the host's NetBT.

use super::news::{AtBrowser, BrowseNews, BrowserId, BrowserNews, BrowserPost, Electorate};
use super::overhearing::Overhearing;
use super::plan::BrowserPlan;
use super::registry::configured;
use super::sessions::SessionStreams;
use super::telling::log_entry;
use crate::fetch::{SESSION_PORT, SessionEvent};
use crate::wire::browse::{FrameKind, name_of, peek_frame};
use crate::wire::datagram::PORT;
use crate::{
    BrowseFailure, BrowseList, BrowserConfig, BrowserHost, BrowserInput, BrowserObservation,
    BrowserOutput, DomainRole, ElectionCause, ListKind,
};
use std::net::SocketAddrV4;
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, RestingStream, SimTime, SpareOutbox};
use winstorm_registry::KeyPath;
use winstorm_scenario::HostRef;
use winstorm_sim::cpu::CpuWork;
use winstorm_sim::net::{PacketHeader, StreamEvent, SubnetId, TcpStreamId};
use winstorm_sim::{
    Adapter, Death, Desk, Ear, Heard, HostNotice, Life, LogEntry, Service, What, World,
};
use winstorm_wire::{NetbiosName, Suffix};

#[derive(Debug)]
pub(super) struct BrowserService {
    plan: Arc<BrowserPlan>,
    /// The host's name in the scenario.
    name: Box<str>,
    /// The host's NetBIOS computer name.
    computer: NetbiosName,
    /// The domain role, kept here because a promotion survives a restart.
    role: DomainRole,
    starts: u32,
    /// The state machine, present while the host is on and has an address.
    machine: Option<BrowserHost>,
    adapters: Vec<BoundAdapter>,
    streams: SessionStreams,
}

/// An adapter that the state machine is bound to.
#[derive(Debug)]
struct BoundAdapter {
    at: Adapter,
    overhearing: Overhearing,
    /// The status last reported, or `None` before the adapter's browser has started.
    post: Option<BrowserPost>,
}

/// Returns the current status of the browser on each adapter of `host`.
pub(super) fn posts(host: HostRef, world: &World) -> impl Iterator<Item = &BrowserPost> {
    let service = world.host(host.id()).service::<BrowserService>();
    service.into_iter().flat_map(|it| &it.adapters).filter_map(|adapter| adapter.post.as_ref())
}

/// Returns the current status of one browser.
pub(super) fn post_at((host, adapter): BrowserId, world: &World) -> Option<&BrowserPost> {
    world.host(host).service::<BrowserService>()?.adapters.get(usize::from(adapter))?.post.as_ref()
}

/// Returns a browser's server list, or `None` if the browser is not a master.
pub(super) fn list_as_master(id: BrowserId, world: &World) -> Option<&BrowseList> {
    post_at(id, world).filter(|post| post.is_master())?;
    world.host(id.0).service::<BrowserService>()?.machine.as_ref()?.list(id.1, ListKind::Servers)
}

/// Returns the lists of one kind that `host` keeps: one for each adapter on which it is a master or
/// backup.
pub(super) fn lists(
    host: HostRef,
    kind: ListKind,
    world: &World,
) -> impl Iterator<Item = &BrowseList> {
    world.host(host.id()).service::<BrowserService>().into_iter().flat_map(move |service| {
        let keeps = |it: &BoundAdapter| it.post.as_ref().is_some_and(BrowserPost::keeps_list);
        let keeping = (0..).zip(&service.adapters).filter(move |(_, it)| keeps(it));
        keeping.filter_map(move |(adapter, _)| service.machine.as_ref()?.list(adapter, kind))
    })
}

impl BrowserService {
    pub(super) fn new(plan: Arc<BrowserPlan>, name: &str, computer: NetbiosName) -> BrowserService {
        BrowserService {
            role: plan.role,
            plan,
            name: name.into(),
            computer,
            starts: 0,
            machine: None,
            adapters: Vec::new(),
            streams: SessionStreams::default(),
        }
    }

    /// Starts a user's browse request for `domain`, or for the host's own domain if `None`.
    pub(super) fn browse(
        &mut self,
        request: u32,
        domain: Option<NetbiosName>,
        desk: &mut Desk<'_>,
    ) {
        desk.tell_news(BrowseNews::Asks(request));
        if self.machine.is_none() {
            desk.tell_news(BrowseNews::Ends(request, Err(BrowseFailure::NotReady)));
        }
        let domain = domain.unwrap_or(self.plan.config.domain);
        self.tell(BrowserInput::Browse { request, domain }, desk);
    }

    /// Starts the browser and rereads the registry, as `net start browser` does.
    pub(super) fn start(&mut self, desk: &mut Desk<'_>) {
        self.tell(BrowserInput::Configure(configured(&self.plan, desk.registry())), desk);
        self.tell(BrowserInput::Runs(true), desk);
    }

    pub(super) fn tell(&mut self, input: BrowserInput<'_>, desk: &mut Desk<'_>) {
        self.act(desk, |machine, now, out| machine.handle(input, now, out));
    }

    fn act(
        &mut self,
        desk: &mut Desk<'_>,
        act: impl FnOnce(&mut BrowserHost, Now, &mut Outbox<BrowserOutput>),
    ) {
        let Some(machine) = &mut self.machine else { return };
        let mut out = desk.shared::<SpareOutbox<_>>().take();
        act(machine, desk.now(), &mut out);
        let mut items = std::mem::take(&mut out.items);
        items.drain(..).for_each(|output| self.carry_out(output, &out, desk));
        out.items = items;
        desk.shared::<SpareOutbox<_>>().put_back(out);
        for adapter in 0..self.adapters.len() {
            if self.adapters[adapter].post.is_some() {
                self.tell_post(adapter as u8, desk);
            }
        }
        while let Some(stream) = self.streams.broken.pop() {
            self.tell(BrowserInput::Stream(stream, SessionEvent::Closed), desk);
        }
    }

    fn carry_out(
        &mut self,
        output: BrowserOutput,
        out: &Outbox<BrowserOutput>,
        desk: &mut Desk<'_>,
    ) {
        let at = |adapter: u8| self.adapters[usize::from(adapter)].at;
        match output {
            BrowserOutput::Send { adapter, to, bytes } => {
                let (interface, on, address) = at(adapter);
                let to = to.unwrap_or_else(|| SocketAddrV4::new(desk.broadcast_of(on), PORT));
                let header = PacketHeader::udp(SocketAddrV4::new(address, PORT), to);
                desk.send(interface, &header, out.bytes(bytes));
            }
            BrowserOutput::Connect { stream, adapter, to } => {
                self.streams.connect(stream, at(adapter).2, to, desk);
            }
            BrowserOutput::StreamSend { stream, bytes } => {
                self.streams.send(stream, out.bytes(bytes), desk)
            }
            BrowserOutput::StreamClose { stream } => self.streams.close(stream, desk),
            BrowserOutput::Call(call) => desk.notify(HostNotice::NameCall(call)),
            // Two adapters on one subnet share one subscription, so restore the topics that the
            // other still needs.
            BrowserOutput::Listen { adapter, topic, on } => {
                listen(at(adapter).1, topic, on, desk);
                if !on && self.adapters.len() > 1 {
                    self.open_ears(true, desk);
                }
            }
            BrowserOutput::Overhear { adapter, on } => {
                let bound = &mut self.adapters[usize::from(adapter)];
                bound.overhearing.is_wanted = on;
                bound.overhearing.count(0, bound.at.1, desk);
            }
            BrowserOutput::Browsed { request, servers } => {
                let shown = servers.map(|list| {
                    list.iter().map(|entry| name_of(entry.name, Suffix::WORKSTATION)).collect()
                });
                desk.tell_news(BrowseNews::Ends(request, shown));
            }
            BrowserOutput::Observed(adapter, seen) => self.observed(adapter, seen, desk),
        }
    }

    fn observed(&mut self, adapter: u8, seen: BrowserObservation, desk: &mut Desk<'_>) {
        let news = match seen {
            BrowserObservation::Role(_) => return self.tell_post(adapter, desk),
            BrowserObservation::Event(event, name) => {
                return desk.tell(What::Logged(LogEntry { name, ..log_entry(event) }));
            }
            BrowserObservation::Contest(turn) => AtBrowser::Contest(self.plan.config.domain, turn),
            BrowserObservation::NoDomainMaster => AtBrowser::NoDomainMaster,
            BrowserObservation::Election(cause) => {
                AtBrowser::Election(self.plan.config.domain, cause)
            }
            BrowserObservation::ForeignElection(of) => {
                AtBrowser::Election(of, ElectionCause::ClientUnanswered)
            }
            BrowserObservation::Listed(kind, changes) => AtBrowser::Listed(kind, changes),
            BrowserObservation::Fetched(from, outcome) => AtBrowser::Fetched(from, outcome),
            BrowserObservation::Announced(name, period) => AtBrowser::Announced(name, period),
            BrowserObservation::Sent(kind, bytes) => AtBrowser::Sent(kind, bytes),
        };
        desk.tell_news(BrowserNews(adapter, news));
    }

    /// Emits the status of an adapter's browser if it has changed, followed by its current server
    /// list.
    fn tell_post(&mut self, adapter: u8, desk: &mut Desk<'_>) {
        let Some(machine) = &self.machine else { return };
        let BoundAdapter { at: (interface, subnet, _), post: told, .. } =
            &mut self.adapters[usize::from(adapter)];
        let (config, scope) = (machine.config(), machine.scope().clone());
        let post = BrowserPost {
            electorate: Electorate { subnet: *subnet, group: config.domain, scope },
            interface: *interface,
            role: machine.role(adapter),
            is_domain_master: machine.is_domain_master(),
            is_visible: !config.profile.hidden,
        };
        if told.as_ref() == Some(&post) {
            return;
        }
        let mut tell = |news| desk.tell_news(BrowserNews(adapter, news));
        if told.replace(post.clone()).is_some_and(|old| old.electorate != post.electorate) {
            tell(AtBrowser::Post(None));
        }
        let list = machine.list(adapter, ListKind::Servers).filter(|_| post.keeps_list());
        tell(AtBrowser::Post(Some(post)));
        if let Some(list) = list {
            let all = list.entries().iter().map(|entry| (entry.name, true));
            tell(AtBrowser::Listed(ListKind::Servers, all.collect()));
        }
    }

    /// Reports a rival's frame to the single-master invariant, which depends on what arrives rather
    /// than on how the state machine reacts.
    fn tell_rival(&self, adapter: u8, heard: &Heard<'_>, desk: &mut Desk<'_>) {
        if self.adapters[usize::from(adapter)].post.as_ref().is_some_and(BrowserPost::is_master)
            && let Some(kind) = peek_frame(heard.bytes).map(|(_, frame)| frame.kind())
            && matches!(kind, FrameKind::LocalMasterAnnouncement | FrameKind::RequestElection)
        {
            desk.tell_news(BrowserNews(adapter, AtBrowser::Heard(kind, *heard.from.ip())));
        }
    }

    /// Subscribes the host to all topics of the state machine, or unsubscribes it from all if
    /// `open` is `false`.
    fn open_ears(&self, open: bool, desk: &mut Desk<'_>) {
        let Some(machine) = &self.machine else { return };
        for (adapter, bound) in (0..).zip(&self.adapters) {
            machine.topics(adapter).for_each(|topic| listen(bound.at.1, topic, open, desk));
            bound.overhearing.apply(open, bound.at.1, desk);
        }
    }
}

fn listen(on: SubnetId, topic: NetbiosName, wants: bool, desk: &mut Desk<'_>) {
    desk.listen(on, PORT, *topic.as_bytes(), if wants { Ear::Member } else { Ear::Deaf });
}

impl Service for BrowserService {
    fn hears(&self, port: u16) -> bool {
        port == PORT
    }

    fn datagram(&mut self, heard: &Heard<'_>, desk: &mut Desk<'_>) -> Option<CpuWork> {
        let Heard { broadcast, bytes, .. } = *heard;
        for adapter in 0..self.adapters.len() as u8 {
            let (interface, _, address) = self.adapters[usize::from(adapter)].at;
            let arrives =
                if broadcast { desk.reaches(heard, interface) } else { address == *heard.to.ip() };
            if arrives {
                self.tell_rival(adapter, heard, desk);
                self.tell(BrowserInput::Datagram { adapter, broadcast, bytes }, desk);
            }
        }
        None
    }

    fn overheard(&mut self, heard: &Heard<'_>, desk: &mut Desk<'_>) {
        for adapter in 0..self.adapters.len() {
            let bound = &mut self.adapters[adapter];
            if desk.reaches(heard, bound.at.0) {
                bound.overhearing.count(1, bound.at.1, desk);
                self.tell(BrowserInput::Woken(adapter as u8), desk);
            }
        }
    }

    fn stream(&mut self, id: TcpStreamId, event: &StreamEvent, desk: &mut Desk<'_>) {
        let (stream, event) = self.streams.happened(id, event, desk);
        self.tell(BrowserInput::Stream(stream, event), desk);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let rests = self.adapters.iter().filter_map(|it| it.overhearing.rests_until());
        rests.chain(self.machine.as_ref()?.next_deadline()).min()
    }

    fn on_deadline(&mut self, desk: &mut Desk<'_>) {
        for bound in self.adapters.iter_mut().filter(|it| it.overhearing.is_wanted) {
            bound.overhearing.count(0, bound.at.1, desk);
        }
        self.act(desk, BrowserHost::on_deadline);
    }

    fn boot(&mut self, desk: &mut Desk<'_>) {
        self.starts += 1;
        let chance = RestingStream::new(&format!("host/{}/browser/{}", self.name, self.starts));
        let bound = desk.adapters().map(|at| BoundAdapter {
            at,
            overhearing: Overhearing::default(),
            post: None,
        });
        self.adapters = bound.take(u8::MAX.into()).collect();
        self.adapters.shrink_to_fit();
        let addresses = Vec::from_iter(self.adapters.iter().map(|adapter| adapter.at.2));
        let (config, chance) = (configured(&self.plan, desk.registry()), (desk.streams(), chance));
        self.machine = Some(BrowserHost::new(config, self.computer, self.role, &addresses, chance));
        desk.accept_streams(SESSION_PORT);
        self.tell(BrowserInput::Boot, desk);
    }

    fn stop(&mut self, desk: &mut Desk<'_>) -> bool {
        self.tell(BrowserInput::ShutDown, desk);
        true
    }

    fn gone(&mut self, _how: Death, desk: &mut Desk<'_>) {
        self.open_ears(false, desk);
        for (adapter, _) in (0..).zip(self.adapters.drain(..)).filter(|(_, it)| it.post.is_some()) {
            desk.tell_news(BrowserNews(adapter, AtBrowser::Post(None)));
        }
        (self.machine, self.streams) = Default::default();
        desk.end_work();
    }

    fn moved(&mut self, _from: SubnetId, desk: &mut Desk<'_>) {
        if desk.life() == Life::On {
            self.resumed(desk);
        }
    }

    /// Rebinds the first adapter if the host was moved while it was paused.
    fn resumed(&mut self, desk: &mut Desk<'_>) {
        if self.adapters.first().is_some_and(|first| first.at != desk.adapter()) {
            self.open_ears(false, desk);
            self.adapters[0].at = desk.adapter();
            self.open_ears(true, desk);
            self.tell(BrowserInput::Moved(desk.adapter().2), desk);
        }
    }

    /// Applies MasterPeriodicity, the only value that takes effect without a restart (Q134985).
    fn registry_changed(&mut self, _key: Option<&KeyPath>, desk: &mut Desk<'_>) {
        let Some(machine) = &self.machine else { return };
        let period = configured(&self.plan, desk.registry()).profile.master_periodicity;
        if period != machine.config().profile.master_periodicity {
            let mut config = BrowserConfig::clone(machine.config());
            config.profile.master_periodicity = period;
            self.tell(BrowserInput::Configure(Arc::new(config)), desk);
        }
    }

    fn notice(&mut self, notice: &HostNotice, desk: &mut Desk<'_>) {
        match *notice {
            HostNotice::NameReply(ref reply) => self.tell(BrowserInput::Name(reply), desk),
            HostNotice::Netbios(true) => self.boot(desk),
            HostNotice::Netbios(false) => self.gone(Death::ShutDown, desk),
            HostNotice::PrimaryController(is) => {
                self.role =
                    if is { DomainRole::PrimaryController } else { DomainRole::BackupController };
                self.tell(BrowserInput::PrimaryController(is), desk);
            }
            _ => {}
        }
    }
}
