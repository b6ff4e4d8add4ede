"""Deletes, undeletes and purges topics on real nodes, with the console."""
import shutil
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.support.backup_fixture import TIERED, BackupCluster, Transaction

pytestmark = pytest.mark.needs('kcat')


class Undelete(unittest.TestCase):
    def start(self, count):
        self.store = self.enterContext(tempfile.TemporaryDirectory())
        return BackupCluster(self, count, {'rsm.config.storage.root': self.store}, 'one/', 'log.segment.delete.delay.ms=0')

    def test_undo_after_a_crash(self):
        c = self.start(3)
        c.run('topic create orders 1 3 retention.ms=30d ' + TIERED)
        c.write('orders', 0, 'remote')
        Transaction(c, 'aborted', [('orders', 0)]).end(False)
        c.until('remote records', lambda: (c.partitions('orders')[0]['tiering'] or {}).get('local_log_start_offset'))
        c.run('topic alter-config orders remote.backup.target.ms=1h local.retention.ms=1h')
        c.write('orders', 0, 'local')
        c.commit('billing', 'orders', 0, 7)
        records = c.read('orders')
        self.assertEqual(len(records), 20)

        self.assertRegex(c.run('topic delete orders --confirm orders'), '(?s)held for (24h|1d).*its data is held.*To undo')
        c.until('no offset', lambda: c.committed('billing', 'orders') == -1)
        held, = c.rows('topic list-deleted')
        self.assertEqual((held['topic'], held['expires_ms'] - held['deleted_ms'], held['lost_partitions']), ('orders', 86400000, 0))
        self.assertIn('be undeleted or restored', c.attempt('cluster check-migration').stdout)
        for broker in c.brokers:
            broker.kill9()
        c.start()
        c.command('change', 'undo', 'last', '--timeout', '30')
        self.assertEqual(c.read('orders'), records)
        self.assertEqual(c.committed('billing', 'orders'), 7)
        self.assertIn('retention.ms=2592000000', c.run('topic describe orders'))
        self.assertEqual(c.rows('topic list-deleted'), [])
        c.wait_in_sync('orders', 1)

    @pytest.mark.slow
    def test_commit_during_the_deletion_and_a_lost_partition(self):
        c = self.start(1)
        c.run('topic create orders 2 1')
        c.write('orders', 1, 'lost')
        transaction = Transaction(c, 'committed', [('orders', 0)])
        c.run('topic delete orders --confirm orders')
        transaction.end(True)
        data = Path(c.broker(1).data)
        c.until('held logs', lambda: len(list(data.glob('orders-*.held*'))) == 2)
        c.broker(1).kill9()
        shutil.rmtree(next(data.glob('orders-1.held*')))
        c.start()
        c.until('the loss is listed', lambda: c.rows('topic list-deleted')[0]['lost_partitions'] == 1)
        self.assertIn('--allow-loss', c.run('topic undelete orders', 1))
        c.run('topic undelete orders --allow-loss --confirm orders')
        c.until('the committed records', lambda: len(c.read('orders', 0)) == 10)

    def test_reused_name_and_purge(self):
        c = self.start(1)
        c.run('topic create orders 1 1 ' + TIERED)
        c.write('orders', 0, 'original')
        c.wait_backed_up('orders')
        records = c.read('orders')
        c.run('topic delete orders --confirm orders')
        c.run('topic create orders 1 1')
        self.assertEqual(c.read('orders'), [])
        self.assertIn('--replace', c.run('topic undelete orders', 1))
        self.assertIn('--confirm orders', c.run('topic undelete orders --replace', 1))
        self.assertIn('validated', c.run('topic undelete orders --replace --dry-run'))
        c.run('topic undelete orders --replace --confirm orders')
        self.assertEqual(c.read('orders'), records)

        def find_data():
            return [*Path(self.store).glob('one/orders-*/*/*'), *Path(c.broker(1).data).glob('orders-*')]

        c.run('topic delete orders --confirm orders')
        self.assertEqual(c.run('topic list-deleted --format csv').count('\norders,'), 2)
        self.assertTrue(find_data())
        c.run('topic purge orders --confirm orders')
        self.assertIn('cannot be undone', c.run('change undo last', 1))
        self.assertIn('holds no deleted topic orders', c.run('topic undelete orders', 1))
        c.until('the data is erased', lambda: not find_data())

        c.run('topic create secret 1 1 deleted.topic.retention.ms=0')
        out = c.run('topic delete secret --confirm secret')
        self.assertRegex(out, r'(?s)deleted permanently\..*not held')
        self.assertNotIn('To undo', out)
