//! `winstorm-wins admin`: operates a running WINS server through its control socket.

use crate::client::request::ReplyFormat;
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use std::fs::{File, Permissions};
use std::io::{self, BufReader, BufWriter, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use winstorm_base::text::Column::{Left, Right};
use winstorm_base::text::table_row;
use winstorm_base::{SimDuration, WallTime};
use winstorm_console::{Exit, output_failure, print, print_json, print_json_text, report_fatal};
use winstorm_files::{Destination, Replace};
use winstorm_serve::control::{
    ControlClient, ControlError, Export, ExportLine, RecordLine, Request, default_socket_path,
};
use winstorm_serve::time_of_day;
use winstorm_wins_common::client::parse_interval;

/// The number of records that are formatted for each write to standard output.
const RECORDS_PER_WRITE: usize = 1024;

#[derive(Args, Debug)]
#[command(
    after_help = "Except for replay, this is for Linux only.\n\nExit codes: 0 success; 1 the \
                        server refused the command, is unhealthy (status) or has no matching \
                        record (list); 2 usage error; 4 the server cannot be reached or cannot \
                        complete the command."
)]
pub(crate) struct AdminArguments {
    #[command(subcommand)]
    command: AdminCommand,
    /// The server's control socket.
    #[arg(long, global = true, value_name = "SOCKET")]
    control: Option<PathBuf>,
    /// The server's database, if the server uses the default socket, FILE.control.
    #[arg(long, global = true, value_name = "FILE")]
    store: Option<PathBuf>,
    /// The server's configuration file, which names the socket or the database.
    #[arg(long, global = true, value_name = "FILE")]
    config: Option<PathBuf>,
    /// How long to wait for each response.
    #[arg(long, global = true, value_name = "TIME", default_value = "5min", value_parser = parse_interval)]
    timeout: SimDuration,
    /// The output format.
    #[arg(long, global = true, value_enum, default_value_t = ReplyFormat::Text)]
    format: ReplyFormat,
}

#[derive(Subcommand, Debug)]
enum AdminCommand {
    #[command(flatten)]
    Request(Request),
    /// Replay a recording from `serve --record`, and verify the responses and the database.
    Replay(super::replay::ReplayArguments),
    /// Write all records as lines of JSON, which `restore` can read.
    Export {
        /// The file to create. The default is standard output.
        file: Option<PathBuf>,
    },
    /// Add the records of an export to the database. Existing active records are kept, unless the
    /// export has a static mapping that supersedes them.
    Restore {
        /// The file that `export` wrote.
        file: PathBuf,
    },
}

pub(crate) fn main(arguments: &AdminArguments) -> Result<Exit, Exit> {
    let format = arguments.format;
    let timeout = Duration::from_nanos(arguments.timeout.nanos());
    let connect = || ControlClient::connect(&socket_path(arguments)?, timeout).map_err(report);
    let result = match &arguments.command {
        AdminCommand::Replay(replay) => {
            if arguments.control.is_some()
                || arguments.config.is_some()
                || !matches!(format, ReplyFormat::Text)
            {
                return Err(usage_error!(
                    "`admin replay` needs no server, and takes only the option --store"
                ));
            }
            return super::replay::main(replay);
        }
        AdminCommand::Request(request @ Request::List(_)) => {
            return list(connect()?, request, format);
        }
        AdminCommand::Request(request) => connect()?.send(request, |_| Ok(())).map_err(report)?,
        AdminCommand::Export { file: None } => {
            return export(connect()?, io::stdout().lock()).map(|_| Exit::Success);
        }
        AdminCommand::Export { file: Some(path) } => export_to_file(connect()?, path)?,
        AdminCommand::Restore { file } => {
            let opened = File::open(file).map_err(|error| error.to_string());
            let export = opened.and_then(|opened| Export::read(BufReader::new(opened)));
            let export = export.map_err(|why| usage_error!("{}: {why}", file.display()))?;
            connect()?.restore(&export).map_err(report)?
        }
    };
    let text = match arguments.command {
        AdminCommand::Request(Request::Status {}) => status_text(&result),
        AdminCommand::Request(Request::Partners {}) => partners_text(&result),
        _ => {
            let notes = items(&result["notes"]).map(|note| format!("note: {}\n", plain(note)));
            format!("{}\n{}", plain(&result["message"]), String::from_iter(notes))
        }
    };
    format.print(&text, &result)?;
    Ok(Exit::success_if(result["healthy"] != false))
}

fn socket_path(arguments: &AdminArguments) -> Result<PathBuf, Exit> {
    match (&arguments.control, &arguments.store, &arguments.config) {
        (Some(socket), None, None) => Ok(socket.clone()),
        (None, Some(store), None) => Ok(default_socket_path(store)),
        (None, None, Some(config)) => configured_socket(config),
        _ => Err(usage_error!(
            "specify the server with exactly one of --control SOCKET, --store FILE and --config FILE"
        )),
    }
}

/// Returns the control socket of the server that the configuration file describes.
fn configured_socket(config: &Path) -> Result<PathBuf, Exit> {
    super::serve_config::control_socket(config).map_err(winstorm_console::report_invalid_input)
}

fn report(error: ControlError) -> Exit {
    match error {
        ControlError::Refused(why) => {
            noteln!("error: {why}");
            Exit::Failed
        }
        ControlError::Failed(why) => report_fatal(why),
    }
}

/// Prints the matching records in name order. All of them are read first, so that a pager cannot
/// stall the connection.
fn list(mut client: ControlClient, request: &Request, format: ReplyFormat) -> Result<Exit, Exit> {
    let mut records = Vec::new();
    let collect = |line| {
        if let ExportLine::Record(record) = line {
            records.push(record);
        }
        Ok(())
    };
    client.send(request, collect).map_err(report)?;
    records.sort_unstable_by(|a, b| (&a.name, &a.scope).cmp(&(&b.name, &b.scope)));
    if format == ReplyFormat::Json {
        print_json_text("{\"records\":[")?;
        for (index, chunk) in records.chunks(RECORDS_PER_WRITE).enumerate() {
            let objects = Vec::from_iter(chunk.iter().map(|record| json!(record).to_string()));
            print_json_text(&format!("{}{}", if index > 0 { "," } else { "" }, objects.join(",")))?;
        }
        print_json(&"]}")?;
    } else if records.is_empty() {
        noteln!("no matching records");
    } else {
        let now = time_of_day();
        let titles =
            ["NAME", "TYPE", "STATE", "ORIGIN", "OWNER", "VERSION", "EXPIRES", "ADDRESSES"];
        print(&record_row(&titles))?;
        for chunk in records.chunks(RECORDS_PER_WRITE) {
            print(&String::from_iter(chunk.iter().map(|record| record_text(record, now))))?;
        }
    }
    Ok(Exit::success_if(!records.is_empty()))
}

/// Writes an export to `out`, and returns the server's result object.
fn export(mut client: ControlClient, out: impl Write) -> Result<Value, Exit> {
    let mut out = BufWriter::new(out);
    let failed = |error: io::Error| format!("cannot write the export: {error}");
    let write = |line| {
        serde_json::to_writer(&mut out, &line).map_err(|error| failed(error.into()))?;
        out.write_all(b"\n").map_err(failed)
    };
    let result = client.send(&Request::Export {}, write).map_err(report)?;
    out.flush().map_err(|error| report_fatal(failed(error)))?;
    Ok(result)
}

/// Writes an export to a new file, which appears only when the export is complete.
fn export_to_file(client: ControlClient, path: &Path) -> Result<Value, Exit> {
    let destination = Destination::new(path, Replace::Nothing)
        .or_refuse("it already exists, so it will not be overwritten")
        .with_permissions(Permissions::from_mode(0o640));
    let mut result =
        destination.write_with(|file| export(client, file)).map_err(output_failure)??;
    result["message"] =
        format!("exported {} records to {}", result["records"], path.display()).into();
    Ok(result)
}

fn record_text(record: &RecordLine, now: WallTime) -> String {
    let dot = if record.scope.is_empty() { "" } else { "." };
    let expires = match record.expires.map(|at| at.saturating_sub(SimDuration(now.0).secs())) {
        None => "never".to_string(),
        Some(0) => "expired".to_string(),
        Some(seconds) => format!("in {}", duration_text(seconds)),
    };
    record_row(&[
        format!("{}{dot}{}", record.name, record.scope),
        record.kind.to_string(),
        record.state.to_string(),
        if record.is_static { "static" } else { "dynamic" }.to_string(),
        record.owner.to_string(),
        record.version.to_string(),
        expires,
        Vec::from_iter(record.addresses.iter().map(|member| member.address.to_string())).join(" "),
    ])
}

fn record_row(cells: &[impl AsRef<str>]) -> String {
    table_row(&[Left(19), Left(14), Left(9), Left(7), Left(15), Right(10), Left(14)], cells) + "\n"
}

fn status_text(status: &Value) -> String {
    let field = |key: &str| plain(&status[key]);
    let now = SimDuration(time_of_day().0).secs();
    let scavenged = status["last_scavenging"].as_u64().map(|at| now.saturating_sub(at));
    let counts = ["queries", "registrations", "refreshes", "releases", "conflicts"];
    let health = if status["healthy"] == true { "healthy" } else { "unhealthy" };
    let mut rows = vec![
        ("server", format!("{} at {}", field("name"), field("address"))),
        ("program", format!("winstorm-wins {}", field("program_version"))),
        ("profile", format!("{}, {} commit", field("profile"), field("commit"))),
        ("health", health.to_string()),
    ];
    rows.extend(items(&status["problems"]).map(|problem| ("problem", plain(problem))));
    rows.extend(items(&status["withheld"]).map(|entry| ("withheld", withheld_text(entry))));
    rows.extend([
        ("uptime", duration_text(status["uptime_seconds"].as_u64().unwrap_or(0))),
        ("records", field("records")),
        ("requests", counts.map(|key| format!("{} {key}", field(key))).join(", ")),
        ("scavenged", ago(scavenged)),
    ]);
    rows.extend(items(&status["owners"]).map(|owner| {
        ("owner", format!("{}, highest version {}", plain(&owner["address"]), owner["version"]))
    }));
    rows.iter().map(|(label, text)| format!("{label:<10} {text}\n")).collect()
}

fn withheld_text(entry: &Value) -> String {
    let why = match entry["reason"].as_str() {
        Some("samba") => "because Samba cannot store them",
        _ => "because of --only-dynamic",
    };
    format!("{} from {}, {why}", plain(&entry["records"]), plain(&entry["partner"]))
}

fn partners_text(result: &Value) -> String {
    if items(&result["partners"]).next().is_none() {
        return "this server has no replication partners\n".into();
    }
    let layout = [Left(15), Left(9), Left(16), Left(16), Left(15)];
    let titles = ["PARTNER", "STATE", "LAST PULL", "LAST FAILURE", "NEXT PULL", "RECEIVES"];
    let rows = items(&result["partners"]).map(|partner| {
        let next = partner["seconds_until_pull"].as_u64();
        let cells = [
            plain(&partner["address"]),
            plain(&partner["state"]),
            ago(partner["seconds_since_pull"].as_u64()),
            ago(partner["seconds_since_failure"].as_u64()),
            next.map_or("-".into(), |seconds| format!("in {}", duration_text(seconds))),
            if partner["only_dynamic"] == true { "dynamic records" } else { "all records" }.into(),
        ];
        let error =
            partner["error"].as_str().map(|error| format!("  the last pull failed: {error}\n"));
        table_row(&layout, &cells) + "\n" + &error.unwrap_or_default()
    });
    table_row(&layout, &titles) + "\n" + &String::from_iter(rows)
}

fn ago(seconds: Option<u64>) -> String {
    seconds.map_or("-".into(), |seconds| format!("{} ago", duration_text(seconds)))
}

/// Formats a duration with at most two units, such as `5 d 23 h`.
fn duration_text(seconds: u64) -> String {
    let (minutes, hours) = (seconds / 60, seconds / 3600);
    match seconds {
        0..60 => format!("{seconds} s"),
        60..3600 => format!("{minutes} min {} s", seconds % 60),
        3600..86_400 => format!("{hours} h {} min", minutes % 60),
        _ => format!("{} d {} h", hours / 24, hours % 24),
    }
}

/// Formats a JSON value, without quotes if it is a string.
fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), String::from)
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}
