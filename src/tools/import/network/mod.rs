//! Merges the facts from any number of sources into one network.

mod caches;
mod clients;
mod demand;
mod dhcp;
mod dhcp_partners;
mod duplicates;
mod evidence;
mod host_files;
mod machines;
mod partners;
mod pools;
mod records;
mod samba;
mod servers;
mod subnets;
mod types;
mod zone_servers;
mod zones;

pub(super) use clients::PLACEHOLDER_SERVER;
pub(super) use dhcp_partners::{OTHER_SERVERS_MAX, PlacedScope};
pub(super) use types::*;
pub(super) use zone_servers::{Forwarder, Forwarding};
pub(super) use zones::GLOBAL_NAMES;

use super::facts::{Export, MachineRef};
use winstorm_wire::CodePage;

impl ImportedNetwork {
    /// Builds the network that `exports` describe. If sources contradict each other, the earlier
    /// one wins.
    pub(crate) fn from_exports(exports: &[Export], code_page: CodePage) -> ImportedNetwork {
        let mut network = ImportedNetwork::default();
        network.code_page = code_page;
        network.has_database = exports.iter().any(Export::is_database);
        for record in exports.iter().flat_map(|export| &export.records) {
            network.merge_record(record.clone());
        }
        for zone in exports.iter().flat_map(|export| &export.zones) {
            network.add_zone(zone);
        }
        network.compare_zone_exports(exports);
        network.add_machines(exports);
        network.add_host_files(exports);
        network.add_known_subnets(exports);
        network.join_dhcp_partners(exports);
        network.add_separate_pools(exports);
        network.add_servers(exports);
        network.apply_name_caches(exports);
        network.add_dns_servers(exports);
        network.apply_observed_queries(exports);
        network.add_placeholders(exports);
        network.add_other_subnets();
        network.drop_second_adapters();
        network.mark_appliances(exports);
        network.configure_clients();
        network.add_group_members();
        network.account_for_records();
        network.account_for_samba_statics();
        network.name_hosts_from_dns();
        network.assign_ids();
        network.add_demands(exports);
        let files = exports.iter().flat_map(|export| &export.lookups).map(|lookup| &lookup.at.file);
        network.captures =
            files.filter_map(|path| path.rsplit(['/', '\\']).next()).map(String::from).collect();
        network.captures.retain(|name| !name.trim().is_empty());
        network.find_stale_records();
        network.compare_dhcp_partners(exports);
        network.report_unsimulated_dhcp();
        network.check_dhcp_relationships(exports);
        network.add_caveats(exports);
        network.add_software_caveats();
        network
    }

    fn add_machines(&mut self, exports: &[Export]) {
        // A server is identified by the address that its partners know, even if it has others.
        let homes = exports.iter().filter_map(|export| export.database_of.as_ref());
        for home in homes.filter(|home| matches!(home, MachineRef::Address(own) if is_usable(*own)))
        {
            self.locate(Some(home), "wins");
        }
        self.add_registrants();
        self.choose_computer_names(exports);
        let identified = || exports.iter().filter(|export| !export.is_unidentified_smb_conf());
        let clients = || identified().flat_map(|export| &export.clients);
        self.add_distinct_clients(clients().filter(|client| !client.addresses.is_empty()));
        self.add_answers(exports);
        self.choose_computer_names(exports);
        self.add_dhcp_servers(exports);
        // Clients without an address are matched by name.
        for client in clients().filter(|client| client.addresses.is_empty()) {
            self.add_client(client);
        }
        if !self.has_database && exports.iter().all(|export| export.format != Export::CAPTURE) {
            for host in &self.hosts_of_zones() {
                self.add_client(host);
            }
        }
        self.find_shared_addresses();
    }
}
