//! What simulated browsers tell those who watch.

use crate::fetch::FetchFailure;
use crate::wire::browse::FrameKind;
use crate::{BrowseFailure, BrowserRole, ElectionCause, ElectionTurn, ListKind};
use winstorm_base::SimDuration;
use winstorm_sim::net::{InterfaceId, SubnetId};
use winstorm_sim::{HostId, News};
use winstorm_wire::{NetbiosName, ScopeId};

/// A browser: its host, and the place of its adapter there.
pub(super) type BrowserId = (HostId, u8);

/// What has one master: a domain or workgroup, in one scope, on one subnet (Q133241).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Electorate {
    pub subnet: SubnetId,
    pub group: NetbiosName,
    pub scope: ScopeId,
}

/// Where a browser is, and what it is there.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct BrowserPost {
    pub electorate: Electorate,
    pub interface: InterfaceId,
    pub role: BrowserRole,
    pub is_domain_master: bool,
    /// Whether it announces itself, and so belongs in lists.
    pub is_visible: bool,
}

impl BrowserPost {
    pub(super) fn is_master(&self) -> bool {
        self.role == BrowserRole::Master
    }

    pub(super) fn keeps_list(&self) -> bool {
        matches!(self.role, BrowserRole::Master | BrowserRole::Backup)
    }
}

/// What happened at the browser of the adapter with this place.
#[derive(Clone, Debug)]
pub(super) struct BrowserNews(pub u8, pub AtBrowser);

#[derive(Clone, Debug)]
pub(super) enum AtBrowser {
    /// It has another post, or is gone.
    Post(Option<BrowserPost>),
    /// It calls for an election in this domain.
    Election(NetbiosName, ElectionCause),
    /// An election in this domain takes a turn for it.
    Contest(NetbiosName, ElectionTurn),
    /// It has sent a frame in a datagram of so many bytes.
    Sent(FrameKind, usize),
    /// It is master, and finds no domain master.
    NoDomainMaster,
    /// It is master, and is handed an election frame or a master's announcement from this address.
    Heard(FrameKind, std::net::Ipv4Addr),
    /// It has fetched the lists of this browser, or has failed to.
    Fetched(NetbiosName, Result<(), FetchFailure>),
    /// It is master, and has taken this server's announcement, with this period; that of a farewell is 0.
    Announced(NetbiosName, SimDuration),
    /// These names are new in a list (true), or gone; it may have been told before.
    Listed(ListKind, Vec<(NetbiosName, bool)>),
}

impl News for BrowserNews {
    fn moves_roles(&self) -> bool {
        matches!(self.1, AtBrowser::Post(_))
    }
}

/// Somebody at a host wants to see a list.
#[derive(Clone, Debug)]
pub(super) enum BrowseNews {
    /// By the request of this number.
    Asks(u32),
    /// The servers that were shown, or why there were none.
    Ends(u32, Result<Vec<NetbiosName>, BrowseFailure>),
}

impl News for BrowseNews {}

/// A host has sent so many bytes to fetch a list or to hand one out.
#[derive(Clone, Debug)]
pub(super) struct SessionBytes(pub usize);

impl News for SessionBytes {}

/// A rule of browsers was broken.
#[derive(Clone, Debug)]
pub(super) struct BrowserRuleBroken;

impl News for BrowserRuleBroken {}
