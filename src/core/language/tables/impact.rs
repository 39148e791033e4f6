//! The keys of `[impact]`: when a change begins, and what is not known about the network.

use crate::document::Item;
use crate::keys::Spanned;
use winstorm_base::SimTime;
use winstorm_derive::Keys;

/// The keys of the `[impact]` table.
#[derive(Keys)]
#[keys(table = "an impact analysis")]
pub struct ImpactKeys<'a> {
    /// The time at which the change begins. Later lookups are compared with earlier ones. Default: none,
    /// which only a table with nothing but guesses and unread input allows.
    pub since: Spanned<'a, Option<SimTime>>,
    /// Limitations to print with the table, such as which inputs are estimates. Default: none.
    pub caveats: Vec<String>,
    /// The values that no source confirms. A row is uncertain if an alternative of a guess changes
    /// it. Default: none.
    pub guess: Vec<GuessKeys<'a>>,
    /// The input that was not read or not checked. While there is any, the report does not say that
    /// nothing breaks. Default: none.
    pub unread: Vec<UnreadKeys<'a>>,
}

/// The keys of an `[[impact.guess]]` entry.
#[derive(Keys)]
#[keys(table = "a guess")]
pub struct GuessKeys<'a> {
    /// The value that is not known, such as `the subnet mask`.
    #[key(required)]
    pub unknown: Option<&'a str>,
    /// The file or command that would settle the guess.
    #[key(required)]
    pub settled_by: Option<&'a str>,
    /// The hosts whose lookups the guess concerns. Default: none, or all if `names` is not set
    /// either.
    #[key(kind = Hosts)]
    pub hosts: Option<&'a Item>,
    /// The names whose lookups the guess concerns, with any suffix and by any host. Default: none.
    #[key(kind = List(&Name))]
    pub names: &'a [Item],
    /// The other possibilities, written like the alternatives of `vary`. Each name completes the
    /// phrase "the result differs if". The first alternatives of all guesses are also simulated
    /// together.
    #[key(required)]
    pub alternatives: Option<&'a Item>,
}

/// The keys of an `[[impact.unread]]` entry.
#[derive(Keys)]
#[keys(table = "unread input")]
pub struct UnreadKeys<'a> {
    /// A statement of what was not read or not checked.
    #[key(required)]
    pub what: Option<&'a str>,
    /// The action that would close the gap.
    #[key(required)]
    pub remedy: Option<&'a str>,
}
