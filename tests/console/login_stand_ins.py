"""A broker and a token endpoint that only report how a client logs in."""
import base64
import http.server
import json
import socket
import ssl
import struct
import subprocess
import tempfile
import threading
import time
import urllib.parse

METADATA, SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 3, 17, 18, 36
UNSUPPORTED_VERSION = 35


def decode(part):
    return base64.urlsafe_b64decode(part + '==')


def describe_jwt(token):
    """Returns the claims as sorted NAME=VALUE words, with times relative to `iat`."""
    claims = json.loads(decode(token.split('.')[1]))
    issued = claims.pop('iat', None)
    claims.update({name: round(claims[name] - issued) for name in ('exp', 'nbf') if issued and name in claims})
    claims.update({'jti': 'random'} if 'jti' in claims else {})
    return ' '.join('%s=%s' % pair for pair in sorted(claims.items()))


def server_context(identity, authority):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity.keystore)
    context.load_verify_locations(authority.certificate)
    context.verify_mode = ssl.CERT_OPTIONAL
    return context


def peer_name(connection):
    certificate = connection.getpeercert()
    return certificate['subject'][0][0][1] if certificate else 'anonymous'


class Broker:
    """Accepts one connection. `login` is then a description such as "TLSv1.3 alice" or "PLAIN alice secret"."""

    def __init__(self, host, context, uses_sasl):
        self.listener = socket.create_server((host, 0))
        self.address = '%s:%d' % self.listener.getsockname()
        self.login = None
        threading.Thread(target=self.serve, args=(context, uses_sasl), daemon=True).start()

    def serve(self, context, uses_sasl):
        try:
            connection = self.listener.accept()[0]
        except OSError:  # The listener was closed.
            return
        try:
            if context:
                connection = context.wrap_socket(connection, server_side=True)
            with connection, connection.makefile('rb') as stream:
                words = [connection.version(), peer_name(connection)] if context else []
                words += self.read_sasl(connection, stream) if uses_sasl else [] if context else ['connected']
                self.login = ' '.join(words)
        except (OSError, struct.error):
            self.login = 'disconnected'

    @staticmethod
    def read_sasl(connection, stream):
        mechanism = None
        while True:
            request = stream.read(struct.unpack('>i', stream.read(4))[0])
            api, version, correlation, id_size = struct.unpack('>hhih', request[:10])
            body = request[10 + max(id_size, 0):]
            if api == API_VERSIONS:
                apis = (METADATA, 0, 12), (SASL_HANDSHAKE, 0, 1), (API_VERSIONS, 0, 0), (SASL_AUTHENTICATE, 0, 1)
                response = struct.pack('>hi', UNSUPPORTED_VERSION * (version > 0), len(apis)) + b''.join(struct.pack('>hhh', *a) for a in apis)
            elif api == SASL_HANDSHAKE:
                mechanism, response = body[2:].decode(), struct.pack('>hi', 0, 1) + body
            elif mechanism == 'PLAIN':
                return [mechanism, *body[4:].decode().split('\0')[1:]]
            elif mechanism == 'OAUTHBEARER':
                _, bearer, *extensions = body[4:].decode().strip('\1').split('\1')
                return [describe_jwt(bearer.split()[1]), *extensions]
            else:
                return [mechanism, body[4:].decode().split(',')[2]]
            connection.sendall(struct.pack('>ii', len(response) + 4, correlation) + response)

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


def make_token(**claims):
    now = int(time.time())
    parts = {'alg': 'RS256'}, {'iat': now, 'exp': now + 600, **claims}, 'unverified'
    return '.'.join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip('=') for part in parts)


def has_valid_signature(token, private_keys):
    content, signature = token.rsplit('.', 1)
    signature = decode(signature)
    algorithm = json.loads(decode(token.split('.')[0]))['alg']
    if algorithm == 'ES256':  # OpenSSL wants the two integers in DER.
        integers = [int.from_bytes(signature[at:at + 32], 'big') for at in (0, 32)]
        body = b''.join(bytes([2, size := n.bit_length() // 8 + 1]) + n.to_bytes(size, 'big') for n in integers)
        signature = bytes([0x30, len(body)]) + body
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        file.write(signature)
        return subprocess.run(['openssl', 'dgst', '-sha256', '-prverify', private_keys[algorithm], '-signature', file.name],
                              input=content.encode(), capture_output=True).returncode == 0


class TokenEndpoint(http.server.ThreadingHTTPServer):
    """Issues a token whose subject describes the request. `private_keys` maps each algorithm to the key of its assertions."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers['Content-Length'])).decode()))
            for name in form.keys() & {'assertion', 'client_assertion'}:
                header = json.loads(decode(form[name].split('.')[0]))
                signed = has_valid_signature(form[name], self.server.private_keys)
                form[name] = '(%s%s%s)' % ('signed ' * signed, 'kid=%s ' % header['kid'] if 'kid' in header else '', describe_jwt(form[name]))
            words = ['%s=%s' % (name, value.removeprefix('urn:ietf:params:oauth:')) for name, value in sorted(form.items())]
            words += [base64.b64decode(self.headers['Authorization'].split()[1]).decode()] if 'Authorization' in self.headers else []
            body = json.dumps({'access_token': make_token(sub=' '.join([peer_name(self.connection), *words]))}).encode()
            self.send_response_only(200)
            self.send_header('Content-Length', str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    def __init__(self, context, private_keys):
        super().__init__(('127.0.0.1', 0), self.Handler)
        self.socket, self.private_keys = context.wrap_socket(self.socket, server_side=True), private_keys
        self.url = 'https://127.0.0.1:%d/token' % self.server_port
        threading.Thread(target=self.serve_forever, daemon=True).start()
