//! `--pcap`: writes every frame of a run to one capture file, with an interface for each subnet and
//! link direction.

use std::path::Path;
use std::sync::{Arc, Mutex};
use winstorm_report::files::pcapng::{
    CaptureError, CaptureInterface, CaptureWriter, CapturedPacket,
};
use winstorm_results::saved::{Folder, OutputError, PendingFile};
use winstorm_scenario::Plan;
use winstorm_sim::net::{Capture, Frame, FrameLocation, Station};

/// Name of the capture file in the output folder.
pub(crate) const FILE: &str = "packets.pcapng";

/// A shared handle to the packet capture being written. The simulated network uses one handle to
/// add frames, and the command uses another to finish the file.
pub(crate) struct CaptureFile {
    state: Arc<Mutex<CaptureState>>,
}

struct CaptureState {
    writer: Option<CaptureWriter<PendingFile>>,
    /// The capture interface of each subnet.
    subnets: Vec<CaptureInterface>,
    /// The forward and reverse capture interfaces of each link.
    links: Vec<[CaptureInterface; 2]>,
    failed: Option<CaptureError>,
}

impl CaptureFile {
    /// Creates the capture file in `folder`.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be created or written.
    pub(crate) fn create(folder: &Folder, plan: &Plan) -> Result<CaptureFile, OutputError> {
        let mut writer =
            CaptureWriter::new(folder.create(FILE)?, plan.epoch_unix_s).map_err(failed)?;
        let mut subnets = Vec::new();
        for subnet in &plan.subnets {
            subnets.push(writer.interface(&subnet.name).map_err(failed)?);
        }
        let mut links = Vec::new();
        for link in &plan.links {
            let [a, b] = link.ends.map(|end| plan.routers[end.index()].name.as_str());
            let mut direction = |from, to| {
                writer.interface(&format!("{} ({from} to {to})", link.name)).map_err(failed)
            };
            links.push([direction(a, b)?, direction(b, a)?]);
        }
        let state = CaptureState { writer: Some(writer), subnets, links, failed: None };
        Ok(CaptureFile { state: Arc::new(Mutex::new(state)) })
    }

    /// Returns the handle through which the network records frames.
    pub(crate) fn tap(&self) -> Box<dyn Capture> {
        Box::new(CaptureFile { state: self.state.clone() })
    }

    /// Finishes the capture. The file gets its final name when the caller commits it.
    ///
    /// # Errors
    ///
    /// Returns an error if a frame or the end of the file could not be written.
    pub(crate) fn finish(self) -> Result<PendingFile, OutputError> {
        let mut state = self.state.lock().expect("a panic ends the run");
        let writer = state.writer.take().expect("a capture is finished once");
        state.failed.take().map_or_else(|| writer.finish(), Err).map_err(failed)
    }
}

fn failed(error: CaptureError) -> OutputError {
    OutputError::other("write", Path::new(FILE), &error)
}

impl Capture for CaptureFile {
    fn frame(&mut self, frame: &Frame<'_>) {
        let state = &mut *self.state.lock().expect("a panic ends the run");
        if state.failed.is_some() {
            return;
        }
        let interface = match frame.place {
            FrameLocation::Subnet(subnet) => state.subnets[subnet.0 as usize],
            FrameLocation::Link { link, forward } => {
                state.links[link.0 as usize][usize::from(!forward)]
            }
        };
        let packet = CapturedPacket {
            header: frame.header,
            sender: frame.sender.hardware_address(),
            receiver: frame.receiver.map(Station::hardware_address),
            ip_id: frame.identification,
            payload: frame.payload,
            dropped: frame.dropped,
        };
        if let Some(writer) = &mut state.writer
            && let Err(error) = writer.frame(interface, frame.time, &packet)
        {
            state.failed = Some(error);
        }
    }
}
