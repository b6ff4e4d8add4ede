#!/usr/bin/env bash
# Tests Barnabas with third-party clients, Kafka's command-line tools and Apache Kafka brokers (see README.md).
#
#   tests/interop/run.sh [--short] [PRESET|DIRECTORY]   build a CMake preset (default asan), or use an existing build
#
# --short leaves out the slowest tests, which start several Apache Kafka nodes.
#
# Downloads are cached in ${BARNABAS_INTEROP_CACHE:-~/.cache/barnabas-interop}. A test whose toolchain is missing
# is skipped, which counts as a failure with CI=true.
set -u
cd "$(dirname "$0")/../.." || exit 1
. conf/debian_packages.sh
LONG=yes
[ "${1:-}" != --short ] || { LONG=; shift; }
case ${1:-asan} in
    */*) PRESET= BUILD=$1 ;;
    *) PRESET=${1:-asan} BUILD=build/${1:-asan} ;;
esac
. tests/interop/kafka_jars.sh
HERE=tests/interop
PASSED=0 FAILED=0 SKIPPED=()
WORK=$(mktemp -d "${TMPDIR:-/tmp}/barnabas-interop.XXXXXX") || exit 1
BROKER_PID=

cleanup() {
    trap - EXIT INT TERM
    [ -n "$BROKER_PID" ] && kill "$BROKER_PID" 2>/dev/null && wait "$BROKER_PID" 2>/dev/null
    rm -rf "$WORK"
}
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# try NAME COMMAND...: runs one test and prints its output if it fails.
try() {
    local name=$1 start=$SECONDS
    shift
    # The timeout command cannot run shell functions, so tests that are functions set their own time limits.
    if [ "$(type -t "$1")" != function ]; then set -- timeout "${TIME_LIMIT:-300}" "$@"; fi
    if "$@" >"$WORK/$name.out" 2>&1; then
        PASSED=$((PASSED + 1))
        printf 'ok      %-28s %3d s\n' "$name" "$((SECONDS - start))"
    elif [ $? -eq 77 ] && grep -q '^SKIPPED: ' "$WORK/$name.out"; then
        skip "$name" "$(sed -n 's/^SKIPPED: //p' "$WORK/$name.out")"
    else
        FAILED=$((FAILED + 1))
        printf 'FAILED  %-28s %3d s\n' "$name" "$((SECONDS - start))"
        # A Python test prints the brokers' logs after its traceback.
        head -n -30 "$WORK/$name.out" | grep -m 3 -A 20 '^Traceback' | sed 's/^/    /'
        tail -n 30 "$WORK/$name.out" | sed 's/^/    /'
        tail -n 5 "$WORK/broker.log" | sed 's/^/    broker: /'
    fi
}

skip() {
    SKIPPED+=("$1")
    printf 'skipped %-28s %s\n' "$1" "$2"
}

have() { command -v "$1" >/dev/null 2>&1; }

start_broker() {
    PORT=$(python3 -c 'import socket; s = socket.socket(); s.bind(("127.0.0.1", 0)); print(s.getsockname()[1])')
    "$BUILD"/broker/barnabasd --data-dir "$WORK/data" --set "listeners=PLAINTEXT://127.0.0.1:$PORT" \
        --set log.retention.check.interval.ms=1000 \
        --set group.initial.rebalance.delay.ms=200 >"$WORK/broker.out" 2>"$WORK/broker.log" &
    BROKER_PID=$!
    ADDRESS=127.0.0.1:$PORT
    local tries=0
    until grep -q '^address' "$WORK/broker.out"; do
        tries=$((tries + 1))
        if [ "$tries" -gt 300 ] || ! kill -0 "$BROKER_PID" 2>/dev/null; then
            tail -n 20 "$WORK/broker.log"
            exit 1
        fi
        sleep 0.1
    done
}

# Produces with kcat and reads the records back, both directly and in a consumer group.
test_kcat() {
    local topic=interop-kcat
    seq 1 5000 >"$WORK/in"
    kcat -P -b "$ADDRESS" -t "$topic" -X enable.idempotence=true -z lz4 <"$WORK/in" || return 1
    kcat -C -b "$ADDRESS" -t "$topic" -e -q -o beginning | sort -n | cmp - "$WORK/in" || return 1
    timeout 60 kcat -b "$ADDRESS" -X auto.offset.reset=earliest -c 5000 -G group-kcat "$topic" | sort -n |
        cmp - "$WORK/in"
}

# kcat commits its transaction at the end of its input. Offset 2 is the first commit marker.
test_kcat_transactions() {
    local kcat=(timeout 60 kcat -b "$ADDRESS" -t transactions-kcat)
    seq 1 2 | "${kcat[@]}" -P -m 30 -X transactional.id=kcat &&
        echo 3 | "${kcat[@]}" -P -m 30 -X transactional.id=kcat &&
        "${kcat[@]}" -C -c 3 -f '%o:%s ' | cmp - <(printf '0:1 1:2 3:3 ')
}

test_librdkafka() {
    "$BUILD"/tests/integration/sequence_producer "$ADDRESS" interop-librdkafka 20000 0 >"$WORK/acked" || return 1
    kcat -C -b "$ADDRESS" -t interop-librdkafka -e -q -o beginning | cmp - <(seq 0 19999)
}

python_clients() {
    local venv=$CACHE/python
    if ! [ -x "$venv/bin/python" ]; then
        python3 -m venv "$venv" >"$WORK/venv.out" 2>&1 || { skip confluent-kafka-python 'python3 -m venv does not work'; skip kafka-python 'python3 -m venv does not work'; return; }
    fi
    "$venv/bin/python" -c 'import confluent_kafka, kafka' 2>/dev/null ||
        "$venv/bin/pip" install -q confluent-kafka==2.12.2 kafka-python==2.2.15 >"$WORK/pip.out" 2>&1 || cat "$WORK/pip.out"
    try confluent-kafka-python "$venv/bin/python" -B $HERE/python/check_confluent_kafka.py "$ADDRESS"
    try kafka-python "$venv/bin/python" -B $HERE/python/check_kafka_python.py "$ADDRESS"
}

# Has its own environment, because it needs a newer confluent-kafka than the other tests.
console_schemas() {
    local python=$CACHE/python-schemas/bin/python
    "$python" -c 'import confluent_kafka.schema_registry.protobuf' 2>/dev/null || {
        python3 -m venv "$CACHE/python-schemas" &&
            "$python" -m pip install -q 'confluent-kafka[avro,json,protobuf]==2.16.2' protobuf==7.37.1 fastavro==1.14.0
    } >"$WORK/pip.out" 2>&1 || { skip console-schemas 'confluent-kafka could not be installed'; return; }
    try console-schemas "$python" -B $HERE/python/check_schemas.py "$ADDRESS"
    try console-schema-limits env ALL_VARIANTS=1 python3 -B tests/console/test_schemas.py Schemas.test_binary_keys_that_resemble_ids
    [ -z "$HAVE_JAVA" ] ||
        TIME_LIMIT=600 try console-apicurio $HERE/with_apicurio.sh "$python" -B $HERE/python/check_schemas.py "$ADDRESS"
    [ -z "$HAVE_JAVA" ] ||
        TIME_LIMIT=600 try console-registry $HERE/with_apicurio.sh python3 -B tests/console/test_registry.py --apicurio
}

node_client() {
    have npm || { skip kafkajs 'npm is not installed'; return; }
    mkdir -p "$CACHE/node" && cp $HERE/node/package.json $HERE/node/*.js "$CACHE/node/"
    [ -d "$CACHE/node/node_modules/kafkajs" ] || (cd "$CACHE/node" && npm install --silent --no-audit --no-fund) >"$WORK/npm.out" 2>&1 || cat "$WORK/npm.out"
    try kafkajs node "$CACHE/node/client.js" "$ADDRESS"
}

go_client() {
    have go || { skip franz-go 'go is not installed'; skip sarama 'go is not installed'; return; }
    mkdir -p "$CACHE/go/bin"
    cp -R $HERE/go/. "$CACHE/go/"
    (cd "$CACHE/go" && go build -mod=mod -o bin/ ./...) >"$WORK/go.out" 2>&1 || { cat "$WORK/go.out"; }
    try franz-go "$CACHE/go/bin/interop" "$ADDRESS"
    try sarama "$CACHE/go/bin/sarama" "$ADDRESS"
}

# The JVM command line shared by all Java tests.
JAVA=(java -Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=off -cp "$WORK/classes:$CACHE/java/jars/*")
HAVE_JAVA=

java_client() {
    if ! have java || ! have javac || ! have mvn; then
        skip kafka-tools "java, javac and mvn are needed"
        for name in java-client kafka-dump-log barnabasd-dump-log schemas differential sasl-with-kafka secure-clients kafka-tests cluster-tools reassignment replication-throttle log-dir-moves kafka-joins-barnabas barnabas-joins-kafka migration console-vs-tools console-security console-incidents data-dir-swap journal-and-kafka; do skip $name 'Java is needed'; done
        return
    fi
    download_kafka_jars || { FAILED=$((FAILED + 1)); return; }
    mkdir -p "$WORK/classes"
    javac -cp "$CACHE/java/jars/*" -d "$WORK/classes" $HERE/java/src/*.java 2>"$WORK/javac.out" || cat "$WORK/javac.out"
    HAVE_JAVA=yes
    coproc TOOLS { exec "${JAVA[@]}" Tools 2>&1; }
    try kafka-tools test_tools
    exec {TOOLS[1]}>&-
    try java-client "${JAVA[@]}" Interop "$ADDRESS"
    try settings-table "${JAVA[@]}" SettingsTable "$BARNABASD"
    try uniform-assignor cmp tests/unit/coordinator/uniform_assignments.txt <("${JAVA[@]}" UniformAssignments 150)
    [ ! -f $HERE/compare_schemas.py ] || try schemas python3 -B $HERE/compare_schemas.py "$CACHE"/java/jars/kafka-*.jar
}

# A short run of the differential test (differential/README.md).
differential() {
    "$CACHE/python/bin/pip" install -q -r $HERE/differential/requirements.txt &&
        timeout 300 "$CACHE/python/bin/python" -B -m tests.interop.differential --requests 2500 &&
        timeout 300 "$CACHE/python/bin/python" -B -m tests.interop.differential.authorization --quick
}

secure_clients() {
    local clients=(java)
    [ ! -x "$CACHE/python/bin/python" ] || clients+=(librdkafka kafka-python)
    ! have go || clients+=(franz-go)
    ! have npm || clients+=(kafkajs)
    try secure-clients python3 -B $HERE/secure_clients.py "${clients[@]}"
}

# Runs the tests that start their own clusters.
cluster_tests() {
    local clients=()
    try tiered-storage python3 -B $HERE/tiered_storage.py
    [ -z "$HAVE_JAVA" ] || try cluster-tools python3 -B $HERE/three_broker_compatibility.py tools
    [ -z "$HAVE_JAVA" ] || try reassignment python3 -B $HERE/reassignment.py
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try voter-changes python3 -B $HERE/voter_changes.py
    [ -z "$HAVE_JAVA" ] || try replication-throttle python3 -B $HERE/replication_throttle.py
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try hung-disk python3 -B $HERE/hung_disk_in_mixed_cluster.py
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try log-dir-moves "$CACHE/python/bin/python" -B $HERE/log_dir_moves.py
    [ ! -x "$CACHE/python/bin/python" ] || clients+=(python)
    [ ! -x "$CACHE/go/bin/failover_client" ] || clients+=(go)
    [ -z "$HAVE_JAVA" ] || clients+=(java)
    try client-failover python3 -B $HERE/three_broker_compatibility.py failover "${clients[@]}"
    [ -z "$HAVE_JAVA" ] || try kafka-joins-barnabas python3 -B $HERE/three_broker_compatibility.py apache
    [ -z "$HAVE_JAVA" ] || try barnabas-joins-kafka python3 -B $HERE/three_broker_compatibility.py joins
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try kerberos-and-tokens python3 -B $HERE/kerberos_and_tokens.py
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try exactly-once "$CACHE/python/bin/python" -B $HERE/exactly_once.py
    [ -z "$HAVE_JAVA" ] || try transactions-tool "$CACHE/python/bin/python" -B $HERE/transactions_tool.py
    [ -z "$HAVE_JAVA" ] || try mixed-transactions "$CACHE/python/bin/python" -B $HERE/mixed_transactions.py
    [ -z "$HAVE_JAVA" ] || try consumer-protocol "$CACHE/python/bin/python" -B $HERE/consumer_protocol.py ${LONG:+--kafka}
    [ -z "$HAVE_JAVA" ] || try console-vs-tools python3 -B $HERE/compare_console_with_kafka_tools.py
    [ -z "$HAVE_JAVA" ] || try console-security env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_secure_connection.py
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try console-properties env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_client_properties.py
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try console-acls env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_security.py
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try console-clients env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_clients.py
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try console-groups env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_kip848_groups.py
    [ ! -x "$CACHE/python/bin/python" ] || try secure-transactions "$CACHE/python/bin/python" -B $HERE/secure_transactions.py
    [ ! -x "$CACHE/python/bin/python" ] || console_transaction_tests console ''
    [ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || try console-incidents env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_kafka_incidents.py
}

# console_transaction_tests PREFIX JARS: runs against Apache Kafka if JARS is not empty.
console_transaction_tests() {
    local script
    for script in transactions transactional_records; do
        try "$1-${script/_/-}" env APACHE_KAFKA_JARS="$2" "$CACHE/python/bin/python" -B "tests/console/test_$script.py"
    done
}

msk_iam() {
    download_kafka_jars msk_iam && "$CACHE/python/bin/pip" install -q aws-msk-iam-sasl-signer-python==1.0.2 &&
        MSK_JARS="$CACHE/msk_iam/jars/*" MOCK_CLUSTER=$BUILD/tests/support/mock_cluster CONSOLE_DRIVER= \
            timeout 300 "$CACHE/python/bin/python" -B $HERE/msk_iam/compare.py
}

long_tests() {
    TIME_LIMIT=600 try migration "$CACHE/python/bin/python" -B $HERE/migration.py dynamic
    TIME_LIMIT=600 try migration-static "$CACHE/python/bin/python" -B $HERE/migration.py static
    TIME_LIMIT=1800 try console-commands-vs-tools python3 -B $HERE/compare_commands_with_kafka_tools.py
    TIME_LIMIT=600 try console-files python3 -B $HERE/console_files.py
    try console-file-formats env ALL_VARIANTS=1 python3 -B tests/console/test_kafka_files.py
    TIME_LIMIT=600 try console-kafka-file-formats env ALL_VARIANTS=1 APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_kafka_files.py
    try console-group-types python3 -B $HERE/console_group_types.py barnabas
    try console-kafka-group-types python3 -B $HERE/console_group_types.py kafka
    try client-telemetry "$CACHE/python/bin/python" -B $HERE/client_telemetry.py
    TIME_LIMIT=1800 try startup python3 -B -m tests.interop.startup
    try msk-iam msk_iam
    try migration-check python3 -B $HERE/migration_check.py
    TIME_LIMIT=900 try self-healing python3 -B $HERE/self_healing.py kafka
    try share-state-files "$CACHE/python/bin/python" -B -m tests.interop.differential.share_state_files
    download_kafka_jars tiered_plugin
    TIME_LIMIT=900 try backup-downgrade python3 -B $HERE/backup_downgrade.py kafka
    try tiered-swap "$CACHE/python/bin/python" -B $HERE/tiered_migration.py swap
    try tiered-mixed-cluster "$CACHE/python/bin/python" -B $HERE/tiered_migration.py mixed
    try tiered-differential "$CACHE/python/bin/python" -B -m tests.interop.differential --tiered --requests 2000
    console_transaction_tests console-kafka "$JARS"
    TIME_LIMIT=600 try console-realistic env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_realistic_cluster.py
    TIME_LIMIT=900 try console-what-if env APACHE_KAFKA_JARS="$JARS" ALL_VARIANTS=1 python3 -B tests/console/test_what_if.py
    TIME_LIMIT=900 try console-restart env APACHE_KAFKA_JARS="$JARS" ALL_VARIANTS=1 python3 -B tests/console/test_cluster_restart.py \
        Restart.test_killed_and_resumed Restart.test_five_brokers Restart.test_dedicated_controllers
    TIME_LIMIT=900 try console-unclean env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_unclean_election.py
    TIME_LIMIT=900 try console-unclean-bulk env PARTITIONS=2500 python3 -B tests/console/test_unclean_election.py
    TIME_LIMIT=900 try console-undo python3 -B tests/console/test_undo.py Undo
    TIME_LIMIT=900 try console-kafka-undo env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_undo.py Undo
    TIME_LIMIT=900 try console-apply env TOPICS=5000 python3 -B tests/console/test_apply.py Large
    TIME_LIMIT=900 try console-kafka-apply env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_apply.py
    TIME_LIMIT=600 try connect-contract python3 -B $HERE/connect_contract.py
    TIME_LIMIT=900 try console-connect python3 -B $HERE/console_connect.py
    TIME_LIMIT=1200 try connect-demo python3 -B $HERE/connect_demo.py
    try console-admin python3 -B tests/console/test_admin_commands.py
    TIME_LIMIT=600 try console-admin-kafka env APACHE_KAFKA_JARS="$JARS" python3 -B tests/console/test_admin_commands.py
    try data-dir-swap python3 -B $HERE/data_dir_compatibility.py
    try journal-and-kafka python3 -B $HERE/journal_and_kafka.py
}

# Runs Kafka's command-line tools against the single broker and checks their output.
test_tools() {
    local expect topic=interop-tools
    tool() { # tool PATTERN CLASS ARGUMENT...: runs the Kafka tool CLASS and checks that its output matches PATTERN.
        expect=$1
        shift
        local IFS=$'\t' line
        printf '%s\n' "$1"$'\t'--bootstrap-server$'\t'"$ADDRESS"$'\t'"${*:2}" >&"${TOOLS[1]}"
        while IFS= read -t 60 -r line <&"${TOOLS[0]}"; do
            case $line in '=== exit '*) break ;; esac
            printf '%s\n' "$line"
        done >"$WORK/tool.out"
        grep -qE -- "$expect" "$WORK/tool.out" || { printf '%s: no "%s" in\n' "$*" "$expect"; cat "$WORK/tool.out"; return 1; }
    }
    local tools=org.apache.kafka.tools
    tool 'Created topic' $tools.TopicCommand --create --topic $topic --partitions 3 --config retention.ms=1000000 &&
        tool '' $tools.TopicCommand --alter --topic $topic --partitions 4 &&
        tool 'PartitionCount: 4.*retention.ms=1000000' $tools.TopicCommand --describe --topic $topic &&
        tool 'Completed updating' $tools.ConfigCommand --entity-type topics --entity-name $topic --alter --add-config flush.messages=1000 &&
        tool 'flush.messages=1000' $tools.ConfigCommand --entity-type topics --entity-name $topic --describe &&
        tool "'abc' is not a number" $tools.ConfigCommand --entity-type topics --entity-name $topic --alter --add-config flush.ms=abc &&
        tool "^$topic:3:0" $tools.GetOffsetShell --topic $topic &&
        tool 'LeaderId: +1' $tools.MetadataQuorumCommand describe --status &&
        tool 'Leader' $tools.MetadataQuorumCommand describe --replication &&
        tool 'Produce\(0\): 0 to 13 \[usable: 13\]' $tools.BrokerApiVersionsCommand &&
        tool 'metadata.version.*FinalizedVersionLevel: 4.4-IV2' $tools.FeatureCommand describe &&
        tool "\"partition\":\"$topic-3\"" $tools.LogDirsCommand --describe &&
        tool 'group-kcat +interop-kcat +0 +5000 +5000 +0' $tools.consumer.group.ConsumerGroupCommand --describe --group group-kcat &&
        tool "interop-kcat +0 +0" $tools.consumer.group.ConsumerGroupCommand --reset-offsets --group group-kcat --topic interop-kcat --to-earliest --execute &&
        tool '' $tools.TopicCommand --delete --topic $topic &&
        tool '^interop-kcat' $tools.TopicCommand --list && ! grep -q $topic "$WORK/tool.out"
}

# Validates the stopped broker's files with kafka-dump-log.
dump_logs() {
    local file
    local tool=("${JAVA[@]}" org.apache.kafka.tools.DumpLogSegments)
    local data=() meta=()
    mkdir -p "$WORK/plain" "$WORK/compacted"
    "$BUILD"/tests/unit/log/write_log_for_kafka "$WORK/plain" && "$BUILD"/tests/unit/log/write_log_for_kafka "$WORK/compacted" compacted || return 1
    for file in "$WORK"/data/interop-*/*.log "$WORK"/data/interop-*/*.index "$WORK"/data/interop-*/*.timeindex \
        "$WORK"/data/interop-*/*.snapshot "$WORK"/data/__consumer_offsets-*/*.log "$WORK"/{plain,compacted}/topic-3/0*; do
        [ -s "$file" ] && data+=("$file")
    done
    for file in "$WORK"/data/__cluster_metadata-0/*.log; do meta+=("$file"); done
    "${tool[@]}" --deep-iteration --index-sanity-check --files "$(IFS=,; echo "${data[*]}")" >"$WORK/dump.out" 2>&1 || { tail "$WORK/dump.out"; return 1; }
    if grep -nE 'isvalid: false|Mismatch|mismatch|corrupt|Found (timestamp|invalid)|Exception|Error' "$WORK/dump.out"; then return 1; fi
    grep -q 'isvalid: true' "$WORK/dump.out" || { echo 'no batch was read'; return 1; }
    "${tool[@]}" --cluster-metadata-decoder --files "$(IFS=,; echo "${meta[*]}")" >"$WORK/meta.out" 2>&1 || { tail "$WORK/meta.out"; return 1; }
    if grep -nE 'isvalid: false|Exception|Error|UNKNOWN' "$WORK/meta.out"; then return 1; fi
    for file in LEADER_CHANGE FEATURE_LEVEL_RECORD REGISTER_BROKER_RECORD TOPIC_RECORD PARTITION_RECORD; do
        grep -q "$file\|$(echo $file | sed 's/_\(.\)/\1/g')" "$WORK/meta.out" || grep -qi "${file//_/}" "$WORK/meta.out" || { echo "no $file"; head -n 20 "$WORK/meta.out"; return 1; }
    done
}

# Checks that barnabasd dump-log prints what kafka-dump-log prints for these options and files.
same_dump() {
    local options=$1 files
    shift
    files=$(IFS=,; echo "$*")
    "${JAVA[@]}" org.apache.kafka.tools.DumpLogSegments $options --files "$files" >"$WORK/theirs.out" 2>/dev/null
    "$BARNABASD" dump-log $options --files "$files" >"$WORK/ours.out" || return 1
    # Kafka cannot decode this private tagged field of transactions.
    sed -i -E 's/,"knownDeletionOffset":[0-9]+//' "$WORK/ours.out"
    diff -a "$WORK/theirs.out" "$WORK/ours.out" | head -n 20 | cut -c 1-600
    cmp -s "$WORK/theirs.out" "$WORK/ours.out"
}

compare_dumps() {
    local -x JAVA_TOOL_OPTIONS='-Dfile.encoding=UTF-8 -Dstdout.encoding=UTF-8'
    same_dump --print-data-log "$WORK"/{plain,compacted}/topic-3/0*.{log,index,timeindex,txnindex,snapshot} &&
        same_dump --cluster-metadata-decoder "$WORK"/data/__cluster_metadata-0/*.log &&
        same_dump --offsets-decoder "$WORK"/data/__consumer_offsets-*/*.log &&
        same_dump --transaction-log-decoder "$WORK"/data/__transaction_state-*/*.log &&
        "$BARNABASD" verify "$WORK/data"
}

packages_need $PACKAGES_BUILD $PACKAGES_TEST && packages_unpack_kerberos || exit 2
if [ -n "$PRESET" ]; then
    [ -f "$BUILD/build.ninja" ] || cmake --preset "$PRESET" >"$WORK/configure.out" 2>&1 || { cat "$WORK/configure.out"; exit 1; }
    cmake --build --preset "$PRESET" --target barnabasd barnabas console_driver mock_cluster sequence_producer test_object_store write_log_for_kafka read_log_from_kafka generate_tls_files >"$WORK/build.out" 2>&1 || { tail -n 30 "$WORK/build.out"; exit 1; }
fi
export TLS_FILES=$BUILD/tests/support/generate_tls_files BARNABASD=$BUILD/broker/barnabasd BARNABAS=$BUILD/console/barnabas SEQUENCE_PRODUCER=$BUILD/tests/integration/sequence_producer LOG_IMPORT=$BUILD/tests/unit/log/read_log_from_kafka
export CACHE JARS=$CACHE/java/jars CLASSES=$WORK/classes
mkdir -p "$CACHE"
start_broker
try kcat test_kcat
try kcat-transactions test_kcat_transactions
try librdkafka test_librdkafka
python_clients
node_client
go_client
java_client
[ -z "$LONG" ] || console_schemas
kill "$BROKER_PID"
wait "$BROKER_PID"
code=$?
BROKER_PID=
if [ "$code" -eq 0 ] && ! grep -q 'ERROR\|runtime error' "$WORK/broker.log"; then
    PASSED=$((PASSED + 1))
    printf 'ok      %s\n' 'the broker stops cleanly, nothing leaked'
else
    FAILED=$((FAILED + 1))
    printf 'FAILED  the broker logged an error or failed; exit code %s\n' "$code"
    grep -A 20 'ERROR\|runtime error' "$WORK/broker.log" | head -n 40
fi
[ -z "$HAVE_JAVA" ] || try kafka-dump-log dump_logs
[ -z "$HAVE_JAVA" ] || try barnabasd-dump-log compare_dumps
[ -z "$HAVE_JAVA" ] || try differential differential
[ -z "$HAVE_JAVA" ] || try sasl-with-kafka "$CACHE/python/bin/python" -B -m tests.interop.differential.sasl
[ -z "$HAVE_JAVA" ] || secure_clients
[ -z "$HAVE_JAVA" ] || TIME_LIMIT=600 try kafka-tests python3 -B $HERE/kafka_tests/run.py --quiet --retry -j 2 --output "$BUILD/kafka-tests" @$HERE/kafka_tests/short.txt
try s3-contract python3 -B $HERE/s3_contract.py "$BUILD"/tests/unit/os/test_object_store minio
cluster_tests
[ -z "$HAVE_JAVA" ] || [ -z "$LONG" ] || long_tests
if [ "${#SKIPPED[@]}" -gt 0 ]; then
    printf 'skipped: %s\n' "${SKIPPED[*]}"
    [ "${CI:-}" != true ] || FAILED=$((FAILED + ${#SKIPPED[@]}))
fi
printf '%d passed, %d failed, %d skipped\n' "$PASSED" "$FAILED" "${#SKIPPED[@]}"
[ "$FAILED" -eq 0 ]
