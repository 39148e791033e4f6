//! Scenario steps for administrator actions on WINS servers.

use super::current::current_host;
use super::descriptions::{describe_mapping, describe_partners, name_of_address};
use super::keywords::{PULLS, PUSHES, STATIC};
use super::plan::{NewPartners, WinsPlanExt, partners_of};
use super::server_config::{read_lmhosts, read_partners, static_mapping, wins_host, wins_services};
use crate::nameserver::model::operations::{NetbiosHostExt, NetbiosWorldExt};
use crate::nbt::model::client_config::scope_of_name;
use crate::nbt::model::keywords::NAME_SCOPE;
use crate::nbt::model::possible_holders::{Assignee, NameAssignment, NameWithdrawal};
use crate::wins::{
    MEMBERS_MAX, NameKind, OperatorAction, Owner, Partner, PutRecord, RecordState, VersionId,
};
use std::net::Ipv4Addr;
use winstorm_scenario::document::Table;
use winstorm_scenario::grammar::Kind::*;
use winstorm_scenario::grammar::{Key, Spec, key, required_key, spec};
use winstorm_scenario::parameters::EnumKind;
use winstorm_scenario::{Keyword, PlanBuilder, Step, keyword, table_keyword, unavailable_reason};
use winstorm_sim::{HostId, HostState, World};
use winstorm_wire::NetbiosName;

/// The WINS step keywords, most frequently used first.
pub(super) static STEPS: &[Keyword<Step>] = &[
    keyword(
        key("add_static", Table(&ADD_STATIC), "Adds a static mapping to a WINS server."),
        "An administrator uses WINS Manager to add a computer that does not register itself, such \
         as a printer.",
        |builder, entry| {
            let table = entry.node.table()?;
            let server = server_of(builder, table);
            let mapping = static_mapping(builder, table, entry.node.span);
            let (server, mapping) = (server?, mapping?);
            let what = format!(
                "static mapping added: {}",
                describe_mapping(&builder.describer(), &mapping)
            );
            let names = builder.plan.mapped_names(server, &mapping);
            let step = at_server(builder, server, what, OperatorAction::AddStatic(mapping));
            Some(names.into_iter().fold(step, Step::with_fact))
        },
    ),
    table_keyword(
        key(
            "import_lmhosts",
            Table(&IMPORT),
            "Imports an LMHOSTS file into a WINS server as static mappings.",
        ),
        "An administrator imports an existing list of names and addresses instead of entering \
         each mapping.",
        |builder, table| {
            let server = server_of(builder, table);
            let file = table.get("file").and_then(|n| read_lmhosts(builder, n));
            let (server, file) = (server?, file?);
            let names = builder.plan.names_in(server, &file);
            let what = format!("{} imported", file.path);
            let action = OperatorAction::ImportLmhosts { text: file.text };
            Some(names.into_iter().fold(at_server(builder, server, what, action), Step::with_fact))
        },
    ),
    table_keyword(
        key("replicate", Table(&REPLICATE), "Makes a WINS server replicate immediately."),
        "An administrator chooses \"Replicate Now\" instead of waiting for the next interval.",
        replicate,
    ),
    table_keyword(
        key(
            "set_partners",
            Table(&SET_PARTNERS),
            "Replaces the replication partners of a WINS server.",
        ),
        "A site opens or closes, and an administrator changes which servers replicate with each \
         other.",
        |builder, table| {
            let server = server_of(builder, table)?;
            let (pull_from, push_to) = read_partners(builder, server, table);
            let all = describe_partners(&builder.describer(), &pull_from, &push_to).join("; ");
            let description =
                format!("{} changes its partners: {all}", builder.plan.server_name(server));
            let partners = partners_of(&builder.plan, &pull_from, &push_to);
            let step = operation(server, description, OperatorAction::SetPartners(partners));
            Some(step.with_fact(NewPartners(server)))
        },
    ),
    table_keyword(
        key("scavenge", Table(&SCAVENGE), "Starts a scavenging pass on a WINS server."),
        "An administrator starts scavenging, which releases, tombstones and deletes the records \
         that have expired.",
        |builder, table| {
            let server = server_of(builder, table)?;
            let force = table.is_on("force");
            let whatever = if force { ", regardless of its uptime" } else { "" };
            let description =
                format!("{} scavenges its database{whatever}", builder.plan.server_name(server));
            Some(operation(server, description, OperatorAction::Scavenge { force }))
        },
    ),
    table_keyword(
        key("delete_record", Table(&RECORD), DELETE_DOC),
        "An administrator deletes a wrong record. It can come back, because the other servers \
         still have it.",
        |builder, table| remove_record(builder, table, false),
    ),
    table_keyword(
        key(
            "tombstone_record",
            Table(&RECORD),
            "Tombstones a record, so that its removal replicates to all partners.",
        ),
        "An administrator removes a wrong record in the recommended way, so that every server \
         learns of the removal.",
        |builder, table| remove_record(builder, table, true),
    ),
    table_keyword(
        key("delete_owner", Table(&OWNER), OWNER_DOC),
        "An administrator removes the records of a WINS server that was retired long ago.",
        |builder, table| {
            let server = server_of(builder, table);
            let (owner, _) = builder.address_of(table.get("owner")?)?;
            let what = format!(
                "all records owned by {} deleted",
                name_of_address(&builder.describer(), owner)
            );
            Some(at_server(builder, server?, what, OperatorAction::DeleteOwner { owner }))
        },
    ),
    table_keyword(
        key(
            "put_record",
            Table(&PUT_RECORD),
            "Writes a record directly into a WINS database, as repair tools do.",
        ),
        "A repair tool writes a record without the server's usual checks, which can fix or \
         corrupt a database.",
        put_record,
    ),
    table_keyword(
        key(
            "check_consistency",
            Table(&CHECK),
            "Starts a consistency check on a WINS server (Q154410).",
        ),
        "An administrator suspects that a database is wrong and has the server verify all \
         replicas with their owners.",
        |builder, table| {
            let server = server_of(builder, table)?;
            let who = builder.plan.server_name(server);
            let description = format!("{who} verifies its replicas with their owners");
            Some(operation(server, description, OperatorAction::CheckConsistency))
        },
    ),
    keyword(
        key("stop_wins", Hosts, "Stops the WINS service on these hosts, which keep running."),
        "An administrator runs `net stop wins` to repair or back up the database.",
        |builder, entry| {
            let hosts = wins_services(builder, &entry.node);
            let description = format!("WINS stopped on {}", builder.describer().hosts(&hosts));
            let why_not = |host, world: &World| {
                unavailable_reason(host, world)
                    .or((!runs_wins(host, world)).then_some("is not running WINS"))
            };
            let step = Step::at_each(&hosts, description, why_not, |host, context| {
                context.world.stop_service(host, context.sched);
            });
            Some(step.with_removal_check(move |w| !hosts.iter().any(|host| runs_wins(*host, w))))
        },
    ),
    keyword(
        key("start_wins", Hosts, "Starts the WINS service on these hosts."),
        "An administrator runs `net start wins`.",
        |builder, entry| {
            let hosts = wins_services(builder, &entry.node);
            let description = format!("WINS started on {}", builder.describer().hosts(&hosts));
            let why_not = |host, world: &World| {
                unavailable_reason(host, world)
                    .or(runs_wins(host, world).then_some("is already running WINS"))
            };
            Some(Step::at_each(&hosts, description, why_not, |host, context| {
                context.world.start_service(host, context.sched);
            }))
        },
    ),
];

/// A marker on a scenario step that adds a record to a WINS server or removes one.
pub(crate) struct RecordChanged {
    /// The server whose database changes.
    pub server: HostId,
    /// The name of the record.
    pub name: NetbiosName,
    /// `true` if the record is added, `false` if it is deleted or tombstoned.
    pub put: bool,
}

/// A marker on a scenario step that performs an administrator's action on a WINS server.
pub(crate) struct Operation {
    pub server: HostId,
    pub action: OperatorAction,
}

const WHERE: Key =
    required_key("on", Ref("WINS server"), "The WINS server on which the step is performed.");
const DELETE_DOC: &str = "Deletes a record on one server. The deletion does not replicate.";
const OWNER_DOC: &str = "Deletes an owner and all its records on one server.";

static ADD_STATIC: Spec = Spec {
    more: STATIC.keys,
    ..spec(
        "an added static mapping",
        &[required_key("on", Ref("WINS server"), "The WINS server to which the mapping is added.")],
    )
};
static IMPORT: Spec = spec(
    "an LMHOSTS import",
    &[
        WHERE,
        required_key("file", Text, "The path of the LMHOSTS file, relative to the scenario file."),
    ],
);
static REPLICATE: Spec = spec(
    "a forced replication",
    &[
        WHERE,
        key(
            "direction",
            Keyword(&["pull", "push"]),
            "Whether the server pulls records or sends push notifications. Default: `pull`.",
        ),
        key(
            "partner",
            Ref("WINS server"),
            "The only partner to replicate with. Default: all partners.",
        ),
        key(
            "propagate",
            Switch,
            "Whether the notified partners notify their own partners in turn. Default: `false`.",
        ),
    ],
);
static SET_PARTNERS: Spec = Spec {
    more: &[
        key(
            "partners",
            Refs("WINS server"),
            "The servers that become both pull and push partners. Default: none.",
        ),
        key("pull_from", List(&Either(PULLS)), "The servers to pull records from. Default: none."),
        key("push_to", List(&Either(PUSHES)), "The servers to notify of changes. Default: none."),
        key(
            "pull_interval",
            Interval,
            "The time between pulls from partners that have no `interval` of their own. Default: \
             `30min`.",
        ),
        key(
            "push_after_changes",
            Number(0, 1_000_000),
            "The number of changes, at least 20 on Windows, after which push partners are \
             notified (UpdateCount). Default: 20; Samba sends no notifications.",
        ),
    ],
    ..spec(
        "a change of partners",
        &[required_key("on", Ref("WINS server"), "The WINS server whose partners are replaced.")],
    )
};
static SCAVENGE: Spec = spec(
    "a scavenging pass",
    &[
        WHERE,
        key(
            "force",
            Switch,
            "Whether tombstones are deleted even if the server has not been running for the \
             required time. Default: `false`.",
        ),
    ],
);
static RECORD: Spec = spec(
    "a record to remove",
    &[
        WHERE,
        required_key("name", Name, "The NetBIOS name of the record, with its suffix."),
        NAME_SCOPE,
    ],
);
static OWNER: Spec = spec(
    "an owner to delete",
    &[WHERE, required_key("owner", HostOrAddress, "The owner whose records are deleted.")],
);
static PUT_RECORD: Spec = spec(
    "a record to write",
    &[
        WHERE,
        required_key("name", Name, "The NetBIOS name of the record, with its suffix."),
        NAME_SCOPE,
        key("kind", NameKind::KIND, "The kind of record to write. Default: `unique`."),
        key("state", RecordState::KIND, "The state of the record. Default: `active`."),
        key("static", Switch, "Whether the record is static. Default: `false`."),
        key(
            "owner",
            HostOrAddress,
            "The WINS server that owns the record. Default: the server itself.",
        ),
        key(
            "version",
            Number(1, i64::MAX as u64),
            "The version ID of the record; required if another server owns it. Default: the \
             server's next version ID.",
        ),
        key(
            "addresses",
            List(&HostOrAddress),
            "The addresses in the record: exactly one for `unique` and `group`, otherwise up to \
             25. Default: none.",
        ),
        key(
            "member_owner",
            HostOrAddress,
            "The WINS server at which the addresses were registered. Default: the record's owner.",
        ),
    ],
);
static CHECK: Spec = spec("a consistency check", &[WHERE]);

fn runs_wins(host: HostId, world: &World) -> bool {
    world.host(host).wins().is_some()
}

fn server_of(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<HostId> {
    wins_host(builder, table.get("on")?)
}

/// Creates a step that deletes a record or, if `tombstone` is `true`, turns it into a tombstone.
fn remove_record(builder: &mut PlanBuilder<'_>, table: &Table, tombstone: bool) -> Option<Step> {
    let server = server_of(builder, table)?;
    let name = NetbiosName::parse_in(table.text("name")?, builder.plan.code_page).ok()?;
    let (scope, in_scope) = scope_of_name(builder, table);
    let (action, done) = match tombstone {
        true => (OperatorAction::TombstoneRecord { name, scope }, "tombstoned"),
        false => (OperatorAction::DeleteRecord { name, scope }, "deleted"),
    };
    let step = at_server(builder, server, format!("{name}{in_scope} {done}"), action);
    Some(step.with_fact(NameWithdrawal(name)).with_fact(RecordChanged { server, name, put: false }))
}

/// Creates a step that performs `action` on whichever host runs `server` at that time.
fn operation(server: HostId, description: String, action: OperatorAction) -> Step {
    let fact = Operation { server, action: action.clone() };
    Step::new(description, move |context| {
        let host = current_host(server, context.plan, context.world);
        if let Some(why) = no_effect_reason(host, &action, context.world) {
            context.note(why);
        }
        context.world.operate(host, action.clone(), context.sched);
    })
    .with_fact(fact)
}

/// Creates an `operation` step whose description starts with the server's name, as in
/// `wins-a: CLIENT#20 deleted`.
fn at_server(
    builder: &PlanBuilder<'_>,
    server: HostId,
    what: String,
    action: OperatorAction,
) -> Step {
    operation(server, format!("{}: {what}", builder.plan.server_name(server)), action)
}

/// Returns the reason why `action` will have no effect on the server, if that is known in advance.
fn no_effect_reason(server: HostId, action: &OperatorAction, world: &World) -> Option<String> {
    let host = world.host(server);
    let Some(wins) = host.wins().filter(|_| host.state() == HostState::On) else {
        // The partner list is configuration, which the service reads when it starts.
        let kept = matches!(action, OperatorAction::SetPartners(_));
        return Some(match kept {
            true => "WINS is not running on that host; the change takes effect when it starts"
                .to_string(),
            false => "no effect: WINS is not running on that host".to_string(),
        });
    };
    let names = &wins.core().names;
    let partners = wins.replication().partners();
    let none = |partner: &Option<Ipv4Addr>, is_one: fn(&Partner) -> bool| {
        let meant = |p: &&Partner| partner.is_none_or(|one| one == p.address);
        !partners.iter().filter(meant).any(is_one)
    };
    let why = match action {
        OperatorAction::DeleteRecord { name, scope }
        | OperatorAction::TombstoneRecord { name, scope } => {
            names.get(name, scope).is_none().then_some("the server has no such record")
        }
        OperatorAction::DeleteOwner { owner } => {
            let known = names.owners().any(|(known, _)| known == Owner(*owner));
            (!known).then_some("the server has no such owner")
        }
        OperatorAction::PullNow { partner } => {
            none(partner, |p| p.pull.is_some()).then_some("the server has no such pull partner")
        }
        OperatorAction::PushNow { partner, .. } => {
            none(partner, |p| p.push.is_some()).then_some("the server has no such push partner")
        }
        _ => None,
    };
    why.map(|why| format!("no effect: {why}"))
}

fn replicate(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let server = server_of(builder, table);
    let partner_node = table.get("partner");
    let partner = partner_node.and_then(|n| wins_host(builder, n));
    if let (Some(node), Some(_)) = (partner_node, server.filter(|s| partner == Some(*s))) {
        builder.report_error(node.span, "a server cannot replicate with itself");
    }
    let push = table.text("direction") == Some("push");
    let propagate = table.is_on("propagate");
    if propagate && !push {
        let message = "only a push can be propagated";
        builder.out.refuse(table.span("propagate"), message, "add `direction = \"push\"`");
    }
    let server = server?;
    let what = if push { "sends a push notification to" } else { "starts a pull from" };
    let whom = partner.map_or("all partners".into(), |p| builder.plan.server_name(p));
    let on = if propagate { ", with propagation" } else { "" };
    let description = format!("{} {what} {whom}{on}", builder.plan.server_name(server));
    let partner = partner.map(|server| builder.plan.server_address(server));
    let action = match push {
        true => OperatorAction::PushNow { partner, propagate },
        false => OperatorAction::PullNow { partner },
    };
    Some(operation(server, description, action))
}

fn put_record(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let server = server_of(builder, table);
    let own = server.map(|server| builder.plan.server_address(server));
    let mut address = |key| table.optional(key, |node| Some(builder.address_of(node)?.0));
    let (owner, member_owner) = (address("owner"), address("member_owner"));
    let addresses = builder.addresses_of(table.items("addresses"));
    let kind_word = table.text("kind").unwrap_or("unique");
    let kind = table.value("kind").unwrap_or(NameKind::Unique);
    let foreign = owner.flatten().is_some_and(|owner| Some(owner) != own);
    if foreign && table.get("version").is_none() {
        builder.report_error(
            table.span("owner"),
            "a record owned by another server needs a `version`",
        );
    }
    let has_one_address = matches!(kind, NameKind::Unique | NameKind::Group);
    if addresses.len() > MEMBERS_MAX || has_one_address && addresses.len() != 1 {
        let span = table.span_or("addresses", table.span("name"));
        let message = format!("a record of this kind cannot have {} addresses", addresses.len());
        let most = if has_one_address {
            "give exactly one address".into()
        } else {
            format!("the maximum is {MEMBERS_MAX}")
        };
        builder.out.refuse(span, message, most);
    }
    let (server, owner, member_owner) = (server?, owner?, member_owner?);
    let name = NetbiosName::parse_in(table.text("name")?, builder.plan.code_page).ok()?;
    let state_word = table.text("state").unwrap_or("active");
    let (state, is_static) =
        (table.value("state").unwrap_or(RecordState::Active), table.is_on("static"));
    let version = table.count("version");
    let describer = builder.describer();
    let adjective = if is_static { " static" } else { "" };
    let mut description = format!("record written: {name} ({state_word}{adjective} {kind_word})");
    if !addresses.is_empty() {
        description.push_str(&format!(" with {}", describer.addresses(&addresses)));
    }
    let at =
        member_owner.map(|owner| format!(" registered at {}", name_of_address(&describer, owner)));
    let by = owner.map(|owner| format!(", owned by {}", name_of_address(&describer, owner)));
    let version_text = version.map(|version| format!(", version {version}"));
    description.extend([at, by, version_text].into_iter().flatten());
    let (group, holders) = (kind.is_group(), addresses.clone().into_iter().map(Assignee::Address));
    let holders = holders.filter(|_| state == RecordState::Active);
    let assignments = holders.map(|holder| NameAssignment { name, group, holder });
    let version = version.map(VersionId);
    let (scope, in_scope) = scope_of_name(builder, table);
    description.push_str(&in_scope);
    let record =
        PutRecord { name, scope, kind, state, is_static, owner, version, addresses, member_owner };
    let step = at_server(builder, server, description, OperatorAction::PutRecord(record));
    let step = step.with_fact(RecordChanged { server, name, put: true });
    Some(assignments.fold(step, Step::with_fact))
}
