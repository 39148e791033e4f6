//! Reads the parts of the network that a fault names, with a random selection such as `one of line-*`.

use super::names::quantity;
use super::{NetworkPart, PlanBuilder};
use crate::plan::choice::PartChoice;
use crate::plan::facts::AffectedPart;
use crate::world::target::Selection;
use winstorm_language::document::{Item, text_node};
use winstorm_sim::net::{Carrier, LinkId, RouterId, SubnetId};

impl PlanBuilder<'_> {
    /// Splits a prefix such as `one of` from `node`. Returns the selection, and the names of its candidates.
    pub(crate) fn split_selection(&mut self, node: &Item) -> (Selection, Item) {
        for item in node.items() {
            let Some(text) = item.text().filter(|text| !self.entity_kinds.contains_key(*text))
            else {
                continue;
            };
            let (selection, rest) = quantity(text);
            if selection == Selection::All {
                continue;
            }
            if node.items().len() > 1 {
                self.report_error(
                    item.span,
                    "a random selection cannot be combined with other items in an array",
                );
            }
            return (selection, text_node(rest.trim(), item.span));
        }
        (Selection::All, node.clone())
    }

    /// Reads the parts of one `kind` that a fault names in `node`. Returns their indices in the plan, in the
    /// order of the choice's candidates.
    pub(crate) fn choice_of_parts(
        &mut self,
        node: &Item,
        kind: NetworkPart,
    ) -> (Vec<u32>, PartChoice) {
        let (selection, names) = self.split_selection(node);
        let indices = match kind {
            NetworkPart::Link => {
                self.target_links(&names).0.into_iter().map(|link| link.0).collect()
            }
            NetworkPart::Subnet | NetworkPart::Router => self.network_parts_in(&names, kind),
        };
        let plan = &self.plan;
        let candidate = |&index: &u32| match kind {
            NetworkPart::Subnet => {
                (plan.subnets[index as usize].name.clone(), AffectedPart::Subnet(SubnetId(index)))
            }
            NetworkPart::Router => (
                plan.routers[index as usize].name.clone(),
                AffectedPart::Carrier(Carrier::Router(RouterId(index))),
            ),
            NetworkPart::Link => (
                plan.links[index as usize].name.clone(),
                AffectedPart::Carrier(Carrier::Link(LinkId(index))),
            ),
        };
        let candidates = indices.iter().map(candidate).collect();
        (indices, PartChoice::new(selection, candidates))
    }
}
