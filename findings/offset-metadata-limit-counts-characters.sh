#!/bin/bash
# Apache Kafka 4.4.0 applies offset.metadata.max.bytes (default 4096) to UTF-16 code units, not bytes.
# It accepts 12288 bytes of euro signs and rejects 4097 bytes of ASCII. Output seen:
#   12288 bytes: accepted
#   4097 bytes: OffsetMetadataTooLarge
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
cat >Commit.java <<'EOF'
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;

class Commit {
    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", args[0]))) {
            admin.createTopics(List.of(new NewTopic("t", 1, (short) 1))).all().get();
            for (String metadata : List.of("\u20ac".repeat(4096), "a".repeat(4097))) {
                String result = "accepted";
                try {
                    var offsets = Map.of(new TopicPartition("t", 0), new OffsetAndMetadata(0, metadata));
                    admin.alterConsumerGroupOffsets("g", offsets).all().get();
                } catch (java.util.concurrent.ExecutionException e) {
                    result = e.getCause().getClass().getSimpleName();
                }
                System.out.println(metadata.getBytes("UTF-8").length + " bytes: " + result);
            }
        }
    }
}
EOF
java=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c server.properties >/dev/null
"${java[@]}" kafka.Kafka server.properties >broker.log 2>&1 &
pid=$!
"${java[@]}" Commit.java "127.0.0.1:$port" | tee output
diff output - <<'EOF'
12288 bytes: accepted
4097 bytes: OffsetMetadataTooLarge
EOF
