//! When hosts have sent which frames, as far as an expectation asks for it.

use crate::wire::browse::FrameKind;
use winstorm_base::SimTime;
use winstorm_scenario::{HostRef, Plan};

/// A condition counts the frames of this kind that these hosts send.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct CountedFrames(pub FrameKind, pub Vec<HostRef>);

/// The moments of all frames that are counted.
#[derive(Default)]
pub(super) struct SentFrames(Vec<(CountedFrames, Vec<SimTime>)>);

impl SentFrames {
    pub(super) fn new(plan: &Plan) -> SentFrames {
        let counted = plan.expects.iter().flat_map(|expect| expect.condition.facts.of());
        SentFrames(counted.map(|it: &CountedFrames| (it.clone(), Vec::new())).collect())
    }

    pub(super) fn add(&mut self, host: HostRef, kind: FrameKind, at: SimTime) {
        for (CountedFrames(counted, hosts), moments) in &mut self.0 {
            if *counted == kind && host.place_in(hosts).is_some() {
                moments.push(at);
            }
        }
    }

    /// How many from the first moment until just before the second.
    pub(super) fn within(&self, which: &CountedFrames, (from, until): (SimTime, SimTime)) -> usize {
        let moments = self.0.iter().find(|it| it.0 == *which).into_iter().flat_map(|it| &it.1);
        moments.filter(|&at| (from..until).contains(at)).count()
    }
}
