"""Protocol versions and cipher suites by Java's names. The verdicts are those of Apache Kafka 4.4.0 on OpenJDK 17."""
from ..harness import Input, Refusal
from ..pki import Pki, offers

GCM, CBC, STATIC = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA", "TLS_RSA_WITH_AES_128_GCM_SHA256"
DHE, CHACHA, TLS13 = "TLS_DHE_RSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", "TLS_AES_128_GCM_SHA256"
DISABLED = ("TLS_EMPTY_RENEGOTIATION_INFO_SCSV", "SSL_RSA_WITH_3DES_EDE_CBC_SHA", "TLS_ECDH_RSA_WITH_AES_128_GCM_SHA256",
            "SSL_RSA_WITH_RC4_128_SHA", "TLS_RSA_WITH_NULL_SHA256", "TLS_DH_anon_WITH_AES_128_GCM_SHA256")
NOBODY = "Kafka starts, but no client can connect"


def generate(context):
    pki = Pki(context)
    keys, client = pki.keys(pki.issue("node", pki.root, kind="rsa")), pki.java_client()

    def clients(names):
        """A client is named after the one protocol version or cipher suite that it offers."""
        return {name: {**client, "ssl.enabled.protocols": name} if name.startswith("TLSv") else
                {**client, "ssl.cipher.suites": name, "ssl.enabled.protocols": "TLSv1.3" if name == TLS13 else "TLSv1.2"} for name in names}

    def case(name, settings, admitted, refused=(), **options):
        return Input(name, {**keys, **settings}, "SSL", clients=clients(admitted), strangers=clients(refused), **options)

    dhe = (DHE,) if offers("DHE-RSA-AES128-GCM-SHA256") else ()
    usual = (GCM, CBC, *dhe, CHACHA, TLS13, STATIC)
    yield case("default-suites", {}, usual, refusal=Refusal("RSA key exchange has no forward secrecy", "ssl.cipher.suites",
                                                            {"ssl.cipher.suites": ",".join(usual)}, (STATIC,)))
    yield case("suites-of-both-versions", {"ssl.cipher.suites": f"{TLS13} , {GCM}"}, (TLS13, GCM), (CBC,))
    yield case("suites-of-tls12", {"ssl.cipher.suites": f"{STATIC},{DHE}"}, (STATIC, *dhe), (GCM, TLS13))
    yield case("suites-of-tls13", {"ssl.cipher.suites": TLS13}, ("TLSv1.3",), ("TLSv1.2",))
    yield case("suites-that-java-disables", {"ssl.cipher.suites": ",".join((*DISABLED, GCM))}, (GCM,), (CBC,))
    yield case("only-disabled-suites", {"ssl.cipher.suites": ",".join(DISABLED)}, (), ("TLSv1.2",), refusal=Refusal(NOBODY, "a secure suite"))
    yield case("suite-with-openssl-name", {"ssl.cipher.suites": "ECDHE-RSA-AES256-GCM-SHA384"}, (), (GCM,), refusal=Refusal(NOBODY, "-stdname"))
    both = ("TLSv1.2", "TLSv1.3")
    yield case("only-tls12", {"ssl.enabled.protocols": "TLSv1.2", "ssl.protocol": "TLSv1.2"}, both[:1], both[1:])
    yield case("only-tls13", {"ssl.enabled.protocols": "TLSv1.3"}, both[1:], both[:1])
    yield case("old-default-versions", {"ssl.enabled.protocols": "TLSv1.2, TLSv1.1, TLSv1", "ssl.protocol": "TLS"}, both[:1], both[1:])
    yield case("only-old-versions", {"ssl.enabled.protocols": "TLSv1.1,TLSv1"}, (), both, refusal=Refusal(NOBODY, "must include TLSv1.2"))
    yield case("empty-lists", {"ssl.enabled.protocols": "", "ssl.cipher.suites": ""}, both)
    yield case("context-tls12", {"ssl.protocol": "TLSv1.2"}, both)
