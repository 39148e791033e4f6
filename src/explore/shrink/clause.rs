//! A scenario as an editable tree. Each node has its kind from the grammar, and records how the
//! control scenario differs there.

use std::sync::Arc;
use winstorm_scenario::document::{Item, Table, Toml, write_value};
use winstorm_scenario::grammar::{Kind, Vocabulary};
use winstorm_scenario::language::{EACH_OF, SCENARIO};
use winstorm_scenario::{Span, each_alone};

/// The keys of the lists of timed actions.
pub(super) const STORY: [&str; 2] = ["fault", "step"];
/// The key of the expectations, which are never made harder to satisfy.
pub(super) const EXPECT: &str = "expect";
/// The key of the swarm table. The table is never reduced, and is removed when its faults are
/// written out.
pub(super) const SWARM: &str = "swarm";

/// The path to a node: its index among its siblings at each level.
pub(super) type ClausePath = Vec<usize>;

/// A key with its value, an item of a list, or the whole scenario.
#[derive(Clone)]
pub(super) struct Clause {
    /// The keys that the plugins define, by which new children get their kinds.
    pub vocabulary: Arc<Vocabulary>,
    /// The key, or an empty string for a list item.
    pub key: String,
    pub form: ClauseForm,
    /// The children of a list or table.
    pub parts: Vec<Clause>,
    /// The kind in the grammar. `Either` is resolved to the alternative that matches.
    pub kind: Kind,
    /// Whether the enclosing table is meaningless without this node.
    pub is_needed: bool,
    /// Whether the control scenario lacks this node.
    pub is_suspect: bool,
    /// The keys that only the control scenario has, or that have another value there.
    pub of_control: Vec<Clause>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum ClauseForm {
    Text(String),
    /// A number or boolean, as written.
    Bare(String),
    List,
    Table,
}

impl Clause {
    /// Converts a valid document to a tree, with a separate entry for each fault and step, in plan
    /// order.
    pub fn of_scenario(vocabulary: &Arc<Vocabulary>, document: &Table) -> Clause {
        let mut document = document.clone();
        for list in document.entries.iter_mut().filter(|it| STORY.contains(&it.key.as_str())) {
            let alone = |item: &Item| match item.keys().get(EACH_OF) {
                Some(_) => each_alone(item.keys()).collect(),
                None => vec![item.clone()],
            };
            list.node.value = Toml::List(list.node.items().iter().flat_map(alone).collect());
        }
        let whole = Item { span: Span::default(), value: Toml::Table(document) };
        Clause::read(vocabulary, "", &whole, Kind::Table(&SCENARIO))
    }

    pub fn new(vocabulary: &Arc<Vocabulary>, key: &str, form: ClauseForm, kind: Kind) -> Clause {
        let (key, parts, of_control) = (key.to_string(), Vec::new(), Vec::new());
        Clause {
            vocabulary: vocabulary.clone(),
            key,
            form,
            parts,
            kind,
            is_needed: false,
            is_suspect: false,
            of_control,
        }
    }

    pub fn read(vocabulary: &Arc<Vocabulary>, key: &str, item: &Item, kind: Kind) -> Clause {
        let kind = fitting(kind, item);
        let (form, parts) = match &item.value {
            Toml::Text(text) => (ClauseForm::Text(text.clone()), Vec::new()),
            Toml::List(items) => {
                let each = if let Kind::List(each) = kind { *each } else { kind };
                (
                    ClauseForm::List,
                    items.iter().map(|it| Clause::read(vocabulary, "", it, each)).collect(),
                )
            }
            Toml::Table(table) => {
                let parts = table.entries.iter().map(|entry| {
                    let (kind, is_needed) = kind_below(vocabulary, kind, &entry.key);
                    Clause { is_needed, ..Clause::read(vocabulary, &entry.key, &entry.node, kind) }
                });
                (ClauseForm::Table, parts.collect())
            }
            _ => (ClauseForm::Bare(write_value(item)), Vec::new()),
        };
        Clause { parts, ..Clause::new(vocabulary, key, form, kind) }
    }

    pub fn text(&self) -> Option<&str> {
        if let ClauseForm::Text(text) = &self.form { Some(text) } else { None }
    }

    pub fn place_of(&self, key: &str) -> Option<usize> {
        self.parts.iter().position(|part| part.key == key)
    }

    pub fn get(&self, key: &str) -> Option<&Clause> {
        self.parts.iter().find(|part| part.key == key)
    }

    pub fn get_mut(&mut self, key: &str) -> Option<&mut Clause> {
        self.parts.iter_mut().find(|part| part.key == key)
    }

    /// Returns the children of `key`, or an empty slice if the key is absent.
    pub fn below(&self, key: &str) -> &[Clause] {
        self.get(key).map_or(&[], |it| &it.parts)
    }

    /// Sets the form of `key` in this table, appending the key if it is absent.
    pub fn set(&mut self, key: &str, form: ClauseForm) -> &mut Clause {
        let place = self.place_of(key).unwrap_or_else(|| {
            let (kind, _) = kind_below(&self.vocabulary, self.kind, key);
            self.parts.push(Clause::new(&self.vocabulary, key, form.clone(), kind));
            self.parts.len() - 1
        });
        self.parts[place].form = form;
        &mut self.parts[place]
    }

    pub fn unset(&mut self, keys: &[&str]) {
        self.parts.retain(|part| !keys.contains(&part.key.as_str()));
    }

    pub fn at(&self, path: &[usize]) -> &Clause {
        path.iter().fold(self, |clause, &place| &clause.parts[place])
    }

    pub fn at_mut(&mut self, path: &[usize]) -> &mut Clause {
        path.iter().fold(self, |clause, &place| &mut clause.parts[place])
    }

    /// Returns the paths of all descendants that satisfy `wanted`, in breadth-first order.
    pub fn paths(&self, wanted: impl Fn(&Clause) -> bool) -> Vec<ClausePath> {
        let (mut all, mut next) = (vec![ClausePath::new()], 0);
        while let Some(path) = all.get(next).cloned() {
            all.extend((0..self.at(&path).parts.len()).map(|at| [&path[..], &[at]].concat()));
            next += 1;
        }
        all.into_iter().skip(1).filter(|path| wanted(self.at(path))).collect()
    }

    /// Returns the top-level key at which `path` starts.
    pub fn section(&self, path: &[usize]) -> &str {
        &self.parts[path[0]].key
    }

    /// Formats a path for users, such as `host.desk.boot` or `fault.2.lasts`.
    pub fn name_of(&self, path: &[usize]) -> String {
        let names = (0..path.len()).map(|level| match self.at(&path[..=level]).key.as_str() {
            "" => (path[level] + 1).to_string(),
            key => key.to_string(),
        });
        Vec::from_iter(names).join(".")
    }

    /// Applies `change` to this node and all descendants, including those that only the control
    /// scenario has.
    pub fn change_all(&mut self, change: &mut impl FnMut(&mut Clause)) {
        change(self);
        self.parts.iter_mut().chain(&mut self.of_control).for_each(|it| it.change_all(change));
    }

    /// Removes the nodes at `paths`, and any node that becomes meaningless as a result. Returns
    /// whether this node has become meaningless.
    pub fn cut(&mut self, paths: &[impl AsRef<[usize]>]) -> bool {
        let (mut place, mut is_void) = (0, false);
        self.parts.retain_mut(|part| {
            let inner = paths.iter().filter_map(|path| path.as_ref().strip_prefix(&[place]));
            let inner: Vec<&[usize]> = inner.collect();
            let goes = inner.contains(&&[][..]) || !inner.is_empty() && part.cut(&inner);
            is_void |= goes && part.is_needed;
            place += 1;
            !goes
        });
        // A table of settings still installs its service when it is empty.
        is_void || self.parts.is_empty() && !matches!(self.kind, Kind::Table(_))
    }

    /// Marks the nodes in which this scenario differs from `control`.
    pub fn contrast(&mut self, control: &Clause) {
        if self.form == ClauseForm::List {
            return self.parts.iter_mut().zip(&control.parts).for_each(|(a, b)| a.contrast(b));
        }
        let has_tables = |it: &Clause| it.parts.iter().all(|it| it.form == ClauseForm::Table);
        for part in &mut self.parts {
            let other = control.get(&part.key).filter(|other| other.form == part.form);
            let is_pair = |it: &Clause| it.parts.len() == part.parts.len() && has_tables(it);
            match other {
                Some(other) if other.says_the_same(part) => {}
                Some(it) if it.form == ClauseForm::Table || is_pair(it) => part.contrast(it),
                _ => part.is_suspect = true,
            }
        }
        let differs = |it: &&Clause| self.get(&it.key).is_none_or(|own| own.is_suspect);
        self.of_control = control.parts.iter().filter(differs).cloned().collect();
    }

    /// Returns the control scenario, which lacks the suspect nodes.
    pub fn control(&self) -> Clause {
        let mut control = self.clone();
        control.change_all(&mut |clause| {
            for other in std::mem::take(&mut clause.of_control) {
                match clause.get_mut(&other.key) {
                    Some(own) => *own = other,
                    None => clause.parts.push(other),
                }
            }
            clause.parts.retain(|part| !part.is_suspect);
        });
        control
    }

    pub fn says_the_same(&self, other: &Clause) -> bool {
        (&self.key, &self.form, self.parts.len()) == (&other.key, &other.form, other.parts.len())
            && self.parts.iter().zip(&other.parts).all(|(a, b)| a.says_the_same(b))
    }
}

/// Resolves `Kind::Either` to the first alternative that has the shape of `item`.
fn fitting(kind: Kind, item: &Item) -> Kind {
    let Kind::Either(kinds) = kind else { return kind };
    let fits = |kind: &Kind| match (kind, &item.value) {
        (Kind::Table(_) | Kind::Named(..), value) => matches!(value, Toml::Table(_)),
        (Kind::List(_), value) => matches!(value, Toml::List(_)),
        (Kind::Switch, value) => matches!(value, Toml::Switch(_)),
        (Kind::Word(words), _) => item.text().is_some_and(|text| words.contains(&text)),
        (Kind::Hosts | Kind::Refs(_), Toml::List(_)) => true,
        (_, value) => !matches!(value, Toml::List(_) | Toml::Table(_)),
    };
    kinds.iter().map(|kind| fitting(*kind, item)).find(fits).unwrap_or(Kind::Any)
}

/// Returns the kind of the key `name` in `table`, and whether the key is required.
fn kind_below(vocabulary: &Vocabulary, table: Kind, name: &str) -> (Kind, bool) {
    match table {
        Kind::Named(_, each) => (*each, false),
        Kind::Table(spec) => spec.find(vocabulary, name).map_or((Kind::Any, false), |key| {
            let mut chosen = spec.choices.iter().flat_map(|choice| choice.keys(vocabulary));
            (key.kind, key.required || chosen.any(|key| key.name == name))
        }),
        _ => (Kind::Any, false),
    }
}
