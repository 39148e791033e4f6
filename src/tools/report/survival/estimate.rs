//! The sections on the minutes of outage a year, and on patching.

use super::text::is_terse;
use super::wording::{
    BRIEF_OUTAGE_MAX, OTHER_STATES, explains, figure, frequency, minutes, occurrence, risk_title,
};
use crate::document::{Column, Document, row};
use crate::format::{duration, pluralize};
use crate::limits::Limits;
use crate::sections::rows::seconds;
use crate::style::Paint;
use winstorm_base::SimDuration;
use winstorm_base::figures::abbreviate_list;
use winstorm_explore::studies::comparison::Outage;
use winstorm_explore::studies::results::availability::{Availability, Basis, NOTABLE_SHARE};
use winstorm_explore::studies::results::survival::{Case, ColumnKind, Survival, SurvivalTable};
use winstorm_scenario::YEAR;

/// The number of risks in the short summary, and in the full one.
const RISKS_MAX: [usize; 2] = [5, 10];

/// Says for how long the clients of `kind` are out in a year, and how often.
pub(super) fn statement(kind: &Availability) -> String {
    let Availability { clients, minutes_per_year, bound_minutes_per_year, .. } = kind;
    let of = if kind.kind == ColumnKind::Service { " of" } else { "" };
    let subject = format!("the clients{of} \"{clients}\"");
    let outages = figure(kind.outages_per_year);
    let noun = if outages == "1" { "outage" } else { "outages" };
    let nines = kind.nines.map(|nines| format!(" ({nines:.1} nines)")).unwrap_or_default();
    let mut text = String::from("experimental estimate: ");
    text += &if *minutes_per_year > 0.0 {
        let time = minutes(*minutes_per_year);
        format!("{subject} are out for about {time} a year{nines}, in {outages} {noun}")
    } else {
        format!("no failure with a rate was found to put {subject} out")
    };
    if *bound_minutes_per_year > NOTABLE_SHARE * minutes_per_year {
        text += &format!(
            "; failures that were not simulated may add {}",
            minutes(*bound_minutes_per_year)
        );
    }
    if let Some(cause) = &kind.apart_cause
        && kind.apart_minutes_per_year > NOTABLE_SHARE * minutes_per_year
    {
        let apart = minutes(kind.apart_minutes_per_year);
        text += &format!("; plus {apart} while their own site is cut off or lost (mostly {cause})");
    }
    text
}

/// Returns a clause about the failures that are not survived, and that the estimate leaves out.
pub(super) fn about_missing_parts(table: &SurvivalTable) -> Option<String> {
    let count = table.unrated_outages() as u64;
    (count > 0 && !table.availability.is_empty()).then(|| {
        format!(
            "that leaves out {} with a lasting outage, for lack of a rate",
            pluralize(count, "failure")
        )
    })
}

/// Appends the estimate and its largest risks, or says why there are none.
pub(super) fn append(out: &mut Document, table: &SurvivalTable, limits: Limits) {
    let Some(basis) = &table.basis else { return };
    if table.availability.is_empty() {
        out.section("estimate");
        out.paragraph("There is none, because `[reliability]` gives no part a rate.");
        basis.caveats.iter().for_each(|caveat| out.paragraph(caveat));
        return;
    }

    out.section_with(
        "estimate",
        "minutes of outage a year, as a mean over many years (experimental)",
    );
    let part = |value: f64| if value > 0.0 { figure(value) } else { String::new() };
    let mut rows = Vec::new();
    for kind in &table.availability {
        rows.push(row![
            &kind.clients,
            figure(kind.minutes_per_year),
            kind.nines.map(|nines| format!("{nines:.1}")).unwrap_or_default(),
            figure(kind.outages_per_year),
            part(kind.failover_minutes_per_year),
            part(kind.patching_minutes_per_year),
            figure(kind.bound_minutes_per_year),
            part(kind.apart_minutes_per_year)
        ]);
    }
    let figures = [
        "minutes",
        "nines",
        "outages",
        "in failovers",
        "in patching",
        "may be missing",
        "own site lost",
    ];
    out.table(Column::all(&["clients"], &figures), rows);
    if let Some(sentence) = most_important_rate(&table.availability[0]) {
        out.labelled("key rate", sentence);
    }
    // A page has these on its first screen.
    if !limits.is_page {
        if let Some(sentence) = guessed_rates(basis) {
            out.labelled("guessed", sentence);
        }
        out.labelled("left out", left_out(table, basis).join(" "));
        basis.caveats.iter().for_each(|caveat| out.labelled("but", Paint::Open.text(caveat)));
    }

    let mut rows = Vec::new();
    for risk in table.largest_risks().into_iter().take(RISKS_MAX[usize::from(limits.verbose)]) {
        let is_explained = risk.row.is_none_or(|index| explains(&table.rows[index], risk));
        let reason = Vec::from_iter((!is_explained).then(|| OTHER_STATES.to_string()));
        let row = row![
            risk.row.map(|index| (index + 1).to_string()).unwrap_or_default(),
            risk_title(risk, table),
            if table.availability.len() > 1 { &risk.clients } else { "" },
            occurrence(risk).unwrap_or_default(),
            figure(risk.minutes_per_year)
        ];
        rows.push(row.with_notes(reason));
    }
    if !rows.is_empty() {
        out.section_with("largest risks", "each for the clients that it hits hardest");
        out.table(Column::all(&["row", "failure", "clients", "outages"], &["min/year"]), rows);
    }
}

/// Appends the rates, for those who want to check or replace them.
pub(super) fn append_rates(out: &mut Document, table: &SurvivalTable) {
    let Some(basis) = table.basis.as_ref().filter(|basis| !basis.rates.is_empty()) else { return };
    out.section_with("rates", "set your own in the table [reliability] of the scenario");
    let time = |nanos| duration(seconds(nanos));
    let mut rows = Vec::new();
    for rate in &basis.rates {
        let per_year = YEAR.as_secs_f64() / SimDuration(rate.mttf_ns).as_secs_f64();
        let origin = rate.guessed_from.as_ref().map(|source| format!("a guess from {source}"));
        rows.push(row![
            &rate.key,
            format!("{}, for {}", frequency(per_year), time(rate.mttr_ns)),
            origin.unwrap_or_else(|| "the scenario".into())
        ]);
    }
    if let Some(nanos) = basis.operator_ns {
        let origin = if basis.is_operator_guessed { "a guess" } else { "the scenario" };
        rows.push(row!["operator", format!("acts after {}", time(nanos)), origin]);
    }
    out.table(Column::all(&["key", "each part is down", "origin"], &[]), rows);
}

/// Returns a sentence about the time in `[reliability]` on which the estimate of `kind` depends most.
fn most_important_rate(kind: &Availability) -> Option<String> {
    let best =
        kind.sensitivities.first().filter(|best| best.minutes_per_year < kind.minutes_per_year)?;
    let (key, change, clients) = (&best.key, &best.change, &kind.clients);
    let result = minutes(best.minutes_per_year);
    Some(format!(
        "The estimate depends most on {key}. It would be {result} for {clients} if {change}."
    ))
}

/// Returns a sentence about the rates that are defaults, if any are.
pub(super) fn guessed_rates(basis: &Basis) -> Option<String> {
    let guessed = basis.rates.iter().filter(|rate| rate.guessed_from.is_some());
    let mut keys = Vec::from_iter(guessed.map(|rate| rate.key.replace('_', " ")));
    keys.extend(basis.is_operator_guessed.then(|| "operator".into()));
    let advice =
        "Trust the ranking more than the minutes, or set your own rates in `[reliability]`.";
    (!keys.is_empty()).then(|| format!("These rates are defaults: {}. {advice}", keys.join(", ")))
}

/// Returns sentences about what the estimate does not include.
pub(super) fn left_out(table: &SurvivalTable, basis: &Basis) -> Vec<String> {
    let (mut fatal, mut survived) = (Vec::new(), Vec::new());
    let (mut only_new, mut expiring) = (Vec::new(), Vec::new());
    let mut events = Vec::new();
    for (_, result) in table.cases() {
        let Case::Alone { first } = result.case else { continue };
        let failure = &table.failures[first];
        if !basis.left_out.contains(&first) {
            let mut columns = table.columns.iter().zip(&result.outcome.outages);
            let are_clients_out = columns.any(|(column, &outage)| {
                matches!(column.kind, ColumnKind::Service | ColumnKind::OpenConnections)
                    && outage == Outage::Endless
            });
            match result.outcome.verdict {
                Survival::NewConnectionsFail => only_new.push(&failure.title),
                Survival::NamesAreLost | Survival::ReplicationStops | Survival::ClientsStayOut
                    if !are_clients_out =>
                {
                    expiring.push(&failure.title);
                }
                _ => {}
            }
        } else if failure.is_patching {
            events = vec!["patching"];
        } else if result.outcome.verdict == Survival::Survives {
            survived.push(&*failure.title);
        } else {
            fatal.push(&*failure.title);
        }
    }
    let mut sentences = Vec::new();
    if !fatal.is_empty() {
        sentences.push(format!(
            "These failures have no rate, and are not survived: {}.",
            fatal.join(", ")
        ));
    }
    if !survived.is_empty() {
        sentences
            .push(format!("These have no rate, and are survived: {}.", abbreviate_list(survived)));
    }
    if !only_new.is_empty() {
        let titles = abbreviate_list(only_new);
        sentences.push(format!(
            "Only running programs count, but new ones cannot connect while these are down: {titles}."
        ));
    }
    if !expiring.is_empty() {
        let titles = abbreviate_list(expiring);
        sentences.push(format!(
            "Hours may be missing for the leases and names that expire while these are down: {titles}."
        ));
    }
    events.extend(basis.operator_ns.is_none().then_some("help from an operator"));
    events
        .extend((!table.defects.is_empty()).then_some("the repair of what is wrong at the start"));
    events.push("software bugs and human error");
    sentences.push(format!("Not included: {}.", events.join("; ")));
    sentences
}

/// Appends the answer for each node whose patching was tried.
pub(super) fn append_patching(out: &mut Document, table: &SurvivalTable, limits: Limits) {
    let answers = table.patch_answers();
    let depends_on_owner = answers.iter().any(|answer| answer.at_best.is_some());
    out.section("may I patch this node now?");
    for answer in answers {
        let at_best =
            answer.at_best.map(|result| format!("; at best {result}")).unwrap_or_default();
        let mut text = match (answer.verdict, answer.outage) {
            (Survival::Survives, Outage::None) => "No outage".into(),
            (Survival::Survives, outage) => format!("The longest outage found is {outage}"),
            (Survival::StaysDown, _) => "Clients are out until it is back".into(),
            (verdict, _) => format!("Not survived: {}", verdict.words()),
        };
        // The short summary leaves out the rows of patching.
        let place = if is_terse(table, limits) { " in the report" } else { "" };
        text += &format!(" (row {}{place}){at_best}.", answer.row + 1);
        let (word, paint) = match (answer.verdict, answer.on_return) {
            (Survival::Survives, Outage::Endless) => {
                text += " But when the node returns, clients go out and stay out.";
                ("no", Paint::Bad)
            }
            (Survival::Survives, _) if answer.is_split_on_return => {
                text +=
                    " But when the node returns, a group runs on two nodes at once (split brain).";
                ("no", Paint::Bad)
            }
            (Survival::Survives, on_return) => {
                if on_return > Outage::None {
                    text += &format!(
                        " When the node returns, there is an outage of about {on_return}."
                    );
                }
                if !answer.caveats_on_return.is_empty() {
                    text += &format!(" Afterwards: {}", answer.caveats_on_return.join(" "));
                }
                let is_long = answer.outage.max(on_return) > Outage::of(BRIEF_OUTAGE_MAX);
                if is_long || answer.is_doubtful || !answer.caveats_on_return.is_empty() {
                    ("yes, but", Paint::Open)
                } else {
                    ("yes", Paint::Good)
                }
            }
            _ => {
                text.extend(table.defects.first().map(|defect| format!(" Note that {defect}.")));
                ("no", Paint::Bad)
            }
        };
        if answer.is_doubtful {
            text += " The row's caveats say that it may be worse.";
        }
        if answer.needs_failover && answer.verdict == Survival::Survives {
            text = format!("After a manual failover. {text}");
        }
        let mut line = row![answer.node, paint.text(word), text];
        if answer.verdict == Survival::Survives && !answer.single_points.is_empty() {
            let count =
                pluralize(answer.single_points.len() as u64, "more single point") + " of failure";
            let titles = &answer.single_points;
            let list = if limits.verbose { titles.join(", ") } else { abbreviate_list(titles) };
            line = line
                .with_notes(vec![format!("Until it is back, you have at least {count}: {list}.")]);
        }
        out.item(line);
    }
    if depends_on_owner {
        out.paragraph("These are the worst cases. Set `starts_on` to say where a group runs now.");
    }
}
