//! The handling of lines, fields and tables that the parsers share.

pub(crate) mod fields;
pub(crate) mod keywords;
pub(crate) mod lines;
pub(crate) mod mentions;
pub(crate) mod quote;
pub(crate) mod statements;
pub(crate) mod table;
pub(crate) mod terminal;
pub(crate) mod translations;
