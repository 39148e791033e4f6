//! The questions and answers with which protocols explain a failure.

pub(crate) mod causes;
pub(crate) mod inquiry;
pub(crate) mod origins;
pub(crate) mod questions;
pub(crate) mod suspect;
pub(crate) mod values;
