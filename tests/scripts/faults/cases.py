"""The fault injection cases, one function for each kind of fault.

Every case checks that no acknowledged registration is lost, and that queries are answered while the process is alive.
A case runs in an empty directory and has its own network, so all cases use the same addresses and file names.
"""

import contextlib
import os
import random
import signal
import socket
import struct
import subprocess
import threading
import time
from pathlib import Path

from harness import (
    METRICS_PORT, START_REQUEST, WINDOW, Clock, Server, associate, case, encode_name, map_request, new_client,
    query_packet, read_message, records_request, registration_packet, run, udp_socket, wait_until,
)

# The cases mostly wait, so several can share a core.
CONCURRENT_CASES = 4
LARGE_DATABASE = int(os.environ.get("NAMES", 30000))
MEMORY_GROWTH_MAX_MB = 64
PARTNER = "127.0.0.3"
METRICS = ("--metrics", f"127.0.0.2:{METRICS_PORT}")
MINUTE, DAY, YEAR = 60, 86400, 365 * 86400


def populated(*options, names=500, **settings):
    """Returns a running server that has acknowledged `names` registrations."""
    server = Server(*options, **settings).start()
    server.register(names)
    return server


# Crashes and signals


def kill_while_registering(server, seconds):
    threading.Timer(seconds, server.process.kill).start()
    while server.process.poll() is None:
        server.try_register()


@case
def kill_under_load():
    server = populated()
    for seconds in (0.02, 0.05, 0.11, 0.17, 0.29):
        kill_while_registering(server, seconds)
        server.start()
    server.check_survived()


@case
def kill_during_start():
    server = Server()
    # The first round interrupts the creation of the database, and the second round its recovery.
    for _ in range(2):
        for milliseconds in (1, 2, 3, 5, 8, 12, 20, 30, 50, 80):
            server.spawn()
            time.sleep(milliseconds / 1000)
            server.kill()
        server.start().register(2000)
        server.kill()
    server.start().check_survived()


@case
def kill_in_lazy_mode():
    """Lazy mode may lose the most recent registrations, but not those that were saved."""
    server = populated("--commit", "lazy")
    server.stop()
    saved = dict(server.acknowledged)
    for seconds in (0.1, 0.6):
        kill_while_registering(server.start(), seconds)
    server.acknowledged = saved
    server.start().check_service()
    server.stop()


@case
def kill_with_large_database():
    server = populated(names=LARGE_DATABASE)
    kill_while_registering(server, 0.1)
    server.start().check_survived()


@case
def sighup():
    statics = Path("lmhosts")
    statics.write_text("192.0.2.6 FIRST\n")
    server = populated("--static", "lmhosts")
    statics.write_text("192.0.2.6 FIRST\n192.0.2.7 SECOND\n")
    server.process.send_signal(signal.SIGHUP)
    wait_until("the static mappings are reloaded", lambda: server.resolve(["SECOND"]) == ["192.0.2.7"])
    server.process.send_signal(signal.SIGUSR2)
    server.check_survived()


# Clocks


def step_clock(offsets):
    clock = Clock()
    server = populated(clock=clock)
    for offset in offsets:
        clock.set(offset)
        server.check_service()
    server.stop()
    clock.set(min(offsets[-1], 0))
    server.start().check_survived()


@case
def clock_back():
    step_clock([-DAY, -YEAR, -10 * YEAR])


@case
def clock_forward():
    step_clock([DAY, 30 * DAY, YEAR])


@case
def frequent_restarts():
    """Scavenging is due every 20 minutes, and the server never runs for more than 15."""
    clock = Clock(monotonic=True)
    server = Server("--renewal", "40min", clock=clock).start()
    assert server.try_register(["ABANDONED"])
    del server.acknowledged["ABANDONED"]
    for minute in range(1, 151):
        clock.set(minute * MINUTE)
        assert server.try_register(["REFRESHED"], "127.0.0.9")
        if minute == 39:
            assert server.resolve(["ABANDONED"]) != [None], "a name expired before its renewal interval"
        if minute % 15 == 0:
            server.stop()
            server.start().check_names()
    assert server.resolve(["ABANDONED"]) == [None], "a name has not expired after 150 minutes"
    server.check_survived()


# Partners


def defend(name, address):
    """Answers the challenges for `name` at `address`, as the name's holder would."""
    udp = udp_socket(address, 137)
    record = encode_name(name) + struct.pack(">HHIHH", 32, 1, 300000, 6, 0x6000) + socket.inet_aton(address)

    def answer():
        while True:
            request, sender = udp.recvfrom(2048)
            if request[2] & 0xF8 == 0 and encode_name(name) in request:
                udp.sendto(request[:2] + struct.pack(">5H", 0x8500, 0, 1, 0, 0) + record, sender)

    threading.Thread(target=answer, daemon=True).start()


@case
def partition():
    """During a partition, one name moves to the other side and another name is registered on both sides."""
    first = Server("--partner", PARTNER, "--pull-interval", "2s").start()
    second = Server("--partner", first.address, "--pull-interval", "2s", address=PARTNER, store="second.redb").start()
    assert first.try_register(["MOVED"])
    wait_until("the name is replicated", lambda: second.resolve(["MOVED"]) != [None])

    # The rule for local addresses normally comes first, and would override the partition.
    run("ip rule add priority 100 lookup local")
    run("ip rule delete priority 0")
    rules = [f"priority 1 from {a.address} to {b.address} blackhole" for a, b in ((first, second), (second, first))]
    for rule in rules:
        run(f"ip rule add {rule}")
    # Each name needs a holder that answers challenges. Otherwise the servers may swap their records.
    holder, moved = new_client(), new_client()
    defend("CONTESTED", holder)
    defend("MOVED", moved)
    assert first.try_register(["CONTESTED"], holder) and second.try_register(["CONTESTED"])
    assert second.try_register(["MOVED"], moved)
    first.check_service()
    second.check_service()
    assert second.resolve([next(reversed(first.acknowledged))]) == [None], "the partition has no effect"
    for rule in rules:
        run(f"ip rule delete {rule}")

    expected = {**first.acknowledged, **second.acknowledged, "CONTESTED": holder}
    names, addresses = list(expected), list(expected.values())
    wait_until("the servers agree", lambda: first.resolve(names) == addresses == second.resolve(names))
    for server in (first, second):
        server.acknowledged = dict(expected)
        server.check_survived()


@case
def silent_partner():
    with socket.create_server((PARTNER, 42)):
        populated("--partner", PARTNER).check_survived()


@case
def slow_partner():
    server = populated("--partner", PARTNER)
    with server.connect(PARTNER) as stream:
        stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for byte in records_request(associate(stream), server.address):
            server.check_names()
            stream.sendall(bytes([byte]))
            time.sleep(0.05)
        server.check_service()
        _, body = read_message(stream)
        assert struct.unpack_from(">II", body) >= (3, 500), "the slow partner did not receive the records"
    server.check_survived()


@case
def half_close():
    server = populated("--partner", PARTNER)
    streams = []
    for length in (0, 2, 10, None):
        stream = server.connect(PARTNER)
        stream.sendall(map_request(associate(stream))[:length])
        stream.shutdown(socket.SHUT_WR)
        streams.append(stream)
        server.check_service()
    for stream in streams:
        # The server must close its side too; otherwise the read times out.
        with contextlib.suppress(ConnectionResetError):
            while stream.recv(4096):
                pass
    server.check_pull(PARTNER)
    server.check_survived()


@case
def partner_never_reads():
    server = populated("--partner", PARTNER, names=30000)
    idle = server.peak_megabytes()
    with server.connect(PARTNER) as stream:
        stream.sendall(records_request(associate(stream), server.address) * 150)
        server.check_service()
        check_memory(server, idle)
    server.check_pull(PARTNER)
    server.check_survived()


# Hostile peers


def check_memory(server, idle):
    growth = server.peak_megabytes() - idle
    assert growth < MEMORY_GROWTH_MAX_MB, f"the server's memory grew by {growth} MB"


def open_connections(server, source, count, port=42):
    """Opens up to `count` connections. The server may reset any of them."""
    streams = []
    for number in range(count):
        with contextlib.suppress(ConnectionError):
            streams.append(server.connect(source, port))
        # Let the server empty its listen queue.
        if number % 32 == 31:
            server.resolve(["PROBE"])
    return streams


def hold_idle_connections(addresses, count):
    server = populated("--partner", PARTNER)
    streams = [open_connections(server, new_client(), count) for _ in range(addresses)]
    server.check_service()
    server.check_pull(PARTNER)
    server.check_survived()
    del streams


@case
def idle_connections_from_one_address():
    hold_idle_connections(addresses=1, count=500)


@case
def idle_connections_from_many_addresses():
    hold_idle_connections(addresses=12, count=32)


@case
def idle_connections_to_metrics():
    server = populated(*METRICS)
    streams = open_connections(server, new_client(), 500, METRICS_PORT)
    server.check_service()
    assert server.http_status("/metrics") == 200
    server.check_survived()
    del streams


@case
def unfinished_messages():
    server = populated("--partner", PARTNER)
    idle = server.peak_megabytes()
    length = 16 << 20
    unfinished = struct.pack(">II", length, 0x7800) + bytes(length - 8)
    streams = []
    for prefix in (b"", START_REQUEST) * 4:
        for stream in open_connections(server, new_client(), 2):
            streams.append(stream)
            stream.settimeout(1)
            # The server may close the connection or stop reading.
            with contextlib.suppress(OSError):
                stream.sendall(prefix + unfinished)
    server.check_service()
    check_memory(server, idle)
    server.check_pull(PARTNER)
    server.check_survived()


@contextlib.contextmanager
def limited_logging(server):
    """Checks that the number of new log lines depends on the elapsed time, and not on the number of events."""
    start, before = time.monotonic(), server.log.read_bytes().count(b"\n")
    yield
    lines, seconds = server.log.read_bytes().count(b"\n") - before, time.monotonic() - start
    assert lines <= 30 + 5 * seconds, f"the server logged {lines} lines in {seconds:.0f} s"


@case
def malformed_packets():
    server, rng, client = populated(), random.Random(1), new_client()
    valid = [b"id" + query_packet("MALFORMED"), b"id" + registration_packet("MALFORMED", client)]
    with limited_logging(server), udp_socket(client) as udp:
        for _ in range(100):
            for _ in range(WINDOW):
                packet = bytearray(rng.choice(valid))
                packet[rng.randrange(len(packet))] = rng.randrange(256)
                truncated = packet[:rng.randrange(len(packet))]
                udp.sendto(rng.choice([packet, truncated, rng.randbytes(rng.randrange(600))]), (server.address, 137))
            server.resolve(["PROBE"])
    server.check_survived()


# Hooks and logs


def hook(script):
    path = Path("hook").absolute()
    path.write_text(f"#!/bin/sh\necho >> {path}.calls\n{script}\n")
    path.chmod(0o755)
    Path("hook.calls").touch()
    return "--on-change", path


def wait_for_hook_calls(count):
    wait_until(f"the hook has run {count} times", lambda: Path("hook.calls").stat().st_size >= count)


@case
def hook_hangs():
    server = populated(*hook("sleep 600"), names=5000)
    wait_for_hook_calls(1)
    server.check_service()
    server.stop()
    wait_until("the hook's child process has exited", lambda: not is_running(b"sleep\x00600\x00"))
    server.start().check_survived()


def is_running(command_line):
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            if path.read_bytes() == command_line:
                return True
    return False


@case
def hook_fails():
    server = Server(*hook("echo 'no route to the DNS server' >&2; exit 1")).start()
    with limited_logging(server):
        server.register(300)
        wait_for_hook_calls(300)
    wait_until("the hook's error is logged", lambda: "no route to the DNS server" in server.log.read_text())
    server.check_survived()


@case
def log_closed_or_full():
    server = Server("--verbose").start(output=subprocess.PIPE)
    server.process.stdout.close()
    server.process.stderr.close()
    server.check_service()
    server.stop()
    with open("/dev/full", "w") as full:
        server.start(output=full).check_survived()


@case
def log_not_read():
    server = Server("--verbose").start(output=subprocess.PIPE)
    server.register(5000)
    server.check_names()
    server.stop()
    server.start().check_survived()


# Storage


def overwrite_start(path):
    with path.open("r+b") as file:
        file.write(b"\xa5" * 4096)


def check_refusal(server, reason):
    assert (server.process.poll() or 0) > 0, f"expected an error exit, but {server.state()}"
    assert reason in server.log.read_text(), f"the error message does not mention {reason}"


@case
def disk_full():
    os.mkdir("disk")
    run("mount -t tmpfs -o size=32m none disk")
    server = populated(*METRICS, store="disk/wins.redb")
    filler, space = Path("disk/filler"), os.statvfs("disk")
    filler.write_bytes(bytes(space.f_bavail * space.f_frsize))

    # The files may have unused space, so some registrations can still succeed.
    def is_unhealthy():
        while server.try_register(patience=2):
            pass
        server.resolve(["PROBE"])
        return server.http_status("/health") == 503

    wait_until("the server reports that it is unhealthy", is_unhealthy)
    server.check_names()
    server.kill()
    server.start().check_names()
    server.try_register(patience=2)
    filler.unlink()
    wait_until("registrations succeed again", lambda: server.try_register(patience=2))
    wait_until("the server reports that it is healthy", lambda: server.http_status("/health") == 200)
    server.check_survived()


@case
def database_damaged():
    """The backup lacks the newest names, so the server must recover them from the journal."""
    server = populated("--backup", "backup", names=3000)
    server.stop()
    server.start().register(300)
    server.kill()
    overwrite_start(server.store)
    server.start().check_survived()


@case
def database_missing():
    server = populated("--backup", "backup")
    server.stop()
    server.store.unlink()
    server.journal.unlink(missing_ok=True)
    if not server.try_start():
        check_refusal(server, "--restored")
        server.start("--restored")
    server.check_survived()


@case
def journal_missing_or_damaged():
    """The server must refuse to start without the names in the journal, and must leave the database usable."""
    server = Server().start()
    for damage in (Path.unlink, overwrite_start):
        # Intact commits must follow the damage. A damaged last commit looks like one that was never acknowledged.
        server.register(3000)
        server.kill()
        journal = server.journal.read_bytes()
        damage(server.journal)
        server.log.write_text("")
        if not server.try_start():
            check_refusal(server, "journal")
            server.journal.write_bytes(journal)
            server.start()
        server.check_names()
    server.check_survived()
