//! The interface of a protocol state machine: it takes inputs and the current time, produces
//! outputs as data, and reports its deadlines.

use super::time::{SimTime, WallTime};
use std::mem::take;

/// The current time, as passed to a state machine.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Now {
    /// Monotonic time, used for retries, intervals and deadlines.
    pub time: SimTime,
    /// The host's wall clock, used for timestamps that must survive a restart.
    pub wall: WallTime,
}

/// A sans-IO state machine.
///
/// The driver calls `handle` for each input, and `on_deadline` once `next_deadline` is reached.
/// Outputs are pushed in order. A state machine owns no clock, socket, thread, file or global
/// random number generator.
pub trait Machine {
    /// An event that the state machine reacts to.
    type Input<'a>;
    /// An action that the state machine asks its driver to perform.
    type Output;

    /// Processes one input and appends the resulting outputs to `out`.
    fn handle(&mut self, input: Self::Input<'_>, now: Now, out: &mut Outbox<Self::Output>);
    /// Processes every deadline that is due at `now`. Calling this method early is harmless.
    fn on_deadline(&mut self, now: Now, out: &mut Outbox<Self::Output>);
    /// Returns the earliest pending deadline, if any.
    fn next_deadline(&self) -> Option<SimTime>;
}

/// A handle to bytes stored in an [`Outbox`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct ByteRange {
    start: u32,
    end: u32,
}

/// A buffer for a state machine's outputs, with an arena for the bytes that they refer to.
///
/// The caller clears and reuses the buffer, so that nothing is allocated in the steady state.
#[derive(Clone, Debug)]
pub struct Outbox<T> {
    /// The outputs, in the order in which they were pushed.
    pub items: Vec<T>,
    bytes: Vec<u8>,
}

impl<T> Default for Outbox<T> {
    fn default() -> Self {
        Outbox { items: Vec::new(), bytes: Vec::new() }
    }
}

impl<T> Outbox<T> {
    /// Appends an output.
    #[inline]
    pub fn push(&mut self, item: T) {
        self.items.push(item);
    }

    /// Calls `write` to append bytes to the arena and returns the range of the appended bytes.
    #[inline]
    pub fn write(&mut self, write: impl FnOnce(&mut Vec<u8>)) -> ByteRange {
        let start = self.bytes.len();
        write(&mut self.bytes);
        ByteRange { start: start as u32, end: self.bytes.len() as u32 }
    }

    /// Returns the bytes of a range obtained from [`Outbox::write`].
    ///
    /// # Panics
    ///
    /// May panic if `range` comes from another outbox or from before the last [`Outbox::clear`].
    #[inline]
    pub fn bytes(&self, range: ByteRange) -> &[u8] {
        &self.bytes[range.start as usize..range.end as usize]
    }

    /// Calls `act` with an outbox for an inner state machine, and returns that machine's outputs.
    /// Their bytes are appended to this outbox's arena, so they can be passed on without a copy.
    #[inline]
    pub fn nested<U>(&mut self, act: impl FnOnce(&mut Outbox<U>)) -> Vec<U> {
        let mut inner = Outbox { items: Vec::new(), bytes: take(&mut self.bytes) };
        act(&mut inner);
        self.bytes = inner.bytes;
        inner.items
    }

    /// Removes all outputs and bytes but keeps the allocated memory.
    #[inline]
    pub fn clear(&mut self) {
        self.items.clear();
        self.bytes.clear();
    }
}

/// Storage that keeps an empty [`Outbox`] between uses, so that its memory is reused.
///
/// The owner takes the outbox out while it processes the outputs. The outbox is boxed, so taking it
/// moves only a pointer.
#[derive(Debug)]
pub struct SpareOutbox<T>(Option<Box<Outbox<T>>>);

impl<T> Default for SpareOutbox<T> {
    fn default() -> Self {
        SpareOutbox(None)
    }
}

/// A clone stores no outbox, because a stored outbox is empty and only saves an allocation.
impl<T> Clone for SpareOutbox<T> {
    fn clone(&self) -> Self {
        SpareOutbox(None)
    }
}

impl<T> SpareOutbox<T> {
    /// Takes the stored outbox, or allocates a new one if none is stored.
    #[inline]
    pub fn take(&mut self) -> Box<Outbox<T>> {
        self.0.take().unwrap_or_default()
    }

    /// Clears `out` and stores it for reuse.
    #[inline]
    pub fn put_back(&mut self, mut out: Box<Outbox<T>>) {
        out.clear();
        self.0 = Some(out);
    }
}

/// Returns the earliest of `deadlines`, or `None` if none is set.
///
/// Written as a plain loop because it runs after every packet, where an iterator chain would cost
/// as much as the packet itself.
#[inline(always)]
pub fn earliest(deadlines: &[Option<SimTime>]) -> Option<SimTime> {
    let mut first = SimTime::MAX;
    for at in deadlines {
        first = first.min(at.unwrap_or(SimTime::MAX));
    }
    (first != SimTime::MAX).then_some(first)
}

/// A category of server work. The category determines how much CPU time the work costs.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[repr(u8)]
pub enum CpuWork {
    /// A name registration, or a refresh that changes a record.
    Registration,
    /// A name refresh that renews only the time stamp of a record.
    Refresh,
    /// A name release, a challenge response or any other operation that changes names.
    Release,
    /// A name query or node status request.
    Query,
    /// A replicated record.
    Replication,
    /// A request for a service other than WINS, such as a relayed DHCP message.
    Other,
}
