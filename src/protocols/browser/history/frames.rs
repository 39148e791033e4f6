//! Records when hosts send browser frames, for the frames that an expectation counts.

use crate::machines::wire::browse::FrameKind;
use winstorm_base::SimTime;
use winstorm_scenario::Plan;
use winstorm_sim::HostId;

/// Selects the browser frames that a condition counts: frames of the given kind, sent by the given
/// hosts.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct CountedFrames(pub FrameKind, pub Vec<HostId>);

/// The send times of all counted frames.
#[derive(Clone, Default)]
pub(crate) struct SentFrames(Vec<(CountedFrames, Vec<SimTime>)>);

impl SentFrames {
    pub(super) fn new(plan: &Plan) -> SentFrames {
        let counted = plan.expects.iter().flat_map(|expect| expect.condition.facts.of());
        SentFrames(counted.map(|frames: &CountedFrames| (frames.clone(), Vec::new())).collect())
    }

    pub(super) fn add(&mut self, host: HostId, kind: FrameKind, at: SimTime) {
        for (CountedFrames(counted, hosts), moments) in &mut self.0 {
            if *counted == kind && host.index_in(hosts).is_some() {
                moments.push(at);
            }
        }
    }

    /// Returns the number of frames of the kind `which` that were sent in `from..until`.
    pub(crate) fn within(&self, which: &CountedFrames, (from, until): (SimTime, SimTime)) -> usize {
        let Some((_, moments)) = self.0.iter().find(|(counted, _)| counted == which) else {
            return 0;
        };
        moments.iter().filter(|&at| (from..until).contains(at)).count()
    }
}
