//! What a host waits for beyond the deadlines of its services: steps of programs. Each is an event of its
//! own; what a crash takes away is found missing when its event comes.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

/// A program's next step.
#[derive(Copy, Clone, Debug)]
pub(super) struct Waiting {
    /// Which.
    pub(super) program: usize,
    /// Of which of its lives.
    pub(super) life: u32,
    /// What.
    pub(super) step: ProgramStep,
}

/// What a program does next.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum ProgramStep {
    /// It is ready, or its start has failed.
    Started {
        /// Whether it is ready.
        well: bool,
    },
    /// It has ended, as it was told to.
    Stopped,
    /// It ends without having been told to.
    Crash,
    /// It writes one of its values.
    Write(usize),
}

/// What a host waits for. Bounded by what its programs do.
#[derive(Debug, Default)]
pub(super) struct WaitingList {
    next: u32,
    pub(super) list: BTreeMap<u32, Waiting>,
    /// Came due while the host stood still.
    pub(super) overdue: Vec<u32>,
}

impl WaitingList {
    /// Numbers are handed out in the low 24 bits of an event.
    const NUMBERS: u32 = 1 << 24;

    /// Adds something; its number goes into its event.
    pub(super) fn add(&mut self, what: Waiting) -> u32 {
        loop {
            let number = self.next;
            self.next = (self.next + 1) % WaitingList::NUMBERS;
            if let Entry::Vacant(free) = self.list.entry(number) {
                free.insert(what);
                return number;
            }
        }
    }
}
