//! Steps that change who is the primary controller of a domain.

use super::plan::NbtPlanExt;
use super::steps::netbios_unavailable;
use crate::host::operations::{NetbiosHostExt, NetbiosWorldExt, connects};
use crate::keys::assignments::{Assignee, NameAssignment};
use crate::machines::nbt::Role;
use winstorm_language::document::Item;
use winstorm_language::grammar::Kind::Ref;
use winstorm_language::grammar::key;
use winstorm_scenario::{Keyword, PlanBuilder, Step, keyword};
use winstorm_sim::{HostId, World};
use winstorm_wire::Suffix;

pub(super) const PROMOTE: Keyword<Step> = keyword(
    key("promote", Ref("host"), "Promotes a backup domain controller to primary."),
    "An administrator promotes the controller in Server Manager. The old primary is demoted, \
     unless it is off, paused or unreachable; in that case it comes back as a second primary.",
    |builder, entry| {
        let host = controller(builder, &entry.node)?;
        let members = builder.plan.members_of(builder.plan.nbt_of(host)?.domain?);
        let others = Vec::from_iter(members.filter(|&other| other != host));
        let name = builder.plan.identity(host).ok()?.domain.with_suffix(Suffix::DOMAIN_MASTER);
        let description =
            format!("{} becomes the primary domain controller", builder.describer().host(host));
        let why = |host, world: &World| {
            netbios_unavailable(host, world)
                .or(is_primary(host, world).then_some("is already the primary domain controller"))
        };
        let step = Step::at_each(&[host], description, why, move |host, context| {
            for &other in &others {
                let reaches =
                    |(_, _, address)| connects(host, address, context.now(), context.world);
                if is_primary(other, context.world) && context.world.adapters(other).any(reaches) {
                    context.world.set_primary_controller(other, false, context.sched);
                }
            }
            context.world.set_primary_controller(host, true, context.sched);
        });
        Some(step.with_fact(NameAssignment { name, group: false, holder: Assignee::Host(host) }))
    },
);

pub(super) const DEMOTE: Keyword<Step> = keyword(
    key("demote", Ref("host"), "Demotes a primary domain controller to backup."),
    "The old primary returns from repair after another controller has been promoted.",
    |builder, entry| {
        let host = controller(builder, &entry.node)?;
        let description =
            format!("{} becomes a backup domain controller", builder.describer().host(host));
        let why = |host, world: &World| {
            netbios_unavailable(host, world)
                .or((!is_primary(host, world)).then_some("is already a backup domain controller"))
        };
        Some(Step::at_each(&[host], description, why, |host, context| {
            context.world.set_primary_controller(host, false, context.sched);
        }))
    },
);

fn is_primary(host: HostId, world: &World) -> bool {
    world.host(host).is_primary_controller()
}

/// Resolves the host of a step, and reports an error unless it is a domain controller.
fn controller(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<HostId> {
    let host = builder.host(node)?;
    let role = builder.plan.nbt_of(host).map(|nbt| nbt.role);
    if matches!(role, Some(Role::BackupController | Role::PrimaryController)) {
        return Some(host);
    }
    let message = format!("`{}` is not a domain controller", builder.plan.name_of(host));
    builder.out.refuse(node.span, message, "add `nbt.role = \"bdc\"` to the host");
    None
}
