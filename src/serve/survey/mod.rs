//! Surveys a real network for its browsers and their browse lists.
//!
//! Hosts are found by name queries, and their node status shows their roles. Master browsers are
//! asked for their backup browsers, and every browser is asked for its lists. The survey needs no
//! privileges and none of nmbd's ports.
//!
//! The survey registers no names, forces no election, and terminates regardless of the responses.

mod discovery;
mod fetch;
mod findings;

pub use findings::{SurveyedBrowser, SurveyedServer, Workgroup};

use super::client::ClientError;
use crate::network::interfaces::local_subnets;
use discovery::HostDiscovery;
use std::io;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SimDuration, sort_by_key};
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

/// The shortest prefix length of a subnet that a survey queries address by address. A subnet of
/// this size has 1,022 host addresses.
const SWEEP_BITS_MIN: u8 = 22;

/// The targets and timeout of a survey.
#[derive(Clone, Debug)]
pub struct SurveyOptions {
    /// The code page in which names and comments are displayed.
    pub code_page: CodePage,
    /// Subnets in which every address is queried. If empty, the local subnets are queried by
    /// broadcast.
    pub subnets: Vec<Prefix>,
    /// The workgroups to survey, with suffix `<00>`. If empty, all workgroups are surveyed.
    pub workgroups: Vec<NetbiosName>,
    /// A WINS server to query for domain master browsers.
    pub wins: Option<Ipv4Addr>,
    /// The NetBIOS scope of all names.
    pub scope: ScopeId,
    /// The time to wait for responses in each round of queries.
    pub timeout: SimDuration,
}

/// The result of a survey.
#[derive(Clone, Debug)]
pub struct Survey {
    /// The subnets that were queried.
    pub subnets: Vec<Prefix>,
    /// The workgroups found, sorted by name.
    pub workgroups: Vec<Workgroup>,
    /// The problems found, one sentence each. A problem is a requested subnet on which no host
    /// responded, or a WINS server that did not respond.
    pub problems: Vec<String>,
}

/// Runs a survey.
///
/// # Errors
///
/// Returns an error if there is no subnet to query, a remote subnet is too large, or a socket
/// operation fails.
pub fn survey(options: &SurveyOptions) -> Result<Survey, ClientError> {
    let failed =
        |error: io::Error| ClientError::Failed(format!("cannot query the network: {error}"));
    let own =
        Vec::from_iter(local_subnets().map_err(failed)?.into_iter().map(|(_, subnet)| subnet));
    let mut subnets =
        if options.subnets.is_empty() { own.clone() } else { options.subnets.clone() };
    sort_by_key(&mut subnets, |subnet| (subnet.network(), subnet.bits()));
    subnets.dedup_by(|later, first| later.overlaps(*first));
    if subnets.is_empty() {
        let message = "this computer is not on a subnet that supports broadcasts; specify a subnet with \
             --subnet";
        return Err(ClientError::Local(message.into()));
    }
    let (small, large): (Vec<Prefix>, _) =
        options.subnets.iter().partition(|subnet| subnet.bits() >= SWEEP_BITS_MIN);
    if let Some(far) = large.iter().find(|subnet| !own.contains(subnet)) {
        return Err(ClientError::Local(format!(
            "{far} is not a local subnet and is too large to scan address by address; specify \
             subnets of /{SWEEP_BITS_MIN} or smaller"
        )));
    }
    let near =
        subnets.iter().filter(|subnet| own.contains(subnet)).map(|subnet| subnet.broadcast());
    let discovery = HostDiscovery::new(options, near.collect(), &small).map_err(failed)?;
    let (mut hosts, wins_responded) = discovery.hosts().map_err(failed)?;

    let mut problems = Vec::new();
    for on in &options.subnets {
        if !hosts.iter().any(|host| on.contains(host.address)) {
            problems.push(format!("no computer responded on {on}; check routing and UDP port 137"));
        }
    }
    if let Some(wins) = options.wins
        && !wins_responded
    {
        problems.push(format!("WINS server {wins} did not respond"));
    }
    hosts.retain(|host| {
        options.workgroups.is_empty() || options.workgroups.contains(&host.workgroup)
    });
    fetch::fetch_lists(&mut hosts, options).map_err(failed)?;
    // A master's browse list reveals further backup browsers, if its backup list omitted them or
    // was sent to port 138.
    findings::mark_backups(&mut hosts);
    fetch::fetch_lists(&mut hosts, options).map_err(failed)?;
    let workgroups = findings::workgroups(&hosts, &subnets, options.code_page);
    Ok(Survey { subnets, workgroups, problems })
}
