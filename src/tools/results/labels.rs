//! The titles by which metrics are shown and selected.

use winstorm_scenario::metrics::{Catalogue, catalogue};

/// Returns the title of a metric, such as `Lookup time` or `Detection time (outage)`, or its name if
/// the catalogue does not know it.
pub fn metric_label(catalogue: &Catalogue, name: &str) -> String {
    if let Some(id) = name.strip_prefix("events.").and_then(|id| id.parse().ok()) {
        return capitalize(&catalogue::describe_event(id, catalogue.events()));
    }
    let Some(definition) = catalogue.find(name) else { return name.to_string() };
    definition.title_for(&definition.parts(name).unwrap_or_default())
}

/// Returns `text` with its first letter in uppercase.
pub fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map(|c| c.to_uppercase().chain(letters).collect()).unwrap_or_default()
}
