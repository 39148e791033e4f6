//! Keeps computers with different names apart when their settings show the same address.

use super::machines::computer_name;
use super::types::ImportedNetwork;
use crate::facts::{Citation, ClientFact};
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SortedMap, SortedSet};

impl ImportedNetwork {
    /// Adds `clients`, each without the addresses that belong to another computer.
    ///
    /// An additional address that several computers have is on a network inside each of them, and
    /// is left out together with the servers on that network. Any other duplicate is a
    /// contradiction, and the later computer is located by its name instead.
    pub(super) fn add_distinct_clients<'a>(
        &mut self,
        clients: impl Iterator<Item = &'a ClientFact> + Clone,
    ) {
        let shared = shared_addresses(clients.clone());
        for (address, names) in &shared {
            self.findings.guesses.push(format!(
                "{} computers have the additional address {address}; it is assumed to be on a \
                 virtual network inside each of them, and is left out",
                names.len()
            ));
        }
        let mut owners = SortedMap::<Ipv4Addr, (&String, &Citation)>::new();
        for original in clients {
            let Some(name) = original.name.as_ref().filter(|_| is_listed(original)) else {
                self.add_client(original);
                continue;
            };
            let mut client = ClientFact { addresses: Vec::new(), ..original.clone() };
            for (place, &(address, subnet)) in original.addresses.iter().enumerate() {
                if place > 0 && shared.contains_key(&address) {
                    if let Some(subnet) = subnet {
                        remove_servers_in(subnet, &mut client);
                    }
                    continue;
                }
                let listed = owners.get(&address).map(|&(name, at)| (name.clone(), at.clone()));
                let other = listed.filter(|(owner, _)| !self.is_same_name(owner, name));
                match other.or_else(|| self.other_computer(address, name)) {
                    Some((other, by)) => _ = self.findings.conflicts.insert(format!(
                        "{address} is {other} in {by} (used), but {name} in {}; they are kept as \
                         two computers. If two subnets use the same addresses, import each site \
                         separately",
                        client.at
                    )),
                    None => {
                        owners.entry(address).or_insert((name, &original.at));
                        client.addresses.push((address, subnet));
                    }
                }
            }
            self.add_client(&client);
        }
    }

    /// Compares two host names as NetBIOS does, by their first 15 characters.
    fn is_same_name(&self, a: &str, b: &str) -> bool {
        let name = |text| computer_name(text, self.code_page);
        a == b || name(a).is_some_and(|first| Some(first) == name(b))
    }

    /// Returns the name and the source of the computer that has registered `address`, unless that
    /// computer also has the name `name`.
    fn other_computer(&self, address: Ipv4Addr, name: &str) -> Option<(String, Citation)> {
        let host = self.machines.get(&self.primary_address(address))?;
        let own = computer_name(name, self.code_page)?;
        let other = host.computer?;
        let has = |base: &[u8]| host.names_of_kind(false).find(|held| held.base() == base).copied();
        if has(own.base()).is_some() {
            return None;
        }
        let held = has(other.base())?;
        let at = &self.holders.get(&(held, host.scope.clone()))?.at;
        Some((other.text_in(self.code_page), at.clone()))
    }
}

/// Returns `false` for a client from a capture, which has no line numbers and shows one client per
/// address.
fn is_listed(client: &ClientFact) -> bool {
    client.at.has_line()
}

/// Returns the additional addresses that several computers have, with the computers' names.
fn shared_addresses<'a>(
    clients: impl Iterator<Item = &'a ClientFact>,
) -> SortedMap<Ipv4Addr, SortedSet<&'a String>> {
    let mut users = SortedMap::<Ipv4Addr, SortedSet<_>>::new();
    for client in clients.filter(|client| is_listed(client)) {
        let Some(name) = &client.name else { continue };
        for (address, _) in client.addresses.iter().skip(1) {
            users.entry(*address).or_default().insert(name);
        }
    }
    users.retain(|_, names| names.len() > 1);
    users
}

fn remove_servers_in(subnet: Prefix, client: &mut ClientFact) {
    for servers in client.options.wins.iter_mut().chain(&mut client.options.dns) {
        servers.retain(|&server| !subnet.contains(server));
    }
}
