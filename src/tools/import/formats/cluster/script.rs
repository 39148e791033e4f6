//! Finds the replicas in the `CREATE AVAILABILITY GROUP` statements of a Transact-SQL script.
//!
//! Such scripts also create logins and keys. Only the names of groups and replicas, and the values of
//! [`OPTIONS`] and [`REQUIRED`], leave this module.

use super::{Cell, Listing, NO_WINDOWS_CLUSTER, Row};
use crate::formats::text::fields::{contains_any, is_among, starts_with_any};
use crate::formats::text::lines::{LineIssue, LineResult};

/// The options of a replica that are imported. `sys.availability_replicas` has columns of the same names.
const OPTIONS: &str = "availability_mode failover_mode session_timeout";

/// The option of a group that stops its writes when too few secondaries are synchronized.
const REQUIRED: &str = "required_synchronized_secondaries_to_commit";
/// The options of a group that decide when it fails, with their defaults.
const HEALTH_OPTIONS: [(&str, &str); 3] =
    [("db_failover", "off"), ("failure_condition_level", "3"), ("health_check_timeout", "30000")];

/// The keywords of the other clauses and commands that can change a result.
const UNREAD_KEYWORDS: &str = "listener read_only_routing_list read_only_routing_url read_write_routing_url \
    drop failover force_failover_allow_data_loss offline";

/// The words by which a string shows that it holds a statement.
const STATEMENTS: [&str; 3] =
    ["create availability group", "alter availability group", "add listener"];

const UNREAD: LineIssue = LineIssue::warning(
    "listeners, routing, and commands such as FAILOVER are not read from scripts; for a listener, add the \
     output of `Get-ClusterResource | Get-ClusterParameter`",
);
const HEALTH: LineIssue = LineIssue::warning(
    "DB_FAILOVER, FAILURE_CONDITION_LEVEL and HEALTH_CHECK_TIMEOUT are not read from scripts; only the last \
     is simulated, as `health_check_timeout`",
);
const VARIABLES: LineIssue = LineIssue::warning(
    "a statement in a string or with variables is not read; if it is executed, write it out",
);
const MALFORMED: LineIssue = LineIssue::warning(
    "the statement has no complete `REPLICA ON` clause, and was ignored; distributed availability groups \
     are not simulated",
);
const ALTERED: LineIssue = LineIssue::warning(
    "the script changes the replicas of this group or how many must commit, so it was not used for \
     them; query sys.availability_replicas instead",
);

/// The tokens of a script, without its comments and SQLCMD commands.
#[derive(Default)]
pub(super) struct Script {
    tokens: Vec<Token>,
    /// The number of open comments, which nest.
    comment_depth: usize,
    /// The character that will close the last token, if that is an open string or name.
    closer: Option<char>,
}

struct Token {
    line: u32,
    text: String,
    is_quoted: bool,
}

/// Returns `true` if `line` begins a statement, comment or SQLCMD command, and cannot be a table's row.
pub(super) fn is_statement(line: &str) -> bool {
    let line = without_prompt(line).to_lowercase();
    let mut words = line.split_whitespace();
    let mut next_is = |list| words.next().is_some_and(|word| is_among(word, list));
    starts_with_any(&line, &["--", "/*", ":setvar", ":connect", "declare @", "use [", "use master"])
        || line.contains('\'')
            && contains_any(&line, &["password", "secret", "exec ", "execute ", "set @"])
        || next_is("create alter open")
            && next_is("availability certificate credential endpoint login master symmetric user")
}

/// Returns `true` if a script may begin with `line`.
pub(super) fn may_begin(line: &str) -> bool {
    let word = without_prompt(line).split([' ', '\t', '(']).next().unwrap_or_default();
    is_among(word, "alter backup create drop exec execute if print select set use")
        || is_statement(line)
}

impl Script {
    /// Adds the tokens of `text`, which is the line with the number `line`.
    pub(super) fn push_line(&mut self, line: u32, text: &str) {
        let text = without_prompt(text);
        // SQLCMD commands have their own rules for quotes.
        if !self.is_open() && text.starts_with([':', '!']) {
            return;
        }
        let is_in_word = |letter: &char| letter.is_alphanumeric() || "_@$".contains(*letter);
        let mut letters = text.chars().chain([' ']).peekable();
        while let Some(letter) = letters.next() {
            if let Some(closer) = self.closer {
                // A doubled closer stands for itself.
                if letter == closer && letters.next_if_eq(&closer).is_none() {
                    self.closer = None;
                } else {
                    self.tokens.last_mut().expect("a quote began a token").text.push(letter);
                }
            } else if letter == '/' && letters.next_if_eq(&'*').is_some() {
                self.comment_depth += 1;
            } else if self.comment_depth > 0 {
                if letter == '*' && letters.next_if_eq(&'/').is_some() {
                    self.comment_depth -= 1;
                }
            } else if letter == '-' && letters.peek() == Some(&'-') {
                break;
            } else if matches!(letter, 'N' | 'n') && letters.peek() == Some(&'\'') {
                // The letter only marks the string as Unicode.
            } else if matches!(letter, '\'' | '"' | '[') {
                self.closer = Some(if letter == '[' { ']' } else { letter });
                self.tokens.push(Token { line, text: String::new(), is_quoted: true });
            } else if !letter.is_whitespace() {
                let mut text = String::from(letter);
                if is_in_word(&letter) {
                    text.extend(std::iter::from_fn(|| letters.next_if(is_in_word)));
                }
                self.tokens.push(Token { line, text, is_quoted: false });
            }
        }
    }

    /// Returns `true` if the next line continues a comment, a string or a name.
    pub(super) fn is_open(&self) -> bool {
        self.comment_depth > 0 || self.closer.is_some()
    }

    /// Returns `true` if the script reads `sys.availability_replicas`.
    pub(super) fn is_query(&self) -> bool {
        self.tokens.iter().any(|token| token.text.eq_ignore_ascii_case("availability_replicas"))
    }

    /// Returns the line of each statement that sets up replicas, with those replicas or with the reason why
    /// they are unknown, and the line of each clause that is not read.
    pub(super) fn groups(&self) -> Vec<(u32, LineResult<Listing>)> {
        let mut groups: Vec<(u32, LineResult<Listing>)> = Vec::new();
        // Semicolons are optional.
        for statement in self.tokens.chunk_by(|_, next| !next.is("create alter drop grant go ;")) {
            if let [verb, first, second, name, rest @ ..] = statement
                && first.is("availability")
                && second.is("group")
            {
                if value_of("cluster_type", rest).is_some_and(|kind| kind.is("external none")) {
                    groups.push((verb.line, Err(NO_WINDOWS_CLUSTER)));
                    continue;
                }
                let unread = statement.iter().filter(|token| token.is(UNREAD_KEYWORDS));
                groups.extend(unread.map(|token| (token.line, Err(UNREAD))));
                let is_changed = |(option, default)| {
                    value_of(option, rest).is_some_and(|value| !value.is(default))
                };
                if HEALTH_OPTIONS.into_iter().any(is_changed) {
                    groups.push((verb.line, Err(HEALTH)));
                }
                if verb.is("create") {
                    groups.push((verb.line, replicas(name, rest)));
                } else if rest.iter().any(|token| token.is(OPTIONS) || token.is(REQUIRED))
                    || matches!(rest, [action, what, ..] if action.is("remove") && what.is("replica"))
                {
                    let is_altered = |listing: &Listing| {
                        let group = listing.rows[0].cell("group_name");
                        group.is_some_and(|group| group.text.eq_ignore_ascii_case(&name.text))
                    };
                    groups.retain(|(_, group)| !group.as_ref().is_ok_and(is_altered));
                    groups.push((verb.line, Err(ALTERED)));
                }
            }
            // Without a semicolon, the strings of an `EXEC` are part of the statement before it.
            for token in statement {
                let text = token.text.to_lowercase();
                if contains_any(
                    &text,
                    &["add replica on", "modify replica on", "remove replica on"],
                ) {
                    // The string may concern any group.
                    groups.retain(|(_, group)| group.is_err());
                    groups.push((token.line, Err(ALTERED)));
                } else if contains_any(&text, &STATEMENTS) {
                    groups.push((token.line, Err(VARIABLES)));
                } else if token.is("suspend") {
                    groups.push((token.line, Err(UNREAD)));
                }
            }
        }
        groups
    }
}

/// Reads `REPLICA ON 'server' WITH (...), ...` in the `tokens` that follow the name of `group`.
fn replicas(group: &Token, tokens: &[Token]) -> LineResult<Listing> {
    let clause = tokens.windows(2).position(|pair| pair[0].is("replica") && pair[1].is("on"));
    let required = value_of(REQUIRED, tokens);
    let mut tokens = tokens[clause.ok_or(MALFORMED)? + 2..].iter();
    let mut listing = Listing::default();
    loop {
        let mut next = || tokens.next().ok_or(MALFORMED);
        let server = next()?;
        let mut cells = vec![group.cell("group_name")?, server.cell("replica_server_name")?];
        cells.extend(required.map(|value| value.cell(REQUIRED)).transpose()?);
        if !next()?.is("with") || !next()?.is("(") {
            return Err(MALFORMED);
        }
        let mut depth = 1;
        while depth > 0 {
            let token = next()?;
            if token.is("(") {
                depth += 1;
            } else if token.is(")") {
                depth -= 1;
            } else if token.is(OPTIONS) && next()?.is("=") {
                cells.push(next()?.cell(&token.text)?);
            }
        }
        listing.rows.push(Row { line: server.line, cells });
        match tokens.next() {
            Some(token) if token.is(",") => {}
            Some(token) if token.is("$") => return Err(VARIABLES),
            // Without its comma, the next replica would go unnoticed.
            Some(token) if token.is_quoted && tokens.any(|later| later.is(OPTIONS)) => {
                return Err(MALFORMED);
            }
            _ => return Ok(listing),
        }
    }
}

/// Returns the token after the first `option =` in `tokens`.
fn value_of<'a>(option: &str, tokens: &'a [Token]) -> Option<&'a Token> {
    Some(&tokens.windows(3).find(|run| run[0].is(option) && run[1].is("="))?[2])
}

impl Token {
    /// Returns `true` if the token is one of the space-separated keywords or symbols.
    fn is(&self, keywords: &str) -> bool {
        !self.is_quoted && is_among(&self.text, keywords)
    }

    /// Returns the token as a value, unless it is a variable or a placeholder of a template.
    fn cell(&self, heading: &str) -> LineResult<Cell> {
        let text = &self.text;
        if text.starts_with(['@', '$', '<']) || text.ends_with('$') || text.contains("$(") {
            return Err(VARIABLES);
        }
        // A name that lacks its closing quote runs on into other statements.
        if text.contains(['=', '\'', '[']) {
            return Err(MALFORMED);
        }
        Ok(Cell { line: self.line, heading: heading.into(), text: text.clone() })
    }
}

/// Strips the indentation, and a prompt of sqlcmd such as `2>`.
fn without_prompt(line: &str) -> &str {
    match line.split_once('>') {
        Some((number, rest)) if number.parse::<u32>().is_ok() => rest.trim_start(),
        _ => line.trim_start(),
    }
}
