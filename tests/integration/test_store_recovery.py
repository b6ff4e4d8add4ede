"""An unclean election brings a partition back in place from the object store.

Source: "Offline partitions" in common/docs/repair.md. Release 0.10.0 cut the backup to the new leader's log instead.
"""
import shutil
import tempfile
import unittest

import pytest

from tests.support.backup_fixture import TARGET, TIERED, BackupCluster

pytestmark = [pytest.mark.slow, pytest.mark.needs('kcat')]
TOPICS = {'plain': TARGET, 'tiered': TIERED, 'compacted': TARGET + ' cleanup.policy=compact min.cleanable.dirty.ratio=0'}


class SeparateController(BackupCluster):
    """Node 1 is only a controller, so the other nodes also have every replica of __remote_log_metadata."""

    def start(self):
        controller, *brokers = self.brokers
        controller.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + controller.controller_address]
        self.bootstrap = ','.join(broker.address for broker in brokers)
        return super().start()


class StoreRecovery(unittest.TestCase):
    def start(self, replicas, *settings):
        store = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster = SeparateController(self, 1 + replicas, {'rsm.config.storage.root': store}, 'a/', 'min.insync.replicas=1',
                                     'rlmm.config.remote.log.metadata.topic.replication.factor=%d' % replicas,
                                     'rlmm.config.remote.log.metadata.topic.min.isr=1', *settings, controllers=1)
        for topic, configs in TOPICS.items():
            self.cluster.run('topic create %s 1 %d %s' % (topic, replicas, configs))
            self.cluster.wait_in_sync(topic, 1, replicas=replicas)
        self.write('old')

    def write(self, label):
        for topic in TOPICS:
            self.cluster.write(topic, 0, label)
        self.cluster.wait_backed_up(*TOPICS)

    def back_up_more(self):
        self.write('new')
        self.cluster.until('the compaction', lambda: len(self.cluster.read('compacted')) == 10)
        self.records = {topic: self.cluster.read(topic) for topic in TOPICS}

    def replace_disks(self, *ids):
        nodes = [self.cluster.broker(node_id) for node_id in ids]
        for node in nodes:
            node.kill9()
        for node in nodes:
            shutil.rmtree(node.data)
            node.start(wait=False)
        for node in nodes:
            node.wait_ready()

    def elect(self):
        cluster = self.cluster
        cluster.until('the advice', lambda: 'the object store has it up to offset 19 (' in cluster.attempt('cluster check').stdout)
        cluster.until('the preview', lambda: 'best copy of 3 partitions' in cluster.attempt('partition elect --unclean --dry-run').stdout)
        output = cluster.run('partition elect --unclean --confirm cluster')
        self.assertEqual(output.count('the store has records up to offset 19 ('), 3, output)
        self.assertNotIn('will not load', output)

    def check_records(self, replicas):
        for topic in TOPICS:
            self.cluster.wait_in_sync(topic, 1, replicas=replicas)
            self.cluster.until('the records of ' + topic, lambda: self.cluster.read(topic) == self.records[topic])
        self.write('later')
        self.assertEqual({self.cluster.read(topic)[-1].offset for topic in TOPICS}, {29})

    def test_sole_replica_gets_a_new_disk(self):
        self.start(1)
        self.back_up_more()
        self.replace_disks(2)
        self.elect()
        self.check_records(1)

    def test_all_three_replicas_are_lost(self):
        self.start(3)
        self.back_up_more()
        self.replace_disks(2, 3, 4)
        self.elect()
        self.check_records(3)

    def test_a_stale_replica_survives(self):
        self.start(2)
        self.cluster.broker(2).stop()
        self.back_up_more()
        self.cluster.broker(3).stop()
        self.cluster.broker(2).start()
        self.elect()
        self.check_records(1)
