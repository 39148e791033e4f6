//! One master browser a subnet.
//!
//! Two masters are no mistake while neither can know of the other: during a partition, and after it until
//! the next announcement. They have *met* when such an announcement has reached one that must then step down,
//! which all but a domain master must; two domain masters, when each has had an election frame of the other.
//! If both still are master when the subnet has then been without an election frame for a minute, the rule is
//! broken (MS-BRWS 3.3.5.2, Q143153). Having no master breaks no rule, since real browsers do that for
//! minutes: it is measured.

use super::breach::{BrowserBreach, BrowserRule};
use crate::model::news::{AtBrowser, BrowserId, BrowserPost};
use crate::model::plan::{BrowserPlanExt, Whereabouts};
use crate::model::telling::electorate_in_words;
use crate::wire::browse::FrameKind;
use std::collections::{BTreeMap, BTreeSet};
use winstorm_base::{SimDuration, SimTime};
use winstorm_scenario::{ExpectKind, HostRef, Plan};
use winstorm_sim::net::InterfaceId;
use winstorm_sim::{HostId, World};

/// The slowest winner, nmbd, has its names eight seconds after its last frame.
const SETTLED_AFTER: SimDuration = SimDuration::from_mins(1);

/// A condition says that there are several masters here: who expects that has staged it.
pub(in crate::model) struct SeveralMasters(pub Whereabouts);

#[derive(Default)]
pub(super) struct RivalMasters {
    masters: BTreeMap<BrowserId, BrowserPost>,
    /// Masters that have met, and when one of them must be gone.
    met: BTreeMap<[BrowserId; 2], SimTime>,
    /// Domain masters of which the first has had an election frame of the second.
    canvassed: BTreeSet<[BrowserId; 2]>,
    /// Those who stayed: they count once.
    stayed: BTreeSet<[BrowserId; 2]>,
}

impl RivalMasters {
    pub(super) fn paused(&mut self, host: HostId) {
        self.met.retain(|pair, _| pair.iter().all(|master| master.0 != host));
    }

    pub(super) fn at_browser(
        &mut self,
        at: SimTime,
        id: BrowserId,
        news: &AtBrowser,
        plan: &Plan,
        world: &World,
    ) {
        match news {
            AtBrowser::Post(Some(post)) if post.is_master() => {
                _ = self.masters.insert(id, post.clone())
            }
            AtBrowser::Post(_) => {
                self.masters.remove(&id);
                self.met.retain(|pair, _| !pair.contains(&id));
                self.canvassed.retain(|pair| !pair.contains(&id));
                self.stayed.retain(|pair| !pair.contains(&id));
            }
            &AtBrowser::Heard(kind, from) => {
                self.heard(at, id, kind, world.net.interface_at(from), plan)
            }
            AtBrowser::Sent(FrameKind::RequestElection, _) => {
                let on = world.adapters(id.0).nth(id.1.into()).map(|adapter| adapter.1);
                for (pair, until) in &mut self.met {
                    if Some(self.masters[&pair[0]].electorate.subnet) == on {
                        *until = at + SETTLED_AFTER;
                    }
                }
            }
            _ => {}
        }
    }

    /// A frame has reached a master.
    fn heard(
        &mut self,
        at: SimTime,
        id: BrowserId,
        kind: FrameKind,
        from: Option<InterfaceId>,
        plan: &Plan,
    ) {
        let Some(own) = self.masters.get(&id) else { return };
        let is_rival =
            |post: &BrowserPost| Some(post.interface) == from && post.electorate == own.electorate;
        let Some((&other, rival)) = self.masters.iter().find(|(_, post)| is_rival(post)) else {
            return;
        };
        let have_met = match kind {
            FrameKind::RequestElection if own.is_domain_master && rival.is_domain_master => {
                self.canvassed.insert([id, other]);
                self.canvassed.contains(&[other, id])
            }
            _ => kind == FrameKind::LocalMasterAnnouncement && !own.is_domain_master,
        };
        let pair = [id.min(other), id.max(other)];
        let [name, other_name] = pair.map(|id| plan.listed_as(HostRef(id.0.0)));
        // Frames that bear its own name are an echo to a browser.
        if have_met && name != other_name && !self.stayed.contains(&pair) {
            self.met.entry(pair).or_insert(at + SETTLED_AFTER);
        }
    }

    pub(super) fn judge(&mut self, now: SimTime, plan: &Plan, found: &mut Vec<BrowserBreach>) {
        if self.met.is_empty() {
            return;
        }
        for (pair, at) in self.met.extract_if(.., |_, until| *until <= now) {
            self.stayed.insert(pair);
            let (hosts, there) =
                (pair.map(|id| HostRef(id.0.0)), &self.masters[&pair[0]].electorate);
            let wanted = plan.expects.iter().filter(|it| !matches!(it.kind, ExpectKind::Never(_)));
            let mut staged = wanted.flat_map(|expect| expect.condition.facts.of());
            let is_staged = staged.any(|SeveralMasters(place)| place.has(there));
            let deed = format!(
                "and {} are both master of {}, though one has announced itself to the other and no election \
                 is going on",
                plan.name_of(hosts[1]),
                electorate_in_words(plan, there)
            );
            found.push(BrowserBreach {
                rule: BrowserRule::OneMaster,
                at,
                host: hosts[0],
                deed,
                is_staged,
            });
        }
    }
}
