#!/usr/bin/env bash
# An operator removes a member whose application is busy between two calls of poll(). The classic Java consumer 4.4.0 stays out of the
# group until it polls again. With group.protocol=consumer, its background thread joins again at once, and the coordinator reserves
# partitions for it, so the removal does not free its work for other members.
#
# Output seen, 20 seconds after the removal and without another poll():
#   classic: 0 members, 0 partitions in their target
#   consumer: 1 members, 2 partitions in their target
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
cat >Removed.java <<'END'
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.*;

public class Removed {
    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0], "default.api.timeout.ms", 180000))) {
            admin.createTopics(List.of(new NewTopic("t", 2, (short) 1))).all().get();
            for (String protocol : List.of("classic", "consumer")) {
                Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", protocol, "group.protocol", protocol);
                try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
                    consumer.subscribe(List.of("t"));
                    while (consumer.assignment().isEmpty()) consumer.poll(Duration.ofSeconds(1));
                    consumer.poll(Duration.ofSeconds(3));
                    admin.removeMembersFromConsumerGroup(protocol, new RemoveMembersFromConsumerGroupOptions()).all().get();
                    Thread.sleep(20000);
                    var members = admin.describeConsumerGroups(List.of(protocol)).all().get().get(protocol).members();
                    int target = members.stream().mapToInt(m -> m.targetAssignment().orElse(m.assignment()).topicPartitions().size()).sum();
                    System.out.println(protocol + ": " + members.size() + " members, " + target + " partitions in their target");
                }
            }
        }
    }
}
END
java=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c server.properties >/dev/null
"${java[@]}" kafka.Kafka server.properties >kafka.log 2>&1 &
pid=$!
output=$(timeout 300 "${java[@]}" Removed.java "127.0.0.1:$port")
echo "$output"
[ "$output" = 'classic: 0 members, 0 partitions in their target
consumer: 1 members, 2 partitions in their target' ]
