//! Selects, lays out and draws charts.

mod browse_lists;
pub(crate) mod canvas;
pub(crate) mod chart;
mod client_outages;
pub(crate) mod draw;
pub(crate) mod focus;
mod overview;
pub(crate) mod panels;
mod paths;
mod pixels;
pub(crate) mod selection;
pub(crate) mod strips;
pub(crate) mod ticks;
