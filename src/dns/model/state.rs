//! State tables for zones, resolver settings and cached answers, and the label of a DNS server's
//! timeline lane.

use super::client::ResolverService;
use super::plan::DnsPlanExt;
use super::server::{DnsProtocolEvent, DnsService, SERVICE};
use super::zones::describe_record;
use crate::{DnsServerConfig, DnsServerEvent};
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables, Topology};
use winstorm_sim::HostEventKind;

const RECORDS: StateTableHeader = ("DNS records", &["name", "record"]);
const SETTINGS: StateTableHeader = ("resolver", &["DNS servers", "suffixes"]);
const CACHED: StateTableHeader = ("DNS cache", &["name", "addresses", "expires"]);

pub(super) fn state(view: &HostView<'_>, out: &mut StateTables) {
    let host = view.host();
    if !host.is_up() {
        return;
    }
    if let Some(server) = host.service::<DnsService>() {
        let DnsServerConfig { zones, global_names, .. } = &server.machine.config;
        for (name, data) in zones.iter().flat_map(|zone| &zone.records).chain(global_names) {
            out.row(RECORDS, &[name, &describe_record(data)]);
        }
    }
    if let Some(resolver) = host.service::<ResolverService>() {
        let state = &resolver.machine.state;
        let servers = abbreviate_list(state.servers().iter().map(|&it| view.describe_address(it)));
        out.row(SETTINGS, &[&servers, &abbreviate_list(state.suffixes().iter())]);
        for (name, (until, answer)) in state.cache.iter(view.at) {
            let found = match &answer.addresses[..] {
                [] => "no such name".into(),
                addresses => abbreviate_list(addresses.iter()),
            };
            out.row(CACHED, &[name, &found, &view.describe_time(*until)]);
        }
    }
}

/// Returns the DNS servers for the network diagram.
pub(super) fn topology(plan: &winstorm_scenario::Plan) -> Topology {
    let role = |(host, _): (winstorm_scenario::HostRef, _)| {
        (winstorm_base::ActorId(host.0), "DNS server".to_string())
    };
    Topology { roles: plan.dns_servers().map(role).collect(), ..Topology::default() }
}

pub(super) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    if matches!(what, HostEventKind::Up) && view.plan.dns_server_of(view.me).is_some() {
        out.set_host_state("dns", Some((LaneTone::Serving, "serving DNS".into())));
    }
    if let Some(&winstorm_sim::ServiceControlEvent { name: SERVICE, runs }) = what.protocol_event()
    {
        let state = match runs {
            true => (LaneTone::Serving, "serving DNS".into()),
            false => (LaneTone::Troubled, "DNS server crashed".into()),
        };
        out.set_host_state("dns", Some(state));
    }
    if let Some(DnsProtocolEvent(_, DnsServerEvent::Answered(_))) = what.protocol_event() {
        out.count_answer("DNS");
    }
}
