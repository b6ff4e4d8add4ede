#!/bin/bash
# When a static member (KIP-345) of a classic group restarts with another client id, Apache Kafka 4.4.0 goes on describing
# the member with the client id of the consumer that has exited. Output seen:
#   first is described as first
#   second is described as first
# Needs a JDK (17 or later), mvn and python3. Fails if the output changes.
set -euo pipefail
dir=$(mktemp -d)
pid=
trap '[ -z "$pid" ] || { kill "$pid"; wait "$pid"; } || true; rm -rf "$dir"' EXIT
cd "$dir"
cat >pom.xml <<'EOF'
<project><modelVersion>4.0.0</modelVersion><groupId>x</groupId><artifactId>x</artifactId><version>1</version>
<dependencies><dependency>
<groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.4.0</version>
</dependency></dependencies></project>
EOF
mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars
read -r port controller_port < <(python3 -c 'import socket
print(*(s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]))')
cat >server.properties <<EOF
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller_port
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$controller_port
log.dirs=$dir/data
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
EOF
cat >Probe.java <<'EOF'
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.serialization.StringDeserializer;

class Probe {
    public static void main(String[] args) throws Exception {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0]));
        try (Admin admin = Admin.create(config)) {
            admin.createTopics(List.of(new NewTopic("t", 1, (short) 1))).all().get();
            for (String clientId : List.of("first", "second")) {
                config.putAll(Map.of("group.id", "g", "group.protocol", "classic", "group.instance.id", "i", "client.id", clientId));
                try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
                    consumer.subscribe(List.of("t"));
                    for (int i = 0; i < 600 && consumer.assignment().isEmpty(); i++) consumer.poll(java.time.Duration.ofMillis(100));
                    for (var member : admin.describeConsumerGroups(List.of("g")).all().get().get("g").members()) {
                        if (member.consumerId().equals(consumer.groupMetadata().memberId()))
                            System.out.println(clientId + " is described as " + member.clientId());
                    }
                }
            }
        }
    }
}
EOF
java=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c server.properties >/dev/null
"${java[@]}" kafka.Kafka server.properties >broker.log 2>&1 &
pid=$!
"${java[@]}" Probe.java "127.0.0.1:$port" | tee output
diff output - <<'EOF'
first is described as first
second is described as first
EOF
