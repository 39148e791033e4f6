//! Checks that every packet fault takes effect, and only on the intended packets at the intended
//! time.

use crate::net_support::{TwoSites, at_ms, ms};
use winstorm_base::{Odds, SimTime};
use winstorm_sim::net::{
    DropCause, Impairment, LinkId, MediumConfig, RouterConfig, Rule, RuleEffect, RuleId, RuleScope,
    SideMembers, SubnetId,
};

const LINK: LinkId = LinkId(0);
const NORTH: SubnetId = SubnetId(0);
const SOUTH: SubnetId = SubnetId(1);
const HALF: Odds = Odds { numerator: 1, denominator: 2 };
const ALWAYS: Odds = Odds { numerator: 1, denominator: 1 };

fn wan() -> MediumConfig {
    MediumConfig::fixed(ms(20))
}

/// Sends the hundred datagrams with one rule active from 20 to 70 ms.
fn with_rule(effect: RuleEffect) -> (TwoSites, RuleId) {
    let mut net = TwoSites::new(1, wan());
    let (begin, end) = (at_ms(20), at_ms(70));
    let rule = net.lab.world.network.add_rule(Rule { name: "rule".into(), begin, end, effect });
    net.send_hundred();
    net.lab.run();
    (net, rule)
}

fn add_permanent_rule(net: &mut TwoSites, name: &str, effect: RuleEffect) -> RuleId {
    let (begin, end) = (SimTime::ZERO, SimTime::MAX);
    net.lab.world.network.add_rule(Rule { name: name.into(), begin, end, effect })
}

/// Sends the hundred datagrams over a link with the given properties.
fn over_link(link: MediumConfig) -> TwoSites {
    let mut net = TwoSites::new(1, link);
    net.send_hundred();
    net.lab.run();
    net
}

fn impair(scope: RuleScope, how: Impairment) -> (TwoSites, RuleId) {
    with_rule(RuleEffect::Impair { scope, impairment: how })
}

fn acted(net: &TwoSites, rule: RuleId) -> u64 {
    let counters = net.lab.world.network.rule(rule).1;
    if let (Some(first), Some(last)) = (counters.first, counters.last) {
        assert!(first >= at_ms(20) && last < at_ms(70), "outside its time: {first} {last}");
    }
    counters.acted
}

#[test]
fn nothing_breaks_without_faults() {
    let net = over_link(wan());
    assert_eq!(net.lab.numbers(net.hosts[3]), (0..100).collect::<Vec<_>>());
    assert_eq!(net.lab.world.received[0].0, at_ms(20) + ms(2) / 5, "two subnets and the link");
    assert_eq!(net.lab.world.network.totals().dropped_total(), 0);
}

#[test]
fn loss_on_a_link() {
    let (net, rule) = impair(RuleScope::Link(LINK), Impairment::Loss(HALF));
    let lost = acted(&net, rule);
    assert!((10..40).contains(&lost), "half of fifty: {lost}");
    assert_eq!(net.lab.count(net.hosts[3]) as u64, 100 - lost);
    assert_eq!(net.forward().dropped(DropCause::RuleLoss), lost);
    assert_eq!(net.lab.numbers(net.hosts[3])[..19], (0..19).collect::<Vec<_>>());
}

#[test]
fn loss_on_a_subnet_and_on_everything() {
    let (net, rule) = impair(RuleScope::Subnet(NORTH), Impairment::Loss(ALWAYS));
    assert_eq!((acted(&net, rule), net.lab.count(net.hosts[3])), (50, 50));
    let (net, rule) = impair(RuleScope::Everything, Impairment::Loss(ALWAYS));
    // Twenty packets had already left the first subnet but were still on the link.
    assert!(acted(&net, rule) > 50);
    assert_eq!(net.lab.count(net.hosts[3]) as u64, 100 - acted(&net, rule));
}

#[test]
fn loss_on_one_host_spares_the_others() {
    let mut net = TwoSites::new(1, wan());
    let host = net.lab.world.network.interface(net.hosts[3]).2;
    let effect =
        RuleEffect::Impair { scope: RuleScope::Host(host), impairment: Impairment::Loss(ALWAYS) };

    add_permanent_rule(&mut net, "deaf", effect);
    net.send_hundred();
    let (from, to) = (net.hosts[0], net.hosts[4]);
    net.lab.stream(SimTime::ZERO, ms(1), from, to, 10);
    net.lab.run();
    assert_eq!((net.lab.count(net.hosts[3]), net.lab.count(net.hosts[4])), (0, 10));
}

#[test]
fn delay() {
    let (net, rule) = impair(RuleScope::Link(LINK), Impairment::Delay(ms(500), ms(600)));
    assert_eq!(acted(&net, rule), 50);
    let late: Vec<_> = net.lab.world.received.iter().filter(|h| h.0 >= at_ms(520)).collect();
    assert_eq!(late.len(), 50);
    assert!(late.iter().all(|h| (20..70).contains(&h.2)));
}

#[test]
fn duplication() {
    let (net, rule) = impair(RuleScope::Link(LINK), Impairment::Duplicate(ALWAYS));
    assert_eq!((acted(&net, rule), net.lab.count(net.hosts[3])), (100, 150));
    assert_eq!(net.forward().duplicated, 50);
}

#[test]
fn reordering() {
    let (net, rule) = impair(RuleScope::Link(LINK), Impairment::Reorder(HALF, ms(3)));
    let numbers = net.lab.numbers(net.hosts[3]);
    let overtaken = numbers.windows(2).filter(|w| w[0] > w[1]).count();
    assert!(overtaken > 5 && acted(&net, rule) > 10, "{overtaken}");
    assert_eq!(numbers.len(), 100, "held back, not lost");
}

#[test]
fn corruption() {
    let (net, rule) = impair(RuleScope::Link(LINK), Impairment::Corrupt(HALF));
    assert_eq!(net.forward().dropped(DropCause::Corrupted), acted(&net, rule));
    assert!((10..40).contains(&acted(&net, rule)));
}

#[test]
fn a_partition_of_subnets_both_ways() {
    let sides = |both_ways| RuleEffect::Partition {
        from: SideMembers::subnet(SOUTH),
        to: SideMembers::subnet(NORTH),
        both_ways,
    };
    let (net, rule) = with_rule(sides(true));
    let lost = acted(&net, rule);
    assert!(lost > 50, "those on the way are cut off too: {lost}");
    assert_eq!(net.lab.count(net.hosts[3]) as u64, 100 - lost);
    let (net, rule) = with_rule(sides(false));
    assert_eq!((acted(&net, rule), net.lab.count(net.hosts[3])), (0, 100), "the other way only");
}

#[test]
fn a_partition_of_hosts_cuts_unicast_and_broadcast() {
    let mut net = TwoSites::new(1, wan());
    let host = |net: &TwoSites, i: usize| net.lab.world.network.interface(net.hosts[i]).2;
    let from = SideMembers::host(host(&net, 0));
    let to = SideMembers { subnets: [].into(), hosts: [host(&net, 1), host(&net, 3)].into() };
    let effect = RuleEffect::Partition { from, to, both_ways: false };

    let id = add_permanent_rule(&mut net, "cut", effect);
    let address = |net: &TwoSites, i: usize| net.lab.world.network.interface(net.hosts[i]).1;
    for (n, (from, to)) in [(0, 1), (0, 2), (0, 3), (1, 0), (3, 0)].into_iter().enumerate() {
        let (from, to) = (net.hosts[from], address(&net, to));
        net.lab.send(at_ms(1), from, to, n as u32);
    }
    net.lab.send(at_ms(2), net.hosts[0], [255; 4].into(), 9);
    net.lab.run();
    let received: Vec<_> = (0..4).map(|i| net.lab.numbers(net.hosts[i])).collect();
    assert_eq!(received, [vec![3, 4], vec![], vec![1, 9], vec![]]);
    assert_eq!(net.lab.world.network.rule(id).1.acted, 3);
}

#[test]
fn a_rule_can_be_ended_early() {
    let mut net = TwoSites::new(1, wan());
    let effect =
        RuleEffect::Impair { scope: RuleScope::Everything, impairment: Impairment::Loss(ALWAYS) };

    let id = add_permanent_rule(&mut net, "rule", effect);
    net.lab.at(at_ms(50), move |network, _| network.end_rule(id, at_ms(50)));
    net.send_hundred();
    net.lab.run();
    assert_eq!(net.lab.count(net.hosts[3]), 50);
}

#[test]
fn a_link_that_goes_down_loses_what_is_on_it() {
    let mut net = TwoSites::new(1, wan());
    let wan = net.wan;
    net.lab.at(at_ms(50), move |network, _| network.set_link_up(wan, false, at_ms(50)));
    net.lab.at(at_ms(60), move |network, _| network.set_link_up(wan, true, at_ms(60)));
    net.send_hundred();
    net.lab.run();
    let lost: Vec<u32> = (0..100).filter(|n| !net.lab.numbers(net.hosts[3]).contains(n)).collect();
    // The link loses the 20 ms of traffic in flight, and ten more packets find no route.
    assert_eq!(lost, (30..60).collect::<Vec<_>>());
    assert_eq!(net.forward().dropped(DropCause::MediumDown), 20);
    assert_eq!(net.dropped(DropCause::NoRoute), 10);
}

#[test]
fn a_router_that_goes_down_stops_its_traffic() {
    let mut net = TwoSites::new(1, wan());
    net.send_hundred();
    let router = net.routers[1];
    net.lab.at(at_ms(50), move |network, _| network.set_router_up(router, false));
    net.lab.run();
    assert_eq!(net.lab.count(net.hosts[3]), 30);
    assert_eq!(net.dropped(DropCause::RouterDown), 20);
    assert_eq!(net.dropped(DropCause::NoRoute), 50);
}

#[test]
fn an_interface_that_goes_down_neither_sends_nor_receives() {
    let mut net = TwoSites::new(1, wan());
    let (near, far) = (net.hosts[0], net.hosts[3]);
    net.lab.at(at_ms(50), move |network, _| network.set_interface_up(near, false));
    net.lab.at(at_ms(40), move |network, _| network.set_interface_up(far, false));
    net.lab.at(at_ms(45), move |network, _| network.set_interface_up(far, true));
    net.send_hundred();
    net.lab.run();
    assert_eq!(net.lab.count(far), 45);
    assert_eq!(net.dropped(DropCause::InterfaceDown), 55);
}

#[test]
fn the_fault_probabilities_of_a_link_take_effect() {
    let net = over_link(MediumConfig { loss: HALF, ..wan() });
    assert!((30..70).contains(&net.forward().dropped(DropCause::Loss)));
    let net = over_link(MediumConfig { duplicate: ALWAYS, ..wan() });
    assert_eq!(net.lab.count(net.hosts[3]), 200);
    let config = MediumConfig { reorder: HALF, reorder_extra: ms(5), ..wan() };
    let net = over_link(config);
    assert!(net.forward().reordered > 20 && !net.lab.numbers(net.hosts[3]).is_sorted());
}

#[test]
fn a_range_of_delays_reorders_and_jitter_does_not() {
    let net = over_link(MediumConfig { delay: (ms(20), ms(40)), ..wan() });
    assert!(!net.lab.numbers(net.hosts[3]).is_sorted());
    let net = over_link(MediumConfig { jitter: ms(20), ..wan() });
    assert!(net.lab.numbers(net.hosts[3]).is_sorted());
    let spread = net.lab.world.received.iter().filter(|h| h.0 > at_ms(30) + ms(u64::from(h.2)));
    assert!(spread.count() > 30);
}

#[test]
fn a_slow_link_queues_and_drops_the_tail() {
    // A 78-byte frame takes 10 ms at 62,400 bit/s. The queue holds ten frames, and one arrives
    // every millisecond.
    let slow = MediumConfig { bandwidth_bits_per_s: Some(62_400), queue_bytes_max: 780, ..wan() };
    let net = over_link(slow);
    let dropped = net.forward().dropped(DropCause::QueueFull);
    assert_eq!(net.lab.count(net.hosts[3]) as u64, 100 - dropped);
    assert!((79..=81).contains(&dropped), "{dropped}");
    assert!(net.forward().queue_bytes_peak <= 780 && net.forward().queue_bytes_peak > 700);
    let times: Vec<_> = net.lab.world.received.iter().map(|h| h.0).collect();
    assert!(times.windows(2).all(|w| w[1].since(w[0]) >= ms(10)), "one each 10 ms");
}

#[test]
fn a_fault_leaves_other_rng_streams_unchanged() {
    let lossy = MediumConfig { loss: HALF, ..wan() };
    let run = |with_rule: bool| {
        let mut net = TwoSites::with(7, lossy, MediumConfig::default(), RouterConfig::default());
        if with_rule {
            let how = Impairment::Duplicate(HALF);
            let effect = RuleEffect::Impair { scope: RuleScope::Subnet(SOUTH), impairment: how };

            add_permanent_rule(&mut net, "echo", effect);
        }
        net.send_hundred();
        net.lab.run();
        let mut numbers = net.lab.numbers(net.hosts[3]);
        numbers.dedup();
        numbers
    };
    assert_eq!(run(false), run(true));
}
