//! The map of a network, as the view, `report.html` and the image files draw it.
//!
//! [`nodes`] decides what is on the map, [`places`] arranges it with the help of [`rows`] or [`layout`],
//! and [`image`] draws it into a file. The pages draw the same places with
//! `src/tools/web/shared/NetworkMap.tsx`.
//!
//! The nodes, their order and their places depend only on the network, never on the faults, so nothing
//! moves when a fault is added.

mod image;
mod layout;
mod nodes;
mod places;
mod rows;

pub(super) use image::{diagrams, picture};
pub(super) use nodes::{Node, SUBNETS_MAX};
pub(super) use places::MapLayout;

use crate::charts::canvas::Point;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::FaultSpan;

/// The parts of a network, and the ways in which they can be drawn.
pub(crate) struct Map {
    pub nodes: Vec<Node>,
    /// The network, followed by the replication partners of each protocol that has any.
    ///
    /// Replication has its own layout because its shape is independent of the network's: a ring of
    /// servers is often built on a star of links.
    pub layouts: Vec<MapLayout>,
}

impl Map {
    /// Returns the map of `plan`, whose nodes refer by index to the `faults` that act on them.
    pub(super) fn new(plan: &Plan, faults: &[FaultSpan]) -> Map {
        Map::within(layout::AREA.into(), plan, faults)
    }

    /// Like [`Map::new`], but a small network tries to fit into `area`, which is in pixels.
    fn within(area: Point, plan: &Plan, faults: &[FaultSpan]) -> Map {
        let mut topologies = Vec::new();
        for plugin in plan.plugins.iter() {
            topologies.push((plugin.reporting.topology)(plan));
        }
        let graph = nodes::Graph::new(plan, &topologies, faults);
        let mut layouts = vec![places::network(&graph.nodes, area)];
        for topology in &topologies {
            let flows = graph.flows(topology);
            if !flows.is_empty() {
                layouts[0].arrows.extend(&flows);
                layouts.push(places::replication(topology.title, graph.nodes.len(), flows));
            }
        }
        Map { nodes: graph.nodes, layouts }
    }
}
