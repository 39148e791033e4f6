//! Kinds of events, in the bits 24 to 30 of a payload. The low bits are an index; bit 31 is the network's.

use crate::net::NETWORK_EVENT;

/// The low bits.
pub const INDEX: u32 = 0x00FF_FFFF;

macro_rules! kinds {
    ($($(#[$what:meta])* $kind:ident = $number:literal, $word:literal;)*) => {
        $($(#[$what])* pub const $kind: u32 = $number << 24;)*

        /// What a payload means: its kind as a trace calls it, and the index in it.
        pub fn kind_of(payload: u32) -> (&'static str, u32) {
            match payload & !INDEX {
                $($kind => ($word, payload & INDEX),)*
                NETWORK_EVENT.. => ("packet", payload & !NETWORK_EVENT),
                _ => ("unknown", payload & INDEX),
            }
        }
    };
}

// Digests are made of these numbers. Those from 64 on the world leaves to whoever directs the run.
kinds! {
    /// A deadline of a service, or the end of a boot.
    TIMER = 1, "timer";
    /// The processor has finished a piece of work.
    CPU = 2, "processor";
    /// Something a host waited for has come.
    WAITING = 6, "step of a program";
    /// A shared bus does something by itself.
    BUS = 7, "shared bus";
    /// A host is switched on.
    BOOT = 64, "boot";
    /// An occurrence of a fault begins.
    BEGIN = 65, "fault begins";
    /// It ends.
    END = 66, "fault ends";
    /// A step is carried out.
    STEP = 67, "step";
    /// A host does what a workload says next.
    WORK = 68, "workload";
    /// It comes back from an outage of the workload.
    BACK = 69, "back from outage";
    /// A probe's look-up.
    PROBE = 70, "probe";
    /// A host goes on with what a step left for later.
    LATER = 71, "rest of a step";
}
