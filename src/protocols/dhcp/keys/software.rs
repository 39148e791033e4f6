//! The values of the key `dhcp_server.software`.

use winstorm_language::parameters::keyword_enum;

/// The program of the real server that a simulated DHCP server stands for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DhcpSoftware {
    /// The DHCP service of Windows.
    Windows,
    /// ISC DHCP.
    Dhcpd,
    /// ISC Kea.
    Kea,
    /// dnsmasq with its own configuration files.
    Dnsmasq,
    /// The DHCP server of BusyBox.
    Udhcpd,
    /// A router or switch with Cisco IOS.
    CiscoIos,
    /// A Cisco ASA firewall.
    CiscoAsa,
    /// A firewall with FortiOS.
    Fortigate,
    /// A router with MikroTik RouterOS.
    Mikrotik,
    /// A router with OpenWrt.
    OpenWrt,
    /// An OPNsense firewall.
    Opnsense,
    /// A pfSense firewall.
    Pfsense,
    /// An OpenVPN server, which pushes options to its clients.
    OpenVpn,
    /// Any other program, or an unknown one.
    Other,
}

/// The kind of system on which a DHCP server runs.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Platform {
    /// Windows Server.
    Windows,
    /// Linux or a BSD.
    Unix,
    /// A router or firewall with its maker's firmware.
    Appliance,
}

impl DhcpSoftware {
    /// Returns the platform that the program needs, or `None` if it may run on any.
    pub fn platform(self) -> Option<Platform> {
        match self {
            Self::Windows => Some(Platform::Windows),
            Self::Dhcpd | Self::Kea | Self::Dnsmasq | Self::Udhcpd => Some(Platform::Unix),
            Self::CiscoIos
            | Self::CiscoAsa
            | Self::Fortigate
            | Self::Mikrotik
            | Self::OpenWrt
            | Self::Opnsense
            | Self::Pfsense => Some(Platform::Appliance),
            Self::OpenVpn | Self::Other => None,
        }
    }
}

keyword_enum! { DhcpSoftware {
    "windows" => Windows,
    "dhcpd" => Dhcpd,
    "kea" => Kea,
    "dnsmasq" => Dnsmasq,
    "udhcpd" => Udhcpd,
    "cisco-ios" => CiscoIos,
    "cisco-asa" => CiscoAsa,
    "fortigate" => Fortigate,
    "mikrotik" => Mikrotik,
    "openwrt" => OpenWrt,
    "opnsense" => Opnsense,
    "pfsense" => Pfsense,
    "openvpn" => OpenVpn,
    "other" => Other,
} }
