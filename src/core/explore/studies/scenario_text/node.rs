//! A scenario as an editable tree. Each node has its kind from the grammar, and records how the
//! control scenario differs there.

use std::sync::Arc;
use winstorm_language::document::{Item, Table, Toml, write_value};
use winstorm_language::grammar::{Kind, Vocabulary};
use winstorm_language::tables::{EACH_OF, ScenarioKeys};
use winstorm_scenario::{Span, bundle_members};

/// The keys of the lists of timed actions.
pub(crate) const ACTION_LISTS: [&str; 2] = [ScenarioKeys::FAULT, ScenarioKeys::STEP];

/// The path to a node: its index among its siblings at each level.
pub(crate) type NodePath = Vec<usize>;

/// A key with its value, an item of a list, or the whole scenario.
#[derive(Clone)]
pub(crate) struct ScenarioNode {
    /// The scenario keys that the plugins define. Used to look up the kind of a newly added child.
    pub vocabulary: Arc<Vocabulary>,
    /// The key, or an empty string for a list item.
    pub key: String,
    pub form: NodeForm,
    /// The children of a list or table.
    pub children: Vec<ScenarioNode>,
    /// The kind of value that the scenario grammar expects here. If the grammar allows alternatives
    /// (`Kind::Either`), this is the alternative that matches the value.
    pub kind: Kind,
    /// Whether the enclosing table is meaningless without this node.
    pub is_required: bool,
    /// Whether this node is a suspected cause of the failure. Suspect nodes are left out of the
    /// control scenario, the variant that must pass.
    pub is_suspect: bool,
    /// The child nodes to add or replace when building the control scenario, which is the variant
    /// of the scenario that must pass.
    pub control_overrides: Vec<ScenarioNode>,
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum NodeForm {
    Text(String),
    /// A number or boolean, as written.
    Bare(String),
    List,
    Table,
}

impl ScenarioNode {
    /// Converts a valid document to a tree, with a separate entry for each fault and step, in plan
    /// order.
    pub(crate) fn from_document(vocabulary: &Arc<Vocabulary>, document: &Table) -> ScenarioNode {
        let mut document = document.clone();
        for list in
            document.entries.iter_mut().filter(|entry| ACTION_LISTS.contains(&entry.key.as_str()))
        {
            let alone = |item: &Item| match item.keys().get(EACH_OF) {
                Some(_) => bundle_members(item.keys()).collect(),
                None => vec![item.clone()],
            };
            list.node.value = Toml::List(list.node.items().iter().flat_map(alone).collect());
        }
        let whole = Item { span: Span::default(), value: Toml::Table(document) };
        ScenarioNode::read(vocabulary, "", &whole, Kind::Table(ScenarioKeys::SPEC))
    }

    pub(crate) fn new(vocabulary: &Arc<Vocabulary>, key: &str, form: NodeForm, kind: Kind) -> Self {
        Self {
            vocabulary: vocabulary.clone(),
            key: key.to_string(),
            form,
            children: Vec::new(),
            kind,
            is_required: false,
            is_suspect: false,
            control_overrides: Vec::new(),
        }
    }

    pub(crate) fn read(vocabulary: &Arc<Vocabulary>, key: &str, item: &Item, kind: Kind) -> Self {
        let kind = resolve_kind(kind, item);
        let (form, children) = match &item.value {
            Toml::Text(text) => (NodeForm::Text(text.clone()), Vec::new()),
            Toml::List(items) => {
                let each = if let Kind::List(each) = kind { *each } else { kind };
                let children = items.iter().map(|item| Self::read(vocabulary, "", item, each));
                (NodeForm::List, children.collect())
            }
            Toml::Table(table) => {
                let children = table.entries.iter().map(|entry| {
                    let (kind, is_required) = kind_below(vocabulary, kind, &entry.key);
                    Self { is_required, ..Self::read(vocabulary, &entry.key, &entry.node, kind) }
                });
                (NodeForm::Table, children.collect())
            }
            _ => (NodeForm::Bare(write_value(item)), Vec::new()),
        };
        Self { children, ..Self::new(vocabulary, key, form, kind) }
    }

    pub(crate) fn text(&self) -> Option<&str> {
        if let NodeForm::Text(text) = &self.form { Some(text) } else { None }
    }

    pub(crate) fn index_of(&self, key: &str) -> Option<usize> {
        self.children.iter().position(|part| part.key == key)
    }

    pub(crate) fn get(&self, key: &str) -> Option<&ScenarioNode> {
        self.children.iter().find(|part| part.key == key)
    }

    pub(crate) fn get_mut(&mut self, key: &str) -> Option<&mut ScenarioNode> {
        self.children.iter_mut().find(|part| part.key == key)
    }

    /// Returns the children of `key`, or an empty slice if the key is absent.
    pub(crate) fn children_of(&self, key: &str) -> &[ScenarioNode] {
        self.get(key).map_or(&[], |node| &node.children)
    }

    /// Returns the items of a list, or else this node alone.
    pub(crate) fn values(&self) -> &[ScenarioNode] {
        if self.form == NodeForm::List { &self.children } else { std::slice::from_ref(self) }
    }

    /// Sets the form of `key` in this table, appending the key if it is absent.
    pub(crate) fn set(&mut self, key: &str, form: NodeForm) -> &mut ScenarioNode {
        let place = self.index_of(key).unwrap_or_else(|| {
            let (kind, _) = kind_below(&self.vocabulary, self.kind, key);
            self.children.push(ScenarioNode::new(&self.vocabulary, key, form.clone(), kind));
            self.children.len() - 1
        });
        self.children[place].form = form;
        &mut self.children[place]
    }

    pub(crate) fn unset(&mut self, keys: &[&str]) {
        self.children.retain(|part| !keys.contains(&part.key.as_str()));
    }

    pub(crate) fn at(&self, path: &[usize]) -> &ScenarioNode {
        path.iter().fold(self, |node, &place| &node.children[place])
    }

    pub(crate) fn at_mut(&mut self, path: &[usize]) -> &mut ScenarioNode {
        path.iter().fold(self, |node, &place| &mut node.children[place])
    }

    /// Returns the paths of all descendants that satisfy `wanted`, in breadth-first order.
    pub(crate) fn paths(&self, wanted: impl Fn(&ScenarioNode) -> bool) -> Vec<NodePath> {
        let mut all = vec![NodePath::new()];
        let mut next = 0;
        while let Some(path) = all.get(next).cloned() {
            all.extend((0..self.at(&path).children.len()).map(|at| [&path[..], &[at]].concat()));
            next += 1;
        }
        all.into_iter().skip(1).filter(|path| wanted(self.at(path))).collect()
    }

    /// Returns the top-level key at which `path` starts.
    pub(crate) fn section(&self, path: &[usize]) -> &str {
        &self.children[path[0]].key
    }

    /// Formats a path for users, such as `host.client.boot` or `fault.2.lasts`.
    pub(crate) fn name_of(&self, path: &[usize]) -> String {
        let names = (0..path.len()).map(|level| match self.at(&path[..=level]).key.as_str() {
            "" => (path[level] + 1).to_string(),
            key => key.to_string(),
        });
        Vec::from_iter(names).join(".")
    }

    /// Applies `change` to this node and all of its descendants. The nodes in `control_overrides`
    /// count as descendants.
    pub(crate) fn change_all(&mut self, change: &mut impl FnMut(&mut ScenarioNode)) {
        change(self);
        for node in self.children.iter_mut().chain(&mut self.control_overrides) {
            node.change_all(change);
        }
    }

    /// Keeps only the items that `keep` accepts in all lists and tables below this node, and removes
    /// those that lose their last item. `keep` also receives the kind of the item's container.
    ///
    /// Unlike [`ScenarioNode::cut`], this method changes `control_overrides` too.
    pub(crate) fn retain_items(&mut self, keep: &mut impl FnMut(Kind, &mut ScenarioNode) -> bool) {
        self.change_all(&mut |node| {
            for containers in [&mut node.children, &mut node.control_overrides] {
                containers.retain_mut(|container| {
                    let was_empty = container.children.is_empty();
                    container.children.retain_mut(|item| keep(container.kind, item));
                    container.control_overrides.retain_mut(|item| keep(container.kind, item));
                    was_empty || !container.children.is_empty()
                });
            }
        });
    }

    /// Replaces each name of one of `files`, which is relative to the scenario file `origin`, by the
    /// result of `rename`.
    pub(crate) fn rename_files(
        &mut self,
        origin: &std::path::Path,
        files: &[std::path::PathBuf],
        rename: &mut dyn FnMut(&std::path::Path) -> String,
    ) {
        self.change_all(&mut |node| {
            let named = node.text().map(|text| origin.with_file_name(text));
            if let Some(named) = named.filter(|named| files.contains(named)) {
                node.form = NodeForm::Text(rename(&named));
            }
        });
    }

    /// Removes the descendants at `paths`.
    ///
    /// A parent is also removed if it loses a required child or becomes empty. An empty table of
    /// settings is kept, because it still installs its service.
    ///
    /// Returns `true` if the caller should remove this node under the same rules.
    pub(crate) fn cut(&mut self, paths: &[impl AsRef<[usize]>]) -> bool {
        let mut place = 0;
        let mut is_void = false;
        self.children.retain_mut(|part| {
            let inner = paths.iter().filter_map(|path| path.as_ref().strip_prefix(&[place]));
            let inner: Vec<&[usize]> = inner.collect();
            let goes = inner.contains(&&[][..]) || !inner.is_empty() && part.cut(&inner);
            is_void |= goes && part.is_required;
            place += 1;
            !goes
        });
        is_void || self.children.is_empty() && !matches!(self.kind, Kind::Table(_))
    }

    /// Compares this scenario with the scenario `control`, and marks each node that differs as a
    /// suspect. The values that `control` has instead are saved in `control_overrides`.
    pub(crate) fn contrast(&mut self, control: &ScenarioNode) {
        if self.form == NodeForm::List {
            return self.contrast_list(control);
        }

        for part in &mut self.children {
            match control.get(&part.key).filter(|other| other.form == part.form) {
                Some(other) if other.has_same_content(part) => {}
                Some(other) if part.can_contrast_children(other) => part.contrast(other),
                _ => part.is_suspect = true,
            }
        }
        let differs = |other: &&ScenarioNode| self.get(&other.key).is_none_or(|own| own.is_suspect);
        self.control_overrides = control.children.iter().filter(differs).cloned().collect();
    }

    /// Marks the items that `control` leaves out. If it is no sublist, compares the items in pairs.
    fn contrast_list(&mut self, control: &ScenarioNode) {
        if control.is_sublist_of(self) {
            let mut kept = control.children.iter().peekable();
            for item in &mut self.children {
                item.is_suspect = kept.next_if(|other| other.has_same_content(item)).is_none();
            }
        } else {
            for (item, other) in self.children.iter_mut().zip(&control.children) {
                item.contrast(other);
            }
        }
    }

    /// Returns whether the differences from `control` can be narrowed down to single children.
    fn can_contrast_children(&self, control: &ScenarioNode) -> bool {
        let has_paired_tables = control.children.len() == self.children.len()
            && control.children.iter().all(|child| child.form == NodeForm::Table);
        control.form == NodeForm::Table || has_paired_tables || control.is_sublist_of(self)
    }

    /// Returns `true` if this is a list that results from removing some, but not all, items of
    /// `other`.
    fn is_sublist_of(&self, other: &ScenarioNode) -> bool {
        let mut items = other.children.iter();
        self.form == NodeForm::List
            && (1..other.children.len()).contains(&self.children.len())
            && self.children.iter().all(|own| items.any(|item| item.has_same_content(own)))
    }

    /// Returns a copy of the scenario without the parts that are suspected of causing the failure.
    /// The copy serves as an experimental control.
    pub(crate) fn control(&self) -> ScenarioNode {
        let mut control = self.clone();
        control.change_all(&mut |node| {
            for other in std::mem::take(&mut node.control_overrides) {
                match node.get_mut(&other.key) {
                    Some(own) => *own = other,
                    None => node.children.push(other),
                }
            }
            node.children.retain(|part| !part.is_suspect);
        });
        control
    }

    pub(crate) fn has_same_content(&self, other: &ScenarioNode) -> bool {
        self.key == other.key
            && self.form == other.form
            && self.children.len() == other.children.len()
            && self.children.iter().zip(&other.children).all(|(a, b)| a.has_same_content(b))
    }
}

/// Resolves `Kind::Either` to the first alternative that has the shape of `item`.
fn resolve_kind(kind: Kind, item: &Item) -> Kind {
    let Kind::Either(kinds) = kind else { return kind };
    let fits = |kind: &Kind| match (kind, &item.value) {
        (Kind::Table(_) | Kind::Named(..), value) => matches!(value, Toml::Table(_)),
        (Kind::List(_), value) => matches!(value, Toml::List(_)),
        (Kind::Switch, value) => matches!(value, Toml::Switch(_)),
        (Kind::Keyword(words), _) => item.text().is_some_and(|text| words.contains(&text)),
        (Kind::Hosts | Kind::Refs(_), Toml::List(_)) => true,
        (_, value) => !matches!(value, Toml::List(_) | Toml::Table(_)),
    };
    kinds.iter().map(|kind| resolve_kind(*kind, item)).find(fits).unwrap_or(Kind::Any)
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
