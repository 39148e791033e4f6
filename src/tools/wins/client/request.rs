//! Options and output shared by the commands that send requests to a real server: destination,
//! source address, timeout and format.

use super::transaction::{ClientOptions, Reply, Request, node_letter, rcode_text, send_request};
use clap::builder::{OsStringValueParser, TypedValueParser};
use clap::{Args, ValueEnum};
use serde_json::{Value, json};
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::SimDuration;
use winstorm_console::{Exit, print, print_json};
use winstorm_wins_common::client::{
    local_address, parse_from, parse_interval, report_request_error,
};
use winstorm_wire::name_service::{NbEntry, NbFlags, NodeType, Rcode};
use winstorm_wire::{CodePage, NameError, NetbiosName, ScopeId, name_service};

/// Help text for the name argument.
pub(crate) const NAME_HELP: &str = "The NetBIOS name, with an optional hexadecimal suffix, such \
                                    as FILES#20 or CORP#1C. The default suffix is 20. The form \
                                    \"CORP<1C>\" needs quotes in a shell. Write an arbitrary \
                                    byte as \\x9a";

/// The options for sending a name service request and printing the response.
#[derive(Args, Debug)]
pub(crate) struct RequestArguments {
    /// The destination UDP port.
    #[arg(long, value_name = "PORT", default_value_t = name_service::PORT)]
    port: u16,
    /// The local address to send from, with an optional port: `10.0.0.5` or `10.0.0.5:137`.
    #[arg(long, value_name = "ADDR", value_parser = parse_from)]
    from: Option<SocketAddrV4>,
    /// How long to wait for a response to each attempt.
    #[arg(long, value_name = "TIME", default_value = "1.5s", value_parser = parse_interval)]
    timeout: SimDuration,
    /// The maximum number of attempts.
    #[arg(long, value_name = "N", default_value_t = 3,
          value_parser = clap::value_parser!(u32).range(1..=100))]
    tries: u32,
    /// The NetBIOS scope ID, which is sent in uppercase, as Samba does. Most networks do not use
    /// one.
    #[arg(long, value_name = "SCOPE")]
    scope: Option<String>,
    /// The code page of NetBIOS names, such as 850, 437, 852, 866 or 1252.
    #[arg(long, value_name = "PAGE", default_value_t)]
    pub(crate) code_page: CodePage,
    /// The output format.
    #[arg(long, value_enum, default_value_t = ReplyFormat::Text)]
    pub(crate) format: ReplyFormat,
}

/// The NetBIOS name and scope that a request refers to.
#[derive(Clone, Debug)]
pub(crate) struct RequestedName {
    pub(crate) name: NetbiosName,
    /// The name as displayed in the command's code page.
    pub(crate) text: String,
    scope: ScopeId,
}

/// The output format.
#[derive(Copy, Clone, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum ReplyFormat {
    /// Human-readable text.
    Text,
    /// One JSON object.
    Json,
}

impl ReplyFormat {
    /// Prints `text` or the JSON `object`, depending on the format.
    pub(crate) fn print(self, text: &str, object: &Value) -> Result<(), Exit> {
        match self {
            ReplyFormat::Text => print(text),
            ReplyFormat::Json => print_json(object),
        }
    }
}

/// Returns a parser for names that also accepts code page bytes, which a terminal may send instead
/// of UTF-8.
pub(crate) fn name_parser() -> impl TypedValueParser<Value = String> {
    OsStringValueParser::new().map(|typed| escape_invalid_utf8(typed.as_encoded_bytes()))
}

/// Converts `typed` to a string, escaping each invalid UTF-8 byte in name syntax, such as `\x9a`.
fn escape_invalid_utf8(typed: &[u8]) -> String {
    let mut text = String::new();
    for chunk in typed.utf8_chunks() {
        text.push_str(chunk.valid());
        for byte in chunk.invalid() {
            text.push_str(&format!("\\x{byte:02x}"));
        }
    }
    text
}

/// Parses the `--scope` option. Without the option, the scope is empty.
fn parse_scope(text: Option<&str>, page: CodePage) -> Result<ScopeId, NameError> {
    text.map_or(Ok(ScopeId::none()), |text| ScopeId::parse_in(text, page))
}

impl RequestArguments {
    /// Parses `name` and the `--scope` option in the code page given by `--code-page`.
    pub(crate) fn parse_name(&self, name: &str) -> Result<RequestedName, Exit> {
        let invalid = |error: NameError| usage_error!("{error}");
        let scope = parse_scope(self.scope.as_deref(), self.code_page).map_err(invalid)?;
        let name = NetbiosName::parse_in(name, self.code_page).map_err(invalid)?;
        Ok(RequestedName { name, text: name.to_string_in(self.code_page), scope })
    }

    /// Sends the request and returns the reply. Reports a missing answer on standard error.
    pub(crate) fn send(
        &self,
        server: Ipv4Addr,
        request: &Request,
        subject: &RequestedName,
    ) -> Result<Reply, Exit> {
        let options = ClientOptions {
            server: SocketAddrV4::new(server, self.port),
            from: local_address(self.from),
            timeout: self.timeout,
            tries: self.tries,
        };
        send_request(&options, request, &subject.name, &subject.scope).map_err(report_request_error)
    }

    /// Prints the answer and returns the exit code for a positive or negative response.
    pub(crate) fn show(&self, positive: bool, text: &str, object: &Value) -> Result<Exit, Exit> {
        self.format.print(text, object)?;
        Ok(Exit::success_if(positive))
    }
}

/// Describes a response code, for example `ACT_ERR (6): another node owns the name`.
pub(crate) fn describe_rcode(rcode: Rcode) -> String {
    let (name, meaning) = rcode_text(rcode);
    format!("{name} ({}): {meaning}", rcode.code())
}

/// Describes the WACK responses that preceded the reply. Returns an empty string if there were
/// none.
pub(crate) fn describe_wacks(reply: &Reply) -> String {
    let waits: Vec<String> = reply.wacks.iter().map(|seconds| format!("{seconds} s")).collect();
    if waits.is_empty() {
        return String::new();
    }
    format!(", after the server asked the client to wait (WACK, {})", waits.join(", "))
}

/// Returns the letter for the node type of a name's owner, or `None` if the answer does not reveal
/// it.
///
/// B-node is treated as unknown. It is encoded as zero, and Microsoft's servers leave the node type
/// bits at zero for every owner (Q189101).
pub(crate) fn reported_node_type(flags: NbFlags) -> Option<char> {
    Some(flags.node_type()).filter(|&node| node != NodeType::B).map(node_letter)
}

/// Returns whether an entry denotes a group whose members are not listed. Microsoft's servers
/// return 255.255.255.255 for such a group (RFC 1002 4.2.13), and Samba returns 0.0.0.0.
pub(crate) fn is_unlisted(entry: &NbEntry) -> bool {
    entry.flags.is_group() && (entry.address.is_broadcast() || entry.address.is_unspecified())
}

/// Returns the addresses in a reply as strings.
pub(crate) fn addresses(reply: &Reply) -> Vec<String> {
    reply.entries.iter().map(|entry| entry.address.to_string()).collect()
}

/// Converts a reply to a JSON object that also names the queried name and the server.
pub(crate) fn reply_json(name: &str, server: Ipv4Addr, reply: &Reply) -> Value {
    let entry = |entry: &NbEntry| {
        let mut object = json!({ "address": entry.address, "group": entry.flags.is_group() });
        if let Some(node) = reported_node_type(entry.flags) {
            object["node_type"] = json!(node.to_string());
        }
        object
    };
    let (rcode_name, meaning) = rcode_text(reply.rcode);
    json!({
        "name": name,
        "server": server.to_string(),
        "answer": if reply.rcode == Rcode::Ok { "positive" } else { "negative" },
        "rcode": reply.rcode.code(),
        "rcode_name": rcode_name,
        "meaning": meaning,
        "ttl_s": reply.ttl,
        "addresses": reply.entries.iter().map(entry).collect::<Vec<_>>(),
        "wacks_s": reply.wacks,
        "tries": reply.tries,
        "elapsed_ms": reply.elapsed.nanos() as f64 / 1e6,
    })
}
