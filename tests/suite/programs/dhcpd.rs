//! The preset `dhcpd`.
//!
//! The expected lease times and states were measured without winstorm, on two ISC dhcpd 4.4.3-P1 in
//! network namespaces. `docs/guide/programs.md` lists them.

use super::support::{Workspace, load, output, printed};
use etherparse::{SlicedPacket, TransportSlice};
use pcap_file::pcapng::{Block, PcapNgReader};
use std::fs::File;
use winstorm_dhcp::{CLIENT_PORT, DhcpMessage, MessageType, OptionCode};

const PRIMARY: &str = "10.1.0.2";
const SECONDARY: &str = "10.1.0.3";
const INTERRUPTED: &str = "communications-interrupted";

/// A request of the scripted client: the second, the number of the client, and the server.
struct Ask(u32, u8, &'static str);

/// A run of the primary `a` and the secondary `b`, with leases of 8 days and an MCLT of an hour.
struct Pair(Workspace);

impl Pair {
    /// Runs the pair with `--twice`, until a minute after the last request.
    fn run(config: &[&str], faults: &str, requests: &[Ask]) -> Pair {
        let mut text = format!("fault = [{faults}]\n");
        for (name, address) in [("a", PRIMARY), ("b", SECONDARY)] {
            text += &format!(
                "[host.{name}]\non = 'lan'\naddress = '{address}'\nclock.offset = '0s'
                 dhcp_server.scopes = [{{ subnet = 'lan', range = '10.1.0.100..10.1.0.103' }}]
                 program = {{ preset = 'dhcpd', members = ['a', 'b'], config = {config:?} }}\n"
            );
        }
        let mut arguments = vec!["client.py".to_string()];
        for Ask(second, client, server) in requests {
            arguments.push(format!("{second},{client},{server}"));
        }
        text += &format!(
            "[host.client]\non = 'lan'
             program = {{ command = '/usr/bin/python3', files = ['client.py'], args = {arguments:?} }}"
        );
        let folder = Workspace::new(&text);
        folder.write("client.py", include_str!("dhcp_client.py"));
        let end = requests.last().unwrap().0 + 60;
        let run = format!("run test.toml --allow-programs --twice --out out --set duration={end}s");
        output(0, &mut folder.command(&run));
        Pair(folder)
    }

    /// Returns the second and the rest of each line of `host` that contains `marker`.
    fn lines(&self, host: &str, marker: &str) -> Vec<(u32, String)> {
        let path = self.0.0.path().join(format!("out/programs/{host}/output.log"));
        let mut found = Vec::new();
        for line in std::fs::read_to_string(path).unwrap().lines() {
            let Some((_, rest)) = line.split_once(marker) else { continue };
            let parts = line[..8].split(':').map(|part| part.parse::<u32>().unwrap());
            found.push((parts.fold(0, |sum, part| sum * 60 + part), rest.into()));
        }
        found
    }

    /// Returns, for each request, the seconds in the acknowledgment, `refused` or `none`.
    fn grants(&self) -> Vec<String> {
        let answers = self.lines("client", "answer: ");
        answers.iter().map(|(_, text)| text.split(' ').next().unwrap().into()).collect()
    }

    /// Returns the address in the answer to the request with this index.
    fn address(&self, index: usize) -> String {
        self.lines("client", "answer: ")[index].1.split_once(' ').unwrap().1.into()
    }

    /// Returns the states that `host` has entered from the second `from` on.
    fn states(&self, host: &str, from: u32) -> Vec<String> {
        let moves = self.lines(host, "I move from ").into_iter().filter(|(at, _)| *at >= from);
        moves.map(|(_, text)| text.split_once(" to ").unwrap().1.into()).collect()
    }

    /// Returns the second at which `host` last entered `state`.
    fn entered(&self, host: &str, state: &str) -> u32 {
        let moves = self.lines(host, "I move from ");
        moves.iter().rfind(|(_, text)| text.ends_with(state)).expect(state).0
    }
}

/// Runs the scenario in `folder`, and returns the acknowledgments to clients in its capture.
fn acknowledgments(folder: &Workspace) -> Vec<DhcpMessage> {
    output(0, &mut folder.command("run test.toml --allow-programs --twice --out out --pcap"));
    let file = File::open(folder.0.path().join("out/packets.pcapng")).unwrap();
    let mut reader = PcapNgReader::new(file).unwrap();
    let mut messages = Vec::new();
    while let Some(block) = reader.next_block() {
        if let Block::EnhancedPacket(packet) = block.unwrap().0
            && let Ok(frame) = SlicedPacket::from_ethernet(&packet.data)
            && let Some(TransportSlice::Udp(udp)) = frame.transport
            && udp.destination_port() == CLIENT_PORT
        {
            messages.push(DhcpMessage::decode(udp.payload()).unwrap());
        }
    }
    messages.retain(|message| message.kind == MessageType::Ack);
    messages
}

#[test]
#[ignore = "needs dhcpd"]
fn a_simulated_client_gets_the_lead_time_first_and_then_the_whole_lease() {
    let folder = Workspace::new("");
    folder.write("test.toml", include_str!("../../../scenarios/programs/dhcpd-failover.toml"));
    let all = acknowledgments(&folder);
    let to_first = all.iter().filter(|message| message.hardware == all[0].hardware);
    let seconds = to_first.flat_map(|ack| ack.options.number(OptionCode::AddressLeaseTime));
    assert_eq!(Vec::from_iter(seconds), [3600, 691_200]);
}

#[test]
#[ignore = "needs dhcpd and Python"]
fn a_survivor_grants_the_lead_time_beyond_what_its_partner_acknowledged() {
    const DAY: u32 = 86_400;
    let mut faults = "{ at = '1950s', power_cut = 'b' }".to_string();
    let mut requests = Vec::from([100, 1900, 1920].map(|second| Ask(second, 1, PRIMARY)));
    // As in the measurement, the clock steps to about 4, 6, 9, 12 and 13 days after the renewal. The
    // odd seconds are those at which the rule, 12 days + MCLT - age, gives the measured values.
    let (mut second, mut previous_age) = (1900, 0);
    for age in [4 * DAY, 6 * DAY + 92, 9 * DAY - 760, 12 * DAY - 757, 13 * DAY] {
        let (at, step) = (second + 150, age - previous_age - 200);
        faults += &format!(", {{ at = '{at}s', clock_jump = {{ on = 'a', by = '+{step}s' }} }}");
        (second, previous_age) = (second + 200, age);
        requests.push(Ask(second, 1, PRIMARY));
    }
    let expected = [3600, 691_200, 691_180, 691_200, 521_908, 263_560, 4357, 3600];
    let pair = Pair::run(&[], &faults, &requests);
    assert_eq!(pair.grants(), expected.map(|seconds| seconds.to_string()));
    assert_eq!(pair.states("a", 60), [INTERRUPTED]);
}

#[test]
#[ignore = "needs dhcpd and Python"]
fn a_client_that_the_partner_never_knew_gets_only_the_lead_time() {
    for (config, states) in [
        (&[][..], &[INTERRUPTED][..]),
        (&["auto-partner-down 60;"], &[INTERRUPTED, "partner-down"]),
    ] {
        let requests = [(100, 1), (400, 2), (1900, 1), (2200, 2)];
        let requests = requests.map(|(second, client)| Ask(second, client, PRIMARY));
        let pair = Pair::run(config, "{ at = '200s', power_cut = 'b' }", &requests);
        assert_eq!(pair.grants(), ["3600", "3600", "691200", "3600"]);
        assert_eq!(pair.states("a", 60), states);
    }
}

#[test]
#[ignore = "needs dhcpd and Python"]
fn a_first_start_and_a_restart_lead_to_normal() {
    let restart = "{ at = '100s', lasts = '10s', reboot = 'a' }";
    let pair = Pair::run(&[], restart, &[Ask(200, 1, PRIMARY)]);
    let first = ["startup", "recover", "recover-done", "normal"];
    assert_eq!(pair.states("a", 0), [&first[..], &["startup", "normal"]].concat());
    assert_eq!(pair.states("b", 0), [&first[..], &[INTERRUPTED, "normal"]].concat());
    assert!(pair.entered("a", "normal") <= pair.entered("a", "startup") + 1);
}

#[test]
#[ignore = "needs dhcpd and Python"]
fn a_server_that_starts_alone_serves_only_if_it_has_its_file() {
    for (fault, state, grant) in [("reboot", INTERRUPTED, "3600"), ("wipe", "recover", "none")] {
        let faults = format!(
            "{{ at = '90s', power_cut = 'b' }}, {{ at = '100s', lasts = '10s', {fault} = 'a' }}"
        );
        let pair = Pair::run(&[], &faults, &[Ask(145, 1, PRIMARY), Ask(300, 1, PRIMARY)]);
        assert_eq!(pair.states("a", 101), ["startup", state]);
        assert_eq!(pair.entered("a", state) - pair.entered("a", "startup"), 15);
        assert_eq!(pair.grants(), ["none", grant]);
    }
}

#[test]
#[ignore = "needs dhcpd and Python"]
fn a_server_with_an_empty_file_waits_for_the_lead_time() {
    let requests = [
        Ask(100, 1, PRIMARY),
        Ask(1800, 1, PRIMARY),
        Ask(1900, 1, SECONDARY),
        Ask(4000, 1, PRIMARY),
    ];
    let pair = Pair::run(&[], "{ at = '200s', lasts = '1min', wipe = 'a' }", &requests);
    assert_eq!(
        pair.states("a", 200),
        ["startup", "recover", "recover-wait", "recover-done", "normal"]
    );
    assert_eq!(pair.entered("a", "recover-done") - pair.entered("a", "startup"), 3600);
    assert_eq!(pair.states("b", 200), [INTERRUPTED, "partner-down", "normal"]);
    assert_eq!(pair.grants()[..3], ["3600", "none", "3600"]);
    assert_eq!(pair.address(3), pair.address(0));
}

#[test]
#[ignore = "needs dhcpd and Python"]
fn a_server_with_an_old_file_leases_an_address_again() {
    let restore = "{ at = '200s', lasts = '1min', restore = { on = 'a', image = '90s' } }";
    let requests =
        [Ask(100, 1, PRIMARY), Ask(400, 2, PRIMARY), Ask(500, 1, PRIMARY), Ask(510, 1, SECONDARY)];
    let pair = Pair::run(&[], restore, &requests);
    assert_eq!(pair.states("a", 200), ["startup", "normal"]);
    assert_eq!(pair.address(1), pair.address(0));
    assert_eq!(pair.grants()[2..], ["refused", "refused"]);
}

#[test]
#[ignore = "needs dhcpd and Python"]
fn a_server_recovers_from_a_partner_in_partner_down() {
    // A server that entered normal less than the MCLT ago would pass through recover-wait.
    let cut = "{ at = '1h', lasts = '5min', power_cut = 'a' }";
    let pair = Pair::run(&["auto-partner-down 60;"], cut, &[Ask(4000, 1, PRIMARY)]);
    assert_eq!(pair.states("a", 100), ["startup", "recover", "recover-done", "normal"]);
    assert_eq!(pair.states("b", 100), [INTERRUPTED, "partner-down", "normal"]);
}

#[test]
#[ignore = "needs dhcpd and Python"]
fn two_servers_in_partner_down_lease_an_address_twice() {
    let cut = "{ at = '100s', lasts = '70min', partition = { from = 'a', to = 'b' } }";
    let mut requests = vec![Ask(4000, 1, SECONDARY)];
    requests.extend((2..=5).map(|client| Ask(4000 + u32::from(client) * 10, client, PRIMARY)));
    requests.push(Ask(4500, 2, PRIMARY));
    let pair = Pair::run(&["auto-partner-down 60;"], cut, &requests);
    assert!((1..=4).any(|index| pair.address(index) == pair.address(0)));
    let both = [INTERRUPTED, "partner-down", "potential-conflict"];
    assert_eq!(pair.states("a", 100), [&both[..], &["conflict-done", "normal"]].concat());
    assert_eq!(pair.states("b", 100), [&both[..], &["normal"]].concat());
}

#[test]
#[ignore = "needs dhcpd and Python"]
fn partners_connect_only_if_their_clocks_are_within_a_minute() {
    let jump = |at, by| format!("{{ at = '{at}s', clock_jump = {{ on = 'b', by = '{by}s' }} }},");
    let requests = [Ask(250, 1, PRIMARY), Ask(400, 2, SECONDARY)];
    assert_eq!(Pair::run(&[], &jump(1, "+55"), &requests).grants(), ["3600", "3600"]);

    let new = Pair::run(&[], &jump(1, "+70"), &requests);
    assert_eq!(new.states("a", 0), ["startup", "recover"]);
    assert_eq!(new.grants(), ["none", "none"]);

    // A step trips the receive timer only of the server that wakes up before its partner's next message.
    let steps = jump(100, "+70") + &jump(410, "-70");
    let either = [steps.replace("'b'", "'a'"), steps];
    let mut runs = either.iter().map(|faults| Pair::run(&[], faults, &requests));
    let stepped = runs.find(|pair| !pair.states("a", 100).is_empty()).unwrap();
    assert_eq!(stepped.states("a", 100), [INTERRUPTED, "normal"]);
    assert!((410..=415).contains(&stepped.entered("a", "normal")));
    assert_eq!(stepped.grants(), ["3600", "3600"]);

    let drift = String::from_iter((0..6).map(|step| jump(100 + 50 * step, "+20")));
    assert!(Pair::run(&[], &drift, &requests).states("a", 100).is_empty());
}

#[test]
#[ignore = "needs dhcpd"]
fn a_lost_lease_file_is_no_excuse_for_a_pair() {
    let folder = Workspace::new("");
    let pair = include_str!("../../../scenarios/programs/dhcpd-failover.toml");
    folder.write(
        "test.toml",
        &format!("{pair}[[fault]]\nat = '35min'\nlasts = '30s'\nwipe = 'secondary'"),
    );
    let text = output(1, &mut folder.command("run test.toml --allow-programs"));
    assert!(text.contains("dhcpd on secondary leases"), "{text}");
    assert!(!text.contains("no host is a DHCP server"), "{text}");
}

#[test]
#[ignore = "needs dhcpd"]
fn the_keys_of_a_dhcp_server_reach_clients_behind_a_relay() {
    let folder = Workspace::new(
        "subnet.far = '10.2.0.0/24'
         router.gate = { on = ['lan', 'far'], dhcp_relay = ['server'] }
         host.'pc-{1..2}' = { on = 'far', profile = 'w2k', boot = '1min', dhcp = true }
         host.fixed = { on = 'far', profile = 'w2k', boot = '3min', dhcp = true }
         host.near = { on = 'lan', boot = '1min', dhcp = true }
         [host.server]
         on = 'lan'
         program = 'dhcpd'
         [host.server.dhcp_server]
         conflict_detection = 1
         wins = ['10.1.0.7', '10.1.0.8']
         dns = ['10.1.0.9']
         node_type = 'H'
         domain = 'plant.test'
         netbios_scope = 'PLANT'
         netbios = false
         scopes = [
           { subnet = 'lan', range = '10.1.0.50..10.1.0.60', active = false },
           { subnet = 'far', range = '10.2.0.50..10.2.0.60', exclude = ['10.2.0.50..10.2.0.58'], \
             reserve.fixed = '10.2.0.60', lease = '2h', node_type = 'P' },
         ]",
    );
    let all = acknowledgments(&folder);
    assert_eq!(
        Vec::from_iter(all.iter().map(|ack| ack.yours.to_string())),
        ["10.2.0.59", "10.2.0.60"]
    );
    for (code, value) in [
        (OptionCode::AddressLeaseTime, &7200u32.to_be_bytes()[..]),
        (OptionCode::Router, &[10, 2, 0, 1]),
        (OptionCode::NetBiosNameServers, &[10, 1, 0, 7, 10, 1, 0, 8]),
        (OptionCode::DomainNameServer, &[10, 1, 0, 9]),
        (OptionCode::NetBiosNodeType, &[2]),
        (OptionCode::VendorExtensions, &[1, 4, 0, 0, 0, 2]),
    ] {
        assert_eq!(all[0].options.get(code), Some(value), "{code:?}");
    }
    assert_eq!(all[0].options.text(OptionCode::DomainName).unwrap(), b"plant.test");
    assert_eq!(all[0].options.text(OptionCode::NetBiosScope).unwrap(), b"PLANT");
}

#[test]
#[ignore = "needs dhcpd"]
fn a_real_configuration_is_used_except_for_its_lease_file() {
    let folder = Workspace::new(
        "host.a = { on = 'lan', program = { preset = 'dhcpd', config_file = 'own.conf' } }
         host.pc = { on = 'lan', boot = '1min', dhcp = true }",
    );
    let subnet = "subnet 10.1.0.0 netmask 255.255.255.0 { range 10.1.0.77; }";
    folder.write("own.conf", &format!("lease-file-name \"/proc/none\";\n{subnet}"));
    assert!(printed(&folder.run(1)).concat().contains("DHCPACK on 10.1.0.77"));
}

#[test]
#[ignore = "needs dhcpd"]
fn what_dhcpd_cannot_honor_is_refused() {
    for (setting, message) in [
        ("host.primary.dhcp_server.clustered=true", "does not apply to the preset `dhcpd`"),
        ("host.primary.dhcp_server.software=kea", "does not apply to the preset `dhcpd`"),
        ("host.primary.dhcp_server.conflict_detection=2", "only once"),
        (
            "host.primary.dhcp_server.scopes=[{ subnet = 'office', foreign_network = '10.9.0.0/24', range = '10.9.0.5..10.9.0.9' }]",
            "`foreign_network` does not apply",
        ),
        ("host.primary.dhcp_server.lease=1500ms", "whole seconds"),
        ("host.primary.program.members=['secondary', 'primary']", "other `members`"),
        ("host.primary.program.members=['secondary']", "not one of its own"),
        ("host.primary.program.members=['primary']", "has two members"),
        ("host.primary.program.preset=dnsmasq", "`members` does not apply"),
        ("host.third={ on = 'office', program = 'dhcpd' }", "needs a subnet"),
        ("host.third={ on = 'office', program = 'dhcpd', dhcp = true }", "fixed address"),
        ("step=[{ at = '1h', set_dhcp_options = { on = 'primary', wins = [] } }]", "cannot change"),
    ] {
        let error = load("scenarios/programs/dhcpd-failover.toml", &[setting]).expect_err(setting);
        assert!(error.contains(message), "{setting}: {error}");
    }
}

#[test]
#[ignore = "needs dhcpd"]
fn why_names_the_server_that_has_not_sent_an_option() {
    let folder = Workspace::new(
        "subnet.far = '10.2.0.0/24'
         router.gate.on = ['lan', 'far']
         host.wins = { on = 'far', wins = true, nbt.servers = ['wins'] }
         host.pc = { on = 'lan', boot = '1min', dhcp = true }
         step = [{ at = '4min', lookup = { on = 'pc', name = 'wins' } }]
         expect = [{ always = 'found', lookup_success.at_least = '100%' }]
         [host.server]
         on = 'lan'
         program = 'dhcpd'
         dhcp_server.scopes = [{ subnet = 'lan', range = '10.1.0.50..10.1.0.60' }]",
    );
    let text = output(0, &mut folder.command("why test.toml --allow-programs"));
    assert!(text.contains("from server, which sent no option 44"), "{text}");
    assert!(text.contains("host.server.dhcp_server.wins="), "{text}");
}
