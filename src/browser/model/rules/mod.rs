//! The invariants that apply to every run with browsers, and the oracle that checks them.

mod ageing;
mod breach;
mod elections;
mod master_name;
mod one_master;

pub(super) use breach::NAMES;
pub(super) use one_master::SeveralMasters;

use super::frames::SentFrames;
use super::news::{AtBrowser, BrowseNews, BrowserId, BrowserNews, BrowserRuleBroken};
use super::service::post_at;
use super::telling::{outcome_in_words, role_in_words};
use crate::ListKind;
use crate::model::plan::BrowserPlanExt;
use breach::{BrowserBreach, BrowserRule};
use std::collections::BTreeMap;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_scenario::metrics::ExpectationResult;
use winstorm_scenario::{Audience, HostRef, Plan, Witness};
use winstorm_sim::{Happening, What, World};

pub(super) const TITLE: &str = "browsers keep their rules";

pub(super) fn witness(plan: &Arc<Plan>) -> Option<Box<dyn Witness>> {
    plan.browsers().next()?;
    Some(Box::new(BrowserWitness {
        plan: plan.clone(),
        sent: SentFrames::new(plan),
        ..BrowserWitness::default()
    }))
}

#[derive(Default)]
pub(super) struct BrowserWitness {
    pub sent: SentFrames,
    plan: Arc<Plan>,
    masters: one_master::RivalMasters,
    elections: elections::OpenElections,
    winners: master_name::PastWinners,
    ages: ageing::ListAges,
    /// Violations that have not been reported yet.
    found: Vec<BrowserBreach>,
    /// The first violation of each invariant that the scenario does not expect.
    broken: BTreeMap<BrowserRule, ExpectationResult>,
}

impl Witness for BrowserWitness {
    fn happened(&mut self, happening: &Happening<'_>, world: &World, out: &mut dyn Audience) {
        let &Happening { at, host, what } = happening;
        self.judge(at, world);
        if let Some(BrowserNews(adapter, news)) = what.news() {
            self.at_browser(at, (host, *adapter), news, world);
        } else if let What::Paused(true) = what {
            self.masters.paused(host);
            self.ages.forget(host);
        } else if let Some(BrowseNews::Ends(request, outcome)) = what.news() {
            let who = self.plan.name_of(HostRef(host.0));
            out.came_of(*request, &|| Some(format!("{who} {}", outcome_in_words(outcome))));
        }
        self.tell(out);
    }

    fn end(
        &mut self,
        at: SimTime,
        world: &World,
        out: &mut dyn Audience,
    ) -> Vec<ExpectationResult> {
        self.judge(at, world);
        self.tell(out);
        std::mem::take(&mut self.broken).into_values().collect()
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
            | AtBrowser::Heard(..)
            | AtBrowser::NoDomainMaster
            | AtBrowser::Sent(..)
            | AtBrowser::Announced(..)
            | AtBrowser::Contest(..)
            | AtBrowser::Fetched(..) => None,
        }
    }
}

impl BrowserWitness {
    fn at_browser(&mut self, at: SimTime, id: BrowserId, news: &AtBrowser, world: &World) {
        let (host, plan) = (HostRef(id.0.0), &*self.plan);
        self.masters.at_browser(at, id, news, plan, world);
        match *news {
            AtBrowser::Sent(kind, _) => self.sent.add(host, kind, at),
            AtBrowser::Post(ref post) => {
                self.winners.posted(at, id, post.as_ref());
                self.ages.forget(id.0);
            }
            AtBrowser::Contest(_, turn) => {
                self.found.extend(self.winners.turn(at, id, turn, plan, world));
                if let Some(post) = post_at(id, world) {
                    self.found.extend(self.elections.turn(
                        at,
                        (host, &post.electorate),
                        turn,
                        plan,
                    ));
                }
            }
            AtBrowser::Announced(name, period) => self.ages.announced(at, id, name, period),
            AtBrowser::Listed(ListKind::Servers, ref changes) => {
                let gone = changes.iter().filter(|(_, is_new)| !is_new);
                self.found.extend(gone.filter_map(|it| self.ages.dropped(at, id, it.0, world)));
            }
            _ => {}
        }
    }

    /// Checks the invariants that can be violated by the passage of time alone.
    fn judge(&mut self, now: SimTime, world: &World) {
        self.masters.judge(now, &self.plan, &mut self.found);
        self.ages.judge(now, world, &mut self.found);
    }

    fn tell(&mut self, out: &mut dyn Audience) {
        self.found.sort_by_key(|breach| breach.at);
        for BrowserBreach { rule, at, host, deed, is_staged } in self.found.drain(..) {
            if !is_staged {
                let ((name, title), what) =
                    (rule.words(), format!("{} {deed}", self.plan.name_of(host)));
                self.broken.entry(rule).or_insert(ExpectationResult::broken(title, name, at, what));
            }
            out.tell(host, What::told(&BrowserRuleBroken));
            out.note(host, deed);
        }
    }
}
