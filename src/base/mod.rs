//! What every other module stands on: time, chance, digests, identities and the shape of a machine.
//!
//! Nothing here knows a protocol, a socket or the simulator.

mod bytes;
mod digest;
mod fork;
mod hashed;
mod large_pages;
mod machine;
mod prefetch;
mod profile;
mod rng;
mod schedule;
#[cfg(test)]
mod seeds;
mod time;
mod visible;

pub use bytes::{BigEndian, ByteReader, CutShort, LittleEndian, Misread};
pub use digest::{Digest, hash_bytes, hash_path};
pub use fork::{Fork, FreshChance};
pub use hashed::{HashIndex, NameHash, NameNumbers};
pub use large_pages::reserve_in_large_pages;
pub use machine::{ByteRange, CpuWork, Machine, Now, Outbox, SpareOutbox, earliest};
pub use prefetch::{prefetch, prefetch_at};
pub(crate) use profile::profile;
pub use rng::{ManyStreams, Odds, RestingStream, Stream, Streams};
pub use schedule::{ActorId, ChannelId, Event, EventId, Scheduler, TimerId};
#[cfg(test)]
pub use seeds::seeds;
pub use time::{DurationRange, SimDuration, SimTime, WallTime};
pub use visible::{VisibleWriter, visible, visible_json};

/// A type of its own for places in one list.
macro_rules! index_type {
    ($(#[$doc:meta])* $name:ident) => {
        $(#[$doc])*
        #[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub struct $name(pub u32);

        impl $name {
            /// The index as a `usize`, for slices.
            pub const fn index(self) -> usize {
                self.0 as usize
            }
        }
    };
}
pub(crate) use index_type;
