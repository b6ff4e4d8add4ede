#!/usr/bin/env bash
# Runs the durability, failover, TLS, network-thread and OS-layer tests under ThreadSanitizer. A report makes the process
# exit with code 66, which fails the test. With --build, the script only compiles.
set -u
cd "$(dirname "$0")/../.." || exit 1
PROGRAMS="$(ls tests/unit/os/test_os_*.c | sed 's/\.c$//') tests/real_and_simulated_io/test_env_real"
# The console only observes the brokers here, so it comes from the release build.
if ! LOG=$({ cmake --preset tsan && cmake --build --preset tsan --target barnabasd sequence_producer $(basename -a $PROGRAMS) &&
    cmake --preset release && cmake --build --preset release --target barnabas; } 2>&1); then
    tail -n 20 <<<"$LOG"
    exit 1
fi
[ "${1:-}" != --build ] || exit 0
export TSAN_OPTIONS="halt_on_error=1 exitcode=66 second_deadlock_stack=1"
export BARNABASD=$PWD/build/tsan/broker/barnabasd BARNABAS=$PWD/build/release/console/barnabas
export SEQUENCE_PRODUCER=$PWD/build/tsan/tests/integration/sequence_producer KILLS=2
status=0
NETWORK_THREADS=0 python3 -B tests/integration/test_durability.py || status=1
export NETWORK_THREADS=2
python3 -B tests/integration/test_network_threads.py || status=1
python3 -B tests/integration/test_tls.py || status=1
python3 -B tests/integration/test_failover.py Failover.test_each_broker_in_turn || status=1
python3 -B tests/integration/test_metrics_endpoint.py MetricsEndpoint.test_traffic || status=1
for program in $PROGRAMS; do
    LOG=$("build/tsan/$program" 2>&1) || { tail -n 40 <<<"$LOG"; status=1; }
done
exit "$status"
