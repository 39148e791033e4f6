//! Implements `--take-over`, which prepares a server to start from another server's database.
//!
//! The database file itself records the progress, so the command can be interrupted and repeated at
//! any time. The file is either absent; or a complete copy, which a newer copy may replace; or a
//! database that a server has claimed, which this module leaves untouched.

use crate::clock::time_of_day;
use crate::database::backups::existing_backups;
use crate::database::copy::{DatabaseCopy, copy_database, put, reserve_above};
use crate::database::recordings::try_recording_path;
use crate::database::store_file::{StoreFile, has_content, journal_path};
use crate::monitoring::scrape;
use crate::network::sockets;
use crate::options::{LiveOptions, ServeError};
use crate::privileges::as_root;
use std::cell::Cell;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::path::Path;
use winstorm_base::{SimDuration, SortedMap, sort_by_key};
use winstorm_netbios::wins::replication::{from_wire, restamp_as_owned};
use winstorm_netbios::wins::{
    NameRecord, Owner, StoreError, VersionId, WinsProfile, WinsStore, identify,
};
use winstorm_wins_common::client::{ClientError, duration};
use winstorm_wins_common::partner::{PullOptions, RECORDS_MAX, pull};
use winstorm_wins_common::settings::Settings;

/// The interval at which a takeover checks whether the old server's address has become available to
/// this host.
const ADDRESS_POLL_INTERVAL: SimDuration = SimDuration::from_secs(1);
/// The maximum interval at which a takeover copies the old server's database again while that
/// server is still running.
const COPY_INTERVAL_MAX: SimDuration = SimDuration::from_secs(60);
/// The time for which the old server may be silent.
const COPY_TIMEOUT: SimDuration = SimDuration::from_secs(30);
/// The time for which a replication partner may be silent during a takeover. The timeout is short,
/// because no server answers clients until the takeover is complete.
const PARTNER_TIMEOUT: SimDuration = SimDuration::from_secs(3);

/// Copies the database of the server at `old`, and blocks until the database and the address are
/// ready to be served.
pub(crate) fn prepare(
    old: Ipv4Addr,
    options: &LiveOptions,
    profile: &WinsProfile,
) -> Result<(), ServeError> {
    let LiveOptions { settings, store, .. } = options;
    let store_error = |error| ServeError::Store(store.clone(), error);
    // Lock the journal, as every server does; it stays in place while the database is replaced.
    let _locked = StoreFile::open(&journal_path(store)).map_err(store_error)?;
    // A backup shows that the takeover is complete, even if the database has since been lost.
    if !is_unclaimed(store) || !existing_backups(options.backup.as_deref()).is_empty() {
        let store = store.display();
        tracing::warn!(
            "--take-over {old}: the database was not copied because {store} has already been used"
        );
        return Ok(());
    }
    check_options(options)?;

    let held = Cell::new(statics_in_copy(store, old)?);
    let accept = |copy: &DatabaseCopy| match held.get() {
        held @ 1.. if copy.statics == 0 => Err(ClientError::Failed(format!(
            "the existing copy has {held} static records, but this pull returned none; make this \
             computer a partner of {old}, or remove the file if the records were deleted on that \
             server"
        ))),
        _ => Ok(()),
    };
    let takes_address = settings.listen == old;
    let from = if takes_address { Ipv4Addr::UNSPECIFIED } else { settings.listen };
    let retry = if takes_address {
        "wait for the next copy before you stop that server"
    } else {
        "repeat the takeover with a new --store"
    };
    let copy = || match copy_database(pull_options(settings, old, from), store, profile, accept) {
        Ok(DatabaseCopy { map, records, statics }) => {
            held.set(statics);
            tracing::info!(records, statics, owners = map.len(), "copied the database of {old}");
            if statics == 0 {
                tracing::warn!(
                    "the copy has no static mappings. A WINS server may withhold them from a \
                     computer that is not its partner, and clients never register them again. If \
                     {old} has static mappings, make this computer a partner of {old} and {retry}"
                );
            }
            Ok(())
        }
        Err(error) if has_content(store) => {
            tracing::warn!("keeping the previous copy: {error}");
            Ok(())
        }
        Err(error) => Err(ServeError::TakeOver(old, error)),
    };

    copy()?;
    if takes_address {
        wait_for_address(settings, copy)?;
        inherit(options, profile).map_err(store_error)?;
    }
    Ok(())
}

/// Checks the metrics port and the recording path while the old server is still serving.
fn check_options(options: &LiveOptions) -> Result<(), ServeError> {
    if let Some(at) = options.metrics {
        scrape::try_port(at, options.settings.listen)?;
    }
    options.record.as_deref().map_or(Ok(()), try_recording_path)
}

/// Returns the number of static records in the database copy at `store`, or 0 if there is no copy
/// yet.
///
/// Fails if the copy does not list the server `old` as an owner, which means that it is a copy of a
/// different server.
fn statics_in_copy(store: &Path, old: Ipv4Addr) -> Result<u64, ServeError> {
    if !has_content(store) {
        return Ok(0);
    }
    let loaded = StoreFile::open(store).and_then(|file| WinsStore::open(file)?.load());
    let loaded = loaded.map_err(|error| ServeError::Store(store.to_path_buf(), error))?;
    if !loaded.maxima.iter().any(|&(owner, _)| owner == Owner(old)) {
        let store = store.display();
        let why =
            format!("--store {store} is a copy of a different server and has no records of {old}");
        return Err(ServeError::Settings(vec![why + "; specify a new file"]));
    }
    Ok(loaded.records.iter().filter(|record| record.is_static()).count() as u64)
}

/// Returns `true` if `store` is absent, empty, or a copy that no server has claimed.
fn is_unclaimed(store: &Path) -> bool {
    let identity = || identify(&StoreFile::read_only(store).ok()?).ok()?;
    !has_content(&journal_path(store))
        && (!has_content(store) || identity().is_some_and(|identity| identity.address.is_none()))
}

fn pull_options(settings: &Settings, server: Ipv4Addr, from: Ipv4Addr) -> PullOptions {
    PullOptions {
        server: SocketAddrV4::new(server, settings.replication_port),
        from: SocketAddrV4::new(from, 0),
        timeout: COPY_TIMEOUT,
        owner: None,
        records_max: RECORDS_MAX,
        has_options: false,
    }
}

/// Blocks until this server can listen on its address, and repeats `copy` in the meantime.
fn wait_for_address(
    settings: &Settings,
    copy: impl Fn() -> Result<(), ServeError>,
) -> Result<(), ServeError> {
    let polls_per_copy = settings.pull_interval.min(COPY_INTERVAL_MAX).0 / ADDRESS_POLL_INTERVAL.0;
    while is_held_elsewhere(settings) {
        let listen = settings.listen;
        tracing::info!(
            "waiting for {listen}; stop the old server, then assign its address to this computer"
        );
        for _ in 0..polls_per_copy {
            std::thread::sleep(duration(ADDRESS_POLL_INTERVAL));
            if !is_held_elsewhere(settings) {
                return Ok(());
            }
        }
        copy()?;
    }
    Ok(())
}

/// Returns `true` if this server cannot listen yet, because its address is not assigned to this
/// host or another program is using its ports.
///
/// Any other socket error gives `false`, and is reported when the server starts.
fn is_held_elsewhere(settings: &Settings) -> bool {
    let tcp = SocketAddrV4::new(settings.listen, settings.replication_port);
    let udp = SocketAddrV4::new(settings.listen, settings.name_port);
    as_root(|| sockets::tcp(tcp).and_then(|_| sockets::udp(udp, true))).is_err_and(|error| {
        matches!(error.kind(), ErrorKind::AddrNotAvailable | ErrorKind::AddrInUse)
    })
}

/// Takes ownership of the old server's records in one commit. The records keep their versions, but
/// their timers restart, because replication carries no time stamps.
fn inherit(options: &LiveOptions, profile: &WinsProfile) -> Result<(), StoreError> {
    let own = Owner(options.settings.listen);
    let wall = time_of_day();
    let mut store = WinsStore::open(StoreFile::open(&options.store)?)?;
    let loaded = store.load()?;
    let own_maximum = loaded.maxima.iter().find(|&&(owner, _)| owner == own);
    let copied = own_maximum.map_or(VersionId::ZERO, |&(_, version)| version);

    let key = |record: &NameRecord| (record.name, record.scope.clone());
    let mut records =
        SortedMap::from_iter(loaded.records.into_iter().map(|record| (key(&record), record)));
    let mut highest = copied;
    for late in known_to_partners(&options.settings, copied, profile) {
        highest = highest.max(late.version);
        if supersedes(&late, records.get(&key(&late))) {
            records.insert(key(&late), late);
        }
    }

    for record in records.into_values().filter(|record| record.owner == own) {
        put(&mut store, &restamp_as_owned(record, profile, wall));
    }
    reserve_above(&mut store, highest);
    store.close()
}

/// Adds to a restored database the server's own records above the version `complete_upto` that its
/// partners hold. Replication would not fetch them, because the database is not empty.
pub(crate) fn recover_own_records(
    options: &LiveOptions,
    complete_upto: VersionId,
    profile: &WinsProfile,
) -> Result<(), StoreError> {
    let mut late = known_to_partners(&options.settings, complete_upto, profile);
    if late.is_empty() {
        return Ok(());
    }
    let mut store = WinsStore::open(StoreFile::open(&options.store)?)?;
    let key = |record: &NameRecord| (record.name, record.scope.clone());
    let held = store.load()?.records;
    let held = SortedMap::from_iter(held.into_iter().map(|record| (key(&record), record)));
    late.retain(|record| supersedes(record, held.get(&key(record))));
    // If the partners hold different versions of a record, the highest is stored last.
    sort_by_key(&mut late, |record| record.version);
    let wall = time_of_day();
    for record in late {
        put(&mut store, &restamp_as_owned(record, profile, wall));
    }
    store.close()
}

/// Returns `true` if `late`, a partner's copy of one of this server's records, replaces the record that
/// is `held` for its name. Another owner's record already lost to it, both here and at the partner.
fn supersedes(late: &NameRecord, held: Option<&NameRecord>) -> bool {
    held.is_none_or(|held| held.owner != late.owner || held.version < late.version)
}

/// Fetches from the replication partners any records that the server at this address created after its
/// database was copied. `copied` is the highest version ID in the copy.
fn known_to_partners(
    settings: &Settings,
    copied: VersionId,
    profile: &WinsProfile,
) -> Vec<NameRecord> {
    let own = settings.listen;
    let wall = time_of_day();
    let mut late = Vec::new();
    for &partner in &settings.partners {
        let all = pull_options(settings, partner, own);
        let ours = PullOptions { owner: Some(own), timeout: PARTNER_TIMEOUT, ..all };
        let pulled = pull(ours, &mut |_, records| {
            let newer = records.iter().filter(|record| record.version > copied.0);
            late.extend(newer.filter_map(|record| from_wire(record, Owner(own), profile, wall)));
            Ok(())
        });
        if let Err(error) = pulled {
            tracing::warn!(
                "names registered since the copy may be missing until they are refreshed: {error}"
            );
        }
    }
    late
}
