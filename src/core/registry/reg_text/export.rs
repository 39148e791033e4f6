//! Export of registry subtrees to `.reg` files.

use super::{RegDialect, ansi};
use crate::error::RegistryError;
use crate::key::RegKey;
use crate::path::{HKEY_LOCAL_MACHINE, KeyPath};
use crate::tree::Registry;
use crate::value::{REG_BINARY, Value, is_string_type};
use std::fmt::Write;
use thiserror::Error;

/// Maximum width of a line of hexadecimal bytes, as in the registry editors.
const COLUMNS: usize = 80;
const LINE_END: &str = "\r\n";

/// An error from exporting a subtree.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ExportError {
    /// The key does not exist.
    #[error(transparent)]
    Registry(#[from] RegistryError),
    /// `REGEDIT4` cannot represent the text, because it has a character outside the ANSI code page
    /// or an incomplete character.
    #[error("`{name}` of key `{path}` cannot be written in the ANSI code page; use version 5.00")]
    NotAnsi {
        path: KeyPath,
        /// The name of the value that cannot be written. The name is empty if the problem is in the
        /// key's default value or in the key's path.
        name: String,
    },
}

impl Registry {
    /// Returns the contents of a version 5.00 `.reg` file for the subtree at `key`, or `None` if
    /// the key does not exist.
    pub fn reg_file(&self, key: &KeyPath) -> Option<Vec<u8>> {
        let text = self.export(key, RegDialect::Version5).ok()?;
        Some(RegDialect::Version5.file_bytes(&text))
    }

    /// Exports the subtree at `path` as `.reg` text, in depth-first order and without security
    /// descriptors.
    ///
    /// # Errors
    ///
    /// Fails if the key does not exist or `dialect` cannot represent a name or value.
    pub fn export(&self, path: &KeyPath, dialect: RegDialect) -> Result<String, ExportError> {
        let mut out = String::from(dialect.header());
        out.push_str(LINE_END);
        put_key(&mut out, path, self.existing(path)?, dialect)?;
        Ok(out)
    }
}

fn put_key(
    out: &mut String,
    path: &KeyPath,
    key: &RegKey,
    dialect: RegDialect,
) -> Result<(), ExportError> {
    let not_ansi = |name: &str| {
        let fits = |text: &str| text.encode_utf16().all(|unit| ansi::byte_of(unit).is_some());
        dialect == RegDialect::Regedit4 && !fits(name)
    };
    let refused =
        |name: &str| Err(ExportError::NotAnsi { path: path.clone(), name: name.to_string() });
    if not_ansi(path.as_str()) {
        return refused("");
    }
    let separator = if path.is_root() { "" } else { "\\" };
    out.push_str(LINE_END);
    let _ = write!(out, "[{HKEY_LOCAL_MACHINE}{separator}{}]{LINE_END}", path.as_str());
    for (name, value) in key.values() {
        if not_ansi(name) || value.as_text().is_some_and(not_ansi) {
            return refused(name);
        }
        let start = out.len();
        match name {
            "" => out.push('@'),
            name => put_quoted(out, name),
        }
        out.push('=');
        if !put_data(out, start, value, dialect) {
            return refused(name);
        }
        out.push_str(LINE_END);
    }
    key.keys().try_for_each(|(name, key)| put_key(out, &path.child(name), key, dialect))
}

/// Appends a value's data to the line that begins at `start`. Returns `false` if `dialect` cannot
/// represent the data.
fn put_data(out: &mut String, start: usize, value: &Value, dialect: RegDialect) -> bool {
    match value {
        Value::Sz(text) if !text.chars().any(char::is_control) => put_quoted(out, text),
        Value::Dword(number) => _ = write!(out, "dword:{number:08x}"),
        value => {
            let (kind, mut data) = (value.kind(), value.data());
            if is_string_type(kind) && dialect == RegDialect::Regedit4 {
                let Some(bytes) = ansi_data(&data) else { return false };
                data = bytes;
            }
            match kind {
                REG_BINARY => out.push_str("hex:"),
                kind => _ = write!(out, "hex({kind:x}):"),
            }
            put_bytes(out, start, &data);
        }
    }
    true
}

/// Converts UTF-16 bytes to the ANSI code page, or returns `None` if any code unit has no
/// equivalent.
fn ansi_data(data: &[u8]) -> Option<Vec<u8>> {
    let (units, []) = data.as_chunks() else { return None };
    units.iter().map(|&unit| ansi::byte_of(u16::from_le_bytes(unit))).collect()
}

fn put_bytes(out: &mut String, start: usize, data: &[u8]) {
    let mut column = out[start..].chars().count();
    for (index, byte) in data.iter().enumerate() {
        if index > 0 {
            out.push(',');
            column += 1;
            // Leave room for a byte, its comma and the continuation backslash.
            if column + 4 > COLUMNS {
                let _ = write!(out, "\\{LINE_END}  ");
                column = 2;
            }
        }
        let _ = write!(out, "{byte:02x}");
        column += 2;
    }
}

fn put_quoted(out: &mut String, text: &str) {
    out.extend(["\"", &text.replace('\\', r"\\").replace('"', "\\\""), "\""]);
}
