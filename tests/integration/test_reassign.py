"""Reassigns partitions under an idempotent acks=all producer, with and without broker failures. Acknowledged
records must be stored once and in order, new replicas must join the ISR, and old replicas must be deleted.
"""
import os
import signal
import time
import unittest

import pytest

from tests.integration.test_failover import PARTITIONS, Load
from tests.support.admin_requests import reassign, reassigning_topics
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster

pytestmark = [pytest.mark.network_threads(0), pytest.mark.needs('kcat')]


class Reassign(unittest.TestCase):
    def setUp(self):
        self.servers = Cluster(4, *KAFKA_TIMEOUTS, 'num.partitions=%d' % PARTITIONS, 'default.replication.factor=3', 'min.insync.replicas=2').start()
        self.load = Load(self.servers, 'n', self.servers.root)
        self.load.wait_more()
        self.rows = self.servers.wait_in_sync('n', PARTITIONS, 3)

    def tearDown(self):
        self.load.close()
        self.servers.close()

    def replicas(self):
        return {p: [r['broker'] for r in row['replicas']] for p, row in self.servers.partitions('n').items()}

    def wait_moved(self, targets):
        self.servers.until('no reassignment under way', lambda: reassigning_topics(self.servers) == 0)
        self.servers.until('replicas %s' % targets, lambda: all(
            sorted(self.replicas().get(p, [])) == sorted(target) for p, target in targets.items()))
        self.servers.wait_in_sync('n', PARTITIONS, 3)
        for p, target in targets.items():
            for broker in self.servers.brokers:
                if broker.node_id not in target:
                    self.servers.until('broker %d has deleted n-%d' % (broker.node_id, p),
                                       lambda: not os.path.exists(os.path.join(broker.data, 'n-%d' % p)))

    def verify(self):
        acked = self.load.end()
        self.assertEqual(sorted(acked), list(range(len(acked))), 'each record must be acknowledged once')
        for partition in range(PARTITIONS):
            stored = self.servers.kcat('-C', '-t', 'n', '-p', str(partition), '-o', 'beginning', '-e', '-q').split()
            self.assertEqual([int(line) for line in stored], list(range(partition, len(acked), PARTITIONS)),
                             'records must be stored once and in order')
        for broker in self.servers.brokers:
            broker.process.send_signal(signal.SIGTERM)
        for broker in self.servers.brokers:
            self.assertEqual(broker.process.wait(60), 0, broker.log()[-3000:])

    def replace_leaders(self):
        """Returns target assignments that replace each leader with the broker that has no replica."""
        now = {p: [r['broker'] for r in row['replicas']] for p, row in self.rows.items()}
        return {p: [({1, 2, 3, 4} - set(held)).pop()] + [n for n in held if n != self.rows[p]['leader']] for p, held in now.items()}

    @pytest.mark.slow
    def test_under_load(self):
        targets = self.replace_leaders()
        started = time.monotonic()
        self.assertEqual(reassign(self.servers, 'n', targets), (0, [0] * PARTITIONS))
        self.load.wait_more()
        self.wait_moved(targets)
        print('moved %d partitions in %.2f s' % (PARTITIONS, time.monotonic() - started), flush=True)
        self.assertEqual(reassign(self.servers, 'n', {0: None}), (0, [85]), 'expected NO_REASSIGNMENT_IN_PROGRESS')
        self.load.wait_more()
        self.verify()

    @pytest.mark.slow
    def test_a_new_replica_is_killed_and_the_controller_too(self):
        targets = self.replace_leaders()
        victim = self.servers.broker(targets[0][0])
        victim.kill9()
        started = time.monotonic()
        self.assertEqual(reassign(self.servers, 'n', targets), (0, [0] * PARTITIONS))
        self.load.wait_more()
        self.assertEqual(reassigning_topics(self.servers), 1)
        self.servers.active_controller().kill9()       # Two of four voters remain, so the quorum is lost.
        victim.start(wait=False)
        for broker in self.servers.brokers:
            if broker.process.poll() is not None:
                broker.start(wait=False)
        for broker in self.servers.brokers:
            broker.wait_ready()
        self.wait_moved(targets)
        print('the reassignment took %.2f s, with two brokers killed during it' % (time.monotonic() - started), flush=True)
        self.load.wait_more()
        self.verify()
