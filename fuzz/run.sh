#!/usr/bin/env bash
# Builds a fuzz target with coverage instrumentation, and runs it.
#
#     fuzz/run.sh name_service|replication|control [SECONDS [LIBFUZZER-OPTION...]]
#
# The default is 600 seconds. The corpus stays in fuzz/corpus/TARGET. An input that causes a panic or a hang is saved
# in fuzz/artifacts/TARGET, and the exit status is then not 0. Needs a C++ compiler; stable Rust is sufficient.
# `cargo +nightly fuzz run TARGET` works too.

set -euo pipefail
cd "$(dirname "$0")"
target=${1:?usage: fuzz/run.sh name_service|replication|control [SECONDS [LIBFUZZER-OPTION...]]}

# Start from the dependency versions that the workspace uses.
[ Cargo.lock -nt ../Cargo.lock ] || cp ../Cargo.lock .
mkdir -p "corpus/$target" "artifacts/$target"
export RUSTFLAGS="--cfg fuzzing -C passes=sancov-module"
for option in level=4 inline-8bit-counters pc-table trace-compares; do
    RUSTFLAGS+=" -C llvm-args=-sanitizer-coverage-$option"
done
# An explicit --target keeps these flags away from build scripts and procedural macros.
exec cargo run --release --target "$(rustc --print host-tuple)" --bin "$target" -- "corpus/$target" \
    -artifact_prefix="artifacts/$target/" -max_total_time="${2:-600}" -max_len=8192 -timeout=20 -print_final_stats=1 \
    "${@:3}"
