//! The decoded fields of a packet, for a view like Wireshark's packet details.

use std::fmt::{Display, LowerHex};
use winstorm_base::figures::pluralize;
use winstorm_wire::{NetbiosName, ScopeId};

/// The decoded fields of a packet, as a tree that is flattened in display order.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct PacketFields {
    /// The rows, as `(nesting depth, field name, value)`. Each protocol layer starts with a heading
    /// at depth 0. The value is empty if and only if the row is a heading.
    pub rows: Vec<(u8, String, String)>,
}

impl PacketFields {
    /// The maximum number of items that [`list`](Self::list) shows.
    pub const LIST_MAX: usize = 16;

    /// Adds a heading at `depth`. The fields that follow are nested one level below the heading.
    pub fn heading(&mut self, depth: u8, title: impl Display) -> &mut Self {
        self.rows.push((depth, title.to_string(), String::new()));
        self
    }

    /// Adds a field under the latest heading. An empty `value` is shown as `(none)`.
    pub fn field(&mut self, name: &str, value: impl Display) -> &mut Self {
        let value = value.to_string();
        let value = if value.is_empty() { "(none)".into() } else { value };
        self.rows.push((self.depth(), name.into(), value));
        self
    }

    /// Adds a number in hexadecimal, padded to the width of its type: `0x002a`.
    pub fn hex<T: LowerHex>(&mut self, name: &str, value: T) -> &mut Self {
        self.field(name, padded_hex(value))
    }

    /// Adds a length in bytes: `50 bytes`.
    pub fn length(&mut self, name: &str, bytes: usize) -> &mut Self {
        self.field(name, pluralize(bytes as u64, "byte"))
    }

    /// Adds a NetBIOS name, followed by its scope if it has one: `FILES<20>.CORP`.
    pub fn netbios_name(&mut self, name: &str, value: &NetbiosName, scope: &ScopeId) -> &mut Self {
        let dot = if scope.is_none() { "" } else { "." };
        self.field(name, format!("{value}{dot}{}", scope.text()))
    }

    /// Adds a code with its meaning, given `(code, meaning)` pairs: `release (6)` or `unknown (4)`.
    pub fn code<T>(&mut self, name: &str, code: T, meanings: &[(T, &str)]) -> &mut Self
    where
        T: PartialEq + Display,
    {
        let found = meanings.iter().find(|(known, _)| *known == code);
        let meaning = found.map_or("unknown", |&(_, meaning)| meaning);
        self.field(name, format!("{meaning} ({code})"))
    }

    /// Adds a bit field with the flags that are set, given `(mask, meaning)` pairs:
    /// `0x12 (SYN, ACK)`.
    pub fn flags<T>(&mut self, name: &str, bits: T, meanings: &[(T, &str)]) -> &mut Self
    where
        T: Copy + Into<u32> + LowerHex,
    {
        let set = meanings.iter().filter(|&&(mask, _)| bits.into() & mask.into() != 0);
        match Vec::from_iter(set.map(|&(_, meaning)| meaning)).join(", ").as_str() {
            "" => self.hex(name, bits),
            words => self.field(name, format!("{} ({words})", padded_hex(bits))),
        }
    }

    /// Calls `add` for the first [`LIST_MAX`](Self::LIST_MAX) items, and then adds a field with the
    /// number of items left out, if any.
    pub fn list<T>(
        &mut self,
        items: impl IntoIterator<Item = T>,
        mut add: impl FnMut(&mut Self, T) -> &mut Self,
    ) -> &mut Self {
        let depth = self.depth();
        let mut items = items.into_iter().fuse();
        for item in items.by_ref().take(Self::LIST_MAX) {
            add(self, item);
        }
        if let left @ 1.. = items.count() {
            self.rows.push((depth, "Not shown".into(), format!("{left} more")));
        }
        self
    }

    /// Returns the depth of the next field.
    fn depth(&self) -> u8 {
        self.rows
            .last()
            .map_or(0, |(depth, _, value)| depth.saturating_add(value.is_empty().into()))
    }
}

fn padded_hex<T: LowerHex>(value: T) -> String {
    format!("0x{value:0digits$x}", digits = 2 * size_of::<T>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_list_counts_omitted_items_at_its_own_depth() {
        let mut fields = PacketFields::default();
        fields.heading(0, "List").list(0..20, |out, item| out.heading(1, item).field("Text", ""));
        assert_eq!(fields.rows[32], (2, "Text".into(), "(none)".into()));
        assert_eq!(fields.rows[33..], [(1, "Not shown".into(), "4 more".into())]);
    }
}
