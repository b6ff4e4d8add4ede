#!/usr/bin/env bash
# Runs test_group_memory, which needs glibc's allocator, and the tests that would take too long under sanitizers.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/exhaustive_tests.sh
if ! LOG=$({ cmake --preset release -DBARNABAS_TESTS=ON &&
    cmake --build --preset release --target test_group_memory $EXHAUSTIVE_TESTS; } 2>&1); then
    tail -n 20 <<<"$LOG"
    exit 1
fi
ctest --test-dir build/release --output-on-failure --no-tests=error -j "$(nproc)" -R "$EXHAUSTIVE_PATTERN" &&
    exec build/release/tests/unit/coordinator/test_group_memory
