//! The differences between browser implementations, expressed as values. Values without a source
//! are marked as chosen or assumed.

use super::fetch::SessionProfile;
use super::injected_bugs::InjectedBug;
use super::wire::browse::{BROWSER_VERSION_95, BROWSER_VERSION_NT, ServerType};
use super::wire::datagram::DatagramFlags;
use winstorm_base::{DurationRange, SimDuration, profile};
use winstorm_language::Profile;
use winstorm_registry::services::browser::{
    AnnounceParameters, BrowserParameters, PARAMETERS, SERVER_PARAMETERS, TextSwitch,
};
use winstorm_registry::services::{Bounded, Milliseconds, Plain, Seconds};
use winstorm_wire::NetbiosName;

/// The number of periods after which an entry that is not refreshed expires (Q102878).
pub(crate) const PERIODS_KEPT: u64 = 3;

/// A browser implementation. The Windows versions are ordered by family, then by release.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs, reason = "names of products")]
pub enum BrowserVersion {
    Wfw,
    W95,
    W98,
    Nt35,
    Nt351,
    Nt40,
    W2k,
    Xp,
    W2k3,
    Samba,
}

/// The role of a host in its domain.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DomainRole {
    /// A workstation.
    Workstation,
    /// A member server.
    Server,
    /// A backup domain controller.
    BackupController,
    /// The primary domain controller, or Samba with `domain master = yes`. This host is the domain
    /// master browser.
    PrimaryController,
}

impl DomainRole {
    /// Returns the role of a primary or a backup domain controller.
    pub(crate) fn controller(is_primary: bool) -> DomainRole {
        if is_primary { DomainRole::PrimaryController } else { DomainRole::BackupController }
    }
}

/// The MaintainServerList registry setting (Q102878).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MaintainServerList {
    /// The host is never a browser, like Samba with `local master = no`.
    No,
    /// The host becomes a browser when it is elected or promoted by the master.
    Auto,
    /// The host is always at least a backup browser.
    Yes,
}

/// Browser configuration, shared by many hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrowserConfig {
    /// The version-specific behaviour and the settings.
    pub profile: BrowserProfile,
    /// The domain or workgroup, with suffix `<00>`.
    pub domain: NetbiosName,
}

const fn secs(n: u64) -> SimDuration {
    SimDuration::from_secs(n)
}
const fn mins(n: u64) -> SimDuration {
    SimDuration::from_mins(n)
}
const fn millis(low: u64, high: u64) -> DurationRange {
    DurationRange { low: SimDuration::from_millis(low), high: SimDuration::from_millis(high) }
}

profile! {
    /// The behaviour of one browser.
    ///
    /// "Seen" marks values from captures of real networks, and "measured" marks values from nmbd
    /// 4.17. The election timing of Windows for Workgroups and Windows 95 is unpublished, so they
    /// use the delays of NT 3.5.
    #[derive(Profile)]
    #[profile(feature = "simulator")]
    struct BrowserProfile;
    /// Returns the default profile of a version and service pack installed in the given role.
    fn new(version: BrowserVersion, service_pack: u8, role: DomainRole) {
        use BrowserVersion::*;
        let (samba, dos, old) = (version == Samba, version <= W98, version <= Nt351);
        let (nt, nt5) = (!samba && !dos, (W2k..=W2k3).contains(&version));
        let server = nt && (role > DomainRole::Workstation || version == W2k3);
        // The registry values of Q134985 were introduced in NT 3.51 SP5.
        let exchange = mins(if samba || (version, service_pack) < (Nt351, 5) { 15 } else { 12 });
    }

    /// Whether the host is a browser always, never, or only when it is elected or promoted
    /// (MaintainServerList).
    #[key(registry = (PARAMETERS, BrowserParameters::MAINTAIN_SERVER_LIST, keeps_list))]
    maintain_server_list: MaintainServerList = if nt && role >= DomainRole::BackupController {
        MaintainServerList::Yes
    } else {
        MaintainServerList::Auto
    };

    /// Whether the host has an advantage in elections and forces an election at startup
    /// (IsDomainMaster).
    ///
    /// If `None`, only a PDC is a preferred master. Samba's setting is `preferred master`. Source:
    /// Q136712.
    #[key(registry = (PARAMETERS, BrowserParameters::IS_DOMAIN_MASTER, is_preferred))]
    preferred_master: Option<bool> = None;

    /// The most significant election criterion: 1 for Windows 95, 16 for NT Workstation, 20 for
    /// Samba and 32 for NT Server.
    #[key(setting)]
    os_level: u8 = if samba { 20 } else if dos { 1 } else if server { 32 } else { 16 };

    /// Whether the host is hidden and sends no host announcements (Hidden).
    ///
    /// Source: Q136712.
    #[key(registry = (SERVER_PARAMETERS, AnnounceParameters::HIDDEN, Plain))]
    hidden: bool = false;

    /// The comment that is shown beside the host's name in browse lists (SrvComment).
    #[key(registry = (SERVER_PARAMETERS, AnnounceParameters::COMMENT, Plain))]
    comment: String = if samba { "Samba 4.17.12-Debian" } else { "" }.to_string();

    /// The regular interval between host announcements, used after `first_periods` (Announce).
    #[key(kind = Interval)]
    #[key(registry = (SERVER_PARAMETERS, AnnounceParameters::ANNOUNCE, ANNOUNCE_PERIODS))]
    announce: SimDuration = mins(if dos { 15 } else { 12 });

    /// The maximum time by which an announcement may be sent early (AnnDelta).
    ///
    /// Source: Q127789.
    #[key(registry = (SERVER_PARAMETERS, AnnounceParameters::ANNOUNCE_DELTA, ANNOUNCE_DELTAS))]
    announce_delta: SimDuration = secs(if nt { 3 } else { 0 });

    /// The interval at which a backup browser fetches the master browser's list
    /// (BackupPeriodicity).
    ///
    /// On Windows, a fetched entry expires after three such intervals, whether a backup or a master
    /// fetched it (Q134985).
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, BrowserParameters::BACKUP_PERIODICITY, BACKUP_PERIODS))]
    backup_periodicity: SimDuration = exchange;

    /// The interval at which a master browser exchanges lists with the domain master browser
    /// (MasterPeriodicity).
    ///
    /// The domain master browser queries WINS at the same interval.
    #[key(kind = Interval)]
    #[key(registry = (PARAMETERS, BrowserParameters::MASTER_PERIODICITY, MASTER_PERIODS))]
    master_periodicity: SimDuration = exchange;

    /// Whether the host also sends LAN Manager announcements (LMAnnounce).
    ///
    /// Source: Q127789.
    #[key(registry = (SERVER_PARAMETERS, AnnounceParameters::LM_ANNOUNCE, Plain))]
    lm_announce: bool = false;

    /// Whether the host serves SMB1, which other hosts need to fetch its lists.
    #[key(setting, advanced)]
    smb1: bool = true;

    /// Whether the host refuses the anonymous sessions that are used to fetch lists (Q293127).
    ///
    /// This corresponds to RestrictAnonymous = 2.
    #[key(setting)]
    restrict_anonymous: bool = false;

    /// Whether the browser ignores ResetState frames (RefuseReset).
    ///
    /// Source: Q262694.
    #[key(setting)]
    refuse_reset: bool = false;

    /// How long an idle session stays open (KeepConn).
    ///
    /// Source: Q134985.
    #[key(setting)]
    keep_connection: SimDuration = mins(if nt { 10 } else { 0 });

    /// The delay between the start of NetBT and the browser's first frame.
    ///
    /// The Windows value is an assumption, chosen so that the server name is registered before the
    /// frame is sent.
    #[key(advanced)]
    start_delay: SimDuration = secs(if samba { 0 } else { 3 });

    /// The intervals between the host's first announcements, in minutes.
    ///
    /// The values come from MS-BRWS 3.2.6, Q234870, network captures and measurements of nmbd.
    #[key(advanced, kind = List(&Number(1, 255)))]
    first_periods: Vec<u8> = match version {
        Samba => vec![1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11],
        _ if old => vec![1, 1, 2, 4, 8],
        _ => vec![4, 8],
    };

    /// The intervals between a master browser's first domain announcements, in minutes.
    ///
    /// Later intervals are 15 minutes. The values come from the Resource Kit, MS-BRWS 3.3.6 and
    /// network captures.
    #[key(advanced, kind = List(&Number(1, 255)))]
    first_domain_periods: Vec<u8> = match version {
        _ if dos => vec![2, 4, 8],
        _ if nt5 => vec![1, 1, 5, 5, 10, 10],
        _ => vec![1; 5],
    };

    /// How long the host announces itself continuously when its uptime counter wraps after 1193
    /// hours (Q136935).
    ///
    /// The counter holds milliseconds in 32 bits. The article names no service pack for the fix;
    /// SP2 is assumed.
    #[key(advanced)]
    wrap_storm: SimDuration =
        secs(if nt && (version, service_pack) < (Nt351, 2) { 330 } else { 0 });

    /// The number of times that the host searches for the master browser before it forces an
    /// election.
    ///
    /// Source: MS-BRWS 3.3.2; seen.
    #[key(advanced, range = 1..=255)]
    search_tries: u8 = if nt5 || dos { 4 } else { 3 };

    /// How long the host waits after each search for the master browser.
    #[key(advanced, kind = Interval)]
    search_wait: SimDuration = SimDuration::from_millis(if dos { 10_000 } else { 1500 });

    /// The delay before the master browser or a PDC sends an election frame.
    ///
    /// The values come from the Resource Kits and from network captures.
    #[key(advanced)]
    master_delay: DurationRange =
        if old { millis(200, 200) } else if nt5 { millis(12, 110) } else { millis(100, 100) };

    /// The delay before a backup browser sends an election frame.
    #[key(advanced)]
    backup_delay: DurationRange = if old { millis(400, 400) } else { millis(200, 600) };

    /// The delay before a potential browser sends an election frame.
    #[key(advanced)]
    potential_delay: DurationRange = if old { millis(800, 800) } else { millis(800, 3000) };

    /// Whether the winner of the last election sends its election frames one second apart.
    ///
    /// Source: MS-BRWS 3.3.6.
    #[key(advanced)]
    winner_slows_down: bool = !old;

    /// Whether the browser always sends election frames one second apart, whatever its role.
    ///
    /// As seen in network captures, such a browser also waits one second after the last frame, and
    /// starts its own elections without a delay.
    #[key(advanced)]
    elects_by_seconds: bool = nt5 || version == W98;

    /// Whether the browser starts its own elections with a frame that cannot win.
    ///
    /// Source: network captures.
    #[key(advanced)]
    opens_with_empty_frame: bool = version == W98;

    /// The delay between registering the master browser names and sending the first master
    /// announcement.
    ///
    /// Source: network captures.
    #[key(advanced)]
    first_master_announcement: DurationRange =
        if nt5 { millis(12_000, 20_000) } else if dos { millis(50, 50) } else { millis(0, 0) };

    /// Whether a master browser forces an election when it shuts down.
    ///
    /// Source: MS-BRWS 3.3.7, note 62.
    elects_at_shutdown: bool = !samba;

    /// The number of servers for which a master browser promotes one additional backup browser.
    ///
    /// A master always promotes one backup (Resource Kits).
    #[key(advanced, range = 1..=100_000)]
    servers_per_backup: u32 = match version { Wfw => 16, W95 | W98 => 15, _ => 32 };

    /// The maximum number of backup browsers that a master browser promotes.
    ///
    /// Source: MS-BRWS note 51.
    #[key(advanced)]
    backups_max: u8 = if samba { 0 } else if nt5 { 3 } else { u8::MAX };

    /// The number of servers below which a master browser refers clients only to itself, not to its
    /// backup browsers.
    ///
    /// Source: MS-BRWS note 50.
    #[key(advanced, range = 0..=100_000)]
    alone_below: u32 = if matches!(version, Xp | W2k3) { 11 } else { 0 };

    /// Samba's `max ttl`; entries fetched from another browser expire after three times this
    /// duration.
    ///
    /// This was measured on nmbd.
    #[key(setting, advanced, kind = Interval)]
    max_ttl: Option<SimDuration> = samba.then_some(SimDuration::from_days(3));

    /// Whether the host looks up the domain master browser by its `<1B>` name (Q117633).
    ///
    /// This applies both to a master browser and to a client. See also Q120151.
    #[key(advanced)]
    knows_domain_master: bool = version != Wfw;

    /// Whether a master browser that cannot resolve the `<1B>` name queries the domain controllers
    /// in the `<1C>` group (Q150800).
    #[key(advanced)]
    asks_controllers: bool = nt;

    /// Whether a promoted domain controller ignores master announcements until it restarts
    /// (Q130401).
    #[key(advanced)]
    deaf_after_promotion: bool = version == Nt35;

    /// The maximum comment length; announcements with a longer comment are dropped (Q231312).
    #[key(advanced)]
    comment_max: u8 = if samba { u8::MAX } else { 48 };

    /// The maximum name length; a request for a list that contains a longer name fails with error
    /// 2140 (Q123771).
    #[key(advanced, range = 1..=15)]
    listed_name_max: Option<u8> = (version == Nt35).then_some(13);

    /// Whether the network adapter's driver drops backup list requests from clients (Q141119).
    ///
    /// The driver delivers all other frames.
    drops_backup_list_requests: bool = false;

    /// Whether nmbd keeps announcing itself as master browser after it loses a later election, as
    /// Samba 1.9.17 did.
    ///
    /// The bug lasted up to patch level 4.
    announces_after_losing: bool = false;

    /// Whether the browser can serve and fetch lists larger than 64 KB (Q152076).
    #[key(advanced)]
    long_lists: bool = !old;

    /// How long a client waits for the list of backup browsers.
    ///
    /// The values come from MS-BRWS 3.1.6 and from network captures.
    #[key(advanced, kind = Interval)]
    backup_list_wait: SimDuration =
        SimDuration::from_millis(if nt5 { 4250 } else if dos { 2000 } else { 1000 });

    /// Whether a client reuses the same token when it retries a backup list request.
    ///
    /// Source: network captures.
    #[key(advanced)]
    repeats_token: bool = nt5;

    /// Whether a client queries the `<1B>` name of its own domain as well as the `<1D>` name.
    ///
    /// Source: network captures.
    #[key(advanced)]
    asks_own_domain_master: bool = matches!(version, W2k | W2k3);

    /// Whether nmbd handles each broadcast twice (`nmbd bind explicit broadcast`).
    ///
    /// As measured, nmbd does so unless that setting is `no`.
    #[key(setting, advanced)]
    hears_twice: bool = samba;

    /// Whether nmbd stops trying to register the `<1D>` name after one refusal.
    ///
    /// Winning a later election does not help. This behaviour was measured in 2 of 241 starts, so
    /// it is off by default. Each start was observed for only a few minutes; the model assumes that
    /// the behaviour lasts until a restart.
    #[key(advanced)]
    stuck_after_refusal: bool = false;

    /// The interval at which nmbd checks that a master browser exists.
    ///
    /// The default was measured.
    #[key(advanced, kind = Interval)]
    master_check: SimDuration = mins(5);

    /// The bugs to inject, to test that the invariants detect them (see docs/development/injected-bugs.md).
    injected_bugs: Vec<InjectedBug> = Vec::new();

    /// The flags in datagram headers. If `None`, they are derived from the node type.
    #[part(
        name = "datagram_flags",
        advanced,
        at = datagram_flags.insert(DatagramFlags(0)).0,
        help = "The flags in the host's datagram headers, overriding those of its node type.",
    )]
    datagram_flags: Option<DatagramFlags> = match version {
        Nt40 => Some(DatagramFlags::NT4),
        Samba => Some(DatagramFlags::SAMBA),
        _ => None,
    };

    /// The server type that the host announces, excluding the bits for its browser role. The values
    /// come from network captures.
    #[part(
        name = "server_type",
        at = server_type.0,
        range = 1..=0x3FFF_FFFF,
        help = "The server type bits that the host announces, excluding its browser role.",
    )]
    server_type: ServerType = ServerType(match version {
        Wfw => 0x2003,
        W95 | W98 => 0x0040_2003,
        W2k3 => 0x0080_9003,
        Samba => 0x0080_9A03,
        _ if server => 0x9003,
        _ => 0x1003,
    });

    /// The OS version that the host states in its announcements. The values were observed on real
    /// systems, except that the value for Windows for Workgroups is assumed.
    #[part(
        name = "os_major",
        advanced,
        at = os_version[0],
        help = "The major operating system version in the host's announcements.",
    )]
    #[part(
        name = "os_minor",
        advanced,
        at = os_version[1],
        help = "The minor operating system version in the host's announcements.",
    )]
    os_version: [u8; 2] = match version {
        Wfw => [1, 51],
        W95 | W98 | Nt40 => [4, 0],
        Nt35 => [3, 50],
        Nt351 => [3, 51],
        W2k => [5, 0],
        Xp => [5, 1],
        W2k3 => [5, 2],
        Samba => [6, 1],
    };

    /// The browser protocol version. It is part of the election criteria, so Windows 95 beats
    /// Windows for Workgroups.
    #[part(
        name = "browser_major",
        advanced,
        at = browser_version[0],
        help = "The major version of the browser protocol.",
    )]
    #[part(
        name = "browser_minor",
        advanced,
        at = browser_version[1],
        help = "The minor version of the browser protocol.",
    )]
    browser_version: [u8; 2] = match version {
        Wfw => [11, 4],
        W95 | W98 => BROWSER_VERSION_95,
        _ => BROWSER_VERSION_NT,
    };

    /// Whether the browser writes to the event log and formats its frames as the Windows NT family
    /// does.
    ///
    /// As seen in network captures, such a browser wraps each frame in the same headers as NT,
    /// sends no update count, and states version 3.10 in domain announcements. It also sets the
    /// WINS bit in all election criteria and sends announcement requests to the group's `<00>`
    /// name.
    #[key(skip = "the implementation, which the host's `profile` selects")]
    nt_family: bool = nt;

    /// Whether the browser is Samba's nmbd, which has its own election logic and timers.
    #[key(skip = "the implementation, which the host's `profile` selects")]
    nmbd: bool = samba;
}

/// The valid values of MasterPeriodicity (Q134985). The upper limit arises because a master stores
/// the value as a 31-bit number of milliseconds.
const MASTER_PERIODS: Bounded<Seconds> = Bounded { range: 300..=2_147_483, unit: Seconds };
/// The valid values of BackupPeriodicity (Q134985).
const BACKUP_PERIODS: Bounded<Seconds> = Bounded { range: 300..=4_294_967, unit: Seconds };
/// The valid values of Announce.
const ANNOUNCE_PERIODS: Bounded<Seconds> = Bounded { range: 1..=65_535, unit: Seconds };
/// The valid values of AnnDelta.
const ANNOUNCE_DELTAS: Bounded<Milliseconds> = Bounded { range: 0..=65_535, unit: Milliseconds };

/// SessTimeout: how long a session may go without a response (Q102981).
const SESSION_TIMEOUT: SimDuration = secs(45);

impl BrowserProfile {
    pub(super) fn has_injected_bug(&self, bug: InjectedBug) -> bool {
        self.injected_bugs.contains(&bug)
    }

    pub(super) fn sessions(&self) -> SessionProfile {
        SessionProfile {
            smb1: self.smb1,
            anonymous: !self.restrict_anonymous,
            long_lists: self.long_lists,
            keep_connection: self.keep_connection,
            timeout: SESSION_TIMEOUT,
        }
    }
}

/// Converts the MaintainServerList registry value.
fn keeps_list(text: TextSwitch) -> Result<MaintainServerList, String> {
    Ok(match text {
        TextSwitch::Yes => MaintainServerList::Yes,
        TextSwitch::No => MaintainServerList::No,
        TextSwitch::Auto => MaintainServerList::Auto,
    })
}

/// Converts the IsDomainMaster registry value to the `preferred_master` setting.
///
/// False yields `None`, which selects the default for the host's role. Windows Setup writes False
/// even on a PDC, and a PDC is nevertheless a preferred master (MS-BRWS 3.3.3).
fn is_preferred(text: TextSwitch) -> Result<Option<bool>, String> {
    match text {
        TextSwitch::Yes => Ok(Some(true)),
        TextSwitch::No => Ok(None),
        TextSwitch::Auto => Err("write True or False".into()),
    }
}
