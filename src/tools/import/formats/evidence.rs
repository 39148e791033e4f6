//! Decides whether a file really has the format that some of its lines suggest.
//!
//! A script, a log or a manual may contain a few lines of a known format. Importing such a file
//! would invent hosts, and would hide that the rest of the file was not read.

use super::dhcp::kea;
use super::text::fields::{contains_any, is_among, starts_with_any};
use super::text::lines::{UNSUPPORTED, lines};
use crate::facts::{DhcpServerFact, Export, ExportWarningKind, OptionFacts};

/// The number of non-comment lines sampled to detect the format.
const SAMPLE_LEN: usize = 50_000;
/// The number of lines up to which a file may consist entirely of lines with errors.
const SHORT_FILE_LEN: usize = 5;
/// The beginnings of lines of programs and documents, separated by commas.
const FOREIGN_STARTS: &str = "```,fn ,pub ,let ,use ,def ,import ,from ,return ,function ,var ,\
    const ,my $,sub ,static ,void ,int ,if [,if (,for (,then,done,esac,cat ,sudo ,$ ,- ,* ,| ,.\\\",\
    .sh ,.tp,.pp,.br,<p>,<div,<li>,<pre";

/// The first lines of a file, trimmed, in lower case and without comments.
pub(super) struct Sample {
    lines: Vec<String>,
    /// The line number of the last of `lines`.
    end: u32,
    is_script: bool,
    /// Whether the file is a whole configuration of Kea, even if a malformed one.
    is_kea: bool,
}

impl Sample {
    pub(super) fn of(text: &str) -> Sample {
        // Kea's block comments may hold more prose and tables than the file has settings.
        let json = kea::whole_configuration(text);
        let text = json.as_deref().unwrap_or(text);
        let is_content = |line: &str| !line.starts_with(['#', ';']) || line.starts_with("#INCLUDE");
        let content =
            Vec::from_iter(lines(text).filter(|line| is_content(line.text)).take(SAMPLE_LEN));
        Sample {
            lines: content.iter().map(|line| line.text.to_lowercase()).collect(),
            end: content.last().map_or(0, |line| line.number),
            is_script: text.starts_with("#!"),
            is_kea: json.is_some(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Returns the number of lines that `is_typical` accepts, or 0 if the file looks like a
    /// program, a log or a document.
    pub(super) fn score(&self, is_typical: fn(&str) -> bool) -> usize {
        let (typical, others): (Vec<&str>, Vec<&str>) =
            self.lines.iter().map(String::as_str).partition(|line| is_typical(line));
        // Many programs have a section `[global]`, but few have spaces in their keys.
        let is_of_samba = |line: &&str| {
            let key = line.split_once('=').map_or("", |(key, _)| key.trim());
            key.contains(' ') || is_among(key, "interfaces security realm include")
        };
        let is_other_ini =
            typical == ["[global]"] && !others.is_empty() && !others.iter().any(is_of_samba);
        if self.is_script || typical.is_empty() || is_other_ini {
            return 0;
        }
        let foreign = others.iter().filter(|line| is_foreign(line)).count();
        if foreign >= typical.len() && foreign * 20 > self.lines.len() { 0 } else { typical.len() }
    }

    /// Returns `true` if `export`, the result of parsing the file in a format with this `score`,
    /// confirms the format.
    ///
    /// Unless typical lines are the majority, the parser must have found facts and must not have
    /// failed on most lines.
    pub(super) fn is_confirmed_by(&self, export: &Export, score: usize) -> bool {
        // Each row of the collector's log is reported as something that was not read.
        if export.format == super::collector::FORMAT {
            return true;
        }
        if self.is_kea {
            return export.format == kea::FORMAT;
        }
        // An unsupported setting has the syntax of the format, so it is no evidence against it.
        let failed = export.warnings.iter().filter(|warning| {
            warning.kind == ExportWarningKind::NotUnderstood
                && warning.why != UNSUPPORTED
                && (1..=self.end).contains(&warning.at.line)
        });
        let failed = failed.count();
        let len = self.lines.len();
        if score * 2 >= len {
            return len <= SHORT_FILE_LEN || failed * 4 <= len * 3;
        }
        // A malformed document is reported once, and has no facts.
        let is_document = self.lines[0].starts_with('<') && export.warnings.len() <= 2;
        failed * 2 <= len && (has_facts(export) || is_document)
    }
}

fn has_facts(export: &Export) -> bool {
    let is_described = |server: &DhcpServerFact| {
        server.server.is_some()
            || server.scopes.len() + server.reservations.len() > 0
            || server.options != OptionFacts::default()
    };
    let blank = Export {
        code_page: export.code_page,
        file: export.file.clone(),
        format: export.format,
        dhcp: export.dhcp.iter().filter(|server| !is_described(server)).cloned().collect(),
        warnings: export.warnings.clone(),
        ..Export::default()
    };
    *export != blank
}

/// Returns `true` if a line looks like source code, a log entry or prose.
fn is_foreign(line: &str) -> bool {
    let words = Vec::from_iter(line.split_whitespace().take(8));
    let is_time = |word: &&str| word.matches(':').count() == 2 && word.contains(char::is_numeric);
    let is_csv_row = line.matches(',').count() > line.matches(", ").count() + 2;
    let is_sentence = words.len() == 8 && line.ends_with(['.', ',']) && !is_csv_row;
    let is_log = words.len() > 4 && words[..3].iter().any(is_time);
    let is_comment = starts_with_any(line, &["//", "/*", "!", "rem ", "description ", "banner "]);
    !is_comment
        && (FOREIGN_STARTS.split(',').any(|start| line.starts_with(start))
            || contains_any(line, &["();", "\");", "=>", "\\n\""])
            || is_sentence
            || is_log)
}
