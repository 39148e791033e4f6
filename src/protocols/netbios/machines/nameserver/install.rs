//! The installed configuration of NetBT and WINS on a host.

use super::wins_keys::SetupCache;
use crate::machines::nbt::{Identity, NbtConfig};
use crate::machines::wins::{OperatorAction, WinsConfig, WinsProfile};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::SimDuration;
use winstorm_wire::CodePage;

/// NetBIOS over TCP/IP as installed on a host.
#[derive(Clone, Debug)]
pub struct NbtInstall {
    /// The version, node type and scope, shared by many hosts.
    pub config: Arc<NbtConfig>,
    /// The host's NetBIOS identity.
    pub identity: Identity,
    /// The host's name servers, primary first.
    pub servers: Arc<[Ipv4Addr]>,
    /// The configuration that would apply if the registry were empty. When a registry value is
    /// deleted, its setting reverts to the value given here.
    pub plain_config: Arc<NbtConfig>,
    /// The name servers that would apply if the registry were empty.
    pub plain_servers: Arc<[Ipv4Addr]>,
}

/// The WINS service as installed on a host.
#[derive(Clone, Debug)]
pub struct WinsInstall {
    /// The code page in which the server reads LMHOSTS files.
    pub code_page: CodePage,
    /// The address, profile and partners. The profile determines whether commits are lazy or
    /// strict.
    pub config: WinsConfig,
    /// The profile that would apply with an empty registry. Registry values are applied on top of
    /// it at each start.
    pub plain_profile: WinsProfile,
    /// The actions performed at the first start, when the database is empty: static mappings and
    /// LMHOSTS imports.
    pub first_start: Vec<OperatorAction>,
    /// The delay after the host's other services before WINS starts (Q177256).
    pub starts_after: SimDuration,
    /// Whether the server belongs to a cluster. A clustered server starts only as a resource and
    /// keeps its database on a shared disk.
    pub clustered: bool,
    /// Whether a server that is not clustered stores its database in a real `redb` file. If
    /// `false`, such a server uses a lightweight model of the database.
    pub has_file: bool,
    /// The registry values that an earlier installation of the same server produced.
    pub setup: SetupCache,
}
