//! Generates small networks of WINS servers that run for days or weeks.
//!
//! Each site `N` has the subnet `sN` and the server `wins-N`. The link `line-N` joins it to an earlier
//! site, whose server is its partner. PCs start in the morning and stop in the evening. Times are in
//! seconds.

use crate::harsh::random::Random;

pub(super) const MINUTE: u64 = 60;
pub(super) const HOUR: u64 = 60 * MINUTE;
pub(super) const DAY: u64 = 24 * HOUR;
/// The longest duration of a fault.
pub(super) const FAULT_MAX: u64 = 21 * DAY;
/// The number of controllers with which the list `<1C>` overflows.
const TOO_MANY_CONTROLLERS: u64 = 27;
/// The longest run with browsers, whose announcements make it slow.
const BROWSING_MAX: u64 = 3 * DAY;

/// A generated network.
#[derive(Clone)]
pub(super) struct Week {
    pub duration: u64,
    /// The servers, in the order of their first start.
    pub servers: Vec<Server>,
    pub faults: Vec<Fault>,
    /// The entries of the key `step`, as inline tables.
    steps: Vec<String>,
    /// Whether servers notify their partners of changes.
    has_pushes: bool,
    /// The time between two pulls of the slowest server.
    pull_interval: u64,
    number: u64,
    /// The lines that describe the subnets, the clients and the workloads.
    lines: Vec<String>,
}

#[derive(Clone)]
pub(super) struct Server {
    pub site: u64,
    /// The static mappings, as inline tables.
    pub statics: Vec<String>,
    boot: u64,
    profile: &'static str,
    partners: Vec<u64>,
    /// The partner to which the server sends no static records.
    only_dynamic_to: Option<u64>,
    /// Further keys of the table `wins`.
    settings: Vec<String>,
}

#[derive(Clone)]
pub(super) struct Fault {
    pub at: u64,
    /// `None` if the fault never ends.
    pub lasts: Option<u64>,
    pub action: String,
    /// The number of occurrences after the first.
    pub repeats: u64,
    /// The time from one start to the next.
    pub every: u64,
}

impl Fault {
    pub(super) fn last_start(&self) -> u64 {
        self.at + self.repeats * self.every
    }

    /// Returns the last end, or the start of a fault that never ends.
    pub(super) fn end(&self) -> u64 {
        self.last_start() + self.lasts.unwrap_or(0)
    }
}

impl Week {
    /// Generates network `number`, with one to three faults.
    pub(super) fn generate(number: u64) -> Week {
        let random = &mut Random::new(number, "faults");
        let sites = random.between(2, 4);
        let faults = (0..random.between(1, 3)).map(|_| draw_fault(sites, random)).collect();
        Week::with_faults(number, sites, faults)
    }

    /// Generates network `number`, without pushes, whose only fault is a single cut of a link.
    pub(super) fn with_one_cut(number: u64) -> Week {
        let random = &mut Random::new(number, "cut");
        let sites = random.between(2, 4);
        let cut = Fault {
            at: random.between(2 * HOUR, 2 * DAY),
            lasts: Some(random.any_magnitude(2 * HOUR, FAULT_MAX)),
            action: format!("link_down = 'line-{}'", random.between(2, sites)),
            repeats: 0,
            every: 0,
        };
        Week { has_pushes: false, ..Week::with_faults(number, sites, vec![cut]) }
    }

    fn with_faults(number: u64, sites: u64, faults: Vec<Fault>) -> Week {
        let random = &mut Random::new(number, "week");
        let last_end = faults.iter().map(Fault::end).max().expect("there is a fault");
        // The first PCs start by 09:00.
        let duration = (last_end + random.any_magnitude(3 * HOUR, 14 * DAY)).max(10 * HOUR);
        let mut week = Week {
            duration,
            servers: Vec::new(),
            faults,
            steps: Vec::new(),
            has_pushes: random.one_in(2),
            // Idle pulls are most of the work of a long run.
            pull_interval: (duration / 100).clamp(30 * MINUTE, 6 * HOUR),
            number,
            lines: vec!["domain.corp = 'CORP'".into()],
        };
        week.add_sites(sites, random);
        week.add_clients(random);
        week.add_controllers(random);
        week.add_oddities(random);
        week
    }

    /// Returns the text of the scenario. The faults have the labels `f0`, `f1` and so on.
    pub(super) fn text(&self) -> String {
        let Week { number, duration, .. } = self;
        let mut lines =
            vec![format!("title = 'week {number}'\nseed = {number}\nduration = '{duration}s'")];
        lines.extend(self.servers.iter().map(|server| server.line(self.has_pushes)));
        lines.extend_from_slice(&self.lines);
        lines.push("step = [".into());
        lines.extend(self.steps.iter().map(|step| format!("  {step},")));
        lines.push("]\nfault = [".into());
        for (index, fault) in self.faults.iter().enumerate() {
            let mut keys = format!("label = 'f{index}', at = '{}s'", fault.at);
            if let Some(lasts) = fault.lasts {
                keys += &format!(", lasts = '{lasts}s'");
            }
            if fault.repeats > 0 {
                keys +=
                    &format!(", every = '{}s', until = '{}s'", fault.every, fault.last_start() + 1);
            }
            lines.push(format!("  {{ {keys}, {} }},", fault.action));
        }
        lines.push("]\n".into());
        lines.join("\n")
    }

    fn site(&self, random: &mut Random) -> u64 {
        random.between(1, self.servers.len() as u64)
    }

    fn add_sites(&mut self, sites: u64, random: &mut Random) {
        // With short intervals, records expire within a week.
        let ages_fast = random.one_in(2);
        let lone_site = (sites > 2 && random.one_in(6)).then_some(sites);
        for site in 1..=sites {
            self.lines.push(format!("subnet.s{site} = '10.{site}.0.0/24'"));
            let interval = random.between(self.pull_interval / 2, self.pull_interval);
            let mut settings = vec![format!("pull_interval = '{interval}s'")];
            if ages_fast {
                settings.push(
                    "renewal_interval = '1d', extinction_interval = '1d', extinction_timeout = '1d'"
                        .into(),
                );
            }
            let mut server = Server {
                site,
                statics: Vec::new(),
                boot: if lone_site == Some(site) { 0 } else { site * 3 * MINUTE },
                profile: random.pick(&["nt40", "w2k", "w2k3"]),
                partners: Vec::new(),
                only_dynamic_to: None,
                settings,
            };
            if site > 1 {
                let neighbor = random.between(1, site - 1);
                self.lines.push(format!("link.line-{site}.joins = ['s{neighbor}', 's{site}']"));
                // A second partner gives records two ways.
                let second = (neighbor != site - 1 && random.one_in(3)).then_some(site - 1);
                for partner in
                    second.into_iter().chain([neighbor]).filter(|_| lone_site != Some(site))
                {
                    server.partners.push(partner);
                    self.servers[partner as usize - 1].partners.push(site);
                }
            }
            self.servers.push(server);
        }
        self.servers.sort_by_key(|server| server.boot);
    }

    /// Returns the key `servers` of a host in `site`, which may have a secondary server.
    fn servers_of(&self, site: u64, random: &mut Random) -> String {
        let secondary = self.site(random);
        if secondary == site || random.one_in(3) {
            return format!("servers = ['wins-{site}']");
        }
        format!("servers = ['wins-{site}', 'wins-{secondary}']")
    }

    fn add_clients(&mut self, random: &mut Random) {
        let browser = self.duration <= BROWSING_MAX && random.one_in(2);
        let site = self.site(random);
        let servers = self.servers_of(site, random);
        self.lines.push(format!(
            "host.files = {{ on = 's{site}', boot = '20min', browser = {browser}, \
             nbt = {{ {servers}, domain = 'corp', role = 'pdc' }} }}"
        ));
        for pc in 1..=random.between(2, 4) {
            let site = self.site(random);
            let servers = self.servers_of(site, random);
            let names =
                if browser || random.one_in(3) { "domain = 'corp'" } else { "suffixes = ['20']" };
            let boot = random.between(7 * HOUR, 9 * HOUR);
            let profile = random.pick(&["nt40", "w2k", "xp"]);
            self.lines.push(format!(
                "host.pc-{pc} = {{ on = 's{site}', profile = '{profile}', boot = '{boot}s', \
                 browser = {browser}, nbt = {{ {servers}, {names} }} }}"
            ));
            // Some PCs are retired, so that their records become tombstones.
            if random.one_in(3) {
                let evening = random.between(0, 2) * DAY + random.between(17 * HOUR, 19 * HOUR);
                self.add_step(evening, &format!("shut_down = 'pc-{pc}'"));
            } else {
                self.lines.push(format!(
                    "workload.day-{pc}.routine = {{ hosts = 'pc-{pc}', starts = '07:00..09:00', \
                     stops = '17:00..19:00', off_on = ['Saturday', 'Sunday'] }}"
                ));
            }
        }
        self.lines.push(format!(
            "workload.work.lookups = {{ hosts = 'pc-*', names = ['files'], every = '{}s', cache = false }}",
            self.pull_interval
        ));
        if random.one_in(3) {
            self.add_laptop(random);
        }
    }

    /// Adds a laptop that registers with the server of the site that it visits.
    fn add_laptop(&mut self, random: &mut Random) {
        for site in 1..=self.servers.len() {
            self.lines.push(format!(
                "host.dhcp-{site} = {{ on = 's{site}', nbt = false, dhcp_server.scopes = [{{ subnet = \
                 's{site}', range = '10.{site}.0.100..10.{site}.0.199', wins = ['wins-{site}'] }}] }}"
            ));
        }
        let every = random.any_magnitude(self.duration / 40, self.duration / 3);
        self.lines.push(format!(
            "host.laptop = {{ on = 's1', profile = 'w2k', boot = '1h', dhcp = true, \
             nbt.suffixes = ['20'] }}\n\
             workload.travel.roaming = {{ hosts = 'laptop', to = 's*', every = '{every}s', from = '90min' }}"
        ));
    }

    fn add_controllers(&mut self, random: &mut Random) {
        let count = random.pick(&[0, 0, 1, 2, 3, TOO_MANY_CONTROLLERS]);
        for dc in 1..=count {
            let site = self.site(random);
            let servers = self.servers_of(site, random);
            let is_late = random.one_in(count.max(2));
            let boot = random.between(20 * MINUTE, if is_late { self.duration - 1 } else { HOUR });
            self.lines.push(format!(
                "host.dc-{dc} = {{ on = 's{site}', boot = '{boot}s', \
                 nbt = {{ {servers}, domain = 'corp', role = 'bdc' }} }}"
            ));
            if random.one_in(count.max(2)) {
                let stop = random.between(boot, self.duration) + 5 * MINUTE;
                self.add_step(stop, &format!("shut_down = 'dc-{dc}'"));
                let start = stop + random.any_magnitude(5 * MINUTE, FAULT_MAX);
                self.add_step(start, &format!("boot = 'dc-{dc}'"));
            }
        }
    }

    /// Adds conflicts, scopes, filters and the edits of an administrator, each to some networks.
    fn add_oddities(&mut self, random: &mut Random) {
        let count = self.servers.len();
        let mapping = |name: &str, site: u64| {
            format!("{{ name = '{name}#20', addresses = ['10.{site}.0.240'] }}")
        };
        if random.one_in(4) {
            for server in &mut self.servers[count - 2..] {
                server.statics.push(mapping("PRINTER", server.site));
            }
        }
        if random.one_in(8) {
            let server = &mut self.servers[random.between(1, count as u64) as usize - 1];
            server.statics.push(mapping("PC-1", server.site));
        }
        if random.one_in(6) {
            let server = &mut self.servers[count - 1];
            server.statics.push(mapping("SCANNER", server.site));
            server.only_dynamic_to = server.partners.first().copied();
        }
        if random.one_in(8) {
            let banned = self.servers[count - 1].site;
            self.servers[count - 2].settings.push(format!("persona_non_grata = ['wins-{banned}']"));
        }
        for (host, scope, odds) in [("twin", "scope = 'lab', ", 3), ("rival", "", 8)] {
            if random.one_in(odds) {
                let site = self.site(random);
                let boot = random.between(HOUR, self.duration - 1);
                self.lines.push(format!(
                    "host.{host} = {{ on = 's{site}', boot = '{boot}s', computer = 'PC-2', \
                     nbt = {{ {scope}servers = ['wins-{site}'], suffixes = ['20'] }} }}"
                ));
            }
        }
        if random.one_in(5) {
            let site = self.site(random);
            let at = random.between(2 * HOUR, self.duration);
            self.add_step(at, &format!("check_consistency.on = 'wins-{site}'"));
        }
        if random.one_in(5) {
            let edit = random.pick(&["delete_record", "tombstone_record"]);
            let name = random.pick(&["FILES#20", "PC-1#20"]);
            let site = self.site(random);
            let at = random.between(2 * HOUR, self.duration);
            self.add_step(at, &format!("{edit} = {{ on = 'wins-{site}', name = '{name}' }}"));
        }
    }

    /// Adds a step, unless the run ends before it.
    pub(super) fn add_step(&mut self, at: u64, action: &str) {
        if at < self.duration {
            self.steps.push(format!("{{ at = '{at}s', {action} }}"));
        }
    }
}

impl Server {
    fn line(&self, has_pushes: bool) -> String {
        let mut pulls = Vec::new();
        let mut pushes = Vec::new();
        for &partner in &self.partners {
            pulls.push(format!("wins-{partner}"));
            let only_dynamic = self.only_dynamic_to == Some(partner);
            if has_pushes || only_dynamic {
                let changes = if has_pushes { 20 } else { 1_000_000 };
                pushes.push(format!(
                    "{{ host = 'wins-{partner}', after_changes = {changes}, \
                     on_address_change = {has_pushes}, only_dynamic = {only_dynamic} }}"
                ));
            }
        }
        let Server { site, boot, profile, .. } = self;
        format!(
            "host.wins-{site} = {{ on = 's{site}', profile = '{profile}', boot = '{boot}s', \
             wins = {{ pull_from = {pulls:?}, push_to = [{}], statics = [{}], {} }} }}",
            pushes.join(", "),
            self.statics.join(", "),
            self.settings.join(", ")
        )
    }
}

fn draw_fault(sites: u64, random: &mut Random) -> Fault {
    let at = random.between(2 * HOUR, 3 * DAY);
    let server = format!("'wins-{}'", random.between(1, sites));
    let cut = format!("link_down = 'line-{}'", random.between(2, sites));
    let image = random.between(HOUR, at - 1);
    let actions = [
        cut.clone(),
        cut.clone(),
        cut,
        format!("power_cut = {server}"),
        format!("{} = {server}", random.pick(&["crash", "reboot"])),
        format!("pause = {server}"),
        format!("wipe = {server}"),
        format!("restore = {{ on = {server}, image = '{image}s' }}"),
    ];
    let action = random.pick(&actions);
    // The order of magnitude alone would seldom give a fault that outlasts a tombstone.
    let shortest = if random.one_in(4) { DAY } else { MINUTE };
    let lasts = random.any_magnitude(shortest, FAULT_MAX);
    let never_ends = random.one_in(12) && !action.starts_with("reboot");
    let repeats =
        if !never_ends && lasts < DAY && random.one_in(5) { random.between(1, 3) } else { 0 };
    let every = lasts + random.any_magnitude(5 * MINUTE, DAY);
    Fault { at, lasts: (!never_ends).then_some(lasts), action, repeats, every }
}
