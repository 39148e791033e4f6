//! The `restore` fault: a host goes down, its local disks return to an earlier image, and it boots
//! again when the fault ends.

use super::outage;
use crate::lower::faults::{RESTORE_KEYWORD, RestoreKeys};
use crate::plan::fault::Fault;
use crate::plugin::keyword::{Keyword, table_keyword};
use crate::runtime::occurrence::Undo;
use crate::wording::amounts;
use winstorm_language::Keys;
use winstorm_language::grammar::{Kind, key};
use winstorm_sim::StopKind;

pub(crate) const RESTORE: Keyword<Fault> = table_keyword(
    key(
        RESTORE_KEYWORD,
        Kind::Table(RestoreKeys::SPEC),
        "Cuts the power and returns the local disks to their contents at an earlier time.",
    ),
    "A server is restored from last night's backup, or a virtual machine is reverted to a \
     snapshot. It has forgotten everything that it has done since, but its peers have not.",
    |builder, table| {
        let keys = RestoreKeys::read(table);
        let hosts = builder.target(keys.on?)?;
        let taken = keys.image?;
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
            hosts.iter().any(|&host| !world.has_image(host, taken)).then_some("not yet imaged")
        }))
    },
);
