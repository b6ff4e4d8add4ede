#!/usr/bin/env bash
# What is run by hand, since it takes hours: every fuzzer, many seeds of the simulator, 200 power cuts of whole clusters
# in it, files cut at every byte and bits flipped in them, brokers in network namespaces under every fault, a broker
# that is killed with -9 fifty times under load, clusters whose leaders, controllers and coordinators are killed and
# restarted dozens of times, a group of fifty that come and go, a broker whose disk is full for a minute, or often, and
# two hours of mixed load in which nothing may drift.
#
#   tests/long.sh [fuzz|sim|power|damage|namespaces|kills|restarts|full|soak]...   all when nothing is named
#
#   FUZZ_SECONDS   for each fuzzer (600)
#   SIM_SEEDS      how many seeds (20000)
#   SIM_FIRST      the first of them (drawn from the clock)
#   SOAK_SECONDS   of mixed load under random faults (7200)
#   ROUNDS         of the faults between namespaces (5), of six minutes each
#
# What a fuzzer finds is left in build/fuzz/found. Exit: 0 nothing found, 1 something, 2 packages.
set -u
cd "$(dirname "$0")/.." || exit 1
. conf/packages.sh

FUZZ_SECONDS=${FUZZ_SECONDS:-600}
SIM_SEEDS=${SIM_SEEDS:-20000}
SIM_FIRST=${SIM_FIRST:-$(date +%s)}
PASSED=0
FAILED=0

say() { printf '%s\n' "$*"; }

# count STATUS NAME
count() {
    if [ "$1" -eq 0 ]; then
        PASSED=$((PASSED + 1))
        say "$2: passed"
    else
        FAILED=$((FAILED + 1))
        say "$2: FAILED ($1)"
    fi
}

build() {
    cmake --preset "$1" -DBARNABAS_TESTS=ON >/dev/null && cmake --build --preset "$1" || exit 1
}

run_fuzzers() {
    local program name
    build fuzz
    for program in build/fuzz/tests/fuzz/fuzz_*; do
        [ -f "$program" ] && [ -x "$program" ] || continue
        name=${program##*/}
        mkdir -p "build/fuzz/corpus/$name" build/fuzz/found
        say "Fuzzing $name for $FUZZ_SECONDS s"
        "$program" -max_total_time="$FUZZ_SECONDS" -print_final_stats=1 -rss_limit_mb=1024 \
            -artifact_prefix="build/fuzz/found/$name-" "build/fuzz/corpus/$name" \
            $([ ! -d "tests/fuzz/corpus/$name" ] || echo "tests/fuzz/corpus/$name") \
            >"build/fuzz/$name.log" 2>&1
        count $? "$name (build/fuzz/$name.log)"
    done
}

run_sim() {
    build release
    say "Simulating $SIM_SEEDS seeds from $SIM_FIRST"
    build/release/tests/sim/sim --seed "$SIM_FIRST" --count "$SIM_SEEDS" --phases
    count $? "sim --seed $SIM_FIRST --count $SIM_SEEDS"
    build/release/tests/sim/sim --quorum --seed "$SIM_FIRST" --count $((SIM_SEEDS / 3))
    count $? "sim --quorum --seed $SIM_FIRST --count $((SIM_SEEDS / 3))"
}

run_namespaces() {
    build release
    say "Cutting, killing and stopping between namespaces, ${ROUNDS:-5} rounds, seed $SIM_FIRST"
    BARNABASD=build/release/broker/barnabasd BARNABAS=build/release/console/barnabas \
        HISTORY_PRODUCER=build/release/tests/integration/history_producer NETWORK=build/release/tests/integration/network \
        ROUNDS=${ROUNDS:-5} SEED=$SIM_FIRST python3 -B tests/integration/test_namespaces.py
    count $? "namespaces, seed $SIM_FIRST"
}

run_kills() {
    build release
    say "Killing a broker 50 times under load"
    BARNABASD=build/release/broker/barnabasd SEQUENCE_PRODUCER=build/release/tests/integration/sequence_producer KILLS=50 COUNT=400000 \
        python3 -B tests/integration/test_durability.py Kill9
    count $? "50 kills"
}

# integration SCRIPT KEY=VALUE...
integration() {
    local script=$1
    shift
    env BARNABASD=build/release/broker/barnabasd BARNABAS=build/release/console/barnabas \
        HISTORY_PRODUCER=build/release/tests/integration/history_producer SEQUENCE_PRODUCER=build/release/tests/integration/sequence_producer "$@" \
        python3 -B "tests/integration/$script.py"
    count $? "$script $*"
}

run_restarts() {
    build release
    say "Restarting and killing brokers of three: leaders, controllers, coordinators, all"
    integration test_rolling ROUNDS=5 KILLS=20
    integration test_controller_kills KILLS=50
    integration test_dropped_responses COUNT=50000
    integration test_group_failover KILLS=20 MEMBERS=50 CHURN_SECONDS=600
}

run_soak() {
    build release
    say "Mixed load for ${SOAK_SECONDS:-7200} s under faults in random order, seed $SIM_FIRST"
    BARNABASD=build/release/broker/barnabasd BARNABAS=build/release/console/barnabas \
        HISTORY_PRODUCER=build/release/tests/integration/history_producer NETWORK=build/release/tests/integration/network \
        HEAP_USE_LIBRARY=build/release/tests/integration/libheap_use.so \
        SOAK_SECONDS=${SOAK_SECONDS:-7200} SEED=$SIM_FIRST python3 -B tests/integration/soak.py
    count $? "soak, seed $SIM_FIRST"
}

run_power() {
    build release
    say "Cutting the power of all servers at once 200 times"
    build/release/tests/sim/sim --seed "$SIM_FIRST" --count 2000 --blackouts 200 --acked 1000000
    count $? "200 power cuts of all, seed $SIM_FIRST"
}

run_damage() {
    build release
    say "Cutting every file of a log at every byte, flipping 20000 bits"
    LOG_FLIPS=10000 build/release/tests/unit/log/test_log_corruption
    count $? "damage to logs"
    LOG_FLIPS=1 build/release/tests/broker/test_corrupt_startup_files
    count $? "damage to small files and metadata"
}

run_full() {
    build release
    say "Filling a broker's disk for a minute, twice"
    BARNABASD=build/release/broker/barnabasd SEQUENCE_PRODUCER=build/release/tests/integration/sequence_producer FULL_SECONDS=60 \
        python3 -B tests/integration/test_disk_full.py
    count $? "a full disk"
    say "Lives with disks that are often full, ten minutes each, seed $SIM_FIRST"
    integration disk_full_random RUN_SECONDS=600 SEED="$SIM_FIRST"
}

packages_need $PACKAGES_BUILD $PACKAGES_TEST $PACKAGES_TEST_ALL || exit 2
[ $# -gt 0 ] || set -- fuzz sim power damage namespaces kills restarts full soak
for part in "$@"; do
    case $part in
    fuzz) run_fuzzers ;;
    sim) run_sim ;;
    power) run_power ;;
    soak) run_soak ;;
    damage) run_damage ;;
    kills) run_kills ;;
    restarts) run_restarts ;;
    full) run_full ;;
    namespaces) run_namespaces ;;
    *)
        say "tests/long.sh: '$part' is none of fuzz, sim, power, damage, namespaces, kills, restarts, full, soak" >&2
        exit 2
        ;;
    esac
done
say "$PASSED passed, $FAILED failed"
[ "$FAILED" -eq 0 ]
