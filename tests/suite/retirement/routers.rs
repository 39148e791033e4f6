//! Tests the import of routers and VPN servers, of unknown files and of files with secrets.
