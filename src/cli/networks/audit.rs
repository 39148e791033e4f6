//! `winstorm audit`: reports which clients still depend on WINS.

use crate::cli::shared::exit::{Exit, print, print_data, print_json_text, style};
use std::path::PathBuf;
use winstorm_import::audit::WinsAudit;
use winstorm_wire::CodePage;

/// Output is flushed when this many bytes are buffered.
const BUFFER_BYTES: usize = 1 << 16;

#[derive(clap::Args, Debug)]
#[command(after_help = "Capture traffic on the WINS servers and the DNS servers for at least \
                        three days.\n\nExit codes: 0 the audit is complete, whether or not \
                        clients depend on WINS; 1 the captures contain no packet for port 137; 2 \
                        a file is missing or is not a capture; 4 system error.")]
pub(crate) struct AuditArguments {
    /// Captures of one network: pcap, pcapng or Network Monitor files, which may be compressed with
    /// gzip, recordings from `winstorm-wins serve --record`, or folders that contain such files.
    #[arg(required = true, value_name = "CAPTURE")]
    captures: Vec<PathBuf>,
    /// The output format.
    #[arg(long, value_enum, default_value_t = AuditFormat::Text)]
    format: AuditFormat,
    /// Print long lists in full. JSON and CSV are always complete.
    #[arg(long, short)]
    verbose: bool,
    /// Show the user names (suffix 03) that clients looked up.
    #[arg(long)]
    persons: bool,
    /// The code page in which names are shown, such as 850, 437, 852, 866 or 1252 [default: the
    /// recording's code page, or 850].
    #[arg(long, value_name = "PAGE")]
    code_page: Option<CodePage>,
}

#[derive(Copy, Clone, Debug, clap::ValueEnum)]
enum AuditFormat {
    /// A human-readable report.
    Text,
    /// A single JSON object.
    Json,
    /// A table with one row per client and name. Notes go to standard error.
    Csv,
}

pub(crate) fn main(arguments: &AuditArguments) -> Result<Exit, Exit> {
    let (seen, code_page) = super::traffic::read(&arguments.captures, false, arguments.code_page)?;
    let audit = WinsAudit::new(&seen, arguments.persons, code_page);
    let mut buffer = String::new();
    let mut written = Ok(());
    let flush = match arguments.format {
        AuditFormat::Json => print_json_text,
        AuditFormat::Csv => print_data,
        AuditFormat::Text => print,
    };
    let mut out = |piece: &str| {
        buffer.push_str(piece);
        if buffer.len() >= BUFFER_BYTES {
            written = written.and_then(|()| flush(&buffer));
            buffer.clear();
        }
    };
    match arguments.format {
        AuditFormat::Json => audit.json(&mut out),
        AuditFormat::Csv => {
            for note in audit.csv(&mut out) {
                noteln!("note: {note}");
            }
        }
        AuditFormat::Text => audit.text(arguments.verbose, style().width, &mut out),
    }
    written.and_then(|()| flush(&buffer))?;
    Ok(Exit::success_if(audit.has_evidence()))
}
