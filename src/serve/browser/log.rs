//! Logs the observations of a live browser.

use tracing::{debug, info, warn};
use winstorm_base::keyword_of;
use winstorm_browser::{
    BrowserObservation, ListKind, describe_election_cause, describe_election_step,
};
use winstorm_wire::CodePage;

pub(super) fn observed(observation: &BrowserObservation) {
    match *observation {
        BrowserObservation::Role(role) => info!("its role is now: {}", keyword_of(role)),
        BrowserObservation::Election(why) => {
            info!("forces an election: {}", describe_election_cause(why))
        }
        BrowserObservation::ForeignElection(group) => {
            info!("forces an election in {}", group.text_in(CodePage::DEFAULT))
        }
        BrowserObservation::NoDomainMaster => debug!("finds no domain master browser"),
        BrowserObservation::Contest(turn) => {
            info!("{}", describe_election_step(turn, "its domain"))
        }
        BrowserObservation::Fetched(from, Ok(())) => {
            info!("has fetched the lists of {}", from.text_in(CodePage::DEFAULT))
        }
        BrowserObservation::Fetched(from, Err(why)) => {
            warn!("{} gives no list: {why}", from.text_in(CodePage::DEFAULT))
        }
        BrowserObservation::Event(event, about) => {
            let about = about
                .map_or(String::new(), |name| format!(" ({})", name.text_in(CodePage::DEFAULT)));
            warn!("event {}: {}{about}", event as u16, event.message());
        }
        BrowserObservation::Announced(name, _) => {
            debug!("hears {} announce itself", name.text_in(CodePage::DEFAULT))
        }
        BrowserObservation::Sent(kind, _) => debug!("sends {}", keyword_of(kind)),
        BrowserObservation::Listed(list, ref changes) => {
            let what = if list == ListKind::Servers { "server" } else { "workgroup" };
            for (name, is_in) in changes {
                debug!(
                    "{} {what} {}",
                    if *is_in { "lists" } else { "drops" },
                    name.text_in(CodePage::DEFAULT)
                );
            }
        }
    }
}
