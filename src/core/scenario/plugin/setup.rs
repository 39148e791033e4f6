//! The hooks through which a protocol extends the topology and hosts of a scenario: its own tables
//! and keys, parts of the plan, host selectors, `check --expand` output, and installation into a world.
//!
//! A service that is configured by one host key, and that nothing else refers to, needs none of
//! this: it is an [`InstalledService`](crate::InstalledService). Any other service needs a
//! [`ServiceDescription`](crate::ServiceDescription), which [`Setup::read`] adds to the plan.

use crate::lower::PlanBuilder;
use crate::plan::fault::Fault;
use crate::plan::memory_use::MemoryUse;
use crate::plan::scenario_plan::Plan;
use crate::runtime::action_context::ActionContext;
use crate::runtime::impairments::DiskImpairment;
use crate::world::registry_file::RegistryValues;
use crate::world::site::{SiteFailure, SitePlan};
use crate::world::target::HostTarget;
use crate::world::types::GroupRef;
use crate::world::world_plan::WorldPlan;
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap};
use winstorm_language::document::{Item, Span, Table};
use winstorm_language::grammar::ContributedKeys;
use winstorm_sim::kernel::Kernel;
use winstorm_sim::{HostId, World};
use winstorm_wire::NameError;

/// Hooks for loading and installing a protocol.
///
/// Every hook is optional, and is called on all plugins in registration order. The hooks are listed
/// by phase:
///
/// | phase | purpose | first hook |
/// | --- | --- | --- |
/// | declare | extend the language, before any file is read | [`Setup::keys`] |
/// | read | turn tables into parts of the plan | [`Setup::describe_entry`] |
/// | resolve | answer references from faults, steps and expectations | [`Setup::host_selectors`] |
/// | check | report settings without effect, and describe the plan | [`Setup::is_used_by`] |
/// | install | build the world, once per run | [`Setup::install`] |
/// | run | follow the faults of sites and of the network | [`Setup::fail_site`] |
#[allow(unused_variables)]
pub trait Setup: Sync {
    // Phase 1: declare.

    /// Returns the keys that this protocol adds to the tables of the scenario language.
    fn keys(&self) -> &'static [ContributedKeys] {
        &[]
    }

    /// Returns the kind of entity defined by the top-level table `table`, or `None` if the table
    /// does not belong to this protocol.
    ///
    /// The loader uses the kind to recognize errors that are only consequences of an error in that
    /// table.
    fn entity_kind_of(&self, table: &str) -> Option<EntityKind> {
        None
    }

    // Phase 2: read.

    /// Returns what the loader must know about the scenario entry `host` before it creates the
    /// entry's hosts. The entry may not have been validated yet.
    fn describe_entry(&self, host: &Table) -> EntryDescription {
        EntryDescription::default()
    }

    /// Called when `host` is created from the scenario entry `entry`. `number` is the text that
    /// replaces `{n}` in the entry's strings. Hosts that come later in the scenario do not exist
    /// yet.
    fn read_host(&self, builder: &mut PlanBuilder<'_>, host: HostId, entry: &Table, number: &str) {}

    /// Reads the part of the file that this protocol handles in `pass`, or checks the finished plan.
    fn read(&self, builder: &mut PlanBuilder<'_>, pass: ReadPass) {}

    // Phase 3: resolve.

    /// Returns the syntax of each host selector that this protocol defines, such as `domain NAME`.
    /// Error messages list these strings.
    fn host_selectors(&self, plan: &WorldPlan) -> &'static [&'static str] {
        &[]
    }

    /// Resolves one of this protocol's host selectors to its hosts.
    fn select(
        &self,
        builder: &mut PlanBuilder<'_>,
        text: &str,
        span: Span,
    ) -> KeywordMatch<Vec<HostId>> {
        None
    }

    /// Parses a dynamic target, such as the current owner of a resource. Such a target always
    /// appears alone, never in a list.
    fn target(
        &self,
        builder: &mut PlanBuilder<'_>,
        text: &str,
        span: Span,
    ) -> KeywordMatch<HostTarget> {
        None
    }

    /// Builds the `slow_disk` or `full_disk` fault for the shared disks that `disks` names. See also
    /// [`PlanBuilder::shared_disks`].
    fn shared_disk_fault(
        &self,
        builder: &mut PlanBuilder<'_>,
        disks: &Item,
        impairment: DiskImpairment,
    ) -> KeywordMatch<Fault> {
        None
    }

    /// Returns `true` if the host selectors in `text` may depend on entities of the kind `kind`
    /// without mentioning them by name.
    fn may_refer_to(&self, text: &str, kind: EntityKind) -> bool {
        false
    }

    /// Returns the values that can replace the uppercase placeholder `word` in this protocol's
    /// metric names. If another placeholder comes earlier in the metric name, `within` is the value
    /// of that placeholder.
    fn placeholder_values(
        &self,
        plan: &WorldPlan,
        word: &str,
        within: Option<&str>,
    ) -> Option<Vec<String>> {
        None
    }

    // Phase 4: check.

    /// Returns whether anything in `plan` may use this protocol.
    fn is_used_by(&self, plan: &Plan) -> bool {
        true
    }

    /// Reports an error for any of `hosts` that cannot take part in a workload. `span` is the
    /// location where the workload names the hosts.
    fn check_workload_hosts(&self, builder: &mut PlanBuilder<'_>, hosts: &[HostId], span: Span) {}

    /// Lists the services of this protocol for which registry settings on `host` would have no
    /// effect. Each item includes the reason.
    fn idle_services(&self, plan: &WorldPlan, host: HostId) -> Vec<IdleService> {
        Vec::new()
    }

    /// Reports registry values written by a step that have no effect, or a surprising one.
    fn check_edit(
        &self,
        builder: &mut PlanBuilder<'_>,
        hosts: &[HostId],
        written: &RegistryValues<'_>,
    ) {
    }

    /// Lists what this protocol keeps in memory during a run, for [`Plan::memory`]. Only items of
    /// which a scenario can have very many need to be listed.
    fn memory(&self, plan: &Plan) -> Vec<MemoryUse> {
        Vec::new()
    }

    /// Adds this protocol's sections to the output of `check --expand`.
    fn explain(&self, plan: &Plan, text: &mut ExplainSections) {}

    // Phase 5: install.

    /// Installs this protocol's services. This hook runs after the services that obtain a host's IP
    /// address are installed, and before all other services.
    ///
    /// # Errors
    ///
    /// Returns an error if the plan contains an invalid name. This cannot happen with a plan
    /// produced by the loader.
    fn install(&self, builder: &mut WorldBuilder<'_>) -> Result<(), NameError> {
        Ok(())
    }

    /// Sets up anything that spans several hosts. This method is called after every host has its
    /// services, adapters and registry.
    fn join(&self, builder: &mut WorldBuilder<'_>) {}

    // Phase 6: run.

    /// Applies the `failure` of `site` to this plugin's hardware if it `begins`, or else reverts it.
    /// Failures may overlap.
    fn fail_site(
        &self,
        site: &SitePlan,
        failure: SiteFailure,
        begins: bool,
        context: &mut ActionContext<'_>,
    ) {
    }

    /// Determines which clients can reach the nodes of this plugin's clusters. This method is called
    /// before the run, after each fault or step, and when a node is powered on. Only observers may read
    /// its results.
    ///
    /// Returns the nodes to which the way of some client has become worse.
    fn update_access(&self, plan: &Plan, world: &mut World, now: SimTime) -> Vec<HostId> {
        Vec::new()
    }
}

/// The properties of a host entry that decide how its hosts are created and given addresses.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EntryDescription {
    /// Whether the hosts each have their own configuration instead of sharing one. A host that
    /// names its partners is an example.
    pub is_individual: bool,
    /// Whether the hosts obtain their addresses at run time, in which case the plan assigns none.
    pub obtains_address: bool,
    /// The address ranges that the hosts lease to other hosts, each as its first and last address.
    /// The plan never uses these addresses as fixed host addresses.
    pub address_pools: Vec<(Ipv4Addr, Ipv4Addr)>,
}

/// The result of asking a plugin to interpret a keyword. `None` means that the plugin does not
/// recognize the keyword. `Some(Err(_))` means that the plugin recognized the keyword and reported
/// an error.
pub type KeywordMatch<T> = Option<Result<T, Reported>>;

/// An error that has already been added to the diagnostics.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Reported;

/// A service on which registry settings have no effect.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct IdleService {
    /// The name of the service's registry key.
    pub service: &'static str,
    /// The reason why its settings have no effect.
    pub why: &'static str,
}

/// A pass of the scenario loader.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ReadPass {
    /// The pass that runs after the network has been read and before any host exists. Addresses can
    /// be reserved in this pass.
    BeforeHosts,
    /// The pass that reads entities spanning several hosts. By this point, all hosts have their
    /// addresses, registries and programs.
    AfterHosts,
    /// The pass in which settings are read. All entities have been named by then, so a setting can
    /// refer to any of them.
    Settings,
    /// The last pass, which checks the finished plan for problems that no single keyword can detect.
    Checks,
}

/// The kinds of entity in a scenario, ordered so that each depends only on earlier kinds.
///
/// The kinds are independent of any protocol. A plugin that adds a top-level table classifies the
/// table by where it fits in this dependency order; see [`Setup::entity_kind_of`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum EntityKind {
    /// A broadcast domain.
    Subnet,
    /// A router between subnets.
    Router,
    /// A point-to-point link.
    Link,
    /// An entity that hosts belong to.
    HostContainer,
    /// A host entry.
    Host,
    /// An entity composed of several hosts.
    HostComposite,
    /// A named part of a host or of an entity composed of hosts.
    Part,
    /// A workload entry.
    Workload,
    /// A fault or step.
    Action,
    /// An `[[expect]]` entry.
    Expectation,
}

/// The cells of one table row in the output of `check --expand`. The text of the last cell is
/// word-wrapped, and its line breaks are preserved.
pub type Cells = Vec<String>;

/// The contributions of the protocols to the output of `check --expand`.
#[derive(Default)]
pub struct ExplainSections {
    /// Whether the encoding of some name depends on the code page.
    pub needs_code_page: bool,
    /// The sections printed before the list of hosts, each as a title and its rows. Hosts that have
    /// their own individual configuration are described in these sections.
    pub before_hosts: Vec<(&'static str, Vec<Cells>)>,
    /// The lines that describe each group of hosts in the list of hosts. Hosts that are already
    /// described in `before_hosts` are not covered.
    pub host_lines: SortedMap<GroupRef, Vec<String>>,
    /// The sections printed after the list of hosts, each as a title and its rows.
    pub after_hosts: Vec<(&'static str, Vec<Cells>)>,
}

/// A world under construction: the network and all hosts exist, and the hosts are powered off.
pub struct WorldBuilder<'a> {
    /// The plan that the world is built from.
    pub plan: &'a WorldPlan,
    /// The world being built.
    pub world: &'a mut World,
    /// The kernel, for scheduling events.
    pub sched: &'a mut Kernel,
    /// The names of all actors, for traces and digests. Code that adds an actor must add its name
    /// here.
    pub actor_names: &'a mut Vec<String>,
}
