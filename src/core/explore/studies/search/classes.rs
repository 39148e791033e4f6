//! Puts similar points into classes, and chooses the points of each class that are tried.

use super::point::Point;
use crate::studies::parts::Part;
use crate::studies::results::search::PointKind;
use crate::studies::servers::Actor;
use winstorm_base::{SortedMap, SortedSet, sort_by_key};
use winstorm_scenario::Plan;

/// The number of evenly spaced points that a class keeps, unless the search is exhaustive.
const SAMPLE_MAX: usize = 64;
/// The number of points that a class keeps in an exhaustive search. A larger class is sampled.
pub(super) const EXHAUSTIVE_MAX: usize = 1 << 16;
/// The number of points with new circumstances that a class keeps, and the number that are tried
/// by default.
const NOVEL_MAX: usize = 64;
const NOVEL_TRIED: usize = 5;

/// The property that the points of a class share. The variants are tried in this order.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum ClassKey {
    /// The permanent failure of a part.
    SinglePoint(Part),
    /// A power cut after a message that was sent while a disk write was in progress.
    SendDuringWrite(Actor, Option<&'static str>),
    /// A power cut that loses a write of this kind.
    LostWrite(Actor, &'static str),
    AfterSend(Actor, Option<&'static str>),
    /// A power cut during a write of the given kind, with the given outcome.
    OtherWrite(Actor, &'static str, &'static str),
    LongOutage(Part),
    /// A brief failure just after an entry in the timeline.
    Interruption(Part),
    /// The repetition of the step with this index.
    RepeatedStep(usize),
    Lost(Actor, Option<&'static str>),
    /// The failure of a part as a message of this kind is about to pass.
    Down(Part, Option<&'static str>),
}

/// Circumstances that distinguish the points of one class.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Circumstance {
    /// The number of starts and ends of faults, and of steps, that have preceded the point.
    Phase(u32),
    /// The kind of the previous message that the host has sent.
    Message(Option<&'static str>),
    /// The receiver of the message that a host sends, or the sender of the one that is carried.
    Peer(Option<Actor>),
    /// The size of a write in bytes, which hints at what is written.
    Size(usize),
    /// The position of the operation at which a write is left incomplete.
    Operation(usize),
}

/// The points of a run, by class.
pub(super) struct Classes {
    all: SortedMap<ClassKey, Class>,
    is_exhaustive: bool,
}

struct Class {
    /// Evenly spaced points.
    spread: Sample<Member>,
    /// The points with which a new circumstance began.
    novel: Vec<Member>,
    last: Member,
    seen: SortedSet<Circumstance>,
}

/// A point and its position in its class.
#[derive(Copy, Clone)]
struct Member {
    position: u64,
    point: Point,
}

/// A class with the points to try, in order. Every prefix of the list is spread over the run.
pub(super) struct ChosenClass {
    pub key: ClassKey,
    /// The number of points in the class.
    pub count: u64,
    pub points: Vec<Point>,
}

/// A bounded selection of evenly spaced items from a sequence of any length.
#[derive(Clone)]
pub(super) struct Sample<T> {
    pub items: Vec<T>,
    count: u64,
    stride: u64,
    limit: usize,
}

impl<T> Sample<T> {
    pub(super) fn new(limit: usize) -> Sample<T> {
        Sample { items: Vec::new(), count: 0, stride: 1, limit }
    }

    pub(super) fn push(&mut self, item: T) {
        if self.count.is_multiple_of(self.stride) && self.items.len() == self.limit {
            self.items = std::mem::take(&mut self.items).into_iter().step_by(2).collect();
            self.stride *= 2;
        }
        if self.count.is_multiple_of(self.stride) {
            self.items.push(item);
        }
        self.count += 1;
    }

    /// Estimates how many items of an ascending sequence are less than `limit`.
    pub(super) fn count_below(&self, limit: &T) -> u64
    where
        T: Ord,
    {
        self.items.partition_point(|item| item < limit) as u64 * self.stride
    }
}

impl Classes {
    pub(super) fn new(is_exhaustive: bool) -> Classes {
        Classes { all: SortedMap::new(), is_exhaustive }
    }

    pub(super) fn add(&mut self, key: ClassKey, point: Point, circumstances: &[Circumstance]) {
        let limit = if self.is_exhaustive { EXHAUSTIVE_MAX } else { SAMPLE_MAX };
        let class = self.all.entry(key).or_insert_with(|| Class {
            spread: Sample::new(limit),
            novel: Vec::new(),
            last: Member { position: 0, point },
            seen: SortedSet::new(),
        });
        class.last = Member { position: class.spread.count, point };
        class.spread.push(class.last);
        if class.novel.len() < NOVEL_MAX
            && circumstances.iter().any(|circumstance| !class.seen.contains(circumstance))
        {
            class.seen.extend(circumstances.iter().copied());
            class.novel.push(class.last);
        }
    }

    /// Returns the classes in the order of their keys. By default, a class contributes its first,
    /// middle and last point, and a few points with which new circumstances began.
    pub(super) fn choose(self) -> Vec<ChosenClass> {
        let mut chosen = Vec::new();
        for (key, class) in self.all {
            let points = class.points_to_try(self.is_exhaustive);
            chosen.push(ChosenClass { key, count: class.spread.count, points });
        }
        chosen
    }
}

impl Class {
    fn points_to_try(&self, is_exhaustive: bool) -> Vec<Point> {
        let spread = &self.spread.items;
        let later_novel = self.novel.get(1..).unwrap_or_default();
        let mut members = vec![spread[0], spread[spread.len() / 2]];
        for index in bisecting(later_novel.len()).take(NOVEL_TRIED) {
            members.push(later_novel[index]);
        }
        members.push(self.last);
        if is_exhaustive {
            members.extend(bisecting(spread.len()).map(|index| spread[index]));
        }

        // A point that was chosen for several reasons is tried only once.
        let mut positions = SortedSet::new();
        members.retain(|member| positions.insert(member.position));
        members.iter().map(|member| member.point).collect()
    }
}

/// Returns the numbers `0..count` in an order in which each halves one of the largest gaps so far.
pub(super) fn bisecting(count: usize) -> impl Iterator<Item = usize> {
    let mut all = Vec::from_iter(0..count);
    sort_by_key(&mut all, |index| index.reverse_bits());
    all.into_iter()
}

impl ClassKey {
    pub(super) fn is_about_writes(self) -> bool {
        matches!(self, ClassKey::LostWrite(..) | ClassKey::OtherWrite(..))
    }

    /// Returns the number of the class's points that are tried in each round. Long outages have few
    /// classes, but their points differ the most.
    pub(super) fn per_round(self) -> usize {
        if matches!(self, ClassKey::LongOutage(_)) { 4 } else { 1 }
    }

    /// Returns the position of the class's variant in the order of trial.
    pub(super) fn rank(self) -> u8 {
        match self {
            ClassKey::SinglePoint(_) => 0,
            ClassKey::SendDuringWrite(..) => 1,
            ClassKey::LostWrite(..) => 2,
            ClassKey::AfterSend(..) => 3,
            ClassKey::OtherWrite(..) => 4,
            ClassKey::LongOutage(_) | ClassKey::Interruption(_) | ClassKey::RepeatedStep(_) => 5,
            ClassKey::Lost(..) | ClassKey::Down(..) => 6,
        }
    }

    /// Returns the kind of the class's points, and what they have in common.
    pub(super) fn describe(self, plan: &Plan) -> (PointKind, String) {
        let who = |actor| match actor {
            Actor::Server(host) => plan.name_of(host),
            Actor::Peer => "a host that can serve its subnet",
            Actor::Client => "a client",
        };
        let message = |kind: Option<&str>| {
            kind.map_or("a message".into(), |kind| format!("a message of kind \"{kind}\""))
        };
        let after_send =
            |actor, kind| format!("{} loses power after sending {}", who(actor), message(kind));
        let write = |actor, kind, writes| {
            format!("{} loses power, and a write of the {kind} is {writes}", who(actor))
        };
        let failure = |part: Part| {
            let (_, clause) = part.failure(plan);
            clause
        };

        match self {
            ClassKey::SinglePoint(part) => (PointKind::SinglePoint, failure(part)),
            ClassKey::SendDuringWrite(actor, kind) => {
                (PointKind::AfterSend, after_send(actor, kind) + " during a disk write")
            }
            ClassKey::LostWrite(actor, kind) => {
                (PointKind::DuringWrite, write(actor, kind, "lost"))
            }
            ClassKey::Interruption(part) => (PointKind::Interruption, failure(part)),
            ClassKey::RepeatedStep(index) => (
                PointKind::RepeatedStep,
                format!("twice: {}", plan.steps[index].action.description),
            ),
            ClassKey::LongOutage(part) => (PointKind::LongOutage, failure(part)),
            ClassKey::AfterSend(actor, kind) => (PointKind::AfterSend, after_send(actor, kind)),
            ClassKey::OtherWrite(actor, kind, writes) => {
                (PointKind::DuringWrite, write(actor, kind, writes))
            }
            ClassKey::Lost(actor, kind) => {
                (PointKind::LostMessage, format!("{} from {} is lost", message(kind), who(actor)))
            }
            ClassKey::Down(part, kind) => {
                (PointKind::NetworkDown, format!("{} ahead of {}", failure(part), message(kind)))
            }
        }
    }
}
