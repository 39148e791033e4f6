//! Tests NetBIOS datagrams in complete runs, beyond what `scenarios/datagrams` covers.

use crate::lab::{figure, run};

/// Returns the numbers of messages received, not sent and discarded when host `a` sends `datagrams`
/// at 5 minutes.
fn outcome(more: &str, datagrams: &[&str]) -> [f64; 3] {
    let step = |what| format!("[[step]]\nat = '5min'\nsend_datagram = {{ on = 'a', {what} }}\n");
    let result = run(&format!(
        "title = 'datagrams'
         duration = '6min'
         subnet = {{ north = '10.1.0.0/24', south = '10.2.0.0/24' }}
         host.b = {{ on = 'north', group_names = ['CLERKS#20'] }}
         host.c = {{ on = 'south', group_names = ['CLERKS#20'] }}
         [host.a]
         on = 'north'
         {more}\n{}",
        String::from_iter(datagrams.iter().map(step))
    ));
    ["received", "not_sent", "discarded"].map(|what| figure(&result, &format!("datagrams.{what}")))
}

const TO_GROUP: &str = "to = 'CLERKS#20'";

#[test]
fn a_name_that_is_not_found_gets_nothing() {
    assert_eq!(outcome("", &["to = 'b'", "to = 'c'"]), [1.0, 1.0, 0.0]);
}

#[test]
fn each_adapter_broadcasts_and_one_sends_to_a_unique_name() {
    assert_eq!(outcome("also_on = 'south'", &[TO_GROUP]), [2.0, 0.0, 0.0]);
    assert_eq!(outcome("also_on = 'south'", &["to = 'c'"]), [1.0, 0.0, 0.0]);
}

#[test]
fn a_member_is_reached_where_it_has_moved_to() {
    let moves =
        |host, to| format!("[[step]]\nat = '2min'\nroam = {{ on = '{host}', to = '{to}' }}");
    assert_eq!(outcome(&moves("c", "north"), &[TO_GROUP]), [2.0, 0.0, 0.0]);
    assert_eq!(outcome(&moves("a", "south"), &["to = 'c'"]), [1.0, 0.0, 0.0]);
}

#[test]
fn a_lost_fragment_discards_the_whole_datagram() {
    let lossy = "[[fault]]\nat = '4min'\nloss = { on = 'north', odds = '1/3' }";
    assert_eq!(outcome(lossy, &["to = '*', bytes = 378"; 30])[2], 0.0);
    assert!(outcome(lossy, &["to = '*', bytes = 379"; 30])[2] > 0.0);
}

#[test]
#[should_panic(expected = "no step sends such a datagram")]
fn counting_datagrams_that_are_never_sent_is_an_error() {
    let expect = "[[expect]]\nnever = 'none'\nreceived_datagrams = { hosts = 'b', to = '*' }";
    outcome(expect, &[TO_GROUP]);
}

#[test]
fn a_multihomed_host_is_reached_at_its_nearest_adapter() {
    let far_first = "profile = 'w2k'
        nbt.lmhosts = ['10.2.0.77 TWO #PRE #MH', '10.1.0.77 TWO #PRE #MH']
        [host.two]
        on = 'south'
        address = '10.2.0.77'
        also_on = { north = '10.1.0.77' }";
    assert_eq!(outcome(far_first, &["to = 'two'"]), [1.0, 0.0, 0.0]);
}
