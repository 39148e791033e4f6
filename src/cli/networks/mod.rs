//! The commands for real networks: `import`, `survive`, `retire` and `audit`.

pub(super) mod audit;
pub(super) mod import;
pub(super) mod retire;
pub(super) mod survive;
mod traffic;
