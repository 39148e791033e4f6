#!/usr/bin/env bash
# Two builds, measured in turn: processor times of the median pair of runs, and how many times as fast the new
# one is there. (Least times say little on a shared machine, whose speed changes from second to second.)
# Both are to be built with one profile: `cargo build --profile P --bin winstorm --bench net`.
set -euo pipefail
if (($# < 4)); then
    echo "usage: $0 OLD_WINSTORM NEW_WINSTORM OLD_NET_BENCH NEW_NET_BENCH [RUNS]" >&2
    exit 2
fi
export LC_ALL=C
runs=${5:-11}
scenarios=$(dirname "$0")/../../scenarios
TIMEFORMAT='%U %S'

# row NAME OLD NEW ARGUMENTS...
row() {
    for ((run = 0; run < runs; run++)); do
        for program in "$2" "$3"; do
            { time "$program" "${@:4}" >/dev/null 2>&1; } 2>&1 || { echo "$program failed: $1" >&2; exit 1; }
        done
    done | awk 'NR % 2 { old = $1 + $2; next } { print old / ($1 + $2), old, $1 + $2 }' | sort -n |
        awk -v name="$1" -v middle=$(((runs + 1) / 2)) \
            'NR == middle { printf "| %s | %.3f s | %.3f s | %.2f |\n", name, $2, $3, $1 }'
}

echo "| job | old | new | times as fast |"
echo "|---|---|---|---|"
row "benches/net, 1,000 hosts" "$3" "$4" --bench --hosts 1000 --datagrams 3000000
for job in wins/primary-failover storms/power-return cluster/replicate-or-cluster cluster/quiet-day; do
    row "$job" "$1" "$2" run "$scenarios/$job.toml"
done
