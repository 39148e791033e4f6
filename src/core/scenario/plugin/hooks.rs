//! A plugin, and its hooks in groups by the phase that uses them.

use super::approximation::Approximation;
use super::keyword::Keywords;
use super::resilience::Resilience;
use super::setup::Setup;
use crate::investigation::inquiry::Inquiry;
use crate::metrics::definition::MetricDefinition;
use crate::metrics::{
    Caption, Disturbance, Heading, LaneMarker, PacketDescription, PacketFields, ProgramIdentity,
    Rank, Readings, Recovery, StateTables, Topology,
};
use crate::observation::condition::View;
use crate::observation::history::{Detail, History};
use crate::observation::host_view::{HostView, NameReader};
use crate::observation::invariant::InvariantSet;
use crate::observation::observations::Annotation;
use crate::plan::scenario_plan::Plan;
use crate::plan::trigger::WriteKind;
use crate::world::types::Port;
use std::any::Any;
use std::sync::Arc;
use winstorm_base::SimTime;
use winstorm_sim::net::PacketHeader;
use winstorm_sim::{HostEvent, HostEventKind, LogEntry, World};

/// Everything that a protocol registers with the simulator. The fields are in the order in which
/// they are used, from reading the scenario to writing the report.
pub struct Plugin {
    /// The name by which a scenario's `plugins` key and error messages refer to the plugin.
    pub name: &'static str,
    /// The ports on which the plugin's services listen. No two plugins may declare the same port.
    pub ports: &'static [Port],
    /// The plugin's additions to the scenario language, used while a file is read.
    pub keywords: Keywords,
    /// Hooks for any setup that keywords cannot express.
    pub setup: Option<&'static dyn Setup>,
    /// The history, metrics and invariants of a run.
    pub instrumentation: Instrumentation,
    /// The descriptions of events and packets.
    pub tracing: Tracing,
    /// The explanation of failures.
    pub investigator: Investigator,
    /// The contributions to reports and pages.
    pub reporting: Reporting,
    /// The value of `source_checksum!()` in the plugin's crate. It becomes part of the identity of
    /// the build, so that results from before a change to the plugin are known as another build's.
    /// One plugin of each crate is enough.
    pub sources: u32,
}

impl Plugin {
    /// Creates a plugin that registers nothing, for use with struct update syntax.
    pub const fn named(name: &'static str) -> Plugin {
        Plugin {
            name,
            ports: &[],
            keywords: Keywords::EMPTY,
            setup: None,
            instrumentation: Instrumentation::EMPTY,
            tracing: Tracing::EMPTY,
            investigator: Investigator::EMPTY,
            reporting: Reporting::EMPTY,
            sources: 0,
        }
    }

    pub(crate) fn metrics(&self) -> impl Iterator<Item = &'static MetricDefinition> {
        self.instrumentation.metrics.iter().flat_map(|(_, list)| list.iter().copied())
    }
}

/// The means by which a plugin measures and checks a run.
pub struct Instrumentation {
    /// Creates the protocol's history, or returns `None` if the plan does not use the protocol.
    pub history: fn(&Arc<Plan>, Detail) -> Option<Box<dyn History>>,
    /// The definitions of the plugin's metrics, grouped by heading.
    pub metrics: &'static [(Heading, &'static [&'static MetricDefinition])],
    /// Adds the metrics and chart data of a run that ended at the given time. A period that is still
    /// open counts until then, and makes its metric a lower bound.
    pub measure: fn(SimTime, &View<'_>, &mut Readings),
    /// Returns the recoveries from those of the run's faults that concern the protocol. The other
    /// arguments are the end of the run, and whether it draws charts.
    pub after_faults: fn(&[Disturbance<'_>], SimTime, bool, &View<'_>) -> Vec<Recovery>,
    /// The plugin's invariants.
    pub invariant_sets: &'static [InvariantSet],
}

impl Instrumentation {
    /// Instrumentation that observes nothing, for use with struct update syntax.
    pub const EMPTY: Instrumentation = Instrumentation {
        history: |_, _| None,
        metrics: &[],
        measure: |_, _, _| (),
        after_faults: |_, _, _, _| Vec::new(),
        invariant_sets: &[],
    };
}

/// The words in which traces, triggers and verdicts refer to a plugin's events, packets and disk writes.
pub struct Tracing {
    /// Returns the entries that the plugin's state machines can write to event logs.
    pub events: fn() -> Vec<LogEntry>,
    /// How the plugin's packets are recognized and shown.
    pub packets: PacketFormat,
    /// The kinds of disk write that the plugin's services make. The first kind that matches applies.
    pub write_kinds: &'static [WriteKind],
    /// Describes an event for traces, or returns `None` if the event belongs to another protocol or
    /// the timeline already shows it. The histories have not yet recorded the event.
    pub describe: fn(&HostEvent<'_>, &View<'_>) -> Option<Annotation>,
    /// Describes an event of this protocol as the reason why a condition changed its value.
    pub cause: fn(&HostEvent<'_>, &View<'_>) -> Option<String>,
}

impl Tracing {
    /// A value that describes nothing, for use with struct update syntax.
    pub const EMPTY: Tracing = Tracing {
        events: Vec::new,
        packets: PacketFormat::NONE,
        write_kinds: &[],
        describe: |_, _| None,
        cause: |_, _| None,
    };
}

/// The means by which a plugin explains failures.
pub struct Investigator {
    /// Explains a failure by reporting to the inquiry. Does nothing if the question has a type or a
    /// subject that this protocol does not know. See [`Inquiry`] for the questions.
    pub answer: fn(&dyn Any, &mut Inquiry<'_>),
    /// Whether questions go to this plugin before the others, which are asked in the
    /// order of the plugins. A plugin that replaces the services of other plugins needs this.
    pub answers_first: bool,
    /// The codes of the causes that are documented behavior of the simulated product. A search lists the
    /// failures with such a cause apart from bugs, if their other causes are documented too or are
    /// [`fault_effects`](Self::fault_effects).
    pub documented_causes: &'static [&'static str],
    /// The codes of the causes that only state what a fault, a step or a failback has done, such as that a
    /// disk failed.
    pub fault_effects: &'static [&'static str],
}

impl Investigator {
    /// A value that explains nothing, for use with struct update syntax.
    pub const EMPTY: Investigator = Investigator {
        answer: |_, _| (),
        answers_first: false,
        documented_causes: &[],
        fault_effects: &[],
    };
}

/// The means by which a plugin presents its metrics and state to people.
pub struct Reporting {
    /// The importance of the plugin's metrics in reports. Each rank applies to the metrics whose
    /// names start with the prefix paired with it.
    pub ranks: &'static [(&'static str, Rank)],
    /// The captions of the plugin's charts.
    pub charts: &'static [Caption],
    /// Adds a host's current protocol state to the state tables.
    pub state: fn(&HostView<'_>, &mut StateTables),
    /// Creates the reader for the history of a name, which is given as the user wrote it. Returns
    /// `None` if the text is not a name in this protocol.
    pub name_reader: fn(&Plan, &str) -> Option<NameReader>,
    /// Updates the timeline lanes of a report page for a host event.
    pub lane: fn(&HostEventKind<'_>, &HostView<'_>, &mut dyn LaneMarker),
    /// Returns the roles and replication partners to show in the network diagrams.
    pub topology: fn(&Plan) -> Topology,
    /// Returns the guesses that the plugin makes about the hosts of a plan.
    pub approximations: fn(&Plan) -> Vec<Approximation>,
    /// Returns what a survival table needs to know about the plugin's services in a plan.
    pub resilience: fn(&Plan) -> Resilience,
    /// Identifies the external programs that the plugin runs for a plan. Given the world after a run,
    /// includes those that they have started.
    pub programs: fn(&Plan, Option<&World>) -> Vec<ProgramIdentity>,
    /// Returns the files that the plugin adds to the output folder, given the world after a run.
    pub exports: fn(&Plan, &World) -> Vec<ExportedFile>,
}

impl Reporting {
    /// A value that reports nothing. Use it with struct update syntax to fill in the fields that a
    /// plugin does not need.
    pub const EMPTY: Reporting = Reporting {
        ranks: &[],
        charts: &[],
        state: |_, _| (),
        name_reader: |_, _| None,
        lane: |_, _, _| (),
        topology: |_| Topology::default(),
        approximations: |_| Vec::new(),
        resilience: |_| Resilience::default(),
        programs: |_, _| Vec::new(),
        exports: |_, _| Vec::new(),
    };
}

/// The packets of a protocol, as traces, triggers and the view show them.
#[derive(Copy, Clone)]
pub struct PacketFormat {
    /// Every label that `describe` can give. Triggers and message faults select messages by these
    /// kinds.
    pub kinds: &'static [&'static str],
    /// Describes a packet, or returns `None` if it belongs to another protocol.
    pub describe: fn(&Plan, &PacketHeader, &[u8]) -> Option<PacketDescription>,
    /// Appends the decoded fields of a UDP or TCP payload that `describe` has recognized, starting
    /// with a heading at depth 0. The payload may be corrupted or hold only part of a message.
    pub fields: fn(&PacketHeader, &[u8], &mut PacketFields),
}

impl PacketFormat {
    /// A format that recognizes no packet, for use with struct update syntax.
    pub const NONE: PacketFormat =
        PacketFormat { kinds: &[], describe: |_, _, _| None, fields: |_, _, _| () };
}

/// A file that a run writes for other tools.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ExportedFile {
    /// The components of the path within the output folder. Characters that a file system might
    /// reject are replaced when the file is written.
    pub path: Vec<String>,
    /// The bytes of the file.
    pub contents: Vec<u8>,
}
