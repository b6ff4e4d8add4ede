#!/bin/bash
# Apache Kafka 4.4.0 answers ListOffsets for the largest timestamp (KIP-734) with a record that DeleteRecords has deleted,
# as long as its segment exists. The offset is below the log start offset, so a consumer cannot fetch it. Output seen:
#   EarliestSpec: 2
#   MaxTimestampSpec: 0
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
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

class Probe {
    public static void main(String[] args) throws Exception {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0]));
        try (Admin admin = Admin.create(config)) {
            admin.createTopics(List.of(new NewTopic("t", 1, (short) 1))).all().get();
            try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                long now = System.currentTimeMillis();
                for (int i = 0; i < 3; i++) producer.send(new ProducerRecord<>("t", 0, now - i, "k", "v")).get();
            }
            var partition = new TopicPartition("t", 0);
            admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(2))).all().get();
            for (OffsetSpec spec : List.of(OffsetSpec.earliest(), OffsetSpec.maxTimestamp())) {
                long offset = admin.listOffsets(Map.of(partition, spec)).partitionResult(partition).get().offset();
                System.out.println(spec.getClass().getSimpleName() + ": " + offset);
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
EarliestSpec: 2
MaxTimestampSpec: 0
EOF
