#!/bin/bash
# Starts the node in a container. barnabasd reads the KAFKA_* variables itself; this script adds the other conventions
# of the apache/kafka image (KIP-975), and has the path of that image's script, which compose files often call.
#
#   /etc/kafka/docker/run [NAME=VALUE...] [BARNABASD_OPTION...]
set -eu
trap 'exit 143' TERM # Process 1 ignores a signal that has no handler.
while [[ ${1:-} =~ ^[A-Za-z_][A-Za-z0-9_]*= ]]; do
    export "${1?}"
    shift
done

# Testcontainers for .NET ends this list with a comma.
[[ ${KAFKA_ADVERTISED_LISTENERS:-} != *, ]] || KAFKA_ADVERTISED_LISTENERS=${KAFKA_ADVERTISED_LISTENERS%,}

mounted=/mnt/shared/config/server.properties
kafka_dir=/tmp/kafka-logs
if [ -s "$mounted" ]; then
    set -- --config "$mounted" "$@"
elif [ -z "${KAFKA_PROCESS_ROLES:-}${KAFKA_CFG_PROCESS_ROLES:-}" ]; then
    set -- --config /etc/kafka/docker/server.properties "$@"
    kafka_dir=/tmp/kraft-combined-logs
fi

# Without log.dirs, the data is in the image's volume, unless something is mounted where Kafka would put it.
export STATE_DIRECTORY=/var/lib/kafka/data
if [ -d "$kafka_dir" ] && ! grep -qs '^[[:space:]]*log\.dir[[:space:]=:]' "$mounted"; then
    export KAFKA_LOG_DIR=${KAFKA_LOG_DIR:-$kafka_dir}
fi

# If the settings are invalid, barnabasd reports that below.
settings=$(barnabasd "$@" --print-config 2>/dev/null) || true
setting() { sed -n "s/^$1=\(.*\)  # .*/\1/p" <<<"$settings"; }

# Nodes that are given no cluster id must agree on one, and volumes of apache/kafka have this one.
[ -n "$(setting cluster.id)" ] || set -- "$@" --cluster-id "${CLUSTER_ID:-5L6g3nShT-eMCtK--X86sw}"

# Each Kafka module of Testcontainers waits for one of these messages.
ready="Barnabas is ready. For tools that wait for a message of Kafka: Kafka Server started;"
ready+=" Transitioning from RECOVERY to RUNNING; [KafkaServer id=$(setting node.id)] started"
[ "$(setting logger.format)" != json ] || ready="{\"level\":\"INFO\",\"message\":\"$ready\"}"
set -- --ready-message "$ready" "$@"

# The health check needs metrics.listener. The default is a random loopback address, because nodes may share a network.
protocol=$(setting metrics.security.protocol)
[ -z "$protocol" ] || set -- "$@" "--set=metrics.security.protocol=$protocol"
address=$(setting metrics.listener)
exec barnabasd "$@" "--set=metrics.listener=${address:-127.$((RANDOM % 254 + 1)).$((RANDOM % 256)).$((RANDOM % 256)):19404}"
