//! The list of protocols: what each of them says to the rest stands in its folder `world`, and is read from
//! here alone.

use crate::cluster::world::{CLUSTER, REPAIRS};
use crate::nbt::world::NBT;
use crate::scenario::grammar::Key;
use crate::scenario::{Of, Word};
use crate::wins::world::WINS;

pub(crate) use crate::cluster::world::measures::RULES;
pub(crate) use crate::cluster::world::now::{is_owned, owner_now};
pub use crate::cluster::world::words::PARAMETERS as CLUSTER_PARAMETERS;
pub use crate::nbt::world::words::PARAMETERS as NBT_PARAMETERS;
pub(crate) use crate::scenario::Protocol;
pub use crate::wins::world::words::PARAMETERS as WINS_PARAMETERS;

/// All protocols, and what belongs to none. Their words come in this order, in messages too.
static ALL: &[&Protocol] = &[
    &WINS,
    &NBT,
    &crate::story::COMMON,
    &crate::story::REGISTRIES,
    &CLUSTER,
    &REPAIRS,
    &crate::dhcp::world::DHCP,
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
