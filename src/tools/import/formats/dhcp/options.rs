//! Code shared by all DHCP configuration formats: options by number (RFC 2132), scopes and
//! reservations.

use crate::facts::{
    AlternativeOptions, Citation, DhcpServerFact, Export, MachineRef, OptionFacts, Origin,
    ReservationFact, ScopeFact,
};
use crate::formats::text::fields;
use crate::formats::text::fields::number;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult, find_or_insert};
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SimDuration};
use winstorm_dhcp::keys::software::DhcpSoftware;
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{ScopeId, is_host_address};

pub(crate) const ROUTERS: u16 = 3;
pub(crate) const DNS_SERVERS: u16 = 6;
pub(crate) const DOMAIN: u16 = 15;
pub(crate) const VENDOR_OPTIONS: u16 = 43;
pub(crate) const WINS_SERVERS: u16 = 44;
pub(crate) const NODE_TYPE: u16 = 46;
pub(crate) const NETBIOS_SCOPE: u16 = 47;
pub(crate) const LEASE: u16 = 51;
pub(crate) const REQUEST_LIST: u16 = 55;
pub(crate) const SEARCH_LIST: u16 = 119;
/// The code of Microsoft's NetBIOS vendor option. The value `NETBIOS_OFF` disables NetBIOS
/// (KB313314).
pub(crate) const NETBIOS: u16 = 1;
const NETBIOS_OFF: u32 = 2;
/// The maximum number of scopes per DHCP server. The limit keeps parsing fast, because the scopes
/// are searched linearly for each line.
const SCOPES_MAX: usize = 10_000;

/// The relevant options by their names in dnsmasq.
pub(crate) const DNSMASQ_NAMES: [(&str, u16); 8] = [
    ("option:router", ROUTERS),
    ("option:dns-server", DNS_SERVERS),
    ("option:domain-name", DOMAIN),
    ("option:netbios-ns", WINS_SERVERS),
    ("option:netbios-nodetype", NODE_TYPE),
    ("option:netbios-scope", NETBIOS_SCOPE),
    ("option:lease-time", LEASE),
    ("option:domain-search", SEARCH_LIST),
];

/// The client FQDN option, in which a Windows server stores its settings for DNS updates.
const CLIENT_FQDN: u16 = 81;
/// The other options that concern name resolution: the order of name services (RFC 2937), the
/// selection of DNS servers (RFC 6731) and encrypted DNS (RFC 9463).
const UNSUPPORTED_CODES: [u16; 3] = [117, 146, 162];
/// The options that do not affect name resolution, by their names in dhcpd, Kea, dnsmasq and udhcpd.
const HARMLESS_NAMES: &str = "agent.* all-subnets-local arp-* auto-config bcms-* boot* broadcast* \
    capwap-* *classless-static-route* client-* cookie-servers default-*ttl default-url \
    dhcp-client-identifier dhcp-lease-time dhcp-max-message-size dhcp-message* \
    dhcp-option-overload dhcp-rebinding-time dhcp-renewal-time dhcp-server-identifier dhcp6.* \
    ethernet-encap extension*-path finger-server font-servers geoconf-civic host-name hostname \
    ieee802-3-* ien116-name-servers impress-servers *mtu* ip-forward* ipttl ipv6-only irc-server \
    log-server* logsrv lpr* mask-supplier max-*-reassembly merit-dump message mobile-ip-* \
    name-servers namesrv nds-* netbios-dd* netinfo-* netmask nis* nntp-server \
    non-local-source-routing ntp* nwip* option-6rd pana-agent pcode perform-mask-discovery \
    policy-filter pop*-server pxe* rapid-commit resource-location-servers root*path \
    router-discovery router-solicitation* routes server-ip-address serverid sip* slp-* \
    smtp-server *static*route* streettalk-* subnet-mask subnet-selection swap* T1 T2 tcode tcp-* \
    tftp* time-offset time-servers timesrv *timezone trailer-encapsulation tz*str uap-servers \
    user-class uuid-guid v4-access-domain v4-captive-portal v4-lost v4-portparams \
    v6-only-preferred vendor-class* vendor-id-encap vivco* vivso* wpad www-server \
    x-display-manager x-windows-*";

/// The issue for the DNS update settings, which every export of a Windows server has.
pub(crate) const WINDOWS_DNS_UPDATES: LineIssue = LineIssue::left_out(
    "the settings for DNS updates are not imported; the exported zones show their result",
);
pub(crate) const UNSIMULATED_SEARCH_LIST: LineIssue =
    LineIssue::warning("DNS search lists assigned by DHCP are not simulated");
/// The notice for an option that only some clients receive.
pub(crate) const OF_UNKNOWN_CLASS: &str =
    "which clients get this setting, if any, is unknown; it is treated as an alternative";
/// The warning for a superscope or a shared network.
pub(crate) const SHARED_NETWORK_SPLIT: LineIssue =
    LineIssue::warning("subnets that share a physical network are simulated as separate networks");

/// Returns the code of a relevant option from its name in dhcpd, dhclient and Kea.
pub(crate) fn by_name(name: &str) -> Option<u16> {
    Some(match name {
        "routers" => ROUTERS,
        "domain-name-servers" => DNS_SERVERS,
        "domain-name" => DOMAIN,
        "vendor-encapsulated-options" => VENDOR_OPTIONS,
        "netbios-name-servers" => WINS_SERVERS,
        "netbios-node-type" => NODE_TYPE,
        "netbios-scope" => NETBIOS_SCOPE,
        "dhcp-parameter-request-list" => REQUEST_LIST,
        "domain-search" => SEARCH_LIST,
        _ => return None,
    })
}

/// Returns the code of a relevant option from its name in dnsmasq and OpenWrt.
pub(crate) fn by_dnsmasq_name(name: &str) -> Option<u16> {
    DNSMASQ_NAMES.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|&(_, code)| code)
}

/// Returns the issue for an option whose name is not that of a relevant option.
pub(crate) fn other_option(name: &str) -> LineIssue {
    LineIssue::unless_listed(&[name.trim_start_matches("option:")], HARMLESS_NAMES)
}

/// Converts the bytes of an option, written in hexadecimal, to the values that
/// [`OptionFacts::set`] parses. The bytes may be separated by colons, dots or spaces.
pub(crate) fn values_of_hex(code: u16, text: &str) -> LineResult<Vec<String>> {
    let groups = text.trim().trim_start_matches("0x").split([':', '.', ' ']);
    let even = groups.map(|group| format!("{}{group}", "0".repeat(group.len() % 2)));
    let digits = String::from_iter(even);
    let bytes = data_encoding::HEXLOWER_PERMISSIVE.decode(digits.as_bytes());
    let bytes = bytes.map_err(|_| "expected hexadecimal bytes")?;
    Ok(match (code, bytes.as_chunks::<4>()) {
        (ROUTERS | DNS_SERVERS | WINS_SERVERS, (all, [])) => {
            all.iter().map(|&octets| Ipv4Addr::from(octets).to_string()).collect()
        }
        (DOMAIN | NETBIOS_SCOPE, _) => {
            vec![String::from_utf8_lossy(&bytes).trim_end_matches('\0').into()]
        }
        (VENDOR_OPTIONS, _) => vec![digits],
        _ => vec![format!("0x{digits}")],
    })
}

impl OptionFacts {
    /// Sets the DHCP option `code` from its textual `values`. `vendor` is the option's vendor
    /// class, or empty for a standard option.
    pub(crate) fn set(&mut self, vendor: &str, code: u16, values: &[&str]) -> LineResult {
        let first = || values.first().copied().ok_or("the option has no value");
        let hosts = || -> LineResult<Vec<Ipv4Addr>> {
            let mut all = fields::addresses(values)?;
            all.retain(|&address| is_host_address(address));
            if all.iter().any(Ipv4Addr::is_loopback) { Err(LineIssue::LOOPBACK) } else { Ok(all) }
        };
        match code {
            NETBIOS if fields::contains_any(&vendor.to_lowercase(), &["microsoft", "msft"]) => {
                self.netbios = Some(number::<u32>(first()?)? != NETBIOS_OFF);
            }
            _ if !vendor.is_empty() => return Err(LineIssue::IRRELEVANT),
            ROUTERS => self.router = hosts()?.first().copied(),
            DNS_SERVERS => self.dns = Some(hosts()?),
            DOMAIN => self.domain = Some(fields::dns_name(first()?)?),
            WINS_SERVERS => self.wins = Some(hosts()?),
            NODE_TYPE => {
                let node_type = NodeType::from_number(number(first()?)?);
                self.node_type = Some(node_type.ok_or("the node type must be 1, 2, 4 or 8")?);
            }
            NETBIOS_SCOPE => {
                let scope = ScopeId::new(first().unwrap_or_default().to_uppercase().as_bytes());
                self.netbios_scope = Some(scope.map_err(|_| "invalid NetBIOS scope")?);
            }
            LEASE if fields::is_among(first()?, "-1 4294967295 infinite") => {
                self.lease = Some(SimDuration::MAX);
            }
            LEASE => self.lease = Some(fields::duration(first()?)?).filter(|time| !time.is_zero()),
            VENDOR_OPTIONS
                if matches!(first()?, "01:04:00:00:00:02" | "1:4:0:0:0:2" | "010400000002") =>
            {
                self.netbios = Some(false);
            }
            SEARCH_LIST => return Err(UNSIMULATED_SEARCH_LIST),
            // Microsoft's NetBIOS option stands among other vendor options.
            VENDOR_OPTIONS
                if values_of_hex(code, first()?)
                    .is_ok_and(|hex| hex[0].contains("010400000002")) =>
            {
                return Err(LineIssue::UNSUPPORTED);
            }
            CLIENT_FQDN => return Err(WINDOWS_DNS_UPDATES),
            _ if UNSUPPORTED_CODES.contains(&code) => return Err(LineIssue::UNSUPPORTED),
            _ => return Err(LineIssue::IRRELEVANT),
        }
        Ok(())
    }

    /// Like [`OptionFacts::set`], for an option that a Windows server assigns only to a user class
    /// or by a policy. The option becomes an alternative, and a notice is returned as `Err`.
    pub(crate) fn set_for_class(
        &mut self,
        at: Citation,
        vendor: &str,
        code: u16,
        values: &[&str],
    ) -> LineResult {
        let mut options = OptionFacts::default();
        options.set(vendor, code, values)?;
        match code {
            ROUTERS | LEASE => return Err(LineIssue::IRRELEVANT),
            NETBIOS_SCOPE => {
                return Err(LineIssue::warning(
                    "the NetBIOS scope of a client class is not simulated",
                ));
            }
            _ => {}
        }
        self.alternatives.push(AlternativeOptions {
            at,
            unknown: "which clients belong to a DHCP user class or policy",
            settled_by: "`ipconfig /all` on the clients",
            options,
        });
        Err(LineIssue::notice(OF_UNKNOWN_CLASS))
    }
}

impl Export {
    /// Returns the Windows DHCP server on `machine`, adding it if necessary.
    pub(crate) fn dhcp_server(
        &mut self,
        line: ExportLine,
        machine: Option<&MachineRef>,
    ) -> LineResult<&mut DhcpServerFact> {
        let at = self.cite(line);
        let server = machine.cloned();
        let software = Some(DhcpSoftware::Windows);
        let new = || DhcpServerFact { at, server: server.clone(), software, ..Default::default() };
        let place = find_or_insert(&mut self.dhcp, |known| known.server.as_ref() == machine, new)?;
        Ok(&mut self.dhcp[place])
    }
}

impl DhcpServerFact {
    /// Records a limit on the lease time that a client can ask for. The limit 0 has no effect.
    pub(super) fn add_lease_limit(&mut self, seconds: &str) -> LineResult {
        if seconds != "0" {
            let mut options = OptionFacts::default();
            options.set("", LEASE, &[seconds])?;
            self.other_leases.extend(options.lease);
        }
        Ok(())
    }

    /// Creates the server that a whole configuration file describes.
    pub(crate) fn of_file(export: &Export, software: DhcpSoftware) -> DhcpServerFact {
        DhcpServerFact { at: export.cite_file(), software: Some(software), ..Default::default() }
    }

    /// Returns a new stand-in address for the host `name`, or for the server itself.
    pub(crate) fn stand_in(&mut self, name: Option<String>) -> Ipv4Addr {
        let address = Ipv4Addr::from_bits(self.stand_ins.len() as u32 + 1);
        self.stand_ins.push((address, name));
        address
    }

    /// Adds a scope, even if one with the same addresses exists. Duplicates are reported when the
    /// facts are merged.
    pub(crate) fn add_scope(&mut self, at: Citation, subnet: Prefix) -> LineResult<&mut ScopeFact> {
        let place = self.scopes.len();
        if place == SCOPES_MAX {
            return Err("too many scopes".into());
        }
        self.scopes
            .push(ScopeFact { origin: Some(Origin::scope(subnet)), ..ScopeFact::new(at, subnet) });
        Ok(&mut self.scopes[place])
    }

    /// Returns the most recently added scope that contains `address`.
    pub(crate) fn scope_of(&mut self, address: Ipv4Addr) -> LineResult<&mut ScopeFact> {
        let index = self.scope_index(address)?;
        Ok(&mut self.scopes[index])
    }

    /// Returns the index of the scope that [`DhcpServerFact::scope_of`] returns.
    pub(crate) fn scope_index(&self, address: Ipv4Addr) -> LineResult<usize> {
        let index = self.scopes.iter().rposition(|scope| scope.subnet.contains(address));
        index.ok_or("no scope in the file contains this address".into())
    }

    /// Records an option of a Windows server. The last three arguments are those of
    /// [`OptionFacts::set`], whose errors the caller reports.
    pub(crate) fn record_value(
        &mut self,
        at: Citation,
        origin: &Origin,
        vendor: &str,
        code: u16,
        values: &[&str],
    ) {
        let mut options = OptionFacts::default();
        if options.set(vendor, code, values).is_ok() {
            self.record(at, origin, &options);
        }
    }

    /// Adds a reservation, and returns its options.
    pub(crate) fn reserve(
        &mut self,
        at: Citation,
        address: Ipv4Addr,
        name: &str,
    ) -> &mut OptionFacts {
        let place = self.reservations.len();
        let name = MachineRef::of(name).and_then(MachineRef::name);
        self.reservations.push(ReservationFact { at, address, name, options: Default::default() });
        &mut self.reservations[place].options
    }
}

impl ScopeFact {
    /// Parses an address range within the subnet, and clamps it to the host addresses.
    pub(crate) fn range(&self, first: &str, last: &str) -> LineResult<(Ipv4Addr, Ipv4Addr)> {
        let (first, last) = (fields::address(first)?, fields::address(last)?);
        if !self.subnet.contains(first) || !self.subnet.contains(last) {
            return Err("the range is not within its subnet".into());
        }
        let lowest = Ipv4Addr::from(u32::from(self.subnet.network()) + 1);
        let highest = Ipv4Addr::from(u32::from(self.subnet.broadcast()) - 1);
        Ok((first.min(last).clamp(lowest, highest), first.max(last).clamp(lowest, highest)))
    }
}
