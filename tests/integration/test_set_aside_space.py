"""Real nodes free the space of strays and held topics. Release 0.10.0 kept strays for ever, and erased the oldest held topic of any tenant."""
import unittest
from pathlib import Path

import pytest

from tests.integration.tenant_fixture import TenantCluster
from tests.integration.test_disk_full import Disk
from tests.support import record_batch_builder
from tests.support.cluster import Cluster, wait_for
from tests.support.kafka_client import Conn


class SetAsideSpace(Disk, unittest.TestCase):
    @pytest.mark.root
    @pytest.mark.needs('mount')
    def test_a_tenant_displaces_only_its_own_held_topics(self):
        self.mount_tmpfs()
        cluster = TenantCluster(1, 'log.dirs=' + self.data, 'log.journal.bytes=1048576')
        self.addCleanup(cluster.close)
        cluster.start().grant_rights()
        batch = record_batch_builder.batch(1, 500000)
        for tenant, batches in [('bob', 0)] + [('alice', 24)] * 8:
            user, topic = cluster.user(tenant), tenant + '-orders'
            cluster.create_topic(topic, 1)
            user.append(topic)
            for _ in range(batches):
                self.assertEqual(user.produce(topic, {0: batch})[0][0], 0)
            self.assertEqual(user.delete_topic(topic), 0)
        self.assertEqual(len(list(Path(self.data).glob('bob-orders-0.held*/*.log'))), 1)
        wait_for('the audit line', lambda: 'owned by User:alice: its disk space is needed' in cluster.broker(1).log())

    @pytest.mark.slow
    def test_a_broker_that_was_drained_while_down_erases_its_strays(self):
        cluster = Cluster(3, 'log.segment.delete.delay.ms=0')
        self.addCleanup(cluster.close)
        cluster.start().command('topic', 'create', 'orders', '3', '2')
        cluster.wait_in_sync('orders', 3, 2)
        with Conn(cluster.broker(1).address) as conn:
            for (_, partition), (leader, _, _) in conn.metadata('orders').items():
                with Conn(cluster.broker(leader).address) as producer:
                    wait_for('a write', lambda: producer.produce('orders', {partition: record_batch_builder.batch(1, 10)})[partition][0] == 0)
        node = cluster.broker(3)
        node.stop()
        cluster.command('broker', 'drain', '3')
        cluster.wait_in_sync('orders', 3, 2)
        self.assertEqual(len(list(Path(node.data).glob('orders-*'))), 2)
        node.start()
        wait_for('no replica is left', lambda: not list(Path(node.data).glob('orders-*')))
        wait_for('two audit lines', lambda: node.log().count('erased unassigned data') == 2)
