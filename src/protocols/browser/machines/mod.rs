//! The state machines of the browser and of the datagram service.
//!
//! | part | purpose |
//! | --- | --- |
//! | `BrowserHost` | everything one host does on ports 138 and 139 |
//! | `endpoint` | the browser of one adapter: announcements, elections, roles, list exchanges and user requests |
//! | `BrowserProfile` | differences between versions, and configurable settings |
//! | `datagram` | mailslot messages addressed by NetBIOS name |
//! | `fetch` | the SMB1 client and server that transfer browse lists |

pub mod datagram;
pub(crate) mod describe;
mod endpoint;
pub mod fetch;
pub(crate) mod host;
pub(crate) mod injected_bugs;
pub(crate) mod io;
pub(crate) mod list;
pub(crate) mod profile;
#[cfg(test)]
mod tests;
pub(crate) mod topics;
pub mod wire;
