#!/usr/bin/env bash
# Runs test_request_work with the release build, because Valgrind cannot run a sanitizer build.
set -u
cd "$(dirname "$0")/../.." || exit 1
if ! LOG=$({ cmake --preset release -DBARNABAS_TESTS=ON && cmake --build --preset release --target test_request_work; } 2>&1); then
    tail -n 20 <<<"$LOG"
    exit 1
fi
exec build/release/tests/broker/test_request_work
