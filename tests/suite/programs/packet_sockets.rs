//! Packet sockets carry UDP on the simulated network, and nothing else anywhere.

use super::support::{Workspace, host, output, printed, subject};
use std::process::Command;

/// Opens `link` on `eth0`, and defines the functions that the scripts of the tests use.
const PRELUDE: &str = r#"
import ctypes, struct, time
from socket import *
link = socket(AF_PACKET, SOCK_RAW, htons(3))
link.bind(("eth0", 0))

def select(port, protocol=17, on=link):
    code = [(40, 0, 0, 12), (21, 0, 8, 0x800), (48, 0, 0, 23), (21, 0, 6, protocol), (40, 0, 0, 20),
            (69, 4, 0, 0x1FFF), (177, 0, 0, 14), (72, 0, 0, 16), (21, 0, 1, port),
            (6, 0, 0, 2**32 - 1), (6, 0, 0, 0)]
    program = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in code))
    on.setsockopt(SOL_SOCKET, 26, struct.pack("HP", len(code), ctypes.addressof(program)))

def frame(size, to="255.255.255.255", receiver="ffffffffffff", source="10.1.0.10", protocol=17):
    ip = struct.pack(">HHIBBH", 0x4500, 28 + size, 0, 64, protocol, 0) + inet_aton(source) + inet_aton(to)
    return bytes.fromhex(receiver + "020000000000 0800") + ip + struct.pack(">4H", 9, 9, 8 + size, 0) + bytes(size)
"#;

/// Returns a scenario whose host `a` runs `script`, followed by the hosts `others`.
fn with_script(script: &str, others: &str) -> Workspace {
    let keys = "command = '/usr/bin/python3', args = ['a.py'], files = ['a.py']";
    let folder = Workspace::new(&(host("a", keys) + others));
    folder.write("a.py", &format!("{PRELUDE}{script}\n"));
    folder
}

#[test]
#[ignore = "needs Python"]
fn a_packet_socket_receives_the_port_of_its_filter() {
    let script = "select(9); link.setsockopt(263, 8, 1)
while True:
    data, control, _, sender = link.recvmsg(99, 99)
    print(len(data), inet_ntoa(data[26:30]), *sender[:3], control[0][2][4])";
    let others =
        host("b", &subject("send 10.1.0.10 9 5")) + &host("c", &subject("send 10.1.0.10 8"));
    let lines = printed(&with_script(script, &others).run(1));
    assert_eq!(lines, [90, 150, 210].map(|at| format!("{at} 47 10.1.0.11 eth0 2048 0 47")));
}

#[test]
#[ignore = "needs Python"]
fn a_frame_is_a_unicast_only_if_its_receiver_has_the_address() {
    let script = "import os; select(8); time.sleep(1)
os.write(link.fileno(), frame(1, '10.1.0.11', '020000000001'))
link.send(frame(2, '10.1.0.11', '020000000002')); time.sleep(1)
link.sendto(frame(3), ('eth0', 0x800))";
    let others = ["b", "c"].map(|name| host(name, &subject("receive 0.0.0.0 9"))).concat();
    assert_eq!(
        printed(&with_script(script, &others).run(1)),
        ["31 received 1", "31 received 2", "31 received 2", "32 received 3", "32 received 3"]
    );
}

#[test]
#[ignore = "needs Python"]
fn other_uses_are_refused_by_name() {
    for (script, cause) in [
        ("socket(AF_PACKET, SOCK_DGRAM)", "a type other than SOCK_RAW"),
        ("socket(AF_PACKET, SOCK_RAW, htons(0x806))", "the EtherType 0x0806"),
        ("link.bind(('eth0', 0x86DD))", "the EtherType 0x86dd"),
        ("link.bind(('lo', 0))", "on the loopback interface"),
        ("link.recv(1)", "without a filter"),
        ("select(9, protocol=6)", "a packet filter other than"),
        ("select(9, on=socket())", "a socket other than a packet socket"),
        ("link.setsockopt(263, 1, bytes(16))", "the SOL_PACKET option 1"),
        ("link.send(frame(1, protocol=112))", "other than a whole UDP datagram"),
        ("import os; os.write(link.fileno(), b'short')", "other than a whole UDP datagram"),
        ("link.send(frame(1, source='0.0.0.0'))", "the foreign address 0.0.0.0"),
        ("socket(AF_PACKET, SOCK_RAW).send(frame(1))", "without choosing an interface"),
    ] {
        let folder = with_script(script, "");
        let text = output(1, &mut folder.command("run test.toml --allow-programs"));
        assert!(text.contains(cause), "{script}: {text}");
    }
}

#[test]
#[ignore = "needs Python, iproute2 and user namespaces"]
fn no_frame_reaches_a_real_interface() {
    // In the namespace, the script has the privilege to send, as its run without winstorm shows.
    const COUNT_FRAMES: &str = r#"
        ip link add eth0 type veth peer name eth1
        for name in eth0 eth1; do ip link set $name addrgenmode none || true; done 2>/dev/null
        for name in lo eth0 eth1; do ip link set $name up; done
        count() { awk '/:/ { sent += $11 } END { print sent }' /proc/net/dev; }
        "$0" run test.toml --allow-programs >/dev/null; count
        /usr/bin/python3 a.py; count"#;
    let script = "import os; select(8); time.sleep(1)
os.write(link.fileno(), frame(1)); link.send(frame(1)); link.sendto(frame(1), ('eth0', 0x800))";
    let arrive = "expect = [{ always = 'x', program_logged = { hosts = 'b', text = 'received', at_least = 3 } }]";
    let folder = with_script(script, &(host("b", &subject("receive 0.0.0.0 9")) + arrive));
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--net", "sh", "-ec", COUNT_FRAMES]);
    command.arg(env!("CARGO_BIN_EXE_winstorm")).current_dir(&folder.0);
    assert_eq!(output(0, &mut command), "0 3");
}
