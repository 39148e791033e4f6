//! The configuration and the databases of Samba.

pub(crate) mod browse_dat;
pub(crate) mod ldb;
pub(crate) mod smb_conf;
pub(crate) mod smb_server;
pub(crate) mod tdb;
pub(crate) mod wins_dat;
