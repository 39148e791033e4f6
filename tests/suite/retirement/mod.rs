//! Tests that predictions about retiring WINS are right for real files, or say that they may not be.

mod captures;
mod checklist;
mod commands;
mod dhcp;
mod dhcp_partners;
mod dns_servers;
mod linux;
mod messy_files;
mod origins;
mod routers;
mod samba_wins;
mod uncertainty;
mod verification;
mod windows;
