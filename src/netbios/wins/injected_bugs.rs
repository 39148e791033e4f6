//! Bugs that a scenario can inject into a WINS server to test the invariants. No real version has
//! them.

/// A bug that can be injected into a WINS server.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(crate) enum WinsInjectedBug {
    /// After a restart, the server continues counting from its highest record instead of from its
    /// reserve.
    ForgetsVersionCounter,
    /// The server responds before the commit, even in strict mode.
    AnswersBeforeCommit,
    /// The server grants an active name to any new registrant without challenging the holder.
    NoChallenge,
    /// A replica replaces an owned active record without a challenge or a release demand to its
    /// holder.
    ReplicaOverwritesOwner,
    /// The server accepts a release from any address.
    ReleaseByStranger,
}
