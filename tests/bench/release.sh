#!/usr/bin/env bash
# Measures the comparisons of tests/bench/README.md in one run, which needs root and an idle machine.
#
#   tests/bench/release.sh [PART...]    the parts are the first words in list_parts below (default: all)
#
# Each part's output goes to build/bench/release/PART.txt, after the commit and the hardware.
# The exit status is 1 if a part has failed or has missed a target, and 2 if the run cannot begin. A failure stops no other part.
set -eu
cd "$(dirname "$0")/../.."
. conf/debian_packages.sh
. tests/python_environment.sh

OUTPUT=build/bench/release
export BARNABAS_BUILD=$PWD/build/release
export TMPDIR=${TMPDIR:-/var/tmp} # /tmp is often in memory, where fsync costs nothing.

# Each line has the name of a part, a module under tests, and its arguments.
list_parts() {
    cat <<EOF
cpu bench.suite --pairs 3 1kb 16k lz4 consume rf3-1kb one compaction --output $OUTPUT/cpu
durable bench.suite --pairs 3 one-durable wide-durable one-defaults commit-one rf3-one java --output $OUTPUT/durable
cloud bench.cloud --systems barnabas,kafka distance device-waits cloud-disk cloud-bandwidth write-cpu fetch-cpu cold-reads --output $OUTPUT/cloud
secured bench.secured --systems barnabas,kafka restart quiet-partitions cloud-cpu --output $OUTPUT/secured
capacity bench.capacity --systems barnabas,kafka waiting-consumers small-batches single-records large-batches --output $OUTPUT/capacity
sizing bench.capacity --systems barnabas many-connections many-partitions commits idle-consumers transactions share-queue --output $OUTPUT/sizing
acks-one bench.default_clients --systems barnabas,kafka --output $OUTPUT/acks-one
failover bench.failover.faults --runs 1
scale bench.scale --sizes 10000,100000 create failover restart shutdown --output $OUTPUT/scale
first-record bench.first_record
features bench.features --output $OUTPUT/features
mirror bench.mirror
isolation bench.isolation
losses default_clients.run
losses-kafka default_clients.run --kafka
losses-kafka-replicated default_clients.run --kafka --set default.replication.factor=3 --set min.insync.replicas=2
EOF
}

describe_machine() {
    git describe --always --dirty
    uname -sr
    lscpu | grep -E '^(Model name|CPU\(s\)):'
    free -h
    df -hT "$TMPDIR"
    uptime
}

names=$(list_parts | cut -d ' ' -f 1 | xargs)
read -ra parts <<<"${*:-$names}"
for part in "${parts[@]}"; do
    if [[ " $names " != *" $part "* ]]; then
        echo "tests/bench/release.sh: unknown part '$part'; expected one of ${names// /, }" >&2
        exit 2
    fi
done
if [ "$(id -u)" != 0 ]; then
    echo 'tests/bench/release.sh: loop devices, modelled disks and network namespaces need root' >&2
    exit 2
fi

use_python_environment tests/bench/requirements.txt
# shellcheck disable=SC2086 # The variables are lists of words.
packages_need $PACKAGES_BUILD $PACKAGES_TEST libfuse3-dev jq
hash javac mvn 2>/dev/null || packages_need default-jdk-headless maven
python3 -B -m tests.support.downloads kafka >/dev/null
cmake --preset release -DBARNABAS_TESTS=ON >/dev/null
cmake --build --preset release --target test_programs bench_{client,floor,load,delay_proxy,device_model,producer}

mkdir -p "$OUTPUT"
failed=()
for part in "${parts[@]}"; do
    read -r _ module arguments < <(list_parts | grep "^$part ")
    read -ra words <<<"$arguments"
    echo "After $((SECONDS / 60)) minutes: $part, in $OUTPUT/$part.txt"
    rm -rf "${OUTPUT:?}/$part" # The scale benchmark would add to its earlier samples.
    describe_machine >"$OUTPUT/$part.txt"
    python3 -B -m "tests.$module" "${words[@]}" >>"$OUTPUT/$part.txt" 2>&1 || failed+=("$part")
done
echo "Finished after $((SECONDS / 60)) minutes."
[ ${#failed[@]} = 0 ] || echo "These parts have failed or have missed a target: ${failed[*]}"
[ ${#failed[@]} = 0 ]
