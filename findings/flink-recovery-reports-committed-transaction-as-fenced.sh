#!/bin/bash
# On recovery, flink-connector-kafka 5.0.0-2.2 commits the transactions of the restored checkpoint again. If one was already
# committed, Apache Kafka 4.4.0 (transaction.version 2) has bumped its epoch, and the repeated commit fails as fenced.
# Flink then logs "Unable to commit transaction", although nothing is lost. Output seen:
#   open: committed
#   complete: ProducerFencedException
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
</dependency><dependency>
<groupId>org.apache.flink</groupId><artifactId>flink-connector-kafka</artifactId><version>5.0.0-2.2</version>
</dependency><dependency>
<groupId>org.apache.flink</groupId><artifactId>flink-core</artifactId><version>2.2.1</version>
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
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
EOF
cat >Probe.java <<'EOF'
import java.util.*;
import org.apache.flink.connector.kafka.sink.internal.FlinkKafkaInternalProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

class Probe {
    public static void main(String[] args) throws Exception {
        var config = new Properties();
        config.putAll(Map.of("bootstrap.servers", args[0], "max.block.ms", 300000,
                "key.serializer", StringSerializer.class, "value.serializer", StringSerializer.class));
        for (String state : List.of("open", "complete")) {
            var first = new FlinkKafkaInternalProducer<String, String>(config, state);
            first.initTransactions();
            first.beginTransaction();
            first.send(new ProducerRecord<>("t", "value"), null).get();
            short epoch = first.getEpoch();
            if (state.equals("complete")) first.commitTransaction();
            var recovered = new FlinkKafkaInternalProducer<String, String>(config, state);
            recovered.resumeTransaction(first.getProducerId(), epoch);
            try {
                recovered.commitTransaction();
                System.out.println(state + ": committed");
            } catch (RuntimeException e) {
                System.out.println(state + ": " + e.getClass().getSimpleName());
            }
        }
    }
}
EOF
# The connector uses reflection on the client, so the probe runs with the version that the connector declares.
mvn -q -B dependency:copy -Dartifact=org.apache.kafka:kafka-clients:4.2.0 -DoutputDirectory=client
java -cp 'jars/*' kafka.tools.StorageTool format -t 5L6g3nShT-eMCtK--X86sw -c server.properties >format.log 2>&1
java -Xmx512m -cp 'jars/*' kafka.Kafka server.properties >kafka.log 2>&1 &
pid=$!
java -cp 'client/*:jars/*' Probe.java "127.0.0.1:$port" | tee output
printf 'open: committed\ncomplete: ProducerFencedException\n' | diff - output
