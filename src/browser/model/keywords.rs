//! The scenario keys of a host's browser service.

use crate::wire::browse::FrameKind;
use crate::wire::datagram::DatagramFlags;
use crate::{BrowserProfile, BrowserRole, ElectionCause, InjectedBug, MaintainServerList};
use winstorm_language::{Keys, Overrides, Spanned};
use winstorm_scenario::document::{Item, Table, Toml};
use winstorm_scenario::grammar::ContributedKeys;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::parameters::{EnumKind, Parameters, keyword_enum, parameters};

keyword_enum! { MaintainServerList { "auto" => Auto, "yes" => Yes, "no" => No } }

keyword_enum! { InjectedBug {
    "uptime-in-seconds" => UptimeInSeconds,
    "ignores-other-masters" => IgnoresOtherMasters,
    "loser-keeps-name" => LoserKeepsName,
    "period-in-seconds" => PeriodInSeconds,
    "expires-after-one-period" => ExpiresAfterOnePeriod,
} }

pub(super) static KEYS: &[ContributedKeys] =
    &[ContributedKeys { to: "a host", after: "", keys: BrowserHostKeys::KEYS }];

/// The keys that the browser service adds to a host.
#[derive(Keys)]
pub struct BrowserHostKeys<'a> {
    /// Whether the host takes part in browsing in the domain set in `nbt`: it announces itself,
    /// requests browse lists and can become a browser.
    #[key(kind = Either(&[Switch, Table(BrowserKeys::SPEC)]), default = false)]
    pub browser: Spanned<'a, bool>,
}

impl<'a> BrowserHostKeys<'a> {
    /// Returns whether the host takes part in browsing. A table of settings implies `true`.
    pub fn is_enabled(&self) -> bool {
        match self.browser.item() {
            Some(item) => !matches!(item.value, Toml::Switch(false)),
            None => self.browser.value,
        }
    }

    /// Returns the settings of the service. None of them is set unless `browser` is a table.
    pub fn settings(&self) -> BrowserKeys<'a> {
        BrowserKeys::read(self.table())
    }

    pub(super) fn table(&self) -> &'a Table {
        self.browser.item().map(Item::keys).unwrap_or_default()
    }
}

/// The keys of a host's `browser` table.
#[derive(Keys)]
#[keys(table = "a browser")]
pub struct BrowserKeys<'a> {
    /// Whether the host is the domain master browser (Samba's `domain master`). Default: `true`
    /// only for the PDC.
    pub domain_master: Spanned<'a, Option<bool>>,
    /// The settings that override those of the host's version.
    #[key(flatten)]
    pub parameters: Overrides<'a, BrowserProfile>,
}

pub(super) const PARAMETERS: Parameters<BrowserProfile> = parameters! {
    profiles: super::setup::default_profiles();
    BrowserProfile {
        maintain_server_list, "Whether the host is a browser always, never, or only when it is elected or promoted \
             (MaintainServerList).";
        preferred_master: Switch, "Whether the host has an advantage in elections and forces an election at startup \
             (IsDomainMaster).";
        os_level: Number(0, 255), "The most significant election criterion: 1 for Windows 95, 16 for NT Workstation, 20 \
             for Samba and 32 for NT Server.";
        hidden: Switch, "Whether the host is hidden and sends no host announcements (Hidden).";
        comment, "The comment that is shown beside the host's name in browse lists (SrvComment).";
        announce: Interval, "The regular interval between host announcements, used after `first_periods` \
             (Announce).";
        announce_delta: Duration, "The maximum time by which an announcement may be sent early (AnnDelta).";
        backup_periodicity: Interval, "The interval at which a backup browser fetches the master browser's list \
             (BackupPeriodicity).";
        master_periodicity: Interval, "The interval at which a master browser exchanges lists with the domain master \
             browser (MasterPeriodicity).";
        lm_announce: Switch, "Whether the host also sends LAN Manager announcements (LMAnnounce).";
        smb1: Switch, "Whether the host serves SMB1, which other hosts need to fetch its lists.";
        restrict_anonymous: Switch, "Whether the host refuses the anonymous sessions that are used to fetch lists \
             (Q293127).";
        refuse_reset: Switch, "Whether the browser ignores ResetState frames (RefuseReset).";
        keep_connection: Duration, "How long an idle session stays open (KeepConn).";
        start_delay: Duration, "The delay between the start of NetBT and the browser's first frame.";
        first_periods, "The intervals between the host's first announcements, in minutes.";
        first_domain_periods, "The intervals between a master browser's first domain announcements, in minutes.";
        announcement_request_delay, "The delay before the host responds to a new master browser's announcement request.";
        wrap_storm: Duration, "How long the host announces itself continuously when its uptime counter wraps after \
             1193 hours (Q136935).";
        search_tries: Number(1, 255), "The number of times that the host searches for the master browser before it forces \
             an election.";
        search_wait: Interval, "How long the host waits after each search for the master browser.";
        master_delay, "The delay before the master browser or a PDC sends an election frame.";
        backup_delay, "The delay before a backup browser sends an election frame.";
        potential_delay, "The delay before a potential browser sends an election frame.";
        winner_slows_down: Switch, "Whether the winner of the last election sends its election frames one second apart.";
        elects_by_seconds: Switch, "Whether the browser always sends election frames one second apart, whatever its role.";
        opens_with_empty_frame: Switch, "Whether the browser starts its own elections with a frame that cannot win.";
        first_master_announcement, "The delay between registering the master browser names and sending the first master \
             announcement.";
        elects_at_shutdown: Switch, "Whether a master browser forces an election when it shuts down.";
        servers_per_backup: Number(1, 100_000), "The number of servers for which a master browser promotes one additional backup \
             browser.";
        backups_max: Number(0, 255), "The maximum number of backup browsers that a master browser promotes.";
        promote_after: Duration, "How long a host must have been master browser before it promotes backup browsers.";
        alone_below: Number(0, 100_000), "The number of servers below which a master browser refers clients only to itself, \
             not to its backup browsers.";
        max_ttl: Interval, "Samba's `max ttl`; entries fetched from another browser expire after three times \
             this duration.";
        knows_domain_master: Switch, "Whether the host looks up the domain master browser by its `<1B>` name (Q117633).";
        asks_controllers: Switch, "Whether a master browser that cannot resolve the `<1B>` name queries the domain \
             controllers in the `<1C>` group (Q150800).";
        deaf_after_promotion: Switch, "Whether a promoted domain controller ignores master announcements until it restarts \
             (Q130401).";
        comment_max: Number(0, 255), "The maximum comment length; announcements with a longer comment are dropped \
             (Q231312).";
        listed_name_max: Number(1, 15), "The maximum name length; a request for a list that contains a longer name fails with \
             error 2140 (Q123771).";
        drops_backup_list_requests: Switch, "Whether the network adapter's driver drops backup list requests from clients \
             (Q141119).";
        announces_after_losing: Switch, "Whether nmbd keeps announcing itself as master browser after it loses a later \
             election, as Samba 1.9.17 did.";
        entries_max: Number(1, 1_000_000), "The maximum number of entries in a browse list.";
        long_lists: Switch, "Whether the browser can serve and fetch lists larger than 64 KB (Q152076).";
        backup_list_wait: Interval, "How long a client waits for the list of backup browsers.";
        repeats_token: Switch, "Whether a client reuses the same token when it retries a backup list request.";
        asks_own_domain_master: Switch, "Whether a client queries the `<1B>` name of its own domain as well as the `<1D>` \
             name.";
        hears_twice: Switch, "Whether nmbd handles each broadcast twice (`nmbd bind explicit broadcast`).";
        stuck_after_refusal: Switch, "Whether nmbd stops trying to register the `<1D>` name after one refusal.";
        master_check: Interval, "The interval at which nmbd checks that a master browser exists.";
        injected_bugs, "The bugs to inject, to test that the invariants detect them (see \
             docs/injected-bugs.md).";
    }
    within {
        datagram_flags = |p| &mut p.datagram_flags.insert(DatagramFlags(0)).0, Number(0, 255),
            "The flags in the host's datagram headers, overriding those of its node type.";
        server_type = |p| &mut p.server_type.0, Number(1, 0x3FFF_FFFF), "The server type bits that the host announces, excluding its browser role.";
        os_major = |p| &mut p.os_version[0], Number(0, 255), "The major operating system version in the host's announcements.";
        os_minor = |p| &mut p.os_version[1], Number(0, 255), "The minor operating system version in the host's announcements.";
        browser_major = |p| &mut p.browser_version[0], Number(0, 255), "The major version of the browser protocol.";
        browser_minor = |p| &mut p.browser_version[1], Number(0, 255), "The minor version of the browser protocol.";
    }
    without {
        datagram_flags server_type os_version browser_version: "set through the keys for their components";
        nt_family nmbd: "the implementation, which the host's `profile` selects";
    }
};

impl winstorm_language::Profile for BrowserProfile {
    const PARAMETERS: Parameters<Self> = PARAMETERS;
}

impl EnumKind for BrowserRole {}
impl EnumKind for ElectionCause {}
impl EnumKind for FrameKind {}
