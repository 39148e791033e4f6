#!/usr/bin/env bash
# Writes a small file of each stored format of the WINS server, for tests/stored.
#
#     tests/scripts/stored/server.sh PROGRAMS FOLDER
#
# PROGRAMS is a directory with the `winstorm` and `winstorm-wins` of one build. FOLDER must not exist. It gets:
#
#     wins.redb, wins.redb.journal       the database after a graceful stop
#     backup                             a backup of it
#     export.jsonl                       an export of it
#     pulled.redb                        a copy of it from `pull --store`
#     killed.redb, killed.redb.journal   the same database after more changes and SIGKILL; the changes are only in the journal
#     killed.jsonl                       an export from just before the signal
#     recording                          the run that led to wins.redb; it starts from a database with one name
#     audit.json                         that build's audit of the recording
#     storm, storm.json                  a recording with more registrations at once than --burst-queue, and its audit
#     lmhosts                            the --static file
#
# The large files are compressed with gzip. The servers use loopback addresses in 127.77.0.0/24. Their clock is 70 years
# ahead, so that no record has expired when a test serves the files. That needs libfaketime (Debian: libfaketime).

set -euo pipefail
[ $# = 2 ] || { echo "usage: $0 PROGRAMS FOLDER" >&2; exit 2; }
programs=$(realpath "$1")
wins=$programs/winstorm-wins
faketime=$(find /usr/lib -name libfaketimeMT.so.1 -print -quit)
[ -n "$faketime" ] || { echo "libfaketime is not installed" >&2; exit 2; }
future=(env "LD_PRELOAD=$faketime" FAKETIME=+70y FAKETIME_DONT_FAKE_MONOTONIC=1)
mkdir -p "$(dirname "$2")"
mkdir "$2"
folder=$(realpath "$2")

# Only relative paths are used from here on, so that no file names a directory of this computer.
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -r "$work"' EXIT
cd "$work"

net=127.77.0
own=$net.1
partner=$net.2
# Nothing listens here, so the recording has a connection that is refused.
absent=$net.3

# wait_until COMMAND...
wait_until() {
    for _ in $(seq 300); do
        "$@" >/dev/null 2>&1 && return
        sleep 0.1
    done
    echo "timed out: $*" >&2
    return 1
}

# start NAME ADDRESS STORE [OPTION...]: starts a server, and sets $server to its process ID.
start() {
    "${future[@]}" "$wins" serve --name "$1" --listen "$2" --store "$3" \
        --name-port 10137 --replication-port 10042 "${@:4}" &
    server=$!
    wait_until "$wins" query "$1" --server "$2" --port 10137 --from $net.99 --timeout 100ms
}

stop() {
    kill "$1"
    wait "$1"
}

# client SERVER HOST COMMAND [ARGUMENT...]: runs a client command on the computer $net.HOST.
client() {
    "$wins" "${@:3}" --server "$1" --port 10137 --from "$net.$2"
}

admin() {
    "$wins" admin --store wins.redb "$@"
}

start WINS-B $partner partner.redb --partner $own
partner_server=$server
client $partner 20 register REMOTE $net.20

start WINS-A $own wins.redb
client $own 10 register EARLIER $net.10
stop $server

echo "$net.30 PRINTER" >lmhosts
echo "max-records = 1000" >wins.toml
start WINS-A $own wins.redb --config wins.toml --partner $partner --partner $absent --static lmhosts --record recording
wait_until client $own 12 query REMOTE
client $own 11 register FILES $net.11
client $own 11 register FILES $net.11 --refresh
client $own 11 register 'OFFICE#1E' $net.11
client $own 13 register 'CORP#1C' $net.13
client $own 14 register 'CORP#1C' $net.14
client $own 15 register LEFT $net.15
client $own 15 release LEFT
client $own 16 register GONE $net.16
admin tombstone 'GONE#20'
admin add 'SCANNER#20' $net.32
echo "$net.31 PLOTTER" >>lmhosts
echo "max-records = 2000" >wins.toml
admin reload
for name in EARLIER FILES PRINTER PLOTTER SCANNER 'CORP#1C'; do
    client $own 12 query "$name"
done
client $own 12 query GONE || [ $? = 1 ]
admin push $partner
wait_until client $partner 12 query FILES
admin export export.jsonl
"${future[@]}" "$wins" pull --server $own --port 10042 --from $absent --store pulled.redb
stop $server
stop $partner_server
cp wins.redb wins.redb.journal lmhosts export.jsonl pulled.redb recording "$folder"
"$programs/winstorm" audit recording --format json >"$folder/audit.json"

start WINS-A $own wins.redb --backup backup
admin backup
cp backup "$folder"
client $own 17 register JOURNALED $net.17
admin add 'LABELS#20' $net.33
admin delete 'EARLIER#20' --local
admin export killed.jsonl
kill -KILL $server
wait $server || true
cp killed.jsonl "$folder"
cp wins.redb "$folder/killed.redb"
cp wins.redb.journal "$folder/killed.redb.journal"

echo "max-records = 1000" >wins.toml
start WINS-A $own storm.redb --config wins.toml --burst-queue 50 --record storm
echo "max-records = 2000" >wins.toml
"$wins" admin --store storm.redb reload
# The requests pile up while the server is stopped.
kill -STOP $server
clients=()
for n in $(seq 60); do
    client $own 40 register "HOST-$n" $net.40 --timeout 1min &
    clients+=($!)
done
sleep 5
kill -CONT $server
# A client fails if the server has acknowledged its name without storing it.
wait "${clients[@]}" || true
for n in $(seq 60); do
    client $own 12 query "HOST-$n" || [ $? = 1 ]
done
stop $server
cp storm "$folder"
"$programs/winstorm" audit storm --format json >"$folder/storm.json"

cd "$folder"
gzip --no-name --best wins.redb wins.redb.journal backup pulled.redb killed.redb killed.redb.journal recording storm storm.json
chmod 644 ./*
