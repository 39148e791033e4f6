//! Parses the `netsh wins server` commands that change settings (TechNet cc779375, cc779856).

use crate::facts::{Citation, Export, MachineRef, RecordFact, SettingValue, WinsServerFact};
use crate::formats::text::fields;
use crate::formats::text::fields::number;
use crate::formats::text::lines::{ExportLine, LineIssue, LineResult};
use winstorm_base::SortedMap;
use winstorm_netbios::keys::wins::keywords::{PartnerDefaultKeys, PullKeys, PushKeys};
use winstorm_netbios::wins::{NameKind, WinsProfile};
use winstorm_wire::Suffix;

/// The known `netsh wins` commands, each with the names (tags) of its arguments. The tags are
/// separated by spaces and listed in positional order.
const TAGS: [(&str, &str); 18] = [
    ("set namerecord", "renew extinction extimeout verification"),
    ("set backuppath", "dir shutdown"),
    ("set periodicdbchecking", "state maxrec checkagainst checkevery start"),
    ("set replicateflag", "state"),
    ("set migrateflag", "state"),
    ("set pullparam", "state strtup start interval retry"),
    ("set pushparam", "state strtup addchange update"),
    ("set pgmode", "mode"),
    ("set autopartnerconfig", "state interval ttl"),
    ("set burstparam", "state value"),
    ("set logparam", "dbchange event"),
    ("set startversion", "version"),
    ("add partner", "server netbios type"),
    ("set pullpartnerconfig", "state server start interval"),
    ("set pushpartnerconfig", "state server update"),
    ("add pngserver", "server"),
    ("add pgserver", "server"),
    ("add name", "name endchar scope rectype group ip"),
];

/// Maps one argument of a `netsh wins` command to a scenario setting, as `(command, argument name,
/// scenario key, value parser)`.
///
/// The parser returns `None` if the setting should keep its default.
type TagMeaning =
    (&'static str, &'static str, &'static str, fn(&str) -> LineResult<Option<SettingValue>>);

const OF_SERVER: [TagMeaning; 18] = [
    ("set namerecord", "renew", WinsProfile::RENEWAL_INTERVAL, seconds),
    ("set namerecord", "extinction", WinsProfile::EXTINCTION_INTERVAL, seconds),
    ("set namerecord", "extimeout", WinsProfile::EXTINCTION_TIMEOUT, seconds),
    ("set namerecord", "verification", WinsProfile::VERIFICATION_INTERVAL, seconds),
    ("set periodicdbchecking", "maxrec", WinsProfile::VERIFY_RECORDS_MAX, count),
    ("set periodicdbchecking", "checkagainst", WinsProfile::VERIFY_WITH_PARTNERS, flag),
    ("set periodicdbchecking", "checkevery", WinsProfile::CONSISTENCY_CHECK, |h| {
        seconds(&format!("{h}h"))
    }),
    ("set replicateflag", "state", WinsProfile::ONLY_CONFIGURED_PARTNERS, flag),
    ("set migrateflag", "state", WinsProfile::MIGRATE_ON, flag),
    ("set pullparam", "state", WinsProfile::PERSISTENT_ASSOCIATIONS, flag),
    ("set pullparam", "interval", PartnerDefaultKeys::PULL_INTERVAL, seconds),
    ("set pullparam", "retry", WinsProfile::PULL_RETRIES, count),
    ("set pushparam", "update", PartnerDefaultKeys::PUSH_AFTER_CHANGES, update_count),
    ("set burstparam", "state", WinsProfile::BURST_HANDLING, flag),
    ("set burstparam", "value", WinsProfile::BURST_QUEUE_SIZE, count),
    ("set logparam", "dbchange", WinsProfile::LOGGING, flag),
    ("set logparam", "event", WinsProfile::DETAILED_EVENTS, flag),
    ("set startversion", "version", WinsProfile::VERSION_START, version),
];

const OF_PARTNER: [TagMeaning; 7] = [
    ("set pullparam", "strtup", PullKeys::ON_START, flag),
    ("set pullparam", "start", PullKeys::AT, seconds),
    ("set pushparam", "strtup", PushKeys::ON_START, flag),
    ("set pushparam", "addchange", PushKeys::ON_ADDRESS_CHANGE, flag),
    ("set pullpartnerconfig", "start", PullKeys::AT, seconds),
    ("set pullpartnerconfig", "interval", PullKeys::INTERVAL, seconds),
    ("set pushpartnerconfig", "update", PushKeys::AFTER_CHANGES, update_count),
];

type ByTag<'a> = SortedMap<&'static str, &'a str>;
type ByKey = SortedMap<&'static str, SettingValue>;

/// The server-wide pull and push settings collected from a `netsh wins` script, keyed by the
/// server's index in the export.
///
/// The settings apply to all of a server's partners, including partners that later lines add.
#[derive(Default)]
pub(crate) struct WinsScript {
    pull: SortedMap<usize, ByKey>,
    push: SortedMap<usize, ByKey>,
}

impl WinsScript {
    pub(crate) fn command(
        &mut self,
        line: ExportLine,
        machine: Option<&MachineRef>,
        command: &str,
        arguments: &[&str],
        export: &mut Export,
    ) -> LineResult {
        let tags = by_tag(command, arguments)?;
        let place = export.wins_server(line, machine)?;
        let is_off = |tag: &str| tags.get(tag) == Some(&"0");
        let own = by_key(&OF_SERVER, command, &tags)?;
        let partners = by_key(&OF_PARTNER, command, &tags)?;
        let at = export.cite(line);
        let server = &mut export.servers[place];
        match command {
            "add name" => return add_name(line, machine, &tags, export),
            "set backuppath" => return Err(LineIssue::IRRELEVANT),
            "set periodicdbchecking" | "set autopartnerconfig" | "set pgmode"
                if is_off("state") || is_off("mode") =>
            {
                return Err(LineIssue::left_out("disabled, which is the default"));
            }
            "set autopartnerconfig" => {
                return Err(LineIssue::warning(
                    "partners discovered by multicast are not listed in the file",
                ));
            }
            "set pgmode" | "add pgserver" => {
                let why = "lists of accepted owners (persona grata) are not simulated";
                return Err(LineIssue::warning(why));
            }
            "add pngserver" => {
                let owners = fields::addresses(&list(needed(&tags, "server")?))?;
                server.persona_non_grata.extend(owners);
            }
            "set pullparam" => self.pull.entry(place).or_default().extend(partners),
            "set pushparam" => self.push.entry(place).or_default().extend(partners),
            "add partner" | "set pullpartnerconfig" | "set pushpartnerconfig" => {
                return partner(at, command, &tags, partners, server);
            }
            _ => {}
        }
        server.settings.extend(own.into_iter().map(|(key, value)| (key, (at.clone(), value))));
        Ok(())
    }

    pub(crate) fn finish(self, export: &mut Export) {
        for (place, server) in export.servers.iter_mut().enumerate() {
            for partner in &mut server.partners {
                for (own, all) in [(&mut partner.pull, &self.pull), (&mut partner.push, &self.push)]
                {
                    if let (Some(own), Some(all)) = (own, all.get(&place)) {
                        *own = all.clone().into_iter().chain(own.clone()).collect();
                    }
                }
            }
        }
    }
}

/// Matches each argument of `command`, whether named or positional, with its tag.
fn by_tag<'a>(command: &str, arguments: &[&'a str]) -> LineResult<ByTag<'a>> {
    let known = TAGS.iter().find(|(known, _)| *known == command);
    let tags = known.ok_or("unknown `netsh wins` configuration command")?.1.split(' ');
    // Scopes and second partner names are rare, so assume that they are the first arguments to be
    // omitted.
    let has_all = arguments.len() == tags.clone().count();
    let mut in_order = tags.clone().filter(|tag| has_all || !["scope", "netbios"].contains(tag));
    let mut found = ByTag::new();
    for &argument in arguments {
        let (tag, value) = match argument.split_once('=') {
            Some((tag, value)) => {
                (tags.clone().find(|known| known.eq_ignore_ascii_case(tag)), value)
            }
            None if argument.contains('{') => (tags.clone().next_back(), argument),
            None => (in_order.next(), argument),
        };
        found.insert(tag.ok_or("unknown argument")?, value);
    }
    if found.is_empty() { Err("missing argument".into()) } else { Ok(found) }
}

/// Converts the arguments that `meanings` covers to scenario settings.
fn by_key(meanings: &[TagMeaning], command: &str, tags: &ByTag) -> LineResult<ByKey> {
    let mut found = ByKey::new();
    for (_, tag, key, read) in meanings.iter().filter(|meaning| meaning.0 == command) {
        if let Some(word) = tags.get(tag) {
            found.extend(read(word)?.map(|value| (*key, value)));
        }
    }
    Ok(found)
}

fn needed<'a>(tags: &ByTag<'a>, tag: &str) -> LineResult<&'a str> {
    tags.get(tag).copied().ok_or("missing argument".into())
}

/// Splits a list such as `{a,b}`, ignoring the backslashes that batch files insert.
fn list(word: &str) -> Vec<&str> {
    word.split(['{', '}', ',', ' ', '\\']).filter(|member| !member.is_empty()).collect()
}

fn seconds(word: &str) -> LineResult<Option<SettingValue>> {
    Ok(Some(fields::duration(word)?).filter(|time| !time.is_zero()).map(SettingValue::Time))
}

fn count(word: &str) -> LineResult<Option<SettingValue>> {
    Ok(Some(u64::from(number::<u32>(word)?)).filter(|&count| count > 0).map(SettingValue::Number))
}

/// Parses a number of changes. Unlike in other counts, 0 is a value of its own: no notifications.
fn update_count(word: &str) -> LineResult<Option<SettingValue>> {
    Ok(Some(SettingValue::Number(number::<u32>(word)?.into())))
}

fn flag(word: &str) -> LineResult<Option<SettingValue>> {
    Ok(Some(SettingValue::Flag(number::<u8>(word)? != 0)))
}

fn version(word: &str) -> LineResult<Option<SettingValue>> {
    let [high, low] = list(word)[..] else {
        return Err("expected a version in the form {high,low}".into());
    };
    Ok(Some(fields::version(high, low, 16)?).filter(|&id| id > 0).map(SettingValue::Number))
}

fn partner(
    at: Citation,
    command: &str,
    tags: &ByTag,
    settings: ByKey,
    server: &mut WinsServerFact,
) -> LineResult {
    let ways = match (command, tags.get("type").copied()) {
        ("set pullpartnerconfig", _) | (_, Some("0")) => (true, false),
        ("set pushpartnerconfig", _) | (_, Some("1")) => (false, true),
        (_, Some("2") | None) => (true, true),
        _ => return Err("expected a type from 0 to 2".into()),
    };
    let other = MachineRef::of(needed(tags, "server")?).ok_or("no partner server is specified")?;
    let entry = server.partner(at, other, ways)?;
    let way = if ways.0 { &mut entry.pull } else { &mut entry.push };
    way.get_or_insert_default().extend(settings);
    Ok(())
}

fn add_name(
    line: ExportLine,
    machine: Option<&MachineRef>,
    tags: &ByTag,
    export: &mut Export,
) -> LineResult {
    let (kind, usual): (NameKind, &[Suffix]) = match tags.get("group").copied().unwrap_or("0") {
        "0" => (NameKind::Unique, &Suffix::OF_COMPUTER),
        "1" => (NameKind::Multihomed, &Suffix::OF_COMPUTER),
        "2" => (NameKind::Group, &[Suffix::BROWSER_ELECTIONS]),
        "3" => (NameKind::InternetGroup, &[Suffix::SERVER]),
        "4" => (NameKind::InternetGroup, &[Suffix::DOMAIN_CONTROLLERS]),
        _ => return Err("expected a group type from 0 to 4".into()),
    };
    let given = tags.get("endchar").map(|word| word.trim_start_matches("0x").trim_end_matches('h'));
    let given = given.map(|digits| fields::number_in(digits, 16).map(Suffix)).transpose()?;
    let rectype = tags.get("rectype").map(|word| number::<u8>(word)).transpose()?;
    for &suffix in if given.is_some() { given.as_slice() } else { usual } {
        let name = fields::name_in_capitals(export.code_page, needed(tags, "name")?, suffix)?;
        export.add_record(RecordFact {
            scope: fields::scope(export.code_page, tags.get("scope").unwrap_or(&""))?,
            kind: if suffix == Suffix::DOMAIN_CONTROLLERS { NameKind::InternetGroup } else { kind },
            is_static: rectype.is_none_or(|rectype| rectype == 0),
            addresses: fields::addresses(&list(needed(tags, "ip")?))?,
            owner: if let Some(MachineRef::Address(own)) = machine { Some(*own) } else { None },
            ..RecordFact::new(export.cite(line), name)
        })?;
    }
    export.database_of = export.database_of.take().or(machine.cloned());
    if kind != NameKind::Unique {
        let why = "group types are read as 1 = multihomed, 2 = group, 3 = internet group, 4 = domain \
             name";
        export.warn(line, LineIssue::guessed(why));
    }
    rectype
        .map(drop)
        .ok_or(LineIssue::guessed("`rectype` is missing, so the record is assumed to be static"))
}
