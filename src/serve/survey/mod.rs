//! Asking a real network for its browsers and their lists.
//!
//! Hosts are found by name queries and say in their node status what they are; masters are asked for their
//! backups; every browser is asked for its lists. All that needs no privilege, and no port that nmbd has.
//!
//! Promised: nothing is registered and no election is forced; it ends whatever comes back.

mod asking;
mod fetching;
mod findings;

pub use findings::{SurveyedBrowser, SurveyedServer, Workgroup};

use super::ask::AskError;
use super::interfaces::own_subnets;
use asking::Canvass;
use std::io;
use std::net::Ipv4Addr;
use winstorm_base::{Prefix, SimDuration};
use winstorm_wire::{NetbiosName, ScopeId};

/// The largest subnet of which each address is asked, as bits of its prefix: 1,022 addresses.
const SWEEP_BITS_MIN: u8 = 22;

/// What is to be asked.
#[derive(Clone, Debug)]
pub struct SurveyOrder {
    /// Subnets of which each address is asked. If there are none, this machine's are asked by broadcast.
    pub subnets: Vec<Prefix>,
    /// Workgroups with suffix 00; all if there are none.
    pub workgroups: Vec<NetbiosName>,
    /// A WINS server that is asked for domain masters.
    pub wins: Option<Ipv4Addr>,
    /// The scope of all names.
    pub scope: ScopeId,
    /// How long each round of questions waits.
    pub timeout: SimDuration,
}

/// What came of it.
#[derive(Clone, Debug)]
pub struct Survey {
    /// The subnets that were asked.
    pub subnets: Vec<Prefix>,
    /// The workgroups found there, in the order of their names.
    pub workgroups: Vec<Workgroup>,
    /// Subnets and the WINS server that were named and stayed silent, a sentence each.
    pub problems: Vec<String>,
}

/// Asks.
///
/// # Errors
/// A subnet cannot be asked, or the system gives no socket.
pub fn survey(order: &SurveyOrder) -> Result<Survey, AskError> {
    let failed =
        |error: io::Error| AskError::Failed(format!("the network cannot be asked: {error}"));
    let own = Vec::from_iter(own_subnets().map_err(failed)?.into_iter().map(|(_, subnet)| subnet));
    let mut subnets = if order.subnets.is_empty() { own.clone() } else { order.subnets.clone() };
    subnets.sort_by_key(|subnet| (subnet.network(), subnet.bits()));
    subnets.dedup_by(|later, first| later.overlaps(*first));
    if subnets.is_empty() {
        return Err(AskError::Local(
            "this machine is on no subnet with broadcasts: name one with --subnet".into(),
        ));
    }
    let (small, large): (Vec<Prefix>, _) =
        order.subnets.iter().partition(|it| it.bits() >= SWEEP_BITS_MIN);
    if let Some(far) = large.iter().find(|subnet| !own.contains(subnet)) {
        return Err(AskError::Local(format!(
            "{far} is no subnet of this machine, and too large to ask address by address: name subnets of \
             /{SWEEP_BITS_MIN} or smaller"
        )));
    }
    let near =
        subnets.iter().filter(|subnet| own.contains(subnet)).map(|subnet| subnet.broadcast());
    let canvass = Canvass::new(order, near.collect(), &small).map_err(failed)?;
    let (mut hosts, has_heard_wins) = canvass.hosts().map_err(failed)?;
    let silent = order.subnets.iter().filter(|on| hosts.iter().all(|it| !on.contains(it.address)));
    let silent = silent.map(|on| format!("nobody answered on {on}: check routes and UDP port 137"));
    let wins = order.wins.filter(|_| !has_heard_wins);
    let problems =
        silent.chain(wins.map(|at| format!("WINS server {at} did not answer"))).collect();
    hosts.retain(|host| order.workgroups.is_empty() || order.workgroups.contains(&host.workgroup));
    fetching::fetch_lists(&mut hosts, order).map_err(failed)?;
    // A master's list names backups that its answer has left out, or that answer went to port 138.
    findings::mark_backups(&mut hosts);
    fetching::fetch_lists(&mut hosts, order).map_err(failed)?;
    let workgroups = findings::workgroups(&hosts, &subnets);
    Ok(Survey { subnets, workgroups, problems })
}
