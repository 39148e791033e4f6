//! What a run means: its incidents, the faults that each needed, and the news.
//!
//! The account is decided once, and reports only render it. A run knows its incidents by itself. Only
//! reruns without its faults can add the [`Blame`].

mod focus;
mod incidents;
mod news;

pub use focus::Focus;
pub use incidents::{Blame, Incident, Relief};
pub use news::{Headline, STORM_HOSTS_MIN, Storm, Subject};

use super::RunResult;

/// The meaning of a run.
#[derive(Clone, Default, Debug)]
pub struct Account {
    /// The incidents, the worst first.
    pub incidents: Vec<Incident>,
    /// The first failure of an expectation or invariant, if there was one.
    pub failure: Option<Incident>,
    /// The figures with which a report opens. The first is the news.
    pub headlines: Vec<Headline>,
    /// The periods that get an overview chart each, in order. Empty unless the run has recorded lanes.
    pub overviews: Vec<Focus>,
    /// The period on which a page opens, or `None` if nothing happened or the run has no lanes.
    pub opening: Option<Focus>,
    /// The index in [`RunResult::faults`] of the occurrence on which other charts zoom in.
    pub close_up: usize,
}

impl Account {
    /// Decides the account of `result`. `blame` is called with each incident whose blame is open, the
    /// first failure before all others, and returns `None` if the blame was not worked out.
    ///
    /// # Errors
    ///
    /// Returns the first error of `blame`.
    pub fn of<E>(
        result: &RunResult,
        mut blame: impl FnMut(&Incident) -> Result<Option<Blame>, E>,
    ) -> Result<Account, E> {
        let mut account = Account::default();
        let mut incidents = incidents::all(result);
        let first = result.first_failure();
        let failed = result.expectations.iter().position(|one| Some(one) == first);
        account.failure = failed.and_then(|index| result.incident_of_failure(index));
        for incident in account.failure.iter_mut().chain(&mut incidents) {
            if incident.blame.is_none() {
                incident.blame = blame(incident)?;
            }
        }
        account.incidents = incidents::join(incidents);

        // An impact analysis asks what breaks, which no single figure says.
        if result.impact.is_none() {
            account.headlines = news::rank(result, &account.incidents);
        }
        account.close_up = focus::main_fault(result, &account.incidents);
        if !result.charts.lanes.is_empty() {
            account.overviews = focus::overviews(result, &account);
            account.opening = focus::opening(result, &account);
        }
        Ok(account)
    }

    /// Decides the account of `result` without any blame.
    pub fn without_blame(result: &RunResult) -> Account {
        let Ok(account) = Account::of(result, |_| Ok::<_, std::convert::Infallible>(None));
        account
    }

    /// Returns what the run is mainly about, or `None` if it has no headline figure.
    pub fn subject(&self) -> Option<Subject> {
        Some(self.headlines.first()?.subject)
    }

    /// Returns the incident that gave `headline` its value, unless the value is no harm.
    pub fn incident_of(&self, headline: &Headline) -> Option<&Incident> {
        incidents::behind(&self.incidents, headline)
    }

    /// Returns the incidents for which the fault `name` is charged, the worst first.
    pub fn charged_to<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Incident> {
        self.incidents.iter().filter(move |incident| incident.charges(name))
    }
}
