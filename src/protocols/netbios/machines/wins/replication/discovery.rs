//! Partner discovery by multicast (MS-WINSRA 3.4; Q135922: `McastIntvl`, `McastTtl`,
//! `UseSelfFndPnrs`).
//!
//! A server announces itself when it starts, at every interval, and when it stops. With
//! `UseSelfFndPnrs`, each announced address becomes a push and pull partner. A partner that was
//! discovered this way is removed when it announces its shutdown.

use super::{PartnerState, Replication};
use crate::machines::wins::core::Ctx;
use crate::machines::wins::io::WinsOutput;
use crate::machines::wins::partners::Partner;
use crate::machines::wire::discovery::{Announcement, GROUP, PORT};
use std::net::SocketAddrV4;
use winstorm_base::{Limit, SimDuration, TimerPhase};

/// The limit on the discovered partners of a real server, to which any host can send announcements.
///
/// The value is the limit on configured partners before 4.0 SP4 (Q191428).
pub const DISCOVERED_PARTNERS: Limit = Limit {
    max: 30,
    unit: "discovered partners",
    effect: "further announcements are ignored",
    source: None,
};
/// The pull interval for discovered partners. The Windows value is not public; its administration
/// tool suggests half an hour for configured partners.
const INTERVAL: SimDuration = SimDuration::from_mins(30);

impl Replication {
    /// Announces that this server is up or going down, if multicast is enabled, and schedules the
    /// next announcement according to `phase`.
    pub(super) fn announce(&mut self, up: bool, phase: TimerPhase, ctx: &mut Ctx<'_>) {
        let Some(settings) = ctx.core.profile.multicast else { return };
        let announcement = Announcement { up, addresses: vec![ctx.core.own.address()] };
        let bytes = ctx.out.write(|buf| announcement.encode(buf));
        let to = SocketAddrV4::new(GROUP, PORT);
        ctx.out.push(WinsOutput::Multicast { to, ttl: settings.ttl, bytes });
        let every = settings.interval.max(SimDuration::from_secs(1));
        self.next_announcement = up.then_some(ctx.now.time + phase.first_wait(every));
    }

    /// Adds or removes partners in response to another server's announcement.
    pub(super) fn on_announcement(&mut self, announcement: &Announcement, ctx: &mut Ctx<'_>) {
        if !ctx.core.profile.use_found_partners {
            return;
        }
        for &address in &announcement.addresses {
            if address == ctx.core.own.address() {
                continue;
            }
            match (announcement.up, self.partner_index(address)) {
                (true, None)
                    if !ctx.has_reached(&DISCOVERED_PARTNERS, self.discovered_partners.len()) =>
                {
                    self.discovered_partners.insert(address);
                    self.partners.push(Partner::both_ways(address, INTERVAL));
                    // Servers that have been running for a long time discovered each other long ago.
                    let next_pull = Some(ctx.now.time + ctx.core.timer_phase.first_wait(INTERVAL));
                    self.states.push(PartnerState { next_pull, ..PartnerState::default() });
                    self.enqueue_standard(vec![address]);
                }
                (false, Some(index)) if self.discovered_partners.remove(&address) => {
                    self.partners.remove(index);
                    self.states.remove(index);
                    for job in &mut self.jobs {
                        job.drop_partner(address);
                    }
                }
                _ => {}
            }
        }
        self.advance(ctx);
    }
}
