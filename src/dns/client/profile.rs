//! What differs between the resolvers of systems, as values. `docs/dns.md` has them side by side.

use NameSource::*;
use std::ops::Range;
use winstorm_base::SimDuration;
use winstorm_wire::Suffix;

/// Where a name is looked for.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum NameSource {
    /// The hosts file.
    HostsFile,
    /// DNS, with each suffix in turn.
    Dns,
    /// The neighbours, by LLMNR.
    Llmnr,
    /// The neighbours, by mDNS.
    Mdns,
    /// NetBIOS, all of it, as the node type says.
    Netbios,
    /// Of NetBIOS only LMHOSTS and the servers.
    Wins,
    /// Of NetBIOS only the broadcast.
    Broadcast,
    /// In the order of file sharing: all of the order of socket programs.
    Sockets,
}

/// Stages, one after the other. The sources of a stage are asked at once, and the first answer wins.
pub type SourceOrder = Vec<Vec<NameSource>>;

/// Whom a question is sent to while nobody answers.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RetrySchedule {
    /// One try after the other: the place of the server (the last, if there are fewer) or `None` for all, and
    /// the wait in milliseconds.
    Tries(&'static [(Option<usize>, u64)]),
    /// So many rounds in which each server has its turn, with this wait in milliseconds.
    Rounds(usize, u64),
}

impl RetrySchedule {
    /// Which of so many `servers` get the question after `sent` tries, and the wait; `None` gives up.
    pub(super) fn next(self, sent: usize, servers: usize) -> Option<(Range<usize>, SimDuration)> {
        let last = servers.checked_sub(1)?;
        let (place, wait) = match self {
            RetrySchedule::Tries(tries) => *tries.get(sent)?,
            RetrySchedule::Rounds(rounds, wait) => {
                (sent < rounds * servers).then_some((Some(sent % servers), wait))?
            }
        };
        let whom = place.map_or(0..servers, |place| place.min(last)..place.min(last) + 1);
        Some((whom, SimDuration::from_millis(wait)))
    }
}

/// The behaviour of one system's resolver.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResolverProfile {
    /// For socket programs.
    pub order: SourceOrder,
    /// For file and printer sharing.
    pub smb_order: SourceOrder,
    /// With which suffix socket programs ask NetBIOS.
    pub sockets_suffix: Suffix,
    /// After this long the next stage begins although DNS is still silent.
    pub head_start: Option<SimDuration>,
    /// How DNS servers are asked.
    pub retries: RetrySchedule,
    /// Without a search list: how often the own domain is shortened from the left, down to two labels.
    pub devolution: u8,
    /// A short name is asked for as it is too, last, and even after a time-out.
    pub asks_bare_name: bool,
    /// The longest that an address is kept (MaxCacheTtl).
    pub cache_life: SimDuration,
    /// The longest that "no such name" is (MaxNegativeCacheTtl).
    pub negative_cache_life: SimDuration,
    /// Whether it asks and answers by LLMNR.
    pub llmnr: bool,
    /// The same for mDNS.
    pub mdns: bool,
    /// How often either is sent.
    pub multicast_tries: u8,
    /// The wait after each.
    pub multicast_timeout: SimDuration,
    /// NetBIOS is asked only when all else has failed ("learning mode").
    pub netbios_last: bool,
    /// Whether NetBIOS is asked for names with a dot.
    pub netbios_for_dotted: bool,
    /// Whether domain controllers are looked for in DNS first.
    pub locates_by_dns: bool,
    /// Whether it registers its host's addresses by dynamic update.
    pub register: bool,
}

fn in_turn(sources: &[NameSource]) -> SourceOrder {
    sources.iter().map(|&source| vec![source]).collect()
}

impl ResolverProfile {
    /// NT 4.0 with this service pack (Q139270, Q198550, Q214467); without any, older systems too. File
    /// sharing does not ask DNS unless it is told to (EnableDns).
    pub fn nt40(service_pack: u8) -> ResolverProfile {
        ResolverProfile {
            order: in_turn(&[HostsFile, Dns, Netbios]),
            smb_order: in_turn(&[Netbios]),
            sockets_suffix: Suffix::WORKSTATION,
            head_start: None,
            retries: match service_pack {
                4.. => RetrySchedule::Tries(&[
                    (Some(0), 1000),
                    (None, 2000),
                    (None, 4000),
                    (None, 8000),
                ]),
                _ => RetrySchedule::Rounds(9, 5000),
            },
            devolution: 2,
            asks_bare_name: false,
            cache_life: SimDuration::ZERO,
            negative_cache_life: SimDuration::ZERO,
            llmnr: false,
            mdns: false,
            multicast_tries: 2,
            multicast_timeout: SimDuration::from_millis(100),
            netbios_last: false,
            netbios_for_dotted: true,
            locates_by_dns: false,
            register: false,
        }
    }

    /// Windows 2000 (KB172218, cc977482). File sharing tries ports 445 and 139 at once (KB204279).
    pub fn w2k() -> ResolverProfile {
        ResolverProfile {
            smb_order: vec![vec![HostsFile], vec![Dns, Netbios]],
            retries: RetrySchedule::Tries(&[
                (Some(0), 1000),
                (Some(0), 2000),
                (None, 2000),
                (None, 4000),
                (None, 8000),
            ]),
            devolution: u8::MAX,
            cache_life: SimDuration::from_days(1),
            negative_cache_life: SimDuration::from_mins(5),
            locates_by_dns: true,
            register: true,
            ..ResolverProfile::nt40(6)
        }
    }

    /// Windows XP and Server 2003 (KB2834226).
    pub fn xp() -> ResolverProfile {
        ResolverProfile {
            retries: RetrySchedule::Tries(&[
                (Some(0), 1000),
                (Some(1), 1000),
                (Some(2), 2000),
                (None, 4000),
                (None, 2000),
            ]),
            negative_cache_life: SimDuration::from_mins(15),
            ..ResolverProfile::w2k()
        }
    }

    /// Windows Vista and 7, Server 2008: LLMNR twice before NetBIOS, as captured.
    pub fn vista() -> ResolverProfile {
        let (order, smb_order) = (in_turn(&[HostsFile, Dns, Llmnr, Netbios]), in_turn(&[Sockets]));
        ResolverProfile { order, smb_order, llmnr: true, ..ResolverProfile::xp() }
    }

    /// Windows 8, Server 2012: all at once ("smart multi-homed name resolution").
    pub fn w8() -> ResolverProfile {
        ResolverProfile {
            order: vec![vec![HostsFile], vec![Dns, Llmnr, Netbios]],
            ..ResolverProfile::vista()
        }
    }

    /// Windows 10 of 2016 and its server, as captured: a silent DNS server has 7 s to itself.
    pub fn w2016() -> ResolverProfile {
        ResolverProfile {
            order: vec![vec![HostsFile], vec![Dns], vec![Netbios, Mdns, Llmnr]],
            head_start: Some(SimDuration::from_secs(7)),
            ..ResolverProfile::vista()
        }
    }

    /// Later builds of Windows 10, Windows 11 and their servers.
    pub fn w10() -> ResolverProfile {
        ResolverProfile { mdns: true, netbios_for_dotted: false, ..ResolverProfile::w2016() }
    }

    /// Samba 4.17 on glibc 2.36 as measured: `hosts: files dns wins` with winbind, and smbclient's default
    /// `name resolve order`.
    pub fn glibc() -> ResolverProfile {
        ResolverProfile {
            order: in_turn(&[HostsFile, Dns, Netbios]),
            smb_order: in_turn(&[Wins, Sockets, Broadcast]),
            sockets_suffix: Suffix::SERVER,
            retries: RetrySchedule::Rounds(2, 5000),
            devolution: 0,
            asks_bare_name: true,
            locates_by_dns: true,
            ..ResolverProfile::nt40(6)
        }
    }

    /// The same on musl 1.2.3, which has no nsswitch and asks all servers at once.
    pub fn musl() -> ResolverProfile {
        ResolverProfile {
            order: in_turn(&[HostsFile, Dns]),
            retries: RetrySchedule::Tries(&[(None, 2500); 2]),
            asks_bare_name: false,
            ..ResolverProfile::glibc()
        }
    }

    /// The same with systemd-resolved 252 and Debian's `hosts:` line, which never gets to WINS. Of a silent
    /// server only the total of 120 s was measured.
    pub fn resolved() -> ResolverProfile {
        ResolverProfile {
            order: in_turn(&[HostsFile, Dns, Llmnr]),
            retries: RetrySchedule::Tries(&[(None, 9750); 12]),
            llmnr: true,
            multicast_tries: 3,
            multicast_timeout: SimDuration::from_secs(1),
            cache_life: SimDuration::from_mins(120),
            ..ResolverProfile::musl()
        }
    }

    /// The order of socket programs, or that of file sharing, without what is switched off.
    pub fn stages(&self, is_smb: bool) -> SourceOrder {
        let written = if is_smb { &self.smb_order } else { &self.order };
        let whole = |stage: &Vec<_>| {
            if stage == &[Sockets] { self.order.clone() } else { vec![stage.clone()] }
        };
        let mut stages: SourceOrder = written.iter().flat_map(whole).collect();
        let has_netbios = stages.iter().any(|stage| stage.contains(&Netbios));
        stages.retain_mut(|stage| {
            stage.retain(|source| match source {
                Llmnr => self.llmnr,
                Mdns => self.mdns,
                Netbios => !self.netbios_last,
                HostsFile | Dns | Wins | Broadcast | Sockets => true,
            });
            !stage.is_empty()
        });
        stages.extend((has_netbios && self.netbios_last).then(|| vec![Netbios]));
        stages
    }
}
