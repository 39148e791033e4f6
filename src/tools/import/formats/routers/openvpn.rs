//! Parses the configuration of an OpenVPN server or client. Source: openvpn(8).

use super::router::{Pool, Router, TRUNCATED, network};
use super::sections::{Section, shell_words};
use super::unread::Harmless;
use crate::facts::{Export, OptionFacts, OptionSyntax, Origin, VpnKind};
use crate::formats::dhcp::options::{DNS_SERVERS, DOMAIN, NETBIOS_SCOPE, NODE_TYPE, WINS_SERVERS};
use crate::formats::text::fields::starts_with_any;
use crate::formats::text::keywords::mentions_dhcp_or_dns;
use crate::formats::text::lines::{ExportLine, LineIssue, lines};
use winstorm_dhcp::keys::software::DhcpSoftware;

pub(super) const HARMLESS: Harmless = &[(
    "*",
    "block-outside-dns dhcp-option+DNS6 dhcp-option+NBDD dhcp-option+NTP dhcp-option+PROXY_* \
            dhcp-release dhcp-renew register-dns",
)];

pub(in crate::formats) fn is_typical(line: &str) -> bool {
    let starts = ["push \"", "push '", "dev tun", "dev tap", "ifconfig-pool", "server-bridge"];
    let server = line.strip_prefix("server ").map(|rest| Vec::from_iter(rest.split_whitespace()));
    starts_with_any(line, &starts)
        || starts_with_any(line, &["persist-tun", "remote-cert-tls ", "tls-auth ", "tls-crypt "])
        || line.starts_with("dhcp-option ") && !line.contains('=')
        || server.is_some_and(|words| words.get(1).is_some_and(|mask| mask.starts_with("255.")))
}

pub(in crate::formats) fn read(text: &str, export: &mut Export) {
    let mut section = Section::default();
    let mut is_inline = false;
    for line in lines(text) {
        // Keys and certificates stand between tags such as `<key>` and `</key>`.
        if line.text.starts_with('<') {
            is_inline = !line.text.contains("</");
        } else if !is_inline {
            section.push(line, directive(line.text));
        }
    }
    let mut router = Router::new(export, DhcpSoftware::OpenVpn, "");
    if is_inline {
        router.export.warn_on_file(TRUNCATED.into());
    }
    let mut pool = Pool { options: options(&mut router, &section), ..Pool::default() };
    let first_line = |key: &str| section.all(key).first().map(|&(line, _)| line);
    let keys = ["server", "server-bridge", "ifconfig-pool", "dhcp-option"];
    let start: Option<ExportLine> = keys.into_iter().find_map(first_line);
    for (line, values) in section.all("server") {
        pool.subnet = router.export.ok_or_warn(line, network(&values)).map(|(_, subnet)| subnet);
    }
    for (key, skipped) in [("ifconfig-pool", 0), ("server-bridge", 2)] {
        for (line, values) in section.all(key) {
            if let Some([first, last, ..]) = values.get(skipped..) {
                pool.ranges.extend(router.range(line, first, last));
            }
        }
    }
    if let Some(line) = first_line("server-bridge") {
        let why = "a bridged VPN forwards broadcasts, but is simulated as a routed subnet";
        router.export.warn(line, LineIssue::warning(why));
    }
    for line in ["config", "client-config-dir"].into_iter().filter_map(first_line) {
        router.export.warn(line, LineIssue::INCLUDE);
    }
    // These directives make a client drop DNS and WINS servers that are pushed to it.
    let mut filters = section.all("pull-filter");
    filters.retain(|(_, words)| mentions_dhcp_or_dns(&words.concat()));
    for (line, _) in filters.into_iter().chain(section.all("route-nopull")) {
        router.export.warn(line, LineIssue::UNSUPPORTED);
    }
    if let Some(line) = start {
        let is_client = line.text.starts_with("dhcp-option");
        let kind = if is_client { VpnKind::OpenVpnClient } else { VpnKind::OpenVpn };
        let origin = Origin { network: pool.subnet, ..Origin::vpn(kind, "") };
        router.record(OptionSyntax::Keyword, ExportLine::default(), &origin, &pool.options);
        router.add_vpn_pool(Pool { line, origin: Some(origin), ..pool });
    }
    router.finish(text, std::slice::from_ref(&section), HARMLESS);
}

/// Splits a directive into words. A pushed directive is treated like the client's own.
pub(super) fn directive(text: &str) -> Vec<String> {
    let mut words = shell_words(text, &['"', '\'']);
    words.truncate(words.iter().position(|word| word.starts_with(';')).unwrap_or(words.len()));
    match &words[..] {
        [push, pushed @ ..] if push == "push" => shell_words(&pushed.join(" "), &[]),
        _ => words,
    }
}

/// Reads the `dhcp-option` directives of `section`.
pub(super) fn options(router: &mut Router, section: &Section) -> OptionFacts {
    let keys = [
        ("dhcp-option WINS", WINS_SERVERS),
        ("dhcp-option NBT", NODE_TYPE),
        ("dhcp-option NBS", NETBIOS_SCOPE),
        ("dhcp-option DOMAIN", DOMAIN),
        ("dhcp-option ADAPTER_DOMAIN_SUFFIX", DOMAIN),
    ];
    let mut options = router.options(section, &keys);
    for (line, values) in section.all("dhcp-option DNS") {
        if !values.concat().contains(':') {
            router.add_option(&mut options, line, DNS_SERVERS, &values);
        }
    }
    options.netbios = section.has("dhcp-option DISABLE-NBT").then_some(false);
    options
}
