//! The failure rates of a scenario, from which `survive --depth 2` estimates the minutes of outage a year.

use winstorm_base::{SimDuration, SortedMap};
use winstorm_language::tables::ReliabilityKeys as Keys;

/// The length of the year to which rates refer.
pub const YEAR: SimDuration = SimDuration::from_days(365);

/// The default time until an operator acts. No source was found for it.
pub(crate) const OPERATOR: SimDuration = SimDuration::from_mins(30);

/// The default of each key of `[reliability]` that has one. The sources give only the orders of magnitude,
/// and most give no repair time. `docs/reference/survival.md` has the details.
pub(crate) const DEFAULTS: [(&str, Rate); 7] = [
    (Keys::SERVER, guess(8_760, 240, "J. Dean, Google, 2008; Kalyanakrishnam et al., SRDS 1999")),
    (Keys::SITE, guess(8_760, 120, "US Energy Information Administration, form 861, 2017")),
    (Keys::LINK, guess(2_190, 600, "Turner et al., SIGCOMM 2010")),
    (Keys::SWITCH, guess(87_600, 240, "Gill et al., SIGCOMM 2011")),
    (Keys::POWER_SUPPLY, guess(21_900, 360, "J. Dean, Google, 2008")),
    (Keys::CLOUD_WITNESS, guess(2_190, 120, "Microsoft Learn, \"Azure Storage redundancy\"")),
    (Keys::PATCHING, guess(730, 20, "Microsoft Learn, \"Update schedules\"")),
];

/// What happens to a network by itself, and how often.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Reliability {
    /// The rates of the kinds of part and of patching, by their keys, such as `power_supply`.
    pub kinds: SortedMap<&'static str, Rate>,
    /// The rates of single parts, by their titles. `None` leaves a part out, whatever its kind.
    pub parts: SortedMap<String, Option<Rate>>,
    /// The mean time until an operator acts, or `None` if there is no operator.
    pub operator: Option<SimDuration>,
    /// Whether that time is the default.
    pub is_operator_guessed: bool,
}

/// How often a part fails, and for how long. Both times are positive.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Rate {
    /// The mean time to failure.
    pub mttf: SimDuration,
    /// The mean time to repair.
    pub mttr: SimDuration,
    /// The publication from which a default was guessed, or `None` if the scenario gives the rate.
    pub guessed_from: Option<&'static str>,
}

const fn guess(mttf_hours: u64, mttr_minutes: u64, source: &'static str) -> Rate {
    Rate {
        mttf: SimDuration::from_hours(mttf_hours),
        mttr: SimDuration::from_mins(mttr_minutes),
        guessed_from: Some(source),
    }
}
