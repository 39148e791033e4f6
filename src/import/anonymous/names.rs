//! Made-up words for the words of names.
//!
//! A name keeps its length, its punctuation, its case and the number that it ends in, so what was a row of
//! machines, too long, or not fit for DNS still is. New words are drawn in the order in which the old ones
//! come up, and are not computed from them: nobody can test a guess against them.

use std::collections::{BTreeMap, BTreeSet};
use winstorm_base::{Stream, Streams};
use winstorm_wire::CodePage;

/// Names that mean the same in every network.
const WELL_KNOWN: [&str; 5] =
    ["GLOBALNAMES", "WPAD", "ISATAP", "\x01\x02__MSBROWSE__\x02", "__SAMBA__"];
/// Digits that stay of a name's last number: more may be the number of a person.
const DIGITS_KEPT: usize = 4;
/// Characters of a host's name that its NetBIOS name has.
const NETBIOS_LEN: usize = 15;
/// Draws before a wish is given up, as short words run out: that it can be spoken, that it is new.
const DRAWS: usize = 50;
/// Draws before a word may be given twice: only letters of no code page can outnumber ours.
const FOREIGN_DRAWS_MAX: usize = 10_000;

#[derive(Copy, Clone, PartialEq)]
enum Alphabet {
    Latin,
    Digits,
    Foreign,
}

/// Words in capitals, and what stands for them.
pub(super) struct Pseudonyms {
    real: BTreeSet<String>,
    given: BTreeMap<String, String>,
    taken: BTreeSet<String>,
    chance: Stream,
}

impl Pseudonyms {
    pub fn new() -> Pseudonyms {
        let (real, given, taken) = Default::default();
        Pseudonyms { real, given, taken, chance: Streams::new(0).stream("anonymous") }
    }

    /// Notes the words of a name, so that none is given to another.
    pub fn learn(&mut self, name: &str) {
        with_words(name, |word, _| {
            self.real.insert(word.clone());
            word
        });
    }

    /// What stands for a name.
    pub fn of(&mut self, name: &str) -> String {
        with_words(name, |word, alphabet| {
            if let Some(given) = self.given.get(&word) {
                return given.clone();
            }
            let new = self.draw(word.chars().count(), alphabet);
            self.given.insert(word, new.clone());
            new
        })
    }

    fn draw(&mut self, length: usize, alphabet: Alphabet) -> String {
        let (all, spoken) = (alphabet.letters(), ["BDFGKLMNPRSTVZ", "AEIOU"]);
        let spoken = spoken.map(|letters| letters.chars().collect::<Vec<_>>());
        let mut draws = 0;
        loop {
            let is_spoken = alphabet == Alphabet::Latin && draws < DRAWS;
            let letter = |place: usize| {
                let letters = if is_spoken { &spoken[place % 2] } else { &all };
                letters[self.chance.below(letters.len() as u64) as usize]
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

    /// Its capitals.
    fn letters(self) -> Vec<char> {
        let all = (0..=u8::MAX).filter_map(|byte| CodePage::current().decode(byte));
        let all: Vec<char> =
            all.filter(|&c| Alphabet::of(c) == Some(self) && capital(c) == c).collect();
        if all.is_empty() { Alphabet::Latin.letters() } else { all }
    }
}

fn capital(letter: char) -> char {
    let page = CodePage::current();
    page.encode(letter).and_then(|byte| page.decode(page.upper(byte))).unwrap_or(letter)
}

/// A name in which `replace` has had each word that must go.
fn with_words(name: &str, mut replace: impl FnMut(String, Alphabet) -> String) -> String {
    let labels = name.split('.').map(|label| {
        if WELL_KNOWN.iter().any(|known| known.eq_ignore_ascii_case(label.trim_end())) {
            return label.to_string();
        }
        let letters: Vec<char> = label.chars().collect();
        letters.chunks(NETBIOS_LEN).map(|part| part_with_words(part, &mut replace)).collect()
    });
    labels.collect::<Vec<String>>().join(".")
}

fn part_with_words(part: &[char], replace: &mut impl FnMut(String, Alphabet) -> String) -> String {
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
        let other = replace(word.iter().copied().map(capital).collect(), alphabet);
        let cased = |(new, old): (char, &char)| {
            if old.is_lowercase() { new.to_ascii_lowercase() } else { new }
        };
        new.extend(other.chars().zip(word).map(cased).chain(kept.iter().copied()));
    }
    new
}
