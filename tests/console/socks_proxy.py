"""A SOCKS5 proxy for tests, with a private host name table and one thread per connection."""
import contextlib
import select
import socket
import threading


class Proxy:
    def __init__(self, names):
        self.names = names
        self.requests = []
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.address = '127.0.0.1:%d' % self.listener.getsockname()[1]
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        while True:
            try:
                client = self.listener.accept()[0]
            except OSError:
                return
            threading.Thread(target=self.serve, args=(client,), daemon=True).start()

    def serve(self, client):
        with client, contextlib.suppress(ConnectionError):  # A client may give up at any time.
            stream = client.makefile('rb')
            if stream.read(1) != b'\x05' or 0 not in stream.read(stream.read(1)[0]):  # Method 0 needs no login.
                return
            client.sendall(b'\x05\x00')
            if len(head := stream.read(4)) < 4:
                return
            kind = head[3]
            host = stream.read(stream.read(1)[0]).decode() if kind == 3 else socket.inet_ntoa(stream.read(4))
            port = int.from_bytes(stream.read(2), 'big')
            self.requests.append('%s:%d' % (host, port))
            try:
                target = socket.create_connection((self.names.get(host, host), port))
            except OSError:
                client.sendall(b'\x05\x04\x00\x01' + bytes(6))
                return
            client.sendall(b'\x05\x00\x00\x01' + bytes(6))
            with target:
                self.forward(client, target)

    @staticmethod
    def forward(one, other):
        while True:
            for sock in select.select([one, other], [], [])[0]:
                try:
                    data = sock.recv(65536)
                    (other if sock is one else one).sendall(data)
                except OSError:
                    return
                if not data:
                    return

    def close(self):
        self.listener.close()
