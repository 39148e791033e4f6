//! The keys of a host that enable and configure its NetBT client and its WINS server.

use super::nbt::keywords::ClientKeys;
use super::wins::keywords::ServerKeys;
use winstorm_language::Keys;
use winstorm_language::document::{Item, Table, Toml};

/// The keys of a host that configure its NetBT client and its WINS server. They are read for every
/// host, so the nested tables are read only on demand.
#[derive(Keys)]
pub struct NetbiosKeys<'a> {
    /// The host's NetBIOS over TCP/IP (NetBT) settings, or `false` to disable NetBT. Default:
    /// `true`.
    #[key(setting, kind = Either(&[Switch, Table(ClientKeys::SPEC)]))]
    pub nbt: Option<&'a Item>,
    /// Runs the WINS service on this host; a table configures the service. Default: `false`.
    #[key(setting, kind = Either(&[Switch, Table(ServerKeys::SPEC)]))]
    pub wins: Option<&'a Item>,
}

impl<'a> NetbiosKeys<'a> {
    /// Returns `false` if the host has `nbt = false`.
    pub fn has_netbt(&self) -> bool {
        !matches!(self.nbt, Some(Item { value: Toml::Switch(false), .. }))
    }

    /// Returns `true` if `wins` is `true` or a table.
    pub fn runs_wins(&self) -> bool {
        matches!(self.wins, Some(Item { value: Toml::Switch(true) | Toml::Table(_), .. }))
    }

    /// Reads the `nbt` table. If there is none, all keys have their defaults.
    pub fn client(&self) -> ClientKeys<'a> {
        ClientKeys::read(self.client_table())
    }

    /// Reads the `wins` table. If there is none, all keys have their defaults.
    pub fn server(&self) -> ServerKeys<'a> {
        ServerKeys::read(self.server_table())
    }

    /// Returns the `nbt` table as it is written, or an empty table.
    pub fn client_table(&self) -> &'a Table {
        self.nbt.map(Item::keys).unwrap_or_default()
    }

    /// Returns the `wins` table as it is written, or an empty table.
    pub fn server_table(&self) -> &'a Table {
        self.wins.map(Item::keys).unwrap_or_default()
    }
}
