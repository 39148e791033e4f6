//! The scheduled steps of a host's programs. Each step has its own event. A crash removes the steps
//! but not their events, which are then ignored.

use winstorm_base::SortedMap;
use winstorm_base::sorted_map::Entry;

/// A program's next step.
#[derive(Copy, Clone, Debug)]
pub(crate) struct PendingProgramStep {
    /// The program's index on its host.
    pub(crate) program: usize,
    /// The program's generation when the step was scheduled.
    pub(crate) generation: u32,
    pub(crate) step: ProgramStep,
}

/// An action scheduled for a program.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum ProgramStep {
    /// The program finishes starting.
    Started {
        /// Whether the start succeeded.
        succeeds: bool,
    },
    /// The program exits after a stop request.
    Stopped,
    /// The program exits unexpectedly.
    Crash,
    /// The program performs one of its configured writes. The index refers to the program's
    /// registry writes followed by its file writes, numbered as one list.
    Write(usize),
}

/// The scheduled steps of a host's programs, keyed by step number.
///
/// The collection needs no size limit, because the programs' configuration determines how many
/// steps can be pending.
#[derive(Clone, Debug, Default)]
pub(crate) struct PendingProgramSteps {
    next: u32,
    pub(crate) list: SortedMap<u32, PendingProgramStep>,
    /// The numbers of the steps that became due while the host was paused.
    pub(crate) overdue: Vec<u32>,
}

impl PendingProgramSteps {
    /// The number of distinct step numbers. A step number must fit in the low 24 bits of an event
    /// payload.
    const NUMBERS: u32 = 1 << 24;

    /// Adds a step and returns the number to put in its event payload.
    pub(crate) fn add(&mut self, step: PendingProgramStep) -> u32 {
        loop {
            let number = self.next;
            self.next = (self.next + 1) % PendingProgramSteps::NUMBERS;
            if let Entry::Vacant(free) = self.list.entry(number) {
                free.insert(step);
                return number;
            }
        }
    }
}
