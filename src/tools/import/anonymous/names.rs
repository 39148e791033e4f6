//! Replaces the words in names with invented ones.
//!
//! A name keeps its length, punctuation, case and trailing number, so a numbered series of hosts
//! stays a series, and a name that was too long or invalid for DNS remains so. Replacements are
//! drawn in order of first appearance and not derived from the originals, so a guess cannot be
//! verified against them.

use winstorm_base::{RngFactory, RngStream, SortedMap, SortedSet};
use winstorm_wire::CodePage;

/// Names that have the same meaning in every network and are kept.
const WELL_KNOWN: [&str; 5] =
    ["GLOBALNAMES", "WPAD", "ISATAP", "\x01\x02__MSBROWSE__\x02", "__SAMBA__"];
/// The number of trailing digits that are kept from the last number in a name. A longer number
/// could identify a person.
const DIGITS_KEPT: usize = 4;
/// The number of characters of a host name that its NetBIOS name contains.
const NETBIOS_LEN: usize = 15;
/// The number of random attempts after which the search for a replacement word relaxes one
/// requirement. This is necessary because there are only a few short words.
///
/// After this many attempts, the word need not be pronounceable. After twice as many, it may also
/// be a word that occurs in a real name.
const DRAWS: usize = 50;
/// The maximum number of random attempts to find an unused replacement for a word of non-ASCII
/// letters. After this many attempts, a replacement that is already in use is accepted.
///
/// Replacements can run out only if names contain letters outside the code page.
const FOREIGN_DRAWS_MAX: usize = 10_000;

#[derive(Copy, Clone, PartialEq)]
enum Alphabet {
    Latin,
    Digits,
    Foreign,
}

/// A mapping from upper-case words to their replacements.
pub(super) struct Pseudonyms {
    real: SortedSet<String>,
    given: SortedMap<String, String>,
    taken: SortedSet<String>,
    rng: RngStream,
    pub page: CodePage,
}

impl Pseudonyms {
    pub(super) fn new(page: CodePage) -> Pseudonyms {
        let (real, given, taken) = Default::default();
        Pseudonyms { real, given, taken, page, rng: RngFactory::new(0).stream("anonymous") }
    }

    /// Records the words of a real name, so that none is used as a replacement.
    pub(super) fn learn(&mut self, name: &str) {
        with_words(name, self.page, |word, _| {
            self.real.insert(word.clone());
            word
        });
    }

    /// Returns the pseudonym for `name`.
    pub(super) fn of(&mut self, name: &str) -> String {
        with_words(name, self.page, |word, alphabet| {
            if let Some(given) = self.given.get(&word) {
                return given.clone();
            }
            let new = self.draw(word.chars().count(), alphabet);
            self.given.insert(word, new.clone());
            new
        })
    }

    fn draw(&mut self, length: usize, alphabet: Alphabet) -> String {
        let all = alphabet.letters(self.page);
        let spoken = ["BDFGKLMNPRSTVZ", "AEIOU"];
        let spoken = spoken.map(|letters| letters.chars().collect::<Vec<_>>());
        let mut draws = 0;
        loop {
            let is_spoken = alphabet == Alphabet::Latin && draws < DRAWS;
            let letter = |place: usize| {
                let letters = if is_spoken { &spoken[place % 2] } else { &all };
                letters[self.rng.below(letters.len() as u64) as usize]
            };
            let word: String = (0..length).map(letter).collect();
            let will_do = draws > 2 * DRAWS || !self.real.contains(&word);
            let must_do = alphabet == Alphabet::Foreign && draws > FOREIGN_DRAWS_MAX;
            if will_do && self.taken.insert(word.clone()) || must_do {
                return word;
            }
            draws += 1;
        }
    }
}

impl Alphabet {
    fn of(letter: char) -> Option<Alphabet> {
        match letter {
            '0'..='9' => Some(Alphabet::Digits),
            'A'..='Z' | 'a'..='z' => Some(Alphabet::Latin),
            _ => letter.is_alphanumeric().then_some(Alphabet::Foreign),
        }
    }

    /// Returns the alphabet's upper-case letters.
    fn letters(self, page: CodePage) -> Vec<char> {
        let all = (0..=u8::MAX).filter_map(|byte| page.decode(byte));
        let all: Vec<char> =
            all.filter(|&c| Alphabet::of(c) == Some(self) && capital(c, page) == c).collect();
        if all.is_empty() { Alphabet::Latin.letters(page) } else { all }
    }
}

fn capital(letter: char, page: CodePage) -> char {
    page.encode(letter).and_then(|byte| page.decode(page.to_uppercase(byte))).unwrap_or(letter)
}

/// Returns `name` with each identifying word passed through `replace`.
fn with_words(
    name: &str,
    page: CodePage,
    mut replace: impl FnMut(String, Alphabet) -> String,
) -> String {
    let labels = name.split('.').map(|label| {
        if WELL_KNOWN.iter().any(|known| known.eq_ignore_ascii_case(label.trim_end())) {
            return label.to_string();
        }
        let letters: Vec<char> = label.chars().collect();
        letters.chunks(NETBIOS_LEN).map(|part| part_with_words(part, page, &mut replace)).collect()
    });
    labels.collect::<Vec<String>>().join(".")
}

fn part_with_words(
    part: &[char],
    page: CodePage,
    replace: &mut impl FnMut(String, Alphabet) -> String,
) -> String {
    let runs: Vec<&[char]> = part.chunk_by(|a, b| Alphabet::of(*a) == Alphabet::of(*b)).collect();
    let has_letters = part.iter().any(|letter| letter.is_alphabetic());
    let number = runs.iter().rposition(|run| has_letters && run[0].is_ascii_digit());
    let mut new = String::new();
    for (place, run) in runs.into_iter().enumerate() {
        let kept = if number == Some(place) { DIGITS_KEPT } else { 0 };
        let (word, kept) = run.split_at(run.len().saturating_sub(kept));
        let Some(alphabet) = word.first().and_then(|&first| Alphabet::of(first)) else {
            new.extend(run);
            continue;
        };
        let other = replace(word.iter().map(|&letter| capital(letter, page)).collect(), alphabet);
        let cased = |(new, old): (char, &char)| {
            if old.is_lowercase() { new.to_ascii_lowercase() } else { new }
        };
        new.extend(other.chars().zip(word).map(cased).chain(kept.iter().copied()));
    }
    new
}
