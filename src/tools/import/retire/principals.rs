//! The note on the service principals that new DNS names need in an Active Directory domain.
//!
//! Once DNS resolves a short name, MIT Kerberos and Heimdal ask for the principal of the full name, or
//! of the target of an alias. A logon that worked then fails, although the address is the same. This
//! was measured with Samba 4.25, MIT Kerberos 1.22 and Heimdal 7.8. It is not simulated.

use super::changes::{Change, Changes, GLOBAL_NAMES, RecordData};
use super::commands::{join, ps, sh};
use super::site::Site;
use winstorm_base::unique_in_order;

/// Returns the advice for the records among `changes`, or `None` if there is no record. A scenario
/// need not show its Active Directory domain, so the advice does not depend on one.
pub(super) fn advice(site: &Site, changes: &Changes) -> Option<String> {
    let names = changes.iter().filter_map(|change| full_name_and_owner(site, change));
    let names = unique_in_order(names);
    let ((name, owner), others) = names.split_first()?;
    let principal = format!("HOST/{name}");
    let mut text = format!(
        "Once DNS has a name, Kerberos clients may ask for the service principal of the full name, and \
         are refused if the server lacks it. If it is in an Active Directory domain, first run \
         `setspn -S {} {}` or `samba-tool spn add {} {}` on a domain controller.",
        ps(&principal),
        ps(owner),
        sh(&principal),
        sh(format!("{owner}$"))
    );
    if !others.is_empty() {
        let others = others.iter().map(|(name, owner)| format!("{name} on {owner}"));
        text += &format!(" Do the same for {}.", join(others, ", "));
    }
    Some(text)
}

/// Returns the name that a new record makes clients ask for, and the computer that it leads to. A word
/// in capitals stands for what the scenario does not say.
fn full_name_and_owner<'s>(site: &'s Site, change: &Change) -> Option<(String, &'s str)> {
    let Change::Record { zone, label, data } = change else { return None };
    // GlobalNames answers under the domain of each client.
    let zone = if zone == GLOBAL_NAMES { "CLIENT-DOMAIN" } else { zone };
    let (name, addresses) = match data {
        _ if site.represented_by(label).is_some() => (format!("NAME.{zone}"), None),
        RecordData::Addresses(all) => (format!("{label}.{zone}"), Some(&all[..])),
        RecordData::Alias(to) => (to.clone(), site.addresses_in_dns(&to.parse().ok()?)),
    };
    let owner = addresses.and_then(|all| site.computer_at(*all.first()?));
    Some((name, owner.unwrap_or("COMPUTER")))
}
