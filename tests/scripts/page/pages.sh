#!/usr/bin/env bash
# Checks the reports of every protocol and of a sweep in headless Chromium. Screenshots go to out/pages/shots.
# Needs chromium, and playwright in target/playwright, as .ci/run installs them.
set -euo pipefail
cd "$(dirname "$0")/../../.."
target=${CARGO_TARGET_DIR:-target}
winstorm=${WINSTORM:-$target/release/winstorm}
pages=()
make() {
    local out=out/pages/$1 status=0
    "$winstorm" "${@:3}" --out "$out" >/dev/null || status=$?
    [ "$status" = "$2" ] || { echo "$1 ended with $status, not $2"; exit 1; }
    size=$(wc -c <"$out/report.html")
    [ "$size" -lt 5000000 ] || { echo "the page of $1 has $size bytes"; exit 1; }
    pages+=("$out/report.html")
}
make wins 0 run scenarios/wins/primary-failover.toml
make cluster 1 run scenarios/cluster/swarm-two-nodes.toml --set 'cluster.mars.injected_bugs=["late-rearm"]'
make browsers 0 run scenarios/browser/three-subnets.toml
make dhcp 0 run scenarios/dhcp/server-dies.toml
make million 0 run scenarios/wins/primary-failover.toml --set duration=3d
make retire 0 sweep scenarios/retire/switch-off.toml --seeds 1..5
make sweep 1 sweep scenarios/cluster/crash-loses-last-change.toml --seeds 1..10 --set expect.2.lost_changes.at_most=5 \
    --vary cluster.mars.checkpoint_save_delay=10s,500ms,30s --vary cluster.mars.heartbeat=1200ms,3s
make curve 1 sweep tests/suite/data/wins_figures/three-sites.toml --vary 'host.wins-*.wins.pull_interval=5min..60min step 5min'
make checkpoint 0 run src/cli/templates/checkpoint.toml
PYTHONPATH=$target/playwright python3 tests/scripts/page/look.py out/pages/shots "${pages[@]}"
