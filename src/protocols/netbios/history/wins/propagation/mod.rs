//! Follows each change of an answer until every server has it. The replication lag, the convergence time
//! and the disputes all come from here.
//!
//! Replication is judged by the answers that servers hold, not by versions:
//!
//! - `entries` numbers what has an answer: names, and the members of lists.
//! - `registrations` knows what each server holds, and so the *right answer* of each entry.
//! - `disputes` knows which servers will not take the right answer.
//! - `waits` keeps the changes of the right answers, and the periods in which servers were behind them.
//! - `lag` collects the lengths of those waits.
//! - `tracker` reads the servers' databases, and keeps these parts in step.
//!
//! Servers are identified by their indexes.

pub(crate) mod disputes;
mod entries;
pub(crate) mod lag;
mod registrations;
mod tracker;
mod waits;

pub(crate) use entries::EntryId;
pub(super) use tracker::{Database, Propagation};
pub(super) use waits::Lack;
