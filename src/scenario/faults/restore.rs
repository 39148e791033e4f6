//! The `restore` fault: a host goes down, its local disks return to an earlier image, and it boots
//! again when the fault ends.

use super::*;
use winstorm_sim::StopKind;

pub(super) const RESTORE: Keyword<Fault> = table_keyword(
    key(
        "restore",
        Table(&IMAGE),
        "Cuts the power and returns the local disks to their contents at an earlier time.",
    ),
    "A server is restored from last night's backup, or a virtual machine is reverted to a \
     snapshot. It has forgotten everything that it has done since, but its peers have not.",
    |builder, table| {
        let hosts = builder.target(table.get("on")?);
        let (taken, hosts) = (table.parse("image", values::time)?, hosts?);
        let restored = builder.describer().clause(&hosts, ["is restored", "are restored"]);
        let description = format!("{restored} from an image taken at {}", amounts::clock(taken));
        let fault = Fault::new(description, move |hit, context| {
            if hit.no_effect_reason.is_some() {
                return Undo::NOTHING;
            }
            let undo = outage::stop_hosts(hit, StopKind::PowerCut, context);
            for host in &hit.hosts {
                context.world.restore_image(*host, taken, context.sched);
            }
            undo
        });
        let fault = Fault { hosts: Some(hosts), image_at: Some(taken), ..fault };
        Some(fault.with_no_effect_check(move |hosts, world| {
            hosts.iter().any(|it| !world.has_image(*it, taken)).then_some("not yet imaged")
        }))
    },
);

static IMAGE: Spec = spec(
    "a restore from an image",
    &[
        required_key("on", Hosts, "The hosts that are restored."),
        required_key(
            "image",
            Time,
            "The time at which the image is taken, which must be before the fault begins.",
        ),
    ],
);
