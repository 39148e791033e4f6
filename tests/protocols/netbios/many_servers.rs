//! With many WINS servers, the oracle checks only some names when a server starts or stops.

use crate::lab::{figure, run_seed};

#[test]
fn servers_that_never_start_do_not_change_the_number_of_lost_registrations() {
    let few = "title = 'lost names'\nduration = '6h'\nsubnet.lan = '10.1.0.0/16'
        host.w1 = { on = 'lan', wins = { partners = ['w2'], pull_interval = '30min' } }
        host.w2 = { on = 'lan', wins = { partners = ['w1'], pull_interval = '30min' } }
        host.w3 = { on = 'lan', wins = true }
        host.'a-{1..3}' = { on = 'lan', boot = '00:00..02:00', nbt.servers = ['w1', 'w3'] }
        host.'b-{1..3}' = { on = 'lan', boot = '00:00..02:00', nbt.servers = ['w3', 'w2'] }
        [[fault]]\npower_cut = 'one of w*'\nevery = '20min..40min'\nlasts = '20s..40min'
        [[fault]]\npause = 'half of w*'\nevery = '40min..80min'\nlasts = '20s..5min'
        [[fault]]\nreboot = 'one of a-*'\nevery = '15min'\n";
    let many = format!("{few}[host.'spare-{{1..20}}']\non = 'lan'\nboot = 'off'\nwins = true\n");
    for seed in 1..=10 {
        let lost = |text| figure(&run_seed(text, seed), "loss.lost_registrations");
        assert!(lost(few) > 0.0);
        assert_eq!(lost(&many), lost(few), "seed {seed}");
    }
}
