//! Actors that a run can take into use later, and the digests that it would have without them.
//!
//! A digest includes the numbers of the actors, and an additional actor renumbers all later ones.
//! A run that gains an actor halfway must nevertheless reach the digest of a run that had the actor
//! from the start. It therefore leaves a gap in the numbers, which does not change the order of
//! events, and keeps one set of digests for each width that the gap can have in the end.

use crate::kernel::event_word;
use std::ops::Range;
use winstorm_base::{ActorId, Digest, Event, EventId};

/// A gap in the numbers of the actors.
#[derive(Clone, Debug)]
pub(crate) struct SpareActors {
    pub(crate) unused: Range<u32>,
    /// The entry at index `n` applies if `n` more actors are taken. If all are taken, the event
    /// loop's own digests apply.
    digests: Vec<Digests>,
}

#[derive(Clone, Debug)]
pub(crate) struct Digests {
    pub of_run: Digest,
    /// Indexed by the actual number of the actor, and extended on demand.
    pub of_actors: Vec<Digest>,
}

impl SpareActors {
    pub(crate) fn new(unused: Range<u32>, so_far: Digests) -> SpareActors {
        SpareActors { digests: vec![so_far; unused.len()], unused }
    }

    /// Takes the first unused actor into use.
    pub(crate) fn take(&mut self) -> ActorId {
        self.digests.remove(0);
        ActorId(self.unused.next().expect("there are digests for each unused actor"))
    }

    /// Adds an event, whose own word is `word`.
    #[inline(never)]
    pub(crate) fn fold_event(&mut self, event: &Event, word: u64) {
        let gap_end = self.unused.end;
        // Nearly all events are between hosts and parts of the network, which precede the gap.
        if event.id.lane().0.max(event.target.0) < gap_end {
            return self.fold(event.target, word);
        }
        for (gap_start, digests) in self.unused.clone().zip(&mut self.digests) {
            let renumber = |ActorId(number)| {
                ActorId(if number < gap_end { number } else { number - (gap_end - gap_start) })
            };
            let id = EventId::new(renumber(event.id.lane()), event.id.sequence());
            let renumbered = Event { id, target: renumber(event.target), ..*event };
            digests.fold(event.target, event_word(&renumbered));
        }
    }

    #[inline(never)]
    pub(crate) fn fold(&mut self, actor: ActorId, word: u64) {
        for digests in &mut self.digests {
            digests.fold(actor, word);
        }
    }

    pub(crate) fn digest(&self) -> Digest {
        self.digests[0].of_run
    }

    pub(crate) fn actor_digest(&self, actor: ActorId) -> Digest {
        self.digests[0].of_actors.get(actor.0 as usize).copied().unwrap_or_default()
    }
}

impl Digests {
    fn fold(&mut self, actor: ActorId, word: u64) {
        let index = actor.0 as usize;
        if index >= self.of_actors.len() {
            self.of_actors.resize(index + 1, Digest::default());
        }
        self.of_actors[index].fold(word);
        self.of_run.fold(word);
    }
}
