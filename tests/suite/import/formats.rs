//! Tests that the program imports and runs each sample in `tests/exports`.

use crate::support::files::read_file;
use crate::support::program::{expect_code, imported};
use winstorm_import_fixtures::formats::samples;

#[test]
fn each_format_alone_becomes_a_scenario_that_runs() {
    for (name, _) in winstorm_test_size::sample(samples()) {
        let wanted = match name.as_str() {
            "browse.dat" | "ipconfig.txt" | "lmhosts" | "netsh-show.txt" | "winsdmp.txt" => "kiln4",
            "console.csv" | "wins.dat" | "wins.ldif" => "10.7.4.45",
            "dhcp.xml" | "dhcpd.conf" | "dnsmasq.conf" | "netsh-dhcp.txt" => "wheel7",
            "dhclient.leases" | "kea-dhcp4.conf" | "udhcpd.conf" => "wheel7",
            "netsh-options.txt" => "netbios = false",
            "netsh-wins.txt" => "migrate_on = true",
            "named.conf" => "software = \"bind\"",
            "samba-dns.txt" => "records.oven",
            "adapters.csv" | "dns-records.txt" | "nbtstat.txt" => "kiln4",
            "netsh-interface.txt" => "10.7.3.44",
            "smb.conf" => "vault",
            "hosts" => "10.7.3.44 kiln4",
            "nsswitch.conf" => "dns.order = [\"hosts\", \"netbios\", \"dns\"]",
            "resolv.conf" => "pottery.example",
            "cisco-asa.txt" | "cisco-ios.txt" | "fortigate.conf" | "mikrotik.rsc" => "vpn-staff",
            "openvpn.conf" | "pfsense.xml" => "10.7.20.0/24",
            "openwrt.txt" | "opnsense.xml" => "wheel7",
            "zone.dns" => "wins_cache = \"15min\"",
            _ => panic!("no expected text is listed for {name}"),
        };
        let (_folder, file) = imported(&[&format!("tests/exports/{name}")]);
        let text = read_file(&file).to_lowercase();
        assert!(text.lines().any(|line| !line.starts_with('#') && line.contains(wanted)), "{text}");
        expect_code(0, &["run", &file]);
    }
}
