"""A server process and minimal protocol clients, for tests that run in a private network namespace.

The clients share no code with winstorm. Sources: RFC 1002 section 4.2 and MS-WINSRA 2.2.
"""

import glob
import http.client
import itertools
import os
import signal
import socket
import struct
import subprocess
import time
from pathlib import Path

WINSTORM_WINS = os.path.abspath(os.environ["WINSTORM_WINS"])
# Seconds to wait for something that must happen. The limit detects hangs; it does not measure speed.
PATIENCE = float(os.environ.get("PATIENCE", 60))
METRICS_PORT = 9137
# The number of requests that a client sends before it waits for the responses.
WINDOW = 100
RETRANSMIT_SECONDS = 0.5
WACK = 7
# The functions that are marked with `case`, by name.
CASES = {}

_client_numbers = itertools.count()
_name_numbers = itertools.count()


def case(function):
    CASES[function.__name__.replace("_", "-")] = function
    return function


def run(command):
    subprocess.run(command.split(), check=True)


def wait_until(what, condition, patience=PATIENCE):
    deadline = time.monotonic() + patience
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.05)


def new_client():
    """Returns an unused loopback address. Using many addresses keeps the tests below the limits per client."""
    number = next(_client_numbers)
    return f"127.{1 + number // 62500}.{number // 250 % 250}.{1 + number % 250}"


def encode_name(name):
    return b"\x20" + bytes(65 + half for byte in name.ljust(16).encode() for half in divmod(byte, 16)) + b"\0"


def query_packet(name):
    """Returns a name query without its transaction ID."""
    return struct.pack(">5H", 0x0100, 1, 0, 0, 0) + encode_name(name) + struct.pack(">HH", 32, 1)


def registration_packet(name, address):
    """Returns a registration of a unique name without its transaction ID."""
    question = struct.pack(">5H", 0x2900, 1, 0, 0, 1) + encode_name(name) + struct.pack(">HH", 32, 1)
    return question + struct.pack(">HHHIHH", 0xC00C, 32, 1, 300000, 6, 0x6000) + socket.inet_aton(address)


def release_packet(name, address):
    """Returns a release of a unique name without its transaction ID."""
    return struct.pack(">H", 0x3000) + registration_packet(name, address)[2:]


def is_positive(response):
    return response[3] & 0x0F == 0


def udp_socket(address, port=0):
    udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    udp.bind((address, port))
    return udp


def message(handle, kind, body):
    """Returns a replication message with its length prefix."""
    return struct.pack(">4I", 12 + len(body), 0x7800, handle, kind) + body


START_REQUEST = message(0, 0, struct.pack(">IHH21x", 1, 2, 5))


def map_request(handle):
    return message(handle, 3, struct.pack(">I", 0))


def records_request(handle, owner):
    return message(handle, 3, struct.pack(">I4sQQI", 2, socket.inet_aton(owner), 1 << 40, 1, 1))


def read_message(stream):
    """Returns the type and the body of the next replication message."""
    def read(length):
        data = b""
        while len(data) < length:
            chunk = stream.recv(length - len(data))
            assert chunk, "the server closed the connection"
            data += chunk
        return data

    data = read(int.from_bytes(read(4), "big"))
    return int.from_bytes(data[8:12], "big"), data[12:]


def associate(stream):
    """Starts an association, and returns the server's handle."""
    stream.sendall(START_REQUEST)
    kind, body = read_message(stream)
    assert kind == 1, f"expected a start response, got message type {kind}"
    return int.from_bytes(body[:4], "big")


class Clock:
    """The clock of a server, shifted by libfaketime. With `monotonic`, the server's timers see the shifts too."""

    def __init__(self, monotonic=False):
        libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        assert libraries, "libfaketime is not installed (Debian: libfaketime)"
        self.environment = {
            "LD_PRELOAD": libraries[0],
            "FAKETIME_TIMESTAMP_FILE": os.path.abspath("clock"),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "0" if monotonic else "1",
        }
        self.set(0)

    def set(self, offset_seconds):
        Path("clock.new").write_text(f"{offset_seconds:+d}\n")
        os.replace("clock.new", "clock")


class Server:
    """A `winstorm-wins serve` process, and the registrations that it has acknowledged across restarts."""

    def __init__(self, *options, address="127.0.0.2", store="wins.redb", clock=None):
        self.address, self.store, self.clock = address, Path(store), clock
        self.journal = Path(f"{store}.journal")
        self.log = Path(f"{address}.log")
        self.options = ["--listen", address, "--store", store, "--name", f"WINS{address.split('.')[-1]}", *options]
        self.process = None
        # Maps each name to its address.
        self.acknowledged = {}

    def spawn(self, *options, output=None):
        """Starts the process without waiting for it. `output` replaces the log file."""
        environment = {**os.environ, **(self.clock.environment if self.clock else {})}
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                [WINSTORM_WINS, "serve", *self.options, *options],
                stdin=subprocess.DEVNULL, stdout=output or log, stderr=output or log, env=environment,
            )

    def try_start(self):
        """Starts the process, and returns whether it answers a query instead of exiting."""
        self.spawn()
        return bool(self.exchange([query_packet("PROBE")]))

    def start(self, *options, output=None):
        self.spawn(*options, output=output)
        self.resolve(["PROBE"])
        if self.clock:
            assert "faketime" in self.proc_file("maps"), "libfaketime needs a dynamically linked program"
        return self

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        status = self.process.wait(PATIENCE)
        assert status == 0, f"the server exited with status {status} after SIGTERM"

    def exchange(self, packets, client="127.0.0.1", patience=PATIENCE):
        """Sends requests, with retransmissions, and returns the final responses by the index of their request.

        The result is incomplete if the server exits or `patience` runs out.
        """
        responses, deadline = {}, time.monotonic() + patience
        with udp_socket(client) as udp:
            udp.settimeout(RETRANSMIT_SECONDS)
            # A connected socket fails at once, instead of timing out, while the server's port is closed.
            udp.connect((self.address, 137))
            while len(responses) < len(packets) and self.process.poll() is None and time.monotonic() < deadline:
                try:
                    for index, packet in enumerate(packets):
                        if index not in responses:
                            udp.send(index.to_bytes(2, "big") + packet)
                    while len(responses) < len(packets):
                        response = udp.recv(2048)
                        if response[2] >> 3 & 0x0F != WACK:
                            responses[int.from_bytes(response[:2], "big")] = response
                except OSError:
                    time.sleep(0.02)
        return responses

    def try_register(self, names=None, client=None, patience=PATIENCE):
        """Registers `names`, by default a window of new names, and returns whether all were acknowledged."""
        names = names or [f"N{next(_name_numbers)}" for _ in range(WINDOW)]
        client = client or new_client()
        responses = self.exchange([registration_packet(name, client) for name in names], client, patience)
        accepted = {names[index]: client for index, response in responses.items() if is_positive(response)}
        self.acknowledged.update(accepted)
        return len(accepted) == len(names)

    def register(self, count):
        """Registers at least `count` new names, all of which must be acknowledged."""
        for _ in range(0, count, WINDOW):
            assert self.try_register(), f"a registration was not acknowledged ({self.state()})"

    def resolve(self, names):
        """Returns the address of each name, or None for an unknown name. Every query must be answered."""
        addresses = []
        for start in range(0, len(names), WINDOW):
            window = names[start:start + WINDOW]
            responses = self.exchange([query_packet(name) for name in window])
            assert len(responses) == len(window), f"a query was not answered ({self.state()})"
            for _, response in sorted(responses.items()):
                addresses.append(socket.inet_ntoa(response[-4:]) if is_positive(response) else None)
        return addresses

    def check_names(self):
        """Checks that every acknowledged name resolves to its address."""
        names = list(self.acknowledged)
        lost = [name for name, address in zip(names, self.resolve(names)) if address != self.acknowledged[name]]
        assert not lost, f"{len(lost)} of {len(names)} acknowledged registrations are lost, such as {lost[0]}"

    def check_service(self):
        """Checks that the server accepts new names and has lost none."""
        self.register(WINDOW)
        self.check_names()

    def check_survived(self):
        """Checks that the server works, that its names outlast a crash, and that it then stops gracefully."""
        self.check_service()
        self.kill()
        self.start().check_names()
        self.stop()

    def check_pull(self, partner):
        """Checks that `partner` can pull the most recently acknowledged name."""
        command = [WINSTORM_WINS, "pull", "--server", self.address, "--from", partner]
        pull = subprocess.run(command, capture_output=True, text=True)
        assert pull.returncode == 0, f"the partner cannot pull: {pull.stderr}"
        assert next(reversed(self.acknowledged)) in pull.stdout, "the pull lacks the newest name"

    def admin(self, *arguments):
        """Runs `winstorm-wins admin`, and returns the finished process."""
        command = [WINSTORM_WINS, "admin", "--store", self.store, *arguments]
        return subprocess.run(command, capture_output=True, text=True)

    def connect(self, source, port=42):
        return socket.create_connection((self.address, port), PATIENCE, (source, 0))

    def http_status(self, path):
        connection = http.client.HTTPConnection(self.address, METRICS_PORT, timeout=PATIENCE)
        connection.request("GET", path)
        return connection.getresponse().status

    def peak_megabytes(self):
        """Returns the peak resident set size of the process."""
        return int(self.proc_file("status").split("VmHWM:")[1].split()[0]) // 1024

    def proc_file(self, name):
        return Path(f"/proc/{self.process.pid}/{name}").read_text()

    def state(self):
        status = self.process.poll()
        return "the server is running" if status is None else f"the server exited with status {status}"
