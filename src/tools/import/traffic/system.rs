//! Fingerprints a host's operating system from its packets. All indicators were observed in public
//! captures.

use super::seen::{SeenAnnouncement, SeenHost};
use winstorm_browser::wire::browse::ServerType;

/// The prefixes of the default names that printer manufacturers assign. The rest of such a name is
/// the end of the printer's hardware address.
const PRINTERS: [&[u8]; 4] = [b"BRW", b"BRN", b"OKI-", b"NPI"];

/// A guess at a host's operating system.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SeenSystem {
    /// The display name, such as `Windows XP`.
    pub text: &'static str,
    /// The matching scenario profile, if the evidence identifies a version.
    pub profile: Option<&'static str>,
    /// Whether the system is any version of Windows.
    pub is_windows: bool,
    /// The evidence for the guess, such as `announcement`.
    pub sign: &'static str,
}

/// A [`SeenSystem`] without its evidence.
#[derive(Copy, Clone)]
struct System {
    text: &'static str,
    profile: Option<&'static str>,
    is_windows: bool,
}

impl System {
    const SAMBA: System = System { text: "Samba", profile: Some("samba"), is_windows: false };

    fn windows(text: &'static str, profile: Option<&'static str>) -> System {
        System { text, profile, is_windows: true }
    }

    /// Returns a system that is neither Windows nor Samba, and so has no profile.
    fn other(text: &'static str) -> System {
        System { text, profile: None, is_windows: false }
    }
}

impl SeenHost {
    /// Guesses the host's operating system from the strongest available evidence.
    pub fn system(&self) -> Option<SeenSystem> {
        let is_windows =
            self.ttl == Some(300_000) || self.dhcp_vendor.as_deref() == Some("MSFT 5.0");
        let printer = self.computer().filter(|name| is_of_printer(name.base()));
        let vista = self.asks_llmnr.then_some(System::windows("Windows Vista or later", None));
        let signs = [
            // Check the name first, because printers announce themselves as Windows 95.
            ("name", printer.map(|_| System::other("printer"))),
            ("announcement", self.announced.and_then(by_announcement)),
            ("LLMNR", vista.filter(|_| is_windows)),
            ("DHCP vendor class", self.dhcp_vendor.as_deref().and_then(by_vendor)),
            ("name TTL", self.ttl.and_then(by_ttl)),
            ("LLMNR", vista.filter(|_| self.broadcasts > 0)),
        ];
        signs.into_iter().find_map(|(sign, guess)| {
            let System { text, profile, is_windows } = guess?;
            Some(SeenSystem { text, profile, is_windows, sign })
        })
    }
}

fn is_of_printer(name: &[u8]) -> bool {
    let rest = PRINTERS.iter().find_map(|maker| name.strip_prefix(*maker));
    rest.is_some_and(|rest| matches!(rest.len(), 6 | 12) && rest.iter().all(u8::is_ascii_hexdigit))
}

fn by_announcement(announcement: SeenAnnouncement) -> Option<System> {
    let has = |bits| announcement.server_type.intersects(bits);
    let is_server = has(ServerType::NT_SERVER | ServerType::PDC | ServerType::BDC);
    let (text, profile) = match (announcement.os_version, is_server) {
        _ if has(ServerType::UNIX) && has(ServerType::NT) => return Some(System::SAMBA),
        _ if has(ServerType::UNIX) => return Some(System::other("Unix file server")),
        _ if has(ServerType::WINDOWS_95) => ("Windows 95, 98 or Me", "w98"),
        _ if has(ServerType::WFW) => return Some(System::windows("Windows for Workgroups", None)),
        ([3, _], _) => return Some(System::windows("Windows NT 3", None)),
        ([4, 0], _) => ("Windows NT 4.0", "nt40"),
        ([4, _], _) => return Some(System::SAMBA),
        ([5, 0], _) => ("Windows 2000", "w2k"),
        ([5, 1], _) => ("Windows XP", "xp"),
        ([5, 2], _) => ("Windows Server 2003", "w2k3"),
        ([6, 0 | 1], true) => ("Windows Server 2008", "w2008"),
        ([6, 0], false) => ("Windows Vista", "vista"),
        ([6, 1], false) => ("Windows 7", "w7"),
        ([6, _], true) => ("Windows Server 2012", "w2012"),
        ([6, _], false) => ("Windows 8", "w8"),
        ([10, _], true) => ("Windows Server 2016 or later", "w2019"),
        ([10, _], false) => ("Windows 10 or 11", "w10"),
        _ => return None,
    };
    Some(System::windows(text, Some(profile)))
}

fn by_vendor(class: &str) -> Option<System> {
    match class {
        "MSFT 98" => Some(System::windows("Windows 98 or Me", Some("w98"))),
        "MSFT 5.0" => Some(System::windows("Windows 2000 or later", None)),
        _ => None,
    }
}

fn by_ttl(seconds: u32) -> Option<System> {
    match seconds {
        300_000 => Some(System::windows("Windows", None)),
        900 => Some(System::other("macOS")),
        0 | 259_200 => Some(System::SAMBA),
        _ => None,
    }
}
