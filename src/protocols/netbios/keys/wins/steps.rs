//! Scenario steps for administrator actions on WINS servers.

use super::current::current_host;
use super::describe::{describe_mapping, describe_partners};
use super::keywords::{PULLS, PUSHES, PartnerDefaultKeys, StaticKeys};
use super::plan::{ForcedPush, NewPartners, partners_of};
use super::server_config::{
    PartnerLists, Partners, read_lmhosts, read_partners, static_mapping, wins_host, wins_services,
};
use crate::host::operations::{NetbiosHostExt, NetbiosWorldExt};
use crate::keys::assignments::{Assignee, NameAssignment, NameWithdrawal};
use crate::keys::nbt::keywords::{NameScopeKeys, in_scope};
use crate::keys::servers::{WinsPlanExt, name_of_address};
use crate::machines::wins::{
    MEMBERS_MAX, NameKind, OperatorAction, Owner, Partner, PutRecord, RecordState, VersionId,
};
use std::net::Ipv4Addr;
use winstorm_base::keyword_of;
use winstorm_language::document::{Entry, Item, Table};
use winstorm_language::grammar::Kind::*;
use winstorm_language::grammar::key;
use winstorm_language::parameters::keyword_enum;
use winstorm_language::{Keys, Spanned};
use winstorm_scenario::{
    Describer, Keyword, PlanBuilder, Step, keyword, table_keyword, unavailable_reason,
};
use winstorm_sim::{HostId, HostState, World};
use winstorm_wire::NetbiosName;

/// The WINS step keywords, most frequently used first.
pub(crate) const STEPS: &[Keyword<Step>] = &[
    keyword(
        key("add_static", Table(AddStaticKeys::SPEC), "Adds a static mapping to a WINS server."),
        "An administrator uses WINS Manager to add a computer that does not register itself, such \
         as a printer.",
        add_static,
    ),
    table_keyword(
        key(
            "import_lmhosts",
            Table(ImportKeys::SPEC),
            "Imports an LMHOSTS file into a WINS server as static mappings.",
        ),
        "An administrator imports an existing list of names and addresses instead of entering \
         each mapping.",
        import_lmhosts,
    ),
    table_keyword(
        key("replicate", Table(ReplicateKeys::SPEC), "Makes a WINS server replicate immediately."),
        "An administrator chooses \"Replicate Now\" instead of waiting for the next interval.",
        replicate,
    ),
    table_keyword(
        key(
            "set_partners",
            Table(SetPartnersKeys::SPEC),
            "Replaces the replication partners of a WINS server.",
        ),
        "A site opens or closes, and an administrator changes which servers replicate with each \
         other.",
        set_partners,
    ),
    table_keyword(
        key("scavenge", Table(ScavengeKeys::SPEC), "Starts a scavenging pass on a WINS server."),
        "An administrator starts scavenging, which releases, tombstones and deletes the records \
         that have expired.",
        scavenge,
    ),
    table_keyword(
        key("delete_record", Table(RemoveRecordKeys::SPEC), DELETE_DOC),
        "An administrator deletes a wrong record. It can come back, because the other servers \
         still have it.",
        |builder, table| remove_record(builder, table, false),
    ),
    table_keyword(
        key(
            "tombstone_record",
            Table(RemoveRecordKeys::SPEC),
            "Tombstones a record. The removal replicates to the partners if the server owns the record.",
        ),
        "An administrator removes a wrong record in the recommended way, so that every server \
         learns of the removal. For another server's record, see `foreign_tombstones_replace`.",
        |builder, table| remove_record(builder, table, true),
    ),
    table_keyword(
        key("delete_owner", Table(DeleteOwnerKeys::SPEC), OWNER_DOC),
        "An administrator removes the records of a WINS server that was retired long ago.",
        delete_owner,
    ),
    table_keyword(
        key(
            "put_record",
            Table(PutRecordKeys::SPEC),
            "Writes a record directly into a WINS database, as repair tools do.",
        ),
        "A repair tool writes a record without the server's usual checks, which can fix or \
         corrupt a database.",
        put_record,
    ),
    table_keyword(
        key(
            "check_consistency",
            Table(ConsistencyCheckKeys::SPEC),
            "Starts a consistency check on a WINS server (Q154410).",
        ),
        "An administrator suspects that a database is wrong and has the server verify all \
         replicas with their owners.",
        check_consistency,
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
            let step = step.with_fact(ServiceControl::Stop);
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
            let step = Step::at_each(&hosts, description, why_not, |host, context| {
                context.world.start_service(host, context.sched);
            });
            Some(step.with_fact(ServiceControl::Start))
        },
    ),
];

/// A marker on a scenario step that starts or stops the WINS service of the hosts that perform it.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ServiceControl {
    /// The step `start_wins`.
    Start,
    /// The step `stop_wins`.
    Stop,
}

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

const DELETE_DOC: &str = "Deletes a record on one server. The deletion does not replicate.";
const OWNER_DOC: &str = "Deletes an owner and all its records on one server.";

#[derive(Keys)]
struct OnServerKeys<'a> {
    /// The WINS server on which the step is performed.
    #[key(required, kind = Ref("WINS server"))]
    on: Option<&'a Item>,
}

impl OnServerKeys<'_> {
    fn resolve(&self, builder: &mut PlanBuilder<'_>) -> Option<HostId> {
        wins_host(builder, self.on?)
    }
}

#[derive(Keys)]
struct RecordNameKeys<'a> {
    /// The NetBIOS name of the record, with its suffix.
    #[key(required, kind = Name)]
    name: Spanned<'a, Option<&'a str>>,
}

impl RecordNameKeys<'_> {
    fn resolve(&self, builder: &PlanBuilder<'_>) -> Option<NetbiosName> {
        NetbiosName::parse_in(self.name.value?, builder.plan.code_page).ok()
    }
}

#[derive(Keys)]
#[keys(table = "an added static mapping")]
struct AddStaticKeys<'a> {
    /// The WINS server to which the mapping is added.
    #[key(required, kind = Ref("WINS server"))]
    on: Option<&'a Item>,
    #[key(flatten)]
    mapping: StaticKeys<'a>,
}

fn add_static(builder: &mut PlanBuilder<'_>, entry: &Entry) -> Option<Step> {
    let keys = AddStaticKeys::read(entry.node.table()?);
    let server = keys.on.and_then(|node| wins_host(builder, node));
    let mapping = static_mapping(builder, &keys.mapping, entry.node.span);
    let server = server?;
    let mapping = mapping?;
    let what =
        format!("static mapping added: {}", describe_mapping(&builder.describer(), &mapping));
    let names = builder.plan.mapped_names(server, &mapping);
    let step = at_server(builder, server, what, OperatorAction::AddStatic(mapping));
    Some(names.into_iter().fold(step, Step::with_fact))
}

#[derive(Keys)]
#[keys(table = "an LMHOSTS import")]
struct ImportKeys<'a> {
    #[key(flatten)]
    server: OnServerKeys<'a>,
    /// The path of the LMHOSTS file, relative to the scenario file.
    #[key(required, kind = Text)]
    file: Option<&'a Item>,
}

fn import_lmhosts(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = ImportKeys::read(table);
    let server = keys.server.resolve(builder);
    let file = keys.file.and_then(|node| read_lmhosts(builder, node));
    let (server, file) = (server?, file?);
    let names = builder.plan.names_in(server, &file);
    let what = format!("{} imported", file.path);
    let action = OperatorAction::ImportLmhosts { text: file.text };
    Some(names.into_iter().fold(at_server(builder, server, what, action), Step::with_fact))
}

#[derive(Keys)]
#[keys(table = "a change of partners")]
struct SetPartnersKeys<'a> {
    /// The WINS server whose partners are replaced.
    #[key(required, kind = Ref("WINS server"))]
    on: Option<&'a Item>,
    /// The servers that become both pull and push partners. Default: none.
    #[key(kind = Refs("WINS server"))]
    partners: &'a [Item],
    /// The servers to pull records from. Default: none.
    #[key(kind = List(&Either(PULLS)))]
    pull_from: &'a [Item],
    /// The servers to notify of changes. Default: none.
    #[key(kind = List(&Either(PUSHES)))]
    push_to: &'a [Item],
    #[key(flatten)]
    defaults: PartnerDefaultKeys<'a>,
}

fn set_partners(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = SetPartnersKeys::read(table);
    let server = wins_host(builder, keys.on?)?;
    let lists =
        PartnerLists { both_ways: keys.partners, pull_from: keys.pull_from, push_to: keys.push_to };
    let Partners { pull_from, push_to } = read_partners(builder, server, &lists, &keys.defaults);
    let all = describe_partners(&builder.describer(), &pull_from, &push_to).join("; ");
    let description = format!("{} changes its partners: {all}", builder.plan.server_name(server));
    let partners = partners_of(&builder.plan, &pull_from, &push_to);
    let step = operation(server, description, OperatorAction::SetPartners(partners));
    Some(step.with_fact(NewPartners(server)))
}

#[derive(Keys)]
#[keys(table = "a scavenging pass")]
struct ScavengeKeys<'a> {
    #[key(flatten)]
    server: OnServerKeys<'a>,
    /// Whether tombstones are deleted even if the server has not been running for the required
    /// time.
    #[key(default = false)]
    force: bool,
}

fn scavenge(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = ScavengeKeys::read(table);
    let server = keys.server.resolve(builder)?;
    let force = keys.force;
    let whatever = if force { ", regardless of its uptime" } else { "" };
    let description =
        format!("{} scavenges its database{whatever}", builder.plan.server_name(server));
    Some(operation(server, description, OperatorAction::Scavenge { force }))
}

#[derive(Keys)]
#[keys(table = "an owner to delete")]
struct DeleteOwnerKeys<'a> {
    #[key(flatten)]
    server: OnServerKeys<'a>,
    /// The owner whose records are deleted.
    #[key(required, kind = HostOrAddress)]
    owner: Option<&'a Item>,
}

fn delete_owner(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = DeleteOwnerKeys::read(table);
    let server = keys.server.resolve(builder);
    let (owner, _) = builder.address_of(keys.owner?)?;
    let what =
        format!("all records owned by {} deleted", name_of_address(&builder.describer(), owner));
    Some(at_server(builder, server?, what, OperatorAction::DeleteOwner { owner }))
}

#[derive(Keys)]
#[keys(table = "a consistency check")]
struct ConsistencyCheckKeys<'a> {
    #[key(flatten)]
    server: OnServerKeys<'a>,
}

fn check_consistency(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = ConsistencyCheckKeys::read(table);
    let server = keys.server.resolve(builder)?;
    let who = builder.plan.server_name(server);
    let description = format!("{who} verifies its replicas with their owners");
    Some(operation(server, description, OperatorAction::CheckConsistency))
}

fn runs_wins(host: HostId, world: &World) -> bool {
    world.host(host).wins().is_some()
}

#[derive(Keys)]
#[keys(table = "a record to remove")]
struct RemoveRecordKeys<'a> {
    #[key(flatten)]
    server: OnServerKeys<'a>,
    #[key(flatten)]
    name: RecordNameKeys<'a>,
    #[key(flatten)]
    scope: NameScopeKeys<'a>,
}

/// Creates a step that deletes a record or, if `tombstone` is `true`, turns it into a tombstone.
fn remove_record(builder: &mut PlanBuilder<'_>, table: &Table, tombstone: bool) -> Option<Step> {
    let keys = RemoveRecordKeys::read(table);
    let server = keys.server.resolve(builder)?;
    let name = keys.name.resolve(builder)?;
    let scope = keys.scope.resolve(builder);
    let in_scope = in_scope(&scope);
    let done = if tombstone { "tombstoned" } else { "deleted" };
    let action = if tombstone {
        OperatorAction::TombstoneRecord { name, scope }
    } else {
        OperatorAction::DeleteRecord { name, scope }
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
    let wins = if host.state() == HostState::On { host.wins() } else { None };
    let Some(wins) = wins else {
        // The partner list is configuration, which the service reads when it starts.
        let why = if matches!(action, OperatorAction::SetPartners(_)) {
            "WINS is not running on that host; the change takes effect when it starts"
        } else {
            "no effect: WINS is not running on that host"
        };
        return Some(why.to_string());
    };
    let names = &wins.core().names;
    let partners = wins.replication().partners();
    let has_partner = |address: &Option<Ipv4Addr>, has_role: fn(&Partner) -> bool| {
        let is_meant = |partner: &&Partner| address.is_none_or(|only| only == partner.address);
        partners.iter().filter(is_meant).any(has_role)
    };
    let (object, exists) = match action {
        OperatorAction::DeleteRecord { name, scope }
        | OperatorAction::TombstoneRecord { name, scope } => {
            ("record", names.get(name, scope).is_some())
        }
        OperatorAction::DeleteOwner { owner } => {
            ("owner", names.owners().any(|(known, _)| known == Owner(*owner)))
        }
        OperatorAction::PullNow { partner } => {
            ("pull partner", has_partner(partner, |partner| partner.pull.is_some()))
        }
        OperatorAction::PushNow { partner, .. } => {
            ("push partner", has_partner(partner, |partner| partner.push.is_some()))
        }
        _ => return None,
    };
    if exists { None } else { Some(format!("no effect: the server has no such {object}")) }
}

#[derive(Copy, Clone, PartialEq)]
enum Direction {
    Pull,
    Push,
}

keyword_enum! { Direction { "pull" => Pull, "push" => Push } }

#[derive(Keys)]
#[keys(table = "a forced replication")]
struct ReplicateKeys<'a> {
    #[key(flatten)]
    server: OnServerKeys<'a>,
    /// Whether the server pulls records or sends push notifications.
    #[key(default = "pull")]
    direction: Direction,
    /// The only partner to replicate with. Default: all partners.
    #[key(kind = Ref("WINS server"))]
    partner: Option<&'a Item>,
    /// Whether the notified partners notify their own partners in turn.
    #[key(default = false)]
    propagate: Spanned<'a, bool>,
}

fn replicate(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = ReplicateKeys::read(table);
    let server = keys.server.resolve(builder);
    let partner = keys.partner.and_then(|node| wins_host(builder, node));
    if let Some(node) = keys.partner
        && partner.is_some()
        && partner == server
    {
        builder.report_error(node.span, "a server cannot replicate with itself");
    }
    let push = keys.direction == Direction::Push;
    let propagate = keys.propagate.value;
    if propagate && !push {
        let message = "only a push can be propagated";
        builder.out.refuse(keys.propagate.span(), message, "add `direction = \"push\"`");
    }
    let server = server?;
    let what = if push { "sends a push notification to" } else { "starts a pull from" };
    let whom = partner.map_or("all partners".into(), |partner| builder.plan.server_name(partner));
    let on = if propagate { ", with propagation" } else { "" };
    let description = format!("{} {what} {whom}{on}", builder.plan.server_name(server));
    let address = partner.map(|server| builder.plan.server_address(server));
    if !push {
        return Some(operation(server, description, OperatorAction::PullNow { partner: address }));
    }
    let action = OperatorAction::PushNow { partner: address, propagate };
    Some(operation(server, description, action).with_fact(ForcedPush { server, partner }))
}

#[derive(Keys)]
#[keys(table = "a record to write")]
struct PutRecordKeys<'a> {
    #[key(flatten)]
    server: OnServerKeys<'a>,
    #[key(flatten)]
    name: RecordNameKeys<'a>,
    #[key(flatten)]
    scope: NameScopeKeys<'a>,
    /// The kind of record to write.
    #[key(default = "unique")]
    kind: NameKind,
    /// The state of the record.
    #[key(default = "active")]
    state: RecordState,
    /// Whether the record is static.
    #[key(name = "static", default = false)]
    is_static: bool,
    /// The WINS server that owns the record. Default: the server itself.
    #[key(kind = HostOrAddress)]
    owner: Option<&'a Item>,
    /// The version ID of the record; required if another server owns it. Default: the server's next
    /// version ID.
    #[key(range = 1..=i64::MAX as u64)]
    version: Spanned<'a, Option<u64>>,
    /// The addresses in the record: exactly one for `unique` and `group`, otherwise up to 25.
    /// Default: none.
    #[key(kind = List(&HostOrAddress))]
    addresses: Spanned<'a, &'a [Item]>,
    /// The WINS server at which the addresses were registered. Default: the record's owner.
    #[key(kind = HostOrAddress)]
    member_owner: Option<&'a Item>,
}

fn put_record(builder: &mut PlanBuilder<'_>, table: &Table) -> Option<Step> {
    let keys = PutRecordKeys::read(table);
    let server = keys.server.resolve(builder);
    let own = server.map(|server| builder.plan.server_address(server));
    let owner = keys.owner.and_then(|node| address_of(builder, node));
    let member_owner = keys.member_owner.and_then(|node| address_of(builder, node));
    let addresses = builder.addresses_of(keys.addresses.value);
    let PutRecordKeys { kind, state, is_static, .. } = keys;
    let is_foreign = owner.is_some() && owner != own;
    if let Some(node) = keys.owner
        && is_foreign
        && !keys.version.is_present()
    {
        builder.report_error(node.span, "a record owned by another server needs a `version`");
    }
    let has_one_address = matches!(kind, NameKind::Unique | NameKind::Group);
    if addresses.len() > MEMBERS_MAX || has_one_address && addresses.len() != 1 {
        let span = keys.addresses.span_or(keys.name.name.span());
        let message = format!("a record of this kind cannot have {} addresses", addresses.len());
        let most = if has_one_address {
            "give exactly one address".into()
        } else {
            format!("the maximum is {MEMBERS_MAX}")
        };
        builder.out.refuse(span, message, most);
    }
    // An owner that could not be resolved has been reported, and must not count as the default.
    if (keys.owner.is_some() && owner.is_none())
        || (keys.member_owner.is_some() && member_owner.is_none())
    {
        return None;
    }
    let server = server?;
    let name = keys.name.resolve(builder)?;
    let scope = keys.scope.resolve(builder);
    let version = keys.version.value.map(VersionId);
    let record =
        PutRecord { name, scope, kind, state, is_static, owner, version, addresses, member_owner };
    let description = describe_written_record(&builder.describer(), &record);
    let action = OperatorAction::PutRecord(record.clone());
    let mut step = at_server(builder, server, description, action);
    step = step.with_fact(RecordChanged { server, name, put: true });
    if state == RecordState::Active {
        for address in record.addresses {
            let holder = Assignee::Address(address);
            step = step.with_fact(NameAssignment { name, group: kind.is_group(), holder });
        }
    }
    Some(step)
}

fn describe_written_record(describer: &Describer<'_>, record: &PutRecord) -> String {
    let state = keyword_of(record.state);
    let kind = keyword_of(record.kind);
    let adjective = if record.is_static { " static" } else { "" };
    let mut text = format!("record written: {} ({state}{adjective} {kind})", record.name);
    if !record.addresses.is_empty() {
        text += &format!(" with {}", describer.addresses(&record.addresses));
    }
    if let Some(owner) = record.member_owner {
        text += &format!(" registered at {}", name_of_address(describer, owner));
    }
    if let Some(owner) = record.owner {
        text += &format!(", owned by {}", name_of_address(describer, owner));
    }
    if let Some(VersionId(version)) = record.version {
        text += &format!(", version {version}");
    }
    text + &in_scope(&record.scope)
}

fn address_of(builder: &mut PlanBuilder<'_>, node: &Item) -> Option<Ipv4Addr> {
    let (address, _host) = builder.address_of(node)?;
    Some(address)
}
