//! Who a host is on the net, and the names it therefore claims at start-up.

use super::NameUse;
use winstorm_wire::{NameError, NetbiosName, Suffix};

/// What a host is in its domain or workgroup.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Role {
    /// Workstation service only, nothing shared: computer 00 and 03, domain 00.
    Minimal,
    /// NT Workstation: five names before a user logs on.
    #[default]
    Workstation,
    /// Member server: names as a workstation.
    Server,
    /// Backup domain controller: adds domain 1C.
    BackupController,
    /// Primary domain controller: adds domain 1B and 1C.
    PrimaryController,
}

/// A service with names of its own (Q163409).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NamedService {
    /// Internet Information Server: the group `INet~Services` 1C and `IS~computer` 00.
    Iis,
    /// Remote access server: 06.
    RasServer,
    /// Remote access client: 21.
    RasClient,
    /// Network DDE: 1F.
    NetDde,
    /// Exchange 5: 22, 23, 24, 6A and 87.
    Exchange,
    /// The agents of Systems Management Server: 43 to 46.
    Sms,
    /// The agent of Network Monitor: BE, filled up with `+`.
    MonitorAgent,
    /// Network Monitor: BF, filled up with `+`.
    Monitor,
}

impl NamedService {
    /// Its names on this computer.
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
    /// The name.
    pub name: NetbiosName,
    /// Unique or group.
    pub kind: NameUse,
    /// Which service, counted from 0 in order of their starts, claims it.
    pub service: u8,
    /// Whether it belongs to the user and leaves at log-off.
    pub user: bool,
}

impl StartupName {
    /// A name that a service claims when the host runs already.
    pub(super) fn later(name: NetbiosName, kind: NameUse) -> StartupName {
        StartupName { name, kind, service: 0, user: false }
    }
}

/// Who a host is.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Identity {
    /// The computer's name; its suffix does not matter.
    pub computer: NetbiosName,
    /// The domain or workgroup; its suffix does not matter.
    pub domain: NetbiosName,
    /// A user who is logged on at start-up; the suffix does not matter.
    pub user: Option<NetbiosName>,
    /// The role.
    pub role: Role,
    /// Whether it claims the names of its subnet's local master browser: domain 1D and
    /// `\x01\x02__MSBROWSE__\x02` 01.
    pub local_master: bool,
    /// The suffixes of its computer name, if they take the place of a member's usual names.
    pub suffixes: Option<Vec<Suffix>>,
    /// Names of further services, each started as a service of its own.
    pub extra: Vec<(NetbiosName, NameUse)>,
}

impl Identity {
    /// A host without user and further names.
    ///
    /// # Errors
    /// When `computer` or `domain` is no NetBIOS name.
    pub fn new(computer: &str, domain: &str, role: Role) -> Result<Identity, NameError> {
        Ok(Identity {
            computer: NetbiosName::new(computer, Suffix::WORKSTATION)?,
            domain: NetbiosName::new(domain, Suffix::WORKSTATION)?,
            user: None,
            role,
            local_master: false,
            suffixes: None,
            extra: Vec::new(),
        })
    }

    /// The names claimed at start-up, in order of the services' starts (Q139608, Q137423): workstation,
    /// messenger, server, browser, Netlogon, local master, further services, the user.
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
            suffixes.iter().for_each(|&suffix| start(&[computer(suffix)], false));
        } else {
            start(&[computer(Suffix::WORKSTATION), domain(Suffix::WORKSTATION, Group)], false);
            start(&[computer(Suffix::MESSENGER)], false);
            if self.role != Role::Minimal {
                start(&[computer(Suffix::SERVER)], false);
                start(&[domain(Suffix::BROWSER_ELECTIONS, Group)], false);
            }
        }
        match self.role {
            Role::Minimal | Role::Workstation | Role::Server => {}
            Role::BackupController => start(&[domain(Suffix::DOMAIN_CONTROLLERS, Group)], false),
            Role::PrimaryController => start(
                &[domain(Suffix::DOMAIN_CONTROLLERS, Group), domain(Suffix::DOMAIN_MASTER, Unique)],
                false,
            ),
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
