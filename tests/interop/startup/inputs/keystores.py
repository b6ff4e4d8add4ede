"""Key stores as keytool and OpenSSL write them. The verdicts are those of Apache Kafka 4.4.0 on OpenJDK 17."""
import os
import subprocess
import textwrap

from ..harness import Input, Refusal
from ..pki import CA, EXPIRED, JAVA_8, KEY_PASSWORD, LEAF, NO_PASSWORD, PASSWORD, SECRET, Pki, keystore, offers, openssl, sees_chain

NOBODY = "Kafka starts, but no client can connect"
CONTENTS = "the file's contents leave no doubt about what is meant"


class Inputs:
    def __init__(self, context):
        self.pki = Pki(context)
        self.node, self.client = self.pki.node, self.pki.java_client()
        self.rsa = self.pki.issue("rsa", self.pki.intermediate, kind="rsa")

    def input(self, name, settings, more_clients=None, **options):
        return Input(name, settings, "SSL", **{"clients": {"java": self.client, **(more_clients or {})}, **options})

    def java(self, name, store_type, entries, password=PASSWORD, key_password=None, pkcs12=None, **options):
        path = self.pki.java_store(store_type, entries, password, key_password, pkcs12)
        return self.input(name, keystore(path, store_type, password, key_password), **options)

    def exported(self, name, *arguments, pem=None, password=PASSWORD, **options):
        path = self.pki.openssl_store(pem or self.node.key + self.node.chain, *arguments, password=password)
        return self.input("openssl-" + name, keystore(path, "PKCS12", password), **options)

    def pem(self, name, text, key_password=None, **options):
        return self.input("pem-" + name, keystore(self.pki.file(text), "PEM", None, key_password), **options)

    def keytool_stores(self):
        pki, node = self.pki, self.node
        others = {f"ca-{i}": pki.issue(f"ca-{i}", None, CA, days=EXPIRED if i == 0 else (-1, 90)).certificate for i in range(11)}
        twins = {alias: pki.issue(alias, pki.intermediate) for alias in ("kafka-2023", "LocalHost", "broker")}
        for store_type in "JKS", "JCEKS", "PKCS12":
            name = store_type.lower()
            yield self.java(name, store_type, {"node": self.rsa})
            yield self.java(name + "-key-password", store_type, {"node": node}, key_password=KEY_PASSWORD)
            yield self.java(name + "-empty-password", store_type, {"node": node}, "")
            yield self.java(name + "-trusted-entries", store_type, {**others, "node": node}, more_clients={"chain": sees_chain(node.chain)})
            yield self.java(name + "-keys-of-one-type", store_type, twins, more_clients={"choice": pki.openssl_client(sees=twins["LocalHost"])})
            if store_type != "JKS":
                yield self.java(name + "-secret-entries", store_type, {"a": SECRET, "node": node, "z": SECRET})
            path = pki.java_store(store_type, {"node": node}, key_password=KEY_PASSWORD)
            yield self.input(name + "-wrong-password", keystore(path, store_type, "wrong", KEY_PASSWORD), starts=False, error="password is wrong")
            yield self.input(name + "-no-key-password", keystore(path, store_type, PASSWORD), starts=False, error="ssl.key.password")
            truncated = pki.java_store(store_type, {"node": node})
            os.truncate(truncated, 700)
            yield self.input(name + "-truncated", keystore(truncated, store_type, PASSWORD), starts=False, error="keytool")
        yield self.java("jks-non-ascii-password", "JKS", {"nœud": node}, "pässwörd-密码", "ключ-🔑")
        yield self.java("pkcs12-java-8", "PKCS12", {"node": self.rsa}, pkcs12=JAVA_8)
        yield self.java("pkcs12-no-mac", "PKCS12", {"node": node}, pkcs12=NO_PASSWORD)
        yield self.java("jks-without-key", "JKS", {"ca": pki.root.certificate}, clients={}, refusal=Refusal(NOBODY, "no private key"))
        jks, pkcs12 = pki.java_store("JKS", {"node": node}), pki.java_store("PKCS12", {"node": node})
        yield self.input("jks-declared-as-pkcs12", keystore(jks, "PKCS12", PASSWORD))
        yield self.input("pkcs12-with-default-type", keystore(pkcs12, None, PASSWORD))
        yield self.input("pkcs12-ignored-keypass", keystore(pkcs12, "pkcs12", PASSWORD, KEY_PASSWORD), starts=False,
                         tolerance="keytool ignores -keypass for PKCS 12, and the store's password is right")
        yield self.input("missing-file", keystore("/missing.jks", "JKS", PASSWORD), starts=False, error="/missing.jks")
        yield self.input("none", {}, clients={}, refusal=Refusal(NOBODY, "set ssl.keystore.location"))

    def choices_of_key(self):
        pki = self.pki
        rsa_only = {**self.client, "ssl.enabled.protocols": "TLSv1.2", "ssl.cipher.suites": "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"}
        yield self.java("rsa-and-ec-keys", "PKCS12", {"a": self.rsa, "b": self.node},
                        more_clients={"rsa": rsa_only, "choice": pki.openssl_client(sees=self.node)})
        yield self.java("unused-weak-key", "JKS", {"mykey": pki.issue("old", None, kind="rsa1024"), "node": self.node})
        client_only = pki.issue("client", pki.intermediate, (*LEAF, "extendedKeyUsage=clientAuth"))
        for name, other in ("expired", pki.issue("old", pki.intermediate, days=EXPIRED)), ("client-only", client_only):
            settings = keystore(pki.java_store("JKS", {"a": other, "b": self.node}), "JKS", PASSWORD)
            yield self.input(f"first-key-{name}-with-pkix", {**settings, "ssl.keymanager.algorithm": "PKIX"})
            yield self.input("first-key-" + name, settings, tolerance="Kafka presents a certificate that clients reject; Barnabas uses the other")

    def openssl_stores(self):
        pki, node = self.pki, self.node
        leaf, intermediate, root = node.key + node.certificate, pki.intermediate.certificate, pki.root.certificate
        yield self.exported("default")
        yield self.exported("legacy", "-legacy")
        yield self.exported("3des", "-keypbe", "PBE-SHA1-3DES", "-certpbe", "PBE-SHA1-3DES", "-macalg", "sha1", "-name", "kafka")
        yield self.exported("rc4", "-legacy", "-keypbe", "PBE-SHA1-RC4-128", "-certpbe", "PBE-SHA1-RC2-128")
        yield self.exported("aes128-sha512", "-keypbe", "aes-128-cbc", "-certpbe", "aes-128-cbc", "-macalg", "sha512", "-noiter", "-nomaciter")
        yield self.exported("no-mac", "-nomac")
        yield self.exported("plain-certificates", "-certpbe", "NONE")
        yield self.exported("plain-key", "-keypbe", "NONE", tolerance="Java overlooks a key that is not encrypted")
        yield self.exported("empty-password", password="")
        yield self.exported("legacy-empty-password", "-legacy", password="")
        for name, options in ("non-ascii-password", ()), ("legacy-non-ascii-password", ("-legacy",)):
            yield self.exported(name, *options, password="pässwörd", starts=None, tolerance="only recent JDKs accept such a password")
        if b"-pbmac1_pbkdf2" in subprocess.run(["openssl", "pkcs12", "-help"], capture_output=True).stderr:
            yield self.exported("pbmac1", "-pbmac1_pbkdf2", starts=None, tolerance="only recent JDKs verify PBMAC1")
        whole = {"chain": sees_chain(node.chain)}
        yield self.exported("chain-out-of-order", pem=root + leaf + intermediate, more_clients=whole)
        yield self.exported("chain-with-duplicates", pem=leaf + intermediate * 2 + root * 2, more_clients=whole)
        yield self.exported("chain-without-root", pem=leaf + intermediate, more_clients={"chain": sees_chain(node.certificate + intermediate)})
        yield self.exported("chain-without-intermediate", pem=leaf + root, strangers={"java": self.client},
                            clients={"chain": sees_chain(node.certificate)})
        namesake = pki.issue("intermediate", pki.root, CA, days=EXPIRED)
        yield self.exported("chain-with-namesake", pem=leaf + namesake.certificate + intermediate + root, more_clients=whole)
        expired = pki.issue("intermediate", pki.root, CA, key=pki.intermediate.key, days=EXPIRED)
        yield self.exported("chain-with-renewed-ca", pem=leaf + expired.certificate + intermediate + root,
                            tolerance="Kafka sends the expired certificate of the CA; Barnabas sends the renewed one")
        old_root = pki.issue("old root", None, CA)
        cross = pki.issue("root", old_root, CA, key=pki.root.key)
        yield self.exported("chain-cross-signed", pem=leaf + intermediate + cross.chain + root, more_clients={
            "old": pki.java_client(trusted=old_root), "chain": sees_chain(node.certificate + intermediate + cross.chain)})

    def pem_stores(self):
        pki, node, rsa = self.pki, self.node, self.rsa
        text = node.key + node.chain
        yield self.pem("key-first", text)
        yield self.pem("key-last", rsa.chain + rsa.key)
        yield self.pem("crlf-and-bom", "\ufeff" + text.replace("\n", "\r\n"))
        yield self.pem("indented", textwrap.indent(text, "    ").rstrip())
        yield self.pem("bag-attributes", openssl("pkcs12", "-in", pki.openssl_store(text), "-passin", "pass:" + PASSWORD, "-nodes"))
        yield self.pem("comments", "# Renewed: yearly\n" + textwrap.indent(rsa.certificate, "# ") + node.key
                       + openssl("x509", "-text", text=node.certificate) + pki.intermediate.certificate)
        yield self.pem("ec-parameters", openssl("ecparam", "-name", "prime256v1") + text)
        yield self.pem("pkcs8-labelled-as-rsa", rsa.key.replace("PRIVATE", "RSA PRIVATE") + rsa.chain)
        for name, identity, options in ("pkcs1", rsa, ()), ("sec1", node, ()), ("pkcs1-encrypted", rsa, ("-aes256", "-passout", "pass:" + KEY_PASSWORD)):
            key = openssl("pkey", "-traditional", *options, text=identity.key)
            yield self.pem(name, key + identity.chain, KEY_PASSWORD if options else None, starts=False, tolerance=CONTENTS)
        for name, options in (("3des", "-v1 PBE-SHA1-3DES"), ("des", "-v1 PBE-MD5-DES -provider legacy -provider default"),
                              ("rc2", "-v1 PBE-SHA1-RC2-40 -provider legacy -provider default"), ("pbes2", "-v2 aes-256-cbc")):
            key = openssl("pkcs8", "-topk8", *options.split(), "-passout", "pass:" + KEY_PASSWORD, text=node.key)
            yield self.pem("encrypted-" + name, key + node.chain, KEY_PASSWORD,
                           **({"starts": None, "tolerance": "only recent JDKs decrypt such a key for Kafka"} if name == "pbes2" else {}))
            if name == "3des":
                yield self.pem("wrong-key-password", key + node.chain, "wrong", starts=False, error="ssl.key.password")
        yield self.pem("chain-out-of-order", node.key + node.certificate + pki.root.certificate + pki.intermediate.certificate,
                       starts=False, tolerance=CONTENTS)
        yield self.pem("another-key", pki.root.key + node.chain, clients={}, refusal=Refusal(NOBODY, "does not match"))
        yield self.pem("truncated-chain", text[:-100], refusal=Refusal("Kafka skips a damaged block, which hides the damage", "repair or remove it"))
        yield self.input("pem-with-default-type", keystore(pki.file(text), None), starts=False, tolerance=CONTENTS)
        direct = pki.issue("direct", pki.root)
        for name, key, chain in (("lines", node.key, node.chain), ("spaces", direct.key.replace("\n", " "), direct.certificate.replace("\n", " ")),
                                 ("everything-in-both", text, text)):
            yield self.input("inline-" + name, {"ssl.keystore.type": "PEM", "ssl.keystore.key": key, "ssl.keystore.certificate.chain": chain})
        yield self.input("inline-without-chain", {"ssl.keystore.type": "PEM", "ssl.keystore.key": node.key}, starts=False, error="set together")

    def key_types(self):
        pki = self.pki
        old = {**self.client, "ssl.enabled.protocols": "TLSv1.2"}
        for kind in "rsa-pss", "p384", "p521", "ed25519":
            yield self.java("type-" + kind, "PKCS12", {"node": pki.issue(kind, pki.intermediate, kind=kind)}, more_clients={"tls12": old})
        dsa = pki.issue("dsa", pki.intermediate, kind="dsa")
        yield self.java("unused-dsa-key", "JKS", {"a": dsa, "node": self.rsa}, more_clients={"tls12": old})
        if offers("DHE-DSS-AES128-GCM-SHA256"):
            yield self.input("type-dsa", pki.keys(dsa), clients={"tls12": old})
        signer = pki.issue("pss", None, CA, key=self.rsa.key)
        signed = pki.issue("node", signer, options=("-md", "sha256", "-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:32"))
        yield self.input("signed-with-pss", pki.keys(signed), clients={"java": pki.java_client(trusted=signer)})
        yield self.input("expired", pki.keys(pki.issue("old", pki.root, days=EXPIRED)),
                         clients={}, strangers={"java": self.client}, error="expired on")


def generate(context):
    inputs = Inputs(context)
    for group in inputs.keytool_stores, inputs.choices_of_key, inputs.openssl_stores, inputs.pem_stores, inputs.key_types:
        yield from group()
