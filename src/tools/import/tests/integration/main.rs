//! Integration tests of the importers, of the audit, and of the scenarios that an import writes.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "tests use files")]

mod anonymous;
mod any_sources;
mod audit;
mod audit_files;
mod captures;
mod dhcp;
mod dhcp_partners;
mod dns_servers;
mod evidence;
mod formats;
mod linux;
mod messy_files;
mod routers;
mod samba_wins;
mod scenarios;
mod templates;
mod unread;
mod windows;

winstorm_test_support::lab!(winstorm_import_fixtures::plugins());
