//! Roles and lists of browsers as tables.

use super::service::{lists, posts};
use super::telling::{electorate_in_words, role_in_words};
use crate::browser::ListKind;
use crate::measure::{StateHead, StateTables};
use crate::scenario::Glance;

const ROLES: StateHead = ("browsers", &["of", "role"]);
const LISTS: StateHead = ("browse lists", &["entry", "kind", "known by", "expires"]);

pub(super) fn state(glance: &Glance<'_>, out: &mut StateTables) {
    for post in posts(glance.me, glance.world) {
        out.row(
            ROLES,
            &[&electorate_in_words(glance.plan, &post.electorate), &role_in_words(post)],
        );
    }
    for (kind, word) in [(ListKind::Servers, "server"), (ListKind::Domains, "domain")] {
        for entry in lists(glance.me, kind, glance.world).flat_map(|list| list.entries()) {
            let known = if entry.is_local() { "announcement" } else { "another list" };
            out.row(LISTS, &[&entry.name.text(), &word, &known, &glance.when_at(entry.expires)]);
        }
    }
}
