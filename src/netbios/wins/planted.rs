//! Mistakes that only a scenario can plant, for rules to find. No version has them.

/// A mistake of a WINS server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum WinsMistake {
    /// After a start it counts on from its highest record, and not from its reserve.
    ForgetsVersionCounter,
    /// It answers at once, though commits are strict.
    AnswersBeforeCommit,
    /// It gives an active name to whoever registers it, and does not ask its holder.
    NoChallenge,
    /// A replica replaces an active record of its own, whose holder is neither asked nor told.
    ReplicaOverwritesOwner,
    /// It takes a release from any address.
    ReleaseByStranger,
}
