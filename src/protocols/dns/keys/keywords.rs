//! The keys of DNS in scenario files.

use super::resolver_config::ResolverKeys;
use super::zones::ServerKeys;
use crate::machines::client::{NameSource, ResolverProfile};
use crate::machines::server::DnsSoftware;
use winstorm_language::Keys;
use winstorm_language::document::Item;
use winstorm_language::grammar::ContributedKeys;
use winstorm_language::parameters::keyword_enum;
use winstorm_language::tables::plugin_keys;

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
    #[key(setting, kind = Either(&[Switch, Table(ResolverKeys::SPEC)]))]
    pub dns: Option<&'a Item>,
    /// Runs the DNS service on this host, with the given zones. Default: no DNS service.
    #[key(setting, kind = Table(ServerKeys::SPEC))]
    pub dns_server: Option<&'a Item>,
}

const _: () = assert!(DnsHostKeys::DNS_SERVER.eq_ignore_ascii_case(plugin_keys::DNS_SERVER));

pub(super) const KEYS: &[ContributedKeys] =
    &[ContributedKeys { to: "a host", after: "", keys: DnsHostKeys::KEYS }];

/// Returns the path of one of the [`ResolverKeys`] within the entry of a host.
pub fn resolver_key(key: &str) -> String {
    format!("{}.{key}", DnsHostKeys::DNS)
}

/// Returns the path of one of the [`ServerKeys`] within the entry of a host.
pub fn server_key(key: &str) -> String {
    format!("{}.{key}", DnsHostKeys::DNS_SERVER)
}

impl winstorm_language::ProfileDefaults for ResolverProfile {
    fn defaults() -> Vec<(&'static str, ResolverProfile)> {
        winstorm_scenario::HostProfile::map_all(|_, host| {
            Some(super::resolver_config::profile_of(host, None))
        })
    }
}
