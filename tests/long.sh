#!/usr/bin/env bash
# Runs the long tests, which take hours. Without arguments, it runs every suite.
#
#   tests/long.sh [SUITE...]
#
#   fuzz         every fuzzer; failing inputs are saved in build/fuzz/found
#   sim          many simulator seeds
#   exhaustive   the tests in tests/exhaustive_tests.sh and the simulator under sanitizers, and test_request_work under Valgrind
#   clang        a build of everything with clang, with warnings as errors
#   power        200 simulated power failures of a whole cluster
#   power-cuts   100 rounds of power cuts of a real broker, and 30 of three, on ext4 and on XFS images (needs root)
#   damage       truncated files and flipped bits, and 300 crashes of three nodes with damage to a file or an object on MinIO
#   disaster     the loss of all disks of three nodes, and their restore from MinIO, SeaweedFS and Garage
#   namespaces   network and process faults, with brokers in network namespaces
#   kills        50 SIGKILLs of one broker under load
#   restarts     repeated failover of leaders, controllers and group coordinators
#   maintenance  the console's rolling restart under traffic, its what-if against killed nodes, and its latency;
#                the rebuild and the drain of a broker in a cluster with 1,000 partitions
#   tenants      one tenant exhausts each shared limit of three nodes, across restarts, and another is still served
#   upgrade      a rolling upgrade of a secured cluster from an older commit, under transactions and groups
#   interop      all tests with other clients and Apache Kafka, including migrations
#   kafka-tests  Apache Kafka's own clients, Streams, server and tools integration tests
#   full         full and hung disks
#   memory       ten minutes of tiering, replay and 1,000 clients in a cgroup of 128 MiB (needs root)
#   overload     20 CPU hogs and busy disks, which must cause no failover
#   image        the container image, built from source, alone and from its compose file (needs root)
#   debian       the README's two commands in fresh Debian 12 and 13 trees, as an ordinary user (needs root)
#   arm64        the unit tests, cross-built for arm64, under qemu-user (needs root)
#   soak         all features under random faults, checking for lost records and resource leaks
#
# Environment variables, with their defaults:
#   FUZZ_SECONDS   run time of each fuzzer (600)
#   SIM_SEEDS      number of simulator seeds (20000)
#   SIM_FIRST      first seed (the current Unix time)
#   SOAK_SECONDS   run time of the soak test (7200)
#   LOAD_MINUTES   run time of the overload test (30)
#   LOAD_CPUS      the CPUs that the overload test uses, such as 0,1 (all)
#   UPGRADE_FROM   the commit or barnabasd program to upgrade from (62735d98)
#   ROUNDS         rounds of the namespaces suite, about six minutes each (5)
#
# Exit status: 0 if all passed, 1 if a test failed, 2 for an unknown suite or missing packages.
set -u
cd "$(dirname "$0")/.." || exit 1
. conf/debian_packages.sh
. tests/exhaustive_tests.sh

FUZZ_SECONDS=${FUZZ_SECONDS:-600}
SIM_SEEDS=${SIM_SEEDS:-20000}
SIM_FIRST=${SIM_FIRST:-$(date +%s)}
PASSED=0
FAILED=0

# record_result EXIT_STATUS NAME: prints and counts the result of one test.
record_result() {
    if [ "$1" -eq 0 ]; then
        PASSED=$((PASSED + 1))
        echo "$2: passed"
    else
        FAILED=$((FAILED + 1))
        echo "$2: FAILED ($1)"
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
        echo "Fuzzing $name for $FUZZ_SECONDS s"
        "$program" -max_total_time="$FUZZ_SECONDS" -print_final_stats=1 -rss_limit_mb=1024 \
            -artifact_prefix="build/fuzz/found/$name-" "build/fuzz/corpus/$name" \
            $([ ! -d "tests/fuzz/corpus/$name" ] || echo "tests/fuzz/corpus/$name") \
            >"build/fuzz/$name.log" 2>&1
        record_result $? "$name (build/fuzz/$name.log)"
    done
}

run_sim() {
    build release
    build/release/tests/sim/sim --seed 61 --count 140
    record_result $? "sim --seed 61 --count 140"
    echo "Simulating $SIM_SEEDS seeds from $SIM_FIRST"
    build/release/tests/sim/sim --seed "$SIM_FIRST" --count "$SIM_SEEDS" --phases
    record_result $? "sim --seed $SIM_FIRST --count $SIM_SEEDS"
    build/release/tests/sim/sim --quorum --seed "$SIM_FIRST" --count $((SIM_SEEDS / 3))
    record_result $? "sim --quorum --seed $SIM_FIRST --count $((SIM_SEEDS / 3))"
    for servers in 3 5 6; do
        build/release/tests/sim/sim --link-faults --servers "$servers" --seed "$SIM_FIRST" --count $((SIM_SEEDS / 100 + 11))
        record_result $? "sim --link-faults --servers $servers --seed $SIM_FIRST"
    done
    build/release/tests/console/simulation/test_console_verdicts 1 1000
    record_result $? "test_console_verdicts 1 1000"
    build/release/tests/sim/sim --hung-disk --seed "$SIM_FIRST" --count $((SIM_SEEDS / 10))
    record_result $? "sim --hung-disk --seed $SIM_FIRST --count $((SIM_SEEDS / 10))"
}

run_namespaces() {
    build release
    echo "Injecting network partitions, crashes and pauses, ${ROUNDS:-5} rounds, seed $SIM_FIRST"
    BARNABASD=build/release/broker/barnabasd BARNABAS=build/release/console/barnabas \
        HISTORY_PRODUCER=build/release/tests/integration/history_producer NETWORK=build/release/tests/integration/network_fault_injector \
        ROUNDS=${ROUNDS:-5} SEED=$SIM_FIRST python3 -B tests/integration/test_network_faults.py
    record_result $? "namespaces, seed $SIM_FIRST"
}

run_kills() {
    build release
    echo "Killing a broker 50 times under load"
    BARNABASD=build/release/broker/barnabasd SEQUENCE_PRODUCER=build/release/tests/integration/sequence_producer KILLS=50 COUNT=400000 \
        python3 -B tests/integration/test_durability.py Kill9
    record_result $? "50 kills"
}

# integration SCRIPT KEY=VALUE...: runs an integration test with extra environment variables.
integration() {
    local script=$1
    shift
    env BARNABASD=build/release/broker/barnabasd BARNABAS=build/release/console/barnabas \
        HISTORY_PRODUCER=build/release/tests/integration/history_producer SEQUENCE_PRODUCER=build/release/tests/integration/sequence_producer "$@" \
        python3 -B "tests/integration/$script.py"
    record_result $? "$script $*"
}

run_restarts() {
    build release
    echo "Restarting and killing leaders, controllers and coordinators in a three-node cluster"
    integration test_rolling_restart ROUNDS=5 KILLS=20
    integration test_controller_kills KILLS=50
    integration test_dropped_responses COUNT=50000
    integration test_group_failover KILLS=20 MEMBERS=50 CHURN_SECONDS=600
    integration test_securing_guide ALL_VARIANTS=1
    integration test_failover ALL_VARIANTS=1
}

run_maintenance() {
    build release
    echo "Restarting five brokers from the console, and killing the nodes of a what-if"
    integration ../console/test_cluster_restart ALL_VARIANTS=1
    integration ../console/test_advice ALL_VARIANTS=1
    integration ../console/test_healing ALL_VARIANTS=1
    integration ../console/test_what_if ALL_VARIANTS=1
    integration ../console/test_registry CHECK_TIMES=1
    integration ../console/test_resource_use CHECK_TIMES=1 MOCK_CLUSTER=build/release/tests/support/mock_cluster \
        CONSOLE_DRIVER=build/release/tests/console/console_driver
    echo "Rebuilding and draining one of six brokers, with 1,000 partitions"
    integration test_self_healing PARTITIONS=1000
}

run_soak() {
    command -v javac >/dev/null && command -v mvn >/dev/null || packages_need default-jdk-headless maven || exit 2
    . tests/interop/kafka_jars.sh
    download_kafka_jars || exit 2
    build release
    echo "Mixed load for ${SOAK_SECONDS:-7200} s under faults in random order, seed $SIM_FIRST"
    BARNABASD=build/release/broker/barnabasd BARNABAS=build/release/console/barnabas \
        HISTORY_PRODUCER=build/release/tests/integration/history_producer NETWORK=build/release/tests/integration/network_fault_injector \
        HEAP_USE_LIBRARY=build/release/tests/integration/libheap_usage_reporter.so APACHE_KAFKA_JARS=$CACHE/java/jars \
        SOAK_SECONDS=${SOAK_SECONDS:-7200} SEED=$SIM_FIRST python3 -B tests/integration/soak.py
    record_result $? "soak, seed $SIM_FIRST"
}

run_overload() {
    build release
    echo "Overloading the CPUs and the disk of three nodes for ${LOAD_MINUTES:-30} minutes"
    # /tmp is often in memory, where a disk cannot be busy.
    TMPDIR=${TMPDIR:-/var/tmp} BARNABASD=build/release/broker/barnabasd \
        python3 -B tests/integration/overload.py --minutes "${LOAD_MINUTES:-30}" ${LOAD_CPUS:+--cpus "$LOAD_CPUS"}
    record_result $? "overload"
}

run_exhaustive() {
    build asan
    ctest --test-dir build/asan --output-on-failure --no-tests=error -j "$(nproc)" -R "$EXHAUSTIVE_PATTERN"
    record_result $? "the exhaustive tests under sanitizers"
    build/asan/tests/sim/sim --seed "$SIM_FIRST" --count 100 && build/asan/tests/sim/sim --quorum --seed "$SIM_FIRST" --count 200
    record_result $? "the simulator under sanitizers, from seed $SIM_FIRST"
    build release
    build/release/tests/broker/test_request_work
    record_result $? "the growth of each request's instruction count"
}

run_clang() {
    tests/lint/compiler_warnings.sh clang
    record_result $? "the build with clang"
}

run_power() {
    build release
    echo "Simulating 200 cluster-wide power failures"
    build/release/tests/sim/sim --seed "$SIM_FIRST" --count 2000 --blackouts 200 --acked 1000000
    record_result $? "200 cluster-wide power failures, seed $SIM_FIRST"
}

run_power_cuts() {
    build release
    echo "Cutting the power of real brokers on ext4 and XFS, seed $SIM_FIRST"
    integration test_power_cuts CUTS=100 CLUSTER_CUTS=30 SEED="$SIM_FIRST"
}

run_damage() {
    build release
    echo "Truncating each log file at every byte, and flipping 20000 bits"
    LOG_FLIPS=10000 build/release/tests/unit/log/test_log_corruption
    record_result $? "log corruption"
    LOG_FLIPS=1 build/release/tests/broker/test_corrupt_startup_files
    record_result $? "checkpoint and metadata corruption"
    echo "Flipping 200 bits on three nodes under traffic, seed $SIM_FIRST"
    integration test_random_damage FLIPS=200 SEED="$SIM_FIRST" TRANSACTION_PRODUCER=build/release/tests/integration/transaction_producer
    echo "Combining 300 crashes with damage to a file or an object, seed $SIM_FIRST"
    integration ../interop/crash_with_damage ROUNDS=300 SEED="$SIM_FIRST"
}

run_disaster() {
    build release
    for store in minio seaweedfs garage; do
        integration test_disaster STORE="$store"
    done
}

run_memory() {
    build release
    integration memory_limit_load TMPDIR=/var/tmp
}

run_upgrade() {
    build release
    python3 -B tests/integration/rolling_upgrade.py "${UPGRADE_FROM:-62735d98}"
    record_result $? "rolling upgrade"
    python3 -B tests/integration/previous_release.py "${UPGRADE_FROM:-62735d98}"
    record_result $? "alternating with the previous release"
    python3 -B tests/interop/self_healing.py "${UPGRADE_FROM:-62735d98}"
    record_result $? "going back to the previous release during a drain"
    python3 -B tests/interop/backup_downgrade.py "${UPGRADE_FROM:-62735d98}"
    record_result $? "going back to the previous release after restores and deletions"
}

run_interop() {
    tests/interop/run.sh
    record_result $? "interoperability"
}

run_kafka_tests() {
    build release
    tests/interop/kafka_tests/run.py --retry --barnabasd build/release/broker/barnabasd
    record_result $? "Kafka's integration tests"
}

run_full() {
    build release
    echo "Filling a broker's disk for a minute, twice"
    BARNABASD=build/release/broker/barnabasd SEQUENCE_PRODUCER=build/release/tests/integration/sequence_producer FULL_SECONDS=60 \
        python3 -B tests/integration/test_disk_full.py
    record_result $? "a full disk"
    echo "Running random disk-full scenarios, ten minutes each, seed $SIM_FIRST"
    integration disk_full_stress RUN_SECONDS=600 SEED="$SIM_FIRST"
    echo "Freezing a node's disk"
    integration hung_disk
}

# service SCRIPT [ARG...]: runs a test that builds in a Debian tree of its own.
service() {
    "tests/service/$1.sh" "${@:2}"
    record_result $? "$*"
}

packages_need $PACKAGES_BUILD $PACKAGES_TEST $PACKAGES_TEST_ALL && packages_unpack_kerberos || exit 2
[ $# -gt 0 ] || set -- fuzz sim exhaustive clang power power-cuts damage disaster namespaces kills restarts maintenance tenants upgrade interop kafka-tests full memory overload image debian arm64 soak
for suite in "$@"; do
    case $suite in
    fuzz) run_fuzzers ;;
    sim) run_sim ;;
    exhaustive) run_exhaustive ;;
    clang) run_clang ;;
    power) run_power ;;
    power-cuts) run_power_cuts ;;
    overload) run_overload ;;
    soak) run_soak ;;
    damage) run_damage ;;
    disaster) run_disaster ;;
    kills) run_kills ;;
    restarts) run_restarts ;;
    maintenance) run_maintenance ;;
    tenants) build release && integration test_tenants ALL_VARIANTS=1 ;;
    upgrade) run_upgrade ;;
    interop) run_interop ;;
    kafka-tests) run_kafka_tests ;;
    memory) run_memory ;;
    full) run_full ;;
    namespaces) run_namespaces ;;
    image | arm64) service "$suite" ;;
    debian) for release in bookworm trixie; do service fresh_debian "$release"; done ;;
    *)
        echo "tests/long.sh: unknown suite '$suite'; expected one of fuzz, sim, exhaustive, clang, power, power-cuts, damage, disaster, namespaces, kills, restarts, maintenance, tenants, upgrade, interop, kafka-tests, full, memory, overload, image, debian, arm64, soak" >&2
        exit 2
        ;;
    esac
done
echo "$PASSED passed, $FAILED failed"
[ "$FAILED" -eq 0 ]
