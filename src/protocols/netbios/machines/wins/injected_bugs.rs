//! Bugs that a scenario can inject into a WINS server to test the invariants. No real version has
//! them.

/// A bug that can be injected into a WINS server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum WinsInjectedBug {
    /// After a restart, the version counter resumes from the highest version among the stored
    /// records. A correct server resumes above the block of versions that it had reserved.
    ForgetsVersionCounter,
    /// The server responds to a client before the change is committed to disk, even in strict
    /// commit mode.
    AnswersBeforeCommit,
    /// The server grants an active name to any new registrant without challenging the holder.
    NoChallenge,
    /// A replica replaces an owned active record without a challenge or a release demand to its
    /// holder.
    ReplicaOverwritesOwner,
    /// The server accepts a release from any address.
    ReleaseByStranger,
}
