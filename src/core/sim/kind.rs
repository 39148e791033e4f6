//! Event kinds, stored in bits 24 to 30 of an event's payload. The low 24 bits hold an index, and
//! bit 31 marks network events.

use crate::net::NETWORK_EVENT;

/// The bit mask that extracts the index, the low 24 bits, from an event's payload.
pub const INDEX: u32 = 0x00FF_FFFF;

macro_rules! kinds {
    ($($(#[$what:meta])* $kind:ident = $number:literal, $word:literal;)*) => {
        $($(#[$what])* pub const $kind: u32 = $number << 24;)*

        /// Splits a payload into the name of its kind, as shown in traces, and its index.
        pub fn kind_of(payload: u32) -> (&'static str, u32) {
            match payload & !INDEX {
                $($kind => ($word, payload & INDEX),)*
                NETWORK_EVENT.. => ("packet", payload & !NETWORK_EVENT),
                _ => ("unknown", payload & INDEX),
            }
        }
    };
}

// Digests depend on the numeric values. Values from 64 upward are reserved for the driver of the
// run.
kinds! {
    /// A service's deadline has been reached, or a host has finished booting.
    TIMER = 1, "timer";
    /// The processor has finished a piece of work.
    CPU = 2, "processor";
    /// Something that a host's program was waiting for has completed.
    WAITING = 6, "program step";
    /// A deadline of a shared bus.
    BUS = 7, "shared bus";
    /// A host is switched on.
    BOOT = 64, "boot";
    /// An occurrence of a fault begins.
    BEGIN = 65, "fault begins";
    /// An occurrence of a fault ends.
    END = 66, "fault ends";
    /// A step of the scenario is carried out.
    STEP = 67, "step";
    /// A host performs the next action of a workload.
    WORK = 68, "workload";
    /// A host returns from an outage caused by a workload.
    BACK = 69, "outage ends";
    /// A probe performs a lookup.
    PROBE = 70, "probe";
    /// A host performs the part of a scenario step that was deferred to a later time.
    LATER = 71, "deferred step";
}
