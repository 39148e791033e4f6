//! What is installed behind port 137 of a host.

use crate::nbt::{Identity, NbtConfig};
use crate::wins::{OperatorAction, WinsConfig, WinsProfile};
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::SimDuration;

/// NetBIOS over TCP/IP as installed on a host.
#[derive(Clone, Debug)]
pub struct NbtInstall {
    /// Version, node type and scope: shared by many hosts.
    pub config: Arc<NbtConfig>,
    /// Who the host is.
    pub identity: Identity,
    /// Its name servers, the primary first.
    pub servers: Arc<[Ipv4Addr]>,
    /// Both as they would be if the host's registry had said nothing: they count again for what is deleted
    /// there.
    pub plain: (Arc<NbtConfig>, Arc<[Ipv4Addr]>),
}

/// The WINS service as installed on a host.
#[derive(Clone, Debug)]
pub struct WinsInstall {
    /// Address, profile and partners; the profile says whether commits are lazy or strict.
    pub config: WinsConfig,
    /// The profile as it would be if the registry said nothing: what is there counts on top of it at each
    /// start.
    pub plain_profile: WinsProfile,
    /// Done at the first start, when the database is empty: static mappings and LMHOSTS files.
    pub first_start: Vec<OperatorAction>,
    /// How long after the host's other services it starts (Q177256).
    pub starts_after: SimDuration,
    /// Whether it is a cluster's: it starts as a resource, with the database on a shared disk, never by
    /// itself.
    pub clustered: bool,
    /// Whether its database is a `redb` file even on the host's own disk, where nobody else reads the bytes.
    pub has_file: bool,
}
