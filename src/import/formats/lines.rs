//! Numbered lines, and how readers put down what they make of them.

use crate::facts::{
    Cite, Export, ExportRemark, MachineRef, PartnerFact, RecordFact, RemarkKind, WinsServerFact,
};
use winstorm_base::visible;
use winstorm_netbios::wins::{NameKind, RecordState};
use winstorm_wire::is_a_host;

/// Characters of a line that a remark shows.
const QUOTED_MAX: usize = 160;
/// Servers in a file, and partners of one: far more than the largest networks had.
const SERVERS_MAX: usize = 1_000;

/// A line that is not empty.
#[derive(Copy, Clone, Default)]
pub(super) struct ExportLine<'a> {
    /// Counted from 1.
    pub number: u32,
    /// Without blanks at its ends.
    pub text: &'a str,
    /// Whether it began with one.
    pub is_indented: bool,
}

/// Why a line gave no fact, or none that is sure.
#[derive(Copy, Clone)]
pub(super) struct Objection(RemarkKind, &'static str);

/// What a reader makes of a line or a field.
pub(super) type Understood<T = ()> = Result<T, Objection>;

/// The lines that are not empty. Files that were joined have byte order marks in the middle.
pub(super) fn lines(text: &str) -> impl Iterator<Item = ExportLine<'_>> {
    let all = text.lines().zip(1..).map(|(text, number)| ExportLine {
        number,
        text: text.trim_start_matches('\u{FEFF}').trim(),
        is_indented: text.starts_with([' ', '\t']),
    });
    all.filter(|line| !line.text.is_empty())
}

/// The place of the server that `is_it` knows; a `new` one if there is none.
pub(super) fn place_of<T>(
    servers: &mut Vec<T>,
    is_it: impl Fn(&T) -> bool,
    new: impl FnOnce() -> T,
) -> Understood<usize> {
    if let Some(place) = servers.iter().position(is_it) {
        return Ok(place);
    } else if servers.len() == SERVERS_MAX {
        return Err("more servers than any network has".into());
    }
    servers.push(new());
    Ok(servers.len() - 1)
}

impl Objection {
    /// Of most settings of most programs.
    pub const NO_BEARING: Objection = Objection::left_out("no bearing on how names are found");
    /// Of a line that names a further file.
    pub const INCLUDE: Objection =
        Objection::warning("the file that it names is not followed: import that too");

    pub const fn guessed(why: &'static str) -> Objection {
        Objection(RemarkKind::Guessed, why)
    }

    pub const fn warning(why: &'static str) -> Objection {
        Objection(RemarkKind::Warning, why)
    }

    pub const fn left_out(why: &'static str) -> Objection {
        Objection(RemarkKind::LeftOut, why)
    }
}

impl From<&'static str> for Objection {
    /// Not understood, for this reason.
    fn from(why: &'static str) -> Objection {
        Objection(RemarkKind::NotUnderstood, why)
    }
}

impl Export {
    /// Gives every line that is no comment to `read`, and keeps its objections.
    pub(super) fn each_line<'a>(
        &mut self,
        text: &'a str,
        comments: &[char],
        mut read: impl FnMut(ExportLine<'a>, &mut Export) -> Understood,
    ) {
        for line in lines(text).filter(|line| !line.text.starts_with(comments)) {
            let outcome = read(line, self);
            self.note(line, outcome);
        }
    }

    /// The value, or a remark.
    pub(super) fn note<T>(&mut self, line: ExportLine, outcome: Understood<T>) -> Option<T> {
        outcome.map_err(|objection| self.remark(line, objection)).ok()
    }

    pub(super) fn remark(&mut self, line: ExportLine, Objection(kind, why): Objection) {
        let blank = |letter: char| if letter.is_whitespace() { ' ' } else { letter };
        let text: String = line.text.chars().take(QUOTED_MAX).map(blank).collect();
        let text = visible(&text).into_owned();
        self.remarks.push(ExportRemark { at: self.cite(line), kind, why, text });
    }

    pub(super) fn remark_on_file(&mut self, objection: Objection) {
        self.remark(ExportLine::default(), objection);
    }

    pub(super) fn cite(&self, line: ExportLine) -> Cite {
        Cite { file: self.file.clone(), line: line.number }
    }

    /// The file's name without folders, in small letters.
    pub(super) fn base_name(&self) -> String {
        self.file.rsplit(['/', '\\']).next().unwrap_or_default().to_lowercase()
    }

    /// Keeps a record, without the addresses that only fill a place.
    pub(super) fn add_record(&mut self, mut record: RecordFact) -> Understood {
        record.addresses.retain(|&address| is_a_host(address));
        let is_held = record.kind.is_held() && record.state == RecordState::Active;
        if is_held && record.addresses.is_empty() {
            return Err("a record without the address of a host".into());
        }
        if record.kind == NameKind::Unique && record.addresses.len() > 1 {
            record.kind = NameKind::Multihomed;
        }
        self.records.push(record);
        Ok(())
    }

    /// The place of a WINS server in `servers`; without a name, of the machine that the file is from.
    pub(super) fn wins_server(
        &mut self,
        line: ExportLine,
        machine: Option<&MachineRef>,
    ) -> Understood<usize> {
        let (name, address) = match machine {
            Some(MachineRef::Address(address)) => (None, Some(*address)),
            other => (other.cloned().and_then(MachineRef::name), None),
        };
        let at = self.cite(line);
        let is_it = |known: &WinsServerFact| match address {
            Some(_) => known.address == address,
            None => known.name == name && (name.is_some() || known.address.is_none()),
        };
        let new = || WinsServerFact { at, name: name.clone(), address, ..Default::default() };
        place_of(&mut self.servers, is_it, new)
    }
}

impl WinsServerFact {
    /// The entry of a partner, which is now at least pulled from or notified as said.
    pub(super) fn partner(
        &mut self,
        at: Cite,
        partner: MachineRef,
        (pull, push): (bool, bool),
    ) -> Understood<&mut PartnerFact> {
        let new = || PartnerFact { at, partner: partner.clone(), pull: None, push: None };
        let place = place_of(&mut self.partners, |known| known.partner == partner, new)?;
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
