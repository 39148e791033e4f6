//! The options of `winstorm serve browser`, and the state machines built from them.

use crate::log::LogFormat;
use crate::settings::machine_name;
use clap::Args;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{RngFactory, SuspendedRngStream};
use winstorm_browser::MaintainServerList::{Auto, Yes};
use winstorm_browser::{BrowserConfig, BrowserHost, BrowserProfile, BrowserVersion, DomainRole};
use winstorm_netbios::nameserver::NameHost;
use winstorm_netbios::nbt::{Identity, NbtClient, NbtConfig, NbtProfile, Role};
use winstorm_wire::{CodePage, NameError};

/// Maximum comment length that every master browser accepts (MS-BRWS 2.2.1).
const COMMENT_MAX: usize = 42;

/// The options of `winstorm serve browser`, which emulates Windows Server 2003.
#[derive(Clone, Debug, Args)]
pub struct BrowserOptions {
    /// This computer's IP address on the subnet to serve.
    #[arg(long, value_name = "IP")]
    pub listen: Ipv4Addr,
    /// The workgroup or domain.
    #[arg(long, value_name = "NAME", default_value = "WORKGROUP")]
    pub workgroup: String,
    /// The name to announce. Defaults to this computer's name.
    #[arg(long, value_name = "NETBIOSNAME", default_value_t = machine_name(), hide_default_value = true)]
    pub name: String,
    /// The comment shown next to the name in browse lists.
    #[arg(long, value_name = "TEXT", default_value = "winstorm", value_parser = comment)]
    pub comment: String,
    /// The OS level in browser elections: Windows 9x uses 1, a workstation 16, Samba 20 and a
    /// Windows server 32.
    #[arg(long, value_name = "N", default_value_t = 32)]
    pub os_level: u8,
    /// Force an election at startup, and win against browsers with the same OS level.
    #[arg(long)]
    pub preferred_master: bool,
    /// Act as a backup browser while another computer is the master browser.
    #[arg(long)]
    pub backup: bool,
    /// A WINS server used to locate the domain master browser. Can be repeated.
    #[arg(long, value_name = "IP")]
    pub wins: Vec<Ipv4Addr>,
    /// The format of the log, which is written to standard error.
    #[arg(long, value_enum, default_value_t = LogFormat::Text)]
    pub log: LogFormat,
    /// Log warnings and errors only.
    #[arg(long, conflicts_with = "verbose")]
    pub quiet: bool,
    /// Log every change to a browse list and every frame sent.
    #[arg(long)]
    pub verbose: bool,
}

impl BrowserOptions {
    /// Creates the host's two state machines without starting them: the name service for port 137,
    /// and the browser service for ports 138 and 139.
    pub(super) fn state_machines(
        &self,
        streams: RngFactory,
    ) -> Result<(NameHost, BrowserHost), NameError> {
        let identity = Identity::new(&self.name, &self.workgroup, Role::Server, CodePage::DEFAULT)?;
        let config = Arc::new(NbtConfig::new(NbtProfile::w2k3(), None));
        let first_id = streams.stream("serve/host").next_u64() as u16;
        let netbt =
            NbtClient::new(config, &identity, &[self.listen], self.wins[..].into(), first_id);
        let role = DomainRole::Server;
        let profile = BrowserProfile {
            os_level: self.os_level,
            preferred_master: Some(self.preferred_master),
            maintain_server_list: if self.backup { Yes } else { Auto },
            comment: self.comment.clone(),
            ..BrowserProfile::new(BrowserVersion::W2k3, 0, role)
        };
        let config = Arc::new(BrowserConfig { profile, domain: identity.domain });
        let rng = (streams, SuspendedRngStream::new("serve/browser"));
        let browser = BrowserHost::new(config, identity.computer, role, &[self.listen], rng);
        Ok((NameHost::new(Some(netbt.with_unknown_adapter())), browser))
    }
}

fn comment(text: &str) -> Result<String, String> {
    let fits = text.is_ascii() && text.len() <= COMMENT_MAX;
    fits.then(|| text.into()).ok_or(format!("expected at most {COMMENT_MAX} ASCII characters"))
}
