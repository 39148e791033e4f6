//! Steps that change who is the primary controller of a domain.

use super::plan::NbtPlanExt;
use super::promised::NameAssignment;
use super::steps::netbios_unavailable;
use super::truth::connects;
use crate::nameserver::model::asked::{NetbiosHostExt, NetbiosWorldExt};
use crate::nbt::Role;
use winstorm_scenario::document::Item;
use winstorm_scenario::grammar::Kind::Ref;
use winstorm_scenario::grammar::key;
use winstorm_scenario::{HostRef, Keyword, PlanBuilder, Step, keyword};
use winstorm_sim::World;
use winstorm_wire::Suffix;

pub(super) const PROMOTE: Keyword<Step> = keyword(
    key("promote", Ref("host"), "A backup controller becomes the primary one."),
    "An administrator promotes it in Server Manager. The primary becomes a backup, unless it is off, stands \
     still or is out of reach: then it comes back as a second primary.",
    |build, entry| {
        let host = controller(build, &entry.node)?;
        let members = build.plan.members_of(build.plan.nbt_of(host)?.domain?);
        let others = Vec::from_iter(members.filter(|&other| other != host));
        let name = build.plan.identity(host).ok()?.domain.with_suffix(Suffix::DOMAIN_MASTER);
        let says = format!("{} becomes the primary controller", build.describer().host(host));
        let why = |host, world: &World| {
            netbios_unavailable(host, world)
                .or(is_primary(host, world).then_some("is the primary already"))
        };
        let step = Step::at_each(&[host], says, why, move |host, stage| {
            for &other in &others {
                let reaches = |(_, _, address)| connects(host, address, stage.now(), stage.world);
                if is_primary(other, stage.world) && stage.world.adapters(other.id()).any(reaches) {
                    stage.world.set_primary_controller(other.id(), false, stage.sched);
                }
            }
            stage.world.set_primary_controller(host.id(), true, stage.sched);
        });
        Some(step.with_fact(NameAssignment(name, false, Ok(host))))
    },
);

pub(super) const DEMOTE: Keyword<Step> = keyword(
    key("demote", Ref("host"), "A primary controller becomes a backup."),
    "The old primary is back from repair, and another has its place.",
    |build, entry| {
        let host = controller(build, &entry.node)?;
        let says = format!("{} becomes a backup controller", build.describer().host(host));
        let why = |host, world: &World| {
            netbios_unavailable(host, world)
                .or((!is_primary(host, world)).then_some("is a backup already"))
        };
        Some(Step::at_each(&[host], says, why, |host, stage| {
            stage.world.set_primary_controller(host.id(), false, stage.sched);
        }))
    },
);

fn is_primary(host: HostRef, world: &World) -> bool {
    world.host(host.id()).is_primary_controller()
}

/// Resolves the host of a step, and reports an error unless it is a domain controller.
fn controller(build: &mut PlanBuilder<'_>, node: &Item) -> Option<HostRef> {
    let host = build.host(node)?;
    let role = build.plan.nbt_of(host).map(|nbt| nbt.role);
    if matches!(role, Some(Role::BackupController | Role::PrimaryController)) {
        return Some(host);
    }
    let message = format!("`{}` is no domain controller", build.plan.name_of(host));
    build.out.refuse(node.span, message, "give it `nbt.role = \"bdc\"`");
    None
}
