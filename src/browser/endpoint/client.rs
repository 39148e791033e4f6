//! The browse client (MS-BRWS 3.1).
//!
//! When a user opens a domain, the client asks the master for its backup browsers, keeps three, and
//! fetches the list from one of them. A client that gets no answer forces an election. A Samba
//! client only looks up the `<1D>` name (measured).

use super::context::BrowserContext;
use super::state::{FetchPurpose, OpenBrowse, PendingRequest};
use crate::datagram::DatagramRoute;
use crate::fetch::{FetchFailure, FetchedList, ListQuestion};
use crate::io::{BrowseFailure, BrowserOutput, BrowserRole, ElectionCause, ListKind};
use crate::list::BrowseEntry;
use crate::wire::browse::{BackupNames, BrowseFrame, ServerType, to_netbios_name};
use winstorm_wire::{NetbiosName, Suffix};

const TRIES: u8 = 3;
const BROWSERS_ASKED_FOR: u8 = 4;
const BROWSERS_KEPT: usize = 3;
/// The bit that is set in the token of a backup list request sent to the domain master (the `<1B>`
/// name). The response echoes the token, so the client can tell whether the domain master or the
/// local master answered.
const TO_DOMAIN_MASTER: u32 = 1 << 31;
/// The maximum number of pending browse requests (chosen).
const BROWSES_MAX: usize = 64;
/// The destination name to use in a NetBIOS session request when the server's real name is unknown
/// (Q161431).
const ANY_SERVER: NetbiosName = NetbiosName::from_bytes(*b"*SMBSERVER     \0");

fn servers_of(domain: NetbiosName) -> Vec<ListQuestion> {
    vec![ListQuestion { types: ServerType::ALL, domain: Some(domain) }]
}

impl BrowserContext<'_> {
    pub(crate) fn browse(&mut self, request: u32, domain: NetbiosName) {
        if !self.own.is_started || self.own.browses.len() >= BROWSES_MAX {
            return self
                .out
                .push(BrowserOutput::Browsed { request, servers: Err(BrowseFailure::NotReady) });
        }
        self.advance_browse(OpenBrowse {
            request,
            domain,
            tries: 0,
            token: 0,
            until: None,
            failure: BrowseFailure::NoMaster,
            is_served: false,
        });
    }

    fn report_browse_result(
        &mut self,
        browse: &OpenBrowse,
        servers: Result<FetchedList, BrowseFailure>,
    ) {
        if !browse.is_served {
            self.out.push(BrowserOutput::Browsed { request: browse.request, servers });
        }
    }

    /// Tries the next available way to obtain the list, or reports failure if none is left.
    fn advance_browse(&mut self, mut browse: OpenBrowse) {
        let (why, domain) = (FetchPurpose::User(browse.request), browse.domain);
        if domain == self.host.domain
            && self.own.role >= BrowserRole::Backup
            && !self.own.served_list(ListKind::Servers).entries().is_empty()
        {
            let own = self
                .own
                .served_list(ListKind::Servers)
                .entries()
                .iter()
                .map(BrowseEntry::as_server_entry)
                .collect();
            return self.report_browse_result(&browse, Ok(own));
        }
        let known = Vec::from_iter(
            self.own.browsers.iter().filter(|known| known.0 == domain).map(|known| known.1),
        );
        if !known.is_empty() {
            let drawn = self.draw(|rng| rng.below(known.len() as u64));
            self.fetch_by_name(why, known[drawn as usize], servers_of(domain));
        } else if browse.tries > 0 {
            return self.report_browse_result(&browse, Err(browse.failure));
        } else if self.profile.nmbd {
            browse.tries = 1;
            self.resolve(
                domain.with_suffix(Suffix::LOCAL_MASTER),
                PendingRequest::Address(why, ANY_SERVER, servers_of(domain)),
            );
        } else {
            return self.ask_for_backups(browse);
        }
        self.own.browses.push(OpenBrowse { until: None, ..browse });
    }

    fn ask_for_backups(&mut self, mut browse: OpenBrowse) {
        if browse.tries == 0 || !self.profile.repeats_token {
            self.own.token = (self.own.token + 1) % TO_DOMAIN_MASTER;
            browse.token = self.own.token;
        }
        let frame =
            BrowseFrame::GetBackupListRequest { count: BROWSERS_ASKED_FOR, token: browse.token };
        self.broadcast(browse.domain.with_suffix(Suffix::LOCAL_MASTER), frame);
        // The last attempt also goes to the PDC, which is how dial-up clients browse (MS-BRWS
        // 3.1.6, Q126420).
        let is_last = browse.tries + 1 == TRIES;
        if self.profile.knows_domain_master
            && !browse.is_served
            && (browse.domain != self.host.domain || self.profile.asks_own_domain_master || is_last)
        {
            let token = browse.token | TO_DOMAIN_MASTER;
            let frame = BrowseFrame::GetBackupListRequest { count: BROWSERS_ASKED_FOR, token };
            self.send(
                browse.domain.with_suffix(Suffix::DOMAIN_MASTER),
                DatagramRoute::Resolve,
                frame,
            );
        }
        let until = Some(self.now.time + self.profile.backup_list_wait);
        self.own.browses.push(OpenBrowse { until, tries: browse.tries + 1, ..browse });
    }

    fn take_browse(&mut self, is_it: impl Fn(&OpenBrowse) -> bool) -> Option<OpenBrowse> {
        let place = self.own.browses.iter().position(is_it)?;
        Some(self.own.browses.remove(place))
    }

    pub(crate) fn browses_due(&mut self) {
        let now = self.now.time;
        while let Some(browse) =
            self.take_browse(|open| open.until.is_some_and(|until| until <= now))
        {
            if browse.tries < TRIES {
                self.ask_for_backups(browse);
            } else {
                self.own.browsers.retain(|known| known.0 != browse.domain);
                self.force_election(browse.domain, ElectionCause::ClientUnanswered);
                self.report_browse_result(&browse, Err(BrowseFailure::NoMaster));
            }
        }
    }

    pub(crate) fn on_backup_list(&mut self, token: u32, names: BackupNames<'_>) {
        let (is_far, token) = (token & TO_DOMAIN_MASTER != 0, token & !TO_DOMAIN_MASTER);
        let waits = |open: &OpenBrowse| {
            open.until.is_some() && open.token == token && !(is_far && open.is_served)
        };
        let Some(browse) = self.take_browse(waits) else { return };
        if is_far && browse.domain == self.host.domain {
            self.own.browses.push(OpenBrowse { is_served: true, ..browse });
        }
        let mut names =
            Vec::from_iter(names.iter().map(|name| to_netbios_name(name, Suffix::WORKSTATION)));
        names.retain(|&name| name != self.host.name);
        self.draw(|rng| rng.shuffle(&mut names));
        self.own.browsers.retain(|known| known.0 != browse.domain);
        self.own
            .browsers
            .extend(names.iter().take(BROWSERS_KEPT).map(|&name| (browse.domain, name)));
        if !browse.is_served {
            self.advance_browse(browse);
        }
    }

    pub(crate) fn on_user_fetch_done(
        &mut self,
        request: u32,
        server: NetbiosName,
        lists: Result<Vec<FetchedList>, FetchFailure>,
    ) {
        let Some(browse) = self.take_browse(|open| open.until.is_none() && open.request == request)
        else {
            return;
        };
        match lists {
            Ok(mut lists) => {
                self.report_browse_result(&browse, Ok(lists.pop().unwrap_or_default()))
            }
            Err(FetchFailure::NameNotFound) if server == ANY_SERVER => self.advance_browse(browse),
            Err(why) => {
                self.own.browsers.retain(|&known| known != (browse.domain, server));
                self.advance_browse(OpenBrowse {
                    failure: BrowseFailure::Browser(server, why),
                    ..browse
                });
            }
        }
    }

    /// Fails all pending browse requests because the network has become unavailable.
    pub(crate) fn end_browses(&mut self) {
        for browse in std::mem::take(&mut self.own.browses) {
            self.report_browse_result(&browse, Err(BrowseFailure::NotReady));
        }
    }
}
