#!/usr/bin/env bash
# flink-connector-kafka 5.0.0-2.2 (Flink 2.2.1) accepts a lambda as a sink's value serializer, but sinkTo() then throws,
# because the connector cannot infer the lambda's type for its lineage metadata. A class works. No broker is involved.
# Output seen:
#
#   class: accepted
#   lambda: InvalidTypesException
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
dependency() { echo "<dependency><groupId>org.apache.flink</groupId><artifactId>$1</artifactId><version>$2</version></dependency>"; }
cat >pom.xml <<POM
<project><modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId><version>1</version><dependencies>
$(dependency flink-clients 2.2.1; dependency flink-connector-base 2.2.1; dependency flink-connector-kafka 5.0.0-2.2)
</dependencies></project>
POM
mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars
cat >Finding.java <<'JAVA'
import org.apache.flink.api.common.serialization.*;
import org.apache.flink.connector.kafka.sink.*;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class Finding {
    static String addSink(SerializationSchema<String> schema) {
        var serializer = KafkaRecordSerializationSchema.<String>builder().setTopic("t").setValueSerializationSchema(schema).build();
        var sink = KafkaSink.<String>builder().setBootstrapServers("localhost:9092").setRecordSerializer(serializer).build();
        try {
            StreamExecutionEnvironment.createLocalEnvironment().fromData("a").sinkTo(sink);
            return "accepted";
        } catch (RuntimeException e) {
            return e.getClass().getSimpleName();
        }
    }

    public static void main(String[] args) {
        System.out.println("class: " + addSink(new SimpleStringSchema()));
        System.out.println("lambda: " + addSink(value -> value.getBytes()));
    }
}
JAVA
java -cp 'jars/*' Finding.java | tee output
printf 'class: accepted\nlambda: InvalidTypesException\n' | diff - output
