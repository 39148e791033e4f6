//! `winstorm import`: builds one scenario from live servers, captures and exports.

use super::traffic;
use crate::cli::shared::exit::{Exit, output_failure, print, print_data, report_invalid_input};
use crate::cli::shared::files::{PathArgument, ensure_distinct};
use clap::{Args, ValueEnum};
use std::fs::File;
use std::io::Read;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::{fs, io};
use winstorm_base::SortedSet;
use winstorm_files::{Destination, Replace};
use winstorm_import::facts::Export;
use winstorm_import::formats::{EXPORT_LEN_MAX, FormatError};
use winstorm_import::{ImportedScenario, anonymous, formats, is_about_cluster, unread_files};
use winstorm_results::command::{command_line, path_argument, shell_line};
use winstorm_results::saved::{is_desktop_file, is_results_folder};
use winstorm_scenario::{Plugins, load_text};
use winstorm_wins_common::client::report_request_error;
use winstorm_wins_common::partner::{PartnerArguments, pull};
use winstorm_wire::CodePage;

/// The length in bytes above which the path to the imported folders is omitted from file names.
const SHOWN_PATH_LEN_MAX: usize = 12;

#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  winstorm import --server 10.0.0.2 monday.pcapng dhcp.txt \
                        --out ours.toml\n  winstorm import --collector cluster > collect-cluster.ps1\n  \
                        winstorm import cluster.json --out cluster.toml\n\nIf sources disagree, \
                        live servers take precedence, then files in the order given, then \
                        captures.\n\nExit codes: 0 the \
                        scenario was written; 2 usage error, or no file could be read; 4 a server \
                        did not respond or refused the connection.")]
pub(crate) struct ImportArguments {
    /// Packet captures, configurations of DHCP servers, routers and VPN servers, WINS databases and
    /// scripts, LMHOSTS files and DNS zones; or the collector's file or pasted Get-Cluster* output of a
    /// failover cluster; or folders that contain such files.
    #[arg(value_name = "FILE", required_unless_present_any = ["server", "collector"])]
    files: Vec<PathBuf>,
    /// A live WINS server to read by replication. The server is not modified. Can be repeated.
    #[arg(long, value_name = "IP", value_delimiter = ',')]
    server: Vec<Ipv4Addr>,
    /// The scenario file to write [default: standard output].
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Overwrite the output file if it exists.
    #[arg(long, requires = "out")]
    force: bool,
    /// Replace names and addresses, so that the scenario can be shared.
    #[arg(long)]
    anonymous: bool,
    /// The code page of the network's names and files, such as 850, 437, 852, 866 or 1252.
    #[arg(long, value_name = "PAGE", default_value_t)]
    code_page: CodePage,
    /// Print a read-only PowerShell script that collects the files to import from a Windows domain
    /// (the default) or from a failover cluster.
    #[arg(long, value_name = "SOURCE", num_args = 0..=1, default_missing_value = "domain")]
    #[arg(conflicts_with_all = ["files", "server", "out", "anonymous", "code_page"])]
    collector: Option<Collector>,
    #[command(flatten)]
    partner: PartnerArguments,
}

/// What a collector script reads.
#[derive(Copy, Clone, Debug, ValueEnum)]
enum Collector {
    Domain,
    Cluster,
}

pub(crate) fn main(plugins: &Plugins, arguments: &ImportArguments) -> Result<Exit, Exit> {
    if let Some(collector) = arguments.collector {
        let script = match collector {
            Collector::Domain => formats::COLLECTOR,
            Collector::Cluster => formats::CLUSTER_COLLECTOR,
        };
        return print_data(script).map(|()| Exit::Success);
    }
    let paths = expand_folders(&arguments.files)?;
    if let Some(out) = &arguments.out {
        let sources = paths.iter().map(|path| PathArgument::read("the source", path));
        ensure_distinct(&Vec::from_iter(sources.chain([PathArgument::written("--out", out)])))?;
        destination(out, arguments).check().map_err(output_failure)?;
    }

    let (mut exports, mut notes) = read_sources(arguments, &paths)?;
    if arguments.anonymous {
        anonymous::anonymize(&mut exports, arguments.code_page);
        for note in &mut notes {
            noteln!("warning: {note}");
            *note = "a warning about the captures is omitted because it contains real names".into();
        }
        notes.dedup();
    }
    let is_cluster = is_about_cluster(&exports);
    let scenario = if is_cluster {
        ImportedScenario::of_cluster(&exports).map_err(|error| usage_error!("{error}"))?
    } else {
        ImportedScenario::from_exports(&exports, &notes, arguments.code_page)
    };
    if let Err(errors) = load_text(plugins, Path::new("imported"), scenario.toml.clone(), &[], &[])
    {
        noteln!("error: the sources do not give a valid scenario, so nothing was written");
        return Err(report_invalid_input(errors));
    }

    let Some(out) = &arguments.out else {
        note!("{}", scenario.summary);
        return print_data(&scenario.toml).map(|()| Exit::Success);
    };
    destination(out, arguments).write(scenario.toml.as_bytes()).map_err(output_failure)?;
    let summary = scenario.summary;
    let file = shell_line(&[path_argument(out)]);
    let (purpose, command) = if is_cluster {
        ("the cluster survives", command_line("survive", &[path_argument(out)]))
    } else {
        ("breaks and how to fix it", command_line("retire", &[path_argument(out)]))
    };
    print(&format!(
        "{summary}\nWrote {file}. Review the values marked \"guessed\", then see what \
         {purpose}:\n  {command}\n"
    ))?;
    Ok(Exit::Success)
}

/// Returns the place of the scenario. An earlier import is kept too, because its sources may be gone.
fn destination<'a>(out: &'a Path, arguments: &ImportArguments) -> Destination<'a> {
    let replace = if arguments.force { Replace::Anything } else { Replace::If(&<[u8]>::is_empty) };
    Destination::new(out, replace)
        .or_refuse("it already exists; choose another name, or use --force")
}

/// Expands each folder to the files in it and in its subfolders. Hidden files, scenarios and the
/// results of simulations are skipped. A subfolder that cannot be listed is returned like a file,
/// so that it is reported.
fn expand_folders(given: &[PathBuf]) -> Result<Vec<PathBuf>, Exit> {
    let is_source = |path: &PathBuf| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        (path.is_file() || path.is_dir() && !is_results_folder(path) || !path.exists())
            && !name.starts_with('.')
            && !name.ends_with(".toml")
            && !is_desktop_file(&name)
    };
    let list = |path: &Path| -> io::Result<SortedSet<_>> {
        fs::read_dir(path)?.map(|entry| Ok(entry?.path())).collect()
    };
    let mut all = Vec::new();
    for top in given {
        let count_before = all.len();
        let mut ahead = vec![top.clone()];
        let mut visited = SortedSet::new();
        while let Some(path) = ahead.pop() {
            // Symbolic links may form a loop, or lead to a file that was already found.
            if !visited.insert(path.canonicalize().unwrap_or_else(|_| path.clone())) {
                continue;
            }
            if !path.is_dir() {
                all.push(path);
                continue;
            }
            match list(&path) {
                Ok(within) => ahead.extend(within.into_iter().rev().filter(is_source)),
                Err(error) if path == *top => {
                    return Err(usage_error!("cannot read {}: {error}", path.display()));
                }
                Err(_) => all.push(path),
            }
        }
        if all.len() == count_before {
            return Err(usage_error!("the folder {} has no files to import", top.display()));
        }
    }
    Ok(all)
}

/// Returns the part of the paths that is omitted from file names: the folder that contains all of
/// `given`, if its path is long and a folder is among `given`.
fn omitted_path(given: &[PathBuf]) -> &Path {
    let contains_all =
        |folder: &&Path| given.iter().all(|path| path.starts_with(folder) && path != folder);
    if let Some(first) = given.first()
        && let Some(common) = first.ancestors().skip(1).find(contains_all)
        && common.as_os_str().len() > SHOWN_PATH_LEN_MAX
        && given.iter().any(|path| path.is_dir())
    {
        return common;
    }
    Path::new("")
}

/// Reads the servers, export files and captures to import. Returns their contents in order of
/// precedence, together with notes about any parts of the captures that could not be read.
fn read_sources(
    arguments: &ImportArguments,
    paths: &[PathBuf],
) -> Result<(Vec<Export>, Vec<String>), Exit> {
    let mut files = Vec::new();
    let mut captures = Vec::new();
    // Read the files first, so that an unreadable file is reported before any server is contacted.
    let omitted = omitted_path(&arguments.files);
    for path in paths {
        let name = path.strip_prefix(omitted).unwrap_or(path).display().to_string();
        match read_export(path, &name, arguments.code_page) {
            Ok(Some(export)) => files.push(export),
            Ok(None) => captures.push(path.clone()),
            Err(error) if arguments.files.contains(path) => {
                return Err(usage_error!("cannot read {}: {error}", path.display()));
            }
            Err(_) => files.push(Export::unread(&name, FormatError::Unreadable)),
        }
    }

    let mut exports = Vec::new();
    for &server in &arguments.server {
        exports.push(read_server(server, &arguments.partner)?);
    }
    exports.extend(files);
    let (seen, _) = traffic::read(&captures, !exports.is_empty(), Some(arguments.code_page))?;
    exports.extend(Export::from_traffic(&seen, arguments.code_page));
    if exports.iter().all(Export::is_empty) {
        if arguments.anonymous {
            anonymous::anonymize(&mut exports, arguments.code_page);
        }
        return Err(report_empty_sources(&exports, &seen.notes));
    }
    Ok((exports, seen.notes))
}

/// Reads the database of a live WINS server by replication.
fn read_server(server: Ipv4Addr, partner: &PartnerArguments) -> Result<Export, Exit> {
    let mut export = Export::replicated(&format!("server {server}"), server);
    let mut sink = |owner, records: Vec<_>| {
        export.add_replicas(Some(owner), &records);
        Ok(())
    };
    pull(partner.pull_options(server, None), &mut sink).map_err(report_request_error)?;
    export.warn_if_no_statics();
    Ok(export)
}

/// Reports that there is nothing to import, together with the warnings that may explain why.
fn report_empty_sources(exports: &[Export], capture_notes: &[String]) -> Exit {
    let mut reasons = unread_files(exports);
    for export in exports {
        if export.format != Export::UNKNOWN
            && let Some(warning) = export.warnings.first()
        {
            reasons.push(format!("{}: {}", warning.at, warning.why));
        }
    }
    reasons.extend_from_slice(capture_notes);
    let why = String::from_iter(reasons.iter().map(|reason| format!("\n  {reason}")));
    usage_error!("the sources contain no computer, server or subnet{why}")
}

/// Parses the file at `path` as an export called `name`, or returns `None` if it is a capture.
fn read_export(path: &Path, name: &str, page: CodePage) -> io::Result<Option<Export>> {
    let mut file = File::open(path)?;
    let mut bytes = Vec::new();
    file.by_ref().take(traffic::MAGIC_LEN).read_to_end(&mut bytes)?;
    if traffic::is_traffic_file(&bytes) {
        return Ok(None);
    }
    // The metadata of a pipe does not give its length.
    let is_too_large = file.metadata()?.len() > EXPORT_LEN_MAX
        || file.take(EXPORT_LEN_MAX).read_to_end(&mut bytes)? as u64 == EXPORT_LEN_MAX;
    if is_too_large {
        return Ok(Some(Export::unread(name, FormatError::TooLarge)));
    }
    Ok(Some(formats::read_or_describe(name, &bytes, page)))
}
