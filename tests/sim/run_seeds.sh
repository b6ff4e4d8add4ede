#!/usr/bin/env bash
# Runs 200 ordinary simulator seeds and 58 others with the release build, which is much faster than a sanitizer build.
# tests/long.sh sim runs thousands of new ones.
set -u
cd "$(dirname "$0")/../.." || exit 1
LOG=$(mktemp "${TMPDIR:-/tmp}/barnabas-seeds.XXXXXX") || exit 1
trap 'rm -f "$LOG"' EXIT
if ! { cmake --preset release -DBARNABAS_TESTS=ON && cmake --build --preset release --target sim; } >"$LOG" 2>&1; then
    tail -n 20 "$LOG"
    exit 1
fi
printf '%s\n' '--seed '{1,51,101,151}' --count 50' '--quorum --seed 1 --count 50' '--twice --seed 1001 --count 8' |
    xargs -P "$(nproc)" -L 1 build/release/tests/sim/sim
