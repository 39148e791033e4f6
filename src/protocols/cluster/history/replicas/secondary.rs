//! The sessions of one replica with its successive primaries.

use crate::history::inspector::ClusterStateView;
use crate::machines::availability::{Disconnection, SessionStage, TICK};
use crate::machines::wire::NodeId;
use winstorm_base::{SimDuration, SimTime, SortedSet};
use winstorm_language::tables::ScenarioKeys;
use winstorm_language::values::BANDWIDTHS;
use winstorm_sim::net::LinkId;

#[derive(Clone, Debug, Default)]
pub(crate) struct SecondaryHistory {
    pub stages: Vec<SessionChange>,
    pub catch_ups: Vec<CatchUp>,
    /// The length of the log that the replica lacked at each event of its group.
    pub(super) lags: Vec<(SimTime, SimDuration)>,
    /// The latest time at which the replica caught up or was promoted.
    pub(super) recovered_at: Option<SimTime>,
    /// Whether a session has ever timed out, or a catch-up has been interrupted.
    is_disturbed: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct SessionChange {
    pub at: SimTime,
    pub primary: NodeId,
    /// The new stage, which is [`SessionStage::Connecting`] from the end of a primary on. The primary
    /// itself has caught up.
    pub stage: SessionStage,
    /// The limit on a replica that is catching up, if it is known.
    pub bottleneck: Option<Bottleneck>,
}

/// A period in which a replica made up for the log that it had missed.
#[derive(Copy, Clone, Debug)]
pub(crate) struct CatchUp {
    pub from: SimTime,
    pub until: Option<SimTime>,
    /// Whether the replica has got the whole log. A promotion ends the period without that.
    pub is_complete: bool,
}

/// The slowest subnet or link on the way between two nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Bottleneck {
    /// The table of the scenario: `link` or `subnet`.
    pub table: &'static str,
    pub name: String,
    pub bits_per_s: u64,
}

impl SecondaryHistory {
    pub(super) fn stage(&self) -> SessionStage {
        self.stages.last().map_or(SessionStage::Connecting, |change| change.stage)
    }

    /// Returns `true` if the replica got its log from the same primary, over the same bottleneck, as another
    /// did after `change`.
    pub(crate) fn competes_with(&self, change: &SessionChange) -> bool {
        // Sessions that resume together may do so a tick apart.
        let mut known = self
            .stages
            .iter()
            .rev()
            .skip_while(|own| own.at > change.at + TICK * 2)
            .take_while(|own| own.gets_log() && own.primary == change.primary);
        known.any(|own| own.bottleneck == change.bottleneck)
    }

    pub(super) fn enter(&mut self, change: SessionChange) {
        let open = self.catch_ups.last_mut().filter(|last| last.until.is_none());
        match (change.stage, open) {
            (SessionStage::Recovering | SessionStage::CatchingUp, None) => {
                self.catch_ups.push(CatchUp { from: change.at, until: None, is_complete: false });
            }
            // The first synchronization is a part of the cluster's start.
            (SessionStage::CaughtUp, _) if self.recovered_at.is_none() && !self.is_disturbed => {
                self.catch_ups.clear();
            }
            (SessionStage::CaughtUp, Some(open)) => {
                (open.until, open.is_complete) = (Some(change.at), true)
            }
            (SessionStage::Connecting | SessionStage::Disconnected(_), Some(_))
            | (SessionStage::Disconnected(Disconnection::TimedOut), None) => {
                self.is_disturbed = true
            }
            _ => {}
        }
        if change.stage == SessionStage::CaughtUp {
            self.recovered_at = Some(change.at);
        }
        self.stages.push(change);
    }

    pub(super) fn promote(&mut self, primary: NodeId, at: SimTime) {
        if let Some(last) = self.catch_ups.last_mut() {
            last.until.get_or_insert(at);
        }
        self.recovered_at = Some(at);
        self.stages.push(SessionChange {
            at,
            primary,
            stage: SessionStage::CaughtUp,
            bottleneck: None,
        });
    }
}

impl SessionChange {
    pub(super) fn gets_log(&self) -> bool {
        matches!(self.stage, SessionStage::CatchingUp | SessionStage::CaughtUp)
    }
}

impl CatchUp {
    pub(crate) fn length(&self, now: SimTime) -> SimDuration {
        self.until.unwrap_or(now).since(self.from)
    }
}

impl Bottleneck {
    /// Returns the slowest of the subnets of `nodes` and of the links that no route between them avoids.
    pub(super) fn between(nodes: [NodeId; 2], now: &ClusterStateView) -> Option<Bottleneck> {
        let [from, to] = nodes.map(|node| now.world.host(now.plan.host(node)).subnet());
        let mut limits = Vec::new();
        for subnet in [from, to].map(|id| &now.scenario.subnets[id.index()]) {
            if let Some(bits) = subnet.medium.bandwidth_bits_per_s {
                limits.push((bits, ScenarioKeys::SUBNET, &subnet.name));
            }
        }
        for (id, link) in (0..).map(LinkId).zip(&now.scenario.links) {
            if let Some(bits) = link.medium.bandwidth_bits_per_s
                && now.world.net.needs_links(&SortedSet::from_iter([id]), from, to)
            {
                limits.push((bits, ScenarioKeys::LINK, &link.name));
            }
        }
        let (bits_per_s, table, name) = limits.into_iter().min()?;
        Some(Bottleneck { table, name: name.clone(), bits_per_s })
    }
}

/// Writes a phrase such as `the 10Mbit/s of link wan`.
impl std::fmt::Display for Bottleneck {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "the {} of {} {}", describe_rate(self.bits_per_s), self.table, self.name)
    }
}

/// Formats a rate as a scenario value, such as `10Mbit/s`.
pub(crate) fn describe_rate(bits_per_s: u64) -> String {
    let unit = BANDWIDTHS.into_iter().find(|&(_, size, _)| bits_per_s.is_multiple_of(size));
    let (symbol, size, _) = unit.expect("the last unit is one bit per second");
    format!("{}{symbol}", bits_per_s / size)
}
