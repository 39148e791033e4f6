//! The browser service on real sockets, which runs the simulator's [`NameHost`] and [`BrowserHost`]
//! on one subnet.
//!
//! No input stops the event loop. After SIGTERM, the browser announces its shutdown and releases
//! its names.
//!
//! Recordings are not supported, and neither is the domain master role, which belongs to a domain
//! controller.

mod log;
mod options;
mod ports;

pub use options::BrowserOptions;

use super::client::duration;
use super::clock::{RealClock, time_of_day};
use super::interfaces::local_subnets;
use super::options::ServeError;
use super::sockets;
use super::startup::SignalFlags;
use super::streams::{SharedLimits, StreamTable};
use mio::net::TcpListener;
use mio::{Events, Interest, Poll, Token};
use ports::{NameEffects, SubnetPort};
use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::atomic::Ordering;
use winstorm_base::{Machine, Now, Outbox, RngFactory, SimDuration, earliest};
use winstorm_browser::fetch::{SESSION_PORT, SessionEvent};
use winstorm_browser::wire::datagram;
use winstorm_browser::{BrowserHost, BrowserInput, BrowserOutput};
use winstorm_netbios::nameserver::NameHost;
use winstorm_netbios::nbt::NbtInput;
use winstorm_netbios::wins::StreamId;
use winstorm_wire::name_service;

/// The poll token shared by every event source except TCP streams. The sources need no tokens of
/// their own, because all of them are checked in every iteration of the event loop.
const PORTS: Token = Token(0);
/// The longest time that the event loop waits for an event. Waking up regularly lets the loop
/// detect stalled peers.
const SLEEP_MAX: SimDuration = SimDuration::from_secs(10);
/// The limits on sessions with clients.
const SESSIONS: SharedLimits = SharedLimits { total: 256, per_peer: 32 };

struct LiveBrowser<'a> {
    address: Ipv4Addr,
    names: NameHost,
    effects: NameEffects<'a>,
    browser: BrowserHost,
    out: Outbox<BrowserOutput>,
    /// UDP ports 137 and 138.
    ports: &'a [SubnetPort; 2],
    listener: TcpListener,
    streams: StreamTable,
}

/// Runs the browser service until SIGINT or SIGTERM.
///
/// # Errors
///
/// Returns an error if a name is invalid or already in use, the address is not local, or a port
/// cannot be opened.
pub fn serve_browser(options: &BrowserOptions) -> Result<(), ServeError> {
    let (address, usage_error) = (options.listen, |why| ServeError::Settings(vec![why]));
    let system_error = |error| ServeError::System("cannot use the network", error);
    let (names, browser) = options
        .state_machines(RngFactory::new(time_of_day().0))
        .map_err(|error| usage_error(error.to_string()))?;
    let own = local_subnets().map_err(system_error)?.into_iter().find(|(own, _)| *own == address);
    let (_, subnet) = own.ok_or_else(|| {
        usage_error(format!(
            "--listen {address}: no broadcast-capable interface on this computer has this address"
        ))
    })?;
    let poll = Poll::new().map_err(system_error)?;
    let at = |port| SocketAddrV4::new(address, port);
    let open = |port| {
        SubnetPort::open(at(port), subnet.broadcast(), poll.registry())
            .map_err(|error| port_error(at(port), error))
    };
    let ports = &[open(name_service::PORT)?, open(datagram::PORT)?];
    let listener =
        sockets::tcp(at(SESSION_PORT)).map_err(|error| port_error(at(SESSION_PORT), error))?;
    let streams = StreamTable::new(poll.registry().try_clone().map_err(system_error)?, PORTS.0 + 1);
    let (effects, out) = (NameEffects::new(&ports[0]), Outbox::default());
    tracing::info!(
        "starting as {} in workgroup {} at {address} on {subnet}",
        options.name,
        options.workgroup
    );
    let mut live = LiveBrowser { address, names, effects, browser, out, ports, listener, streams };
    live.run(poll).map_err(system_error)?;
    if live.effects.name_is_taken {
        let name = &options.name;
        return Err(usage_error(format!(
            "the name {name} is already in use by another computer; choose a different --name"
        )));
    }
    Ok(())
}

fn port_error(at: SocketAddrV4, error: io::Error) -> ServeError {
    let advice = match error.kind() {
        ErrorKind::AddrInUse => {
            "; stop nmbd and smbd, or set --listen to an address that they do not use"
        }
        ErrorKind::PermissionDenied => {
            "; use sudo, or run this once: sudo setcap cap_net_bind_service=+ep PROGRAM"
        }
        _ => "",
    };
    ServeError::Socket(format!("cannot open port {at}: {error}{advice}"))
}

impl LiveBrowser<'_> {
    fn run(&mut self, mut poll: Poll) -> io::Result<()> {
        let (mut signals, mut clock) =
            (SignalFlags::new(poll.registry(), PORTS)?, RealClock::start());
        poll.registry().register(&mut self.listener, PORTS, Interest::READABLE)?;
        self.names.handle_netbt(NbtInput::Boot, clock.now(), &mut self.effects);
        self.deliver(BrowserInput::Boot, clock.now());
        let (mut events, mut is_stopping) = (Events::with_capacity(256), false);
        loop {
            let now = clock.now();
            signals.waker.clear();
            if signals.stop.load(Ordering::Relaxed) && !std::mem::replace(&mut is_stopping, true) {
                self.deliver(BrowserInput::ShutDown, now);
                self.names.handle_netbt(NbtInput::ShutDown, now, &mut self.effects);
            }
            let has_more = self.run_iteration(&events, now);
            // On a name conflict, stop silently: a shutdown announcement would remove the name's
            // real holder from the browse list.
            if self.effects.has_stopped || self.effects.name_is_taken {
                tracing::info!("stopped");
                return Ok(());
            }
            let more = has_more.then_some(now.time);
            let due = [self.names.next_deadline(), self.browser.next_deadline(), more];
            let sleep = earliest(&due).map_or(SLEEP_MAX, |at| at.since(now.time).min(SLEEP_MAX));
            match poll.poll(&mut events, Some(duration(sleep))) {
                Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error),
                _ => {}
            }
        }
    }

    /// Handles received data and expired deadlines. Returns `true` if more datagrams may be
    /// waiting.
    fn run_iteration(&mut self, events: &Events, now: Now) -> bool {
        let [names, datagrams] = self.ports;
        let more_names = names.receive(|from, broadcast, bytes| {
            let input = NbtInput::Datagram { from, broadcast, bytes };
            self.names.handle_netbt(input, now, &mut self.effects);
        });
        let more_datagrams = datagrams.receive(|_, broadcast, bytes| {
            self.deliver(BrowserInput::Datagram { adapter: 0, broadcast, bytes }, now);
        });
        while let Some((_, accepted)) =
            self.streams.accept(&self.listener, |_| false, SESSIONS, now.time)
        {
            if let Ok(StreamId(stream)) = accepted {
                let event = SessionEvent::Accepted { adapter: 0 };
                self.deliver(BrowserInput::Stream(stream, event), now);
            }
        }
        for event in events {
            self.streams.handle_ready(event.token(), now.time, &mut |stream, event| {
                self.browser.handle(BrowserInput::Stream(stream, event), now, &mut self.out);
            });
            self.drain_outputs(now);
        }
        // The stream table interprets a session request as the start of a message that never ends,
        // so this closes sessions that have been idle for a minute.
        self.streams.close_stalled(now.time);
        self.names.on_deadline(now, &mut self.effects);
        self.browser.on_deadline(now, &mut self.out);
        self.drain_outputs(now);
        more_names || more_datagrams
    }

    fn deliver(&mut self, input: BrowserInput<'_>, now: Now) {
        self.browser.handle(input, now, &mut self.out);
        self.drain_outputs(now);
    }

    /// Executes the browser's outputs and feeds the results back, until no outputs remain.
    fn drain_outputs(&mut self, now: Now) {
        loop {
            for reply in self.effects.replies.drain(..) {
                self.browser.handle(BrowserInput::Name(&reply), now, &mut self.out);
            }
            self.streams.emit_events(&mut |stream, event| {
                self.browser.handle(BrowserInput::Stream(stream, event), now, &mut self.out);
            });
            let out = std::mem::take(&mut self.out);
            if out.items.is_empty() {
                return;
            }
            out.items.iter().for_each(|output| self.execute(output, &out, now));
        }
    }

    fn execute(&mut self, output: &BrowserOutput, out: &Outbox<BrowserOutput>, now: Now) {
        match *output {
            BrowserOutput::Send { to, bytes, .. } => self.ports[1].send(to, out.bytes(bytes)),
            BrowserOutput::Connect { stream, to, .. } => {
                self.streams.connect(StreamId(stream), self.address, to, now.time)
            }
            BrowserOutput::StreamSend { stream, bytes } => {
                self.streams.send(StreamId(stream), out.bytes(bytes), now.time)
            }
            BrowserOutput::StreamClose { stream } => self.streams.close(StreamId(stream), now.time),
            BrowserOutput::Call(call) => {
                self.names.handle_netbt(NbtInput::Call(call), now, &mut self.effects)
            }
            BrowserOutput::Observed(_, ref observation) => log::observed(observation),
            // All broadcasts are received anyway, and there is no local user who browses.
            BrowserOutput::Listen { .. }
            | BrowserOutput::Sniff { .. }
            | BrowserOutput::Browsed { .. } => {}
        }
    }
}
