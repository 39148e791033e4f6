//! The preset `dhcpd`: the DHCP server of ISC, alone or in a failover pair. See dhcpd.conf(5).

use super::Configuration;
use std::net::Ipv4Addr;
use winstorm_base::{SimDuration, sorted_by_key};
use winstorm_dhcp::keys::keywords::replace_server;
use winstorm_dhcp::keys::server::SERVER_KEY;
use winstorm_dhcp::{AddressRange, DhcpConfig, OptionCode, Options, ScopeConfig, ScopeSubnet};

/// dhcpd does not start without a lease file.
const START: &str = ": >>dhcpd.leases\nexec \"$@\"\n";

const PAIR: &str = "failover peer \"pair\"";

/// The statements that are valid only in a `failover peer` declaration.
const FAILOVER_STATEMENTS: [&str; 10] = [
    "auto-partner-down",
    "load balance",
    "max-balance",
    "max-lease-misbalance",
    "max-lease-ownership",
    "max-response-delay",
    "max-unacked-updates",
    "mclt",
    "min-balance",
    "split",
];

pub(super) fn dhcpd(config: &mut Configuration<'_, '_>) {
    config.require_fixed_address();
    let file = config.own_file.clone();
    let own_lines = config.own_lines.clone();
    let is_pair = config.entry.keys.members.is_present();
    let has_server = config.entry.host.get(SERVER_KEY).is_some();
    let (failover_lines, other_lines): (Vec<_>, Vec<_>) = own_lines.lines().partition(|line| {
        is_pair && FAILOVER_STATEMENTS.iter().any(|name| line.trim_start().starts_with(name))
    });
    let mut lines = Vec::new();
    if is_pair {
        lines.extend(failover_declaration(config, &failover_lines));
    }
    if let Some(server) = replace_server(config.builder, config.host, config.entry.host) {
        check(config, &server);
        lines.extend(server_lines(config, &server, is_pair));
    } else if !has_server && file.is_empty() && other_lines.is_empty() {
        let hint = "add `dhcp_server` to the host, or `config_file` to its program";
        config.refuse("dhcpd needs a subnet to serve", hint);
    }
    lines.extend([file, other_lines.join("\n")]);
    // The last such statement overrides the user's, which the option `-lf` would not.
    lines.push("lease-file-name \"{dir}/dhcpd.leases\";".into());
    config.program.generated.push(("dhcpd.conf", lines.join("\n") + "\n"));
    config.start_with(START);
}

/// Refuses the values that dhcpd has no equivalent for.
fn check(config: &mut Configuration<'_, '_>, server: &DhcpConfig) {
    if server.profile.probes > 1 {
        config.refuse("dhcpd pings an address only once", "set `conflict_detection` to 0 or 1");
    }
    if server.scopes.iter().any(|scope| scope.rogue_on.is_some()) {
        let hint = "remove `program`, or give dhcpd a `config_file` with a `shared-network`";
        config.refuse("`foreign_network` does not apply to the preset `dhcpd`", hint);
    }
    let mut leases = server.scopes.iter().filter_map(|scope| scope.lease);
    if leases.any(|lease| SimDuration::from_secs(lease.secs()) != lease) {
        config.refuse("dhcpd leases addresses for whole seconds", "round `lease`");
    }
}

/// Returns the declaration of the pair, with `own_lines` after the usual values.
fn failover_declaration(config: &mut Configuration<'_, '_>, own_lines: &[&str]) -> Option<String> {
    let [primary, secondary] = config.members()?[..] else {
        config.refuse("a failover pair has two members", "list the primary and the secondary");
        return None;
    };
    let hosts = &config.builder.plan.hosts;
    // The hosts of a template share one configuration.
    if hosts[primary.index()].group == hosts[secondary.index()].group {
        let message = "the members of a failover pair cannot come from one template";
        config.refuse_with_help(message, "write an entry for each of them");
        return None;
    }
    let (role, peer) = if config.host == primary {
        ("primary;\nmclt 3600;\nsplit 128;", secondary)
    } else {
        ("secondary;", primary)
    };
    // Without `load balance max seconds`, both servers would make offers to every client.
    Some(format!(
        "{PAIR} {{\n{role}\naddress {{address}};\npeer address {};\n\
         max-response-delay 60;\nload balance max seconds 3;\n{}\n}}",
        hosts[peer.index()].address,
        own_lines.join("\n")
    ))
}

fn server_lines(config: &Configuration<'_, '_>, server: &DhcpConfig, is_pair: bool) -> Vec<String> {
    let mut lines = vec![
        "authoritative;".into(),
        format!("ping-check {};", server.profile.probes > 0),
        lease_times(server.profile.lease),
    ];
    lines.extend(option_lines(&server.options));
    let scopes = Vec::from_iter(server.scopes.iter().filter(|scope| scope.is_active));
    for scope in &scopes {
        lines.push(format!("{} {{", subnet_heading(scope.subnet)));
        lines.extend(scope.lease.filter(|&own| own != server.profile.lease).map(lease_times));
        lines.extend(option_lines(&scope.options));
        let ranges = dynamic_ranges(scope);
        // dhcpd rejects a pool without addresses.
        if !ranges.is_empty() {
            lines.push("pool {".into());
            if is_pair {
                lines.push(format!("{PAIR};"));
            }
            for AddressRange { first, last } in ranges {
                lines.push(format!("range {first} {last};"));
            }
            lines.push("}".into());
        }
        lines.push("}".into());
        for reservation in &scope.reservations {
            // The first byte of a client identifier is the hardware type.
            let hardware = hexadecimal(&reservation.client.as_bytes()[1..]);
            let address = reservation.address;
            let number = reservation.address.to_bits();
            lines.push(format!(
                "host reserved-{number} {{ hardware ethernet {hardware}; fixed-address {address}; }}"
            ));
        }
    }
    // dhcpd ignores an interface whose subnet is not declared, even for relayed requests.
    let plan = &config.builder.plan;
    for (subnet, _) in plan.hosts[config.host.index()].adapters() {
        let prefix = plan.subnets[subnet.index()].prefix;
        let subnet = ScopeSubnet::new(prefix.network(), prefix.bits());
        if scopes.iter().all(|scope| scope.subnet != subnet) {
            lines.push(format!("{} {{ not authoritative; }}", subnet_heading(subnet)));
        }
    }
    lines
}

/// Returns the parts of the scope's range that are neither excluded nor reserved. Unlike Windows,
/// dhcpd would lease a reserved address in a range to other clients too.
fn dynamic_ranges(scope: &ScopeConfig) -> Vec<AddressRange> {
    let mut gaps = scope.exclusions.clone();
    for reservation in &scope.reservations {
        gaps.push(AddressRange::new(reservation.address, reservation.address));
    }
    let mut ranges = Vec::new();
    let mut first = scope.range.first;
    for gap in sorted_by_key(&gaps, |gap| gap.first) {
        ranges.push(AddressRange::new(first, Ipv4Addr::from_bits(gap.first.to_bits() - 1)));
        first = Ipv4Addr::from_bits(gap.last.to_bits() + 1);
    }
    ranges.push(AddressRange::new(first, scope.range.last));
    ranges.retain(|range| !range.is_empty());
    ranges
}

fn subnet_heading(subnet: ScopeSubnet) -> String {
    format!("subnet {} netmask {}", subnet.address, subnet.mask)
}

fn lease_times(lease: SimDuration) -> String {
    let seconds = lease.secs().min(u32::MAX.into());
    format!("default-lease-time {seconds};\nmax-lease-time {seconds};")
}

fn option_lines(options: &Options) -> Vec<String> {
    let mut lines = Vec::new();
    for (code, bytes) in options.iter() {
        let addresses = Vec::from_iter(options.addresses(code).map(|address| address.to_string()));
        let text = format!("\"{}\"", bytes.escape_ascii());
        let (name, value) = match code {
            OptionCode::Router => ("routers", addresses.join(", ")),
            OptionCode::DomainNameServer => ("domain-name-servers", addresses.join(", ")),
            OptionCode::DomainName => ("domain-name", text),
            OptionCode::VendorExtensions => ("vendor-encapsulated-options", hexadecimal(bytes)),
            OptionCode::NetBiosNameServers => ("netbios-name-servers", addresses.join(", ")),
            OptionCode::NetBiosNodeType => ("netbios-node-type", bytes[0].to_string()),
            OptionCode::NetBiosScope => ("netbios-scope", text),
            _ => unreachable!("no key of `dhcp_server` sets {code:?}"),
        };
        lines.push(format!("option {name} {value};"));
    }
    lines
}

fn hexadecimal(bytes: &[u8]) -> String {
    Vec::from_iter(bytes.iter().map(|byte| format!("{byte:02x}"))).join(":")
}
