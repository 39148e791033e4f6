//! The tree of blocks in a `dhcpd.conf`, and the options that clients receive from it.
//!
//! The order of precedence is host, class, pool, subnet. Each of these brings along the blocks that
//! enclose it, except those that also enclose the client's subnet. Within a block the later
//! statement wins, and of two classes the earlier one. [`Blocks::layers`] lists the rules
//! accordingly, and the [`Policy`] evaluates them.

use super::expression::Classes;
use super::policy::{ALWAYS, Condition, ConditionId, Layer, Policy, Pool, Rule};
use crate::facts::{DhcpServerFact, Export, FailoverFact};
use crate::formats::text::fields::address;
use crate::formats::text::lines::{ExportLine, LineResult};
use std::ops::{Index, IndexMut};
use winstorm_base::{SortedMap, SortedSet};

/// The parsed contents of a `dhcpd.conf`.
pub(super) struct DhcpdConf<'a> {
    /// The server, whose ranges and options are missing until [`DhcpdConf::evaluate`] has run.
    pub server: DhcpServerFact,
    pub policy: Policy<'a>,
    pub blocks: Blocks,
    /// The failover relationships, by name.
    pub failover: SortedMap<String, FailoverFact>,
    /// The address ranges, which are placed at the end because a pool may precede its subnet.
    pub ranges: Vec<Range<'a>>,
    pub fixed_addresses: Vec<FixedAddress>,
}

/// The tree of blocks, whose root is [`BlockId::GLOBAL`].
pub(super) struct Blocks(Vec<Block>);

/// Identifies one of the [`Blocks`]. Ids ascend in the order of the file.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct BlockId(usize);

#[derive(Default, PartialEq)]
pub(super) enum BlockKind {
    #[default]
    Global,
    SharedNetwork,
    /// `scope` is an index into the server's scopes. Every scope has exactly one such block.
    Subnet {
        scope: usize,
    },
    Pool,
    Group,
    Host,
    Class,
    Subclass,
    Failover,
}

/// The file as a whole, or a declaration in it. An `if` block is part of the block around it.
#[derive(Default)]
pub(super) struct Block {
    /// The block from which this block inherits.
    parent: Option<BlockId>,
    pub kind: BlockKind,
    pub name: String,
    pub rules: Vec<Rule>,
    /// The condition of a class's `match if` statement.
    pub test: Option<ConditionId>,
    /// The data expression that selects the subclasses of a class.
    pub selector: Option<String>,
    /// The subclasses of a class, each with its condition and the block that holds its options.
    pub subclasses: SortedSet<GuardedBlock>,
    pub permits: Vec<Permit>,
    pub has_fixed_address: bool,
    /// The name of the failover relationship that covers the block's ranges.
    pub failover: Option<String>,
}

/// A block that applies to the clients that meet a condition.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct GuardedBlock {
    pub when: ConditionId,
    pub block: BlockId,
}

/// An `allow` or `deny` statement of a pool.
pub(super) struct Permit {
    pub allows: bool,
    /// The words after `allow` or `deny`.
    pub whom: Vec<String>,
}

/// A `range` statement, whose addresses are not parsed yet.
pub(super) struct Range<'a> {
    pub line: ExportLine<'a>,
    pub first: String,
    pub last: String,
    pub block: BlockId,
}

/// One address of a `fixed-address` statement.
pub(super) struct FixedAddress {
    /// The index into the server's reservations.
    pub reservation: usize,
    pub host: BlockId,
}

/// The blocks that apply to some clients of every subnet.
struct ConditionalBlocks {
    /// The classes and subclasses, in the order in which the classes are declared.
    classes: Vec<GuardedBlock>,
    dynamic_hosts: Vec<GuardedBlock>,
}

/// The blocks from which a client gets its address.
struct Placement {
    /// `None` if the subnet is in another file, or the host's address is not resolved yet.
    subnet: Option<BlockId>,
    pool: Option<BlockId>,
    host: Option<BlockId>,
}

impl DhcpdConf<'_> {
    pub(super) fn new(server: DhcpServerFact) -> Self {
        DhcpdConf {
            server,
            policy: Policy::default(),
            blocks: Blocks(vec![Block::default()]),
            failover: SortedMap::new(),
            ranges: Vec::new(),
            fixed_addresses: Vec::new(),
        }
    }

    /// Sets the ranges and options of all scopes and reservations. Stops early if the configuration
    /// is too complex, of which [`Policy::report`] warns.
    pub(super) fn evaluate(&mut self, export: &mut Export) {
        let (classes, memberships) = self.class_conditions();
        let conditional = ConditionalBlocks { classes, dynamic_hosts: self.dynamic_hosts() };
        let mut pools_by_scope = self.place_ranges(&memberships, export);
        let subnets = self.blocks.subnets_by_scope();

        for (&scope, &subnet) in &subnets {
            // A subnet without ranges has options all the same.
            let pools =
                pools_by_scope.entry(scope).or_insert_with(|| vec![GuardedBlock::always(subnet)]);
            pools.dedup();
            let pools = pools.iter().map(|pool| {
                let client = Placement { subnet: Some(subnet), pool: Some(pool.block), host: None };
                let layers = self.blocks.layers(client, &conditional);
                Pool { admits: pool.when, tags: Vec::new(), layers }
            });
            let Some(options) = self.policy.options(pools, export) else { return };
            self.server.scopes[scope].options = options;
        }

        // Reservations come second, because they store only how they differ from their scope.
        for &FixedAddress { reservation, host } in &self.fixed_addresses {
            let scope = self.server.scope_index(self.server.reservations[reservation].address).ok();
            let subnet = scope.map(|scope| subnets[&scope]);
            let client = Placement { subnet, pool: None, host: Some(host) };
            let layers = self.blocks.layers(client, &conditional);
            let pools = vec![Pool { admits: ALWAYS, tags: Vec::new(), layers }];
            let inherited = scope.map(|scope| &self.server.scopes[scope].options);
            let Some(options) = self.policy.reserved_options(pools, inherited, export) else {
                return;
            };
            self.server.reservations[reservation].options = options;
        }
    }

    /// Returns the blocks of all classes and subclasses with their conditions, strongest first, and
    /// the membership condition of each class.
    fn class_conditions(&mut self) -> (Vec<GuardedBlock>, Classes) {
        let mut blocks = Vec::new();
        let mut classes = Classes::new();
        for (id, class) in self.blocks.iter() {
            if class.kind != BlockKind::Class {
                continue;
            }
            let first = blocks.len();
            if class.selector.is_some() {
                for subclass in &class.subclasses {
                    let parts = vec![class.test.unwrap_or(ALWAYS), subclass.when];
                    let when = self.policy.add(Condition::All(parts));
                    blocks.push(GuardedBlock { when, block: subclass.block });
                }
            } else if let Some(when) = class.test {
                blocks.push(GuardedBlock { when, block: id });
            }
            let any = Condition::Any(blocks[first..].iter().map(|guarded| guarded.when).collect());
            classes.insert(class.name.clone(), self.policy.add(any));
        }
        (blocks, classes)
    }

    /// Returns the condition under which `pool` admits a client: no `deny` statement matches, and
    /// one of the `allow` statements does, if there are any.
    fn admission(&mut self, pool: BlockId, classes: &Classes) -> ConditionId {
        let (mut allowed, mut denied) = (Vec::new(), Vec::new());
        for Permit { allows, whom } in &self.blocks[pool].permits {
            let condition = match &Vec::from_iter(whom.iter().map(String::as_str))[..] {
                ["members", "of", class] => self.policy.member(class, classes),
                ["known-clients"] | ["known", "clients"] => self.policy.known(),
                ["unknown-clients"] | ["unknown", "clients"] => {
                    self.policy.member("UNKNOWN", classes)
                }
                ["all" | "unauthenticated", "clients"] => ALWAYS,
                ["dynamic" | "authenticated", ..] => self.policy.add(Condition::Not(ALWAYS)),
                other => self.policy.unknown(&other.join(" ")),
            };
            if *allows {
                allowed.push(condition);
            } else {
                denied.push(condition);
            }
        }
        if !allowed.is_empty() {
            let any = self.policy.add(Condition::Any(allowed));
            denied.push(self.policy.add(Condition::Not(any)));
        }
        let refused = self.policy.add(Condition::Any(denied));
        self.policy.add(Condition::Not(refused))
    }

    /// Returns the blocks that give options to hosts without a fixed address.
    fn dynamic_hosts(&mut self) -> Vec<GuardedBlock> {
        // A host without a fixed address may be in any subnet. Hosts that inherit all their options
        // from the same block are equivalent.
        let mut sources = SortedSet::new();
        for (id, block) in self.blocks.iter() {
            if block.kind == BlockKind::Host && !block.has_fixed_address {
                let mut ancestors = self.blocks.ancestors(id);
                sources.extend(ancestors.find(|&outer| !self.blocks[outer].rules.is_empty()));
            }
        }
        let mut guarded = Vec::new();
        for block in sources.into_iter().filter(|&block| block != BlockId::GLOBAL) {
            let when = self.policy.unknown_if_dynamic(&format!("host {}", block.number()));
            guarded.push(GuardedBlock { when, block });
        }
        guarded
    }

    /// Adds each range to its scope. Returns, by scope index, the block of each range with its
    /// condition of admission.
    fn place_ranges(
        &mut self,
        classes: &Classes,
        export: &mut Export,
    ) -> SortedMap<usize, Vec<GuardedBlock>> {
        let mut pools: SortedMap<usize, Vec<GuardedBlock>> = SortedMap::new();
        let mut admissions = SortedMap::new();
        for range in std::mem::take(&mut self.ranges) {
            let block = range.block;
            let when = *admissions.entry(block).or_insert_with(|| self.admission(block, classes));
            if let Some(scope) = export.ok_or_warn(range.line, self.place_range(&range)) {
                pools.entry(scope).or_default().push(GuardedBlock { when, block });
            }
        }
        pools
    }

    /// Adds `range` to the scope that contains it, and that scope to the failover relationship of
    /// the range. Returns the index of the scope.
    fn place_range(&mut self, range: &Range) -> LineResult<usize> {
        let index = self.server.scope_index(address(&range.first)?)?;
        let scope = &mut self.server.scopes[index];
        scope.ranges.push(scope.range(&range.first, &range.last)?);
        let mut ancestors = self.blocks.ancestors(range.block);
        if let Some(name) = ancestors.find_map(|outer| self.blocks[outer].failover.as_ref())
            && let Some(relationship) = self.failover.get_mut(name)
        {
            relationship.scopes.push(scope.subnet.network());
        }
        Ok(index)
    }
}

impl Blocks {
    /// Adds an empty block that inherits from `parent`.
    pub(super) fn add(&mut self, parent: BlockId, kind: BlockKind, name: &str) -> BlockId {
        self.0.push(Block { parent: Some(parent), kind, name: name.into(), ..Block::default() });
        BlockId(self.0.len() - 1)
    }

    /// Returns the scope index of the innermost subnet among `block` and its ancestors.
    pub(super) fn enclosing_scope(&self, block: BlockId) -> Option<usize> {
        self.ancestors(block).find_map(|outer| self[outer].scope())
    }

    /// Returns the rules for `client`, weakest first. This function defines the precedence.
    fn layers(&self, client: Placement, conditional: &ConditionalBlocks) -> Vec<Layer<'_>> {
        let mut layers = Vec::new();
        let subnet_path = self.path_to(client.subnet.unwrap_or(BlockId::GLOBAL));
        // An unknown subnet may override the global options, so those are then left out too.
        if client.subnet.is_some() {
            layers.extend(subnet_path.iter().map(|&block| Layer::always(&self[block].rules)));
        }

        let mut overrides = Vec::new();
        overrides.extend(client.pool.map(GuardedBlock::always));
        // Of two classes the earlier one wins, so it must come later here.
        overrides.extend(conditional.classes.iter().rev().copied());
        overrides.extend_from_slice(&conditional.dynamic_hosts);
        overrides.extend(client.host.map(GuardedBlock::always));
        for GuardedBlock { when, block } in overrides {
            self.push_layers(block, when, &subnet_path, &mut layers);
        }
        layers
    }

    /// Appends the rules of `block` to `layers`, after those that it inherits. The blocks of
    /// `subnet_path` are left out, or a global option would override the subnet's.
    fn push_layers<'r>(
        &'r self,
        block: BlockId,
        when: ConditionId,
        subnet_path: &[BlockId],
        layers: &mut Vec<Layer<'r>>,
    ) {
        let start = layers.len();
        for outer in self.ancestors(block).take_while(|outer| !subnet_path.contains(outer)) {
            layers.push(Layer { when, rules: &self[outer].rules });
        }
        // The ancestors came innermost first, and the innermost block must win.
        layers[start..].reverse();
    }

    fn subnets_by_scope(&self) -> SortedMap<usize, BlockId> {
        self.iter().filter_map(|(id, block)| Some((block.scope()?, id))).collect()
    }

    /// Returns `block` and the blocks from which it inherits, innermost first.
    fn ancestors(&self, block: BlockId) -> impl Iterator<Item = BlockId> {
        std::iter::successors(Some(block), |&inner| self[inner].parent)
    }

    /// Returns the blocks from the root down to `block`.
    fn path_to(&self, block: BlockId) -> Vec<BlockId> {
        let mut path = Vec::from_iter(self.ancestors(block));
        path.reverse();
        path
    }

    fn iter(&self) -> impl Iterator<Item = (BlockId, &Block)> {
        self.0.iter().enumerate().map(|(index, block)| (BlockId(index), block))
    }
}

impl Index<BlockId> for Blocks {
    type Output = Block;

    fn index(&self, id: BlockId) -> &Block {
        &self.0[id.0]
    }
}

impl IndexMut<BlockId> for Blocks {
    fn index_mut(&mut self, id: BlockId) -> &mut Block {
        &mut self.0[id.0]
    }
}

impl BlockId {
    /// The file as a whole.
    pub(super) const GLOBAL: BlockId = BlockId(0);

    /// Returns a number that stands for the block in the key of an unknown condition.
    pub(super) fn number(self) -> usize {
        self.0
    }
}

impl Block {
    fn scope(&self) -> Option<usize> {
        match self.kind {
            BlockKind::Subnet { scope } => Some(scope),
            _ => None,
        }
    }
}

impl GuardedBlock {
    fn always(block: BlockId) -> Self {
        GuardedBlock { when: ALWAYS, block }
    }
}
