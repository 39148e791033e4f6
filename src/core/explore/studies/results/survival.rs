//! A survival table: what each failure, and each pair of failures, does to the services of a scenario and to
//! their clients, and which remedies change that.

use super::availability::{Availability, Basis, Prospect, Risk, differ_materially};
use crate::studies::comparison::{Difference, Figure, Figures, MATERIAL_DIVISOR, Outage, compare};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use winstorm_base::figures::{pluralize, two_digits};
use winstorm_base::{SimDuration, SortedMap, sort_by_key, sorted_by_key};
use winstorm_scenario::Variation;
use winstorm_scenario::metrics::CaveatKind;

/// The heading of [`Outcome::lost_data`].
pub const LOST_DATA: &str = "lost data";

/// The results of all cases that were tried. Times are in nanoseconds.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub struct SurvivalTable {
    /// The scenario's title.
    pub title: String,
    /// What runs the judged services, such as `the cluster`. `None` if there are no such services.
    pub subject: Option<String>,
    /// A phrase for each cluster, such as `cluster prod: 2 nodes of Server 2022, with no witness`.
    pub designs: Vec<String>,
    /// The subjects of the values that the scenario's comments mark as guessed.
    pub guessed: Vec<String>,
    /// The seed of every run, except where other seeds are tried.
    pub seed: u64,
    /// The time of the first failure of every case.
    pub fails_at_ns: u64,
    /// How long a service gets at least to come back by itself before an operator acts.
    pub patience_ns: u64,
    /// How long clients get to come back to a service that runs.
    pub client_patience_ns: u64,
    /// Clauses about what is not in order before any failure, such as `node-2 is paused`.
    pub defects: Vec<String>,
    /// The names of the services, workloads and columns that are out even without a failure, so that the rows
    /// say little or nothing about them. The `warnings` have the details.
    pub already_out: Vec<String>,
    /// The things that can happen, to which a [`Case`] refers by index.
    pub failures: Vec<Failure>,
    /// What is judged, in the order of [`Outcome::outages`].
    pub columns: Vec<Column>,
    /// The rows of single failures, then those of pairs that are worse than either failure alone, and
    /// then the other pairs. The worst outcome is first or, of pairs with an estimate, the largest risk.
    /// Of the single failures, those [outside](Outcome::is_outside) the cluster and then patching are last.
    pub rows: Vec<SurvivalRow>,
    /// The estimate for each kind of client, the worst first. Empty without a `basis` that has some rate.
    pub availability: Vec<Availability>,
    /// What the estimate rests on. `None` without pairs, a cluster and the table `reliability`.
    pub basis: Option<Basis>,
    /// The paths of the scenario's ranges whose ends were not tried, because chance was not weighed.
    #[serde(default)]
    pub untried_ranges: Vec<String>,
    /// Whether failures were followed until records and leases had expired. They were not in 0.3.0.
    #[serde(default)]
    pub follows_expiry: bool,
    /// The remedies with a net gain, the best first.
    pub advice: Vec<Advice>,
    /// The other remedies that were tried.
    pub rejected: Vec<Advice>,
    /// Sentences about the parts, services, clients and assumptions for which the table does not speak.
    pub warnings: Vec<String>,
    /// Sentences about the method.
    pub notes: Vec<String>,
}

/// The loss of one part for good, a failure of an application, or a node that is taken down for patching.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub struct Failure {
    /// The kind of part, such as `node`, `witness`, `link` or `site`.
    pub kind: String,
    /// The name of the part in the scenario.
    pub name: String,
    /// A unique phrase for the failure, such as `node-1`, `link wan` or `site east cut off`.
    pub title: String,
    /// What a host does before the failure, such as `idle node` or `DNS server`.
    pub role: Option<String>,
    /// Whether the part is a node that is drained and shut down.
    pub is_patching: bool,
    /// Whether the patching of this node begins with a failover by hand.
    pub needs_failover: bool,
    /// Whether the failure is also tried together with others, if pairs are tried.
    pub is_paired: bool,
}

/// Something whose outages are measured.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Column {
    /// What is measured.
    pub kind: ColumnKind,
    /// The name of the service or workload, or a word for the other kinds.
    pub name: String,
    /// A phrase that says more, such as the name of a client program.
    pub description: String,
}

/// The kinds of [`Column`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ColumnKind {
    /// The downtime of a clustered service.
    Service,
    /// The outage of the programs that are running when the failure occurs.
    OpenConnections,
    /// The wait of a program that connects, with empty caches, once the failure has been dealt with.
    NewConnections,
    /// The time for which clients stay out once an operator has begun, if they look up their server at
    /// that moment. It is measured only for a single failure that needs an operator.
    AfterOperator,
    /// The time from the first to the last lookup that fails only because of the failure.
    Lookups,
    /// The interruption of anything else, such as leases or master browsers.
    OtherServices,
    /// Whether new names still travel between the name servers that are left.
    Replication,
    /// Whether hosts still get a new lease. A lease can outlast any run, but not a permanent failure.
    NewLeases,
}

/// One or two failures, as indices into [`SurvivalTable::failures`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "timing")]
pub enum Case {
    /// One failure.
    Alone { first: usize },
    /// Two failures at the same instant.
    AtOnce { first: usize, second: usize },
    /// A second failure at `second_at_ns`, when the first has been dealt with.
    InTurn { first: usize, second: usize, second_at_ns: u64 },
}

/// Cases with the same verdict, reason and caveats, and with similar outages.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SurvivalRow {
    /// The part of the table in which the row belongs.
    pub section: Section,
    /// The outages that the cases give the kind of client which they hit hardest. `None` if the estimate
    /// includes none of the cases.
    pub risk: Option<Risk>,
    /// What happens when each part of the first case returns, or each node that is patched. Only patching
    /// has them without a [`SurvivalTable::basis`].
    pub returns: Vec<Return>,
    /// The cases. There is at least one. They are ordered as the rows are.
    pub cases: Vec<CaseResult>,
}

/// What happens when one part of a case returns, after any operator has acted, while the other stays down.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Return {
    /// The [title](Failure::title) of the failure that ends.
    pub part: String,
    /// Whether that failure is the patching of a node.
    pub is_patching: bool,
    /// Whether some clients were out until then.
    pub were_out: bool,
    /// The longest time for which a client is out from then on.
    pub outage: Outage,
    /// Whether a service runs on two nodes at once only after the return.
    pub is_split: bool,
    /// Sentences about the data that is at risk only after the return.
    pub caveats: Vec<String>,
}

/// Whether a node may be patched, in the state that the scenario describes.
#[derive(Clone, Debug, Serialize)]
pub struct PatchAnswer<'a> {
    /// The name of the node.
    pub node: &'a str,
    /// The index of the row for the node's drain and shutdown.
    pub row: usize,
    /// See [`Failure::needs_failover`].
    pub needs_failover: bool,
    /// The verdict on that.
    pub verdict: Survival,
    /// Whether a caveat of the row says that the verdict may be worse.
    pub is_doubtful: bool,
    /// The longest outage that the drain and shutdown cause, with the worst owners and luck.
    pub outage: Outage,
    /// The outage when the node returns, such as that of a failback.
    pub on_return: Outage,
    /// See [`Return::is_split`].
    pub is_split_on_return: bool,
    /// See [`Return::caveats`].
    pub caveats_on_return: &'a [String],
    /// See [`Outcome::at_best`].
    pub at_best: Option<&'a str>,
    /// The titles of the failures that are survived alone, but not while the node is down.
    pub single_points: Vec<&'a str>,
}

/// A part of a [`SurvivalTable`].
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Section {
    /// Single failures.
    Singles,
    /// The pairs that are worse than each of their failures alone.
    WorsePairs,
    /// The remaining pairs.
    OtherPairs,
}

/// A case and what came of it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CaseResult {
    /// The failures.
    #[serde(flatten)]
    pub case: Case,
    /// The effect of the case, from its last failure on.
    #[serde(flatten)]
    pub outcome: Outcome,
    /// The pair that was run in place of this one, because its nodes have the same roles.
    pub stand_in: Option<Case>,
}

/// The effect of a case, with the worst owners and the worst luck.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub struct Outcome {
    /// The verdict on what fares worst.
    pub verdict: Survival,
    /// The longest outage that was found in each column, with any owner or luck. Only
    /// [`ColumnKind::AfterOperator`] has the help of an operator.
    pub outages: Vec<Outage>,
    /// The span of the confirmed writes that the worst service loses, including by the operator's failover.
    /// `None` if no service has replicas, or if one of them stays down and nothing is known to be lost.
    /// In a table, it is `None` instead of zero if `has_lost_changes` is set.
    pub lost_data_ns: Option<u64>,
    /// Whether an invariant about lost data is violated. Such a loss need not have a span.
    #[serde(default)]
    pub has_lost_changes: bool,
    /// The number of hosts that lose a name for good.
    pub hosts_without_names: u64,
    /// The servers between which new names no longer travel, the smallest group first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replication_gaps: Vec<ReplicationGap>,
    /// Clauses about the harm to replication, to lookups, to other services, and to the clients that
    /// are cut off. The one about `replication_gaps` is first.
    pub losses: Vec<String>,
    /// Whether this is a single failure that is not survived, and that no cluster could survive: the part is
    /// none of the cluster's own, and the services run or their clients can reach no node at all.
    pub is_outside: bool,
    /// Whether some clients stay out, but do not count because their site is lost or cut off.
    pub has_clients_apart: bool,
    /// The cause of the worst outage, if there is an outage and its cause was found.
    pub reason: Option<Reason>,
    /// What the operator did to bring the services back, in order. Empty for other verdicts.
    pub operator: Vec<String>,
    /// The owners and the luck that lead to this outcome. Empty if the scenario has them as it stands.
    pub worst_if: Vec<Variation>,
    /// The result with the best owner or luck, such as `no outage if b runs sales`, if that is better.
    pub at_best: Option<String>,
    /// The longest outage with any other owner or luck. In a table of 0.3.0, it may exceed `outages`.
    pub longest_otherwise: Option<Outage>,
    /// The longest outage that ends with a wrong guess, or with an owner for which the row does not speak.
    #[serde(default)]
    pub longest_in_doubt: Option<Outage>,
    /// The reservations about this outcome.
    pub caveats: Vec<RowCaveat>,
    /// Whether an invariant was violated for which the real product is not known to be to blame.
    pub has_bug: bool,
}

/// Running servers whose new names no longer reach certain others that are running too.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReplicationGap {
    /// The servers with which the names are registered. A server is here in at most one gap of an outcome.
    pub from: Vec<String>,
    /// The servers that would get those names without the failure.
    pub to: Vec<String>,
}

/// A reservation about an [`Outcome`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct RowCaveat {
    /// What is at stake.
    pub kind: CaveatKind,
    /// A sentence.
    pub text: String,
}

/// The verdicts on a case, from the best to the worst.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Survival {
    /// Everything comes back by itself.
    #[default]
    Survives,
    /// Everything comes back by itself, but a service has run on two nodes at once.
    SplitBrain,
    /// Open connections go on or come back, but some programs cannot make a new one.
    NewConnectionsFail,
    /// Some hosts lose a name for good.
    NamesAreLost,
    /// New names no longer travel between some name servers. Chance decides whether a name was under way and
    /// is lost already, so this verdict takes precedence.
    ReplicationStops,
    /// All clustered services come back by themselves, but some running clients are no longer served.
    ClientsStayOut,
    /// All clustered services come back after an operator has acted.
    NeedsOperator,
    /// Some clustered service does not come back without a repair.
    StaysDown,
}

/// The cause of an outage.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Reason {
    /// The code of the cause, such as `cluster.odd-vote`.
    pub code: String,
    /// The cause in brief, which normally holds for every case with this code.
    pub brief: String,
    /// All causes in this case, as `why` states them.
    pub details: Vec<String>,
}

/// A remedy that was tried, and its effects.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Advice {
    /// The change, in the imperative.
    pub description: String,
    /// The `path=value` overrides that make the change.
    pub overrides: Vec<String>,
    /// The items of [`SurvivalTable::already_out`] that work with the change.
    pub restores: Vec<String>,
    /// A sentence about a cost that no simulated failure shows.
    pub drawback: Option<String>,
    /// Sentences about the guesses, split brains and slow clients that matter only with the change, the most
    /// important first.
    pub caveats: Vec<String>,
    /// The cases that the remedy changes, the worst side effect first.
    pub effects: Vec<Effect>,
    /// The estimate with the change, in the order of [`SurvivalTable::availability`]. Empty except for the
    /// best remedy of a table with an estimate.
    pub availability: Vec<Prospect>,
}

/// The change of one case, by a remedy or between two tables.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Effect {
    /// The direction of the change.
    pub change: Change,
    /// The index in [`SurvivalTable::rows`], or `None` for the failure of a part that a remedy adds.
    pub row: Option<usize>,
    /// The case; see [`Case::title`].
    pub case: String,
    /// The title of the column that changes most, or `None` if the change is in no column.
    pub of: Option<String>,
    /// The result before, such as `31 s` or `needs an operator`.
    pub before: String,
    /// The result after.
    pub after: String,
    /// The difference in that column in nanoseconds, or `None` unless both outages end.
    pub difference_ns: Option<u64>,
}

/// The kinds of [`Effect`], in the order in which they are shown.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Change {
    /// The verdict is worse, or more is lost for good.
    Breaks,
    /// An outage, or the span of the lost data, is materially longer.
    Lengthens,
    /// The case is now survived.
    Cures,
    /// The case is still not survived, but less is lost for good.
    Eases,
    /// An outage, or the span of the lost data, is materially shorter.
    Shortens,
}

/// The differences between two tables.
#[derive(Clone, Default, Debug, Serialize)]
pub struct TableChanges {
    /// The cases that have changed, the worst first. Their rows are those of the newer table, and the failure
    /// of a new part counts as harmless before.
    pub effects: Vec<Effect>,
    /// The number of cases that both tables have.
    pub compared: u64,
    /// The titles of the cases that were survived for certain, and are now in doubt.
    pub doubtful_cases: Vec<String>,
    /// The items of [`SurvivalTable::already_out`] that only the newer table has.
    pub newly_out: Vec<String>,
    /// The titles of the columns that only the older table has, and what only its estimate includes.
    pub missing_figures: Vec<String>,
    /// The titles of the cases that could not be compared, because only one table has them.
    pub missing_cases: Vec<String>,
}

impl SurvivalTable {
    /// Returns every case, with the index of its row.
    pub fn cases(&self) -> impl Iterator<Item = (usize, &CaseResult)> {
        let rows = self.rows.iter().enumerate();
        rows.flat_map(|(index, row)| row.cases.iter().map(move |result| (index, result)))
    }

    /// Counts the single failures that are not survived, and that the estimate leaves out for lack of a rate.
    pub fn unrated_outages(&self) -> usize {
        let left_out = self.basis.as_ref().map_or(&[][..], |basis| &basis.left_out);
        let is_missing = |(_, result): &(usize, &CaseResult)| {
            matches!(result.case, Case::Alone { first } if left_out.contains(&first))
                && result.outcome.verdict > Survival::SplitBrain
        };
        self.cases().filter(is_missing).count()
    }

    /// Returns the risks of all kinds of client, the largest first. Each row is listed once. A pair that
    /// is no worse than one of its failures alone is left out, if it would only repeat a larger risk.
    pub fn largest_risks(&self) -> Vec<&Risk> {
        let mut all = Vec::from_iter(self.availability.iter().flat_map(|kind| &kind.risks));
        all.sort_by(|one, other| other.minutes_per_year.total_cmp(&one.minutes_per_year));
        let mut listed: Vec<&Risk> = Vec::new();
        for risk in all {
            let row = risk.row.map(|row| &self.rows[row]);
            let harmless_pair = row.filter(|row| row.section == Section::OtherPairs);
            let second = harmless_pair.and_then(|row| row.first().case.second());
            let repeats = |larger: &&Risk| {
                larger.row.ok_or(&larger.causes) == risk.row.ok_or(&risk.causes)
                    || second.is_some_and(|own| larger.causes.contains(&self.failures[own].title))
            };
            if !listed.iter().any(repeats) {
                listed.push(risk);
            }
        }
        listed
    }

    /// Returns an answer for each node whose patching was tried.
    pub fn patch_answers(&self) -> Vec<PatchAnswer<'_>> {
        let mut verdicts = SortedMap::new();
        let mut answers = SortedMap::new();
        for (row, CaseResult { case, outcome, .. }) in self.cases() {
            let Case::Alone { first } = *case else { continue };
            verdicts.insert(first, outcome.verdict);
            if self.failures[first].is_patching {
                let own = self.rows[row]
                    .returns
                    .iter()
                    .find(|own| own.part == self.failures[first].title);
                let answer = PatchAnswer {
                    on_return: own.map_or(Outage::NotMeasured, |own| own.outage),
                    is_split_on_return: own.is_some_and(|own| own.is_split),
                    caveats_on_return: own.map_or(&[], |own| &own.caveats),
                    node: &self.failures[first].name,
                    needs_failover: self.failures[first].needs_failover,
                    row,
                    verdict: outcome.verdict,
                    is_doubtful: outcome.is_doubtful(),
                    outage: outcome.longest_found(),
                    at_best: outcome.at_best.as_deref(),
                    single_points: Vec::new(),
                };
                answers.insert(first, answer);
            }
        }
        // A site comes before the parts in it.
        let is_in_site =
            |case: Case| case.second().is_some_and(|second| self.failures[second].kind != "site");
        for (_, CaseResult { case, outcome, .. }) in
            sorted_by_key(self.cases(), |(_, own)| is_in_site(own.case))
        {
            if let Case::InTurn { first, second, .. } = *case
                && let Some(answer) = answers.get_mut(&first)
                && outcome.verdict != Survival::Survives
                && verdicts.get(&second) == Some(&Survival::Survives)
            {
                answer.single_points.push(&self.failures[second].title);
            }
        }
        answers.into_values().collect()
    }

    /// Returns whether every index is in range, which a table from a file need not be.
    pub fn is_consistent(&self) -> bool {
        let mut effects = self.advice.iter().flat_map(|advice| &advice.effects);
        let mut risks = self.availability.iter().flat_map(|kind| &kind.risks);
        let rates = self.basis.iter().flat_map(|basis| &basis.rates);
        let left_out = self.basis.iter().flat_map(|basis| &basis.left_out);
        let mut failures = rates.flat_map(|rate| &rate.failures).chain(left_out);
        !self.rows.is_empty()
            && risks.all(|risk| risk.row < Some(self.rows.len()))
            && failures.all(|&failure| failure < self.failures.len())
            && self.rows.iter().all(|row| !row.cases.is_empty())
            && effects.all(|effect| effect.row < Some(self.rows.len()))
            && self.cases().all(|(_, CaseResult { case, outcome, .. })| {
                case.first().max(case.second().unwrap_or(0)) < self.failures.len()
                    && outcome.outages.len() == self.columns.len()
            })
    }

    /// Compares this table with `base`. Cases and columns are matched by their titles.
    pub fn changes_since(&self, base: &SurvivalTable) -> TableChanges {
        let position = |wanted: &Column, table: &SurvivalTable| {
            table.columns.iter().position(|own| own.kind == wanted.kind && own.name == wanted.name)
        };
        let mut changes = TableChanges::default();
        let missing = base.columns.iter().filter(|column| position(column, self).is_none());
        changes.missing_figures = missing.map(Column::title).collect();
        let rated = self.rated_failures();
        for title in base.rated_failures() {
            let is_there = self.failures.iter().any(|failure| failure.title == title);
            if is_there && !rated.contains(&title) {
                changes.missing_figures.push(format!("the minutes of {title}"));
            }
        }

        let mut known =
            SortedMap::from_iter(base.cases().map(|(_, old)| (base.key_of(old.case), old)));
        for (row, new) in self.cases() {
            let title = new.case.title(&self.failures);
            let before = match known.remove(&self.key_of(new.case)) {
                Some(CaseResult { outcome, .. }) => {
                    changes.compared += 1;
                    let outage = |column| {
                        position(column, base)
                            .map_or(Outage::NotMeasured, |index| outcome.outages[index])
                    };
                    Outcome {
                        outages: self.columns.iter().map(outage).collect(),
                        ..outcome.clone()
                    }
                }
                None if new.case.second().is_none()
                    && !self.failures[new.case.first()].is_patching =>
                {
                    Outcome::harmless(&self.columns)
                }
                None => {
                    changes.missing_cases.push(title);
                    continue;
                }
            };
            if new.outcome.is_doubtful()
                && !before.is_doubtful()
                && before.verdict == Survival::Survives
            {
                changes.doubtful_cases.push(title.clone());
            }
            changes.effects.extend(new.outcome.effects_since(
                &before,
                &title,
                Some(row),
                &self.columns,
            ));
        }
        changes.effects.extend(
            self.availability.iter().filter_map(|new| new.effect_since(&base.availability)),
        );
        changes.missing_cases.extend(known.values().map(|old| old.case.title(&base.failures)));
        // What is out from the start cannot be harmed, which is no gain.
        changes.newly_out = self.already_out.clone();
        changes.newly_out.retain(|name| !base.already_out.contains(name));
        if !changes.newly_out.is_empty() || !changes.missing_figures.is_empty() {
            changes.effects.retain(|effect| effect.change.is_harm());
        }
        sort_by_key(&mut changes.effects, Effect::rank);
        changes
    }

    /// Returns the titles of the failures that the estimate includes.
    fn rated_failures(&self) -> Vec<&str> {
        let rates = self.basis.iter().flat_map(|basis| &basis.rates);
        rates.flat_map(|rate| &rate.failures).map(|&index| &*self.failures[index].title).collect()
    }

    /// Returns what identifies `case` in any table: whether its failures come in turn, and their titles.
    fn key_of(&self, case: Case) -> (bool, Vec<&str>) {
        let is_in_turn = matches!(case, Case::InTurn { .. });
        let failures = [case.first()].into_iter().chain(case.second());
        let mut titles = Vec::from_iter(failures.map(|index| &*self.failures[index].title));
        if !is_in_turn {
            titles.sort_unstable();
        }
        (is_in_turn, titles)
    }
}

impl Availability {
    /// Returns the material change of this estimate since that of the same clients in `base`, if any.
    fn effect_since(&self, base: &[Availability]) -> Option<Effect> {
        let old = base.iter().find(|old| (&old.clients, old.kind) == (&self.clients, self.kind))?;
        let is_worse = self.minutes_per_year > old.minutes_per_year;
        let words = |own: &Availability| format!("{} min a year", two_digits(own.minutes_per_year));
        differ_materially(old.minutes_per_year, self.minutes_per_year).then(|| Effect {
            change: if is_worse { Change::Lengthens } else { Change::Shortens },
            row: None,
            case: "the estimate".into(),
            of: Some(self.clients.clone()),
            before: words(old),
            after: words(self),
            difference_ns: Some(
                ((self.minutes_per_year - old.minutes_per_year).abs() * 60e9) as u64,
            ),
        })
    }
}

impl Column {
    /// Returns the heading, such as `office` or `office, new`.
    pub fn title(&self) -> String {
        let suffix = if self.kind == ColumnKind::NewConnections { ", new" } else { "" };
        format!("{}{suffix}", self.name)
    }
}

impl Case {
    /// Returns the first failure.
    pub fn first(self) -> usize {
        let (Case::Alone { first } | Case::AtOnce { first, .. } | Case::InTurn { first, .. }) =
            self;
        first
    }

    /// Returns the second failure of a pair.
    pub fn second(self) -> Option<usize> {
        match self {
            Case::Alone { .. } => None,
            Case::AtOnce { second, .. } | Case::InTurn { second, .. } => Some(second),
        }
    }

    /// Returns a phrase for the case, such as `node-2 (idle node)` or `link wan, then node-1`.
    pub fn title(self, failures: &[Failure]) -> String {
        let Failure { title, role, .. } = &failures[self.first()];
        match (self, role) {
            (Case::Alone { .. }, Some(role)) => format!("{title} ({role})"),
            (Case::Alone { .. }, None) => title.clone(),
            (Case::AtOnce { second, .. }, _) => format!("{title} + {}", failures[second].title),
            (Case::InTurn { second, .. }, _) => format!("{title}, then {}", failures[second].title),
        }
    }
}

impl SurvivalRow {
    /// Returns the case that stands for the row.
    pub fn first(&self) -> &CaseResult {
        &self.cases[0]
    }

    /// Returns the outcome of that case, with the worst figures of all the row's cases.
    pub fn worst_figures(&self) -> Outcome {
        let mut outcome = self.first().outcome.clone();
        for other in &self.cases {
            outcome.raise_to(&other.outcome);
        }
        outcome
    }
}

impl Survival {
    /// Returns the verdict on these `outages`, before an operator has acted.
    pub(crate) fn of(outages: &[Outage], columns: &[Column]) -> Survival {
        assert_eq!(outages.len(), columns.len());
        let endless = columns.iter().zip(outages).filter(|&(_, &outage)| outage == Outage::Endless);
        endless.map(|(column, _)| Survival::without_end_in(column.kind)).max().unwrap_or_default()
    }

    /// Returns the verdict on an outage that does not end, in a column of this `kind`.
    pub(crate) fn without_end_in(kind: ColumnKind) -> Survival {
        match kind {
            ColumnKind::Service | ColumnKind::AfterOperator => Survival::StaysDown,
            ColumnKind::OpenConnections | ColumnKind::OtherServices | ColumnKind::NewLeases => {
                Survival::ClientsStayOut
            }
            ColumnKind::Lookups => Survival::NamesAreLost,
            ColumnKind::Replication => Survival::ReplicationStops,
            ColumnKind::NewConnections => Survival::NewConnectionsFail,
        }
    }

    /// Returns the verdict as reports state it.
    pub fn words(self) -> &'static str {
        match self {
            Survival::Survives => "survives",
            Survival::SplitBrain => "split brain",
            Survival::NewConnectionsFail => "new connections fail",
            Survival::NamesAreLost => "names are lost",
            Survival::ReplicationStops => "replication stops",
            Survival::ClientsStayOut => "clients stay out",
            Survival::NeedsOperator => "needs an operator",
            Survival::StaysDown => "stays down",
        }
    }
}

impl Outcome {
    /// Returns the outcome in which nothing happens.
    pub(crate) fn harmless(columns: &[Column]) -> Outcome {
        Outcome {
            outages: vec![Outage::None; columns.len()],
            lost_data_ns: Some(0),
            ..Outcome::default()
        }
    }

    /// Returns the longest of all outages.
    pub fn longest_outage(&self) -> Outage {
        self.outages.iter().copied().max().unwrap_or(Outage::None)
    }

    /// Returns the longest outage that was found with any owner or luck.
    pub fn longest_found(&self) -> Outage {
        self.longest_outage().max(self.longest_otherwise.unwrap_or(Outage::NotMeasured))
    }

    /// Raises each figure to that of `other`, where an outage that ends or a loss of data is greater there.
    pub fn raise_to(&mut self, other: &Outcome) {
        for (own, &other) in self.outages.iter_mut().zip(&other.outages) {
            if *own >= Outage::None && matches!(other, Outage::Ended { .. }) {
                *own = other.max(*own);
            }
        }
        self.has_lost_changes |= other.has_lost_changes;
        let lost = self.lost_data_ns.max(other.lost_data_ns.filter(|&nanos| nanos > 0));
        self.lost_data_ns = lost.filter(|&nanos| nanos > 0 || !self.has_lost_changes);
    }

    /// Returns [`Outcome::lost_data_ns`] as a figure that is printed and compared like an outage.
    pub fn lost_data(&self) -> Outage {
        self.lost_data_ns.map_or(Outage::NotMeasured, |nanos| Outage::of(SimDuration(nanos)))
    }

    /// Returns whether a caveat says that the verdict may be worse.
    pub fn is_doubtful(&self) -> bool {
        self.caveats.iter().any(|caveat| caveat.kind == CaveatKind::WorseVerdict)
    }

    /// Returns [`Outcome::worst_if`] as a clause such as `if b runs sales`.
    pub fn condition(&self) -> Option<String> {
        let labels = Vec::from_iter(self.worst_if.iter().map(|variation| &*variation.label));
        (!labels.is_empty()).then(|| format!("if {}", labels.join(" and ")))
    }

    /// Returns a key by which a worse outcome is greater.
    pub(crate) fn severity(&self) -> (Survival, [u64; 2], Vec<Outage>, Option<u64>) {
        let worst_first = sorted_by_key(self.outages.iter().copied(), |&outage| Reverse(outage));
        (self.verdict, self.extent(), worst_first, self.lost_data_ns)
    }

    /// Returns whether anything is materially worse than in `other`. Each of two outcomes can be.
    pub(crate) fn is_worse_than(&self, other: &Outcome) -> bool {
        self.is_less_available_than(other) || self.loses_more_data_than(other)
    }

    /// Returns whether materially more data is lost than in `other`. Any loss is worse than none.
    pub(crate) fn loses_more_data_than(&self, other: &Outcome) -> bool {
        let (own, other) = (self.lost_data(), other.lost_data());
        own.exceeds(other) || (other == Outage::None && own > other)
    }

    fn is_less_available_than(&self, other: &Outcome) -> bool {
        self.verdict > other.verdict
            || self.loses_more_names_than(other)
            || self.longer_outage(other).is_some()
    }

    /// Returns the column of the longest outage that is materially longer than in `other`.
    pub(crate) fn longer_outage(&self, other: &Outcome) -> Option<usize> {
        let longer =
            compare(&other.figures(), &self.figures()).into_iter().filter(Difference::is_worse);
        // Of several endless outages, the one with the longest counterpart tells what is left of it.
        longer.rev().max_by_key(|longer| (longer.after, longer.before)).map(|longer| longer.subject)
    }

    /// Returns how this outcome of the case `title` is worse than `before`, and then how it is better. A
    /// change can help one client and harm another.
    pub(crate) fn effects_since(
        &self,
        before: &Outcome,
        title: &str,
        row: Option<usize>,
        columns: &[Column],
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        for (is_harm, worse, better) in [(true, self, before), (false, before, self)] {
            if worse.loses_more_data_than(better) {
                let figures = [before.lost_data(), self.lost_data()];
                effects.push(Effect::between(figures, title, row, LOST_DATA));
            }
            if !worse.is_less_available_than(better) {
                continue;
            }
            let column = worse.longer_outage(better);
            let is_lasting = worse.verdict > better.verdict
                || worse.loses_more_names_than(better)
                || column.is_some_and(|column| worse.outages[column] == Outage::Endless);
            let change = match (is_harm, is_lasting) {
                (true, true) => Change::Breaks,
                (true, false) => Change::Lengthens,
                (false, true) if self.verdict == Survival::Survives => Change::Cures,
                (false, true) => Change::Eases,
                (false, false) => Change::Shortens,
            };
            let words = |outcome: &Outcome| match column {
                _ if worse.verdict > better.verdict && outcome.verdict != Survival::Survives => {
                    outcome.verdict.words().into()
                }
                Some(column) => outcome.outages[column].to_string(),
                None if worse.verdict > better.verdict => outcome.verdict.words().into(),
                None => outcome.describe_extent([worse, better]),
            };
            let length =
                |outcome: &Outcome| outcome.outages[column?].length().filter(|_| !is_lasting);
            effects.push(Effect {
                change,
                row,
                case: title.into(),
                of: column.map(|column| columns[column].title()),
                before: words(before),
                after: words(self),
                difference_ns: length(worse)
                    .zip(length(better))
                    .map(|(long, short)| (long - short).nanos()),
            });
        }
        effects
    }

    /// Returns the first column whose outage is longer than `before` by half of what is material. One pair
    /// of runs is a small sample, and with other luck such a difference may be material.
    pub(crate) fn slightly_longer_outage(&self, before: &Outcome) -> Option<usize> {
        before.outages.iter().zip(&self.outages).position(|(&old, &new)| {
            let (Some(short), Outage::Ended { duration_ns }) = (old.length(), new) else {
                return false;
            };
            Outage::of(SimDuration(duration_ns * 2).saturating_sub(short)).exceeds(old)
        })
    }

    /// Returns a phrase for the part of this outcome's extent in which the two `compared` outcomes differ.
    pub(crate) fn describe_extent(&self, compared: [&Outcome; 2]) -> String {
        let [paths, hosts] = self.extent();
        let [[one, _], [other, _]] = compared.map(Outcome::extent);
        if one != other {
            format!("{} cut", pluralize(paths, "replication path"))
        } else {
            format!("{hosts} hosts lose names")
        }
    }

    /// Counts the ordered pairs of servers that no longer replicate, and the hosts that lose a name.
    fn extent(&self) -> [u64; 2] {
        let pairs = self.replication_gaps.iter().map(|gap| (gap.from.len() * gap.to.len()) as u64);
        [pairs.sum(), self.hosts_without_names]
    }

    /// Chance decides who happens to ask, so a few more hosts are no difference. Nor is a further branch.
    fn loses_more_names_than(&self, other: &Outcome) -> bool {
        let mut counts = self.extent().into_iter().zip(other.extent());
        counts.any(|(own, other)| own > other + other / MATERIAL_DIVISOR)
    }

    fn figures(&self) -> Figures<usize> {
        self.outages.iter().copied().map(Figure::Outage).enumerate().collect()
    }
}

impl Effect {
    /// Returns the change of the figure `of` in the case `title` from one length to another.
    pub(crate) fn between(
        [old, new]: [Outage; 2],
        title: &str,
        row: Option<usize>,
        of: &str,
    ) -> Effect {
        let lengths = old.length().zip(new.length());
        Effect {
            change: if new > old { Change::Lengthens } else { Change::Shortens },
            row,
            case: title.into(),
            of: Some(of.into()),
            before: old.to_string(),
            after: new.to_string(),
            difference_ns: lengths.map(|(old, new)| old.nanos().abs_diff(new.nanos())),
        }
    }

    /// Returns a key by which the worst side effect is first, and the least gain last.
    pub(crate) fn rank(&self) -> (Change, Reverse<Option<u64>>, Option<usize>) {
        (self.change, Reverse(self.difference_ns), self.row)
    }
}

impl Change {
    /// Returns whether the change is for the worse.
    pub fn is_harm(self) -> bool {
        self <= Change::Lengthens
    }
}
