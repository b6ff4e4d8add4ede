#!/usr/bin/env bash
# Apache Kafka 4.4.0: the help of kafka-delegation-tokens says that --describe without --owner-principal lists the
# user's own tokens and those that the user may describe. It lists none. The tool sends an empty list of owners, which
# selects nothing, where a null list selects everything.
#
# Output seen:
#   with the owner: 1; without: 0
#
# Needs Java 17, Maven and Python 3. Fails if the output changes.
set -eu
dir=$(mktemp -d) pid=
trap '[ -z "$pid" ] || { kill -9 "$pid"; wait "$pid" || true; } 2>/dev/null; rm -rf "$dir"' EXIT
cd "$dir"
cat >pom.xml <<'END'
<project><modelVersion>4.0.0</modelVersion><groupId>x</groupId><artifactId>x</artifactId><version>1</version>
<dependencies><dependency>
<groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.4.0</version>
</dependency><dependency>
<groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>4.4.0</version>
</dependency></dependencies></project>
END
mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars
read -r port controller < <(python3 -c 'import socket
print(*[s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]])')
login='org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="p" user_ann="p";'
cat >server.properties <<END
node.id=1
process.roles=broker,controller
listeners=SASL_PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller
listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$controller
inter.broker.listener.name=SASL_PLAINTEXT
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.sasl_plaintext.plain.sasl.jaas.config=$login
delegation.token.secret.key=key
log.dirs=$dir/data
END
printf '%s\n' security.protocol=SASL_PLAINTEXT sasl.mechanism=PLAIN "sasl.jaas.config=$login" default.api.timeout.ms=180000 >client.properties
java=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c server.properties >/dev/null 2>&1
"${java[@]}" kafka.Kafka server.properties >kafka.log 2>&1 &
pid=$!
tool() {
    "${java[@]}" org.apache.kafka.tools.DelegationTokenCommand --bootstrap-server "127.0.0.1:$port" --command-config client.properties "$@" 2>tool.log
}
count() {
    tool --describe "$@" | sed -n 's/^Total number of tokens : \([0-9]*\).*/\1/p'
}
tool --create --max-life-time-period -1 >/dev/null
sleep 2 # The broker applies metadata asynchronously.
output="with the owner: $(count --owner-principal User:ann); without: $(count)"
echo "$output"
[ "$output" = 'with the owner: 1; without: 0' ]
