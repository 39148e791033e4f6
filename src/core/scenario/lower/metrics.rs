//! Checks the metrics that expectations name: the metric must exist, the scenario must be able to
//! record it, and the limit must have its unit.

use super::PlanBuilder;
use crate::metrics::definition::MetricDefinition;
use crate::metrics::values::slug;
use crate::observation::condition::MetricCondition;
use crate::plan::fault::FaultPlan;
use crate::world::types::Span;
use winstorm_language::diagnose::{Basis, Diagnostic, listed, nearest};
use winstorm_language::document::{Item, Table};
use winstorm_language::limits::{Figure, Limit, LimitValue};
use winstorm_language::{Keys, Spanned, values};

/// The maximum number of placeholder values listed in a diagnostic.
const LISTED: usize = 12;

/// The keyword of the condition that checks a metric.
pub(crate) const METRIC_KEYWORD: &str = "metric";

#[derive(Keys)]
#[keys(table = "a metric condition")]
pub(crate) struct MetricKeys<'a> {
    /// The name of the metric, such as `replication.lag`.
    #[key(required, kind = Text)]
    name: Option<&'a Item>,
    /// The statistic that is compared with the limits.
    #[key(default = "max")]
    figure: Spanned<'a, Figure>,
    /// The lowest value that passes. Default: no lower limit.
    at_least: Spanned<'a, Option<LimitValue>>,
    /// The highest value that passes. Default: no upper limit.
    at_most: Spanned<'a, Option<LimitValue>>,
}

impl PlanBuilder<'_> {
    /// Reads a metric and its limits.
    pub(crate) fn metric(&mut self, table: &Table) -> Option<MetricCondition> {
        let keys = MetricKeys::read(table);
        let node = keys.name?;
        let name = node.text()?;
        let figure = keys.figure.value;
        let given = self.bounds(keys.at_least, keys.at_most, "a metric", table.start());
        let definition = self.metric_named(name, node)?;
        if !definition.each && keys.figure.is_present() {
            let message = format!("`{name}` is a single number, not a distribution");
            self.out.refuse_literal(keys.figure.span(), message, "remove `figure`");
        }
        let (what, unit) = match figure {
            Figure::Count => (format!("the count of `{name}`"), "1"),
            _ => (format!("`{name}`"), definition.unit),
        };
        let at_least = self.limit(given.at_least, keys.at_least.span(), &what, unit);
        let at_most = self.limit(given.at_most, keys.at_most.span(), &what, unit);
        let limit = Limit { at_least, at_most };
        Some(MetricCondition {
            definition: Some(definition),
            name: name.to_string(),
            figure,
            limit,
        })
    }

    /// Returns the limit `value` if it is in the metric's `unit`, and reports an error otherwise.
    fn limit(
        &mut self,
        value: Option<LimitValue>,
        at: Span,
        what: &str,
        unit: &str,
    ) -> Option<LimitValue> {
        let (wanted, write) = match (unit, value?) {
            ("s", LimitValue::Duration(_)) | ("%", LimitValue::Share(_)) => return value,
            ("s", LimitValue::Count(n)) => ("a duration", format!("write \"{n}s\"")),
            ("s", _) => ("a duration", "write a duration such as \"5s\"".into()),
            ("%", LimitValue::Count(n)) if n <= 100 => ("a percentage", format!("write \"{n}%\"")),
            ("%", _) => ("a percentage", "write a percentage such as \"95%\"".into()),
            (_, LimitValue::Count(_)) => return value,
            _ => ("a number", "write a number without a unit".into()),
        };
        self.out.refuse_literal(at, format!("the limit for {what} must be {wanted}"), write);
        None
    }

    /// Returns the definition of the metric `name`. Reports an error if the name is unknown or the
    /// scenario can never record it.
    fn metric_named(&mut self, name: &str, node: &Item) -> Option<&'static MetricDefinition> {
        let fits = |definition: &&MetricDefinition| {
            definition.parts(name).is_some_and(|parts| self.placeholders_exist(definition, &parts))
        };
        if let Some(definition) = self.plugins.catalogue().metrics().find(fits) {
            let parts = definition.parts(name).expect("the name fits the definition");
            let faults: Vec<_> = self.faults_named(parts.first().unwrap_or(&"")).collect();
            if let Some(why) = (definition.needs)(&self.plan, &faults) {
                let message = format!("this scenario never records the metric `{name}`");
                let diagnostic = Diagnostic::new(node.span, message).hint(why);
                self.out.add(diagnostic.based_on(Basis::Scenario));
            }
            return Some(definition);
        }
        if let Some(advice) = advice_on_removed_metric(name) {
            let error =
                Diagnostic::new(node.span, format!("the metric `{name}` was removed in 0.3.0"));
            self.out.add(error.hint("only a rerun can tell what one fault caused").help(advice));
            return None;
        }
        let known = self.metric_names();
        let near = nearest(name, known.iter().map(String::as_str));
        let mut error =
            Diagnostic::new(node.span, format!("unknown metric `{name}`")).suggest(near);
        // If the name fits a pattern, the valid values of its placeholders help most.
        let pattern = self.plugins.catalogue().find(name);
        error.notes.extend(pattern.map(|definition| self.describe_placeholders(definition)));
        self.out.add(error.note("`winstorm help metrics` lists and explains all metrics"));
        None
    }

    /// Returns `true` if each of `parts` names something that exists in the scenario, such as a
    /// host or a fault. `parts` holds the values that a metric name substitutes for the
    /// placeholders of `definition`.
    fn placeholders_exist(&self, definition: &MetricDefinition, parts: &[&str]) -> bool {
        definition.placeholders().zip(parts).all(|(what, part)| match what {
            "LABEL" => self.faults_named(part).next().is_some(),
            "ID" => part
                .parse::<u16>()
                .is_ok_and(|id| self.plugins.catalogue().events().iter().any(|e| e.id == id)),
            "ARTICLE" => values::is_article(part),
            _ => self.parts_for(definition, what, parts[0]).iter().any(|known| known == part),
        })
    }

    /// Returns the faults that the segment `part` of a metric name refers to.
    fn faults_named<'a>(&'a self, part: &'a str) -> impl Iterator<Item = &'a FaultPlan> {
        self.plan.faults.iter().filter(move |fault| slug(&fault.label) == part)
    }

    /// Returns the names of the metrics that this scenario could record.
    fn metric_names(&self) -> Vec<String> {
        let mut names = Vec::new();
        for definition in self.plugins.catalogue().metrics() {
            let mut placeholders = definition.placeholders();
            let (outer, inner) = (placeholders.next(), placeholders.next());
            let parts = |word: Option<&str>, first: &str| {
                word.map_or(vec![String::new()], |word| self.parts_for(definition, word, first))
            };
            for first in parts(outer, "") {
                let seconds = parts(inner, &first).into_iter();
                names.extend(seconds.map(|second| definition.named(&[&first, &second])));
            }
        }
        names
    }

    /// Returns the possible values of the uppercase placeholder `word`, or `None` if they cannot be
    /// listed.
    fn placeholder_values(
        &self,
        definition: &MetricDefinition,
        word: &str,
        within: Option<&str>,
    ) -> Option<Vec<String>> {
        match word {
            "FAMILY" => {
                let families = self.plan.swarm.iter().flat_map(|swarm| &swarm.families);
                Some(families.map(|family| family.name.clone()).collect())
            }
            "LABEL" => Some(self.plan.faults.iter().map(|fault| slug(&fault.label)).collect()),
            "HOST" => Some(self.plan.hosts.iter().map(|host| host.name.clone()).collect()),
            "LINK" => Some(self.plan.links.iter().map(|link| link.name.clone()).collect()),
            // The metric's own plugin is asked first, so that two plugins can use the same word.
            _ => {
                let owner = self
                    .plugins
                    .iter()
                    .find(|plugin| plugin.metrics().any(|own| own == definition));
                let mut setups =
                    owner.and_then(|plugin| plugin.setup).into_iter().chain(self.plugins.setups());
                setups.find_map(|setup| setup.placeholder_values(&self.plan, word, within))
            }
        }
    }

    /// Returns the possible values of the placeholder `word` in the metric name `definition`.
    /// `first` is the value of the name's first placeholder, or empty if that value is not known
    /// yet.
    ///
    /// An optional placeholder with only one possible value is omitted from metric names. In that
    /// case, the result is a single empty string.
    fn parts_for(&self, definition: &MetricDefinition, word: &str, first: &str) -> Vec<String> {
        let within = Some(first).filter(|first| !first.is_empty());
        let all = self.placeholder_values(definition, word, within).unwrap_or_default();
        let is_left_out = all.len() == 1 && definition.name.contains(&format!("{word}?"));
        if is_left_out { vec![String::new()] } else { all }
    }

    /// Describes the values that the placeholders of `definition` can take in this scenario.
    fn describe_placeholders(&self, definition: &MetricDefinition) -> String {
        let all = definition.placeholders().map(|what| {
            let any = || vec!["a number that a host in this scenario can log".into()];
            let known = self.placeholder_values(definition, what, None).unwrap_or_else(any);
            let shown = listed(None, known.iter().map(String::as_str), LISTED);
            if known.is_empty() {
                format!("{what}: not defined in this scenario")
            } else {
                format!("{what}: {shown}")
            }
        });
        let all: Vec<String> = all.collect();
        format!("the pattern is `{}`; {}", definition.display_pattern(), all.join("; "))
    }
}

/// Says what to write in place of the metric `name`, if an earlier build had it.
fn advice_on_removed_metric(name: &str) -> Option<&'static str> {
    let (_, figure) = name.strip_prefix("fault.")?.rsplit_once('.')?;
    Some(match figure {
        "failover_time" => "write `failover.time`, which covers the whole run",
        "failed_lookups" => "write `lookup.failed`, which covers the whole run",
        "missed_lookups" => "write `lookup.client_down`, which covers the whole run",
        "stale_answers" => "write `loss.stale_answers`, which covers the whole run",
        "recovery_time" | "not_recovered" => {
            "expect `lookup_success`, with a `from` at which the clients must have recovered"
        }
        _ => return None,
    })
}
