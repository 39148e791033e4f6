//! The history and the metrics of the datagrams that steps send.

use crate::machines::datagram::{DatagramDiscarded, DatagramNotSent};
use std::any::Any;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::metrics::definition::metrics;
use winstorm_scenario::metrics::{Heading, Readings};
use winstorm_scenario::{History, Inquiry, Recording, View};
use winstorm_sim::{HostEvent, HostId, ProtocolEvent};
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

/// A datagram event on a host.
#[derive(Copy, Clone, Debug)]
pub(crate) enum DatagramEvent {
    Received { from: NetbiosName, to: NetbiosName, bytes: usize },
    NotSent(NetbiosName, DatagramNotSent),
    Discarded(DatagramDiscarded),
}

impl DatagramEvent {
    /// Describes the event as a phrase whose subject is the host.
    pub(crate) fn description(self) -> String {
        match self {
            DatagramEvent::Received { from, to, bytes } => {
                let from = from.text();
                let to = describe_destination(to);
                format!("receives {bytes} bytes that {from} sent to {to}")
            }
            DatagramEvent::NotSent(to, why) => {
                format!("cannot send its datagram to {}: {why}", describe_destination(to))
            }
            DatagramEvent::Discarded(why) => {
                format!("discards a received datagram: {why}")
            }
        }
    }
}

impl ProtocolEvent for DatagramEvent {}

#[derive(Clone, Default)]
pub(crate) struct DatagramHistory {
    /// The sender and destination name of each message, keyed by receiving host.
    received: SortedMap<HostId, Vec<(NetbiosName, NetbiosName)>>,
    /// The last datagram to each name that a host could not send.
    pub last_unsent: SortedMap<(HostId, NetbiosName), (SimTime, DatagramNotSent)>,
    not_sent: usize,
    discarded: usize,
}

/// Formats a destination name, with `*` for the wildcard.
pub(crate) fn describe_destination(to: NetbiosName) -> String {
    if to == NetbiosName::ANY { "*".into() } else { to.to_string() }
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

pub(crate) fn cause(event: &HostEvent<'_>, view: &View<'_>) -> Option<String> {
    let host = view.plan.name_of(event.host);
    let event: &DatagramEvent = event.kind.protocol_event()?;
    Some(format!("{host} {}", event.description()))
}

pub(crate) fn answer(question: &dyn Any, inquiry: &mut Inquiry<'_>) {
    let Some(history) = inquiry.view.history::<DatagramHistory>() else { return };
    if let Some(check) = question.downcast_ref()
        && inquiry.is_wanted
    {
        history.explain_missing(check, inquiry);
    }
}

pub(crate) fn measure(_: SimTime, view: &View<'_>, out: &mut Readings) {
    let Some(history) = view.history::<DatagramHistory>() else { return };
    let received = history.received.values().map(Vec::len).sum();
    let counts =
        [(&RECEIVED, received), (&NOT_SENT, history.not_sent), (&DISCARDED, history.discarded)];
    out.under(Heading::CLIENTS).extend(counts.map(|(metric, n)| metric.count(&[], n as f64)));
}
