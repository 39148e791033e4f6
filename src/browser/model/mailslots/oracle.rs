//! An oracle that names the datagram that caused a verdict.

use super::metrics::DatagramEvent;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{Oracle, OracleSink};
use winstorm_sim::{HostEvent, World};

pub(super) struct DatagramOracle;

impl Oracle for DatagramOracle {
    fn on_event(&mut self, _: &HostEvent<'_>, _: &World, _: &mut dyn OracleSink) {}

    fn end(&mut self, _: SimTime, _: &World, _: &mut dyn OracleSink) -> Vec<ExpectationResult> {
        Vec::new()
    }

    fn cause(&self, host_event: &HostEvent<'_>, host: &str) -> Option<String> {
        let event: &DatagramEvent = host_event.kind.protocol_event()?;
        Some(format!("{host} {}", event.description()))
    }
}
