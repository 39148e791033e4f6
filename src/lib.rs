//! winstorm: a deterministic discrete-event simulator for Windows-style naming and failover.
//!
//! One seeded event loop runs subnets, routers, clients and servers. What they say to each other is said by
//! state machines that know bytes and deadlines, and neither sockets nor clocks: the same machines answer
//! real clients.
//!
//! | module | what it is |
//! | --- | --- |
//! | [`base`], [`wire`], [`registry`] | time and chance, bytes, keys and values |
//! | [`nbt`], [`wins`], [`dhcp`], [`dns`], [`browser`], [`cluster`] | the protocols, which do not know each other |
//! | [`nameserver`] | a host behind port 137: its own NetBT and the WINS server, for scenarios and real clients |
//! | [`net`], [`sim`] | the simulated network; the event loop, and the hosts it runs |
//! | [`measure`], [`scenario`] | what is recorded; the language of scenarios and the plan they come to |
//! | `faults`, `story` | what can break and what people do in any scenario |
//! | `world` in each protocol | what it says to all of the above |
//! | [`protocols`] | the list of them |
//! | [`explore`], [`report`] | runs and sweeps, judged; what people read of them |
//! | [`traffic`], [`audit`], [`import`] | a living network: what captures show, who depends on WINS, its scenario |
//! | [`serve`], [`cli`] | real sockets; the command line |
//!
//! A module uses only those before it in this table. `docs/design.md` tells how a packet, a fault and a
//! checkpointed value travel, and where a new thing goes.

#![forbid(unsafe_op_in_unsafe_fn)]
#![warn(missing_docs)]

pub mod audit;
pub mod base;
pub mod browser;
pub mod cli;
pub mod cluster;
pub mod dhcp;
pub mod dns;
pub mod explore;
mod faults;
pub mod import;
pub mod measure;
pub mod nameserver;
pub mod nbt;
pub mod net;
pub mod protocols;
pub mod registry;
pub mod report;
pub mod scenario;
pub mod serve;
pub mod sim;
mod story;
pub mod traffic;
pub mod wins;
pub mod wire;
