//! The keys of a DHCP server and its scopes, which the plugin, `why` and `retire` all use.

use super::origins::OriginKeys;
use super::software::DhcpSoftware;
use crate::machines::injected_bugs::DhcpServerInjectedBug;
use winstorm_base::{Prefix, SimDuration};
use winstorm_language::document::{Item, Table};
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Spanned};
use winstorm_wire::name_service::NodeType;

/// The key of a host whose value has the [`ServerKeys`].
pub const SERVER_KEY: &str = "dhcp_server";

/// The table `dhcp_server` of a host.
#[derive(Keys)]
#[keys(table = "a DHCP server")]
pub struct ServerKeys<'a> {
    /// The scopes from which the server leases addresses.
    #[key(setting, required, kind = List(&Table(ScopeKeys::SPEC)))]
    pub scopes: &'a [Item],
    /// The program that serves DHCP. It selects the commands that `winstorm retire` prints, and
    /// does not affect the simulation.
    #[key(default = "other")]
    pub software: Spanned<'a, DhcpSoftware>,
    /// The places in the real server's configuration that set options, including overridden ones.
    /// `winstorm retire` addresses its commands to them; they do not affect the simulation.
    /// Default: unknown.
    #[key(kind = List(&Table(OriginKeys::SPEC)))]
    pub origins: &'a [Item],
    /// The lease durations of the real server's reservations, pools and classes; `999d` stands for
    /// a lease that never expires. `winstorm retire` waits for them; they do not affect the
    /// simulation. Default: none.
    #[key(kind = List(&Interval))]
    pub other_leases: Vec<SimDuration>,
    /// The real server's failover partners that the scenario lacks. `winstorm retire` adds a step
    /// for them; they do not affect the simulation. Default: none.
    pub missing_partners: Vec<&'a str>,
    /// The duration of a lease. Default: 3 or 8 days, depending on the Windows version.
    #[key(setting, kind = Interval)]
    pub lease: Option<SimDuration>,
    /// The number of pings sent to check that an address is unused before it is offered.
    #[key(setting, range = 0..=5, default = 0)]
    pub conflict_detection: u8,
    /// Whether the server runs as a resource of its host's cluster.
    #[key(setting, default = false)]
    pub clustered: Spanned<'a, bool>,
    /// Bugs to inject that no real version had, to test that `invariants_hold` detects them.
    /// Default: none.
    pub injected_bugs: Vec<DhcpServerInjectedBug>,
    /// The options that are sent to clients.
    #[key(flatten)]
    pub options: OptionKeys<'a>,
}

/// An entry of `dhcp_server.scopes`.
#[derive(Keys)]
#[keys(table = "a scope")]
pub struct ScopeKeys<'a> {
    /// The subnet whose clients this scope serves.
    #[key(setting, required, kind = Ref("subnet"))]
    pub subnet: Option<&'a Item>,
    /// The first and the last address: 10.1.0.100..10.1.0.200.
    #[key(setting, required, kind = Text)]
    pub range: Option<&'a Item>,
    /// Makes this the scope of a rogue server: `range` lies in this network, such as
    /// `192.168.0.0/24`, which no router serves. Its clients reach only each other. Default:
    /// `range` lies in `subnet`.
    pub foreign_network: Spanned<'a, Option<Prefix>>,
    /// The addresses or ranges within `range` that are never leased. Default: none.
    #[key(setting, kind = List(&Text))]
    pub exclude: Spanned<'a, &'a [Item]>,
    /// The addresses reserved for specific hosts. For a host template, write them as in its
    /// `address` key. Default: none.
    #[key(setting, kind = Named("host", &Either(&[Address, List(&Text)])))]
    pub reserve: Spanned<'a, &'a Table>,
    /// The default gateway for clients (option 3). Default: the subnet's router.
    #[key(setting, kind = HostOrAddress)]
    pub router: Option<&'a Item>,
    /// The duration of a lease in this scope. Default: the server's `lease`.
    #[key(setting, kind = Interval)]
    pub lease: Option<SimDuration>,
    /// Whether the scope is active and leases addresses.
    #[key(setting, default = true)]
    pub active: bool,
    /// The options that are sent to clients.
    #[key(flatten)]
    pub options: OptionKeys<'a>,
}

/// The DHCP options that a server, a scope or a step sets.
#[derive(Keys)]
pub struct OptionKeys<'a> {
    /// The WINS servers for clients, with the primary first, or `[]` for none (option 44). Default:
    /// unset (a scope uses its server's value, and a step keeps the current value).
    #[key(setting, kind = List(&HostOrAddress))]
    pub wins: Option<&'a [Item]>,
    /// The NetBIOS node type for clients (option 46). Default: unset (a scope uses its server's
    /// value, and a step keeps the current value).
    #[key(setting)]
    pub node_type: Option<NodeType>,
    /// The DNS servers for clients (option 6). Default: unset (a scope uses its server's value, and
    /// a step keeps the current value).
    #[key(setting, kind = List(&HostOrAddress))]
    pub dns: Option<&'a [Item]>,
    /// The DNS domain name for clients (option 15). Default: unset (a scope uses its server's
    /// value, and a step keeps the current value).
    #[key(setting)]
    pub domain: Option<&'a str>,
    /// The NetBIOS scope for clients (option 47). Default: unset (a scope uses its server's value,
    /// and a step keeps the current value).
    #[key(setting)]
    pub netbios_scope: Spanned<'a, Option<&'a str>>,
    /// If `false`, clients with Windows 2000 or later disable NetBIOS (vendor option 1, KB 313314).
    /// Default: unset (a scope uses its server's value, and a step keeps the current value).
    #[key(setting)]
    pub netbios: Option<bool>,
}

keyword_enum! { DhcpServerInjectedBug {
    "lease-not-written" => LeaseNotWritten,
    "acks-before-write" => AcksBeforeWrite,
    "acks-taken-address" => AcksTakenAddress,
    "forgets-decline" => ForgetsDecline,
} }

/// Returns the path of one of the [`ServerKeys`] within the entry of a host.
pub fn server_key(key: &str) -> String {
    format!("{SERVER_KEY}.{key}")
}

/// Returns the path of one of the [`ScopeKeys`] within the entry of a host. The `number` of the
/// scope is counted from 1.
pub fn scope_key(number: usize, key: &str) -> String {
    format!("{SERVER_KEY}.{}.{number}.{key}", ServerKeys::SCOPES)
}
