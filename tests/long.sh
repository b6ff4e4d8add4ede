#!/usr/bin/env bash
# Runs the long tests, which take hours. Without arguments, it runs every suite. A suite is a pytest marker.
#
#   tests/long.sh [SUITE...]
#
#   fuzz         every fuzzer, at a minimum rate of inputs per CPU second; failing inputs are saved in build/fuzz/found,
#                and the next run continues with build/fuzz/corpus
#   sim          many simulator seeds
#   mutants      every deliberate fault in tests/mutants must be caught
#   exhaustive   the C tests labelled "exhaustive" and the simulator under sanitizers, and test_request_work under Valgrind
#   clang        a build of everything with clang, with warnings as errors
#   power        200 simulated power failures of a whole cluster
#   power-cuts   100 rounds of power cuts of a real broker, and 30 of three, on ext4 and on XFS images (needs root)
#   damage       truncated files and flipped bits, and 300 crashes of three nodes with damage to a file or an object on MinIO
#   disaster     the loss of all disks of three nodes, and their restore from MinIO, SeaweedFS, Garage and Azurite; 20 restores of Kafka Streams
#   namespaces   network and process faults, with brokers in network namespaces
#   default-clients  eight unconfigured clients on three unconfigured nodes, in faults and planned changes (needs root, Go and npm)
#   incidents    the console's verdicts, restarts and advice under seeded faults, against real clients (needs root)
#   groups       the console's first screen and remedies in 100 staged faults of real applications
#   usual        100 staged faults that only a comparison with a generated past reveals
#   crowded      eight staged faults among 250 topics at 80x24, whose cause must be two keys away (needs root)
#   healthy      an hour of healthy traffic of four kinds, in which the console must report nothing (needs root)
#   kills        50 SIGKILLs of one broker under load
#   restarts     repeated failover of leaders, controllers and group coordinators
#   mirror       200 rounds of killed and paused mirrors, killed nodes, cut links and changed settings between two clusters, under traffic
#   maintenance  the console's rolling restart under traffic, its what-if against killed nodes, and its latency;
#                the rebuild and the drain of a broker in a cluster with 1,000 partitions
#   tenants      one tenant exhausts each shared limit of three nodes, across restarts, and another is still served
#   upgrade      rolling upgrades from the previous release under traffic, with security, backups, held topics and acks=1;
#                upgrades from older releases after a kill of all nodes
#   interop      all tests with other clients and Apache Kafka, including migrations
#   kafka-tests  Apache Kafka's own clients, Streams, server and tools integration tests
#   full         full and hung disks
#   memory       ten minutes of tiering, replay and 1,000 clients in a cgroup of 128 MiB (needs root)
#   overload     20 CPU hogs and busy disks, which must cause no failover
#   image        the container image, built from source, alone and from its compose file (needs root)
#   testcontainers  the recipes for Testcontainers and compose in common/docs/testing-applications.md (needs root)
#   kubernetes   the Helm chart on three kubelets, under traffic, as in common/docs/kubernetes.md (needs root and micromamba)
#   hosts        a cluster from the packages on three blank hosts with systemd, with reboots and a failed disk (needs root)
#   drills       every runbook of common/docs/runbooks.md on such hosts, under traffic (needs root)
#   debian       the README's two commands in fresh Debian 12 and 13 trees, as an ordinary user (needs root), and the oldest libraries
#   portable     the tarball in an empty root and on Debian 11 and 13, and the service from it and from the RPM; what Syft finds in
#                them and in the image; two identical builds (needs root and micromamba)
#   arm64        the unit tests and three nodes of the tarball, cross-built for arm64, under qemu-user (needs root)
#   other        the long tests that name no other suite; most wait for a default timeout (needs root)
#   soak         all features under random faults, checking for lost records and resource leaks
#
# Environment variables, with their defaults:
#   FUZZ_SECONDS   run time of each fuzzer (600)
#   SIM_SEEDS      number of simulator seeds (20000)
#   SIM_FIRST      first seed (the current Unix time)
#   SOAK_SECONDS   run time of the soak test (7200)
#   DISK_ACCOUNT_SECONDS  run time of its test with four small disks (1200)
#   INCIDENTS      number of incidents (150)
#   HEALTHY_MINUTES  run time of the healthy suite (60)
#   LOAD_MINUTES   run time of the overload test (30)
#   LOAD_CPUS      the CPUs that the overload test uses, such as 0,1 (all)
#   UPGRADE_FROM   the commit or barnabasd program to upgrade from (24054ce20, which is 0.13.0)
#   RELEASE_0_10_0, RELEASE_0_11_0, RELEASE_0_12_0  the same for the releases that need a stop of all nodes (their commits)
#   ROUNDS         rounds of the namespaces suite, about six minutes each (5)
#
# Exit status: 0 if all passed, 1 if a test failed, 2 for an unknown suite or missing packages.
set -u
cd "$(dirname "$0")/.." || exit 1
. conf/debian_packages.sh
. tests/python_environment.sh

SUITES=$(sed -nE 's/^#   ([a-z][a-z0-9-]*) .*/\1/p' tests/long.sh | xargs)
export SEED=${SIM_FIRST:-$(date +%s)}

# build PRESET [CMAKE_ARG...]: the tests use the build that was made last.
build() {
    cmake --preset "$1" -DBARNABAS_TESTS=ON >/dev/null && cmake --build --preset "$@" || exit 1
    export BARNABAS_BUILD=$PWD/build/$1
}

run_suite() (
    markers="long and ${1//-/_}"
    case $1 in
    fuzz) build fuzz ;;
    sim) build clang --target sim && build release ;;
    exhaustive) build asan && build release ;;
    interop) build asan --target test_programs && markers=interop ;;
    clang | image | debian | arm64) ;; # These tests make their own builds.
    hosts | kubernetes) build release --target test_programs ;;
    portable) build release --target test_programs && conf/build_packages.sh --portable || exit 1 ;;
    memory | overload) build release && export TMPDIR=${TMPDIR:-/var/tmp} ;; # /tmp is often in memory.
    drills) build release --target test_programs && export PYTEST_ADDOPTS="-n 4 ${PYTEST_ADDOPTS:-}" ;; # A drill mostly waits.
    other) build release && export PYTEST_ADDOPTS="-n 4 ${PYTEST_ADDOPTS:-}" ;;
    *) build release ;;
    esac
    echo "Running the suite $1 with SIM_FIRST=$SEED"
    exec python3 -B -m pytest tests --verbose -m "$markers"
)

[ $# -gt 0 ] || set -- $SUITES
for suite in "$@"; do
    if [[ " $SUITES " != *" $suite "* ]]; then
        echo "tests/long.sh: unknown suite '$suite'; expected one of ${SUITES// /, }" >&2
        exit 2
    fi
done
use_python_environment && packages_need $PACKAGES_BUILD $PACKAGES_TEST $PACKAGES_TEST_ALL && packages_unpack_kerberos || exit 2
if [[ " $* " =~ \ (crowded|default-clients|disaster|groups|healthy|hosts|interop|kafka-tests|other|soak|testcontainers|usual)\  ]]; then
    hash javac mvn 2>/dev/null || packages_need default-jdk-headless maven || exit 2
fi
[[ ! " $* " =~ \ (incidents|other)\  ]] || packages_need nftables || exit 2
failed=
for suite in "$@"; do
    run_suite "$suite" || failed+=" $suite"
done
[ -z "$failed" ] || echo "Failed suites:$failed"
[ -z "$failed" ]
