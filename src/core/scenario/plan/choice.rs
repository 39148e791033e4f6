//! The links, routers or other parts that a fault names, and its random selection among them.

use super::facts::AffectedPart;
use crate::world::target::Selection;
use winstorm_base::RngStream;

/// The parts on which a fault can act, as in `one of line-*`.
pub struct PartChoice {
    /// The name of each candidate, and what it is.
    candidates: Vec<(String, AffectedPart)>,
    selection: Selection,
}

impl PartChoice {
    pub(crate) fn new(selection: Selection, candidates: Vec<(String, AffectedPart)>) -> PartChoice {
        PartChoice { candidates, selection }
    }

    /// Selects candidates at random, and returns their indices in ascending order.
    pub fn draw(&self, stream: &mut RngStream) -> Box<[u32]> {
        let mut indices = Vec::from_iter(0..self.candidates.len() as u32);
        stream.shuffle(&mut indices);
        indices.truncate(self.selection.count_of(self.candidates.len()));
        indices.sort_unstable();
        indices.into()
    }

    /// Returns the names of the candidates that have the indices `chosen`.
    pub fn names(&self, chosen: &[u32]) -> impl Iterator<Item = &str> {
        chosen.iter().map(|&index| &*self.candidates[index as usize].0)
    }

    /// Returns the candidates that have the indices `chosen`.
    pub fn parts(&self, chosen: &[u32]) -> impl Iterator<Item = &AffectedPart> {
        chosen.iter().map(|&index| &self.candidates[index as usize].1)
    }

    pub(crate) fn is_random(&self) -> bool {
        self.selection != Selection::All
    }

    pub(crate) fn into_parts(self) -> Vec<AffectedPart> {
        self.candidates.into_iter().map(|(_, part)| part).collect()
    }

    /// Describes the parts, each of which is a `noun`: `link a, b`, or `one of the links a, b`.
    pub(crate) fn describe(&self, noun: &str) -> String {
        let names = Vec::from_iter(self.candidates.iter().map(|(name, _)| &**name)).join(", ");
        if !self.is_random() {
            return format!("{noun} {names}");
        }
        let ending = if noun.ends_with("ch") { "es" } else { "s" };
        self.selection.describe(format!("the {noun}{ending} {names}"))
    }

    /// Describes a fault that takes the parts down.
    pub(crate) fn describe_down(&self, noun: &str) -> String {
        let is_plural = self.is_random() && self.selection.count_of(self.candidates.len()) > 1;
        format!("{} {} down", self.describe(noun), if is_plural { "are" } else { "is" })
    }
}
