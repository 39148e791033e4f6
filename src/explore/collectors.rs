//! Runs the metric collectors of a run, either inline or on a worker thread.
//!
//! While nothing queries the collectors, they move to a worker thread and receive events in
//! batches. A query moves them back, after they have processed all pending events. They therefore
//! see the same events in the same order on either thread, and the result is the same. A run whose
//! conditions query them constantly keeps them inline.

use super::timeline::NOTABLE_MAX;
use std::mem::{replace, take};
use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};
use std::thread::JoinHandle;
use winstorm_base::SimTime;
use winstorm_scenario::HostRef;
use winstorm_scenario::metrics::Collector;
use winstorm_sim::{HostEvent, HostEvents};

/// The number of events sent to the worker thread at once. A batch of this size is large enough to
/// justify waking the thread, and small enough to stay in the CPU cache.
const BATCH: usize = 4096;
/// The maximum number of event batches waiting for the worker thread. When the queue is full, the
/// simulation blocks until there is room. The limit is large enough to hold the events of a
/// replication pull of thirty thousand records.
const BATCHES_MAX: usize = 32;

/// A collector's note for the timeline.
pub(super) struct CollectorNote {
    /// The number of other timeline events that precede this note.
    pub index: usize,
    pub at: SimTime,
    pub host: HostRef,
    pub text: String,
}

/// The collectors and the notes that they have produced.
#[derive(Default)]
pub(super) struct CollectorSet {
    pub all: Vec<Box<dyn Collector>>,
    pub notes: Vec<CollectorNote>,
    pub notes_left_out: u64,
}

/// The metric collectors of a run. They move between the simulation's thread and a worker thread.
pub(super) struct Collectors {
    state: CollectorState,
    may_use_worker: bool,
}

enum CollectorState {
    /// The collectors run on the simulation's thread. `unqueried` is the number of events since
    /// their results were last requested.
    Inline { set: CollectorSet, unqueried: usize },
    /// The collectors run on the worker thread.
    Worker(CollectorWorker),
}

impl CollectorState {
    fn inline(set: CollectorSet) -> CollectorState {
        CollectorState::Inline { set, unqueried: 0 }
    }
}

struct CollectorWorker {
    batch: HostEventBatch,
    to: SyncSender<HostEventBatch>,
    /// The channel on which the worker thread sends back processed batches, so that their memory
    /// can be reused.
    spare: Receiver<HostEventBatch>,
    thread: JoinHandle<CollectorSet>,
}

#[derive(Default)]
struct HostEventBatch {
    events: HostEvents,
    /// For each event in the batch, the length of the timeline when the event occurred. This
    /// becomes the [`CollectorNote::index`] of any note about the event.
    indices: Vec<u32>,
}

impl Collectors {
    pub(super) fn new(all: Vec<Box<dyn Collector>>, may_use_worker: bool) -> Collectors {
        let set = CollectorSet { all, ..CollectorSet::default() };
        Collectors { state: CollectorState::inline(set), may_use_worker }
    }

    /// Passes an event to the metric collectors. `index` is the current length of the timeline.
    ///
    /// `trace` is called with each note that the collectors produce, unless they are running on the
    /// worker thread.
    #[inline]
    pub(super) fn on_event(
        &mut self,
        host_event: &HostEvent<'_>,
        index: usize,
        trace: impl FnMut(&str),
    ) {
        match &mut self.state {
            CollectorState::Worker(worker) => worker.push(host_event, index),
            CollectorState::Inline { set, unqueried } => {
                set.on_event(host_event, index, trace);
                *unqueried += 1;
                if self.may_use_worker && *unqueried > BATCH {
                    self.state = CollectorState::Worker(CollectorWorker::spawn(take(set)));
                }
            }
        }
    }

    /// Moves the collectors back to this thread once they have processed every event, and returns
    /// them.
    pub(super) fn sync(&mut self) -> &mut CollectorSet {
        let set = match replace(&mut self.state, CollectorState::inline(CollectorSet::default())) {
            CollectorState::Inline { set, .. } => set,
            CollectorState::Worker(worker) => worker.join(),
        };
        self.state = CollectorState::inline(set);
        let CollectorState::Inline { set, .. } = &mut self.state else { unreachable!() };
        set
    }

    /// Waits for the collectors to process every event, and takes them out.
    pub(super) fn finish(&mut self) -> CollectorSet {
        take(self.sync())
    }
}

impl CollectorSet {
    #[inline]
    fn on_event(&mut self, host_event: &HostEvent<'_>, index: usize, mut trace: impl FnMut(&str)) {
        for text in self.all.iter_mut().filter_map(|collector| collector.on_event(host_event)) {
            trace(&text);
            let (at, host) = (host_event.at, HostRef(host_event.host.0));
            match self.notes.len() < NOTABLE_MAX {
                true => self.notes.push(CollectorNote { index, at, host, text }),
                false => self.notes_left_out += 1,
            }
        }
    }
}

impl CollectorWorker {
    fn spawn(mut set: CollectorSet) -> CollectorWorker {
        let (to, batches) = sync_channel::<HostEventBatch>(BATCHES_MAX);
        let (back, spare) = channel();
        #[expect(clippy::disallowed_methods, reason = "nothing flows back into the run")]
        let thread = std::thread::spawn(move || {
            for mut batch in batches {
                for (host_event, index) in batch.events.iter().zip(batch.indices.drain(..)) {
                    set.on_event(&host_event, index as usize, |_| ());
                }
                batch.events.clear();
                // The receiver is gone if the run was dropped without joining the worker.
                let _ = back.send(batch);
            }
            set
        });
        CollectorWorker { batch: HostEventBatch::default(), to, spare, thread }
    }

    #[inline]
    fn push(&mut self, host_event: &HostEvent<'_>, index: usize) {
        self.batch.events.push_copy(host_event);
        self.batch.indices.push(index as u32);
        if self.batch.indices.len() == BATCH {
            let next = self.spare.try_recv().unwrap_or_default();
            // The send fails only if the worker has panicked, and joining it propagates the panic.
            let _ = self.to.send(replace(&mut self.batch, next));
        }
    }

    fn join(self) -> CollectorSet {
        let _ = self.to.send(self.batch);
        drop(self.to);
        self.thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::any::Any;
    use std::thread::ThreadId;
    use winstorm_scenario::metrics::Readings;
    use winstorm_sim::{HostEventKind, HostId};

    /// A collector that records the time of each event and the thread that received it.
    #[derive(Default)]
    struct RecordingCollector(Vec<(SimTime, ThreadId)>);

    impl Collector for RecordingCollector {
        fn on_event(&mut self, host_event: &HostEvent<'_>) -> Option<String> {
            self.0.push((host_event.at, std::thread::current().id()));
            host_event.at.0.is_multiple_of(1000).then(|| host_event.at.0.to_string())
        }

        fn end(&mut self, _: SimTime, _: &mut Readings) {}
    }

    fn recorded(worker: &CollectorSet) -> &[(SimTime, ThreadId)] {
        &(&*worker.all[0] as &dyn Any).downcast_ref::<RecordingCollector>().expect("the only one").0
    }

    /// Returns how many of 100,000 events are processed on the worker thread.
    fn events_on_worker(may_use_worker: bool, query_every: u64) -> usize {
        let mut collectors =
            Collectors::new(vec![Box::<RecordingCollector>::default()], may_use_worker);
        for n in 1..=100_000 {
            let host_event = HostEvent { at: SimTime(n), host: HostId(0), kind: HostEventKind::Up };
            collectors.on_event(&host_event, n as usize, |_| ());
            if n % query_every == 0 {
                assert_eq!(recorded(collectors.sync()).len() as u64, n);
            }
        }
        let worker = collectors.finish();
        assert!(recorded(&worker).iter().map(|it| it.0.0).eq(1..=100_000));
        assert!(worker.notes.iter().map(|it| it.index).eq((1000..=100_000).step_by(1000)));
        recorded(&worker).iter().filter(|it| it.1 != std::thread::current().id()).count()
    }

    #[test]
    fn collectors_move_to_the_worker_when_not_queried_and_miss_no_event() {
        assert!(events_on_worker(true, 30_001) > 80_000);
        assert_eq!((events_on_worker(true, 1000), events_on_worker(false, 30_001)), (0, 0));
    }
}
