//! The document model from which the terminal summaries, the HTML pages and Markdown are rendered.
//!
//! A report says what it contains by building a [`Document`], within the [`Limits`](crate::limits::Limits)
//! of its medium. Only the renderers wrap, align, fold and escape.

mod html;
mod markdown;
mod model;
mod terminal;

pub(crate) use model::{Column, Document, Figure, Row, Text, TextKind, row};
