//! Tests the verdicts of `winstorm audit` on synthetic captures.

use serde_json::{Value, json};
use winstorm_import::audit::WinsAudit;
use winstorm_import_fixtures::audit::{CLIENT, ERP, audit, office, seen, through_dns};
use winstorm_import_fixtures::synthetic::{ALL, DNS, SyntheticCapture, WINS, ip};
use winstorm_test_support::golden;
use winstorm_wire::CodePage;
use winstorm_wire::name_service::compose;

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().expect("a list").iter()
}

/// Returns the verdict, or the matching noise rule, for each query of host 10.
fn verdicts(script: impl FnOnce(&mut SyntheticCapture) -> &mut SyntheticCapture) -> String {
    let audit = audit(&script(&mut SyntheticCapture::default()).pcap());
    let questions = each(&audit["clients"])
        .filter(|client| client["address"] == "10.0.0.10")
        .flat_map(|client| each(&client["questions"]));
    Vec::from_iter(
        questions.filter_map(|question| {
            question["noise_rule"].as_str().or(question["verdict"].as_str())
        }),
    )
    .join(" ")
}

#[test]
fn a_name_is_evaluated_by_which_other_services_answer_it() {
    let cases: [(&[u8], &[u8], &str); 6] = [
        (&[5], &[5], "in-dns"),
        (&[6, 5], &[7, 5], "in-dns"),
        (&[5], &[6], "differs"),
        (&[5], &[], "only-wins"),
        (&[], &[5], "in-dns"),
        (&[], &[], "dead"),
    ];
    for (wins, dns, verdict) in cases {
        assert_eq!(verdicts(|net| net.dns(10, ERP, dns).wins(10, "ERP#20", wins)), verdict);
    }
    assert_eq!(
        verdicts(|net| net.dns(10, ERP, &[5]).dns(10, ERP, &[]).wins(10, "ERP#20", &[5])),
        "only-wins"
    );
    assert_eq!(verdicts(|net| net.dns(11, ERP, &[5]).wins(10, "ERP#20", &[5])), "only-wins");
    assert_eq!(verdicts(|net| net.dns(10, ERP, &[5]).wins(10, "ERP#1A", &[5])), "netbios-only");
    assert_eq!(verdicts(|net| net.query(CLIENT, WINS, "ERP#20")), "no-answer-seen");
    assert_eq!(verdicts(|net| net.answer(WINS, CLIENT, "ERP#20", &[5])), "only-wins");
    assert_eq!(verdicts(|net| net.query(CLIENT, ALL, "ERP#20")), "broadcast-only");
    assert_eq!(
        verdicts(|net| net.query((10, 4000), ALL, "ERP#20").answer(5, (10, 4000), "ERP#20", &[5])),
        "subnet-only"
    );
    for (port, name, to) in [(5355, "Erp", 10), (5353, "erp.local", ALL)] {
        let found = verdicts(|net| {
            net.wins(10, "ERP#20", &[5]).dns_message((10, port), (ALL, port), name, None);
            net.dns_message((5, port), (to, port), name, Some(&[ip(5)]))
        });
        assert_eq!(found, "subnet-only");
    }
}

#[test]
fn dns_counts_at_any_time_but_only_under_a_suffix_of_the_client() {
    let long = "A-very-long-host-name.corp.example";
    assert_eq!(
        verdicts(|net| net.dns(10, ERP, &[5]).wait(600_000).wins(10, "ERP#20", &[5])),
        "in-dns"
    );
    assert_eq!(
        verdicts(|net| net.dns(10, long, &[5]).wins(10, "A-VERY-LONG-HOS#20", &[5])),
        "in-dns"
    );
    for (wait, verdict) in [(7_200, "in-dns"), (60_000, "only-wins")] {
        let found = verdicts(|net| {
            net.dns(10, "erp.plant.example", &[5]).wait(wait).dns(10, ERP, &[]);
            net.wins(10, "ERP#20", &[5])
        });
        assert_eq!(found, verdict);
    }
    let far = [[203, 0, 113, 7].into()];
    let found = verdicts(|net| {
        net.dns_message((DNS, 53), (10, 999), "mail.example.org", Some(&far));
        net.wins(10, "MAIL#20", &[5])
    });
    assert_eq!(found, "only-wins");
}

#[test]
fn dependence_hides_behind_dns_servers_and_proxies() {
    for port in [53, 50_123] {
        assert_eq!(verdicts(|net| through_dns(net, 10, port)), "wins-through-dns");
    }
    assert_eq!(
        verdicts(|net| net.dns(10, ERP, &[5]).wins(DNS, "ERP#00", &[5]).wins(10, "ERP#00", &[5])),
        "in-dns"
    );
    let found = verdicts(|net| {
        net.wins(9, "ERP#20", &[5]).query(CLIENT, ALL, "ERP#20").answer(9, CLIENT, "ERP#20", &[5])
    });
    assert_eq!(found, "wins-through-proxy");
}

#[test]
fn each_noise_rule_is_named_and_ignores_real_lookups() {
    let cases = [
        ("WPAD#00", "wpad", "wpad"),
        ("ISATAP#00", "isatap", "isatap"),
        ("LOCALHOST#20", "localhost", "localhost"),
        ("TSCLIENT#00", "tsclient", "tsclient"),
        ("JSPNRMPTGSBSSDI#52", "ras", "ras"),
        ("CLUB#1D", "browsing", "browsing"),
        ("CLIENT#00", "own-name", "own-name"),
        ("WWW.EXAMPLE.ORG#00", "dotted", "only-wins"),
        ("CLUB#1B", "browsing", "netbios-only"),
        ("WORKGROUP#1C", "workgroup-1c", "netbios-only"),
        ("CLUB#1C", "workgroup-1c", "netbios-only"),
        ("CLIENT#1C", "computer-1c", "netbios-only"),
        ("CORP#1C", "dead", "netbios-only"),
    ];
    for (name, unknown, known) in cases {
        for (found, verdict) in [(&[][..], unknown), (&[5], known)] {
            let actual = verdicts(|net| {
                net.register(10, "CLIENT#00")
                    .claim(compose::registration, 10, WINS, "CLUB#00", true)
                    .wins(10, name, found)
            });
            assert_eq!(actual, verdict, "{name}");
        }
    }
}

#[test]
fn server_names_are_not_classified_as_random_letters() {
    let asked = |names: &[&str], found: &[u8], wait| {
        verdicts(|net| {
            names
                .iter()
                .fold(net, |net, name| net.wins(10, &format!("{name}#00"), found).wait(wait))
        })
    };
    let names = ["QXKVBNEWO", "ZJHGTRAPLM", "UWYCDFKQ", "FILESERVER", "EXCHANGE", "SQLPROD"];
    assert_eq!(asked(&names[..4], &[], 0), "dead random-letters random-letters random-letters");
    assert_eq!(asked(&names[..3], &[5], 0), "only-wins only-wins only-wins");
    assert_eq!(asked(&names[..3], &[], 20_000), "dead dead dead");
    assert_eq!(asked(&names[3..], &[], 0), "dead dead dead");
}

#[test]
fn lookups_are_counted_but_not_retransmissions_or_challenges() {
    let mut net = SyntheticCapture::default();
    net.register(10, "CLIENT#00").query((WINS, 137), 10, "CLIENT#00");
    net.answer(10, (WINS, 137), "CLIENT#00", &[10]);
    for _ in 0..2 {
        net.query(CLIENT, WINS, "ERP#20")
            .again(0)
            .again(1500)
            .query(CLIENT, ALL, "ERP#20")
            .again(750);
    }
    let audit = audit(&net.pcap());
    let question = &audit["clients"][0]["questions"][0];
    assert_eq!(
        [&question["lookups"], &question["packets"], &audit["files"][0]["duplicates"]],
        [2, 8, 2]
    );
    assert_eq!((each(&audit["servers"]).count(), each(&audit["clients"]).count()), (1, 1));
    assert_eq!(audit["todo"][0]["kind"], "silent-server");
}

#[test]
fn an_announcement_identifies_samba_despite_its_windows_7_version() {
    let mut net = SyntheticCapture::default();
    net.udp((10, 138), (ALL, 138), &golden::read("browser/nmbd_host_announcement"));
    let client = &audit(&net.pcap())["clients"][0];
    assert_eq!(json!([client["system"], client["system_by"]]), json!(["Samba", "announcement"]));
}

#[test]
fn the_report_matches_the_example_in_the_documentation() {
    let mut text = String::new();
    WinsAudit::new(&seen(&[&office().pcap()]), false, CodePage::DEFAULT).text(
        false,
        100,
        &mut |line| text.push_str(line),
    );
    let page = include_str!("../../../../../docs/guide/audit.md");
    assert!(
        page.contains(&format!("made-up\n{text}```")),
        "docs/guide/audit.md does not show this report:\n{text}END"
    );
}
