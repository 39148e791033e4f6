//! Simulates the experiments in which nmbd was measured.

use super::Reference::*;
use super::laboratory::{LabScenario, Recording, bursts, nth};
use super::{ELECTION, Figures, IDLE};
use winstorm_browser::wire::browse::BrowseFrame;
use winstorm_browser::wire::browse::FrameKind::*;
use winstorm_wire::name_service::{Opcode, peek, peek_name};
use winstorm_wire::{Suffix, name_service};

pub(super) const LABORATORIES: &[fn(u64, &mut Figures)] =
    &[master_goes, equals, member, criteria, far_subnet, preferred_masters, ageing, alone];

const PREFERRED: &str = "browser = { preferred_master = true, os_level = 33 }";
const MEMBER: &str = "browser.maintain_server_list = 'no'";

/// Returns a scenario and a random start time, since real programs do not start exactly on the
/// second.
fn begin(seed: u64) -> (LabScenario, f64) {
    let lab = LabScenario::new(seed);
    let start = 1.0 + lab.random_seconds("start", 1.0);
    (lab, start)
}

/// Returns the times at which host `n` sent requests with `opcode` for the `<1D>` name.
fn of_1d(run: &Recording, n: u8, opcode: Opcode) -> Vec<f64> {
    run.sent(n, name_service::PORT, |bytes| {
        peek(bytes).is_some_and(|(_, flags)| flags.opcode() == opcode && !flags.is_response())
            && peek_name(bytes).is_some_and(|name| name.suffix() == Suffix::LOCAL_MASTER)
    })
}

/// Returns `true` if host `n` has announced itself as master and has not released `<1D>` since.
fn is_master(run: &Recording, n: u8) -> bool {
    run.times(n, LocalMasterAnnouncement, 0.0).last() > of_1d(run, n, Opcode::Release).last()
}

fn master_goes(seed: u64, figures: &mut Figures) {
    let (lab, t) = begin(seed);
    let [soon, sometime] = [10.0, 300.0].map(|most| t + 40.0 + lab.random_seconds("end", most));
    let two = lab.host(1, "samba", t, PREFERRED).host(2, "samba", t + 5.0, "");
    let three = two.host(3, "samba", t + 10.0, "");
    for (name, table, end) in [
        ("C1 master killed", "fault", "crash = 'h1'"),
        ("C2 master stopped", "step", "shut_down = 'h1'"),
    ] {
        let asked = soon + 3.0;
        let with_client = three.clone().host(4, "nt40", 25.0, MEMBER).at(table, soon, end);
        let run = with_client.at("step", asked, "browse.on = 'h4'").run(100.0);
        let (forced, master) =
            (run.first(4, RequestElection, asked), run.first(0, LocalMasterAnnouncement, asked));
        if table == "fault" {
            let frames = run.times(0, RequestElection, asked);
            let what = format!("{name}: a client's first question to the new master");
            figures.note(&what, Seconds([20.3, 21.3, 21.5], ELECTION), master - asked);
            let what = format!("{name}: election frames");
            figures.note(&what, Between(6.0, 7.0), frames.len() as f64);
            let what = "a weaker frame to its first own";
            figures.note(what, Seconds([0.0, 2.0, 3.0], ELECTION), nth(&frames, 1) - forced);
        } else {
            let is_silent = run.times(1, RequestElection, soon).is_empty()
                && of_1d(&run, 1, Opcode::Release).is_empty();
            figures.always(&format!("{name}: it neither elects nor releases 1D"), is_silent);
        }
        let what = format!("{name}: the client's election frame to the new master");
        figures.note(&what, Seconds([17.0, 18.0, 18.1], ELECTION), master - forced);
        let run = three.clone().at(table, sometime, end).run(800.0);
        let master = run.first(0, LocalMasterAnnouncement, sometime + 1.0);
        let what = format!("{name}: to the new master if no client browses");
        figures.note(&what, Seconds([80.0, 200.0, 300.0], IDLE), master - sometime);
    }
}

fn equals(seed: u64, figures: &mut Figures) {
    let (lab, t) = begin(seed);
    let run = lab.clone().host(2, "samba", t, "").host(1, "samba", t + 10.0, "").run(60.0);
    let holds = is_master(&run, 2) && !is_master(&run, 1);
    figures.always("C3 equals 10 s apart: the first wins, in spite of its name", holds);
    let seconds = run.first(2, LocalMasterAnnouncement, 0.0) - t;
    figures.note("C3 its start to master", Seconds([21.8, 22.0, 24.0], ELECTION), seconds);
    figures.count("C3 election frames", 5.0, run.times(0, RequestElection, 0.0).len());
    // nmbd counts whole seconds, so it matters whether a second boundary falls between the two
    // starts.
    let together = |from: f64, seconds| {
        let [first, second] = ["first", "second"].map(|host| from + lab.random_seconds(host, 1.0));
        lab.clone().host(1, "samba", first, "").host(2, "samba", second, "").run(seconds)
    };
    let has_none = |run: &Recording| f64::from(!is_master(run, 1) && !is_master(run, 2));
    let run = together(1.0, 280.0);
    let what = "C3 equals in one second of the clock: no master after 280 s";
    figures.note(what, Share(80, "14 of 14; 23 of 26"), has_none(&run));
    let value = has_none(&together(t, 280.0));
    figures.note("C3 the same in any span of a second", Share(0, "not told apart"), value);
    let value = 1.0 - has_none(&together(1.0, 700.0));
    figures.note("C7 such a tie is over after three elections", Share(1, "1 of 1"), value);
    figures.count("C3 election frames of each", 9.0, run.times(1, RequestElection, 0.0).len());
}

fn member(seed: u64, figures: &mut Figures) {
    let (lab, t) = begin(seed);
    let start = t + 40.0 + lab.random_seconds("member", 10.0);
    let run = lab.host(1, "samba", t, PREFERRED).host(2, "samba", start, "").run(2900.0);
    let times = run.times(2, HostAnnouncement, 0.0);
    for (index, real) in [0, 74, 194, 376, 617, 920, 1282, 1703, 2182, 2730].into_iter().enumerate()
    {
        let what = format!("C4 host announcement {}", index + 1);
        figures.about(&what, real.into(), IDLE, nth(&times, index) - start);
    }
    let periods = run.frames(2, HostAnnouncement).filter_map(|(_, frame)| match frame {
        BrowseFrame::HostAnnouncement(body) => Some(body.period_ms),
        _ => None,
    });
    figures.always("C4 their periods are 60, 120 .. 600", periods.eq((1..=10).map(|n| n * 60_000)));
    for pair in bursts(of_1d(&run, 2, Opcode::Query), IDLE).windows(2).take(2) {
        let value = (pair[1] - pair[0]).round();
        figures.note("between two searches for 1D", Between(303.0, 313.0), value);
    }
}

fn criteria(seed: u64, figures: &mut Figures) {
    for (level, real) in [
        (0, 0x0001_0F02),
        (20, 0x1401_0F02),
        (33, 0x2101_0F02),
        (65, 0x4101_0F02),
        (255, 0xFF01_0F02_u32),
    ] {
        let (lab, t) = begin(seed);
        let run = lab.host(1, "samba", t, &format!("browser.os_level = {level}")).run(30.0);
        let is_equal = run.frames(0, RequestElection).all(
            |seen| matches!(seen.1, BrowseFrame::RequestElection(body) if body.criteria.0 == real),
        );
        let what = format!("C5 `os level = {level}` wins alone with {real:08X}");
        figures.always(&what, is_equal && is_master(&run, 1));
    }
}

fn far_subnet(seed: u64, figures: &mut Figures) {
    let sites = |smb1: bool| {
        let (lab, t) = begin(seed);
        let start = t + 60.0 + lab.random_seconds("far", 20.0);
        let keys = format!("nbt.servers = ['h21']\nbrowser.smb1 = {smb1}");
        let lab = lab.host(21, "nt40", 0.0, "wins = {}\nbrowser = false");
        let lab = lab.host(1, "samba", t + 15.0, &format!("{keys}\nnbt.role = 'pdc'"));
        (lab.host(11, "samba", start, &keys).watch(1).watch(11), start)
    };
    let (lab, start) = sites(true);
    let run = lab.run(2100.0);
    let what = "C6 a far host's start to listing the domain master";
    figures.note(what, Seconds([26.4, 26.6, 27.4], IDLE), run.lists(11, 2.., 0.0) - start);
    let seconds = run.lists(1, 2.., 0.0) - start;
    figures.note("C6 to being listed there", Seconds([114.0, 124.0, 134.0], IDLE), seconds);
    let master = run.first(11, LocalMasterAnnouncement, 0.0);
    let (announced, fetches) = (run.times(11, MasterAnnouncement, 0.0), run.fetches(1));
    for (index, real) in [0.0, 917.0, 1817.0].into_iter().enumerate() {
        let what = format!("master to master announcement {}", index + 1);
        figures.about(&what, real, IDLE, nth(&announced, index) - master);
    }
    let real = [Between(70.0, 90.0), Seconds([987.0; 3], IDLE), Seconds([1887.0; 3], IDLE)];
    for (index, real) in real.into_iter().enumerate() {
        let what = format!("master to the domain master's fetch {}", index + 1);
        figures.note(&what, real, nth(&fetches, index) - master);
    }
    let value = run.lists(1, 2.., 0.0) - nth(&fetches, 0);
    figures.note("a change to the new browse.dat", Between(0.0, 25.0), value);
    let run = sites(false).0.run(1100.0);
    let is_apart = [1, 11].iter().all(|&n| run.lists(n, 2.., 0.0).is_infinite());
    let holds = is_apart && run.first(11, MasterAnnouncement, 0.0).is_finite();
    figures.always("C6 without SMB1: announced, and never listed", holds);
}

fn preferred_masters(seed: u64, figures: &mut Figures) {
    let (lab, t) = begin(seed);
    let pair = |levels: [u8; 2], gap| {
        let [first, second] = levels
            .map(|level| format!("browser = {{ preferred_master = true, os_level = {level} }}"));
        lab.clone().host(1, "samba", t, &first).host(2, "samba", t + gap, &second).run(2800.0)
    };
    let elections = |run: &Recording| bursts(run.times(0, RequestElection, 0.0), 20.0);
    for levels in [[33, 33], [65, 33]] {
        let (run, name) =
            (pair(levels, 60.0), format!("C7 preferred masters of levels {levels:?}, 60 s apart"));
        figures.count(&format!("{name}: elections in 45 min"), 2.0, elections(&run).len());
        let what = format!("{name}: frames of the second");
        figures.count(&what, 6.0, run.times(0, RequestElection, 60.0).len());
    }
    let gap = lab.random_seconds("gap", 2.0 - t + 0.001);
    let count = elections(&pair([33, 65], gap)).len();
    figures.count("C7 levels 33 and 65 together: elections", 1.0, count);
    let times = elections(&pair([33, 33], gap));
    let real = [(7.0, ELECTION), (321.0, IDLE), (624.0, IDLE)];
    for (index, (real, step)) in real.into_iter().enumerate() {
        let what = format!("C7 equal levels in one second: election {}", index + 1);
        figures.about(&what, real, step, nth(&times, index) - t);
    }
}

fn ageing(seed: u64, figures: &mut Figures) {
    let (lab, t) = begin(seed);
    let start = t + 40.0 + lab.random_seconds("member", 10.0);
    for (period, real) in [(60.0, [194.0, 195.0, 195.0]), (720.0, [2177.0, 2177.0, 2178.0])] {
        let keys = format!("browser = {{ first_periods = [{}] }}", period / 60.0);
        let two = lab.clone().host(1, "samba", t, PREFERRED).host(2, "samba", start, &keys);
        let run = two.at("fault", start + 30.0, "crash = 'h2'").watch(1).run(3.0 * period + 120.0);
        let stays = run.lists(1, ..2, start + 30.0) - run.first(2, HostAnnouncement, 0.0);
        let what = "C9 a silent host stays three periods and";
        figures.note(what, Seconds([0.7, 12.0, 20.0], IDLE), stays - 3.0 * period);
        figures.note(&format!("C9 in all, with a period of {period}"), Seconds(real, IDLE), stays);
    }
}

fn alone(seed: u64, figures: &mut Figures) {
    let (lab, t) = begin(seed);
    let run = lab.host(1, "samba", t, "").run(1300.0);
    let (hello, frame) = run.frames(1, HostAnnouncement).next().expect("it announces itself");
    let mut bytes = Vec::new();
    frame.encode(&mut bytes);
    let real = b"\x06\x01\x03\x9A\x81\x00\x0F\x01\x55\xAASamba 4.17.12-Debian\0";
    let holds = bytes[22..] == *real;
    figures.always("C8 it announces 6.1, 00819A03, 010F, AA55, \"Samba 4.17.12-Debian\"", holds);
    let (frames, master) =
        (run.times(1, RequestElection, 0.0), run.times(1, LocalMasterAnnouncement, 0.0));
    figures.note("start to the first announcement", Seconds([0.1, 0.3, 1.1], ELECTION), hello - t);
    let seconds = nth(&frames, 0) - hello;
    figures.note("that to the first election frame", Seconds([5.1, 7.0, 7.5], ELECTION), seconds);
    frames.windows(2).for_each(|pair| {
        figures.note("between election frames", Seconds([1.0, 2.0, 3.0], 0.1), pair[1] - pair[0])
    });
    figures.always("there are five", frames.len() == 5);
    let seconds = nth(&master, 0) - nth(&frames, 4);
    figures.note("the last to master", Seconds([7.7, 8.0, 8.0], ELECTION), seconds);
    let what = "the first announcement to master";
    figures.note(what, Seconds([21.3, 23.0, 24.0], ELECTION), nth(&master, 0) - hello);
    for (index, real) in (1..).zip([131.0, 312.0, 553.0, 853.0, 1215.0]) {
        let what = format!("master to local master announcement {}", index + 1);
        figures.about(&what, real, IDLE, nth(&master, index) - master[0]);
    }
    let domain = run.times(1, DomainAnnouncement, 0.0);
    let holds = (0..master.len()).all(|n| nth(&domain, n) - master[n] < 0.01);
    figures.always("a domain announcement goes with each", holds);
}
