//! The medium that carries packets: a subnet, or one direction of a link.
//!
//! For each packet, the network checks whether the medium is up, whether random loss or a rule
//! drops the packet and whether it fits in the queue, and then computes its arrival time. With a
//! fixed delay, unlimited bandwidth and no random effects, this reduces to one comparison, and the
//! arrival is scheduled on a channel.

use super::capture::FrameLocation;
use super::counters::{DropCause, MediumCounters};
use super::network::bulk::BulkLoad;
use super::round_trip::RoundTrip;
use super::topology::MediumConfig;
use crate::cloning::{Cloner, Handle};
use winstorm_base::{ChannelId, RngFactory, RngStream, SimDuration, SimTime};

/// A carrier of packets: either a subnet or one direction of a link.
///
/// The fields are ordered so that sending a packet without random effects or faults needs only the
/// first cache line.
#[derive(Clone, Debug)]
#[repr(C, align(64))]
pub(super) struct Medium {
    /// A counter incremented each time the medium goes down. Packets sent in an earlier epoch were
    /// in flight and are lost.
    pub(super) epoch: u32,
    pub(super) up: bool,
    /// Whether the medium does nothing but delay every packet by a fixed time. Such a medium has no
    /// random effects, bandwidth limit or jitter.
    pub(super) plain: bool,
    /// The event queue channel on which packets that take the medium's fixed delay are scheduled.
    pub(super) channel: Option<ChannelId>,
    pub(super) counters: MediumCounters,
    pub(super) config: MediumConfig,
    pub(super) place: FrameLocation,
    /// The time at which the last queued packet finishes transmission.
    busy_until: SimTime,
    /// The load of [bulk transfers](super::Network::reserve_bulk), once there has been one.
    pub(super) bulk: Option<Box<BulkLoad>>,
    /// The arrival time of the most recently sent packet. The next packet may not arrive earlier
    /// than this, so that jitter cannot reorder packets.
    last_arrival: SimTime,
    rngs: Option<Box<MediumRngs>>,
}

/// The random streams of a medium.
#[derive(Clone, Debug)]
struct MediumRngs {
    loss: RngStream,
    duplicate: RngStream,
    reorder: RngStream,
    delay: RngStream,
    jitter: RngStream,
}

/// The outcome of sending one packet: whether the packet is dropped, delayed or duplicated. The
/// outcome depends on the medium's random effects and on the active fault rules.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) struct PacketFate {
    /// The reason for dropping the packet, or `None` if it is not dropped.
    pub(super) dropped: Option<DropCause>,
    /// Additional delay for the packet.
    pub(super) extra_delay: SimDuration,
    /// Whether the packet is sent twice.
    pub(super) duplicate: bool,
}

impl PacketFate {
    pub(super) const PASS: PacketFate =
        PacketFate { dropped: None, extra_delay: SimDuration::ZERO, duplicate: false };
}

/// The arrival time of a packet.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Arrival {
    /// The packet arrives after the medium's fixed delay.
    Fixed,
    /// The packet arrives at the given time.
    At(SimTime),
    /// The packet is dropped because the queue is full.
    QueueFull,
}

impl Handle for Medium {
    fn rebind(&mut self, cloner: &mut Cloner) {
        if let Some(MediumRngs { loss, duplicate, reorder, delay, jitter }) =
            self.rngs.as_deref_mut()
        {
            for stream in [loss, duplicate, reorder, delay, jitter] {
                stream.rebind(cloner);
            }
        }
    }
}

impl Medium {
    /// Creates a medium. `path`, such as `link/wan/forward`, is the common prefix of the names of
    /// the medium's random streams.
    pub(super) fn new(
        config: MediumConfig,
        place: FrameLocation,
        streams: &RngFactory,
        path: &str,
    ) -> Medium {
        let (delay_min, delay_max) = config.delay;
        let is_fixed = delay_min == delay_max && config.jitter.is_zero();
        let odds = [config.loss, config.duplicate, config.reorder];
        let quiet = odds.iter().all(|o| o.is_never());
        let stream = |what: &str| streams.stream(&format!("{path}/{what}"));
        let rngs = (!quiet || !is_fixed).then(|| {
            Box::new(MediumRngs {
                loss: stream("loss"),
                duplicate: stream("duplicate"),
                reorder: stream("reorder"),
                delay: stream("delay"),
                jitter: stream("jitter"),
            })
        });
        Medium {
            epoch: 0,
            up: true,
            plain: quiet && is_fixed && config.bandwidth_bits_per_s.is_none(),
            channel: None,
            counters: MediumCounters::default(),
            config,
            place,
            busy_until: SimTime::ZERO,
            bulk: None,
            last_arrival: SimTime::ZERO,
            rngs,
        }
    }

    /// Returns `true` if all packets take the same time to cross the medium.
    pub(super) fn has_fixed_delay(&self) -> bool {
        let (delay_min, delay_max) = self.config.delay;
        delay_min == delay_max
            && self.config.jitter.is_zero()
            && self.config.bandwidth_bits_per_s.is_none()
    }

    /// Brings the medium up or down. Packets in flight are lost when it goes down.
    pub(super) fn set_up(&mut self, up: bool, now: SimTime) {
        if self.up && !up {
            self.epoch = self.epoch.wrapping_add(1);
            self.busy_until = now;
            self.last_arrival = now;
        }
        self.up = up;
    }

    /// Draws random loss, duplication and reordering for one packet.
    pub(super) fn draw_fate(&mut self) -> PacketFate {
        let Some(rng) = &mut self.rngs else { return PacketFate::PASS };
        let mut fate = PacketFate::PASS;
        if rng.loss.bernoulli(self.config.loss) {
            fate.dropped = Some(DropCause::Loss);
            return fate;
        }
        fate.duplicate = rng.duplicate.bernoulli(self.config.duplicate);
        if rng.reorder.bernoulli(self.config.reorder) {
            fate.extra_delay = self.config.reorder_extra;
            self.counters.reordered += 1;
        }
        fate
    }

    /// Queues a packet of `bytes` bytes sent at `now`, and returns its arrival time including the
    /// `extra` delay.
    pub(super) fn arrival(&mut self, now: SimTime, bytes: u32, extra: SimDuration) -> Arrival {
        let mut leaves = now;
        if let Some(bits_per_s) = self.config.bandwidth_bits_per_s {
            let waiting = self.queue_bytes(now) + u64::from(bytes);
            if waiting > self.config.queue_bytes_max {
                return Arrival::QueueFull;
            }
            self.counters.queue_bytes_peak = self.counters.queue_bytes_peak.max(waiting);
            let sending = u64::from(bytes) * 8 * 1_000_000_000 / bits_per_s;
            leaves = self.busy_until.max(now) + SimDuration(sending);
            self.busy_until = leaves;
        }
        let (low, high) = self.config.delay;
        let mut delay = low;
        if low != high
            && let Some(rng) = &mut self.rngs
        {
            delay = SimDuration(rng.delay.between(low.0, high.0));
        }
        if self.config.jitter.is_zero() {
            if extra.is_zero() && self.channel.is_some() {
                return Arrival::Fixed;
            }
            return Arrival::At(leaves + delay + extra);
        }
        if let Some(rng) = &mut self.rngs {
            delay += SimDuration(rng.jitter.between(0, self.config.jitter.0));
        }
        // Jitter alone never reorders packets; only the extra delay can.
        let arrives = (leaves + delay).max(self.last_arrival);
        self.last_arrival = arrives;
        Arrival::At(arrives + extra)
    }

    /// Adds to `trip` what the medium is expected to do to a small packet that is sent at `now`.
    pub(super) fn degrade(&self, trip: &mut RoundTrip, now: SimTime) {
        let MediumConfig { delay: (least, most), jitter, loss, queue_bytes_max, .. } = self.config;
        trip.lose(loss);
        trip.is_congested |= self.queue_bytes(now) > queue_bytes_max / 2;
        trip.least_time += least;
        trip.most_time += most + jitter + self.busy_until.since(now);
    }

    /// Returns the number of queued bytes, computed from the time until the medium is idle.
    fn queue_bytes(&self, now: SimTime) -> u64 {
        let bits_per_s = self.config.bandwidth_bits_per_s.unwrap_or(0);
        let wait = self.busy_until.since(now).0;
        (u128::from(wait) * u128::from(bits_per_s) / 8_000_000_000) as u64
    }
}
