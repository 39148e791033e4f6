//! The differences between versions of the Windows DHCP server, as data.
//!
//! Each field can be set individually; the constructors supply the documented defaults. Where no
//! documentation was found, the field's comment notes that its value was chosen.

use crate::machines::injected_bugs::DhcpServerInjectedBug;
use winstorm_base::SimDuration;

/// The behaviour of one version of the Windows DHCP server.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DhcpProfile {
    /// The bugs that a scenario has injected.
    pub injected_bugs: Vec<DhcpServerInjectedBug>,
    /// The default lease duration: 3 days in NT 4.0 and 8 days in Windows 2000 (Q236339, Q158016).
    pub lease: SimDuration,
    /// How long the server keeps an offered address for a client that has not accepted it. This is
    /// 15 minutes in 3.5 and 3.51 (Q138222, Q148939). For later versions, winstorm assumes 2
    /// minutes, as in ISC's server.
    pub offer_hold: SimDuration,
    /// Whether an offered address stays held for all of `offer_hold` even after the client accepts
    /// another server's offer (Q138222, Q148939).
    pub keeps_unchosen: bool,
    /// The time for which an expired lease stays reserved for its client: one day (Q153072).
    pub grace: SimDuration,
    /// The time for which an address that was found in use is withheld. Chosen as one hour: long
    /// enough for an administrator to investigate, and short enough to recover unattended.
    pub bad_for: SimDuration,
    /// The number of pings, 0 to 5, before offering an address that is not already leased
    /// (ConflictDetectionAttempts, Q161430).
    pub probes: u8,
    /// The timeout for each ping (Q161430).
    pub probe_wait: SimDuration,
    /// Whether the server sends a DHCPNAK when a client requests an address that is on the wrong
    /// subnet or that this server does not lease. If `false`, the server ignores such requests and
    /// sends a DHCPNAK only if another client holds the address.
    pub authoritative: bool,
    /// Whether the server grants a free address to a client that claims to hold it, even though the
    /// server has no record of such a lease. This lets renewals rebuild a lost database. Windows'
    /// behavior is not known, so the default matches the ISC and Kea servers.
    pub adopts: bool,
    /// Whether the server answers DHCPINFORM (RFC 2131, supported since Windows 2000).
    pub answers_inform: bool,
    /// Whether the server ignores a DHCPDECLINE that carries the address in `ciaddr`, as in RFC
    /// 1541 (Q247066, 4.0 SP4 and later).
    pub ignores_old_decline: bool,
    /// Whether the server ignores superscopes and refuses requests for other subnets on the same
    /// physical network (Q163055, 4.0 SP2).
    pub refuses_other_subnets: bool,
    /// Whether the server refuses requests for addresses in an inactive scope, although another
    /// server may have leased them (Q228597, 4.0 SP4 and SP5).
    pub refuses_when_off: bool,
    /// The maximum size of the options in a reply, in bytes. Further options are omitted (Q121006).
    pub options_max: u16,
    /// The interval between database cleanups, which free expired leases and report nearly full
    /// scopes (DatabaseCleanupInterval).
    pub cleanup: SimDuration,
}

impl DhcpProfile {
    /// Returns the profile of Windows NT 3.51.
    pub fn nt351() -> DhcpProfile {
        DhcpProfile {
            offer_hold: SimDuration::from_mins(15),
            keeps_unchosen: true,
            ignores_old_decline: false,
            ..DhcpProfile::nt40()
        }
    }

    /// Returns the profile of Windows NT 4.0 with the given service pack.
    pub(crate) fn nt40_sp(service_pack: u8) -> DhcpProfile {
        DhcpProfile {
            refuses_other_subnets: service_pack == 2,
            ignores_old_decline: service_pack >= 4,
            refuses_when_off: matches!(service_pack, 4 | 5),
            ..DhcpProfile::nt40()
        }
    }

    /// Returns the profile of Windows NT 4.0 with its last service pack.
    pub fn nt40() -> DhcpProfile {
        DhcpProfile {
            lease: SimDuration::from_days(3),
            answers_inform: false,
            ignores_old_decline: true,
            ..DhcpProfile::w2k()
        }
    }

    /// Returns the profile of Windows 2000.
    pub fn w2k() -> DhcpProfile {
        DhcpProfile {
            injected_bugs: Vec::new(),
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

    /// Returns the profile of Windows Server 2003, whose modeled behavior equals that of Windows
    /// 2000.
    pub fn w2k3() -> DhcpProfile {
        DhcpProfile::w2k()
    }
}
