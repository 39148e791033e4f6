//! What a capture saw is not overruled by guesses and configurations.

use super::{captured, file, office, says, scenario, with_plan};
use crate::loopback_support::{Folder, expect_exit};
use crate::made_up::{MadeUp, WINS};

fn cut_off(text: &str, plan: &str) -> u64 {
    with_plan(text, plan).impact.expect("an impact").cut_off
}

#[test]
fn the_capture_of_a_scenario_gives_its_answer_again() {
    for (name, at_once, with_dns) in [("switch-off", 11, 3), ("global-names", 3, 0)] {
        let folder = Folder::new();
        let (file, out) =
            (format!("scenarios/retire/{name}.toml"), folder.path().display().to_string());
        let pcap = format!("{out}/packets.pcapng");
        expect_exit(
            0,
            &["run", &file, "--until", "55min", "--set", "expect=[]", "--pcap", "--out", &out]
                .map(String::from),
        );
        let text = scenario(&captured(&std::fs::read(pcap).expect("a capture")));
        assert_eq!(cut_off(&text, "switch-off"), at_once, "{text}");
        assert!(cut_off(&text, "step-by-step") >= with_dns, "{text}");
    }
}

#[test]
fn a_question_without_its_answer_counts_whatever_dhcp_says() {
    let dhcp = "option netbios-node-type 1;\nsubnet 10.0.0.0 netmask 255.255.255.0 { range 10.0.0.9 10.0.0.99; }";
    let mut exports = captured(
        &MadeUp::default().register(20, "JSMITH#03").query((20, 137), WINS, "ERP#20").pcap(),
    );
    exports.insert(0, file("dhcpd.conf", dhcp));
    let text = scenario(&exports);
    says(
        &text,
        &[
            "asks WINS by c.pcap (taken), but is told not to by dhcpd.conf:2",
            "no answer was captured",
        ],
    );
    assert!(cut_off(&text, "switch-off") == 1 && !text.contains("JSMITH"), "{text}");
}

#[test]
fn the_answer_says_what_it_rests_on() {
    let near = captured(&MadeUp::default().wins(20, "ERP#20", &[30]).pcap());
    says(
        &scenario(&near),
        &["only WINS was seen to answer for ERP<20>, but here a broadcast may find it"],
    );
    let without_wins = captured(&MadeUp::default().dns(20, "www.corp.example", &[30]).pcap());
    says(&scenario(&[office(), without_wins].concat()), &["who asks for what is guessed"]);
}
