#!/usr/bin/env bash
# Checks that pulls finish over slow lines and with large databases, and that the others fail with their true cause.
#
#     tests/scripts/faults/long-pulls.sh [CASE...]       runs the given cases of long_pulls.py, or all of them
#
# The cases wait for the real timeouts, so they take about four minutes together. WINSTORM_WINS is the program under
# test (default: the release build). Exit status 0: all cases passed; 1: a case failed; 2: bad usage. Prints SKIPPED
# without root, namespaces or Samba's domain controller; WINSTORM_MUST_RUN=yes makes that a failure.

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$root/tests/scripts/samba/lib.sh"

[ "${WINSTORM_MUST_RUN:-}" = yes ] && skip() { die "$* (WINSTORM_MUST_RUN)"; }
for tool in samba samba-tool ldbadd; do
    command -v $tool >/dev/null || skip "$tool is not installed (Debian: samba samba-ad-provision winbind ldb-tools)"
done
enter_private_network "$0" "$@"
begin
find_winstorm_wins
unpack_domain "$work/dc"
controller_settings "$work/dc" ADDC 127.0.0.4/8 > "$work/dc/smb.conf"
WINSTORM_WINS=$winstorm_wins SAMBA_DOMAIN=$work/dc python3 -B "$here/run.py" long_pulls "$@"
