//! The history of checkpointed registry keys.
//!
//! | module | contents |
//! | --- | --- |
//! | `listed` | the checkpoints that the cluster database lists |
//! | `parts` | the differences between two versions of a key |
//! | `lineage` | the changes from which each node's copy descends |
//! | `tracker` | the changes, saves, restores and losses of each key |

mod lineage;
pub(super) mod listed;
pub(crate) mod parts;
pub(super) mod tracker;
