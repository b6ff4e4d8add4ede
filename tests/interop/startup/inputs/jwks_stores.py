"""The stores with which a broker reaches a JWKS endpoint (KIP-768). The verdicts are those of Apache Kafka 4.4.0."""
import base64
import contextlib
import http.server
import json
import socket
import ssl
import struct
import subprocess
import threading
import time

from ..harness import Input
from ..pki import CA, KEY_PASSWORD, PASSWORD, Pki, keystore, openssl, truststore

PACKAGE, PREFIX = "org.apache.kafka.common.security.oauthbearer.", "listener.name.client.oauthbearer."


def encode(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


@contextlib.contextmanager
def serve(pki, document, verify_mode):
    """Yields the URL of an HTTPS server."""
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Length", str(len(document)))
            self.end_headers()
            self.wfile.write(document)

        def log_message(self, *arguments):
            pass
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pki.file(pki.node.key + pki.node.chain))
    context.load_verify_locations(cadata=pki.root.certificate)
    context.verify_mode = verify_mode
    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"https://127.0.0.1:{server.server_port}/"
        server.shutdown()


def generate(context):
    pki = Pki(context)
    key = pki.file(pki.new_key("rsa"))
    modulus = bytes.fromhex(openssl("rsa", "-in", key, "-noout", "-modulus").split("=")[1])
    document = json.dumps({"keys": [{"kty": "RSA", "kid": "1", "e": "AQAB", "n": encode(modulus)}]}).encode()
    claims = {"iss": "idp", "aud": "kafka", "sub": "app", "iat": int(time.time()), "exp": int(time.time()) + 3600}
    text = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "1"}, claims))
    token = text + "." + encode(subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", key], input=text.encode()))
    login = b"n,,\1auth=Bearer " + token.encode() + b"\1\1"

    def logs_in(node):
        with socket.create_connection(("127.0.0.1", node.port), 120) as connection, connection.makefile("rb") as stream:
            for api_key, body in (17, b"\0\x0bOAUTHBEARER"), (36, struct.pack(">i", len(login)) + login):
                connection.sendall(struct.pack(">ihhih", 10 + len(body), api_key, 1, 0, -1) + body)
                reply = stream.read(int.from_bytes(stream.read(4), "big"))
        return reply[4:6] == b"\0\0" and b"invalid_token" not in reply

    def case(name, base_url, stores, properties=None, **options):
        allowed = {"org.apache.kafka.sasl.oauthbearer.allowed.urls": base_url + name}
        jaas = " ".join(f'{option}="{value}"' for option, value in stores.items() if value is not None)
        return Input(name, {
            "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.jwks.endpoint.url": base_url + name,
            "sasl.oauthbearer.expected.issuer": "idp", "sasl.oauthbearer.expected.audience": "kafka",
            "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": 200,
            PREFIX + "sasl.server.callback.handler.class": PACKAGE + "OAuthBearerValidatorCallbackHandler",
            PREFIX + "sasl.jaas.config": f'{PACKAGE}OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="unused" {jaas};'},
            "SASL_PLAINTEXT", java_properties={**allowed, **(properties or {})},
            **{"clients" if options.get("starts", True) else "strangers": {"token": logs_in}}, **options)

    root = {"root": pki.root.certificate}
    pkcs12 = pki.java_store("PKCS12", root)
    retries = {"starts": False, "tolerance": "Barnabas admits nobody, and retries until it has the keys"}
    with serve(pki, document, ssl.CERT_NONE) as url:
        yield case("jks", url, truststore(pki.java_store("JKS", root), None, PASSWORD))
        yield case("pkcs12", url, {**truststore(pkcs12, "PKCS12", PASSWORD), "ssl.protocol": "TLSv1.3"})
        yield case("pem", url, pki.trust(pki.intermediate))
        yield case("inline", url, {"ssl.truststore.type": "PEM", "ssl.truststore.certificates": pki.root.certificate.replace("\n", " ")})
        yield case("jvm-default", url, {}, {"javax.net.ssl.trustStore": str(pkcs12), "javax.net.ssl.trustStorePassword": PASSWORD})
        yield case("another-ca", url, pki.trust(pki.issue("other", None, CA)), error="certificate", **retries)
        yield case("wrong-password", url, truststore(pkcs12, "PKCS12", "wrong"), error="password is wrong", **retries)
    with serve(pki, document, ssl.CERT_REQUIRED) as url:
        path = pki.java_store("JKS", {"node": pki.node}, key_password=KEY_PASSWORD)
        yield case("client-certificate", url, {**pki.trust(pki.root), **keystore(path, "JKS", PASSWORD, KEY_PASSWORD)})
