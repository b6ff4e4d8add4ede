"""Trust stores, and the client certificates that they admit. The verdicts are those of Apache Kafka 4.4.0 on OpenJDK 17."""
from ..harness import Input, Refusal
from ..pki import CA, EXPIRED, JAVA_8, LEAF, NO_PASSWORD, PASSWORD, SECRET, Identity, Pki, keystore, openssl, truststore

WEAK = "such certificates can be forged"
ALLOW_WEAK = {"ssl.allow.weak.certificates": "true"}
REMEDY = "ssl.allow.weak.certificates=true"


class Inputs:
    def __init__(self, context):
        pki = self.pki = Pki(context)
        self.keys, self.anonymous = pki.keys(pki.node), pki.java_client()
        self.alice, self.other_ca = pki.issue("alice", pki.intermediate), pki.issue("other", None, CA)
        self.eve = pki.issue("eve", self.other_ca)
        self.clients = {"alice": pki.java_client(self.alice)}
        self.strangers = {"eve": pki.openssl_client(self.eve), "anonymous": self.anonymous}

    def input(self, name, settings, **options):
        return Input(name, {**self.keys, "ssl.client.auth": "required", **settings}, "SSL",
                     **{"clients": self.clients, "strangers": self.strangers, **options})

    def peers(self, name, settings, admitted, refused, **options):
        """`admitted` and `refused` are identities by name."""
        clients, strangers = ({key: self.pki.openssl_client(value) for key, value in group.items()} for group in (admitted, refused))
        return self.input(name, settings, clients=clients, strangers=strangers, **options)

    def formats(self):
        pki, root = self.pki, {"root": self.pki.root.certificate}
        for store_type in "JKS", "JCEKS", "PKCS12":
            name, path = store_type.lower(), pki.java_store(store_type, root if store_type == "JKS" else {"secret": SECRET, **root})
            yield self.input(name, truststore(path, store_type, PASSWORD))
            yield self.input(name + "-wrong-password", truststore(path, store_type, "wrong"), starts=False, error="password is wrong")
            if store_type != "PKCS12":
                yield self.input(name + "-without-password", truststore(path, store_type))
            both = pki.java_store(store_type, {"eve": self.eve, **root})
            yield self.peers(name + "-with-private-key", truststore(both, store_type, PASSWORD), {"alice": self.alice, "eve": self.eve},
                             {"sibling": pki.issue("sibling", self.other_ca)})
        yield self.input("pkcs12-without-password", truststore(path, "PKCS12"), clients={},
                         refusal=Refusal("Kafka starts, but no client can connect", "set ssl.truststore.password"))
        unused = {"clients": {"anonymous": self.anonymous}, "strangers": {}}
        yield self.input("unused-without-password", {**truststore(path, "PKCS12"), "ssl.client.auth": "none"}, **unused)
        yield self.input("unused-and-empty", {**truststore(pki.java_store("JKS", {}), "JKS", PASSWORD), "ssl.client.auth": "none"}, **unused)
        yield self.input("pkcs12-java-8", truststore(pki.java_store("PKCS12", root, pkcs12=JAVA_8), "PKCS12", PASSWORD))
        yield self.input("pkcs12-only-mac", truststore(pki.java_store("PKCS12", root, pkcs12={"certProtectionAlgorithm": "NONE"}), "PKCS12"))
        yield self.input("openssl-nokeys", truststore(pki.openssl_store(pki.root.certificate, "-nokeys"), "PKCS12", PASSWORD),
                         tolerance="Java sees an empty store, which nobody intends")
        yield self.peers("openssl-with-private-key", truststore(pki.openssl_store(self.eve.key + self.eve.chain + pki.root.certificate), "PKCS12", PASSWORD),
                         {"eve": self.eve}, {"alice": self.alice})
        cacerts = {**pki.context.java.call("Stores.cacerts"), **root}
        yield self.input("cacerts-jks", truststore(pki.java_store("JKS", cacerts, "changeit"), "JKS", "changeit"))
        open_store = pki.java_store("PKCS12", cacerts, pkcs12=NO_PASSWORD)
        yield self.input("cacerts-pkcs12", truststore(open_store, None))
        yield self.input("cacerts-pkcs12-any-password", truststore(open_store, None, "changeit"))
        one = pki.java_store("PKCS12", {"node": pki.node, **root})
        yield self.input("same-file-as-keystore", {**keystore(one, "PKCS12", PASSWORD), **truststore(one, "PKCS12", PASSWORD)})
        commented = "".join("#" + line for line in self.other_ca.certificate.splitlines(True))
        for name, text in (("bundle", "".join(f"# {alias}\n{pem}" for alias, pem in cacerts.items())),
                           ("commented-out", commented + pki.root.certificate), ("with-key", pki.root.key + pki.root.certificate),
                           ("trusted-certificate", openssl("x509", "-addtrust", "clientAuth", "-addtrust", "serverAuth", text=pki.root.certificate))):
            yield self.input("pem-" + name, truststore(pki.file(text), "PEM"))
        yield self.input("inline", {"ssl.truststore.type": "PEM", "ssl.truststore.certificates": pki.root.certificate.replace("\n", " ")})
        yield self.input("inline-on-one-line", {"ssl.truststore.type": "PEM", "ssl.truststore.certificates":
                                                (pki.root.certificate + pki.issue("second", None, CA).certificate).replace("\n", " ")},
                         tolerance="Kafka overlooks all but the last certificate of a line")
        yield self.input("jvm-default", {}, java_properties={"javax.net.ssl.trustStore": str(path), "javax.net.ssl.trustStorePassword": PASSWORD})
        yield self.input("none", {"ssl.client.auth": "requested"}, **unused,
                         refusal=Refusal("any public CA could vouch for clients", "set ssl.truststore.location", pki.trust(pki.root)))

    def listeners(self):
        pki, trust = self.pki, self.pki.trust(self.pki.root)
        yield self.input("requested", {**trust, "ssl.client.auth": "requested"}, clients={**self.clients, "anonymous": self.anonymous},
                         strangers={"eve": self.strangers["eve"]})
        yield self.input("client-auth-true", {**trust, "ssl.client.auth": None, "listener.name.client.ssl.client.auth": "true"},
                         starts=False, error="required")
        yield self.input("per-listener", {**pki.trust(self.other_ca), "listener.name.client.ssl.truststore.location": trust["ssl.truststore.location"]})
        everywhere = {"listener.security.protocol.map": "CLIENT:SSL,INTERNAL:SSL,CONTROLLER:SSL"}
        yield self.input("between-nodes", {**trust, **everywhere})
        yield self.input("between-nodes-empty", {**truststore(pki.java_store("JKS", {}), "JKS", PASSWORD), "ssl.client.auth": "none",
                                                 "listener.security.protocol.map": "CLIENT:SSL,INTERNAL:SSL,CONTROLLER:PLAINTEXT"},
                         starts=False, error="keytool -importcert")

    def anchors(self):
        pki, alice = self.pki, self.alice
        yield self.peers("anchor-intermediate", pki.trust(pki.intermediate), {"alice": alice, "alone": Identity(alice.key, alice.certificate)},
                         {"from-root": pki.issue("bob", pki.root)})
        own, expired = pki.issue("own", None), pki.issue("expired", None, days=EXPIRED)
        server = pki.issue("server", None, (*LEAF, "extendedKeyUsage=serverAuth"))
        yield self.peers("anchor-leaves", pki.trust(alice, own, expired, server), {"alice": alice, "own": own, "expired": expired, "server": server},
                         {"sibling": pki.issue("bob", pki.intermediate), "namesake": pki.issue("expired", None, days=EXPIRED),
                          "from-leaf": pki.issue("bob", own)})
        old_root = pki.issue("root", None, CA, key=pki.root.key, days=EXPIRED)
        yield self.peers("anchor-expired", pki.trust(old_root), {"alice": alice}, {"expired": pki.issue("bob", pki.root, days=EXPIRED)})
        yield self.peers("anchor-namesakes", pki.trust(pki.issue("root", None, CA), old_root, pki.root), {"alice": alice}, {"eve": self.eve})
        not_ca = pki.issue("not a CA", None, ("keyUsage=keyCertSign",))
        yield self.peers("anchor-without-constraints", pki.trust(not_ca, pki.root), {"alice": alice}, {"bob": pki.issue("bob", not_ca)})
        cross = pki.issue("root", self.other_ca, CA, key=pki.root.key)
        yield self.peers("anchor-cross-signed", pki.trust(self.other_ca),
                         {"cross": Identity(alice.key, alice.certificate + pki.intermediate.certificate, cross)}, {"alice": alice})

    def certificates(self):
        pki = self.pki

        def leaf(*extensions, issuer=pki.root, **options):
            return pki.issue("bob", issuer, (*LEAF, *extensions), **options)
        yield self.peers("usages", pki.trust(pki.root), {
            "client": leaf("extendedKeyUsage=clientAuth"), "any": leaf("extendedKeyUsage=anyExtendedKeyUsage"),
            "from-server-ca": leaf(issuer=pki.issue("servers", pki.root, (*CA, "extendedKeyUsage=serverAuth")))}, {
            "server": leaf("extendedKeyUsage=serverAuth"), "no-signatures": leaf("keyUsage=keyAgreement"),
            "unknown-extension": leaf("1.2.3.4=critical,ASN1:NULL"), "from-leaf": leaf(issuer=self.alice)})
        yield self.peers("dates", pki.trust(pki.root), {"alice": self.alice}, {
            "expired": leaf(days=EXPIRED), "future": leaf(days=(5, 10)), "expired-ca": leaf(issuer=pki.issue("old", pki.root, CA, days=EXPIRED))})
        yield self.peers("key-types", pki.trust(pki.root), {kind: leaf(kind=kind) for kind in ("rsa", "rsa-pss", "p521", "ed25519")}, {})

    def weak_certificates(self):
        pki, sha1 = self.pki, ("-md", "sha1")
        strong_ca, weak_ca = pki.issue("sha1 root", None, CA, kind="rsa", options=sha1), pki.issue("small root", None, CA, kind="rsa1024")
        weak = {"sha1": pki.issue("sha1", strong_ca, options=sha1), "rsa1024": pki.issue("rsa1024", strong_ca, kind="rsa1024"),
                "weak-ca": pki.issue("weak-ca", weak_ca)}
        broken = {"md5": pki.issue("md5", strong_ca, options=("-md", "md5")), "rsa768": pki.issue("rsa768", strong_ca, kind="rsa768")}
        trust, sound = pki.trust(strong_ca, weak_ca), pki.issue("sound", strong_ca)
        yield self.peers("weak-clients", trust, {**weak, "sound": sound}, broken, refusal=Refusal(WEAK, REMEDY, ALLOW_WEAK, tuple(weak)))
        for name, identity in {**weak, **broken, "sha1-root": sound}.items():
            settings, client = {**pki.keys(identity), "ssl.client.auth": "none"}, pki.java_client(trusted=identity.issuer)
            clients = {"tls13": client, "tls12": {**client, "ssl.enabled.protocols": "TLSv1.2"}}
            if name in broken:
                yield self.input("weak-node-" + name, {**settings, **ALLOW_WEAK}, clients={}, strangers=clients,
                                 refusal=Refusal("Kafka starts, but no client can connect", "replace it"))
            else:
                yield self.input("weak-node-" + name, settings, clients=clients, strangers={},
                                 refusal=Refusal(WEAK, REMEDY, ALLOW_WEAK) if name in weak else None)


def generate(context):
    inputs = Inputs(context)
    for group in inputs.formats, inputs.listeners, inputs.anchors, inputs.certificates, inputs.weak_certificates:
        yield from group()
