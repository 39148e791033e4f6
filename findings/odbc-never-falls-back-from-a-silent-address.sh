#!/usr/bin/env bash
# ODBC Driver 18.6 for SQL Server on Linux (in mssql-python 1.19.0): a silent first address uses up the whole
# login timeout.
#
# The listener of an availability group in two subnets has two addresses, of which one is offline. Microsoft's
# page "Using Transparent Network IP Resolution with the ODBC Driver" says that by default the driver gives
# the first address a short time, and then tries all addresses at once. This driver does so only after the
# first attempt has ended in an error. If the first address is silent, the driver never contacts the second,
# unless MultiSubnetFailover is set.
#
# Seen 2027-01-01 on Debian 12, with the default login timeout of 15 s:
#   first refuses, default: second address contacted
#   first is silent, default: second address not contacted
#   first is silent, MultiSubnetFailover: second address contacted
# This script exits with 1 if that is no longer so. It needs libltdl7, and root for a private /etc/hosts.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --mount "$0" inside
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder/env"
"$folder/env/bin/pip" install --quiet --disable-pip-version-check \
    mssql-python==1.19.0 mssql-python-odbc==18.6.2.2
printf '127.0.0.2 sales.example\n127.0.0.3 sales.example\n' > "$folder/hosts"
mount --bind "$folder/hosts" /etc/hosts
"$folder/env/bin/python" - <<'PYTHON'
import select
import socket
import sys

import mssql_python

order = [entry[4][0] for entry in socket.getaddrinfo("sales.example", 1433, type=socket.SOCK_STREAM)]
assert order == ["127.0.0.2", "127.0.0.3"], order


def contacts_second(label, first_is_silent, option=""):
    second = socket.create_server((order[1], 0))
    port = second.getsockname()[1]
    held = []
    if first_is_silent:
        # Linux ignores connection requests while a listener's queue is full.
        held.append(socket.create_server((order[0], port), backlog=0))
        held.append(socket.create_connection((order[0], port)))
    try:
        mssql_python.connect(f"Server=sales.example,{port};UID=user;PWD=unused;{option}")
    except mssql_python.OperationalError:
        pass  # Nothing answers the login, so every call ends with a timeout.
    contacted = bool(select.select([second], [], [], 0)[0])
    print(f"{label}: second address {'contacted' if contacted else 'not contacted'}")
    return contacted


seen = [
    contacts_second("first refuses, default", False),
    contacts_second("first is silent, default", True),
    contacts_second("first is silent, MultiSubnetFailover", True, "MultiSubnetFailover=yes"),
]
sys.exit(0 if seen == [True, False, True] else 1)
PYTHON
