//! The scenario keys and values that configure a NetBT client.

use crate::nbt::{NamedService, NbtInjectedBug, NbtProfile, Role};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{Key, Spec, key, required_key, spec};
use winstorm_scenario::parameters::{EnumKind, Parameters, keyword_enum, parameters};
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
        server_timeout: Interval, "Wait for a server (NameSrvQueryTimeout).";
        server_tries: Number(1, 255), "Requests before a server is silent (NameSrvQueryCount).";
        broadcast_timeout: Interval, "Wait after a broadcast (BcastQueryTimeout).";
        broadcast_tries: Number(1, 255), "Broadcasts of one request (BcastNameQueryCount).";
        answers_twice: Switch, "Whether a broadcast is answered twice, as nmbd does.";
        trusts_broadcast_answers: Switch, "A 1C found by broadcast gets broadcasts only (Q233517).";
        sends_to_one_member: Switch, "A datagram to a group goes to one member (Q136458).";
        cache_life: Duration, "Life of a cached answer (CacheTimeout).";
        cache_capacity: Number(0, 65_535), "Names in the cache.";
        initial_refresh: Interval, "Refresh timeout before a server has granted one.";
        sweep: Interval, "Period of the refresh sweep.";
        refresh_every: Interval, "Refresh so often whatever is granted (Q153713).";
        failure_refreshes_all: Switch, "One failed name has all refreshed (Q164308).";
        swaps_at_refresh: Switch, "A refresh goes to the other server (Q164309).";
        forgets_server_name: Switch, "20 is not claimed again after a stop (Q139932).";
        ttl_min: Duration, "Smallest time to live accepted.";
        wins_down: Duration, "Pause after all servers were silent (WinsDownTimeout).";
        wack_max: Duration, "Longest wait a WACK can ask for.";
        service_spacing: Duration, "Between the starts of two services at boot.";
        overwrite_demand: Switch, "Whether a broadcast claim ends with an overwrite demand.";
        repeats_broadcast_claim: Switch, "Whether a broadcast claim is repeated.";
        asks_next_on_negative: Switch, "Whether the next server is asked after a no (Q137780).";
        negative_wait: Duration, "Wait after a no (Q219357).";
        servers_max: Number(1, 12), "Servers of the list that are used (Q870623).";
        refreshes_all_on_return: Switch, "Whether all names are refreshed at a found primary.";
        reclaims_after_ttl: Switch, "Whether expired names are claimed afresh.";
        releases_all_at_shutdown: Switch, "Whether 00, 03, 1C are released too (Q140419).";
        refresh_opcode_9: Switch, "Refresh with opcode 9 (RefreshOpCode).";
        releases_on_address_change: Switch, "Whether names are released before a move.";
        ignores_foreign_demands: Switch, "Ignore demands of strangers (Q269239).";
        single_server_stays_b: Switch, "Never ask a single silent server again (Q155501).";
        ands_subnets: Switch, "Take other subnets' addresses for near ones (Q139985).";
        uses_lmhosts: Switch, "Whether LMHOSTS is read (EnableLMHOSTS).";
        lmhosts_timeout: Interval, "Reading LMHOSTS ends after twice this (LmhostsTimeout).";
        preloads_max: Number(0, 100_000), "Lines with #PRE that are loaded (Q126263).";
        domain_lines_max: Number(1, 25), "Lines with #DOM that count for one domain (Q130273).";
        reads_all_alternates: Switch, "All files of a #BEGIN_ALTERNATE block are read (Q247682).";
        joins_multihomed_lines: Switch, "Lines with #MH make one answer (Q249866).";
        preloads_before_network: Switch, "At the start no file of a server can be included (Q120896).";
        proxy: Switch, "Whether it answers for WINS to B-nodes (EnableProxy). Default false.";
        proxy_checks_claims: Switch, "A proxy refuses names that WINS has (EnableProxyRegCheck).";
        capitalizes_scope: Switch, "The dialog turns a typed scope into capitals (Q163112).";
        static_servers_make_h: Switch, "With servers of its own it ignores option 46 (Q142042).";
        swaps_for_each_name: Switch, "An M-node swaps its servers for each unanswered name (Q151472).";
        skips_multihomed_refresh: Switch, "Names with several addresses are not refreshed (Q150144).";
        releases_first_adapter: Switch, "Shutting down releases the first address only (Q184832).";
        reregisters_first_adapter: Switch, "nbtstat -RR registers the first address only (Q304559).";
        injected_bugs, "Mistakes no version made, for `invariants_hold` to find.";
    }
    without {
        label: "the host's `profile`";
        broadcasts_in_pairs master_names_by_broadcast broadcasts_at_shutdown broadcast_ttl name_ttl
        status_padding daemon claims_on_subnet_too refresh_max:
            "what tells one system from another on the wire";
        return_rule release_refresh pings_addresses:
            "as the version has it: no scenario was in need of another value";
    }
};

/// The keys of a host's `nbt` table.
pub static CLIENT: Spec = Spec {
    more: PARAMETERS.keys,
    ..spec(
        "a NetBT client",
        &[
            key("servers", List(&HostOrAddress), "WINS servers, the primary first."),
            key("domain", Ref("domain"), "Its domain or workgroup."),
            key("role", Role::KIND, "Default workstation."),
            key("node_type", NodeType::KIND, "Default H with a WINS server, else B."),
            key("scope", Text, "Its NetBIOS scope; \"*\" for none, whatever a lease says."),
            key(
                "lmhosts",
                Either(&[Text, List(&Text)]),
                "Its LMHOSTS file: a path, or a list of lines.",
            ),
            key(
                "suffixes",
                List(&Text),
                "Its computer name with just these, [\"00\", \"20\"], instead of a member's five \
                 usual names.",
            ),
            key("services", List(&NamedService::KIND), "Services whose names it registers too."),
            key(
                "local_master",
                Switch,
                "Whether it holds a master browser's names without being one; see `browser`. \
                 Default false.",
            ),
        ],
    )
};

/// The keys of a domain or workgroup.
pub static DOMAIN: Spec = spec(
    "a domain",
    &[
        required_key("name", BareName, "Its NetBIOS name."),
        key("workgroup", Switch, "Whether it is a workgroup. Default false."),
    ],
);

/// The key that selects the hosts of a lookup condition.
pub(crate) const QUERYING_HOSTS: Key = key("hosts", Hosts, "Who asks. Default: every client.");

/// The key for the name that a step, probe or condition refers to.
pub(crate) const QUERIED_NAME: Key =
    required_key("name", Text, "A host, or a NetBIOS name with its suffix.");

/// The key for the NetBIOS scope of a name.
pub(crate) const NAME_SCOPE: Key =
    key("scope", Text, "The NetBIOS scope of the name. Default: none.");

/// Returns the phrase that follows a name to state its scope, or an empty string if there is no
/// scope.
pub(crate) fn in_scope(scope: &ScopeId) -> String {
    if scope.is_none() { String::new() } else { format!(" in scope {}", scope.text()) }
}
