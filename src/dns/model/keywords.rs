//! The keys of DNS in scenario files.

use crate::{NameSource, ResolverProfile};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{ContributedKeys, Key, Kind, Spec, key, required_key, spec};
use winstorm_scenario::parameters::{EnumKind, Parameters, keyword_enum, parameters};

keyword_enum! { NameSource {
    "hosts" => HostsFile, "dns" => Dns, "llmnr" => Llmnr, "mdns" => Mdns, "netbios" => Netbios, "wins" => Wins,
    "broadcast" => Broadcast, "sockets" => Sockets,
} }

pub(super) static KEYS: &[ContributedKeys] = &[ContributedKeys {
    to: "a host",
    after: "",
    keys: &[
        key(
            "dns",
            Either(&[Switch, Table(&CLIENT)]),
            "Its resolver; true: as DHCP says. Default: none, so that only NetBIOS finds names.",
        ),
        key("dns_server", Table(&SERVER), "The DNS service, with its zones."),
    ],
}];

const ORDER: Kind = List(&Either(&[NameSource::KIND, List(&NameSource::KIND)]));

static CLIENT: Spec = Spec {
    more: PARAMETERS.keys,
    ..spec(
        "a resolver",
        &[
            key(
                "servers",
                List(&HostOrAddress),
                "DNS servers, the preferred one first. Default: those of its lease.",
            ),
            key("domain", Text, "Its primary suffix. Default: that of its lease."),
            key(
                "search",
                List(&Text),
                "Suffixes that are tried instead; its own is not added (Q162844).",
            ),
            key("hosts_file", List(&Text), "Lines of its hosts file: an address, then names."),
            key(
                "order",
                ORDER,
                "Where socket programs look, in turn; an inner list is asked at once. See \
                 docs/dns.md.",
            ),
            key(
                "smb_order",
                ORDER,
                "The same for file sharing; `sockets` stands for all of `order`.",
            ),
            key(
                "library",
                Keyword(&["glibc", "musl", "resolved"]),
                "Of a Samba host: what resolves there. Default glibc.",
            ),
        ],
    )
};

pub(super) const PARAMETERS: Parameters<ResolverProfile> = parameters! {
    profiles: winstorm_scenario::HostProfile::map_all(|_, host| {
        Some(super::resolver_config::profile_of(host, None))
    });
    ResolverProfile {
        register: Switch, "Whether it registers by dynamic update. Default: from Windows 2000 on.";
        llmnr: Switch, "Whether it asks and answers by LLMNR. Default: from Vista on.";
        mdns: Switch, "The same for mDNS. Default: from Windows 10 on.";
        netbios_last: Switch, "NetBIOS only when all else has failed (\"learning mode\"). Default false.";
        netbios_for_dotted: Switch, "Whether NetBIOS is asked for names with a dot.";
        locates_by_dns: Switch, "Whether domain controllers are looked for in DNS first.";
        head_start: Duration, "After this long the next stage begins although DNS is silent.";
        devolution: Number(0, 255), "How often its domain is shortened from the left (Q214467).";
        asks_bare_name: Switch, "Whether DNS is asked for a short name without a suffix too.";
        cache_life: Duration, "The longest that an address is kept (MaxCacheTtl).";
        negative_cache_life: Duration, "The longest that a no is kept (MaxNegativeCacheTtl).";
        multicast_tries: Number(1, 10), "Questions by LLMNR or mDNS.";
        multicast_timeout: Interval, "The wait after each.";
    }
    without {
        order smb_order: "lists of lists, read beside these";
        sockets_suffix retries: "the host's `profile`, or its `library`";
    }
};

const RECORDS: Kind = Named("record", &Either(&[Text, List(&Address)]));

static SERVER: Spec = spec(
    "a DNS server",
    &[
        key(
            "zones",
            List(&Table(&ZONE)),
            "Its zones. Servers with a zone of the same name share its updates.",
        ),
        key(
            "forwarders",
            List(&HostOrAddress),
            "Servers that it asks for other names. Default: there are no others.",
        ),
        key(
            "global_names",
            RECORDS,
            "The GlobalNames zone, from Server 2008 on: single labels, as in `records`.",
        ),
        key(
            "global_names_first",
            Switch,
            "Whether that goes before the zone that was asked. Default true.",
        ),
        key(
            "block_updates",
            Switch,
            "Whether a host whose name is in it may not register. Default true.",
        ),
    ],
);

const CONTENT: &[Key] = &[
    key(
        "records",
        RECORDS,
        "Names within the zone, each with addresses or with the name that it is an alias of; [] \
         for none.",
    ),
    key(
        "wins",
        List(&HostOrAddress),
        "Its WINS record: servers that are asked for names that it lacks.",
    ),
];

static ZONE: Spec = Spec {
    more: CONTENT,
    ..spec(
        "a zone",
        &[
            required_key("name", Text, "Its name: corp.example."),
            key("dynamic_update", Switch, "Whether hosts may register. Default true."),
            key(
                "ttl",
                Duration,
                "How long its answers may be kept, negative ones too. Default 1h.",
            ),
            key("wins_timeout", Interval, "How long each WINS server is waited for. Default 2s."),
            key("wins_cache", Duration, "How long its answer is kept. Default 15min."),
            key(
                "forwarders",
                List(&HostOrAddress),
                "Makes it a conditional forwarder: these have the zone.",
            ),
        ],
    )
};

pub(super) static CHANGE: Spec = Spec {
    more: CONTENT,
    ..spec(
        "a change of a zone",
        &[
            required_key("server", Hosts, "At which DNS servers."),
            required_key("zone", Text, "Its name, or GlobalNames."),
        ],
    )
};
