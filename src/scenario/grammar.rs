//! The grammar of tables: what a key is, which kinds of values there are, and what a table takes.
//!
//! The words of the language itself stand in `language`, those of the protocols beside their machines. All
//! are written with what is here.

/// What a value must be.
#[derive(Copy, Clone)]
pub enum Kind {
    /// Any text.
    Text,
    /// true or false.
    Switch,
    /// A whole number between two bounds.
    Number(u64, u64),
    /// A length of time.
    Duration,
    /// A length of time that is not zero.
    Interval,
    /// A length of time or a range of them.
    Range,
    /// A length of time forwards or backwards.
    Signed,
    /// The same, or a range.
    SignedRange,
    /// How much a clock gains, in ppm, or a range.
    Drift,
    /// A moment of the run.
    Time,
    /// A moment or a range.
    TimeRange,
    /// A time of day.
    TimeOfDay,
    /// A date.
    Calendar,
    /// A probability or share.
    Odds,
    /// A number or a share.
    Amount,
    /// A number, a share or a length of time.
    Limit,
    /// Bits a second.
    Bandwidth,
    /// Bytes.
    Size,
    /// One of these words.
    Word(&'static [&'static str]),
    /// An IPv4 address.
    Address,
    /// A network address with its prefix.
    Cidr,
    /// A NetBIOS name, with or without suffix.
    Name,
    /// A NetBIOS name without suffix.
    BareName,
    /// The name of something in this file; the word says of what.
    Ref(&'static str),
    /// A host, or an address.
    HostOrAddress,
    /// A set of hosts: a text or a list of texts.
    Hosts,
    /// One name or several, of links, routers, subnets: the word says of what.
    Refs(&'static str),
    /// A moment: a time, a fault, a step, `heal`.
    Moment,
    /// A list.
    List(&'static Kind),
    /// A table.
    Table(&'static Spec),
    /// A table of things the file names; the word says of what.
    Named(&'static str, &'static Kind),
    /// One of these.
    Either(&'static [Kind]),
    /// Anything.
    Any,
    /// What a sweep varies.
    Vary,
}

/// One key of a table.
#[derive(Copy, Clone)]
pub struct Key {
    /// Its name.
    pub name: &'static str,
    /// What its value must be.
    pub kind: Kind,
    /// Whether it must be there.
    pub required: bool,
    /// What it means, with its default.
    pub doc: &'static str,
}

/// One of several keys must be there, and no two of them.
#[derive(Copy, Clone)]
pub struct Choice {
    /// What they decide: `what breaks`.
    pub decides: &'static str,
    /// The kind of keyword whose keys, from all plugins, are alternatives.
    pub keywords: Option<KeywordKind>,
    /// Further alternatives, listed after the keywords.
    pub fixed: &'static [Key],
}

impl Choice {
    /// Creates a choice among the keywords of one kind.
    pub const fn among(decides: &'static str, kind: KeywordKind) -> Choice {
        Choice { decides, keywords: Some(kind), fixed: &[] }
    }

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
    pub(crate) keywords: Vec<(KeywordKind, Vec<&'static Key>)>,
    pub(crate) contributed: Vec<&'static Brought>,
    pub(crate) synonyms: Vec<OtherWords>,
}

impl Vocabulary {
    fn keywords_of(&self, kind: Option<KeywordKind>) -> impl Iterator<Item = &'static Key> {
        let lists = self.keywords.iter().filter(move |(own, _)| Some(*own) == kind);
        lists.flat_map(|(_, keys)| keys.iter().copied())
    }
}

/// A table: what it is and what it takes.
pub struct Spec {
    /// `a WINS server`.
    pub what: &'static str,
    /// Its keys.
    pub keys: &'static [Key],
    /// More keys, kept apart: single parameters of a profile, or those every medium takes.
    pub more: &'static [Key],
    /// Keys of which exactly one must be there.
    pub choices: &'static [Choice],
    /// The kind of keyword whose keys install services in this table, if it describes a host or router.
    pub services: Option<KeywordKind>,
}

/// Words of other tools that mean the same, in small letters and with underscores, and what they are here:
/// the first of these keys, or words of a list, that can stand where the word does.
pub type OtherWords = &'static [(&'static [&'static str], &'static [&'static str])];

/// Keys that a protocol brings to a table of the language.
pub struct Brought {
    /// The table, by what it is: `a host`.
    pub to: &'static str,
    /// The key there behind which messages list them, as those most used come first; empty for the end.
    pub behind: &'static str,
    /// The keys.
    pub keys: &'static [Key],
}

impl Spec {
    /// Every key, those of choices included.
    pub fn all_keys(&self, vocabulary: &Vocabulary) -> impl Iterator<Item = &'static Key> + use<> {
        let chosen = self.choices.iter().flat_map(|choice| choice.keys(vocabulary));
        let mut all: Vec<&Key> = chosen.chain(self.keys).chain(self.more).collect();
        let mut end = all.len();
        let contributed = vocabulary.contributed.iter().filter(|keys| keys.to == self.what);
        let placed = contributed.flat_map(|it| it.keys.iter().map(|key| (it.behind, key)));
        let services = vocabulary.keywords_of(self.services).map(|key| ("", key));
        for (behind, key) in Vec::from_iter(placed.chain(services)).into_iter().rev() {
            let place = all[..end].iter().position(|own| own.name == behind);
            all.insert(place.map_or(end, |place| place + 1), key);
            end += usize::from(place.is_some());
        }
        all.into_iter()
    }
    /// Whether a key stands beside what an entry is about, such as when it happens.
    pub fn is_beside(&self, name: &str) -> bool {
        self.keys.iter().chain(self.more).any(|key| key.name == name)
    }
    /// Keys that must be there. Those of an entry that stands for several may be in each of them instead.
    pub fn required(
        &self,
        vocabulary: &Vocabulary,
        stands_for_several: bool,
    ) -> impl Iterator<Item = &'static Key> + use<> {
        self.all_keys(vocabulary).filter(move |k| k.required && !stands_for_several)
    }
    /// The key of this name.
    pub fn find(&self, vocabulary: &Vocabulary, name: &str) -> Option<&'static Key> {
        self.all_keys(vocabulary).find(|k| k.name == name)
    }
    /// Returns this table extended by the service keys of one kind.
    pub const fn with_services(self, kind: KeywordKind) -> Spec {
        Spec { services: Some(kind), ..self }
    }
}

/// A key that may be missing.
pub const fn key(name: &'static str, kind: Kind, doc: &'static str) -> Key {
    Key { name, kind, required: false, doc }
}
/// A key that must be there.
pub const fn must(name: &'static str, kind: Kind, doc: &'static str) -> Key {
    Key { name, kind, required: true, doc }
}
/// A key that takes the data of a registry value.
pub const fn data(name: &'static str, doc: &'static str) -> Key {
    key(name, Kind::Any, doc)
}
/// A table of these keys.
pub const fn spec(what: &'static str, keys: &'static [Key]) -> Spec {
    Spec { what, keys, more: &[], choices: &[], services: None }
}

/// The key of the registry that a word is about.
pub const REGISTRY_KEY: Key = must("key", Kind::Text, "The key, relative to HKLM.");
