"""JKS key and trust stores, as the installed JDK's keytool writes them, in the broker and the console."""
import os
import shutil
import subprocess
import unittest

import pytest

from tests.support import certificates
from tests.support.certificates import PASSWORD
from tests.support.cluster import Broker, read
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS

pytestmark = [pytest.mark.slow, pytest.mark.needs('keytool', 'openssl')]
KEY_PASSWORD = 'key-secret'


def keytool(store, *args, store_type='JKS'):
    done = subprocess.run(('keytool', '-J-XX:TieredStopAtLevel=1', '-J-XX:+UseSerialGC', *args, '-noprompt', '-keystore', store,
                           '-storetype', store_type, '-storepass', PASSWORD), capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    return store


class Jks(unittest.TestCase):
    @classmethod
    def import_key(cls, store, identity, alias, password):
        with open(identity.keystore, 'a') as file:
            file.write(read(cls.ca.certificate))
        return keytool(store, '-importkeystore', '-srckeystore', identity.pkcs12(), '-srcstorepass', PASSWORD,
                       '-srcalias', '1', '-destalias', alias, '-destkeypass', password)

    @classmethod
    def setUpClass(cls):
        cls.ca = certificates.Authority()
        cls.client = cls.ca.issue('/CN=client')
        folder = cls.ca.folder
        cls.truststore = keytool(folder + '/trust.jks', '-importcert', '-file', cls.ca.certificate)
        # As in Kafka's documentation, the node's keystore also has an entry for the CA.
        cls.keystore = cls.import_key(shutil.copy(cls.truststore, folder + '/node.jks'), cls.ca.issue(key_type='rsa'), 'node', KEY_PASSWORD)
        cls.client_store = cls.import_key(folder + '/client.jks', cls.client, 'client', PASSWORD)

    def broker(self, *settings):
        return Broker('listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT', 'ssl.client.auth=required',
                      'ssl.keystore.location=' + self.keystore, 'ssl.keystore.password=' + PASSWORD, 'ssl.key.password=' + KEY_PASSWORD,
                      'ssl.truststore.location=' + self.truststore, 'ssl.truststore.password=' + PASSWORD, *settings)

    def connect(self, broker, identity):
        with Conn(broker.address, tls=self.ca.context(identity)) as conn:
            conn.leaders()

    def test_mutual_tls_with_the_console(self):
        """Like OpenJDK 17's key managers, the console presents the key whose CA the broker names, although 'a' comes first."""
        other = certificates.Authority('Other CA').issue()
        two_keys = keytool(shutil.copy(self.client_store, self.client_store + '.two'), '-importkeystore', '-srckeystore', other.pkcs12(),
                           '-srcstorepass', PASSWORD, '-srcalias', '1', '-destalias', 'a')
        broker = self.broker().start()
        with open(broker.root + '/client.properties', 'w') as file:
            file.write(f'security.protocol=SSL\nssl.truststore.location={self.truststore}\n'
                       f'ssl.keystore.location={two_keys}\nssl.keystore.password={PASSWORD}\n')
        os.chmod(file.name, 0o600)
        done = subprocess.run([BARNABAS, '-b', broker.address, '--command-config', file.name, 'broker', 'list'],
                              capture_output=True, text=True, timeout=120)
        self.assertIn(broker.address, done.stdout, done.stderr)
        self.assertRaises(OSError, self.connect, broker, other)
        self.assertEqual(broker.stop(), 0)
        self.assertNotIn('-secret', broker.log())

    def test_the_issuer_of_a_key_entry_is_not_trusted(self):
        broker = self.broker('ssl.truststore.location=' + self.client_store).start()
        with open(self.client.keystore, 'w') as file:
            file.write(read(self.client.key) + read(self.client.certificate))
        self.connect(broker, self.client)
        self.assertRaises(OSError, self.connect, broker, self.ca.issue('/CN=other'))

    def test_a_pkcs12_truststore_with_a_key_entry(self):
        """OpenJDK 17's TrustManagerFactory accepts the entry's issuer only if it is also a trusted entry."""
        owner, other = self.ca.issue('/CN=owner'), self.ca.issue('/CN=other')
        with open(owner.keystore, 'a') as file:
            file.write(read(self.ca.certificate))
        store = owner.pkcs12()
        self.assertRaises(OSError, self.connect, self.broker('ssl.truststore.location=' + store).start(), other)
        keytool(store, '-importcert', '-file', self.ca.certificate, store_type='PKCS12')
        self.connect(self.broker('ssl.truststore.location=' + store).start(), other)

    def test_unusable_stores(self):
        truncated = shutil.copy(self.keystore, self.keystore + '.truncated')
        os.truncate(truncated, os.path.getsize(truncated) - 1)
        for setting, message in (('ssl.keystore.password=wrong', 'node.jks: cannot open the store'),
                                 ('ssl.truststore.password=wrong', 'trust.jks: cannot open the store'),
                                 ('ssl.key.password=', 'ssl.key.password is wrong or missing'),
                                 ('ssl.keystore.location=' + self.truststore, 'no private key'),
                                 ('ssl.keystore.location=' + truncated, 'damaged or incomplete')):
            done = subprocess.run(self.broker(setting).arguments() + ['--check-config'], capture_output=True, text=True, timeout=60)
            self.assertIn(message, done.stderr)
            self.assertEqual(done.returncode, 2)
