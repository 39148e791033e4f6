//! The labels by which reports name the settings of a sweep and the keys that it varies.

use super::sweep::Combination;

/// The keys that mean nothing without the entry to which they belong.
const PREPOSITIONS: [&str; 8] = ["after", "at", "between", "every", "from", "on", "to", "until"];

/// Returns the label of the varied key `axis`, which is one of `axes`.
///
/// The label is the shortest ending of the path that no other axis has, such as `pull_interval`. A
/// key such as `at` keeps its whole path, as in `fault.outage.at`.
pub fn axis_label<'a>(axis: &'a str, axes: &[String]) -> &'a str {
    let mut endings = axis.rmatch_indices('.').map(|(dot, _)| &axis[dot..]).peekable();
    if endings.peek().is_some_and(|last| PREPOSITIONS.contains(&&last[1..])) {
        return axis;
    }
    let is_unique =
        |ending: &&str| axes.iter().all(|other| other == axis || !other.ends_with(ending));
    endings.find(is_unique).map_or(axis, |ending| &ending[1..])
}

impl Combination {
    /// Returns a label for this combination in reports.
    ///
    /// The label lists the value of each varied setting. A value that is a number or a boolean is
    /// preceded by its [`axis_label`], as in `migrate_on = false`. If nothing is varied, the label
    /// lists the overrides instead.
    pub fn label(&self, axes: &[String]) -> String {
        if self.values.is_empty() {
            return if self.overrides.is_empty() {
                "no overrides".to_string()
            } else {
                self.overrides.join(", ")
            };
        }
        let one = |(axis, value): (&String, &String)| {
            if value.starts_with(char::is_alphabetic) && value != "true" && value != "false" {
                return value.clone();
            }
            format!("{} = {value}", axis_label(axis, axes))
        };
        let present = axes.iter().zip(&self.values).filter(|(_, value)| !value.is_empty());
        present.map(one).collect::<Vec<_>>().join(", ")
    }
}
