//! The DHCP server's registry keys: `...\Services\DHCPServer\Parameters` and the location of its
//! scopes and options (KB 173396).

pub const SERVICE: &str = "DHCPServer";
/// The key that holds the DHCP server's paths and intervals.
pub const PARAMETERS: &str = r"System\CurrentControlSet\Services\DHCPServer\Parameters";
/// The key that holds scopes and options in Windows 2000 and later.
pub const CONFIGURATION_W2K: &str = r"Software\Microsoft\DhcpServer\Configuration";
/// The registry keys that a cluster checkpoints for a DHCP server (Windows 2000 and later).
///
/// The real list, which the DHCP resource type registers, is not published. This list instead
/// contains the keys that hold the server's configuration.
pub const CHECKPOINT_KEYS: [&str; 2] = [PARAMETERS, CONFIGURATION_W2K];
