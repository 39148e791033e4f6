//! The presets, which derive the command line and the configuration of a known program from a host.
//!
//! Samba's presets translate the keys that configure the simulated Samba, so that the model and the
//! original can run in the same scenario. A key without a translation is an error.

mod ctdb;
mod dhcpd;

use super::keywords::ProgramEntry;
use crate::host::linux::{find_domain, find_executable};
use crate::host::program::{ProgramPlan, START_SCRIPT};
use std::net::Ipv4Addr;
use winstorm_base::unique_in_order;
use winstorm_browser::keys::keywords::BrowserHostKeys;
use winstorm_browser::{BrowserProfile, MaintainServerList};
use winstorm_language::document::Entry;
use winstorm_language::{Keys, Value, values};
use winstorm_netbios::keys::host::NetbiosKeys;
use winstorm_netbios::keys::nbt::keywords::ClientKeys;
use winstorm_netbios::keys::nbt::plan::NbtPlanExt;
use winstorm_netbios::keys::servers::WinsPlanExt;
use winstorm_netbios::keys::wins::keywords::PartnerDefaultKeys;
use winstorm_netbios::nbt::Role;
use winstorm_netbios::wins::WinsProfile;
use winstorm_scenario::{Diagnostic, PlanBuilder};
use winstorm_sim::HostId;

pub(crate) struct Preset {
    pub name: &'static str,
    pub executable: &'static str,
    /// The Debian packages that the preset needs.
    pub packages: &'static str,
    pub arguments: &'static [&'static str],
    /// The keys of the host that the preset translates, such as `wins` and `wins.ttl_min`.
    pub keys: &'static [&'static str],
    /// Whether the preset uses `program.members`.
    pub has_members: bool,
    pub configure: fn(&mut Configuration<'_, '_>),
}

pub(crate) const PRESET_NAMES: &[&str] = &[
    PRESETS[0].name,
    PRESETS[1].name,
    PRESETS[2].name,
    PRESETS[3].name,
    PRESETS[4].name,
    PRESETS[5].name,
    PRESETS[6].name,
];

pub(crate) const PRESETS: [Preset; 7] = [
    Preset {
        name: "nmbd",
        executable: "nmbd",
        packages: "samba",
        arguments: &["--foreground", "--debug-stdout", "--configfile={run}/smb.conf"],
        keys: NMBD_KEYS,
        has_members: false,
        configure: nmbd,
    },
    Preset {
        name: "nmblookup",
        executable: "nmblookup",
        packages: "samba-common-bin",
        arguments: &["--configfile={run}/smb.conf"],
        keys: &["nbt", "nbt.servers"],
        has_members: false,
        configure: nmblookup,
    },
    Preset {
        name: "dnsmasq",
        executable: "dnsmasq",
        packages: "dnsmasq-base",
        arguments: &["--keep-in-foreground", "--conf-file={run}/dnsmasq.conf"],
        keys: &[],
        has_members: false,
        configure: dnsmasq,
    },
    Preset {
        name: "samba-ad",
        executable: "samba",
        packages: CONTROLLER_PACKAGES,
        arguments: &[
            "--foreground",
            "--debug-stdout",
            "--model=single",
            "--configfile={run}/smb.conf",
        ],
        keys: &[
            "wins",
            "wins.ttl_max",
            "wins.ttl_min",
            "wins.dns_proxy",
            "wins.partners",
            "wins.pull_interval",
            "wins.push_after_changes",
            "wins.renewal_interval",
            "wins.extinction_interval",
            "wins.extinction_timeout",
        ],
        has_members: false,
        configure: domain_controller,
    },
    Preset {
        name: "smbd",
        executable: "smbd",
        packages: "samba",
        arguments: &["--foreground", "--debug-stdout", "--configfile={run}/smb.conf"],
        keys: NMBD_KEYS,
        has_members: false,
        configure: smbd,
    },
    Preset {
        name: "ctdb",
        executable: "ctdbd",
        packages: "ctdb",
        arguments: &["--interactive"],
        keys: &[],
        has_members: true,
        configure: ctdb::ctdb,
    },
    Preset {
        name: "dhcpd",
        executable: "dhcpd",
        packages: "isc-dhcp-server",
        arguments: &["-4", "-d", "--no-pid", "-cf", "{run}/dhcpd.conf"],
        keys: &[
            "dhcp_server",
            "dhcp_server.conflict_detection",
            "dhcp_server.origins",
            "dhcp_server.scopes",
            "dhcp_server.lease",
            "dhcp_server.wins",
            "dhcp_server.node_type",
            "dhcp_server.dns",
            "dhcp_server.domain",
            "dhcp_server.netbios_scope",
            "dhcp_server.netbios",
        ],
        has_members: true,
        configure: dhcpd::dhcpd,
    },
];

const NMBD_KEYS: &[&str] = &[
    "nbt",
    "nbt.domain",
    "nbt.role",
    "nbt.servers",
    "wins",
    "wins.ttl_max",
    "wins.ttl_min",
    "wins.dns_proxy",
    "wins.renewal_interval",
    "browser",
    "browser.domain_master",
    "browser.maintain_server_list",
    "browser.os_level",
    "browser.preferred_master",
];

/// Starts smbd, and the nmbd in the same folder. Only the exit code of the first process is
/// checked, so a failure of nmbd has to end smbd too.
const SMBD_START: &str = r#"{
    "${1%/*}/nmbd" --foreground --debug-stdout "--configfile={run}/smb.conf" && exit
    echo "error: nmbd exited with code $?"
    kill -KILL $$
} &
exec "$@"
"#;

const CONTROLLER_PACKAGES: &str =
    "samba samba-ad-provision samba-dsdb-modules samba-vfs-modules ldb-tools";

/// The durations of the `wins` table, each with its name in smb.conf.
const WINS_DURATIONS: [(&str, &str); 6] = [
    (WinsProfile::TTL_MIN, "min wins ttl"),
    // As in the model, `ttl_max` defaults to the renewal interval. The later line takes precedence.
    (WinsProfile::RENEWAL_INTERVAL, "max wins ttl"),
    (WinsProfile::TTL_MAX, "max wins ttl"),
    (WinsProfile::RENEWAL_INTERVAL, "wreplsrv:renew_interval"),
    (WinsProfile::EXTINCTION_INTERVAL, "wreplsrv:tombstone_interval"),
    (WinsProfile::EXTINCTION_TIMEOUT, "wreplsrv:tombstone_timeout"),
];

/// The settings that keep Samba out of the real machine's folders. They override those of the user.
const SAMBA_FOLDERS: &str = "\
state directory = {dir}
cache directory = {run}
lock directory = {run}
pid directory = {run}
binddns dir = {run}
ncalrpc dir = {run}/ncalrpc
nmbd:socket dir = {run}/nmbd
log file = {run}/log
panic action =
";

/// The same for dnsmasq, which must also keep its user.
const DNSMASQ_FIXED: [(&str, &str); 5] = [
    ("dhcp-leasefile", "{dir}/dnsmasq.leases"),
    ("log-facility", "-"),
    ("pid-file", "{run}/pid"),
    ("user", "root"),
    ("group", ""),
];

/// The input and the result of a preset.
pub(crate) struct Configuration<'a, 'b> {
    pub builder: &'a mut PlanBuilder<'b>,
    pub host: HostId,
    /// The host's entry in the scenario.
    pub entry: &'a ProgramEntry<'a>,
    /// The text of `config_file`.
    pub own_file: String,
    /// The text of `config`.
    pub own_lines: String,
    pub program: &'a mut ProgramPlan,
}

impl Configuration<'_, '_> {
    /// Returns the addresses of the WINS servers that the host's entry names.
    fn wins_servers(&self) -> Vec<String> {
        let has_servers =
            self.entry.host.inner(NetbiosKeys::NBT).get(ClientKeys::SERVERS).is_some();
        match self.builder.plan.nbt_of(self.host) {
            Some(nbt) if has_servers => {
                nbt.server_addresses.iter().map(Ipv4Addr::to_string).collect()
            }
            _ => Vec::new(),
        }
    }

    fn write_smb_conf(&mut self, mut lines: Vec<String>, fixed: &str) {
        let wins = self.entry.host.inner(NetbiosKeys::WINS);
        let is_dns_proxy = written(wins.entry(WinsProfile::DNS_PROXY)) == Some(true);
        lines.push(format!("wins support = {}", self.program.wins_partners.is_some()));
        lines.push(format!("dns proxy = {is_dns_proxy}"));
        for (key, name) in WINS_DURATIONS {
            if let Some(item) = wins.get(key)
                && let Some(duration) = item.parse(values::interval)
            {
                lines.push(format!("{name} = {}", duration.secs()));
            }
        }
        let derived = format!("netbios name = {{computer}}\n{}", lines.join("\n"));
        let parts =
            [&derived, &self.own_file, &self.own_lines, &format!("{fixed}\n{SAMBA_FOLDERS}")];
        // The user's text may end in another section.
        let sections = parts
            .into_iter()
            .filter(|part| !part.is_empty())
            .flat_map(|part| ["[global]\n", part, "\n\n"]);
        self.program.generated.push(("smb.conf", sections.collect()));
    }

    /// Returns the hosts in `program.members`, or `None` after reporting an error.
    fn members(&mut self) -> Option<Vec<HostId>> {
        let members = self.members_in(self.entry);
        let plan = &self.builder.plan;
        let group_of = |host: HostId| plan.hosts[host.index()].group;
        let missing = plan
            .host_refs()
            .find(|&host| group_of(host) == group_of(self.host) && !members.contains(&host));
        if let Some(host) = missing {
            let message = format!("`{}` is not one of its own `members`", plan.name_of(host));
            self.refuse(&message, "list all members, including this host");
            return None;
        }
        for &member in &members {
            let other = ProgramEntry::read(self.builder.entry_of(member)?.node.keys());
            let agrees = other.is_some_and(|other| {
                other.preset_name() == self.entry.preset_name()
                    && self.members_in(&other) == members
            });
            if !agrees {
                let name = self.builder.plan.name_of(member);
                let message = format!("the member `{name}` has another preset or other `members`");
                self.refuse(&message, "give all members the same list, in the same order");
                return None;
            }
        }
        self.program.members.clone_from(&members);
        Some(members)
    }

    /// Returns the hosts in `program.members` of `entry`, in the order in which they are written.
    fn members_in(&mut self, entry: &ProgramEntry<'_>) -> Vec<HostId> {
        let patterns = entry.keys.members.value;
        unique_in_order(patterns.iter().flat_map(|pattern| self.builder.host_set(pattern)))
    }

    fn require_fixed_address(&mut self) {
        if self.builder.plan.hosts[self.host.index()].obtains_address {
            let message = format!("{} needs a fixed address", self.program.title);
            self.refuse(&message, "remove `dhcp`");
        }
    }

    /// Starts the program through the shell script `text`. See [`START_SCRIPT`].
    fn start_with(&mut self, text: &str) {
        self.program.generated.push((START_SCRIPT, text.into()));
    }

    fn refuse(&mut self, message: &str, hint: impl Into<String>) {
        self.builder.out.add(Diagnostic::new(self.entry.span, message).note(hint));
    }

    /// Like `refuse`, with a line that says what to write instead.
    fn refuse_with_help(&mut self, message: &str, help: &str) {
        self.builder.out.add(Diagnostic::new(self.entry.span, message).help(help));
    }
}

fn nmbd(config: &mut Configuration<'_, '_>) {
    let lines = nmbd_settings(config);
    // nmbd locks every record whenever it saves its database, and nothing else uses its files.
    config.program.skips_locks = true;
    config.write_smb_conf(lines, "private dir = {run}");
}

fn smbd(config: &mut Configuration<'_, '_>) {
    let mut lines = nmbd_settings(config);
    // Browse lists travel only over SMB1, which has been off by default since Samba 4.11.
    lines.push("server min protocol = NT1\nclient min protocol = NT1".into());
    // The printers would be those of the real machine.
    lines.push("load printers = no".into());
    config.write_smb_conf(lines, "private dir = {dir}");
    config.start_with(SMBD_START);
}

/// Returns the lines of smb.conf for the host's keys `nbt` and `browser`.
fn nmbd_settings(config: &mut Configuration<'_, '_>) -> Vec<String> {
    let host = BrowserHostKeys::read(config.entry.host);
    let uses_netbios = written(config.entry.host.entry(NetbiosKeys::NBT)) != Some(false);
    if config.program.wins_partners.is_some() && !config.wins_servers().is_empty() {
        config.refuse(
            "nmbd cannot be a WINS server and the client of one",
            "remove `wins` or `nbt.servers`",
        );
    } else if !uses_netbios {
        config.refuse("nmbd always uses NetBIOS", "remove `nbt = false`");
    } else if !config.own_file.is_empty() && !host.browser.is_present() {
        config.refuse(
            "a host with its own smb.conf must state whether it is a browser",
            "add `browser = true`, or `browser = false` if the file has `local master = no`",
        );
    }
    let plan = &config.builder.plan;
    let browser = host.settings();
    let role: Option<Role> =
        written(config.entry.host.inner(NetbiosKeys::NBT).entry(ClientKeys::ROLE));
    let domain = plan.nbt_of(config.host).and_then(|nbt| nbt.domain);
    let keeps_list = written(browser.parameters.entry(BrowserProfile::MAINTAIN_SERVER_LIST));
    let is_electable = host.is_enabled() && keeps_list != Some(MaintainServerList::No);
    let mut lines = vec![
        format!("workgroup = {}", plan.domain_name(domain)),
        format!("wins server = {}", config.wins_servers().join(" ")),
        format!("local master = {is_electable}"),
    ];
    let is_primary = role.map(|role| role == Role::PrimaryController);
    if let Some(is_domain_master) = browser.domain_master.value.or(is_primary) {
        lines.push(format!("domain master = {is_domain_master}"));
    }
    let os_level: Option<u8> = written(browser.parameters.entry(BrowserProfile::OS_LEVEL));
    if let Some(os_level) = os_level {
        lines.push(format!("os level = {os_level}"));
    }
    let is_preferred: Option<bool> =
        written(browser.parameters.entry(BrowserProfile::PREFERRED_MASTER));
    if let Some(is_preferred) = is_preferred {
        lines.push(format!("preferred master = {is_preferred}"));
    }
    if matches!(role, Some(Role::PrimaryController | Role::BackupController)) {
        lines.push("domain logons = yes".into());
    }
    // Samba 4.22 does not report the results of elections at the default level, as 4.17 does.
    if host.is_enabled() {
        lines.push("log level = 1".into());
    }
    lines
}

fn nmblookup(config: &mut Configuration<'_, '_>) {
    if config.entry.keys.args.item().is_none_or(|args| args.items().is_empty()) {
        config.refuse_with_help(
            "nmblookup needs a name to look up",
            "write program = { preset = \"nmblookup\", args = [\"NAME\"] }",
        );
    }
    match &config.wins_servers()[..] {
        [] => {}
        [server] => {
            config.program.arguments.extend(["--recursion".into(), format!("--unicast={server}")])
        }
        _ => config.refuse("nmblookup can ask only one server", "list one host in `nbt.servers`"),
    }
    // nmblookup exits with 1 if the name is not found.
    config.program.exit_codes.push(1);
    config.write_smb_conf(Vec::new(), "private dir = {run}");
}

fn dnsmasq(config: &mut Configuration<'_, '_>) {
    let mut lines = Vec::new();
    for line in config.own_file.lines().chain(config.own_lines.lines()) {
        let option = line.split('=').next().map(str::trim);
        let is_fixed = DNSMASQ_FIXED.iter().any(|&(name, _)| option == Some(name));
        lines.push(if is_fixed { format!("#{line}") } else { line.into() });
    }
    if config.own_file.is_empty() && !config.own_lines.contains("dhcp-range") {
        let plan = &config.builder.plan;
        let prefix = plan.subnets[plan.hosts[config.host.index()].subnet.index()].prefix;
        let network = prefix.network().to_bits();
        let broadcast = prefix.broadcast().to_bits();
        let [first, last] =
            [network.midpoint(broadcast) + 1, broadcast - 1].map(Ipv4Addr::from_bits);
        lines.push(format!("dhcp-range={first},{last},12h"));
    }
    if config.own_file.is_empty() && !config.own_lines.contains("domain=") {
        lines.push("domain=lan\nlocal=/lan/".into());
    }
    let has_upstream = config.program.files.iter().any(|file| file.path == "etc/resolv.conf")
        || config.own_file.contains("resolv-file")
        || config.own_lines.contains("resolv-file");
    if !has_upstream {
        lines.push("no-resolv".into());
    }
    config.program.arguments.extend(DNSMASQ_FIXED.map(|(name, value)| format!("--{name}={value}")));
    config.program.generated.push(("dnsmasq.conf", lines.join("\n") + "\n"));
}

fn domain_controller(config: &mut Configuration<'_, '_>) {
    let Some(partners) = config.program.wins_partners.clone() else {
        return config
            .refuse("the preset `samba-ad` runs a WINS server", "add `wins = true` to the host");
    };
    let Some(ldbadd) = find_executable("ldbadd", &[]) else {
        let hint =
            format!("on Debian, install it with: sudo apt-get install {CONTROLLER_PACKAGES}");
        return config.refuse("the program `ldbadd` is not installed", hint);
    };
    match find_domain() {
        Ok(folder) => config.program.copied_folder = Some(folder),
        Err(folder) => {
            let hint = format!(
                "create one, once: mkdir -p '{0}' && sudo samba-tool domain provision --realm=STORM.TEST \
                 --domain=STORM --host-name=dc --dns-backend=NONE --configfile=/dev/null \
                 --targetdir='{0}' && sudo chown -R \"$(id -u)\" '{0}'",
                folder.display()
            );
            config.refuse("Samba's domain controller needs a provisioned domain", hint);
        }
    }
    let wins = config.entry.host.inner(NetbiosKeys::WINS);
    let changes: u64 = written(wins.entry(PartnerDefaultKeys::PUSH_AFTER_CHANGES)).unwrap_or(0);
    let entries = partners.iter().map(|&(partner, interval)| {
        let address = config.builder.plan.server_address(partner);
let interval = interval.secs().max(1);
        format!(
            "dn: CN={address},CN=PARTNERS\nobjectClass: wreplPartner\nname: {address}\naddress: {address}\n\
             pullInterval: {interval}\npushChangeCount: {changes}\ntype: 0x3\n\n"
        )
    });
    config.program.generated.push(("partners.ldif", entries.collect()));
    let arguments = [
        "--configfile={run}/smb.conf",
        "--url={dir}/private/wins_config.ldb",
        "{run}/partners.ldif",
    ];
    config.program.preparation = Some((ldbadd, arguments.map(String::from).into()));
    let fixed = "private dir = {dir}/private\nworkgroup = STORM\nrealm = STORM.TEST\n\
                 server role = active directory domain controller\nserver services = nbt, wrepl";
    config.write_smb_conf(Vec::new(), fixed);
}

/// Returns the value that the scenario gives a setting of a simulated service. The plan cannot tell
/// that value from a default of the model, which must not override the program's own default.
fn written<'a, T: Value<'a>>(setting: Option<&'a Entry>) -> Option<T> {
    T::from_item(&setting?.node, &T::KIND)
}
