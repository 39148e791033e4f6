//! Browsers on a bench. Their times beside real ones are in `tests/suite/browser_reality.rs`.

mod bench;
mod elections;
mod lists;
mod nmbd;
