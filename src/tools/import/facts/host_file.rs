//! The facts in the configuration files of a single host, most of which do not name that host.

use super::MachineRef;
use std::net::Ipv4Addr;
use winstorm_wire::NetbiosName;

/// A configuration file of one host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HostFile {
    pub kind: HostFileKind,
    /// The host that the file name suggests, such as `SCAN` for `scan-resolv.conf`.
    pub stem: Option<MachineRef>,
    pub settings: HostSettings,
}

/// The kind of a [`HostFile`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum HostFileKind {
    /// Samba's `smb.conf`. The export's only client describes the host.
    SmbConf,
    /// `nsswitch.conf`.
    Nsswitch,
    /// `resolv.conf`.
    ResolvConf,
    /// A hosts file of Unix or Windows.
    Hosts,
    /// An LMHOSTS file. The mappings are in [`Export::lmhosts`](super::Export::lmhosts).
    Lmhosts,
}

/// The name resolution settings that DHCP cannot supply or that only Unix hosts have.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct HostSettings {
    /// The sources that socket programs query, as the words of a scenario's `dns.order`.
    pub order: Option<Vec<&'static str>>,
    /// The sources that file sharing queries, as the words of a scenario's `dns.smb_order`. `None`
    /// in an `smb.conf` means Samba's default.
    pub smb_order: Option<Vec<&'static str>>,
    /// The WINS servers of each tag, or nothing if all servers have the same tag.
    pub tags: Vec<Vec<Ipv4Addr>>,
    /// The Kerberos realm, in lower case. The resolver does not necessarily search this domain.
    pub realm: Option<String>,
    /// The host's additional computer names, with suffix `<20>`.
    pub aliases: Vec<NetbiosName>,
    /// The DNS servers, or nothing if the file does not show them.
    pub name_servers: Vec<Ipv4Addr>,
    /// The DNS suffix search list.
    pub search: Vec<String>,
    /// The IPv4 entries of a hosts file, in order, with one item for each name.
    pub hosts: Vec<(Ipv4Addr, String)>,
}
