//! The presets, which derive the command line and the configuration of a known program from a host.
//!
//! Samba's presets translate the keys that configure the simulated Samba, so that the model and the
//! original can run in the same scenario. A key without a translation is an error.

mod ctdb;
mod dhcpd;

use crate::linux::{find_domain, find_executable};
use crate::plan::{ProgramPlan, START_SCRIPT};
use crate::setup::preset_of;
use std::net::Ipv4Addr;
use winstorm_base::unique_in_order;
use winstorm_netbios::nbt::model::plan::NbtPlanExt;
use winstorm_netbios::wins::model::plan::WinsPlanExt;
use winstorm_scenario::document::Table;
use winstorm_scenario::{Diagnostic, PlanBuilder, values};
use winstorm_sim::HostId;

pub(crate) struct Preset {
    pub name: &'static str,
    pub executable: &'static str,
    /// The Debian packages that the preset needs.
    pub packages: &'static str,
    pub arguments: &'static [&'static str],
    /// The keys of the host that the preset translates, such as `wins` and `wins.ttl_min`.
    pub keys: &'static [&'static str],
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
        configure: nmbd,
    },
    Preset {
        name: "nmblookup",
        executable: "nmblookup",
        packages: "samba-common-bin",
        arguments: &["--configfile={run}/smb.conf"],
        keys: &["nbt", "nbt.servers"],
        configure: nmblookup,
    },
    Preset {
        name: "dnsmasq",
        executable: "dnsmasq",
        packages: "dnsmasq-base",
        arguments: &["--keep-in-foreground", "--conf-file={run}/dnsmasq.conf"],
        keys: &[],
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
        configure: domain_controller,
    },
    Preset {
        name: "smbd",
        executable: "smbd",
        packages: "samba",
        arguments: &["--foreground", "--debug-stdout", "--configfile={run}/smb.conf"],
        keys: NMBD_KEYS,
        configure: smbd,
    },
    Preset {
        name: "ctdb",
        executable: "ctdbd",
        packages: "ctdb",
        arguments: &["--interactive"],
        keys: &["program.members"],
        configure: ctdb::ctdb,
    },
    Preset {
        name: "dhcpd",
        executable: "dhcpd",
        packages: "isc-dhcp-server",
        arguments: &["-4", "-d", "--no-pid", "-cf", "{run}/dhcpd.conf"],
        keys: &[
            "program.members",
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
    ("ttl_min", "min wins ttl"),
    // As in the model, `ttl_max` defaults to the renewal interval. The later line takes precedence.
    ("renewal_interval", "max wins ttl"),
    ("ttl_max", "max wins ttl"),
    ("renewal_interval", "wreplsrv:renew_interval"),
    ("extinction_interval", "wreplsrv:tombstone_interval"),
    ("extinction_timeout", "wreplsrv:tombstone_timeout"),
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
    pub entry: &'a Table,
    /// The texts of `config_file` and `config`.
    pub own: [String; 2],
    pub program: &'a mut ProgramPlan,
}

impl Configuration<'_, '_> {
    /// Returns the addresses of the WINS servers that the host's entry names.
    fn wins_servers(&self) -> Vec<String> {
        let nbt = self
            .builder
            .plan
            .nbt_of(self.host)
            .filter(|_| self.entry.inner("nbt").get("servers").is_some());
        nbt.iter().flat_map(|it| &it.server_addresses).map(Ipv4Addr::to_string).collect()
    }

    fn write_smb_conf(&mut self, mut lines: Vec<String>, fixed: &str) {
        let wins = self.entry.inner("wins");
        lines.push(format!("wins support = {}", self.program.wins_partners.is_some()));
        lines.push(format!("dns proxy = {}", wins.is_on("dns_proxy")));
        for (key, name) in WINS_DURATIONS {
            lines.extend(
                wins.parse(key, values::interval).map(|it| format!("{name} = {}", it.secs())),
            );
        }
        let derived = format!("netbios name = {{computer}}\n{}", lines.join("\n"));
        let parts = [&derived, &self.own[0], &self.own[1], &format!("{fixed}\n{SAMBA_FOLDERS}")];
        // The user's text may end in another section.
        let sections =
            parts.into_iter().filter(|it| !it.is_empty()).flat_map(|it| ["[global]\n", it, "\n\n"]);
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
        let preset_name = |entry| preset_of(entry).map(|preset| preset.name);
        for &member in &members {
            let entry = self.builder.entry_of(member)?.node.keys();
            if preset_name(entry) != preset_name(self.entry) || self.members_in(entry) != members {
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
    fn members_in(&mut self, entry: &Table) -> Vec<HostId> {
        let patterns = entry.inner("program").items("members");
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
        self.builder.out.add(Diagnostic::new(self.entry.span("program"), message).note(hint));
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
    if config.program.wins_partners.is_some() && !config.wins_servers().is_empty() {
        config.refuse(
            "nmbd cannot be a WINS server and the client of one",
            "remove `wins` or `nbt.servers`",
        );
    } else if config.entry.switch("nbt") == Some(false) {
        config.refuse("nmbd always uses NetBIOS", "remove `nbt = false`");
    } else if !config.own[0].is_empty() && config.entry.get("browser").is_none() {
        config.refuse(
            "a host with its own smb.conf must state whether it is a browser",
            "add `browser = true`, or `browser = false` if the file has `local master = no`",
        );
    }
    let (plan, entry) = (&config.builder.plan, config.entry);
    let (browser, role) = (entry.inner("browser"), entry.inner("nbt").text("role"));
    let is_browser = entry.get("browser").is_some() && entry.switch("browser") != Some(false);
    let mut lines = vec![
        format!(
            "workgroup = {}",
            plan.domain_name(plan.nbt_of(config.host).and_then(|it| it.domain))
        ),
        format!("wins server = {}", config.wins_servers().join(" ")),
        format!(
            "local master = {}",
            is_browser && browser.text("maintain_server_list") != Some("no")
        ),
    ];
    let is_domain_master = browser.switch("domain_master").or(role.map(|it| it == "pdc"));
    lines.extend(is_domain_master.map(|it| format!("domain master = {it}")));
    lines.extend(browser.count("os_level").map(|it| format!("os level = {it}")));
    lines.extend(browser.switch("preferred_master").map(|it| format!("preferred master = {it}")));
    lines.extend(matches!(role, Some("pdc" | "bdc")).then(|| "domain logons = yes".into()));
    // Samba 4.22 does not report the results of elections at the default level, as 4.17 does.
    lines.extend(is_browser.then(|| "log level = 1".into()));
    lines
}

fn nmblookup(config: &mut Configuration<'_, '_>) {
    if config.entry.inner("program").items("args").is_empty() {
        config.refuse(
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
    let is_fixed = |line: &str| {
        DNSMASQ_FIXED.iter().any(|it| line.split('=').next().map(str::trim) == Some(it.0))
    };
    let mut lines = Vec::from_iter(
        config
            .own
            .iter()
            .flat_map(|it| it.lines())
            .map(|it| if is_fixed(it) { format!("#{it}") } else { it.into() }),
    );
    if config.own[0].is_empty() && !config.own[1].contains("dhcp-range") {
        let plan = &config.builder.plan;
        let prefix = plan.subnets[plan.hosts[config.host.index()].subnet.index()].prefix;
        let (network, broadcast) = (prefix.network().to_bits(), prefix.broadcast().to_bits());
        let [first, last] =
            [network.midpoint(broadcast) + 1, broadcast - 1].map(Ipv4Addr::from_bits);
        lines.push(format!("dhcp-range={first},{last},12h"));
    }
    if config.own[0].is_empty() && !config.own[1].contains("domain=") {
        lines.push("domain=lan\nlocal=/lan/".into());
    }
    let has_upstream = config.program.files.iter().any(|file| file.path == "etc/resolv.conf")
        || config.own.concat().contains("resolv-file");
    lines.extend((!has_upstream).then(|| "no-resolv".into()));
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
    let changes = config.entry.inner("wins").count("push_after_changes").unwrap_or(0);
    let entries = partners.iter().map(|&(partner, interval)| {
        let (address, interval) = (config.builder.plan.server_address(partner), interval.secs().max(1));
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
