//! Removes what terminals, shells and mail programs add to a file. Line numbers are preserved.

use super::fields::addresses_in;
use super::mentions::mentions_wins;
use std::borrow::Cow;
use winstorm_netbios::wire::lmhosts::decode_text;
use winstorm_wire::CodePage;

/// The line that frames the header and the footer of a PowerShell transcript.
const TRANSCRIPT_RULE: &str = "**********************";

/// Converts a file that mixes UTF-16 and single-byte lines to UTF-8. Such a file results if both
/// cmd.exe and Windows PowerShell append to it. Other files are returned unchanged.
pub(crate) fn unify_encoding(bytes: &[u8], page: CodePage) -> Cow<'_, [u8]> {
    const ENDS: [&[u8]; 2] = [b"\r\0\n\0", b"\r\n"];
    if !ENDS.iter().all(|end| bytes.windows(end.len()).any(|window| window == *end)) {
        return bytes.into();
    }
    let mut text = String::new();
    let mut start = 0;
    for at in 0..bytes.len() {
        let Some(end) = ENDS.iter().find(|end| bytes[at..].starts_with(end)) else { continue };
        let mark: &[u8] = if *end == ENDS[0] { b"\xFF\xFE" } else { b"" };
        text += &decode_text(&[mark, &bytes[start..at + end.len()]].concat(), page);
        start = at + end.len();
    }
    text += &decode_text(&bytes[start..], page);
    text.into_bytes().into()
}

/// Returns `text` without colors, Unix shell prompts and the headers of PowerShell transcripts, and
/// without a timestamp or quotation mark that precedes every line.
pub(crate) fn plain_text(text: &str) -> String {
    let has_margin =
        text.lines().all(|line| line.trim().is_empty() || without_margin(line).is_some());
    let mut plain = String::with_capacity(text.len());
    let mut is_in_header = false;
    let mut lines = text.split_inclusive('\n').peekable();
    while let Some(line) = lines.next() {
        let line = if has_margin { without_margin(line).unwrap_or(line) } else { line };
        let line = without_escapes(line);
        let is_rule = line.trim_start_matches('\u{FEFF}').trim_end() == TRANSCRIPT_RULE;
        if is_rule {
            is_in_header = lines.peek().is_some_and(|next| next.contains("PowerShell"));
        }
        // A typed command may itself configure a WINS server.
        let is_setting = || mentions_wins(&line) && addresses_in(&line).next().is_some();
        let is_noise = (is_rule || is_in_header || is_unix_prompt(&line)) && !is_setting();
        plain += if is_noise { "\n" } else { &line };
    }
    plain
}

/// Strips `> ` or a timestamp such as `[2024-01-31 10:00:00] `, if the line begins with one.
fn without_margin(line: &str) -> Option<&str> {
    let rest = line.strip_prefix('>').or_else(|| {
        let (stamp, rest) = line.strip_prefix('[')?.split_once(']')?;
        (stamp.matches(':').count() == 2).then_some(rest)
    })?;
    Some(rest.strip_prefix(' ').unwrap_or(rest))
}

/// Removes the sequences that set colors, modes and the window title, and those with which a pager
/// erases its prompt (ECMA-48). Other sequences may rearrange text, and stay so that they are
/// reported.
fn without_escapes(line: &str) -> Cow<'_, str> {
    let Some((first, rest)) = line.split_once('\x1B') else { return line.into() };
    let mut plain = first.to_string();
    for part in rest.split('\x1B') {
        let control = part.strip_prefix('[').and_then(|sequence| {
            let command =
                sequence.trim_start_matches(|c: char| c.is_ascii_digit() || ";?".contains(c));
            command.strip_prefix(['m', 'K', 'D', 'h', 'l'])
        });
        let title = || Some(part.strip_prefix(']')?.split_once('\x07')?.1);
        match control.or_else(title) {
            Some(text) => plain += text,
            None => plain.extend(["\x1B", part]),
        }
    }
    plain.into()
}

/// Returns `true` for a line that begins with `user@host:~#` or `[user@host etc]$`.
fn is_unix_prompt(line: &str) -> bool {
    let Some((prompt, _)) = line.split_once(['#', '$']) else { return false };
    let parts = match prompt.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        Some(within) => within.split_once(' '),
        None => prompt.split_once(':').filter(|(_, path)| path.starts_with(['~', '/'])),
    };
    let is_name = |word: &str| {
        !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || "._-".contains(c))
    };
    let Some((login, _)) = parts else { return false };
    login.split_once('@').is_some_and(|(user, host)| is_name(user) && is_name(host))
}
