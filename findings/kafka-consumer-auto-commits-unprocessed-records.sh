#!/usr/bin/env bash
# The Java consumer 4.4.0 with group.protocol=consumer can auto-commit the records that the current poll() returns, before the
# application has processed them. A crash or a rebalance then loses them. Here the application looks at the committed offset while it
# holds each batch, before its next poll(). The classic consumer commits only earlier batches. It is a race, seen in 86 of 100 batches.
#
# Output seen:
#   classic: committed an unprocessed record: false
#   consumer: committed an unprocessed record: true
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
</dependency></dependencies></project>
END
mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars
read -r port controller < <(python3 -c 'import socket
print(*[s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(2)]])')
cat >server.properties <<END
node.id=1
process.roles=broker,controller
listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$controller
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:$controller
log.dirs=$dir/data
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
END
cat >Early.java <<'END'
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

public class Early {
    static int countEarlyCommits(Admin admin, String address, String protocol) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", address, "group.id", protocol, "group.protocol", protocol,
                                              "auto.offset.reset", "earliest", "auto.commit.interval.ms", 100, "max.poll.records", 1);
        int early = 0;
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("t"));
            for (int batches = 0; batches < 100;) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    Thread.sleep(150);
                    var committed = admin.listConsumerGroupOffsets(protocol).partitionsToOffsetAndMetadata().get().get(new TopicPartition("t", 0));
                    if (committed != null && committed.offset() > record.offset()) early++;
                    batches++;
                }
            }
        }
        return early;
    }

    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0], "default.api.timeout.ms", 180000))) {
            admin.createTopics(List.of(new NewTopic("t", 1, (short) 1))).all().get();
            try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", args[0]), new StringSerializer(), new StringSerializer())) {
                for (int i = 0; i < 100; i++) producer.send(new ProducerRecord<>("t", "x")).get();
            }
            for (String protocol : List.of("classic", "consumer")) {
                int early = countEarlyCommits(admin, args[0], protocol);
                System.err.println(protocol + ": " + early + " of 100 batches");
                System.out.println(protocol + ": committed an unprocessed record: " + (early > 0));
            }
        }
    }
}
END
java=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c server.properties >/dev/null
"${java[@]}" kafka.Kafka server.properties >kafka.log 2>&1 &
pid=$!
output=$(timeout 300 "${java[@]}" Early.java "127.0.0.1:$port")
echo "$output"
[ "$output" = 'classic: committed an unprocessed record: false
consumer: committed an unprocessed record: true' ]
