//! Parses the output of `ipconfig /all` and of `netsh interface ip show config`, from one computer
//! or from several concatenated.
//!
//! Fields are recognized by their order, by the shape of their values, and by the abbreviations
//! that no language translates: DNS, WINS, DHCP and NetBIOS.

use super::adapters::Adapter;
use super::listing::{Block, BlockKind, Field, blocks};
use crate::facts::{AlternativeOptions, Citation, ClientFact, Export, MachineRef, OptionFacts};
use crate::formats::dhcp::options::NETBIOS_SCOPE;
use crate::formats::text::fields::{addresses_in, contains_any, dns_name, subnet};
use crate::formats::text::lines::{LineIssue, LineResult};
use crate::formats::text::translations::{flag, is_host_name_label, node_types};
use std::net::Ipv4Addr;
use winstorm_base::SortedSet;
use winstorm_wire::name_service::NodeType;

pub(crate) const FORMAT: &str = "ipconfig output";
/// The scenario profiles of the Windows versions that name themselves in the title.
const TITLES: [(&str, &str); 3] =
    [("windows nt", "nt40"), ("windows 98", "w98"), ("windows 2000", "w2k")];
const KEYWORDS: [&str; 4] = ["dns", "wins", "dhcp", "netbios"];
const UNKNOWN_WORD: LineIssue = LineIssue::guessed("unknown word; the default is used");
const COLLECTOR: &str = "`winstorm import --collector`, which does not depend on the language";

pub(crate) fn is_typical(line: &str) -> bool {
    line.contains(". . :") || line.contains(". .:")
}

pub(crate) fn is_typical_of_netsh(line: &str) -> bool {
    line.split_once(":  ").is_some_and(|(label, value)| {
        let is_prefix = value.contains('/') && value.ends_with(')') && value.contains(" 255.");
        !label.contains(['.', '"', '='])
            && (is_prefix || label.contains("wins") && label.len() > 16)
    })
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let blocks = add_missing_titles(blocks(text, export));
    let mut computers = blocks.chunk_by(|_, next| next.kind != BlockKind::Title).peekable();
    while let Some(blocks) = computers.next() {
        read_computer(blocks, computers.peek().is_none(), export);
    }
}

/// Reads `netsh interface ip show config`, which has no titles. In the output of several computers,
/// each computer ends with its loopback interface, or else where an interface is repeated.
pub(crate) fn read_netsh(text: &str, export: &mut Export) {
    let blocks = blocks(text, export);
    let is_loopback = |block: &Block| block.fields.iter().any(|field| field.value() == "127.0.0.1");
    let has_several = blocks.iter().filter(|block| is_loopback(block)).count() > 1;
    let mut names = SortedSet::from_iter(blocks.first().map(|block| block.line.text));
    let mut starts = vec![0];
    for (place, pair) in blocks.windows(2).enumerate() {
        if !names.insert(pair[1].line.text) || has_several && is_loopback(&pair[0]) {
            names = SortedSet::from([pair[1].line.text]);
            starts.push(place + 1);
        }
    }
    starts.push(blocks.len());
    for blocks in
        starts.windows(2).map(|ends| &blocks[ends[0]..ends[1]]).filter(|part| !part.is_empty())
    {
        let adapters = Vec::from_iter(blocks.iter().map(|block| read_adapter(block, export)));
        if adapters.iter().all(|adapter| adapter.options.wins.is_none()) {
            export.warn(blocks[0].line, "no WINS line follows; the file may be truncated".into());
        }
        let client = ClientFact { at: export.cite(blocks[0].line), ..ClientFact::default() };
        export.add_computer(blocks[0].line, client, adapters);
    }
}

/// Starts a computer at each host name that has no title above it.
fn add_missing_titles(blocks: Vec<Block>) -> Vec<Block> {
    let mut all = Vec::new();
    let mut host_label = None;
    for Block { kind, line, fields } in blocks {
        // Of the fields that mention WINS, only the proxy setting has no address.
        let is_general = fields.iter().all(|field| field.addresses().next().is_none())
            && fields.iter().any(|field| field.label.contains("wins"));
        let kind = if kind == BlockKind::Untitled && is_general { BlockKind::Title } else { kind };
        all.push(Block { kind, line, fields: Vec::new() });
        for field in fields {
            let mut block = all.pop().expect("a block was just added");
            if block.kind == BlockKind::Title && block.fields.is_empty() {
                host_label = Some(field.label.clone());
            } else if is_host_name_label(&field.label) || host_label.as_ref() == Some(&field.label)
            {
                let next = Block { kind: BlockKind::Title, line: field.line, fields: Vec::new() };
                let previous = std::mem::replace(&mut block, next);
                if !previous.fields.is_empty() {
                    all.push(previous);
                }
            }
            block.fields.push(field);
            all.push(block);
        }
    }
    all
}

fn read_computer(blocks: &[Block], is_last: bool, export: &mut Export) {
    let (general, blocks_of_adapters) = match blocks {
        [first, rest @ ..] if first.kind == BlockKind::Title => (&first.fields[..], rest),
        _ => (&[][..], blocks),
    };
    let title = blocks[0].line.text.to_lowercase();
    let profile = TITLES.iter().find(|(name, _)| title.contains(name)).map(|&(_, profile)| profile);
    let line = general.first().map_or(blocks[0].line, |field| field.line);
    let mut client = ClientFact { at: export.cite(line), profile, ..ClientFact::default() };
    let mut adapters =
        Vec::from_iter(blocks_of_adapters.iter().map(|block| read_adapter(block, export)));
    // The DHCP lines show this language's word for "yes" or "no".
    let example = blocks_of_adapters.iter().zip(&adapters).find_map(|(block, adapter)| {
        let field = block.fields.iter().find(|field| field.label.contains("dhcp"))?;
        Some((field.value(), adapter.by_dhcp.filter(|_| adapter.options.router.is_some())?))
    });
    read_general_block(general, example, &mut client, export);
    for (place, (block, adapter)) in blocks_of_adapters.iter().zip(&mut adapters).enumerate() {
        let has = |word| block.fields.iter().any(|field| field.label.contains(word));
        if adapter.addresses.is_empty() {
            continue;
        } else if general.is_empty() && !has("dhcp") && !has("wins") {
            export
                .warn(block.line, "WINS and DNS servers are not shown; run `ipconfig /all`".into());
            continue;
        }
        // A missing line means that there is no server, unless the file ends before that line.
        if is_last && place + 1 == blocks_of_adapters.len() && !has("netbios") && !has("wins") {
            // Versions before Vista, which say "IP" for "IPv4", omit the line if NetBIOS is on.
            if has("ipv4") || adapter.options.dns.is_none() && client.options.dns.is_none() {
                let why = "the adapter's WINS servers are unknown; the file may be truncated";
                export.warn(block.line, why.into());
                continue;
            }
            let why = "the file ends without a WINS line, so the adapter is assumed to have none";
            export.warn(block.line, LineIssue::guessed(why));
        }
        adapter.options.wins.get_or_insert_default();
        adapter.options.dns.get_or_insert_default();
    }
    export.add_computer(line, client, adapters);
}

/// Reads the fields that describe the computer as a whole. See [`read_general`] for `example`.
fn read_general_block(
    general: &[Field],
    example: Option<(&str, bool)>,
    client: &mut ClientFact,
    export: &mut Export,
) {
    // The primary suffix follows the host name. Versions before Windows 2000 have the DNS servers
    // there, and do not print the search list.
    client.shows_suffixes = general
        .get(1)
        .is_some_and(|field| field.label.contains("dns") && field.addresses().next().is_none());
    let mut has_node_type = false;
    for (place, field) in general.iter().enumerate() {
        let is_plain = !contains_any(&field.label, &KEYWORDS);
        let outcome = if is_plain && place == 0 {
            client.name = MachineRef::of(field.value()).and_then(MachineRef::name);
            client.options.domain =
                field.value().split_once('.').and_then(|(_, domain)| dns_name(domain).ok());
            Ok(())
        } else if is_plain && !has_node_type && flag(field.value()).is_none() {
            has_node_type = true;
            read_node_type(field, export.cite(field.line), &mut client.options)
        } else {
            read_general(field, place, example, client)
        };
        export.ok_or_warn(field.line, outcome);
    }
}

fn read_node_type(field: &Field, at: Citation, options: &mut OptionFacts) -> LineResult {
    let known = node_types(field.value());
    options.node_type = known.iter().flatten().next().copied();
    let others = match &known {
        Some(known) => known.get(1..).unwrap_or_default(),
        None => &[NodeType::B, NodeType::P, NodeType::M],
    };
    for &node_type in others {
        let other = OptionFacts { node_type: Some(node_type), ..OptionFacts::default() };
        options.alternatives.push(alternative(at.clone(), "the NetBIOS node type", other));
    }
    match known {
        None => Err(UNKNOWN_WORD),
        Some(known) if known.len() > 1 => {
            Err(LineIssue::guessed("the word means both hybrid and mixed; hybrid is used"))
        }
        Some(_) => Ok(()),
    }
}

/// Reads the field at index `place` of the block that describes the computer as a whole. `example`
/// is a word for yes or no, and its meaning.
fn read_general(
    field: &Field,
    place: usize,
    example: Option<(&str, bool)>,
    client: &mut ClientFact,
) -> LineResult {
    let has = |word| field.label.contains(word);
    let value = field.value();
    let options = &mut client.options;
    if value.is_empty() && field.values.len() == 1 {
        return Ok(());
    } else if has("wins") {
        let meaning = flag(value).or(example.map(|(word, meaning)| (word == value) == meaning));
        client.is_proxy = meaning.ok_or("unknown word; the computer may be a WINS proxy")?;
    } else if has("netbios") && !has("dns") {
        options.set("", NETBIOS_SCOPE, &[value])?;
    } else if has("netbios") || !has("dns") {
        return Err(LineIssue::IRRELEVANT);
    } else if field.addresses().next().is_some() {
        options.dns = Some(field.addresses().collect());
    } else if place == 1 && field.values.len() == 1 && !has("list") {
        options.domain = Some(dns_name(value)?);
    } else {
        for name in field.values.iter().filter(|name| !name.is_empty()) {
            client.search.push(dns_name(name)?);
        }
    }
    Ok(())
}

fn read_adapter<'a>(block: &Block<'a>, export: &mut Export) -> Adapter<'a> {
    let name = block.line.text.to_lowercase();
    let mut adapter = Adapter { line: block.line, name, ..Adapter::default() };
    for (place, field) in block.fields.iter().enumerate() {
        let at = export.cite(field.line);
        let outcome = read_setting(field, block.fields.get(place + 1), at, &mut adapter);
        export.ok_or_warn(field.line, outcome);
    }
    // In an unknown language, the line that names the DHCP server shows whether DHCP is enabled.
    if adapter.by_dhcp.is_none() && block.fields.iter().any(|field| field.label.contains("dhcp")) {
        let by_dhcp = adapter.dhcp_server.is_some();
        adapter.by_dhcp = (by_dhcp || export.format == FORMAT).then_some(by_dhcp);
    }
    adapter
}

/// Reads one field of an adapter. `next` is the field below it.
///
/// The untranslated abbreviations in the label decide first, then the shape and place of the value.
fn read_setting(
    field: &Field,
    next: Option<&Field>,
    at: Citation,
    adapter: &mut Adapter,
) -> LineResult {
    let has = |word| field.label.contains(word);
    let value = field.value();
    let options = &mut adapter.options;
    let first = field.addresses().next();
    if has("wins") {
        options.wins.get_or_insert_default().extend(field.addresses());
        if first.is_none() && value.contains(|c: char| c.is_ascii_digit()) {
            return Err("expected the address of a WINS server".into());
        }
    } else if has("netbios") {
        options.netbios = flag(value);
        if options.netbios.is_none() {
            let other = OptionFacts { netbios: Some(false), ..OptionFacts::default() };
            options.alternatives.push(alternative(at, "whether NetBIOS is enabled", other));
            return Err(UNKNOWN_WORD);
        }
    } else if has("dns") && (first.is_some() || !adapter.addresses.is_empty()) {
        read_dns_servers(field, options)?;
    } else if has("dns") && adapter.by_dhcp.is_none() && !value.is_empty() {
        // The connection-specific suffix precedes "DHCP Enabled" and the addresses.
        options.domain = Some(dns_name(value)?);
    } else if has("dhcp") && !has("v6") {
        adapter.by_dhcp = adapter.by_dhcp.or(flag(value));
        adapter.dhcp_server = adapter.dhcp_server.or(first.filter(|server| !server.is_broadcast()));
    } else if let Some((mask, (own, prefix))) = mask_in(field).zip(adapter.addresses.last_mut()) {
        adapter.has_host_mask |= mask.is_broadcast();
        if !mask.is_broadcast() && !own.is_loopback() {
            *prefix = Some(subnet(*own, &mask.to_string())?);
        }
    } else if let Some(address) = first {
        // The adapter's own address is followed by its mask. The first other address is the gateway.
        let precedes_mask = next.and_then(mask_in).is_some();
        if precedes_mask || (adapter.addresses.is_empty() && has("ip")) {
            adapter.addresses.push((address, None));
        } else if options.router.is_none() || address.is_unspecified() {
            options.router.get_or_insert(address);
        } else {
            return Err("the purpose of this address is unknown".into());
        }
    } else if next.is_some_and(|next| is_hardware_address(next.value())) || has("descri") {
        adapter.description = Some(value.into());
    } else if !value.is_empty() {
        return Err(LineIssue::IRRELEVANT);
    }
    Ok(())
}

/// Reads an adapter's DNS servers.
fn read_dns_servers(field: &Field, options: &mut OptionFacts) -> LineResult {
    options.dns.get_or_insert_default().extend(field.addresses());
    // The adapter's own search list has such a label too.
    let is_suffix = |text: &&String| text.contains('.') && dns_name(text).is_ok();
    let mut suffixes = field.values.iter().filter(is_suffix);
    let has_servers = field.addresses().next().is_some();
    if !has_servers && suffixes.any(|suffix| Some(suffix) != options.domain.as_ref()) {
        return Err(LineIssue::UNSUPPORTED);
    }
    Ok(())
}

/// Returns the subnet mask in `255.255.255.0` or `10.0.0.0/24 (mask 255.255.255.0)`.
fn mask_in(field: &Field) -> Option<Ipv4Addr> {
    if contains_any(&field.label, &KEYWORDS) {
        return None;
    }
    addresses_in(field.value()).find(|address| address.octets()[0] == 255)
}

fn is_hardware_address(value: &str) -> bool {
    let is_byte =
        |part: &str| part.len() == 2 && part.bytes().all(|digit| digit.is_ascii_hexdigit());
    value.len() == 17 && value.split('-').all(is_byte)
}

fn alternative(at: Citation, unknown: &'static str, options: OptionFacts) -> AlternativeOptions {
    AlternativeOptions { at, unknown, settled_by: COLLECTOR, options }
}
