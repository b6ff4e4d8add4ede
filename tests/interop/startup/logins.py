"""SASL settings and clients that several modules of inputs share."""
import socket
import struct

from .harness import TIMEOUT_SECONDS, Input

PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"
OAUTH = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
PLAIN_JAAS = "listener.name.client.plain.sasl.jaas.config"
ALICE = f'{PLAIN} user_alice="secret";'
SUCCESS = bytes(8), b"\0\0\xff\xff\0\0\0\0"  # SaslAuthenticate responses, with an empty and a null error message
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}


def authenticate(mechanism, message):
    """Returns a client that sends one SASL message. Unlike Kafka's client, it can send any password or token."""
    def client(node):
        with socket.create_connection(("127.0.0.1", node.port), TIMEOUT_SECONDS) as connection, connection.makefile("rb") as stream:
            def request(api_key, version, body):
                connection.sendall(struct.pack(">ihhih", 10 + len(body), api_key, version, 0, -1) + body)
                return stream.read(int.from_bytes(stream.read(4), "big"))[4:]
            try:
                # A rejected token gets a message without an error code, whereas an accepted one gets an empty message.
                return (request(17, 1, struct.pack(">h", len(mechanism)) + mechanism.encode())[:2] == bytes(2)
                        and request(36, 0, struct.pack(">i", len(message)) + message) in SUCCESS)
            except ConnectionError:
                return False
    return client


def plain(user="alice", password="secret"):
    return authenticate("PLAIN", f"\0{user}\0{password}".encode())


def scram(user="alice", password="secret", mechanism="SCRAM-SHA-256"):
    return {"sasl.mechanism": mechanism, "sasl.jaas.config": f'{SCRAM} username="{user}" password="{password}";'}


def plain_input(name, settings=None, kind=Input, clients=None, strangers=None, **fields):
    """Returns an input with PLAIN on the listener CLIENT. By default, alice logs in with the password "secret"."""
    return kind(name, {"sasl.enabled.mechanisms": "PLAIN", **(settings or {})}, "SASL_PLAINTEXT",
                clients={"alice": plain()} if clients is None else clients,
                strangers={"wrong password": plain(password="wrong"), **(strangers or {})}, **fields)
