//! State coverage: the declaration of a state machine's states and inputs, and the counting of the
//! pairs that occur in a run.
//!
//! A *cell* is a pair of a state and an input, which is a received message or an expired timer.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The states and inputs of a state machine. Declare one with [`state_machine!`](crate::state_machine).
#[derive(Debug)]
pub struct StateMachine {
    /// The name that reports show, such as `DHCP client`.
    pub name: &'static str,
    /// The names of the states.
    pub states: &'static [&'static str],
    /// The names of the messages and timers.
    pub inputs: &'static [&'static str],
    /// Takes the indices of a state and an input, and returns the reason why that cell cannot occur.
    /// Returns `None` for a possible cell.
    pub impossible: fn(usize, usize) -> Option<&'static str>,
}

/// The states of a [`StateMachine`]. [`state_machine!`](crate::state_machine) implements this trait.
pub trait MachineState: Copy {
    /// The inputs of the same state machine.
    type Input;

    /// Returns the state machine, and the [index](StateMachine::cell) of this state's cell for `input`.
    fn cell(self, input: Self::Input) -> (&'static StateMachine, usize);
}

/// The number of times that each cell has occurred in one run.
#[derive(Clone, Debug, Default)]
pub struct CellCounts(Vec<(&'static StateMachine, Vec<u64>)>);

/// A handle to the [`CellCounts`] of a run. Clones share the counts. The default records nothing.
#[derive(Clone, Debug, Default)]
pub struct CoverageRecorder(Option<Arc<Mutex<CellCounts>>>);

impl StateMachine {
    /// Returns the index of a cell, given the indices of its state and its input.
    pub fn cell(&self, state: usize, input: usize) -> usize {
        state * self.inputs.len() + input
    }
}

impl PartialEq for StateMachine {
    fn eq(&self, other: &StateMachine) -> bool {
        (self.name, self.states, self.inputs) == (other.name, other.states, other.inputs)
    }
}

impl CellCounts {
    /// Counts one occurrence of `input` in `state`, the state before the input is handled.
    pub fn record<S: MachineState>(&mut self, state: S, input: S::Input) {
        let (machine, cell) = state.cell(input);
        self.counts_of(machine)[cell] += 1;
    }

    fn counts_of(&mut self, machine: &'static StateMachine) -> &mut [u64] {
        let known = self.0.iter().position(|(known, _)| std::ptr::eq(*known, machine));
        let place = known.unwrap_or_else(|| {
            self.0.push((machine, vec![0; machine.states.len() * machine.inputs.len()]));
            self.0.len() - 1
        });
        &mut self.0[place].1
    }
}

impl CoverageRecorder {
    /// Creates a recorder that counts cells.
    pub fn enabled() -> CoverageRecorder {
        CoverageRecorder(Some(Arc::default()))
    }

    /// Returns a recorder that has the same counts so far, but does not share them.
    #[must_use]
    pub fn detached(&self) -> CoverageRecorder {
        CoverageRecorder(self.0.as_deref().map(|counts| Arc::new(lock(counts).clone().into())))
    }

    /// Returns the number of recorders that share these counts, or 0 if nothing is recorded.
    pub fn handle_count(&self) -> usize {
        self.0.as_ref().map_or(0, Arc::strong_count)
    }

    /// Removes and returns the counts of each state machine that has had an input. The counts are
    /// indexed by [`StateMachine::cell`].
    pub fn take(&self) -> Vec<(&'static StateMachine, Vec<u64>)> {
        self.0.as_deref().map_or(Vec::new(), |counts| std::mem::take(&mut lock(counts).0))
    }

    #[inline(always)]
    pub(crate) fn with(&self, record: impl FnOnce(&mut CellCounts)) {
        // A separate function keeps the code that classifies inputs out of the hot paths.
        #[cold]
        #[inline(never)]
        fn call(counts: &Mutex<CellCounts>, record: impl FnOnce(&mut CellCounts)) {
            record(&mut lock(counts));
        }
        if let Some(counts) = &self.0 {
            call(counts, record);
        }
    }
}

/// A run has one thread. The mutex exists only so that an outbox can be sent to another thread.
fn lock(counts: &Mutex<CellCounts>) -> MutexGuard<'_, CellCounts> {
    counts.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Declares a [`StateMachine`], with one enum for its states and one for its inputs.
///
/// `impossible` lists patterns of `(state, input)` with the reason why those cells cannot occur. The
/// variants of both enums are in scope there, so a state and an input must not share a name. The
/// items are visible throughout the crate.
///
/// # Example
///
/// ```
/// use winstorm_base::{Outbox, state_machine};
///
/// state_machine! {
///     static CLIENT = "time client";
///     enum State { Idle = "idle", Waiting = "waiting" }
///     enum Input { Reply = "reply", Timeout = "timeout" }
///     impossible { (Idle, Timeout) => "The timer runs only while a request is unanswered." }
/// }
///
/// let out = Outbox::<()>::default();
/// out.cover(|cells| cells.record(State::Waiting, Input::Reply));
/// assert!((CLIENT.impossible)(0, 1).is_some());
/// ```
#[macro_export]
macro_rules! state_machine {
    (
        $(#[$doc:meta])* static $machine:ident = $name:literal;
        enum $states:ident { $($state:ident = $state_name:literal),+ $(,)? }
        enum $inputs:ident { $($input:ident = $input_name:literal),+ $(,)? }
        impossible { $($cells:pat $(if $guard:expr)? => $reason:expr),* $(,)? }
    ) => {
        #[derive(Copy, Clone, PartialEq, Eq, Debug)]
        pub(crate) enum $states { $($state),+ }

        #[derive(Copy, Clone, PartialEq, Eq, Debug)]
        pub(crate) enum $inputs { $($input),+ }

        $(#[$doc])*
        pub(crate) static $machine: $crate::StateMachine = $crate::StateMachine {
            name: $name,
            states: &[$($state_name),+],
            inputs: &[$($input_name),+],
            impossible: |state, input| {
                use {$inputs::*, $states::*};
                let cell = ([$($state),+][state], [$($input),+][input]);
                $(if matches!(cell, $cells $(if $guard)?) {
                    return Some($reason);
                })*
                let _ = cell; // The list of impossible cells may be empty.
                None
            },
        };

        impl $crate::MachineState for $states {
            type Input = $inputs;

            fn cell(self, input: $inputs) -> (&'static $crate::StateMachine, usize) {
                (&$machine, $machine.cell(self as usize, input as usize))
            }
        }
    };
}
