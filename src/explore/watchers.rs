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
use winstorm_scenario::metrics::Watcher;
use winstorm_sim::{Happening, Happenings};

/// The number of events per batch: enough to justify waking a thread, and few enough to stay in the
/// CPU cache.
const BATCH: usize = 4096;
/// The maximum number of queued batches, beyond which the run blocks. A replication pull of thirty
/// thousand records fits.
const BATCHES_MAX: usize = 32;

/// A collector's note for the timeline.
pub(super) struct WatchersNote {
    /// The number of other timeline events that precede this note.
    pub place: usize,
    pub at: SimTime,
    pub host: HostRef,
    pub text: String,
}

/// The collectors and the notes that they have produced.
#[derive(Default)]
pub(super) struct WatcherCrew {
    pub all: Vec<Box<dyn Watcher>>,
    pub notes: Vec<WatchersNote>,
    pub notes_left_out: u64,
}

/// The collectors of a run, on whichever thread they currently are.
pub(super) struct Watchers {
    home: OnceCell<WatcherCrew>,
    away: RefCell<Option<CrewAway>>,
    may_leave: bool,
    /// The number of events since the collectors were last queried.
    unasked: Cell<usize>,
}

struct CrewAway {
    batch: HappeningBatch,
    to: SyncSender<HappeningBatch>,
    /// Returns processed batches, so that their memory can be reused.
    spare: Receiver<HappeningBatch>,
    thread: JoinHandle<WatcherCrew>,
}

#[derive(Default)]
struct HappeningBatch {
    happenings: Happenings,
    /// The [`WatchersNote::place`] for each event.
    places: Vec<u32>,
}

impl Watchers {
    pub(super) fn new(all: Vec<Box<dyn Watcher>>, may_leave: bool) -> Watchers {
        let home = OnceCell::from(WatcherCrew { all, ..WatcherCrew::default() });
        Watchers { home, away: RefCell::default(), may_leave, unasked: Cell::default() }
    }

    /// Passes an event to the collectors. `place` is the current length of the timeline. `trace`
    /// receives their notes, but only while they run inline.
    #[inline]
    pub(super) fn hear(
        &mut self,
        happening: &Happening<'_>,
        place: usize,
        trace: impl FnMut(&str),
    ) {
        if let Some(away) = self.away.get_mut() {
            away.batch.happenings.keep(happening);
            away.batch.places.push(place as u32);
            if away.batch.places.len() == BATCH {
                let next = away.spare.try_recv().unwrap_or_default();
                // The send fails only if the worker has panicked, and joining it propagates the
                // panic.
                let _ = away.to.send(std::mem::replace(&mut away.batch, next));
            }
        } else if let Some(crew) = self.home.get_mut() {
            crew.hear(happening, place, trace);
            if self.may_leave && self.unasked.replace(self.unasked.get() + 1) == BATCH {
                *self.away.get_mut() = self.home.take().map(CrewAway::of);
            }
        }
    }

    /// Moves the collectors back to this thread once they have processed every event, and returns
    /// them.
    pub(super) fn call_home(&self) -> &WatcherCrew {
        self.unasked.set(0);
        self.home.get_or_init(|| self.away.take().map(CrewAway::join).unwrap_or_default())
    }

    /// Waits for the collectors to process every event, and takes them out.
    pub(super) fn dismiss(&mut self) -> WatcherCrew {
        self.call_home();
        self.home.take().unwrap_or_default()
    }
}

impl WatcherCrew {
    #[inline]
    fn hear(&mut self, happening: &Happening<'_>, place: usize, mut trace: impl FnMut(&str)) {
        for text in self.all.iter_mut().filter_map(|watcher| watcher.happened(happening)) {
            trace(&text);
            let (at, host) = (happening.at, HostRef(happening.host.0));
            match self.notes.len() < NOTABLE_MAX {
                true => self.notes.push(WatchersNote { place, at, host, text }),
                false => self.notes_left_out += 1,
            }
        }
    }
}

impl CrewAway {
    fn of(mut crew: WatcherCrew) -> CrewAway {
        let ((to, batches), (back, spare)) =
            (sync_channel::<HappeningBatch>(BATCHES_MAX), channel());
        #[expect(clippy::disallowed_methods, reason = "nothing flows back into the run")]
        let thread = std::thread::spawn(move || {
            for mut batch in batches {
                for (happening, place) in batch.happenings.iter().zip(batch.places.drain(..)) {
                    crew.hear(&happening, place as usize, |_| ());
                }
                batch.happenings.clear();
                let _ = back.send(batch);
            }
            crew
        });
        CrewAway { batch: HappeningBatch::default(), to, spare, thread }
    }

    fn join(self) -> WatcherCrew {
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
    use winstorm_sim::{HostId, What};

    /// A collector that records the time of each event and the thread that received it.
    #[derive(Default)]
    struct Diary(Vec<(SimTime, ThreadId)>);

    impl Watcher for Diary {
        fn happened(&mut self, happening: &Happening<'_>) -> Option<String> {
            self.0.push((happening.at, std::thread::current().id()));
            happening.at.0.is_multiple_of(1000).then(|| happening.at.0.to_string())
        }

        fn end(&mut self, _: SimTime, _: &mut Readings) {}
    }

    fn diary(crew: &WatcherCrew) -> &[(SimTime, ThreadId)] {
        &(&*crew.all[0] as &dyn Any).downcast_ref::<Diary>().expect("the only one").0
    }

    /// Returns how many of 100,000 events are processed on the worker thread.
    fn heard_away(may_leave: bool, asked_every: u64) -> usize {
        let mut watchers = Watchers::new(vec![Box::<Diary>::default()], may_leave);
        for n in 1..=100_000 {
            let happening = Happening { at: SimTime(n), host: HostId(0), what: What::Up };
            watchers.hear(&happening, n as usize, |_| ());
            if n % asked_every == 0 {
                assert_eq!(diary(watchers.call_home()).len() as u64, n);
            }
        }
        let crew = watchers.dismiss();
        assert!(diary(&crew).iter().map(|it| it.0.0).eq(1..=100_000));
        assert!(crew.notes.iter().map(|it| it.place).eq((1000..=100_000).step_by(1000)));
        diary(&crew).iter().filter(|it| it.1 != std::thread::current().id()).count()
    }

    #[test]
    fn they_leave_while_nobody_asks_and_miss_nothing() {
        assert!(heard_away(true, 30_001) > 80_000);
        assert_eq!((heard_away(true, 1000), heard_away(false, 30_001)), (0, 0));
    }
}
