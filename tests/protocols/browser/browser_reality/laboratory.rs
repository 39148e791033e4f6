//! Observes a simulated run the way the real ones were observed: with a packet capture, and by
//! sampling a list every second.

use crate::lab;
use std::sync::{Arc, Mutex};
use winstorm_browser::wire::browse::{BrowseFrame, FrameKind, peek_frame};
use winstorm_browser::wire::{datagram, session};
use winstorm_explore::RunOptions;
use winstorm_scenario::metrics::Series;
use winstorm_sim::net::{Capture, Frame};

/// A scenario under construction, with subnets a, b and c on one router, and one domain.
#[derive(Clone)]
pub(super) struct LabScenario {
    text: String,
    seed: u64,
}

/// The observations of a run: the captured packets and the sampled list sizes.
pub(super) struct Recording {
    packets: Vec<Packet>,
    series: Vec<Series>,
}

struct Packet {
    /// Seconds since the start.
    time: f64,
    /// The number of the sending host.
    from: u8,
    /// The destination port.
    port: u16,
    payload: Vec<u8>,
}

struct Tap(Arc<Mutex<Vec<Packet>>>);

impl Capture for Tap {
    fn frame(&mut self, frame: &Frame<'_>) {
        let (time, port) = (frame.time.as_secs_f64(), frame.header.destination.port());
        let from = frame.header.source.ip().octets()[3] - FIRST_ADDRESS;
        let mut packets = self.0.lock().unwrap();
        // A packet that crosses the router is captured on both sides.
        let mut recent = packets.iter().rev().take_while(|packet| time - packet.time < 0.1);
        if !recent.any(|packet| packet.from == from && packet.payload == frame.payload) {
            packets.push(Packet { time, from, port, payload: frame.payload.to_vec() });
        }
    }
}

const FIRST_ADDRESS: u8 = 10;

impl LabScenario {
    pub(super) fn new(seed: u64) -> LabScenario {
        let text = "subnet = { a = '10.77.1.0/24', b = '10.77.2.0/24', c = '10.77.3.0/24' \
                    }\nrouter.r.on = ['a', 'b', 'c']\ndomain.lab = 'LAB'\n";
        LabScenario { text: text.into(), seed }
    }

    /// Returns a pseudorandom number of seconds below `most`, determined by the seed and `what`.
    pub(super) fn random_seconds(&self, what: &str, most: f64) -> f64 {
        winstorm_base::RngFactory::new(self.seed).stream(what).below((most * 1e3) as u64) as f64
            / 1e3
    }

    /// Adds host `hN`: on subnet a if `n` is below 10, on b if below 20, and otherwise on c. `keys`
    /// are additional lines for its table.
    pub(super) fn host(mut self, n: u8, profile: &str, starts: f64, keys: &str) -> LabScenario {
        let (on, third) = (char::from(b'a' + n / 10), 1 + n / 10);
        let plain = if keys.contains("browser") { "" } else { "browser = true" };
        self.text += &format!(
            "[host.h{n}]\non = '{on}'\naddress = '10.77.{third}.{}'\nprofile = '{profile}'\nboot \
             = '{:.0}ms'\nboot_takes = '0s'\nnbt.domain = 'lab'\n{plain}\n{keys}\n",
            FIRST_ADDRESS + n,
            starts * 1e3
        );
        self
    }

    /// Adds a `fault` or a `step` at `at` seconds.
    pub(super) fn at(mut self, table: &str, at: f64, what: &str) -> LabScenario {
        self.text += &format!("[[{table}]]\nat = '{:.0}ms'\n{what}\n", at * 1e3);
        self
    }

    /// Samples the size of the server list of host `n` every second.
    pub(super) fn watch(mut self, n: u8) -> LabScenario {
        self.text += &format!("[[probe]]\nname = 'list {n}'\nbrowse_list = 'h{n}'\nevery = '1s'\n");
        self
    }

    pub(super) fn run(self, seconds: f64) -> Recording {
        let plan =
            lab::plan(&format!("title = 'laboratory'\nduration = '{seconds:.0}s'\n{}", self.text));
        let packets = Arc::new(Mutex::new(Vec::new()));
        let capture: Box<dyn Capture> = Box::new(Tap(packets.clone()));
        let options =
            RunOptions { seed: Some(self.seed), capture: Some(capture), ..RunOptions::default() };
        let series =
            winstorm_explore::run("laboratory", &plan, options).expect("a world").charts.series;
        Recording { packets: std::mem::take(&mut packets.lock().unwrap()), series }
    }
}

impl Recording {
    /// Returns the frames of this kind that host `n` (any host if 0) sent, each with its time.
    pub(super) fn frames(
        &self,
        n: u8,
        kind: FrameKind,
    ) -> impl Iterator<Item = (f64, BrowseFrame<'_>)> {
        let own = self.packets.iter().filter(move |packet| n == 0 || packet.from == n);
        let datagrams = own.filter(|packet| packet.port == datagram::PORT);
        let frames =
            datagrams.filter_map(|packet| Some((packet.time, peek_frame(&packet.payload)?.1)));
        frames.filter(move |(_, frame)| frame.kind() == kind)
    }

    /// Returns the times of the frames that `frames` returns, starting at `from`.
    pub(super) fn times(&self, n: u8, kind: FrameKind, from: f64) -> Vec<f64> {
        self.frames(n, kind).map(|(time, _)| time).filter(|&time| time >= from).collect()
    }

    /// Returns the first result of `times`, or infinity if there is none.
    pub(super) fn first(&self, n: u8, kind: FrameKind, from: f64) -> f64 {
        nth(&self.times(n, kind, from), 0)
    }

    /// Returns the times at which host `n` sent a payload matching `fits` to `port`.
    pub(super) fn sent(&self, n: u8, port: u16, fits: impl Fn(&[u8]) -> bool) -> Vec<f64> {
        let sent = self.packets.iter().filter(|packet| (packet.from, packet.port) == (n, port));
        sent.filter(|packet| fits(&packet.payload)).map(|packet| packet.time).collect()
    }

    /// Returns the times at which host `n` started fetching lists.
    pub(super) fn fetches(&self, n: u8) -> Vec<f64> {
        bursts(self.sent(n, session::PORT, |bytes| !bytes.is_empty()), 1.0)
    }

    /// Returns the first time, starting at `from`, at which the size of host `n`'s sampled list was
    /// within `servers`. A host without a list has size 0.
    pub(super) fn lists(&self, n: u8, servers: impl std::ops::RangeBounds<u32>, from: f64) -> f64 {
        let chart = format!("probe-list {n}");
        let series =
            self.series.iter().find(|series| series.chart == chart).expect("the host is watched");
        let mut points = series.points.iter().filter(|(time, _)| *time >= from);
        let found = points.find(|(_, size)| servers.contains(&(*size as u32)));
        found.map_or(f64::INFINITY, |(time, _)| *time)
    }
}

/// Returns the time at index `index`, or infinity if the event never happened.
pub(super) fn nth(times: &[f64], index: usize) -> f64 {
    times.get(index).copied().unwrap_or(f64::INFINITY)
}

/// Returns the first time of each burst. Bursts are separated by more than `silence` seconds.
pub(super) fn bursts(times: Vec<f64>, silence: f64) -> Vec<f64> {
    times.chunk_by(|a, b| b - a <= silence).map(|burst| burst[0]).collect()
}
