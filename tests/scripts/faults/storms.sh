#!/usr/bin/env bash
# Checks that `winstorm-wins serve` loses no acknowledged name in storms of registrations on a slow disk.
#
#     tests/scripts/faults/storms.sh [CASE...]       runs the given cases of storms.py, or all of them
#
# WINSTORM_WINS is the program under test (default: the release build). Exit status 0: all cases passed; 1: a case
# failed; 2: bad usage, or strace is missing. Prints SKIPPED without root or namespaces.

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$root/tests/scripts/samba/lib.sh"

enter_private_network "$0" "$@"
command -v strace >/dev/null || die "strace is not installed (Debian: strace)"
find_winstorm_wins
WINSTORM_WINS=$winstorm_wins exec python3 -B "$here/run.py" storms "$@"
