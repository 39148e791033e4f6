//! Descriptions and explanations of clusters, for people. Nothing here affects a run.
//!
//! | module | contents |
//! | --- | --- |
//! | `trace` | the text of events |
//! | `packets` | the text of packets |
//! | `state` | the state tables of a node; `vote_tables` has those of failover clusters |
//! | `key_history` | the copies of a checkpointed key over time |
//! | `exports` | checkpoints as `.reg` files |
//! | `topology` | the parts of a cluster in network diagrams |
//! | `causes` | the answers of `why` |
//! | `resilience` | the failures that a cluster should survive, and the remedies |

pub(crate) mod causes;
pub(crate) mod exports;
pub(crate) mod key_history;
pub(crate) mod packets;
pub(crate) mod resilience;
pub(crate) mod state;
pub(crate) mod topology;
pub(crate) mod trace;
mod vote_tables;
