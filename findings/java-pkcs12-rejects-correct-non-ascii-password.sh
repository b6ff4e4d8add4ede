#!/bin/bash
# RFC 7292 allows any Unicode password for a PKCS#12 store, and OpenSSL 3 writes such stores. OpenJDK 17.0.15, and Kafka on it,
# cannot open them, and reports that the password is incorrect. The same password works for a JKS store. Output seen:
#   JKS: opened
#   PKCS12: keystore password was incorrect (Password is not ASCII)
# Needs JDK 17 and openssl. Fails if the output changes.
set -euo pipefail
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
java -version 2>&1 | head -n 1
openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out certificate.pem -subj /CN=node 2>/dev/null
printf 'p\303\244ssword\n' >password
openssl pkcs12 -export -inkey key.pem -in certificate.pem -passout file:password -out PKCS12
openssl pkcs12 -in PKCS12 -passin file:password -noout
cat >Probe.java <<'EOF'
import java.io.*;
import java.security.KeyStore;
import java.util.List;

class Probe {
    public static void main(String[] args) throws Exception {
        char[] password = "p\u00e4ssword".toCharArray();
        var jks = KeyStore.getInstance("JKS");
        jks.load(null, null);
        try (var out = new FileOutputStream("JKS")) {
            jks.store(out, password);
        }
        for (String type : List.of("JKS", "PKCS12")) {
            try (var in = new FileInputStream(type)) {
                KeyStore.getInstance(type).load(in, password);
                System.out.println(type + ": opened");
            } catch (IOException e) {
                System.out.println(type + ": " + e.getMessage() + " (" + e.getCause().getMessage().replaceAll(".*: ", "") + ")");
            }
        }
    }
}
EOF
java Probe.java | tee output
printf '%s\n' 'JKS: opened' 'PKCS12: keystore password was incorrect (Password is not ASCII)' | diff - output
