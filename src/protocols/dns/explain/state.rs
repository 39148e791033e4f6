//! State tables for zones, resolver settings and cached answers, and the label of a DNS server's
//! timeline lane.

use crate::host::client::ResolverService;
use crate::host::server::{DnsProtocolEvent, DnsService, SERVICE};
use crate::keys::plan::DnsPlanExt;
use crate::keys::zones::describe_record;
use crate::machines::cache::AnswerCache;
use crate::machines::message::DnsAnswer;
use crate::machines::name::DnsName;
use crate::machines::server::{DnsServerConfig, DnsServerEvent};
use winstorm_base::SortedMap;
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::metrics::{
    LaneMarker, LaneTone, NameEntries, StateTableHeader, StateTables, Topology,
};
use winstorm_scenario::{HostView, NameReader, Plan};
use winstorm_sim::HostEventKind;

const RECORDS: StateTableHeader = ("DNS records", &["name", "record"]);
const SETTINGS: StateTableHeader = ("resolver", &["DNS servers", "suffixes"]);
const CACHED: StateTableHeader = ("DNS cache", &["name", "addresses", "expires"]);
const SMB_CACHE: StateTableHeader = ("Samba name cache", CACHED.1);
const SERVER_CACHE: StateTableHeader = ("DNS server cache", CACHED.1);

pub(crate) fn state(view: &HostView<'_>, out: &mut StateTables) {
    let host = view.host();
    if !host.is_up() {
        return;
    }
    if let Some(server) = host.service::<DnsService>() {
        let DnsServerConfig { zones, global_names, .. } = &server.machine.config;
        for (name, data) in zones.iter().flat_map(|zone| &zone.records).chain(global_names) {
            out.row(RECORDS, &[name, &describe_record(data)]);
        }
        cache_rows(view, SERVER_CACHE, &server.machine.cache, out);
    }
    if let Some(resolver) = host.service::<ResolverService>() {
        let state = &resolver.machine.state;
        let servers =
            abbreviate_list(state.servers().iter().map(|&server| view.describe_address(server)));
        out.row(SETTINGS, &[&servers, &abbreviate_list(state.suffixes().iter())]);
        cache_rows(view, CACHED, &state.cache, out);
        for (name, entry) in &state.smb_cache.0 {
            if view.monotonic_time() < entry.expires {
                out.row(
                    SMB_CACHE,
                    &[name, &abbreviate_list(&entry.addresses), &view.describe_time(entry.expires)],
                );
            }
        }
    }
}

fn cache_rows(
    view: &HostView<'_>,
    head: StateTableHeader,
    cache: &AnswerCache,
    out: &mut StateTables,
) {
    for (name, (until, answer)) in cache.iter(view.monotonic_time()) {
        out.row(head, &[name, &describe_answer(answer), &view.describe_time(*until)]);
    }
}

fn describe_answer(answer: &DnsAnswer) -> String {
    match &answer.addresses[..] {
        [] => "no such name".into(),
        addresses => abbreviate_list(addresses.iter()),
    }
}

/// Returns a reader of the records and cached answers for the DNS name `text`. A single label
/// selects that label in every domain.
pub(crate) fn name_reader(_: &Plan, text: &str) -> Option<NameReader> {
    let wanted: DnsName = text.parse().ok()?;
    let label = wanted.first_label();
    Some(Box::new(move |view, out| {
        let add_cached = |place, cache: &AnswerCache, out: &mut NameEntries| {
            for (name, (until, answer)) in matching(cache.entries(), &wanted) {
                out.add_cached(place, name, describe_answer(answer), Some(*until));
            }
        };
        if let Some(server) = view.host().service::<DnsService>() {
            let DnsServerConfig { zones, global_names, .. } = &server.machine.config;
            for (name, data) in zones.iter().flat_map(|zone| matching(&zone.records, &wanted)) {
                out.add("DNS zone", name, describe_record(data), None);
            }
            if let Some(data) = global_names.get(&label) {
                out.add("GlobalNames zone", &label, describe_record(data), None);
            }
            add_cached("DNS server cache", &server.machine.cache, out);
        }
        if let Some(resolver) = view.host().service::<ResolverService>() {
            add_cached("DNS resolver cache", &resolver.machine.state.cache, out);
            for (name, entry) in &resolver.machine.state.smb_cache.0 {
                if name.text().eq_ignore_ascii_case(wanted.as_str()) {
                    out.add_cached(
                        SMB_CACHE.0,
                        name,
                        abbreviate_list(&entry.addresses),
                        Some(entry.expires),
                    );
                }
            }
        }
    }))
}

/// Returns the entries for `wanted` and, if it is a single label, for all names that start with
/// that label.
fn matching<'a, T>(
    map: &'a SortedMap<DnsName, T>,
    wanted: &'a DnsName,
) -> impl Iterator<Item = (&'a DnsName, &'a T)> {
    let rest = |name: &'a DnsName| name.as_str().strip_prefix(wanted.as_str());
    // Only `-` sorts before the dot, so the scan ends at the first longer label of another form.
    let near = map.range(wanted.clone()..).take_while(move |(name, _)| {
        rest(name).is_some_and(|rest| rest.is_empty() || rest.starts_with(['-', '.']))
    });
    near.filter(move |(name, _)| *name == wanted || name.first_label() == *wanted)
}

/// Returns the DNS servers for the network diagram.
pub(crate) fn topology(plan: &Plan) -> Topology {
    let role = |(host, _): (winstorm_sim::HostId, _)| {
        (winstorm_base::ActorId(host.0), "DNS server".to_string())
    };
    Topology { roles: plan.dns_servers().map(role).collect(), ..Topology::default() }
}

pub(crate) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    if matches!(what, HostEventKind::Up) && view.plan.dns_server_of(view.me).is_some() {
        out.set_host_state("dns", Some((LaneTone::Serving, "serving DNS".into())));
    }
    if let Some(&winstorm_sim::ServiceControlEvent { name: SERVICE, runs }) = what.protocol_event()
    {
        let state = if runs {
            (LaneTone::Serving, "serving DNS".into())
        } else {
            (LaneTone::Troubled, "DNS server crashed".into())
        };
        out.set_host_state("dns", Some(state));
    }
    if let Some(DnsProtocolEvent(_, DnsServerEvent::Answered(_))) = what.protocol_event() {
        out.count_answer("DNS");
    }
}
