//! The quorum: arbitration, the quorum log and its checkpoints, replay by the forming node, and
//! access to the files of the quorum resource wherever it is mounted.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`arbitration`] | challenge and defence of the quorum disk |
//! | [`log`] | the on-disk format of the quorum log |
//! | [`journal`] | appends, checkpoints and switching logging on or off, on the quorum owner |
//! | [`opening`] | reading and recovering the quorum's contents |
//! | [`files`] | access to quorum files from any node |
//! | [`volume`] | file operations in flight, on a disk or on replicas |
//! | [`replicas`], [`share`] | the store of a majority node set: its owner's side and each node's side |
//!
//! Guarantee: as long as the quorum survives, the forming node recovers every change that was
//! logged before it was applied, no matter when power fails. The exception is a profile that
//! enables a rule by which its Windows version loses changes.
//!
//! Owning the quorum does not mean that its files are usable. An owner passes through these states:
//!
//! | state | `volume` | `opening` | file requests |
//! | --- | --- | --- | --- |
//! | waiting for the disk | closed | `None` or `Mounting` | wait |
//! | reading the log | open | a later phase | wait |
//! | open | open | `None` | are performed |
//! | releasing (`is_releasing`) | open | `None` | wait for the next owner |
//!
//! `journal` and `files` only queue their work. Call `run_journal` or `dispatch_file_requests`
//! after giving them any, and after a change of state that lets waiting work proceed.

mod arbitration;
mod files;
mod journal;
mod log;
mod opening;
mod replicas;
pub(crate) mod share;
#[cfg(test)]
mod tests;
mod volume;

use super::config::{NetworkRole, QuorumStore, Witness};
use super::context::{Context, Notice};
use super::database::Database;
use super::disks::DiskDriver;
use super::events::ClusterEvent;
use super::io::{
    FileLocation, FileOperation, FileResult, HaltReason, ScsiResult, StartSwitches, Ticket,
};
use super::wire::{
    AbsentNode, DbChange, DiskId, NetworkId, NodeId, NodeSet, QuorumFileOperation,
    QuorumFileResult, ShareResponse, errors,
};
use arbitration::{Arbitration, Strategy};
use files::Files;
use journal::{JournalContext, QuorumJournal, SequencedChange};
pub(crate) use log::LOG;
use opening::{OpeningGoal, OpeningPhase, QuorumOpening};
use replicas::Replicas;
use std::sync::Arc;
use volume::{FilePurpose, Finished, QuorumVolume};
use winstorm_base::{SimDuration, SimTime, SortedMap, earliest};

/// The quorum component of one node's cluster service.
#[derive(Clone, Debug, Default)]
pub(super) struct Quorum {
    switches: StartSwitches,
    members: NodeSet,
    /// Members that announced their shutdown.
    announced: NodeSet,
    /// Whether this node has formed or joined a cluster.
    in_cluster: bool,
    owner: Option<NodeId>,
    /// The membership epoch in which this node last acquired or released the quorum. The node knows
    /// everything that was written to the quorum up to this epoch, but may have missed later
    /// writes.
    held_in_epoch: u64,
    /// The membership epoch at the time of this node's last arbitration. `journal.epoch` can be
    /// older, because it is updated only when the regroup ends.
    arbitrated_in_epoch: u64,
    /// For each node that is not a member, the last epoch in which it can have written to the log on
    /// behalf of this cluster. A later record means that it has run a cluster of its own.
    absent_after: SortedMap<NodeId, u64>,
    /// Whether this node has closed the log while still holding the disk.
    is_closed: bool,
    arbitration: Arbitration,
    opening: Option<QuorumOpening>,
    volume: QuorumVolume,
    journal: QuorumJournal,
    files: Files,
    /// Whether this node is releasing the quorum disk, and accepts no more file requests.
    is_releasing: bool,
    /// The networks on which this node's adapter has failed.
    failed_networks: Vec<NetworkId>,
}

impl Quorum {
    /// Records the switches with which the service starts.
    pub(crate) fn start(&mut self, switches: StartSwitches) {
        self.switches = switches;
    }

    /// Starts arbitration for the quorum: this node defends the quorum if it holds it, and
    /// otherwise tries to take it. The result is reported in an `Arbitrated` notice.
    ///
    /// `members` are the nodes in this node's partition. Only one member arbitrates, and it is the
    /// quorum owner if the owner is a member. `epoch` is the epoch of the previous membership.
    pub(crate) fn arbitrate(
        &mut self,
        members: NodeSet,
        epoch: u64,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        self.arbitrated_in_epoch = epoch;
        let Witness::Disk(disk) = cx.config.witness() else {
            unreachable!("only a cluster with a witness arbitrates")
        };
        if self.switches.fix_quorum {
            return cx.notice(Notice::Arbitrated { won: true });
        }
        let strategy = if disks.is_held(disk) {
            self.defence(members, cx)
        } else {
            disks.stop_contesting(disk);
            Strategy::Challenge { wait: self.challenge_wait(cx) }
        };
        self.arbitration.begin(strategy, disk, disks, cx);
    }

    /// Returns the time that a challenger gives the owner to renew its reservation.
    fn challenge_wait(&self, cx: &Context<'_>) -> SimDuration {
        let profile = &cx.config.profile;
        if profile.injected_bugs.hasty_challenger {
            profile.reservation_renewal / 3
        } else if !self.in_cluster && profile.booting_node_takes_quorum {
            SimDuration::ZERO
        } else {
            profile.challenge_wait
        }
    }

    /// Chooses how the holder of the disk arbitrates for the partition `members`.
    fn defence(&self, members: NodeSet, cx: &Context<'_>) -> Strategy {
        let profile = &cx.config.profile;
        let gone = self.members.without(members);
        let all_announced = !gone.is_empty() && self.announced.is_superset(gone);
        if profile.trusts_announced_shutdown && all_announced {
            Strategy::Keep
        } else if profile.isolated_owner_yields && self.in_cluster && self.is_isolated(cx) {
            Strategy::Yield
        } else {
            Strategy::Defend
        }
    }

    /// Returns `true` if this node has client networks and all of them have failed.
    fn is_isolated(&self, cx: &Context<'_>) -> bool {
        let Some(node) = cx.config.node(cx.me) else { return false };
        let mut has_client_network = false;
        for (id, network) in (0u8..).zip(&cx.config.networks) {
            let is_for_clients = matches!(network.role, NetworkRole::Client | NetworkRole::All);
            let has_adapter = node.addresses.get(usize::from(id)).is_some_and(Option::is_some);
            if is_for_clients && has_adapter {
                if !self.failed_networks.contains(&NetworkId(id)) {
                    return false;
                }
                has_client_network = true;
            }
        }
        has_client_network
    }

    /// Records whether the adapter on `network` works, as far as this Windows version can detect.
    pub(crate) fn interface(&mut self, network: NetworkId, works: bool) {
        self.failed_networks.retain(|dead| *dead != network);
        if !works {
            self.failed_networks.push(network);
        }
    }

    /// Records that `node` has announced a system shutdown.
    pub(crate) fn announced_shutdown(&mut self, node: NodeId) {
        self.announced.insert(node);
    }

    /// Mounts the quorum and replays its log over `database`. Called when a node that is forming a
    /// cluster has won arbitration.
    ///
    /// The outcome is reported in a `DatabaseReady` or `CannotForm` notice.
    pub(crate) fn form(
        &mut self,
        database: &Database,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        self.members = NodeSet::only(cx.me);
        self.in_cluster = true;
        if self.switches.fix_quorum {
            return self.ready(database, cx);
        }
        self.owner = Some(cx.me);
        self.journal.logging_wanted = self.wants_logging(database, cx);
        self.opening = Some(QuorumOpening::new(OpeningGoal::Form));
        match cx.config.store() {
            QuorumStore::SharedDisk(_) => disks.take_quorum(cx),
            QuorumStore::OwnDisk => {
                self.volume.open_disk(FileLocation::Own);
                self.mounted(cx);
            }
            QuorumStore::Replicas => self.open_replicas(database, cx),
            QuorumStore::Database => unreachable!("a failover cluster has no quorum files"),
        }
    }

    /// Returns `true` if this node is not yet in a cluster, and is not arbitrating to form one.
    pub(crate) fn is_starting(&self) -> bool {
        !self.in_cluster && !self.arbitration.is_running()
    }

    /// Returns the node that owns the quorum resource, as far as this node knows.
    pub(crate) fn owner(&self) -> Option<NodeId> {
        self.owner
    }

    /// Returns `true` if this node owns the quorum and has yet to read its log.
    pub(crate) fn is_log_unread(&self, cx: &Context<'_>) -> bool {
        self.owner == Some(cx.me) && !self.has_read_log() && !self.switches.fix_quorum
    }

    fn has_read_log(&self) -> bool {
        self.volume.is_open() && self.opening.is_none()
    }

    /// Sets the maximum size of the quorum log in bytes (`SetClusterQuorumResource`).
    fn set_log_max(&mut self, bytes: u32) {
        self.journal.max = Some(bytes);
    }

    /// Sets whether this node's registry is failing, in which case no hive can be saved (Q238173).
    #[cfg_attr(not(test), expect(dead_code, reason = "no fault makes the registry fail yet"))]
    pub(crate) fn set_registry_fails(&mut self, fails: bool) {
        self.journal.registry_fails = fails;
    }

    /// Records the new quorum owner, which may be this node.
    pub(crate) fn set_owner(&mut self, owner: Option<NodeId>, cx: &mut Context<'_>) {
        if self.owner == owner {
            return;
        }
        if owner == Some(cx.me) {
            self.on_acquired();
        }
        let before = std::mem::replace(&mut self.owner, owner);
        if let Some(before) = before {
            self.files.owner_gone(before);
        }
        if owner != Some(cx.me) {
            self.close_volume(cx);
        }
        self.dispatch_file_requests(cx);
    }

    /// Records the epoch in which this node became the owner. `take_over` halts the node if the log
    /// has a record from a later one.
    fn on_acquired(&mut self) {
        self.held_in_epoch = self.journal.epoch.max(self.arbitrated_in_epoch);
    }

    /// Returns the nodes that are not members, each with the last epoch in which it can have been one.
    pub(crate) fn absent_nodes(&self) -> Vec<AbsentNode> {
        self.absent_after
            .iter()
            .map(|(&node, &last_epoch)| AbsentNode { node, last_epoch })
            .collect()
    }

    /// Records that `nodes` have not been members in any epoch after `epoch`.
    pub(crate) fn nodes_absent(&mut self, nodes: NodeSet, epoch: u64) {
        for node in nodes.iter() {
            self.absent_after.entry(node).or_insert(epoch);
        }
    }

    /// Opens the log if the disk that came online on this node is the quorum disk.
    pub(crate) fn disk_online(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        if cx.config.quorum_disk() != Some(disk)
            || self.switches.fix_quorum
            || self.volume.is_open()
        {
            return;
        }
        if self.owner.replace(cx.me) != Some(cx.me) {
            self.on_acquired();
        }
        self.opening.get_or_insert_with(|| QuorumOpening::new(OpeningGoal::TakeOver));
        self.volume.open_disk(FileLocation::Disk(disk));
        self.mounted(cx);
    }

    /// Handles a disk that failed to come online on this node.
    ///
    /// If it is the quorum disk, the service ends. The driver has released the disk, so nothing would
    /// keep another node from forming a second cluster.
    pub(crate) fn disk_failed(&mut self, disk: DiskId, cx: &mut Context<'_>) {
        if cx.config.quorum_disk() != Some(disk) || self.switches.fix_quorum {
            return;
        }
        if self.opening.take().is_some_and(|opening| opening.goal == OpeningGoal::Form) {
            cx.notice(Notice::CannotForm { error: errors::ONLINE_FAILED });
        } else {
            cx.notice(Notice::Halt(HaltReason::QuorumOffline));
        }
    }

    /// Prepares for the release of a disk, and returns `true` if it can be released now.
    ///
    /// Returns `false` if the quorum log on the disk must be closed first. The `GiveDisk` notice is
    /// then raised again once the log is closed.
    pub(crate) fn prepare_release(
        &mut self,
        disk: DiskId,
        orderly: bool,
        database: &Database,
        cx: &mut Context<'_>,
    ) -> bool {
        let is_quorum = cx.config.quorum_disk() == Some(disk);
        if !is_quorum || !self.volume.is_open() {
            return true;
        }
        if !orderly || !self.journal.is_open() {
            self.close_volume(cx);
            return true;
        }
        if !self.is_releasing {
            (self.is_releasing, self.is_closed) = (true, true);
            self.journal.release(disk, self.is_alone(cx));
            self.run_journal(database, cx);
        }
        false
    }

    /// Records a new set of members, and the epoch of the regroup or start that produced it.
    ///
    /// Also turns quorum logging on or off, because changes are logged only while a node is down
    /// (Q217147).
    pub(crate) fn members_changed(
        &mut self,
        members: NodeSet,
        epoch: u64,
        database: &Database,
        cx: &mut Context<'_>,
    ) {
        self.absent_after.retain(|&node, _| !members.contains(node));
        self.nodes_absent(database.nodes().without(members), epoch);
        self.journal.epoch = epoch;
        let gone = self.members.without(members);
        if let Some(replicas) = self.volume.replicas() {
            for node in members.without(self.members).iter() {
                replicas.node_joined(node, cx);
            }
        }
        self.members = members;
        self.in_cluster = true;
        self.announced = self.announced.intersection(members);
        for node in gone.iter() {
            self.files.forget_node(node);
            self.files.owner_gone(node);
            if self.owner == Some(node) {
                self.owner = None;
            }
        }
        let must_open =
            self.owner == Some(cx.me) && !self.volume.is_open() && !self.switches.fix_quorum;
        // Replicas need no arbitration and no mount, so their new owner opens them at once.
        if must_open && cx.config.store() == QuorumStore::Replicas {
            self.opening = Some(QuorumOpening::new(OpeningGoal::TakeOver));
            self.open_replicas(database, cx);
        }
        let wanted = self.wants_logging(database, cx);
        self.journal.nodes_changed(wanted, !gone.is_empty());
        self.run_journal(database, cx);
    }

    /// Rereads the settings of the quorum after the database has changed.
    pub(crate) fn load(&mut self, database: &Database, cx: &mut Context<'_>) {
        if let Some(bytes) = database.quorum_log_max() {
            self.set_log_max(bytes);
        }
        if let Some(replicas) = self.volume.replicas() {
            replicas.reconfigure(database.nodes(), database.votes(cx.config, self.switches), cx);
        }
    }

    fn is_alone(&self, cx: &Context<'_>) -> bool {
        self.members == NodeSet::only(cx.me)
    }

    /// Returns `true` if changes must be logged.
    fn wants_logging(&self, database: &Database, cx: &Context<'_>) -> bool {
        let mut nodes = database.nodes();
        if nodes.is_empty() {
            nodes = cx.config.node_ids().collect();
        }
        cx.config.store().logs_changes(self.members, nodes)
    }

    /// Logs a change if this node owns the quorum and logging is on. The outcome is a `Logged`
    /// notice.
    pub(crate) fn log(
        &mut self,
        sequence: u64,
        changes: Arc<[DbChange]>,
        database: &Database,
        cx: &mut Context<'_>,
    ) {
        let change = SequencedChange { sequence, changes };
        let has_log = self.journal.is_open() || self.opening.is_some();
        let is_disabled = self.switches.fix_quorum || self.switches.no_quorum_logging;
        if has_log && !is_disabled && !self.is_closed {
            self.journal.change(change);
            return self.run_journal(database, cx);
        }
        // The other members have the change only in memory, which is not enough while a node is down.
        let needs_log = self.journal.logging_wanted || (self.is_closed && self.is_alone(cx));
        if needs_log && !is_disabled {
            return cx.notice(Notice::Logged { sequence, result: Err(errors::NOT_ONLINE) });
        }
        self.journal.skip_change(change, database);
        cx.notice(Notice::Logged { sequence, result: Ok(()) });
    }

    /// Performs an operation on a file of the quorum resource. If another node owns the quorum, the
    /// request is forwarded to that node.
    pub(crate) fn file_request(
        &mut self,
        ticket: Ticket,
        path: String,
        operation: QuorumFileOperation,
        cx: &mut Context<'_>,
    ) {
        // With this switch, the node never opens the files.
        if self.switches.fix_quorum && self.owner == Some(cx.me) {
            return cx.notice(Notice::QuorumFileDone { ticket, result: QuorumFileResult::Failed });
        }
        self.files.enqueue(ticket, path, operation, cx);
        self.dispatch_file_requests(cx);
    }

    /// Handles another node's message about files of the quorum resource.
    pub(crate) fn rpc(&mut self, from: NodeId, body: &[u8], cx: &mut Context<'_>) {
        self.files.rpc(from, body, cx);
        self.dispatch_file_requests(cx);
    }

    /// Writes a final checkpoint and closes the files when the service stops. The outcome is a
    /// `QuorumClosed` notice.
    pub(crate) fn close(&mut self, database: &Database, cx: &mut Context<'_>) {
        self.is_closed = true;
        if self.journal.is_open() {
            self.journal.close();
            self.run_journal(database, cx);
        } else {
            // The disk is released next, which would fail the writes of an unfinished opening.
            if self.opening.is_some() {
                self.close_volume(cx);
            }
            cx.notice(Notice::QuorumClosed);
        }
    }

    /// Handles the completion of a SCSI command that was issued to arbitrate for the quorum disk.
    pub(crate) fn scsi(
        &mut self,
        ticket: Ticket,
        result: ScsiResult,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        if let Some(disk) = cx.config.quorum_disk() {
            let was_running = self.arbitration.is_running();
            self.arbitration.scsi(ticket, result, disk, disks, cx);
            self.mount_if_won(was_running, disk, disks, cx);
        }
    }

    /// Mounts the quorum disk if this node has just won it from another node in a running cluster.
    /// The disk is mounted immediately because changes are waiting to be logged.
    fn mount_if_won(
        &mut self,
        was_running: bool,
        disk: DiskId,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        let won = was_running && !self.arbitration.is_running() && disks.is_held(disk);
        if won && self.in_cluster && self.opening.is_none() && !self.volume.is_open() {
            self.set_owner(Some(cx.me), cx);
            self.opening = Some(QuorumOpening::new(OpeningGoal::TakeOver));
            disks.take_quorum(cx);
        }
    }

    /// Handles the completion of one of this component's file operations.
    pub(crate) fn file(
        &mut self,
        ticket: Ticket,
        result: FileResult,
        database: &Database,
        cx: &mut Context<'_>,
    ) {
        if let Some(purpose) = self.volume.take_purpose(ticket) {
            self.file_done(purpose, result, database, cx);
        }
    }

    /// Handles the response of a node's quorum share.
    pub(crate) fn share(
        &mut self,
        node: NodeId,
        response: ShareResponse,
        database: &Database,
        cx: &mut Context<'_>,
    ) {
        if let Some(replicas) = self.volume.replicas() {
            replicas.on_response(node, response, cx);
        }
        while let Some(Finished { purpose, result }) =
            self.volume.replicas().and_then(Replicas::pop_confirmed)
        {
            self.file_done(purpose, result, database, cx);
        }
    }

    /// Passes the result of a file operation to the part of the quorum that began it.
    fn file_done(
        &mut self,
        purpose: FilePurpose,
        outcome: FileResult,
        database: &Database,
        cx: &mut Context<'_>,
    ) {
        match purpose {
            FilePurpose::Nothing => {}
            FilePurpose::Opening => self.continue_opening(outcome, database, cx),
            // Reporting the failure would start a resource without its checkpoint. The next quorum
            // owner repeats the request instead.
            FilePurpose::File(_) if outcome == FileResult::Failed => {
                cx.log(ClusterEvent::HaltedToStayConsistent { error: errors::LOG_NOT_USABLE });
                cx.notice(Notice::Halt(HaltReason::Inconsistent));
            }
            FilePurpose::File(requester) => {
                self.files.ended(requester, outcome, cx);
                self.dispatch_file_requests(cx);
            }
            FilePurpose::Journal => {
                let journal_cx = &mut JournalContext { volume: &mut self.volume, database, cx };
                let event = self.journal.ended(&outcome, journal_cx);
                self.on_journal_event(event, cx);
                self.run_journal(database, cx);
            }
        }
    }

    /// Records that a long message to or from the quorum owner advanced at the time `at`. It may be a
    /// file, or hold one up, so the timeouts of this node's file requests count from then.
    pub(crate) fn transfer_advanced(&mut self, at: SimTime) {
        self.files.restart_timeouts(at);
    }

    /// Runs the timers that have expired.
    pub(crate) fn on_deadline(
        &mut self,
        database: &Database,
        disks: &mut DiskDriver,
        cx: &mut Context<'_>,
    ) {
        if let Some(disk) = cx.config.quorum_disk() {
            let was_running = self.arbitration.is_running();
            self.arbitration.on_deadline(disk, disks, cx);
            self.mount_if_won(was_running, disk, disks, cx);
        }
        if let Some(replicas) = self.volume.replicas() {
            replicas.on_deadline(cx);
        }
        self.journal.on_deadline(cx);
        // A halt would only start the check of the disk all over again.
        let is_checking_disk = self.owner == Some(cx.me) && !self.volume.is_open();
        // The owner of replicas halts if their shares fall silent. Until then, files may be crossing.
        let awaits_shares = self.owner.is_some() && cx.config.store() == QuorumStore::Replicas;
        if is_checking_disk || awaits_shares {
            self.files.restart_timeouts(cx.now.time);
        }
        // A failed read would start a resource without its checkpoint.
        if self.files.has_overdue_read(cx.now.time) {
            return cx.notice(Notice::Halt(HaltReason::Inconsistent));
        }
        self.files.on_deadline(cx);
        self.dispatch_file_requests(cx);
        self.run_journal(database, cx);
    }

    /// Returns the time of the earliest pending timer.
    #[inline]
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        earliest(&[
            self.arbitration.next_deadline(),
            self.volume.next_deadline(),
            self.journal.next_deadline(),
            self.files.next_deadline(),
        ])
    }

    fn open_replicas(&mut self, database: &Database, cx: &mut Context<'_>) {
        let votes = database.votes(cx.config, self.switches);
        self.volume.open_replicas(Replicas::open(database.nodes(), votes, cx));
        self.mounted(cx);
    }

    /// Starts listing the files on the newly available volume.
    fn mounted(&mut self, cx: &mut Context<'_>) {
        (self.is_releasing, self.is_closed) = (false, false);
        if let Some(opening) = &mut self.opening {
            opening.phase = OpeningPhase::Listing;
            self.volume.begin(FilePurpose::Opening, share::FOLDER, FileOperation::List, cx);
        }
    }

    /// Closes the volume when its files are no longer reachable from this node.
    fn close_volume(&mut self, cx: &mut Context<'_>) {
        for purpose in self.volume.close() {
            if let FilePurpose::File(requester) = purpose {
                self.files.abandoned(requester, cx);
            }
        }
        if self.owner == Some(cx.me) {
            // Everything written so far was written by this node.
            self.held_in_epoch = self.held_in_epoch.max(self.journal.epoch);
        }
        self.journal.forget(cx);
        self.opening = None;
        self.is_releasing = false;
        self.files.owner_gone(cx.me);
    }

    /// Starts the journal's queued jobs, and closes the volume once a release has closed the log.
    fn run_journal(&mut self, database: &Database, cx: &mut Context<'_>) {
        // The recovered database is still in `opening`; `database` is the node's old copy.
        if let Some(QuorumOpening { phase: OpeningPhase::Writing { .. }, .. }) = self.opening {
            return;
        }
        let event =
            self.journal.run_jobs(&mut JournalContext { volume: &mut self.volume, database, cx });
        self.on_journal_event(event, cx);
        if self.is_releasing && !self.journal.is_open() {
            self.close_volume(cx);
        }
    }

    /// Dispatches the pending file requests.
    fn dispatch_file_requests(&mut self, cx: &mut Context<'_>) {
        let remote_owner = self.owner.filter(|owner| *owner != cx.me);
        if remote_owner.is_some() {
            self.files.send_back(cx);
        }
        // Until the log has been read, the files may belong to a newer cluster than this node's.
        if self.has_read_log() && !self.is_releasing {
            self.files.perform(&mut self.volume, cx);
        } else if let Some(owner) = remote_owner {
            self.files.forward(owner, cx);
        }
    }
}
