//! An election comes to an end (MS-BRWS 3.3.5.8).
//!
//! Its length alone proves nothing: on a subnet that loses frames, or while hosts go on starting, weaker
//! candidates are drawn in again and again. The rule is broken when an election has been without a winner for
//! minutes, and two candidates then each take themselves for better than the other.

use super::breach::{BrowserBreach, BrowserRule};
use crate::ElectionTurn;
use crate::model::news::Electorate;
use crate::model::plan::BrowserPlanExt;
use crate::model::telling::electorate_in_words;
use std::collections::BTreeMap;
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::{HostRef, Plan};
use winstorm_wire::NetbiosName;

/// Twice the time after which a candidate gives up: thirty frames, three seconds apart.
const OVERDUE_AFTER: SimDuration = SimDuration::from_mins(3);
/// A candidate that is not contradicted for so long has won, or is out: five of the longest delays.
const ROUND_GAP: SimDuration = SimDuration::from_secs(15);
/// When all have given up, a round that begins within this time goes on with the same election. Chosen:
/// backups without a master call again within a minute.
const RESUMED_WITHIN: SimDuration = SimDuration::from_mins(2);
/// Pairs of rivals that are kept of one election.
const PAIRS_MAX: usize = 4096;

#[derive(Default)]
pub(super) struct OpenElections(BTreeMap<Electorate, OpenElection>);

#[derive(Default)]
struct OpenElection {
    began: SimTime,
    /// When somebody last stood against a rival.
    latest: Option<SimTime>,
    /// In this round, once overdue: by a candidate's name and its rival's, who took itself for the better.
    outranks: BTreeMap<[NetbiosName; 2], HostRef>,
    is_told: bool,
}

impl OpenElections {
    pub(super) fn turn(
        &mut self,
        at: SimTime,
        (host, there): (HostRef, &Electorate),
        turn: ElectionTurn,
        plan: &Plan,
    ) -> Option<BrowserBreach> {
        if turn == ElectionTurn::Won {
            self.0.remove(there);
        }
        let ElectionTurn::Outranks(rival, _) = turn else { return None };
        let open = self.0.entry(there.clone()).or_default();
        let silence = open.latest.map_or(RESUMED_WITHIN, |latest| at.since(latest));
        if silence >= RESUMED_WITHIN {
            *open = OpenElection { began: at, ..OpenElection::default() };
        } else if silence >= ROUND_GAP {
            open.outranks.clear();
        }
        open.latest = Some(at);
        if open.is_told || at < open.began + OVERDUE_AFTER {
            return None;
        }
        let own = plan.listed_as(host);
        if open.outranks.len() < PAIRS_MAX {
            open.outranks.insert([own, rival], host);
        }
        let other = plan.name_of(*open.outranks.get(&[rival, own])?);
        open.is_told = true;
        let deed = format!(
            "still stands against {other} after {OVERDUE_AFTER} of the election of {}: each takes itself \
             for the better",
            electorate_in_words(plan, there)
        );
        Some(BrowserBreach::new(BrowserRule::ElectionsEnd, at, host, deed))
    }
}
