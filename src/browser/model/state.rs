//! State tables for browser roles and lists, and the label of a browser's timeline lane.

use super::descriptions::{describe_electorate, describe_role};
use super::events::{BrowserEventKind, BrowserProtocolEvent};
use super::service::{browser_statuses, lists};
use crate::ListKind;
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_sim::HostEventKind;

const ROLES: StateTableHeader = ("browsers", &["of", "role"]);
const LISTS: StateTableHeader = ("browse lists", &["entry", "kind", "known by", "expires"]);

pub(super) fn state(view: &HostView<'_>, out: &mut StateTables) {
    for post in browser_statuses(view.me, view.world) {
        out.row(ROLES, &[&describe_electorate(view.plan, &post.electorate), &describe_role(post)]);
    }
    for (kind, word) in [(ListKind::Servers, "server"), (ListKind::Domains, "domain")] {
        for entry in lists(view.me, kind, view.world).flat_map(|list| list.entries()) {
            let known = if entry.is_local() { "announcement" } else { "another list" };
            out.row(
                LISTS,
                &[&entry.name.text(), &word, &known, &view.describe_time(entry.expires)],
            );
        }
    }
}

pub(super) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    if let Some(BrowserProtocolEvent(_, BrowserEventKind::Status(_))) = what.protocol_event() {
        let best = browser_statuses(view.me, view.world)
            .filter(|post| post.keeps_list())
            .max_by_key(|post| post.role);
        let tone = |is_master| if is_master { LaneTone::Serving } else { LaneTone::On };
        out.set_host_state(
            "browser",
            best.map(|post| (tone(post.is_master()), describe_role(post).into())),
        );
    }
}
