#!/usr/bin/env bash
# Apache Kafka 4.4.0: Utils.getDateTime, which parses --to-datetime for kafka-consumer-groups.sh, ignores the minutes of a
# zone written without a colon, as `date +%z` prints it. "+0530" is read as "+05", so an offset reset silently lands 30 minutes
# late and skips those records. Kafka's own test (UtilsTest) lists this form, SSSXX, as supported.
#
# Output seen:
#   +05:30=2026-01-01T06:30:00Z +0530=2026-01-01T07:00:00Z
#
# Needs Java 17 and Maven. Fails if the output changes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
mvn -q -B dependency:copy -Dartifact=org.apache.kafka:kafka-clients:4.4.0 -DoutputDirectory=jars
mvn -q -B dependency:copy -Dartifact=org.slf4j:slf4j-api:1.7.36 -DoutputDirectory=jars
cat >Parse.java <<'END'
import java.time.Instant;
import org.apache.kafka.common.utils.Utils;

public class Parse {
    static String parse(String zone) throws Exception {
        return zone + "=" + Instant.ofEpochMilli(Utils.getDateTime("2026-01-01T12:00:00.000" + zone));
    }

    public static void main(String[] args) throws Exception {
        System.out.println(parse("+05:30") + " " + parse("+0530"));
    }
}
END
output=$(java -cp 'jars/*' Parse.java 2>errors) || cat errors
echo "$output"
[ "$output" = '+05:30=2026-01-01T06:30:00Z +0530=2026-01-01T07:00:00Z' ]
