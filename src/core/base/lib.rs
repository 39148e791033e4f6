//! Foundations for all other crates: time, random numbers, digests, identifiers and the state
//! machine interface.
//!
//! This crate knows nothing about protocols, sockets or the simulator. Time is an integer number of
//! nanoseconds. A random number stream is identified by the seed and its name, so drawing from one
//! stream never changes another.
//!
//! Only the items that the `winstorm` crate re-exports are a stable API.
//!
//! # Example
//!
//! ```
//! use winstorm_base::RngFactory;
//!
//! let draw = |name| RngFactory::new(7).stream(name).next_u64();
//! assert_eq!(draw("host/a"), draw("host/a"));
//! assert_ne!(draw("host/a"), draw("host/b"));
//! ```

mod build_identity;
mod bytes;
mod digest;
mod enum_names;
mod escape;
pub mod figures;
mod files;
mod fork;
mod hash_index;
mod large_pages;
mod limit;
mod machine;
mod option;
mod order;
pub mod parse;
mod prefetch;
mod prefix;
mod profile;
mod rng;
mod schedule;
mod shared;
pub mod sorted_map;
pub mod text;
mod time;
mod timer_phase;

pub use build_identity::Build;
pub use bytes::{
    BigEndian, BinaryFormatError, ByteReader, LittleEndian, TruncatedInput, leading_bytes,
};
pub use digest::{Digest, hash_bytes, hash_path};
pub use enum_names::{EnumNames, keyword_of};
pub use escape::{EscapingWriter, escape_controls, escape_formula, escape_json_controls};
pub use files::{NAMED_BYTES_MAX, file_mode, read_bytes};
pub use fork::{Fork, ForkGuard};
pub use hash_index::{HashIndex, NameHash, NameInterner};
pub use large_pages::reserve_in_large_pages;
pub use limit::Limit;
pub use machine::{ByteRange, CpuWork, Machine, Now, Outbox, SpareOutbox, earliest};
pub use option::try_map;
pub use order::{sort_by_key, sorted_by_key, unique_in_order};
pub use prefetch::{prefetch, prefetch_all};
pub use prefix::Prefix;
pub use rng::{Odds, RngFactory, RngStream, RngStreamPool, SuspendedRngStream};
pub use schedule::{ActorId, ChannelId, Event, EventId, Scheduler, TimerId};
pub use shared::Shared;
pub use sorted_map::{SortedMap, SortedSet};
pub use time::{DurationRange, SimDuration, SimTime, WallTime};
pub use timer_phase::TimerPhase;
pub use winstorm_derive::source_checksum;

/// Defines a `u32` newtype for indices into one particular list.
#[macro_export]
macro_rules! index_type {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub struct $name(pub u32);

        impl $name {
            /// Returns the index as a `usize`, for indexing slices.
            pub const fn index(self) -> usize {
                self.0 as usize
            }
        }
    };
}

/// Implements `Debug` for a type so that it writes the same text as `Display`.
#[macro_export]
macro_rules! debug_as_display {
    ($type:ty) => {
        impl ::std::fmt::Debug for $type {
            fn fmt(&self, f: &mut ::std::fmt::Formatter<'_>) -> ::std::fmt::Result {
                write!(f, "{self}")
            }
        }
    };
}
