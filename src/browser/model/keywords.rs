//! The scenario keys of a host's browser service.

use crate::wire::browse::FrameKind;
use crate::wire::datagram::DatagramFlags;
use crate::{BrowserProfile, BrowserRole, ElectionCause, InjectedBug, MaintainServerList};
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{ContributedKeys, Spec, key, spec};
use winstorm_scenario::parameters::{EnumKind, Parameters, keyword_enum, parameters};

keyword_enum! { MaintainServerList { "auto" => Auto, "yes" => Yes, "no" => No } }

keyword_enum! { InjectedBug {
    "uptime-in-seconds" => UptimeInSeconds,
    "ignores-other-masters" => IgnoresOtherMasters,
    "loser-keeps-name" => LoserKeepsName,
    "period-in-seconds" => PeriodInSeconds,
    "expires-after-one-period" => ExpiresAfterOnePeriod,
} }

pub(super) static KEYS: &[ContributedKeys] = &[ContributedKeys {
    to: "a host",
    after: "",
    keys: &[key(
        "browser",
        Either(&[Switch, Table(&SERVICE)]),
        "Whether it announces itself, browses and can be a browser, in the domain of its `nbt`. \
         Default false.",
    )],
}];

static SERVICE: Spec = Spec {
    more: PARAMETERS.keys,
    ..spec(
        "a browser",
        &[key("domain_master", Switch, "Samba's `domain master`. Default: whether it is the PDC.")],
    )
};

pub(super) const PARAMETERS: Parameters<BrowserProfile> = parameters! {
    profiles: super::setup::default_profiles();
    BrowserProfile {
        maintain_server_list, "Whether it is a browser always, never, or when elected or drafted.";
        preferred_master: Switch, "A bonus in elections, and one at its start (IsDomainMaster).";
        os_level: Number(0, 255), "What counts most in elections: 1 Windows 95, 16 NT, 20 Samba, 32 NT Server.";
        hidden: Switch, "Whether it sends no host announcements (Hidden).";
        comment, "What stands beside its name in lists (SrvComment).";
        announce: Interval, "Between two announcements, once they have slowed down (Announce).";
        announce_delta: Duration, "By how much an announcement may come early (AnnDelta).";
        backup_periodicity: Interval, "Between two fetches of a backup (BackupPeriodicity).";
        master_periodicity: Interval, "Between two exchanges with the domain master (MasterPeriodicity).";
        lm_announce: Switch, "Whether it announces itself to LAN Manager too (LMAnnounce).";
        smb1: Switch, "Whether it serves SMB1, without which nobody gets its lists.";
        restrict_anonymous: Switch, "Whether it refuses the sessions that fetch lists (Q293127).";
        refuse_reset: Switch, "Whether it ignores ResetState frames (RefuseReset).";
        keep_connection: Duration, "How long an idle session stays open (KeepConn).";
        start_delay: Duration, "From the start of NetBT to its first frame.";
        first_periods, "Minutes between its first announcements.";
        first_domain_periods, "Minutes between a master's first domain announcements.";
        announcement_request_delay, "Before it answers a new master's call for announcements.";
        wrap_storm: Duration, "How long it announces itself without rest after 1193 hours (Q136935).";
        search_tries: Number(1, 255), "How often it asks for the master before it calls an election.";
        search_wait: Interval, "The wait after each of these.";
        master_delay, "Before an election frame of the master or a PDC.";
        backup_delay, "Before an election frame of a backup.";
        potential_delay, "Before an election frame of anybody else.";
        winner_slows_down: Switch, "Whether the last winner sends its election frames a second apart.";
        elects_by_seconds: Switch, "Whether everybody does.";
        opens_with_empty_frame: Switch, "Whether its own elections begin with a frame that cannot win.";
        first_master_announcement, "From having a master's names to saying so.";
        elects_at_shutdown: Switch, "Whether a master that shuts down calls for an election.";
        servers_per_backup: Number(1, 100_000), "A master drafts one more backup for so many servers.";
        backups_max: Number(0, 255), "Backups that a master drafts at most.";
        promote_after: Duration, "How long it is master before it drafts any.";
        alone_below: Number(0, 100_000), "With fewer servers a master names only itself to clients.";
        max_ttl: Interval, "Samba's `max ttl`: what it has fetched lives three times as long.";
        knows_domain_master: Switch, "Whether it looks for 1B names (Q117633).";
        asks_controllers: Switch, "Whether a master that finds no 1B name asks those of 1C (Q150800).";
        deaf_after_promotion: Switch, "A promoted controller hears no master announcements (Q130401).";
        comment_max: Number(0, 255), "Announcements with a longer comment are dropped (Q231312).";
        listed_name_max: Number(1, 15), "A list with a longer name is not handed out: error 2140 (Q123771).";
        drops_backup_list_requests: Switch, "Whether its adapter's driver loses what clients ask (Q141119).";
        announces_after_losing: Switch, "Whether an nmbd that has won once says so for ever, as 1.9.17 did.";
        entries_max: Number(1, 1_000_000), "Entries of a list.";
        long_lists: Switch, "Whether it hands out and fetches more than 64 KB of a list (Q152076).";
        backup_list_wait: Interval, "A client's wait for a list of backups.";
        repeats_token: Switch, "Whether it asks again with the same token.";
        asks_own_domain_master: Switch, "Whether it asks its own domain's 1B name beside the 1D name.";
        hears_twice: Switch, "Whether nmbd handles each broadcast twice (`nmbd bind explicit broadcast`).";
        stuck_after_refusal: Switch, "Whether an nmbd that was refused the 1D name never claims it again.";
        master_check: Interval, "Between two searches of nmbd for a living master.";
        injected_bugs, "Mistakes to plant, for the rules to catch: see docs/injected-bugs.md.";
    }
    within {
        datagram_flags = |p| &mut p.datagram_flags.insert(DatagramFlags(0)).0, Number(0, 255),
            "The flags of its datagrams, whatever its node type.";
        server_type = |p| &mut p.server_type.0, Number(1, 0x3FFF_FFFF), "The bits of what it serves.";
        os_major = |p| &mut p.os_version[0], Number(0, 255), "The version in its announcements.";
        os_minor = |p| &mut p.os_version[1], Number(0, 255), "What follows the dot there.";
        browser_major = |p| &mut p.browser_version[0], Number(0, 255), "The version of its browser.";
        browser_minor = |p| &mut p.browser_version[1], Number(0, 255), "What follows the dot there.";
    }
    without {
        datagram_flags server_type os_version browser_version: "by their parts";
        nt_family nmbd: "which program it is: the host's `profile`";
    }
};

impl EnumKind for BrowserRole {}
impl EnumKind for ElectionCause {}
impl EnumKind for FrameKind {}
