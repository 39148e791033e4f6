//! What the command lines of `winstorm` and `winstorm-wins` share: exit codes, safe printing, the
//! identity of files, manual pages and shell completions.
//!
//! A command returns `Result<Exit, Exit>`. Both sides are exit codes: `Err` only lets `?` end a
//! command early, after the reason has been printed. The functions of this crate do the same.
//!
//! This crate is internal to winstorm and promises no stability.

/// Like `std::eprintln!`, but keeps control characters from files, packets and options from
/// reaching the terminal.
#[macro_export]
macro_rules! noteln {
    ($($text:tt)*) => { $crate::write_stderr(&format!("{}\n", format_args!($($text)*))) };
}
/// Like `std::eprint!`, but keeps control characters from reaching the terminal.
#[macro_export]
macro_rules! note {
    ($($text:tt)*) => { $crate::write_stderr(&format!($($text)*)) };
}

/// Prints a usage error and evaluates to the corresponding exit code.
#[macro_export]
macro_rules! usage_error {
    ($($text:tt)*) => { $crate::report_invalid_input(format_args!("error: {}", format_args!($($text)*))) };
}

mod arguments;
mod exit;
mod files;
mod generate;
mod print;

pub use arguments::{program_name, report_parse_error};
pub use exit::{Exit, output_failure, report_fatal, report_invalid_input};
pub use files::{PathArgument, ensure_distinct};
pub use generate::{
    CompletionsArguments, ManpagesArguments, completions, completions_help, manpages,
};
pub use print::{print, print_data, print_json, print_json_text, print_styled, write_stderr};
pub use winstorm_files::folder_of;
