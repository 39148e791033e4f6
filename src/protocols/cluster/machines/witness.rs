//! The witness of a failover cluster: its record, and a node's access to it.
//!
//! A witness gives its vote to a partition whose paxos tag is at least as new as its own, and refuses the
//! writes of earlier claimants from then on. This promise takes the place of the lock on `Witness.log`
//! and of the lease on a blob. A file share or cloud witness is reached over the network. A disk witness is
//! first reserved and mounted, which fails as long as another node renews its reservation.
//!
//! The same access serves the witness *resource*, which is online while its requests succeed.

use super::context::{Context, Notice};
use super::disks::DiskDriver;
use super::events::ClusterEvent;
use super::io::{
    ClusterOutput, FileLocation, FileOperation, FileResult, Part, ResourceCall, ResourceEvent,
    ResourceState, ShareHost, Ticket,
};
use super::wire::{ShareRequest, Wire, WitnessRecord, WitnessRequest, WitnessResponse};
use winstorm_base::{SimDuration, SimTime};

/// The path of the file with the [`WitnessRecord`] on a disk witness.
pub(crate) const DISK_FILE: &str = r"Cluster\Witness.log";

/// The time after which a request has failed. This is a guess. A request that crosses the network and
/// its response have about 100 bytes each, so the time need not depend on the line.
const REQUEST_TIMEOUT: SimDuration = SimDuration::from_secs(20);

/// The result of a request to a witness.
#[derive(Clone, Debug)]
pub(crate) struct Served {
    pub response: WitnessResponse,
    /// The new contents of the file, which must be durable before the response counts.
    pub contents: Option<Vec<u8>>,
}

/// Returns the path of the file with the [`WitnessRecord`] of `cluster` on a file share or cloud witness.
pub(crate) fn share_file(cluster: &str) -> String {
    format!(r"{cluster}\Witness.log")
}

/// Carries out `request` on a witness whose file has the contents `stored`.
pub(crate) fn serve(request: WitnessRequest, stored: &[u8]) -> Served {
    let unchanged = |response| Served { response, contents: None };
    let store = |record: WitnessRecord| Served {
        response: WitnessResponse::Stored,
        contents: Some(record.to_bytes()),
    };
    let Ok(mut record) = WitnessRecord::decode(stored) else {
        return match request {
            WitnessRequest::Check => unchanged(WitnessResponse::Empty),
            // The lost record may have been newer than the claimant's.
            WitnessRequest::Claim(_) => unchanged(WitnessResponse::Failed),
            WitnessRequest::Store(new) => store(new),
        };
    };
    match request {
        WitnessRequest::Check => unchanged(WitnessResponse::Healthy),
        WitnessRequest::Claim(tag) if record.tag.is_newer_than(tag) => {
            unchanged(WitnessResponse::Outdated(record))
        }
        WitnessRequest::Claim(tag) => {
            record.tag.next_epoch = record.tag.next_epoch.max(tag.next_epoch) + 1;
            Served {
                response: WitnessResponse::Granted(record.tag.next_epoch),
                contents: Some(record.to_bytes()),
            }
        }
        WitnessRequest::Store(new) if new.tag.last_update_epoch != record.tag.next_epoch => {
            unchanged(WitnessResponse::Superseded)
        }
        WitnessRequest::Store(new) => store(new),
    }
}

/// One node's access to the witness. It runs one request at a time.
#[derive(Clone, Debug, Default)]
pub(crate) struct WitnessAccess {
    /// The state of the witness resource on this node.
    resource: ResourceState,
    /// Whether this node keeps the witness for a partition that needs its vote.
    is_needed: bool,
    /// Whether the disk driver was last asked to take the disk witness, rather than to release it.
    wants_disk: bool,
    exchange: Option<Exchange>,
    /// The time at which `exchange` fails or, without one, at which the witness is next checked.
    deadline: Option<SimTime>,
    /// The number of the latest file operation.
    operation: u32,
}

/// The progress of a request.
#[derive(Clone, Debug)]
enum Exchange {
    /// The request is with the server of a file share or cloud witness.
    Sent,
    Mounting(WitnessRequest),
    Reading(WitnessRequest),
    Writing(WitnessResponse),
}

impl WitnessAccess {
    /// Starts a request, and abandons the previous one. The outcome is a `WitnessResponded` notice.
    pub(crate) fn request(
        &mut self,
        request: WitnessRequest,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        self.deadline = Some(cx.now.time + REQUEST_TIMEOUT);
        if let Some(disk) = cx.config.witness_disk() {
            self.exchange = Some(Exchange::Mounting(request));
            self.wants_disk = true;
            disks.take(disk, false, false, cx);
        } else {
            self.exchange = Some(Exchange::Sent);
            let request =
                Box::new(ShareRequest::Witness { cluster: cx.config.name.clone(), request });
            cx.out.push(ClusterOutput::Share { host: ShareHost::Witness, request });
        }
    }

    /// Sets whether this node keeps and checks the witness even without its resource.
    pub(crate) fn set_needed(
        &mut self,
        is_needed: bool,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        self.is_needed = is_needed;
        self.release_if_unused(disks, cx);
    }

    /// Handles a call of the failover manager. The outcome is a `WitnessEvent` notice.
    pub(crate) fn call(
        &mut self,
        call: ResourceCall,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        self.resource = match call {
            ResourceCall::Online => ResourceState::OnlinePending,
            ResourceCall::Offline => ResourceState::OfflinePending,
            ResourceCall::Terminate => ResourceState::Offline,
        };
        if call == ResourceCall::Online && self.exchange.is_none() {
            self.request(WitnessRequest::Check, disks, cx);
        }
        self.release_if_unused(disks, cx);
    }

    /// Continues a request to a disk witness that is now mounted.
    pub(crate) fn mounted(&mut self, cx: &mut Context<'_>) {
        let is_mounting = |exchange: &mut Exchange| matches!(exchange, Exchange::Mounting(_));
        if let Some(Exchange::Mounting(request)) = self.exchange.take_if(is_mounting) {
            self.exchange = Some(Exchange::Reading(request));
            self.access_file(FileOperation::Read, cx);
        }
    }

    /// Continues a request after an operation on the file of a disk witness.
    pub(crate) fn file(
        &mut self,
        ticket: Ticket,
        result: FileResult,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        let is_awaited = |exchange: &mut Exchange| {
            ticket.number == self.operation && !matches!(exchange, Exchange::Mounting(_))
        };
        let Some(exchange) = self.exchange.take_if(is_awaited) else { return };
        match (exchange, result) {
            (Exchange::Reading(request), FileResult::Content(stored)) => {
                let Served { response, contents } = serve(request, &stored.unwrap_or_default());
                let Some(contents) = contents else { return self.finish(response, disks, cx) };
                self.exchange = Some(Exchange::Writing(response));
                self.access_file(FileOperation::Replace(contents), cx);
            }
            (Exchange::Writing(response), FileResult::Done) => self.finish(response, disks, cx),
            _ => self.finish(WitnessResponse::Failed, disks, cx),
        }
    }

    /// Handles the response of a file share or cloud witness, unless its request has timed out.
    pub(crate) fn responded(
        &mut self,
        response: WitnessResponse,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        if self.exchange.is_some() {
            self.finish(response, disks, cx);
        }
    }

    /// Ends the current request with `response`. The loss of a disk witness ends it with a failure.
    pub(crate) fn finish(
        &mut self,
        response: WitnessResponse,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        self.exchange = None;
        // The renewals of its reservation check a disk.
        let is_polled = cx.config.witness_disk().is_none();
        self.deadline = is_polled.then(|| cx.now.time + cx.config.profile.is_alive);

        if response == WitnessResponse::Failed && self.is_resource_running() {
            if is_polled && self.resource == ResourceState::Online {
                cx.log(ClusterEvent::WitnessUnhealthy);
            }
            self.resource = ResourceState::Failed;
            cx.notice(Notice::WitnessEvent(ResourceEvent::Failed));
        } else if self.resource == ResourceState::OnlinePending {
            self.resource = ResourceState::Online;
            cx.notice(Notice::WitnessEvent(ResourceEvent::Online));
        }
        cx.notice(Notice::WitnessResponded(Box::new(response)));
        self.release_if_unused(disks, cx);
    }

    /// Lets go of a witness that neither the resource nor the quorum needs on this node, and completes
    /// an `Offline` call once the next owner can have the witness.
    pub(crate) fn release_if_unused(&mut self, disks: &mut DiskDriver, cx: &mut Context<'_>) {
        let disk = cx.config.witness_disk();
        if !self.is_in_use() {
            self.exchange = None;
            self.deadline = None;
            if let Some(disk) = disk
                && std::mem::take(&mut self.wants_disk)
            {
                disks.give(disk, true, cx);
            }
        }
        let is_releasing = !self.wants_disk && disk.is_some_and(|disk| disks.is_held(disk));
        if self.resource == ResourceState::OfflinePending && !is_releasing {
            self.resource = ResourceState::Offline;
            cx.notice(Notice::WitnessEvent(ResourceEvent::Offline));
        }
    }

    pub(crate) fn on_deadline(&mut self, disks: &mut DiskDriver, cx: &mut Context<'_>) {
        match self.exchange {
            Some(_) => self.finish(WitnessResponse::Failed, disks, cx),
            None => self.request(WitnessRequest::Check, disks, cx),
        }
    }

    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        self.deadline
    }

    /// Returns `true` if the resource or the quorum needs the witness on this node.
    pub(crate) fn is_in_use(&self) -> bool {
        self.is_needed || self.is_resource_running()
    }

    fn is_resource_running(&self) -> bool {
        matches!(self.resource, ResourceState::OnlinePending | ResourceState::Online)
    }

    fn access_file(&mut self, operation: FileOperation, cx: &mut Context<'_>) {
        let disk = cx.config.witness_disk().expect("only a disk witness is mounted");
        self.operation = self.operation.wrapping_add(1);
        let ticket = Ticket { part: Part::Witness, number: self.operation };
        cx.file(ticket, FileLocation::Disk(disk), DISK_FILE.into(), operation);
    }
}
