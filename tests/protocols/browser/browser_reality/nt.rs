//! Compares the simulation with the documented periods, elections and aging of Windows browsers.

use super::Reference::*;
use super::laboratory::{LabScenario, nth};
use super::{ELECTION, Figures, IDLE};
use winstorm_browser::wire::browse::FrameKind::*;

pub(super) const LABORATORIES: &[fn(u64, &mut Figures)] =
    &[periods, elections, gaps, on_a_subnet, in_a_domain];

const MEMBER: &str = "browser.maintain_server_list = 'no'";
const BACKUP: &str = "browser.maintain_server_list = 'yes'";
const SERVER: &str = "nbt.role = 'server'";
/// The announcement jitter (`AnnDelta`), in seconds.
const JITTER: f64 = 3.0;

/// Returns `true` if the gaps between `times` match `minutes`, within the jitter.
fn has_gaps(times: &[f64], minutes: &[u8]) -> bool {
    (0..minutes.len()).all(|n| {
        (nth(times, n + 1) - nth(times, n) - f64::from(minutes[n]) * 60.0).abs() <= JITTER + 0.01
    })
}

fn periods(seed: u64, figures: &mut Figures) {
    let old: [&[u8]; 2] = [&[1, 1, 2, 4, 8, 12, 12], &[1, 2, 4, 8, 12]];
    let new: [&[u8]; 2] = [&[4, 8, 12, 12], &[8, 12, 12]];
    for (version, [host, master], domain, fetch) in [
        ("nt351-sp4", old, &[1, 1, 1, 1, 1, 15, 15], 900.0),
        ("nt40", new, &[1, 1, 1, 1, 1, 15, 15], 720.0),
        ("w2k", new, &[1, 1, 5, 5, 10, 10, 15], 720.0),
    ] {
        let lab =
            LabScenario::new(seed).host(1, version, 0.0, SERVER).host(2, version, 100.0, MEMBER);
        let run = lab.host(11, version, 0.0, SERVER).host(12, version, 100.0, BACKUP).run(3000.0);
        for (n, kind, minutes) in [
            (2, HostAnnouncement, host),
            (1, LocalMasterAnnouncement, master),
            (1, DomainAnnouncement, domain),
        ] {
            let note = if kind == LocalMasterAnnouncement {
                " (MS-BRWS begins a back-off of its own; in captures the host's goes on)"
            } else {
                ""
            };
            let what = format!("{version}: {kind:?} after {minutes:?} min{note}");
            figures.always(&what, has_gaps(&run.times(n, kind, 0.0), minutes));
        }
        let fetches = run.fetches(12);
        let what = format!("{version}: between a backup's fetches");
        figures.about(&what, fetch, ELECTION, nth(&fetches, 2) - nth(&fetches, 1));
    }
}

fn elections(seed: u64, figures: &mut Figures) {
    let exactly = |real| Seconds([real; 3], 0.05);
    let versions = [
        ("nt351", [0.8, 0.8, 1.6, 3.2].map(exactly)),
        ("nt40", [exactly(0.4), exactly(3.1), Between(0.8, 2.4), Between(3.2, 12.0)]),
    ];
    for (version, [pdc, master, backup, potential]) in versions {
        let run = LabScenario::new(seed)
            .host(1, version, 0.0, "nbt.role = 'pdc'")
            .host(4, version, 20.0, MEMBER)
            .host(2, version, 20.0, BACKUP)
            .host(3, version, 40.0, "")
            .at("step", 100.0, "force_election = 'h4'")
            .at("step", 200.0, "shut_down = 'h1'")
            .at("step", 300.0, "shut_down = 'h2'")
            .run(400.0);
        let won = |n, from| nth(&run.times(n, RequestElection, from), 3) - from;
        let what = format!("{version}: a PDC that starts wins after");
        figures.note(&what, pdc, won(1, run.first(1, HostAnnouncement, 0.0)));
        figures.note(&format!("{version}: the master wins again after"), master, won(1, 100.0));
        figures.note(&format!("{version}: a backup wins after"), backup, won(2, 200.0));
        let what = format!("{version}: a potential browser wins after");
        figures.note(&what, potential, won(3, 300.0));
        let called = run.first(3, AnnouncementRequest, 300.0);
        let what = format!("{version}: its roll call is answered after");
        figures.note(&what, Between(0.0, 30.0), run.first(4, HostAnnouncement, called) - called);
    }
}

fn gaps(seed: u64, figures: &mut Figures) {
    let lab = LabScenario::new(seed)
        .host(1, "xp", 0.0, "")
        .host(11, "nt40", 0.0, "")
        .host(21, "nt40", 0.0, MEMBER);
    let run = lab.at("step", 10.0, "browse.on = 'h21'").run(60.0);
    let asked = run.times(11, AnnouncementRequest, 0.0);
    let seconds = nth(&asked, 2) - nth(&asked, 0);
    figures.about("nt40: first to third request for the master", 3.0, 0.05, seconds);
    let seconds = run.first(21, RequestElection, 0.0) - 10.0;
    figures.about("nt40: a client without an answer forces an election after", 3.0, 0.05, seconds);
    let asked = run.first(1, AnnouncementRequest, 0.0);
    let seconds = run.first(1, RequestElection, 0.0) - asked;
    figures.about("xp: first request for the master to election", 6.0, 0.05, seconds);
    let value = run.first(1, LocalMasterAnnouncement, 0.0) - asked;
    figures.note("xp: to the first local master announcement", Between(28.0, 36.0), value);
}

fn on_a_subnet(seed: u64, figures: &mut Figures) {
    let (lab, version, dies) = (LabScenario::new(seed), "nt351-sp4", 1800.0);
    let backup = 30.0 + lab.random_seconds("backup", 900.0);
    let lab = lab
        .host(1, version, 0.0, SERVER)
        .host(2, version, backup, BACKUP)
        .host(3, version, 30.0, MEMBER)
        .watch(1)
        .watch(2);
    let run = lab.clone().at("fault", dies, "crash = 'h3'").run(5000.0);
    let last = *run.times(3, HostAnnouncement, 0.0).last().expect("it was there");
    let seconds = run.lists(1, ..3, dies) - last;
    figures.about("a silent host leaves the master's list (36 min)", 2160.0, IDLE, seconds);
    figures.note("and a backup's (51 min)", Worst(3060.0), run.lists(2, ..3, dies) - last);
    let run = lab.at("step", dies, "shut_down = 'h3'").run(1900.0);
    let seconds = run.lists(1, ..3, dies) - dies;
    figures.about("one that shuts down leaves the master's", 0.0, ELECTION, seconds);
}

fn in_a_domain(seed: u64, figures: &mut Figures) {
    let mut lab = LabScenario::new(seed).host(1, "nt40", 0.0, "nbt.role = 'pdc'\nwins = {}");
    let wins = "nbt.servers = ['h1']";
    for (n, from, keys) in [(11, 60.0, SERVER), (21, 60.0, SERVER), (22, 800.0, BACKUP)] {
        let starts = from + lab.random_seconds(&n.to_string(), 720.0);
        lab = lab.host(n, "nt40", starts, &format!("{wins}\n{keys}"));
    }
    // The documented worst case begins with a lost announcement.
    let (comes, dies, master_dies) = (2400.0, 5400.0, 10_000.0);
    let lab = lab
        .host(12, "nt40", comes, &format!("{wins}\n{MEMBER}\nbrowser.first_periods = [12]"))
        .at("fault", comes, "partition = [['h11'], ['h12']]\nlasts = '10s'");
    let run = lab
        .at("fault", dies, "crash = 'h12'")
        .at("fault", master_dies, "crash = 'h11'")
        .watch(1)
        .watch(22)
        .run(12_300.0);
    let last = |n, kind| *run.times(n, kind, 0.0).last().expect("it was there");
    let announced = run.times(11, MasterAnnouncement, 0.0);
    let seconds = nth(&announced, 0) - run.first(11, DomainAnnouncement, 0.0);
    figures.about("master to the first master announcement", 0.0, ELECTION, seconds);
    figures.about("to the next", 720.0, ELECTION, nth(&announced, 1) - nth(&announced, 0));
    let seconds = run.lists(22, 5.., comes) - comes;
    figures.note("a new host reaches a far backup (48 min)", Worst(2880.0), seconds);
    let seconds = run.lists(22, ..5, dies) - last(12, HostAnnouncement);
    figures.note("a silent host leaves it (72 min)", Worst(4320.0), seconds);
    let what = "a silent subnet leaves the domain master's list (36 min)";
    let seconds = run.lists(1, ..4, master_dies) - last(11, MasterAnnouncement);
    figures.about(what, 2160.0, IDLE, seconds);
}
