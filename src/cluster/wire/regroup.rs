//! A node's part in a regroup, sent to every candidate at every tick of the regroup's clock.
//!
//! | offset in the body | size | field |
//! | --- | --- | --- |
//! | 0 | 8 | epoch of the regroup |
//! | 8 | 1 | stage of the sender: 1 activate, 2 closing, 3 pruning, 4 and 5 clean-up, 6 stabilized |
//! | 9 | 8 | members before this regroup, as all whom the sender heard know them |
//! | 17 | 8 | nodes that announced their leave |
//! | 25 | 8 | nodes that hold the quorum |
//! | 33 | 8 | nodes whose rows will not change any more |
//! | 41 | 8 | nodes that have won the arbitration |
//! | 49 | 1 | who proposes the new membership, the tie-breaker; zero for no proposal yet |
//! | 50 | 1 | who must win the arbitration before; zero if nobody needs to |
//! | 51 | 1 | who holds the quorum then; zero for nobody |
//! | 52 | 8 | the proposed membership; none if the partition does not survive |
//! | 60 | 8 | nodes whose rows follow |
//! | 68 | 8n | their rows: whom each of them hears |

use super::layout::*;

/// A stage of the regroup.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum RegroupStage {
    /// Who is there?
    Activate,
    /// Does this partition survive?
    Closing,
    /// Those who stay agree on who stays.
    Pruning,
    /// The new membership is installed.
    Cleanup1,
    /// Everyone has installed it.
    Cleanup2,
    /// Done.
    Stabilized,
    /// A stage that is not known.
    Unknown(u8),
}

/// A proposal of the tie-breaker.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Proposal {
    /// Who proposes.
    pub by: u8,
    /// Who must win the arbitration first; zero if nobody needs to.
    pub arbiter: u8,
    /// Who holds the quorum then; zero for nobody.
    pub owner: u8,
    /// The new membership; none if the partition does not survive.
    pub set: u64,
}

/// The body of a regroup datagram.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Regroup {
    /// Number of the regroup: a higher one overrules all lower.
    pub epoch: u64,
    /// Where the sender is.
    pub stage: RegroupStage,
    /// Members before.
    pub members: u64,
    /// Nodes that announced their leave.
    pub left: u64,
    /// Nodes that hold the quorum.
    pub owners: u64,
    /// Nodes whose rows are final.
    pub frozen: u64,
    /// Nodes that have won the arbitration.
    pub won: u64,
    /// The proposal that the sender has heard of.
    pub proposal: Proposal,
    /// Nodes whose rows are told.
    pub row_nodes: u64,
    /// Their rows, one for each bit of `row_nodes`.
    pub rows: Vec<u64>,
}

impl RegroupStage {
    /// The stage with this code.
    pub fn from_code(code: u8) -> RegroupStage {
        match code {
            1 => RegroupStage::Activate,
            2 => RegroupStage::Closing,
            3 => RegroupStage::Pruning,
            4 => RegroupStage::Cleanup1,
            5 => RegroupStage::Cleanup2,
            6 => RegroupStage::Stabilized,
            code => RegroupStage::Unknown(code),
        }
    }

    fn code(self) -> u8 {
        match self {
            RegroupStage::Activate => 1,
            RegroupStage::Closing => 2,
            RegroupStage::Pruning => 3,
            RegroupStage::Cleanup1 => 4,
            RegroupStage::Cleanup2 => 5,
            RegroupStage::Stabilized => 6,
            RegroupStage::Unknown(code) => code,
        }
    }
}

layout!(struct Proposal { by, arbiter, owner, set });

impl Wire<'_> for Regroup {
    fn read(reader: &mut ClusterReader<'_>) -> Decoded<Self> {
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
        self.rows.iter().for_each(|row| row.encode(out));
    }
}
