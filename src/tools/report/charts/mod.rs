//! The contents, layout and drawing of charts.

pub(crate) mod axis;
pub(crate) mod browse_lists;
pub(crate) mod canvas;
pub(crate) mod chart;
pub(crate) mod client_outages;
pub(crate) mod draw;
pub(crate) mod overview;
mod paths;
mod pixels;
pub(crate) mod strips;
pub(crate) mod ticks;
mod values;
pub(crate) mod waits;
