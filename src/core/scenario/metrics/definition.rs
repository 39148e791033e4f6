//! Metric definitions: name, title, description, unit and preferred direction.
//!
//! A [`Metric`] can only be created from its [`MetricDefinition`], so the code that records a metric
//! also documents it. Each module declares its metrics in one `metrics!` list, and
//! [`super::catalogue`] combines the lists for lookup.
//!
//! A name is a pattern. An uppercase part is a placeholder for something in the scenario
//! (`fault.LABEL.detection_time`). A placeholder that ends in `?` is omitted if the scenario has only
//! one such thing (`cluster.CLUSTER?.downtime`).

use super::distribution::{Distribution, Summary};
use super::values::Metric;
pub use super::values::slug;
use crate::plan::fault::FaultPlan;
use crate::plan::scenario_plan::Plan;
use serde::Serialize;
use winstorm_base::SimDuration;

/// The preferred direction of a metric.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, ts_rs::TS)]
#[serde(rename_all = "lowercase")]
pub enum Better {
    /// Less is better.
    Less,
    /// More is better.
    More,
    /// The metric is informational; neither direction is better.
    Neither,
}

/// When the short summary of a run or sweep shows a metric. A metric that an expectation names is
/// shown too, if there is room.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Prominence {
    /// The metric is shown if it is not zero, because it counts harm.
    Cost,
    /// The metric is shown whenever it was recorded.
    Headline,
    /// The metric is shown if it is a lower bound, because the period that it measures has not ended.
    Unfinished,
    /// The metric appears only in the full summary and in the output files.
    Verbose,
}

/// Returns the reason why a plan can never record a metric, or `None` if it can. The second
/// argument holds the faults that the metric's name refers to.
pub type MetricRequirement = fn(&Plan, &[&FaultPlan]) -> Option<&'static str>;

/// The static description of a metric.
#[derive(Copy, Clone)]
pub struct MetricDefinition {
    /// The name pattern, which may contain uppercase placeholders.
    pub name: &'static str,
    /// The title in reports, such as `Downtime of group "{GROUP}"`. The title of a count names what
    /// is counted, because reports print a count without a unit. See [`Self::title_for`].
    pub title: &'static str,
    /// Whether the metric is a distribution with one value per occurrence, rather than a single
    /// number.
    pub each: bool,
    /// Whether the value may decrease or disappear during a run. Examples are a ratio, a count of
    /// open problems and the time of the last change. If `false`, the value only grows.
    pub may_fall: bool,
    /// Whether the metric measures incidents, such as outages, so that a run without any counts as zero.
    /// This applies only to a run that could have seen one; see [`super::Readings::examined`].
    pub of_incidents: bool,
    /// The unit: `s`, `%`, `1` for a plain count, or the name of the thing counted.
    pub unit: &'static str,
    /// The preferred direction of the value.
    pub better: Better,
    /// The precondition for the metric to be recorded.
    pub needs: MetricRequirement,
    /// When the short summary shows the metric.
    pub prominence: Prominence,
    /// A description for users, in complete sentences.
    pub what: &'static str,
}

/// Two definitions are equal if they have the same name. Metric names are unique within a list of
/// plugins.
impl PartialEq for MetricDefinition {
    fn eq(&self, other: &MetricDefinition) -> bool {
        self.name == other.name
    }
}

impl Eq for MetricDefinition {}

impl std::fmt::Debug for MetricDefinition {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name)
    }
}

/// Declares metrics. Generates a static for each definition, and the list `METRICS` of all
/// definitions.
///
/// An entry has the form `ID = "name", "Title", "unit", Better, requirement, "Description.";`.
/// Write `each` before the name if the metric is a distribution, or `latest` if its value may
/// decrease. Add `incident` if a run without a value can count as zero.
/// Write `Headline,`, `Cost,` or `Unfinished,` before the description to show the metric in
/// the short summary (see [`Prominence`]).
///
/// `requirement` names a [`MetricRequirement`] function: `always`, `has_lookups`, or any such
/// function that is in scope.
#[doc(hidden)]
#[macro_export]
macro_rules! __metrics {
    (@is each each $(incident)?) => { true };
    (@is latest latest $(incident)?) => { true };
    (@is incident $(each)? $(latest)? incident) => { true };
    (@is $flag:ident $(each)? $(latest)? $(incident)?) => { false };
    (@prominence) => { $crate::metrics::definition::Prominence::Verbose };
    (@prominence $variant:ident) => { $crate::metrics::definition::Prominence::$variant };
    ($(
        $id:ident = $($kind:ident)* $name:literal, $title:literal, $unit:literal, $better:ident,
            $needs:ident, $($prominence:ident,)? $what:literal;
    )*) => {
        $(
            #[doc = $what]
            #[allow(unreachable_pub, reason = "the macro is also used in private modules")]
            pub static $id: $crate::metrics::definition::MetricDefinition =
                $crate::metrics::definition::MetricDefinition {
                    name: $name,
                    title: $title,
                    prominence: $crate::metrics::definition::metrics!(@prominence $($prominence)?),
                    each: $crate::metrics::definition::metrics!(@is each $($kind)*),
                    may_fall: $crate::metrics::definition::metrics!(@is latest $($kind)*),
                    of_incidents: $crate::metrics::definition::metrics!(@is incident $($kind)*),
                    unit: $unit,
                    better: $crate::metrics::definition::Better::$better,
                    needs: {
                        #[allow(unused_imports)]
                        use $crate::metrics::requirements::*;
                        $needs
                    },
                    what: $what,
                };
        )*
        /// All metrics defined in this module.
        #[allow(unreachable_pub, reason = "the macro is also used in private modules")]
        pub static METRICS: &[&$crate::metrics::definition::MetricDefinition] = &[$(&$id),*];
    };
}
#[doc(inline)]
pub use __metrics as metrics;

impl MetricDefinition {
    /// Creates a single-valued metric. `parts` fill the name's placeholders in order; empty parts
    /// are omitted.
    ///
    /// # Panics
    ///
    /// Panics if the metric is declared as a distribution.
    pub fn count(&self, parts: &[&str], value: f64) -> Metric {
        assert!(!self.each, "{} is a distribution", self.name);
        self.constant(parts, value)
    }

    /// Creates the metric of a run without incidents. A distribution has no values, and all its
    /// statistics are zero.
    pub(super) fn zero(&self, parts: &[&str]) -> Metric {
        assert!(self.of_incidents, "{} is not declared with `incident`", self.name);
        Metric { n: u64::from(!self.each), ..self.constant(parts, 0.0) }
    }

    fn constant(&self, parts: &[&str], value: f64) -> Metric {
        let (min, p50, p90, p99, max) = (value, value, value, value, value);
        let name = self.named(parts);
        let unit = self.unit.into();
        Metric { name, unit, n: 1, min, p50, p90, p99, max, ..Metric::default() }
    }

    /// Creates a single-valued metric from the length of an interval, or a sum of lengths. The
    /// metric is a lower bound if `is_open`, which means that the run ended before the interval.
    pub fn time(&self, parts: &[&str], length: SimDuration, is_open: bool) -> Metric {
        Metric { is_lower_bound: is_open, ..self.count(parts, length.as_secs_f64()) }
    }

    /// Creates a metric that summarizes a distribution, or returns `None` if the distribution is
    /// empty.
    ///
    /// # Panics
    ///
    /// Panics unless the metric is declared as a distribution with the unit `s`.
    pub fn summarize(&self, parts: &[&str], values: &Distribution) -> Option<Metric> {
        assert!(self.each && self.unit == "s", "{} is not a distribution of times", self.name);
        let Summary { count: n, figures: [min, p50, p90, p99, max], dispersion } =
            values.summary()?;
        let name = self.named(parts);
        let unit = self.unit.into();
        let dispersion = Some(Box::new(dispersion));
        let is_lower_bound = values.is_lower_bound();
        Some(Metric { name, unit, n, min, p50, p90, p99, max, is_lower_bound, dispersion })
    }

    /// Returns the name with its placeholders replaced by `parts`.
    pub fn named(&self, parts: &[&str]) -> String {
        if parts.is_empty() {
            return self.name.to_string();
        }
        let mut parts = parts.iter();
        let mut name = String::with_capacity(self.name.len() + parts.len() * 16);
        for word in self.name.split(['.']) {
            let word = if is_placeholder(word) { parts.next().unwrap_or(&word) } else { word };
            if !name.is_empty() && !word.is_empty() {
                name.push('.');
            }
            name.push_str(word);
        }
        name
    }

    /// Returns the title of the metric whose placeholders have the values `parts`.
    ///
    /// A value replaces its placeholder in braces. Values that the title does not mention follow in
    /// parentheses, as in `Convergence time (outage)`. Empty values are omitted.
    pub fn title_for(&self, parts: &[&str]) -> String {
        let mut title = self.title.to_string();
        let mut others = Vec::new();
        for (placeholder, &part) in self.placeholders().zip(parts) {
            let placeholder = format!("{{{placeholder}}}");
            if self.title.contains(&placeholder) {
                title = title.replace(&placeholder, part);
            } else if !part.is_empty() {
                others.push(part);
            }
        }
        if others.is_empty() { title } else { format!("{title} ({})", others.join(", ")) }
    }

    /// Returns the title with the names of its required placeholders, such as
    /// `Convergence time (LABEL)`.
    pub fn display_title(&self) -> String {
        let placeholders = self.name.split('.').filter(|word| is_placeholder(word));
        let required = placeholders.map(|word| if word.ends_with('?') { "" } else { word });
        self.title_for(&Vec::from_iter(required))
    }

    /// Returns `true` if `text` could be the title of a metric with this definition. Case and
    /// punctuation are ignored.
    pub(super) fn matches_title(&self, text: &str) -> bool {
        let text = slug(text);
        let (start, rest) = self.title.split_once('{').unwrap_or((self.title, ""));
        let start = slug(start);
        let end = slug(rest.split_once('}').map_or("", |(_, end)| end));
        let is_open = self.placeholders().next().is_some();
        text == start || is_open && text.starts_with(&(start + "-")) && text.contains(&end)
    }

    /// Matches `name` against the pattern and returns the placeholder values, or `None` if it does
    /// not match. An omitted placeholder yields an empty string. The first value may contain dots.
    pub fn parts<'a>(&self, name: &'a str) -> Option<Vec<&'a str>> {
        // Fast path: most candidates differ before the first placeholder, which is never the first
        // word.
        let pairs = self.name.bytes().zip(name.bytes());
        if pairs.take_while(|(own, _)| !own.is_ascii_uppercase()).any(|(own, other)| own != other) {
            return None;
        }
        let last_dot = self.name.bytes().rposition(|byte| byte == b'.');
        let last = &self.name[last_dot.map_or(0, |dot| dot + 1)..];
        if !is_placeholder(last) && !name.ends_with(last) {
            return None;
        }
        let pattern: Vec<&str> = self.name.split('.').collect();
        let mut parts = Vec::new();
        match_pattern(&pattern, name, &mut parts).then_some(parts)
    }

    /// Returns `true` if some name matches both this pattern and that of `other`.
    pub(crate) fn overlaps(&self, other: &MetricDefinition) -> bool {
        let words = |name: &'static str| Vec::from_iter(name.split('.'));
        self.name.bytes().next() == other.name.bytes().next()
            && patterns_overlap(&words(self.name), &words(other.name))
    }

    /// Returns `true` if the name of this metric could begin with the text `start`. Case and
    /// punctuation are ignored. A placeholder matches any text.
    pub fn may_begin(&self, start: &str) -> bool {
        let start = slug(start);
        let known: Vec<&str> =
            self.name.split('.').take_while(|word| !is_placeholder(word)).collect();
        let known = slug(&known.join("."));
        let open = self.placeholders().next().is_some();
        known.starts_with(&start) || open && start.starts_with(&(known + "-"))
    }

    /// Returns the pattern's placeholders, such as `LABEL`.
    pub fn placeholders(&self) -> impl Iterator<Item = &'static str> {
        let words = self.name.split('.').filter(|word| is_placeholder(word));
        words.map(|word| word.trim_end_matches('?'))
    }

    /// Returns `true` if the metric appears in a run's results only after the thing it counts has
    /// occurred, such as a particular event or violation. For such a metric, a missing value means
    /// zero.
    pub fn is_counted_when_seen(&self) -> bool {
        !self.of_incidents && self.name.rsplit('.').next().is_some_and(is_placeholder)
    }

    /// Returns `true` if the metric is a plain run-wide count, with no placeholders.
    pub fn is_counter(&self) -> bool {
        self.unit == "1" && !self.name.bytes().any(|byte| byte.is_ascii_uppercase())
    }

    /// Returns the pattern in display form, such as `cluster.[CLUSTER.]downtime`.
    pub fn display_pattern(&self) -> String {
        let shown = |word: &str| match word.strip_suffix('?') {
            Some(optional) => format!("[{optional}.]"),
            None => format!("{word}."),
        };
        let text: String = self.name.split('.').map(shown).collect();
        text.trim_end_matches('.').to_string()
    }
}

fn is_placeholder(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_uppercase())
}

/// Returns `true` if some metric name matches both patterns. A placeholder matches one or more
/// words, and an optional placeholder matches zero or more.
fn patterns_overlap(a: &[&str], b: &[&str]) -> bool {
    let without_optional = |a: &[&str], b| {
        a.first().is_some_and(|word| word.ends_with('?')) && patterns_overlap(&a[1..], b)
    };
    without_optional(a, b)
        || without_optional(b, a)
        || match (a, b) {
            ([x, rest_a @ ..], [y, rest_b @ ..]) => {
                let (open_a, open_b) = (is_placeholder(x), is_placeholder(y));
                (open_a || open_b || x == y) && patterns_overlap(rest_a, rest_b)
                    || open_a && patterns_overlap(a, rest_b)
                    || open_b && patterns_overlap(rest_a, b)
            }
            _ => a.is_empty() && b.is_empty(),
        }
}

fn match_pattern<'a>(pattern: &[&str], name: &'a str, parts: &mut Vec<&'a str>) -> bool {
    let Some((&word, rest)) = pattern.split_first() else { return false };
    if !is_placeholder(word) {
        return match name.strip_prefix(word) {
            Some("") => rest.is_empty(),
            Some(more) => {
                more.strip_prefix('.').is_some_and(|more| match_pattern(rest, more, parts))
            }
            None => false,
        };
    }
    if rest.is_empty() {
        parts.push(name);
        return !name.is_empty();
    }
    // The longest value comes first, because only the first placeholder of a name can have dots.
    let filled = parts.len();
    for (at, _) in name.rmatch_indices('.').filter(|(at, _)| *at > 0) {
        parts.push(&name[..at]);
        if match_pattern(rest, &name[at + 1..], parts) {
            return true;
        }
        parts.truncate(filled);
    }
    parts.push("");
    word.ends_with('?') && match_pattern(rest, name, parts)
}

/// A set of counter metrics, each starting at zero.
#[derive(Clone, Default, Debug)]
pub struct Counts(Vec<(&'static MetricDefinition, u64)>);

impl Counts {
    /// Creates counters for the definitions in `list` that satisfy `counted`.
    pub fn of(
        list: &[&'static MetricDefinition],
        counted: impl Fn(&MetricDefinition) -> bool,
    ) -> Counts {
        Counts(list.iter().filter(|one| counted(one)).map(|&one| (one, 0)).collect())
    }

    /// Adds `more` to a counter.
    ///
    /// # Panics
    ///
    /// Panics if `metric` is not in this set.
    pub fn add(&mut self, metric: &'static MetricDefinition, more: u64) {
        let found = self.0.iter_mut().find(|(own, _)| std::ptr::eq(*own, metric));
        let (_, count) = found.expect("the metric is in this set");
        *count += more;
    }

    /// Returns the value of a counter, or zero if it is not in this set.
    pub fn get(&self, metric: &'static MetricDefinition) -> u64 {
        self.0.iter().filter(|(own, _)| std::ptr::eq(*own, metric)).map(|(_, count)| count).sum()
    }

    /// Returns the counters as metrics. `parts` fill the placeholders as in [`MetricDefinition::count`].
    pub fn metrics(&self, parts: &[&str]) -> impl Iterator<Item = Metric> {
        self.0.iter().map(move |(metric, n)| metric.count(parts, *n as f64))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn of(name: &'static str) -> MetricDefinition {
        let (better, needs) = (Better::Less, crate::metrics::requirements::always);
        let (title, unit, what, prominence) = ("", "1", "", Prominence::Verbose);
        let (each, may_fall, of_incidents) = (false, false, false);
        MetricDefinition {
            name,
            title,
            each,
            may_fall,
            of_incidents,
            unit,
            better,
            needs,
            prominence,
            what,
        }
    }

    #[test]
    fn titles_show_the_values_of_placeholders() {
        let title = "Downtime of {GROUP}";
        let down = MetricDefinition { title, ..of("cluster.CLUSTER?.GROUP.downtime") };
        assert_eq!(down.title_for(&["", "web-1"]), "Downtime of web-1");
        assert_eq!(down.title_for(&["mars", "web-1"]), "Downtime of web-1 (mars)");
        assert_eq!(down.display_title(), "Downtime of GROUP");
        assert!(down.matches_title("downtime of web-1") && !down.matches_title("Downtime"));
    }

    #[test]
    fn names_are_made_from_their_pattern_and_found_again() {
        let detect = of("fault.LABEL.detection_time");
        let name = detect.named(&["power-cut.2"]);
        assert_eq!(name, "fault.power-cut.2.detection_time");
        assert_eq!(detect.parts(&name), Some(vec!["power-cut.2"]));
        assert_eq!(detect.parts("fault.detection_time"), None);
        let down = of("cluster.CLUSTER?.GROUP.downtime");
        assert_eq!(down.named(&["", "billing"]), "cluster.billing.downtime");
        assert_eq!(down.parts("cluster.billing.downtime"), Some(vec!["", "billing"]));
        assert_eq!(down.parts("cluster.old.billing.downtime"), Some(vec!["old", "billing"]));
        assert_eq!(down.parts("cluster.a.b.billing.downtime"), Some(vec!["a.b", "billing"]));
        assert_eq!(down.parts("cluster.downtime"), None);
        assert_eq!(down.display_pattern(), "cluster.[CLUSTER.]GROUP.downtime");
        assert!(["fault.pow", "f", "fault.", ""].iter().all(|start| detect.may_begin(start)));
        assert!(!detect.may_begin("faulty") && !of("lookup.time").may_begin("lookup.tie"));
        assert!(of("lookup.time").may_begin("lookup ti") && !of("a.b").may_begin("a.b.c"));
        assert!(of("events.ID").is_counted_when_seen() && !down.is_counted_when_seen());
    }
}
