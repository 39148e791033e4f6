//! Takes the metrics of NetBT clients from the history.

use super::catalogue::{NAMES_REGISTERED, REGISTER_TIME};
use super::recorder::NbtHistory;
use crate::keys::nbt::plan::NbtPlanExt;
use winstorm_base::SimTime;
use winstorm_scenario::View;
use winstorm_scenario::metrics::lookups::SUCCESS;
use winstorm_scenario::metrics::{Heading, Readings};

pub(crate) fn measure(end: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<NbtHistory>() else { return };
    out.under(Heading::NAMES).extend(history.lost.metric(end));
    history.failovers.report(out);
    out.name_servers_answered = history.counts.get(&NAMES_REGISTERED) > 0
        && history.failovers.were_unneeded(view.plan, view.world);
    if history.lookups.has_assumed_a_choice {
        let caveat = "assumes that programs skip dead addresses; see `connections`";
        out.metric_caveats.insert(SUCCESS.named(&[]), caveat.into());
    }
    if view.plan.host_refs().any(|host| view.plan.nbt_of(host).is_some()) {
        history.found.report(view.plan, out);
        let clients = out.under(Heading::CLIENTS);
        clients.extend(REGISTER_TIME.summarize(&[], history.registering.lengths()));
        clients.extend(history.counts.metrics(&[]));
    }
}
