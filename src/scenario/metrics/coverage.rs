//! State coverage: how often each state machine received each input in each state.

use super::catalogue::Catalogue;
use serde::{Deserialize, Serialize};
use winstorm_base::{CoverageRecorder, StateMachine, hash_path};

/// The state coverage of one run, or the sum over several runs. Empty if none was recorded.
///
/// The value holds only counts. [`Coverage::matrices`] combines them with the declarations of the
/// state machines. In JSON, the value is a list of `[name, layout digest, [count, ...]]`.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Coverage(Vec<MachineCounts>);

/// The name of a state machine, the digest of its states and inputs, and the count of each cell.
/// The digest keeps the counts of another version from being read with the wrong layout.
type MachineCounts = (String, u32, Vec<u64>);

/// The coverage of one state machine.
#[derive(Copy, Clone, Debug)]
pub struct CoverageMatrix<'a> {
    /// The declaration of the state machine.
    pub machine: &'static StateMachine,
    counts: &'a [u64],
}

/// A pair of a state and an input, with its coverage.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
pub struct CoverageCell {
    /// The state before the input was handled.
    pub state: &'static str,
    /// The message or timer.
    pub input: &'static str,
    /// The number of times that the input occurred in the state.
    pub count: u64,
    /// The reason why the cell cannot occur, if it is declared impossible.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub impossible: Option<&'static str>,
}

impl Coverage {
    /// Takes the counts out of `recorder`.
    pub fn take_from(recorder: &CoverageRecorder) -> Coverage {
        let mut coverage = Coverage::default();
        for (machine, counts) in recorder.take() {
            coverage.add(machine.name, layout_of(machine), &counts);
        }
        coverage
    }

    /// Returns `true` if no cell was recorded.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds the counts of `other`. The result does not depend on the order of merging.
    pub fn merge(&mut self, other: &Coverage) {
        for (name, layout, counts) in &other.0 {
            self.add(name, *layout, counts);
        }
    }

    /// Returns the matrix of each state machine that received an input, in the order of the plugins.
    /// Counts whose declaration is not in `catalogue`, or has changed since, are left out.
    pub fn matrices(&self, catalogue: &Catalogue) -> Vec<CoverageMatrix<'_>> {
        let matrix = |&machine: &&'static StateMachine| {
            let place = self.find(machine.name, layout_of(machine)).ok()?;
            let (_, _, counts) = &self.0[place];
            Some(CoverageMatrix { machine, counts })
        };
        catalogue.state_machines().iter().filter_map(matrix).collect()
    }

    fn find(&self, name: &str, layout: u32) -> Result<usize, usize> {
        self.0.binary_search_by_key(&(name, layout), |(name, layout, _)| (name, *layout))
    }

    fn add(&mut self, name: &str, layout: u32, counts: &[u64]) {
        match self.find(name, layout) {
            Err(place) => self.0.insert(place, (name.to_string(), layout, counts.to_vec())),
            Ok(place) => {
                let (_, _, sums) = &mut self.0[place];
                for (sum, count) in sums.iter_mut().zip(counts) {
                    *sum = sum.saturating_add(*count);
                }
            }
        }
    }
}

impl CoverageMatrix<'_> {
    /// Returns the cell of the state and the input with these indices.
    ///
    /// # Panics
    ///
    /// Panics if the state machine has no such state or input.
    pub fn cell(&self, state: usize, input: usize) -> CoverageCell {
        CoverageCell {
            state: self.machine.states[state],
            input: self.machine.inputs[input],
            // A damaged file can hold too few counts.
            count: self.counts.get(self.machine.cell(state, input)).copied().unwrap_or(0),
            impossible: (self.machine.impossible)(state, input),
        }
    }

    /// Iterates over all cells, state by state.
    pub fn cells(&self) -> impl Iterator<Item = CoverageCell> {
        let inputs = self.machine.inputs.len();
        let all = 0..self.machine.states.len() * inputs;
        all.map(move |cell| self.cell(cell / inputs, cell % inputs))
    }

    /// Returns the number of cells that are not declared impossible.
    pub fn possible(&self) -> usize {
        self.cells().filter(|cell| cell.impossible.is_none()).count()
    }

    /// Returns the number of possible cells that occurred.
    pub fn covered(&self) -> usize {
        self.cells().filter(|cell| cell.impossible.is_none() && cell.count > 0).count()
    }

    /// Iterates over the cells that occurred although they are declared impossible. Each is a bug in
    /// the protocol or in its declaration.
    pub fn violations(&self) -> impl Iterator<Item = CoverageCell> {
        self.cells().filter(|cell| cell.impossible.is_some() && cell.count > 0)
    }
}

fn layout_of(machine: &StateMachine) -> u32 {
    hash_path(&[machine.states.join("\n"), machine.inputs.join("\n")].join("\n\n")) as u32
}
