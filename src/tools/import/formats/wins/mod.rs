//! The records and settings of WINS servers on Windows.

pub(crate) mod console;
pub(crate) mod netsh_show;
pub(crate) mod netsh_wins;
pub(crate) mod winsdmp;
