//! What a world tells those who watch: plain data, in the order in which it happened. Telling changes
//! nothing. What only one protocol knows of is its [`News`].

use super::host::{Death, HostId};
use super::shared::Violation;
use std::any::{Any, TypeId};
use std::fmt::Debug;
use std::net::Ipv4Addr;
use winstorm_base::SimTime;
use winstorm_wire::NetbiosName;

/// Something that happened to a host.
#[derive(Copy, Clone, Debug)]
pub struct Happening<'a> {
    /// When.
    pub at: SimTime,
    /// To whom.
    pub host: HostId,
    /// What.
    pub what: What<'a>,
}

/// What happened.
#[derive(Copy, Clone, Debug)]
pub enum What<'a> {
    /// The host's services run.
    Up,
    /// The host is gone.
    Down(Death),
    /// The host stands still (true), or goes on.
    Paused(bool),
    /// The host has another address.
    Moved,
    /// The host's event log got an entry.
    Logged(LogEntry),
    /// A request found the server's queue full and was dropped.
    QueueFull,
    /// A service or program of the host runs, or does not any more.
    Program {
        /// Its place in the host's list.
        program: u16,
        /// Whether it runs.
        runs: bool,
    },
    /// The host's registry was changed.
    Registry,
    /// The host has reset a shared bus.
    BusReset {
        /// Reservations it dropped.
        dropped: u32,
        /// Whether that was a fault, and no command of a node.
        is_fault: bool,
    },
    /// The host could not renew a reservation.
    ReservationLost,
    /// The host has checked a shared volume.
    VolumeChecked {
        /// The check's exit number (Q265533).
        status: u32,
    },
    /// The host wrote where it must not.
    Violated(Violation),
    /// Something that its own protocol knows, and its type, which everybody asks for: see [`What::news`].
    Told(TypeId, &'a dyn News),
}

/// What a protocol tells those who watch for it.
pub trait News: Any + Debug + Send + Sync + Retell {
    /// Whether a role that scenarios name hosts by, such as the owner of a group, may be another host's now.
    fn moves_roles(&self) -> bool {
        false
    }
}

/// News can be copied into another list, whatever its type.
pub trait Retell {
    /// As [`Happenings::tell`].
    fn retell(&self, at: SimTime, host: HostId, list: &mut Happenings);
}

impl<T: News + Clone> Retell for T {
    fn retell(&self, at: SimTime, host: HostId, list: &mut Happenings) {
        list.tell(at, host, self.clone());
    }
}

/// A host has lost all that was on its disk, whether it was up or not.
#[derive(Clone, Debug)]
pub struct DiskWiped;

impl News for DiskWiped {}

impl<'a> What<'a> {
    /// This is told.
    pub fn told<T: News>(news: &'a T) -> What<'a> {
        What::Told(TypeId::of::<T>(), news)
    }

    /// What is told, if it is of this type.
    #[inline]
    pub fn news<T: News>(&self) -> Option<&'a T> {
        match *self {
            What::Told(of, news) if of == TypeId::of::<T>() => (news as &dyn Any).downcast_ref(),
            _ => None,
        }
    }

    /// See [`News::moves_roles`].
    pub fn moves_roles(&self) -> bool {
        matches!(self, What::Told(_, news) if news.moves_roles())
    }
}

/// An entry of an event log.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LogEntry {
    /// The event's number.
    pub id: u16,
    /// What it says.
    pub words: &'static str,
    /// The name it is about.
    pub name: Option<NetbiosName>,
    /// The machine it is about.
    pub peer: Option<Ipv4Addr>,
    /// Whether each one is news. A busy server logs the same thousands of times: once a partner is enough.
    pub is_rare: bool,
    /// Whether its protocol tells the timeline of the same in words of its own.
    pub is_told: bool,
}

impl LogEntry {
    /// One about the host as a whole.
    pub const fn new(id: u16, words: &'static str) -> LogEntry {
        LogEntry { id, words, name: None, peer: None, is_rare: false, is_told: false }
    }
}

/// What happened since the list was last cleared. News lies on a shelf for each type, so that telling
/// allocates nothing once the shelves have grown.
#[derive(Default, Debug)]
pub struct Happenings {
    list: Vec<(SimTime, HostId, Entered)>,
    shelves: Vec<(TypeId, Box<dyn Shelf>)>,
    /// Addresses that news points at.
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

    /// Adds what a protocol tells of a host.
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

    /// Adds a copy of what happened.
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

    /// All of them, in order.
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

    /// Whether nothing has happened.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Forgets them.
    #[inline]
    pub fn clear(&mut self) {
        self.list.clear();
        self.addresses.clear();
        self.shelves.iter_mut().for_each(|(_, shelf)| shelf.empty());
    }
}
