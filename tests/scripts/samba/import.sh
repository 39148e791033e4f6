#!/usr/bin/env bash
# A live network of Samba machines is captured, imported, simulated and audited; then a server is taken over.
#
#     tests/scripts/samba/import.sh
#
# Three routed subnets in namespaces: two domain controllers that replicate a thousand records, and five nmbd machines
# that look names up with Samba's own resolver. The simulated servers must hold what the live ones hold, names must
# resolve for the same clients, and the audit must name those who really lose a name when both servers are cut off.
# At last `winstorm-wins serve` takes the address of one controller, and the other goes on replicating with it.
#
# CAPTURE_SECONDS is the length of the capture: 600, mostly asleep. Output, status, WINSTORM, WINSTORM_WINS,
# WINSTORM_MUST_RUN and LOGS are as in replication.sh.

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$here/lib.sh"

[ "${WINSTORM_MUST_RUN:-}" = yes ] && skip() { die "$* (WINSTORM_MUST_RUN)"; }
for tool in samba samba-tool ldbadd nmbd net dumpcap python3; do
    command -v $tool >/dev/null || skip "$tool is not installed (Debian: samba samba-ad-provision winbind ldb-tools tshark)"
done
enter_private_network "$0" "$@"
begin
find_winstorm
find_winstorm_wins
[ -z "${LOGS:-}" ] || mkdir -p "$LOGS" || die "cannot make $LOGS"
failed=0
PATIENCE=180

# --- the network: this namespace is its router ------------------------------------------------------------------

dca=10.97.0.2 dcb=10.97.0.3 admin=10.97.0.9
# shellcheck disable=SC2034 # `plug_in` reads the addresses by name.
client=10.97.1.11 files=10.97.1.12 press=10.97.2.11 lathe=10.97.2.12 lonely=10.97.2.13
machines="client files press lathe lonely"
declare -A process
declare -A wins=([client]=$dca [files]=$dca [press]=$dcb [lathe]=$dcb [lonely]="")
declare -A asks=([client]="PRESS PC300 LONELY" [files]="GONE" [press]="FILES PC7" [lathe]="LONELY" [lonely]="FILES PRESS")

mkdir -p /run/netns && mount -t tmpfs none /run/netns || die "no private /run/netns"
echo 1 > /proc/sys/net/ipv4/ip_forward || skip "no routing here"
for subnet in 0 1 2; do
    ip link add lan$subnet up type bridge || skip "no bridges here"
    ip addr add 10.97.$subnet.1/24 dev lan$subnet
done
for machine in dca dcb admin $machines; do
    plug_in $machine "lan$(cut -d. -f3 <<< "${!machine}")"
    ip -n $machine route add default via "${!machine%.*}.1"
done

start_controller() { # machine partner
    local dir=$work/$1
    # The second entry is what `winstorm import` advises when it is refused.
    ldbadd -H "$dir/private/wins_config.ldb" > "$work/ldb.log" 2>&1 <<LDIF || die "ldbadd: $(cat "$work/ldb.log")"
dn: CN=OTHER,CN=PARTNERS
objectClass: wreplPartner
address: $2
pullInterval: 5
pullRetryInterval: 2
pushChangeCount: 0
type: 0x3

dn: CN=$admin,CN=PARTNERS
objectClass: wreplPartner
address: $admin
type: 0x2
LDIF
    # With `dns proxy`, the default, Samba asks DNS for unknown names, and is silent while none answers.
    {
        controller_settings "$dir" "${1^^}" "wire lo"
        printf '    %s\n' "wins support = yes" "winsdb:local_owner = ${!1}" "winsdb:dbnosync = yes" \
            "dns proxy = no" "wreplsrv:periodic_interval = 2" "wreplsrv:tombstone_interval = 2" \
            "wreplsrv:scavenging_interval = 10" "log file = $work/$1.log"
    } > "$dir/smb.conf"
    become "$1" samba -s "$dir/smb.conf" -i -M single --no-process-group > "$work/$1.out" 2>&1 &
    process[$1]=$!
    started+=($!)
    wait_until_up "${!1}" $! "$work/$1.out"
}

start_client() {
    mkdir -p "$work/$1"
    {
        domain=STORM samba_folders "$work/$1"
        printf '    %s\n' "netbios name = ${1^^}" "interfaces = wire" "wins server = ${wins[$1]}" "local master = no" \
            "name resolve order = wins bcast" "name cache timeout = 0"
    } > "$work/$1/smb.conf"
    become "$1" nmbd -F -s "$work/$1/smb.conf" --no-process-group > "$work/$1.out" 2>&1 &
    started+=($!)
}

has() { "$winstorm_wins" query "$2" --server "$1" 2>/dev/null | grep -qwF "$3"; }
register() { "$winstorm_wins" register "$2" "$3" --server "$1" > "$work/last" 2>&1 || die "$2: $(cat "$work/last")"; }
pull() { at admin "$winstorm_wins" pull --server "${!1}" --format json > "$work/${2:-$1}.json"; }
once() { PATIENCE=0 soon "$@"; }
verify() { python3 "$here/import.py" "$work" "$@"; }

# Lines of `CLIENT ADDRESS NAME yes|no`. Samba's memory of silent servers would make one slow answer last for minutes.
look_up() {
    local machine name found
    for machine in $machines; do
        for name in ${asks[$machine]}; do
            rm -f "$work/$machine/run/gencache.tdb"
            at $machine net -s "$work/$machine/smb.conf" lookup host "$name#20" >/dev/null 2>&1 && found=yes || found=no
            say "$machine ${!machine} $name $found"
        done
    done
}

unpack_domain "$work/dca"
unpack_domain "$work/dcb"
# Both are copies of one directory, and only one may think that it is the primary controller.
printf '%s\n' "dn: DC=storm,DC=test" "changetype: modify" "replace: fSMORoleOwner" "fSMORoleOwner: DC=storm,DC=test" |
    ldbmodify -H "$work/dcb/private/sam.ldb.d/DC=STORM,DC=TEST.ldb" > "$work/ldb.log" 2>&1 || die "$(cat "$work/ldb.log")"
start_controller dca $dcb
start_controller dcb $dca
for number in $(seq 250); do
    for suffix in 00 20; do
        register $dca "PC$number#$suffix" "10.97.4.$number"
        register $dcb "PC$((number + 250))#$suffix" "10.97.5.$number"
    done
done
soon "the controllers replicate" has $dca PC500#20 10.97.5.250
soon "both ways" has $dcb PC250#20 10.97.4.250

# --- the capture ------------------------------------------------------------------------------------------------

dumpcap -q -f "udp port 137 or 138 or tcp port 42" -i lan0 -i lan1 -i lan2 -w - > "$work/live.pcapng" 2> "$work/dumpcap.log" &
capture=$!
started+=($!)
soon "the capture runs" test -s "$work/live.pcapng"
last=$((SECONDS + ${CAPTURE_SECONDS:-600}))
for machine in $machines; do start_client $machine; done
soon "nmbd registers at the one" has $dcb FILES#20 $files
soon "and at the other" has $dca PRESS#20 $press
soon "the machine without WINS has its name" eval '"$winstorm_wins" status $lonely 2>/dev/null | grep -q LONELY'
while look_up >> "$work/with-wins.txt"; [ $SECONDS -lt $last ]; do sleep 20; done
sleep 2
end $capture

# --- import, run, audit -----------------------------------------------------------------------------------------

pull dca && pull dcb || die "the controllers cannot be pulled from"
once "the network is imported" at admin "$winstorm" import --server $dca,$dcb "$work/live.pcapng" --out "$work/live.toml"
simulated() { # what import.py expects
    { cat "$work/live.toml" && verify "$1"; } > "$work/$1.toml" || return
    "$winstorm" run "$work/$1.toml" --until 3h > "$work/$1.log" 2>&1 || { grep -A 2 'FAIL\|^error' "$work/$1.log" | head -n 40; false; }
}
once "the simulated servers hold the records of the live ones" simulated records
once "names resolve for the same clients" simulated lookups

for server in $dca $dcb; do ip route add blackhole $server; done
for _ in 1 2; do look_up; done > "$work/without-wins.txt"
for server in $dca $dcb; do ip route del blackhole $server; done
"$winstorm" audit "$work/live.pcapng" --format json > "$work/audit.json"
once "the audit names those who lose a name without WINS" verify dependents

# --- the administrator's machine takes the first controller's place ---------------------------------------------

register $dca LEFT 10.97.0.1
"$winstorm_wins" release LEFT --server $dca --from 10.97.0.1 > /dev/null
soon "there is a tombstone to inherit" eval 'pull dca before && grep -q tombstone "$work/before.json"'
become admin "$winstorm_wins" serve --take-over $dca --listen $dca --partner $dcb --pull-interval 30s \
    --name HEIR --store "$work/wins.redb" > "$work/server.log" 2>&1 &
started+=($!)
soon "our server has a copy, and waits" grep -qs "waiting for $dca" "$work/server.log"
register $dca LATE 10.97.6.1
soon "the old server goes on meanwhile" has $dcb LATE 10.97.6.1
pull dca before
end "${process[dca]}"
ip link del dca
ip -n dcb neigh flush all
ip neigh flush all
ip -n admin addr add $dca/24 dev wire
soon "ours answers at the old address, also for what came after the copy" has $dca LATE 10.97.6.1
at dcb "$winstorm_wins" pull --server $dca --format json > "$work/after.json"
once "records have the owners and versions that they had" verify inherited
register $dca AFTER 10.97.6.2
register $dcb OTHER 10.97.6.3
soon "the other controller goes on pulling" has $dcb AFTER 10.97.6.2
soon "and being pulled from" has $dca OTHER 10.97.6.3
as_before() { look_up > "$work/with-ours.txt" && verify unnoticed; }
soon "clients find what they found before" as_before

[ -z "${LOGS:-}" ] || find "$work" -maxdepth 1 -type f -exec cp -t "$LOGS" {} +
say "$failed failed"
[ $failed = 0 ]
