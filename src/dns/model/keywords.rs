//! The keys of DNS in scenario files.

use super::resolver_config::ResolverKeys;
use super::zones::ServerKeys;
use crate::{DnsSoftware, NameSource, ResolverProfile};
use winstorm_language::Keys;
use winstorm_language::document::Item;
use winstorm_scenario::grammar::ContributedKeys;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::parameters::{Parameters, keyword_enum, parameters};

keyword_enum! { NameSource {
    "hosts" => HostsFile, "dns" => Dns, "llmnr" => Llmnr, "mdns" => Mdns, "netbios" => Netbios, "wins" => Wins,
    "broadcast" => Broadcast, "sockets" => Sockets, "lmhosts" => Lmhosts,
} }

keyword_enum! { DnsSoftware {
    "windows" => Windows, "bind" => Bind, "samba" => Samba, "dnsmasq" => Dnsmasq, "other" => Other,
} }

/// The keys that the plugin adds to a host.
#[derive(Keys)]
pub struct DnsHostKeys<'a> {
    /// The host's DNS resolver settings; `true` uses the settings from DHCP. Default: no resolver,
    /// so the host resolves names only by NetBIOS.
    #[key(kind = Either(&[Switch, Table(ResolverKeys::SPEC)]))]
    pub dns: Option<&'a Item>,
    /// Runs the DNS service on this host, with the given zones. Default: no DNS service.
    #[key(kind = Table(ServerKeys::SPEC))]
    pub dns_server: Option<&'a Item>,
}

pub(super) static KEYS: &[ContributedKeys] =
    &[ContributedKeys { to: "a host", after: "", keys: DnsHostKeys::KEYS }];

/// Returns the path of one of the [`ResolverKeys`] within the entry of a host.
pub fn resolver_key(key: &str) -> String {
    format!("{}.{key}", DnsHostKeys::DNS)
}

/// Returns the path of one of the [`ServerKeys`] within the entry of a host.
pub(super) fn server_key(key: &str) -> String {
    format!("{}.{key}", DnsHostKeys::DNS_SERVER)
}

pub(super) const PARAMETERS: Parameters<ResolverProfile> = parameters! {
    profiles: winstorm_scenario::HostProfile::map_all(|_, host| {
        Some(super::resolver_config::profile_of(host, None))
    });
    ResolverProfile {
        register: Switch,
            "Whether the host registers its addresses by dynamic update, as Windows 2000 and \
             later do.";
        llmnr: Switch,
            "Whether the host sends and answers LLMNR queries, as Windows Vista and later do.";
        mdns: Switch,
            "Whether the host sends and answers mDNS queries, as Windows 10 and later do.";
        netbios_last: Switch,
            "Whether NetBIOS is queried only after all other sources have failed (\"learning \
             mode\").";
        netbios_for_dotted: Switch, "Whether NetBIOS is queried for names that contain a dot.";
        locates_by_dns: Switch, "Whether domain controllers are looked up in DNS first.";
        head_start: Duration,
            "How long the resolver waits for DNS before it also queries the next source.";
        devolution: Number(0, 255),
            "How many times the resolver may retry after removing the first label of its DNS \
             suffix (Q214467).";
        asks_bare_name: Switch,
            "Whether DNS is also queried for a single-label name without any suffix.";
        cache_life: Duration,
            "The maximum time for which a positive response is cached (MaxCacheTtl).";
        negative_cache_life: Duration,
            "The maximum time for which a negative response is cached (MaxNegativeCacheTtl).";
        smb_cache_life: Duration,
            "How long file sharing keeps an answer from DNS, WINS or a broadcast, whatever its TTL \
             (Samba's `name cache timeout`). On a Samba host, `nbt.cache_life` also sets this.";
        server_priority_life: Duration,
            "How long queries begin at an alternate DNS server after it has answered in place of \
             the first one (ServerPriorityTimeLimit). KB 320760 gives the value for XP; the values \
             for other Windows versions are assumed.";
        multicast_tries: Number(1, 10), "The number of times that an LLMNR or mDNS query is sent.";
        multicast_timeout: Interval, "How long the resolver waits after each LLMNR or mDNS query.";
    }
    without {
        order smb_order: "nested arrays, which have their own keys";
        sockets_suffix retries: "set by the host's `profile` or its `library`";
    }
};

impl winstorm_language::Profile for ResolverProfile {
    const PARAMETERS: Parameters<Self> = PARAMETERS;
}
