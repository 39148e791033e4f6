"""Pulls that take minutes: large databases, a slow line, and partners that never finish a response.

A case runs in an empty directory and has its own network, so all cases use the same addresses and file names.
The failures that need no waiting are tested in src/tools/wins/tests/integration/daemon/pulls.rs.
"""

import contextlib
import json
import os
import re
import signal
import socket
import struct
import subprocess
import threading
import time
from pathlib import Path

from harness import (
    PATIENCE, WINDOW, WINSTORM_WINS, Server, case, is_positive, message, query_packet, read_message, release_packet,
    run, udp_socket, wait_until,
)

# All cases run at once, because the longest ones only wait.
CONCURRENT_CASES = 8
# long-pulls.sh gives Samba its address.
SENDER, PULLER, SAMBA = "127.0.0.2", "127.0.0.3", "127.0.0.4"
# Seconds to wait for the end of a pull. The limit detects hangs; it does not measure speed.
PULL_PATIENCE = 240 + PATIENCE
# A record takes 48 bytes, so 16 MiB hold about 349,000.
TOO_MANY_RECORDS = 400_000
MEMORY_GROWTH_MAX_MB = 16
REFUSAL = "refused a request for records that exceed the 16 MiB of one response"
SPLIT = "in parts, as they may not fit in one response"


class Samba(Server):
    """The WINS server of a Samba domain controller, which pulls from SENDER every few seconds."""

    def __init__(self):
        super().__init__(address=SAMBA)

    def spawn(self, output=None):
        # The settings name the original folder, so this case's copy is mounted over it. The copy is in memory,
        # because Samba would wait for the disk after each record.
        domain = os.environ["SAMBA_DOMAIN"]
        os.mkdir("dc")
        run("mount -t tmpfs none dc")
        run(f"cp -a {domain}/. dc")
        run(f"mount --bind dc {domain}")
        with open("dc/smb.conf", "a") as settings:
            settings.write(f"wins support = yes\nwinsdb:local_owner = {SAMBA}\nwreplsrv:periodic_interval = 1\n")
        partner = (
            f"dn: CN=SENDER,CN=PARTNERS\nobjectClass: wreplPartner\naddress: {SENDER}\nourAddress: {SAMBA}\n"
            "pullInterval: 5\npullRetryInterval: 5\ntype: 0x3\n"
        )
        ldbadd = ["ldbadd", "-H", "dc/private/wins_config.ldb"]
        subprocess.run(ldbadd, input=partner, text=True, stdout=subprocess.DEVNULL, check=True)
        command = ["samba", "-s", f"{domain}/smb.conf", "-i", "-M", "single", "--no-process-group"]
        with self.log.open("a") as log:
            # Samba exits when its standard input ends.
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=log, stderr=log)

    def wait_for(self, name):
        # Samba answers no query while it stores a response.
        def is_known():
            responses = self.exchange([query_packet(name)])
            assert self.process.poll() is None, self.state()
            return any(map(is_positive, responses.values()))

        wait_until(f"Samba knows {name}", is_known, PULL_PATIENCE)


class Prober(threading.Thread):
    """A client that queries a server during a `with` block. Each query is sent once, and must be answered."""

    def __init__(self, server):
        super().__init__()
        self.address, self.done = server.address, threading.Event()
        self.sent, self.waits = 0, []

    def run(self):
        with udp_socket("127.0.0.1") as udp:
            udp.settimeout(PATIENCE)
            while not self.done.wait(0.01):
                start = time.monotonic()
                self.sent += 1
                udp.sendto(b"\0\1" + query_packet("PROBE"), (self.address, 137))
                udp.recv(2048)
                self.waits.append(time.monotonic() - start)

    def __enter__(self):
        self.start()

    def __exit__(self, *error):
        self.done.set()
        self.join()
        assert 0 < self.sent == len(self.waits), f"{self.address} left a query unanswered"
        print(f"  {self.address} answered {self.sent} queries; the longest wait was {max(self.waits) * 1000:.0f} ms")


def start_sender(partner, names):
    # Without notifications, each pull of a case is one that the case has started.
    server = Server("--partner", partner, "--push-after", "never", "--commit", "lazy", address=SENDER).start()
    server.register(names)
    return server


def start_puller():
    return Server("--partner", SENDER, "--push-after", "never", address=PULLER, store="puller.redb").start()


def start_pull_command():
    """Starts `winstorm-wins pull`. Its output goes to files, because nothing reads it meanwhile."""
    command = [WINSTORM_WINS, "pull", "--server", SENDER, "--from", PULLER]
    with open("pulled", "w") as output, open("pull.log", "w") as log:
        return subprocess.Popen(command, stdout=output, stderr=log)


def check_pulled(command, sender):
    """Checks that `winstorm-wins pull` succeeds, and prints every name of `sender` once."""
    assert command.wait(PULL_PATIENCE) == 0, "`winstorm-wins pull` failed"
    names = re.findall(r"^  (N\d+)<20>", Path("pulled").read_text(), re.MULTILINE)
    assert sorted(names) == sorted(sender.acknowledged), f"{len(names)} of {len(sender.acknowledged)} names were pulled"


def check_replicas(server, sender):
    server.acknowledged = sender.acknowledged
    server.check_names()


def log_lines(server, text):
    return [line for line in server.log.read_text().splitlines() if text in line]


def warnings(server):
    return log_lines(server, "WARN") + log_lines(server, "ERROR")


def wait_for_pull(puller):
    """Waits until a pull has succeeded. No pull may fail meanwhile."""
    failures = log_lines(puller, "a pull failed")

    def has_succeeded():
        assert log_lines(puller, "a pull failed") == failures, "a pull failed"
        time.sleep(0.5)
        return json.loads(puller.admin("partners", "--format", "json").stdout)["partners"][0]["state"] == "ok"

    wait_until("the pull has finished", has_succeeded, PULL_PATIENCE)


# Large databases


@case
def samba_pulls_50000_records():
    sender = start_sender(SAMBA, 50_000)
    samba = Samba().start()
    samba.wait_for(next(iter(sender.acknowledged)))
    # A name that comes with a later pull shows that Samba considers the first one complete.
    sender.register(WINDOW)
    samba.wait_for(next(reversed(sender.acknowledged)))
    check_replicas(samba, sender)


@case
def too_large_for_one_response():
    sender = start_sender(PULLER, TOO_MANY_RECORDS)
    with Prober(sender):
        puller = start_puller()
        with Prober(puller):
            wait_for_pull(puller)
    check_replicas(puller, sender)
    assert len(log_lines(sender, REFUSAL)) == 1, "the sender must log its refusal"
    assert len(log_lines(puller, SPLIT)) == 1, "the puller must log that it asks for parts"
    assert puller.admin("status").returncode == 0, "the puller is unhealthy"

    check_pulled(start_pull_command(), sender)
    assert len(log_lines(sender, REFUSAL)) == 2, "the sender must log its refusal"
    assert SPLIT in Path("pull.log").read_text(), "`winstorm-wins pull` must say that it asks for parts"


@case
def too_large_for_samba():
    """Samba never asks for parts, so it must get nothing rather than a part that it takes for the whole."""
    sender = start_sender(SAMBA, TOO_MANY_RECORDS)
    names = list(sender.acknowledged)
    sample = names[::1000] + names[-1:]
    with Prober(sender):
        samba = Samba().start()
        wait_until("Samba's request is refused repeatedly", lambda: len(log_lines(sender, REFUSAL)) >= 3)
    assert not any(samba.resolve(sample)), "Samba has a part of the records"

    # Released records are not replicated. Once the others fit, Samba must get them all, down to the oldest.
    kept = {name: sender.acknowledged[name] for name in sample}
    # Otherwise Samba would pull as soon as 349,000 are left, and spend minutes on storing them.
    samba.process.send_signal(signal.SIGSTOP)
    for start in range(0, len(names), WINDOW):
        client = sender.acknowledged[names[start]]
        packets = [release_packet(name, client) for name in names[start:start + WINDOW] if name not in kept]
        assert len(sender.exchange(packets, client)) == len(packets), "a release was not answered"
    samba.process.send_signal(signal.SIGCONT)
    sender.acknowledged = kept
    samba.wait_for(names[-1])
    check_replicas(samba, sender)


# A slow line


@contextlib.contextmanager
def slow_line():
    """Limits the network to 32 kbit/s, at which 11,000 records take at least 132 s."""
    run("ip link set lo mtu 1500")
    run("tc qdisc add dev lo root tbf rate 32kbit burst 2kb limit 32kb")
    start = time.monotonic()
    yield
    seconds = time.monotonic() - start
    run("tc qdisc del dev lo root")
    assert seconds > 120, f"the line is too fast for this test: the pull took {seconds:.0f} s"
    print(f"  the pull took {seconds:.0f} s")


@case
def server_pulls_over_a_slow_line():
    sender = start_sender(PULLER, 11_000)
    # The sender's own first pull has failed, because its partner was not running yet.
    earlier = warnings(sender)
    with slow_line():
        puller = start_puller()
        wait_for_pull(puller)
    check_replicas(puller, sender)
    assert warnings(sender) == earlier, "the sender's log has a warning"
    assert warnings(puller) == log_lines(puller, "created the new, empty database"), "the puller's log has a warning"


@case
def command_pulls_over_a_slow_line():
    sender = start_sender(PULLER, 11_000)
    earlier = warnings(sender)
    with slow_line():
        check_pulled(start_pull_command(), sender)
    assert warnings(sender) == earlier, "the log has a warning"


# Partners that never finish a response


class BadPartner:
    """A partner at SENDER that announces 1,000 versions, and calls `respond(stream, handle)` when asked for them."""

    def __init__(self, respond):
        self.respond = respond
        self.listener = socket.create_server((SENDER, 42))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=[self.listener.accept()[0]], daemon=True).start()

    def serve(self, stream):
        # `read_message` asserts that the connection is open.
        with stream, contextlib.suppress(OSError, AssertionError):
            handle = int.from_bytes(read_message(stream)[1][:4], "big")
            stream.sendall(message(handle, 1, struct.pack(">IHH21x", 1, 2, 5)))
            while (request := read_message(stream))[0] == 3:
                opcode = request[1][3]
                if opcode == 0:
                    owners = struct.pack(">II4sQQI4x", 1, 1, socket.inet_aton(SENDER), 1000, 1, 1)
                    stream.sendall(message(handle, 3, owners))
                elif opcode == 2:
                    self.respond(stream, handle)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def response_start(handle, length):
    """Returns the first 24 bytes of a response of `length` bytes with 1,000 records."""
    return struct.pack(">6I", length, 0x7800, handle, 3, 3, 1000)


def check_gives_up(respond, cause, command_cause):
    """Checks that pulls fail with `cause`, a regular expression, and that the server recovers from it."""
    partner = BadPartner(respond)
    command = start_pull_command()
    puller = start_puller()
    megabytes = puller.peak_megabytes()
    with Prober(puller):
        for count in (1, 2):
            wait_until("a pull fails", lambda: len(log_lines(puller, "a pull failed")) == count, PULL_PATIENCE)
            failure = log_lines(puller, "a pull failed")[-1]
            assert re.search(f"a pull failed: {cause}", failure), f"the log gives another cause: {failure}"
            if count == 1:
                assert puller.admin("status").returncode == 0, "one failed pull made the server unhealthy"
                puller.admin("pull")
        puller.check_service()
    status = puller.admin("status")
    problem = f"the last 2 pulls from {SENDER} have failed: {cause}"
    assert status.returncode == 1 and re.search(problem, status.stdout), f"the status is wrong:\n{status.stdout}"
    growth = puller.peak_megabytes() - megabytes
    assert growth <= MEMORY_GROWTH_MAX_MB, f"the server has grown by {growth} MB"
    assert command.wait(PATIENCE) == 4, "`winstorm-wins pull` must fail"
    assert re.search(command_cause, Path("pull.log").read_text()), "`winstorm-wins pull` gives another cause"

    partner.close()
    sender = start_sender(PULLER, WINDOW)
    puller.admin("pull")
    wait_for_pull(puller)
    check_replicas(puller, sender)
    assert puller.admin("status").returncode == 0, "the server is still unhealthy after a good pull"


@case
def partner_sends_a_byte_every_50_s():
    def respond(stream, handle):
        stream.sendall(response_start(handle, 48_020))
        while True:
            time.sleep(50)
            stream.sendall(b"\0")

    check_gives_up(respond, r"the response fell below the minimum rate after 2\d bytes", "less than 125 bytes a second")


@case
def partner_falls_silent():
    def respond(stream, handle):
        stream.sendall(response_start(handle, 48_020).ljust(20_000, b"\0"))

    cause = r"the connection was silent for 6\d s after 20,000 bytes"
    check_gives_up(respond, cause, "was silent for .* after 20,?000 bytes")


@case
def partner_announces_an_endless_response():
    def respond(stream, handle):
        stream.sendall(response_start(handle, 0xFFFF_FFFF))
        while True:
            stream.sendall(bytes(1 << 20))

    cause = "a response of 4,294,967,295 bytes exceeds the limit of 16 MiB"
    check_gives_up(respond, cause, cause)
