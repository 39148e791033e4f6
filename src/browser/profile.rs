//! What differs between browsers, as values. Numbers without a source are named as chosen.

use super::fetch::SessionProfile;
use super::planted::BrowserMistake;
use crate::wire::browse::{BROWSER_VERSION_95, BROWSER_VERSION_NT, ServerType};
use crate::wire::datagram::DatagramFlags;
use winstorm_base::{DurationRange, SimDuration, profile};
use winstorm_wire::NetbiosName;

/// Whose browser it is; Windows in the order of its families.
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

/// What a host is in its domain.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DomainRole {
    /// A workstation.
    Workstation,
    /// A member server.
    Server,
    /// A backup domain controller.
    BackupController,
    /// The primary one, or Samba with `domain master = yes`: the domain master browser.
    PrimaryController,
}

/// MaintainServerList (Q102878).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum MaintainServerList {
    /// Never a browser; Samba's `local master = no`.
    No,
    /// A browser when it is elected or drafted.
    Auto,
    /// A backup at least.
    Yes,
}

/// What many hosts share.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BrowserConfig {
    /// Version and settings.
    pub profile: BrowserProfile,
    /// The domain or workgroup, with suffix 00.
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
    /// The behaviour of one browser. "Seen" is what captures of real networks show, "measured" what nmbd 4.17
    /// did. Nothing is published of the elections of Workgroups and 95: they have the delays of NT 3.5.
    struct BrowserProfile;
    /// A version with a service pack, as it is installed for a role.
    fn new(version: BrowserVersion, service_pack: u8, role: DomainRole) {
        use BrowserVersion::*;
        let (samba, dos, old) = (version == Samba, version <= W98, version <= Nt351);
        let (nt, nt5) = (!samba && !dos, (W2k..=W2k3).contains(&version));
        let server = nt && (role > DomainRole::Workstation || version == W2k3);
        // The registry values of Q134985 came with 3.51 SP5.
        let exchange = mins(if samba || (version, service_pack) < (Nt351, 5) { 15 } else { 12 });
    }
    /// Whether it stands in elections, and keeps a list unasked.
    maintain_server_list: MaintainServerList = match nt && role >= DomainRole::BackupController {
        true => MaintainServerList::Yes,
        false => MaintainServerList::Auto,
    };
    /// IsDomainMaster, `preferred master`: a bonus in elections, and one at its start (Q136712). A PDC has
    /// both unless this says no.
    preferred_master: Option<bool> = None;
    /// The highest byte of its criteria.
    os_level: u8 = if samba { 20 } else if dos { 1 } else if server { 32 } else { 16 };
    /// Hidden: it sends no host announcements (Q136712).
    hidden: bool = false;
    /// What stands beside its name in lists.
    comment: String = if samba { "Samba 4.17.12-Debian" } else { "" }.to_string();
    /// LMAnnounce: it announces itself to LAN Manager too (Q127789).
    lm_announce: bool = false;
    /// What it says it serves, without the bits of its roles (seen).
    server_type: ServerType = ServerType(match version {
        Wfw => 0x2003,
        W95 | W98 => 0x0040_2003,
        W2k3 => 0x0080_9003,
        Samba => 0x0080_9A03,
        _ if server => 0x9003,
        _ => 0x1003,
    });
    /// The version in announcements (seen; chosen for Workgroups).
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
    /// That of its browser, which is a part of the criteria too: so 95 beats Workgroups.
    browser_version: [u8; 2] = match version {
        Wfw => [11, 4],
        W95 | W98 => BROWSER_VERSION_95,
        _ => BROWSER_VERSION_NT,
    };
    /// Whether frames are filled as the NT family does (seen): its envelopes, no update count, version 3.10
    /// for domains, the WINS bit in all criteria, roll calls to the group's 00 name. It has an event log too.
    nt_family: bool = nt;
    /// What its datagrams say of it, if not its node type.
    datagram_flags: Option<DatagramFlags> = match version {
        Nt40 => Some(DatagramFlags::NT4),
        Samba => Some(DatagramFlags::SAMBA),
        _ => None,
    };
    /// From the start of NetBT to the first frame. Chosen for Windows: the server's name is claimed by then.
    start_delay: SimDuration = secs(if samba { 0 } else { 3 });
    /// Minutes between its first announcements (MS-BRWS 3.2.6, Q234870, seen, measured).
    first_periods: Vec<u8> = match version {
        Samba => vec![1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11],
        _ if old => vec![1, 1, 2, 4, 8],
        _ => vec![4, 8],
    };
    /// Announce: the period after those.
    announce: SimDuration = mins(if dos { 15 } else { 12 });
    /// AnnDelta: by how much an announcement may come early (Q127789).
    announce_delta: SimDuration = secs(if nt { 3 } else { 0 });
    /// When it answers a new master's call for announcements (MS-BRWS 3.2.5).
    roll_call_delay: DurationRange = millis(0, 30_000);
    /// For how long it announces itself without rest when its 32 bits of milliseconds run over, after 1193
    /// hours (Q136935). The article names no service pack; the second is taken.
    wrap_storm: SimDuration = secs(if nt && (version, service_pack) < (Nt351, 2) { 330 } else { 0 });
    /// Minutes between a master's first domain announcements; 15 follow (Resource Kit, MS-BRWS 3.3.6, seen).
    first_domain_periods: Vec<u8> = match version {
        _ if dos => vec![2, 4, 8],
        _ if nt5 => vec![1, 1, 5, 5, 10, 10],
        _ => vec![1; 5],
    };
    /// How often it asks for the master before it calls an election (MS-BRWS 3.3.2; seen).
    search_tries: u8 = if nt5 || dos { 4 } else { 3 };
    /// The wait after each of these.
    search_wait: SimDuration = SimDuration::from_millis(if dos { 10_000 } else { 1500 });
    /// Before an election frame of the master or a PDC (Resource Kits; seen).
    master_delay: DurationRange =
        if old { millis(200, 200) } else if nt5 { millis(12, 110) } else { millis(100, 100) };
    /// Before one of a backup.
    backup_delay: DurationRange = if old { millis(400, 400) } else { millis(200, 600) };
    /// Before one of anybody else.
    potential_delay: DurationRange = if old { millis(800, 800) } else { millis(800, 3000) };
    /// Whether the winner of the last election sends its frames a second apart (MS-BRWS 3.3.6).
    winner_slows_down: bool = !old;
    /// Whether everybody does, begins an election of its own at once, and waits a second after the last
    /// frame (seen).
    elects_by_seconds: bool = nt5 || version == W98;
    /// Whether an election of its own begins with a frame that cannot win (seen).
    opens_with_empty_frame: bool = version == W98;
    /// From having a master's names to saying so (seen).
    first_master_announcement: DurationRange =
        if nt5 { millis(12_000, 20_000) } else if dos { millis(50, 50) } else { millis(0, 0) };
    /// Whether a master that shuts down gets its call for an election out (MS-BRWS 3.3.7, note 62).
    elects_at_shutdown: bool = !samba;
    /// A master drafts one backup, and one more for every so many servers (Resource Kits).
    servers_per_backup: u32 = match version { Wfw => 16, W95 | W98 => 15, _ => 32 };
    /// But no more than these (MS-BRWS note 51).
    backups_max: u8 = if samba { 0 } else if nt5 { 3 } else { u8::MAX };
    /// And none before it has been master for this long (MS-BRWS note 54).
    draft_after: SimDuration = mins(15);
    /// With fewer servers than these it names only itself to clients (MS-BRWS note 50).
    alone_below: u32 = if matches!(version, Xp | W2k3) { 11 } else { 0 };
    /// BackupPeriodicity: between two fetches of a backup. What Windows has fetched lives three times as
    /// long, at masters too (Q134985).
    backup_periodicity: SimDuration = exchange;
    /// MasterPeriodicity: between two exchanges with the domain master, and two questions of that to WINS.
    master_periodicity: SimDuration = exchange;
    /// Samba's `max ttl`: what it has fetched lives three times as long (measured).
    max_ttl: Option<SimDuration> = samba.then_some(SimDuration::from_days(3));
    /// Whether it looks for 1B names, as a master and as a client (Q117633, Q120151).
    knows_domain_master: bool = version != Wfw;
    /// Whether a master that finds no 1B name asks the domain controllers of the 1C name (Q150800).
    asks_controllers: bool = nt;
    /// A controller that was promoted hears no master announcements until it restarts (Q130401).
    deaf_after_promotion: bool = version == Nt35;
    /// Announcements with a longer comment are dropped (Q231312).
    comment_max: u8 = if samba { u8::MAX } else { 48 };
    /// Whoever asks for a list of servers with a longer name in it gets an error (Q123771).
    listed_name_max: Option<u8> = (version == Nt35).then_some(13);
    /// The driver of its adapter loses requests for backups, and nothing else (Q141119).
    drops_backup_list_requests: bool = false;
    /// An nmbd that has won once goes on announcing itself as master when it has lost (Samba 1.9.17 to p4).
    announces_after_losing: bool = false;
    /// Entries of a list. Chosen, against floods; for the 64 KB of old versions see `long_lists`.
    entries_max: u32 = 100_000;
    /// Whether it can hand out and fetch more than 64 KB of a list (Q152076).
    long_lists: bool = !old;
    /// RefuseReset: it ignores ResetState frames (Q262694).
    refuse_reset: bool = false;
    /// Whether it serves SMB1, without which nobody gets its lists.
    smb1: bool = true;
    /// RestrictAnonymous = 2: it refuses the sessions that lists are fetched by (Q293127).
    restrict_anonymous: bool = false;
    /// KeepConn: how long an idle session stays open (Q134985).
    keep_connection: SimDuration = mins(if nt { 10 } else { 0 });
    /// A client's wait for a list of backups (MS-BRWS 3.1.6; seen).
    backup_list_wait: SimDuration =
        SimDuration::from_millis(if nt5 { 4250 } else if dos { 2000 } else { 1000 });
    /// Whether it asks again with the same token (seen).
    repeats_token: bool = nt5;
    /// Whether it asks the 1B name of its own domain beside the 1D name (seen).
    asks_own_domain_master: bool = matches!(version, W2k | W2k3);
    /// Whether it is nmbd, whose elections and timers are its own: see `nmbd.rs`.
    nmbd: bool = samba;
    /// nmbd handles each broadcast twice, unless `nmbd bind explicit broadcast = no` (measured).
    hears_twice: bool = samba;
    /// An nmbd that was refused the 1D name wins elections without claiming it again. Measured in 2 of 241
    /// starts, for the few minutes that they were watched: so it has to be asked for, and lasts until a
    /// restart.
    stuck_after_refusal: bool = false;
    /// Between two searches of nmbd for a living master (measured).
    master_check: SimDuration = mins(5);
    /// Mistakes that a scenario has planted.
    planted: Vec<BrowserMistake> = Vec::new();
}

/// SessTimeout: how long a session may be silent (Q102981).
const SESSION_TIMEOUT: SimDuration = secs(45);

impl BrowserProfile {
    pub(super) fn makes(&self, mistake: BrowserMistake) -> bool {
        self.planted.contains(&mistake)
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
