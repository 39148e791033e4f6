//! Challenges, which ask the holder of a name whether it still uses the name (RFC 1002 5.1.4.1,
//! Q173519).
//!
//! Each stored address is queried in turn by unicast until one responds. A response, or silence
//! from all addresses, ends the challenge. The stored record is then read again, because it may
//! have changed in the meantime. The same table tracks release demands, whose responses do not
//! matter.
//!
//! At most `challenges_max` challenges run at a time, and a request that is already waiting is not
//! accepted twice. A challenge for a replica waits until there is room.

use super::exchanges::{Cause, Exchange};
use super::reply::NameRequest;
use crate::machines::wins::core::{ChallengeOutcome, Ctx, ReplicaChallenge};
use crate::machines::wins::events::WinsEvent;
use crate::machines::wins::io::{EventSubject, Observation, WinsOutput};
use crate::machines::wins::record::is_host_address;
use crate::machines::wins::security::policy::ChangeSource;
use crate::machines::wins::server::WinsServer;
use std::net::{Ipv4Addr, SocketAddrV4};
use winstorm_base::{Limit, Now, Outbox, SimDuration};
use winstorm_wire::name_service::{
    NamePacket, NbFlags, NodeType, Opcode, PORT, Rcode, TYPE_NB, compose,
};

/// The limit on release demands, which keeps a partner's replicas from using up the transaction IDs.
const DEMANDS_LIMIT: Limit = Limit {
    max: 256,
    unit: "outstanding release demands",
    effect: "further hosts are not told that they have lost a name",
    source: None,
};
/// Maximum number of challenges in progress, whatever the profile allows. Every challenge and
/// release demand needs its own 16-bit transaction ID.
const CHALLENGES_MAX: usize = (1 << 16) - DEMANDS_LIMIT.max;
/// Number of times a release demand is sent. The tries are half a second apart, as observed on
/// W2K3.
const DEMAND_TRIES: u8 = 3;
const DEMAND_INTERVAL: SimDuration = SimDuration::from_millis(500);
/// Maximum number of times the challenge interval doubles, to prevent overflow.
const DOUBLINGS_MAX: u32 = 16;

impl WinsServer {
    /// Starts asking the current holder of the requested name whether it still uses the name, and
    /// tells the requesting client to wait (WACK). Drops the request if too many challenges are in
    /// progress.
    pub(crate) fn challenge_for(
        &mut self,
        request: NameRequest,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        if self.room_for_challenges() == 0 {
            self.core.observe(Observation::ChallengesFull, out);
            return Ctx { core: &mut self.core, now, out }.drop_request(&request);
        }
        let stored = self.core.names.get(&request.name, &request.scope);
        let stored = stored.expect("only the holder of a stored record is challenged");
        let holders = stored.live_members(self.core.own, now.wall);
        let addresses: Vec<Ipv4Addr> = holders.map(|member| member.address).collect();
        // No WACK is needed if there is no address to challenge, or if the client is already waiting.
        if !request.was_challenged && addresses.iter().any(|&address| is_host_address(address)) {
            Ctx { core: &mut self.core, now, out }.answer_wack(&request, addresses.len());
        }
        self.begin(Cause::Request(request), addresses, now, out);
    }

    /// Starts the challenges and release demands that replication has requested.
    ///
    /// The number of each that can be in progress is limited. Excess challenges stay queued,
    /// whereas excess release demands are discarded.
    pub(crate) fn begin_wanted(&mut self, now: Now, out: &mut Outbox<WinsOutput>) {
        if self.core.challenges_wanted.is_empty() && self.core.demands_wanted.is_empty() {
            return;
        }
        let count = self.room_for_challenges().min(self.core.challenges_wanted.len());
        let batch: Vec<ReplicaChallenge> = self.core.challenges_wanted.drain(..count).collect();
        for wanted in batch {
            let addresses = wanted.addresses.clone();
            self.begin(Cause::Replica(wanted), addresses, now, out);
        }
        for demand in std::mem::take(&mut self.core.demands_wanted) {
            if self.challenges.demands < DEMANDS_LIMIT.max {
                let name = demand.name;
                let address = demand.address;
                self.core.observe(Observation::ReleaseDemanded { name, address }, out);
                self.begin(Cause::Demand(demand), vec![address], now, out);
            } else {
                self.core.observe(Observation::LimitReached(&DEMANDS_LIMIT), out);
            }
        }
    }

    /// Returns the number of further challenges that may be started.
    fn room_for_challenges(&self) -> usize {
        self.core.profile.challenges_max.min(CHALLENGES_MAX).saturating_sub(self.challenges.len())
    }

    /// Starts a challenge or release demand that contacts `addresses` in order.
    fn begin(
        &mut self,
        cause: Cause,
        mut addresses: Vec<Ipv4Addr>,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        let (&name, scope) = cause.name();
        let initial_version =
            self.core.names.get(&name, scope).map(|record| (record.owner, record.version));
        if !matches!(cause, Cause::Demand(_)) {
            self.core.observe(Observation::ChallengeBegan { name }, out);
        }
        // Clients also register 0.0.0.0. No host can answer there, and a packet sent to it may loop
        // back to the sender, which would then defend the name forever.
        addresses.retain(|&address| is_host_address(address));
        addresses.reverse();
        let tried = Vec::new();
        let deadline = now.time;
        let exchange = Exchange { cause, initial_version, addresses, tried, tries: 0, deadline };
        let id = self.challenges.insert(exchange);
        self.ask(id, now, out);
    }

    /// Sends the next query or demand to the current address and sets its deadline. If no address
    /// is left, ends the exchange with the name free.
    fn ask(&mut self, id: u16, now: Now, out: &mut Outbox<WinsOutput>) {
        let profile = &self.core.profile;
        let exchange = self.challenges.by_id.get_mut(&id).expect("the exchange is in progress");
        let Some(&address) = exchange.addresses.last() else {
            return self.conclude(id, ChallengeOutcome::Free, now, out);
        };
        let (name, scope) = exchange.cause.name();
        let bytes = out.write(|buf| match &exchange.cause {
            Cause::Demand(demand) => {
                let nb_flags = NbFlags::new(demand.group, NodeType::B);
                let claim =
                    compose::Claim { id, name, scope, nb_flags, address, ttl: 0, broadcast: false };
                compose::release(&claim, buf);
            }
            _ => compose::challenge(id, name, scope, buf),
        });
        let to = SocketAddrV4::new(address, PORT);
        out.push(WinsOutput::Send { to, bytes, after_commit: false });
        let doublings = u32::from(exchange.tries).min(DOUBLINGS_MAX);
        let wait = match exchange.cause {
            Cause::Demand(_) => DEMAND_INTERVAL,
            _ if profile.challenge_doubles => profile.challenge_interval * (1 << doublings),
            _ => profile.challenge_interval,
        };
        exchange.tries = exchange.tries.saturating_add(1);
        self.challenges.by_deadline.remove(&(exchange.deadline, id));
        exchange.deadline = now.time + wait;
        self.challenges.by_deadline.insert((exchange.deadline, id));
    }

    /// Handles expired deadlines by retrying, moving to the next address or concluding the
    /// challenge.
    pub(crate) fn challenge_deadlines(&mut self, now: Now, out: &mut Outbox<WinsOutput>) {
        while let Some(&(at, id)) = self.challenges.by_deadline.first()
            && at <= now.time
        {
            let tries = self.core.profile.challenge_tries.max(1);
            let exchange = self.challenges.by_id.get_mut(&id).expect("a deadline has its exchange");
            let is_demand = matches!(exchange.cause, Cause::Demand(_));
            let limit = if is_demand { DEMAND_TRIES } else { tries };
            if exchange.tries >= limit {
                exchange.tried.extend(exchange.addresses.pop());
                exchange.tries = 0;
            }
            self.ask(id, now, out);
        }
    }

    /// Handles a response, which may belong to a challenge or a release demand. A response that
    /// matches no transaction is logged and discarded.
    pub(crate) fn response(
        &mut self,
        packet: &NamePacket<'_>,
        from: SocketAddrV4,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        let id = packet.id;
        let opcode = packet.flags.opcode();
        let stray = |out| {
            let about = EventSubject::packet(packet, from);
            self.core.log_about(WinsEvent::StrayChallengeAnswer, about, out);
        };
        let Some(exchange) = self.challenges.answered_by(id, *from.ip()) else { return stray(out) };
        if matches!(exchange.cause, Cause::Demand(_)) {
            if opcode == Opcode::Release {
                self.challenges.remove(id);
            }
            return;
        }
        match challenge_outcome(exchange, packet) {
            Some(outcome) => self.conclude(id, outcome, now, out),
            None => stray(out),
        }
    }

    /// Returns `true` if the datagram `bytes` from `source` is a response that would end a pending
    /// challenge.
    pub fn ends_challenge(&self, source: Ipv4Addr, bytes: &[u8]) -> bool {
        let Ok(packet) = NamePacket::decode(bytes) else { return false };
        packet.flags.is_response()
            && self.challenges.answered_by(packet.id, source).is_some_and(|exchange| {
                !matches!(exchange.cause, Cause::Demand(_))
                    && challenge_outcome(exchange, &packet).is_some()
            })
    }

    /// Ends a challenge and passes its outcome to the registration or replica that caused it. If
    /// the stored record changed during the challenge, the outcome is replaced with `Changed`.
    fn conclude(
        &mut self,
        id: u16,
        outcome: ChallengeOutcome,
        now: Now,
        out: &mut Outbox<WinsOutput>,
    ) {
        let Exchange { cause, initial_version, .. } = self.challenges.remove(id);
        if matches!(cause, Cause::Demand(_)) {
            return;
        }
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        let (&name, scope) = cause.name();
        let held = matches!(outcome, ChallengeOutcome::Held { .. });
        ctx.observe(Observation::ChallengeEnded { name, held });
        let current = ctx.core.names.get(&name, scope).map(|record| (record.owner, record.version));
        let outcome = if current == initial_version { outcome } else { ChallengeOutcome::Changed };
        match cause {
            Cause::Request(request) if current != initial_version && ctx.core.guard.is_some() => {
                self.judge_again(request, now, out)
            }
            Cause::Request(request) => ctx.challenge_answered(&request, outcome),
            Cause::Replica(challenge) => self.replication.challenge_ended(challenge, outcome, ctx),
            Cause::Demand(_) => {}
        }
    }

    /// Judges `request` by a record that has changed during its challenge.
    fn judge_again(&mut self, request: NameRequest, now: Now, out: &mut Outbox<WinsOutput>) {
        self.core.source = ChangeSource::Client(*request.from.ip());
        let ctx = &mut Ctx { core: &mut self.core, now, out };
        let Some(request) = ctx.register(request, false) else { return };
        let stored = ctx.core.names.get(&request.name, &request.scope);
        if stored.is_some_and(|record| record.owner == ctx.core.own) {
            // Another host has just registered the name here.
            ctx.answer(&request, Rcode::Active);
        } else if request.was_challenged {
            // The client does not wait for a third challenge, and a refusal would make it give up the name.
            ctx.drop_request(&request);
        } else {
            // The replica may hold an earlier address of the same host.
            self.challenge_for(NameRequest { was_challenged: true, ..request }, now, out);
        }
    }
}

/// Returns the outcome that the response `packet` gives to the challenge `exchange`, or `None` if
/// the response is invalid or has another name or opcode.
fn challenge_outcome(exchange: &Exchange, packet: &NamePacket<'_>) -> Option<ChallengeOutcome> {
    let answer = packet.answer.as_ref()?;
    let (name, scope) = answer.name.as_ref()?;
    if packet.flags.opcode() != Opcode::Query || (name, scope) != exchange.cause.name() {
        return None;
    }
    match packet.flags.rcode() {
        Rcode::Ok if answer.rr_type == TYPE_NB && answer.rdata.len() >= 6 => {
            let addresses = answer.entries().map(|entry| entry.address).collect();
            Some(ChallengeOutcome::Held { addresses })
        }
        Rcode::Ok => None,
        _ => Some(ChallengeOutcome::Free),
    }
}
