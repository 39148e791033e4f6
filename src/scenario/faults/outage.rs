//! The code shared by the crash, power cut, reboot and wipe faults: hosts go down, and boot again
//! when the fault ends.

use super::*;
use winstorm_base::SimDuration;
use winstorm_sim::StopKind;

/// The default downtime of a reboot. It covers the power-on self-test and loading, and is added to
/// the boot time.
const REBOOT_TAKES: SimDuration = SimDuration::from_secs(60);

/// Creates a fault that stops the hosts named by `entry` in the manner `how`. `says` is the verb
/// phrase of its description.
pub(super) fn outage(
    build: &mut PlanBuilder<'_>,
    entry: &Entry,
    how: StopKind,
    says: &str,
) -> Option<Fault> {
    let hosts = build.target(&entry.node)?;
    let says = format!("{} {says}", build.describer().target(&hosts));
    let fault = Fault::new(says, move |hit, stage| {
        hit.silences_hosts(stage.world);
        for &host in &hit.hosts {
            if hit.until.is_some() {
                stage.keep_down(host);
            }
            match how {
                StopKind::ShutDown => stage.world.shut_down(host.id(), stage.sched),
                how => stage.world.kill(host.id(), how, stage.sched),
            }
        }
        Undo::by(|hit, stage| hit.hosts.iter().for_each(|&host| stage.release_down(host)))
    });
    let usual_length = (how == StopKind::ShutDown).then_some(REBOOT_TAKES);
    let fault = Fault { hosts: Some(hosts), default_duration: usual_length, ..fault };
    // A host can lose its disk even while it is off.
    Some(if how == StopKind::Wipe { fault } else { fault.needs_power() })
}
