#!/usr/bin/env bash
# Apache Kafka 4.4.0 with group.consumer.migration.policy=upgrade: when the last KIP-848 member leaves a group that still has
# a classic member, its partitions are not reassigned. Classic heartbeats do not compute a target assignment, so the group
# stays in Assigning. Here the remaining consumer has one of two partitions 30 seconds later.
#
# Output seen:
#   state=Assigning members=1 partitions=1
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
group.consumer.migration.policy=upgrade
END
cat >Leave.java <<'END'
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class Leave {
    static KafkaConsumer<String, String> join(String address, String protocol) {
        var consumer = new KafkaConsumer<>(Map.<String, Object>of("bootstrap.servers", address, "group.id", "g", "group.protocol", protocol),
                                           new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("t"));
        return consumer;
    }

    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0], "default.api.timeout.ms", 180000))) {
            admin.createTopics(List.of(new NewTopic("t", 2, (short) 1))).all().get();
            Duration tick = Duration.ofMillis(100);
            var classic = join(args[0], "classic");
            while (classic.assignment().size() != 2) classic.poll(tick);
            try (var modern = join(args[0], "consumer")) {
                while (classic.assignment().size() != 1 || modern.assignment().size() != 1) {
                    classic.poll(tick);
                    modern.poll(tick);
                }
            }
            classic.poll(Duration.ofSeconds(30));
            var group = admin.describeConsumerGroups(List.of("g")).all().get().get("g");
            System.out.println("state=" + group.groupState() + " members=" + group.members().size() + " partitions=" + classic.assignment().size());
            classic.close();
        }
    }
}
END
java=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c server.properties >/dev/null
"${java[@]}" kafka.Kafka server.properties >kafka.log 2>&1 &
pid=$!
output=$(timeout 300 "${java[@]}" Leave.java "127.0.0.1:$port")
echo "$output"
[ "$output" = 'state=Assigning members=1 partitions=1' ]
