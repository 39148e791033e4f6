//! The scenario keys and values that configure a NetBT client.

use crate::nbt::{NamedService, NbtInjectedBug, NbtProfile, Role};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{Key, Spec, key, required_key, spec};
use winstorm_scenario::parameters::{EnumKind, keyword_enum};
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

impl winstorm_language::ProfileDefaults for NbtProfile {
    fn defaults() -> Vec<(&'static str, NbtProfile)> {
        winstorm_scenario::HostProfile::map_all(|name, host| {
            Some(super::client_config::fresh_client(host, Some(name)).profile)
        })
    }
}

/// The keys of a host's `nbt` table.
pub static CLIENT: Spec = Spec {
    more: <NbtProfile as winstorm_language::Profile>::KEYS,
    ..spec(
        "a NetBT client",
        &[
            key(
                "servers",
                List(&HostOrAddress),
                "The host's WINS servers, with the primary first; `[]` means no server even if \
                 DHCP supplies one. Default: those set in its registry or by DHCP; a WINS server \
                 uses itself.",
            ),
            key(
                "tags",
                List(&List(&HostOrAddress)),
                "Groups the `servers` of a Samba host by their tags in `wins server`, such as \
                 `[[\"a1\", \"a2\"], [\"b\"]]`. The host registers with and queries one server of \
                 each group at the same time. Default: all servers form one group.",
            ),
            key(
                "domain",
                Ref("domain"),
                "The domain or workgroup that the host belongs to. If the scenario has no `domain` \
                 table, any NetBIOS name declares a domain. Default: the workgroup WORKGROUP.",
            ),
            key(
                "role",
                Role::KIND,
                "The host's role, which determines the names that it registers. Default: \
                 `workstation`.",
            ),
            key(
                "node_type",
                NodeType::KIND,
                "The NetBIOS node type, which determines whether the host uses WINS, broadcasts \
                 or both. Default: the type set in its registry or by DHCP; otherwise `H` with a \
                 WINS server and `B` without one.",
            ),
            key(
                "scope",
                Text,
                "The host's NetBIOS scope; `\"*\"` means no scope even if DHCP supplies one. \
                 Default: the scope set in its registry or by DHCP, if any.",
            ),
            key(
                "lmhosts",
                Either(&[Text, List(&Text)]),
                "The host's LMHOSTS file, as a path or an array of lines. Default: none.",
            ),
            key(
                "suffixes",
                List(&Text),
                "Registers only the computer name with these suffixes, such as `[\"00\", \
                 \"20\"]`, instead of the five usual names of a domain member. Default: the usual \
                 names for the host's role.",
            ),
            key(
                "services",
                List(&NamedService::KIND),
                "Services whose NetBIOS names the host also registers. Default: none.",
            ),
            key(
                "local_master",
                Switch,
                "Whether the host registers the names of a master browser without acting as one; \
                 see also `browser`. Default: `false`.",
            ),
        ],
    )
};

/// The keys of a domain or workgroup.
pub static DOMAIN: Spec = spec(
    "a domain",
    &[
        required_key("name", BareName, "The NetBIOS name of the domain or workgroup."),
        key(
            "workgroup",
            Switch,
            "Whether this is a workgroup rather than a domain. Default: `false`.",
        ),
    ],
);

/// The key that selects the hosts of a lookup condition.
pub(crate) const QUERYING_HOSTS: Key =
    key("hosts", Hosts, "The hosts whose lookups are checked. Default: all clients.");

/// The key for the name that a step, probe or condition refers to.
pub(crate) const QUERIED_NAME: Key =
    required_key("name", Text, "The name of a host, or a NetBIOS name with its suffix.");

/// The key for the NetBIOS scope of a name.
pub(crate) const NAME_SCOPE: Key =
    key("scope", Text, "The NetBIOS scope of the name. Default: none.");

/// Returns the phrase that follows a name to state its scope, or an empty string if there is no
/// scope.
pub(crate) fn in_scope(scope: &ScopeId) -> String {
    if scope.is_none() { String::new() } else { format!(" in scope {}", scope.text()) }
}
