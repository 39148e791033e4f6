//! Tests of browse list contents, list exchange and the promotion of backup browsers.

use super::bench::*;
use crate::ListKind::{Domains, Servers};
use crate::machines::fetch::FetchFailure;
use crate::machines::list::Unlisted;
use crate::machines::wire::browse::PaddedName;
use crate::machines::wire::smb::rap::ServerEntry;
use proptest::prelude::*;
use winstorm_base::{SimTime, SortedMap, SortedSet};
use winstorm_wire::NetbiosName;
use winstorm_wire::name_calls::FoundDomainMaster;

// browser rule: list/local-first
#[test]
fn a_list_is_a_map_and_reports_every_change() {
    let step = (0..8usize, prop::collection::vec(b'A'..b'K', 1..6), 0..9u64);
    proptest!(|(steps in prop::collection::vec(step, 0..30))| check_list(steps));
}

fn check_list(steps: Vec<(usize, Vec<u8>, u64)>) {
    use EntrySource::{Subnet, Upstream, Wins};
    let (mut list, mut model, mut reported) =
        (BrowseList::default(), SortedMap::<u8, BrowseEntry>::new(), SortedSet::new());
    for (step, letters, variant) in steps {
        let time = SimTime(variant);
        let entry = |&letter: &u8| ServerEntry {
            name: PaddedName::new(&[letter]),
            os_version: [variant as u8; 2],
            server_type: [ServerType::NT, ServerType::POTENTIAL_BROWSER][variant as usize % 2],
            comment: &b"ab"[..variant as usize % 3],
        };
        let first = BrowseEntry::new(entry(&letters[0]), Subnet, time);
        let changes = match step {
            0..3 => {
                model.insert(letters[0], first.clone());
                list.put(first)
            }
            3 | 4 => {
                let from = [Upstream, Wins][step - 3];
                model.retain(|name, own| {
                    own.is_local() || own.from != from && !letters.contains(name)
                });
                for letter in &letters {
                    model.entry(*letter).or_insert(BrowseEntry::new(entry(letter), from, time));
                }
                list.merge(&letters.iter().map(entry).collect(), from, time, Unlisted::Remove)
            }
            5 => {
                model.remove(&letters[0]);
                list.remove(first.name)
            }
            6 => {
                model.retain(|_, own| own.expires > time);
                list.expire(time)
            }
            _ => {
                model.values_mut().for_each(|own| own.from = Upstream);
                list.mark_as_upstream();
                Vec::new()
            }
        };
        for (name, is_new) in changes {
            let letter = name.base()[0];
            assert!(if is_new { reported.insert(letter) } else { reported.remove(&letter) });
        }
        assert!(list.entries().eq(model.values()));
        assert!(reported.iter().eq(model.keys()));
        let local = model.values().filter(|own| own.is_local());
        assert_eq!(list.local_count() as usize, local.clone().count());
        let best = local.filter(|own| own.is_potential_browser()).max_by_key(|own| own.expires);
        assert_eq!(list.best_to_promote(), best.map(|own| own.name));
        // Only a change of a single entry may leave the sweep earlier than necessary.
        if !matches!(step, 0..3 | 5) {
            assert_eq!(list.sweep_at(), model.values().map(|own| own.expires).min());
        }
    }
}

// browser rule: list/three-periods, list/farewell, list/comment, list/hidden
#[test]
fn a_server_is_listed_for_three_of_its_periods() {
    let mut bench = Bench::of(&[(Nt40, Server)]);
    bench.add_with(Nt40, Workstation, |profile| profile.hidden = true);
    bench.announce(ServerAnnouncement { comment: &[b'x'; 48], ..server("a", 100) });
    bench.announce(server("B", 900)).announce(server("ZERO", 0));
    bench.announce(ServerAnnouncement { comment: &[b'x'; 49], ..server("LONG", 900) });
    assert_eq!(bench.wait(299).list(0, Servers), "A B H0");
    assert_eq!(bench.wait(1).list(0, Servers), "B H0");
    bench.announce(ServerAnnouncement { server_type: ServerType::NONE, ..server("B", 900) });
    assert_eq!(bench.list(0, Servers), "H0");
}

// browser rule: list/domains
#[test]
fn a_domain_lingers_for_45_minutes() {
    let mut bench = Bench::of(&[(Nt40, Server)]);
    bench.inject(NetbiosName::MSBROWSE, DomainAnnouncement(server("OTHER", 900)));
    assert_eq!(bench.wait(2699).list(0, Domains), "LAB OTHER");
    assert_eq!(bench.wait(1).list(0, Domains), "LAB");
}

// browser rule: backup/quota, backup/freeze, backup/cap, backup/surplus
#[test]
fn a_backup_is_promoted_for_every_32_servers() {
    for (version, servers, backups) in [(Nt40, 31, 1), (Nt40, 32, 2), (Nt40, 130, 5), (W2k, 130, 3)]
    {
        let mut bench = Bench::of(&[(version, Workstation); 7]);
        (7..servers).for_each(|n| _ = bench.announce(server(&format!("S{n}"), 720)));
        assert_eq!(bench.wait(470).with_role(Backup).len(), 0);
        assert_eq!(bench.wait(400).with_role(Backup).len(), backups);
        assert_eq!(bench.wait(3000).with_role(Backup).len(), 1, "the strangers are gone");
    }
}

// browser rule: backup/standing, backup/replaced
#[test]
fn no_backup_is_promoted_when_three_controllers_exist() {
    let mut bench = Bench::of(&[(Nt40, BackupController); 4]);
    assert_eq!(bench.add(Nt40, Workstation).wait(3000).with_role(Backup), [1, 2, 3]);
    assert_eq!(bench.kill(1).wait(2200).with_role(Backup), [2, 3, 4]);
}

// browser rule: event/8021, event/8032, fetch/anonymous, fetch/smb1
#[test]
fn a_backup_that_is_refused_stops() {
    for why in [FetchFailure::AccessDenied, FetchFailure::RefusesSmb1] {
        let mut bench = Bench::default();
        let is_denied = why == FetchFailure::AccessDenied;
        bench.add_with(W2k, PrimaryController, |profile| {
            (profile.restrict_anonymous, profile.smb1) = (is_denied, is_denied)
        });
        bench.wait(60).add(Nt40, BackupController).wait(3600);
        let failure = (1, BrowserObservation::Fetched(name("H0", 0), Err(why)));
        assert_eq!(bench.seen.iter().filter(|&seen| *seen == failure).count(), 5);
        assert_eq!(bench.events(1), [8015, 8021, 8032]);
        assert_eq!(bench.with_role(Potential), [1]);
    }
}

// browser rule: fetch/64k
#[test]
fn lists_over_64_kb_need_support_on_both_sides() {
    for (master, client, shown) in [(Nt40, Nt40, 5002), (Nt351, Nt40, 2427), (Nt40, W95, 2427)] {
        let mut bench = Bench::of(&[(master, Server), (client, Workstation)]);
        (0..5000).for_each(|n| _ = bench.announce(server(&format!("S{n:04}"), 720)));
        let list = bench.browse(1).unwrap();
        assert_eq!((list.len(), list.is_truncated), (shown, shown < 5000));
        assert!(list.iter().is_sorted_by(|a, b| a.name.text() < b.name.text()));
    }
}

// browser rule: fetch/keep-connection, fetch/entry
#[test]
fn a_session_is_used_again_for_ten_minutes() {
    let mut bench = Bench::of(&[(Nt40, Server), (Nt40, Workstation)]);
    let (comment, server_type) = (b"the first", ServerType::SERVER);
    bench.announce(ServerAnnouncement { comment, ..server("A", 720) });
    let list = bench.browse(1).unwrap();
    let first =
        ServerEntry { name: PaddedName::new(b"A"), os_version: [4, 0], server_type, comment };
    assert_eq!(list.iter().next(), Some(first));
    assert_eq!((bench.browse(1), bench.connects), (Ok(list), 1));
    assert!(bench.input(1, BrowserInput::Runs(false)).wait(401).browse(1).is_ok());
    assert_eq!(bench.connects, 2);
}

// browser rule: client/three, client/not-accepted
#[test]
fn a_client_asks_again_when_its_three_browsers_have_failed() {
    let mut bench = Bench::of(&[(Nt40, BackupController); 4]);
    bench.add_member(W95, Workstation).wait(60);
    for _ in 0..10 {
        assert!(bench.browse(4).is_ok());
    }
    assert_eq!(bench.frames(4, FrameKind::GetBackupListRequest).len(), 1);
    bench.add(Nt40, Server).wait(10);
    (0..4).rev().for_each(|n| _ = bench.input(n, BrowserInput::Runs(false)));
    // By then, the new master has forgotten the backups that it had inherited.
    let before = bench.wait(800).connects;
    assert!(bench.browse(4).is_ok());
    assert_eq!(bench.frames(4, FrameKind::GetBackupListRequest).len(), 2);
    assert_eq!(bench.connects - before, 4);
}

// browser rule: domain/exchange, domain/from-wins, domain/wfw, domain/without-master
#[test]
fn the_domain_master_merges_the_lists_of_all_subnets() {
    let mut bench = Bench::of(&[(Nt40, PrimaryController)]);
    let (domain, computer, address) = (name("FAR", 0x1B), name("X", 0), [10, 9, 9, 9].into());
    bench.wins_domains.push(FoundDomainMaster { domain, computer, address });
    for version in [Nt40, W95, Wfw] {
        bench.subnet += 1;
        bench.add(version, Workstation);
    }
    bench.wait(1000);
    let lists = [0, 1, 2, 3].map(|n| bench.list(n, Servers));
    assert_eq!(lists, ["H0 H1 H2", "H0 H1 H2", "H0 H1 H2", "H3"]);
    assert_eq!(bench.list(2, Domains), "FAR LAB");
    assert_eq!(bench.kill(0).wait(2160).list(1, Servers), "H1");
}
