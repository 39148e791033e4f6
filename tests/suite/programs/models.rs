//! Runs regression scenarios of the Samba models with the real programs in their place.

use super::support::{Workspace, load, output, printed};
use winstorm::Verdict;

#[test]
#[ignore = "needs Samba"]
fn nmbd_yields_to_its_own_stale_domain_master_record() {
    let file = "scenarios/regressions/samba-stale-domain-master.toml";
    let result = load(file, &["host.server.profile=", "host.server.program=nmbd"]).unwrap().run(1);
    assert_eq!(result.verdict(), Verdict::Pass);
    let lines = printed(&result).join("\n");
    assert!(lines.contains("already a domain master browser at IP 10.1.0.102"), "{lines}");
}

#[test]
#[ignore = "needs Samba and a provisioned domain"]
fn a_restored_controller_pulls_its_own_records() {
    let file = "scenarios/regressions/samba-controller-restored.toml";
    let scenario = load(file, &["host.wins.profile=", "host.wins.program=samba-ad"]).unwrap();
    assert_eq!(scenario.run(1).verdict(), Verdict::Pass);
}

#[test]
#[ignore = "needs Samba"]
fn a_program_is_a_member_of_its_domain() {
    let folder = Workspace::new(
        "domain.home = { name = 'HOME', workgroup = true }\nhost.a = { on = 'lan', nbt.domain = 'home', program = 'nmbd' }",
    );
    let text = output(0, &mut folder.command("check test.toml"));
    assert!(!text.contains("no members"), "{text}");
}
