//! Builds an LMHOSTS table from the text of a file and of the files that it includes.

use super::run::MappingRun;
use super::table::{FileServer, Lmhosts, LmhostsPart};
use crate::machines::wire::lmhosts::{LMHOSTS_LINES_MAX, LmhostsLine, read_lines};
use std::net::Ipv4Addr;
use winstorm_base::SortedMap;
use winstorm_wire::{CodePage, NetbiosName, Suffix};

/// The maximum number of files that loading one LMHOSTS table may try to open. The limit is
/// generous, since real sites have only a handful of files.
const FILES_MAX: usize = 64;

/// The name and contents of an LMHOSTS file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LmhostsFile {
    /// The file's name. The same file must always have the same name, whichever path is used to
    /// include it, so that include cycles can be detected.
    pub name: String,
    /// The file's contents.
    pub text: Vec<u8>,
}

/// An invalid line that was left out of a table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LmhostsLineError {
    /// The name of the file that contains the line.
    pub file: String,
    /// The line number, counted from 1.
    pub line: u32,
    /// A description of the problem.
    pub message: String,
}

impl Lmhosts {
    /// Builds the table for `file`. `open` returns the file for an `#INCLUDE` path, or an error
    /// message.
    ///
    /// Unusable lines, including `#INCLUDE` cycles, are left out of the table and returned as
    /// errors.
    pub fn load(
        file: &LmhostsFile,
        page: CodePage,
        open: impl FnMut(&str) -> Result<LmhostsFile, String>,
    ) -> (Lmhosts, Vec<LmhostsLineError>) {
        let mut loader = LmhostsLoader {
            open,
            page,
            include_stack: Vec::new(),
            files: 1,
            lines: 0,
            preloaded: SortedMap::new(),
            errors: Vec::new(),
        };
        (loader.table(file), loader.errors)
    }
}

struct LmhostsLoader<F> {
    open: F,
    page: CodePage,
    /// The stack of files being read, outermost first.
    include_stack: Vec<String>,
    files: usize,
    /// Total number of lines read from all files.
    lines: usize,
    /// The `#PRE` mappings read so far.
    preloaded: SortedMap<NetbiosName, Ipv4Addr>,
    errors: Vec<LmhostsLineError>,
}

impl<F: FnMut(&str) -> Result<LmhostsFile, String>> LmhostsLoader<F> {
    fn table(&mut self, file: &LmhostsFile) -> Lmhosts {
        let error_at = |line, message| LmhostsLineError { file: file.name.clone(), line, message };
        let lines = read_lines(&file.text, self.page).unwrap_or_else(|error| {
            self.errors.push(error_at(error.line, error.kind.to_string()));
            Vec::new()
        });
        self.lines += lines.len();
        self.include_stack.push(file.name.clone());
        let mut parts = Vec::new();
        let mut block = None;
        for (line, read) in lines {
            let read = read.map_err(|skip| skip.reason());
            if let Err(message) = read.and_then(|read| self.add(line, read, &mut parts, &mut block))
            {
                self.errors.push(error_at(line, message));
            }
        }
        self.errors.extend(
            block.map(|(line, _)| error_at(line, "this block has no #END_ALTERNATE".into())),
        );
        self.include_stack.pop();
        Lmhosts(parts)
    }

    /// Adds the parsed line `read` to `parts`.
    ///
    /// `block` is `Some` while a `#BEGIN_ALTERNATE` block is open. It then holds the line number at
    /// which the block began, and the block's index in `parts`.
    fn add(
        &mut self,
        line: u32,
        read: LmhostsLine,
        parts: &mut Vec<LmhostsPart>,
        block: &mut Option<(u32, usize)>,
    ) -> Result<(), String> {
        match read {
            LmhostsLine::Mapping(mapping) => {
                if mapping.keywords.preload {
                    self.preloaded.insert(mapping.name, mapping.address);
                }
                if !matches!(parts.last(), Some(LmhostsPart::Mappings(_))) {
                    parts.push(LmhostsPart::Mappings(MappingRun::default()));
                }
                if let Some(LmhostsPart::Mappings(run)) = parts.last_mut() {
                    run.push(mapping);
                }
            }
            LmhostsLine::Include(path) => {
                let file = (self.server_of(&path)?, self.include(&path)?);
                match block.map(|(_, place)| &mut parts[place]) {
                    Some(LmhostsPart::Alternates(files)) => files.push(file),
                    _ => parts.push(LmhostsPart::Alternates(vec![file])),
                }
            }
            LmhostsLine::BeginAlternate if block.is_some() => {
                return Err("the previous block has no #END_ALTERNATE".into());
            }
            LmhostsLine::BeginAlternate => {
                *block = Some((line, parts.len()));
                parts.push(LmhostsPart::Alternates(Vec::new()));
            }
            LmhostsLine::EndAlternate => {
                _ = block.take().ok_or("#END_ALTERNATE has no matching #BEGIN_ALTERNATE")?
            }
        }
        Ok(())
    }

    fn include(&mut self, path: &str) -> Result<Lmhosts, String> {
        if path.is_empty() {
            return Err("#INCLUDE needs the path of a file".into());
        }
        if self.files >= FILES_MAX {
            return Err(format!("the LMHOSTS table includes more than {FILES_MAX} files"));
        }
        if self.lines > LMHOSTS_LINES_MAX {
            return Err(format!(
                "the LMHOSTS table already has more than {LMHOSTS_LINES_MAX} lines"
            ));
        }
        self.files += 1;
        let file = (self.open)(path)?;
        if let Some(first) = self.include_stack.iter().position(|name| *name == file.name) {
            let cycle = self.include_stack[first..].join("` includes `");
            return Err(format!("circular #INCLUDE: `{cycle}` includes `{}`", file.name));
        }
        Ok(self.table(&file))
    }

    /// Returns the server of a UNC path such as `\\PDC\public\lmhosts`, or `None` for a local path.
    fn server_of(&self, path: &str) -> Result<Option<FileServer>, String> {
        let Some(rest) = path.strip_prefix(r"\\") else { return Ok(None) };
        let server = rest.split_once('\\').map_or(rest, |(server, _)| server);
        let name = NetbiosName::new_in(server, Suffix::SERVER, self.page)
            .map_err(|why| why.to_string())?;
        match self.preloaded.get(&name) {
            Some(&address) => Ok(Some((name, address))),
            None => Err(format!("the server `{server}` needs a line with #PRE above its #INCLUDE")),
        }
    }
}
