"""Stand-ins for SQL Server (MS-TDS) and for an authoritative DNS server (RFC 1035).

The SQL server accepts every login, offers neither encryption nor session recovery, and knows one query.
"""

import socket
import struct
import threading

# Types of TDS packets (MS-TDS 2.2.3.1.1).
RESPONSE, ATTENTION, TRANSACTION, LOGIN, PRELOGIN = 4, 6, 14, 16, 18
HEADER = struct.Struct(">BBHHBB")
LAST_PACKET = 1
# Bits of the status of a DONE token.
DONE_COUNT, DONE_ATTENTION = 0x10, 0x20
# Types of ENVCHANGE tokens.
DATABASE, PACKET_SIZE, COLLATION, BEGIN_TRANSACTION = 1, 4, 7, 8
TDS_7_2 = 0x72000000


class SqlServer:
    """Serves the connections of a bound TCP socket, each in a thread."""

    def __init__(self, listener):
        self.listener = listener
        self.connections = []

    def start(self):
        self.listener.listen()
        threading.Thread(target=self.accept, daemon=True).start()

    def stop(self):
        """Refuses new connections, and resets the open ones."""
        self.listener.shutdown(socket.SHUT_RDWR)
        for connection in self.connections:
            try:
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                # This wakes the connection's thread, which closes the socket. No FIN is sent.
                connection.shutdown(socket.SHUT_RD)
            except OSError:
                pass  # The client has already closed this connection.

    def accept(self):
        while True:
            try:
                connection, _ = self.listener.accept()
            except OSError:
                return
            self.connections.append(connection)
            threading.Thread(target=Session(connection).serve, daemon=True).start()


class Session:
    """One connection of a SQL client."""

    def __init__(self, connection):
        self.connection = connection
        self.version = 0

    def serve(self):
        with self.connection:
            try:
                while True:
                    response = self.respond(*self.read_message())
                    header = HEADER.pack(RESPONSE, LAST_PACKET, HEADER.size + len(response), 51, 1, 0)
                    self.connection.sendall(header + response)
            except (OSError, EOFError):
                pass

    def read_message(self):
        body = b""
        while True:
            kind, status, length, *_ = HEADER.unpack(self.read(HEADER.size))
            body += self.read(length - HEADER.size)
            if status & LAST_PACKET:
                return kind, body

    def read(self, count):
        data = self.connection.recv(count, socket.MSG_WAITALL) if count else b""
        if len(data) < count:
            raise EOFError
        return data

    def respond(self, kind, body):
        if kind == PRELOGIN:
            # Two options with their offsets and lengths: version 16.0, and "encryption not supported".
            return struct.pack(">BHHBHHB", 0, 11, 6, 1, 17, 1, 0xFF) + bytes([16, 0, 16, 0, 0, 0, 2])
        if kind == LOGIN:
            (self.version,) = struct.unpack_from("<I", body, 4)
            return self.accept_login()
        if kind == ATTENTION:
            return self.done(DONE_ATTENTION)
        if kind == TRANSACTION:
            return token(0xE3, bytes([BEGIN_TRANSACTION, 8]) + b"\1" * 8 + b"\0") + self.done()
        # Some drivers send a SELECT of their own after the login, and accept any number as its result.
        if "SELECT".encode("utf-16-le") in body.upper():
            return self.one_row()
        return self.done()

    def accept_login(self):
        latin1_general = bytes([5, 0x09, 0x04, 0xD0, 0x00, 0x34])
        product = text("Microsoft SQL Server") + bytes([16, 0, 16, 0])
        return (
            token(0xE3, bytes([DATABASE]) + text("master") + text("master"))
            + token(0xE3, bytes([COLLATION]) + latin1_general + b"\0")
            + token(0xAD, struct.pack(">BI", 1, self.version) + product)
            + token(0xE3, bytes([PACKET_SIZE]) + text("4096") + text("4096"))
            + self.done()
        )

    def one_row(self):
        """Returns a result with one unnamed INT column, and one row that holds 1."""
        user_type = bytes(4 if self.version >= TDS_7_2 else 2)
        columns = struct.pack("<BH", 0x81, 1) + user_type + struct.pack("<HB", 0, 0x38) + text("")
        return columns + struct.pack("<Bi", 0xD1, 1) + self.done(DONE_COUNT, rows=1)

    def done(self, status=0, rows=0):
        layout = "<BHHQ" if self.version >= TDS_7_2 else "<BHHI"
        return struct.pack(layout, 0xFD, status, 0xC1 if rows else 0, rows)


def token(kind, data):
    return struct.pack("<BH", kind, len(data)) + data


def text(string):
    return bytes([len(string)]) + string.encode("utf-16-le")


class DnsServer:
    """Answers every query for A records with `addresses`, and other queries with no record."""

    def __init__(self, address, addresses, ttl, round_robin):
        self.addresses = addresses
        self.ttl = ttl
        self.round_robin = round_robin
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((address, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, client = self.socket.recvfrom(4096)
            # A question is a name that ends with a zero, a type and a class.
            question = query[12 : query.index(0, 12) + 5]
            addresses = self.addresses if question[-4:-2] == b"\0\1" else []
            response = query[:2] + struct.pack(">5H", 0x8580, 1, len(addresses), 0, 0) + question
            for address in addresses:
                response += struct.pack(">HHHIH", 0xC00C, 1, 1, self.ttl, 4) + socket.inet_aton(address)
            self.socket.sendto(response, client)
            if self.round_robin and addresses:
                self.addresses = addresses[1:] + addresses[:1]
