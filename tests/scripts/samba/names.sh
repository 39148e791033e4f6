#!/usr/bin/env bash
# Tests the client commands and names with umlauts against Samba's nmbd as client and as WINS server.
#
#     tests/scripts/samba/names.sh
#
# Four machines on a wire, in namespaces: `winstorm-wins serve`, nmbd as a WINS server, an nmbd called MÜLLER that
# registers with ours, and a client from which both servers are asked, by `winstorm` and by nmblookup.
#
# Prints a line for every check. Exit code 0: all pass. 1: a check fails. 2: setup error. Prints SKIPPED and
# ends with 0 where nmbd, nmblookup (Debian: samba, samba-common-bin), root or namespaces are missing;
# WINSTORM_MUST_RUN=yes makes that a failure. WINSTORM_WINS is the program.

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$here/lib.sh"

[ "${WINSTORM_MUST_RUN:-}" = yes ] && skip() { die "$* (WINSTORM_MUST_RUN)"; }
for tool in nmbd nmblookup; do
    command -v $tool >/dev/null || skip "$tool is not installed (Debian: samba samba-common-bin)"
done
enter_private_network "$0" "$@"
begin
find_winstorm_wins

ours=10.99.0.1
theirs=10.99.0.2
mueller=10.99.0.3
client=10.99.0.4
failed=0

# --- the machines -----------------------------------------------------------------------------------------------

join_by_wire ours theirs mueller client

# nmbd on machine $1 with the name $2 and one more setting, $3.
start_nmbd() {
    {
        samba_folders "$work/$1"
        printf '    netbios name = %s\n    interfaces = wire\n    dos charset = CP850\n    %s\n' "$2" "$3"
    } > "$work/$1/smb.conf.new"
    mv "$work/$1/smb.conf.new" "$work/$1/smb.conf"
    become "$1" nmbd -F -s "$work/$1/smb.conf" --no-process-group > "$work/$1/out" 2>&1 &
    started+=("$!")
}

become ours "$winstorm_wins" serve --listen $ours --name OURSRV --store "$work/wins.redb" > "$work/server.log" 2>&1 &
started+=("$!")
mkdir -p "$work/theirs" "$work/mueller"
start_nmbd theirs THEIRSRV "wins support = yes"
start_nmbd mueller MÜLLER "wins server = $ours"

# --- checks -----------------------------------------------------------------------------------------------------

# $1 is the status wanted, $2 what must be said; the rest are arguments of winstorm, run on the client.
wants() {
    local status=$1 says=$2 said got
    shift 2
    said=$(at client "$winstorm_wins" "$@" 2>&1)
    got=$?
    if [ $got = "$status" ] && [[ $said == *"$says"* ]]; then
        say "ok    winstorm-wins $*"
    else
        say "FAIL  winstorm-wins $*: status $got, not $status, or not \`$says\`: $said"
        failed=1
    fi
}

# The client asks $1 for $2 until it is known, half a minute at most.
known() {
    for _ in $(seq 60); do
        at client "$winstorm_wins" query "$2" --server "$1" --timeout 400ms --tries 1 >/dev/null 2>&1 && return
        sleep 0.5
    done
    say "FAIL  $1 does not know $2"
    tail -n 20 "$work/server.log" "$work"/*/out "$work"/*/log.*
    failed=1
}

known $ours MÜLLER
known $theirs THEIRSRV
for name in müller 'M\x9aLLER' 'MÜLLER<20>' 'M\x9aLLER#20'; do
    wants 0 "MÜLLER<20>  $mueller" query "$name" --server $ours
done
wants 0 "MÜLLER " status $mueller
wants 0 "MÜLLER " status $mueller --name '*'
wants 0 "*<00>  $mueller" query '*' --server $mueller

for server in $ours $theirs; do
    wants 0 "registered, TTL" register TÜR $client --server $server
    if at client nmblookup -s "$work/mueller/smb.conf" --recursion -U $server 'TÜR#20' 2>&1 | grep -q "^$client "; then
        say "ok    nmblookup finds TÜR at $server"
    else
        say "FAIL  nmblookup does not find TÜR at $server"
        failed=1
    fi
    wants 0 "released for $client" release TÜR --server $server
    wants 1 "nothing released" release TÜR --server $server
    # Another host's name stays registered, regardless of the server's response.
    wants 0 "registered, TTL" register PC7 10.99.0.77 --server $server
    wants 1 "still registered to 10.99.0.77" release PC7 --server $server
    wants 0 "10.99.0.77" query PC7 --server $server
    wants 0 "registered, TTL" register CORP#1C $client --server $server
    wants 0 "group" query 'CORP<1C>' --server $server
    wants 0 "released for $client" release CORP#1C --server $server
    wants 0 "registered, TTL" register OFFICE#00 $client --group --server $server
done
# No host responds at the first address.
wants 1 "not registered" register TWO 10.99.0.78 $client --server $ours --timeout 3s

[ $failed = 0 ] && say "all checks passed"
exit $failed
