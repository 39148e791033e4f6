//! Mistakes that a scenario can plant into a browser, to see the rules catch them: `docs/planted.md`.

/// A mistake that no profile has by itself.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum BrowserMistake {
    /// Its election frames give the uptime in seconds, while it compares milliseconds.
    UptimeInSeconds,
    /// A master goes on as if it had not heard another.
    IgnoresOtherMasters,
    /// A master that steps down does not release the 1D name.
    LoserKeepsName,
    /// The period of an announcement is read as seconds, not milliseconds.
    PeriodInSeconds,
    /// An entry of a list lives for one period, not three.
    ExpiresAfterOnePeriod,
}
