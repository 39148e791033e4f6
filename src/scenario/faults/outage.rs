//! The code shared by the crash, power cut, reboot and wipe faults: hosts go down, and boot again
//! when the fault ends.

use super::*;
use winstorm_base::SimDuration;
use winstorm_sim::StopKind;

/// The default time that a host stays down during a reboot. This covers the power-on self-test and
/// loading the system. The host's normal boot time follows it.
const REBOOT_TAKES: SimDuration = SimDuration::from_secs(60);

/// Creates a fault that stops the hosts named by `entry`. `how` is the kind of stop, such as a
/// crash or a power cut. `description` is the phrase that follows the host names in the fault's
/// description, such as "loses power".
pub(super) fn outage(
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
    let usual_length = (how == StopKind::ShutDown).then_some(REBOOT_TAKES);
    let fault = Fault { hosts: Some(hosts), default_duration: usual_length, ..fault };
    // A host can lose its disk even while it is off.
    Some(if how == StopKind::Wipe { fault } else { fault.needs_power() })
}
