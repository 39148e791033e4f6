//! Extracts clients' names and leased options from DHCP traffic. A client's request for option 44
//! is not evidence of anything.

use super::seen::SeenLease;
use super::tables::SeenTables;
use winstorm_base::SimDuration;
use winstorm_dhcp::{DhcpMessage, MessageError, MessageType, OptionCode, Options};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{SniffedPacket, is_host_address};

/// The maximum length, in bytes, that is kept of a DHCP option's text.
const TEXT_MAX: usize = 64;
const SERVERS_MAX: usize = 12;
/// The vendor option that disables NetBIOS: code 1, length 4, value 2 (KB313314).
const NETBIOS_OFF: &[u8] = &[1, 4, 0, 0, 0, 2];

/// Processes a DHCP packet. Returns `None` if it cannot be parsed.
pub(super) fn receive(packet: &SniffedPacket<'_>, tables: &mut SeenTables) -> Option<()> {
    match DhcpMessage::decode(&packet.payload) {
        Ok(message) => keep(&message, tables).or(Some(())),
        Err(MessageError::NoType | MessageError::Magic) => Some(()),
        Err(_) => None,
    }
}

fn keep(message: &DhcpMessage, tables: &mut SeenTables) -> Option<()> {
    let mut addresses = [message.yours, message.client].into_iter().chain(message.requested());
    let address = addresses.find(|address| is_host_address(*address))?;
    match message.kind {
        MessageType::Request | MessageType::Inform => {
            let host = tables.host(address)?;
            host.dhcp_name = text(&message.options, OptionCode::Hostname).or(host.dhcp_name.take());
            host.dhcp_vendor =
                text(&message.options, OptionCode::ClassIdentifier).or(host.dhcp_vendor.take());
        }
        MessageType::Ack => {
            let kept = &mut tables.host(address)?.lease;
            let new = lease(message);
            let domain = new.domain.clone();
            match kept {
                // A reply to DHCPINFORM holds only the requested options, so it supplements the
                // lease.
                Some(_) if new.lease_time.is_none() && new.wins_servers.is_empty() => {}
                Some(kept) if new.lease_time.is_none() => kept.wins_servers = new.wins_servers,
                _ => *kept = Some(Box::new(new)),
            }
            tables.list(address, |host| &mut host.dns_suffixes, domain?);
        }
        _ => {}
    }
    Some(())
}

fn lease(message: &DhcpMessage) -> SeenLease {
    let options = &message.options;
    let servers = |code| {
        options
            .addresses(code)
            .filter(|address| is_host_address(*address))
            .take(SERVERS_MAX)
            .collect()
    };
    let vendor = options.get(OptionCode::VendorExtensions).unwrap_or_default();
    let seconds = options.number(OptionCode::AddressLeaseTime);
    let domain = text(options, OptionCode::DomainName);
    let node_type = options.byte(OptionCode::NetBiosNodeType);
    SeenLease {
        server: message.server(),
        mask: options.address(OptionCode::SubnetMask),
        router: options.addresses(OptionCode::Router).next(),
        lease_time: seconds.map(|s| SimDuration::from_secs(s.into())),
        dns_servers: servers(OptionCode::DomainNameServer),
        domain: domain.map(|name| name.trim_end_matches('.').to_lowercase()),
        wins_servers: servers(OptionCode::NetBiosNameServers),
        node_type: node_type.and_then(|number| NodeType::from_number(number.into())),
        netbios_off: vendor.windows(NETBIOS_OFF.len()).any(|part| part == NETBIOS_OFF),
    }
}

fn text(options: &Options, code: OptionCode) -> Option<String> {
    let bytes = options.text(code).filter(|bytes| !bytes.is_empty())?;
    Some(String::from_utf8_lossy(&bytes[..bytes.len().min(TEXT_MAX)]).into_owned())
}
