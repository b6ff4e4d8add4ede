// Writes stores with the JDK's KeyStore classes, as keytool does, without starting a JVM for each entry.
import com.fasterxml.jackson.databind.JsonNode;
import java.io.*;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.security.KeyFactory;
import java.util.*;
import javax.crypto.spec.SecretKeySpec;

public class Stores {
    static Certificate[] certificates(JsonNode pem) throws Exception {
        var in = new ByteArrayInputStream(pem.asText().getBytes());
        return CertificateFactory.getInstance("X.509").generateCertificates(in).toArray(new Certificate[0]);
    }

    /** Writes {"path", "type", "password", "keyPassword", "entries"}. An entry has a PEM "key" and "chain", only a "chain", or neither. */
    public static Object write(JsonNode request) throws Exception {
        var store = KeyStore.getInstance(request.get("type").asText());
        store.load(null, null);
        char[] keyPassword = request.get("keyPassword").asText().toCharArray();
        for (var field : request.get("entries").properties()) {
            var entry = field.getValue();
            if (entry.has("key")) {
                var chain = certificates(entry.get("chain"));
                var der = Base64.getMimeDecoder().decode(entry.get("key").asText().replaceAll("-----.*-----", ""));
                var key = KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm()).generatePrivate(new PKCS8EncodedKeySpec(der));
                store.setKeyEntry(field.getKey(), key, keyPassword, chain);
            } else if (entry.has("chain")) {
                store.setCertificateEntry(field.getKey(), certificates(entry.get("chain"))[0]);
            } else {
                store.setKeyEntry(field.getKey(), new SecretKeySpec(new byte[16], "AES"), keyPassword, null);
            }
        }
        try (var out = new FileOutputStream(request.get("path").asText())) {
            store.store(out, request.get("password").asText().toCharArray());
        }
        return null;
    }

    /** Returns the certificates of the JDK's own truststore as PEM, by alias. */
    public static Object cacerts(JsonNode unused) throws Exception {
        var store = KeyStore.getInstance(new File(System.getProperty("java.home"), "lib/security/cacerts"), (char[]) null);
        var pems = new TreeMap<String, String>();
        for (var alias : Collections.list(store.aliases())) {
            pems.put(alias, "-----BEGIN CERTIFICATE-----\n" + Base64.getMimeEncoder().encodeToString(store.getCertificate(alias).getEncoded())
                    + "\n-----END CERTIFICATE-----\n");
        }
        return pems;
    }
}
