#!/usr/bin/env bash
# Runs the image under Podman, alone and from conf/container/compose.yaml, and checks what containers.md promises.
# image.sh starts this script in new mount, process and network namespaces, and sets WORK and COMPOSE.
set -u
. tests/service/podman_service.sh

# Podman needs systemd to schedule the health checks, so the test runs them.
is_healthy() { podman healthcheck run "$1"; }
awaits_quorum() { podman exec "$1" barnabas-healthcheck 2>&1 | grep 'waiting for a leader'; }

compose() {
    $COMPOSE --file conf/container/compose.yaml "$@" >"$WORK/compose.log" 2>&1 || fail "compose $*: $(cat "$WORK/compose.log")"
}

# start NAME PODMAN_OPTION...: starts a container and waits until it is healthy.
start() {
    podman run --detach --name "$@" >/dev/null || fail "cannot start $1"
    await is_healthy "$1"
}

check_exit_status() {
    local status
    status=$(podman inspect --format '{{.State.ExitCode}}' "$1")
    [ "$status" = "$2" ] || fail "$1 exited with status $status instead of $2"
}

remove() {
    podman stop --time 60 "$1" >/dev/null
    check_exit_status "$1" 0
    podman rm --volumes "$1" >/dev/null
}

# produce PORT FIRST LAST
produce() {
    seq "$2" "$3" | timeout 120 kcat -P -b "127.0.0.1:$1" -t numbers -X enable.idempotence=true || fail "cannot produce to port $1"
}

# check_records PORT LAST
check_records() {
    timeout 120 kcat -C -b "127.0.0.1:$1" -t numbers -e -q | sort -n | cmp - <(seq "$2") || fail "port $1 does not return records 1 to $2"
}

await_cluster() {
    local node
    for node in 1 2 3; do await is_healthy "barnabas-node-$node-1"; done
    await podman exec barnabas-node-1-1 barnabas cluster check
}

check_compose_file() {
    local node
    compose config --quiet
    compose up --detach --no-build node-1
    await awaits_quorum barnabas-node-1-1
    ! is_healthy barnabas-node-1-1 >/dev/null || fail 'a node without a quorum is healthy'
    ! podman logs barnabas-node-1-1 2>&1 | grep 'Kafka Server started' || fail 'a node without a quorum says that it is ready'
    compose up --detach --no-build
    await_cluster
    [ "$(podman exec barnabas-node-1-1 stat -c %u /proc/1)" = 1000 ] || fail 'the broker does not run as user 1000'
    compose exec -T node-1 barnabas topic create numbers 6 3
    produce 9092 1 1000
    check_records 9094 1000

    compose restart node-2
    await_cluster
    podman stop --time 0 barnabas-node-3-1 >/dev/null
    produce 9093 1001 2000
    compose start
    await_cluster

    compose stop
    for node in 1 2 3; do
        check_exit_status "barnabas-node-$node-1" 0
        [ -f "$(podman volume inspect --format '{{.Mountpoint}}' "barnabas_data-$node")/.kafka_cleanshutdown" ] ||
            fail "node $node did not shut down cleanly"
    done
    compose down
    compose up --detach --no-build
    await_cluster
    check_records 9092 2000
    compose down --volumes
}

check_any_user_without_settings() {
    local options=(--user 4711:4711 --read-only --read-only-tmpfs=false --cap-drop all --publish 9092:9092 --volume data:/var/lib/kafka/data)
    start first "${options[@]}" "$IMAGE"
    produce 9092 1 10
    remove first
    start second "${options[@]}" "$IMAGE"
    check_records 9092 10
    remove second
}

# The two nodes share a network, and name neither a cluster id nor a data directory. Source of the id, the paths and
# the precedence: docker/resources/common-scripts and KafkaDockerWrapper of Apache Kafka 4.3.1.
check_conventions_of_apache_kafka() {
    local shared=(--network host --env KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9093 --env KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER)
    install -d -m 777 "$WORK/config" "$WORK/kafka-logs"
    printf 'process.roles=controller\nnode.id=7\nlisteners=CONTROLLER://:9093\n' >"$WORK/config/server.properties"
    chmod 644 "$WORK/config/server.properties"
    start controller "${shared[@]}" --volume "$WORK/config:/mnt/shared/config:ro" --env KAFKA_NODE_ID=1 "$IMAGE"
    start broker "${shared[@]}" --volume "$WORK/kafka-logs:/tmp/kafka-logs" --env KAFKA_PROCESS_ROLES=broker "$IMAGE" \
        sh -c 'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:9092 exec /etc/kafka/docker/run KAFKA_NODE_ID=2'
    produce 9092 1 10
    podman exec broker nc -z localhost 9092 || fail 'a health check with nc fails'
    grep -qx 'cluster.id=5L6g3nShT-eMCtK--X86sw' "$WORK/kafka-logs/meta.properties" || fail "the data is not in Kafka's default directory"
    remove broker
    remove controller
}

check_metrics_listener_with_tls() {
    install -d -m 755 "$WORK/secrets"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=node -keyout - 2>/dev/null >"$WORK/secrets/node.pem"
    chmod 644 "$WORK/secrets/node.pem"
    start node --volume "$WORK/secrets:/etc/kafka/secrets:ro" --env KAFKA_METRICS_LISTENER=0.0.0.0:9404 \
        --env KAFKA_METRICS_SECURITY_PROTOCOL=SSL --env KAFKA_SSL_KEYSTORE_TYPE=PEM --env KAFKA_SSL_KEYSTORE_FILENAME=node.pem "$IMAGE"
    podman exec node curl --silent --fail --insecure --output /dev/null https://127.0.0.1:9404/metrics || fail 'metrics.listener was not applied'
    remove node
}

check_invalid_setting() {
    timeout 60 podman run --name invalid --env KAFKA_NODE_ID=one "$IMAGE" 2>&1 | grep KAFKA_NODE_ID >/dev/null || fail 'the error does not name the variable'
    check_exit_status invalid 2
}

start_podman
for check in check_any_user_without_settings check_compose_file check_conventions_of_apache_kafka check_metrics_listener_with_tls check_invalid_setting; do
    "$check"
    echo "$check: passed (after $SECONDS s)"
done
