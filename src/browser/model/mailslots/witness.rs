//! An oracle that names the datagram that caused a verdict.

use super::watch::DatagramNews;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{Audience, Witness};
use winstorm_sim::{Happening, World};

pub(super) struct DatagramWitness;

impl Witness for DatagramWitness {
    fn happened(&mut self, _: &Happening<'_>, _: &World, _: &mut dyn Audience) {}

    fn end(&mut self, _: SimTime, _: &World, _: &mut dyn Audience) -> Vec<ExpectationResult> {
        Vec::new()
    }

    fn cause(&self, happening: &Happening<'_>, host: &str) -> Option<String> {
        happening.what.news().map(|news: &DatagramNews| format!("{host} {}", news.says()))
    }
}
