//! Scripts of valid exchanges, from which the fuzzer starts.

use super::{NON_PARTNER, OPTIONS, Operation, PARTNER, SERVER, peer};
use winstorm_netbios::wire::replication::{
    Message, Notification, OwnerRecord, ReplicaAddresses, ReplicaMember, ReplicaRecord,
    ReplicaState, StopReason, VERSION_MINOR_W2K,
};
use winstorm_wire::name_service::compose::{self, Claim, Responder};
use winstorm_wire::name_service::{Flags, NbEntry, NbFlags, NodeType, Opcode, Rcode};
use winstorm_wire::{NetbiosName, ScopeId, Suffix};

const HOLDER: u8 = 20;
const CLAIMANT: u8 = 21;
/// The length of the header fields that [`Operation::Message`] supplies.
const HEADER_LEN: usize = 12;

/// Returns seeds for [`name_service`](super::name_service): the life cycle of each kind of name.
pub fn name_service_seeds() -> Vec<Vec<u8>> {
    let names = [
        (name("HOST", Suffix::SERVER), false),
        (name("STATIC", Suffix::SERVER), false),
        (name("SERVER", Suffix::SERVER), false),
        (name("WPAD", Suffix::WORKSTATION), false),
        (name("CORP", Suffix::DOMAIN_MASTER), false),
        (name("CORP", Suffix::DOMAIN_CONTROLLERS), true),
        (name("CORP", Suffix::BROWSER_ELECTIONS), true),
    ];
    let mut seeds = Vec::new();
    for (name, group) in names {
        for register in [compose::registration, compose::multihomed_registration] {
            for defended in [false, true] {
                let mut script = Script::default();
                script.claim(register, HOLDER, &name, group);
                script.claim(register, CLAIMANT, &name, group);
                script.answer_challenge(&name, defended);
                script.claim(compose::refresh, HOLDER, &name, group);
                script.query(&name);
                script.claim(compose::release, CLAIMANT, &name, group);
                for exponent in [9, 11, 30, 30, 30] {
                    script.step(Operation::Wait, exponent, &[]).commit();
                }
                seeds.extend(script.with_all_options());
            }
        }
    }
    seeds
}

/// Returns seeds for [`replication`](super::replication): pulls and notifications in both
/// directions, with a replica that conflicts with a registered name.
pub fn replication_seeds() -> Vec<Vec<u8>> {
    let host = name("HOST", Suffix::SERVER);
    let owners = vec![OwnerRecord::new(peer(PARTNER), 1, 5)];
    let mut start = Script::default();
    start.claim(compose::registration, HOLDER, &host, false);

    let mut pull = start.clone();
    pull.step(Operation::Wait, 10, &[]).step(Operation::Connect, 0, &[]);
    pull.message(&Message::start_response(0, 1, VERSION_MINOR_W2K));
    pull.message(&Message::map_response(0, owners.clone()));
    pull.message(&Message::records_response(0, replicas()));
    pull.answer_challenge(&host, true);
    pull.step(Operation::Wait, 31, &[]).step(Operation::Connect, 0, &[]);
    let mut seeds: Vec<_> = pull.with_all_options().collect();

    for from in [PARTNER, NON_PARTNER] {
        let mut script = start.clone();
        let mut request = Vec::new();
        Message::start_request(1, VERSION_MINOR_W2K).encode(&mut request);
        script.step(Operation::Wait, 10, &[]).step(Operation::Close, 0, &[]);
        script.step(Operation::Accept, from, &[]).step(Operation::Bytes, 0, &request);
        script.message(&Message::map_request(0));
        script.message(&Message::records_request(0, OwnerRecord::new(SERVER, 1, 100)));
        let owners = owners.clone();
        let initiator = peer(from);
        let notification = Notification { propagate: true, persistent: false, owners, initiator };
        script.message(&Message::notification(0, notification));
        script.message(&Message::records_response(0, replicas()));
        script.answer_challenge(&host, false);
        script.message(&Message::stop(0, StopReason::Normal));
        seeds.extend(script.with_all_options());
    }
    seeds
}

fn name(base: &str, suffix: Suffix) -> NetbiosName {
    NetbiosName::new(base, suffix).expect("the name is valid")
}

/// Returns versions 1 to 5 of the partner's records, which include every type of record.
fn replicas() -> Vec<ReplicaRecord> {
    let address = peer(CLAIMANT);
    let members = vec![ReplicaMember { owner: peer(PARTNER), address }];
    let record = |base, suffix, version, addresses| {
        ReplicaRecord::new(name(base, suffix), ScopeId::none(), version, addresses)
    };
    let deleted = record("DELETED", Suffix::SERVER, 5, ReplicaAddresses::Unique(address));
    vec![
        record("REPLICA", Suffix::SERVER, 1, ReplicaAddresses::Multihomed(members.clone())),
        record("CORP", Suffix::DOMAIN_CONTROLLERS, 2, ReplicaAddresses::SpecialGroup(members)),
        record("CORP", Suffix::BROWSER_ELECTIONS, 3, ReplicaAddresses::NormalGroup(address)),
        record("HOST", Suffix::SERVER, 4, ReplicaAddresses::Unique(address)),
        ReplicaRecord { state: ReplicaState::Tombstone, ..deleted },
    ]
}

/// The steps of a script, without the byte that selects the options.
#[derive(Clone, Default)]
struct Script(Vec<u8>);

impl Script {
    fn with_all_options(&self) -> impl Iterator<Item = Vec<u8>> {
        (0..OPTIONS.len() as u8).map(|options| [&[options], &self.0[..]].concat())
    }

    fn step(&mut self, operation: Operation, argument: u8, payload: &[u8]) -> &mut Script {
        self.0.extend([operation as u8, argument]);
        self.0.extend((payload.len() as u16).to_be_bytes());
        self.0.extend(payload);
        self
    }

    fn commit(&mut self) {
        self.step(Operation::Commit, 0, &[]).step(Operation::Commit, 0, &[]);
    }

    fn claim(
        &mut self,
        write: fn(&Claim, &mut Vec<u8>),
        from: u8,
        name: &NetbiosName,
        group: bool,
    ) {
        let scope = &ScopeId::none();
        let nb_flags = NbFlags::new(group, NodeType::H);
        let id = from.into();
        let address = peer(from);
        let mut bytes = Vec::new();
        write(&Claim { id, name, scope, nb_flags, address, ttl: 0, broadcast: false }, &mut bytes);
        self.step(Operation::Datagram, from, &bytes).commit();
    }

    fn query(&mut self, name: &NetbiosName) {
        let mut bytes = Vec::new();
        compose::query(1, name, &ScopeId::none(), false, &mut bytes);
        self.step(Operation::Datagram, CLAIMANT, &bytes);
    }

    fn answer_challenge(&mut self, name: &NetbiosName, defended: bool) {
        let node = Responder::EndNode;
        let scope = &ScopeId::none();
        let out = &mut Vec::new();
        if defended {
            let entry = NbEntry { flags: NbFlags::new(false, NodeType::H), address: peer(HOLDER) };
            compose::positive_query_response(0, node, name, scope, 0, &[entry], out);
        } else {
            let request = Flags::request(Opcode::Query);
            compose::negative_query_response(0, node, Rcode::NameError, name, scope, request, out);
        }
        self.step(Operation::Response, 0, out).commit();
    }

    fn message(&mut self, message: &Message) {
        let mut bytes = Vec::new();
        message.encode(&mut bytes);
        self.step(Operation::Message, 0, &bytes[HEADER_LEN..]).commit();
    }
}
