//! The error of writing a file or folder.

use std::path::{Path, PathBuf};
use std::{fmt, io};

/// An error in writing output: the operation, its path, and the cause.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} `{}`: {reason}", path.display())]
pub struct OutputError {
    /// The operation that failed, such as `create the folder`, `write` or `replace`.
    pub action: &'static str,
    /// The path of the file or folder.
    pub path: PathBuf,
    /// The underlying I/O error.
    #[source]
    pub reason: io::Error,
    is_refusal: bool,
}

impl OutputError {
    /// Creates the error for a path that must not be written, for the reason `why`.
    pub fn refusal(action: &'static str, path: &Path, why: &str) -> OutputError {
        OutputError { is_refusal: true, ..OutputError::other(action, path, &why) }
    }

    /// Wraps an error from a writer that has its own error type.
    pub fn other(action: &'static str, path: &Path, error: &dyn fmt::Display) -> OutputError {
        failed(action, path)(io::Error::other(error.to_string()))
    }

    /// Returns whether the cause is the user's choice of path, and not a fault of the machine.
    pub fn is_refusal(&self) -> bool {
        self.is_refusal
    }
}

/// Returns a function that turns the I/O error of `action` on `path` into an [`OutputError`].
pub fn failed(action: &'static str, path: &Path) -> impl Fn(io::Error) -> OutputError {
    move |reason| OutputError { action, path: path.to_path_buf(), reason, is_refusal: false }
}
