//! `winstorm audit`: reports which clients still depend on WINS.

use super::exit::{Exit, print, print_data, print_json_text, style};
use std::path::PathBuf;
use winstorm_import::audit::WinsAudit;
use winstorm_wire::CodePage;

/// Output is flushed when this many bytes are buffered.
const BUFFER_BYTES: usize = 1 << 16;

#[derive(clap::Args, Debug)]
#[command(after_help = "\
Capture at the WINS servers and the DNS servers, for three days or more: see \
                        docs/audit.md.\n\nExit codes: 0 judged, whoever depends; 1 no packet of \
                        port 137; 2 a file is missing or no capture; 4 a fault of the machine.")]
pub(super) struct AuditArguments {
    /// Files of one network: pcap, pcapng, or recordings of `serve wins --record`.
    #[arg(required = true, value_name = "CAPTURE")]
    captures: Vec<PathBuf>,
    /// Print everything as one JSON object.
    #[arg(long, group = "form")]
    json: bool,
    /// Print a table with a row for each client and name; notes go to standard error.
    #[arg(long, group = "form")]
    csv: bool,
    /// Cut no list of the text short.
    #[arg(long, group = "form")]
    all: bool,
    /// Show the names of persons that were asked for (suffix 03).
    #[arg(long)]
    persons: bool,
    /// The code page in which names are shown: 850, 437, 852, 866, 1252 and others
    /// [default: a recording's, or 850].
    #[arg(long, value_name = "PAGE")]
    code_page: Option<CodePage>,
}

pub(super) fn main(arguments: &AuditArguments) -> Result<Exit, Exit> {
    let (seen, code_page) = super::traffic::read(&arguments.captures, arguments.code_page)?;
    let audit = WinsAudit::new(&seen, arguments.persons, code_page);
    let (mut buffer, mut written) = (String::new(), Ok(()));
    let flush = match (arguments.json, arguments.csv) {
        (true, _) => print_json_text,
        (_, true) => print_data,
        _ => print,
    };
    let mut out = |piece: &str| {
        buffer.push_str(piece);
        if buffer.len() >= BUFFER_BYTES {
            written = written.and_then(|()| flush(&buffer));
            buffer.clear();
        }
    };
    if arguments.json {
        audit.json(&mut out);
    } else if arguments.csv {
        audit.csv(&mut out).iter().for_each(|note| noteln!("note: {note}"));
    } else {
        audit.text(arguments.all, style().width, &mut out);
    }
    written.and_then(|()| flush(&buffer))?;
    Ok(Exit::success_if(audit.has_evidence()))
}
