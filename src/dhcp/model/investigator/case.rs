//! An investigation in progress, and the events that it needs and the final state lacks.

use crate::model::addressing::host_of;
use crate::model::checks::ServerFact;
use crate::model::client::{ClientProtocolEvent, lease_of};
use crate::model::server::{ServerService, server_of};
use crate::{DhcpConfig, LeaseOrigin, LossReason, Refusal, ScopeConfig, ScopeSubnet, ServerEvent};
use std::net::Ipv4Addr;
use winstorm_base::{SimTime, SortedMap};
use winstorm_scenario::document::{quoted_key, write_value};
use winstorm_scenario::metrics::{BlamedSetting, CauseKind, Origin};
use winstorm_scenario::{Inquiry, Plan, host_at};
use winstorm_sim::net::SubnetId;
use winstorm_sim::{HostEvent, HostEventKind, HostId, World};

#[derive(Default)]
pub(super) struct History {
    /// The running clients that have no leased address.
    pub waiting: SortedMap<HostId, Wait>,
    /// The longest wait that has ended.
    pub longest_wait: Option<Wait>,
    /// The first time that a running client lost its address, as a wait that ends at once.
    pub first_loss: Option<Wait>,
    /// The time at which each client last got a response that confirmed its lease.
    pub confirmed: SortedMap<HostId, SimTime>,
    /// The first and last time at which each scope of each server had no free address.
    pub exhausted: SortedMap<(HostId, ScopeSubnet), (SimTime, SimTime)>,
    /// The latest DHCPNAK to each client.
    pub refusals: SortedMap<HostId, Refused>,
    /// The latest conflict over each address.
    pub conflicts: SortedMap<Ipv4Addr, Conflict>,
}

/// A period in which a running client has no leased address.
#[derive(Clone)]
pub(super) struct Wait {
    pub client: HostId,
    pub subnet: SubnetId,
    pub since: SimTime,
    /// The end, or [`SimTime::MAX`] if the client is still waiting.
    pub until: SimTime,
    /// The address that the client last lost in this period, and the reason.
    pub loss: Option<(Ipv4Addr, LossReason)>,
    /// The time at which the client last gave up because no server responded.
    pub gave_up: Option<SimTime>,
}

pub(super) struct Refused {
    pub server: HostId,
    pub client: HostId,
    pub address: Ipv4Addr,
    pub reason: Refusal,
}

/// An address that a server offered although a host was using it.
pub(super) struct Conflict {
    pub server: HostId,
    pub address: Ipv4Addr,
    /// The host that was using the address, or `None` for a router.
    pub user: Option<HostId>,
    /// The server from which that host had leased the address, if any.
    pub lessor: Option<Ipv4Addr>,
}

impl History {
    pub(super) fn record(&mut self, &HostEvent { at, host, kind }: &HostEvent<'_>, world: &World) {
        let (subnet, host) = (world.host(host).subnet(), host);
        let new = Wait {
            client: host,
            subnet,
            since: at,
            until: SimTime::MAX,
            loss: None,
            gave_up: None,
        };
        match (kind, kind.protocol_event()) {
            (HostEventKind::Down(_), _) | (_, Some(ClientProtocolEvent::Carried(true))) => {
                self.end_wait(host, at)
            }
            (_, Some(&ClientProtocolEvent::Has(.., origin))) => {
                self.end_wait(host, at);
                self.confirmed.extend((origin != LeaseOrigin::Kept).then_some((host, at)));
            }
            (_, Some(ClientProtocolEvent::Starts | ClientProtocolEvent::Carried(false))) => {
                self.waiting.entry(host).or_insert(new).subnet = subnet;
            }
            (_, Some(&ClientProtocolEvent::Lost(address, why))) if why != LossReason::Released => {
                let wait = self.waiting.entry(host).or_insert(new);
                wait.loss = Some((address, why));
                self.first_loss.get_or_insert(Wait { until: at, ..wait.clone() });
            }
            (_, Some(ClientProtocolEvent::NoServer)) => {
                self.waiting.entry(host).and_modify(|wait| wait.gave_up = Some(at));
            }
            _ => {}
        }
        match kind.protocol_event() {
            Some(&ServerEvent::Exhausted { scope }) => {
                self.exhausted.entry((host, scope)).or_insert((at, at)).1 = at;
            }
            Some(&ServerEvent::Refused { address, client, reason }) => {
                let refused = |client| (client, Refused { server: host, client, address, reason });
                self.refusals.extend(host_of(client.as_bytes()).map(refused));
            }
            Some(&ServerEvent::InUse { address, .. }) => {
                let user = host_at(address, world);
                let lessor = user.and_then(|it| lease_of(world.host(it))).map(|it| it.server);
                self.conflicts.insert(address, Conflict { server: host, address, user, lessor });
            }
            _ => {}
        }
    }

    fn end_wait(&mut self, host: HostId, until: SimTime) {
        let ended = self.waiting.remove(&host).map(|wait| Wait { until, ..wait });
        let both = self.longest_wait.take().into_iter().chain(ended);
        self.longest_wait = both.max_by_key(|wait| wait.until.since(wait.since));
    }
}

pub(super) struct Case<'i, 'a> {
    pub inquiry: &'i mut Inquiry<'a>,
    pub plan: &'a Plan,
    pub world: &'a World,
    pub history: &'i History,
}

/// A scope of a server.
#[derive(Copy, Clone)]
pub(super) struct Scope<'a> {
    pub server: HostId,
    pub config: &'a ScopeConfig,
    /// The position in the server's `scopes`, counted from 1.
    number: usize,
}

impl Scope<'_> {
    /// Returns the server's key for this scope's `key`.
    pub(super) fn key(self, key: &str) -> String {
        format!("dhcp_server.scopes.{}.{key}", self.number)
    }
}

impl<'a> Case<'_, 'a> {
    pub(super) fn name(&self, host: HostId) -> &'a str {
        self.plan.name_of(host)
    }

    /// Returns the service of the DHCP server on `host`, which must have one.
    pub(super) fn service(&self, host: HostId) -> &'a ServerService {
        self.world.host(host).service().expect("a DHCP server")
    }

    /// Returns the configuration in effect on a server.
    pub(super) fn config(&self, server: HostId) -> &'a DhcpConfig {
        let running = server_of(self.world.host(server));
        running.map_or(&self.service(server).config, |it| it.config())
    }

    /// Returns the DHCP servers. A clustered server is represented by the node on which it runs, or
    /// else by its first node.
    pub(super) fn servers(&self) -> Vec<HostId> {
        let mut all = Vec::from_iter(ServerFact::of(self.plan).flat_map(|it| it.0.iter().copied()));
        all.retain(|&host| {
            let cluster =
                self.plan.failover_set_of(host).filter(|_| self.service(host).is_clustered);
            cluster.is_none_or(|it| {
                host == *it
                    .hosts
                    .iter()
                    .find(|&&node| self.is_running(node))
                    .unwrap_or(&it.hosts[0])
            })
        });
        all
    }

    pub(super) fn is_running(&self, server: HostId) -> bool {
        server_of(self.world.host(server)).is_some()
    }

    /// Returns the scope of `server` whose subnet contains `address`.
    pub(super) fn scope(&self, server: HostId, address: Ipv4Addr) -> Option<Scope<'a>> {
        let mut scopes = self.config(server).scopes.iter().zip(1..);
        let (config, number) = scopes.find(|(it, _)| it.subnet.contains(address))?;
        Some(Scope { server, config, number })
    }

    /// Returns the scopes of all servers whose subnet contains `address`.
    pub(super) fn scopes(&self, address: Ipv4Addr) -> Vec<Scope<'a>> {
        self.servers().into_iter().filter_map(|server| self.scope(server, address)).collect()
    }

    /// Returns the path of a key of a host, or of the router whose services `host` runs.
    pub(super) fn path(&self, host: HostId, key: &str) -> String {
        match self.name(host).strip_prefix("router ") {
            Some(router) => format!("router.{}.{key}", quoted_key(router)),
            // The nodes of a clustered server share their settings.
            None if self.plan.failover_set_of(host).is_some() => {
                format!("host.{}.{key}", quoted_key(&self.plan.group_of(host).template))
            }
            None => self.inquiry.key_of(host, key),
        }
    }

    /// Returns the setting that determines the duration of the leases of `scope`.
    pub(super) fn lease_time(&self, scope: Scope<'_>) -> BlamedSetting {
        let own = self.path(scope.server, &scope.key("lease"));
        let is_set = self.plan.source.get(&own).is_some();
        let path = if is_set { own } else { self.path(scope.server, "dhcp_server.lease") };
        let value = scope.config.lease.map(|it| format!("\"{}\"", it.to_exact_string()));
        let profile = self.plan.group_of(scope.server).profile.to_string();
        self.inquiry.setting(path, value, Origin::Profile { profile })
    }

    /// Returns the array at `path`, in scenario syntax, with `item` appended.
    pub(super) fn appended(&self, path: &str, item: String) -> String {
        let items = self.plan.source.get(path).into_iter().flat_map(|it| it.items());
        format!("[{}]", Vec::from_iter(items.map(write_value).chain([item])).join(", "))
    }

    /// Reports that the setting at `path` is the cause, and suggests the value `wanted`.
    pub(super) fn blame(
        &mut self,
        host: HostId,
        code: &'static str,
        summary: String,
        path: String,
        wanted: Option<String>,
    ) {
        let fix = wanted.map(|value| vec![format!("{path}={value}")]);
        let setting = self.inquiry.setting_in_file(path);
        self.inquiry
            .stopped(host, CauseKind::Setting, code, summary)
            .blame(setting)
            .candidates
            .extend(fix);
    }
}
