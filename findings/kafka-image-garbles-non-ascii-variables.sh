#!/bin/bash
# The apache/kafka 4.4.0 image writes its KAFKA_* variables into server.properties in UTF-8, and the broker reads that file in
# ISO 8859-1. Each non-ASCII character of a value, such as a password, silently becomes two or more. Output seen:
#   given: U+00E9
#   read: U+00C3 U+00A9
# Needs a JDK (17 or later) and mvn. Fails if the output changes.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
cat >pom.xml <<'EOF'
<project><modelVersion>4.0.0</modelVersion><groupId>probe</groupId><artifactId>probe</artifactId><version>1</version><dependencies>
<dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.4.0</version></dependency>
</dependencies></project>
EOF
mvn -q -B dependency:copy-dependencies -DoutputDirectory=jars >&2
cat >Probe.java <<'EOF'
import java.nio.file.Path;
import org.apache.kafka.common.utils.Utils;

class Probe {
    static void print(String label, String text) {
        System.out.println(label + text.chars().mapToObj(c -> String.format(" U+%04X", c)).reduce("", String::concat));
    }

    public static void main(String[] args) throws Exception {
        String value = "\u00e9";
        var variables = new scala.collection.immutable.Map.Map1<>("KAFKA_BROKER_RACK", value);
        kafka.docker.KafkaDockerWrapper$.MODULE$.prepareServerConfigs(Path.of("none"), Path.of("none"), Path.of("."), variables);
        print("given:", value);
        print("read:", Utils.loadProps("server.properties").getProperty("broker.rack"));
    }
}
EOF
java -Dfile.encoding=UTF-8 -cp 'jars/*' Probe.java | tee output
printf '%s\n' 'given: U+00E9' 'read: U+00C3 U+00A9' | diff - output
