//! What a protocol adds to the places and machines of a scenario: tables and keys of its own, parts of the
//! plan, words for hosts, what `explain` says of them, and what they come to in a world.
//!
//! A service that is one key of a host, and that nothing else refers to, needs none of this: it is an
//! [`Installed`](super::Installed).

use super::document::{Span, Table};
use super::fault::FaultPlan;
use super::grammar::Brought;
use super::lower::Build;
use super::plan::Plan;
use super::registry_file::Values;
use super::target::HostTarget;
use super::types::{GroupRef, HostRef};
use super::world_plan::WorldPlan;
use crate::metrics::definition::Needs;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use winstorm_sim::World;
use winstorm_sim::kernel::Kernel;
use winstorm_wire::NameError;

/// What a protocol sets up. Each method is asked of all protocols, in the order of their list; those that
/// read and build stand here in the order in which they are called.
#[allow(unused_variables)]
pub trait Setup: Sync {
    /// Keys that it brings to the tables of the language.
    fn keys(&self) -> &'static [Brought] {
        &[]
    }

    /// What the things in its table at the top of a file are, for mistakes that follow from theirs.
    fn sort_of(&self, table: &str) -> Option<Sort> {
        None
    }

    /// Whether each host of an entry is set up by itself, as one that names partners is.
    fn sets_apart(&self, host: &Table) -> bool {
        false
    }

    /// A host is made from an entry, in which `{n}` stands for `number`. Later hosts are not known yet.
    fn read_host(&self, build: &mut Build<'_>, host: HostRef, entry: &Table, number: &str) {}

    /// Reads its part of the file, as far as that is due.
    fn read(&self, build: &mut Build<'_>, pass: ReadPass) {}

    /// Whether anything of a plan may speak it.
    fn is_in(&self, plan: &Plan) -> bool {
        true
    }

    /// Sets of hosts that it has words for, as messages list them: `domain NAME`.
    fn sets(&self, plan: &WorldPlan) -> &'static [&'static str] {
        &[]
    }

    /// The hosts of such a set.
    fn select(&self, build: &mut Build<'_>, text: &str, span: Span) -> IfOwn<Vec<HostRef>> {
        None
    }

    /// Hosts that a word stands for alone, never in a list: whoever owns something at a moment.
    fn target(&self, build: &mut Build<'_>, text: &str, span: Span) -> IfOwn<HostTarget> {
        None
    }

    /// Whether such words in a text may mean anything of a sort, whatever it is called.
    fn may_mean(&self, text: &str, sort: Sort) -> bool {
        false
    }

    /// A server that is no host, by name or address: where it answers, and the host that stands for it.
    fn virtual_server(&self, plan: &WorldPlan, text: &str) -> Option<(Ipv4Addr, HostRef)> {
        None
    }

    /// Complains of hosts that cannot take part in the workload that names them at `span`.
    fn check_workers(&self, build: &mut Build<'_>, hosts: &[HostRef], span: Span) {}

    /// Its services of which a host's registry says nothing that counts, and why.
    fn idle_services(&self, plan: &WorldPlan, host: HostRef) -> Vec<IdleService> {
        Vec::new()
    }

    /// Says what has no effect, or another than it seems, of what a step writes into registries.
    fn check_edit(&self, build: &mut Build<'_>, hosts: &[HostRef], written: &Values<'_>) {}

    /// What can stand for a word in capitals in the names of its measures; `within` is what stands for the
    /// word before it.
    fn measured(&self, plan: &WorldPlan, word: &str, within: Option<&str>) -> Option<Vec<String>> {
        None
    }

    /// What is missing for a measure to be recorded, whose name refers to these faults.
    fn lacks(&self, plan: &Plan, needs: Needs, faults: &[&FaultPlan]) -> Option<&'static str> {
        None
    }

    /// Adds what it has to say to an explained plan.
    fn explain(&self, plan: &Plan, said: &mut Explained) {}

    /// Installs its services: behind those that bring an address, before any other.
    ///
    /// # Errors
    /// A name of the plan is none, which the loader has excluded.
    fn install(&self, raw: &mut RawWorld<'_>) -> Result<(), NameError> {
        Ok(())
    }

    /// Sets up what is made of several hosts, when each has all its services, adapters and its registry.
    fn join(&self, raw: &mut RawWorld<'_>) {}
}

/// `None` for a word of somebody else; `Some(None)` for an own one with a mistake, which has been told.
pub type IfOwn<T> = Option<Option<T>>;

/// A service by its key in the registry, and why nothing there counts.
pub type IdleService = (&'static str, &'static str);

/// How far a file is read.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReadPass {
    /// The network is known, and no host yet: the time to keep addresses from them.
    Ground,
    /// Hosts have addresses, registries and programs: the time for what is made of several.
    Joined,
    /// Everything has its name: the time for settings, which may refer to any of it.
    Settings,
}

/// Sorts of things, those first on which the others stand.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sort {
    Subnet,
    Router,
    Link,
    /// What hosts belong to.
    Ground,
    Host,
    /// What is made of hosts.
    Joined,
    /// Something with a name inside one of these two.
    Part,
    Workload,
    /// A fault or step.
    Happening,
    Expectation,
}

/// The cells of one row. The last one is wrapped; a line break in it begins a new line there.
pub type Cells = Vec<String>;

/// What protocols say in an explained plan.
#[derive(Default)]
pub struct Explained {
    /// Whether the bytes of some name depend on the code page.
    pub needs_code_page: bool,
    /// Sections that come before the hosts, by title. Hosts that are set apart are told here.
    pub before_hosts: Vec<(&'static str, Vec<Cells>)>,
    /// Lines about the other hosts.
    pub of_hosts: BTreeMap<GroupRef, Vec<String>>,
    /// Sections that come behind them.
    pub behind_hosts: Vec<(&'static str, Vec<Cells>)>,
}

/// A world that is being built: the network is there, and all hosts, switched off.
pub struct RawWorld<'a> {
    /// The plan.
    pub plan: &'a WorldPlan,
    /// The world.
    pub world: &'a mut World,
    /// What is to come.
    pub sched: &'a mut Kernel,
    /// Names of all actors, for traces and digests: who adds one names it here.
    pub actor_names: &'a mut Vec<String>,
}
