//! What a crash, a power cut, a restart and a wipe have in common: hosts are down, and start again when it is
//! over.

use super::*;
use winstorm_base::SimDuration;
use winstorm_sim::Death;

/// How long a restart keeps a host down where the scenario does not say it: power-on self test and loading,
/// on top of the boot time.
const REBOOT_TAKES: SimDuration = SimDuration::from_secs(60);

/// An outage of the hosts that an entry names.
pub(super) fn outage(
    build: &mut Build<'_>,
    entry: &Entry,
    how: Death,
    says: &str,
) -> Option<Fault> {
    let hosts = build.target(&entry.node)?;
    let says = format!("{} {says}", build.words().target(&hosts));
    let fault = Fault::new(says, move |hit, stage| {
        hit.silences_hosts(stage.world);
        for &host in &hit.hosts {
            if hit.until.is_some() {
                stage.keep_down(host);
            }
            match how {
                Death::ShutDown => stage.world.shut_down(host.id(), stage.sched),
                how => stage.world.kill(host.id(), how, stage.sched),
            }
        }
        Undo::by(|hit, stage| hit.hosts.iter().for_each(|&host| stage.let_up(host)))
    });
    let usual_length = (how == Death::ShutDown).then_some(REBOOT_TAKES);
    let fault = Fault { hosts: Some(hosts), usual_length, ..fault };
    // The disk of a machine that is off can be lost all the same.
    Some(if how == Death::Wipe { fault } else { fault.needs_power() })
}
