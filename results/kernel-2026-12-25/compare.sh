#!/usr/bin/env bash
# The event loop and the network of this tree against those of an older commit, in turn: medians of processor
# time and of the pairs' own ratios; then this tree beside its peers at a million.
#
# Both are built into DIR as small packages (base, event loop, network, name codec, the two benches) with the
# settings of the profile `dist`; what is built there is used again. The peers take nine tenths of the time
# of `benches/kernel`, so the pairs run a copy of it without them.
set -euo pipefail
if (($# < 1)); then
    echo "usage: $0 DIR [PAIRS] [OLD_COMMIT]" >&2
    exit 2
fi
export LC_ALL=C
root=$(cd "$(dirname "$0")/../.." && pwd)
mkdir -p "$1"
dir=$(cd "$1" && pwd)
pairs=${2:-9}
old=${3:-10163cb}

# build NAME BENCHES...: turns the copy of a tree in DIR/NAME into a small package, and builds DIR/NAME-BENCH.
build() (
    cd "$dir/$1"
    mv Cargo.toml whole.toml
    wire=
    for module in code_page name written_name; do
        [[ ! -e src/wire/$module.rs ]] || wire+="mod $module; pub use $module::*; "
    done
    cat >src/lib.rs <<END
#![allow(warnings)]
pub mod base;
pub mod net;
pub mod sim { pub mod kernel; pub mod queue; pub mod trace; }
pub mod wire { pub mod name_service; $wire}
END
    {
        printf '[package]\nname = "winstorm"\nversion = "0.1.0"\nedition = "2024"\n'
        printf 'autobins = false\nautobenches = false\n[workspace]\n[lib]\nbench = false\n[dependencies]\n'
        grep -E '^(petgraph|rand|rand_chacha|serde|serde_json|thiserror) =' whole.toml | grep -v opt-level
        echo '[dev-dependencies]'
        grep -E '^(criterion|nexosim|simulacra) =' whole.toml
        printf '[profile.release]\nopt-level = 3\nlto = "thin"\ncodegen-units = 2\n'
        printf '[[bench]]\nname = "%s"\nharness = false\n' "${@:2}"
    } >Cargo.toml
    sed -E '/^ +Box::new\((bare_|simulacra_|nexosim_|our_hold::<false>)/d; 1i #![allow(dead_code)]' \
        benches/kernel.rs >benches/alone.rs
    sed 's/vec!\[1024, 65_536, 1_000_000\]/vec![1_000_000]/' benches/kernel.rs >benches/peers.rs
    cargo build --quiet --release --benches --target-dir "$dir/target" --message-format json-render-diagnostics |
        sed -nE 's/.*"executable":"([^"]*)".*/\1/p' | while read -r program; do
        name=${program##*/}
        cp "$program" "$dir/$1-${name%-*}"
    done
)

parts=(src benches Cargo.toml Cargo.lock)
for side in old new; do
    rm -rf "${dir:?}/$side"
    mkdir "$dir/$side"
done
git -C "$root" archive "$old" "${parts[@]}" | tar -x -C "$dir/old"
tar -c -C "$root" "${parts[@]}" | tar -x -C "$dir/new"
build old alone net
build new alone net peers

# Each prints lines of job|nanoseconds|hash.
kernel() {
    "$dir/$1-alone" --bench --no-criterion |
        awk '/ pending: / { job = $0; sub(/:.*/, "", job); hash = $NF } /ns\/event/ { print job "|" $2 "|" hash }'
}
net() {
    "$dir/$1-net" --bench --hosts "$2" --datagrams 3000000 |
        awk '/ hosts / { job = "datagrams, " $1 " hosts"; ns = 1000 / $(NF - 5) } /digest/ { print job "|" ns "|" $NF }'
}

echo "| job | old, ns | new, ns | times as fast | least and most | hashes |"
echo "|---|---|---|---|---|---|"
for ((pair = 0; pair < pairs; pair++)); do
    sides=(old new)
    ((pair % 2 == 0)) || sides=(new old)
    for job in kernel "net 1000" "net 100000"; do
        read -r program hosts <<<"$job"
        for side in "${sides[@]}"; do
            "$program" "$side" "$hosts" | sed "s/^/$side|$pair|/"
        done
    done
done | awk -F '|' -v pairs="$pairs" '
    function median(list,    i, j, held) {
        for (i = 1; i < pairs; i++)
            for (j = i; j > 0 && list[j - 1] > list[j]; j--) { held = list[j]; list[j] = list[j - 1]; list[j - 1] = held }
        return list[int(pairs / 2)]
    }
    !($3 in hash) { jobs[count++] = $3; hash[$3] = $5 }
    { ns[$1, $2, $3] = $4 + 0; if (hash[$3] != $5 "") differs[$3] = failed = 1 }
    END {
        for (at = 0; at < count; at++) {
            job = jobs[at]
            for (i = 0; i < pairs; i++) { old[i] = ns["old", i, job]; new[i] = ns["new", i, job]; ratio[i] = old[i] / new[i] }
            printf "| %s | %.1f | %.1f | %.2f | ", job, median(old), median(new), median(ratio)
            printf "%.2f to %.2f | %s |\n", ratio[0], ratio[pairs - 1], job in differs ? "DIFFER" : "same"
        }
        exit failed
    }'
"$dir/new-peers" --bench --no-criterion
