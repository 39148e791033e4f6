#!/usr/bin/env bash
# python-tds 1.17.1: `login_timeout` is exceeded by half if the server's name has two silent addresses.
#
# The documentation of `connect` calls `login_timeout` the timeout for connection and login. The driver splits
# it into rounds of 1.2, 2.4 and 4.8 s and a remainder, but every address may use a round's whole time. The
# driver then books only one round's time as spent, and so starts a further round when the timeout has already
# passed.
#
# Seen 2027-01-01 with Python 3.11, and the default timeout of 15 s:
#   one.example: TimeoutError after 15 s
#   two.example: TimeoutError after 23 s
# This script exits with 1 if that is no longer so. It needs root, for a private /etc/hosts.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --mount "$0" inside
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/env"
"$folder/env/bin/pip" install --quiet --disable-pip-version-check python-tds==1.17.1
printf '127.0.0.2 one.example two.example\n127.0.0.3 two.example\n' > "$folder/hosts"
mount --bind "$folder/hosts" /etc/hosts
"$folder/env/bin/python" - <<'PYTHON'
import logging
import socket
import sys
import time

import pytds

logging.disable()
# Linux ignores connection requests while a listener's queue is full.
first = socket.create_server(("127.0.0.2", 0), backlog=0)
port = first.getsockname()[1]
second = socket.create_server(("127.0.0.3", port), backlog=0)
queued = [socket.create_connection(listener.getsockname()) for listener in (first, second)]

took = {}
for name in "one.example", "two.example":
    start = time.monotonic()
    try:
        pytds.connect(name, port=port, user="user", password="unused")
    except TimeoutError:
        took[name] = time.monotonic() - start
        print(f"{name}: TimeoutError after {took[name]:.0f} s")
sys.exit(0 if took["one.example"] < 17 and took["two.example"] > 21 else 1)
PYTHON
