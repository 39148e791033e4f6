"""Asks DHCP servers for leases at given times, and prints what their packets say.

Each argument is SECOND,CLIENT,SERVER: the time since the start of the run, a number for the client's hardware
address, and the address of the server.
"""

import socket
import struct
import sys
import time

DISCOVER, REQUEST = 1, 3
REQUESTED_ADDRESS, LEASE_TIME, MESSAGE_TYPE, SERVER_ID, END = 50, 51, 53, 54, 255
# Both servers of a pair answer a client that has been trying for this many seconds.
SECS = 10

link = socket.socket(type=socket.SOCK_DGRAM)
link.bind(("", 68))
link.settimeout(2)


def ask(client, server, kind, options):
    """Returns the address and the options of the server's answer."""
    packet = struct.pack(">4BIHH16x16s192x4B", 1, 1, 6, 0, client, SECS, 0, bytes([6, client]), 99, 130, 83, 99)
    for code, value in {MESSAGE_TYPE: bytes([kind]), **options}.items():
        packet += bytes([code, len(value)]) + value
    link.sendto(packet + bytes([END]), (server, 67))
    answer = link.recv(1500)
    found, rest = {}, answer[240:]
    while rest[0] != END:
        found[rest[0]], rest = rest[2 : 2 + rest[1]], rest[2 + rest[1] :]
    return answer[16:20], found


addresses = {}
for argument in sys.argv[1:]:
    second, client, server = argument.split(",")
    client = int(client)
    time.sleep(int(second) - time.monotonic())
    try:
        selected = {}
        if client not in addresses:
            addresses[client], offer = ask(client, server, DISCOVER, {})
            selected = {SERVER_ID: offer[SERVER_ID]}
        address, options = ask(client, server, REQUEST, {REQUESTED_ADDRESS: addresses[client], **selected})
        if LEASE_TIME in options:
            print("answer:", int.from_bytes(options[LEASE_TIME], "big"), socket.inet_ntoa(address))
        else:
            print("answer: refused")
    except TimeoutError:
        print("answer: none")
