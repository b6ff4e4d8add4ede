"""SASL client messages and an OAuth provider for tests, written from the RFCs without the broker's code."""
import base64
import hashlib
import hmac
import http.server
import json
import ssl
import subprocess
import tempfile
import threading
import time

from tests.support.kafka_client import Conn

PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
OAUTH_MODULE = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required'
ISSUER, AUDIENCE = 'https://login.example', 'kafka'


def scram_final(first_bare, server_first, password, nonce_prefix='', digest='sha256'):
    """Returns the client-final message of RFC 5802 and the server-final message that must answer it."""
    fields = dict(field.split('=', 1) for field in server_first.decode().split(','))
    salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(fields['s']), int(fields['i']))
    final = ('c=biws,r=' + nonce_prefix + fields['r']).encode()
    signed = b','.join([first_bare, server_first, final])
    key = hmac.digest(salted, b'Client Key', digest)
    proof = bytes(a ^ b for a, b in zip(key, hmac.digest(hashlib.new(digest, key).digest(), signed, digest)))
    signature = hmac.digest(hmac.digest(salted, b'Server Key', digest), signed, digest)
    return final + b',p=' + base64.b64encode(proof), b'v=' + base64.b64encode(signature)


def bearer_message(token):
    return b'n,,\1auth=Bearer %s\1\1' % token.encode()


class SaslConn(Conn):
    """A connection that has completed SaslHandshake."""

    def __init__(self, address, mechanism, version=1, tls=None):
        super().__init__(address, tls=tls)
        assert self.call('SaslHandshake', version, Mechanism=mechanism)['ErrorCode'] == 0
        self.lifetime_ms = None

    def authenticate(self, message):
        """Sends SaslAuthenticate and returns the broker's SASL message. Raises PermissionError if it is refused."""
        response = self.call('SaslAuthenticate', 1, AuthBytes=message)
        if response['ErrorCode'] != 0:
            raise PermissionError(response['ErrorCode'], response['ErrorMessage'] or '')
        self.lifetime_ms = response['SessionLifetimeMs']
        return response['AuthBytes']

    def block(self, user, validates=False):
        """Sends BlockPrincipal, and returns the error code."""
        name = b'User:' + user.encode()
        return self.request(20016, 0, bytes([0, len(name) + 1]) + name + bytes([0, validates, 0])).take('bih')[2]

    def authenticate_raw(self, message):
        """Exchanges one message in the form that follows SaslHandshake version 0."""
        self.send_frame(message)
        return self.receive_frame()


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b'=').decode()


def openssl(*args, data=b''):
    return subprocess.run(('openssl',) + args, input=data, capture_output=True, check=True).stdout


class SigningKey:
    """A generated RS256 or ES256 key. `jwk` is its public half."""

    def __init__(self, key_id, algorithm='ES256'):
        self.header = dict(kid=key_id, alg=algorithm)
        if algorithm == 'RS256':
            self.pem = openssl('genrsa', '2048')
            modulus = bytes.fromhex(openssl('rsa', '-modulus', '-noout', data=self.pem).decode().split('=')[1])
            self.jwk = dict(self.header, use='sig', kty='RSA', n=base64url(modulus), e='AQAB')
        else:
            self.pem = openssl('ecparam', '-name', 'prime256v1', '-genkey', '-noout')
            point = openssl('pkey', '-pubout', '-outform', 'DER', data=self.pem)[-64:]
            self.jwk = dict(kid=key_id, kty='EC', crv='P-256', x=base64url(point[:32]), y=base64url(point[32:]))

    def token(self, header=(), **claims):
        """Returns a token for "alice" that is valid for an hour. Arguments replace claims, and None omits one."""
        now = int(time.time())
        claims = dict(dict(sub='alice', iss=ISSUER, aud=AUDIENCE, iat=now, exp=now + 3600), **claims)
        parts = dict(self.header, **dict(header)), {name: value for name, value in claims.items() if value is not None}
        signed = '.'.join(base64url(json.dumps(part).encode()) for part in parts)
        with tempfile.NamedTemporaryFile(buffering=0) as key:
            key.write(self.pem)
            signature = openssl('dgst', '-sha256', '-sign', key.name, data=signed.encode())
        if self.jwk['kty'] == 'EC':  # JWS uses two integers of fixed size in place of a DER sequence.
            end = 4 + signature[3]
            signature = b''.join(number[-32:].rjust(32, b'\0') for number in (signature[4:end], signature[end + 2:]))
        return signed + '.' + base64url(signature)


def key_set(*keys):
    return json.dumps(dict(keys=[key.jwk for key in keys]))


class Provider(http.server.HTTPServer):
    """Serves `keys` at the HTTPS address `url`, or status 503 while `keys` is None. A POST with the client
    credentials node:hush gets a token for "node", and is counted in `grants`.
    """

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            keys = self.server.keys
            self.respond(503 if keys is None else 200, key_set(*keys or []).encode())

        def do_POST(self):
            form = self.rfile.read(int(self.headers['Content-Length']))
            if form != b'grant_type=client_credentials&scope=kafka' or base64.b64decode(self.headers['Authorization'][6:]) != b'node:hush':
                return self.respond(401, b'{"error": "invalid_client"}')
            self.server.grants += 1
            return self.respond(200, json.dumps(dict(access_token=self.server.keys[0].token(sub='node'))).encode())

        def respond(self, status, body):
            self.send_response_only(status)
            self.send_header('Content-Length', str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def __init__(self, keystore, keys):
        super().__init__(('127.0.0.1', 0), self.Handler)
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(keystore)
        self.socket = self.context.wrap_socket(self.socket, server_side=True)
        self.keys, self.grants, self.url = keys, 0, 'https://127.0.0.1:%d/keys' % self.server_port
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()
