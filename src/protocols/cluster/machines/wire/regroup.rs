//! The regroup message, which a node sends to every candidate on each tick of the regroup clock.
//!
//! | offset in the body | size | field |
//! | --- | --- | --- |
//! | 0 | 8 | regroup epoch |
//! | 8 | 1 | sender's stage: 1 activate, 2 closing, 3 pruning, 4 and 5 cleanup, 6 stabilized |
//! | 9 | 8 | members before this regroup, as known to all nodes that the sender received from |
//! | 17 | 8 | nodes that announced that they are leaving |
//! | 25 | 8 | nodes that own the quorum resource |
//! | 33 | 8 | nodes whose connectivity rows are final |
//! | 41 | 8 | nodes that have won arbitration |
//! | 49 | 1 | the tie-breaker, which proposes the new membership; zero if there is no proposal yet |
//! | 50 | 1 | node that must first win arbitration; zero if none |
//! | 51 | 1 | quorum owner in the new membership; zero if none |
//! | 52 | 8 | proposed membership; empty if the partition does not survive |
//! | 60 | 8 | nodes whose connectivity rows follow |
//! | 68 | 8n | connectivity rows: the nodes from which each of them receives messages |

use super::layout::*;
use winstorm_base::enum_codes;

/// A stage of the regroup protocol.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RegroupStage {
    /// Nodes discover which other nodes are reachable.
    Activate,
    /// Nodes determine whether their partition survives.
    Closing,
    /// The surviving nodes agree on the new membership.
    Pruning,
    /// The new membership is installed.
    Cleanup1,
    /// All nodes have installed the new membership.
    Cleanup2,
    /// The regroup is complete.
    Stabilized,
    /// An unrecognised stage code.
    Unknown(u8),
}

/// A new membership, as proposed during a regroup by the node that acts as tie-breaker.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Proposal {
    /// The proposing node, or zero if there is no proposal yet.
    pub by: u8,
    /// The node that must win arbitration for the quorum before the proposal takes effect, or zero
    /// if no arbitration is needed.
    pub arbiter: u8,
    /// The quorum owner in the new membership, or zero if there is none.
    pub owner: u8,
    /// The new membership as a node mask; empty if the partition does not survive.
    pub set: u64,
}

/// The body of a regroup datagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Regroup {
    /// The regroup's number. A higher epoch supersedes all lower ones.
    pub epoch: u64,
    /// The stage that the sender has reached.
    pub stage: RegroupStage,
    /// The members before this regroup.
    pub members: u64,
    /// The nodes that announced that they are leaving.
    pub left: u64,
    /// The nodes that own the quorum resource.
    pub owners: u64,
    /// A mask of the nodes whose connectivity rows are final. A node's row is the set of nodes from
    /// which it receives messages.
    pub frozen: u64,
    /// Nodes that have won the arbitration.
    pub won: u64,
    /// The new membership that has been proposed in this regroup, as far as the sender knows.
    pub proposal: Proposal,
    /// A mask of the nodes for which `rows` has an entry.
    pub row_nodes: u64,
    /// The connectivity of each node in `row_nodes`, with one entry per node. An entry is a bit
    /// mask of the nodes from which that node receives messages.
    pub rows: Vec<u64>,
}

enum_codes!(RegroupStage: u8 {
    1 => Activate,
    2 => Closing,
    3 => Pruning,
    4 => Cleanup1,
    5 => Cleanup2,
    6 => Stabilized,
});

layout!(struct Proposal { by, arbiter, owner, set });

impl Wire<'_> for Regroup {
    fn read(reader: &mut ClusterReader<'_>) -> DecodeResult<Self> {
        let mut regroup = Regroup {
            epoch: reader.u64()?,
            stage: RegroupStage::from_code(reader.u8()?),
            members: reader.u64()?,
            left: reader.u64()?,
            owners: reader.u64()?,
            frozen: reader.u64()?,
            won: reader.u64()?,
            proposal: Proposal::read(reader)?,
            row_nodes: reader.u64()?,
            rows: Vec::new(),
        };
        regroup.rows.reserve_exact(regroup.row_nodes.count_ones() as usize);
        for _ in 0..regroup.row_nodes.count_ones() {
            regroup.rows.push(reader.u64()?);
        }
        Ok(regroup)
    }

    fn encode(&self, out: &mut Vec<u8>) {
        self.epoch.encode(out);
        out.push(self.stage.code());
        for set in [self.members, self.left, self.owners, self.frozen, self.won] {
            set.encode(out);
        }
        self.proposal.encode(out);
        self.row_nodes.encode(out);
        for row in &self.rows {
            row.encode(out);
        }
    }
}
