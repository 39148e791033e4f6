//! Counts what could not be read of the captures, and describes it in one note per reason.

use super::packet::FrameSkipReason;
use super::seen::{SeenTraffic, is_host_name};
use winstorm_base::SortedMap;
use winstorm_base::figures::{abbreviate_list, pluralize};

/// The reason why part of a capture was not read.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum UnreadReason {
    Truncated,
    Malformed,
    Frame(FrameSkipReason),
    /// The file is truncated or damaged after its last complete frame.
    BrokenFile,
    /// The file could not be read at all.
    WholeFile,
}

/// The number of unread packets and the files that hold them, by reason.
#[derive(Default, Debug)]
pub(super) struct UnreadParts(SortedMap<UnreadReason, (u64, Vec<String>)>);

impl UnreadParts {
    /// Records that `packets` packets at `place` were not read. The count is 0 if it is unknown.
    pub(super) fn add(&mut self, reason: UnreadReason, packets: u64, place: String) {
        let (count, places) = self.0.entry(reason).or_default();
        *count += packets;
        places.push(place);
    }

    /// Adds the notes and the number of unread packets to `seen`, whose queries must be complete.
    pub(super) fn report(self, seen: &mut SeenTraffic) {
        // Unread DNS can change only the verdict on a name that NetBIOS alone was seen to resolve.
        let needs_dns = seen.questions.iter().any(|((_, name), question)| {
            let is_found = question.wins.is_found() || question.broadcast.is_found();
            is_found && is_host_name(name) && question.noise.is_none() && !question.dns.is_found()
        });
        for (reason, (packets, places)) in self.0 {
            if reason == UnreadReason::Frame(FrameSkipReason::OtherDns) && !needs_dns {
                continue;
            }
            let count =
                (packets > 0).then(|| format!("{} skipped: ", pluralize(packets, "packet")));
            let places = abbreviate_list(places);
            let count = count.unwrap_or_default();
            seen.notes.push(format!("{places}: {count}{}", reason.describe()));
            seen.unread_packets += packets;
        }
    }
}

impl UnreadReason {
    fn describe(self) -> String {
        use FrameSkipReason::*;
        String::from(match self {
            Self::Truncated => {
                "truncated; capture whole packets (tcpdump -s 0, pktmon --pkt-size 0)"
            }
            Self::Malformed => "malformed",
            Self::Frame(Link(kind)) => {
                return format!("unsupported link type {kind}; capture on Ethernet");
            }
            Self::Frame(Medium(kind)) => {
                return format!(
                    "unsupported Network Monitor media type {kind}; capture on Ethernet"
                );
            }
            Self::Frame(Headless) => "truncated or corrupt headers",
            Self::Frame(Fragment) => "IP fragments",
            Self::Frame(Tunnel) => {
                "name resolution traffic in an unsupported tunnel or framing, such as L2TP, MPLS, \
                 PPPoE or Wi-Fi; capture on the server's Ethernet adapter"
            }
            Self::Frame(Encrypted) => {
                "an encrypted tunnel, which may carry name resolution traffic; capture where it is \
                 decrypted"
            }
            Self::Frame(OtherDns) => {
                "DNS over IPv6, over TCP or in fragments, which may have resolved more names"
            }
            Self::BrokenFile => "the rest of the file was not read",
            Self::WholeFile => "not readable as a capture; audit the file alone to see why",
        })
    }
}
