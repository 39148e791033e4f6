//! The lanes and state tables of programs.

use crate::host::events::{ProgramEvent, log_of};
use crate::host::program::SERVICE;
use crate::keys::plan::program_of;
use winstorm_scenario::HostView;
use winstorm_scenario::metrics::{LaneMarker, LaneTone, StateTables};
use winstorm_sim::{HostEventKind, ProgramState};

/// The number of a program's latest lines that its state table shows.
const LINES_SHOWN: usize = 20;

pub(crate) fn lane(event: &HostEventKind<'_>, view: &HostView<'_>, out: &mut dyn LaneMarker) {
    let Some(event) = event.protocol_event() else { return };
    let program = program_of(view.plan, view.me).expect("only programs emit these events");
    let (tone, state) = match event {
        ProgramEvent::Started => (LaneTone::Serving, "running"),
        ProgramEvent::Ended if program.every.is_some() => return out.set_host_state(SERVICE, None),
        ProgramEvent::Ended => (LaneTone::Troubled, "not running"),
        ProgramEvent::Failed(_) => (LaneTone::Troubled, "failed"),
        ProgramEvent::Bound(_)
        | ProgramEvent::Refused(_)
        | ProgramEvent::Logged(_)
        | ProgramEvent::Undelivered(..) => return,
    };
    out.set_host_state(SERVICE, Some((tone, format!("{} {state}", program.title))));
}

pub(crate) fn state(view: &HostView<'_>, out: &mut StateTables) {
    let Some(program) = program_of(view.plan, view.me) else { return };
    let runs = view.host().process_state(SERVICE) == ProgramState::Running;
    out.row(
        ("external programs", &["program", "state"]),
        &[&program.title, &if runs { "running" } else { "not running" }],
    );
    let log = log_of(view.me, view.world);
    for (at, line) in log.iter().rev().take(LINES_SHOWN) {
        out.row(("latest program output", &["time", "line"]), &[at, line]);
    }
}
