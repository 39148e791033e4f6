//! The differences between versions of the Windows DHCP client, as data.
//!
//! Each field can be set individually; the constructors supply the documented defaults. Where no
//! documentation was found, the field's comment notes that its value was chosen.

use crate::machines::injected_bugs::DhcpClientInjectedBug;
use winstorm_base::SimDuration;

/// The behaviour of one version of the Windows DHCP client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClientProfile {
    /// The version name, as written in scenario files.
    pub label: &'static str,
    /// The bugs that a scenario has injected.
    pub injected_bugs: Vec<DhcpClientInjectedBug>,
    /// How long the client waits for a reply after each transmission of a DHCPDISCOVER or
    /// DHCPREQUEST. There is one entry per transmission, and the attempt fails when the last wait
    /// ends.
    pub waits: &'static [SimDuration],
    /// The maximum random amount by which each timeout is shortened or lengthened (Q190552).
    pub jitter: SimDuration,
    /// Whether each retry uses a new transaction id, so that a reply arriving after the next retry
    /// is ignored (Q147872).
    pub forgets_tries: bool,
    /// The pause after a failed attempt (Q238917).
    pub pause: SimDuration,
    /// Whether the client takes an address in 169.254/16 if no server responds (RFC 3927).
    pub private_address: bool,
    /// Whether the client pings the router of its previous lease when no server responds at
    /// start-up. If `true`, the client keeps that lease only if the router answers. If `false`, the
    /// client keeps the lease until it expires.
    pub asks_gateway: bool,
    /// Whether the client probes an address before using it, and declines it if it is in use
    /// (Q159822).
    pub checks_address: bool,
    /// The timeout for a reply to an address probe or router ping. Chosen to exceed any round trip
    /// within a subnet.
    pub probe_wait: SimDuration,
    /// The pause after declining an address (RFC 2131 3.1.5).
    pub declined_pause: SimDuration,
    /// The number of consecutive declined addresses after which the client gives up until the next
    /// start (Q193436, 4.0 SP2 and SP3), or `None` for no limit.
    pub declines_max: Option<u8>,
    /// The pause between the expiry of a lease and the first DHCPDISCOVER (Q177357, before 4.0
    /// SP4).
    pub pause_after_end: SimDuration,
    /// The shortest wait between two attempts to renew (RFC 2131 4.4.5, Q177357).
    pub renew_wait_min: SimDuration,
    /// Whether the client releases its lease at shutdown (`ReleaseLeaseOnShutdown`, Q271455).
    pub releases_at_shutdown: bool,
    /// Whether the client requests its lease again when the cable is plugged in.
    pub senses_link: bool,
    /// Whether a node type or scope id changed by a renewal takes effect only at the next start
    /// (Q145980).
    pub node_type_at_start: bool,
    /// Whether the client requests broadcast replies (KB 928233).
    pub broadcast: bool,
    /// The vendor class identifier (option 60), or empty for none.
    pub vendor_class: &'static str,
    /// The parameter request list (option 55).
    pub wants: &'static [u8],
}

const fn secs(n: u64) -> SimDuration {
    SimDuration::from_secs(n)
}

/// Reply timeouts that double with each retry, for a first try and three retries (Q190552). The
/// last timeout continues the doubling, which makes one minute in total.
static DOUBLING: [SimDuration; 4] = [secs(4), secs(8), secs(16), secs(32)];

/// Reply timeouts of two seconds each, for a first try and four retries (Q147872).
static EVERY_TWO: [SimDuration; 5] = [secs(2); 5];

/// Reply timeouts of four seconds per try, as used by Windows for Workgroups (Q147872). The number
/// of tries is assumed to be the same as in Windows 95.
static EVERY_FOUR: [SimDuration; 5] = [secs(4); 5];

impl ClientProfile {
    /// Returns the profile of Windows for Workgroups 3.11 with TCP/IP-32.
    pub fn wfw() -> ClientProfile {
        ClientProfile { label: "wfw", waits: &EVERY_FOUR, ..ClientProfile::w95() }
    }

    /// Returns the profile of Windows 95.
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

    /// Returns the profile of Windows 98.
    pub fn w98() -> ClientProfile {
        ClientProfile {
            label: "w98",
            private_address: true,
            vendor_class: "MSFT 98",
            ..ClientProfile::nt40()
        }
    }

    /// Returns the profile of Windows NT 3.5 and 3.51.
    pub fn nt351() -> ClientProfile {
        ClientProfile {
            label: "nt351",
            pause_after_end: SimDuration::from_mins(5),
            ..ClientProfile::nt40()
        }
    }

    /// Returns the profile of Windows NT 4.0 with the given service pack.
    pub(crate) fn nt40_sp(service_pack: u8) -> ClientProfile {
        match service_pack {
            2 | 3 => ClientProfile { declines_max: Some(2), ..ClientProfile::nt40_sp(1) },
            0 | 1 => ClientProfile {
                pause_after_end: SimDuration::from_mins(5),
                ..ClientProfile::nt40()
            },
            _ => ClientProfile::nt40(),
        }
    }

    /// Returns the profile of Windows NT 4.0 with service pack 4 or later.
    pub fn nt40() -> ClientProfile {
        ClientProfile {
            label: "nt40",
            waits: &DOUBLING,
            jitter: secs(1),
            forgets_tries: false,
            pause: SimDuration::from_mins(5),
            private_address: false,
            asks_gateway: false,
            checks_address: true,
            probe_wait: secs(1),
            declined_pause: secs(10),
            declines_max: None,
            pause_after_end: SimDuration::ZERO,
            renew_wait_min: SimDuration::from_mins(1),
            releases_at_shutdown: false,
            senses_link: false,
            node_type_at_start: false,
            broadcast: false,
            vendor_class: "",
            wants: &[1, 15, 3, 44, 46, 47, 6],
            injected_bugs: Vec::new(),
        }
    }

    /// Returns the profile of Windows 2000.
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

    /// Returns the profile of Windows XP and Server 2003.
    pub fn xp() -> ClientProfile {
        ClientProfile {
            label: "xp",
            wants: &[1, 15, 3, 6, 44, 46, 47, 31, 33, 249, 43],
            ..ClientProfile::w2k()
        }
    }

    /// Returns the profile of Windows Vista and later.
    pub fn vista() -> ClientProfile {
        ClientProfile {
            label: "vista",
            broadcast: true,
            wants: &[1, 15, 3, 6, 44, 46, 47, 31, 33, 121, 249, 43],
            ..ClientProfile::xp()
        }
    }
}
