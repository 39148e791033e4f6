#!/usr/bin/env bash
# Injects faults into `winstorm-wins serve`, and checks that the server survives them.
#
#     tests/scripts/faults/run.sh [CASE...]       runs the given cases of cases.py, or all of them
#
# WINSTORM_WINS is the program under test (default: the release build). NAMES is the size of the large database
# (default: 30000). Exit status 0: all cases passed; 1: a case failed; 2: bad usage. Prints SKIPPED without root or
# namespaces. The clock cases need libfaketime (Debian: libfaketime).

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$root/tests/scripts/samba/lib.sh"

enter_private_network "$0" "$@"
find_winstorm_wins
WINSTORM_WINS=$winstorm_wins exec python3 -B "$here/run.py" cases "$@"
