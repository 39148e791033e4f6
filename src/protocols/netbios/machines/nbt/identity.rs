//! A host's identity on the network, and the names that it claims at startup as a result.

use super::NameUse;
use winstorm_wire::{CodePage, NameError, NetbiosName, Suffix};

/// A host's role in its domain or workgroup.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Role {
    /// A host that runs only the Workstation service and shares nothing. Its names are the computer
    /// name with the suffixes `<00>` and `<03>`, and the domain name with `<00>`.
    Minimal,
    /// An NT Workstation, which registers five names before a user logs on.
    #[default]
    Workstation,
    /// A member server, which has the same names as a workstation.
    Server,
    /// A backup domain controller. In addition to a workstation's names, it registers the domain
    /// name with the suffix `<1C>`.
    BackupController,
    /// A primary domain controller. In addition to a workstation's names, it registers the domain
    /// name with the suffixes `<1B>` and `<1C>`.
    PrimaryController,
}

/// A service with names of its own (Q163409).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NamedService {
    /// Internet Information Server: the group `INet~Services<1C>` and `IS~computer<00>`.
    Iis,
    /// Remote access server: suffix `<06>`.
    RasServer,
    /// Remote access client: suffix `<21>`.
    RasClient,
    /// Network DDE: suffix `<1F>`.
    NetDde,
    /// Exchange 5: suffixes `<22>`, `<23>`, `<24>`, `<6A>` and `<87>`.
    Exchange,
    /// The Systems Management Server agents: suffixes `<43>` to `<46>`.
    Sms,
    /// The Network Monitor agent: suffix `<BE>`, with the name padded with `+`.
    MonitorAgent,
    /// Network Monitor: suffix `<BF>`, with the name padded with `+`.
    Monitor,
}

impl NamedService {
    /// Returns the names that the service registers on `computer`.
    pub fn names(self, computer: NetbiosName) -> Vec<(NetbiosName, NameUse)> {
        let (prefix, filler, suffixes): (&[u8], u8, &[u8]) = match self {
            NamedService::Iis => (b"IS~", b' ', &[0x00]),
            NamedService::RasServer => (b"", b' ', &[0x06]),
            NamedService::RasClient => (b"", b' ', &[0x21]),
            NamedService::NetDde => (b"", b' ', &[0x1F]),
            NamedService::Exchange => (b"", b' ', &[0x22, 0x23, 0x24, 0x6A, 0x87]),
            NamedService::Sms => (b"", b' ', &[0x43, 0x44, 0x45, 0x46]),
            NamedService::MonitorAgent => (b"", b'+', &[0xBE]),
            NamedService::Monitor => (b"", b'+', &[0xBF]),
        };
        let mut letters = prefix.iter().chain(computer.base()).copied();
        let name =
            NetbiosName::from_bytes(std::array::from_fn(|_| letters.next().unwrap_or(filler)));
        let unique =
            suffixes.iter().map(|&suffix| (name.with_suffix(Suffix(suffix)), NameUse::Unique));
        let web_servers = (NetbiosName::from_bytes(*b"INet~Services  \x1C"), NameUse::Group);
        unique.chain((self == NamedService::Iis).then_some(web_servers)).collect()
    }
}

/// A name a host claims at start-up.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct StartupName {
    pub name: NetbiosName,
    /// Whether the name is unique or a group.
    pub kind: NameUse,
    /// The position in the start order of the service that claims this name, counted from 0.
    pub service: u8,
    /// Whether the name belongs to the user and is released at logoff.
    pub user: bool,
}

impl StartupName {
    /// Creates a name that a service claims after the host has started.
    pub(super) fn after_startup(name: NetbiosName, kind: NameUse) -> StartupName {
        StartupName { name, kind, service: 0, user: false }
    }
}

/// A host's computer name, domain, role and other properties that determine its NetBIOS names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    /// The computer's name; its suffix does not matter.
    pub computer: NetbiosName,
    /// The domain or workgroup; its suffix does not matter.
    pub domain: NetbiosName,
    /// The name of the user who is logged on at start-up, if any. The name's NetBIOS suffix is
    /// ignored.
    pub user: Option<NetbiosName>,
    pub role: Role,
    /// Whether the host claims the names of its subnet's local master browser: domain `<1D>` and
    /// `\x01\x02__MSBROWSE__\x02<01>`.
    pub local_master: bool,
    /// The suffixes with which to register the computer name, in place of the standard names of a
    /// domain or workgroup member. If `None`, the standard names are registered.
    pub suffixes: Option<Vec<Suffix>>,
    /// Additional names to claim at startup. Each is claimed as if by a separate service.
    pub extra: Vec<(NetbiosName, NameUse)>,
}

impl Identity {
    /// Creates an identity with no user and no extra names.
    ///
    /// # Errors
    ///
    /// Returns an error if `computer` or `domain` is not a valid NetBIOS name.
    pub fn new(
        computer: &str,
        domain: &str,
        role: Role,
        page: CodePage,
    ) -> Result<Identity, NameError> {
        Ok(Identity {
            computer: NetbiosName::new_in(computer, Suffix::WORKSTATION, page)?,
            domain: NetbiosName::new_in(domain, Suffix::WORKSTATION, page)?,
            user: None,
            role,
            local_master: false,
            suffixes: None,
            extra: Vec::new(),
        })
    }

    /// Returns the names claimed at startup, in the order in which their services start (Q139608,
    /// Q137423): workstation, messenger, server, browser, Netlogon, local master, extra services,
    /// and the user.
    pub fn startup_names(&self) -> Vec<StartupName> {
        use NameUse::{Group, Unique};
        let mut names: Vec<StartupName> = Vec::with_capacity(8 + self.extra.len());
        let mut service = 0u8;
        let mut start = |list: &[(NetbiosName, NameUse)], user: bool| {
            for &(name, kind) in list {
                // Two services may want one name.
                if names.iter().all(|own| own.name != name) {
                    names.push(StartupName { name, kind, service, user });
                }
            }
            service = service.saturating_add(1);
        };
        let computer = |suffix| (self.computer.with_suffix(suffix), Unique);
        let domain = |suffix, kind| (self.domain.with_suffix(suffix), kind);
        if let Some(suffixes) = &self.suffixes {
            for &suffix in suffixes.iter() {
                start(&[computer(suffix)], false);
            }
        } else {
            start(&[computer(Suffix::WORKSTATION), domain(Suffix::WORKSTATION, Group)], false);
            start(&[computer(Suffix::MESSENGER)], false);
            if self.role != Role::Minimal {
                start(&[computer(Suffix::SERVER)], false);
                start(&[domain(Suffix::BROWSER_ELECTIONS, Group)], false);
            }
        }
        let controllers = domain(Suffix::DOMAIN_CONTROLLERS, Group);
        let master = domain(Suffix::DOMAIN_MASTER, Unique);
        match self.role {
            Role::Minimal | Role::Workstation | Role::Server => {}
            Role::BackupController => start(&[controllers], false),
            Role::PrimaryController => start(&[controllers, master], false),
        }
        if self.local_master {
            start(&[domain(Suffix::LOCAL_MASTER, Unique), (NetbiosName::MSBROWSE, Group)], false);
        }
        for &extra in &self.extra {
            start(&[extra], false);
        }
        if let Some(user) = self.user {
            start(&[(user.with_suffix(Suffix::MESSENGER), Unique)], true);
        }
        names
    }
}
