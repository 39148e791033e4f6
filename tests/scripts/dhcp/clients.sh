#!/usr/bin/env bash
# Third-party clients get their addresses from the DHCP server of `winstorm::dhcp`.
#
#     cargo build --release --example dhcp-server && tests/scripts/dhcp/clients.sh
#
# udhcpc and ISC's dhclient, each on a machine of its own: address and options, renewal, a server that is killed and
# started again, a reboot, a release, an address in use. tshark reads every message without complaint.
#
# Prints a line for every check. Exit code 0: all pass. 1: a check fails. 2: setup error. Prints SKIPPED and ends
# with 0 where root, namespaces or programs are missing; WINSTORM_MUST_RUN=yes makes that a failure. DHCP_SERVER is the
# program.

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$root/tests/scripts/samba/lib.sh"

[ "${WINSTORM_MUST_RUN:-}" = yes ] && skip() { die "$* (WINSTORM_MUST_RUN)"; }
enter_private_network "$0" "$@"
for program in udhcpc dhclient tshark ping; do
    command -v $program > /dev/null || skip "needs $program (Debian: udhcpc isc-dhcp-client tshark iputils-ping)"
done
begin
target=${CARGO_TARGET_DIR:-$root/target}
program=$(realpath -m "${DHCP_SERVER:-$target/release/examples/dhcp-server}")
[ -x "$program" ] || die "no program at $program: cargo build --example dhcp-server, or set DHCP_SERVER"
failed=0

# --- a switch, a server, machines --------------------------------------------------------------------------------

net=10.97.1
# dhclient writes its lease down every 15 seconds at most, and renews after two fifths of it at the earliest.
lease=40
# Names of network namespaces are files there.
mount -t tmpfs none /run || die "no private /run"
ip link add lan type bridge
ip addr add $net.1/24 brd + dev lan
ip link set lan up
tshark -i lan -f 'udp port 67 or udp port 68' -w "$work/lan.pcapng" > "$work/tshark.log" 2>&1 &
started+=($!)
for _ in $(seq 100); do grep -q Capturing "$work/tshark.log" && break; sleep 0.1; done

machine() { # NAME [ADDRESS]: its interface bears its name
    ip netns add "$1"
    ip link add "p$1" master lan type veth peer name "$1" netns "$1"
    ip link set "p$1" up
    ip -n "$1" link set "$1" up
    [ -z "${2:-}" ] || ip -n "$1" addr add "$2/24" dev "$1"
}
start_server() { # PINGS
    "$program" lan $net.1 "$work/leases" $lease "$1" >> "$work/server.log" 2>&1 &
    serving=$!
    started+=("$serving")
}

# What a client is told is a line in $work/NAME.told: its reason, address, mask, router, DNS, domain, 44, 46, 47.
cat > "$work/told.sh" <<'SCRIPT'
#!/usr/bin/env bash
case ${reason:=$1} in
BOUND | RENEW | REBIND | REBOOT) # dhclient
    set -- "$new_ip_address" "$new_subnet_mask" "$new_routers" "$new_domain_name_servers" "$new_domain_name" \
        "$new_netbios_name_servers" "$new_netbios_node_type" "$new_netbios_scope" ;;
bound | renew) # udhcpc
    set -- "$ip" "$subnet" "$router" "$dns" "$domain" "$wins" "$((0x${opt46:-0}))" \
        "$(printf "$(sed 's/../\\x&/g' <<< "$opt47")")" ;;
deconfig | PREINIT | EXPIRE | RELEASE | FAIL | STOP)
    ip addr flush dev "$interface"; ip link set "$interface" up; exit 0 ;;
*) exit 0 ;;
esac
ip addr replace "$1/24" dev "$interface"
echo "$reason $*" >> "$(dirname "$0")/$interface.told"
SCRIPT
chmod +x "$work/told.sh"
cat > "$work/dhclient.conf" <<'CONF'
request subnet-mask, routers, domain-name-servers, domain-name, netbios-name-servers, netbios-node-type, netbios-scope;
CONF

start_udhcpc() { # NAME
    ip netns exec "$1" udhcpc -f -i "$1" -s "$work/told.sh" -O wins -O 46 -O 47 >> "$work/$1.log" 2>&1 &
    client=$!
    started+=("$client")
}
start_dhclient() { # NAME
    ip netns exec "$1" dhclient -4 -d -cf "$work/dhclient.conf" -lf "$work/$1.leases" -pf "$work/$1.pid" \
        -sf "$work/told.sh" "$1" >> "$work/$1.log" 2>&1 &
    client=$!
    started+=("$client")
}

# Ends a process as a power cut does.
cut_power() {
    kill -KILL "$1" 2>/dev/null
    { wait "$1"; } 2>/dev/null
}

# $1 says what must hold, $2 is a file, $3 an extended regular expression that one of its lines must match within
# $4 seconds (or 10).
check() {
    for _ in $(seq $((${4:-10} * 10))); do
        grep -qE -- "$3" "$work/$2" 2>/dev/null && { say "PASS $1"; return; }
        sleep 0.1
    done
    say "FAIL $1: no '$3' in"
    tail -n 8 "$work/$2" 2>/dev/null | sed 's/^/         /'
    failed=$((failed + 1))
}

# --- leases, options, renewal ------------------------------------------------------------------------------------

options="255.255.255.0 $net.1 $net.53 lab.example $net.44[ ,]$net.45 8 lab"
start_server 0
machine udhcpc
machine dhclient
start_udhcpc udhcpc
check "udhcpc gets an address and all options" udhcpc.told "^bound $net.100 $options\$"
start_dhclient dhclient
check "dhclient gets an address and all options" dhclient.told "^BOUND $net.101 $options\$" 30
check "udhcpc renews" udhcpc.told "^renew $net.100 $options\$" $lease
check "dhclient renews" dhclient.told "^RENEW $net.101 $options\$" $lease

# --- the server dies and comes back ------------------------------------------------------------------------------

cut_power "$serving"
: > "$work/udhcpc.told"
: > "$work/dhclient.told"
start_server 0
check "a server that was killed finds its leases" server.log "^Leases 2\$"
machine late
start_udhcpc late
check "and gives a new client another address" late.told "^bound $net.102 "
check "udhcpc renews with it" udhcpc.told "^renew $net.100 " $lease
check "dhclient renews with it" dhclient.told "^RENEW $net.101 " $lease

# --- reboot, release ---------------------------------------------------------------------------------------------

cut_power "$(cat "$work/dhclient.pid")"
ip -n dhclient addr flush dev dhclient
: > "$work/dhclient.told"
start_dhclient dhclient
check "dhclient has its address again after a reboot" dhclient.told "^REBOOT $net.101 "
cut_power "$client"
ip netns exec dhclient dhclient -4 -r -cf "$work/dhclient.conf" -lf "$work/dhclient.leases" \
    -pf "$work/dhclient.pid" -sf "$work/told.sh" dhclient >> "$work/dhclient.log" 2>&1
check "dhclient gives its address back" server.log "^Released .* $net.101 "

# --- an address in use -------------------------------------------------------------------------------------------

end "$serving"
machine squatter $net.101
# Or else the ping goes to the machine that had the address just now.
ip neigh flush dev lan
start_server 1
machine fresh
start_udhcpc fresh
check "an address that answers pings is not offered" fresh.told "^bound $net.103 " 20
check "and is noted as bad" server.log "^InUse .* $net.101, declined: false"

# --- what tshark says --------------------------------------------------------------------------------------------

sleep 1
kill -INT "${started[0]}"
wait "${started[0]}" 2>/dev/null
tshark -r "$work/lan.pcapng" -T fields -e dhcp.option.dhcp > "$work/types" 2>/dev/null
tshark -r "$work/lan.pcapng" -Y '_ws.malformed || _ws.expert.severity >= 0x400000' > "$work/complaints" 2>/dev/null
if [ "$(wc -l < "$work/types")" -gt 20 ] && [ ! -s "$work/complaints" ]; then
    say "PASS tshark reads all $(wc -l < "$work/types") messages without complaint"
else
    say "FAIL tshark read $(wc -l < "$work/types") messages and complained:"
    head -n 8 "$work/complaints"
    failed=$((failed + 1))
fi

if [ $failed -gt 0 ]; then say "-- our server's log:"; tail -n 15 "$work/server.log"; fi
[ -z "${LOGS:-}" ] || cp "$work"/*.log "$work"/*.told "$work/lan.pcapng" "$LOGS"
say "$failed failed"
[ $failed = 0 ]
