//! The key `dhcp_server.origins`: the places in a real server's configuration that set options.
//!
//! `winstorm import` writes the key, and `winstorm retire` addresses its commands to these places.
//! The simulation does not depend on them.

use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedSet};
use winstorm_language::document::Item;
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::PlanBuilder;
use winstorm_wire::name_service::NodeType;

/// The kind of place at which an option is set, from the widest to the narrowest.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum OriginLevel {
    /// The global settings of the server.
    Server,
    /// A parent pool, shared network or group, from which other places inherit.
    Parent,
    /// The settings of one subnet.
    Scope,
    /// The settings of VPN or dial-in clients.
    Vpn,
    /// An address range of a subnet.
    Pool,
    /// A client class, user class, tag or condition.
    Class,
    /// A policy of a Windows server.
    Policy,
    /// The entry of one client.
    Reservation,
}

/// The part of a configuration that holds the settings of VPN clients.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum VpnKind {
    /// An IPsec client group, tunnel or the settings of mobile clients.
    Ipsec,
    /// An IKEv2 authorization policy of Cisco IOS.
    Ikev2,
    /// A PPP interface or profile.
    Ppp,
    /// A group policy of Cisco ASA.
    GroupPolicy,
    /// The SSL VPN settings of FortiOS.
    Ssl,
    /// An SSL VPN portal of FortiOS.
    SslPortal,
    /// An OpenVPN server.
    OpenVpn,
    /// An OpenVPN client's own file, or its overrides on a firewall.
    OpenVpnClient,
}

/// How a statement is written, so that an instruction can say where to look for it.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum OptionSyntax {
    /// With the option's own keyword, such as `netbios-name-server`.
    #[default]
    Keyword,
    /// As a custom option, by its number, or forced on clients that do not ask for it.
    Custom,
}

keyword_enum! { OriginLevel {
    "server" => Server,
    "parent" => Parent,
    "scope" => Scope,
    "vpn" => Vpn,
    "pool" => Pool,
    "class" => Class,
    "policy" => Policy,
    "reservation" => Reservation,
} }
keyword_enum! { VpnKind {
    "ipsec" => Ipsec,
    "ikev2" => Ikev2,
    "ppp" => Ppp,
    "group-policy" => GroupPolicy,
    "ssl" => Ssl,
    "ssl-portal" => SslPortal,
    "openvpn" => OpenVpn,
    "openvpn-client" => OpenVpnClient,
    // Scenarios that `import` and `retire` have stored contain this word.
    "ipsec-interface" => Ipsec,
} }
keyword_enum! { OptionSyntax {
    "keyword" => Keyword,
    "custom" => Custom,
    // Scenarios that `import` and `retire` have stored contain this word.
    "number" => Custom,
} }

/// An entry of `dhcp_server.origins`.
#[derive(Keys)]
#[keys(table = "an origin of DHCP options")]
pub struct OriginKeys<'a> {
    /// The kind of place. A `parent` is a parent pool, shared network or group; a `class` may also
    /// be a tag or a condition.
    #[key(required)]
    pub level: Spanned<'a, Option<OriginLevel>>,
    /// The kind of VPN, for the level `vpn`. `ipsec-interface` is the same as `ipsec`. Default: none.
    pub vpn: Spanned<'a, Option<VpnKind>>,
    /// The name by which the server addresses the place. Default: none.
    pub name: Option<String>,
    /// The FortiOS virtual domain that contains the place. Default: none.
    pub vdom: Option<String>,
    /// The real subnet to which the place belongs. Default: none.
    pub network: Option<Prefix>,
    /// The address of a reservation, or the first address of a pool. Default: none.
    pub address: Option<Ipv4Addr>,
    /// How the configuration spells the options: by their keywords, or as `custom` options.
    /// `number` is the same as `custom`.
    #[key(default = "keyword")]
    pub syntax: OptionSyntax,
    /// The value of option 44 here. 0.0.0.0 stands for an unknown address. Default: not set here.
    pub wins: Option<Vec<Ipv4Addr>>,
    /// The value of option 46 here. Default: not set here.
    pub node_type: Option<NodeType>,
    /// The value of option 6 here. Default: not set here.
    pub dns: Option<Vec<Ipv4Addr>>,
    /// The value of option 15 here. Default: not set here.
    pub domain: Option<String>,
    /// The subnets whose scopes this place defines. A new option for such a scope is added here.
    /// Default: none.
    #[key(kind = List(&Ref("subnet")))]
    pub defines: &'a [Item],
    /// The reserved hosts whose `nbt.servers` or `nbt.node_type` stands for these values, and not
    /// for a manual setting. Default: none.
    #[key(kind = List(&Ref("host")))]
    pub hosts: &'a [Item],
    /// The file and line from which the entry came. Default: none.
    pub source: Option<String>,
}

/// Reports the entries of `origins` that contradict themselves or the server's scopes, which
/// serve the `subnets` of these names.
pub(crate) fn check(
    builder: &mut PlanBuilder<'_>,
    origins: &[Item],
    subnets: &SortedSet<Option<&str>>,
) {
    for item in origins {
        let origin = OriginKeys::read(item.keys());
        let Some(level) = origin.level.value else { continue };
        if (level == OriginLevel::Vpn) != origin.vpn.is_present() {
            let message = "the level `vpn` needs the key `vpn`, and no other level may have it";
            builder.report_error(origin.level.span(), message);
        }
        for subnet in origin.defines {
            if !subnets.contains(&subnet.text()) {
                let message = "the server has no scope for this subnet";
                builder.out.refuse(subnet.span, message, "remove the subnet from `defines`");
            }
        }
        for host in origin.hosts {
            builder.host(host);
        }
    }
}
