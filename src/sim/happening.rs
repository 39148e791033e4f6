//! The events that a world emits to its observers, as plain data in chronological order. Emitting
//! an event does not affect the simulation. Protocol-specific events implement [`News`].

use super::host::{Death, HostId};
use super::shared::Violation;
use std::any::{Any, TypeId};
use std::fmt::Debug;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;

/// An observable event on a host.
#[derive(Copy, Clone, Debug)]
pub struct Happening<'a> {
    /// The simulation time of the event.
    pub at: SimTime,
    /// The host on which the event occurred.
    pub host: HostId,
    /// The kind of event, with its details.
    pub what: What<'a>,
}

/// The kind of a [`Happening`].
#[derive(Copy, Clone, Debug)]
pub enum What<'a> {
    /// The host has booted and is starting its services.
    Up,
    /// The host has stopped in the given way.
    Down(Death),
    /// The host was paused (`true`) or resumed (`false`).
    Paused(bool),
    /// The host's address or subnet changed.
    Moved,
    /// An entry was added to the host's event log.
    Logged(LogEntry),
    /// A request found the server's queue full and was dropped.
    QueueFull,
    /// A service or program on the host started or stopped.
    Program {
        /// The program's index in the host's list.
        program: u16,
        /// Whether the program is now running.
        runs: bool,
    },
    /// The host's registry was changed.
    Registry,
    /// The host has reset a shared bus.
    BusReset {
        /// The number of reservations that the reset cleared.
        dropped: u32,
        /// Whether the reset was an injected fault rather than a node's command.
        is_fault: bool,
    },
    /// The host could not renew a reservation.
    ReservationLost,
    /// The host has checked a shared volume.
    VolumeChecked {
        /// The exit status of the check (Q265533).
        status: u32,
    },
    /// The host made a write that it was not allowed to make.
    Violated(Violation),
    /// A protocol-specific event, with its type ID cached because every observer tests it. See
    /// [`What::news`].
    Told(TypeId, &'a dyn News),
}

/// A protocol-specific event, emitted to the observers of that protocol.
pub trait News: Any + Debug + Send + Sync + Retell {
    /// Returns `true` if the event may have moved a role by which scenarios select hosts, such as
    /// the owner of a group, to another host.
    fn moves_roles(&self) -> bool {
        false
    }
}

/// Copies a type-erased protocol event into another buffer.
pub trait Retell {
    /// Appends a clone of this event to `list` with [`Happenings::tell`].
    fn retell(&self, at: SimTime, host: HostId, list: &mut Happenings);
}

impl<T: News + Clone> Retell for T {
    fn retell(&self, at: SimTime, host: HostId, list: &mut Happenings) {
        list.tell(at, host, self.clone());
    }
}

/// The event emitted when a host's disk is wiped, whether or not the host was up.
#[derive(Clone, Debug)]
pub struct DiskWiped;

impl News for DiskWiped {}

impl<'a> What<'a> {
    /// Wraps a protocol-specific event.
    pub fn told<T: News>(news: &'a T) -> What<'a> {
        What::Told(TypeId::of::<T>(), news)
    }

    /// Returns the protocol-specific event if it has type `T`.
    #[inline]
    pub fn news<T: News>(&self) -> Option<&'a T> {
        match *self {
            What::Told(of, news) if of == TypeId::of::<T>() => (news as &dyn Any).downcast_ref(),
            _ => None,
        }
    }

    /// Returns `true` for a protocol-specific event whose [`News::moves_roles`] is `true`.
    pub fn moves_roles(&self) -> bool {
        matches!(self, What::Told(_, news) if news.moves_roles())
    }
}

/// An entry of an event log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LogEntry {
    /// The Windows event ID.
    pub id: u16,
    /// The message text.
    pub words: &'static str,
    /// The NetBIOS name that the entry concerns, if any.
    pub name: Option<NetbiosName>,
    /// The address of the remote host that the entry concerns, if any.
    pub peer: Option<Ipv4Addr>,
    /// Whether every occurrence is worth reporting. Other entries are reported once per partner,
    /// because a busy server logs them thousands of times.
    pub is_rare: bool,
    /// Whether the protocol already reports the same occurrence to the timeline with its own event.
    pub is_told: bool,
}

impl LogEntry {
    /// Creates an entry that concerns the host as a whole, with no name or peer.
    pub const fn new(id: u16, words: &'static str) -> LogEntry {
        LogEntry { id, words, name: None, peer: None, is_rare: false, is_told: false }
    }
}

/// A buffer of the events emitted since it was last cleared.
///
/// Protocol-specific events are stored in one vector per type, so emitting does not allocate once
/// the vectors have grown.
#[derive(Default, Debug)]
pub struct Happenings {
    list: Vec<(SimTime, HostId, Entered)>,
    shelves: Vec<(TypeId, Box<dyn Shelf>)>,
    /// Address lists that protocol-specific events refer to by index.
    pub addresses: Vec<Ipv4Addr>,
}

#[derive(Debug)]
enum Entered {
    Plain(What<'static>),
    Shelved { shelf: usize, place: usize },
}

trait Shelf: Any + Debug + Send {
    fn at(&self, place: usize) -> &dyn News;
    fn empty(&mut self);
}

impl<T: News> Shelf for Vec<T> {
    fn at(&self, place: usize) -> &dyn News {
        &self[place]
    }

    fn empty(&mut self) {
        self.clear();
    }
}

impl Happenings {
    pub(super) fn push(&mut self, at: SimTime, host: HostId, what: What<'static>) {
        self.list.push((at, host, Entered::Plain(what)));
    }

    /// Appends a protocol-specific event.
    #[inline]
    pub fn tell<T: News>(&mut self, at: SimTime, host: HostId, news: T) {
        let shelf = self.shelves.iter().position(|(of, _)| *of == TypeId::of::<T>());
        let shelf = shelf.unwrap_or_else(|| {
            self.shelves.push((TypeId::of::<T>(), Box::<Vec<T>>::default()));
            self.shelves.len() - 1
        });
        let all: &mut dyn Any = &mut *self.shelves[shelf].1;
        let all: &mut Vec<T> = all.downcast_mut().expect("it was found, or made, for these");
        self.list.push((at, host, Entered::Shelved { shelf, place: all.len() }));
        all.push(news);
    }

    /// Appends a copy of an event.
    #[inline]
    pub fn keep(&mut self, &Happening { at, host, what }: &Happening<'_>) {
        let plain = match what {
            What::Told(_, news) => return news.retell(at, host, self),
            What::Up => What::Up,
            What::Down(how) => What::Down(how),
            What::Paused(stands) => What::Paused(stands),
            What::Moved => What::Moved,
            What::Logged(entry) => What::Logged(entry),
            What::QueueFull => What::QueueFull,
            What::Program { program, runs } => What::Program { program, runs },
            What::Registry => What::Registry,
            What::BusReset { dropped, is_fault } => What::BusReset { dropped, is_fault },
            What::ReservationLost => What::ReservationLost,
            What::VolumeChecked { status } => What::VolumeChecked { status },
            What::Violated(violation) => What::Violated(violation),
        };
        self.push(at, host, plain);
    }

    /// Returns the events in the order in which they were emitted.
    #[inline]
    pub fn iter(&self) -> impl ExactSizeIterator<Item = Happening<'_>> {
        self.list.iter().map(|&(at, host, ref entered)| match *entered {
            Entered::Plain(what) => Happening { at, host, what },
            Entered::Shelved { shelf, place } => {
                let (of, shelf) = &self.shelves[shelf];
                Happening { at, host, what: What::Told(*of, shelf.at(place)) }
            }
        })
    }

    /// Returns `true` if the buffer holds no events.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Removes all events and addresses, keeping the allocated capacity.
    #[inline]
    pub fn clear(&mut self) {
        self.list.clear();
        self.addresses.clear();
        self.shelves.iter_mut().for_each(|(_, shelf)| shelf.empty());
    }
}
