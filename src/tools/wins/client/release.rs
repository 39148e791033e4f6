//! `winstorm-wins release`: releases a name at a WINS server.

use super::request::{
    NAME_HELP, RequestArguments, addresses, describe_rcode, describe_wacks, is_unlisted,
    name_parser, reply_json,
};
use super::transaction::{Reply, Request, rcode_text};
use clap::Args;
use serde_json::json;
use std::net::Ipv4Addr;
use winstorm_console::Exit;
use winstorm_wire::name_service::{NbFlags, NodeType, Rcode};

#[derive(Args, Debug)]
#[command(after_help = "Only the name owner can release a name. A WINS server checks the source \
                        address of the request, but sends a positive response even if it ignores \
                        the request. The command therefore looks up the name before and after \
                        the release. On a computer with several addresses, use --from to select \
                        the registered address.\n\nExit codes: 0 released; 1 the name was not \
                        released or not registered, or the release cannot be verified; 2 usage \
                        error; 4 no response.")]
pub(crate) struct ReleaseArguments {
    #[arg(value_name = "NAME[#SUFFIX]", help = NAME_HELP, value_parser = name_parser())]
    name: String,
    /// The address of the WINS server.
    #[arg(long, value_name = "IP")]
    server: Ipv4Addr,
    /// The address to release [default: the source address of the request].
    #[arg(long, value_name = "IP")]
    address: Option<Ipv4Addr>,
    /// Release the name only if it is a group name. By default, the command takes the name's type
    /// from the server.
    #[arg(long)]
    group: bool,
    #[command(flatten)]
    transport: RequestArguments,
}

pub(crate) fn main(arguments: &ReleaseArguments) -> Result<Exit, Exit> {
    let ReleaseArguments { name, server, transport, .. } = arguments;
    let subject = transport.parse_name(name)?;
    let name = &subject.text;
    let before = transport.send(*server, &Request::Query, &subject)?;
    let is_group = before.entries.iter().any(|entry| entry.flags.is_group());
    if before.rcode != Rcode::Ok || (arguments.group && !is_group) {
        let why = match before.rcode {
            Rcode::Ok => "the name is not a group name".to_string(),
            rcode => describe_rcode(rcode),
        };
        let mut object = reply_json(name, *server, &before);
        object["released"] = json!(false);
        return transport.show(false, &format!("{name}  nothing released: {why}\n"), &object);
    }
    let flags = NbFlags::new(is_group, NodeType::H);
    let request = Request::Release { address: arguments.address, flags };
    let reply = transport.send(*server, &request, &subject)?;
    let after = transport.send(*server, &Request::Query, &subject)?;
    let wanted = arguments.address.unwrap_or(reply.local);
    let (released, result) = outcome(wanted, &before, &reply, &after);
    let mut object = reply_json(name, *server, &reply);
    object["from"] = json!(reply.local.to_string());
    object["released"] = json!(released);
    object["left"] = json!(addresses(&after));
    let text = format!("{name}  {result}{}\n", describe_wacks(&reply));
    transport.show(released, &text, &object)
}

/// Determines whether the name was released for the address `wanted`, and returns that result with
/// the message to print.
///
/// The decision compares the query replies from `before` and `after` the release. A positive
/// `answer` to the release proves nothing, because Microsoft's servers also send one when they
/// ignore a release.
fn outcome(wanted: Ipv4Addr, before: &Reply, answer: &Reply, after: &Reply) -> (bool, String) {
    let holds = |reply: &Reply| reply.entries.iter().any(|entry| entry.address == wanted);
    if after.rcode != Rcode::Ok || (holds(before) && !holds(after)) {
        return (true, format!("released for {wanted}"));
    }
    // The server keeps no member list and always answers for the group, so a member and a
    // non-member get the same positive response.
    if answer.rcode == Rcode::Ok && after.entries.iter().all(is_unlisted) {
        let why = "the server does not list this group's members and still resolves the name";
        return (false, format!("the release cannot be verified: {why}"));
    }
    let refusal = match answer.rcode {
        Rcode::Ok => String::new(),
        rcode => format!(" ({} ({}))", rcode_text(rcode).0, rcode.code()),
    };
    let advice = if holds(after) && wanted == answer.local {
        "the server does not release static mappings or its own names".to_string()
    } else {
        format!(
            "only the name owner can release the name, and this request came from {}; run the \
             command on the owner, or use --from",
            answer.local
        )
    };
    let left = addresses(after).join(", ");
    (false, format!("not released{refusal}, still registered to {left}: {advice}"))
}
