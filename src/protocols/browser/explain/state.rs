//! State tables for browser roles and lists, the entries for one name, and the label of a browser's lane.

use crate::history::describe::{describe_electorate, describe_role};
use crate::host::events::{EventKind, event_of};
use crate::host::service::{browser_status, browser_statuses, lists, machine_of};
use crate::machines::io::ListKind;
use crate::machines::list::BrowseEntry;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_scenario::{HostView, NameReader, Plan};
use winstorm_sim::HostEventKind;
use winstorm_wire::{ParsedName, Suffix};

const ROLES: StateTableHeader = ("browsers", &["domain", "role"]);
const LISTS: StateTableHeader = ("browse lists", &["entry", "kind", "source", "expires"]);

pub(crate) fn state(view: &HostView<'_>, out: &mut StateTables) {
    for status in browser_statuses(view.me, view.world) {
        out.row(
            ROLES,
            &[&describe_electorate(view.plan, &status.electorate), &describe_role(status)],
        );
    }
    for (kind, word) in [(ListKind::Servers, "server"), (ListKind::Domains, "domain")] {
        for entry in lists(view.me, kind, view.world).flat_map(|list| list.entries()) {
            let known = source(entry);
            let expires = view.describe_time(entry.expires);
            out.row(LISTS, &[&entry.name.text(), &word, &known, &expires]);
        }
    }
}

/// Returns a reader of the browse list entries for the server or domain `text`. Entries have no
/// suffix, so a name that is written with one selects none.
pub(crate) fn name_reader(plan: &Plan, text: &str) -> Option<NameReader> {
    let wanted = ParsedName::parse_in(text, plan.code_page).ok()?;
    let name = wanted.with_default_suffix(Suffix::WORKSTATION);
    if name == wanted.with_default_suffix(Suffix::SERVER) {
        return None;
    }
    Some(Box::new(move |view, out| {
        let Some(machine) = machine_of(view.me, view.world) else { return };
        for (kind, place) in
            [(ListKind::Servers, "browse list"), (ListKind::Domains, "domain list")]
        {
            // A host has a list for each adapter, but can have only one entry in a place.
            let mut copies = Vec::new();
            for adapter in 0..u8::MAX {
                let Some(list) = machine.list(adapter, kind) else { break };
                if let Some(status) = browser_status((view.me, adapter), view.world)
                    && status.keeps_list()
                    && let Some(entry) = list.get(name)
                {
                    let subnet = &view.plan.subnets[status.electorate.subnet.index()].name;
                    copies.push(format!("listed on {subnet} ({})", source(entry)));
                }
            }
            if !copies.is_empty() {
                out.add(place, name.text(), copies.join(", "), None);
            }
        }
    }))
}

fn source(entry: &BrowseEntry) -> &'static str {
    if entry.is_local() { "announcement" } else { "fetched list" }
}

pub(crate) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    if let Some(EventKind::Status(_)) = event_of(what) {
        let statuses = browser_statuses(view.me, view.world);
        let best = statuses.filter(|status| status.keeps_list()).max_by_key(|status| status.role);
        let tone = |is_master| if is_master { LaneTone::Serving } else { LaneTone::On };
        let state = best.map(|status| (tone(status.is_master()), describe_role(status).into()));
        // The map draws a star for this aspect while it is serving.
        out.set_host_state("browser", state);
    }
}
