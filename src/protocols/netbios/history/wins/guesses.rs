//! The rules of replication on which the sources disagree, as far as a run has applied them.

use super::recorder::{ServerHistory, name_at};
use crate::keys::servers::WinsPlanExt;
use crate::keys::wins::plan::wins_path;
use crate::machines::wins::{Core, Observation, Owner, VersionId, WinsProfile};
use winstorm_base::figures::abbreviate_list;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_scenario::metrics::Readings;
use winstorm_scenario::{
    Assumption, AssumptionKind, Edit, Plan, Recording, Variation, amounts, host_at,
};
use winstorm_wire::NetbiosName;

/// The occasions on which another source would have given another outcome.
#[derive(Clone, Default)]
pub(crate) struct ContestedRules {
    /// The name of each tombstone that a step has made, by its owner and version.
    tombstones: SortedMap<(Owner, VersionId), NetbiosName>,
    /// The rejections of those tombstones, in order.
    pub(crate) rejections: Vec<RejectedTombstone>,
    /// Whether a holder has defended its name against the replica of another running host.
    has_kept_two_holders: bool,
}

/// A step's tombstone that has left a record active on another server.
#[derive(Copy, Clone)]
pub(crate) struct RejectedTombstone {
    pub(crate) name: NetbiosName,
    /// The server on which the step has made the tombstone.
    pub(crate) owner: Owner,
    /// The index of the server that has rejected the tombstone.
    pub(crate) server: usize,
    /// Whether that server has kept a replica, as opposed to a record of its own.
    pub(crate) keeps_replica: bool,
    pub(crate) at: SimTime,
}

impl ContestedRules {
    /// Records an observation of the server with the index `server`. `core` returns its state after the
    /// event, unless it has stopped.
    #[inline]
    pub(super) fn record<'a>(
        &mut self,
        server: usize,
        seen: &Observation,
        core: impl FnOnce() -> Option<&'a Core>,
        run: &Recording<'_>,
    ) {
        match *seen {
            Observation::Tombstoned { name, owner, version } => {
                self.tombstones.insert((owner, version), name);
            }
            // An owner that has lost its database may use a version again.
            Observation::ReplicaDeclined { name, owner, version }
                if self.tombstones.get(&(owner, version)) == Some(&name) =>
            {
                let Some(core) = core() else { return };
                let unscoped = core.names.get(&name, &Default::default());
                let mut records = unscoped.into_iter().chain(core.names.in_scopes(name));
                if let Some(kept) = records.find(|record| record.is_active()) {
                    let keeps_replica = kept.owner != core.own;
                    let at = run.now;
                    self.rejections.push(RejectedTombstone {
                        name,
                        owner,
                        server,
                        keeps_replica,
                        at,
                    });
                }
            }
            Observation::HolderDefended { rival, .. } => {
                let rival = host_at(rival, run.world);
                self.has_kept_two_holders |=
                    rival.is_some_and(|host| run.world.host(host).is_running());
            }
            _ => {}
        }
    }

    /// Adds a warning of the rejected tombstones, and the other readings as assumptions.
    pub(super) fn report(&self, servers: &[ServerHistory], plan: &Plan, out: &mut Readings) {
        out.warnings.extend(self.warning(servers, plan));
        if self.rejections.iter().any(|rejection| rejection.keeps_replica) {
            let condition = "any server's tombstone replaces a replica";
            let key = WinsProfile::FOREIGN_TOMBSTONES_REPLACE;
            out.assumptions.extend(other_reading(key, condition, plan));
        }
        if self.has_kept_two_holders {
            let condition = "the second holder of a name is told to give it up";
            let key = WinsProfile::DEMANDS_RIVAL_RELEASE;
            out.assumptions.extend(other_reading(key, condition, plan));
        }
    }

    fn warning(&self, servers: &[ServerHistory], plan: &Plan) -> Option<String> {
        let first = self.rejections.first()?;
        let mut names = SortedSet::new();
        let mut rejecting = SortedSet::new();
        for rejection in &self.rejections {
            names.insert(rejection.name.to_string_in(plan.code_page));
            rejecting.insert(&servers[rejection.server].name);
        }
        Some(format!(
            "{}: rejected a step's tombstone of {}, first at {} from {}, and kept the active record; \
             tombstone a record on its owner, or delete it on each server",
            abbreviate_list(rejecting),
            abbreviate_list(names),
            amounts::clock(first.at),
            name_at(servers, first.owner.address()),
        ))
    }
}

/// Returns the guess that the switch `key` is on for every Windows server, unless the scenario sets it.
fn other_reading(key: &str, condition: &str, plan: &Plan) -> Option<Assumption> {
    let mut edits = SortedSet::new();
    for server in plan.wins_servers() {
        let path = wins_path(plan, server, key);
        if plan.source.get(&path).is_some() {
            return None;
        }
        // Samba's rules are known from its tests.
        if plan.wins_of(server).is_some_and(|wins| !wins.profile.version.is_samba()) {
            edits.insert(Edit::set(path, true));
        }
    }
    guess(format!("`{key}`"), condition.into(), edits.into_iter().collect())
}

/// Returns a guess with one alternative, or `None` if that would change nothing.
pub(super) fn guess(subject: String, condition: String, edits: Vec<Edit>) -> Option<Assumption> {
    (!edits.is_empty()).then(|| Assumption {
        kind: AssumptionKind::Parameter,
        subject,
        settled_by: None,
        alternatives: vec![Variation::new(condition, edits).into()],
    })
}
