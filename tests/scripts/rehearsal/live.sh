#!/usr/bin/env bash
# Rehearses the retirement of WINS on live Samba, BIND and dnsmasq, and scores winstorm's prediction and checklist.
#
#     tests/scripts/rehearsal/live.sh [SEED..]
#
# Each seed (default: 1) generates another site; live.py describes the procedure. The script needs root, and runs in
# private namespaces. WINSTORM and WINSTORM_WINS name the programs to test.
# If LOGS names a folder, each site's files are kept there.

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$root/tests/scripts/samba/lib.sh"

[ "${WINSTORM_MUST_RUN:-}" = yes ] && skip() { die "$* (WINSTORM_MUST_RUN)"; }
for tool in nmbd nmblookup winbindd net named rndc dnsmasq udhcpc dumpcap nsenter python3; do
    command -v $tool >/dev/null || skip "$tool is not installed (Debian: samba winbind bind9 dnsmasq-base udhcpc tshark)"
done
compgen -G '/usr/lib/*/libnss_wins.so.2' >/dev/null || skip "libnss-winbind is not installed"
enter_private_network "$0" "$@"
begin
find_winstorm
find_winstorm_wins
PYTHONDONTWRITEBYTECODE=1 python3 "$here/live.py" "$winstorm" "$winstorm_wins" "$work" "${@:-1}"
