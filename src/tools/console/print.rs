//! Writes to standard output and standard error. Control characters from files, packets and options
//! are made visible, so that they cannot reach the terminal.

use crate::exit::{Exit, report_fatal};
use std::borrow::Cow;
use std::fmt::Display;
use std::io::{IsTerminal, Write};
use winstorm_base::{escape_controls, escape_json_controls};

/// Prints to standard output. A broken pipe (`| head`) is not an error, but a full disk is.
pub fn print(text: &str) -> Result<(), Exit> {
    print_styled(&escape_controls(text))
}

/// Prints one JSON value and a newline to standard output.
pub fn print_json(json: &dyn Display) -> Result<(), Exit> {
    print_json_text(&format!("{json}\n"))
}

/// Prints JSON text, or a part of it, to standard output.
pub fn print_json_text(json: &str) -> Result<(), Exit> {
    let json = escape_json_controls(json);
    write_stdout(&if needs_ascii(&std::io::stdout()) {
        Cow::Owned(ascii_json(&json))
    } else {
        json
    })
}

/// Prints the contents of a file, such as a scenario or a CSV table, to standard output. Unlike
/// [`print()`], this never replaces symbols.
pub fn print_data(text: &str) -> Result<(), Exit> {
    write_stdout(&escape_controls(text))
}

/// Prints text that may contain color codes to standard output, without escaping it. The caller
/// must already have escaped the control characters in any untrusted parts.
pub fn print_styled(text: &str) -> Result<(), Exit> {
    if needs_ascii(&std::io::stdout()) {
        write_stdout(&ascii_symbols(text))
    } else {
        write_stdout(text)
    }
}

/// Writes to standard error with control characters made visible. Write errors are ignored.
pub fn write_stderr(text: &str) {
    let text = escape_controls(text);
    let mut out = std::io::stderr().lock();
    let text = if needs_ascii(&out) { ascii_symbols(&text).into() } else { text };
    let _ = out.write_all(text.as_bytes());
}

fn write_stdout(text: &str) -> Result<(), Exit> {
    let mut out = std::io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        // Nobody is left to read the output, and the command may still have files to write.
        Err(error) if is_hangup(&error) => Ok(()),
        Err(error) => Err(report_fatal(format_args!("cannot write to standard output: {error}"))),
    }
}

/// Returns whether `error` means that standard output was a terminal, which has been closed.
#[cfg(unix)]
fn is_hangup(error: &std::io::Error) -> bool {
    use std::os::unix::fs::FileTypeExt;
    const EIO: i32 = 5;
    // A closed terminal no longer passes the test for a terminal.
    let stdout = std::fs::metadata("/dev/stdout");
    error.raw_os_error() == Some(EIO)
        && stdout.is_ok_and(|found| found.file_type().is_char_device())
}

#[cfg(not(unix))]
fn is_hangup(_: &std::io::Error) -> bool {
    false
}

/// Returns whether `stream` is a pipe or file on Windows. PowerShell decodes such output in the OEM
/// code page, which garbles UTF-8.
fn needs_ascii(stream: &impl IsTerminal) -> bool {
    cfg!(windows) && !stream.is_terminal()
}

/// Replaces typographic symbols with ASCII. Letters, as in host and file names, are kept.
fn ascii_symbols(text: &str) -> String {
    const SYMBOLS: [(&str, &str); 11] = [
        ("·", "|"),
        ("µs", "us"),
        ("…", "..."),
        ("→", "->"),
        ("↓", "v"),
        ("×", "x"),
        ("±", "+/-"),
        ("≤", "<="),
        ("≥", ">="),
        ("–", "-"),
        ("—", "-"),
    ];
    SYMBOLS.iter().fold(text.to_string(), |text, (symbol, ascii)| text.replace(symbol, ascii))
}

/// Replaces all non-ASCII characters with `\u` escapes, which does not change the JSON's meaning.
fn ascii_json(json: &str) -> String {
    let mut ascii = String::with_capacity(json.len());
    for unit in json.encode_utf16() {
        match u8::try_from(unit) {
            Ok(byte @ ..128) => ascii.push(byte.into()),
            _ => ascii += &format!("\\u{unit:04x}"),
        }
    }
    ascii
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirected_output_on_windows_is_ascii_except_for_names() {
        assert_eq!(ascii_symbols("büro · 700 µs → …"), "büro | 700 us -> ...");
        let value = serde_json::json!({ "title": "büro · 700 µs 🌩" });
        let ascii = ascii_json(&value.to_string());
        assert!(ascii.is_ascii(), "{ascii}");
        assert_eq!(serde_json::from_str::<serde_json::Value>(&ascii).unwrap(), value);
    }
}
