"""Upgrades three nodes that the previous release created, with a backup and held topics, one at a time and under traffic.

Transactions run on a tiered topic throughout, and a compacted topic gets new values at each step. This build must then undelete
the topics that the previous release held, and restore the restore points of both releases.
"""
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.integration.test_restore_points import now
from tests.support.backup_fixture import TARGET, TIERED, BackupCluster, Transaction
from tests.support.software import THIS_BUILD, older_release
from tests.support.transactional_load import TransactionalLoad

pytestmark = [pytest.mark.long, pytest.mark.upgrade, pytest.mark.needs('kcat')]
COMPACTED = 'cleanup.policy=compact min.cleanable.dirty.ratio=0 ' + TARGET
LIVE = {'ledger': TIERED, 'prices': COMPACTED, 'orders': TARGET}
HELD = {'held-plain': TARGET, 'held-tiered': TIERED}


class UpgradeWithBackup(unittest.TestCase):
    def start(self, count, prefix, *settings, **options):
        return BackupCluster(self, count, {'rsm.config.storage.root': self.store}, prefix, *settings, **options)

    def setUp(self):
        self.store = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster = self.start(3, 'one/', 'min.insync.replicas=2', software=older_release())
        for topic, settings in (LIVE | HELD).items():
            self.cluster.run('topic create %s 1 3 %s' % (topic, settings))
        self.load = TransactionalLoad(self.cluster, 'ledger', 1)
        self.addCleanup(self.load.close)
        self.load.start()

    def write_more(self, label):
        self.load.wait_more()
        for topic in 'prices', 'orders':
            self.cluster.write(topic, 0, label)
        self.cluster.until('compaction', lambda: [record.value for record in self.cluster.read('prices')] == [
            '%s-%d' % (label, i) for i in range(10)])

    def hold(self, topic):
        """Returns the committed records of the deleted topic."""
        for commits in True, False:
            Transaction(self.cluster, '%s-%s' % (topic, commits), [(topic, 0)]).end(commits)
        self.cluster.write(topic, 0, 'last')
        self.cluster.until('the markers', lambda: len(self.cluster.read(topic)) == 20)
        self.cluster.commit('idle', topic, 0, 7)
        self.cluster.wait_backed_up(topic)
        records = self.cluster.read(topic)
        self.cluster.run('topic delete %s --confirm %s' % (topic, topic))
        return records

    def upgrade(self, node):
        self.assertEqual(node.stop(), 0, node.log()[-3000:])
        self.load.wait_more()
        node.software = THIS_BUILD
        node.start()
        for topic, partitions in *((topic, 1) for topic in LIVE), ('__transaction_state', 1), ('__consumer_offsets', 3):
            self.cluster.wait_in_sync(topic, partitions)
        self.write_more('node%d' % node.node_id)

    def test_upgrade(self):
        cluster = self.cluster
        self.write_more('first')
        self.write_more('second')
        cluster.commit('idle', 'orders', 0, 15)
        held = {topic: self.hold(topic) for topic in HELD}
        cluster.until('the first transactions are only in the store', lambda: not any(
            Path(node.data, 'ledger-0', '%020d.log' % 0).exists() for node in cluster.brokers))
        cluster.wait_backed_up('orders')
        old_orders, old_time = cluster.read('orders'), now()

        for node in cluster.brokers:
            self.upgrade(node)

        for topic, records in held.items():
            cluster.run('topic undelete ' + topic)
            self.assertEqual(cluster.read(topic), records)
            cluster.until('the offset of ' + topic, lambda: cluster.committed('idle', topic) == 7)
        cluster.run('backup restore orders --at %s --as old-orders --no-groups' % old_time)
        self.assertEqual(cluster.read('old-orders'), old_orders)
        self.load.wait_more()
        self.load.stop_and_verify()

        expected = {topic: cluster.read(topic) for topic in LIVE | HELD}
        cluster.wait_backed_up(*expected)
        cluster.wait_for_checkpoint()
        for node in cluster.brokers:
            node.kill9()
        target = self.start(1, 'two/')
        target.run('backup restore %s --source one/ min.insync.replicas=1' % ' '.join(expected))
        target.until('compaction', lambda: len(target.read('prices')) == 10)
        self.assertEqual({topic: target.read(topic) for topic in expected}, expected)
        self.assertEqual(target.committed('idle', 'orders'), 15)
