//! Fuzz targets: properties that must hold for arbitrary bytes. `fuzz.rs` runs them with the
//! built-in fuzzer.
//!
//! A target takes bytes, panics if a property is violated, and reports the features that the input
//! reached: small numbers that represent an error, a response or an event. Inputs that reach a new
//! feature are kept; this is the fuzzer's only coverage feedback.

pub(crate) mod browser;
pub(crate) mod browser_host;
pub(crate) mod corpus;
pub(crate) mod decoders;
pub(crate) mod dhcp;
pub(crate) mod exports;
mod fuzz;
pub(crate) mod mutate;
pub(crate) mod server;

use winstorm_base::SortedSet;

/// The set of features that an input reached.
#[derive(Default, Debug)]
pub(crate) struct Features(pub SortedSet<u64>);

impl Features {
    /// Records that feature `number` of `kind` was reached.
    pub(crate) fn reach(&mut self, kind: u8, number: u64) {
        self.0.insert(u64::from(kind) << 56 | (number & ((1 << 56) - 1)));
    }

    /// Records a size by its bit length.
    pub(crate) fn size(&mut self, kind: u8, size: usize) {
        self.reach(kind, u64::from(usize::BITS - size.leading_zeros()));
    }

    /// Records a value by the first words of its `Debug` text, so that `Refused { name: FILES1 }`
    /// and `Refused { name: FILES2 }` are the same feature.
    pub(crate) fn shape(&mut self, kind: u8, value: &dyn std::fmt::Debug) {
        self.reach(kind, shape_of(value, 3));
    }

    /// Records the enum variant of a value.
    pub(crate) fn variant(&mut self, kind: u8, value: &dyn std::fmt::Debug) {
        self.reach(kind, shape_of(value, 1));
    }
}

/// Hashes the first `words` words of a value's `Debug` text.
pub(crate) fn shape_of(value: &dyn std::fmt::Debug, words: usize) -> u64 {
    let text = format!("{value:?}");
    let long = text.split(|c: char| !c.is_alphabetic()).filter(|word| word.len() > 3);
    let sum = long.take(words).fold(0xCBF2_9CE4_8422_2325u64, |sum, word| {
        word.bytes().fold(sum, |sum, b| (sum ^ u64::from(b)).wrapping_mul(0x100_0000_01B3))
    });
    sum >> 8
}

/// A fuzz target: its name, its function and its seed inputs.
#[derive(Copy, Clone)]
pub(crate) struct Target {
    pub name: &'static str,
    pub run: fn(&[u8], &mut Features),
    pub seeds: fn() -> Vec<Vec<u8>>,
    /// Whether the input is a [`server`] script, which is mutated at step boundaries.
    pub script: bool,
}

impl Target {
    /// Returns a target whose input is plain bytes and not a script.
    pub(crate) const fn bytes(
        name: &'static str,
        run: fn(&[u8], &mut Features),
        seeds: fn() -> Vec<Vec<u8>>,
    ) -> Target {
        Target { name, run, seeds, script: false }
    }
}

/// All targets.
pub(crate) const TARGETS: [Target; 16] = [
    Target::bytes("name_service", decoders::name_service, corpus::datagrams),
    Target::bytes("replication", decoders::replication, corpus::streams),
    Target::bytes("lmhosts", decoders::lmhosts, corpus::lmhosts),
    Target::bytes("stored_record", decoders::stored_record, corpus::stored_records),
    Target::bytes("discovery", decoders::discovery, corpus::announcements),
    Target::bytes("exports", exports::export, exports::seeds),
    Target::bytes("cluster", decoders::cluster, corpus::cluster),
    Target::bytes("dhcp", dhcp::message, dhcp::seeds),
    Target::bytes("dhcp_machines", dhcp::machines, dhcp::seeds),
    Target::bytes("datagram", browser::datagram, browser::packets),
    Target::bytes("browse_frame", browser::frame, browser::frames),
    Target::bytes("datagram_service", browser::service, browser::packets),
    Target::bytes("browser_host", browser_host::host, browser::frames),
    Target::bytes("list_session", browser_host::session, browser_host::messages),
    Target { name: "server", run: server::run, seeds: corpus::scripts, script: true },
    Target { name: "server_w2k3", run: server::run_w2k3, seeds: corpus::scripts, script: true },
];
