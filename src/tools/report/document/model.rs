//! The parts of a document, and the methods that append them.

use crate::format::grouped;
use crate::style::{Paint, verdict_paint, verdict_word};
use winstorm_scenario::metrics::Verdict;

/// A report: a title line, an opening without a heading, and sections.
#[derive(Default)]
pub(crate) struct Document {
    /// The verdict, `DONE` if there is nothing to judge, or `None` if the document only describes a state.
    pub(super) verdict: Option<Text>,
    pub(super) title: String,
    /// The answers with which the report opens.
    pub(super) headlines: Vec<String>,
    /// Short statements of what was run.
    pub(super) facts: Vec<String>,
    pub(super) opening: Vec<Block>,
    pub(super) sections: Vec<Section>,
    /// Whether the sections that are added from now on are folded.
    folds: bool,
}

pub(super) struct Section {
    /// The heading in lowercase, or nothing for blocks that only stand apart.
    pub title: String,
    /// The text after the title, which the navigation of a page leaves out.
    pub remark: String,
    /// Whether a page shows only the heading until the reader opens it.
    pub is_folded: bool,
    pub blocks: Vec<Block>,
}

pub(super) enum Block {
    Paragraph(Text),
    /// Rows without column headings. The last cell of a row is its text, and the others label it.
    List(Vec<Row>),
    Table {
        columns: Vec<Column>,
        rows: Vec<Row>,
    },
    /// Lines that are shown as they are.
    Lines(String),
    /// A table of short cells, which a page shades in their paint. The first column names the rows.
    Matrix {
        columns: Vec<Column>,
        rows: Vec<Row>,
    },
    /// Escaped HTML for what only a page can show, such as a chart.
    Markup(String),
}

/// The text of a paragraph or a cell.
#[derive(Clone, Default)]
pub(crate) struct Text {
    pub text: String,
    pub paint: Option<Paint>,
    pub kind: TextKind,
}

#[derive(Clone, Default, PartialEq)]
pub(crate) enum TextKind {
    #[default]
    Prose,
    /// A command, a path or a stored value. It is never wrapped, so that it can be pasted or searched for.
    Code,
    /// The path of a file beside the page.
    File,
    /// A text that links to a time, in seconds, in the message diagram of a page.
    Time(f64),
    /// The same for the period of a fault. `hosts` has the indices of the first affected hosts.
    Fault { from: f64, until: f64, hosts: Vec<u32> },
    /// A cell of a heat map, from 0 for the lowest value to 1 for the highest.
    Heat(f64),
}

#[derive(Clone, Default)]
pub(crate) struct Row {
    /// The cells, of which a row may have fewer than its table has columns.
    pub cells: Vec<Text>,
    /// Statements that are shown under the row.
    pub notes: Vec<String>,
    /// The number of levels by which the first cell is indented.
    pub depth: usize,
}

#[derive(Clone)]
pub(crate) struct Column {
    pub title: String,
    /// Whether the cells are figures, which are aligned to the right and not wrapped.
    pub is_numeric: bool,
    /// A narrow terminal drops the columns with the lowest priority first, and never one without any.
    pub priority: Option<u8>,
}

/// Creates a [`Row`] from anything that converts to [`Text`].
macro_rules! row {
    ($($cell:expr),* $(,)?) => {
        $crate::document::Row::new([$($crate::document::Text::from($cell)),*])
    };
}
pub(crate) use row;

/// A picture on a page.
pub(crate) struct Figure<'a> {
    pub svg: &'a str,
    /// The full width in pixels.
    pub width: u32,
}

impl Document {
    pub(crate) fn new(verdict: Option<Verdict>, title: &str, facts: Vec<String>) -> Document {
        let verdict = verdict.map_or(Paint::Strong.text("DONE"), Text::from);
        Document { verdict: Some(verdict), ..Document::without_verdict(title, facts) }
    }

    pub(crate) fn without_verdict(title: &str, facts: Vec<String>) -> Document {
        Document { title: title.into(), facts, ..Document::default() }
    }

    /// Starts a section, to which the following blocks belong.
    pub(crate) fn section(&mut self, title: &str) {
        self.section_with(title, "");
    }

    /// Starts a section with the heading `title: remark`.
    pub(crate) fn section_with(&mut self, title: &str, remark: &str) {
        let (title, remark) = (title.into(), remark.into());
        self.sections.push(Section { title, remark, is_folded: self.folds, blocks: Vec::new() });
    }

    /// Sets the following blocks apart, without a heading.
    pub(crate) fn gap(&mut self) {
        self.section("");
    }

    /// Sets whether a page folds the following sections.
    pub(crate) fn fold(&mut self, folds: bool) {
        self.folds = folds;
    }

    pub(crate) fn headline(&mut self, text: String) {
        self.headlines.push(text);
    }

    pub(crate) fn paragraph(&mut self, text: impl Into<Text>) {
        self.push(Block::Paragraph(text.into()));
    }

    pub(crate) fn lines(&mut self, text: &str) {
        self.push(Block::Lines(text.into()));
    }

    /// Appends a row to the list that ends the document, or starts a list.
    pub(crate) fn item(&mut self, row: Row) {
        match self.blocks().last_mut() {
            Some(Block::List(rows)) => rows.push(row),
            _ => self.push(Block::List(vec![row])),
        }
    }

    /// Appends a list item that has a dimmed label.
    pub(crate) fn labelled(&mut self, label: &str, text: impl Into<Text>) {
        self.item(row![Paint::Dim.text(label), text.into()]);
    }

    /// Appends a list that is not aligned with the one before it, unless it has no rows.
    pub(crate) fn list(&mut self, rows: Vec<Row>) {
        if !rows.is_empty() {
            self.push(Block::List(rows));
        }
    }

    /// Appends a table, unless it has no rows. Columns without any content are left out.
    pub(crate) fn table(&mut self, mut columns: Vec<Column>, mut rows: Vec<Row>) {
        for row in &mut rows {
            assert!(row.cells.len() <= columns.len(), "every cell has a column");
            row.cells.resize(columns.len(), Text::default());
        }
        for index in (0..columns.len()).rev() {
            if rows.iter().all(|row| row.cells[index].text.is_empty()) {
                remove_column(&mut columns, &mut rows, index);
            }
        }
        if !columns.is_empty() {
            self.push(Block::Table { columns, rows });
        }
    }

    /// Appends a line such as `and 3 more`, followed by `rest`, if only `shown` of `all` items are listed.
    pub(crate) fn more(&mut self, all: usize, shown: usize, rest: &str) {
        if all > shown {
            self.paragraph(format!("and {} more{rest}", grouped((all - shown) as u64)));
        }
    }

    /// Appends a matrix. Each row has its name, and then a cell for each of `headings`.
    pub(crate) fn matrix(&mut self, headings: &[&str], rows: Vec<Row>) {
        let columns = Column::all(&[""], headings);
        assert!(rows.iter().all(|row| row.cells.len() == columns.len()), "a matrix has no gaps");
        self.push(Block::Matrix { columns, rows });
    }

    /// Appends HTML in which the caller has escaped all text. Only a page shows it.
    pub(crate) fn markup(&mut self, html: &str) {
        self.push(Block::Markup(html.into()));
    }

    /// Appends pictures. Only a page shows them.
    pub(crate) fn figures(&mut self, figures: &[Figure<'_>]) {
        for figure in figures {
            self.markup(&super::html::figure(figure));
        }
    }

    /// Returns the sections that have any content.
    pub(super) fn filled_sections(&self) -> impl Iterator<Item = &Section> {
        self.sections
            .iter()
            .filter(|section| !section.blocks.is_empty() || !section.remark.is_empty())
    }

    fn push(&mut self, block: Block) {
        self.blocks().push(block);
    }

    fn blocks(&mut self) -> &mut Vec<Block> {
        self.sections.last_mut().map_or(&mut self.opening, |section| &mut section.blocks)
    }
}

impl Section {
    pub(super) fn heading(&self) -> String {
        if self.remark.is_empty() {
            self.title.clone()
        } else {
            format!("{}: {}", self.title, self.remark)
        }
    }
}

impl Text {
    pub(crate) fn of_kind(kind: TextKind, text: impl Into<String>) -> Text {
        Text { text: text.into(), paint: None, kind }
    }

    pub(crate) fn code(text: impl Into<String>) -> Text {
        Text::of_kind(TextKind::Code, text)
    }
}

impl Paint {
    /// Returns prose in this paint.
    pub(crate) fn text(self, text: impl Into<String>) -> Text {
        Text { text: text.into(), paint: Some(self), kind: TextKind::Prose }
    }
}

impl From<String> for Text {
    fn from(text: String) -> Text {
        Text::of_kind(TextKind::Prose, text)
    }
}

impl<T: AsRef<str> + ?Sized> From<&T> for Text {
    fn from(text: &T) -> Text {
        Text::of_kind(TextKind::Prose, text.as_ref())
    }
}

impl From<Verdict> for Text {
    fn from(verdict: Verdict) -> Text {
        verdict_paint(verdict).text(verdict_word(verdict))
    }
}

impl Row {
    pub(crate) fn new(cells: impl IntoIterator<Item = impl Into<Text>>) -> Row {
        Row::default().and(cells)
    }

    /// Appends further cells.
    pub(crate) fn and(mut self, cells: impl IntoIterator<Item = impl Into<Text>>) -> Row {
        self.cells.extend(cells.into_iter().map(Into::into));
        self
    }

    pub(crate) fn with_notes(self, notes: Vec<String>) -> Row {
        Row { notes, ..self }
    }
}

impl Column {
    pub(crate) fn text(title: &str) -> Column {
        Column { title: title.into(), is_numeric: false, priority: None }
    }

    pub(crate) fn number(title: &str) -> Column {
        Column { is_numeric: true, ..Column::text(title) }
    }

    /// Creates a numeric column that a narrow terminal may drop.
    pub(crate) fn optional(title: &str, priority: u8) -> Column {
        Column { priority: Some(priority), ..Column::number(title) }
    }

    /// Creates columns of text, followed by numeric columns.
    pub(crate) fn all(texts: &[&str], numbers: &[&str]) -> Vec<Column> {
        let texts = texts.iter().copied().map(Column::text);
        texts.chain(numbers.iter().copied().map(Column::number)).collect()
    }
}

pub(super) fn remove_column(columns: &mut Vec<Column>, rows: &mut [Row], index: usize) {
    columns.remove(index);
    for row in rows {
        row.cells.remove(index);
    }
}
