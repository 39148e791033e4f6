//! One master browser a subnet: the rule that every run with browsers is judged by.
//!
//! Two masters are no mistake while neither can know of the other: during a partition, and after it until
//! the next announcement. They have *met* when such an announcement has reached one that must then step down,
//! which all but a domain master must; two domain masters, when each has had an election frame of the other.
//! If both still are master when the subnet has then been without an election frame for a minute, the rule is
//! broken (MS-BRWS 3.3.5.2, Q143153). Having no master breaks no rule, since real browsers do that for
//! minutes: it is measured.

use super::frames::SentFrames;
use super::news::{AtBrowser, BrowseNews, BrowserId, BrowserNews, BrowserPost, TwoMastersStay};
use super::plan::Whereabouts;
use super::telling::{electorate_in_words, outcome_in_words, role_in_words};
use crate::base::{SimDuration, SimTime};
use crate::measure::ExpectationResult;
use crate::net::InterfaceId;
use crate::scenario::{Audience, ExpectKind, HostRef, Plan, Witness};
use crate::sim::{Happening, What, World};
use crate::wire::browse::FrameKind;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(super) const TITLE: &str = "one master browser a subnet";

/// The slowest winner, nmbd, has its names eight seconds after its last frame.
const SETTLED_AFTER: SimDuration = SimDuration::from_mins(1);

/// A condition says that there are several masters here: who expects that has staged it.
pub(super) struct SeveralMasters(pub Whereabouts);

pub(super) fn witness(plan: &Arc<Plan>) -> Option<Box<dyn Witness>> {
    plan.browsers().next()?;
    Some(Box::new(MasterWitness {
        plan: plan.clone(),
        sent: SentFrames::new(plan),
        ..MasterWitness::default()
    }))
}

#[derive(Default)]
pub(super) struct MasterWitness {
    pub sent: SentFrames,
    plan: Arc<Plan>,
    masters: BTreeMap<BrowserId, BrowserPost>,
    /// Masters that have met, and when one of them must be gone.
    met: BTreeMap<[BrowserId; 2], SimTime>,
    /// Domain masters of which the first has had an election frame of the second.
    canvassed: BTreeSet<[BrowserId; 2]>,
    /// Those who stayed: they count once.
    stayed: BTreeSet<[BrowserId; 2]>,
    /// The first breach that the scenario does not expect.
    broken: Option<ExpectationResult>,
}

impl Witness for MasterWitness {
    fn happened(&mut self, happening: &Happening<'_>, world: &World, out: &mut dyn Audience) {
        let &Happening { at, host, what } = happening;
        self.judge(at, out);
        if let Some(BrowserNews(adapter, news)) = what.news() {
            if let AtBrowser::Sent(kind, _) = *news {
                self.sent.add(HostRef(host.0), kind, at);
            }
            self.at_browser(at, (host, *adapter), news, world);
        } else if let What::Paused(true) = what {
            self.met.retain(|pair, _| pair.iter().all(|master| master.0 != host));
        } else if let Some(BrowseNews::Ends(request, outcome)) = what.news() {
            let who = self.plan.name_of(HostRef(host.0));
            out.came_of(*request, &|| Some(format!("{who} {}", outcome_in_words(outcome))));
        }
    }

    fn end(&mut self, at: SimTime, _: &World, out: &mut dyn Audience) -> Vec<ExpectationResult> {
        self.judge(at, out);
        Vec::from_iter(self.broken.take())
    }

    fn cause(&self, happening: &Happening<'_>, host: &str) -> Option<String> {
        if let Some(BrowseNews::Ends(..)) = happening.what.news() {
            return Some(format!("{host} has browsed"));
        }
        match &happening.what.news::<BrowserNews>()?.1 {
            AtBrowser::Post(Some(post)) => Some(format!("{host} is {}", role_in_words(post))),
            AtBrowser::Post(None) => Some(format!("{host} is gone")),
            AtBrowser::Listed(..) => Some(format!("the list of {host} changes")),
            AtBrowser::Election(..)
            | AtBrowser::Contest(..)
            | AtBrowser::Heard(..)
            | AtBrowser::NoDomainMaster
            | AtBrowser::Sent(..)
            | AtBrowser::Fetched(..) => None,
        }
    }
}

impl MasterWitness {
    fn at_browser(&mut self, at: SimTime, id: BrowserId, news: &AtBrowser, world: &World) {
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
            &AtBrowser::Heard(kind, from) => self.heard(at, id, kind, world.net.interface_at(from)),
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
    fn heard(&mut self, at: SimTime, id: BrowserId, kind: FrameKind, from: Option<InterfaceId>) {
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
        let [name, other_name] = pair.map(|id| self.plan.listed_as(HostRef(id.0.0)));
        // Frames that bear its own name are an echo to a browser.
        if have_met && name != other_name && !self.stayed.contains(&pair) {
            self.met.entry(pair).or_insert(at + SETTLED_AFTER);
        }
    }

    fn judge(&mut self, now: SimTime, out: &mut dyn Audience) {
        if self.met.is_empty() {
            return;
        }
        for (pair, at) in self.met.extract_if(.., |_, until| *until <= now) {
            self.stayed.insert(pair);
            let (hosts, there) =
                (pair.map(|id| HostRef(id.0.0)), &self.masters[&pair[0]].electorate);
            let [one, other] = hosts.map(|host| self.plan.name_of(host));
            let of = electorate_in_words(&self.plan, there);
            out.tell(hosts[0], What::told(&TwoMastersStay));
            out.note(hosts[0], format!("stays master browser of {of} beside {other}"));
            let wanted =
                self.plan.expects.iter().filter(|it| !matches!(it.kind, ExpectKind::Never(_)));
            let mut staged = wanted.flat_map(|expect| expect.condition.facts.of());
            if !staged.any(|SeveralMasters(place)| place.has(there)) {
                let what = format!(
                    "{one} and {other} are both master of {of}, though one has announced \
                     itself to the other and no election is going on"
                );
                self.broken.get_or_insert(ExpectationResult::broken(TITLE, "one-master", at, what));
            }
        }
    }
}
