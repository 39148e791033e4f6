//! The browse client (MS-BRWS 3.1).
//!
//! When a user opens a domain, the client asks the master for its backup browsers, keeps three, and
//! fetches the list from one of them. A client that gets no answer forces an election. A Samba
//! client only looks up the `<1D>` name (measured).

use super::context::BrowserContext;
use super::state::{Fetch, FetchPurpose, KnownBrowser, OpenBrowse, Pending};
use crate::machines::datagram::DatagramRoute;
use crate::machines::fetch::{FetchFailure, FetchResult, FetchedList};
use crate::machines::io::{BrowseFailure, BrowserOutput, BrowserRole, ElectionCause, ListKind};
use crate::machines::list::BrowseEntry;
use crate::machines::wire::browse::{BackupNames, BrowseFrame, to_netbios_name};
use winstorm_wire::{NetbiosName, Suffix};

const TRIES: u8 = 3;
const BROWSERS_ASKED_FOR: u8 = 4;
const BROWSERS_KEPT: usize = 3;
/// The bit that is set in the token of a backup list request sent to the domain master (the `<1B>`
/// name). The response echoes the token, so the client can tell whether the domain master or the
/// local master answered.
const TO_DOMAIN_MASTER: u32 = 1 << 31;
/// The destination name to use in a NetBIOS session request when the server's real name is unknown
/// (Q161431).
const ANY_SERVER: NetbiosName = NetbiosName::from_bytes(*b"*SMBSERVER     \0");

impl BrowserContext<'_> {
    pub(crate) fn browse(&mut self, request: u32, domain: NetbiosName) {
        if !self.own.is_started {
            let servers = Err(BrowseFailure::NotReady);
            return self.out.push(BrowserOutput::Browsed { request, servers });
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

    /// Answers the user, unless the request has already been answered.
    fn finish_browse(&mut self, browse: &OpenBrowse, servers: Result<FetchedList, BrowseFailure>) {
        if !browse.is_served {
            self.out.push(BrowserOutput::Browsed { request: browse.request, servers });
        }
    }

    /// Tries the next available way to obtain the list, or reports failure if none is left.
    fn advance_browse(&mut self, mut browse: OpenBrowse) {
        let OpenBrowse { request, domain, .. } = browse;
        let purpose = FetchPurpose::User { request, domain };
        let own = self.own.served_list(ListKind::Servers);
        if domain == self.host.domain && self.own.role >= BrowserRole::Backup && !own.is_empty() {
            let list = own.entries().map(BrowseEntry::as_server_entry).collect();
            return self.finish_browse(&browse, Ok(list));
        }
        let known = Vec::from_iter(
            self.own.browsers.iter().copied().filter(|known| known.domain == domain),
        );
        if !known.is_empty() {
            let KnownBrowser { server, .. } =
                known[self.draw(|rng| rng.below(known.len() as u64)) as usize];
            self.fetch_by_name(Fetch { purpose, server });
        } else if browse.tries > 0 {
            return self.finish_browse(&browse, Err(browse.failure));
        } else if self.profile.nmbd {
            browse.tries = 1;
            let pending = Pending::Address(Fetch { purpose, server: ANY_SERVER });
            self.resolve(domain.with_suffix(Suffix::LOCAL_MASTER), pending);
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
            let to = browse.domain.with_suffix(Suffix::DOMAIN_MASTER);
            self.send(to, DatagramRoute::Resolve, frame);
        }
        let until = Some(self.now.time + self.profile.backup_list_wait);
        self.own.browses.push(OpenBrowse { until, tries: browse.tries + 1, ..browse });
    }

    fn take_browse(&mut self, matches: impl Fn(&OpenBrowse) -> bool) -> Option<OpenBrowse> {
        let index = self.own.browses.iter().position(matches)?;
        Some(self.own.browses.remove(index))
    }

    pub(crate) fn browses_due(&mut self) {
        let now = self.now.time;
        while let Some(browse) = self.take_browse(|browse| browse.until.is_some_and(|at| at <= now))
        {
            if browse.tries < TRIES {
                self.ask_for_backups(browse);
            } else {
                self.own.browsers.retain(|known| known.domain != browse.domain);
                self.force_election(browse.domain, ElectionCause::ClientUnanswered);
                self.finish_browse(&browse, Err(BrowseFailure::NoMaster));
            }
        }
    }

    pub(crate) fn on_backup_list(&mut self, token: u32, names: BackupNames<'_>) {
        let is_domain_master = token & TO_DOMAIN_MASTER != 0;
        let token = token & !TO_DOMAIN_MASTER;
        let is_waiting = |open: &OpenBrowse| {
            open.until.is_some() && open.token == token && !(is_domain_master && open.is_served)
        };
        // The response may be late, repeated or unsolicited.
        let Some(browse) = self.take_browse(is_waiting) else { return };
        if is_domain_master && browse.domain == self.host.domain {
            self.own.browses.push(OpenBrowse { is_served: true, ..browse });
        }
        let mut names =
            Vec::from_iter(names.iter().map(|name| to_netbios_name(name, Suffix::WORKSTATION)));
        names.retain(|&name| name != self.host.name);
        self.draw(|rng| rng.shuffle(&mut names));
        self.own.browsers.retain(|known| known.domain != browse.domain);
        names.truncate(BROWSERS_KEPT);
        self.own
            .browsers
            .extend(names.into_iter().map(|server| KnownBrowser { domain: browse.domain, server }));
        if !browse.is_served {
            self.advance_browse(browse);
        }
    }

    pub(crate) fn on_user_fetch_done(
        &mut self,
        request: u32,
        server: NetbiosName,
        lists: FetchResult,
    ) {
        let is_fetching = |open: &OpenBrowse| open.until.is_none() && open.request == request;
        let Some(browse) = self.take_browse(is_fetching) else { return };
        match lists {
            Ok(mut lists) => self.finish_browse(&browse, Ok(lists.pop().unwrap_or_default())),
            Err(FetchFailure::NameNotFound) if server == ANY_SERVER => self.advance_browse(browse),
            Err(why) => {
                self.own
                    .browsers
                    .retain(|known| known.domain != browse.domain || known.server != server);
                let failure = BrowseFailure::Browser(server, why);
                self.advance_browse(OpenBrowse { failure, ..browse });
            }
        }
    }

    /// Fails all pending browse requests because the network has become unavailable.
    pub(crate) fn end_browses(&mut self) {
        for browse in std::mem::take(&mut self.own.browses) {
            self.finish_browse(&browse, Err(BrowseFailure::NotReady));
        }
    }
}
