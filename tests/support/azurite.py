"""Azurite, Microsoft's emulator of Azure Blob Storage, on loopback with one empty container.

Microsoft's Python SDK inspects the container and issues SAS tokens, so that neither depends on the broker's code.
"""
import base64
import contextlib
import os
import subprocess
import tempfile
from pathlib import Path

from tests.support.cluster import free_ports, wait_for
from tests.support.downloads import LazyModule, npm_program

ACCOUNT, CONTAINER = 'acme', 'tiered'
KEY = base64.b64encode(bytes(range(64))).decode()
sdk = LazyModule('azure.storage.blob', ('azure-storage-blob==12.26.0',))


class Azurite:
    def __init__(self, secure=False):
        """`secure` adds TLS, with the certificate in ca_file, and accepts bearer tokens without checking their signatures."""
        self.secure = secure
        self.port, = free_ports(1)
        self.url = f'{"https" if secure else "http"}://127.0.0.1:{self.port}/{ACCOUNT}'

    def __enter__(self):
        command = [npm_program('azurite-blob', 'azurite@3.37.0'), '--blobHost', '127.0.0.1', '--blobPort', str(self.port),
                   '--inMemoryPersistence', '--disableTelemetry', '--silent']
        with contextlib.ExitStack() as stack:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix='barnabas-azurite-')))
            self.ca_file, self.key_file, log = str(folder / 'cert.pem'), str(folder / 'key.pem'), folder / 'log'
            if self.secure:
                subprocess.run(['openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj', '/CN=azurite',
                                '-addext', 'subjectAltName=IP:127.0.0.1', '-keyout', self.key_file, '-out', self.ca_file], check=True, capture_output=True)
                command += ['--cert', self.ca_file, '--key', self.key_file, '--oauth', 'basic']
            process = stack.enter_context(subprocess.Popen(
                command, cwd=folder, env={'PATH': os.environ['PATH'], 'AZURITE_ACCOUNTS': f'{ACCOUNT}:{KEY}'},
                stdin=subprocess.DEVNULL, stdout=stack.enter_context(log.open('w')), stderr=subprocess.STDOUT))
            stack.callback(process.kill)
            wait_for('the start of Azurite', lambda: process.poll() is not None or 'successfully listens' in log.read_text())
            assert process.poll() is None, log.read_text()
            self.service = stack.enter_context(sdk.BlobServiceClient(
                self.url, {'account_name': ACCOUNT, 'account_key': KEY}, connection_verify=self.ca_file, use_env_settings=False))
            self.container = self.service.create_container(CONTAINER)
            self._cleanup = stack.pop_all()
        return self

    def __exit__(self, *_):
        self._cleanup.close()

    def settings(self, **changes):
        """Returns the broker settings for the container and the shared key. account_key='' changes azure.account.key."""
        values = {'endpoint_url': self.url, 'container_name': CONTAINER, 'account_name': ACCOUNT, 'account_key': KEY, **changes}
        return {**{'rsm.config.storage.azure.' + name.replace('_', '.'): value for name, value in values.items()},
                **({'javax.net.ssl.trustStore': self.ca_file} if self.secure else {})}

    def keys(self):
        """Returns the names of all blobs, including those that have only staged blocks."""
        return [blob.name for blob in self.container.list_blobs(include=['uncommittedblobs'])]


def sas_token(permission='rwdl', expiry='2100-01-01T00:00:00Z'):
    return sdk.generate_container_sas(ACCOUNT, CONTAINER, KEY, permission=permission, expiry=expiry)
