#!/bin/bash
# Starts the node for those modules of Testcontainers that are written for confluentinc/cp-kafka. It has the paths of that
# image's scripts, /etc/confluent/docker/run and launch.
set -eu

# By default, some modules expect a ZooKeeper in the broker's container. The node's own controller replaces it.
if [ "${KAFKA_ZOOKEEPER_CONNECT:-}" = localhost:2181 ]; then
    echo 'This image has no ZooKeeper, so the node runs its own KRaft controller.' >&2
    unset KAFKA_ZOOKEEPER_CONNECT
    export KAFKA_PROCESS_ROLES=broker,controller
fi
exec /etc/kafka/docker/run "$@"
