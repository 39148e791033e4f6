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
