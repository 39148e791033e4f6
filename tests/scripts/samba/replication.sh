#!/usr/bin/env bash
# `winstorm-wins serve` and a live Samba domain controller as each other's push and pull partners.
#
#     tests/scripts/samba/replication.sh
#
# Two machines joined by a cable, in namespaces: names registered on either side are resolved on the other, lists of
# a domain are joined, releases travel as tombstones, and after the cable was cut and repaired both sides agree. A
# static mapping does not keep the later names from Samba, whichever server starts first. Then
# third-party clients use our server: nmbd registers its names and releases them, nmblookup asks it and
# reads its node status, the domain controller registers its names and refreshes them.
#
# Prints a line for every check. Exit code 0: all pass. 1: a check fails. 2: setup error. Prints SKIPPED and
# ends with 0 where Samba's domain controller (Debian: samba, samba-ad-provision, winbind, ldb-tools), root or
# namespaces are missing; WINSTORM_MUST_RUN=yes makes that a failure. WINSTORM_WINS is the program, LOGS a folder that
# keeps the logs. A provisioned domain is kept in the target folder: the first run takes a minute more.

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$here/lib.sh"

[ "${WINSTORM_MUST_RUN:-}" = yes ] && skip() { die "$* (WINSTORM_MUST_RUN)"; }
for tool in samba samba-tool ldbadd nmbd nmblookup; do
    command -v $tool >/dev/null || skip "$tool is not installed (Debian: samba samba-ad-provision winbind ldb-tools)"
done
enter_private_network "$0" "$@"
begin
find_winstorm_wins
[ -z "${LOGS:-}" ] || mkdir -p "$LOGS" || die "cannot make $LOGS"

ours=10.99.0.1
theirs=10.99.0.2
client=10.98.0.3
failed=0

# --- the machines -----------------------------------------------------------------------------------------------

mkdir -p /run/netns && mount -t tmpfs none /run/netns || die "no private /run/netns"
for machine in ours theirs client; do
    ip netns add $machine || skip "no further network namespaces can be made here"
    ip -n $machine link set lo up
done
ip link add cable netns ours type veth peer name cable netns theirs || skip "no veth devices here"
ip link add line netns ours type veth peer name line netns client
ip -n ours addr add $ours/24 dev cable
ip -n theirs addr add $theirs/24 dev cable
ip -n ours addr add 10.98.0.1/24 dev line
ip -n client addr add $client/24 dev line
# Hosts on their side whose names are given up later.
for address in 10.1.0.2 10.1.0.3; do ip -n theirs addr add $address/32 dev lo; done
for machine in ours theirs; do ip -n $machine link set cable up; done
ip -n ours route add 10.1.0.0/24 via $theirs
for machine in ours client; do ip -n $machine link set line up; done
ip -n client route add default via 10.98.0.1

# --- Samba ------------------------------------------------------------------------------------------------------

unpack_domain "$work/dc"

# $1: what it is to WINS, as lines of smb.conf; $2: its interfaces. As a server it registers its own names by way of
# the loopback, as a client it must not try that way.
samba_settings() {
    { controller_settings "$work/dc" ADDC "$2"; say "    log file = $work/samba.log"; say "    log level = 2$1"; } \
        > "$work/dc/smb.conf"
}

start_samba() {
    become theirs samba -s "$work/dc/smb.conf" -i -M single --no-process-group >> "$work/samba.out" 2>&1 &
    samba=$!
    started+=("$samba")
    for _ in $(seq 200); do
        at theirs ss -lnu 2>/dev/null | grep -q "$theirs:137 " && return
        kill -0 "$samba" 2>/dev/null || { tail -n 5 "$work/samba.out"; skip "samba does not start here"; }
        sleep 0.1
    done
    skip "samba does not listen"
}

ldbadd -H "$work/dc/private/wins_config.ldb" > "$work/ldb.log" 2>&1 <<LDIF || die "ldbadd: $(cat "$work/ldb.log")"
dn: CN=OURSRV,CN=PARTNERS
objectClass: wreplPartner
name: OURSRV
address: $ours
pullInterval: 3
pullRetryInterval: 2
pushChangeCount: 1
type: 0x3
LDIF
samba_settings "
    wins support = yes
    winsdb:local_owner = $theirs
    wreplsrv:periodic_interval = 1
    wreplsrv:tombstone_interval = 2
    wreplsrv:scavenging_interval = 2" "cable lo"
start_samba

# --- our server -------------------------------------------------------------------------------------------------

serve() { # more options
    become ours "$winstorm_wins" serve --listen $ours --name OURSRV --workgroup STORM --profile w2k3 \
        --partner $theirs --pull-interval "${pull_interval:-3s}" --store "$work/wins.redb" --verbose "$@" \
        >> "$work/server.log" 2>&1 &
    serving=$!
    started+=("$serving")
}
serve

# --- checks -----------------------------------------------------------------------------------------------------

# The addresses that $1 has for the name $2, sorted, in one line; empty if it has none.
ask() {
    local machine=ours
    [ "$1" = $theirs ] && machine=theirs
    at $machine "$winstorm_wins" query "$2" --server "$1" --format json --timeout 1s --tries 2 2>/dev/null |
        grep -oE '"address":"[0-9.]+"' | cut -d'"' -f4 | sort -u | tr '\n' ' '
}

has() { [[ " $(ask "$1" "$2") " == *" $3 "* ]]; }
has_all() { local server=$1 name=$2; shift 2; for address; do has "$server" "$name" "$address" || return 1; done; }
lacks() { ! has "$@"; }

register() { # machine server name address [option]
    at "$1" "$winstorm_wins" register "$3" "$4" --server "$2" ${5:-} > "$work/last" 2>&1 || {
        say "FAIL $3 registers at $2: $(tail -n 1 "$work/last")"
        failed=$((failed + 1))
    }
}
# A release counts only if it comes from the address that it gives up.
release() { # machine server name address
    at "$1" "$winstorm_wins" release "$3" --server "$2" --from "$4" > "$work/last" 2>&1 || {
        say "FAIL $3 is released at $2: $(tail -n 1 "$work/last")"
        failed=$((failed + 1))
    }
}

soon "our server answers" has $ours OURSRV $ours
register ours $ours ALPHA 10.1.0.1
register theirs $theirs BRAVO 10.1.0.2
soon "a name registered here is resolved there" has $theirs ALPHA 10.1.0.1
soon "a name registered there is resolved here" has $ours BRAVO 10.1.0.2
soon "the domain controller's own names are known here" has $ours ADDC $theirs

register ours $ours SHARED#1C 10.1.0.11 --group
register theirs $theirs SHARED#1C 10.1.0.12 --group
soon "the lists of a domain are joined here" has_all $ours SHARED#1C 10.1.0.11 10.1.0.12
soon "and there" has_all $theirs SHARED#1C 10.1.0.11 10.1.0.12

release theirs $theirs BRAVO 10.1.0.2
soon "a release there is known here" lacks $ours BRAVO 10.1.0.2
register theirs $theirs CHARLIE 10.1.0.3
soon "another name registered there is resolved here" has $ours CHARLIE 10.1.0.3
release theirs $ours CHARLIE 10.1.0.3
PATIENCE=2 soon "a replica released here is not resolved any more" lacks $ours CHARLIE 10.1.0.3
soon "until its owner, whose record a tombstone does not beat, replicates it again" has $ours CHARLIE 10.1.0.3

ip -n ours link set cable down
register theirs $theirs SOUTH 10.1.0.22 &
south=$!
register ours $ours NORTH 10.1.0.21
wait $south
sleep 5
PATIENCE=5 soon "while the cable is cut each side knows its own" lacks $ours SOUTH 10.1.0.22
ip -n ours link set cable up
ip -n ours route add 10.1.0.0/24 via $theirs
soon "after it is repaired the one's name is known here" has $ours SOUTH 10.1.0.22
soon "and the other's there" has $theirs NORTH 10.1.0.21

# Names that the test registered, with their addresses, as each server's database holds them.
held() { # machine server
    at "$1" "$winstorm_wins" pull --server "$2" --format json > "$work/held.$1" 2> "$work/held.error" || return 1
    local name
    for name in ALPHA BRAVO CHARLIE SHARED#1C NORTH SOUTH; do
        printf '%s %s\n' "$name" "$(ask "$2" "$name")"
    done
}
agree() {
    held theirs $ours > "$work/here" && held ours $theirs > "$work/there" || return 1
    cmp -s "$work/here" "$work/there"
}
soon "both databases agree" agree

# --- static mappings ---------------------------------------------------------------------------------------------

withholds() {
    "$winstorm_wins" admin --store "$work/wins.redb" status | grep -q "^withheld  *static mappings from $theirs"
}
echo "10.1.0.50 VAULT" > "$work/lmhosts"
end "$serving"
serve --static "$work/lmhosts"
soon "a static mapping is resolved here" has $ours VAULT 10.1.0.50
register ours $ours AFTER 10.1.0.51
soon "Samba gets the name that follows it" has $theirs AFTER 10.1.0.51
soon "the status says what is withheld" withholds

# Our first pull fails and the next is far off, so Samba is known only by its own pulls.
end "$samba"
end "$serving"
echo "10.1.0.53 SAFE" >> "$work/lmhosts"
pull_interval=1h serve --static "$work/lmhosts" --push-after never
soon "our server is back" has $ours SAFE 10.1.0.53
register ours $ours LATER 10.1.0.52
start_samba
soon "Samba gets later names if it starts last, too" has $theirs LATER 10.1.0.52
soon "and the status says so again" withholds
echo "10.1.0.54 LOCKER" >> "$work/lmhosts"
"$winstorm_wins" admin --store "$work/wins.redb" reload > /dev/null
# Samba now pulls a range that has nothing but static mappings.
sleep 5
register ours $ours LAST 10.1.0.55
soon "a mapping that is added later does not stop it either" has $theirs LAST 10.1.0.55
PATIENCE=1 soon "the static mappings stay here" lacks $theirs VAULT 10.1.0.50

# --- third-party clients -----------------------------------------------------------------------------------------

mkdir -p "$work/client"
{
    domain=STORM samba_folders "$work/client"
    cat <<CONF
    netbios name = PC3
    interfaces = line
    wins server = $ours
    disable netbios = no
CONF
} > "$work/client/smb.conf"
become client nmbd -F -s "$work/client/smb.conf" --no-process-group > "$work/nmbd.log" 2>&1 &
nmbd=$!
started+=("$nmbd")
soon "nmbd registers its names" has $ours PC3 $client
lookup() { at client nmblookup -s "$work/client/smb.conf" "$@" 2>/dev/null | grep -q "${found?}"; }
found="^10.1.0.1 ALPHA" soon "nmblookup resolves a name" lookup --recursion -U $ours ALPHA#20
found="OURSRV  *<20>" soon "nmblookup reads the node status" lookup -A $ours
end "$nmbd"
soon "nmbd releases its names when it ends" lacks $ours PC3 $client

end "$samba"
samba_settings "
    wins support = no
    wins server = $ours
    nbtd:max_refresh_time = 2" cable
counted() { # counter: its last value in the log
    kill -USR1 "$serving"
    sleep 0.5
    grep -o "\b$1=[0-9]*" "$work/server.log" | tail -n 1 | cut -d= -f2
}
registrations=$(counted registrations)
refreshes=$(counted refreshes)
start_samba
more() { [ "$(counted "$1")" -gt "${2:-0}" ]; }
soon "the domain controller registers its names" more registrations "$registrations"
soon "and refreshes them" more refreshes "$refreshes"
soon "they are resolved" has $ours STORM#1B $theirs

if [ $failed -gt 0 ]; then
    say "-- our server's log:"; tail -n 15 "$work/server.log"
    say "-- samba's:"; tail -n 15 "$work/samba.out"
fi
[ -z "${LOGS:-}" ] || cp "$work"/*.log "$work"/*.out "$work"/here "$work"/there "$work"/held.* "$work"/client/log.* "$LOGS" 2>/dev/null
say "$failed failed"
[ $failed = 0 ]
