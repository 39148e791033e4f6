//! Time and memory of large runs and imports.

use std::net::UdpSocket;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use xshell::{Cmd, Shell, cmd};

use super::table_head;
use crate::process::{ANY_VERDICT, cost};
use crate::scenarios::MILLION;
use crate::winstorm;

const COLUMNS: &str = "run | processor, s | wall, s | MiB";

pub(super) fn scale(sh: &Shell) -> Result<()> {
    let (winstorm, million) = (winstorm(sh, "dist")?, sh.read_file(MILLION)?);
    let smaller = "out/hundred-thousand.toml";
    table_head(COLUMNS);
    for (what, client_keys) in [
        ("100,000 clients", ""),
        ("100,000 clients, DHCP", "dhcp = true"),
        ("100,000 clients, DHCP and browsers", "dhcp = true\nbrowser = true\nprofile = \"w2k\""),
    ] {
        sh.write_file(smaller, hundred_thousand(&million, client_keys)?)?;
        print_row(what, cmd!(sh, "{winstorm} run {smaller}"))?;
    }
    for servers in ["of-today", "of-1996"] {
        let run = cmd!(sh, "{winstorm} run {MILLION} --set vary.servers={servers}");
        print_row(&format!("1,000,000 clients, servers `{servers}`"), run)?;
    }
    Ok(())
}

/// Compares `run` of a scenario that passes with the same scenario under a limit that it exceeds.
pub(super) fn failure(sh: &Shell) -> Result<()> {
    let (winstorm, million) = (winstorm(sh, "release")?, sh.read_file(MILLION)?);
    let file = "out/failure.toml";
    table_head("clients | passes, s | fails, s | ratio | passes, MiB | fails, MiB | ratio");
    for per_region in [625, 2500, 12_500] {
        sh.write_file(file, million.replace("125000", &per_region.to_string()))?;
        let run = || cmd!(sh, "{winstorm} run {file}");
        let passes = cost(run(), ANY_VERDICT)?;
        let fails = cost(run().args(["--set", "expect.2.metric.at_most=1min"]), ANY_VERDICT)?;
        let cells = |a: f64, b: f64, digits| format!("{a:.digits$} | {b:.digits$} | {:.1}", b / a);
        let (time, memory) =
            (cells(passes.cpu, fails.cpu, 2), cells(passes.memory, fails.memory, 0));
        println!("| {} | {time} | {memory} |", 8 * per_region);
    }
    Ok(())
}

/// Scales the scenario of a million clients down to a tenth. Without `client_keys`, the servers
/// have the default processor and disk; with them, each server is also a DHCP server.
fn hundred_thousand(million: &str, client_keys: &str) -> Result<String> {
    let find = |mark| million.find(mark).with_context(|| format!("{MILLION} has no `{mark}`"));
    let head = &million[..find("[small]")?];
    let body = million[find("[subnet]")?..find("[vary.servers]")?].replace("125000", "12500");
    let (mut text, has_dhcp, mut region) = (head.to_string(), !client_keys.is_empty(), 0);
    for line in body.lines() {
        if has_dhcp || !(line.starts_with("cpu =") || line.starts_with("disk =")) {
            text += &format!("{line}\n");
        }
        if has_dhcp && line.starts_with("[host.wins-") {
            let range = format!("10.{0}.1.0..10.{0}.99.255", 4 * region);
            region += 1;
            let scope = format!("subnet = \"region-{region}\", range = \"{range}\"");
            text += &format!("dhcp_server.scopes = [{{ {scope} }}]\n");
        } else if line.starts_with("[host.\"pc") {
            text += &format!("{client_keys}\n");
        }
    }
    Ok(text)
}

/// Imports `records` records from a live server and checks the scenario; then imports 1,000 records
/// and sweeps the scenario.
pub(super) fn import(sh: &Shell, records: u32) -> Result<()> {
    let winstorm = winstorm(sh, "release")?;
    let winstorm_wins = crate::winstorm_wins(sh, "release")?;
    table_head(COLUMNS);
    for (records, then) in [(records, "check"), (1000, "sweep --seeds 1..20 --out sweep")] {
        let dir = sh.create_temp_dir()?;
        let _dir = sh.push_dir(dir.path());
        let options = "--listen 127.0.0.2 --name-port 23137 --replication-port 23042 --name WINS \
                       --any-partner --commit lazy --quiet --store db";
        let serve = cmd!(sh, "{winstorm_wins} serve").args(options.split(' '));
        let mut server = Command::from(serve).spawn()?;
        std::thread::sleep(Duration::from_secs(2));
        let import = cmd!(sh, "{winstorm} import --server 127.0.0.2 --port 23042 --out ours.toml");
        let imported = register(records / 2)
            .and_then(|()| print_row(&format!("import of {records} records"), import));
        server.kill()?;
        server.wait()?;
        imported?;
        let computers = format!("{} computers", records / 2 + 1);
        let scenario = sh.read_file("ours.toml")?.replace(',', "");
        ensure!(scenario.contains(&computers), "the scenario does not have {computers}");
        print_row(then, sh.cmd(&winstorm).args(then.split(' ')).arg("ours.toml"))?;
    }
    Ok(())
}

/// Registers two names for each host, with 100 hosts in a subnet (RFC 1002 section 4.2.2).
fn register(hosts: u32) -> Result<()> {
    let socket = UdpSocket::bind("127.0.0.1:0")?;
    socket.set_read_timeout(Some(Duration::from_secs(30)))?;
    for (host, suffix) in (0..hosts).flat_map(|host| [(host, '\0'), (host, ' ')]) {
        // Multiplying by a prime scatters the numbers over the subnets, which is the worst case
        // for the templates that the import writes.
        let number = u64::from(host) * 2_654_435_761 % u64::from(hosts);
        let name = format!("PC{number:06}       {suffix}");
        let mut packet = vec![host as u8, suffix as u8, 0x29, 0, 0, 1, 0, 0, 0, 0, 0, 1, 32];
        packet.extend(name.bytes().flat_map(|byte| [b'A' + (byte >> 4), b'A' + (byte & 15)]));
        packet.extend([0, 0, 32, 0, 1, 0xC0, 12, 0, 32, 0, 1, 0, 4, 0x93, 0xE0, 0, 6, 0x60, 0]);
        packet.extend((0x0A01_000A + host / 100 * 256 + host % 100).to_be_bytes());
        socket.send_to(&packet, "127.0.0.2:23137")?;
        let mut response = [0; 600];
        socket.recv(&mut response)?;
        ensure!(response[3] & 15 == 0, "the server refused {name:?}");
    }
    Ok(())
}

fn print_row(what: &str, command: Cmd<'_>) -> Result<()> {
    let used = cost(command, ANY_VERDICT)?;
    println!("| {what} | {:.2} | {:.2} | {:.0} |", used.cpu, used.wall, used.memory);
    Ok(())
}
