"""Tests `barnabasd format`, which initializes a data directory before the first start."""
import hashlib
import hmac
import os
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.support.cluster import Broker, read
from tests.support.programs import BARNABASD

ID = 'mFZsW4_ASlaEuyGE7pJNvA'


def run(*args, data=''):
    done = subprocess.run([BARNABASD] + list(args), input=data, capture_output=True, text=True, timeout=60)
    return done.returncode, done.stdout, done.stderr


class Format(unittest.TestCase):
    def setUp(self):
        self.root = tempfile.mkdtemp(prefix='barnabas-test.')
        self.data = os.path.join(self.root, 'data')
        self.broker = None

    def tearDown(self):
        if self.broker is not None:
            self.broker.close()
        shutil.rmtree(self.root)

    def test_a_formatted_directory_is_started_as_it_is(self):
        code, out, err = run('format', '--cluster-id', ID, '--data-dir', self.data, '--set', 'node.id=7')
        self.assertEqual((code, out), (0, 'formatted for cluster %s: %s\n' % (ID, self.data)), err)
        self.assertEqual(os.listdir(self.data).count('__cluster_metadata-0'), 0)
        meta = read(os.path.join(self.data, 'meta.properties'))
        self.assertRegex(meta, r'(?m)^cluster\.id=%s$' % ID)
        self.assertRegex(meta, r'(?m)^node\.id=7$')
        directory = re.search(r'(?m)^directory\.id=(.+)$', meta).group(1)
        self.broker = Broker('node.id=7', data_dir=self.data).start()
        self.assertIn('cluster  ' + ID, self.broker.out())
        self.assertEqual(self.broker.stop(), 0)
        self.assertIn('directory.id=' + directory, read(os.path.join(self.data, 'meta.properties')))
        code, out, err = run('format', '--cluster-id', ID, '--data-dir', self.data, '--set', 'node.id=7')
        self.assertEqual((code, out), (3, ''))
        self.assertIn('already formatted for node 7 of cluster ' + ID, err)

    def test_options_of_kafka_storage(self):
        """Apache Kafka 4.4.0 gives the release 4.0 metadata.version 25, and escapes "=" in meta.properties."""
        command = ('format', '-g', '-t', ID + '==', '-r', '4.0', '-f', 'group.version=0', '--data-dir', self.data)
        self.assertEqual(run(*command)[0], 0)
        meta = os.path.join(self.data, 'meta.properties')
        escaped = read(meta).replace('==', r'\=\=')
        with open(meta, 'w') as file:
            file.write(escaped)
        self.broker = Broker(data_dir=self.data).start()
        self.assertEqual(re.findall(r'finalized (\S+) at level (\d+)', self.broker.log()),
                         [('metadata.version', '25'), ('transaction.version', '2')])
        self.broker.kill9()
        code, _, err = run(*command)
        self.assertEqual((code, read(meta)), (0, escaped), err)
        self.assertIn('unclean shutdown', self.broker.start().log())

    def test_generates_a_cluster_id(self):
        code, out, err = run('format', '--data-dir', self.data)
        self.assertEqual(code, 0, err)
        self.assertRegex(out, r'^formatted for cluster [A-Za-z0-9_-]{22}: ')

    def test_a_node_of_a_larger_cluster_needs_the_cluster_id(self):
        code, _, err = run('format', '--data-dir', self.data, '--set', 'process.roles=broker',
                           '--set', 'listeners=PLAINTEXT://localhost:9092', '--set',
                           'controller.listener.names=CONTROLLER', '--set', 'controller.quorum.voters=2@localhost:1')
        self.assertEqual(code, 2)
        self.assertIn('add --cluster-id ID', err)
        self.assertFalse(os.path.exists(os.path.join(self.data, 'meta.properties')))

    def test_scram_credential_from_a_pipe(self):
        credential = 'SCRAM-SHA-256=[name=alice,password=hunter2,salt=c2FsdA==]\n'
        command = ('format', '--data-dir', self.data, '--add-scram')
        for source, data, problem in (('@' + self.root + '/missing', '', 'No such file'), ('@/dev/stdin', credential * 2, 'one line'),
                                      ('@/dev/stdin', 'hunter2' * 1000, 'one line'), ('@/dev/stdin', '', 'expected SCRAM')):
            code, _, err = run(*command, source, data=data)
            self.assertEqual((code, problem in err, 'hunter2' in err), (2, True, False), err)
        code, _, err = run(*command, '@/dev/stdin', data=credential)
        self.assertEqual(code, 0, err)
        # RFC 5802, section 3, defines the ServerKey.
        server_key = hmac.digest(hashlib.pbkdf2_hmac('sha256', b'hunter2', b'salt', 4096), b'Server Key', 'sha256')
        with open(os.path.join(self.data, 'bootstrap.checkpoint'), 'rb') as file:
            self.assertIn(server_key, file.read())

    def test_invalid_arguments(self):
        code, _, err = run('format', '--cluster-id', 'two words', '--data-dir', self.data)
        self.assertEqual(code, 2)
        self.assertIn('cluster.id', err)
        self.assertFalse(os.path.exists(self.data))
        code, _, err = run('format', '--cluster-id')
        self.assertEqual((code, 'barnabasd: option --cluster-id requires a value (ID)\n'), (2, err))
