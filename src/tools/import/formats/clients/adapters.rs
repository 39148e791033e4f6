//! Combines the network adapters of a Windows computer into one [`ClientFact`].
//!
//! The computer is placed on the network of its default gateway. Networks that exist only inside
//! the computer are left out, and WINS servers count only on adapters that have NetBIOS enabled.

use crate::facts::{ClientFact, Export, OptionFacts};
use crate::formats::text::fields::contains_any;
use crate::formats::text::lines::{ExportLine, LineIssue};
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, sort_by_key, sorted_by_key, unique_in_order};
use winstorm_wire::is_host_address;

/// Fragments of the names and descriptions of adapters that lead to a network inside the computer.
const VIRTUAL: [&str; 9] = [
    "vmnet",
    "virtualbox",
    "vethernet",
    "hyper-v virtual",
    "(wsl",
    "docker",
    "loopback",
    "wi-fi direct",
    "hosted network",
];

/// A network adapter as a listing shows it.
#[derive(Default)]
pub(crate) struct Adapter<'a> {
    /// The line that introduces the adapter.
    pub line: ExportLine<'a>,
    /// The name of the connection, in lower case.
    pub name: String,
    /// The name of the device, in lower case.
    pub description: Option<String>,
    pub addresses: Vec<(Ipv4Addr, Option<Prefix>)>,
    /// Whether the adapter is in use although the listing does not show its addresses.
    pub hides_addresses: bool,
    /// Whether the adapter has a default gateway although the listing does not show its address.
    pub hides_gateway: bool,
    /// Whether an address has the mask 255.255.255.255.
    pub has_host_mask: bool,
    pub by_dhcp: Option<bool>,
    pub dhcp_server: Option<Ipv4Addr>,
    /// The adapter's settings. `router` is the default gateway as listed, which can be 0.0.0.0.
    pub options: OptionFacts,
}

impl Adapter<'_> {
    fn address(&self) -> Option<Ipv4Addr> {
        self.addresses.first().map(|&(address, _)| address)
    }

    /// Returns `true` for a PPP or VPN adapter.
    fn is_tunnel(&self) -> bool {
        let is_own = |router: Ipv4Addr| router.is_unspecified() || Some(router) == self.address();
        self.has_host_mask || self.options.router.is_some_and(is_own)
    }

    fn has_gateway(&self) -> bool {
        self.options.router.is_some() || self.hides_gateway
    }

    fn has_netbios(&self) -> bool {
        self.options.netbios != Some(false)
    }

    /// Returns `true` if the adapter belongs to a known virtualization product. An adapter with a
    /// gateway, such as that of an external Hyper-V switch, leads to a real network.
    fn is_virtual(&self) -> bool {
        let mut names = self.description.iter().chain([&self.name]);
        !self.has_gateway() && names.any(|name| contains_any(name, &VIRTUAL))
    }

    /// Returns `true` if an unidentified adapter has the kind of address that virtualization
    /// products give to their host: the first one of a private network without a gateway.
    fn looks_virtual(&self) -> bool {
        let is_first = |address: Ipv4Addr| {
            address.is_private() && matches!(address.octets(), [172 | 192, .., 1])
        };
        self.description.is_none() && !self.has_gateway() && self.address().is_some_and(is_first)
    }

    /// Returns `true` for a guest behind VMware's NAT device, which has the address x.x.x.2 and
    /// names itself as the WINS server.
    fn is_behind_vmware_nat(&self) -> bool {
        let OptionFacts { wins, router, domain, .. } = &self.options;
        router.is_some_and(|router| router.octets()[3] == 2 && wins.as_deref() == Some(&[router]))
            && (domain.as_deref() == Some("localdomain")
                || self.dhcp_server.is_some_and(|server| server.octets()[3] == 254))
    }
}

impl Export {
    /// Adds `client`, which holds the settings of the computer as a whole, with the addresses and
    /// settings of its `adapters`. `line` is the line that introduces the computer.
    pub(crate) fn add_computer(
        &mut self,
        line: ExportLine,
        mut client: ClientFact,
        adapters: Vec<Adapter>,
    ) {
        let mut adapters = self.real_adapters(adapters);
        self.remove_vmware_wins(&mut adapters);
        // The first adapter is the main one. Above all it should be no tunnel, then it should have
        // a default gateway, and then NetBIOS. Adapters that tie keep the order of the listing.
        sort_by_key(&mut adapters, |adapter| {
            (adapter.is_tunnel(), !adapter.has_gateway(), !adapter.has_netbios())
        });
        let name = client.name.as_deref().unwrap_or_default();
        if name.chars().any(|c| self.code_page.encode(c).is_none()) {
            let why = "the computer's name is not in the OEM code page; select it with --code-page";
            self.warn(line, why.into());
        }
        let Some(main) = adapters.first() else {
            let why = "the computer has no connected adapter, so its settings are unknown";
            self.warn(line, why.into());
            if client.name.is_some() {
                self.clients.push(client);
            }
            return;
        };
        let has_netbios = adapters.iter().any(Adapter::has_netbios);
        client.addresses.clone_from(&main.addresses);
        for adapter in &adapters[1..] {
            if adapter.is_tunnel() {
                let why = "a PPP or VPN adapter; its servers are imported, but not its address";
                self.warn(adapter.line, LineIssue::left_out(why));
            } else if !adapter.has_netbios() && has_netbios {
                let why = "an additional adapter on which NetBIOS is disabled";
                self.warn(adapter.line, LineIssue::left_out(why));
            } else {
                client.addresses.extend(&adapter.addresses);
            }
        }
        if !main.has_netbios() && has_netbios {
            let why = "NetBIOS is disabled on this adapter only, but is simulated on all adapters";
            self.warn(main.line, LineIssue::warning(why));
        }
        merge_options(&mut client, main, &adapters);
        self.clients.push(ClientFact { by_dhcp: main.by_dhcp, ..client });
    }

    /// Returns the adapters that connect a computer to a real network, with only their usable
    /// addresses. All other adapters are reported.
    fn real_adapters<'a>(&mut self, all: Vec<Adapter<'a>>) -> Vec<Adapter<'a>> {
        let mut real = Vec::new();
        for mut adapter in all {
            let has_no_lease = adapter.address().is_some_and(|address| address.is_link_local());
            let is_usable = |address: Ipv4Addr| !address.is_loopback() && !address.is_link_local();
            adapter
                .addresses
                .retain(|&(address, _)| is_host_address(address) && is_usable(address));
            let is_down = adapter.addresses.is_empty() && !adapter.hides_addresses;
            let why = if is_down && has_no_lease {
                "an adapter with an automatic private address (APIPA)"
            } else if is_down {
                "a disconnected or loopback adapter, or one without IPv4"
            } else if adapter.is_virtual() {
                "a virtual network inside the computer"
            } else {
                real.push(adapter);
                continue;
            };
            self.warn(adapter.line, LineIssue::left_out(why));
        }
        // A mere guess must not leave the computer without an adapter.
        if !real.iter().all(Adapter::looks_virtual) {
            for adapter in real.extract_if(.., |adapter| adapter.looks_virtual()) {
                let why = "assumed to be a virtual network inside the computer, and left out";
                self.warn(adapter.line, LineIssue::guessed(why));
            }
        }
        real
    }

    /// Removes and reports each WINS server that is only VMware's NAT device.
    fn remove_vmware_wins(&mut self, adapters: &mut [Adapter]) {
        for adapter in adapters.iter_mut().filter(|adapter| adapter.is_behind_vmware_nat()) {
            adapter.options.wins = Some(Vec::new());
            let why = "the WINS server is VMware's NAT device and is left out; this guest resolves \
                       names through its host";
            self.warn(adapter.line, LineIssue::warning(why));
        }
    }
}

/// Merges the options of all `adapters`, of which `main` is the first, into those of `client`.
///
/// An option that no adapter sets keeps the value of the computer as a whole.
fn merge_options(client: &mut ClientFact, main: &Adapter, adapters: &[Adapter]) {
    // The computer's own DNS servers come first, and then those of a connected VPN, which are
    // queried before those of the other adapters.
    let tunnels_first = sorted_by_key(adapters, |adapter| !adapter.is_tunnel());
    let mut dns_lists = vec![&client.options.dns];
    dns_lists.extend(tunnels_first.iter().map(|adapter| &adapter.options.dns));

    // The computer's own DNS suffix comes before those of its connections.
    let mut suffixes = Vec::from_iter(client.options.domain.clone());
    suffixes.extend(adapters.iter().filter_map(|adapter| adapter.options.domain.clone()));
    let suffixes = unique_in_order(suffixes.into_iter());

    let options = OptionFacts {
        // The gateway of a tunnel is not a router on the computer's subnet.
        router: if main.is_tunnel() { None } else { main.options.router },
        dns: merge_servers(dns_lists.into_iter(), main),
        domain: suffixes.first().cloned(),
        ..netbios_options(main, adapters)
    };
    // Without a search list of its own, Windows tries every suffix.
    if client.search.is_empty() && suffixes.len() > 1 {
        client.search = suffixes;
    }
    client.options = options.or(&client.options);
}

/// Merges the NetBIOS options and the alternatives of those `adapters` on which NetBIOS is not disabled.
fn netbios_options(main: &Adapter, adapters: &[Adapter]) -> OptionFacts {
    let bound = adapters.iter().filter(|adapter| adapter.has_netbios());
    let bound = Vec::from_iter(bound.map(|adapter| &adapter.options));
    if bound.is_empty() {
        // The empty list overrides any WINS servers of the computer as a whole.
        return OptionFacts { wins: Some(Vec::new()), netbios: Some(false), ..Default::default() };
    }
    OptionFacts {
        wins: merge_servers(bound.iter().map(|options| &options.wins), main),
        // The setting stays unknown unless an adapter states it.
        netbios: bound.iter().find_map(|options| options.netbios),
        netbios_scope: bound.iter().find_map(|options| options.netbios_scope.clone()),
        alternatives: bound.iter().flat_map(|options| options.alternatives.clone()).collect(),
        ..OptionFacts::default()
    }
}

/// Joins lists of servers, replacing 127.0.0.1 with the address of `main`. Returns `None` if no
/// list is known.
fn merge_servers<'a>(
    lists: impl Iterator<Item = &'a Option<Vec<Ipv4Addr>>>,
    main: &Adapter,
) -> Option<Vec<Ipv4Addr>> {
    let mut known = lists.flatten().peekable();
    known.peek()?;
    let all = known.flatten().filter_map(|&server| match server {
        Ipv4Addr::LOCALHOST => main.address(),
        _ if is_host_address(server) && !server.is_loopback() => Some(server),
        _ => None,
    });
    Some(unique_in_order(all))
}
