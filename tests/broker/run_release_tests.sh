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
# The programs run without ctest, whose time limits would expire while other tests occupy the CPUs.
status=0
for name in test_group_memory $EXHAUSTIVE_TESTS; do
    if LOG=$("$(find build/release/tests -type f -name "$name")" 2>&1); then
        echo "$name: passed"
    else
        tail -n 40 <<<"$LOG"
        status=1
    fi
done
exit "$status"
