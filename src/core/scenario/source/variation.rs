//! The one way to ask "what if": a labelled list of edits, which [`Plan::varied`](crate::Plan::varied)
//! applies. Guesses, remedies, failed parts and the actions of an operator are all variations.

use serde::{Deserialize, Serialize};
use std::fmt::Display;
use winstorm_base::SimTime;

/// A change to a scenario.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
pub struct Variation {
    /// A description of the change. The type that holds a variation documents its form.
    pub label: String,
    /// The edits, which are applied in order.
    pub edits: Vec<Edit>,
}

/// One edit of a scenario. Paths are those of `--set`, and values and keys are TOML, so that a command line
/// or a file can repeat any edit.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "edit")]
pub enum Edit {
    /// Sets the value at `path`. A bare word needs no quotes.
    Set { path: String, value: String },
    /// Removes the value at `path`. The entries of a list keep their numbers until all edits are done.
    Remove { path: String },
    /// Appends a fault, given as an inline table.
    AddFault { entry: String },
    /// Appends a step, given as an inline table.
    AddStep { entry: String },
}

/// The first error that edits cause in a scenario.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{0}")]
pub struct InvalidEdit(pub String);

impl Variation {
    /// Creates a variation.
    pub fn new(label: impl Into<String>, edits: impl IntoIterator<Item = Edit>) -> Variation {
        Variation { label: label.into(), edits: edits.into_iter().collect() }
    }

    /// Returns the `path=value` arguments of `--set` that make the change.
    ///
    /// # Panics
    ///
    /// Panics if the variation adds a fault or step, which `--set` cannot do.
    pub fn overrides(&self) -> Vec<String> {
        let assignment = |edit: &Edit| match edit {
            Edit::Set { path, value } => format!("{path}={value}"),
            Edit::Remove { path } => format!("{path}="),
            Edit::AddFault { .. } | Edit::AddStep { .. } => panic!("{edit:?} is no override"),
        };
        self.edits.iter().map(assignment).collect()
    }
}

impl Edit {
    /// Creates an [`Edit::Set`].
    pub fn set(path: impl Into<String>, value: impl Display) -> Edit {
        Edit::Set { path: path.into(), value: value.to_string() }
    }

    /// Creates an [`Edit::Remove`].
    pub fn remove(path: impl Into<String>) -> Edit {
        Edit::Remove { path: path.into() }
    }

    /// Returns the path that this edit sets or removes, unless it adds an entry.
    pub fn path(&self) -> Option<&str> {
        match self {
            Edit::Set { path, .. } | Edit::Remove { path } => Some(path),
            Edit::AddFault { .. } | Edit::AddStep { .. } => None,
        }
    }

    /// Adds a fault that begins at the time `at`, with `keys` such as `power_cut = "node-1"`.
    pub fn fault(at: SimTime, keys: &str) -> Edit {
        Edit::AddFault { entry: entry(at, keys) }
    }

    /// Adds a step at the time `at`, with `keys` such as `shut_down = "node-1"`.
    pub fn step(at: SimTime, keys: &str) -> Edit {
        Edit::AddStep { entry: entry(at, keys) }
    }
}

fn entry(at: SimTime, keys: &str) -> String {
    format!("{{ at = {:?}, {keys} }}", at.since(SimTime::ZERO).to_exact_string())
}
