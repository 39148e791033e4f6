//! Without faults, each propagated push reaches every server of a hub or a chain within the time of its
//! transfers, however many other pushes are under way.

use crate::lab::{self, holds};
use crate::support::assert_no_problems;
use crate::support::campaign::{for_each_scenario, save_file};
use winstorm_base::RngFactory;
use winstorm_test_size::sized;

/// The longest delay of a link, in milliseconds.
const DELAY_MAX: u64 = 150;
/// A bound on the one-way trips of a notification, its pull and their connections.
const TRIPS_PER_TRANSFER: u64 = 16;

/// Returns a tree of servers that pull only at their start, and later push a new name each at about one time.
fn generate(number: u64) -> String {
    let rng = &mut RngFactory::new(number).stream("pushes");
    let count = 3 + rng.below(8);
    let shape = rng.below(3);
    let mut parent = |server: u64| match shape {
        0 => 0,
        1 => server - 1,
        _ => rng.below(server),
    };
    let edges = Vec::from_iter((1..count).map(|server| (parent(server), server)));

    let mut text = "title = 'pushes'\nduration = '1h'\n".to_string();
    for &(a, b) in &edges {
        let delay = 1 + rng.below(DELAY_MAX);
        text += &format!(
            "link.line-{b} = {{ joins = ['site-{a}', 'site-{b}'], delay = '{delay}ms' }}\n"
        );
    }
    // A server makes one transfer at a time, so a push may wait for all others at each of its hops.
    let limit = 2 * count * count * TRIPS_PER_TRANSFER * DELAY_MAX;
    let spread = [1, 300, 3000][rng.below(3) as usize];
    let mut schedule = String::new();
    for server in 0..count {
        let ends = edges.iter().filter(|&&(a, b)| a == server || b == server);
        let partners = Vec::from_iter(ends.map(|&(a, b)| format!("wins-{}", a + b - server)));
        let profile = ["nt351", "nt40", "w2k", "w2k3"][rng.below(4) as usize];
        let at = 1_200_000 + rng.below(spread);
        text += &format!(
            "subnet.site-{server} = '10.{server}.0.0/24'
            host.wins-{server}.on = 'site-{server}'
            host.wins-{server}.profile = '{profile}'
            host.wins-{server}.boot = '0s'
            host.wins-{server}.wins = {{ partners = {partners:?}, pull_interval = '12h' }}
            host.new-{server} = {{ on = 'site-{server}', boot = '10min', nbt.servers = ['wins-{server}'] }}\n"
        );
        schedule += &format!(
            "[[step]]
            at = '{at}ms'
            replicate = {{ on = 'wins-{server}', direction = 'push', propagate = true }}
            [[expect]]
            goal = 'push-{server}'
            after = '{at}ms'
            within = '{limit}ms'
            server_knows = {{ server = 'wins-*', name = 'new-{server}' }}\n"
        );
    }
    text + &schedule
}

// rule: trigger/each-propagated
#[test]
fn each_propagated_push_reaches_every_server() {
    let check = |number| {
        let text = generate(number);
        save_file(&format!("pushes-{number}.toml"), &text);
        let result = lab::run(&text);
        let pushes = result.expectations.iter().filter(|own| own.name.starts_with("push-"));
        assert!(pushes.clone().count() >= 3);
        for push in pushes {
            assert!(holds(&result, &push.name), "{}: {}", push.name, push.detail);
        }
    };
    let mut problems = Vec::new();
    for_each_scenario(sized(2000, 60), check, &mut problems);
    assert_no_problems(&Vec::from_iter(problems.iter().map(|(n, what)| format!("{n}: {what}"))));
}
