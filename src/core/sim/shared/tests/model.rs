//! Property tests of the bus against small models: reservation holders, write permission and
//! conflicting writes.

use super::*;
use proptest::prelude::*;

const NODES: usize = 3;
const FILE: &str = "f";
const BYTES: usize = 600;

/// A reference model of one disk.
#[derive(Default)]
struct Model {
    /// Whether a node that has lost the disk breaks the new holder's reservation (Q289863).
    breaks: bool,
    /// Whether the driver keeps using the disk after a reset, without checking whether another node
    /// has mounted it in the meantime.
    blind: bool,
    holder: Option<usize>,
    last: Option<usize>,
    up: [bool; NODES],
    mounted: [bool; NODES],
    cached: [Option<u8>; NODES],
    content: Option<u8>,
    violations: usize,
    lost: usize,
}

/// The result of one test operation. The reference model and the real bus must produce the same
/// result.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Outcome {
    Done,
    Read(Option<u8>),
    Conflict,
    NodeDown,
    NotMounted,
    NotReserved,
    Already,
}

#[derive(Copy, Clone, Debug)]
enum Step {
    Reserve,
    Release,
    Reset,
    Mount,
    Write(u8),
    Behind(u8),
    Flush,
    Read,
    Dismount,
    GiveUp,
    Crash,
    Boot,
}

use Outcome::*;

impl Model {
    fn new(breaks: bool, blind: bool) -> Model {
        Model { breaks, blind, up: [true; NODES], ..Model::default() }
    }

    fn forget(&mut self, n: usize) {
        self.lost += usize::from(self.cached[n].take().is_some());
        self.mounted[n] = false;
    }

    fn stale(&self, n: usize) -> bool {
        self.mounted[n] && self.last != Some(n) && !self.blind && !self.breaks
    }

    /// Checks whether a node that has the volume mounted may access it.
    fn access(&mut self, n: usize) -> Result<(), Outcome> {
        if !self.mounted[n] {
            return Err(NotMounted);
        }
        let foreign = self.holder.is_some_and(|holder| holder != n);
        if foreign && self.breaks {
            self.holder = None;
        } else if foreign || self.stale(n) {
            self.forget(n);
            return Err(Conflict);
        }
        Ok(())
    }

    fn land(&mut self, n: usize, byte: Option<u8>) {
        if let Some(byte) = byte {
            self.violations += usize::from(self.last != Some(n));
            self.content = Some(byte);
        }
    }

    fn write(&mut self, n: usize, byte: Option<u8>) -> Result<Outcome, Outcome> {
        self.access(n)?;
        let cached = self.cached[n].take();
        self.land(n, cached);
        self.land(n, byte);
        Ok(Done)
    }

    fn step(&mut self, n: usize, step: Step) -> Result<Outcome, Outcome> {
        let foreign = self.holder.is_some_and(|holder| holder != n);
        match step {
            Step::Boot => self.up[n] = true,
            Step::Crash => (self.up[n], self.mounted[n], self.cached[n]) = (false, false, None),
            // This step returns nothing and cannot fail.
            Step::GiveUp => {
                if self.breaks && self.mounted[n] && self.cached[n].is_some() {
                    let _ = self.write(n, None);
                }
                self.forget(n);
            }
            Step::Reserve | Step::Release | Step::Reset | Step::Mount if !self.up[n] => {
                return Err(NodeDown);
            }
            Step::Reserve => {
                if foreign || self.stale(n) {
                    if !self.breaks {
                        self.forget(n);
                    }
                    return Err(Conflict);
                }
                self.holder = Some(n);
            }
            Step::Release => self.holder = self.holder.filter(|&holder| holder != n),
            Step::Reset => self.holder = None,
            Step::Mount if foreign => return Err(Conflict),
            Step::Mount if self.mounted[n] => return Err(Already),
            Step::Mount if self.holder.is_none() => return Err(NotReserved),
            Step::Mount => (self.mounted[n], self.last) = (true, Some(n)),
            Step::Write(byte) => return self.write(n, Some(byte)),
            Step::Flush => return self.write(n, None),
            Step::Behind(byte) => {
                self.access(n)?;
                // The model keeps only the first cached write; `step` skips any further one.
                self.cached[n].get_or_insert(byte);
            }
            Step::Read => {
                self.access(n)?;
                return Ok(Read(self.cached[n].or(self.content)));
            }
            Step::Dismount => {
                let done = self.write(n, None);
                self.mounted[n] = false;
                return done;
            }
        }
        Ok(Done)
    }
}

fn scsi(why: ScsiError) -> Outcome {
    match why {
        ScsiError::Conflict => Conflict,
        ScsiError::NodeDown => NodeDown,
        other => panic!("{other}"),
    }
}

fn file(why: FileError) -> Outcome {
    match why {
        FileError::NotMounted => NotMounted,
        FileError::Lost(why) => scsi(why),
        other => panic!("{other}"),
    }
}

/// Performs `step` on the `SharedBus` under test, for comparison with the reference model. Steps
/// are spaced far enough apart that they never overlap.
fn step(bus: &mut SharedBus, n: usize, step: Step, now: SimTime) -> Result<Outcome, Outcome> {
    let node = Initiator(n as u8);
    let done = |()| Done;
    match step {
        Step::Reserve => bus.reserve(node, Q, now).result.map(done).map_err(scsi),
        Step::Release => bus.release(node, Q, now).result.map(done).map_err(scsi),
        Step::Reset => bus.reset(node, ResetScope::Bus, now).result.map(done).map_err(scsi),
        Step::Mount => {
            let rule = MountRule { skip_chkdsk: true, conditional_mount: true };
            let begun = bus.mount(node, Q, rule, now);
            begun.result.map_err(|why| match why {
                MountError::Scsi(why) => scsi(why),
                MountError::NotReserved => NotReserved,
                MountError::Already => Already,
                other => panic!("{other}"),
            })?;
            let mounted = bus.finish_mount(node, Q, begun.at).expect("no other node interfered");
            assert_eq!(mounted.check, None);
            Ok(Done)
        }
        Step::Write(byte) => bus
            .write(node, Q, FILE, FileChange::Overwrite(&[byte; BYTES]), now)
            .result
            .map(done)
            .map_err(file),
        Step::Behind(byte) => {
            // A second write would queue after the first, but the model keeps only the first.
            let slot = &bus.disks[0].slots[n].mount;
            let waits = slot.as_ref().is_some_and(|mount| !mount.cache.is_empty());
            if waits {
                return bus.list(node, Q, "", now).result.map(|_| Done).map_err(file);
            }
            let write = (0, &[byte; BYTES][..]);
            bus.write_at(node, Q, FILE, write, Flush::Behind, now).result.map(done).map_err(file)
        }
        Step::Flush => bus.flush(node, Q, now).result.map(done).map_err(file),
        Step::Read => match bus.read(node, Q, FILE, now).result {
            Ok(bytes) => {
                assert!(bytes.iter().all(|&byte| byte == bytes[0]) && bytes.len() == BYTES);
                Ok(Read(Some(bytes[0])))
            }
            Err(FileError::NotFound) => Ok(Read(None)),
            Err(why) => Err(file(why)),
        },
        Step::Dismount => bus.dismount(node, Q, now).result.map(done).map_err(file),
        Step::GiveUp => {
            bus.abandon_mount(node, Q, now);
            Ok(Done)
        }
        Step::Crash => {
            bus.stop(node, StopKind::PowerCut, now, &mut rng(1));
            Ok(Done)
        }
        Step::Boot => {
            bus.boot(node, now);
            Ok(Done)
        }
    }
}

fn steps() -> impl Strategy<Value = Vec<(usize, Step)>> {
    let kind = prop_oneof![
        4 => Just(Step::Reserve),
        1 => Just(Step::Release),
        3 => Just(Step::Reset),
        4 => Just(Step::Mount),
        4 => any::<u8>().prop_map(Step::Write),
        2 => any::<u8>().prop_map(Step::Behind),
        1 => Just(Step::Flush),
        2 => Just(Step::Read),
        1 => Just(Step::Dismount),
        1 => Just(Step::GiveUp),
        1 => Just(Step::Crash),
        2 => Just(Step::Boot),
    ];
    proptest::collection::vec((0..NODES, kind), 1..120)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(winstorm_test_size::cases(400)))]

    #[test]
    fn the_bus_does_what_the_model_does(
        steps in steps(), breaks in any::<bool>(), blind in any::<bool>(),
    ) {
        let mut bus = bus_with(|params| {
            params.lazy_write = SimDuration::from_days(9);
            params.quirks.loser_breaks_reservation = breaks;
            params.quirks.stale_mounts_go_on = blind;
        });
        bus.add_node(false);
        let mut model = Model::new(breaks, blind);
        let (mut violations, mut lost) = (0, 0);
        for (count, (n, what)) in steps.into_iter().enumerate() {
            let now = t(10_000 * (count as u64 + 1));
            let expected = model.step(n, what);
            prop_assert_eq!(step(&mut bus, n, what, now), expected, "{} {:?}", n, what);
            let snapshot = bus.snapshot(now + SimDuration::from_secs(5));
            prop_assert_eq!(bus.holder(Q), model.holder.map(|n| Initiator(n as u8)));
            let mounted = snapshot.disks[0].phases.iter().map(|&phase| phase != MountPhase::Offline);
            prop_assert_eq!(Vec::from_iter(mounted), model.mounted);
            for event in bus.take_events() {
                violations += usize::from(matches!(event, BusEvent::Violated(_)));
                lost += usize::from(matches!(event, BusEvent::LostDelayedWrite { .. }));
            }
            prop_assert_eq!((violations, lost), (model.violations, model.lost), "{:?}", what);
        }
        prop_assert!(violations == 0 || breaks || blind, "two writers without a quirk");
    }
}
