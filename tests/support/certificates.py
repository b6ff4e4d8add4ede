"""Generates throwaway certificates with the openssl command."""
import atexit
import os
import shutil
import ssl
import subprocess
import tempfile
import time
from pathlib import Path

from tests.support.cluster import read

PASSWORD = 'store-secret'
NEW_KEY = {'ec': ('-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'), 'rsa': ('-newkey', 'rsa:2048')}
CA_CONFIG = '''[ca]
default_ca = authority
[authority]
database = {folder}/index
new_certs_dir = {folder}
serial = {folder}/serial
default_md = sha256
policy = any_subject
copy_extensions = copy
x509_extensions = extensions
[any_subject]
[extensions]
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid
'''


def openssl(*args):
    done = subprocess.run(('openssl',) + args, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


class Identity:
    """The paths of a private key (`key`), its certificate (`certificate`) and a PEM keystore with both (`keystore`)."""

    def __init__(self, folder):
        self.key, self.certificate, self.keystore = (os.path.join(folder, name + '.pem') for name in ('key', 'certificate', 'keystore'))

    def pkcs12(self):
        """Returns the path of a PKCS 12 keystore whose password is PASSWORD."""
        path = self.keystore[:-len('pem')] + 'p12'
        openssl('pkcs12', '-export', '-in', self.keystore, '-out', path, '-passout', 'pass:' + PASSWORD)
        return path


class Authority:
    """A certificate authority. `certificate` is the path of its PEM certificate. The files are deleted at exit."""

    def __init__(self, name='Test CA', parent=None):
        self.folder = tempfile.mkdtemp(prefix='barnabas-certificates.')
        atexit.register(shutil.rmtree, self.folder, ignore_errors=True)
        self.key, self.certificate = os.path.join(self.folder, 'ca.key'), os.path.join(self.folder, 'ca.pem')
        openssl('req', '-x509', *NEW_KEY['ec'], '-noenc', '-subj', '/CN=' + name, '-days', '3650',
                '-addext', 'keyUsage=keyCertSign', '-keyout', self.key, '-out', self.certificate,
                *(['-CA', parent.certificate, '-CAkey', parent.key] if parent else []))
        self.chain = read(self.certificate) if parent else ''

    def issue(self, subject='/CN=broker', names='DNS:localhost,IP:127.0.0.1', days=365, key_type='ec', lifetime_days=365, usages=None):
        """Returns a new Identity for a client or a server. `days` are left, so with -1 its certificate has expired."""
        identity = Identity(tempfile.mkdtemp(dir=self.folder))
        request = identity.key + '.csr'
        openssl('req', '-new', *NEW_KEY[key_type], '-noenc', '-utf8', '-subj', subject, '-addext', 'subjectAltName=' + names,
                *(['-addext', 'extendedKeyUsage=' + usages] if usages else []), '-keyout', identity.key, '-out', request)
        self.sign(request, identity.certificate, days, lifetime_days)
        with open(identity.keystore, 'w') as file:
            file.write(read(identity.key) + read(identity.certificate) + self.chain)
        return identity

    def sign(self, request, certificate, days, lifetime_days=365):
        """Uses `openssl ca`, the only command that can set dates in the past in every OpenSSL 3 release."""
        folder = os.path.dirname(certificate)
        Path(folder, 'index').touch()
        Path(folder, 'ca.cnf').write_text(CA_CONFIG.format(folder=folder))
        start, end = (time.strftime('%y%m%d%H%M%SZ', time.gmtime(time.time() + offset * 86400)) for offset in (min(days - lifetime_days, 0), days))
        openssl('ca', '-batch', '-notext', '-preserveDN', '-rand_serial', '-config', os.path.join(folder, 'ca.cnf'), '-cert', self.certificate,
                '-keyfile', self.key, '-startdate', start, '-enddate', end, '-in', request, '-out', certificate)

    def revocation_list(self, *revoked, expired=False):
        """Returns a list in PEM format of identities and authorities."""
        folder = tempfile.mkdtemp(dir=self.folder)
        Path(folder, 'index').touch()
        Path(folder, 'ca.cnf').write_text(CA_CONFIG.format(folder=folder))
        command = 'ca', '-config', folder + '/ca.cnf', '-cert', self.certificate, '-keyfile', self.key
        for identity in revoked:
            openssl(*command, '-revoke', identity.certificate)
        openssl(*command, '-gencrl', '-out', folder + '/crl', *(['-crl_nextupdate', '200101000000Z'] if expired else ['-crldays', '30']))
        return read(folder + '/crl')

    def settings(self, identity=None, prefix=''):
        """Returns KEY=VALUE settings for Barnabas, Kafka or a Java client that trusts this authority."""
        settings = ['ssl.truststore.type=PEM', 'ssl.truststore.location=' + self.certificate]
        if identity:
            settings += ['ssl.keystore.type=PEM', 'ssl.keystore.location=' + identity.keystore]
        return [prefix + setting for setting in settings]

    def kcat_args(self, identity=None, protocol='SSL'):
        args = ['-X', 'security.protocol=' + protocol, '-X', 'ssl.ca.location=' + self.certificate]
        return args + (['-X', 'ssl.key.location=' + identity.key, '-X', 'ssl.certificate.location=' + identity.certificate] if identity else [])

    def context(self, identity=None):
        """Returns a client's ssl.SSLContext, for example for kafka_client.Conn."""
        context = ssl.create_default_context(cafile=self.certificate)
        if identity:
            context.load_cert_chain(identity.keystore)
        return context
