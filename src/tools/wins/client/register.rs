//! `winstorm-wins register`: registers or refreshes a name at a WINS server.

use super::request::{
    NAME_HELP, RequestArguments, describe_rcode, describe_wacks, is_unlisted, name_parser,
    reply_json,
};
use super::transaction::{RegisterKind, Reply, Request};
use clap::{Args, ValueEnum};
use serde_json::json;
use std::fmt::Write;
use std::net::Ipv4Addr;
use winstorm_console::Exit;
use winstorm_wire::name_service::{NbEntry, NbFlags, NodeType, Rcode};
use winstorm_wire::{NetbiosName, Suffix};

/// The TTL that the command requests when it registers a name, in seconds. The value is a little
/// over three days, the same as Microsoft's clients request. The server's response contains the TTL
/// that it actually grants.
const TTL_S: u32 = 300_000;

#[derive(Args, Debug)]
#[command(after_help = "Several addresses are registered one after another, as a multihomed \
                        computer does. The server challenges the addresses that it already has \
                        on UDP port 137, and drops those that do not respond. The command \
                        therefore looks up the name at the end to verify the result.\n\nExit \
                        codes: 0 registered; 1 at least one address was not registered; 2 usage \
                        error; 4 no response.")]
pub(crate) struct RegisterArguments {
    #[arg(value_name = "NAME[#SUFFIX]", help = NAME_HELP, value_parser = name_parser())]
    name: String,
    /// The addresses to register.
    #[arg(value_name = "ADDRESS", required = true)]
    addresses: Vec<Ipv4Addr>,
    /// The address of the WINS server.
    #[arg(long, value_name = "IP")]
    server: Ipv4Addr,
    /// Register a group name. Names with the suffix 1C or 1E are always group names.
    #[arg(long)]
    group: bool,
    /// Send a multihomed registration. This is automatic for a unique name with several addresses.
    #[arg(long, conflicts_with = "refresh")]
    multihomed: bool,
    /// Send a refresh request instead of a registration.
    #[arg(long)]
    refresh: bool,
    /// The NetBIOS node type to register.
    #[arg(long, value_enum, default_value_t = NodeTypeArgument::H)]
    node: NodeTypeArgument,
    #[command(flatten)]
    transport: RequestArguments,
}

/// A node type on the command line.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum NodeTypeArgument {
    /// Broadcast only.
    B,
    /// Name server only.
    P,
    /// Broadcast, then name server.
    M,
    /// Name server, then broadcast.
    H,
}

impl From<NodeTypeArgument> for NodeType {
    fn from(node: NodeTypeArgument) -> NodeType {
        match node {
            NodeTypeArgument::B => NodeType::B,
            NodeTypeArgument::P => NodeType::P,
            NodeTypeArgument::M => NodeType::M,
            NodeTypeArgument::H => NodeType::H,
        }
    }
}

pub(crate) fn main(arguments: &RegisterArguments) -> Result<Exit, Exit> {
    let RegisterArguments { name, server, transport, .. } = arguments;
    let subject = transport.parse_name(name)?;
    let is_group = arguments.group || is_always_group(&subject.name);
    let several = arguments.addresses.len() > 1 && !is_group;
    let kind = match (arguments.refresh, arguments.multihomed || several) {
        (true, _) => RegisterKind::Refresh,
        (false, true) => RegisterKind::Multihomed,
        (false, false) => RegisterKind::Plain,
    };
    let flags = NbFlags::new(is_group, arguments.node.into());

    let mut claims = Vec::new();
    let mut failure = None;
    for &address in &arguments.addresses {
        let request = Request::Register { address, flags, kind, ttl: TTL_S };
        match transport.send(*server, &request, &subject) {
            Ok(reply) => claims.push((address, reply)),
            Err(exit) => {
                // Still print the responses received so far.
                failure = Some(exit);
                break;
            }
        }
    }

    // A positive response does not prove that a record exists. The server drops addresses of a
    // multihomed name that do not answer its challenge, responds before checking when it is busy,
    // and stores no `<1D>` names.
    let any_positive = claims.iter().any(|(_, reply)| reply.rcode == Rcode::Ok);
    let mut after = None;
    if any_positive {
        match transport.send(*server, &Request::Query, &subject) {
            Ok(reply) => after = Some(reply),
            Err(exit) => failure = failure.or(Some(exit)),
        }
    }

    let mut text = String::new();
    let mut objects = Vec::new();
    let mut positive = true;
    for (address, reply) in &claims {
        let kept = match &after {
            Some(after) if reply.rcode == Rcode::Ok => Some(lists_address(after, *address)),
            _ => None,
        };
        let result = match (reply.rcode, kept) {
            (Rcode::Ok, Some(true)) => {
                let done = if arguments.refresh { "refreshed" } else { "registered" };
                format!("{done}, {}", describe_ttl(reply.ttl))
            }
            // WINS accepts every `<1D>` name, because each subnet has its own master browser.
            (Rcode::Ok, Some(false)) if subject.name.suffix() == Suffix::LOCAL_MASTER => {
                "not registered: WINS acknowledges <1D> names but does not store them, because \
                 each subnet has its own master browser"
                    .to_string()
            }
            (Rcode::Ok, Some(false)) => format!(
                "not registered: the server sent a positive response but did not store the address{}",
                if several {
                    "; each address must respond to the server on UDP port 137"
                } else {
                    ""
                }
            ),
            (Rcode::Ok, None) => {
                "not verified: the server accepted the request, then stopped responding".to_string()
            }
            (rcode, _) => describe_rcode(rcode),
        };
        positive &= kept == Some(true);
        let _ =
            writeln!(text, "{}  {address:<15}  {result}{}", subject.text, describe_wacks(reply));
        let mut object = reply_json(&subject.text, *server, reply);
        object["address"] = json!(address.to_string());
        object["registered"] = json!(kept.unwrap_or(false));
        objects.push(object);
    }
    let shown = transport.show(positive, &text, &json!({ "claims": objects }));
    failure.map_or(shown, Err)
}

/// Returns whether a name is inherently a group name: it has the domain controller or browser
/// election suffix, or it is the name shared by all master browsers (Q140064, Q194203).
fn is_always_group(name: &NetbiosName) -> bool {
    matches!(name.suffix(), Suffix::DOMAIN_CONTROLLERS | Suffix::BROWSER_ELECTIONS)
        || *name == NetbiosName::MSBROWSE
}

/// Returns whether a positive reply lists `address` or denotes a group without a member list.
fn lists_address(reply: &Reply, address: Ipv4Addr) -> bool {
    let is_it = |entry: &NbEntry| entry.address == address || is_unlisted(entry);
    reply.rcode == Rcode::Ok && reply.entries.iter().any(is_it)
}

/// Formats the TTL within which the client must refresh. Zero means infinite (RFC 1002 6).
fn describe_ttl(ttl: u32) -> String {
    match ttl {
        0 => "never expires (TTL 0)".to_string(),
        ttl => format!("TTL {ttl} s"),
    }
}
