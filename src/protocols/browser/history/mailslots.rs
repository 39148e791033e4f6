//! The history and the metrics of the datagrams that steps send.

use crate::host::mailslots::DatagramEvent;
use crate::keys::mailslots::CountedDatagrams;
use crate::machines::datagram::DatagramNotSent;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::{Heading, Readings};
use winstorm_scenario::{History, Recording, View};
use winstorm_sim::{HostEvent, HostId};
use winstorm_wire::NetbiosName;

metrics! {
    RECEIVED = "datagrams.received", "Datagrams received", "1", Neither, always, Headline,
        "The number of `send_datagram` messages that reached a mailslot, counted once for each \
         receiver and copy.";
    NOT_SENT = "datagrams.not_sent", "Datagrams not sent", "1", Less, always, Cost,
        "The number of `send_datagram` messages that were never sent because the name was not \
         found or too many messages were waiting.";
    DISCARDED = "datagrams.discarded", "Datagrams discarded", "1", Less, always, Cost,
        "The number of datagrams that a receiver discarded because they were damaged or a \
         fragment was missing.";
}

#[derive(Clone, Default)]
pub(crate) struct DatagramHistory {
    /// The sender and destination name of each message, keyed by receiving host.
    received: SortedMap<HostId, Vec<(NetbiosName, NetbiosName)>>,
    /// The last datagram to each name that a host could not send.
    pub last_unsent: SortedMap<(HostId, NetbiosName), (SimTime, DatagramNotSent)>,
    not_sent: usize,
    discarded: usize,
}

impl DatagramHistory {
    /// Returns the sender and destination name of every message that `host` has received.
    pub(crate) fn received_by(&self, host: HostId) -> &[(NetbiosName, NetbiosName)] {
        self.received.get(&host).map_or(&[], Vec::as_slice)
    }
}

impl History for DatagramHistory {
    fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, run: &mut Recording<'_>) {
        let Some(&event) = kind.protocol_event::<DatagramEvent>() else { return };
        match event {
            DatagramEvent::Received { from, to, .. } => {
                self.received.entry(host).or_default().push((from, to));
            }
            DatagramEvent::NotSent(to, why) => {
                self.not_sent += 1;
                self.last_unsent.insert((host, to), (at, why));
            }
            DatagramEvent::Discarded(_) => self.discarded += 1,
        }
        run.note(host, event.description());
    }
}

pub(crate) fn measure(_: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<DatagramHistory>() else { return };
    let received = history.received.values().map(Vec::len).sum();
    let counts =
        [(&RECEIVED, received), (&NOT_SENT, history.not_sent), (&DISCARDED, history.discarded)];
    out.under(Heading::CLIENTS).extend(counts.map(|(metric, n)| metric.count(&[], n as f64)));
}

impl CountedDatagrams {
    /// Returns the number of selected datagrams that `host` has received.
    pub(crate) fn received_by(&self, host: HostId, view: &View<'_>) -> u64 {
        let all =
            view.history::<DatagramHistory>().map_or(&[][..], |history| history.received_by(host));
        all.iter().filter(|(from, to)| self.include(*from, *to)).count() as u64
    }
}
