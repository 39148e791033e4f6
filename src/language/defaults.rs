//! Derives the documented defaults of profile parameters from the profiles themselves.
//!
//! The reference and the schema show these values, so no help text repeats a number that the code
//! could change. Defaults of ordinary keys are part of their help texts.

use super::grammar::Kind;
use super::parameters::EnumKind;
use super::values::SIZES;
use winstorm_base::{DurationRange, SimDuration, keyword_of};

/// A parameter value that can be written in scenario syntax.
pub trait ToScenarioValue {
    /// Returns the value as TOML, or `None` if the parameter is not set. `kind` is the syntax of
    /// the parameter's key.
    fn to_scenario_value(&self, kind: &Kind) -> Option<String>;
}

/// The words with which the description of a default says that the profiles differ.
pub const DEPENDS_ON_PROFILE: &str = "depends on the profile";

/// Returns the default of one parameter as the end of the sentence "Default: ...".
///
/// `profiles` lists the named profiles, starting with the default one. `place` selects the
/// parameter. A service pack, such as `nt40-sp3`, is named only if it differs from its release.
pub fn describe_default<P: Clone + PartialEq, T: ToScenarioValue>(
    kind: &Kind,
    profiles: Vec<(&str, P)>,
    place: fn(&mut P) -> &mut T,
) -> String {
    let value_of = |profile: &P| {
        let mut copy = profile.clone();
        let value = place(&mut copy).to_scenario_value(kind);
        // `place` changes the profile if it has to create an optional group of settings first.
        value.filter(|_| copy == *profile).map_or("not set".into(), |value| format!("`{value}`"))
    };
    let values = profiles.iter().map(|(name, profile)| (*name, value_of(profile))).collect();
    group_by_value(values)
}

fn group_by_value(values: Vec<(&str, String)>) -> String {
    let mut groups: Vec<(&String, Vec<&str>)> = Vec::new();
    for (name, value) in &values {
        let release = name.split_once("-sp").map(|(release, _)| release);
        if values.iter().any(|other| Some(other.0) == release && other.1 == *value) {
            continue;
        }
        match groups.iter_mut().find(|group| group.0 == value) {
            Some((_, names)) => names.push(name),
            None => groups.push((value, vec![name])),
        }
    }
    let Some(((default, _), others)) = groups.split_first() else { return "not set".into() };
    let others = others.iter().map(|(value, names)| format!("{value} for {}", names.join(", ")));
    match Vec::from_iter(others).join("; ") {
        others if others.is_empty() => default.to_string(),
        others => format!("{default}, but it {DEPENDS_ON_PROFILE}: {others}"),
    }
}

impl ToScenarioValue for bool {
    fn to_scenario_value(&self, _: &Kind) -> Option<String> {
        Some(self.to_string())
    }
}

impl ToScenarioValue for String {
    fn to_scenario_value(&self, _: &Kind) -> Option<String> {
        Some(format!("{self:?}"))
    }
}

impl ToScenarioValue for SimDuration {
    fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
        self.to_exact_string().to_scenario_value(kind)
    }
}

impl ToScenarioValue for DurationRange {
    fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
        let [low, high] = [self.low, self.high].map(SimDuration::to_exact_string);
        if low == high { low } else { format!("{low}..{high}") }.to_scenario_value(kind)
    }
}

impl<T: EnumKind> ToScenarioValue for T {
    fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
        keyword_of(*self).to_string().to_scenario_value(kind)
    }
}

impl<T: ToScenarioValue> ToScenarioValue for Option<T> {
    fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
        self.as_ref()?.to_scenario_value(kind)
    }
}

impl<T: ToScenarioValue> ToScenarioValue for Vec<T> {
    fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
        let items = Vec::from_iter(self.iter().filter_map(|item| item.to_scenario_value(kind)));
        Some(format!("[{}]", items.join(", ")))
    }
}

macro_rules! integers {
    ($($type:ty)*) => { $(
        impl ToScenarioValue for $type {
            fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
                integer(*self as u64, kind)
            }
        }
    )* };
}
integers!(u8 u16 u32 u64 usize);

fn integer(value: u64, kind: &Kind) -> Option<String> {
    match *kind {
        Kind::Size => {
            let unit = SIZES.iter().find(|unit| value.is_multiple_of(unit.1))?;
            Some(format!("\"{}{}\"", value / unit.1, unit.0))
        }
        // Profiles express "no limit" as a value that the key itself does not accept.
        Kind::Number(low, high) if !(low..=high).contains(&value) => None,
        _ => Some(value.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_profiles_that_differ_from_the_default_are_named() {
        let describe = |profiles| describe_default(&Kind::Number(0, 9), profiles, |n: &mut u8| n);
        assert_eq!(describe(vec![("nt40", 3), ("w2k", 3)]), "`3`");
        assert_eq!(
            describe(vec![("a", 3), ("a-sp1", 3), ("a-sp0", 4), ("b", 4), ("b-sp1", 4), ("c", 99)]),
            "`3`, but it depends on the profile: `4` for a-sp0, b; not set for c"
        );
    }

    #[test]
    fn a_part_of_an_absent_group_of_settings_is_not_set() {
        let place: fn(&mut Option<bool>) -> &mut bool = |group| group.get_or_insert_default();
        assert_eq!(describe_default(&Kind::Switch, vec![("a", None)], place), "not set");
    }
}
