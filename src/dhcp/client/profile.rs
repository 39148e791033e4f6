//! What differs between versions of the DHCP client, as values.
//!
//! Every field can be set on its own; the functions give the documented defaults. Where no document was found
//! the field says that its value was chosen.

use crate::planted::DhcpClientMistake;
use winstorm_base::SimDuration;

/// The behaviour of one version of the Windows DHCP client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientProfile {
    /// The version, as scenario files write it.
    pub label: &'static str,
    /// Mistakes that a scenario has planted.
    pub planted: Vec<DhcpClientMistake>,
    /// Wait after each DHCPDISCOVER or DHCPREQUEST before it is repeated; with the last wait the round has
    /// failed.
    pub waits: &'static [SimDuration],
    /// Each wait is up to this much shorter or longer (Q190552).
    pub jitter: SimDuration,
    /// Each try has a transaction number of its own, so that an answer which comes after the next try is lost
    /// (Q147872).
    pub forgets_tries: bool,
    /// Pause after a round that failed (Q238917).
    pub pause: SimDuration,
    /// Without a server the client takes an address of 169.254/16 (RFC 3927).
    pub private_address: bool,
    /// Without a server a lease of before the start is used only if the router answers a ping; otherwise it
    /// is used until it ends.
    pub asks_gateway: bool,
    /// Looks whether somebody has the address before using it, and declines it then (Q159822).
    pub checks_address: bool,
    /// Wait for an answer from a holder of the address, or from the router. Chosen: longer than any answer on
    /// a subnet takes.
    pub probe_wait: SimDuration,
    /// Pause after an address was declined (RFC 2131 3.1.5).
    pub declined_pause: SimDuration,
    /// After so many addresses in use, one after the other, nothing more is asked until the next start
    /// (Q193436, 4.0 SP2 and SP3); `None` goes on without end.
    pub declines_max: Option<u8>,
    /// Pause between the end of a lease and the first DHCPDISCOVER (Q177357, before 4.0 SP4).
    pub pause_after_end: SimDuration,
    /// The shortest wait between two attempts to renew (RFC 2131 4.4.5, Q177357).
    pub renew_wait_min: SimDuration,
    /// Gives the lease back when the machine is shut down (`ReleaseLeaseOnShutdown`, Q271455).
    pub releases_at_shutdown: bool,
    /// Asks again when the cable is plugged in.
    pub senses_link: bool,
    /// Node type and scope id of a renewed lease wait for the next start (Q145980).
    pub node_type_at_start: bool,
    /// Wants answers by broadcast (KB 928233).
    pub broadcast: bool,
    /// Option 60; empty is none.
    pub vendor_class: &'static str,
    /// Option 55: what it wants to know.
    pub wants: &'static [u8],
}

const fn secs<const N: usize>(waits: [u64; N]) -> [SimDuration; N] {
    let mut out = [SimDuration::ZERO; N];
    let mut n = 0;
    while n < N {
        out[n] = SimDuration::from_secs(waits[n]);
        n += 1;
    }
    out
}

/// First try and three repetitions (Q190552). The last wait goes on doubling: a minute in all.
static DOUBLING: [SimDuration; 4] = secs([4, 8, 16, 32]);

/// First try and four repetitions (Q147872).
static EVERY_TWO: [SimDuration; 5] = secs([2, 2, 2, 2, 2]);

/// Four seconds a try (Q147872); their number is taken from Windows 95.
static EVERY_FOUR: [SimDuration; 5] = secs([4, 4, 4, 4, 4]);

impl ClientProfile {
    /// Windows for Workgroups 3.11 with TCP/IP-32.
    pub fn wfw() -> ClientProfile {
        ClientProfile { label: "wfw", waits: &EVERY_FOUR, ..ClientProfile::w95() }
    }

    /// Windows 95.
    pub fn w95() -> ClientProfile {
        ClientProfile {
            label: "w95",
            waits: &EVERY_TWO,
            jitter: SimDuration::ZERO,
            forgets_tries: true,
            checks_address: false,
            node_type_at_start: true,
            ..ClientProfile::nt40()
        }
    }

    /// Windows 98.
    pub fn w98() -> ClientProfile {
        ClientProfile {
            label: "w98",
            private_address: true,
            vendor_class: "MSFT 98",
            ..ClientProfile::nt40()
        }
    }

    /// Windows NT 3.5 and 3.51.
    pub fn nt351() -> ClientProfile {
        ClientProfile {
            label: "nt351",
            pause_after_end: SimDuration::from_mins(5),
            ..ClientProfile::nt40()
        }
    }

    /// Windows NT 4.0 with this service pack.
    pub fn nt40_sp(service_pack: u8) -> ClientProfile {
        match service_pack {
            2 | 3 => ClientProfile { declines_max: Some(2), ..ClientProfile::nt40_sp(1) },
            0 | 1 => ClientProfile {
                pause_after_end: SimDuration::from_mins(5),
                ..ClientProfile::nt40()
            },
            _ => ClientProfile::nt40(),
        }
    }

    /// Windows NT 4.0 with service pack 4 or later.
    pub fn nt40() -> ClientProfile {
        ClientProfile {
            label: "nt40",
            waits: &DOUBLING,
            jitter: SimDuration::from_secs(1),
            forgets_tries: false,
            pause: SimDuration::from_mins(5),
            private_address: false,
            asks_gateway: false,
            checks_address: true,
            probe_wait: SimDuration::from_secs(1),
            declined_pause: SimDuration::from_secs(10),
            declines_max: None,
            pause_after_end: SimDuration::ZERO,
            renew_wait_min: SimDuration::from_mins(1),
            releases_at_shutdown: false,
            senses_link: false,
            node_type_at_start: false,
            broadcast: false,
            vendor_class: "",
            wants: &[1, 15, 3, 44, 46, 47, 6],
            planted: Vec::new(),
        }
    }

    /// Windows 2000.
    pub fn w2k() -> ClientProfile {
        ClientProfile {
            label: "w2k",
            private_address: true,
            asks_gateway: true,
            senses_link: true,
            vendor_class: "MSFT 5.0",
            wants: &[1, 15, 3, 6, 44, 46, 47, 31, 33, 43],
            ..ClientProfile::nt40()
        }
    }

    /// Windows XP and Server 2003.
    pub fn xp() -> ClientProfile {
        ClientProfile {
            label: "xp",
            wants: &[1, 15, 3, 6, 44, 46, 47, 31, 33, 249, 43],
            ..ClientProfile::w2k()
        }
    }

    /// Windows Vista and all later ones.
    pub fn vista() -> ClientProfile {
        ClientProfile {
            label: "vista",
            broadcast: true,
            wants: &[1, 15, 3, 6, 44, 46, 47, 31, 33, 121, 249, 43],
            ..ClientProfile::xp()
        }
    }
}
