//! What differs between versions of the DHCP server, as values.
//!
//! Every field can be set on its own; the functions give the documented defaults. Where no document was found
//! the field says that its value was chosen.

use crate::planted::DhcpServerMistake;
use winstorm_base::SimDuration;

/// The behaviour of one version of the Windows DHCP server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DhcpProfile {
    /// The version, as scenario files write it.
    pub label: &'static str,
    /// Mistakes that a scenario has planted.
    pub planted: Vec<DhcpServerMistake>,
    /// The lease that the dialogs propose: 3 days in NT 4.0, 8 in Windows 2000 (Q236339, Q158016).
    pub lease: SimDuration,
    /// How long an offer that nobody has taken keeps its address. 15 minutes in 3.5 and 3.51 (Q138222,
    /// Q148939); later chosen as 2 minutes, which ISC's server takes.
    pub offer_hold: SimDuration,
    /// A client that takes another server's offer does not free the address of this one's: that stays kept
    /// for all of `offer_hold` (Q138222, Q148939).
    pub keeps_unchosen: bool,
    /// How long an expired lease stays its client's: a day (Q153072).
    pub grace: SimDuration,
    /// How long an address that was found in use is not given out. Chosen as an hour: long enough for
    /// somebody to look, short enough to heal by itself.
    pub bad_for: SimDuration,
    /// Pings before an address is offered that was never leased, 0 to 5 (ConflictDetectionAttempts, Q161430).
    pub probes: u8,
    /// Wait for an answer to each ping (Q161430).
    pub probe_wait: SimDuration,
    /// Says no (NAK) to clients that ask for addresses which cannot be theirs here. Otherwise only to those
    /// whose address somebody else has.
    pub authoritative: bool,
    /// Gives a free address to a client that says it has it, although the server knows nothing of it: so a
    /// server whose database was lost is healed by renewals. Not established for Windows; chosen as ISC's and
    /// Kea's servers do.
    pub adopts: bool,
    /// DHCPINFORM is answered (RFC 2131, which Windows 2000 brought).
    pub answers_inform: bool,
    /// A DECLINE that names the address as RFC 1541 did, in `ciaddr`, is ignored (Q247066, 4.0 SP4 on).
    pub ignores_old_decline: bool,
    /// Requests of other subnets of the same wire are refused (Q163055, 4.0 SP2): superscopes are not looked
    /// at.
    pub refuses_other_subnets: bool,
    /// Requests for addresses of a scope that is switched off are refused, although another server may have
    /// leased them (Q228597, 4.0 SP4 and SP5).
    pub refuses_when_off: bool,
    /// Bytes for options in an answer; the rest is left out (Q121006).
    pub options_max: u16,
    /// Time between two looks at the database: what has expired is freed, what runs full is reported
    /// (DatabaseCleanupInterval).
    pub cleanup: SimDuration,
}

impl DhcpProfile {
    /// Windows NT 3.51.
    pub fn nt351() -> DhcpProfile {
        DhcpProfile {
            label: "nt351",
            offer_hold: SimDuration::from_mins(15),
            keeps_unchosen: true,
            ignores_old_decline: false,
            ..DhcpProfile::nt40()
        }
    }

    /// Windows NT 4.0 with this service pack.
    pub fn nt40_sp(service_pack: u8) -> DhcpProfile {
        DhcpProfile {
            refuses_other_subnets: service_pack == 2,
            ignores_old_decline: service_pack >= 4,
            refuses_when_off: matches!(service_pack, 4 | 5),
            ..DhcpProfile::nt40()
        }
    }

    /// Windows NT 4.0 with its last service pack.
    pub fn nt40() -> DhcpProfile {
        DhcpProfile {
            label: "nt40",
            lease: SimDuration::from_days(3),
            answers_inform: false,
            ignores_old_decline: true,
            ..DhcpProfile::w2k()
        }
    }

    /// Windows 2000.
    pub fn w2k() -> DhcpProfile {
        DhcpProfile {
            label: "w2k",
            planted: Vec::new(),
            lease: SimDuration::from_days(8),
            offer_hold: SimDuration::from_mins(2),
            keeps_unchosen: false,
            grace: SimDuration::from_days(1),
            bad_for: SimDuration::from_hours(1),
            probes: 0,
            probe_wait: SimDuration::from_secs(2),
            authoritative: true,
            adopts: true,
            answers_inform: true,
            ignores_old_decline: false,
            refuses_other_subnets: false,
            refuses_when_off: false,
            options_max: 336,
            cleanup: SimDuration::from_hours(1),
        }
    }

    /// Windows Server 2003. Nothing that is modelled here differs from Windows 2000.
    pub fn w2k3() -> DhcpProfile {
        DhcpProfile { label: "w2k3", ..DhcpProfile::w2k() }
    }
}
