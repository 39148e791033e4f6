//! Loads the LMHOSTS file that a scenario assigns to a client.
//!
//! Included files are looked up in the scenario's folder: `\\PDC\public\hosts` as
//! `PDC/public/hosts` or else `hosts`, and `C:\etc\hosts` as `etc/hosts` or else `hosts`. Windows
//! paths are case-insensitive, so each is also tried in lower case.

use crate::machines::nbt::{Lmhosts, LmhostsFile};
use crate::machines::wire::lmhosts::{decode_text, lint_line};
use std::sync::Arc;
use winstorm_base::SortedMap;
use winstorm_language::diagnose::Diagnostic;
use winstorm_language::document::{Item, Span, text_node};
use winstorm_scenario::PlanBuilder;

/// Maximum number of errors shown for one table. A file of the wrong kind has an error in every
/// line.
const ERRORS_SHOWN: usize = 10;

/// Loads the table given by `node`, which is either a file path or a list of lines.
pub(super) fn client_lmhosts(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<Arc<Lmhosts>> {
    let main = match node.text() {
        Some(path) => LmhostsFile { name: path.to_string(), text: builder.read_lines(node)? },
        None => {
            let lines = Vec::from_iter(node.items().iter().filter_map(Item::text));
            LmhostsFile { name: String::new(), text: lines.join("\n").into_bytes() }
        }
    };
    let page = builder.plan.code_page;
    let mut texts =
        SortedMap::from([(main.name.clone(), decode_text(&main.text, page).into_owned())]);
    let (table, errors) = Lmhosts::load(&main, page, |path| {
        let file = included_file(builder, path, node.span)?;
        texts.insert(file.name.clone(), decode_text(&file.text, page).into_owned());
        Ok(file)
    });
    for error in errors.into_iter().take(ERRORS_SHOWN) {
        let text = texts[&error.file].lines().nth(error.line as usize - 1).unwrap_or("");
        builder.out.add(at_line(node, &error.file, (error.line, text), error.message));
    }
    for (file, text) in &texts {
        let lines = (1..).zip(text.lines());
        let warnings = lines.filter_map(|line| Some((line, lint_line(line.1.trim(), true, page)?)));
        for (line, message) in warnings.take(ERRORS_SHOWN) {
            builder.out.warn(at_line(node, file, line, message));
        }
    }
    Some(Arc::new(table))
}

fn included_file(
    builder: &mut PlanBuilder<'_>,
    path: &str,
    span: Span,
) -> Result<LmhostsFile, String> {
    let is_name = |part: &&str| !matches!(*part, "" | "." | "..") && !part.ends_with(':');
    let parts = Vec::from_iter(path.split(['\\', '/']).filter(is_name));
    let mut places = vec![parts.join("/"), parts.last().copied().unwrap_or(path).to_string()];
    places.dedup();
    let missing = || format!("cannot find `{}` in the scenario's folder", places.join("` or `"));
    let mut spellings = places.iter().flat_map(|place| [place.clone(), place.to_lowercase()]);
    let name = spellings.find(|place| builder.has_file(place, span)).ok_or_else(missing)?;
    let text = builder.read_lines(&text_node(&name, span)).ok_or_else(missing)?;
    Ok(LmhostsFile { name, text })
}

/// Creates a diagnostic for one line of LMHOSTS text. The diagnostic points to the line in `file`.
/// If `file` is an empty string, the text was written in the scenario itself, and the diagnostic
/// points there.
fn at_line(node: &Item, file: &str, (number, text): (u32, &str), message: String) -> Diagnostic {
    match file {
        "" => Diagnostic::new(node.items().get(number as usize - 1).unwrap_or(node).span, message),
        _ => Diagnostic::new(node.span, message).in_line(file, number, text),
    }
}
