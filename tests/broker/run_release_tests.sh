#!/usr/bin/env bash
# Runs the tests that a sanitizer build cannot: test_request_work needs Valgrind, and test_group_memory needs glibc's allocator.
# It also runs those that would take too long there.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/exhaustive_tests.sh
if ! LOG=$({ cmake --preset release -DBARNABAS_TESTS=ON &&
    cmake --build --preset release --target test_request_work test_group_memory $EXHAUSTIVE_TESTS; } 2>&1); then
    tail -n 20 <<<"$LOG"
    exit 1
fi
ctest --test-dir build/release --output-on-failure --no-tests=error -j "$(nproc)" -R "$EXHAUSTIVE_PATTERN" &&
    build/release/tests/unit/coordinator/test_group_memory && exec build/release/tests/broker/test_request_work
