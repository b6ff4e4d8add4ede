"""An S3 server on loopback, with one empty bucket: MinIO, rclone, Garage or SeaweedFS.

    with S3Server() as s3:
        start_broker(s3.settings())

BARNABAS_S3_SERVER selects the default kind. The programs come from the folder BARNABAS_S3_BIN, or else from conda-forge,
which micromamba installs into the interop cache.
"""
import hashlib
import hmac
import http.client
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import time
import urllib.parse
from xml.etree import ElementTree

from tests.support.cluster import free_ports
from tests.support.downloads import conda_program

# kind: (program, conda-forge package)
SERVERS = {
    'minio': ('minio', 'minio-server=2025.01.20'),
    'rclone': ('rclone', 'rclone=1.73.3'),
    'garage': ('garage', 'garage=2.2.0'),
    'seaweedfs': ('weed', 'seaweedfs=4.18'),
}
# Garage requires this form.
ACCESS_KEY = 'GK' + '0123456789abcdef01234567'
SECRET_KEY = '0123456789abcdef' * 4
BUCKET = 'tiered'
REGION = 'us-east-1'
START_TIMEOUT_SECONDS = 120
DEFAULT_KIND = os.environ.get('BARNABAS_S3_SERVER', 'minio')


def find_program(kind):
    program, package = SERVERS[kind]
    if os.environ.get('BARNABAS_S3_BIN'):
        return os.path.join(os.environ['BARNABAS_S3_BIN'], program)
    return conda_program(program, package)


class S3Server:
    def __init__(self, kind=None, secure=False):
        """`secure` gives MinIO a certificate, which is in ca_file, and a KMS key named 'tiered'."""
        self.kind = kind or DEFAULT_KIND
        self.program = find_program(self.kind)
        self.dir = tempfile.mkdtemp(prefix='barnabas-s3-')
        self.data = os.path.join(self.dir, 'data')
        self.port, *self.other_ports = free_ports(8)
        self.ca_file = os.path.join(self.dir, 'public.crt') if secure else None
        self.url = f'{"https" if secure else "http"}://127.0.0.1:{self.port}'
        self.process = None

    def __enter__(self):
        try:
            os.mkdir(self.data)
            self.command, self.environment = getattr(self, '_configure_' + self.kind)()
            self._launch()
            if self.kind == 'garage':
                self._initialize_garage()
            self._wait(lambda: self.request('PUT', '')[0] in (200, 409))
            self._wait_until_writable()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.dir)

    def settings(self):
        """Returns the broker settings that select this server's bucket."""
        values = {'s3.endpoint.url': self.url, 's3.bucket.name': BUCKET, 's3.region': REGION, 's3.ca.file': self.ca_file,
                  'aws.access.key.id': ACCESS_KEY, 'aws.secret.access.key': SECRET_KEY}
        return {'rsm.config.storage.' + name: value for name, value in values.items() if value}

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def start(self):
        """Starts the server again after kill(), with the same port and data."""
        self._launch()
        self._wait_until_writable()

    def keys(self, after=None):
        """Returns the keys of all objects, or those that sort behind `after`."""
        keys, query = [], {'list-type': '2', **({'start-after': after} if after else {})}
        while True:
            page = self._list(query)
            keys += [key.text for key in page.iterfind('{*}Contents/{*}Key')]
            if page.findtext('{*}IsTruncated') != 'true':
                return keys
            query['continuation-token'] = page.findtext('{*}NextContinuationToken')

    def uploads(self):
        """Returns the keys of the first 1,000 unfinished multipart uploads."""
        return [key.text for key in self._list({'uploads': ''}).iterfind('{*}Upload/{*}Key')]

    def request(self, method, key, query=None, body=b'', unsigned_headers=None):
        """Sends a signed request for an object, or for the bucket if `key` is empty. Returns (status, body)."""
        path = urllib.parse.quote(f'/{BUCKET}/{key}' if key else f'/{BUCKET}')
        query = urllib.parse.urlencode(sorted((query or {}).items()), quote_via=urllib.parse.quote)
        now = time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())
        headers = {'host': f'127.0.0.1:{self.port}', 'x-amz-content-sha256': hashlib.sha256(body).hexdigest(), 'x-amz-date': now}
        names, scope = ';'.join(headers), f'{now[:8]}/{REGION}/s3/aws4_request'
        canonical = '\n'.join([method, path, query, *map(':'.join, headers.items()), '', names, headers['x-amz-content-sha256']])
        digest = f'AWS4{SECRET_KEY}'.encode()
        for text in [*scope.split('/'), f'AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}']:
            digest = hmac.digest(digest, text.encode(), 'sha256')
        headers['authorization'] = f'AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope}, SignedHeaders={names}, Signature={digest.hex()}'
        if self.ca_file:
            context = ssl.create_default_context(cafile=self.ca_file)
            connection = http.client.HTTPSConnection('127.0.0.1', self.port, timeout=60, context=context)
        else:
            connection = http.client.HTTPConnection('127.0.0.1', self.port, timeout=60)
        try:
            connection.request(method, f'{path}?{query}' if query else path, body, {**headers, **(unsigned_headers or {})})
            response = connection.getresponse()
            return response.status, response.read()
        finally:
            connection.close()

    def _list(self, query):
        status, body = self.request('GET', '', query)
        # rclone has no list of uploads until the first one starts.
        assert status == 200 or b'NoSuchUpload' in body, body
        return ElementTree.fromstring(body)

    def _write(self, name, text):
        path = os.path.join(self.dir, name)
        with open(path, 'w') as file:
            file.write(text)
        return path

    def _launch(self):
        with open(os.path.join(self.dir, 'server.log'), 'a') as log:
            self.process = subprocess.Popen([self.program, *self.command], env={'HOME': self.dir, 'PATH': os.environ['PATH'], **self.environment},
                                            cwd=self.dir, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _wait(self, is_ready):
        deadline = time.monotonic() + START_TIMEOUT_SECONDS
        while self.process.poll() is None and time.monotonic() < deadline:
            try:
                if is_ready():
                    return
            except (OSError, http.client.HTTPException):
                pass
            time.sleep(0.1)
        with open(os.path.join(self.dir, 'server.log')) as log:
            raise AssertionError(f'{self.kind} did not become ready:\n{log.read()[-2000:]}')

    def _wait_until_writable(self):
        self._wait(lambda: self.request('PUT', 'ready', body=b'x')[0] == 200 and self.request('DELETE', 'ready')[0] == 204)

    def _configure_minio(self):
        environment = {'MINIO_ROOT_USER': ACCESS_KEY, 'MINIO_ROOT_PASSWORD': SECRET_KEY, 'MINIO_BROWSER': 'off', 'MINIO_UPDATE': 'off'}
        if self.ca_file:
            subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj', '/CN=s3',
                            '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', 'private.key', '-out', self.ca_file],
                           cwd=self.dir, check=True, capture_output=True)
            environment['MINIO_KMS_SECRET_KEY'] = 'tiered:' + 'A' * 43 + '='
        return ['server', '--address', f'127.0.0.1:{self.port}', '--certs-dir', self.dir, self.data], environment

    def _configure_rclone(self):
        return ['serve', 's3', '--addr', f'127.0.0.1:{self.port}', '--auth-key', f'{ACCESS_KEY},{SECRET_KEY}', self.data], {}

    def _configure_garage(self):
        self._write('garage.toml', f'''
            metadata_dir = "{self.dir}/meta"
            data_dir = "{self.data}"
            db_engine = "sqlite"
            replication_factor = 1
            rpc_bind_addr = "127.0.0.1:{self.other_ports[0]}"
            rpc_public_addr = "127.0.0.1:{self.other_ports[0]}"
            rpc_secret = "{SECRET_KEY}"
            [s3_api]
            s3_region = "{REGION}"
            api_bind_addr = "127.0.0.1:{self.port}"
            ''')
        return ['-c', 'garage.toml', 'server'], {}

    def _initialize_garage(self):
        def garage(*arguments, check=True):
            return subprocess.run([self.program, '-c', 'garage.toml', *arguments], cwd=self.dir, check=check, capture_output=True, text=True)

        self._wait(lambda: garage('status', check=False).returncode == 0)
        garage('layout', 'assign', '-z', 'one', '-c', '100G', garage('node', 'id', '-q').stdout.split('@')[0])
        garage('layout', 'apply', '--version', '1')
        garage('key', 'import', '--yes', ACCESS_KEY, SECRET_KEY)
        garage('key', 'allow', '--create-bucket', ACCESS_KEY)

    def _configure_seaweedfs(self):
        identity = {'name': 'broker', 'credentials': [{'accessKey': ACCESS_KEY, 'secretKey': SECRET_KEY}], 'actions': ['Admin']}
        ports = ['master.port', 'master.port.grpc', 'volume.port', 'volume.port.grpc', 'filer.port', 'filer.port.grpc', 's3.port.grpc']
        return ['server', f'-dir={self.data}', '-ip=127.0.0.1', '-ip.bind=127.0.0.1', '-s3', f'-s3.port={self.port}', '-s3.port.iceberg=0',
                '-s3.config=' + self._write('identities.json', json.dumps({'identities': [identity]})),
                '-volume.max=100', '-master.volumeSizeLimitMB=256', '-master.telemetry=false',
                *(f'-{name}={port}' for name, port in zip(ports, self.other_ports))], {}
