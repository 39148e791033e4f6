//! The `pause` fault: a host freezes, and later resumes where it stopped.

use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, keyword};
use crate::runtime::action_context::ActionContext;
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::{HostId, HostState};

const PAUSED: &str = "paused";

pub(super) const PAUSE: Keyword<Fault> = keyword(
    key(
        "pause",
        Kind::Hosts,
        "Pauses hosts, which later resume with their state intact. A host that is off or booting \
         is paused when it comes up.",
    ),
    "A virtual machine is snapshotted or migrated, or a server swaps so heavily that it stops \
     responding. The computer is unaware of the pause, but its peers may have timed out in the \
     meantime.",
    |builder, entry| {
        let hosts = builder.target(&entry.node)?;
        let description = builder.describer().clause(&hosts, ["is paused", "are paused"]);
        let fault = Fault::new(description, |hit, context| {
            hit.stops_hosts = true;
            hit.for_each_host(context, pause_or_resume)
        });
        Some(Fault { hosts: Some(hosts), ..fault }.needs_power())
    },
);

fn pause_or_resume(host: HostId, begins: bool, context: &mut ActionContext<'_>) {
    if !context.hold(host, PAUSED, 0, begins) {
        return;
    }
    let state = context.world.host(host).state();
    if !begins {
        context.state.to_pause.remove(&host);
        context.world.resume(host, context.sched);
        if context.state.is_off_duty(host) {
            context.world.shut_down(host, context.sched);
        }
    } else if matches!(state, HostState::On | HostState::Paused) {
        context.world.pause(host, context.sched);
    } else {
        context.state.to_pause.insert(host);
    }
}
