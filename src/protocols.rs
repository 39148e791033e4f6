//! The list of protocols: what each of them says to the rest stands in its folder `world`, and shared code
//! reads it from here alone.

use crate::cluster::world::{CLUSTER, REPAIRS};
use crate::nbt::world::NBT;
use crate::scenario::grammar::{Key, Placed};
use crate::scenario::{Installed, Of, Setup, Word};
use crate::wins::world::WINS;

pub(crate) use crate::scenario::Protocol;

/// All protocols, and what belongs to none. Their words come in this order, in messages too.
static ALL: &[&Protocol] = &[
    &WINS,
    &NBT,
    &crate::nameserver::world::scenario::NAMES,
    &crate::story::COMMON,
    &crate::story::REGISTRIES,
    &CLUSTER,
    &REPAIRS,
    &crate::dhcp::world::DHCP,
    &crate::browser::world::mailslots::MAILSLOTS,
    &crate::browser::world::BROWSERS,
    &crate::dns::world::DNS,
];

/// All of them.
pub fn protocols() -> impl Iterator<Item = &'static Protocol> {
    ALL.iter().copied()
}

/// The words of one kind, of all protocols.
pub fn words<T>(of: Of<T>) -> impl Iterator<Item = &'static Word<T>> {
    protocols().flat_map(of)
}

/// Their keys.
pub fn keys<T>(of: Of<T>) -> impl Iterator<Item = &'static Key> {
    words(of).map(|word| &word.key)
}

/// What they set up.
pub(crate) fn setups() -> impl Iterator<Item = &'static dyn Setup> {
    protocols().filter_map(|protocol| protocol.setup)
}

/// The keys that they bring to a table: those of what they set up, and those of its services.
pub(crate) fn brought(table: &str, services: Of<Installed>) -> Vec<Placed> {
    let all = setups().flat_map(Setup::keys).filter(|brought| brought.to == table);
    let placed = all.flat_map(|brought| brought.keys.iter().map(|key| (brought.behind, key)));
    placed.chain(keys(services).map(|key| ("", key))).collect()
}
