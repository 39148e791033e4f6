//! Reproduced failures: a scenario with two sides, one that has a documented failure and one that has not.
//!
//! `cure` and `harm` are overrides, as on the command line. With `cure` the affected side behaves as the
//! other one, with `harm` the other way round; either must make an expectation of the scenario fail, or the
//! scenario proves nothing. Here it is checked that they can be applied.

use super::check::check_table;
use super::diagnose::{Mistake, Mistakes};
use super::document::{Node, Span, Table};
use super::followers::plan_of;
use super::language::SCENARIO;
use super::lower::ReadFile;
use super::paths::with_override;

/// Checks `cure` and `harm`: with either, the scenario must be as sound as without. Mistakes of the file
/// itself are in `out` already.
pub(super) fn check_kb(root: &Table, start: Span, out: &mut Mistakes, read_file: &ReadFile<'_>) {
    let Some(kb) = root.get("kb").and_then(Node::table) else { return };
    for key in ["cure", "harm"] {
        let Some(list) = kb.get(key) else { continue };
        if list.items().is_empty() {
            let mistake = Mistake::new(list.span, format!("`{key}` sets nothing"));
            out.add(mistake.hint("write [\"host.wins.profile=nt40-sp5\"]"));
        }
        let mut changed = root.clone();
        changed.entries.retain(|entry| entry.key != "vary" && entry.key != "kb");
        let mut known = out.emptied();
        check_table(&changed, &SCENARIO, start, &mut known);
        plan_of(&changed, Vec::new(), &mut known, read_file);
        let mut sound = true;
        for item in list.items() {
            let Some(text) = item.text() else { continue };
            if let Err(mistake) = with_override(&mut changed, text, item.span) {
                out.add(mistake);
                sound = false;
            }
        }
        if !sound {
            continue;
        }
        let mut found = out.emptied();
        check_table(&changed, &SCENARIO, start, &mut found);
        plan_of(&changed, Vec::new(), &mut found, read_file);
        for mistake in found.sorted().into_iter().filter(|m| !known.sorted().contains(m)) {
            out.add(Mistake { span: list.span, ..mistake.clone() });
        }
    }
}
