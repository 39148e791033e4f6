//! What a measure is: its name, what it says, its unit, and which direction is good.
//!
//! A [`Measure`] is made from its [`Definition`] and in no other way, so the code that records a measure is
//! also the place that explains it. Each module that records some has them in one `measures!` list;
//! [`super::catalogue`] joins the lists, and everybody who has to know a measure asks there.
//!
//! A name is a pattern: a part in capitals stands for something of the scenario (`fault.LABEL.detect_time`),
//! and one that ends in `?` is left out where there is only one such thing (`cluster.CLUSTER?.downtime`).

use super::distribution::Distribution;
use super::result::Measure;
use serde::Serialize;

/// Which direction of a measure is good.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Better {
    /// Less is better.
    Less,
    /// More is better.
    More,
    /// It says how much there was, not how good that is.
    Neither,
}

/// What a scenario needs for a measure to be recorded at all.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Needs {
    /// Nothing beyond what its name refers to.
    Nothing,
    /// Somebody who looks names up.
    LookUps,
    /// A swarm whose budgets withhold faults.
    Withholding,
    /// One whose budgets may be exceeded.
    Exceeding,
    /// A change whose `impact` is asked for.
    Change,
    /// A server with zones.
    Zones,
    /// Hosts with NetBIOS over TCP/IP.
    Clients,
    /// A WINS server.
    Server,
    /// Two WINS servers.
    TwoServers,
    /// A fault that hits a WINS server.
    ServerHit,
    /// A fault that ends, and two WINS servers.
    HealAndTwoServers,
    /// Hosts that keep lists of who is there.
    Lists,
    /// Somebody who asks for such a list.
    ListRequests,
}

/// A measure.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Definition {
    /// The pattern of its name.
    pub name: &'static str,
    /// Whether it has a value each time something happens, and so a distribution; else it is one number.
    pub each: bool,
    /// Whether that number may fall again, or not be there any more, while a run goes on: a share, what is
    /// still to come right, the moment of the last change. Everything else only grows.
    pub may_fall: bool,
    /// Unit of its figures: `s`, `%`, `1` for a plain count, or what is counted.
    pub unit: &'static str,
    /// Which direction is good.
    pub better: Better,
    /// What it takes.
    pub needs: Needs,
    /// What it says, in a sentence.
    pub what: &'static str,
}

/// Definitions by name, and the list `MEASURES` of them all. Before a name `each` marks a distribution and
/// `latest` a number that may fall.
#[doc(hidden)]
#[macro_export]
macro_rules! __measures {
    (@is each each) => { true };
    (@is latest latest) => { true };
    (@is each $(latest)?) => { false };
    (@is latest $(each)?) => { false };
    ($(
        $id:ident = $($kind:ident)? $name:literal, $unit:literal, $better:ident, $needs:ident,
            $what:literal;
    )*) => {
        $(
            #[doc = $what]
            pub static $id: $crate::metrics::definition::Definition =
                $crate::metrics::definition::Definition {
                    name: $name,
                    each: $crate::metrics::definition::measures!(@is each $($kind)?),
                    may_fall: $crate::metrics::definition::measures!(@is latest $($kind)?),
                    unit: $unit,
                    better: $crate::metrics::definition::Better::$better,
                    needs: $crate::metrics::definition::Needs::$needs,
                    what: $what,
                };
        )*
        /// All measures of this module.
        pub static MEASURES: &[&$crate::metrics::definition::Definition] = &[$(&$id),*];
    };
}
#[doc(inline)]
pub use __measures as measures;

impl Definition {
    /// One plain number. `parts` fill the capitals of the name in their order; an empty one is left out.
    pub fn count(&self, parts: &[&str], value: f64) -> Measure {
        debug_assert!(!self.each, "{} is a distribution", self.name);
        let (min, p50, p90, p99, max) = (value, value, value, value, value);
        let (name, unit) = (self.named(parts), self.unit.into());
        Measure { name, unit, n: 1, min, p50, p90, p99, max, dispersion: None }
    }

    /// A distribution in short; `None` without values.
    pub fn of(&self, parts: &[&str], values: &Distribution) -> Option<Measure> {
        debug_assert!(self.each && self.unit == "s", "{} is none", self.name);
        let (n, [min, p50, p90, p99, max]) = values.in_short()?;
        let (name, unit) = (self.named(parts), self.unit.into());
        let dispersion = Some(Box::new(values.dispersion()));
        Some(Measure { name, unit, n, min, p50, p90, p99, max, dispersion })
    }

    /// The name with these parts instead of its capitals.
    pub fn named(&self, parts: &[&str]) -> String {
        let mut parts = parts.iter();
        let filled = self.name.split('.').map(|word| match is_open(word) {
            true => parts.next().copied().unwrap_or(word),
            false => word,
        });
        let filled: Vec<&str> = filled.filter(|word| !word.is_empty()).collect();
        filled.join(".")
    }

    /// What stands in a name for the capitals of the pattern, an empty text for what is left out; `None` for
    /// the name of another measure. A part of a name may have dots of its own.
    pub fn parts<'a>(&self, name: &'a str) -> Option<Vec<&'a str>> {
        // No pattern begins with capitals, and most that are tried begin otherwise.
        if self.name.bytes().next() != name.bytes().next() {
            return None;
        }
        let pattern: Vec<&str> = self.name.split('.').collect();
        let mut parts = Vec::new();
        matched(&pattern, name, &mut parts).then_some(parts)
    }

    /// Whether a name of the pattern may begin like this, as it is recorded or printed. What stands for
    /// capitals may be anything.
    pub fn may_begin(&self, start: &str) -> bool {
        let start = slug(start);
        let known: Vec<&str> = self.name.split('.').take_while(|word| !is_open(word)).collect();
        let known = slug(&known.join("."));
        let open = self.placeholders().next().is_some();
        known.starts_with(&start) || open && start.starts_with(&(known + "-"))
    }

    /// The capitals of the pattern: `LABEL`.
    pub fn placeholders(&self) -> impl Iterator<Item = &'static str> {
        self.name.split('.').filter(|word| is_open(word)).map(|word| word.trim_end_matches('?'))
    }

    /// Whether it is recorded under a name only once there is something to count: an event, a broken rule.
    /// Where that is missing it counts 0.
    pub fn is_counted_when_seen(&self) -> bool {
        self.name.rsplit('.').next().is_some_and(is_open)
    }

    /// Whether it is a plain count of something that happens anywhere in the run.
    pub fn is_counter(&self) -> bool {
        self.unit == "1" && self.placeholders().next().is_none()
    }

    /// The pattern as people read it: `cluster.[CLUSTER.]downtime`.
    pub fn shown(&self) -> String {
        let shown = |word: &str| match word.strip_suffix('?') {
            Some(optional) => format!("[{optional}.]"),
            None => format!("{word}."),
        };
        let text: String = self.name.split('.').map(shown).collect();
        text.trim_end_matches('.').to_string()
    }
}

fn is_open(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_uppercase())
}

fn matched<'a>(pattern: &[&str], name: &'a str, parts: &mut Vec<&'a str>) -> bool {
    let Some((&word, rest)) = pattern.split_first() else { return false };
    if !is_open(word) {
        return match name.strip_prefix(word) {
            Some("") => rest.is_empty(),
            Some(more) => more.strip_prefix('.').is_some_and(|more| matched(rest, more, parts)),
            None => false,
        };
    }
    let filled = parts.len();
    if word.ends_with('?') {
        parts.push("");
        if matched(rest, name, parts) {
            return true;
        }
        parts.truncate(filled);
    }
    if rest.is_empty() {
        parts.push(name);
        return !name.is_empty();
    }
    for (at, _) in name.match_indices('.').filter(|(at, _)| *at > 0) {
        parts.push(&name[..at]);
        if matched(rest, &name[at + 1..], parts) {
            return true;
        }
        parts.truncate(filled);
    }
    false
}

/// A text of a scenario as a part of a measure's name: lower case, with a dash for everything but letters and
/// digits.
pub fn slug(text: &str) -> String {
    let lower = text.to_lowercase();
    let parts = lower.split(|c: char| !c.is_alphanumeric()).filter(|part| !part.is_empty());
    parts.collect::<Vec<_>>().join("-")
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn of(name: &'static str) -> Definition {
        let (better, needs) = (Better::Less, Needs::Nothing);
        Definition { name, each: false, may_fall: false, unit: "1", better, needs, what: "" }
    }

    #[test]
    fn names_are_made_from_their_pattern_and_found_again() {
        let detect = of("fault.LABEL.detect_time");
        let name = detect.named(&["power-cut.2"]);
        assert_eq!(name, "fault.power-cut.2.detect_time");
        assert_eq!(detect.parts(&name), Some(vec!["power-cut.2"]));
        assert_eq!(detect.parts("fault.detect_time"), None);
        let down = of("cluster.CLUSTER?.GROUP.downtime");
        assert_eq!(down.named(&["", "billing"]), "cluster.billing.downtime");
        assert_eq!(down.parts("cluster.billing.downtime"), Some(vec!["", "billing"]));
        assert_eq!(down.parts("cluster.old.billing.downtime"), Some(vec!["", "old.billing"]));
        assert_eq!(down.parts("cluster.downtime"), None);
        assert_eq!(down.shown(), "cluster.[CLUSTER.]GROUP.downtime");
        assert!(
            ["fault.pow*", "f", "fault.", ""]
                .iter()
                .all(|s| detect.may_begin(s.trim_end_matches('*')))
        );
        assert!(!detect.may_begin("faulty") && !of("lookup.time").may_begin("lookup.tie"));
        assert!(of("lookup.time").may_begin("lookup ti") && !of("a.b").may_begin("a.b.c"));
        assert!(of("events.ID").is_counted_when_seen() && !down.is_counted_when_seen());
    }
}
