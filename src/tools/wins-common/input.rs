//! The inputs of the served host, in the form in which a recording stores them.
//!
//! The event loop and a replay drive the same [`NameHost`] with the same inputs, so a recording
//! reproduces the host's responses and its database. Scenarios run the same type.
//!
//! Broadcasts are not handled, because a server bound to one address does not receive them.

use super::change::Change;
use super::settings::Settings;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{Now, RngFactory, SimDuration};
use winstorm_netbios::nameserver::{Effects, NameHost};
use winstorm_netbios::nbt::{Identity, NbtClient, NbtConfig, NbtInput, NbtProfile, Role};
use winstorm_netbios::wins::{
    LoadedStore, MemberSource, OperatorAction, StaticMapping, StaticType, StreamEnd, StreamId,
    WinsConfig, WinsInput, WinsServer,
};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{NameError, NetbiosName};

/// The types of static mappings, indexed by their numbers in a recording.
const STATIC_TYPES: [StaticType; 5] = [
    StaticType::Unique,
    StaticType::Group,
    StaticType::DomainName,
    StaticType::InternetGroup,
    StaticType::Multihomed,
];

/// An input to the served host.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum HostInput<'a> {
    /// The service starts.
    Start,
    /// Tells the host to register its own NetBIOS names. Send this input only after the WINS server
    /// has durably reserved its first block of version IDs.
    Boot,
    /// The service stops gracefully.
    Stop,
    /// A datagram arrived on the name service port.
    Datagram {
        /// The source address and port.
        from: SocketAddrV4,
        /// The UDP payload.
        bytes: &'a [u8],
    },
    /// A peer connected to the replication port.
    StreamOpened {
        /// The new stream.
        stream: StreamId,
        /// The peer's address.
        peer: Ipv4Addr,
    },
    /// An outgoing stream was established.
    StreamConnected { stream: StreamId },
    /// Bytes arrived on a stream.
    StreamData { stream: StreamId, bytes: &'a [u8] },
    /// A stream has ended, or an outgoing one failed to connect.
    StreamClosed { stream: StreamId, reason: StreamEnd },
    /// An administrator performs an action, or a mapping has left the `--static` files.
    Operator {
        /// The action, encoded by [`Change::encode`].
        change: &'a [u8],
    },
    /// A deadline may have expired.
    Deadline,
    /// A commit begins, covering every store operation so far.
    Commit,
    /// The commit in progress is durable.
    Durable {
        /// Whether the store started a checkpoint after this commit. The flag affects only the
        /// bytes of the database file, not the host's behavior.
        checkpoint: bool,
        /// Whether the next commit has already begun.
        ///
        /// If so, that commit covers every change stored before this input. Starting it early lets
        /// the disk work while the host sends the responses for the commit that just finished.
        next: bool,
    },
    /// The requested backup has finished or failed.
    BackupDone {
        /// Whether the backup succeeded.
        ok: bool,
    },
    /// Static mappings are imported. Only the recordings of release 0.3.0 and earlier have this input.
    Statics {
        /// The text of an LMHOSTS file.
        text: &'a [u8],
    },
    /// A reload has changed the settings.
    Settings {
        /// The new [`Settings`] as JSON.
        json: &'a [u8],
    },
    /// A `--static` file has a new or changed mapping.
    Mapping {
        /// The result of [`encode_mapping`].
        bytes: &'a [u8],
    },
}

/// Creates a host, not yet started, from the contents of its database. The host's NetBT client uses
/// the local WINS server.
///
/// # Errors
///
/// Returns an error if a name in the settings is not a valid NetBIOS name. [`Settings::config`]
/// detects this earlier.
pub fn served_host(
    settings: &Settings,
    config: WinsConfig,
    loaded: LoadedStore,
) -> Result<NameHost, NameError> {
    let streams = RngFactory::new(settings.seed);
    let mut wins = WinsServer::new(config, streams.stream("serve/wins"));
    wins.code_page = settings.code_page;
    wins.harden(streams.stream("serve/challenges"));
    apply_policy(settings, &mut wins);
    wins.keep_schedule(loaded.schedule);
    wins.load(loaded);
    let identity =
        Identity::new(&settings.name, &settings.workgroup, Role::Server, settings.code_page)?;
    let mut profile = NbtProfile::named(&settings.profile).unwrap_or_else(NbtProfile::w2k3);
    // All services of one process start at the same time.
    profile.service_spacing = SimDuration::ZERO;
    let config = Arc::new(NbtConfig::new(profile, Some(NodeType::P)));
    let first_id = streams.stream("serve/host").next_u64() as u16;
    let address = settings.listen;
    let netbt = NbtClient::new(config, &identity, &[address], Arc::new([address]), first_id);
    let mut host = NameHost::new(Some(netbt.with_unknown_adapter()));
    host.install(wins);
    Ok(host)
}

/// Applies the security settings, at startup and after a reload.
fn apply_policy(settings: &Settings, wins: &mut WinsServer) {
    wins.set_policy(settings.policy());
}

/// Delivers `input` to the host.
pub fn feed(host: &mut NameHost, input: HostInput<'_>, now: Now, fx: &mut impl Effects) {
    let input = match input {
        HostInput::Datagram { from, bytes } => {
            // A live server has no CPU queue; the only backlog is responses that wait for the disk.
            let waiting = host.answers_waiting() as u32;
            if host.on_datagram(from, bytes, waiting, now, fx).is_some() {
                host.serve(from, bytes, now, fx);
            }
            return;
        }
        HostInput::Boot => return host.handle_netbt(NbtInput::Boot, now, fx),
        HostInput::Deadline => return host.on_deadline(now, fx),
        HostInput::Commit => return host.commit(),
        HostInput::Durable { next, .. } => return host.made_durable(next, now, fx),
        HostInput::Settings { json } => {
            // Only a forged recording can contain invalid settings.
            let Ok(settings) = serde_json::from_slice::<Settings>(json) else { return };
            let (Ok(config), Some(wins)) = (settings.config(), host.wins_mut()) else { return };
            apply_policy(&settings, wins);
            let WinsConfig { profile, partners, .. } = &config;
            return host.handle_wins(WinsInput::Reconfigure { profile, partners }, now, fx);
        }
        HostInput::Mapping { bytes } => {
            let Some(mapping) = decode_mapping(bytes) else { return };
            WinsInput::Operator(OperatorAction::AddStatic(mapping))
        }
        HostInput::Operator { change } => {
            // Only a forged recording can hold an invalid change, and its replay then differs.
            let Some(action) = Change::decode(change) else { return };
            WinsInput::Operator(action)
        }
        HostInput::Start => WinsInput::Start,
        HostInput::Stop => WinsInput::Stop,
        HostInput::StreamOpened { stream, peer } => WinsInput::StreamOpened { stream, peer },
        HostInput::StreamConnected { stream } => WinsInput::StreamConnected { stream },
        HostInput::StreamData { stream, bytes } => WinsInput::StreamData { stream, bytes },
        HostInput::StreamClosed { stream, reason } => WinsInput::StreamClosed { stream, reason },
        HostInput::BackupDone { ok } => WinsInput::BackupDone { ok },
        HostInput::Statics { text } => {
            WinsInput::Operator(OperatorAction::ImportLmhosts { text: text.to_vec() })
        }
    };
    host.handle_wins(input, now, fx);
}

/// Encodes a mapping without a scope as `name(16) type(1) exact(1) address(4)..`.
pub fn encode_mapping(mapping: &StaticMapping) -> Vec<u8> {
    let kind = STATIC_TYPES.iter().position(|&kind| kind == mapping.kind);
    let mut bytes = mapping.name.as_bytes().to_vec();
    bytes.extend([kind.expect("every type is listed") as u8, mapping.exact.into()]);
    bytes.extend(mapping.addresses.iter().flat_map(Ipv4Addr::octets));
    bytes
}

fn decode_mapping(bytes: &[u8]) -> Option<StaticMapping> {
    let (&name, rest) = bytes.split_first_chunk()?;
    let (&[kind, exact], rest) = rest.split_first_chunk()?;
    let addresses = rest.as_chunks::<4>().0.iter().map(|&octets| octets.into()).collect();
    let kind = *STATIC_TYPES.get(usize::from(kind))?;
    let mapping = StaticMapping::new(NetbiosName::from_bytes(name), kind, addresses);
    Some(StaticMapping { exact: exact != 0, source: MemberSource::File, ..mapping })
}

#[cfg(test)]
mod tests;
