//! The commands that change records or start replication. Each function returns the result for the
//! client, or the reason why the request was refused; a refused request changes nothing.

use super::export::parse_scope;
use super::request::{NewName, SLICE, completed};
use super::target::Target;
use serde_json::Value;
use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use winstorm_netbios::wins::{
    MEMBERS_MAX, NameKind, NameRecord, Owner, RecordState, StaticMapping, VersionId, WinsServer,
    is_host_address,
};
use winstorm_wins_common::change::{Change, Key, MappingType};
use winstorm_wire::{NetbiosName, ParsedName, ScopeId, Suffix};

/// The way in which records are removed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub(super) enum Removal {
    /// Tombstone the records that this server owns, and delete replicas.
    ByOwner,
    /// Delete the records from this server only.
    Local,
    /// Tombstone the records, taking ownership of replicas.
    Tombstone,
}

pub(super) fn add(target: &mut impl Target, new: &NewName) -> Result<Value, String> {
    let wins = target.wins();
    let core = wins.core();
    let mapping = mapping(wins, new)?;
    let names: Vec<NetbiosName> = mapping.names(core.profile.version).collect();
    let label = name_list(wins, &names);
    let scope = &mapping.scope;
    let kind = new.kind;
    if names.iter().any(|name| !core.may_store(name, scope)) {
        return Err(format!("{label}: the name or its scope would change in replication"));
    }

    let stored = names.iter().filter_map(|name| core.names.get(name, scope));
    let active: Vec<_> = stored.filter(|record| record.is_active()).collect();
    let other_owner = active.iter().find(|record| record.is_static() && record.owner != core.own);
    let notes = Vec::from_iter(other_owner.map(|record| static_replica_note(record.owner)));
    if new.dynamic {
        if core.is_static_only(&mapping.name) {
            return Err(format!("{label} can only have a static mapping (--static-only)"));
        }
        if let Some(record) = active.first() {
            return Err(format!("{} is active; delete it first", name_list(wins, &[record.name])));
        }
        // The record of a normal group holds the broadcast address as a placeholder.
        let is_group = kind == MappingType::Group;
        let addresses = if is_group { vec![Ipv4Addr::BROADCAST] } else { mapping.addresses };
        for name in &names {
            let key = Key::new(name, scope);
            target.apply(&Change::AddDynamic { key, kind, addresses: addresses.clone() });
        }
    } else {
        let key = Key::new(&mapping.name, scope);
        let change =
            Change::AddStatic { key, kind, exact: mapping.exact, addresses: mapping.addresses };
        if let Some(error) = target.apply(&change) {
            let mut why = format!("{error}; delete the existing record first");
            target.wins().code_page.decode_escapes(&mut why);
            return Err(why);
        }
    }

    let origin = if new.dynamic { "dynamic" } else { "static" };
    let addresses: String = new.addresses.iter().map(|address| format!(" {address}")).collect();
    Ok(completed(&format!("added {label} ({origin}){addresses}"), &notes))
}

pub(super) fn remove(
    target: &mut impl Target,
    name: &str,
    scope: Option<&str>,
    removal: Removal,
) -> Result<Value, String> {
    let records = find(target.wins(), name, &parse_scope(scope.unwrap_or_default())?)?;
    let own = target.wins().core().own;
    let mut deleted = Vec::new();
    let mut tombstoned = Vec::new();
    let mut notes = BTreeSet::new();
    for record in records {
        let key = Key::new(&record.name, &record.scope);
        let is_tombstoned = match removal {
            Removal::ByOwner => record.owner == own,
            Removal::Local => false,
            Removal::Tombstone => true,
        };
        if is_tombstoned {
            target.apply(&Change::Tombstone(key));
            tombstoned.push(record.name);
        } else {
            target.apply(&Change::Delete(key));
            deleted.push(record.name);
        }
        notes.extend(removal_notes(target, &record, is_tombstoned));
    }

    let mut parts = Vec::new();
    for (verb, names) in [("tombstoned", tombstoned), ("deleted", deleted)] {
        if !names.is_empty() {
            parts.push(format!("{verb} {}", name_list(target.wins(), &names)));
        }
    }
    Ok(completed(&parts.join("; "), &Vec::from_iter(notes)))
}

/// Checks that `owner` is another server that the database knows.
pub(super) fn check_owner(wins: &WinsServer, owner: Ipv4Addr) -> Result<(), String> {
    if wins.core().own.address() == owner {
        Err(format!("{owner} is this server; use `delete` to remove its records"))
    } else if wins.core().names.owners().all(|(known, _)| known.address() != owner) {
        Err(format!("{owner} is not an owner in this database; `status` lists the owners"))
    } else {
        Ok(())
    }
}

/// Deletes the next slice of `owner`'s records and adds their number to `deleted`. Removes the
/// owner and returns the result once no records are left.
pub(super) fn delete_owner_step(
    target: &mut impl Target,
    owner: Ipv4Addr,
    deleted: &mut usize,
) -> Option<Value> {
    let all = VersionId::ZERO..=VersionId(u64::MAX);
    let records = target.wins().core().names.of_owner(Owner(owner), all).take(SLICE);
    let keys: Vec<Key> = records.map(|record| Key::new(&record.name, &record.scope)).collect();
    *deleted += keys.len();
    if keys.is_empty() {
        target.apply(&Change::DeleteOwner(owner));
        let note = "the deletion does not replicate, and the next pull fetches the records again \
                    from any partner that has them; delete the owner on every server";
        let message = format!("deleted the owner {owner} and its {deleted} records");
        return Some(completed(&message, &[note.into()]));
    }
    for key in keys {
        target.apply(&Change::Delete(key));
    }
    None
}

/// Performs `change`, which starts `activity` with one partner or, for `None`, with all partners.
pub(super) fn replicate(
    target: &mut impl Target,
    partner: Option<Ipv4Addr>,
    change: &Change,
    activity: &str,
) -> Result<Value, String> {
    let all = target.wins().replication().partners().iter().map(|partner| partner.address);
    let chosen = all.filter(|&address| partner.is_none_or(|one| one == address));
    let chosen: Vec<String> = chosen.map(|address| address.to_string()).collect();
    if chosen.is_empty() {
        return Err(match partner {
            Some(partner) => format!("{partner} is not a replication partner"),
            None => "this server has no replication partners".into(),
        });
    }
    target.apply(change);
    let note = "replication runs in the background; `partners` shows the result";
    Ok(completed(&format!("started {activity} {}", chosen.join(", ")), &[note.into()]))
}

/// Validates the arguments of `add`.
fn mapping(wins: &WinsServer, new: &NewName) -> Result<StaticMapping, String> {
    let page = wins.code_page;
    let parsed = ParsedName::parse_in(&new.name, page).map_err(|error| error.to_string())?;
    let scope = ScopeId::parse_in(new.scope.as_deref().unwrap_or_default(), page)
        .map_err(|error| error.to_string())?;
    if scope.as_bytes().len() > ScopeId::STORED_MAX {
        return Err(format!("a scope has at most {} bytes", ScopeId::STORED_MAX));
    }

    let addresses = new.addresses.clone();
    match (new.kind, addresses.len()) {
        (MappingType::Unique, 0 | 2..) => {
            return Err(
                "a unique name needs one address; for several, use --type multihomed".into()
            );
        }
        (MappingType::Group, 0) => {}
        (MappingType::Group, _) => return Err("a normal group has no addresses".into()),
        (_, 1..=MEMBERS_MAX) => {}
        _ => return Err(format!("this type needs 1 to {MEMBERS_MAX} addresses")),
    }
    for (at, &address) in addresses.iter().enumerate() {
        if address.is_unspecified() || !is_host_address(address) {
            return Err(format!("{address} is not a valid host address"));
        } else if addresses[..at].contains(&address) {
            return Err(format!("{address} is listed twice"));
        }
    }

    let name = parsed.with_default_suffix(Suffix::SERVER);
    let exact = parsed.suffix().is_some();
    if name.suffix() == Suffix::DOMAIN_CONTROLLERS && matches!(new.kind, MappingType::Unique) {
        return Err(
            "a unique <1C> name would lock out the domain controllers; use --type domain".into()
        );
    }
    Ok(StaticMapping { scope, exact, ..StaticMapping::new(name, new.kind.into(), addresses) })
}

/// Returns the records that `text` denotes. If there are none, the error suggests other suffixes.
fn find(wins: &WinsServer, text: &str, scope: &ScopeId) -> Result<Vec<NameRecord>, String> {
    let parsed = ParsedName::parse_in(text, wins.code_page).map_err(|error| error.to_string())?;
    let mut wanted =
        Vec::from(Suffix::OF_COMPUTER.map(|suffix| parsed.with_default_suffix(suffix)));
    wanted.dedup();
    let get = |name: &NetbiosName| wins.core().names.get(name, scope);
    let found: Vec<NameRecord> =
        wanted.iter().filter_map(get).map(|record| record.into_owned()).collect();
    if !found.is_empty() {
        return Ok(found);
    }
    let others = (0..=u8::MAX).map(|suffix| wanted[0].with_suffix(Suffix(suffix)));
    let others: Vec<NetbiosName> = others.filter(|name| get(name).is_some()).collect();
    let mut why = format!("there is no record for {}", name_list(wins, &wanted));
    if !others.is_empty() {
        why += &format!("; the database has {}", name_list(wins, &others));
    }
    Err(why)
}

/// Describes what replication and the static files will do after `record` has been removed.
fn removal_notes(target: &impl Target, record: &NameRecord, is_tombstoned: bool) -> Vec<String> {
    let owner = record.owner;
    let is_own = owner == target.wins().core().own;
    let mut notes = Vec::new();
    if !is_own && !is_tombstoned {
        notes.push(format!(
            "{owner} owns this name, so the deletion does not replicate: other servers keep the \
             record, and it returns here when its owner changes it. To remove it everywhere, \
             delete it on {owner}"
        ));
    } else if !is_tombstoned {
        notes.push("no tombstone was left, so partners keep their copies".into());
    } else if is_own || record.state != RecordState::Active {
        notes.push("partners remove the name when they next pull; `push` notifies them".into());
    } else if record.is_static() {
        notes.push(static_replica_note(owner));
    } else {
        notes.push(format!(
            "{owner} owned this name. Other servers may keep their active record instead of the \
             tombstone, and {owner} then replicates it here again. To remove it everywhere, delete \
             it on {owner}"
        ));
    }
    if is_tombstoned && record.kind == NameKind::Group {
        notes.push("a normal group still resolves until its tombstone is scavenged".into());
    }
    if is_own && record.is_static() && target.has_static_files() {
        notes.push(
            "if a --static file lists this name, remove it there too, or the next reload or \
             restart adds it again"
                .into(),
        );
    }
    notes
}

fn static_replica_note(owner: Owner) -> String {
    format!(
        "{owner} owned a static mapping for this name. Replication does not replace it, so other \
         servers keep it until you delete it on {owner}, or on each of them"
    )
}

fn name_list(wins: &WinsServer, names: &[NetbiosName]) -> String {
    Vec::from_iter(names.iter().map(|name| name.to_string_in(wins.code_page))).join(", ")
}
