//! State tables for browser roles and lists, and the label of a browser's timeline lane.

use super::descriptions::{describe_electorate, describe_role};
use super::events::{EventKind, event_of};
use super::service::{browser_statuses, lists};
use crate::ListKind;
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_sim::HostEventKind;

const ROLES: StateTableHeader = ("browsers", &["domain", "role"]);
const LISTS: StateTableHeader = ("browse lists", &["entry", "kind", "source", "expires"]);

pub(super) fn state(view: &HostView<'_>, out: &mut StateTables) {
    for status in browser_statuses(view.me, view.world) {
        out.row(
            ROLES,
            &[&describe_electorate(view.plan, &status.electorate), &describe_role(status)],
        );
    }
    for (kind, word) in [(ListKind::Servers, "server"), (ListKind::Domains, "domain")] {
        for entry in lists(view.me, kind, view.world).flat_map(|list| list.entries()) {
            let known = if entry.is_local() { "announcement" } else { "fetched list" };
            let expires = view.describe_time(entry.expires);
            out.row(LISTS, &[&entry.name.text(), &word, &known, &expires]);
        }
    }
}

pub(super) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    if let Some(EventKind::Status(_)) = event_of(what) {
        let statuses = browser_statuses(view.me, view.world);
        let best = statuses.filter(|status| status.keeps_list()).max_by_key(|status| status.role);
        let tone = |is_master| if is_master { LaneTone::Serving } else { LaneTone::On };
        let state = best.map(|status| (tone(status.is_master()), describe_role(status).into()));
        out.set_host_state("browser", state);
    }
}
