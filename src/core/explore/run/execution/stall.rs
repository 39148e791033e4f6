//! Detects a run that executes events without making progress in simulated time.
//!
//! The rule counts events and never reads a clock, so a run that stalls does so at the same event on
//! every machine.

use std::fmt;
use winstorm_base::figures::grouped;
use winstorm_base::{ActorId, Scheduler, SimDuration, SimTime};
use winstorm_sim::kernel::Kernel;

/// The simulated time that must pass before the limit on events is reached.
const WINDOW: SimDuration = SimDuration::from_millis(100);
/// The limit on the events within one [`WINDOW`], without the allowances below.
const EVENTS_MAX: u64 = 5_000_000;
/// The limit on the packets in transit, without the allowances below. Packets that multiply in a loop
/// would exhaust the memory before they reached the limit on events.
const PACKETS_MAX: u64 = 1_000_000;
/// The additional events allowed for each actor, so that a million hosts can act at once.
const EVENTS_PER_ACTOR: u64 = 50;
/// The most hosts for whose pairs an additional event is allowed, so that all hosts of a subnet can
/// answer each other's broadcasts.
const PAIRED_HOSTS_MAX: usize = 5000;

/// A description of a run that was aborted because it made no progress in simulated time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Stall {
    /// The simulated time at which the run was aborted.
    pub at: SimTime,
    /// The number of events that were executed within the last 100 ms of simulated time.
    pub events: u64,
    /// The name of the host that scheduled the most events at the end. If no host scheduled any,
    /// this is the name of another actor, such as `router core`.
    pub busiest: String,
    /// Whether `busiest` is a host.
    pub is_host: bool,
}

impl fmt::Display for Stall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let at = self.at;
        let events = grouped(self.events);
        let busiest = &self.busiest;
        let (who, advice) = if self.is_host {
            ("the busiest host is", "its timers, and the delays of its network")
        } else {
            ("no host is active; the busiest part of the network is", "for packet loops")
        };
        write!(
            f,
            "the run makes no progress at {at}: {events} events took less than {WINDOW} of simulated \
             time, and {who} {busiest}; check {advice}"
        )
    }
}

/// The state of the detection for one run.
#[derive(Clone, Default)]
pub(crate) struct StallDetector {
    /// The start of the current window.
    since: SimTime,
    /// The number of events dispatched before the current window.
    events_before: u64,
    /// The number of events that each actor had scheduled when the limit was exceeded. Empty until
    /// then.
    scheduled: Vec<u64>,
}

impl StallDetector {
    /// Checks the progress of the run after a batch of events. `names` are the names of all actors,
    /// of which the first `hosts` are hosts. `packets` is the number of packets in transit.
    ///
    /// A stall is reported one batch after the limit is exceeded. That batch shows which host is the
    /// busiest.
    pub(crate) fn check(
        &mut self,
        kernel: &Kernel,
        names: &[String],
        hosts: usize,
        packets: usize,
    ) -> Option<Stall> {
        let at = kernel.now();
        let dispatched = kernel.events_dispatched();
        if at.since(self.since) >= WINDOW {
            *self = StallDetector { since: at, events_before: dispatched, scheduled: Vec::new() };
        }
        let events = dispatched - self.events_before;
        let pairs = hosts.min(PAIRED_HOSTS_MAX).pow(2) as u64;
        let allowance =
            EVENTS_PER_ACTOR * (names.len() - kernel.spare_actors().len()) as u64 + pairs;
        let is_flooded = events > 0 && packets as u64 > PACKETS_MAX + allowance;
        if events <= EVENTS_MAX + allowance && !is_flooded {
            return None;
        }
        let scheduled = |actor: usize| kernel.next_sequence(ActorId(actor as u32));
        if self.scheduled.is_empty() {
            self.scheduled = (0..names.len()).map(scheduled).collect();
            return None;
        }
        let busiest = (0..names.len()).rev().max_by_key(|&actor| {
            let recent = scheduled(actor) - self.scheduled[actor];
            (actor < hosts && recent > 0, recent)
        });
        let busiest = busiest.expect("an actor is busy");
        Some(Stall { at, events, busiest: names[busiest].clone(), is_host: busiest < hosts })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use winstorm_base::Event;
    use winstorm_sim::kernel::Actors;

    /// Actors that repeat each event after as many nanoseconds as its payload says.
    struct Repeating;

    impl Actors for Repeating {
        fn dispatch(&mut self, event: Event, kernel: &mut Kernel) {
            kernel.schedule(
                event.time + SimDuration(event.payload.into()),
                event.target,
                event.payload,
            );
        }
    }

    /// Runs two hosts and a router with the given periods in nanoseconds, for longer than the limit.
    fn stall(periods: [u32; 3]) -> Option<Stall> {
        let (mut kernel, mut detector) = (Kernel::new(), StallDetector::default());
        let names = ["first", "second", "router core"].map(String::from);
        for period in periods {
            let actor = kernel.add_actor();
            kernel.schedule(SimTime::ZERO, actor, period);
        }
        (0..12).find_map(|_| {
            kernel.run_some(SimTime::MAX, EVENTS_MAX / 10, &mut Repeating);
            detector.check(&kernel, &names, 2, 0)
        })
    }

    #[test]
    fn a_stall_names_the_busiest_host_even_if_a_router_is_busier() {
        assert_eq!(stall([50, 10, 5]).unwrap().busiest, "second");
    }

    #[test]
    fn a_stall_without_an_active_host_does_not_call_the_router_a_host() {
        let message = stall([u32::MAX, u32::MAX, 5]).unwrap().to_string();
        assert!(message.contains("the busiest part of the network is router core"), "{message}");
    }

    #[test]
    fn many_hosts_may_answer_each_other_at_once() {
        let (mut kernel, names) = (Kernel::new(), vec![String::new(); 2000]);
        let actors = Vec::from_iter(names.iter().map(|_| kernel.add_actor()));
        kernel.schedule(SimTime::ZERO, actors[0], 1);
        kernel.run_some(SimTime::MAX, 1, &mut Repeating);
        let stalls = |hosts| {
            let mut detector = StallDetector::default();
            (0..2).any(|_| detector.check(&kernel, &names, hosts, 2000 * 2000).is_some())
        };
        assert!(stalls(10) && !stalls(2000));
    }

    #[test]
    fn a_busy_run_that_advances_does_not_stall() {
        assert_eq!(stall([1000, 50, 1000]), None);
    }
}
