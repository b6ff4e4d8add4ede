"""JSON Web Key Sets in the shapes that identity providers publish, with generated keys."""
import base64
import hashlib
import json
import subprocess
import time

from ..harness import Input, Refusal
from ..logins import OAUTH, authenticate

PREFIX = "listener.name.client.oauthbearer."
ISSUER = "https://login.example.com/"


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def decode(text):
    return base64.urlsafe_b64decode(text + "==")


class Key:
    def __init__(self, context, kind):
        self.context, self.parts = context, context.java.call("Tokens.generateKey", kind)

    def jwk(self, **members):
        """Returns the public key. A value of None removes a member."""
        return {name: value for name, value in {**self.parts["public"], **members}.items() if value is not None}

    def certificate(self):
        pem = f"-----BEGIN PRIVATE KEY-----\n{self.parts['pkcs8']}\n-----END PRIVATE KEY-----\n"
        return subprocess.run(["openssl", "req", "-x509", "-key", "/dev/stdin", "-subj", "/CN=provider", "-outform", "DER"],
                              input=pem.encode(), capture_output=True, check=True).stdout

    def client(self, alg, claims=None, **header):
        now = int(time.time())
        claims = {"sub": "alice", "iss": ISSUER, "aud": "kafka", "iat": now, "exp": now + 7200, **(claims or {})}
        token = self.context.java.call("Tokens.sign", {
            "key": self.parts["private"], "header": {"alg": alg, **header},
            "claims": {name: value for name, value in claims.items() if value is not None}})
        return authenticate("OAUTHBEARER", f"n,,\1auth=Bearer {token}\1\1".encode())


def generate(context):
    rsa, other, short, p256, p384, p521, ed25519, other_ed25519, ed448, x25519, shared = (Key(context, kind) for kind in (
        "RSA-2048", "RSA-2048", "RSA-1024", "P-256", "P-384", "P-521", "Ed25519", "Ed25519", "Ed448", "X25519", "oct"))
    der = rsa.certificate()
    x5c, x5t, x5t256 = [base64.b64encode(der).decode()], base64url(hashlib.sha1(der).digest()), base64url(hashlib.sha256(der).digest())
    usual_keys, usual_client = [rsa.jwk(kid="a")], {"token": rsa.client("RS256", kid="a")}
    forged = {"forged": other.client("RS256", kid="a")}

    def key_set(name, keys=usual_keys, clients=usual_client, strangers=None, settings=None, url="file://{}", **fields):
        path = context.folder / f"{name}.json"
        path.write_text(keys if isinstance(keys, str) else json.dumps({"keys": keys}))
        url = url.format(path)
        return Input(name, {
            "sasl.enabled.mechanisms": "OAUTHBEARER", PREFIX + "sasl.jaas.config": f'{OAUTH} unsecuredLoginStringClaim_sub="node";',
            PREFIX + "sasl.server.callback.handler.class":
                "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
            "sasl.oauthbearer.jwks.endpoint.url": url, "sasl.oauthbearer.expected.issuer": ISSUER,
            "sasl.oauthbearer.expected.audience": "kafka", **(settings or {})}, "SASL_PLAINTEXT",
            java_properties={"org.apache.kafka.sasl.oauthbearer.allowed.urls": url},
            clients=clients, strangers={**forged, **(strangers or {})}, **fields)

    yield key_set("keycloak", [other.jwk(kid="e", alg="RSA-OAEP", use="enc"),
                               rsa.jwk(kid="a", alg="RS256", use="sig", x5c=x5c, x5t=x5t, **{"x5t#S256": x5t256})],
                  {"token": rsa.client("RS256", {"aud": ["account", "kafka"], "scope": "email profile"}, kid="a", typ="JWT")},
                  {"encryption key": other.client("RS256", kid="e")})
    yield key_set("keycloak-eddsa", [ed25519.jwk(kid="a", alg="EdDSA", use="sig"), ed448.jwk(kid="b", alg="EdDSA", use="sig")],
                  {"Ed25519": ed25519.client("EdDSA", kid="a"), "Ed448": ed448.client("EdDSA", kid="b")},
                  {"other key": other_ed25519.client("EdDSA", kid="a"), "other curve": ed448.client("EdDSA", kid="a")})
    yield key_set("entra", [rsa.jwk(kid=x5t, use="sig", x5t=x5t, x5c=x5c, issuer=ISSUER, cloud_instance_name="example.com"),
                            other.jwk(kid="b", use="sig")], {"token": rsa.client("RS256", {"nbf": 1}, kid=x5t, x5t=x5t)})
    yield key_set("adfs-thumbprint-without-kid", [other.jwk(kid="b", x5t="b"), rsa.jwk(kid="a", x5t=x5t, x5c=x5c)],
                  {"token": rsa.client("RS256", x5t=x5t)})
    yield key_set("okta", [other.jwk(kid="b", alg="RS256", use="sig"), rsa.jwk(kid="a", alg="RS256", use="sig")],
                  {"token": rsa.client("RS256", {"scp": ["kafka"], "ver": 1}, kid="a")},
                  settings={"sasl.oauthbearer.scope.claim.name": "scp"})
    yield key_set("auth0", [rsa.jwk(kid="a", alg="RS256", use="sig", x5c=x5c, x5t=x5t)],
                  {"token": rsa.client("RS256", {"sub": "auth0|1@clients"}, kid="a", typ="at+jwt")},
                  {"issuer without its slash": rsa.client("RS256", {"iss": ISSUER[:-1]}, kid="a")})
    yield key_set("google-padded", json.dumps({"keys": [rsa.jwk(kid="a", n=rsa.jwk()["n"] + "==")]}, indent=2))
    yield key_set("dex-rotated", [other.jwk(kid=str(i), alg="RS256", use="sig") for i in range(20)] + usual_keys)
    yield key_set("hydra-ecdsa", [key.jwk(kid=key.jwk()["crv"], use="sig") for key in (p256, p384, p521)],
                  {alg: key.client(alg, kid=key.jwk()["crv"]) for alg, key in (("ES256", p256), ("ES384", p384), ("ES512", p521))})
    yield key_set("spire-with-other-use", json.dumps({"spiffe_sequence": 1, "keys": [rsa.jwk(kid="a", use="jwt-svid")]}),
                  {}, usual_client, error="every token is refused")
    yield key_set("standard-base64-and-sign-byte", [rsa.jwk(kid="a", n=base64.b64encode(b"\0" + decode(rsa.jwk()["n"])).decode())])
    yield key_set("every-rsa-algorithm", clients={alg: rsa.client(alg, kid="a") for alg in ("RS384", "RS512", "PS256", "PS384", "PS512")})
    yield key_set("key-names-other-algorithm", [rsa.jwk(kid="a", alg="RS512")])
    yield key_set("kid-shared-by-keys", [p256.jwk(kid="a"), other.jwk(kid="a", alg="PS256"), rsa.jwk(kid="a", alg="RS256")],
                  {**usual_client, "ES256": p256.client("ES256", kid="a")})
    yield key_set("key-operations", [rsa.jwk(kid="a", key_ops=["verify"]), other.jwk(kid="b", key_ops=["encrypt"]),
                                     p256.jwk(kid="c", use="enc", key_ops=["verify"])],
                  strangers={"encrypt": other.client("RS256", kid="b"), "enc": p256.client("ES256", kid="c")})
    yield key_set("unknown-and-malformed-keys", [{"kty": "AKP", "alg": "ML-DSA-44", "kid": "q", "pub": "AAAA"}, {"kty": "RSA"},
                                                 x25519.jwk(kid="x"), p256.jwk(kid="k", crv="BP-256"), *usual_keys])
    yield key_set("x5c-only", [rsa.jwk(kid="a", n=None, e=None, x5c=x5c)], {}, usual_client, error="every token is refused")
    yield key_set("no-kid", [rsa.jwk()], {"no kid": rsa.client("RS256")}, usual_client)
    yield key_set("no-kid-and-several-keys", [p256.jwk(), Key(context, "RSA-2048").jwk(), rsa.jwk()], {"token": rsa.client("RS256")},
                  tolerance="Kafka tries only the first key that fits, but every key of the set is trusted")
    yield key_set("short-rsa-key", [short.jwk(kid="a")], {}, {"token": short.client("RS256", kid="a")}, error="2048 bits")
    yield key_set("shared-secret", [shared.jwk(kid="s"), *usual_keys], {**usual_client, "HS256": shared.client("HS256", kid="s")},
                  refusal=Refusal("whoever can read the key set could sign tokens", "RSA, ECDSA or EdDSA", clients=("HS256",)))
    yield key_set("no-keys", [], {}, usual_client)
    yield key_set("not-json", "<html>", {}, usual_client, starts=False, error="cannot load the OAuth signing keys",
                  tolerance="the broker admits no token and retries, so that an outage of the provider does not stop it")
    yield key_set("url-with-one-slash", url="file:{}")
    yield key_set("claims", clients={"fraction": rsa.client("RS256", {"exp": time.time() + 7200.5}, kid="a")}, strangers={
        name: rsa.client("RS256", claims, kid="a") for name, claims in {
            "expired": {"exp": 1}, "no expiry": {"exp": None}, "early": {"nbf": time.time() + 7200}, "blank subject": {"sub": " "},
            "numeric subject": {"sub": 1}, "no audience": {"aud": None}, "no issuer": {"iss": None}}.items()})
    yield key_set("no-issue-time", clients={"token": rsa.client("RS256", {"iat": None}, kid="a")},
                  tolerance="Kafka requires the claim iat, but does not check it")
    yield key_set("other-subject-claim", clients={"azp": rsa.client("RS256", {"sub": None, "azp": "app"}, kid="a")},
                  strangers=usual_client, settings={PREFIX + "sasl.oauthbearer.sub.claim.name": "azp"})
    yield key_set("no-expected-audience", settings={"sasl.oauthbearer.expected.audience": None}, starts=False,
                  error="allow.unverified.audience")
    yield key_set("named-validator", settings={
        "sasl.oauthbearer.jwt.validator.class": "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator"})
