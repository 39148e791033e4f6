//! Observes a simulated run the way the real ones were observed: with a packet capture, and by
//! sampling a list every second.

use crate::lab;
use std::cell::RefCell;
use std::rc::Rc;
use winstorm_browser::wire::browse::{BrowseFrame, FrameKind, peek_frame};
use winstorm_browser::wire::{datagram, session};
use winstorm_explore::RunOptions;
use winstorm_sim::net::{Capture, Frame};

/// A scenario under construction, with subnets a, b and c on one router, and one domain.
#[derive(Clone)]
pub(super) struct LabScenario {
    text: String,
    seed: u64,
}

/// The observations of a run: the packets (time in seconds, sender number, destination port,
/// payload) and the sampled lists.
pub(super) struct Recording {
    packets: Vec<Packet>,
    lists: Vec<(String, Vec<(f64, f64)>)>,
}

type Packet = (f64, u8, u16, Vec<u8>);

struct Tap(Rc<RefCell<Vec<Packet>>>);

impl Capture for Tap {
    fn frame(&mut self, frame: &Frame<'_>) {
        let (time, from) =
            (frame.time.as_secs_f64(), frame.header.source.ip().octets()[3] - FIRST_ADDRESS);
        let mut packets = self.0.borrow_mut();
        // A packet that crosses the router is captured on both sides.
        let is_routed = packets
            .iter()
            .rev()
            .take_while(|seen| time - seen.0 < 0.1)
            .any(|seen| seen.1 == from && seen.3 == frame.payload);
        if !is_routed {
            packets.push((time, from, frame.header.destination.port(), frame.payload.to_vec()));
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

    pub(super) fn watch(mut self, n: u8) -> LabScenario {
        self.text += &format!("[[probe]]\nname = 'list {n}'\nbrowse_list = 'h{n}'\nevery = '1s'\n");
        self
    }

    pub(super) fn run(self, seconds: f64) -> Recording {
        let plan =
            lab::plan(&format!("title = 'laboratory'\nduration = '{seconds:.0}s'\n{}", self.text));
        let packets = Rc::new(RefCell::new(Vec::new()));
        let capture: Box<dyn Capture> = Box::new(Tap(packets.clone()));
        let options =
            RunOptions { seed: Some(self.seed), capture: Some(capture), ..RunOptions::default() };
        let series = winstorm_explore::run("laboratory", &plan, options).expect("a world").series;
        Recording {
            packets: packets.take(),
            lists: series.into_iter().map(|line| (line.chart, line.points)).collect(),
        }
    }
}

impl Recording {
    /// Returns the time, sender and contents of each frame of this kind.
    pub(super) fn frames(
        &self,
        kind: FrameKind,
    ) -> impl Iterator<Item = (f64, u8, BrowseFrame<'_>)> {
        let datagrams = self.packets.iter().filter(|seen| seen.2 == datagram::PORT);
        datagrams
            .filter_map(|seen| Some((seen.0, seen.1, peek_frame(&seen.3)?.1)))
            .filter(move |seen| seen.2.kind() == kind)
    }

    /// Returns the times, starting at `from`, at which host `n` (any host if 0) sent frames of this
    /// kind.
    pub(super) fn times(&self, n: u8, kind: FrameKind, from: f64) -> Vec<f64> {
        self.frames(kind)
            .filter(|seen| (n == 0 || seen.1 == n) && seen.0 >= from)
            .map(|seen| seen.0)
            .collect()
    }

    /// Returns the first result of `times`, or infinity if there is none.
    pub(super) fn first(&self, n: u8, kind: FrameKind, from: f64) -> f64 {
        nth(&self.times(n, kind, from), 0)
    }

    /// Returns the times at which host `n` sent a payload matching `fits` to `port`.
    pub(super) fn sent(&self, n: u8, port: u16, fits: impl Fn(&[u8]) -> bool) -> Vec<f64> {
        self.packets
            .iter()
            .filter(|seen| (seen.1, seen.2) == (n, port) && fits(&seen.3))
            .map(|seen| seen.0)
            .collect()
    }

    /// Returns the times at which host `n` started fetching lists.
    pub(super) fn fetches(&self, n: u8) -> Vec<f64> {
        bursts(self.sent(n, session::PORT, |bytes| !bytes.is_empty()), 1.0)
    }

    /// Returns the first time, starting at `from`, at which the size of host `n`'s sampled list was
    /// within `servers`. A host without a list has size 0.
    pub(super) fn lists(&self, n: u8, servers: impl std::ops::RangeBounds<u32>, from: f64) -> f64 {
        let points = &self
            .lists
            .iter()
            .find(|list| list.0 == format!("probe-list {n}"))
            .expect("it is watched")
            .1;
        points
            .iter()
            .find(|point| point.0 >= from && servers.contains(&(point.1 as u32)))
            .map_or(f64::INFINITY, |point| point.0)
    }
}

/// Returns the time at index `place`, or infinity if the event never happened.
pub(super) fn nth(times: &[f64], place: usize) -> f64 {
    times.get(place).copied().unwrap_or(f64::INFINITY)
}

/// Returns the first time of each burst. Bursts are separated by more than `silence` seconds.
pub(super) fn bursts(times: Vec<f64>, silence: f64) -> Vec<f64> {
    (0..times.len())
        .filter(|&i| i == 0 || times[i] - times[i - 1] > silence)
        .map(|i| times[i])
        .collect()
}
