#!/usr/bin/env bash
# Tests `winstorm net browse` against live nmbd and smbd.
#
#     tests/scripts/samba/browser.sh
#
# Four workgroups share one wire, in namespaces. BENCH has a master and a member. The master of MODERN refuses SMB1.
# LONELY has no candidates. CORP has a master, and a domain master that is also the WINS server. The script takes about
# a minute, mostly waiting. scenarios/programs/windows-among-samba.toml tests the simulated browser against Samba.
#
# Prints a line for every check. Exit code 0: all pass. 1: a check fails. 2: setup error. Prints SKIPPED and
# ends with 0 where Samba (Debian: samba, samba-common-bin), root or namespaces are missing;
# WINSTORM_MUST_RUN=yes makes that a failure. WINSTORM is the program; CAPTURE, if set, a file for what is on the wire.

set -u
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
. "$here/lib.sh"

[ "${WINSTORM_MUST_RUN:-}" = yes ] && skip() { die "$* (WINSTORM_MUST_RUN)"; }
for tool in nmbd smbd nmblookup; do
    command -v $tool >/dev/null || skip "$tool is not installed (Debian: samba samba-common-bin)"
done
enter_private_network "$0" "$@"
begin
find_winstorm

# shellcheck disable=SC2034 # `join_by_wire` reads the addresses by name.
plain=10.99.0.2 strong=10.99.0.3 newer=10.99.0.5 alone=10.99.0.6 client=10.99.0.9
mute=10.99.0.7 branch=10.99.0.8 head=10.99.0.20
join_by_wire plain strong newer alone mute branch head client
if [ -n "${CAPTURE:-}" ]; then
    dumpcap -q -i wire -w - > "$CAPTURE" 2>/dev/null &
    started+=("$!")
fi

# nmbd and smbd on machine $1, with its name; further arguments are settings.
start_samba() {
    local program
    mkdir -p "$work/$1"
    {
        samba_folders "$work/$1"
        printf '    %s\n' "netbios name = $1" "interfaces = wire" "domain master = no" "load printers = no" "${@:2}"
    } > "$work/$1/smb.conf"
    for program in nmbd smbd; do
        become "$1" setsid $program -F -s "$work/$1/smb.conf" --no-process-group < /dev/null &> "$work/$1/$program" &
        started+=("$!")
    done
}

# $1 is what is checked, $2 a pattern; the rest is a command that must print it within two minutes.
soon() {
    local until=$((SECONDS + 120)) said
    until said=$("${@:3}" 2>&1); [[ $said =~ $2 ]]; do
        [ $SECONDS -lt $until ] || { say "FAIL  $1: no \`$2\` in: $said"; tail -n 40 "$work"/*/nmbd; exit 1; }
        sleep 1
    done
    say "ok    $1 (at $SECONDS s)"
}

# Who answers for the master's name of workgroup $1, as Samba sees it.
masters() { at client nmblookup -s /dev/null -B 10.99.0.255 -M "$1" | awk '/^10\./ { print $1 }' | sort -u; }
# `winstorm net browse` on machine $1, without the privilege for low ports.
browse() { at "$1" setpriv --bounding-set -all "$winstorm" net browse "${@:2}"; say "status $?"; }
smb1="server min protocol = NT1"
# Guests of smbd read browse.dat.
chmod 755 "$work"

soon "browse reports an empty network" "no computer responded.*status 1" browse client
soon "browse names the subnet and server that do not respond" "no computer responded on 10.9.0.0/28.*WINS server 10.9.0.9 did not.*status 1" \
    browse client --subnet 10.9.0.0/28 --wins 10.9.0.9
start_samba plain "$smb1"
start_samba newer "workgroup = MODERN"
start_samba alone "workgroup = LONELY" "local master = no"
start_samba head "$smb1" "workgroup = CORP" "wins support = yes" "domain master = yes" "local master = no"
soon "nmbd is master" "^$plain$" masters BENCH
soon "another nmbd is master of another workgroup" "^$newer$" masters MODERN
soon "a third is domain master" "$head CORP<1b>" at client nmblookup -s /dev/null -U $head --recursion "CORP#1b"

start_samba branch "$smb1" "workgroup = CORP" "wins server = $head" "preferred master = yes"
soon "browse shows the list, and all in order" "master +PLAIN .*listed +PLAIN .*status 0" browse client --workgroup BENCH
soon "browse names a master that refuses SMB1" "browse list from NEWER: the server refuses SMB1.*status 1" browse client --workgroup MODERN
soon "browse beside nmbd finds a workgroup without a master" "LONELY.*has no master browser" browse plain

start_samba strong "$smb1" "os level = 65" "preferred master = yes"
soon "nmbd of level 65 takes over" "^$strong$" masters BENCH
soon "browse shows the new master and its list" "master +STRONG +$strong +lists 2 servers" browse client
soon "and finds them address by address" '"name": ?"STRONG"' browse client --subnet 10.99.0.0/28 --format json

soon "CORP has a master" "^$branch$" masters CORP
soon "browse finds the domain master by WINS, outside the subnet" "domain master +HEAD +$head +lists.*master +BRANCH " \
    browse client --subnet 10.99.0.0/28 --domain CORP --wins $head

# It answers for its names, and its broadcasts go to the wrong address for this subnet (Q143153).
ip -n mute addr flush dev wire && ip -n mute addr add $mute/16 brd + dev wire
start_samba mute "local master = no"
soon "browse shows a host with a wrong mask as missing" "MISSING +MUTE .*browse list of STRONG is missing MUTE.*status 1" \
    browse client --subnet 10.99.0.0/24 --workgroup BENCH
browse client --subnet 10.99.0.0/24
