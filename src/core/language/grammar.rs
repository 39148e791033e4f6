//! The building blocks of the scenario grammar: keys, value types and table specifications.
//!
//! The core language and the protocol plugins define their own keywords using these types.

use crate::defaults::ProfileDefault;

/// The type of value that a key accepts.
#[derive(Copy, Clone)]
pub enum Kind {
    /// Any text that is not blank.
    Text,
    /// A text that is passed on as it is, and may be empty.
    Verbatim,
    /// A boolean.
    Switch,
    /// An integer between two inclusive bounds.
    Number(u64, u64),
    /// A duration, which may be zero.
    Duration,
    /// A non-zero duration.
    Interval,
    /// A duration or a range of durations.
    Range,
    /// A positive or negative duration.
    Signed,
    /// A signed duration or a range of them.
    SignedRange,
    /// A clock drift in ppm, or a range of drifts.
    Drift,
    /// A point in time within the run.
    Time,
    /// A point in time or a range of times.
    TimeRange,
    /// A time of day, such as `02:00`.
    TimeOfDay,
    /// A time of day or a range of them, which may span midnight, such as `23:30..00:30`.
    TimeOfDayRange,
    /// A date, such as `1998-03-02`.
    Calendar,
    /// A probability or proportion, written as a ratio or a percentage.
    Odds,
    /// A count or a proportion.
    Amount,
    /// A count, a proportion or a duration.
    Limit,
    /// A data rate, such as `64kbit/s`.
    Bandwidth,
    /// A size in bytes, such as `64KB`.
    Size,
    /// A keyword from the given list.
    Keyword(&'static [&'static str]),
    /// An IPv4 address.
    Address,
    /// A network address with its prefix.
    Cidr,
    /// A NetBIOS name, with or without suffix.
    Name,
    /// A NetBIOS name without suffix.
    BareName,
    /// The name of something defined elsewhere in the scenario. The string tells error messages
    /// what kind of thing the name must refer to.
    Ref(&'static str),
    /// A host name or an IPv4 address.
    HostOrAddress,
    /// A set of hosts, written as a string or a list of strings.
    Hosts,
    /// A name or a list of names, such as the names of links, routers or subnets. The string tells
    /// error messages what kind of thing the names must refer to.
    Refs(&'static str),
    /// A time, the label of a fault or step, or `heal`.
    Moment,
    /// A list whose items have the given type.
    List(&'static Kind),
    /// A table with the given specification.
    Table(&'static Spec),
    /// A table whose keys are names chosen by the user. The string tells error messages what kind
    /// of thing is being named. The `Kind` is the type of each value.
    Named(&'static str, &'static Kind),
    /// A value of any of the given types.
    Either(&'static [Kind]),
    /// Any value, which is not checked here.
    Any,
    /// The table of settings that a sweep varies.
    Vary,
}

impl Kind {
    /// Returns `true` if a value may be a range, from which each run draws at random.
    pub fn is_range(&self) -> bool {
        matches!(
            self,
            Kind::Range | Kind::SignedRange | Kind::Drift | Kind::TimeRange | Kind::TimeOfDayRange
        )
    }

    /// Returns whether `path`, which starts inside a value of this kind, leads only through keys that are
    /// [settings](Key::is_setting).
    pub fn has_setting_at(&self, vocabulary: &Vocabulary, path: &[String]) -> bool {
        let Some((first, rest)) = path.split_first() else { return true };
        match self {
            Kind::Table(spec) => spec
                .find(vocabulary, first)
                .is_some_and(|key| key.is_setting && key.kind.has_setting_at(vocabulary, rest)),
            Kind::List(item) | Kind::Named(_, item) => item.has_setting_at(vocabulary, rest),
            Kind::Either(kinds) => kinds.iter().any(|kind| kind.has_setting_at(vocabulary, path)),
            _ => false,
        }
    }
}

/// The specification of one key of a table.
#[derive(Copy, Clone)]
pub struct Key {
    /// The key as written in a scenario.
    pub name: &'static str,
    /// The type of value that the key accepts.
    pub kind: Kind,
    /// Whether the key is required.
    pub required: bool,
    /// Whether few users need the key, so that `winstorm help` and the main reference do not list it.
    pub advanced: bool,
    /// Whether an administrator can set the value on the real system; for a table, whether it may hold such
    /// keys. Any other key describes the world or the experiment, so a fix never changes it.
    pub is_setting: bool,
    /// Help text that gives the key's meaning and default.
    pub doc: &'static str,
    /// For a profile parameter, a function that returns the default, which `doc` then omits.
    pub default: Option<fn(&Key) -> ProfileDefault>,
}

impl Key {
    /// Marks the key as a [setting](Key::is_setting).
    #[must_use]
    pub const fn setting(self) -> Key {
        Key { is_setting: true, ..self }
    }

    /// Returns the complete help text, including the default of a profile parameter.
    pub fn help(&self) -> String {
        match self.default {
            Some(default) => format!("{} Default: {}.", self.doc, default(self)),
            None => self.doc.to_string(),
        }
    }

    /// Returns `true` if the key is a profile parameter whose default differs between profiles.
    pub fn depends_on_profile(&self) -> bool {
        self.default.is_some_and(|default| default(self).depends_on_profile())
    }
}

/// A group of keys of which exactly one is required.
#[derive(Copy, Clone)]
pub struct Choice {
    /// A phrase for what the choice determines, such as `what breaks`.
    pub decides: &'static str,
    /// The kind of plugin keyword that can satisfy this choice, if any. Every keyword of this kind,
    /// from any plugin, counts as an alternative.
    pub keywords: Option<KeywordKind>,
    /// The built-in keys that the user can choose from, in addition to the plugins' keywords.
    /// Messages list the built-in keys last.
    pub fixed: &'static [Key],
}

impl Choice {
    /// Returns all alternatives.
    pub fn keys(&self, vocabulary: &Vocabulary) -> Vec<&'static Key> {
        vocabulary.keywords_of(self.keywords).chain(self.fixed).collect()
    }
}

/// The kinds of keyword that a plugin can add to the scenario language.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum KeywordKind {
    /// A key of `[[fault]]`.
    Fault,
    /// A key of `[[step]]`.
    Step,
    /// A key of `[workload.NAME]`.
    Workload,
    /// A key of `[[probe]]`.
    Probe,
    /// A key of `[[expect]]`.
    Condition,
    /// A key of `[host.NAME]` that installs a service.
    HostService,
    /// A key of `[router.NAME]` that installs a service.
    RouterService,
}

/// The keys that a list of plugins adds to the fixed tables of the scenario language.
#[derive(Default)]
pub struct Vocabulary {
    pub keywords: Vec<(KeywordKind, Vec<&'static Key>)>,
    pub contributed: Vec<&'static ContributedKeys>,
    pub synonyms: Vec<Synonyms>,
    pub removed: Vec<&'static RemovedKey>,
}

/// A key that an earlier build accepted, and that a stored scenario may still have.
pub struct RemovedKey {
    pub name: &'static str,
    /// The release that removed the key.
    pub release: &'static str,
    /// What to write instead.
    pub advice: &'static str,
}

impl Vocabulary {
    /// Iterates over the keys that the plugins add to `table`.
    pub fn added_to(&self, table: &Spec) -> impl Iterator<Item = &'static Key> {
        let kinds = table.choices.iter().map(|choice| choice.keywords).chain([table.services]);
        let contributed = self.contributed.iter().filter(|keys| keys.to == table.what);
        kinds
            .flat_map(|kind| self.keywords_of(kind))
            .chain(contributed.flat_map(|added| added.keys))
    }

    fn keywords_of(&self, kind: Option<KeywordKind>) -> impl Iterator<Item = &'static Key> {
        let lists = self.keywords.iter().filter(move |(own, _)| Some(*own) == kind);
        lists.flat_map(|(_, keys)| keys.iter().copied())
    }
}

/// The specification of a table: its description and the keys it accepts.
pub struct Spec {
    /// A noun phrase for the table in messages, such as `a WINS server`.
    pub what: &'static str,
    /// The table's own keys.
    pub keys: &'static [Key],
    /// Groups of keys of which exactly one is required.
    pub choices: &'static [Choice],
    /// For a table that describes a host or a router, the kind of plugin keyword that installs a
    /// service on it. The table accepts all keywords of this kind as keys.
    pub services: Option<KeywordKind>,
}

/// A list that maps terms used by other tools to the keys and keywords of the scenario language.
/// Each pair holds a list of foreign terms and a list of their equivalents.
///
/// Foreign terms are lowercase with underscores. When a scenario uses one, the error message
/// suggests the first equivalent that is valid in the context.
pub type Synonyms = &'static [(&'static [&'static str], &'static [&'static str])];

/// Keys that a plugin adds to a table of the core language.
pub struct ContributedKeys {
    /// The target table, identified by its description, such as `a host`.
    pub to: &'static str,
    /// The name of the existing key after which the added keys appear when a message lists the
    /// table's keys. If empty, the added keys appear last. Such lists put the most frequently used
    /// keys first.
    pub after: &'static str,
    /// The keys to add.
    pub keys: &'static [Key],
}

impl Spec {
    /// Returns every key that this table accepts, in display order. This includes keys that belong
    /// to a choice between alternatives and keys that plugins add.
    pub fn all_keys(&self, vocabulary: &Vocabulary) -> impl Iterator<Item = &'static Key> + use<> {
        let chosen = self.choices.iter().flat_map(|choice| choice.keys(vocabulary));
        let mut all: Vec<&Key> = chosen.chain(self.keys).collect();
        let mut end = all.len();
        let contributed = vocabulary.contributed.iter().filter(|keys| keys.to == self.what);
        let placed = contributed.flat_map(|added| added.keys.iter().map(|key| (added.after, key)));
        let services = vocabulary.keywords_of(self.services).map(|key| ("", key));
        for (behind, key) in Vec::from_iter(placed.chain(services)).into_iter().rev() {
            let place = all[..end].iter().position(|own| own.name == behind);
            all.insert(place.map_or(end, |place| place + 1), key);
            end += usize::from(place.is_some());
        }
        all.into_iter()
    }
    /// Returns `true` if `name` is one of the table's common keys, such as an entry's time, rather
    /// than a key that selects its action.
    pub fn is_common_key(&self, name: &str) -> bool {
        self.keys.iter().any(|key| key.name == name)
    }
    /// Returns the keys that the table must contain.
    ///
    /// No key is required if `stands_for_several` is `true`, which means that the entry expands to
    /// several entries. Each of those entries may supply the required keys itself.
    pub fn required(
        &self,
        vocabulary: &Vocabulary,
        stands_for_several: bool,
    ) -> impl Iterator<Item = &'static Key> + use<> {
        self.all_keys(vocabulary).filter(move |k| k.required && !stands_for_several)
    }
    /// Returns the key called `name`, if the table accepts it.
    pub fn find(&self, vocabulary: &Vocabulary, name: &str) -> Option<&'static Key> {
        self.all_keys(vocabulary).find(|k| k.name == name)
    }
}

/// Creates the key of a keyword. The keys of a table are the fields of a [`Keys`](trait@crate::Keys).
pub const fn key(name: &'static str, kind: Kind, doc: &'static str) -> Key {
    Key { name, kind, required: false, advanced: false, is_setting: false, doc, default: None }
}
