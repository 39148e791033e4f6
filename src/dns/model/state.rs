//! State tables for zones, resolver settings and cached answers, and the label of a DNS server's
//! timeline lane.

use super::client::ResolverService;
use super::plan::DnsPlanExt;
use super::server::DnsService;
use super::zones::describe_record;
use winstorm_base::figures::abbreviate_list;
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTableHeader, StateTables};
use winstorm_sim::HostEventKind;

const RECORDS: StateTableHeader = ("DNS records", &["name", "record"]);
const SETTINGS: StateTableHeader = ("resolver", &["DNS servers", "suffixes"]);
const CACHED: StateTableHeader = ("DNS cache", &["name", "addresses", "expires"]);

pub(super) fn state(view: &HostView<'_>, out: &mut StateTables) {
    let host = Some(view.host()).filter(|host| host.is_up());
    if let Some(config) = host.and_then(|host| Some(&host.service::<DnsService>()?.machine.config))
    {
        for (name, data) in
            config.zones.iter().flat_map(|zone| &zone.records).chain(&config.global_names)
        {
            out.row(RECORDS, &[name, &describe_record(data)]);
        }
    }
    if let Some(resolver) = host.and_then(|host| Some(&host.service::<ResolverService>()?.machine))
    {
        let (servers, suffixes) = resolver.settings();
        out.row(
            SETTINGS,
            &[
                &abbreviate_list(servers.iter().map(|&it| view.describe_address(it))),
                &abbreviate_list(suffixes.iter()),
            ],
        );
        for (name, (until, answer)) in resolver.cached(view.at) {
            let found = if answer.addresses.is_empty() {
                "no such name".into()
            } else {
                abbreviate_list(answer.addresses.iter())
            };
            out.row(CACHED, &[name, &found, &view.describe_time(*until)]);
        }
    }
}

pub(super) fn lane(what: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    if matches!(what, HostEventKind::Up) && view.plan.dns_server_of(view.me).is_some() {
        out.set_host_state("dns", Some((LaneTone::Serving, "serving DNS".into())));
    }
}
