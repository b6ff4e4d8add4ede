#!/bin/bash
# librdkafka 2.0.2 and 2.12.1 (confluent-kafka) report MSG_SIZE_TOO_LARGE on a compacted topic of Apache Kafka 4.4.0.
# Compaction keeps an empty batch for each idempotent producer, and a Fetch response covers one segment. librdkafka doubles
# its fetch size after a response that holds only empty batches, and raises the error once that size is 1 GiB.
# A consumer that polls again receives the remaining records. The Java consumer reports no error. Output seen:
#   Java: [11, 12]
#   librdkafka 2.0.2: ['MSG_SIZE_TOO_LARGE', 11, 12]
#   librdkafka 2.12.1: ['MSG_SIZE_TOO_LARGE', 11, 12]
# Needs a JDK (17 or later), mvn and python3 (3.11 or earlier, for the 2.0.2 wheel). Fails if the output changes.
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
log.cleaner.backoff.ms=200
EOF
cat >Probe.java <<'EOF'
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

class Probe {
    public static void main(String[] args) throws Exception {
        var config = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0]));
        try (Admin admin = Admin.create(config)) {
            admin.createTopics(List.of(new NewTopic("t", 1, (short) 1).configs(Map.of("segment.bytes", "1048576")))).all().get();
            for (int i = 0; i < 13; i++) {
                try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
                    producer.send(new ProducerRecord<>("t", "k", "v".repeat(600_000))).get();
                }
            }
            // Compaction starts only now, because a second pass would merge the emptied segments.
            var compact = new AlterConfigOp(new ConfigEntry("cleanup.policy", "compact"), AlterConfigOp.OpType.SET);
            admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, "t"), List.of(compact))).all().get();
        }
        while (!Files.readString(Path.of("data/cleaner-offset-checkpoint")).contains("t 0 12")) Thread.sleep(200);
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            var partition = new TopicPartition("t", 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            var offsets = new ArrayList<Long>();
            while (!offsets.contains(12L)) consumer.poll(Duration.ofSeconds(1)).forEach(record -> offsets.add(record.offset()));
            System.out.println("Java: " + offsets);
        }
    }
}
EOF
cat >consume.py <<'EOF'
import sys
from confluent_kafka import Consumer, TopicPartition, libversion

consumer = Consumer({'bootstrap.servers': sys.argv[1], 'group.id': 'g', 'enable.auto.commit': False})
consumer.assign([TopicPartition('t', 0, 0)])
events = []
while 12 not in events:
    message = consumer.poll()
    events.append(message.error().name() if message.error() else message.offset())
consumer.close()
print(f'librdkafka {libversion()[0]}: {events}')
EOF
java=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c server.properties >/dev/null
"${java[@]}" kafka.Kafka server.properties >broker.log 2>&1 &
pid=$!
timeout 180 "${java[@]}" Probe.java "127.0.0.1:$port" | tee output
python3 -m venv venv
for version in 2.0.2 2.12.2; do
    venv/bin/pip install -q --disable-pip-version-check "confluent-kafka==$version"
    timeout 60 venv/bin/python consume.py "127.0.0.1:$port" | tee -a output
done
diff output - <<'EOF'
Java: [11, 12]
librdkafka 2.0.2: ['MSG_SIZE_TOO_LARGE', 11, 12]
librdkafka 2.12.1: ['MSG_SIZE_TOO_LARGE', 11, 12]
EOF
