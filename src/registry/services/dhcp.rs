//! The DHCP server: `...\Services\DHCPServer\Parameters`, and where its scopes and options are (KB 173396).

/// The name of the service.
pub const SERVICE: &str = "DHCPServer";
/// Paths and intervals.
pub const PARAMETERS: &str = r"System\CurrentControlSet\Services\DHCPServer\Parameters";
/// Scopes and options from Windows 2000 on.
pub const CONFIGURATION_W2K: &str = r"Software\Microsoft\DhcpServer\Configuration";
/// What a clustered DHCP server (Windows 2000 and later) carries from node to node. What its resource type
/// registers is not published; these are where its configuration lives.
pub const CHECKPOINT_KEYS: [&str; 2] = [PARAMETERS, CONFIGURATION_W2K];
