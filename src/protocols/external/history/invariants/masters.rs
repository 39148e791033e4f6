//! Checks that two master browsers that hear each other settle which one remains.

use crate::keys::plan::describe;
use winstorm_base::{SimDuration, SimTime, SortedMap};
use winstorm_browser::wire::browse::{BrowseFrame, peek_frame};
use winstorm_browser::wire::datagram::PORT;
use winstorm_scenario::metrics::Violation;
use winstorm_scenario::{Checking, History, Invariant, InvariantSet, Recording, host_at};
use winstorm_sim::{HostEvent, HostEventKind, HostId, ObservedPacket, PacketStage};
use winstorm_wire::NetbiosName;

const ONE_MASTER: Invariant = Invariant {
    name: "one-announced-master",
    description: "two hosts on a subnet do not keep announcing themselves as master browser \
                  once one has heard the other",
};

/// The time that two masters have to begin an election.
const SETTLED_AFTER: SimDuration = SimDuration::from_mins(1);

pub(super) const SET: InvariantSet = InvariantSet {
    invariants: &[ONE_MASTER],
    apply_to: |_| true,
    checking: Checking::FromPackets,
    ledger: Some(|| Box::<MasterLedger>::default()),
};

#[derive(Clone, Default)]
struct MasterLedger {
    /// The hosts that have announced themselves as master of a workgroup since their last election.
    masters: SortedMap<(HostId, NetbiosName), Master>,
}

#[derive(Clone)]
struct Master {
    since: SimTime,
    latest_announcement: SimTime,
    /// The other masters whose announcements the host has received, each with the first such time.
    heard: SortedMap<HostId, SimTime>,
}

impl History for MasterLedger {
    fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, run: &mut Recording<'_>) {
        if matches!(kind, HostEventKind::Down(_) | HostEventKind::Moved) {
            self.forget(host);
        }
        let Some(packet) = kind.protocol_event::<ObservedPacket>() else { return };
        if !packet.is_udp() || !packet.header.has_port(PORT) {
            return;
        }
        let Some((group, frame)) = peek_frame(&packet.payload) else { return };
        let is_master = match &frame {
            // A host that stops announces a server type of 0.
            BrowseFrame::LocalMasterAnnouncement(announcement) => announcement.server_type.0 != 0,
            _ => false,
        };
        match packet.stage {
            PacketStage::Sent if is_master => self.on_announcement(host, group, at, run),
            PacketStage::Sent if matches!(frame, BrowseFrame::RequestElection(_)) => {
                self.forget(host)
            }
            PacketStage::Received if is_master => {
                if let Some(sender) = host_at(*packet.header.source.ip(), run.world)
                    && sender != host
                    && let Some(master) = self.masters.get_mut(&(host, group))
                {
                    master.heard.entry(sender).or_insert(at);
                }
            }
            _ => {}
        }
    }
}

impl MasterLedger {
    fn forget(&mut self, host: HostId) {
        self.masters.retain(|&(master, _), _| master != host);
        for master in self.masters.values_mut() {
            master.heard.remove(&host);
        }
    }

    fn on_announcement(
        &mut self,
        host: HostId,
        group: NetbiosName,
        at: SimTime,
        run: &mut Recording<'_>,
    ) {
        let new = Master { since: at, latest_announcement: at, heard: SortedMap::new() };
        self.masters.entry((host, group)).or_insert(new).latest_announcement = at;
        run.checked(ONE_MASTER);
        for (&other, &heard) in &self.masters[&(host, group)].heard {
            if let Some(rival) = self.masters.get(&(other, group))
                && rival.since <= heard
                && rival.latest_announcement > heard + SETTLED_AFTER
            {
                let first = describe(run.plan, host);
                let second = describe(run.plan, other);
                let found = format!(
                    "{first} and {second} both still announce themselves as master browser of {}, \
                     although the first heard the second at {heard}",
                    group.text()
                );
                let violation = Violation::of(ONE_MASTER, at, found).since(heard);
                run.violated(violation.with_hosts([host, other]).with_object(group.text()));
            }
        }
    }
}
