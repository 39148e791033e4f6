//! Folders in which the work of a sweep or search is saved block by block, so that several
//! processes can share it and an interrupted process can resume it.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "stores blocks of results"
)]

mod blocks;
mod search;
mod store;
mod sweep;

pub use blocks::{Block, BlockList};
pub use search::SavedSearch;
pub use store::{BlockClaim, BlockStore, MergeGuard, ShareError};
pub use sweep::SharedSweep;
