//! The LMHOSTS table, made of a file and its includes, and name lookups in it.

use super::run::MappingRun;
use crate::machines::nbt::cache::{ADDRESSES_MAX, CacheEntry};
use crate::machines::nbt::profile::NbtProfile;
use crate::machines::wire::lmhosts::LmhostsMapping;
use std::net::Ipv4Addr;
use std::ops::ControlFlow::{self, Break, Continue};
use winstorm_wire::{NetbiosName, Suffix};

/// An LMHOSTS file with everything that it includes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Lmhosts(pub(super) Vec<LmhostsPart>);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum LmhostsPart {
    Mappings(MappingRun),
    /// Included files that are alternatives to each other, of which the first readable one is used.
    /// Each file is paired with the server that holds it, or `None` if it is local. A plain
    /// `#INCLUDE` is represented as a list with a single file.
    Alternates(Vec<(Option<FileServer>, Lmhosts)>),
}

/// The `<20>` name and the address of a server that holds an included file.
pub(in crate::machines::nbt) type FileServer = (NetbiosName, Ipv4Addr);

/// A callback that returns whether a server is reachable, or `None` if the server has not been
/// tried yet.
type Reachability<'a> = &'a dyn Fn(FileServer) -> Option<bool>;

/// Controls a traversal of an LMHOSTS table. `Break(None)` ends the traversal because the answer is
/// complete. `Break(Some(server))` interrupts it because `server` holds an included file and has
/// not been contacted yet.
type WalkFlow = ControlFlow<Option<FileServer>>;

impl Lmhosts {
    /// Returns every mapping, including those in all alternates.
    pub fn mappings(&self) -> Vec<LmhostsMapping> {
        let mut all = Vec::new();
        let _ = self.walk(true, &|_| Some(true), &mut |run| {
            all.extend(run.lines.iter().map(|&(line, _)| line));
            Continue(())
        });
        all
    }

    /// Returns the first server that holds an included file and has not been contacted yet, or
    /// `None` if there is no such server.
    pub(super) fn first_untried_server(
        &self,
        profile: &NbtProfile,
        reaches: Reachability<'_>,
    ) -> Option<FileServer> {
        self.walk(profile.reads_all_alternates, reaches, &mut |_| Continue(())).break_value()?
    }

    /// Returns the entry that the `#PRE` lines give for `name`.
    pub(super) fn preloaded(
        &self,
        name: NetbiosName,
        profile: &NbtProfile,
        reaches: Reachability<'_>,
    ) -> Option<CacheEntry> {
        let mut found = MatchingLines::default();
        let mut room = profile.preloads_max;
        let is_preloaded = Suffix::OF_COMPUTER.contains(&name.suffix());
        let _ = self.walk(profile.reads_all_alternates, reaches, &mut |run| {
            for (line, above) in run.mentioning(name) {
                if line.keywords.preload && *above < room {
                    found.take(line, name, is_preloaded, profile);
                }
            }
            room = room.saturating_sub(run.preloads);
            Continue(())
        });
        found.entry(name, profile)
    }

    /// Searches the file for `name`, from the top.
    ///
    /// # Errors
    ///
    /// If the search reaches an included file whose server has not been contacted yet, returns that
    /// server. The caller must contact it and search again.
    pub(super) fn search(
        &self,
        name: NetbiosName,
        profile: &NbtProfile,
        reaches: Reachability<'_>,
    ) -> Result<Option<CacheEntry>, FileServer> {
        let mut found = MatchingLines::default();
        let any_suffix = !name.suffix().is_domain_suffix();
        let end = self.walk(profile.reads_all_alternates, reaches, &mut |run| {
            let is_all =
                run.mentioning(name).any(|(line, _)| found.take(line, name, any_suffix, profile));
            if is_all { Break(None) } else { Continue(()) }
        });
        end.break_value().flatten().map_or(Ok(found.entry(name, profile)), Err)
    }

    fn walk(
        &self,
        all_alternates: bool,
        reaches: Reachability<'_>,
        visit: &mut dyn FnMut(&MappingRun) -> WalkFlow,
    ) -> WalkFlow {
        for part in &self.0 {
            let files = match part {
                LmhostsPart::Mappings(run) => {
                    visit(run)?;
                    continue;
                }
                LmhostsPart::Alternates(files) => files,
            };
            for (server, file) in files {
                match server.map_or(Some(true), reaches) {
                    None => return Break(*server),
                    Some(false) => continue,
                    Some(true) => file.walk(all_alternates, reaches, visit)?,
                }
                if !all_alternates {
                    break;
                }
            }
        }
        Continue(())
    }
}

/// The addresses collected for a name from the lines read so far.
#[derive(Default)]
struct MatchingLines {
    addresses: Vec<Ipv4Addr>,
    group: bool,
}

impl MatchingLines {
    /// Adds `line` if it matches `name`. A line without a suffix matches only if `any_suffix` is
    /// set.
    ///
    /// Returns `true` if the line is a complete answer, which replaces any earlier matches.
    fn take(
        &mut self,
        line: &LmhostsMapping,
        name: NetbiosName,
        any_suffix: bool,
        profile: &NbtProfile,
    ) -> bool {
        let is_named = if line.exact {
            line.name == name
        } else {
            any_suffix && line.name.with_suffix(name.suffix()) == name
        };
        let is_member = [line.keywords.domain, line.keywords.group].contains(&Some(name));
        if !is_named && !is_member {
            return false;
        }
        self.group = is_member || name.suffix() == Suffix::DOMAIN_CONTROLLERS;
        let is_one_of_several =
            self.group || line.keywords.multihomed && profile.joins_multihomed_lines;
        if !is_one_of_several {
            self.addresses.clear();
        }
        if self.addresses.len() < ADDRESSES_MAX && !self.addresses.contains(&line.address) {
            self.addresses.push(line.address);
        }
        !is_one_of_several
    }

    fn entry(mut self, name: NetbiosName, profile: &NbtProfile) -> Option<CacheEntry> {
        if name.suffix() == Suffix::DOMAIN_CONTROLLERS {
            self.addresses.truncate(profile.domain_lines_max.into());
        }
        let (&first, more) = self.addresses.split_first()?;
        Some(CacheEntry { group: self.group, more: more.into(), ..CacheEntry::new(name, first) })
    }
}
