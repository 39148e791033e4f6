//! State tables for zones, resolver settings and cached answers, and the label of a DNS server's
//! timeline lane.

use super::client::ResolverService;
use super::plan::DnsPlanExt;
use super::server::DnsService;
use super::zones::in_words;
use winstorm_base::figures::some_of;
use winstorm_scenario::Glance;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateHead, StateTables};
use winstorm_sim::What;

const RECORDS: StateHead = ("DNS records", &["name", "record"]);
const SETTINGS: StateHead = ("resolver", &["DNS servers", "suffixes"]);
const CACHED: StateHead = ("DNS cache", &["name", "addresses", "expires"]);

pub(super) fn state(glance: &Glance<'_>, out: &mut StateTables) {
    let host = Some(glance.host()).filter(|host| host.is_up());
    if let Some(config) = host.and_then(|host| Some(&host.service::<DnsService>()?.machine.config))
    {
        for (name, data) in
            config.zones.iter().flat_map(|zone| &zone.records).chain(&config.global_names)
        {
            out.row(RECORDS, &[name, &in_words(data)]);
        }
    }
    if let Some(resolver) = host.and_then(|host| Some(&host.service::<ResolverService>()?.machine))
    {
        let (servers, suffixes) = resolver.settings();
        out.row(
            SETTINGS,
            &[&some_of(servers.iter().map(|&it| glance.who(it))), &some_of(suffixes.iter())],
        );
        for (name, (until, answer)) in resolver.cached(glance.at) {
            let found = if answer.addresses.is_empty() {
                "no such name".into()
            } else {
                some_of(answer.addresses.iter())
            };
            out.row(CACHED, &[name, &found, &glance.when_at(*until)]);
        }
    }
}

pub(super) fn lane(what: &What<'_>, glance: &Glance<'_>, out: &mut dyn LaneMarker) {
    if matches!(what, What::Up) && glance.plan.dns_server_of(glance.me).is_some() {
        out.host_is("dns", Some((LaneTone::Serving, "serving DNS".into())));
    }
}
