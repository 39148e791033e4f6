//! Turns the exports of a failover cluster into a scenario.
//!
//! `description` merges the listings of all files. `networks`, `quorum` and `groups` each turn a part of
//! the description into tables of the scenario, and fill its gaps with [`guesses`]. `surroundings` adds
//! the hosts that no export shows.

mod description;
mod groups;
mod guesses;
mod names;
mod networks;
mod quorum;
mod replicas;
mod resources;
mod surroundings;
mod tables;

pub use description::ClusterImportError;
pub(crate) use names::unify_names;

use crate::facts::Export;
use crate::facts::ExportWarningKind::{NotUnderstood, Warning};
use crate::text::ImportedScenario;
use crate::text::findings::{FindingList, by_reason, unread_files};
use crate::text::page::{TomlWriter, toml_string};
use description::Description;
use names::Keys;
use networks::Networks;
use tables::Table;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_base::unique_in_order;
use winstorm_language::document::quoted_key;
use winstorm_wire::CodePage;

/// The length of the run. After a failure, it leaves time for a DNS record of 20 minutes to expire.
const DURATION: &str = "45min";
/// The time by which the groups are online, and the clients start.
const SETTLED: &str = "00:03";

/// A scenario under construction.
struct Draft<'a> {
    description: &'a Description,
    /// The key of the cluster in the scenario.
    key: String,
    /// The key of each of the description's nodes.
    node_keys: Vec<String>,
    networks: Networks,
    /// The names of hosts and the network names, which must differ from each other.
    computers: Keys,
    /// The cluster's own table.
    cluster: Table,
    /// The other tables, except those of the nodes and the subnets.
    tables: Vec<Table>,
    /// The services that stand in for applications, with the time that each takes to start.
    services: Vec<(String, &'static str)>,
    /// The number of shared disks so far.
    disk_count: u8,
    warnings: Vec<String>,
    /// What was left out of the scenario, because no client depends on it.
    skipped: Vec<String>,
}

/// Returns `true` if `exports` should become the scenario of a cluster, and not that of retiring WINS.
pub fn is_about_cluster(exports: &[Export]) -> bool {
    exports.iter().any(|export| !export.cluster.is_empty()) && !exports.iter().any(Export::has_wins)
}

impl ImportedScenario {
    /// Builds the scenario of the failover cluster that `exports` describe. If sources contradict each
    /// other, the earlier one wins.
    ///
    /// # Errors
    ///
    /// Returns an error if the exports name no node, or describe several clusters.
    pub fn of_cluster(exports: &[Export]) -> Result<ImportedScenario, ClusterImportError> {
        let mut exports = exports.to_vec();
        unify_names(&mut exports);
        let description = Description::merge(&exports)?;

        let mut draft = Draft::new(&description);
        let quorum = draft.add_quorum();
        let groups = draft.add_groups();
        draft.add_surroundings(&quorum, &groups);
        // The guesses that only the user can settle come first.
        draft.tables.sort_by_key(|table| !table.needs_user());
        draft.tables.push(draft.cluster.clone());

        let lists = draft.finding_lists(&exports);
        let mut page = TomlWriter::new(CodePage::DEFAULT);
        let mark = |is_guessed| if is_guessed { " (guessed)" } else { "" };
        let sources = exports.iter().filter(|export| !export.cluster.is_empty());
        page.comment(&format!(
            "Imported the cluster {} from {}: {} of {}{}, {}{}, and {} ({}).",
            draft.key,
            abbreviate_list(sources.map(|export| &export.file)),
            pluralize(draft.node_keys.len() as u64, "node"),
            quorum.version.title(),
            mark(quorum.is_version_guessed),
            quorum.witness_title(),
            mark(quorum.is_witness_guessed),
            pluralize(groups.len() as u64, "group"),
            abbreviate_list(groups.iter().map(|group| &group.key)),
        ));
        let summary = crate::text::summary(&page, &lists);
        page.string("\ntitle", format_args!("the failover cluster {}", draft.key));
        page.string("duration", DURATION);
        tables::write(&draft.tables, &mut page);
        if let Some(fault) = &quorum.witness_fault {
            page.line("\n[[fault]]");
            page.string("label", "the failed witness");
            page.string("at", "0s");
            page.line(fault);
        }
        for group in &groups {
            page.line("\n[[expect]]");
            page.string("goal", format_args!("{} comes online", group.key));
            page.set("group_online", toml_string(&group.key));
            page.string("within", "3min");
        }
        for unused in &draft.networks.unused {
            page.line("\n[[impact.unread]]");
            page.string("what", format_args!("{unused}, but its storage or its backups may"));
            page.string(
                "remedy",
                "if shared disks depend on it, see the rows of the disks and their cables",
            );
        }
        tables::write_alternatives(&draft.tables, &mut page);
        for list in &lists {
            page.heading(list.title);
            for item in &list.items {
                page.hanging_comment("- ", item);
            }
        }
        Ok(ImportedScenario { toml: page.text, summary })
    }
}

impl<'a> Draft<'a> {
    fn new(description: &'a Description) -> Draft<'a> {
        let mut computers = Keys::default();
        let node_keys =
            description.nodes.iter().map(|node| computers.computer(&node.name.0, "node")).collect();
        let key = computers.computer(&description.cluster.name.0, "cluster");
        Draft {
            description,
            cluster: Table::new(format!("cluster.{}", quoted_key(&key))),
            key,
            node_keys,
            networks: Networks::of(description),
            computers,
            tables: Vec::new(),
            services: Vec::new(),
            disk_count: 0,
            warnings: Vec::new(),
            skipped: Vec::new(),
        }
    }

    /// Returns the non-empty lists of findings.
    fn finding_lists(&self, exports: &[Export]) -> Vec<FindingList> {
        let is_other = |export: &&Export| export.cluster.is_empty() && !export.is_empty();
        let used = || {
            exports.iter().filter(|export| export.format != Export::UNKNOWN && !is_other(export))
        };
        let reported = |kind| {
            let all = used().flat_map(|export| &export.warnings).chain(&self.description.warnings);
            by_reason(all.filter(|warning| warning.kind == kind))
        };
        let mut unread = unread_files(exports);
        let others = unique_in_order(exports.iter().filter(is_other).map(|export| &export.file));
        if !others.is_empty() {
            unread.push(format!(
                "{}: the scenario of a cluster does not use these sources; import them without the \
                 cluster's",
                abbreviate_list(others)
            ));
        }
        let list = FindingList::new;
        let mut lists = vec![
            list("Contradictions", true, self.description.contradictions.clone()),
            list("Files not read", true, unread),
            list("Not understood", true, reported(NotUnderstood)),
            list("Warnings", true, [reported(Warning), self.warnings.clone()].concat()),
            list("Guessed", true, tables::describe_guesses(&self.tables)),
            list("Output that would settle guesses", false, tables::missing_commands(&self.tables)),
            list("Skipped", false, [&self.skipped[..], &self.networks.unused].concat()),
        ];
        lists.retain(|list| list.count > 0);
        lists
    }
}
