"""Storms of registrations, sent to a server whose disk is slow. No request is repeated, so a name that the server
acknowledges and then discards stays lost.
"""

import select
import socket
import subprocess
from pathlib import Path

from harness import WACK, Server, case, is_positive, new_client, registration_packet, udp_socket, wait_until

CONCURRENT_CASES = 1
NAMES = 20000
# More than the 5,000 waiting responses at which Windows would begin its burst handling at the latest.
IN_FLIGHT = 12000
# Seconds without a response after which the requests in flight count as dropped.
SILENCE = 2
# Lets root exceed the system's limit on a receive buffer. Python has no name for it.
SO_RCVBUFFORCE = 33


def slow_down_disk(server: Server, seconds: float) -> None:
    """Delays every sync of the server's process, and returns once that has been seen to work."""
    trace = Path(f"syncs-{server.process.pid}")
    delay = f"inject=fsync,fdatasync:delay_enter={int(seconds * 1e6)}"
    subprocess.Popen(
        ["strace", "-qq", "-f", "-o", trace, "-e", "trace=fsync,fdatasync", "-e", delay, "-p", str(server.process.pid)]
    )
    wait_until("a sync is delayed", lambda: server.try_register() and trace.exists() and "DELAYED" in trace.read_text())


def storm(server: Server) -> int:
    """Registers NAMES names, notes those that are acknowledged, and returns their number."""
    client = new_client()
    packets = [number.to_bytes(2, "big") + registration_packet(f"S{number}", client) for number in range(NAMES)]
    sent = settled = acknowledged = 0
    with udp_socket(client) as udp:
        udp.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
        while settled < NAMES:
            while sent < min(NAMES, settled + IN_FLIGHT):
                udp.sendto(packets[sent], (server.address, 137))
                sent += 1
            if not select.select([udp], [], [], SILENCE)[0]:
                settled = sent
                continue
            response = udp.recv(2048)
            if response[2] >> 3 & 0x0F == WACK:
                continue
            settled += 1
            if is_positive(response):
                server.acknowledged[f"S{int.from_bytes(response[:2], 'big')}"] = client
                acknowledged += 1
    return acknowledged


def check_storm(store: str, *options: str) -> None:
    """Checks that every name that is acknowledged during a storm is stored."""
    server = Server(*options, store=store).start()
    slow_down_disk(server, 0.2)
    acknowledged = storm(server)
    print(f"{acknowledged} of {NAMES} names were acknowledged")
    assert acknowledged > 0, "the storm has examined nothing"
    if "lazy" in options:
        server.stop()
    else:
        server.kill()
    server.start().check_names()
    server.stop()


@case
def ten_storms() -> None:
    for number in range(10):
        check_storm(f"wins-{number}.redb")


@case
def short_queue() -> None:
    for commit in ("strict", "lazy"):
        check_storm(f"{commit}.redb", "--burst-queue", "50", "--commit", commit)


@case
def stalled_disk() -> None:
    """In both modes, --burst-queue limits what waits for a disk that has stalled."""
    for commit in ("strict", "lazy"):
        server = Server("--burst-queue", "50", "--commit", commit, store=f"{commit}.redb").start()
        slow_down_disk(server, 1)
        drops = server.log.read_text().count("--burst-queue")

        def has_dropped() -> bool:
            server.try_register(patience=0.1)
            return server.log.read_text().count("--burst-queue") > drops

        wait_until("a request is dropped", has_dropped)
        server.stop()
        server.start().check_names()
        server.stop()
