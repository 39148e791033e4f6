//! The tables of a cluster's scenario. Those that contain a guess are written first.

use super::guesses::{Guess, REPLICAS};
use crate::text::page::{TomlWriter, toml_string};
use std::fmt::Display;
use winstorm_base::{SimDuration, SortedMap, unique_in_order};

/// A TOML table.
#[derive(Clone)]
pub(super) struct Table {
    /// The table's path, without brackets.
    pub path: String,
    lines: Vec<Line>,
    other_values: Vec<OtherValue>,
}

#[derive(Clone)]
struct Line {
    /// A key with its value in TOML, or the words of a comment.
    text: String,
    is_comment: bool,
    guess: Option<Guess>,
}

/// A value that a key has if a guess is wrong. Those with the same guess and condition are one alternative.
#[derive(Clone)]
struct OtherValue {
    guess: Guess,
    condition: String,
    /// The entry of the alternative's table, in TOML.
    entry: String,
}

impl Table {
    pub(super) fn new(path: String) -> Table {
        Table { path, lines: Vec::new(), other_values: Vec::new() }
    }

    /// Adds a key whose `value` is written in TOML.
    pub(super) fn set(&mut self, key: &str, value: impl Display) -> &mut Table {
        self.lines.push(Line { text: format!("{key} = {value}"), is_comment: false, guess: None });
        self
    }

    pub(super) fn string(&mut self, key: &str, value: impl Display) -> &mut Table {
        self.set(key, toml_string(value))
    }

    pub(super) fn duration(&mut self, key: &str, value: SimDuration) -> &mut Table {
        self.string(key, value.to_exact_string())
    }

    pub(super) fn comment(&mut self, text: &str) -> &mut Table {
        self.lines.push(Line { text: text.into(), is_comment: true, guess: None });
        self
    }

    /// Notes that the table leaves keys at their defaults, as `text` describes, and that this is a guess.
    pub(super) fn assume(&mut self, text: &str, guess: Guess) {
        self.comment(text).guessed(guess);
    }

    /// Marks the line that was added last as a guess.
    pub(super) fn guessed(&mut self, guess: Guess) {
        self.guessed_if(true, guess);
    }

    pub(super) fn guessed_if(&mut self, is_guessed: bool, guess: Guess) {
        self.lines.last_mut().expect("a line was added").guess = is_guessed.then_some(guess);
    }

    /// Notes that `key` has `value`, in TOML, if `condition` holds instead of `guess`.
    pub(super) fn otherwise(
        &mut self,
        guess: Guess,
        condition: &str,
        key: &str,
        value: impl Display,
    ) {
        let entry = format!("{} = {value}", toml_string(format_args!("{}.{key}", self.path)));
        self.other_values.push(OtherValue { guess, condition: condition.into(), entry });
    }

    /// Notes that the table lacks `key` if `condition` holds instead of `guess`.
    pub(super) fn otherwise_without(&mut self, guess: Guess, condition: &str, key: &str) {
        let entry = format!("remove = [{}]", toml_string(format_args!("{}.{key}", self.path)));
        self.other_values.push(OtherValue { guess, condition: condition.into(), entry });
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
                if line.is_comment {
                    let mark = if line.guess.is_some() { "guessed: " } else { "" };
                    page.line(format_args!("# {mark}{}", line.text));
                } else {
                    page.line(&line.text);
                    page.mark_guessed(line.guess.map(|guess| guess.what));
                }
            }
        }
    }
}

/// Writes an `[[impact.guess]]` for each guess that has alternatives.
pub(super) fn write_alternatives(tables: &[Table], page: &mut TomlWriter) {
    let all = || tables.iter().flat_map(|table| &table.other_values);
    let mut guesses = unique_in_order(all().map(|value| value.guess));
    // The modes decide whether there is a failover at all.
    guesses.sort_by_key(|&guess| guess != REPLICAS);
    if !guesses.is_empty() {
        page.heading("Other values to try");
        page.comment("Delete an entry once you have checked or corrected its values above.");
    }
    for guess in guesses {
        page.line("\n[[impact.guess]]");
        page.string("unknown", guess.subject);
        page.string("settled_by", guess.settled_by);
        let own = || all().filter(|value| value.guess == guess);
        for condition in unique_in_order(own().map(|value| &value.condition)) {
            page.line(format_args!("[impact.guess.alternatives.{}]", toml_string(condition)));
            for value in own().filter(|value| value.condition == *condition) {
                page.line(&value.entry);
            }
        }
    }
}

/// Returns the distinct guesses in `tables`.
fn guesses_in(tables: &[Table]) -> Vec<Guess> {
    unique_in_order(tables.iter().flat_map(Table::guesses))
}

/// Names the guesses in `tables`: first those that no export shows, and then those that these exports lack.
pub(super) fn describe_guesses(tables: &[Table]) -> Vec<String> {
    let guesses = guesses_in(tables);
    let mut sentences = Vec::new();
    for (is_exported, start) in [(false, "no export shows"), (true, "the collector would show")] {
        let alike = guesses.iter().filter(|guess| guess.command.is_some() == is_exported);
        let unknown = Vec::from_iter(alike.map(|guess| guess.what));
        if !unknown.is_empty() {
            sentences.push(format!("{start}: {}", unknown.join("; ")));
        }
    }
    sentences
}

/// Lists the commands that would settle the guesses in `tables`, each with what it shows.
pub(super) fn missing_commands(tables: &[Table]) -> Vec<String> {
    let mut by_command: SortedMap<&str, Vec<&str>> = SortedMap::new();
    for guess in guesses_in(tables) {
        if let Some(command) = guess.command {
            by_command.entry(command).or_default().push(guess.what);
        }
    }
    by_command
        .iter()
        .map(|(command, unknown)| format!("`{command}`: {}", unknown.join("; ")))
        .collect()
}
