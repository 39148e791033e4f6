#!/usr/bin/env bash
# Third-party programs query `winstorm-wins serve`, and nmbd runs beside it on the same machine.
#
#     tests/scripts/samba/clients.sh
#
# nbtscan, nmap's script nbstat, jcifs, impacket and Net::NBName read the node status and resolve names, a list of 25
# addresses, a group and an unregistered name, as far as each of them can. docs/guide/clients.md tells users the same.
#
# Prints a line for every check. Exit code 0: all pass. 1: a check fails. 2: setup error. Prints SKIPPED and ends
# with 0 where root or namespaces are missing, and reports and skips any program that is not installed;
# WINSTORM_MUST_RUN=yes makes either a failure. WINSTORM_WINS is the program, IMPACKET the folder that
# `pip install --target` put impacket into.

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$here/lib.sh"

[ "${WINSTORM_MUST_RUN:-}" = yes ] && skip() { die "$* (WINSTORM_MUST_RUN)"; }
enter_private_network "$0" "$@"
begin
find_winstorm_wins
failed=0

server=10.97.0.1
files=10.97.0.2
client=10.97.0.3
for address in $server $files $client; do ip addr add $address/24 brd 10.97.0.255 dev lo; done
set_hosts < /dev/null

# $1 says what must hold; the rest is a command whose output must hold the words in $wanted.
check() {
    local what=$1 word
    shift
    "$@" > "$work/said" 2>&1 < /dev/null
    for word in ${wanted?}; do
        grep -qwF -- "$word" "$work/said" && continue
        say "FAIL $what: no $word in"
        sed 's/^/         /' "$work/said" | head -n 8
        failed=$((failed + 1))
        return
    done
    say "PASS $what"
}
# Whether a program is there; without it the rest of its line is left out.
have() {
    "${@:2}" > /dev/null 2>&1 && return
    [ "${WINSTORM_MUST_RUN:-}" = yes ] && die "no $1 (WINSTORM_MUST_RUN)"
    say "LEFT OUT: no $1"
    return 1
}

# --- nmbd beside the server, in both orders ----------------------------------------------------------------------

mkdir -p "$work/files"
{
    domain=OFFICE samba_folders "$work/files" | grep -v 'bind interfaces only'
    printf '    netbios name = FILES\n    interfaces = %s/24\n    wins server = %s\n' $files $server
} > "$work/files/smb.conf"
start_nmbd() {
    nmbd -F -s "$work/files/smb.conf" --no-process-group > "$work/nmbd.log" 2>&1 &
    nmbd=$!
    started+=("$nmbd")
    for _ in $(seq 100); do ss -lnu | grep -q "0.0.0.0:137 " && return; sleep 0.1; done
    die "nmbd does not listen: $(tail -n 3 "$work/nmbd.log")"
}
start_server() {
    "$winstorm_wins" serve --listen $server --name OURSRV --workgroup OFFICE --store "$work/wins.redb" \
        >> "$work/server.log" 2>&1 &
    serving=$!
    started+=("$serving")
    wait_until_up $server "$serving" "$work/server.log"
}
resolves() { # name address
    for _ in $(seq 60); do
        "$winstorm_wins" query "$1" --server $server --timeout 1s 2>/dev/null | grep -qF "$2" && { echo "$2"; return; }
        sleep 0.5
    done
}
if have nmbd command -v nmbd; then
    start_nmbd
    start_server
    wanted=$files check "nmbd, started first, registers with the server beside it" resolves FILES#20 $files
    end "$nmbd"
    start_nmbd
    wanted=$files check "nmbd, started again beside the server, is resolved" resolves FILES#20 $files
    wanted="in use" check "nmbd's own address is not served twice" \
        timeout 20 "$winstorm_wins" serve --listen $files --store "$work/other.redb"
else
    start_server
fi

# --- names to ask for --------------------------------------------------------------------------------------------

list=
for n in $(seq 25); do
    "$winstorm_wins" register CORP#1C 10.9.0.$n --group --server $server > "$work/said" 2>&1 || die "$(cat "$work/said")"
    list="$list 10.9.0.$n"
done

# --- programs ----------------------------------------------------------------------------------------------------

if have nbtscan command -v nbtscan; then
    wanted="OURSRV $server 00:00:00:00:00:00" check "nbtscan finds the server" timeout 30 nbtscan $server
fi
if have nmap command -v nmap; then
    wanted="OURSRV<20> OFFICE<00> <unknown>" check "nmap's nbstat reads its names" \
        timeout 30 nmap -Pn -n -sU -p 137 --script nbstat --script-args nbstat.verbose -v $server
fi
if have nmblookup command -v nmblookup; then
    ask() { nmblookup -s "$work/files/smb.conf" --recursion -U $server "$@"; }
    wanted="$server" check "nmblookup resolves a name" ask OURSRV#20
    wanted="$list" check "nmblookup gets a list of 25" ask CORP#1C
    wanted="failed to find" check "nmblookup gets a negative response for an unknown name" ask NOBODY
fi

# $1 is a program; the rest asks with it.
asks() {
    local program=$1
    shift
    wanted="OURSRV<20> OFFICE<00>" check "$program reads the node status" "$@" status $server
    wanted="$server" check "$program resolves a name" "$@" query $server OURSRV 20
    wanted="255.255.255.255" check "$program resolves a group" "$@" query $server OFFICE 00
    wanted="$list" check "$program gets a list of 25" "$@" query $server CORP 1C
    wanted="${none?}" check "$program gets a negative response for an unknown name" "$@" query $server NOBODY 20
}
jar=/usr/share/java/jcifs.jar
if have "jcifs (Debian: libjcifs-java and a JDK)" javac -cp $jar -d "$work" "$here/clients/AskJcifs.java"; then
    none=none asks jcifs timeout 30 java -cp "$jar:$work" -Djcifs.netbios.wins=$server \
        -Djcifs.netbios.laddr=$client AskJcifs
fi
if have Net::NBName perl -MNet::NBName -e 1; then
    none=none asks Net::NBName perl "$here/clients/ask_nbname.pl"
    wanted="a server" check "Net::NBName knows it for a server" \
        perl "$here/clients/ask_nbname.pl" query $server OURSRV 20
fi
export PYTHONPATH=${IMPACKET:-$root/target/impacket}
if have "impacket in $PYTHONPATH" python3 -c 'import impacket.nmb'; then
    impacket() { python3 "$here/clients/ask_impacket.py" "$@"; }
    none=refused asks impacket impacket
    wanted="answer AD80" check "impacket registers a name, with the address 0.0.0.0" impacket register $server STRANGE
    wanted="refused" check "and is refused the server's own" impacket register $server OURSRV
    wanted="answer BC00" check "it takes a WACK for the answer" impacket register $server FILES
fi

if [ $failed -gt 0 ]; then say "-- our server's log:"; tail -n 15 "$work/server.log"; fi
[ -z "${LOGS:-}" ] || cp "$work"/*.log "$LOGS"
say "$failed failed"
[ $failed = 0 ]
