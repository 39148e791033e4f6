//! Counts the characteristic behaviors of each operating system in a capture, in the same way for
//! real and simulated captures.
//!
//! A sender's system is identified from the versions in its announcements. Senders without
//! announcements are not counted.

use winstorm_base::{SortedMap, WallTime};
use winstorm_browser::wire::browse::{
    BROWSER_VERSION_95, BrowseFrame, ServerAnnouncement, ServerType, peek_frame,
};
use winstorm_browser::wire::datagram;
use winstorm_browser::wire::datagram::peek_destination;
use winstorm_browser::wire::mailslot::MailslotWrite;
use winstorm_import::traffic::DuplicateFilter;
use winstorm_wire::name_service::{NamePacket, Opcode};
use winstorm_wire::{NetbiosName, SniffedPacket, Suffix, name_service};

pub(super) const REGISTRATION: &str = "broadcasts of a registration";
pub(super) const RELEASE: &str = "broadcasts of a release";
pub(super) const PERIODS: &str = "periods of host announcements, s";
pub(super) const ELECTION: &str = "frames of an election";

/// The resolution to which gaps are rounded.
const GRAIN_MS: u64 = 250;

/// For each system and behavior, the number of times that each variant was seen.
pub(super) type Habits = SortedMap<(&'static str, &'static str), SortedMap<String, usize>>;

/// The behaviors of one sender, with one entry per occurrence.
type Occurrences = Vec<(&'static str, String)>;

/// Adds the behaviors in a capture to `habits`.
pub(super) fn count(packets: &[SniffedPacket], habits: &mut Habits) {
    let mut by_sender: SortedMap<_, Vec<&SniffedPacket>> = SortedMap::new();
    let mut duplicates = DuplicateFilter::default();
    for packet in
        packets.iter().filter(|packet| packet.tcp.is_none() && !duplicates.is_repeated(packet))
    {
        by_sender.entry(*packet.from.ip()).or_default().push(packet);
    }
    for sent in by_sender.values() {
        let system = frames(sent).find_map(|(.., frame)| match frame {
            BrowseFrame::HostAnnouncement(fields)
            | BrowseFrame::LocalMasterAnnouncement(fields) => system_of(fields),
            _ => None,
        });
        let Some(system) = system else { continue };
        for (habit, way) in [of_names(sent), of_announcements(sent), of_elections(sent)].concat() {
            *habits.entry((system, habit)).or_default().entry(way).or_default() += 1;
        }
    }
}

fn system_of(fields: ServerAnnouncement<'_>) -> Option<&'static str> {
    Some(match fields.os_version {
        _ if fields.server_type.contains(ServerType::UNIX | ServerType::NT) => "Samba",
        _ if fields.browser_version == BROWSER_VERSION_95 => "Windows 95, 98",
        [4, 0] if fields.server_type.contains(ServerType::NT) => "Windows NT 4.0",
        [5, 0] => "Windows 2000",
        [5, 1] => "Windows XP",
        [5, 2] => "Windows 2003",
        _ => return None,
    })
}

fn frames<'a>(
    sent: &[&'a SniffedPacket<'a>],
) -> impl Iterator<Item = (&'a SniffedPacket<'a>, NetbiosName, BrowseFrame<'a>)> {
    let datagrams = sent.iter().filter(|packet| packet.has_port(datagram::PORT));
    datagrams
        .filter_map(|&packet| peek_frame(&packet.payload).map(|(to, frame)| (packet, to, frame)))
}

fn gap_ms(a: WallTime, b: WallTime) -> u64 {
    a.0.abs_diff(b.0) / 1_000_000
}

/// Splits packets into series wherever there is a pause of at least `pause_s` seconds.
fn series<T>(all: &[(WallTime, T)], pause_s: u64) -> impl Iterator<Item = &[(WallTime, T)]> {
    all.chunk_by(move |a, b| gap_ms(a.0, b.0) < pause_s * 1000)
}

/// Describes a series by its length and median gap, as in `4, 750 ms apart`.
fn rhythm<T>(run: &[(WallTime, T)]) -> String {
    let mut gaps = Vec::from_iter(run.windows(2).map(|two| gap_ms(two[0].0, two[1].0)));
    gaps.sort_unstable();
    match gaps.get(gaps.len() / 2) {
        Some(gap) => {
            format!("{}, {} ms apart", run.len(), (gap + GRAIN_MS / 2) / GRAIN_MS * GRAIN_MS)
        }
        None => "1".into(),
    }
}

fn of_names(sent: &[&SniffedPacket]) -> Occurrences {
    let mut by_name: SortedMap<_, Vec<_>> = SortedMap::new();
    for captured in sent.iter().filter(|packet| packet.has_port(name_service::PORT)) {
        let Ok(packet) = NamePacket::decode(&captured.payload) else { continue };
        let habit = match packet.opcode() {
            Opcode::Registration => REGISTRATION,
            Opcode::Release => RELEASE,
            _ => continue,
        };
        if let (Some(question), Some(record), true) =
            (packet.question, packet.additional, packet.flags.broadcast())
        {
            let fields = (packet.flags.0, record.ttl);
            by_name.entry((habit, question.name)).or_default().push((captured.time, fields));
        }
    }
    let mut seen = Occurrences::new();
    for ((habit, _), all) in by_name {
        for run in series(&all, 3) {
            let (flags, ttl) = run[run.len() - 1].1;
            seen.push((habit, format!("{}, the last {flags:04X}, TTL {ttl}", rhythm(run))));
        }
    }
    seen
}

fn of_announcements(sent: &[&SniffedPacket]) -> Occurrences {
    let (mut seen, mut periods) = (Occurrences::new(), Vec::new());
    for (packet, _, frame) in frames(sent) {
        let BrowseFrame::HostAnnouncement(fields) = frame else { continue };
        let (_, data) = peek_destination(&packet.payload).expect("a frame was read");
        let envelope = MailslotWrite::decode(data).expect("a frame was read").envelope;
        let way = format!("time-out {}, priority {}", envelope.timeout_ms, envelope.priority);
        seen.push(("envelope of host announcements", way));
        periods.extend((fields.server_type != ServerType::NONE).then_some(fields.period_ms / 1000));
    }
    // A shorter period indicates a restart.
    for rising in periods.chunk_by(|a, b| a <= b) {
        let steady = rising.partition_point(|period| Some(period) < rising.last());
        seen.push((
            PERIODS,
            Vec::from_iter(rising[..=steady].iter().map(u32::to_string)).join(" "),
        ));
    }
    seen
}

fn of_elections(sent: &[&SniffedPacket]) -> Occurrences {
    let (mut searches, mut stands) = (Vec::new(), Vec::new());
    for (packet, to, frame) in frames(sent) {
        match frame {
            BrowseFrame::AnnouncementRequest { .. } if to.suffix() == Suffix::LOCAL_MASTER => {
                searches.push((packet.time, ()));
            }
            BrowseFrame::RequestElection(fields) if fields.criteria.0 > 0 => {
                stands.push((packet.time, fields))
            }
            _ => {}
        }
    }
    let searches = series(&searches, 12).map(|run| ("requests for the master", rhythm(run)));
    let elections = series(&stands, 4).map(|run| {
        let is_frozen = run.iter().all(|(_, fields)| fields.uptime_ms == run[0].1.uptime_ms);
        let uptime = if is_frozen { "one uptime" } else { "uptime runs" };
        (ELECTION, format!("{}, {:?}, {uptime}", rhythm(run), run[0].1.criteria))
    });
    searches.chain(elections).collect()
}
