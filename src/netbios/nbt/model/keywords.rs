//! The scenario keys and values that configure a NetBT client.

use crate::nbt::{NamedService, NbtInjectedBug, NbtProfile, Role};
use winstorm_language::document::Item;
use winstorm_language::{Keys, Overrides, Spanned};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::parameters::{Parameters, keyword_enum, parameters};
use winstorm_wire::ScopeId;
use winstorm_wire::name_service::NodeType;

keyword_enum! { NbtInjectedBug {
    "no-defence" => NoDefence,
    "no-secondary" => NoSecondary,
    "ignores-refusal" => IgnoresRefusal,
} }
keyword_enum! { Role {
    "workstation" => Workstation,
    "server" => Server,
    "bdc" => BackupController,
    "pdc" => PrimaryController,
    "no-sharing" => Minimal,
} }
keyword_enum! { NamedService {
    "iis" => Iis,
    "ras-server" => RasServer,
    "ras-client" => RasClient,
    "netdde" => NetDde,
    "exchange" => Exchange,
    "sms" => Sms,
    "netmon-agent" => MonitorAgent,
    "netmon" => Monitor,
} }

/// The client profile parameters that a scenario can set individually.
pub const PARAMETERS: Parameters<NbtProfile> = parameters! {
    profiles: winstorm_scenario::HostProfile::map_all(|name, host| {
        Some(super::client_config::fresh_client(host, Some(name)).profile)
    });
    NbtProfile {
        server_timeout: Interval,
            "How long the client waits for a response from a WINS server (NameSrvQueryTimeout).";
        server_tries: Number(1, 255),
            "The number of requests sent to a WINS server before it counts as unresponsive \
             (NameSrvQueryCount).";
        broadcast_timeout: Interval,
            "How long the client waits after each broadcast (BcastQueryTimeout).";
        broadcast_tries: Number(1, 255),
            "The number of times that a request is broadcast (BcastNameQueryCount).";
        answers_twice: Switch,
            "Whether the host answers each broadcast request twice, as Samba's nmbd does.";
        trusts_broadcast_answers: Switch,
            "Whether datagrams to a 1C name that was resolved by broadcast are sent by broadcast \
             only (Q233517).";
        sends_to_one_member: Switch,
            "Whether a datagram to a group goes only to the first member that answered (Q136458).";
        cache_life: Duration, "How long a resolved name stays in the name cache (CacheTimeout).";
        cache_capacity: Number(0, 65_535), "The maximum number of names in the name cache.";
        initial_refresh: Interval,
            "The refresh interval that applies until a WINS server has granted a TTL.";
        sweep: Interval,
            "The interval at which the client refreshes the names that are due and retries failed \
             refreshes.";
        refresh_every: Interval,
            "A fixed refresh interval that ignores the granted TTL (Q153713). If unset, names are \
             refreshed at half the TTL.";
        failure_refreshes_all: Switch,
            "Whether one failed registration makes the client refresh all its names in every \
             sweep (Q164308).";
        swaps_at_refresh: Switch,
            "Whether the client switches to its other WINS server at each refresh (Q164309).";
        forgets_server_name: Switch,
            "Whether a restarted Server service fails to register the computer's 20 name again \
             (Q139932).";
        ttl_min: Duration, "The smallest TTL that the client accepts from a WINS server.";
        wins_down: Duration,
            "How long the client contacts no WINS server after all have failed to respond \
             (WinsDownTimeout).";
        wack_max: Duration,
            "The longest time that the client waits after a WACK (wait for acknowledgment) \
             response.";
        service_spacing: Duration,
            "The time between the starts of two consecutive services at boot.";
        overwrite_demand: Switch,
            "Whether a broadcast registration ends with a name overwrite demand.";
        repeats_broadcast_claim: Switch,
            "Whether a name held only by broadcast is broadcast again each time the WINS servers \
             fail to respond.";
        asks_next_on_negative: Switch,
            "Whether a query goes to the next WINS server after a negative response (Q137780).";
        negative_wait: Duration,
            "How long the client waits after a negative response before it continues the query \
             (Q219357).";
        servers_max: Number(1, 12),
            "The maximum number of listed WINS servers that the client uses (Q870623).";
        refreshes_all_on_return: Switch,
            "Whether the client refreshes all its names as soon as its primary WINS server is \
             back.";
        reclaims_after_ttl: Switch,
            "Whether names that were not refreshed within their TTL are registered again.";
        releases_all_at_shutdown: Switch,
            "Whether shutting down also releases the 00, 03 and 1C names (Q140419).";
        refresh_opcode_9: Switch,
            "Whether refresh requests use opcode 9 instead of 8 (RefreshOpCode).";
        releases_on_address_change: Switch,
            "Whether the client releases its names at the old address when its address changes.";
        ignores_foreign_demands: Switch,
            "Whether release and conflict demands are ignored unless they come from a configured \
             WINS server (Q269239).";
        single_server_stays_b: Switch,
            "Whether a client with only one WINS server stops using it for good after an \
             unanswered registration (Q155501).";
        ands_subnets: Switch,
            "Whether the client wrongly treats some addresses of other subnets as local (Q139985).";
        uses_lmhosts: Switch, "Whether the client reads its LMHOSTS file (EnableLMHOSTS).";
        lmhosts_timeout: Interval,
            "The client stops reading LMHOSTS after twice this time (LmhostsTimeout).";
        preloads_max: Number(0, 100_000),
            "The maximum number of #PRE lines that are loaded (Q126263).";
        domain_lines_max: Number(1, 25),
            "The maximum number of #DOM lines that are used for one domain (Q130273).";
        reads_all_alternates: Switch,
            "Whether all files of a #BEGIN_ALTERNATE block are read (Q247682).";
        joins_multihomed_lines: Switch,
            "Whether the #MH lines of a name are combined into one answer (Q249866).";
        preloads_before_network: Switch,
            "Whether preloading happens before the network is up, so that no remote file can be \
             included (Q120896).";
        proxy: Switch, "Whether the host acts as a WINS proxy for B-nodes (EnableProxy).";
        proxy_checks_claims: Switch,
            "Whether a proxy rejects broadcast registrations of names that are registered in WINS \
             (EnableProxyRegCheck).";
        capitalizes_scope: Switch,
            "Whether the configuration dialog converts a manually entered scope to uppercase \
             (Q163112).";
        follows_dhcp: Switch,
            "Whether the client applies the NetBIOS options of its DHCP lease: WINS servers, node \
             type, scope and the option that disables NetBIOS. Samba does so only if a script of \
             the DHCP client rewrites its configuration.";
        static_servers_make_h: Switch,
            "Whether a client with manually configured WINS servers ignores the node type in DHCP \
             option 46 (Q142042).";
        swaps_for_each_name: Switch,
            "Whether an M-node switches WINS servers each time a request for one of its names \
             goes unanswered (Q151472).";
        skips_multihomed_refresh: Switch,
            "Whether names with several addresses are never refreshed (Q150144).";
        releases_first_adapter: Switch,
            "Whether a multihomed host releases only its first address when it shuts down \
             (Q184832).";
        reregisters_first_adapter: Switch,
            "Whether `nbtstat -RR` registers only the first address (Q304559).";
        injected_bugs,
            "Bugs to inject that no real version had, to test that `invariants_hold` detects them.";
    }
    without {
        label: "set by the host's `profile`";
        broadcasts_in_pairs master_names_by_broadcast broadcasts_at_shutdown broadcast_ttl name_ttl
        status_padding daemon claims_on_subnet_too refresh_max:
            "a detail of the packets that distinguishes one operating system from another";
        return_rule release_refresh pings_addresses:
            "fixed by the Windows version; no scenario has needed another value";
    }
};

impl winstorm_language::Profile for NbtProfile {
    const PARAMETERS: Parameters<Self> = PARAMETERS;
}

/// The keys of a host's `nbt` table.
#[derive(Keys)]
#[keys(table = "a NetBT client")]
pub struct ClientKeys<'a> {
    /// The host's WINS servers, with the primary first; `[]` means no server even if DHCP supplies
    /// one. Default: those set in its registry or by DHCP; a WINS server uses itself.
    #[key(kind = List(&HostOrAddress))]
    pub servers: Spanned<'a, &'a [Item]>,
    /// Groups the `servers` of a Samba host by their tags in `wins server`, such as
    /// `[["a1", "a2"], ["b"]]`. The host registers with and queries one server of each group at the
    /// same time. Default: all servers form one group.
    #[key(kind = List(&List(&HostOrAddress)))]
    pub tags: Spanned<'a, &'a [Item]>,
    /// The domain or workgroup that the host belongs to. If the scenario has no `domain` table, any
    /// NetBIOS name declares a domain. Default: the workgroup WORKGROUP.
    #[key(kind = Ref("domain"))]
    pub domain: Option<&'a Item>,
    /// The host's role, which determines the names that it registers.
    #[key(default = "workstation")]
    pub role: Spanned<'a, Role>,
    /// The NetBIOS node type, which determines whether the host uses WINS, broadcasts or both.
    /// Default: the type set in its registry or by DHCP; otherwise `H` with a WINS server and `B`
    /// without one.
    pub node_type: Option<NodeType>,
    /// The host's NetBIOS scope; `"*"` means no scope even if DHCP supplies one. Default: the scope
    /// set in its registry or by DHCP, if any.
    #[key(kind = Text)]
    pub scope: Option<&'a Item>,
    /// The host's LMHOSTS file, as a path or an array of lines. Default: none.
    #[key(kind = Either(&[Text, List(&Text)]))]
    pub lmhosts: Option<&'a Item>,
    /// Registers only the computer name with these suffixes, such as `["00", "20"]`, instead of the
    /// five usual names of a domain member. Default: the usual names for the host's role.
    #[key(kind = List(&Text))]
    pub suffixes: Option<&'a [Item]>,
    /// Services whose NetBIOS names the host also registers. Default: none.
    pub services: Vec<NamedService>,
    /// Whether the host registers the names of a master browser without acting as one; see also
    /// `browser`.
    #[key(default = false)]
    pub local_master: bool,
    /// The keys that override parameters of the host's profile.
    #[key(flatten)]
    pub parameters: Overrides<'a, NbtProfile>,
}

/// Returns the phrase that follows a name to state its scope, or an empty string if there is no
/// scope.
pub(crate) fn in_scope(scope: &ScopeId) -> String {
    if scope.is_none() { String::new() } else { format!(" in scope {}", scope.text()) }
}
