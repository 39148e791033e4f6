//! The served host: what can happen to it, as a recording keeps it.
//!
//! The live loop and a replay drive the same [`NameHost`] with the same inputs, so a recording reproduces its
//! answers and its database; scenarios run that very object too.
//!
//! Not done: broadcasts, which a server bound to one address does not get.

use super::settings::Settings;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::sync::Arc;
use winstorm_base::{Now, SimDuration, Streams};
use winstorm_netbios::nameserver::{Effects, NameHost};
use winstorm_netbios::nbt::{Identity, NbtClient, NbtConfig, NbtInput, NbtProfile, Role};
use winstorm_netbios::wins::{
    LoadedStore, OperatorAction, StreamId, WinsConfig, WinsInput, WinsServer,
};
use winstorm_wire::NameError;
use winstorm_wire::name_service::NodeType;

/// What can happen to a served host.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum HostInput<'a> {
    /// The service starts.
    Start,
    /// The host registers its own names. Before the first reserve of versions is durable it could not.
    Boot,
    /// The service stops in an orderly way.
    Stop,
    /// A datagram came to the name service's port.
    Datagram {
        /// Its source.
        from: SocketAddrV4,
        /// Its payload.
        bytes: &'a [u8],
    },
    /// A peer connected to the replication port.
    StreamOpened {
        /// The new stream.
        stream: StreamId,
        /// The peer's address.
        peer: Ipv4Addr,
    },
    /// A stream the host opened is connected.
    StreamConnected {
        /// Which.
        stream: StreamId,
    },
    /// A stream the host opened could not be connected.
    StreamRefused {
        /// Which.
        stream: StreamId,
    },
    /// Bytes arrived on a stream.
    StreamData {
        /// Which.
        stream: StreamId,
        /// The bytes.
        bytes: &'a [u8],
    },
    /// A stream ended.
    StreamClosed {
        /// Which.
        stream: StreamId,
    },
    /// A deadline may have come.
    Deadline,
    /// A commit begins: it takes every store operation so far.
    Commit,
    /// The commit under way is durable.
    Durable {
        /// Whether the store then began to move its journal into the database. Only the file's bytes depend
        /// on it, not what the host does.
        checkpoint: bool,
        /// Whether the next commit has begun already: it takes everything stored before this input, and is
        /// under way while the answers leave.
        next: bool,
    },
    /// The backup that was asked for is made, or could not be.
    BackupDone {
        /// Whether it is complete.
        ok: bool,
    },
    /// Static mappings are to be imported.
    Statics {
        /// The text of an LMHOSTS file.
        text: &'a [u8],
    },
}

/// A host that has not started, with what its database held. Its own NetBT asks the server beside it.
///
/// # Errors
/// A name in the settings is none; [`Settings::config`] says so before.
pub fn served_host(
    settings: &Settings,
    config: WinsConfig,
    loaded: LoadedStore,
) -> Result<NameHost, NameError> {
    let streams = Streams::new(settings.seed);
    let mut wins = WinsServer::new(config, streams.stream("serve/wins"));
    wins.load(loaded);
    let identity = Identity::new(&settings.name, &settings.workgroup, Role::Server)?;
    let mut profile = NbtProfile::named(&settings.profile).unwrap_or_else(NbtProfile::w2k3);
    // Services of a program start together.
    profile.service_spacing = SimDuration::ZERO;
    let node_type = Some(NodeType::P);
    let config = Arc::new(NbtConfig::new(profile, node_type));
    let first_id = streams.stream("serve/host").next_u64() as u16;
    let address = settings.listen;
    let netbt = NbtClient::new(config, &identity, &[address], Arc::new([address]), first_id);
    let mut host = NameHost::new(Some(netbt.with_unknown_adapter()));
    host.install(wins);
    Ok(host)
}

/// Gives the host an input.
pub fn feed(host: &mut NameHost, input: HostInput<'_>, now: Now, fx: &mut impl Effects) {
    let input = match input {
        HostInput::Datagram { from, bytes } => {
            // There is no queue for the processor here: what waits are answers that wait for the disk.
            let waiting = host.answers_waiting() as u32;
            if host.arrives(from, bytes, waiting, now, fx).is_some() {
                host.serve(from, bytes, now, fx);
            }
            return;
        }
        HostInput::Boot => return host.tell_netbt(NbtInput::Boot, now, fx),
        HostInput::Deadline => return host.on_deadline(now, fx),
        HostInput::Commit => return host.commit(),
        HostInput::Durable { next, .. } => return host.made_durable(next, now, fx),
        HostInput::Start => WinsInput::Start,
        HostInput::Stop => WinsInput::Stop,
        HostInput::StreamOpened { stream, peer } => WinsInput::StreamOpened { stream, peer },
        HostInput::StreamConnected { stream } => WinsInput::StreamConnected { stream },
        HostInput::StreamRefused { stream } => WinsInput::StreamRefused { stream },
        HostInput::StreamData { stream, bytes } => WinsInput::StreamData { stream, bytes },
        HostInput::StreamClosed { stream } => WinsInput::StreamClosed { stream },
        HostInput::BackupDone { ok } => WinsInput::BackupDone { ok },
        HostInput::Statics { text } => {
            WinsInput::Operator(OperatorAction::ImportLmhosts { text: text.to_vec() })
        }
    };
    host.tell_wins(input, now, fx);
}

#[cfg(test)]
#[path = "input_tests.rs"]
mod tests;
