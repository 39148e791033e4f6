//! The commands that send requests to any WINS server or NetBIOS computer.

pub(crate) mod pull;
pub(crate) mod query;
pub(crate) mod register;
pub(crate) mod release;
pub(crate) mod request;
pub(crate) mod status;
mod transaction;
