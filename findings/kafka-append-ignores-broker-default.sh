#!/usr/bin/env bash
# Apache Kafka 4.4.0: IncrementalAlterConfigs APPEND on a topic without an override starts from the built-in default,
# not from the value in effect. With log.cleanup.policy=compact on the broker, appending "compact" to a topic's
# cleanup.policy looks like a no-op, but it enables deletion by retention.
#
# Output seen:
#   before=compact after=delete,compact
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
log.cleanup.policy=compact
END
cat >Append.java <<'END'
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.config.ConfigResource;

public class Append {
    public static void main(String[] args) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", args[0], "default.api.timeout.ms", 180000))) {
            String key = "cleanup.policy";
            var topic = new ConfigResource(ConfigResource.Type.TOPIC, "t");
            var before = admin.createTopics(List.of(new NewTopic("t", 1, (short) 1))).config("t").get().get(key);
            var append = new AlterConfigOp(new ConfigEntry(key, "compact"), AlterConfigOp.OpType.APPEND);
            admin.incrementalAlterConfigs(Map.of(topic, List.of(append))).all().get();
            Thread.sleep(5000); // The broker applies metadata asynchronously.
            var after = admin.describeConfigs(List.of(topic)).all().get().get(topic).get(key);
            System.out.println("before=" + before.value() + " after=" + after.value());
        }
    }
}
END
java=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp 'jars/*')
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c server.properties >/dev/null
"${java[@]}" kafka.Kafka server.properties >kafka.log 2>&1 &
pid=$!
output=$("${java[@]}" Append.java "127.0.0.1:$port")
echo "$output"
[ "$output" = 'before=compact after=delete,compact' ]
