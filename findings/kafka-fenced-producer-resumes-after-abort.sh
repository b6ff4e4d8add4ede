#!/bin/bash
# In Apache Kafka 4.4.0, a fenced Java producer (transaction.version 2) can resume if the instance that replaced it uses the
# original transaction protocol (here confluent-kafka 2.12.0) and has just aborted. The coordinator takes the fenced producer's
# abort for a retry and returns the current epoch. Output seen from the fenced producer:
#   attempt 1: InvalidProducerEpochException
#   attempt 2: committed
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
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
EOF
python3 -m venv venv
venv/bin/pip install -q confluent-kafka==2.12.0
cat >successor.py <<'EOF'
import sys
from confluent_kafka import Producer
producer = Producer({'bootstrap.servers': sys.argv[1], 'transactional.id': 'x'})
producer.init_transactions(60)
producer.begin_transaction()
producer.produce('t', b'successor', partition=1)
producer.flush(60)
producer.abort_transaction(60)
EOF
cat >Probe.java <<'EOF'
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

class Probe {
    public static void main(String[] args) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "transactional.id", "x");
        try (Admin admin = Admin.create(config)) {
            admin.createTopics(List.of(new NewTopic("t", 2, (short) 1))).all().get();
        }
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.initTransactions();
            if (new ProcessBuilder("venv/bin/python", "successor.py", args[0]).inheritIO().start().waitFor() != 0) System.exit(1);
            for (int attempt = 1; attempt <= 2; attempt++) {
                producer.beginTransaction();
                try {
                    producer.send(new ProducerRecord<>("t", 0, "key", "fenced")).get();
                    producer.commitTransaction();
                    System.out.println("attempt " + attempt + ": committed");
                } catch (java.util.concurrent.ExecutionException e) {
                    System.out.println("attempt " + attempt + ": " + e.getCause().getClass().getSimpleName());
                    producer.abortTransaction();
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
attempt 1: InvalidProducerEpochException
attempt 2: committed
EOF
