//! What a scenario file can say of a NetBT client.

use crate::nbt::{NbtProfile, Role};
use crate::scenario::grammar::Kind::*;
use crate::scenario::grammar::{Key, Spec, key, must, spec};
use crate::scenario::parameters::{Parameters, Worded, parameters, words};
use crate::wire::name_service::NodeType;

words! { NodeType { "H" => H, "B" => B, "P" => P, "M" => M } }
words! { Role {
    "workstation" => Workstation,
    "server" => Server,
    "bdc" => BackupController,
    "pdc" => PrimaryController,
} }

/// Parameters of the client profile that can be set one by one.
pub const PARAMETERS: Parameters<NbtProfile> = parameters! {
    NbtProfile {
        server_timeout: Interval, "Wait for a server (NameSrvQueryTimeout).";
        server_tries: Number(1, 255), "Requests before a server is silent (NameSrvQueryCount).";
        broadcast_timeout: Interval, "Wait after a broadcast (BcastQueryTimeout).";
        broadcast_tries: Number(1, 255), "Broadcasts of one request (BcastNameQueryCount).";
        answers_twice: Switch, "Whether a broadcast is answered twice, as nmbd does.";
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
    }
    without {
        label: "the host's `profile`";
        broadcasts_in_pairs master_names_by_broadcast broadcasts_at_shutdown broadcast_ttl name_ttl:
            "what tells Samba from Windows on the wire";
        return_rule release_refresh pings_addresses:
            "as the version has it: no scenario was in need of another value";
    }
};

/// A client.
pub static CLIENT: Spec = Spec {
    more: PARAMETERS.keys,
    ..spec(
        "a NetBT client",
        &[
            key("servers", List(&HostOrAddress), "WINS servers, the primary first."),
            key("domain", Ref("domain"), "Its domain or workgroup."),
            key("role", Role::KIND, "Default workstation."),
            key("node_type", NodeType::KIND, "Default H with a WINS server, else B."),
            key(
                "local_master",
                Switch,
                "Whether it is its subnet's master browser. Default false.",
            ),
        ],
    )
};

/// A domain or workgroup.
pub static DOMAIN: Spec = spec(
    "a domain",
    &[
        must("name", BareName, "Its NetBIOS name."),
        key("workgroup", Switch, "Whether it is a workgroup. Default false."),
    ],
);

/// The hosts of a condition about look-ups.
pub const WHO_ASKS: Key = key("hosts", Hosts, "Who asks. Default: every client.");

/// The name that a word is about.
pub const ASKED_NAME: Key = must("name", Text, "A host, or a NetBIOS name with its suffix.");
