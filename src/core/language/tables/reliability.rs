//! The keys of `[reliability]`: how often parts fail, and how long their repair takes.

use crate::document::{Item, Table};
use crate::grammar::Kind;
use winstorm_base::SimDuration;
use winstorm_derive::Keys;

const RATE: Kind = Kind::Either(&[Kind::Table(RateKeys::SPEC), Kind::Switch]);

/// The keys of the `[reliability]` table. `false` leaves a key's events out, and `true` selects its default.
#[derive(Keys)]
#[keys(table = "the table of failure rates")]
pub struct ReliabilityKeys<'a> {
    /// Whether the keys that are not written have their defaults, which are guesses. With `false`, only what
    /// is listed here happens: no other failures, no patching and no operator.
    #[key(default = true)]
    pub defaults: bool,
    /// The rate of each node, and of each other server that something depends on. Default: once a year,
    /// for 4 h.
    #[key(kind = RATE)]
    pub server: Option<&'a Item>,
    /// The rate of each site's power. Default: once a year, for 2 h.
    #[key(kind = RATE)]
    pub site: Option<&'a Item>,
    /// The rate of each link. Default: four times a year, for 10 h.
    #[key(kind = RATE)]
    pub link: Option<&'a Item>,
    /// The rate of each switch. Default: once in ten years, for 4 h.
    #[key(kind = RATE)]
    pub switch: Option<&'a Item>,
    /// The rate of each power supply. Default: four times in ten years, for 6 h.
    #[key(kind = RATE)]
    pub power_supply: Option<&'a Item>,
    /// The rate of a cloud witness. Default: four times a year, for 2 h.
    #[key(kind = RATE)]
    pub cloud_witness: Option<&'a Item>,
    /// The rate of each router. Default: routers are left out.
    #[key(kind = RATE)]
    pub router: Option<&'a Item>,
    /// The rate of each subnet as a whole. Default: subnets are left out.
    #[key(kind = RATE)]
    pub subnet: Option<&'a Item>,
    /// The rate of each shared disk. Default: shared disks are left out.
    #[key(kind = RATE)]
    pub shared_disk: Option<&'a Item>,
    /// The rates of single parts, by their titles in the survival table, such as `sql-1`, `link wan` or
    /// `site east cut off`. Default: each part has the rate of its kind.
    #[key(kind = Named("part", &RATE))]
    pub part: &'a Table,
    /// The patching of each node, which begins only while all parts work. Default: twelve times a year,
    /// for 20 min.
    #[key(kind = Either(&[Table(PatchingKeys::SPEC), Switch]))]
    pub patching: Option<&'a Item>,
    /// The mean time until an operator acts on a group that stays down. Default: 30 min.
    #[key(kind = Either(&[Interval, Switch]))]
    pub operator: Option<&'a Item>,
}

/// The keys of a failure rate.
#[derive(Keys)]
#[keys(table = "a failure rate")]
pub struct RateKeys {
    /// The mean time to failure: how long the part works, on average.
    #[key(required, kind = Interval)]
    pub mttf: Option<SimDuration>,
    /// The mean time to repair: how long the part is then down, on average.
    #[key(required, kind = Interval)]
    pub mttr: Option<SimDuration>,
}

/// The keys of `reliability.patching`.
#[derive(Keys)]
#[keys(table = "a patching schedule")]
pub struct PatchingKeys {
    /// The mean time between two restarts of one node.
    #[key(required, kind = Interval)]
    pub every: Option<SimDuration>,
    /// The mean time for which the node is then off.
    #[key(required, kind = Interval)]
    pub takes: Option<SimDuration>,
}
