//! Derives the documented defaults of profile parameters from the profiles themselves.
//!
//! The reference and the schema show these values, so no help text repeats a number that the code
//! could change. Defaults of ordinary keys are part of their help texts.

use super::grammar::Kind;
use super::parameters::EnumKind;
use super::values::SIZES;
use std::fmt;
use winstorm_base::{DurationRange, SimDuration, keyword_of};

/// A parameter value that can be written in scenario syntax.
pub trait ToScenarioValue {
    /// Returns the value as TOML, or `None` if the parameter is not set. `kind` is the syntax of
    /// the parameter's key.
    fn to_scenario_value(&self, kind: &Kind) -> Option<String>;
}

/// The default of one parameter in each profile. It is displayed as the end of the sentence
/// "Default: ...".
#[derive(Default)]
pub struct ProfileDefault {
    /// The distinct values, starting with that of the default profile.
    groups: Vec<Group>,
}

/// The profiles in which a parameter has the same value.
struct Group {
    /// The value as TOML, or `None` if the parameter is not set.
    value: Option<String>,
    profiles: Vec<&'static str>,
}

impl ProfileDefault {
    /// Returns `true` if the profiles do not all have the same value.
    pub fn depends_on_profile(&self) -> bool {
        self.groups.len() > 1
    }

    /// Adds the `value` that the parameter has in `profile`. The default profile comes first.
    pub(crate) fn add(&mut self, profile: &'static str, value: Option<String>) {
        match self.groups.iter_mut().find(|group| group.value == value) {
            Some(group) => group.profiles.push(profile),
            None => self.groups.push(Group { value, profiles: vec![profile] }),
        }
    }
}

impl fmt::Display for ProfileDefault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some((default, others)) = self.groups.split_first() else { return Ok(()) };
        f.write_str(&default.describe_value())?;
        let mut separator = ", but it depends on the profile: ";
        for group in others {
            write!(f, "{separator}{} for {}", group.describe_value(), group.describe_profiles())?;
            separator = "; ";
        }
        Ok(())
    }
}

impl Group {
    fn describe_value(&self) -> String {
        match &self.value {
            Some(value) => format!("`{value}`"),
            None => "not set".into(),
        }
    }

    fn describe_profiles(&self) -> String {
        let mut names = self.profiles.clone();
        // A service pack, such as `nt40-sp3`, is named only if it differs from its release.
        names.retain(|name| match name.split_once("-sp") {
            Some((release, _)) => !self.profiles.contains(&release),
            None => true,
        });
        names.join(", ")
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
            let (unit, bytes) = SIZES.iter().find(|&&(_, bytes)| value.is_multiple_of(bytes))?;
            Some(format!("\"{}{unit}\"", value / bytes))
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
        let describe = |profiles: Vec<(&'static str, u8)>| {
            let mut default = ProfileDefault::default();
            for (name, value) in profiles {
                default.add(name, value.to_scenario_value(&Kind::Number(0, 9)));
            }
            default.to_string()
        };
        assert_eq!(describe(vec![("nt40", 3), ("w2k", 3)]), "`3`");
        assert_eq!(
            describe(vec![("a", 3), ("a-sp1", 3), ("a-sp0", 4), ("b", 4), ("b-sp1", 4), ("c", 99)]),
            "`3`, but it depends on the profile: `4` for a-sp0, b; not set for c"
        );
    }
}
