//! Membership: heartbeats, regroup, join and leave, and reliable messages between nodes.
//!
//! | module | purpose |
//! | --- | --- |
//! | `routes` | the pairs of interfaces over which this node reaches the others |
//! | `heartbeat` | heartbeats per interface; detection of lost and recovered interfaces, and of lost nodes |
//! | `route_health` | the same for a failover cluster, by requests and responses |
//! | `pings` | whose adapter has failed if heartbeats are missed on a network for clients (KB 242600) |
//! | `discovery`, `quarantine` | which failover cluster a starting node joins or forms, and whether it may |
//! | `regroup` | the stages after a node is lost: survival, pruning and cleanup (FTCS-28 1998) |
//! | `clique` | the largest set of nodes that can all communicate |
//! | `join` | how a node finds a sponsor, and how the sponsor admits it |
//! | `channel` | reliable, ordered messages to one node (KB 258750) |
//! | `pacing` | how much a channel sends at once, and how long it waits for acknowledgements |
//!
//! Every start of the service, and every new attempt to join, is a new *incarnation* of the node.
//! Messages from or for another incarnation are rejected. A non-member that behaves like a member
//! is sent a poison message and halts (error 5907), unless the cluster is a failover cluster.
//!
//! A change must keep these rules:
//!
//! - `begin` sizes the tables of peers, and `reset` and `halt` empty them. Code that runs after a
//!   possible reset must not index them.
//! - A node ID from a packet is a valid index only after a check. `datagram` checks the sender's.
//! - `rpc_due` caches the deadlines of the channels, so `flush` must follow every message or
//!   segment that is given to a channel.

mod channel;
mod clique;
mod discovery;
mod heartbeat;
mod join;
mod pacing;
mod pings;
mod quarantine;
mod regroup;
mod route_health;
mod routes;
#[cfg(test)]
mod tests;

pub(crate) use discovery::{QuorumState, Standing};
pub(crate) use quarantine::QUARANTINE_PERIOD;
pub(crate) use routes::{HeartbeatTiming, RouteScope};

use super::context::{Context, Notice};
use super::io::{ClusterObservation, HaltReason};
use super::votes::Votes;
use super::wire::{
    Ballot, ClusterBody, ClusterHeader, KIND_JOIN, NetworkId, NodeId, NodeSet, Packet, RpcKind,
    Segment, Wire, errors,
};
use channel::Channel;
use discovery::Discovery;
use join::{Joining, PendingJoin, Sponsoring};
use pings::Pings;
use quarantine::Quarantine;
use regroup::{RegroupArbitration, RegroupState};
use routes::{Route, RouteId, Routes};
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, earliest, hash_path};

/// A node's view of the cluster's membership.
#[derive(Clone, Debug, Default)]
pub(crate) struct Membership {
    mode: Mode,
    /// The current members of the cluster, as this node sees them. Empty while this node is not a
    /// member.
    members: NodeSet,
    /// The member set that was last reported to the other parts of the cluster service, such as the
    /// failover manager.
    noticed: NodeSet,
    /// A number that identifies this run of the service to other nodes. It increases with every
    /// start and every new join attempt, so that messages from an earlier run can be rejected.
    incarnation: u64,
    /// The cluster's instance ID for packet headers. The ID is a hash of the cluster name and
    /// stands in for the identity that Setup gives a real cluster.
    instance: u32,
    /// The epoch of the last regroup that this node completed.
    epoch: u64,
    /// The state for every configured node, at the position that [`index`] returns.
    peers: Vec<Peer>,
    routes: Routes,
    /// The networks on which this node's adapter is down.
    down: Vec<NetworkId>,
    /// The networks on which this node's interface was last reported as failed.
    failed_interfaces: Vec<NetworkId>,
    pings: Pings,
    heartbeat_due: Option<SimTime>,
    /// The earliest deadline of any channel, as of the last [`Membership::schedule_messages`]. It
    /// is too early if that channel has been discarded since.
    rpc_due: Option<SimTime>,
    /// An empty list for the messages that a segment completes, kept for its allocation.
    complete: Vec<(u8, Vec<u8>)>,
    /// Whether the system is shutting down, which stops heartbeats and regroups (Q252974).
    silenced: bool,
    regroup: Option<Box<RegroupState>>,
    /// The state of the arbitration, which is kept when a regroup restarts with a higher epoch.
    arbitration: RegroupArbitration,
    /// The owner of the quorum resource, as far as this node knows.
    quorum_owner: Option<NodeId>,
    /// The members that have announced that they are leaving.
    left: NodeSet,
    /// The members known to be gone, because they restarted or do not accept messages.
    dead: NodeSet,
    votes: Votes,
    evicted: NodeSet,
    /// See [`Membership::set_account`].
    account: u32,
    joining: Option<Joining>,
    sponsoring: Option<Sponsoring>,
    pending: Option<PendingJoin>,
    /// See [`Membership::hold_joins`].
    holds_joins: bool,
    /// See [`Membership::refuse_joins`].
    refuses_joins: bool,
    /// The nodes whose join through this node once failed, and which this node therefore refuses
    /// until its service restarts (the defect in Q238009).
    stale: NodeSet,

    // Only for failover clusters.
    quorum: QuorumState,
    discovery: Discovery,
    pub quarantine: Quarantine,
}

/// This node's relation to the cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
enum Mode {
    /// The node is not in a cluster.
    #[default]
    Down,
    /// The node is looking for a sponsor or being admitted.
    Joining,
    /// The node is a member.
    Member,
}

/// The state kept for another node.
#[derive(Clone, Debug, Default)]
struct Peer {
    /// The incarnation number of the peer's cluster service, which distinguishes one start of that
    /// service from another. Zero if the peer is neither a member nor joining.
    incarnation: u64,
    channel: Channel,
}

impl Membership {
    /// Returns the members as this node sees them. Empty until it has joined or formed a cluster.
    pub(crate) fn members(&self) -> NodeSet {
        self.members
    }

    /// Returns the epoch of the last completed regroup, or the cluster's initial epoch.
    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Returns `true` if a regroup is in progress.
    pub(crate) fn is_in_regroup(&self) -> bool {
        self.regroup.is_some()
    }

    /// Makes this node the only member and the quorum owner of a cluster that it has formed.
    pub(crate) fn formed(&mut self, epoch: u64, cx: &mut Context<'_>) {
        self.begin(cx);
        self.mode = Mode::Member;
        self.members = NodeSet::only(cx.me);
        self.noticed = self.members;
        self.epoch = epoch.max(self.epoch + 1);
        self.quorum_owner = Some(cx.me);
        cx.observe(ClusterObservation::Members(self.members));
    }

    /// Sets the owner of the quorum resource, which every node learns from the global updates.
    ///
    /// When a regroup must drop nodes, it prefers to keep the owner, because the owner defends the
    /// quorum for the surviving nodes.
    pub(crate) fn set_quorum_owner(&mut self, owner: Option<NodeId>) {
        self.quorum_owner = owner;
    }

    /// Returns the votes by which a regroup decides whether this node's partition continues.
    pub(crate) fn votes(&self) -> Votes {
        self.votes
    }

    /// Sets the votes, at startup and whenever the database has changed.
    pub(crate) fn set_votes(&mut self, votes: Votes) {
        self.votes = votes;
    }

    /// Sends a message of the election on all internal networks.
    pub(crate) fn send_ballot(&self, to: NodeId, ballot: Ballot, cx: &mut Context<'_>) {
        self.send_everywhere(to, ClusterBody::Ballot(ballot), cx);
    }

    pub(crate) fn evicted(&self) -> NodeSet {
        self.evicted
    }

    /// Records that `node` was evicted and can no longer join (Q171451).
    pub(crate) fn evict(&mut self, node: NodeId) {
        self.evicted.insert(node);
    }

    /// Sets the value that identifies the service account's token at startup. A sponsor refuses
    /// nodes with a different one (Q317232).
    pub(crate) fn set_account(&mut self, token: u32) {
        self.account = token;
    }

    /// Tells all members that this node's system is shutting down, so that they need not wait for
    /// it in an arbitration (KB 309186).
    pub(crate) fn announce_shutdown(&mut self, cx: &mut Context<'_>) {
        for node in self.members.except(cx.me).iter() {
            self.send_everywhere(node, ClusterBody::ShutsDown { epoch: self.epoch }, cx);
        }
    }

    /// Stops the heartbeats because the system is shutting down (Q252974). The other nodes will
    /// remove this one.
    pub(crate) fn stop_heartbeats(&mut self) {
        self.silenced = true;
        self.heartbeat_due = None;
        self.regroup = None;
    }

    /// Tells all members that this node is leaving, and resets the state without waiting for
    /// replies.
    pub(crate) fn leave(&mut self, cx: &mut Context<'_>) {
        let sponsor = self.joining.as_ref().and_then(Joining::sponsor);
        let recipients = self.members.union(sponsor.into_iter().collect());
        for node in recipients.except(cx.me).iter() {
            self.send_everywhere(node, ClusterBody::Leave { epoch: self.epoch }, cx);
        }
        self.reset();
    }

    /// Records an adapter's link state, if this version can detect it.
    pub(crate) fn interface(&mut self, network: NetworkId, works: bool, cx: &mut Context<'_>) {
        if !cx.config.profile.detects_link_failure {
            // NT 4.0 checks only its own stack, which does not notice a pulled cable (Q257925).
            return;
        }
        self.down.retain(|&other| other != network);
        if !works {
            self.down.push(network);
            if cx.config.is_failover_cluster() {
                self.drop_routes(network, cx);
            }
        }
    }

    /// Sends a message reliably and in order to a member or a joining node. Messages to other nodes
    /// are dropped.
    pub(crate) fn send(&mut self, to: NodeId, kind: RpcKind, body: Vec<u8>, cx: &mut Context<'_>) {
        self.send_kind(to, kind.code(), body, cx);
    }

    /// Queues a reliable message. `kind` is [`KIND_JOIN`] or the code of an [`RpcKind`].
    fn send_kind(&mut self, to: NodeId, kind: u8, body: Vec<u8>, cx: &mut Context<'_>) {
        if !self.is_peer(to) || to == cx.me {
            return;
        }
        self.peers[index(to)].channel.push(kind, body);
        self.flush(to, cx);
    }

    /// Returns the latest time at which a part of a long message to or from `node` got through.
    pub(crate) fn advanced_at(&self, node: NodeId) -> Option<SimTime> {
        self.peers.get(index(node))?.channel.advanced_at()
    }

    /// Starts a regroup that does not wait for the member `node`.
    fn declare_dead(&mut self, node: NodeId, cx: &mut Context<'_>) {
        self.dead.insert(node);
        self.regroup_now(cx);
    }

    /// Starts a regroup, which supersedes any that is running.
    pub(crate) fn regroup_now(&mut self, cx: &mut Context<'_>) {
        self.start_regroup(self.current_epoch() + 1, cx);
    }

    /// Handles a received datagram.
    pub(crate) fn datagram(
        &mut self,
        network: NetworkId,
        from: Ipv4Addr,
        bytes: &[u8],
        cx: &mut Context<'_>,
    ) {
        // Any host can send any bytes to the cluster port.
        let Ok(Packet { header, body }) = Packet::decode(bytes) else { return };
        // A candidate is neither joining nor a member.
        if self.mode == Mode::Down && !matches!(body, ClusterBody::Ballot(_)) {
            return;
        }
        let sender = NodeId(header.from);
        let Some(route) = self.routes.find(sender, network, from) else { return };
        if header.to != cx.me.0 {
            return;
        }
        if header.instance != self.instance {
            if let ClusterBody::Join(_) | ClusterBody::Probe(_) = body {
                self.refuse(&header, errors::OTHER_CLUSTER, cx);
            }
            return;
        }
        match body {
            ClusterBody::Heartbeat { epoch, .. } => self.on_heartbeat(&header, route, epoch, cx),
            ClusterBody::HeartbeatRequest(number) => self.on_request(&header, route, number, cx),
            ClusterBody::HeartbeatResponse(number) => self.on_response(&header, route, number),
            ClusterBody::Seek(seeker) => self.on_seek(&header, route, seeker, cx),
            ClusterBody::View(view) => self.on_view(&header, route, view, cx),
            ClusterBody::Reset => {
                if self.is_current(&header) && self.members.without(self.dead).contains(sender) {
                    self.on_reset(sender, cx);
                }
            }
            ClusterBody::InterfaceReport(report) => {
                if self.is_current(&header) {
                    self.on_interface_report(sender, report, cx);
                }
            }
            ClusterBody::Regroup(regroup) => self.on_regroup(&header, route, &regroup, cx),
            ClusterBody::Segment(segment) => self.on_segment(&header, route, &segment, cx),
            ClusterBody::Poison { .. } => {
                let is_for_me = header.to_incarnation == self.incarnation;
                if is_for_me && self.mode == Mode::Member {
                    self.halt(HaltReason::Poisoned, cx);
                }
            }
            ClusterBody::Leave { .. } if self.is_current(&header) => self.on_leave(sender, cx),
            ClusterBody::ShutsDown { .. } => {
                if self.is_current(&header) && self.members.contains(sender) {
                    cx.notice(Notice::ShutdownAnnounced { node: sender });
                }
            }
            ClusterBody::Ballot(ballot) => {
                cx.notice(Notice::BallotArrived { from: sender, ballot })
            }
            ClusterBody::Probe(_) => self.on_probe(&header, route, cx),
            ClusterBody::Join(applicant) => self.on_join(&header, route, applicant, cx),
            ClusterBody::Offer { state, .. } => self.on_offer(&header, route, state, cx),
            ClusterBody::Refusal { error } => self.on_refusal(&header, error, cx),
            ClusterBody::Leave { .. } | ClusterBody::Unknown { .. } => {}
        }
    }

    /// Passes a segment to its sender's channel, and delivers the completed messages in order.
    #[inline]
    fn on_segment(
        &mut self,
        header: &ClusterHeader,
        route: RouteId,
        segment: &Segment<'_>,
        cx: &mut Context<'_>,
    ) {
        let sender = NodeId(header.from);
        if !self.is_current(header) {
            return self.on_stray_segment(header, cx);
        }
        self.record_reception(route, cx);
        let mut complete = std::mem::take(&mut self.complete);
        let channel = &mut self.peers[index(sender)].channel;
        channel.receive(segment, cx.now.time, &mut complete, cx.buffers);
        self.flush(sender, cx);
        complete.reverse();
        while let Some((kind, body)) = complete.pop() {
            self.deliver(sender, kind, body, cx);
        }
        self.complete = complete;
    }

    /// Runs the heartbeat, regroup, retransmission and join timers that are due.
    pub(crate) fn on_deadline(&mut self, cx: &mut Context<'_>) {
        let now = cx.now.time;
        if self.mode == Mode::Down {
            assert_eq!(self.next_deadline(), None, "a node cancels all timers when it leaves");
        }
        if self.heartbeat_due.is_some_and(|due| due <= now) {
            assert!(self.is_active_member(), "only an active member schedules heartbeats");
            self.heartbeat_tick(cx);
        }
        if self.regroup.as_ref().is_some_and(|regroup| regroup.next_tick <= now) {
            assert!(self.is_active_member(), "only an active member regroups");
            self.regroup_tick(cx);
        }
        if self.rpc_due.is_some_and(|due| due <= now) {
            for node in cx.config.node_ids() {
                let due = self.peers[index(node)].channel.next_deadline();
                if due.is_some_and(|due| due <= now) {
                    self.flush(node, cx);
                }
            }
            // Reschedule even if the channel that was due has been reset in the meantime.
            self.schedule_messages();
        }
        self.on_join_deadline(cx);
    }

    /// Returns the earliest timer deadline.
    #[inline]
    pub(crate) fn next_deadline(&self) -> Option<SimTime> {
        let regroup = self.regroup.as_ref().map(|regroup| regroup.next_tick);
        earliest(&[self.heartbeat_due, self.rpc_due, regroup, self.next_join_deadline()])
    }

    /// Returns whether this node is a member whose system is not shutting down.
    fn is_active_member(&self) -> bool {
        self.mode == Mode::Member && !self.silenced
    }

    fn on_leave(&mut self, node: NodeId, cx: &mut Context<'_>) {
        if self.members.contains(node) {
            self.left.insert(node);
            self.regroup_now(cx);
        } else if self.sponsoring.as_ref().is_some_and(|join| join.joiner == node) {
            self.abort_join(errors::JOIN_ABORTED, cx);
        }
    }

    fn on_reset(&mut self, node: NodeId, cx: &mut Context<'_>) {
        // A node that halts because this regroup has pruned it is no news.
        if self.partition().contains(node) {
            self.declare_dead(node, cx);
        }
    }

    fn deliver(&mut self, from: NodeId, kind: u8, body: Vec<u8>, cx: &mut Context<'_>) {
        if kind == KIND_JOIN {
            self.on_join_message(from, &body, cx);
        } else if let Ok(kind) = RpcKind::decode(&[kind]) {
            cx.notice(Notice::RpcArrived { from, kind, body });
        }
    }

    /// Discards all knowledge of other nodes and assigns this node a new incarnation number, so
    /// that messages addressed to its previous run are rejected.
    fn begin(&mut self, cx: &Context<'_>) {
        self.reset();
        // Time advances between two starts of the service, so no incarnation repeats.
        self.incarnation = cx.now.time.nanos().max(self.incarnation + 1);
        self.instance = hash_path(&cx.config.name) as u32;
        let nodes = cx.config.nodes.len();
        self.peers.resize_with(nodes, Peer::default);
        self.routes = Routes::new(cx.config, cx.me);
    }

    /// Discards all membership state. Only the incarnation number, the instance ID, the adapter
    /// states, the routes, what the database says and the account token are kept.
    fn reset(&mut self) {
        *self = Membership {
            incarnation: self.incarnation,
            instance: self.instance,
            down: std::mem::take(&mut self.down),
            votes: self.votes,
            routes: std::mem::take(&mut self.routes),
            quorum: self.quorum,
            failed_interfaces: std::mem::take(&mut self.failed_interfaces),
            evicted: self.evicted,
            account: self.account,
            ..Membership::default()
        };
    }

    /// Resets the state and requests that the service halt.
    fn halt(&mut self, reason: HaltReason, cx: &mut Context<'_>) {
        self.reset_connections(cx);
        self.reset();
        cx.notice(Notice::Halt(reason));
    }

    /// Forgets a peer. Its messages are rejected until it joins again.
    fn forget(&mut self, node: NodeId) {
        if let Some(peer) = self.peers.get_mut(index(node)) {
            *peer = Peer::default();
        }
    }

    /// Opens a reliable channel to this incarnation of `node`, unless one exists.
    fn add_peer(&mut self, node: NodeId, incarnation: u64) {
        if let Some(peer) = self.peers.get_mut(index(node))
            && peer.incarnation != incarnation
        {
            *peer = Peer { incarnation, channel: Channel::default() };
        }
    }

    /// Returns `true` if a packet belongs to the current run of the service on both nodes. The
    /// packet must carry the incarnation number known for its sender and must be addressed to this
    /// node's current incarnation.
    #[inline]
    fn is_current(&self, header: &ClusterHeader) -> bool {
        let known = self.incarnation_of(NodeId(header.from));
        known != 0 && known == header.incarnation && header.to_incarnation == self.incarnation
    }

    /// Returns `true` if this node has a channel to `node`, which is then a member or joining.
    #[inline]
    fn is_peer(&self, node: NodeId) -> bool {
        self.incarnation_of(node) != 0
    }

    /// Returns the incarnation of a member or joining node, or zero for any other node.
    #[inline]
    fn incarnation_of(&self, node: NodeId) -> u64 {
        self.peers.get(index(node)).map_or(0, |peer| peer.incarnation)
    }

    #[inline]
    fn header(&self, to: NodeId, cx: &Context<'_>) -> ClusterHeader {
        ClusterHeader {
            from: cx.me.0,
            to: to.0,
            instance: self.instance,
            incarnation: self.incarnation,
            to_incarnation: self.incarnation_of(to),
        }
    }

    /// Sends a packet on one route, unless this node's adapter is down.
    #[inline]
    fn send_on(&self, route: RouteId, body: ClusterBody<'_>, cx: &mut Context<'_>) {
        let header = self.header(self.routes[route].peer, cx);
        self.send_packet(route, &Packet { header, body }, cx);
    }

    /// Returns the header for a reply to the packet with the header `request`. The reply names the
    /// sender's own incarnation and cluster instance, so that even a non-member accepts it.
    fn reply_header(&self, request: &ClusterHeader) -> ClusterHeader {
        let ClusterHeader { from, to, instance, incarnation: to_incarnation, .. } = *request;
        ClusterHeader {
            from: to,
            to: from,
            instance,
            incarnation: self.incarnation,
            to_incarnation,
        }
    }

    /// Replies to a packet on all internal networks.
    fn reply(&self, request: &ClusterHeader, body: ClusterBody<'_>, cx: &mut Context<'_>) {
        let packet = Packet { header: self.reply_header(request), body };
        for route in self.routes.to(NodeId(request.from)) {
            self.send_packet(route, &packet, cx);
        }
    }

    fn send_packet(&self, route: RouteId, packet: &Packet<'_>, cx: &mut Context<'_>) {
        let Route { network, to, .. } = self.routes[route];
        if self.is_down(network) {
            return;
        }
        let bytes = cx.out.write(|out| packet.encode(out));
        cx.out.push(super::io::ClusterOutput::Send { network, to, bytes });
    }

    /// Sends a packet to a node on all internal networks.
    fn send_everywhere(&self, to: NodeId, body: ClusterBody<'_>, cx: &mut Context<'_>) {
        for route in self.routes.to(to) {
            self.send_on(route, body.clone(), cx);
        }
    }

    /// Sends the segments that are due to a node, over the working internal network with the
    /// highest priority (Q174794).
    ///
    /// Repetitions go over all internal networks, because the heartbeats that arrive on a network do
    /// not show that it also works in the other direction.
    fn flush(&mut self, to: NodeId, cx: &mut Context<'_>) {
        if !self.peers[index(to)].channel.is_due(cx.now.time) {
            return self.schedule_messages();
        }
        let header = self.header(to, cx);
        let route = self.best_route(to);
        let mut spares = Vec::new();
        if self.peers[index(to)].channel.is_repeating(cx.now.time) {
            spares.extend(self.usable_routes(to).filter(|&spare| Some(spare) != route));
        }
        let now = cx.now.time;
        let out = &mut *cx.out;
        self.peers[index(to)].channel.poll(now, |segment| {
            // Without a route the segment is lost, and is retransmitted later.
            let packet = Packet { header, body: ClusterBody::Segment(segment) };
            for &id in route.iter().chain(&spares) {
                let Route { network, to, .. } = self.routes[id];
                let bytes = out.write(|out| packet.encode(out));
                out.push(super::io::ClusterOutput::Send { network, to, bytes });
            }
        });
        self.schedule_messages();
    }

    /// Recomputes `rpc_due`.
    fn schedule_messages(&mut self) {
        let earlier = |first, peer: &Peer| earliest(&[first, peer.channel.next_deadline()]);
        self.rpc_due = self.peers.iter().fold(None, earlier);
    }

    /// Returns the first route on which `to` is heard, or else the first of all.
    fn best_route(&self, to: NodeId) -> Option<RouteId> {
        self.usable_routes(to)
            .find(|&id| !self.routes[id].is_lost)
            .or_else(|| self.usable_routes(to).next())
    }

    /// Returns the routes to a node over this node's working adapters, by priority.
    fn usable_routes(&self, to: NodeId) -> impl Iterator<Item = RouteId> {
        self.routes.to(to).filter(|&id| !self.is_down(self.routes[id].network))
    }

    #[inline]
    fn is_down(&self, network: NetworkId) -> bool {
        !self.down.is_empty() && self.down.contains(&network)
    }
}

/// Returns the position of `node` in a table of nodes. IDs start at 1, and the invalid ID 0 maps to
/// a position that no table has.
#[inline]
fn index(node: NodeId) -> usize {
    (node.0 as usize).wrapping_sub(1)
}
