//! Parses the entries of `wins.ldb` and `wins_config.ldb` of a Samba domain controller (measured on
//! Samba 4.17), and the LDIF that `ldbsearch` prints for them (RFC 2849).

use crate::facts::{Export, MachineRef, RecordFact, SAMBA_AD, SettingValue};
use crate::formats::text::fields;
use crate::formats::text::fields::{address, is_among, number, starts_with_any, two_bits};
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use winstorm_base::SortedMap;
use winstorm_netbios::keys::wins::keywords::{PullKeys, PushKeys};
use winstorm_netbios::wins::{NameKind, RecordState, WinsProfile};
use winstorm_wire::name_service::NodeType;
use winstorm_wire::{Suffix, is_host_address};

/// The bit in a replication partner's `type` attribute that marks a pull partner.
const PULL: u8 = 1;
const PUSH: u8 = 2;

/// The values of an entry, by lower-case attribute name.
#[derive(Default)]
pub(crate) struct LdbEntry(SortedMap<String, Vec<Vec<u8>>>);

impl LdbEntry {
    pub(crate) fn values_of(&mut self, attribute: &str) -> &mut Vec<Vec<u8>> {
        self.0.entry(attribute.to_ascii_lowercase()).or_default()
    }

    fn texts(&self, attribute: &str) -> impl Iterator<Item = &str> {
        let values = self.0.get(attribute).into_iter().flatten();
        values.map(|value| std::str::from_utf8(value).unwrap_or("\u{FFFD}").trim())
    }

    /// Returns the first value of `attribute`.
    ///
    /// If the entry has no such attribute, the value is taken from its distinguished name (`dn`).
    /// Entries added by hand may have the value only there.
    fn bytes(&self, attribute: &str) -> Option<&[u8]> {
        let in_dn = || {
            let mut parts = self.texts("dn").next()?.split(',').filter_map(|p| p.split_once('='));
            Some(parts.find(|(key, _)| key.eq_ignore_ascii_case(attribute))?.1.as_bytes())
        };
        self.0.get(attribute).and_then(|values| Some(&values.first()?[..])).or_else(in_dn)
    }

    fn get<T>(&self, name: &str, read: impl Fn(&str) -> LineResult<T>) -> LineResult<Option<T>> {
        self.bytes(name).map(|value| read(String::from_utf8_lossy(value).trim())).transpose()
    }
}

pub(crate) fn is_typical(line: &str) -> bool {
    let classes = ["objectclass: wins", "objectclass: wrepl", "dn: cn=version", "dn: cn=partners"];
    starts_with_any(line, &classes) || line.starts_with("dn: ") && line.contains("type=0x")
}

pub(crate) fn read(text: &str, export: &mut Export) {
    let mut open: Option<(ExportLine, LdbEntry)> = None;
    let close = |open: Option<(ExportLine, LdbEntry)>, export: &mut Export| {
        if let Some((line, entry)) = open {
            let outcome = add(line, &entry, export);
            export.ok_or_warn(line, outcome);
        }
    };
    let mut all = text.lines().zip(1..).peekable();
    while let Some((text, number)) = all.next() {
        let line = ExportLine { number, text, is_indented: false };
        let mut whole = text.to_string();
        while let Some((more, _)) = all.next_if(|(next, _)| next.starts_with(' ')) {
            whole.push_str(&more[1..]);
        }
        if whole.trim().is_empty() || starts_with_any(text, &["#", "version:"]) {
            continue;
        } else if text.starts_with("dn:") {
            close(open.replace((line, LdbEntry::default())), export);
        }
        let outcome = attribute(&whole, open.as_mut().map(|(_, entry)| entry));
        export.ok_or_warn(line, outcome);
    }
    close(open, export);
}

fn attribute(line: &str, entry: Option<&mut LdbEntry>) -> LineResult {
    let split = line.split_once(':').filter(|(name, _)| !name.contains(' '));
    let (name, value) = split.ok_or("not an LDIF attribute")?;
    let value = match value.strip_prefix(':').map(|coded| coded.trim().as_bytes()) {
        Some(coded) => data_encoding::BASE64.decode(coded).map_err(|_| "invalid base64")?,
        None => value.trim_start().into(),
    };
    entry.ok_or("the attribute appears before the first `dn:`")?.values_of(name).push(value);
    Ok(())
}

/// Adds the facts from an entry to `export`.
pub(crate) fn add(line: ExportLine, entry: &LdbEntry, export: &mut Export) -> LineResult {
    let is = |class| entry.texts("objectclass").any(|known| is_among(known, class));
    let is_structural = |dn: &str| dn.starts_with('@') || is_among(dn, "CN=VERSION CN=PARTNERS");
    if is("wreplPartner") {
        partner(line, entry, export)
    } else if is("winsRecord") || entry.bytes("type").is_some() {
        record(line, entry, export)
    } else if entry.texts("dn").any(is_structural) {
        // Structural entries: indexes, the version counter and the partners container.
        Ok(())
    } else {
        Err("neither a winsRecord nor a wreplPartner".into())
    }
}

fn record(line: ExportLine, entry: &LdbEntry, export: &mut Export) -> LineResult {
    let suffix = Suffix(entry.get("type", number)?.ok_or("the entry has no `type`")?);
    let name = fields::raw_name(entry.bytes("name").ok_or("the entry has no `name`")?, suffix)?;
    let members = entry.texts("address").filter_map(|member| member.split(';').next());
    export.database_software = Some(SAMBA_AD);
    export.add_record(RecordFact {
        at: export.cite(line),
        name,
        scope: entry
            .get("scope", |text| fields::scope(export.code_page, text))?
            .unwrap_or_default(),
        kind: NameKind::from_code(entry.get("recordtype", two_bits)?.unwrap_or(0)),
        state: entry.get("recordstate", fields::state_by_code)?.unwrap_or(RecordState::Active),
        is_static: entry.get("isstatic", number::<u8>)?.is_some_and(|flag| flag != 0),
        addresses: members.map(address).collect::<LineResult<_>>()?,
        node_type: entry.get("nodetype", two_bits)?.map(NodeType::from_bits),
        owner: entry.get("winsowner", address)?.filter(|&owner| is_host_address(owner)),
        version: entry.get("versionid", number)?,
    })
}

fn partner(line: ExportLine, entry: &LdbEntry, export: &mut Export) -> LineResult {
    let other =
        MachineRef::Address(entry.get("address", address)?.ok_or("the entry has no `address`")?);
    let mut ways = entry.get("type", number::<u8>)?.unwrap_or(PULL | PUSH);
    if entry.texts("type").any(|text| text.starts_with("0x")) {
        let why = "Samba 4.17 ignores a `type` in hexadecimal, so the partner gets both directions";
        export.warn(line, LineIssue::warning(why));
        ways = PULL | PUSH;
    }
    if ways & (PULL | PUSH) == 0 {
        return Err(LineIssue::left_out(
            "the partner is neither a pull partner nor a push partner",
        ));
    }
    let interval = entry.get("pullinterval", fields::duration)?.filter(|time| !time.is_zero());
    let changes = entry.get("pushchangecount", number::<u64>)?.filter(|&count| count > 0);
    let retry = entry.get("pullretryinterval", fields::duration)?.filter(|time| !time.is_zero());
    // All entries belong to one server, although only some may give its address.
    if export.servers.is_empty() {
        export.wins_server(line, None)?;
    }
    let at = export.cite(line);
    let server = &mut export.servers[0];
    (server.is_samba, server.software) = (true, Some(SAMBA_AD));
    server.settings.extend(
        retry.map(|step| (WinsProfile::PULL_RETRY_STEP, (at.clone(), SettingValue::Time(step)))),
    );
    server.address =
        server.address.or(entry.get("ouraddress", address)?.filter(|&a| is_host_address(a)));
    let partner = server.partner(at, other, (ways & PULL != 0, ways & PUSH != 0))?;
    if let Some(pull) = &mut partner.pull {
        pull.extend(interval.map(|time| (PullKeys::INTERVAL, SettingValue::Time(time))));
    }
    if let Some(push) = &mut partner.push {
        push.extend(changes.map(|count| (PushKeys::AFTER_CHANGES, SettingValue::Number(count))));
    }
    Ok(())
}
