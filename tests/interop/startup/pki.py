"""Generates the certificates, stores and clients of the TLS inputs."""
import dataclasses
import itertools
import socket
import ssl
import struct
import subprocess
import time

PASSWORD = "store-secret"
KEY_PASSWORD = "key-secret"
SECRET = "a secret key entry"
KEY_OPTIONS = {"ec": "EC -pkeyopt ec_paramgen_curve:P-256", "p384": "EC -pkeyopt ec_paramgen_curve:P-384",
               "p521": "EC -pkeyopt ec_paramgen_curve:P-521", "ed25519": "ED25519", "rsa": "RSA",
               "rsa-pss": "RSA-PSS", "rsa1024": "RSA -pkeyopt rsa_keygen_bits:1024", "rsa768": "RSA -pkeyopt rsa_keygen_bits:768"}
CA = ("basicConstraints=critical,CA:true", "keyUsage=keyCertSign")
LEAF = ("subjectAltName=IP:127.0.0.1",)
EXPIRED = (-20, -10)
# The properties with which the JDK writes PKCS 12 stores as Java 8 did, and as Java 18 writes cacerts.
JAVA_8 = {"keyProtectionAlgorithm": "PBEWithSHA1AndDESede", "certProtectionAlgorithm": "PBEWithSHA1AndRC2_40", "macAlgorithm": "HmacPBESHA1"}
NO_PASSWORD = {"certProtectionAlgorithm": "NONE", "macAlgorithm": "NONE"}


@dataclasses.dataclass
class Identity:
    key: str  # PEM, like the certificate.
    certificate: str
    issuer: "Identity" = None

    @property
    def chain(self):
        return self.certificate + (self.issuer.chain if self.issuer else "")


def openssl(*arguments, text=""):
    done = subprocess.run(["openssl", *map(str, arguments)], input=text, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return done.stdout


def offers(cipher):
    """Returns whether the host's OpenSSL has a cipher suite. A system's policy may remove those with DHE or DSA."""
    return cipher in openssl("ciphers", "ALL").strip().split(":")


def keystore(path, store_type, password=None, key_password=None):
    return {"ssl.keystore.location": path, "ssl.keystore.type": store_type, "ssl.keystore.password": password,
            "ssl.key.password": key_password}


def truststore(path, store_type, password=None):
    return {"ssl.truststore.location": path, "ssl.truststore.type": store_type, "ssl.truststore.password": password}


class Pki:
    """Has a root CA, an intermediate CA, and a node with a certificate from the latter."""

    def __init__(self, context):
        self.context, self.numbers = context, itertools.count()
        self.root = self.issue("root", None, CA)
        self.intermediate = self.issue("intermediate", self.root, CA)
        self.node = self.issue("node", self.intermediate)

    def file(self, contents=""):
        path = self.context.folder / f"file-{next(self.numbers)}"
        path.write_bytes(contents.encode())
        return path

    def new_key(self, kind):
        if kind == "dsa":
            parameters = openssl("genpkey", "-genparam", "-algorithm", "DSA", "-pkeyopt", "pbits:2048", "-pkeyopt", "qbits:256")
            return openssl("genpkey", "-paramfile", self.file(parameters))
        return openssl("genpkey", "-algorithm", *KEY_OPTIONS[kind].split())

    def issue(self, name, issuer, extensions=LEAF, kind="ec", key=None, days=(-1, 90), options=("-md", "sha256")):
        """Without an issuer, the certificate is self-signed. Only `openssl ca` can set any dates in every release."""
        key = key or self.new_key(kind)
        request = self.file(openssl("req", "-new", "-key", self.file(key), "-subj", "/CN=" + name))
        config = self.file(f"[ca]\ndefault_ca=x\n[x]\ndatabase={self.file()}\nnew_certs_dir={self.context.folder}\npolicy=any\n"
                           f"serial={self.file()}\nx509_extensions=extensions\n[any]\n[extensions]\n" + "\n".join(extensions))
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + day * 86400)) for day in days)
        signer = ("-cert", self.file(issuer.certificate)) if issuer else ("-selfsign",)
        return Identity(key, openssl("ca", "-batch", "-notext", "-preserveDN", "-rand_serial", "-config", config, "-in", request, *signer,
                                     "-keyfile", self.file(issuer.key if issuer else key), "-startdate", start, "-enddate", end, *options), issuer)

    def java_store(self, store_type, entries, password=PASSWORD, key_password=None, pkcs12=None):
        """Returns the path of a new store. By alias, an entry is an Identity, a trusted certificate or SECRET."""
        def encode(entry):
            return {"key": entry.key, "chain": entry.chain} if isinstance(entry, Identity) else {} if entry == SECRET else {"chain": entry}
        path, java = self.file(), self.context.java
        java.call("Startup.setProperties", {"keystore.pkcs12." + name: value for name, value in (pkcs12 or {}).items()})
        java.call("Stores.write", {"path": path, "type": store_type, "password": password, "keyPassword": key_password or password,
                                   "entries": {alias: encode(entry) for alias, entry in entries.items()}})
        java.call("Startup.setProperties", {})
        return path

    def openssl_store(self, pem, *options, password=PASSWORD):
        path = self.file()
        openssl("pkcs12", "-export", "-in", self.file(pem), "-out", path, "-passout", "pass:" + password, *options)
        return path

    def keys(self, identity):
        """Returns the settings for a JKS keystore, which takes every type of key."""
        return keystore(self.java_store("JKS", {"key": identity}), "JKS", PASSWORD)

    def trust(self, *identities):
        return truststore(self.file("".join(identity.certificate for identity in identities)), "PEM")

    def java_client(self, identity=None, trusted=None):
        settings = {**self.trust(trusted or self.root), **(self.keys(identity) if identity else {})}
        return {name: value for name, value in settings.items() if value is not None}

    def openssl_client(self, identity=None, sees=None):
        """Returns a client that sends any certificate, whichever CAs the broker names, and does not verify the broker's.

        It gets in only if the broker presents the certificate of the Identity `sees`."""
        def connect(node):
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            context.set_ciphers("DEFAULT:@SECLEVEL=0")
            if identity:
                context.load_cert_chain(self.file(identity.key + identity.chain))
            try:
                with context.wrap_socket(socket.create_connection(("127.0.0.1", node.port), 120)) as connection:
                    connection.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))
                    return bool(connection.recv(1)) and (not sees or connection.getpeercert(True) == ssl.PEM_cert_to_DER_cert(sees.certificate))
            except (ssl.SSLError, ConnectionError):
                return False
        return connect


def sees_chain(pem):
    """Returns a client that gets in if the broker presents exactly these certificates."""
    def connect(node):
        output = openssl("s_client", "-showcerts", "-connect", f"127.0.0.1:{node.port}")
        blocks = [block.split("-----END")[0] for block in output.split("-----BEGIN CERTIFICATE-----")[1:]]
        return "".join(f"-----BEGIN CERTIFICATE-----{block}-----END CERTIFICATE-----\n" for block in blocks) == pem
    return connect
