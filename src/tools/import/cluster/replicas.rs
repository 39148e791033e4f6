//! Writes the replicas of an availability group, and guesses the modes that no source shows.

use super::Draft;
use super::description::Group;
use super::guesses::REPLICAS;
use super::resources::may_own;
use super::tables::Table;
use crate::facts::Property::{AvailabilityMode, FailoverMode, SessionTimeout};
use crate::facts::{ClusterObject, Keyword};
use winstorm_base::SimDuration;
use winstorm_language::document::quoted_key;

impl Draft<'_> {
    /// Adds a replica for each of `nodes` to the `table` of `resource`, the availability group in `group`.
    pub(super) fn add_replicas(
        &mut self,
        group: &Group,
        resource: &ClusterObject,
        nodes: &[usize],
        table: &mut Table,
    ) {
        for &node in nodes {
            let path = format!("replica.{}", quoted_key(&self.node_keys[node]));
            let stated = |property| group.replicas.get(&node)?.keyword(property);
            let (availability, failover) = (stated(AvailabilityMode), stated(FailoverMode));
            if availability.is_some() || failover.is_some() {
                let is_asynchronous = availability == Some(Keyword::Asynchronous);
                let mode =
                    if is_asynchronous { "asynchronous-commit" } else { "synchronous-commit" };
                table.string(&format!("{path}.availability_mode"), mode);
                table.guessed_if(availability.is_none(), REPLICAS);
            }
            let is_automatic = match failover {
                Some(mode) => mode == Keyword::Automatic,
                // SQL Server makes only the primary and its automatic partners possible owners.
                None => may_own(resource, node, self),
            };
            let key = format!("{path}.failover_mode");
            table.string(&key, if is_automatic { "automatic" } else { "manual" });
            table.guessed_if(failover.is_none(), REPLICAS);

            if availability.is_none() {
                let keys = r#"{ availability_mode = "asynchronous-commit" }"#;
                table.otherwise(REPLICAS, "the replicas are asynchronous", &path, keys);
            } else if failover.is_none() && is_automatic {
                table.otherwise(REPLICAS, "failover is manual", &key, r#""manual""#);
            }
        }

        let name = &group.object.name.0;
        // Commits wait only for the synchronous replicas, so their timeouts come first.
        let mut timeouts = Vec::new();
        for replica in group.replicas.values() {
            let is_awaited = replica.keyword(AvailabilityMode) != Some(Keyword::Asynchronous);
            timeouts.extend(replica.number(SessionTimeout).map(|seconds| (is_awaited, seconds)));
        }
        if let Some(&(_, longest)) = timeouts.iter().max() {
            table.duration("session_timeout", SimDuration::from_secs(longest.into()));
            if timeouts.iter().any(|&(_, seconds)| seconds != longest) {
                self.warnings.push(format!(
                    "the replicas of {name} differ in their session timeouts; all use {longest} s"
                ));
            }
        }
        for (&node, replica) in &group.replicas {
            let (at, host) = (&replica.at, &self.node_keys[node]);
            if !nodes.contains(&node) {
                self.warnings.push(format!(
                    "{at}: the replica on {host} was left out, because {name} has no address in its subnet"
                ));
            } else if nodes.len() == 1 {
                self.warnings.push(format!(
                    "{at}: {host} has the only replica of {name}; if there are others, list them too"
                ));
            }
        }
    }
}
