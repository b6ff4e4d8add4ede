#!/usr/bin/env bash
# Apache Kafka 4.4.0: a rule in ssl.principal.mapping.rules is selected by matching the whole distinguished name, but its
# replacement is then applied to every unanchored match. Without ^ and $, the pattern (.*) also matches the empty text at
# the end of the name, so a suffix is appended twice.
#
# Output seen:
#   anchored=CN=alice@prod unanchored=CN=alice@prod@prod
#
# Needs Java 17 and Maven. Fails if the output changes.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
mvn -q -B dependency:copy -Dartifact=org.apache.kafka:kafka-clients:4.4.0 -DoutputDirectory=jars
cat >Mapping.java <<'END'
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

public class Mapping {
    public static void main(String[] args) throws Exception {
        System.out.println("anchored=" + SslPrincipalMapper.fromRules("RULE:^(.*)$/$1@prod/").getName("CN=alice")
            + " unanchored=" + SslPrincipalMapper.fromRules("RULE:(.*)/$1@prod/").getName("CN=alice"));
    }
}
END
output=$(java -cp 'jars/*' Mapping.java)
echo "$output"
[ "$output" = 'anchored=CN=alice@prod unanchored=CN=alice@prod@prod' ]
