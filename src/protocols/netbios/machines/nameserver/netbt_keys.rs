//! NetBT's configuration in the registry (Q314053, Q120642), which is read at every boot.
//!
//! Only values that have changed since the host was set up are applied; the rest stay as installed.
//! Values from a scenario's registry files are part of the installation. The scenario loader also
//! reads them with [`set_netbt`], so the same limits apply to them.

use super::NbtInstall;
use crate::machines::nbt::{NbtConfig, NbtProfile};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_registry::services::netbt::{NetBtParameters as Names, NetBtSettings, PARAMETERS};
use winstorm_registry::services::{Conversion, ProfileValue};
use winstorm_registry::{KeyPath, RegKey, Registry, Value};
use winstorm_wire::ScopeId;
use winstorm_wire::name_service::NodeType;

/// Applies a NetBT registry value to `profile`. A node type is only validated.
///
/// # Errors
///
/// If `number` is invalid, returns a description of the allowed values and leaves `profile`
/// unchanged.
pub(crate) fn set_netbt(profile: &mut NbtProfile, name: &str, number: u32) -> Result<(), String> {
    let is_node_type = matches!(name, Names::NODE_TYPE | Names::DHCP_NODE_TYPE);
    if is_node_type && NodeType::from_number(number).is_none() {
        return Err("the value must be 1 (B), 2 (P), 4 (M) or 8 (H)".into());
    }
    match conversion_of(name) {
        Some(conversion) => (conversion.load)(profile, &Value::Dword(number)),
        None => Ok(()),
    }
}

/// Undoes the effect of the NetBT registry value `name` on `profile`. The field that the value
/// controls is copied from `plain`, the profile that applies with an empty registry.
fn unset_netbt(profile: &mut NbtProfile, name: &str, plain: &NbtProfile) {
    if let Some(conversion) = conversion_of(name) {
        (conversion.copy)(profile, plain);
    }
}

fn conversion_of(name: &str) -> Option<&'static Conversion<NbtProfile>> {
    ProfileValue::find(NbtProfile::REGISTRY_VALUES, PARAMETERS, name)?.conversion.as_ref()
}

/// A snapshot of NetBT's registry values, such as the one taken when a host is set up.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct NetBtKeys {
    numbers: Vec<(&'static str, u32)>,
    servers: Vec<Ipv4Addr>,
    scope: Option<ScopeId>,
}

impl NetBtKeys {
    pub(crate) fn read(registry: &Registry) -> NetBtKeys {
        // This runs at every boot, and few hosts have a key for the service.
        let mut service = PARAMETERS.split(['\\']).take_while(|&name| name != "Parameters");
        if service.try_fold(registry.root(), RegKey::key).is_none() {
            return NetBtKeys::default();
        }
        let key = KeyPath::parse(PARAMETERS).expect("the path is valid");
        let number = |name: &&'static str| Some((*name, registry.get(&key, name)?.as_dword()?));
        let numbers = Names::NAMES.iter().filter_map(number).collect();
        let NetBtSettings { servers, scope, .. } = NetBtSettings::read(registry).settings;
        NetBtKeys { numbers, servers, scope }
    }

    /// Returns the configuration and name servers with which the client starts.
    ///
    /// Starts from the installed configuration and applies every registry change made since setup.
    /// `self` holds the registry values at setup, and `now` holds the current ones. A deleted value
    /// is treated as if it had never been set.
    pub(crate) fn startup_config(
        &self,
        now: &NetBtKeys,
        install: &NbtInstall,
    ) -> (Arc<NbtConfig>, Arc<[Ipv4Addr]>) {
        let NbtInstall { config, servers, plain_config: plain, plain_servers, .. } = install;
        if self == now {
            return (Arc::clone(config), Arc::clone(servers));
        }
        let mut new = NbtConfig::clone(config);
        for &(name, _) in self.numbers.iter().filter(|(name, _)| now.number(name).is_none()) {
            unset_netbt(&mut new.profile, name, &plain.profile);
        }
        for &(name, number) in now.numbers.iter().filter(|value| !self.numbers.contains(value)) {
            // Invalid values are ignored.
            let _ = set_netbt(&mut new.profile, name, number);
        }
        new.node_type = match now.node_type() {
            // The node type follows from the servers, unless a scenario key sets it.
            None => plain.node_type,
            same if same == self.node_type() => config.node_type,
            Some(number) => NodeType::from_number(number).or(config.node_type),
        };
        new.keeps_node_type = plain.keeps_node_type || now.number(Names::NODE_TYPE).is_some();
        if now.scope != self.scope {
            new.keeps_scope = plain.keeps_scope || now.scope.is_some();
            new.scope = now.scope.as_ref().unwrap_or(&plain.scope).clone();
        }
        let servers = match &now.servers {
            same if *same == self.servers => Arc::clone(servers),
            none if none.is_empty() => Arc::clone(plain_servers),
            now => now.as_slice().into(),
        };
        (Arc::new(new), servers)
    }

    fn number(&self, name: &str) -> Option<u32> {
        self.numbers.iter().find(|(known, _)| *known == name).map(|(_, number)| *number)
    }

    /// Returns the node type value. The value from DHCP applies only if none is set explicitly.
    pub(crate) fn node_type(&self) -> Option<u32> {
        self.number(Names::NODE_TYPE).or_else(|| self.number(Names::DHCP_NODE_TYPE))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machines::nbt::{Identity, Role};
    use winstorm_base::SimDuration;

    const SERVERS: [Ipv4Addr; 2] = [Ipv4Addr::new(10, 0, 0, 1), Ipv4Addr::new(10, 0, 0, 2)];

    fn keys(numbers: &[(&'static str, u32)], servers: &[Ipv4Addr]) -> NetBtKeys {
        NetBtKeys { numbers: numbers.to_vec(), servers: servers.to_vec(), scope: None }
    }

    /// Returns a test installation. Its registry sets a server timeout of 10 s, node type P, and
    /// the second test server as the name server. Its scenario sets five broadcast tries and the
    /// given `node_type`.
    fn installed(node_type: Option<NodeType>) -> NbtInstall {
        let plain = NbtProfile { broadcast_tries: 5, ..NbtProfile::nt40(6) };
        let profile = NbtProfile { server_timeout: SimDuration::from_secs(10), ..plain.clone() };
        let config = |profile, node_type| Arc::new(NbtConfig::new(profile, node_type));
        NbtInstall {
            config: config(profile, node_type.or(Some(NodeType::P))),
            identity: Identity::new("CLIENT", "LAB", Role::Workstation, Default::default())
                .expect("names"),
            servers: Arc::new([SERVERS[1]]),
            plain_config: config(plain, node_type),
            plain_servers: Arc::new([]),
        }
    }

    #[test]
    fn deleted_values_revert_to_their_defaults() {
        let was =
            [(Names::SERVER_TIMEOUT, 10_000), (Names::BROADCAST_TRIES, 9), (Names::NODE_TYPE, 2)];
        let was = keys(&was, &SERVERS[1..]);
        let install = installed(None);
        let (config, servers) = was.startup_config(&was, &install);
        assert!(Arc::ptr_eq(&config, &install.config) && Arc::ptr_eq(&servers, &install.servers));
        let (config, servers) = was.startup_config(&keys(&[], &[]), &install);
        assert_eq!((&config, &servers), (&install.plain_config, &install.plain_servers));
        // Remaining values still apply, and so do scenario keys.
        let (config, servers) =
            was.startup_config(&keys(&was.numbers[..1], &SERVERS), &installed(None));
        assert_eq!(config.profile, install.config.profile);
        assert_eq!((config.node_type, &servers[..]), (None, &SERVERS[..]));
        let (config, _) = was.startup_config(&keys(&[], &[]), &installed(Some(NodeType::M)));
        assert_eq!((config.node_type, config.profile.broadcast_tries), (Some(NodeType::M), 5));
    }

    #[test]
    fn the_dhcp_node_type_applies_only_if_none_is_set() {
        let (own, dhcp) = ((Names::NODE_TYPE, 2), (Names::DHCP_NODE_TYPE, 8));
        let install = installed(None);
        let kind = |was: &[_], now: &[_]| {
            keys(was, &[]).startup_config(&keys(now, &[]), &install).0.node_type
        };
        assert_eq!(kind(&[own], &[own, dhcp]), Some(NodeType::P));
        assert_eq!(kind(&[own, dhcp], &[dhcp]), Some(NodeType::H));
        assert_eq!(kind(&[own], &[(Names::NODE_TYPE, 3)]), Some(NodeType::P));
    }
}
