//! `.reg` files, as the registry editors read and write them.
//!
//! ```text
//! Windows Registry Editor Version 5.00
//!
//! ; a comment, on its own line or after a value
//! [HKEY_LOCAL_MACHINE\System\CurrentControlSet\Services\Wins\Parameters]
//! @="the default value"
//! "RefreshInterval"=dword:0007e900
//! "DbFileNm"=hex(2):25,00,57,00,49,00,4e,00,44,00,49,00,52,00,25,00,\
//!   00,00
//! "LogFilePath"=-
//!
//! [-HKEY_LOCAL_MACHINE\Software\Gone]
//! ```
//!
//! The `REGEDIT4` format of NT 4.0 differs only in its encoding. The file is in the ANSI code page
//! (1252 here), as are the bytes of the string types hex(1), hex(2) and hex(7), which are UTF-16 in
//! version 5.00.
//!
//! The parser also accepts the output of other tools: `str(2):"..."` with escapes (Wine) or without
//! (hivexregedit), a hive root with a trailing backslash, an empty value joined to the next value
//! on one line (reged), and numbered control sets, of which `Select\Current` names the current one.
//! Keys under roots that do not configure the host, such as HKEY_CURRENT_USER, are skipped
//! ([`RegFile::skipped_sections`]).
//!
//! A file with errors changes nothing, and every error is reported with its line number. Importing
//! an exported file reproduces the same keys and values. Security descriptors are not part of the
//! format.

mod ansi;
mod export;
mod import;
mod redact;

pub use export::ExportError;
pub use import::{
    REG_ERRORS_MAX, REG_LINES_MAX, RegFile, RegParseError, RegParseErrorKind, SkippedSections,
};
pub use redact::without_skipped_sections;

/// The version of the `.reg` file format.
///
/// The version determines the header line and the character encoding of strings that are written as
/// hexadecimal bytes.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum RegDialect {
    /// The format of NT 4.0.
    Regedit4,
    /// The format of Windows 2000 and later.
    #[default]
    Version5,
}

impl RegDialect {
    /// Returns the first line of a file in this format.
    pub fn header(self) -> &'static str {
        match self {
            RegDialect::Regedit4 => "REGEDIT4",
            RegDialect::Version5 => "Windows Registry Editor Version 5.00",
        }
    }

    /// Encodes `text` as the bytes of a `.reg` file in this format.
    ///
    /// Version 5.00 uses UTF-16 with a byte order mark. `REGEDIT4` uses the ANSI code page, and
    /// writes `?` for any character that the code page lacks.
    pub fn file_bytes(self, text: &str) -> Vec<u8> {
        match self {
            RegDialect::Regedit4 => {
                text.encode_utf16().map(|unit| ansi::byte_of(unit).unwrap_or(b'?')).collect()
            }
            RegDialect::Version5 => {
                let units = std::iter::once(0xFEFF).chain(text.encode_utf16());
                units.flat_map(u16::to_le_bytes).collect()
            }
        }
    }
}

/// Decodes the bytes of a `.reg` file to text, detecting the encoding.
///
/// The bytes are read as UTF-16 if they start with a UTF-16 byte order mark or a two-byte
/// character. Otherwise they are read as UTF-8 if they are valid UTF-8, and as the ANSI code page
/// if they are not.
///
/// Decoding never fails. Corrupt input is reported later, as a parse error on the affected line.
pub fn reg_file_text(bytes: &[u8]) -> String {
    let wide = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let pairs = bytes.chunks(2).map(|pair| [pair[0], pair.get(1).copied().unwrap_or(0)]);
        char::decode_utf16(pairs.map(unit))
            .map(|c| c.unwrap_or(char::REPLACEMENT_CHARACTER))
            .collect()
    };
    match bytes {
        [0xFF, 0xFE, rest @ ..] => return wide(rest, u16::from_le_bytes),
        [0xFE, 0xFF, rest @ ..] => return wide(rest, u16::from_be_bytes),
        [1..=0xFF, 0, ..] => return wide(bytes, u16::from_le_bytes),
        [0, 1..=0xFF, ..] => return wide(bytes, u16::from_be_bytes),
        _ => {}
    }
    let bytes = bytes.strip_prefix(b"\xEF\xBB\xBF").unwrap_or(bytes);
    String::from_utf8(bytes.to_vec()).unwrap_or_else(|_| {
        String::from_utf16_lossy(&Vec::from_iter(bytes.iter().map(|&byte| ansi::unit_of(byte))))
    })
}
