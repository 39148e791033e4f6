//! State tables for browser roles and lists, and the label of a browser's timeline lane.

use super::news::{AtBrowser, BrowserNews};
use super::service::{lists, posts};
use super::telling::{electorate_in_words, role_in_words};
use crate::ListKind;
use winstorm_scenario::Glance;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateHead, StateTables};
use winstorm_sim::What;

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

pub(super) fn lane(what: &What<'_>, glance: &Glance<'_>, out: &mut dyn LaneMarker) {
    if let Some(BrowserNews(_, AtBrowser::Post(_))) = what.news() {
        let best = posts(glance.me, glance.world)
            .filter(|post| post.keeps_list())
            .max_by_key(|post| post.role);
        let tone = |is_master| if is_master { LaneTone::Serving } else { LaneTone::On };
        out.host_is(
            "browser",
            best.map(|post| (tone(post.is_master()), role_in_words(post).into())),
        );
    }
}
