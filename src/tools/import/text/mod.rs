//! Writes an imported network as a readable scenario file.

pub(crate) mod findings;
mod guesses;
mod hosts;
mod origins;
mod overview;
pub(crate) mod page;
mod plans;
mod services;
mod templates;
mod unread;

use super::facts::Export;
use super::network::{ImportedNetwork, comma_list};
use findings::FindingList;
pub use findings::unread_files;
use hosts::{DomainIds, HostEntry, HostSection};
use page::{TomlWriter, toml_string};
use plans::PlanTimes;
pub(crate) use plans::fits_microsoft_dns;
use winstorm_base::figures::{abbreviate_list, pluralize};
use winstorm_language::document::quoted_key;
use winstorm_wire::CodePage;

/// Maximum number of items from each list of findings that the summary shows.
const SUMMARY_ITEMS_MAX: usize = 5;

/// The result of an import.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ImportedScenario {
    /// The text of the scenario file.
    pub toml: String,
    /// A summary for the terminal. It contains the scenario file's overview and the first few items
    /// of each important list of findings.
    pub summary: String,
}

impl ImportedScenario {
    /// Builds the scenario that `exports` describe. If sources contradict each other, the earlier
    /// one wins.
    ///
    /// `notes` are additional warnings of one sentence each. Names are written in `code_page`.
    pub fn from_exports(
        exports: &[Export],
        notes: &[String],
        code_page: CodePage,
    ) -> ImportedScenario {
        let exports = &*crate::formats::with_joined_files(exports);
        let network = ImportedNetwork::from_exports(exports, code_page);
        let domains = network.domain_ids();
        let times = PlanTimes::of(&network);
        let entries = network.entries(&domains);
        let lists = network.finding_lists(exports, notes);
        let sources = Vec::from_iter(
            exports.iter().map(|export| format!("{} ({})", export.file, export.format)),
        );
        let is_read = |export: &&Export| export.format != Export::UNKNOWN;
        let files = winstorm_base::unique_in_order(
            exports.iter().filter(is_read).map(|export| &export.file),
        );
        let mut page = TomlWriter::new(code_page);
        let counts = [
            (network.machines.len(), "computer"),
            (network.subnets.len(), "subnet"),
            (network.records.len(), "WINS record"),
        ];
        let counts = comma_list(counts.map(|(n, what)| pluralize(n as u64, what)));
        page.comment(&format!("Imported {counts} from {}.", abbreviate_list(files)));
        network.write_overview(&entries, &mut page);
        page.comment("");
        let titles =
            comma_list(lists.iter().map(|list| format!("{} ({})", list.title, list.count)));
        page.comment(&format!(
            "Values that no source confirms are marked \"guessed\". See the end of the file for: \
             {titles}."
        ));
        let summary = summary(&page, &lists);
        network.write_preamble(times, &mut page);
        network.write_unread(exports, notes, &mut page);
        network.write_topology(&domains, &mut page);
        network.write_hosts(&entries, times, &mut page);
        network.write_scopes(&mut page);
        network.write_zones(&mut page);
        network.write_demands(times, &mut page);
        network.write_guesses(exports, &entries, times, &mut page);
        network.write_plans(times, &mut page);
        let sections = lists.iter().map(|list| (list.title, &list.items));
        for (title, items) in sections.chain([("Sources", &sources)]) {
            page.heading(title);
            for item in items {
                page.hanging_comment("- ", item);
            }
        }
        ImportedScenario { toml: page.text, summary }
    }
}

pub(crate) fn summary(overview: &TomlWriter, lists: &[FindingList]) -> String {
    let mut page = TomlWriter::new(overview.code_page);
    for line in overview.text.lines() {
        page.line(line.get(2..).unwrap_or_default());
    }
    for list in lists.iter().filter(|list| list.is_urgent) {
        page.line(format_args!("\n{}", list.title));
        for item in list.items.iter().take(SUMMARY_ITEMS_MAX) {
            page.line(format_args!("  {item}"));
        }
        if list.count > SUMMARY_ITEMS_MAX {
            page.line(format_args!("  and {} more", list.count - SUMMARY_ITEMS_MAX));
        }
    }
    page.code_page.decode_escapes(&mut page.text);
    page.text
}

impl ImportedNetwork {
    fn write_preamble(&self, times: PlanTimes, page: &mut TomlWriter) {
        page.string("\ntitle", "impact of retiring WINS");
        page.duration("duration", times.end);
        page.duration("impact.since", times.change);
        page.list("impact.caveats", self.findings.caveats.iter().map(toml_string));
    }

    fn write_topology(&self, domains: &DomainIds, page: &mut TomlWriter) {
        if self.code_page != CodePage::DEFAULT {
            page.set("code_page", self.code_page.number());
        }
        for (name, id) in domains {
            page.string(&format!("domain.{}", quoted_key(id)), name.text_in(self.code_page));
        }
        page.line("\n[subnet]");
        for subnet in self.subnets.values() {
            page.string(&subnet.id, subnet.prefix);
            page.mark_guessed(subnet.at.is_none().then_some("the subnet mask"));
        }
        if self.subnets.len() > 1 {
            page.line("\n[router.core]");
            page.mark_guessed(Some(
                "one router connects all subnets, with no slow links or firewalls",
            ));
            page.list("on", self.subnets.values().map(|subnet| toml_string(&subnet.id)));
            page.list(
                "dhcp_relay",
                self.dhcp_servers().iter().map(|server| self.reference(server)),
            );
            for (subnet, ..) in self.scopes() {
                page.optional(&format!("addresses.{}", subnet.id), subnet.router);
            }
        }
    }

    fn write_hosts(&self, entries: &[HostEntry], times: PlanTimes, page: &mut TomlWriter) {
        for section in entries.chunk_by(|a, b| a.section == b.section) {
            page.heading(match section[0].section {
                HostSection::Servers => "Servers",
                HostSection::Unusual => "Unusual computers",
                HostSection::Others => "Other computers, by site",
            });
            for entry in section {
                self.write_entry(entry, page);
                if entry.section != HostSection::Servers && !times.boot_window.is_zero() {
                    page.string(
                        "boot",
                        format_args!("0s..{}", times.boot_window.to_exact_string()),
                    );
                }
                self.write_wins(entry.template.hosts[0], page);
            }
        }
    }
}
