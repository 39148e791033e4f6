//! `winstorm net browse`: lists the browsers of a real network, the servers in their browse lists, and
//! the servers missing from them.

use super::request::{ReplyFormat, name_parser, parse_scope, report_request_error};
use crate::cli::exit::Exit;
use clap::Args;
use serde_json::json;
use std::net::Ipv4Addr;
use winstorm_base::figures::pluralize;
use winstorm_base::text::{Column::Left, table_row};
use winstorm_base::{Prefix, SimDuration};
use winstorm_scenario::parse_interval;
use winstorm_serve::survey::{
    Survey, SurveyOptions, SurveyedBrowser, SurveyedServer, Workgroup, survey,
};
use winstorm_wire::{CodePage, NameError, NetbiosName, Suffix};

#[derive(Args, Debug)]
#[command(after_help = "This command registers no name, forces no election and needs no \
                        privileges. Browse lists can be fetched only over SMB1. A hidden server \
                        is missing from the lists by design, and a server that has just started \
                        can be missing for several minutes.\n\nExit codes: 0 no problems found; \
                        1 a problem was found, or no computer responded; 2 usage error; 4 the \
                        network cannot be queried.")]
pub(crate) struct BrowseArguments {
    /// Query every address of this subnet, such as 10.1.0.0/24, which may be behind a router. Can
    /// be repeated. By default, the command broadcasts on this computer's subnets.
    #[arg(long, value_name = "CIDR", value_parser = parse_subnet)]
    subnet: Vec<Prefix>,
    /// Show only this workgroup or domain. Can be repeated.
    #[arg(long, value_name = "NAME", visible_alias = "domain", value_parser = name_parser())]
    workgroup: Vec<String>,
    /// Query this WINS server for domain master browsers on other subnets.
    #[arg(long, value_name = "IP")]
    wins: Option<Ipv4Addr>,
    /// How long to wait for each round of queries. Fetching a list may take 20 times as long.
    #[arg(long, value_name = "TIME", default_value = "500ms", value_parser = parse_interval)]
    timeout: SimDuration,
    /// The NetBIOS scope ID. Most networks do not use one.
    #[arg(long, value_name = "SCOPE")]
    scope: Option<String>,
    /// The code page of NetBIOS names, such as 850, 437, 852, 866 or 1252.
    #[arg(long, value_name = "PAGE", default_value_t)]
    code_page: CodePage,
    /// The output format.
    #[arg(long, value_enum, default_value_t = ReplyFormat::Text)]
    format: ReplyFormat,
}

pub(crate) fn main(arguments: &BrowseArguments) -> Result<Exit, Exit> {
    let options = survey_options(arguments).map_err(|error| usage_error!("{error}"))?;
    let Survey { subnets, workgroups, problems } =
        survey(&options).map_err(report_request_error)?;
    let subnets = Vec::from_iter(subnets.iter().map(Prefix::to_string));
    let mut unanswered =
        Vec::from_iter(options.workgroups.iter().map(|name| name.text_in(options.code_page)));
    unanswered.retain(|name| workgroups.iter().all(|found| found.name != *name));
    let mut lines = vec![format!("queried {}", subnets.join(", "))];
    lines.extend(workgroups.iter().flat_map(workgroup_lines));
    lines.extend(unanswered.iter().map(|name| format!("\n{name}: no member responded")));
    lines.extend(problems.iter().map(|problem| format!("problem: {problem}")));
    if lines.len() == 1 {
        lines.push(
            "no computer responded; check that firewalls allow UDP port 137, or try --subnet, \
             --workgroup or --timeout"
                .into(),
        );
    }
    let object = json!({
        "subnets": subnets, "workgroups": workgroups, "silent_workgroups": unanswered, "problems": problems
    });
    arguments.format.print(&(lines.join("\n") + "\n"), &object)?;
    let is_healthy = unanswered.is_empty()
        && problems.is_empty()
        && workgroups.iter().all(|found| found.problems.is_empty());
    Ok(Exit::success_if(is_healthy && !workgroups.is_empty()))
}

fn survey_options(arguments: &BrowseArguments) -> Result<SurveyOptions, NameError> {
    let code_page = arguments.code_page;
    let workgroup = |name: &String| NetbiosName::new_in(name, Suffix::WORKSTATION, code_page);
    Ok(SurveyOptions {
        code_page,
        subnets: arguments.subnet.clone(),
        workgroups: arguments.workgroup.iter().map(workgroup).collect::<Result<_, _>>()?,
        wins: arguments.wins,
        scope: parse_scope(arguments.scope.as_deref(), code_page)?,
        timeout: arguments.timeout,
    })
}

/// Parses a subnet in CIDR notation. Any address in the subnet is accepted, so the output of
/// `ip address` can be pasted.
fn parse_subnet(text: &str) -> Result<Prefix, &'static str> {
    let subnet = |(ip, bits): (&str, &str)| Prefix::new(ip.parse().ok()?, bits.parse().ok()?);
    let subnet = text.split_once('/').and_then(subnet);
    subnet.ok_or("expected an address and a prefix length from 8 to 30, such as 10.1.0.0/24")
}

fn workgroup_lines(workgroup: &Workgroup) -> Vec<String> {
    let mut lines = vec![format!("\n{}", workgroup.name)];
    lines.extend(workgroup.browsers.iter().map(browser_line));
    lines.extend(workgroup.servers.iter().map(server_line));
    lines.extend(workgroup.problems.iter().map(|problem| format!("  problem: {problem}")));
    lines
}

fn row(what: &str, name: &str, address: Option<Ipv4Addr>, rest: &str) -> String {
    let address = address.map_or("not seen".to_string(), |address| address.to_string());
    let row = table_row(&[Left(13), Left(15), Left(15)], &[what, name, &address, rest]);
    format!("  {}", row.trim_end())
}

fn browser_line(browser: &SurveyedBrowser) -> String {
    let count =
        |list: &Option<Vec<String>>, what| Some(pluralize(list.as_ref()?.len() as u64, what));
    let has = count(&browser.servers, "server").zip(count(&browser.workgroups, "workgroup"));
    let has =
        has.map_or("no list".into(), |(servers, groups)| format!("lists {servers}, {groups}"));
    row(browser.role, &browser.name, Some(browser.address), &has)
}

fn server_line(server: &SurveyedServer) -> String {
    let state = match (server.listed_by.is_empty(), server.missing_from.is_empty()) {
        (false, true) => "listed",
        (false, false) => "partly listed",
        (true, false) => "MISSING",
        (true, true) => "responds",
    };
    row(state, &server.name, server.address, &server.comment)
}
