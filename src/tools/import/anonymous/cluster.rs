//! Anonymizes the facts about a failover cluster.

use super::{Anonymize, Anonymizer};
use crate::facts::{ClusterObject, ObjectName, PropertyValue};
use std::net::Ipv4Addr;

/// The names that Windows gives to the same objects in every cluster, without a trailing number.
const WELL_KNOWN: [&str; 8] = [
    "Available Storage",
    "Cloud Witness",
    "Cluster Disk",
    "Cluster Group",
    "Cluster IP Address",
    "Cluster Name",
    "Cluster Network",
    "File Share Witness",
];

impl Anonymize for ClusterObject {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        // A wide subnet must move as a whole. Its address is replaced below, with the other facts.
        self.subnet().hide(anonymizer);
        let ClusterObject { at, name, facts } = self;
        at.hide(anonymizer);
        name.hide(anonymizer);
        facts.hide(anonymizer);
    }
}

impl Anonymize for PropertyValue {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        match self {
            PropertyValue::Address(address) => address.hide(anonymizer),
            PropertyValue::Names(names) => names.hide(anonymizer),
            PropertyValue::Dependencies(names) => names.hide(anonymizer),
            PropertyValue::Number(_) | PropertyValue::Keyword(_) => {}
        }
    }
}

/// Replaces each word on its own, so that a group's name stays recognizable in those of its resources.
/// An address in a name, as in `Sales_10.1.0.50`, is replaced like any other address.
impl Anonymize for ObjectName {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        if WELL_KNOWN.contains(&self.0.trim_end_matches(|c: char| c.is_ascii_digit()).trim_end()) {
            return;
        }
        let is_in_word = |letter: char| letter.is_alphanumeric() || letter == '.';
        let mut hidden = String::new();
        for piece in self.0.split_inclusive(|letter| !is_in_word(letter)) {
            let word = piece.trim_end_matches(|letter| !is_in_word(letter));
            if let Ok(mut address) = word.parse::<Ipv4Addr>() {
                address.hide(anonymizer);
                hidden += &address.to_string();
            } else {
                // The digits of a word with dots may be a part of an address that was cut off or run in.
                let mut word = if word.contains('.') {
                    word.replace(|c: char| c.is_ascii_digit(), "0")
                } else {
                    word.into()
                };
                word.hide(anonymizer);
                hidden += &word;
            }
            hidden += &piece[word.len()..];
        }
        self.0 = hidden;
    }
}
