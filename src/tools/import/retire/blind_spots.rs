//! The cases in which the simulation of a checklist differs from the real network in a way that can
//! hide a failure. Each of them prevents the verdict "verified".

use super::baseline::overlap;
use super::changes::{Change, Changes, HostChange, Object};
use super::rollout::kept_steps;
use super::search::Variant;
use super::site::Goal;
use winstorm_base::SortedSet;
use winstorm_base::figures::abbreviate_list;

/// The steps that change settings which a [`Site`](super::site::Site) takes from the hosts' own keys.
const SETTING_STEPS: [&str; 3] = ["set_wins_servers", "set_dhcp_options", "set_partners"];

/// Returns a paragraph for each blind spot of the completed `changes`, with the way to remove it.
pub(super) fn blind_spots(variant: &Variant, goal: &Goal, changes: &Changes) -> Vec<String> {
    let mut paragraphs = Vec::new();
    let kept = kept_steps(&variant.site, goal);
    for action in SETTING_STEPS {
        if kept.iter().any(|step| step.keys().get(action).is_some()) {
            paragraphs.push(format!(
                "The checklist does not allow for the scenario's own step `{action}`. Once that \
                 change has reached every host, write its result into the hosts' keys instead."
            ));
        }
    }
    let servers = servers_that_lose_netbios(variant, changes);
    if !servers.is_empty() {
        paragraphs.push(format!(
            "Disabling NetBIOS on {} was not simulated, because a simulated WINS server always keeps \
             it. Before that step, run `winstorm retire` on a scenario of the network without WINS.",
            abbreviate_list(servers)
        ));
    }
    let names = stale_until_registered(variant, changes);
    if !names.is_empty() {
        paragraphs.push(format!(
            "DNS has an outdated address for {}, which clients can get until the owner registers. \
             First delete that record, in the zone and in the scenario.",
            abbreviate_list(names)
        ));
    }
    paragraphs
}

/// Returns the WINS servers on which `changes` disable NetBIOS, and that make or answer a lookup.
fn servers_that_lose_netbios<'a>(
    Variant { site, baseline }: &'a Variant,
    changes: &Changes,
) -> SortedSet<&'a str> {
    let mut hosts = SortedSet::new();
    for ((client, name), answers) in baseline {
        hosts.insert(client.as_str());
        hosts.extend(answers.iter().flat_map(|answer| site.owners(*name, &answer.addresses)));
    }
    hosts.retain(|&id| {
        site.wins_servers.contains_key(id)
            && changes.contains(&Change::Host(id.into(), HostChange::NetbiosOff))
    });
    hosts
}

/// Returns the names whose wrong record in DNS is replaced only once `changes` have reached the owner.
/// They may reach a client days earlier, and a simulation tries only one order.
fn stale_until_registered(
    Variant { site, baseline }: &Variant,
    changes: &Changes,
) -> SortedSet<String> {
    let starting = changes.iter().filter(|change| change.starts_registrations());
    let starting = SortedSet::from_iter(starting.map(Change::object));
    let mut names = SortedSet::new();
    for ((_, name), answers) in baseline {
        let label = name.text_in(site.plan.code_page);
        let Some(owner) = site.host_called(&label).map(|host| site.plan.name_of(host)) else {
            continue;
        };
        let scope = site.scope_of(&site.hosts[owner]);
        let begins_to_register = starting.contains(&Object::Host(owner))
            || scope.is_some_and(|scope| starting.contains(&Object::Scope(&scope.subnet)));
        if !begins_to_register {
            continue;
        }
        for hosted in site.zones.iter().filter(|hosted| hosted.zone.dynamic_update) {
            if let Ok(full_name) = format!("{label}.{}", hosted.zone.name).parse()
                && let Some(record) = site.addresses_in_dns(&full_name)
                && answers.iter().any(|answer| !overlap(record, &answer.addresses))
            {
                names.insert(label.to_string());
            }
        }
    }
    names
}
