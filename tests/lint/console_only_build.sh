#!/usr/bin/env bash
# The console without the broker, for systems that are no Linux: it builds, asks the system for nothing that only Linux
# has, and shows what it shows elsewhere.
set -u
cd "$(dirname "$0")/../.." || exit 1
LOG=$(mktemp "${TMPDIR:-/tmp}/barnabas-alone.XXXXXX") || exit 1
trap 'rm -f "$LOG"' EXIT

fail() {
    printf 'alone: %s\n' "$*"
    tail -n 20 "$LOG"
    exit 1
}

cmake --preset release -B build/alone -DBARNABAS_BROKER=OFF -DBARNABAS_WERROR=ON >"$LOG" 2>&1 &&
    cmake --build build/alone >>"$LOG" 2>&1 || fail 'it does not build'
[ ! -e build/alone/broker ] || fail 'there is a broker'
# memfd_create is taken where a header has it.
nm -D --undefined-only build/alone/console/barnabas | sed 's/.* U //; s/@.*//' >"$LOG"
calls=$(grep -xE 'accept4|sendfile|splice|epoll_.*|eventfd|signalfd|timerfd_.*|inotify_.*|getrandom|fallocate|syncfs|prctl|gettid|dup3|mremap' "$LOG")
[ -z "$calls" ] || fail "only Linux has: $calls"
BARNABAS=$PWD/build/alone/console/barnabas python3 -B tests/console/test_screens.py >"$LOG" 2>&1 || fail 'its screens differ'
echo 'alone: the console builds and shows its screens'
