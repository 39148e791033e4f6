//! The condition `program_logged`.

use crate::host::events::log_of;
use winstorm_base::figures::pluralize;
use winstorm_language::document::{Item, Table, quoted};
use winstorm_language::grammar::{Kind, key};
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::{
    Condition, ConditionEvaluation, IntervalCondition, Keyword, PlanBuilder, describe_hosts,
    table_keyword,
};

pub(crate) const PROGRAM_LOGGED: Keyword<Condition> = table_keyword(
    key(
        "program_logged",
        Kind::Table(LoggedKeys::SPEC),
        "The number of lines with a given text that external programs print during the period is within \
         the given limits.",
    ),
    "An administrator searches the log of a daemon, or the output of a command.",
    program_logged,
);

#[derive(Keys)]
#[keys(table = "a search of program output")]
struct LoggedKeys<'a> {
    /// The hosts whose lines are counted together.
    #[key(required, kind = Hosts)]
    hosts: Option<&'a Item>,
    /// The text that a line must contain, in the same case.
    #[key(required)]
    text: Option<&'a str>,
    /// The smallest count that satisfies the condition. Default: 1, or 0 if `at_most` is set.
    #[key(range = 0..=1_000_000_000)]
    at_least: Option<u64>,
    /// The largest count that satisfies the condition. Default: no maximum.
    #[key(range = 0..=1_000_000_000)]
    at_most: Spanned<'a, Option<u64>>,
}

fn program_logged(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Condition> {
    let keys = LoggedKeys::read(table);
    let hosts = builder.host_set(keys.hosts?);
    let text = keys.text?.to_string();
    if let Some(&other) = hosts.iter().find(|&&host| !builder.plan.runs_program(host)) {
        let message = format!("host `{}` has no `program`", builder.plan.name_of(other));
        builder.report_error(keys.hosts?.span, message);
    }
    let most = keys.at_most.value;
    let least = keys.at_least.unwrap_or(most.is_none().into());
    let amount = match most {
        None => format!("at least {}", pluralize(least, "line")),
        Some(most) if most == least => pluralize(most, "line"),
        Some(most) if most > least => format!("{least} to {}", pluralize(most, "line")),
        Some(_) => {
            builder.report_error(keys.at_most.span(), "`at_most` is less than `at_least`");
            return None;
        }
    };
    let who = describe_hosts(&builder.plan, &hosts);
    let description = format!("the output of {who} has {amount} with {}", quoted(&text));
    let about = hosts.clone();
    let interval = IntervalCondition {
        evaluate: Box::new(move |view, (from, until)| {
            let lines = hosts.iter().flat_map(|&host| log_of(host, view.world));
            let count = lines
                .filter(|(at, line)| (from..=until).contains(at) && line.contains(&text))
                .count() as u64;
            let found = format!(
                "{who} printed {} with {}{}",
                pluralize(count, "line"),
                quoted(&text),
                winstorm_scenario::amounts::during((from, until), view.planned_end())
            );
            (count >= least && most.is_none_or(|most| count <= most), found)
        }),
        inconclusive_reason: Box::new(|_, _| None),
        is_final: Box::new(move |holds| if holds { most.is_none() } else { least == 0 }),
    };
    Some(Condition::new(description, about, ConditionEvaluation::Interval(interval)))
}
