#!/usr/bin/env bash
# What the large scenarios with browsers cost on this machine. Needs GNU time. WINSTORM names a program that is
# built already.
set -euo pipefail
cd "$(dirname "$0")/../.."
[ -n "${WINSTORM:-}" ] || cargo build --quiet --release
echo "$(nproc) cores of$(grep -m 1 'model name' /proc/cpuinfo | cut -d : -f 2), $(date -u +%F)"
for scenario in storms/monday-morning browser/idle-day kb/Q136935; do
    env time -f "$scenario: %e s, %M KB" "${WINSTORM:-target/release/winstorm}" run "scenarios/$scenario.toml" 2>&1 >/dev/null
done
