//! Bugs that a scenario can inject into a browser to show that the invariants catch them. See
//! `docs/development/injected-bugs.md`.

/// An injected browser bug. No profile has one by default.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum InjectedBug {
    /// Election frames carry the uptime in seconds, but the browser compares milliseconds.
    UptimeInSeconds,
    /// A master ignores the announcements of other masters.
    IgnoresOtherMasters,
    /// A master that steps down does not release the `<1D>` name.
    LoserKeepsName,
    /// The period of an announcement is read as seconds, not milliseconds.
    PeriodInSeconds,
    /// A list entry expires after one announcement period instead of three.
    ExpiresAfterOnePeriod,
}
