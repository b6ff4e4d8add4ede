#!/bin/bash
# kafka-clients 4.4.0 defines config.providers as a LIST, and trims the items of every other list. In this one, an alias after
# ", " keeps its space, so its provider is not loaded. Nothing fails: the variable's text becomes the value. Output seen:
#   file,env: resolved
#   file, env: ${env:PROBE}
# Needs a JDK (17 or later) and mvn. Fails if the output changes.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
for artifact in org.apache.kafka:kafka-clients:4.4.0 org.slf4j:slf4j-api:1.7.36 org.slf4j:slf4j-nop:1.7.36; do
    mvn -q -B dependency:copy -Dartifact=$artifact -DoutputDirectory=jars >&2
done
cat >Probe.java <<'EOF'
import java.util.*;
import org.apache.kafka.clients.admin.AdminClientConfig;

class Probe {
    public static void main(String[] args) {
        String prefix = "org.apache.kafka.common.config.provider.";
        for (String aliases : List.of("file,env", "file, env")) {
            var config = new AdminClientConfig(Map.of("bootstrap.servers", "127.0.0.1:1", "config.providers", aliases,
                    "config.providers.file.class", prefix + "FileConfigProvider",
                    "config.providers.env.class", prefix + "EnvVarConfigProvider", "client.id", "${env:PROBE}"));
            System.out.println(aliases + ": " + config.getString("client.id"));
        }
    }
}
EOF
PROBE=resolved java -cp 'jars/*' Probe.java | tee output
printf '%s\n' 'file,env: resolved' 'file, env: ${env:PROBE}' | diff - output
