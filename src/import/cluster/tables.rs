//! The tables of a cluster's scenario. Those that contain a guess are written first.

use super::guesses::Guess;
use crate::text::page::{TomlWriter, toml_string};
use std::fmt::Display;
use winstorm_base::{SimDuration, SortedMap, unique_in_order};

/// A TOML table.
#[derive(Clone)]
pub(super) struct Table {
    /// The table's path, without brackets.
    pub path: String,
    lines: Vec<Line>,
}

#[derive(Clone)]
struct Line {
    text: String,
    guess: Option<Guess>,
}

impl Table {
    pub(super) fn new(path: String) -> Table {
        Table { path, lines: Vec::new() }
    }

    /// Adds a key whose `value` is written in TOML.
    pub(super) fn set(&mut self, key: &str, value: impl Display) -> &mut Table {
        self.lines.push(Line { text: format!("{key} = {value}"), guess: None });
        self
    }

    pub(super) fn string(&mut self, key: &str, value: impl Display) -> &mut Table {
        self.set(key, toml_string(value))
    }

    pub(super) fn duration(&mut self, key: &str, value: SimDuration) -> &mut Table {
        self.string(key, value.to_exact_string())
    }

    pub(super) fn comment(&mut self, text: &str) -> &mut Table {
        self.lines.push(Line { text: format!("# {text}"), guess: None });
        self
    }

    /// Marks the line that was added last as a guess.
    pub(super) fn guessed(&mut self, guess: Guess) {
        self.guessed_if(true, guess);
    }

    pub(super) fn guessed_if(&mut self, is_guessed: bool, guess: Guess) {
        self.lines.last_mut().expect("a line was added").guess = is_guessed.then_some(guess);
    }

    /// Returns `true` if the table has a guess that no export could settle.
    pub(super) fn needs_user(&self) -> bool {
        self.guesses().any(|guess| guess.command.is_none())
    }

    fn guesses(&self) -> impl Iterator<Item = Guess> {
        self.lines.iter().filter_map(|line| line.guess)
    }
}

/// Writes the tables with guesses, and then the others. TOML allows a table to follow its subtables.
pub(super) fn write(tables: &[Table], page: &mut TomlWriter) {
    for (title, has_guesses) in [("Guesses to review", true), ("From the exports", false)] {
        let is_in_section = |table: &&Table| {
            !table.lines.is_empty() && table.guesses().next().is_some() == has_guesses
        };
        for (index, table) in tables.iter().filter(is_in_section).enumerate() {
            if index == 0 {
                page.heading(title);
            }
            page.line(format_args!("\n[{}]", table.path));
            for line in &table.lines {
                page.line(&line.text);
                page.mark_guessed(line.guess.map(|guess| guess.what));
            }
        }
    }
}

/// Describes the guesses in `tables`, in one sentence for each way to settle them.
pub(super) fn guesses_in(tables: &[Table]) -> Vec<String> {
    let mut by_command: SortedMap<Option<&str>, Vec<&str>> = SortedMap::new();
    for guess in unique_in_order(tables.iter().flat_map(Table::guesses)) {
        by_command.entry(guess.command).or_default().push(guess.what);
    }
    let describe = |(command, unknown): (Option<&str>, Vec<&str>)| match command {
        Some(command) => format!("{}: add the output of `{command}`", unknown.join("; ")),
        None => format!("no export shows: {}", unknown.join("; ")),
    };
    by_command.into_iter().map(describe).collect()
}
