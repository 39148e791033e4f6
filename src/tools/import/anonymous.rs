//! Implements `--anonymous`, which replaces names and addresses so that a scenario can be shared.
//!
//! Anonymization acts on the facts before anything is written from them, so no comment or message
//! can reveal an original value. Every field of every fact is listed here, so a new field does not
//! compile until it is classified.

mod addresses;
mod cluster;
mod names;

use super::facts::*;
use crate::facts::addresses::is_public_resolver;
use addresses::Renumbering;
use names::Pseudonyms;
use std::net::Ipv4Addr;
use std::sync::Arc;
use winstorm_base::{Prefix, SortedMap};
use winstorm_netbios::wire::lmhosts::{LmhostsKeywords, LmhostsMapping};
use winstorm_wire::{CodePage, NetbiosName, ScopeId};

/// Replaces names, addresses and file names consistently across all exports. In lines that warnings
/// quote, every letter becomes `x` and every digit becomes `0`.
///
/// NetBIOS suffixes, times, counts, the last 16 bits of addresses and the trailing digits of names
/// are kept.
pub fn anonymize(exports: &mut [Export], page: CodePage) {
    // The real file names show which files belong together.
    crate::formats::join_files(exports);
    // Only the real names show which of them a name that is cut off belongs to.
    crate::cluster::unify_names(exports);
    let (addresses, files) = Default::default();
    let mut anonymizer =
        Anonymizer { is_learning: true, names: Pseudonyms::new(page), addresses, files };
    for export in exports.iter_mut() {
        export.hide(&mut anonymizer);
    }
    anonymizer.addresses.settle();
    anonymizer.is_learning = false;
    for export in exports.iter_mut() {
        export.hide(&mut anonymizer);
    }
}

struct Anonymizer {
    /// Whether this is the first of the two passes. The first pass only collects the real names and
    /// addresses, so that none of them is later chosen as a replacement.
    is_learning: bool,
    names: Pseudonyms,
    addresses: Renumbering,
    files: SortedMap<Arc<str>, Arc<str>>,
}

/// Data that could identify the network.
trait Anonymize {
    fn hide(&mut self, anonymizer: &mut Anonymizer);
}

/// Implements `Anonymize` for structs. For each struct, the fields listed before the semicolon are
/// anonymized, and those after it are left unchanged.
macro_rules! impl_anonymize {
    ($($type:ident { $($hidden:ident)* ; $($kept:ident)* })*) => {$(
        impl Anonymize for $type {
            fn hide(&mut self, anonymizer: &mut Anonymizer) {
                let $type { $($hidden,)* $($kept: _,)* } = self;
                $($hidden.hide(anonymizer);)*
            }
        }
    )*};
}

impl_anonymize! {
    Export {
        file folder database_of records servers dhcp lmhosts host_file zones clients lookups answers
        failover cluster warnings;
        database_software format code_page
    }
    Citation { file; line }
    ClusterListing { objects; kind }
    PropertyFact { at value; property }
    RecordFact { at name scope addresses owner; kind state is_static node_type version }
    WinsServerFact { at name address settings partners persona_non_grata; is_samba software is_silent }
    PartnerFact { at partner; pull push }
    DhcpServerFact {
        at server suggested_servers options scopes reservations statements stand_ins;
        software other_leases
    }
    ScopeFact { at subnet name origin ranges excluded options; kind active }
    StatementFact { at origin options; syntax }
    Origin { name vdom network address; level vpn }
    ReservationFact { at address name options; }
    OptionFacts { wins netbios_scope router dns domain alternatives; node_type netbios lease }
    AlternativeOptions { at options; unknown settled_by }
    FailoverFact { at own partners scopes; is_primary }
    ZoneFact {
        at name servers addresses aliases ttls controller wins;
        dynamic_update has_apex software negative_ttl
    }
    TtlFact { name; ttl }
    WinsLookupFact { at servers; timeout cache is_local }
    ClientFact {
        at name addresses workgroup options search names preloaded;
        is_samba is_windows shows_suffixes by_dhcp is_proxy server_type profile uses_wins
    }
    LookupFact { at client name; every asks_wins needs_wins is_unanswered dns_denied skips_dns is_for_dns }
    HostFile { stem settings; kind }
    HostSettings { tags realm aliases name_servers search hosts; order smb_order }
    LmhostsMapping { name address keywords; exact }
    LmhostsKeywords { domain group; preload multihomed }
}

impl Anonymize for String {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        if anonymizer.is_learning {
            anonymizer.names.learn(self);
        } else {
            *self = anonymizer.names.of(self);
        }
    }
}

/// Anonymizes the bytes that are letters or digits in the code page, and keeps all others.
impl Anonymize for [u8] {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        let page = anonymizer.names.page;
        let letter = |&byte| page.decode(byte).unwrap_or(char::REPLACEMENT_CHARACTER);
        let mut text: String = self.iter().map(letter).collect();
        text.hide(anonymizer);
        for (byte, letter) in self.iter_mut().zip(text.chars()) {
            if letter.is_alphanumeric()
                && let Some(encoded) = page.encode(letter)
            {
                *byte = encoded;
            }
        }
    }
}

impl Anonymize for NetbiosName {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        let mut bytes = *self.as_bytes();
        bytes[..15].hide(anonymizer);
        *self = NetbiosName::from_bytes(bytes);
    }
}

impl Anonymize for bool {
    fn hide(&mut self, _: &mut Anonymizer) {}
}

impl Anonymize for ScopeId {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        let mut bytes = self.as_bytes().to_vec();
        bytes[..].hide(anonymizer);
        *self = ScopeId::new(&bytes).or_else(|_| ScopeId::replicated(&bytes)).unwrap_or_default();
    }
}

impl Anonymize for Ipv4Addr {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        // The model recognizes these addresses, and they do not identify the network.
        if is_public_resolver(*self) {
            return;
        }
        if anonymizer.is_learning {
            anonymizer.addresses.learn(*self, 32);
        } else {
            *self = anonymizer.addresses.of(*self);
        }
    }
}

impl Anonymize for Prefix {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        if anonymizer.is_learning {
            return anonymizer.addresses.learn(self.network(), self.bits());
        }
        let moved = Prefix::new(anonymizer.addresses.of(self.network()), self.bits());
        *self = moved.expect("it has the bits of a prefix");
    }
}

/// Anonymizes a file name.
impl Anonymize for Arc<str> {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        if !anonymizer.is_learning {
            let number = anonymizer.files.len() + 1;
            let known = anonymizer.files.entry(self.clone());
            *self = known.or_insert_with(|| format!("source-{number}").into()).clone();
        }
    }
}

impl Anonymize for ExportWarning {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        let ExportWarning { at, text, kind: _, why: _ } = self;
        at.hide(anonymizer);
        let shape = |letter: char| match letter {
            '0'..='9' => '0',
            _ if letter == ' ' || letter.is_ascii_punctuation() => letter,
            _ => 'x',
        };
        *text = text.chars().map(shape).collect();
    }
}

impl Anonymize for MachineRef {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        match self {
            MachineRef::Address(address) => address.hide(anonymizer),
            MachineRef::Name(name) => name.hide(anonymizer),
        }
    }
}

impl Anonymize for SortedMap<&'static str, (Citation, SettingValue)> {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        for (at, _) in self.values_mut() {
            at.hide(anonymizer);
        }
    }
}

impl<T: Anonymize> Anonymize for Option<T> {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        if let Some(value) = self {
            value.hide(anonymizer);
        }
    }
}

impl<T: Anonymize> Anonymize for Vec<T> {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        for one in self {
            one.hide(anonymizer);
        }
    }
}

impl<A: Anonymize, B: Anonymize> Anonymize for (A, B) {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        self.0.hide(anonymizer);
        self.1.hide(anonymizer);
    }
}

impl<A: Anonymize, B: Anonymize, C: Anonymize> Anonymize for (A, B, C) {
    fn hide(&mut self, anonymizer: &mut Anonymizer) {
        self.0.hide(anonymizer);
        self.1.hide(anonymizer);
        self.2.hide(anonymizer);
    }
}
