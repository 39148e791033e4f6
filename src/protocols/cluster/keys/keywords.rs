//! The scenario keywords and profile parameters of the cluster service.

use crate::machines::config::{NetworkRole, RestartAction};
use crate::machines::io::ResourceState;
use crate::machines::profile::{
    BadLogPolicy, ClusterInjectedBugs, ClusterProfile, IdOrder, PruningRule, SurvivalRule,
};
use winstorm_language::defaults::ToScenarioValue;
use winstorm_language::document::Item;
use winstorm_language::grammar::Kind;
use winstorm_language::grammar::Kind::*;
use winstorm_language::parameters::keyword_enum;

keyword_enum! { NetworkRole { "internal" => Internal, "client" => Client, "all" => All, "none" => None } }
keyword_enum! { RestartAction { "never" => None, "alone" => Restart, "affect-group" => AffectGroup } }
keyword_enum! { ResourceState {
    "online" => Online,
    "offline" => Offline,
    "failed" => Failed,
    "online-pending" => OnlinePending,
    "offline-pending" => OfflinePending,
} }
keyword_enum! { IdOrder { "lowest-id" => LowestId, "highest-id" => HighestId } }
keyword_enum! { PruningRule { "most-votes" => MostVotes, "most-nodes" => MostNodes } }
keyword_enum! { BadLogPolicy { "rebuild" => Rebuild, "refuse" => Refuse } }
keyword_enum! { SurvivalRule {
    "quorum-owner" => QuorumOwner,
    "previous-majority" => PreviousMajority,
} }

/// The names of the bugs that can be injected, in the order of [`ClusterInjectedBugs::switches`].
const INJECTED_BUGS: [&str; 11] = [
    "late-rearm",
    "restore-after-online",
    "keeps-earlier-record",
    "hasty-challenger",
    "no-locker-succession",
    "ignores-witness-tag",
    "adjusts-votes-first",
    "lazy-database-write",
    "assumes-witness-vote",
    "forms-without-majority",
    "commits-before-record",
];

impl ClusterInjectedBugs {
    fn switches(&mut self) -> [&mut bool; INJECTED_BUGS.len()] {
        [
            &mut self.late_rearm,
            &mut self.restore_after_online,
            &mut self.keeps_earlier_record,
            &mut self.hasty_challenger,
            &mut self.no_locker_succession,
            &mut self.ignores_witness_tag,
            &mut self.adjusts_votes_first,
            &mut self.lazy_database_write,
            &mut self.assumes_witness_vote,
            &mut self.forms_without_majority,
            &mut self.commits_before_record,
        ]
    }
}

impl winstorm_language::Value<'_> for ClusterInjectedBugs {
    const KIND: Kind = List(&Keyword(&INJECTED_BUGS));

    fn from_item(node: &Item, _: &Kind) -> Option<ClusterInjectedBugs> {
        let mut bugs = ClusterInjectedBugs::default();
        for (name, is_on) in INJECTED_BUGS.into_iter().zip(bugs.switches()) {
            *is_on = node.items().iter().any(|item| item.text() == Some(name));
        }
        Some(bugs)
    }
}

impl ToScenarioValue for ClusterInjectedBugs {
    fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
        let mut bugs = *self;
        let names = INJECTED_BUGS.iter().zip(bugs.switches()).filter(|(_, is_on)| **is_on);
        Vec::from_iter(names.map(|(name, _)| name.to_string())).to_scenario_value(kind)
    }
}

impl winstorm_language::ProfileDefaults for ClusterProfile {
    fn defaults() -> Vec<(&'static str, ClusterProfile)> {
        winstorm_scenario::HostProfile::map_all(|_, host| {
            super::lowering::profile::of_host(host).ok()
        })
    }
}

/// The values with which a scenario can select a cluster: the cluster's name, or `true` if the
/// scenario has only one cluster.
pub(crate) const ANY_CLUSTER: &[Kind] = &[Kind::Switch, Kind::Ref("cluster")];
