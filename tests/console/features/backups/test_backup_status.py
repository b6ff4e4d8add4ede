"""What `backup describe` and `cluster check` say about the objects in the store, and the encryption of descriptions."""
import re
import shutil
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.support.backup_fixture import TARGET, BackupCluster
from tests.support.programs import ROOT

pytestmark = pytest.mark.needs('kcat')
KEY_FILE = ROOT / 'tests/unit/tier_format/plugin_objects/test_key.pem'
ENCRYPTION = ['rsm.config.encryption.' + setting for setting in
              ('enabled=true', 'key.pair.id=k', 'key.pairs=k', f'key.pairs.k.private.key.file={KEY_FILE}')]


class Status(unittest.TestCase):
    def setUp(self):
        self.store = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def start(self, *settings, prefix='a/', nodes=1):
        self.cluster = BackupCluster(self, nodes, {'rsm.config.storage.root': str(self.store)}, prefix, 'log.scrubber.backoff.ms=1000', *settings)
        return self.cluster

    def fill(self):
        self.cluster.run('topic create orders 1 1 ' + TARGET)
        self.cluster.write('orders', 0, 'first')
        self.cluster.wait_backed_up('orders')
        return self.wait_for('ok')

    def wait_for(self, state, text=''):
        return self.cluster.until(f'{state} {text}', lambda: (row := self.cluster.status('orders')).get('state') == state and text in str(row) and row)

    def descriptions(self, pattern='*'):
        """Returns the content of each description, except those that are being replaced."""
        found = {}
        for path in self.store.glob(f'a/barnabas.backup/*/{pattern}/**/*-*[0-9]'):
            try:
                found[path] = path.read_bytes()
            except FileNotFoundError:
                pass
        return found

    def follow_advice(self, verb):
        """Runs a command that both `cluster check` and `backup describe` give."""
        line = re.search(rf'barnabas (backup {verb} orders [^;\n]*)', self.cluster.run('backup describe'))[1]
        self.assertIn(line, self.cluster.run('cluster check --sample 0.1', 1))
        self.cluster.run(line + (' --confirm orders' if verb == 'purge' else ' --no-groups'))

    @pytest.mark.slow
    def test_damaged_earlier_point(self):
        cluster = self.start()
        self.assertGreaterEqual(self.fill()['check_age_ms'], 0)
        segment, = self.store.glob('a/orders-*/0/*.log')
        with cluster.broker(1).connect() as conn:
            self.assertEqual(conn.delete_records('orders', 0, 10), 0)
        cluster.write('orders', 0, 'second')
        cluster.wait_backed_up('orders')
        segment.rename(segment.with_name('stray'))
        self.wait_for('damaged', segment.name)
        self.follow_advice('purge')
        self.assertEqual(self.wait_for('ok', '1 unknown object')['unknown_objects'], 1)

    @pytest.mark.slow
    def test_point_before_a_loss(self):
        cluster = self.start('remote.backup.election.timeout.ms=0', nodes=3)
        self.fill()
        node = cluster.broker(cluster.partitions('orders')[0]['leader'])
        node.stop()
        shutil.rmtree(node.data)
        node.start()
        cluster.until('the election', lambda: cluster.attempt('partition elect --unclean orders-0 --confirm orders-0').returncode == 0)
        self.wait_for('records lost', 'offsets 0 to 9')
        self.assertIn('loss of records', cluster.run('cluster check --sample 0.1', 2))
        cluster.run('cluster acknowledge-losses')
        self.follow_advice('restore')
        self.assertEqual(len(cluster.read('NAME')), 10)
        self.follow_advice('purge')
        self.wait_for('ok')

    @pytest.mark.slow
    def test_unwritable_cluster_description(self):
        node = self.start().broker(1)
        self.fill()
        node.stop()
        folder, = self.store.glob('a/barnabas.backup/*/cluster')
        shutil.rmtree(folder)
        folder.touch()
        node.start()
        self.wait_for('failing', 'description of the cluster')
        folder.unlink()
        self.wait_for('ok')

    def test_encrypted_descriptions(self):
        node = self.start(*ENCRYPTION).broker(1)
        self.fill()
        self.cluster.until("the cluster's description", lambda: self.descriptions('cluster'))
        node.stop()
        stored = self.descriptions()
        self.assertEqual({(data[:4], b'orders' in data) for data in stored.values()}, {(b'BBKE', False)})

        node.settings = [setting for setting in node.settings if setting not in ENCRYPTION]
        node.start()
        self.wait_for('target missed', "key pair 'k' is not configured")
        self.assertIn("key pair 'k' is not configured", self.cluster.attempt('backup list').stderr)
        node.stop()
        self.assertEqual(self.descriptions(), stored)

        new = self.start(*ENCRYPTION, prefix='b/')
        new.run('backup restore orders --source a/ --no-groups')
        self.assertEqual(len(new.read('orders')), 10)
