//! The facts through which conditions on browsers address the browser investigator.

use crate::keys::plan::ElectorateFilter;
use crate::machines::io::{BrowserRole, ListKind};
use winstorm_scenario::HostTarget;
use winstorm_sim::HostId;
use winstorm_wire::NetbiosName;

/// The question why a condition on browsers has the unwanted result.
pub(crate) enum BrowserCheck {
    /// The lists of the hosts `at`, or of all browsers, contain the entries or lack them.
    Listed { entries: Vec<(ListKind, NetbiosName)>, at: Option<HostTarget>, is_in: bool },
    /// The lists of the selected electorates contain every server.
    Complete(ElectorateFilter),
    /// The latest requests of `hosts` returned a list with the servers `shows`, or did not.
    Browsed { hosts: Vec<HostId>, shows: Vec<NetbiosName>, succeeds: bool },
    /// The selected electorates have this number of masters.
    Masters(ElectorateFilter, usize),
    /// The hosts have this role. `None` stands for the domain master.
    Role(Vec<HostId>, Option<BrowserRole>),
}
