//! `winstorm-wins status`: prints the name table of a host, like `nbtstat -A` (RFC 1002 4.2.18).

use super::request::{RequestArguments, describe_rcode, name_parser, reply_json};
use super::transaction::{Reply, Request, Status, node_letter};
use clap::Args;
use serde_json::{Value, json};
use std::net::Ipv4Addr;
use winstorm_base::text::{Column::Left, table_row};
use winstorm_console::Exit;
use winstorm_wire::CodePage;
use winstorm_wire::name_service::NameFlags;

#[derive(Args, Debug)]
#[command(after_help = "Exit codes: 0 a name table was received; 1 negative response; 2 usage \
                        error; 4 no response.")]
pub(crate) struct StatusArguments {
    /// The address of the computer.
    #[arg(value_name = "IP")]
    machine: Ipv4Addr,
    /// Send the request for this name, such as FILES#20, instead of the wildcard name `*`.
    #[arg(long, value_name = "NAME[#SUFFIX]", default_value = "*", hide_default_value = true,
          value_parser = name_parser())]
    name: String,
    #[command(flatten)]
    transport: RequestArguments,
}

pub(crate) fn main(arguments: &StatusArguments) -> Result<Exit, Exit> {
    let StatusArguments { machine, transport, name } = arguments;
    let subject = transport.parse_name(name)?;
    let reply = transport.send(*machine, &Request::Status, &subject)?;
    let name = &subject.text;
    let Some(status) = &reply.status else {
        let text = format!("{machine}  {}\n", describe_rcode(reply.rcode));
        return transport.show(false, &text, &reply_json(name, *machine, &reply));
    };
    let object = as_json(name, *machine, &reply, status, transport.code_page);
    transport.show(true, &table(*machine, status, transport.code_page), &object)
}

fn table(machine: Ipv4Addr, status: &Status, page: CodePage) -> String {
    let mut text = format!("names of {machine}\n");
    for entry in &status.names {
        let what = status_labels(entry.flags).join(", ");
        let kind = if entry.flags.is_group() { "group" } else { "unique" };
        let node = format!("{} node", node_letter(entry.flags.node_type()));
        // Pad the name, so that the suffixes line up.
        let name = format!("{:<15} <{:02X}>", entry.name.text_in(page), entry.name.suffix().0);
        let cells: [&str; 4] = [&name, kind, &node, &what];
        text += &format!("  {}\n", table_row(&[Left(20), Left(6)], &cells));
    }
    match &status.statistics {
        Some(statistics) => text + &format!("MAC address {}\n", mac(&statistics.unit_id)),
        None => text + "no MAC address: the response is truncated\n",
    }
}

/// Returns the status of a name in the terms of `nbtstat`, followed by its other flags.
fn status_labels(flags: NameFlags) -> Vec<&'static str> {
    let all = [
        (flags.is_conflict(), "conflict"),
        (flags.is_deregistering(), "being released"),
        (flags.is_active() && !flags.is_conflict(), "registered"),
        (!flags.is_active(), "not active"),
        (flags.is_permanent(), "permanent"),
    ];
    all.iter().filter(|(holds, _)| *holds).map(|(_, word)| *word).collect()
}

fn mac(unit_id: &[u8; 6]) -> String {
    unit_id.map(|byte| format!("{byte:02X}")).join("-")
}

fn as_json(name: &str, machine: Ipv4Addr, reply: &Reply, status: &Status, page: CodePage) -> Value {
    let names = status.names.iter().map(|entry| {
        json!({
            "name": entry.name.to_string_in(page),
            "group": entry.flags.is_group(),
            "node_type": node_letter(entry.flags.node_type()).to_string(),
            "active": entry.flags.is_active(),
            "conflict": entry.flags.is_conflict(),
            "deregistering": entry.flags.is_deregistering(),
            "permanent": entry.flags.is_permanent(),
        })
    });
    let mut object = reply_json(name, machine, reply);
    object["names"] = names.collect();
    object["mac"] = json!(status.statistics.as_ref().map(|statistics| mac(&statistics.unit_id)));
    object
}
