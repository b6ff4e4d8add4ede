#!/bin/bash
# kafka-clients 4.4.0 accepts PEM text whose line breaks have become spaces, which is what a properties file makes of a value that
# is continued with backslashes. If the text has several certificates, only the last one is loaded, without a warning, so peers
# of the other CAs are rejected. Output seen:
#   with line breaks: [CN=first, CN=second]
#   with continuation lines: [CN=second]
# Needs a JDK (17 or later), mvn and openssl. Fails if the output changes.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
for artifact in org.apache.kafka:kafka-clients:4.4.0 org.slf4j:slf4j-api:1.7.36; do
    mvn -q -B dependency:copy -Dartifact=$artifact -DoutputDirectory=jars >&2
done
for name in first second; do
    openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -subj /CN=$name 2>/dev/null
done >ca.pem
cat >Probe.java <<'EOF'
import java.io.StringReader;
import java.nio.file.*;
import java.security.cert.X509Certificate;
import java.util.*;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;

class Probe {
    static void load(String title, String lineEnd) throws Exception {
        var properties = new Properties();
        properties.load(new StringReader("bootstrap.servers=127.0.0.1:1\nssl.truststore.type=PEM\nssl.truststore.certificates="
                + Files.readString(Path.of("ca.pem")).trim().replace("\n", lineEnd)));
        var factory = new DefaultSslEngineFactory();
        factory.configure(new AdminClientConfig(properties).values());
        var names = new TreeSet<String>();
        for (String alias : Collections.list(factory.truststore().aliases())) {
            names.add(((X509Certificate) factory.truststore().getCertificate(alias)).getSubjectX500Principal().getName());
        }
        System.out.println(title + ": " + names);
    }

    public static void main(String[] args) throws Exception {
        load("with line breaks", "\\n\\\n");
        load("with continuation lines", " \\\n");
    }
}
EOF
java -cp 'jars/*' Probe.java | tee output
printf '%s\n' 'with line breaks: [CN=first, CN=second]' 'with continuation lines: [CN=second]' | diff - output
