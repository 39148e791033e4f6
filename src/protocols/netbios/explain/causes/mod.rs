//! Explains why a NetBIOS name did not reach a server or a client.
//!
//! | module | part of the path |
//! | --- | --- |
//! | `holder` | the host that owns the name, and its registration |
//! | `records` | a server's record: missing, wrong, or not yet removed |
//! | `replication` | the hops from one server to another |
//! | `pulls` | the timing of one hop |
//! | `lost_replicas` | a record that was pulled, but is not there |
//! | `divergence` | a period in which the servers did not agree |
//! | `wrong_answers` | the server and the name that a lag, a dispute or a convergence time names |
//! | `queues` | the wait for a server's processor |
//! | `switches` | the client's change to another server |
//! | `failover` | the slowest failover of a client |
//! | `waits` | the slowest host to be found |
//! | `lookup` | the client's choice of source |
//! | `answer` | an answer that is wrong or slow |
//! | `conditions` | the conditions and metrics, each reduced to one name on that path |
//!
//! `critical_path` turns the delays that `divergence` and `failover` find into waits.
//! `client_details` and `server_details` are the parts of the NetBT and WINS histories that exist
//! only for explanations. `case` and `settings` have the helpers that all parts share. Unless stated
//! otherwise, a method that returns `bool` returns whether it has reported a cause.
//!
//! Such a method has side effects even if it returns `false`: the hops that it records with
//! `Case::passed` become the path of the next cause. In `a() || b()`, the order therefore decides
//! both which cause the user sees and the path that leads to it. A method that returns a `Reason`
//! only builds the cause, and leaves the reporting to its caller.

pub(crate) mod answer;
pub(crate) mod case;
mod conditions;
mod critical_path;
mod divergence;
mod failover;
mod holder;
mod lookup;
mod lost_replicas;
mod pulls;
mod queues;
mod records;
mod replication;
mod settings;
mod switches;
mod waits;
mod wrong_answers;

use crate::history::nbt::questions::{
    MissingRecord, RefusedName, ReusedAddress, UnresolvedName, WrongAddress,
};
use crate::history::nbt::recorder::NbtHistory;
use case::Case;
use replication::BarredReplica;
use std::any::Any;
use winstorm_scenario::{FailedLookup, FailedMetric, Inquiry, MissingName, UnexpectedEvent};

/// Answers `question` if it is about NetBT or WINS.
pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<NbtHistory>() else { return };
    let mut case = Case::new(history, inquiry);
    if let Some(lookup) = question.downcast_ref::<FailedLookup>() {
        case.failed_lookup(lookup);
    } else if let Some(&UnresolvedName { client, name }) = question.downcast_ref() {
        case.unresolved_name(client, name);
    } else if let Some(&WrongAddress { client, name, source, address }) = question.downcast_ref() {
        if let Some(attempt) = case.attempt(client, name, None) {
            case.wrong_address(attempt, source, address);
        }
    } else if let Some(&RefusedName { host, name }) = question.downcast_ref() {
        case.refused(host, name);
    } else if let Some(&MissingRecord { server, name }) = question.downcast_ref() {
        case.missing_record(server, name, &Default::default());
    } else if let Some(BarredReplica { record, target }) = question.downcast_ref() {
        case.barred(record, *target);
    } else if let Some(ReusedAddress(lookup)) = question.downcast_ref() {
        case.reused_address(lookup);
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
