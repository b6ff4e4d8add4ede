#!/usr/bin/env bash
# confluent-kafka 2.12.2 (librdkafka) writes a Kafka UUID in standard base64, and kafka-clients 4.4.0 in URL-safe base64.
# About half of all topic ids and telemetry instance ids therefore have two spellings. An id that is copied from librdkafka's
# output then differs from the one in Kafka's tools and files, and Java cannot parse it. Output seen:
#
#   librdkafka: 2+RhLXLtTZ+Q5MpGXZsf/w
#   Java: 2-RhLXLtTZ-Q5MpGXZsf_w
#   Java parses librdkafka's text: IllegalArgumentException
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
python3 -m venv venv
venv/bin/pip install -q --disable-pip-version-check confluent-kafka==2.12.2
mvn -q -B dependency:copy -Dartifact=org.apache.kafka:kafka-clients:4.4.0 -DoutputDirectory=.
high=$((0xdbe4612d72ed4d9f)) low=$((0x90e4ca465d9b1fff))
text=$(venv/bin/python -c "from confluent_kafka import Uuid; print(Uuid($high, $low))")
cat >Spell.java <<'JAVA'
import org.apache.kafka.common.Uuid;

public class Spell {
    public static void main(String[] args) {
        System.out.println("Java: " + new Uuid(Long.parseLong(args[0]), Long.parseLong(args[1])));
        try {
            System.out.println("Java parses librdkafka's text: " + Uuid.fromString(args[2]));
        } catch (IllegalArgumentException e) {
            System.out.println("Java parses librdkafka's text: " + e.getClass().getSimpleName());
        }
    }
}
JAVA
{ echo "librdkafka: $text"; java -cp kafka-clients-4.4.0.jar Spell.java "$high" "$low" "$text"; } | tee seen
diff - seen <<'EXPECTED' || { echo 'the behaviour has changed'; exit 1; }
librdkafka: 2+RhLXLtTZ+Q5MpGXZsf/w
Java: 2-RhLXLtTZ-Q5MpGXZsf_w
Java parses librdkafka's text: IllegalArgumentException
EXPECTED
