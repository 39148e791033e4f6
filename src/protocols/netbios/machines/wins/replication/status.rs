//! A read-only summary of the state of each replication partner, for display.

use super::samba::SambaSigns;
use super::{FailedPulls, Replication};
use crate::machines::wins::partners::{Partner, PullPartner};
use winstorm_base::SimTime;

/// The state of replication with one partner. It covers the time since the service started or its
/// partners were last changed.
#[derive(Copy, Clone, Debug)]
pub struct PartnerStatus<'a> {
    /// The partner's address and settings.
    pub partner: &'a Partner,
    /// The time at which the last successful pull ended, whether it was scheduled, requested by an
    /// administrator or caused by a notification.
    pub last_success: Option<SimTime>,
    /// The time of the last communication failure, in a pull or a notification.
    pub last_failure: Option<SimTime>,
    /// The pulls that have failed since the last successful one, if any.
    pub failed_pulls: Option<FailedPulls>,
    /// The time of the next periodic pull that will not be skipped, or `None` if none is scheduled.
    pub next_pull: Option<SimTime>,
    /// Whether periodic pulls are skipped until `next_pull`, because the retries were exhausted.
    pub is_suspended: bool,
    /// Whether a pull from the partner is queued or in progress.
    pub is_pulling: bool,
    /// The reason why the partner is not sent static records, if there is one.
    pub statics_withheld: Option<Withholding>,
}

/// A reason to withhold static records from a partner.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Withholding {
    /// The partner is configured with `OnlyDynRecs`.
    OnlyDynamic,
    /// A real server has recognized the partner as Samba, which cannot store them.
    Samba,
}

impl Replication {
    /// Returns the state of each partner, in the order of [`Replication::partners`].
    pub fn partner_statuses(&self) -> impl Iterator<Item = PartnerStatus<'_>> {
        self.partners.iter().zip(&self.states).map(|(partner, state)| {
            let period = partner.pull.as_ref().and_then(PullPartner::period).unwrap_or_default();
            let skipped = period * u64::from(state.intervals_to_skip);
            let is_pulling = self.current.iter().chain(&self.jobs).any(|job| {
                job.to_ask.contains(&partner.address) || job.responded.contains(&partner.address)
            });
            let statics_withheld = if partner.push.as_ref().is_some_and(|push| push.only_dynamic) {
                Some(Withholding::OnlyDynamic)
            } else {
                (state.samba == SambaSigns::Certain).then_some(Withholding::Samba)
            };
            PartnerStatus {
                partner,
                last_success: state.last_success,
                last_failure: state.failed_at.back().copied(),
                failed_pulls: state.failed_pulls,
                next_pull: state.next_pull.map(|at| at + skipped),
                is_suspended: !skipped.is_zero(),
                is_pulling,
                statics_withheld,
            }
        })
    }
}
