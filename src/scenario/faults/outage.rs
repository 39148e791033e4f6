//! The `crash`, `power_cut`, `reboot` and `wipe` faults: hosts go down, and boot again when the
//! fault ends.

use super::*;
use winstorm_base::SimDuration;
use winstorm_sim::StopKind;

pub(super) const CRASH: Keyword<Fault> = keyword(
    key("crash", Hosts, "The system stops; the disk keeps what it was given."),
    "A server shows a blue screen, or hangs until somebody presses reset. Nobody is told: its \
     names stay registered until others find out.",
    |builder, entry| outage(builder, entry, StopKind::Crash, "crashes"),
);

pub(super) const POWER_CUT: Keyword<Fault> = keyword(
    key("power_cut", Hosts, "Power goes; unflushed writes are lost, kept or torn."),
    "The power fails, or somebody pulls the plug. What the disk had not finished writing is gone, \
     whole or torn.",
    |builder, entry| outage(builder, entry, StopKind::PowerCut, "loses power"),
);

pub(super) const REBOOT: Keyword<Fault> = keyword(
    key("reboot", Hosts, "A clean restart."),
    "An update wants a restart: services end in order, names are given up, and a minute later the \
     machine starts again.",
    |builder, entry| outage(builder, entry, StopKind::ShutDown, "reboots"),
);

pub(super) const WIPE: Keyword<Fault> = keyword(
    key("wipe", Hosts, "A power cut that leaves an empty disk."),
    "A machine is replaced, or installed anew: the same name and address, and nothing on its disk.",
    |builder, entry| outage(builder, entry, StopKind::Wipe, "loses power and its disk"),
);

/// The default time that a host stays down during a reboot. This covers the power-on self-test and
/// loading the system. The host's normal boot time follows it.
const REBOOT_TAKES: SimDuration = SimDuration::from_secs(60);

/// Creates a fault that stops the hosts named by `entry`. `how` is the kind of stop, such as a
/// crash or a power cut. `description` is the phrase that follows the host names in the fault's
/// description, such as "loses power".
fn outage(
    builder: &mut PlanBuilder<'_>,
    entry: &Entry,
    how: StopKind,
    description: &str,
) -> Option<Fault> {
    let hosts = builder.target(&entry.node)?;
    let description = format!("{} {description}", builder.describer().target(&hosts));
    let fault = Fault::new(description, move |hit, context| {
        hit.silences_hosts(context.world);
        for &host in &hit.hosts {
            if hit.until.is_some() {
                context.keep_down(host);
            }
            match how {
                StopKind::ShutDown => context.world.shut_down(host.id(), context.sched),
                how => context.world.kill(host.id(), how, context.sched),
            }
        }
        Undo::by(|hit, context| hit.hosts.iter().for_each(|&host| context.release_down(host)))
    });
    let default_duration = (how == StopKind::ShutDown).then_some(REBOOT_TAKES);
    let fault = Fault { hosts: Some(hosts), default_duration, ..fault };
    // A host can lose its disk even while it is off.
    Some(if how == StopKind::Wipe { fault } else { fault.needs_power() })
}
