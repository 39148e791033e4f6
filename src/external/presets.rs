//! The presets, which derive the command line and the configuration of a known program from a host.
//!
//! Samba's presets translate the keys that configure the simulated Samba, so that the model and the
//! original can run in the same scenario. A key without a translation is an error.

use crate::linux::{find_domain, find_executable};
use crate::plan::ProgramPlan;
use std::net::Ipv4Addr;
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

pub(crate) const PRESET_NAMES: &[&str] =
    &[PRESETS[0].name, PRESETS[1].name, PRESETS[2].name, PRESETS[3].name];

pub(crate) const PRESETS: [Preset; 4] = [
    Preset {
        name: "nmbd",
        executable: "nmbd",
        packages: "samba",
        arguments: &["--foreground", "--debug-stdout", "--configfile={run}/smb.conf"],
        keys: &[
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
        ],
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
];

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

    fn refuse(&mut self, message: &str, hint: impl Into<String>) {
        self.builder.out.add(Diagnostic::new(self.entry.span("program"), message).note(hint));
    }
}

fn nmbd(config: &mut Configuration<'_, '_>) {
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
    // nmbd locks every record whenever it saves its database, and nothing else uses its files.
    config.program.skips_locks = true;
    config.write_smb_conf(lines, "private dir = {run}");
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
