#!/usr/bin/env bash
# Packs a small output folder of each kind, as the given program writes it, for tests/stored.
#
# Usage: tests/scripts/stored/folders.sh PATH/winstorm tests/stored/RELEASE/folders.tar.gz
set -euo pipefail
program=$(realpath "$1")
archive=$(realpath -m "$2")
exports=$(realpath "$(dirname "$0")/../../exports")
cd "$(mktemp -d)"
trap 'rm -r "$PWD"' EXIT

# Runs a command whose verdict may be a failure, but which must do its work.
winstorm() { "$program" "$@" >/dev/null || [ $? = 1 ] || [ "$1" = retire ]; }

# Runs a command, and sends it the signal $1 once it has saved two results in the folder $2.
stop() {
    "$program" "${@:3}" --jobs 1 --out "$2" >/dev/null &
    until [ "$(cat "$2"/unfinished-*.jsonl 2>/dev/null | wc -l)" -gt 2 ]; do sleep 0.01; done
    kill "-$1" $!
    wait $! || true
}

cat >office.toml <<'END'
title = "One of three servers loses power"
duration = "30min"
subnet.office = "10.1.0.0/24"

[host."wins-{1..3}"]
on = "office"
wins = { partners = ["wins-*"], pull_interval = "5min" }

[host.files]
on = "office"
boot = "1min"
nbt.servers = ["wins-1", "wins-2"]

[host.pc]
on = "office"
boot = "2min"
nbt.servers = ["wins-1", "wins-2"]

[workload.day.lookups]
hosts = "pc"
names = ["files"]
every = "1min"
from = "10min"
cache = false

[[fault]]
label = "outage"
at = "15min"
lasts = "5min"
power_cut = "one of wins-*"

[[expect]]
always = "lookups are fast"
lookup_time = { at_most = "1s" }
lookups_min = 10
END
sed '/^\[\[fault/,/^$/d' office.toml >calm.toml
winstorm new cluster
cp cluster.toml rated.toml
printf '\n[reliability]\n' >>rated.toml
cp "$exports/cisco-ios.txt" "$exports/fortigate.conf" .

winstorm sweep office.toml --seeds 1..8 --out sweep
failing=$(grep -m 1 '"verdict":"fail"' sweep/rows.jsonl | grep -o '"seed":[0-9]*' | cut -d : -f 2)
winstorm run office.toml --seed "$failing" --out run --junit junit.xml
winstorm run office.toml calm.toml --seed "$failing" --out suite
winstorm sweep office.toml --seeds 1..8 --shard 1/2 --out sweep-1
winstorm sweep office.toml --seeds 1..8 --shard 2/2 --out sweep-2
winstorm compare sweep run --merge --out comparison
winstorm shrink run --out shrunk.toml
stop TERM sweep-interrupted sweep calm.toml --seeds 1..2000 --set duration=20h
stop KILL sweep-killed sweep office.toml --seeds 1..400 --set duration=20h --shard 1/2

winstorm search calm.toml --out search
winstorm search calm.toml --shard 1/2 --out search-1
winstorm search calm.toml --shard 2/2 --out search-2
stop KILL search-killed search calm.toml

winstorm survive cluster.toml --out survive
winstorm survive rated.toml --depth 2 --weigh none --out survive-pairs
stop KILL survive-killed survive cluster.toml

winstorm import cisco-ios.txt --out cisco.toml
winstorm import fortigate.conf --out fortigate.toml
winstorm retire cisco.toml --runs 1 --out retire

rm cisco-ios.txt fortigate.conf ./*.schema.json
tar --create --sort=name --owner=0 --group=0 --numeric-owner --mtime=@0 . | gzip -9 >"$archive"
