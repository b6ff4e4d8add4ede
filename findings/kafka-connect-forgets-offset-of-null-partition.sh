#!/usr/bin/env bash
# Kafka Connect 4.4.0: the worker accepts source records whose source partition is null, and stores their offset.
# OffsetStorageReader.offsets() then returns nothing for that partition, so a restarted task begins again.
# GET /connectors/NAME/offsets does not list it either.
#
# Output seen:
#   task starts at: null partition null, named partition null
#   stored ["c",null]
#   GET {"offsets":[{"partition":{"table":"a"},"offset":{"row":5}}]}
#   task starts at: null partition null, named partition {row=5}
#
# Needs Java 17, Maven, curl and Python 3. Fails if the output changes.
set -eu
dir=$(mktemp -d) pids=
trap '[ -z "$pids" ] || { kill -9 $pids; wait $pids || true; } 2>/dev/null; rm -rf "$dir"' EXIT
cd "$dir"
cat >pom.xml <<'END'
<project><modelVersion>4.0.0</modelVersion><groupId>x</groupId><artifactId>x</artifactId><version>1</version>
<dependencies><dependency>
<groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.4.0</version>
</dependency><dependency>
<groupId>org.apache.kafka</groupId><artifactId>connect-runtime</artifactId><version>4.4.0</version>
</dependency></dependencies></project>
END
mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars
read -r port controller rest < <(python3 -c 'import socket
print(*[s.getsockname()[1] for s in [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]])')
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
cat >worker.properties <<END
bootstrap.servers=127.0.0.1:$port
listeners=http://127.0.0.1:$rest
group.id=connect
key.converter=org.apache.kafka.connect.storage.StringConverter
value.converter=org.apache.kafka.connect.storage.StringConverter
plugin.discovery=service_load
offset.flush.interval.ms=500
END
for store in config offset status; do
    printf '%s\n' "$store.storage.topic=$store" "$store.storage.replication.factor=1" >>worker.properties
done
mkdir -p META-INF/services
echo Rows >META-INF/services/org.apache.kafka.connect.source.SourceConnector
cat >Rows.java <<'END'
import java.util.*;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.source.*;

public class Rows extends SourceConnector {
    public String version() { return "1"; }
    public ConfigDef config() { return new ConfigDef(); }
    public Class<Reader> taskClass() { return Reader.class; }
    public List<Map<String, String>> taskConfigs(int count) { return List.of(Map.of()); }
    public void start(Map<String, String> settings) {}
    public void stop() {}

    public static class Reader extends SourceTask {
        final List<Map<String, String>> partitions = Arrays.asList(null, Map.of("table", "a"));
        public String version() { return "1"; }
        public void start(Map<String, String> settings) {
            var offsets = context.offsetStorageReader().offsets(partitions);
            System.out.println("task starts at: null partition " + offsets.get(null) + ", named partition " + offsets.get(partitions.get(1)));
        }
        public void stop() {}
        public List<SourceRecord> poll() throws InterruptedException {
            Thread.sleep(200);
            return partitions.stream().map(partition -> new SourceRecord(partition, Map.of("row", 5), "rows", null, "x")).toList();
        }
    }
}
END
javac -proc:none -cp 'jars/*' Rows.java
java=(java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -cp '.:jars/*')
"${java[@]}" kafka.tools.StorageTool format -t MkU3OEVBNTcwNTJENDM2Qk -c server.properties >/dev/null
"${java[@]}" kafka.Kafka server.properties >kafka.log 2>&1 &
pids=$!
"${java[@]}" org.apache.kafka.connect.cli.ConnectDistributed worker.properties >worker.log 2>&1 &
pids+=" $!"

call() { curl -sf -m 120 --noproxy '*' -X "$1" -H 'Content-Type: application/json' "http://127.0.0.1:$rest/$2" ${3:+-d "$3"}; }
await() { until eval "$1" >/dev/null; do [ $SECONDS -lt 600 ] || { echo "timed out: $1" >&2; exit 1; }; sleep 1; done; }
run_task() {
    call PUT connectors/c/resume
    await "grep -c '^task starts' worker.log | grep -x $1"
    await 'grep -a table data/offset-*/*.log'
    grep '^task starts' worker.log | tail -n 1
    call PUT connectors/c/stop
    await "call GET connectors/c/status | grep 'STOPPED.*\"tasks\":\[\]'"
}
await 'call GET health'
call POST connectors '{"name": "c", "initial_state": "STOPPED", "config": {"connector.class": "Rows"}}' >/dev/null
await 'call GET connectors/c/status'
output=$(
    run_task 1
    echo "stored $(grep -aohF '["c",null]' data/offset-*/*.log | sort -u)"
    echo "GET $(call GET connectors/c/offsets)"
    run_task 2
)
echo "$output"
[ "$output" = 'task starts at: null partition null, named partition null
stored ["c",null]
GET {"offsets":[{"partition":{"table":"a"},"offset":{"row":5}}]}
task starts at: null partition null, named partition {row=5}' ]
