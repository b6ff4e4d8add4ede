// Generates signing keys and tokens for the inputs about key sets. Startup.java calls these methods.
import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import org.jose4j.jwa.AlgorithmConstraints;
import org.jose4j.jwk.*;
import org.jose4j.jws.JsonWebSignature;
import org.jose4j.keys.EllipticCurves;

public class Tokens {
    /** Generates a key of the kind RSA-BITS, P-BITS, Ed25519, Ed448, X25519 or oct. */
    public static Object generateKey(JsonNode argument) throws Exception {
        String kind = argument.asText();
        JsonWebKey key = kind.startsWith("RSA-") ? RsaJwkGenerator.generateJwk(Integer.parseInt(kind.substring(4)))
            : kind.startsWith("P-") ? EcJwkGenerator.generateJwk(EllipticCurves.getSpec(kind))
            : kind.equals("oct") ? OctJwkGenerator.generateJwk(256) : OkpJwkGenerator.generateJwk(kind);
        return Map.of("public", key.toParams(JsonWebKey.OutputControlLevel.INCLUDE_SYMMETRIC),
            "private", key.toJson(JsonWebKey.OutputControlLevel.INCLUDE_PRIVATE),
            "pkcs8", Base64.getMimeEncoder().encodeToString(signingKey(key).getEncoded()));
    }

    static java.security.Key signingKey(JsonWebKey key) {
        return key instanceof PublicJsonWebKey pair ? pair.getPrivateKey() : key.getKey();
    }

    /** Returns a token with a {"header"} and {"claims"}, which the private {"key"} has signed. */
    public static Object sign(JsonNode argument) throws Exception {
        var token = new JsonWebSignature();
        Startup.toMap(argument.get("header")).forEach(token::setHeader);
        token.setPayload(argument.get("claims").toString());
        token.setAlgorithmConstraints(AlgorithmConstraints.NO_CONSTRAINTS);
        token.setDoKeyValidation(false);
        token.setKey(signingKey(JsonWebKey.Factory.newJwk(argument.get("key").asText())));
        return token.getCompactSerialization();
    }
}
