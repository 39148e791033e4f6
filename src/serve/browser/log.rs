//! Logs the observations of a live browser.

use tracing::{debug, info, warn};
use winstorm_base::keyword_of;
use winstorm_browser::{
    BrowserObservation, ListKind, describe_election_cause, describe_election_step,
};
use winstorm_wire::{CodePage, NetbiosName};

pub(super) fn observed(observation: &BrowserObservation) {
    use BrowserObservation::*;
    let text = |name: NetbiosName| name.text_in(CodePage::DEFAULT);
    match *observation {
        Role(role) => info!("browser role changed to {}", keyword_of(role)),
        Election(why) => info!("forcing an election: {}", describe_election_cause(why)),
        ForeignElection(group) => info!("forcing an election in {}", text(group)),
        NoDomainMaster => debug!("no domain master browser found"),
        Contest(turn) => info!("{}", describe_election_step(turn, "its domain")),
        Fetched(from, Ok(())) => info!("fetched the browse lists from {}", text(from)),
        Fetched(from, Err(why)) => {
            let mut line = format!("cannot get the browse list from {}: {why}", text(from));
            CodePage::DEFAULT.decode_escapes(&mut line);
            warn!("{line}");
        }
        Event(event, about) => {
            let about = about.map_or(String::new(), |name| format!(" ({})", text(name)));
            warn!("event {}: {}{about}", event as u16, event.message());
        }
        Announced(name, _) => debug!("received an announcement from {}", text(name)),
        Sent(kind, _) => debug!("sending {}", keyword_of(kind)),
        Listed(list, ref changes) => {
            let what = if list == ListKind::Servers { "server" } else { "workgroup" };
            for &(name, is_in) in changes {
                debug!("{} {what} {}", if is_in { "lists" } else { "drops" }, text(name));
            }
        }
    }
}
