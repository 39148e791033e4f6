//! Everything a host does on ports 138 and 139: one browser per adapter, and the sessions that
//! transfer browse lists.
//!
//! The same type serves the simulator and real sockets.
//!
//! `Computer` is the state that all adapters share, and an `Endpoint` the browser of one adapter,
//! whose number is its index. Two rules hold for every input and deadline:
//!
//! - An endpoint is changed only through `with_endpoint`, which afterwards brings its subscriptions
//!   up to date.
//! - Handling ends with `drain_sessions`. Endpoints cannot reach the sessions and only queue their
//!   fetches, which would otherwise not start.

use super::datagram::DatagramRoute;
use super::endpoint::{BrowserContext, Computer, Endpoint, Pending, Timer};
use super::fetch::{ListQuestion, ListSessions, ListSource, SessionOutput};
use super::io::{BrowserInput, BrowserOutput, BrowserRole, ElectionCause, ListKind};
use super::list::{BrowseEntry, BrowseList};
use super::profile::{BrowserConfig, DomainRole};
use super::wire::browse::{BrowseFrame, ServerType};
use super::wire::datagram::DatagramFlags;
use super::wire::smb::rap::{
    INTERNAL_ERROR, INVALID_FUNCTION, ListResponse, NO_BROWSERS, NOT_ACCEPTED,
};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Machine, Now, Outbox, RngFactory, SimTime, SuspendedRngStream, prefetch_all};
use winstorm_wire::name_calls::{NameCall, NameReply};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

type Out = Outbox<BrowserOutput>;

/// The adapter that moves with the host, sends its browse requests, and shows if the browser runs.
const FIRST_ADAPTER: u8 = 0;

/// The browser service of a host, for one run from startup to shutdown.
#[derive(Clone, Debug)]
pub struct BrowserHost {
    computer: Computer,
    endpoints: Vec<Endpoint>,
    sessions: ListSessions,
}

/// The settings of a running [`BrowserHost`] that an administrator can change. They last until the
/// host restarts, even if its address changes.
#[derive(Clone, Debug)]
pub(crate) struct RunningSettings {
    /// The configuration that was read when the browser last started.
    pub config: Arc<BrowserConfig>,
    /// Whether the browser is meant to run, as opposed to stopped or crashed.
    pub runs: bool,
    /// Whether the host has become the primary domain controller since it started.
    pub was_promoted: bool,
}

impl BrowserHost {
    /// Creates a service that waits for [`BrowserInput::Boot`]. Only the first 256 of `addresses`
    /// are served.
    pub fn new(
        config: Arc<BrowserConfig>,
        computer: NetbiosName,
        role: DomainRole,
        addresses: &[Ipv4Addr],
        rng: (RngFactory, SuspendedRngStream),
    ) -> BrowserHost {
        let [name, domain] =
            [computer, config.domain].map(|name| name.with_suffix(Suffix::WORKSTATION));
        let endpoint = |(adapter, &address)| {
            let mut endpoint = Endpoint { adapter, ..Endpoint::default() };
            endpoint.datagrams.set_address(address);
            endpoint
        };
        BrowserHost {
            endpoints: (0..=u8::MAX).zip(addresses).map(endpoint).collect(),
            sessions: ListSessions::new(config.profile.sessions(), name),
            computer: Computer {
                config,
                name,
                domain,
                role,
                was_promoted: false,
                has_wins: false,
                is_refused_domain_name: false,
                runs: true,
                booted: SimTime::ZERO,
                rng,
                requests: 0,
                queued_fetches: Vec::new(),
            },
        }
    }

    pub(crate) fn running_settings(&self) -> RunningSettings {
        let Computer { runs, was_promoted, .. } = self.computer;
        RunningSettings { config: self.computer.config.clone(), runs, was_promoted }
    }

    /// Continues with the `settings` of an earlier service. Call this before
    /// [`BrowserInput::Boot`].
    pub(crate) fn restore(&mut self, settings: RunningSettings) {
        let RunningSettings { config, runs, was_promoted } = settings;
        self.computer.config = config;
        self.computer.runs = runs;
        self.computer.was_promoted = was_promoted;
    }

    /// Returns the current configuration.
    pub fn config(&self) -> &Arc<BrowserConfig> {
        &self.computer.config
    }

    /// Returns the NetBIOS scope that NetBT last reported.
    pub fn scope(&self) -> &ScopeId {
        &self.sessions.scope
    }

    /// Returns the browser's role on the subnet of `adapter`.
    pub fn role(&self, adapter: u8) -> BrowserRole {
        self.endpoints.get(usize::from(adapter)).map(|endpoint| endpoint.role).unwrap_or_default()
    }

    /// Returns `true` if this host leads its domain and runs a browser.
    pub fn is_domain_master(&self) -> bool {
        self.computer.leads_domain() && self.is_browser()
    }

    /// Returns `true` if nmbd has claimed the `<1B>` name in vain.
    pub fn is_refused_domain_name(&self) -> bool {
        self.computer.is_refused_domain_name
    }

    /// Returns a browse list of `adapter`, or `None` if there is no such adapter.
    pub fn list(&self, adapter: u8, kind: ListKind) -> Option<&BrowseList> {
        self.endpoints.get(usize::from(adapter)).map(|endpoint| endpoint.served_list(kind))
    }

    /// Returns the cluster network names that are announced on `adapter`.
    pub fn virtual_names(&self, adapter: u8) -> &[NetbiosName] {
        self.endpoints.get(usize::from(adapter)).map_or(&[], |endpoint| &endpoint.virtual_names)
    }

    /// Returns the topics that the browser [listens](BrowserOutput::Listen) for on `adapter`.
    pub fn topics(&self, adapter: u8) -> impl Iterator<Item = NetbiosName> {
        let endpoint = self.endpoints.get(usize::from(adapter));
        endpoint.into_iter().flat_map(|endpoint| endpoint.topics(&self.computer))
    }

    /// Prefetches the state of the browsers. Affects only performance.
    pub fn prefetch(&self) {
        prefetch_all(&self.endpoints[..]);
    }

    fn is_browser(&self) -> bool {
        self.role(FIRST_ADAPTER) != BrowserRole::NonBrowser
    }

    /// Runs `act` on the browser of `adapter`, then reports changes to its subscriptions.
    fn with_endpoint(
        &mut self,
        adapter: u8,
        now: Now,
        out: &mut Out,
        act: impl FnOnce(&mut BrowserContext<'_>),
    ) {
        // A host may have no adapter at all.
        let Some(own) = self.endpoints.get_mut(usize::from(adapter)) else { return };
        // The clone lets the context borrow the profile beside the mutable `Computer`.
        let config = Arc::clone(&self.computer.config);
        let clock = own.nmbd.as_mut().map_or(now.time, |nmbd| nmbd.catch_up(now.time));
        let host = &mut self.computer;
        let profile = &config.profile;
        let mut cx = BrowserContext { own, host, profile, now, clock, out };
        act(&mut cx);
        cx.update_subscriptions();
        cx.nmbd_update_sniffing();
    }

    fn with_endpoints(
        &mut self,
        now: Now,
        out: &mut Out,
        mut act: impl FnMut(&mut BrowserContext<'_>),
    ) {
        for adapter in 0..self.endpoints.len() {
            self.with_endpoint(adapter as u8, now, out, &mut act);
        }
    }

    /// Runs an administrator's action on the browser of each adapter that has started. If the
    /// browser models Samba's nmbd, its main loop then runs once, as it would after receiving a
    /// packet.
    fn administer(&mut self, now: Now, out: &mut Out, act: impl Fn(&mut BrowserContext<'_>)) {
        self.with_endpoints(now, out, |cx| {
            if cx.own.is_started {
                act(cx);
                cx.nmbd_iterate();
            }
        });
    }

    /// Processes the outputs of the sessions and starts the fetches that the browsers have queued,
    /// until neither is left.
    fn drain_sessions(&mut self, mut outputs: Vec<SessionOutput>, now: Now, out: &mut Out) {
        while !outputs.is_empty() || !self.computer.queued_fetches.is_empty() {
            for fetch in std::mem::take(&mut self.computer.queued_fetches) {
                outputs.extend(out.nested(|outputs| self.sessions.fetch(fetch, now.time, outputs)));
            }
            for output in std::mem::take(&mut outputs) {
                match output {
                    SessionOutput::Connect { stream, adapter, to } => {
                        out.push(BrowserOutput::Connect { stream, adapter, to })
                    }
                    SessionOutput::Send { stream, bytes } => {
                        out.push(BrowserOutput::StreamSend { stream, bytes })
                    }
                    SessionOutput::Close { stream } => {
                        out.push(BrowserOutput::StreamClose { stream })
                    }
                    SessionOutput::Fetched { request, lists } => {
                        // The output does not name the adapter, so each is asked for the request.
                        let mut lists = Some(lists);
                        self.with_endpoints(now, out, |cx| {
                            if let Some(Pending::Lists(fetch)) = cx.take_request(request)
                                && let Some(lists) = lists.take()
                            {
                                cx.on_fetch_done(fetch, lists);
                            }
                        });
                    }
                }
            }
        }
    }

    /// Returns the source of random numbers, which a copy for another run must replace.
    pub fn rng_factory_mut(&mut self) -> &mut RngFactory {
        &mut self.computer.rng.0
    }
}

impl Machine for BrowserHost {
    type Input<'a> = BrowserInput<'a>;
    type Output = BrowserOutput;

    fn handle(&mut self, input: BrowserInput<'_>, now: Now, out: &mut Out) {
        // The outputs of the sessions are passed on last, after those of the browsers.
        let mut outputs = Vec::new();
        match input {
            BrowserInput::Boot => {
                self.computer.booted = now.time;
                out.push(BrowserOutput::Call(NameCall::Settings));
                self.with_endpoints(now, out, |cx| cx.set(Timer::Start, cx.profile.start_delay));
            }
            BrowserInput::ShutDown => {
                self.with_endpoints(now, out, |cx| cx.shut_down());
                outputs = out.nested(|outputs| self.sessions.close_all(outputs));
            }
            BrowserInput::Datagram { adapter, broadcast, bytes } => {
                self.with_endpoint(adapter, now, out, |cx| cx.on_datagram(broadcast, bytes))
            }
            BrowserInput::Woken(adapter) => {
                self.with_endpoint(adapter, now, out, |cx| cx.nmbd_woken())
            }
            BrowserInput::Stream(stream, event) => {
                let lists = OwnLists { computer: &self.computer, endpoints: &self.endpoints };
                outputs = out.nested(|outputs| {
                    self.sessions.stream(stream, event, &lists, now.time, outputs)
                });
            }
            BrowserInput::Name(NameReply::Settings { scope, node_type, has_server }) => {
                self.computer.has_wins = *has_server;
                let is_new_scope = self.sessions.scope != *scope;
                self.sessions.scope = scope.clone();
                let flags = DatagramFlags::for_node_type(*node_type);
                self.with_endpoints(now, out, |cx| {
                    let flags = cx.profile.datagram_flags.unwrap_or(flags);
                    cx.own.datagrams.set_sender(flags, scope.clone());
                    if is_new_scope {
                        cx.restart();
                    }
                });
            }
            BrowserInput::Name(reply) => {
                self.with_endpoints(now, out, |cx| cx.on_name_reply(reply))
            }
            BrowserInput::Moved(address) => {
                self.with_endpoint(FIRST_ADAPTER, now, out, |cx| {
                    cx.own.datagrams.set_address(address);
                    cx.restart();
                });
                outputs = out.nested(|outputs| self.sessions.close_all(outputs));
            }
            BrowserInput::VirtualNames { adapter, names, is_graceful } => {
                self.with_endpoint(adapter, now, out, |cx| cx.set_virtual_names(names, is_graceful))
            }
            BrowserInput::Runs(runs) => {
                self.computer.runs = runs;
                if runs != self.is_browser() {
                    self.administer(now, out, |cx| cx.switch_browser());
                }
            }
            BrowserInput::Crash => {
                self.computer.runs = false;
                let forces_election = false;
                self.administer(now, out, |cx| cx.stop_browser(forces_election));
            }
            BrowserInput::PrimaryController(is_primary) => {
                self.computer.was_promoted = is_primary;
                self.computer.role = DomainRole::controller(is_primary);
                self.administer(now, out, |cx| cx.controller_changed());
            }
            BrowserInput::Configure(config) => self.computer.config = config,
            BrowserInput::ForceElection => self.administer(now, out, |cx| {
                cx.force_election(cx.host.domain, ElectionCause::Forced)
            }),
            BrowserInput::Reset(to, options) => self.administer(now, out, |cx| {
                let frame = BrowseFrame::ResetState { options };
                match to {
                    Some(to) if to.base() == cx.host.name.base() => cx.reset(options),
                    Some(to) => cx.send(to, DatagramRoute::Resolve, frame),
                    None => cx.tell_browsers(frame),
                }
            }),
            BrowserInput::Browse { request, domain } => {
                self.with_endpoint(FIRST_ADAPTER, now, out, |cx| {
                    cx.browse(request, domain.with_suffix(Suffix::WORKSTATION))
                })
            }
        }
        self.drain_sessions(outputs, now, out);
    }

    fn on_deadline(&mut self, now: Now, out: &mut Out) {
        let outputs = out.nested(|outputs| self.sessions.on_deadline(now.time, outputs));
        self.with_endpoints(now, out, |cx| cx.on_deadline());
        self.drain_sessions(outputs, now, out);
    }

    fn next_deadline(&self) -> Option<SimTime> {
        let browsers = self.endpoints.iter().filter_map(Endpoint::next_deadline);
        browsers.chain(self.sessions.next_deadline()).min()
    }
}

/// Supplies the browse lists that a host returns for NetServerEnum2 requests. A request is answered
/// from the lists of the adapter on which it arrived (MS-BRWS 3.3.5.6, Q133241).
struct OwnLists<'a> {
    computer: &'a Computer,
    endpoints: &'a [Endpoint],
}

impl ListSource for OwnLists<'_> {
    fn list(
        &self,
        adapter: u8,
        ListQuestion { types, domain }: ListQuestion,
        first: &[u8],
        response: &mut ListResponse,
    ) -> Result<(), u16> {
        // Samba answers in any role, listing itself and its master (measured).
        let answers =
            |endpoint: &&Endpoint| endpoint.role >= BrowserRole::Backup || endpoint.nmbd.is_some();
        let endpoint =
            self.endpoints.get(usize::from(adapter)).filter(answers).ok_or(NOT_ACCEPTED)?;
        // `ALL` has every bit set, even the two that select a list. `NONE` means no filter below.
        let types = if types == ServerType::ALL { ServerType::NONE } else { types };
        let wanted = types.without(ServerType::DOMAIN_ENUM | ServerType::LOCAL_LIST_ONLY);
        let kind = if types.contains(ServerType::DOMAIN_ENUM) {
            if wanted != ServerType::NONE {
                return Err(INVALID_FUNCTION);
            }
            ListKind::Domains
        } else {
            if domain.is_some_and(|domain| domain != self.computer.domain) {
                return Err(NO_BROWSERS);
            }
            ListKind::Servers
        };

        let has_wanted_type = |entry: &&BrowseEntry| {
            wanted == ServerType::NONE || entry.server_type.intersects(wanted)
        };
        let only_local = types.contains(ServerType::LOCAL_LIST_ONLY);
        let unfiltered = endpoint.served_list(kind).beginning_at(first, only_local);
        let entries = unfiltered.clone().filter(has_wanted_type);
        // One name that is too long fails the whole request (Q123771).
        if let Some(limit) = self.computer.config.profile.listed_name_max
            && kind == ListKind::Servers
            && entries.clone().any(|entry| entry.name.base().len() > limit.into())
        {
            return Err(INTERNAL_ERROR);
        }
        match wanted {
            // Without a filter the iterator knows its length, which every part of a long response
            // must state.
            ServerType::NONE => {
                response.set_entries(crate::machines::list::ServerEntries(unfiltered))
            }
            _ => response.set_entries(entries.map(BrowseEntry::as_server_entry)),
        }
        Ok(())
    }
}
