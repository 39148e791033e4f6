//! The scenario keys and values that configure a NetBT client.

use crate::machines::nbt::{NamedService, NbtInjectedBug, NbtProfile, Role};
use winstorm_language::document::Item;
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Overrides, Spanned};
use winstorm_registry::services::ProfileValue;
use winstorm_registry::services::netbt::{NetBtParameters as Names, PARAMETERS};
use winstorm_scenario::PlanBuilder;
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
#[derive(Keys)]
#[keys(table = "a NetBT client")]
pub struct ClientKeys<'a> {
    /// The host's WINS servers, with the primary first; `[]` means no server even if DHCP supplies
    /// one. Default: those set in its registry or by DHCP; a WINS server uses itself.
    #[key(setting, kind = List(&HostOrAddress))]
    pub servers: Spanned<'a, &'a [Item]>,
    /// Groups the `servers` of a Samba host by their tags in `wins server`, such as
    /// `[["a1", "a2"], ["b"]]`. The host registers with and queries one server of each group at the
    /// same time. Default: all servers form one group.
    #[key(setting, kind = List(&List(&HostOrAddress)))]
    pub tags: Spanned<'a, &'a [Item]>,
    /// The domain or workgroup that the host belongs to. If the scenario has no `domain` table, any
    /// NetBIOS name declares a domain. Default: the workgroup WORKGROUP.
    #[key(setting, kind = Ref("domain"))]
    pub domain: Option<&'a Item>,
    /// The host's role, which determines the names that it registers.
    #[key(setting, default = "workstation")]
    pub role: Spanned<'a, Role>,
    /// The NetBIOS node type, which determines whether the host uses WINS, broadcasts or both.
    /// Default: the type set in its registry or by DHCP; otherwise `H` with a WINS server and `B`
    /// without one.
    #[key(setting)]
    pub node_type: Option<NodeType>,
    /// The host's NetBIOS scope; `"*"` means no scope even if DHCP supplies one. Default: the scope
    /// set in its registry or by DHCP, if any.
    #[key(setting, kind = Text)]
    pub scope: Option<&'a Item>,
    /// The host's LMHOSTS file, as a path or an array of lines. Default: none.
    #[key(setting, kind = Either(&[Text, List(&Text)]))]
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

/// Returns the scenario key that is equivalent to a NetBT registry value.
pub(crate) fn key_of(name: &str) -> Option<&'static str> {
    match name {
        Names::NODE_TYPE => Some(ClientKeys::NODE_TYPE),
        Names::SCOPE_ID => Some(ClientKeys::SCOPE),
        _ => Some(ProfileValue::find(NbtProfile::REGISTRY_VALUES, PARAMETERS, name)?.key),
    }
}

/// The key for the NetBIOS scope of a name.
#[derive(Keys)]
pub(crate) struct NameScopeKeys<'a> {
    /// The NetBIOS scope of the name. Default: none.
    #[key(setting, kind = Text)]
    pub scope: Option<&'a Item>,
}

impl NameScopeKeys<'_> {
    /// Returns the scope, which is empty if the key is missing. Reports an error if it is invalid.
    pub(crate) fn resolve(&self, builder: &mut PlanBuilder<'_>) -> ScopeId {
        self.scope.and_then(|node| builder.netbios_scope(node, false)).unwrap_or_default()
    }
}
