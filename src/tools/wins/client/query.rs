//! `winstorm-wins query`: asks a WINS server for the addresses of a name.

use super::request::{
    NAME_HELP, RequestArguments, describe_rcode, describe_wacks, name_parser, reply_json,
    reported_node_type,
};
use super::transaction::Request;
use clap::Args;
use std::fmt::Write;
use std::net::Ipv4Addr;
use winstorm_console::Exit;
use winstorm_wire::name_service::Rcode;

#[derive(Args, Debug)]
#[command(after_help = "Exit codes: 0 the name was found; 1 negative response; 2 usage error; 4 \
                        no response.")]
pub(crate) struct QueryArguments {
    #[arg(value_name = "NAME[#SUFFIX]", help = NAME_HELP, value_parser = name_parser())]
    name: String,
    /// The address of the WINS server.
    #[arg(long, value_name = "IP")]
    server: Ipv4Addr,
    #[command(flatten)]
    transport: RequestArguments,
}

pub(crate) fn main(arguments: &QueryArguments) -> Result<Exit, Exit> {
    let QueryArguments { name, server, transport } = arguments;
    let subject = transport.parse_name(name)?;
    let reply = transport.send(*server, &Request::Query, &subject)?;
    let name = &subject.text;
    let positive = reply.rcode == Rcode::Ok;
    let mut text = String::new();
    if !positive {
        let _ = writeln!(text, "{name}  {}{}", describe_rcode(reply.rcode), describe_wacks(&reply));
    }
    for entry in &reply.entries {
        let kind = if entry.flags.is_group() { "group" } else { "unique" };
        let node =
            reported_node_type(entry.flags).map_or(String::new(), |node| format!(", {node} node"));
        let _ = writeln!(text, "{name}  {:<15}  {kind}{node}", entry.address);
    }
    transport.show(positive, &text, &reply_json(name, *server, &reply))
}
