//! Numbered lines, and the helpers with which parsers record facts and warnings.

use super::quote::safe_quote;
use crate::facts::{
    Citation, Export, ExportWarning, ExportWarningKind, MachineRef, NOT_RELEVANT, PartnerFact,
    RecordFact, WinsServerFact, is_usable,
};
use winstorm_netbios::wins::{NameKind, RecordState};

/// The maximum number of servers per file, and of partners per server. The largest real networks
/// had far fewer.
const SERVERS_MAX: usize = 1_000;

/// The reason of [`LineIssue::UNSUPPORTED`].
pub(crate) const UNSUPPORTED: &str = "unknown or unsupported DHCP or DNS setting";

/// A non-empty line of an export.
#[derive(Copy, Clone, Default)]
pub(crate) struct ExportLine<'a> {
    /// The 1-based line number.
    pub number: u32,
    /// The line without leading or trailing whitespace.
    pub text: &'a str,
    /// Whether the line started with a space or a tab.
    pub is_indented: bool,
}

/// The reason why a line produced no fact, or only an uncertain one.
#[derive(Copy, Clone)]
pub(crate) struct LineIssue(ExportWarningKind, &'static str);

/// The result of parsing a line or a field.
pub(crate) type LineResult<T = ()> = Result<T, LineIssue>;

/// Returns the non-empty lines of `text`. Byte order marks are stripped from every line, because
/// concatenated files have them in the middle.
pub(crate) fn lines(text: &str) -> impl Iterator<Item = ExportLine<'_>> {
    let all = text.lines().zip(1..).map(|(text, number)| ExportLine {
        number,
        text: text.trim_start_matches('\u{FEFF}').trim(),
        is_indented: text.starts_with([' ', '\t']),
    });
    all.filter(|line| !line.text.is_empty())
}

/// Returns the index of the first server that `is_wanted` accepts. If there is none, appends the
/// server that `new` creates and returns its index.
pub(crate) fn find_or_insert<T>(
    servers: &mut Vec<T>,
    is_wanted: impl Fn(&T) -> bool,
    new: impl FnOnce() -> T,
) -> LineResult<usize> {
    if let Some(place) = servers.iter().position(is_wanted) {
        return Ok(place);
    } else if servers.len() == SERVERS_MAX {
        return Err("too many servers".into());
    }
    servers.push(new());
    Ok(servers.len() - 1)
}

impl LineIssue {
    /// The issue for a setting that is known not to affect name resolution, and is only counted.
    pub(crate) const IRRELEVANT: LineIssue = LineIssue::left_out(NOT_RELEVANT);
    /// The issue for a DHCP or DNS setting that is neither imported nor known to be harmless.
    pub(crate) const UNSUPPORTED: LineIssue =
        LineIssue(ExportWarningKind::NotUnderstood, UNSUPPORTED);
    /// The issue for a setting that makes a DHCP server register its clients in DNS.
    pub(crate) const DNS_UPDATES: LineIssue = LineIssue::warning(
        "the DHCP server registers its clients in DNS; this setting is not imported",
    );
    /// The issue for a list of servers with a loopback address whose host the file does not show.
    pub(crate) const LOOPBACK: LineIssue = LineIssue::warning(
        "the setting has a loopback address and is not imported; use the server's own",
    );
    /// The issue for a line that includes another file.
    pub(crate) const INCLUDE: LineIssue =
        LineIssue::warning("included files are not read; put their text in place of this line");

    pub(crate) const fn guessed(why: &'static str) -> LineIssue {
        LineIssue(ExportWarningKind::Guessed, why)
    }

    pub(crate) const fn warning(why: &'static str) -> LineIssue {
        LineIssue(ExportWarningKind::Warning, why)
    }

    pub(crate) const fn notice(why: &'static str) -> LineIssue {
        LineIssue(ExportWarningKind::Notice, why)
    }

    pub(crate) const fn left_out(why: &'static str) -> LineIssue {
        LineIssue(ExportWarningKind::LeftOut, why)
    }

    /// Returns the warning about the line `at`, without a quote.
    pub(crate) fn at(self, at: Citation) -> ExportWarning {
        ExportWarning { at, kind: self.0, why: self.1, text: String::new() }
    }
}

impl From<&'static str> for LineIssue {
    /// Creates a "not understood" issue with the given reason.
    fn from(why: &'static str) -> LineIssue {
        LineIssue(ExportWarningKind::NotUnderstood, why)
    }
}

impl Export {
    /// Calls `read` for every line that is not a comment, and records the issues it returns as
    /// warnings.
    pub(crate) fn each_line<'a>(
        &mut self,
        text: &'a str,
        comments: &[char],
        mut read: impl FnMut(ExportLine<'a>, &mut Export) -> LineResult,
    ) {
        for line in lines(text).filter(|line| !line.text.starts_with(comments)) {
            let outcome = read(line, self);
            self.ok_or_warn(line, outcome);
        }
    }

    /// Returns the value of `outcome`, or records its issue as a warning and returns `None`.
    pub(crate) fn ok_or_warn<T>(&mut self, line: ExportLine, outcome: LineResult<T>) -> Option<T> {
        outcome.map_err(|issue| self.warn(line, issue)).ok()
    }

    /// Records a warning about `line`. The warning [quotes](safe_quote) the line only if the line was
    /// understood and concerns name resolution.
    pub(crate) fn warn(&mut self, line: ExportLine, LineIssue(kind, why): LineIssue) {
        let is_understood =
            !matches!(kind, ExportWarningKind::NotUnderstood | ExportWarningKind::LeftOut);
        let text = if is_understood { safe_quote(line.text) } else { String::new() };
        self.warnings.push(ExportWarning { at: self.cite(line), kind, why, text });
    }

    pub(crate) fn warn_on_file(&mut self, issue: LineIssue) {
        self.warn(ExportLine::default(), issue);
    }

    pub(crate) fn cite(&self, line: ExportLine) -> Citation {
        Citation { file: self.file.clone(), line: line.number }
    }

    /// Returns the file name without directories, in lower case.
    pub(crate) fn base_name(&self) -> String {
        self.file.rsplit(['/', '\\']).next().unwrap_or_default().to_lowercase()
    }

    /// Adds a WINS record to the export, after removing any addresses that cannot belong to a host,
    /// such as 0.0.0.0 and 127.0.1.1.
    pub(crate) fn add_record(&mut self, mut record: RecordFact) -> LineResult {
        record.addresses.retain(|&own| is_usable(own));
        let is_held = record.kind.has_single_holder() && record.state == RecordState::Active;
        if is_held && record.addresses.is_empty() {
            return Err("the record has no valid host address".into());
        }
        if record.kind == NameKind::Unique && record.addresses.len() > 1 {
            record.kind = NameKind::Multihomed;
        }
        self.records.push(record);
        Ok(())
    }

    /// Returns the index of a WINS server in `servers`, adding it if necessary. If `machine` is
    /// `None`, the server is the host that the file came from.
    pub(crate) fn wins_server(
        &mut self,
        line: ExportLine,
        machine: Option<&MachineRef>,
    ) -> LineResult<usize> {
        let (name, address) = match machine {
            Some(MachineRef::Address(address)) => (None, Some(*address)),
            other => (other.cloned().and_then(MachineRef::name), None),
        };
        let at = self.cite(line);
        let is_wanted = |known: &WinsServerFact| match address {
            Some(_) => known.address == address,
            None => known.name == name && (name.is_some() || known.address.is_none()),
        };
        let new = || WinsServerFact { at, name: name.clone(), address, ..Default::default() };
        find_or_insert(&mut self.servers, is_wanted, new)
    }
}

impl WinsServerFact {
    /// Returns a partner's entry, adding it if necessary, and marks it as a pull or push partner as
    /// requested. Existing roles are kept.
    pub(crate) fn partner(
        &mut self,
        at: Citation,
        partner: MachineRef,
        (pull, push): (bool, bool),
    ) -> LineResult<&mut PartnerFact> {
        let new = || PartnerFact { at, partner: partner.clone(), pull: None, push: None };
        let place = find_or_insert(&mut self.partners, |known| known.partner == partner, new)?;
        let entry = &mut self.partners[place];
        if pull {
            entry.pull.get_or_insert_default();
        }
        if push {
            entry.push.get_or_insert_default();
        }
        Ok(entry)
    }
}
