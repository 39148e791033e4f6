"""A small NetBIOS name server (RFC 1002) for winstorm's JSON lines interface.

The server has one deliberate bug, which chapter 9 of the tutorial finds.
"""

import json
import os
import struct
import sys

PORT, TTL_SECONDS, DATABASE = 137, 6 * 3600, "names.json"
QUERY, REGISTRATION, RELEASE, REFRESHES = 0, 5, 6, (8, 9, 15)
OK, NAME_ERROR, NAME_ACTIVE = 0, 3, 6

# Maps each encoded name to its flags and address (in hexadecimal), and the time at which it expires.
names = json.load(open(DATABASE)) if os.path.exists(DATABASE) else {}


def save(reply):
    with open(DATABASE, "w") as file:
        json.dump(names, file)
    reply["flush"] = True


def log(action, name):
    text = bytes((ord(high) - 65) << 4 | ord(low) - 65 for high, low in zip(name[::2], name[1::2]))
    print(f"{action} {text[:15].decode('latin-1').strip()}<{text[15]:02X}>", file=sys.stderr)


def response(request, opcode, result, entry):
    header = request[:2] + struct.pack("!5H", 0x8580 | opcode << 11 | result, 0, 1, 0, 0)
    return header + request[12:50] + struct.pack("!IH", TTL_SECONDS, len(entry) // 2) + bytes.fromhex(entry)


def handle(request, now, reply):
    """Returns the response to a request, or None if it needs none."""
    is_response_or_broadcast = len(request) < 50 or request[2] & 0x80 or request[3] & 0x10
    if is_response_or_broadcast or not all(65 <= byte <= 80 for byte in request[13:45]):
        return None
    opcode, name, entry = request[2] >> 3, request[13:45].decode(), request[-6:].hex()
    holder = names[name]["entry"] if name in names else None
    if opcode == QUERY:
        return response(request, QUERY, OK if holder else NAME_ERROR, holder or "")
    if opcode == RELEASE:
        if holder == entry:
            del names[name]
            log("released", name)
        return response(request, RELEASE, OK, entry)
    if opcode != REGISTRATION and opcode not in REFRESHES:
        return None
    if holder not in (None, entry):
        return response(request, REGISTRATION, NAME_ACTIVE, entry)
    is_group = request[-6] & 0x80
    if not is_group:
        names[name] = {"entry": entry, "expires": now + TTL_SECONDS * 1_000_000}
        log("registered", name)
        save(reply)
    return response(request, REGISTRATION, OK, entry)


for line in sys.stdin:
    event = json.loads(line)
    reply, now = {"turn": event["turn"]}, event["wall_us"]
    for name in [name for name in names if names[name]["expires"] <= now]:
        del names[name]
        log("expired", name)
    if event["type"] == "boot":
        reply["listen"] = [PORT]
        print(f"loaded {len(names)} names", file=sys.stderr)
    elif event["type"] == "datagram":
        answer = handle(bytes.fromhex(event["data"]), now, reply)
        if answer:
            reply["send"] = [{"from_port": PORT, "to": event["from"], "data": answer.hex()}]
    elif event["type"] == "stop":
        save(reply)
    if names:
        reply["deadline_us"] = event["time_us"] + min(it["expires"] for it in names.values()) - now
    print(json.dumps(reply), flush=True)
