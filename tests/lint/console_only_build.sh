#!/usr/bin/env bash
# Checks that the console builds without the broker, with the socket calls that it uses on macOS, and passes the screen tests.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/python_environment.sh
use_python_environment || exit 2
LOG=$(mktemp "${TMPDIR:-/tmp}/barnabas-console-only.XXXXXX") || exit 1
trap 'rm -f "$LOG"' EXIT

fail() {
    printf 'console-only: %s\n' "$*"
    tail -n 20 "$LOG"
    exit 1
}

cmake --preset debug -B build/console-only -DCMAKE_C_FLAGS_DEBUG= -DBARNABAS_BROKER=OFF -DBARNABAS_TESTS=ON -DBARNABAS_WERROR=ON \
    >"$LOG" 2>&1 && cmake --build build/console-only >>"$LOG" 2>&1 || fail 'the build failed'
[ ! -e build/console-only/broker ] || fail 'the broker was built despite BARNABAS_BROKER=OFF'
BARNABAS_BUILD=build/console-only pytest tests/console/all_features/test_golden_screens.py >"$LOG" 2>&1 || fail 'the screen tests failed'
echo 'console-only: the console builds and passes the screen tests'
