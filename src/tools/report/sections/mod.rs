//! The reports for people on a run and on its diagnosis.

pub(crate) mod blame;
pub(crate) mod causes;
pub(crate) mod caveats;
pub(crate) mod certainty;
pub(crate) mod clients;
pub(crate) mod diagnosis;
pub(crate) mod disputes;
pub(crate) mod headline;
pub(crate) mod impact;
pub(crate) mod rows;
pub(crate) mod selection;
pub(crate) mod state;
pub(crate) mod suite;
pub(crate) mod summary;
pub(crate) mod timeline;
pub(crate) mod waits;
pub(crate) mod wording;
