#!/usr/bin/env bash
# Runs the durability, failover, TLS, network-thread and OS-layer tests under ThreadSanitizer. A report makes the process
# exit with code 66, which fails the test.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/python_environment.sh
use_python_environment || exit 2
PROGRAMS="$(ls tests/unit/os/test_os_*.c | sed 's/\.c$//') tests/real_and_simulated_io/test_env_real"
# The console only observes the brokers here, so it comes from the release build.
if ! LOG=$({ cmake --preset tsan && cmake --build --preset tsan --target barnabasd sequence_producer $(basename -a $PROGRAMS) &&
    cmake --preset release && cmake --build --preset release --target barnabas; } 2>&1); then
    tail -n 20 <<<"$LOG"
    exit 1
fi
export TSAN_OPTIONS="halt_on_error=1 exitcode=66 second_deadlock_stack=1"
status=0
BARNABAS_BUILD=build/tsan BARNABAS=build/release/console/barnabas \
    pytest tests/integration -q -n 2 -m threads --network-threads 2 --constant KILLS=2 || status=1
for program in $PROGRAMS; do
    LOG=$("build/tsan/$program" 2>&1) || { tail -n 40 <<<"$LOG"; status=1; }
done
exit "$status"
