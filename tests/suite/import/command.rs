//! Tests the `import` command against a winstorm server on the loopback interface.

use crate::support::files::read_file;
use crate::support::loopback::{Client, Folder, Server, address};
use crate::support::program::{CommandExt, output_of, winstorm};
use winstorm_import_fixtures::scenarios::{assert_contains_all, databases};

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "`serve` needs Linux")]
fn a_partner_gets_the_records_and_a_non_partner_gets_advice() {
    let (folder, [own, partner, stranger, client]) =
        (Folder::new(), [241, 242, 243, 244].map(address));
    let server = Server::start(own, &folder, &["--partner", &partner.to_string()]);
    Client::new(client, &server).register("LEDGER", 0x20);
    let (out, port) = (folder.path().join("ours.toml"), server.replication().port());
    let import = |code, from, more: &str| {
        let line = format!("import --server {own} --port {port} --from {from} {more} --out");
        winstorm(&Vec::from_iter(line.split_whitespace()))
            .arg(&out)
            .finish()
            .expect_code(code)
            .text()
    };
    let written = || read_file(&out);
    let windows = format!("netsh wins server {own} add partner server={stranger} type=2");
    assert_contains_all(
        &import(4, stranger, ""),
        &[&windows, &format!("objectClass: wreplPartner address: {stranger}")],
    );
    assert!(!out.exists());
    assert_contains_all(&import(0, partner, ""), &["winstorm retire"]);
    assert_eq!(databases(&written())[&own]["LEDGER<20>"], (false, [client].into()));
    assert_contains_all(&import(2, partner, ""), &["already exists"]);
    let shown = import(0, partner, "--force --anonymous") + &written();
    assert!(!shown.to_uppercase().contains("LEDGER"), "{shown}");
}

#[test]
fn a_folder_stands_for_its_files() {
    assert_contains_all(
        &output_of(0, &["import", "docs/retire"]),
        &["press-1: nt40", "_ldap._tcp.dc._msdcs", "by = \"locator\""],
    );
}
