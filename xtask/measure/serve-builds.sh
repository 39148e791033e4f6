#!/usr/bin/env bash
# Compares the throughput of two builds of `winstorm-wins serve`, which run at the same time on one processor.
#
#     LOAD=PATH-OF-BENCHES-SERVE xtask/measure/serve-builds.sh OLD NEW [ROUNDS]
#
# Both load generators share a second processor, so noise on the machine affects both builds alike. Each line gives
# the requests per second of OLD and NEW with strict commits, and their ratio.

set -euo pipefail
work=$(mktemp -d -p /dev/shm)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -r "$work"' EXIT
for round in $(seq "${3:-5}"); do
    for n in 1 2; do
        options=(--listen "127.0.137.$n" --name-port 22137 --replication-port 22042 --store "$work/$round-$n" --quiet)
        taskset -c 0 "${!n}" serve "${options[@]}" &
        servers[n]=$!
    done
    sleep 0.5
    for mix in queries registrations; do
        for n in 1 2; do
            taskset -c 1 "$LOAD" --server "127.0.137.$n:22137" --mix $mix --outstanding 64 --seconds 2 --label x \
                > "$work/rate-$n" &
            loads[n]=$!
        done
        wait "${loads[@]}"
        awk -v mix=$mix '{ rate[NR] = $4 } END { printf "%s %d %d %.3f\n", mix, rate[1], rate[2], rate[2] / rate[1] }' \
            "$work"/rate-[12]
    done
    kill "${servers[@]}"
    wait
done
