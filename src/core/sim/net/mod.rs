//! The simulated network: subnets as broadcast domains, routers, links, datagrams, TCP streams and
//! packet faults.
//!
//! [`Network`] is a passive component. The world passes it the packets that hosts send
//! ([`Network::send`]) and the events that it scheduled ([`Network::on_event`]), and receives
//! deliveries in return. The network schedules through [`winstorm_base::Scheduler`]. It has its own
//! random streams, such as `link/wan/loss`, and draws from them only where a probability is
//! non-zero.
//!
//! A packet costs one event per hop, that is, per subnet or link that it crosses. A hop with a
//! fixed delay uses a channel of the event loop instead of its queue. A broadcast is a single
//! event, regardless of the number of listeners. Nothing grows with the number of host pairs:
//! routes lead to subnets, and a host's subnet is derived from its address.
//!
//! Network events have [`NETWORK_EVENT`] set in their payload; the remaining bits identify the
//! packet.

mod address;
mod arp;
mod capture;
mod counters;
mod medium;
mod messages;
mod network;
mod outage;
mod packet;
mod packet_event;
mod paths;
mod round_trip;
mod routes;
mod rules;
mod stream;
mod topology;

pub use arp::{ArpAging, ArpConfig, OfflineAddresses};
pub use capture::{Capture, Frame, FrameLocation, Station};
pub use counters::{DropCause, MediumCounters};
pub use messages::{ContentTest, MessageEffect, MessageEnds, MessageRule};
pub use network::{Delivery, MessageWatch, NETWORK_EVENT, Network, SendError};
pub use outage::Carrier;
pub use packet::{
    PAYLOAD_MAX, PacketHandle, PacketHeader, PacketView, TTL_DEFAULT, TcpSegment, Transport,
};
pub use packet_event::PacketEvent;
pub use round_trip::RoundTrip;
pub use rules::{
    BurstLoss, Endpoint, Impairment, PacketFilter, Rule, RuleCounters, RuleEffect, RuleId,
    RuleScope, SideMembers,
};
pub use stream::{
    Keepalive, RetransmissionLimit, StreamEvent, StreamOutput, TcpConfig, TcpStack, TcpStreamId,
};
pub(crate) use stream::{TcpOutbox, USER_PORTS_LIMIT, reset_for_unknown_stream};
pub use topology::{
    InterfaceId, LinkId, MediumConfig, RouterConfig, RouterId, SubnetId, TopologyError,
};
