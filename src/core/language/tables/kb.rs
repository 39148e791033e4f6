//! The keys of `[kb]`: the documented failure that a scenario reproduces, and the settings that
//! distinguish its two sides.

use crate::document::Item;
use crate::keys::Spanned;
use winstorm_derive::Keys;

/// The keys of the `[kb]` table.
#[derive(Keys)]
#[keys(table = "a reproduced failure")]
pub struct KbKeys<'a> {
    /// The Knowledge Base article that reports the failure, such as `Q216585`.
    #[key(required)]
    pub article: Spanned<'a, Option<&'a str>>,
    /// Further articles about the same failure. Default: none.
    #[key(kind = List(&Text))]
    pub also: &'a [Item],
    /// The product versions that have the failure.
    #[key(required)]
    pub affected: Option<&'a str>,
    /// The version or workaround that fixes the failure.
    #[key(required)]
    pub cured: Option<&'a str>,
    /// The symptom that users or administrators see.
    #[key(required)]
    pub symptom: Option<&'a str>,
    /// Overrides of the form `path=value` that remove the failure from the affected part of the
    /// scenario.
    #[key(required)]
    pub cure: Spanned<'a, Vec<String>>,
    /// Overrides of the form `path=value` that introduce the failure into the unaffected part of
    /// the scenario.
    #[key(required)]
    pub harm: Spanned<'a, Vec<String>>,
}
