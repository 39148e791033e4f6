//! Runs the metric collectors of a run, either inline or on a worker thread.
//!
//! While nothing queries the collectors, they move to a worker thread and receive events in
//! batches. A query moves them back, after they have processed all pending events. They therefore
//! see the same events in the same order on either thread, and the result is the same. A run whose
//! conditions query them constantly keeps them inline.

use super::timeline::NOTABLE_MAX;
use std::cell::{Cell, OnceCell, RefCell};
use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};
use std::thread::JoinHandle;
use winstorm_base::SimTime;
use winstorm_scenario::HostRef;
use winstorm_scenario::metrics::Collector;
use winstorm_sim::{HostEvent, HostEvents};

/// The number of events per batch: enough to justify waking a thread, and few enough to stay in the
/// CPU cache.
const BATCH: usize = 4096;
/// The maximum number of queued batches, beyond which the run blocks. A replication pull of thirty
/// thousand records fits.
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

/// The collectors of a run, on whichever thread they currently are.
pub(super) struct Collectors {
    inline: OnceCell<CollectorSet>,
    worker: RefCell<Option<CollectorWorker>>,
    may_use_worker: bool,
    /// The number of events since the collectors were last queried.
    events_since_sync: Cell<usize>,
}

struct CollectorWorker {
    batch: HostEventBatch,
    to: SyncSender<HostEventBatch>,
    /// Returns processed batches, so that their memory can be reused.
    spare: Receiver<HostEventBatch>,
    thread: JoinHandle<CollectorSet>,
}

#[derive(Default)]
struct HostEventBatch {
    events: HostEvents,
    /// The [`CollectorNote::index`] for each event.
    indices: Vec<u32>,
}

impl Collectors {
    pub(super) fn new(all: Vec<Box<dyn Collector>>, may_leave: bool) -> Collectors {
        let home = OnceCell::from(CollectorSet { all, ..CollectorSet::default() });
        Collectors {
            inline: home,
            worker: RefCell::default(),
            may_use_worker: may_leave,
            events_since_sync: Cell::default(),
        }
    }

    /// Passes an event to the collectors. `place` is the current length of the timeline. `trace`
    /// receives their notes, but only while they run inline.
    #[inline]
    pub(super) fn on_event(
        &mut self,
        host_event: &HostEvent<'_>,
        place: usize,
        trace: impl FnMut(&str),
    ) {
        if let Some(away) = self.worker.get_mut() {
            away.batch.events.push_copy(host_event);
            away.batch.indices.push(place as u32);
            if away.batch.indices.len() == BATCH {
                let next = away.spare.try_recv().unwrap_or_default();
                // The send fails only if the worker has panicked, and joining it propagates the
                // panic.
                let _ = away.to.send(std::mem::replace(&mut away.batch, next));
            }
        } else if let Some(worker) = self.inline.get_mut() {
            worker.on_event(host_event, place, trace);
            if self.may_use_worker
                && self.events_since_sync.replace(self.events_since_sync.get() + 1) == BATCH
            {
                *self.worker.get_mut() = self.inline.take().map(CollectorWorker::spawn);
            }
        }
    }

    /// Moves the collectors back to this thread once they have processed every event, and returns
    /// them.
    pub(super) fn sync(&self) -> &CollectorSet {
        self.events_since_sync.set(0);
        self.inline
            .get_or_init(|| self.worker.take().map(CollectorWorker::join).unwrap_or_default())
    }

    /// Waits for the collectors to process every event, and takes them out.
    pub(super) fn finish(&mut self) -> CollectorSet {
        self.sync();
        self.inline.take().unwrap_or_default()
    }
}

impl CollectorSet {
    #[inline]
    fn on_event(&mut self, host_event: &HostEvent<'_>, place: usize, mut trace: impl FnMut(&str)) {
        for text in self.all.iter_mut().filter_map(|collector| collector.on_event(host_event)) {
            trace(&text);
            let (at, host) = (host_event.at, HostRef(host_event.host.0));
            match self.notes.len() < NOTABLE_MAX {
                true => self.notes.push(CollectorNote { index: place, at, host, text }),
                false => self.notes_left_out += 1,
            }
        }
    }
}

impl CollectorWorker {
    fn spawn(mut worker: CollectorSet) -> CollectorWorker {
        let ((to, batches), (back, spare)) =
            (sync_channel::<HostEventBatch>(BATCHES_MAX), channel());
        #[expect(clippy::disallowed_methods, reason = "nothing flows back into the run")]
        let thread = std::thread::spawn(move || {
            for mut batch in batches {
                for (host_event, place) in batch.events.iter().zip(batch.indices.drain(..)) {
                    worker.on_event(&host_event, place as usize, |_| ());
                }
                batch.events.clear();
                let _ = back.send(batch);
            }
            worker
        });
        CollectorWorker { batch: HostEventBatch::default(), to, spare, thread }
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
    fn events_on_worker(may_leave: bool, asked_every: u64) -> usize {
        let mut collectors = Collectors::new(vec![Box::<RecordingCollector>::default()], may_leave);
        for n in 1..=100_000 {
            let host_event = HostEvent { at: SimTime(n), host: HostId(0), kind: HostEventKind::Up };
            collectors.on_event(&host_event, n as usize, |_| ());
            if n % asked_every == 0 {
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
