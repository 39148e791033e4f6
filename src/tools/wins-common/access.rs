//! The values of the options for access lists and record limits.

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};
use std::net::Ipv4Addr;
use std::str::FromStr;
use winstorm_netbios::wins::AccessList;

/// The default of `--max-records`. This many records take about 1 GB of memory and 700 MB of disk.
pub(super) const MAX_RECORDS: u32 = 5_000_000;
/// The default of `--max-records-per-client`. It leaves room for a relay or a NAT router that
/// registers the names of 10,000 hosts.
pub(super) const MAX_RECORDS_PER_CLIENT: u32 = 100_000;

/// An entry of an access list: an address, a network in CIDR notation, or `none`.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Network(Option<Ipv4Net>);

impl Network {
    /// The entry `none`, which matches no address.
    pub(super) const NONE: Network = Network(None);
}

impl FromStr for Network {
    type Err = String;

    fn from_str(text: &str) -> Result<Network, String> {
        let text = text.trim();
        if text == "none" {
            return Ok(Network::NONE);
        }
        let network = text.parse::<Ipv4Addr>().map(Ipv4Net::from).or_else(|_| text.parse());
        let network: Ipv4Net = network
            .map_err(|_| "expected an IPv4 address, a network such as 10.0.0.0/8, or `none`")?;
        // A mistyped prefix length must not silently admit a larger network.
        if network != network.trunc() {
            let whole = network.trunc();
            let host = network.addr();
            return Err(format!("host bits are set; use {whole} for the network, or {host} alone"));
        }
        Ok(Network(Some(network)))
    }
}

/// Converts the values of an option to an access list. An option that was not given admits all.
pub(super) fn access_list(networks: &[Network]) -> AccessList {
    if networks.is_empty() {
        return AccessList::Any;
    }
    let networks = networks.iter().filter_map(|network| network.0);
    AccessList::Only(networks.map(|network| network.network()..=network.broadcast()).collect())
}

pub(super) fn per_client_help() -> String {
    format!(
        "The number of records created by one sender at which its new names are refused, or 0 for \
         no limit [default: {MAX_RECORDS_PER_CLIENT}, and no limit for loopback addresses]"
    )
}
