//! The scenario keywords and profile parameters of the cluster service.

use crate::{
    BadLogPolicy, ClusterInjectedBugs, ClusterProfile, NetworkRole, OddVoteLoser, PruningRule,
    ResourceState, RestartAction, SurvivalRule,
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
keyword_enum! { OddVoteLoser { "lowest-id" => LowestId, "highest-id" => HighestId } }
keyword_enum! { PruningRule { "most-votes" => MostVotes, "most-nodes" => MostNodes } }
keyword_enum! { BadLogPolicy { "rebuild" => Rebuild, "refuse" => Refuse } }
keyword_enum! { SurvivalRule {
    "quorum-owner" => QuorumOwner,
    "previous-majority" => PreviousMajority,
} }

/// The names of the bugs that can be injected.
const INJECTED_BUGS: [&str; 8] = [
    "late-rearm",
    "restore-after-online",
    "keeps-earlier-record",
    "hasty-challenger",
    "no-locker-succession",
    "ignores-witness-tag",
    "adjusts-votes-first",
    "lazy-database-write",
];

impl winstorm_language::Value<'_> for ClusterInjectedBugs {
    const KIND: Kind = List(&Keyword(&INJECTED_BUGS));

    fn from_item(node: &Item, _: &Kind) -> Option<ClusterInjectedBugs> {
        let on =
            INJECTED_BUGS.map(|word| node.items().iter().any(|item| item.text() == Some(word)));
        Some(ClusterInjectedBugs {
            late_rearm: on[0],
            restore_after_online: on[1],
            keeps_earlier_record: on[2],
            hasty_challenger: on[3],
            no_locker_succession: on[4],
            ignores_witness_tag: on[5],
            adjusts_votes_first: on[6],
            lazy_database_write: on[7],
        })
    }
}

impl ToScenarioValue for ClusterInjectedBugs {
    fn to_scenario_value(&self, kind: &Kind) -> Option<String> {
        let on = [
            self.late_rearm,
            self.restore_after_online,
            self.keeps_earlier_record,
            self.hasty_challenger,
            self.no_locker_succession,
            self.ignores_witness_tag,
            self.adjusts_votes_first,
            self.lazy_database_write,
        ];
        let names = INJECTED_BUGS.iter().zip(on).filter(|(_, on)| *on);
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
pub(super) const ANY_CLUSTER: &[Kind] = &[Kind::Switch, Kind::Ref("cluster")];
