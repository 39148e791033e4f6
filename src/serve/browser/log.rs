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
        Role(role) => info!("its role is now: {}", keyword_of(role)),
        Election(why) => info!("forces an election: {}", describe_election_cause(why)),
        ForeignElection(group) => info!("forces an election in {}", text(group)),
        NoDomainMaster => debug!("finds no domain master browser"),
        Contest(turn) => info!("{}", describe_election_step(turn, "its domain")),
        Fetched(from, Ok(())) => info!("has fetched the lists of {}", text(from)),
        Fetched(from, Err(why)) => {
            let mut line = format!("{} gives no list: {why}", text(from));
            CodePage::DEFAULT.decode_escapes(&mut line);
            warn!("{line}");
        }
        Event(event, about) => {
            let about = about.map_or(String::new(), |name| format!(" ({})", text(name)));
            warn!("event {}: {}{about}", event as u16, event.message());
        }
        Announced(name, _) => debug!("hears {} announce itself", text(name)),
        Sent(kind, _) => debug!("sends {}", keyword_of(kind)),
        Listed(list, ref changes) => {
            let what = if list == ListKind::Servers { "server" } else { "workgroup" };
            for &(name, is_in) in changes {
                debug!("{} {what} {}", if is_in { "lists" } else { "drops" }, text(name));
            }
        }
    }
}
