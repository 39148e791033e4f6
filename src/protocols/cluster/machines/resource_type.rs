//! The table of resource types: their names, the versions that have them, and their scenario keys.

use super::config::{ResourceKind, WitnessKind};
use super::profile::ClusterProfile;
use super::profile::ClusterVersion::Nt40;

/// The facts about a resource type.
pub(crate) struct TypeInfo {
    /// The `Type` value in the cluster database.
    pub database_name: &'static str,
    /// The name in descriptions and messages. The default is `database_name`.
    pub display_name: &'static str,
    /// Returns `true` if a cluster with this profile can have such resources. By default, all can.
    pub exists_in: fn(&ClusterProfile) -> bool,
    /// Whether the database of every version lists the type under `ResourceTypes`, as it does by default.
    pub has_dll_entry: bool,
    /// The type-specific scenario keys that a resource must have.
    pub required: &'static [&'static str],
    /// The type-specific scenario keys that a resource may have.
    pub optional: &'static [&'static str],
}

/// Defines `ResourceType` from one entry per type: the variant, its name in the database, its keyword in
/// scenarios if it has one, and the fields of [`TypeInfo`] that differ from the defaults.
macro_rules! resource_types {
    ($($variant:ident($name:literal $(, $keyword:literal)?) { $($field:ident: $value:expr,)* })*) => {
        /// The type of a resource, without the properties that [`ResourceKind`] adds.
        #[derive(Copy, Clone, PartialEq, Eq, Debug)]
        pub(crate) enum ResourceType {
            $($variant,)*
        }

        #[cfg(feature = "simulator")]
        winstorm_language::parameters::keyword_enum! { ResourceType { $($($keyword => $variant,)?)* } }

        impl ResourceType {
            pub(crate) const ALL: &[ResourceType] = &[$(ResourceType::$variant),*];

            pub(crate) fn info(self) -> &'static TypeInfo {
                match self {
                    $(Self::$variant => &const { TypeInfo { $($field: $value,)* ..TypeInfo::new($name) } },)*
                }
            }
        }
    };
}

resource_types! {
    PhysicalDisk("Physical Disk", "physical-disk") {
        optional: &["disk", "skip_chkdsk", "conditional_mount"],
    }
    IpAddress("IP Address", "ip-address") {
        required: &["address"],
        optional: &["network", "enable_netbios"],
    }
    NetworkName("Network Name", "network-name") {
        required: &["name"],
        optional: &["register_all_providers_ip", "host_record_ttl"],
    }
    GenericService("Generic Service", "generic-service") {
        required: &["service"],
        optional: &["use_network_name"],
    }
    GenericApplication("Generic Application", "generic-application") {
        required: &["command"],
        optional: &["use_network_name"],
    }
    FileShare("File Share", "file-share") {
        required: &["share", "path"],
    }
    TimeService("Time Service", "time-service") {
        exists_in: |profile| profile.version == Nt40,
    }
    Wins("WINS Service", "wins") {
        required: &["database_path"],
        optional: &["backup_path", "server"],
        display_name: "WINS",
        exists_in: |profile| profile.clusters_wins_and_dhcp,
    }
    Dhcp("DHCP Service", "dhcp") {
        required: &["database_path"],
        optional: &["backup_path"],
        display_name: "DHCP",
        exists_in: |profile| profile.clusters_wins_and_dhcp,
    }
    AvailabilityGroup("SQL Server Availability Group", "availability-group") {
        optional: &[
            "lease_timeout", "health_check_timeout", "session_timeout",
            "starts_in", "synchronizes_in", "write_rate", "replica",
        ],
        display_name: "Availability Group",
        has_dll_entry: false,
    }
    // Listed only so that it can be rejected with an explanation.
    Dns("DNS", "dns") {
        exists_in: |_| false,
        has_dll_entry: false,
    }
    // A witness has no keyword. A key of the cluster creates it, and that key decides the versions.
    DiskWitness("Disk Witness") {
        has_dll_entry: false,
    }
    FileShareWitness("File Share Witness") {
        has_dll_entry: false,
    }
    CloudWitness("Cloud Witness") {
        has_dll_entry: false,
    }
}

impl ResourceType {
    /// Returns the type with this `Type` value, ignoring case.
    pub(crate) fn from_database_name(name: &str) -> Option<ResourceType> {
        Self::ALL
            .iter()
            .copied()
            .find(|known| known.info().database_name.eq_ignore_ascii_case(name))
    }

    /// Returns `true` if `key` is one of the type's own scenario keys.
    pub(crate) fn accepts(self, key: &str) -> bool {
        self.info().required.contains(&key) || self.info().optional.contains(&key)
    }
}

impl ResourceKind {
    pub(crate) fn type_info(&self) -> &'static TypeInfo {
        let resource_type = match self {
            ResourceKind::PhysicalDisk { .. } => ResourceType::PhysicalDisk,
            ResourceKind::IpAddress { .. } => ResourceType::IpAddress,
            ResourceKind::NetworkName { .. } => ResourceType::NetworkName,
            ResourceKind::GenericService { .. } => ResourceType::GenericService,
            ResourceKind::GenericApplication { .. } => ResourceType::GenericApplication,
            ResourceKind::FileShare { .. } => ResourceType::FileShare,
            ResourceKind::AvailabilityGroup(_) => ResourceType::AvailabilityGroup,
            ResourceKind::TimeService => ResourceType::TimeService,
            ResourceKind::Wins { .. } => ResourceType::Wins,
            ResourceKind::Dhcp { .. } => ResourceType::Dhcp,
            ResourceKind::Witness(WitnessKind::Disk(_)) => ResourceType::DiskWitness,
            ResourceKind::Witness(WitnessKind::FileShare) => ResourceType::FileShareWitness,
            ResourceKind::Witness(WitnessKind::Cloud) => ResourceType::CloudWitness,
        };
        resource_type.info()
    }
}

impl TypeInfo {
    const fn new(name: &'static str) -> TypeInfo {
        TypeInfo {
            database_name: name,
            display_name: name,
            exists_in: |_| true,
            has_dll_entry: true,
            required: &[],
            optional: &[],
        }
    }
}
