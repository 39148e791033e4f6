//! Explains why a NetBIOS name did not reach a server or a client.
//!
//! | module | part of the path |
//! | --- | --- |
//! | `holder` | the host that owns the name, and its registration |
//! | `records` | a server's record: missing, wrong, or not yet removed |
//! | `replication` | the hops from one server to another |
//! | `pulls` | the timing of one hop |
//! | `lookup` | the client's choice of source |
//! | `answer` | an answer that is wrong or slow |
//! | `conditions` | the conditions and metrics, each reduced to one name on that path |
//!
//! `history` keeps the facts that the final state does not show. `case` and `settings` have the
//! helpers that all parts share. Unless stated otherwise, a method that returns `bool` returns
//! whether it has reported a cause.

mod answer;
mod case;
mod conditions;
mod history;
mod holder;
mod lookup;
mod pulls;
mod records;
mod replication;
mod settings;

use crate::nbt::model::questions::{MissingRecord, UnresolvedName};
use case::Case;
use history::History;
use std::any::Any;
use std::sync::Arc;
use winstorm_scenario::{
    FailedLookup, FailedMetric, Inquiry, Investigator, MissingName, Plan, UnexpectedEvent, View,
};
use winstorm_sim::HostEvent;

/// Creates the investigator for NetBT and WINS.
pub(super) fn investigator(_: &Arc<Plan>) -> Option<Box<dyn Investigator>> {
    Some(Box::new(History::default()))
}

impl Investigator for History {
    fn on_event(&mut self, host_event: &HostEvent<'_>, view: &View<'_>) {
        self.record(host_event, view);
    }

    fn answer(&self, question: &dyn Any, inquiry: &mut Inquiry<'_>) {
        let mut case = Case::new(self, inquiry);
        if let Some(lookup) = question.downcast_ref::<FailedLookup>() {
            case.failed_lookup(lookup);
        } else if let Some(&UnresolvedName { client, name }) = question.downcast_ref() {
            case.unresolved_name(client, name);
        } else if let Some(&MissingRecord { server, name }) = question.downcast_ref() {
            case.missing_record(server, name, &Default::default());
        } else if let Some(&MissingName(name)) = question.downcast_ref() {
            case.missing_name(name);
        } else if let Some(FailedMetric(metric)) = question.downcast_ref() {
            case.failed_metric(metric);
        } else if let Some(UnexpectedEvent(_, hosts)) = question.downcast_ref() {
            case.refused_pull(hosts);
        } else if let Some(condition) = question.downcast_ref() {
            case.failed_condition(condition);
        }
    }
}
