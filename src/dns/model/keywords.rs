//! The keys of DNS in scenario files.

use crate::{DnsSoftware, NameSource, ResolverProfile};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{ContributedKeys, Key, Kind, Spec, key, required_key, spec};
use winstorm_scenario::parameters::{EnumKind, keyword_enum};

keyword_enum! { NameSource {
    "hosts" => HostsFile, "dns" => Dns, "llmnr" => Llmnr, "mdns" => Mdns, "netbios" => Netbios, "wins" => Wins,
    "broadcast" => Broadcast, "sockets" => Sockets, "lmhosts" => Lmhosts,
} }

keyword_enum! { DnsSoftware {
    "windows" => Windows, "bind" => Bind, "samba" => Samba, "dnsmasq" => Dnsmasq, "other" => Other,
} }

pub(super) static KEYS: &[ContributedKeys] = &[ContributedKeys {
    to: "a host",
    after: "",
    keys: &[
        key(
            "dns",
            Either(&[Switch, Table(&CLIENT)]),
            "The host's DNS resolver settings; `true` uses the settings from DHCP. Default: no \
             resolver, so the host resolves names only by NetBIOS.",
        ),
        key(
            "dns_server",
            Table(&SERVER),
            "Runs the DNS service on this host, with the given zones. Default: no DNS service.",
        ),
    ],
}];

const ORDER: Kind = List(&Either(&[NameSource::KIND, List(&NameSource::KIND)]));

static CLIENT: Spec = Spec {
    more: <ResolverProfile as winstorm_language::Profile>::KEYS,
    ..spec(
        "a resolver",
        &[
            key(
                "servers",
                List(&HostOrAddress),
                "The host's DNS servers, with the preferred server first; `[]` means none. \
                 Default: the servers from DHCP.",
            ),
            key(
                "domain",
                Text,
                "The host's primary DNS suffix. Default: the domain name from DHCP.",
            ),
            key(
                "search",
                List(&Text),
                "The suffix search list, which replaces the primary suffix in lookups (Q162844). \
                 Default: none.",
            ),
            key(
                "hosts_file",
                List(&Text),
                "The lines of the hosts file, each an address followed by names. Default: none.",
            ),
            key(
                "order",
                ORDER,
                "The sources that socket programs query, in order. The sources in a nested array \
                 are queried in parallel. Default: the order of the host's operating system.",
            ),
            key(
                "smb_order",
                ORDER,
                "The sources that file sharing queries, in order; `sockets` means all of `order`, \
                 and `lmhosts` means the lines of `nbt.lmhosts`. Default: the order of the host's operating system.",
            ),
            key(
                "library",
                Keyword(&["glibc", "musl", "resolved"]),
                "The resolver library that a Samba host uses. Default: `glibc`.",
            ),
        ],
    )
};

impl winstorm_language::ProfileDefaults for ResolverProfile {
    fn defaults() -> Vec<(&'static str, ResolverProfile)> {
        winstorm_scenario::HostProfile::map_all(|_, host| {
            Some(super::resolver_config::profile_of(host, None))
        })
    }
}

const RECORDS: Kind = Named("record", &Either(&[Text, List(&Address)]));

static SERVER: Spec = spec(
    "a DNS server",
    &[
        key(
            "zones",
            List(&Table(&ZONE)),
            "The zones of this server. Servers that have a zone of the same name share its \
             updates. Default: none.",
        ),
        key(
            "forwarders",
            List(&HostOrAddress),
            "The servers to which queries for names outside the zones are forwarded. Default: \
             none.",
        ),
        key(
            "global_names",
            RECORDS,
            "The single-label names of the GlobalNames zone (Server 2008 and later), written as \
             in `records`. Default: none.",
        ),
        key(
            "software",
            DnsSoftware::KIND,
            "The program that serves DNS. Only `windows` has GlobalNames and WINS lookup; `other` \
             is a plain RFC 1035 server. Default: `other` on a Samba host, and otherwise `windows`.",
        ),
        key(
            "check_names",
            Switch,
            "Whether an A record whose name is not a valid host name, such as one with an \
             underscore, makes the server refuse the whole zone. Default: `true` for `bind`.",
        ),
        key(
            "reaches_internet",
            Switch,
            "Whether a server without `forwarders` can reach the root servers or its provider. If \
             not, a query for a name outside the zones fails after 10 s. Default: `true`.",
        ),
        key(
            "global_names_first",
            Switch,
            "Whether GlobalNames is searched before the zone of the queried name. Default: `true`.",
        ),
        key(
            "block_updates",
            Switch,
            "Whether dynamic updates are refused for names that exist in GlobalNames. Default: \
             `true`.",
        ),
    ],
);

const CONTENT: &[Key] = &[
    key(
        "records",
        RECORDS,
        "The names in the zone, each with its addresses or the name that it is an alias of; `[]` \
         means no record. Default: no records are added.",
    ),
    key(
        "wins",
        List(&HostOrAddress),
        "The WINS servers that are queried for names missing from the zone (the zone's WINS \
         record). Default: none, or unchanged in `set_zone`.",
    ),
];

static ZONE: Spec = Spec {
    more: CONTENT,
    ..spec(
        "a zone",
        &[
            required_key("name", Text, "The name of the zone, such as `corp.example`."),
            key(
                "dynamic_update",
                Switch,
                "Whether hosts may register their names by dynamic update. Default: `true` for \
                 the DNS servers of Samba and of Windows 2000 and later.",
            ),
            key(
                "ttl",
                Duration,
                "How long positive and negative responses from this zone may be cached. Default: \
                 `1h`.",
            ),
            key(
                "wins_timeout",
                Interval,
                "How long the server waits for each WINS server. Default: `2s`.",
            ),
            key(
                "wins_cache",
                Duration,
                "How long the server caches a response from WINS. Default: `15min`.",
            ),
            key(
                "wins_local",
                Switch,
                "Whether the WINS record is marked `LOCAL`, so that it is not replicated. Only the \
                 commands that `winstorm retire` writes depend on it. Default: `false`.",
            ),
            key(
                "forwarders",
                List(&HostOrAddress),
                "Makes the zone a conditional forwarder to these servers. Default: none.",
            ),
        ],
    )
};

pub(super) static CHANGE: Spec = Spec {
    more: CONTENT,
    ..spec(
        "a zone change",
        &[
            required_key("on", Hosts, "The DNS servers on which the zone is changed."),
            required_key("zone", Text, "The name of the zone, or `GlobalNames`."),
        ],
    )
};
