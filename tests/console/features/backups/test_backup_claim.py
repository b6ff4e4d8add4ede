"""`backup claim` is the way out when the store denies reads. Source: GetObject in Amazon S3's API reference, by which
a missing object is denied without s3:ListBucket, and an existing one without kms:Decrypt."""

import http.server
import threading
import urllib.parse

import pytest

from tests.support.cluster import Cluster, wait_for

OWNER = '/bucket/barnabas.backup/owner.marker'


class Bucket(http.server.ThreadingHTTPServer):
    def __init__(self):
        super().__init__(('127.0.0.1', 0), Handler)
        self.objects = {}  # None stands for an object under another KMS key.
        self.allows_listing = False

    def list(self, prefix):
        names = (path.removeprefix('/bucket/') for path in sorted(self.objects.copy()))
        own = (name for name in names if name.startswith(prefix) and '/' not in name[len(prefix) :])
        contents = ''.join(f'<Contents><Key>{name}</Key><Size>1</Size></Contents>' for name in own)
        return f'<ListBucketResult><IsTruncated>false</IsTruncated>{contents}</ListBucketResult>'.encode()


class Handler(http.server.BaseHTTPRequestHandler):
    def reply(self, status, body=b'', content_range=None):
        self.send_response(status)
        if content_range:
            self.send_header('Content-Range', content_range)
        self.send_header('Content-Length', str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_PUT(self):
        self.server.objects[self.path] = self.rfile.read(int(self.headers['Content-Length']))
        self.reply(200)

    def do_DELETE(self):
        self.server.objects.pop(self.path, None)
        self.reply(204)

    def do_GET(self):
        bucket, query = self.server, dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
        if (body := bucket.objects.get(self.path)) is not None:
            first, last = map(int, self.headers['Range'].removeprefix('bytes=').split('-'))
            part = body[first : last + 1]
            self.reply(206, part, f'bytes {first}-{first + len(part) - 1}/{len(body)}')
        elif self.path.endswith('uploads='):
            self.reply(200, b'<ListMultipartUploadsResult></ListMultipartUploadsResult>')
        elif bucket.allows_listing and 'list-type' in query:
            self.reply(200, bucket.list(query['prefix']))
        elif bucket.allows_listing and self.path not in bucket.objects:
            self.reply(404, b'<Error><Code>NoSuchKey</Code></Error>')
        else:
            self.reply(403, b'<Error><Code>AccessDenied</Code></Error>')

    def log_message(self, *_):
        pass


@pytest.fixture
def bucket():
    with Bucket() as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


def start_cluster(bucket):
    values = {
        's3.endpoint.url': f'http://127.0.0.1:{bucket.server_port}',
        's3.bucket.name': 'bucket',
        's3.region': 'us-east-1',
        'aws.access.key.id': 'id',
        'aws.secret.access.key': 'key',
    }
    settings = (f'rsm.config.storage.{name}={value}' for name, value in values.items())
    return Cluster(1, 'remote.log.storage.system.enable=true', *settings).start()


@pytest.mark.parametrize('denied', ['s3:ListBucket', 'kms:Decrypt'])
@pytest.mark.parametrize('forks', [False, True], ids=['claim', 'fork'])
def test_a_claim_needs_no_catalog(bucket, denied, forks):
    if denied == 'kms:Decrypt':
        bucket.allows_listing, bucket.objects[OWNER] = True, None
    cluster = start_cluster(bucket)
    wait_for('the advice', lambda: denied in cluster.logs() and 'barnabas backup claim' in cluster.logs())
    output = cluster.command('backup', 'claim', *['--fork'] * forks, '--confirm', 'cluster')
    assert 'HTTP 403' in output
    assert ('Forked' in output, bucket.objects.get(OWNER) is None) == (forks, forks)
