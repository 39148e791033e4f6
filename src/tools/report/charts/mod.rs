//! The contents, layout and drawing of charts.

pub(crate) mod browse_lists;
pub(crate) mod canvas;
pub(crate) mod chart;
pub(crate) mod client_outages;
pub(crate) mod draw;
pub(crate) mod overview;
pub(crate) mod panels;
mod paths;
mod pixels;
pub(crate) mod strips;
pub(crate) mod ticks;
pub(crate) mod waits;
