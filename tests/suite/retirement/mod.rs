//! Tests that predictions about retiring WINS are right for real files, or say that they may not be.

mod checklist;
mod commands;
mod linux_checklist;
mod origins;
mod partner_checklist;
mod pauses;
mod samba_wins;
mod side_effects;
mod uncertainty;
mod verification;
mod waits;
mod zone_times;
