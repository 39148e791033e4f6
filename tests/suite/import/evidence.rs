//! Imports the captures that simulated runs write.

use crate::support::files::temp_dir;
use crate::support::program::output_of;
use winstorm_import_fixtures::scenarios::{captured, cut_off, scenario};

#[test]
fn importing_the_capture_of_a_scenario_reproduces_its_impact() {
    for (name, at_once, with_dns) in [("switch-off", 11, 3), ("global-names", 3, 0)] {
        let folder = temp_dir();
        let (file, out) =
            (format!("scenarios/retire/{name}.toml"), folder.path().display().to_string());
        let pcap = format!("{out}/packets.pcapng");
        output_of(
            0,
            &["run", &file, "--until", "55min", "--set", "expect=[]", "--pcap", "--out", &out],
        );
        let text = scenario(&captured(&std::fs::read(pcap).expect("a capture")));
        assert_eq!(cut_off(&text, "switch-off"), at_once, "{text}");
        assert!(cut_off(&text, "step-by-step") >= with_dns, "{text}");
    }
}
