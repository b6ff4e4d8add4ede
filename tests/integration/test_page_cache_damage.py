"""Damages the newest batches of running brokers. A fetch must never return them unchecked, and the scrubber must repair
them on followers, where nothing reads them.
"""
import time
import unittest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.damage_fixture import Paused, batches_of, contents_of, files_of, flip, read_file, use_a_real_disk
from tests.support.kafka_client import Conn
from tests.support.record_batch_builder import batch

RECORDS = batch(40, 1000)  # This is too large for the batch cache.


def setUpModule():
    use_a_real_disk()


class RunningBrokers(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, 'log.scrubber.io.max.bytes.per.second=0', *KAFKA_TIMEOUTS)
        self.addCleanup(self.cluster.close)
        self.cluster.start()
        with Conn(self.cluster.broker(1).address) as conn:
            wait_for('the topic', lambda: conn.create_topic('t', 1, 3) == 0)
            self.leader = self.cluster.broker(wait_for('a leader', lambda: max(conn.leaders('t').get(('t', 0), 0), 0)))
        self.conn = Conn(self.leader.address)
        self.addCleanup(self.conn.sock.close)
        wait_for('a write', lambda: self.conn.produce('t', {0: RECORDS})[0][0] == 0)

    def damage(self, broker, index):
        """Flips a bit in a batch, and returns its offset and its intact bytes."""
        path = files_of(broker, 't-0')[-1]
        with Paused(broker):
            data = read_file(path)
            found = batches_of(data)[index]
            flip(path, found.position + found.size - 10)
        return found.offset, data[found.position:found.position + found.size]

    def test_recent_batch_is_checked_after_eviction(self):
        for reader in 'none', 'append', 'earlier fetch':
            self.assertEqual(self.conn.produce('t', {0: RECORDS})[0][0], 0)
            offset, intact = self.damage(self.leader, -1)
            if reader == 'append':
                self.assertEqual(self.conn.produce('t', {0: RECORDS})[0][0], 0)
            elif reader == 'earlier fetch':
                self.conn.fetch('t', 0, offset - 1, 1)
            self.assertEqual(wait_for('the batch', lambda: self.conn.fetch('t', 0, offset, len(intact))), intact, reader)

    def test_old_batch_is_checked_after_another_process_has_reloaded_it(self):
        """The segment is large enough for a watch. The damaged page is cached, and the broker has not loaded it."""
        for _ in range(20):
            self.assertEqual(self.conn.produce('t', {0: RECORDS})[0][0], 0)
        time.sleep(2.1)  # Until then, an append is trusted without a watch.
        offset, intact = self.damage(self.leader, -2)
        read_file(files_of(self.leader, 't-0')[-1])
        self.assertEqual(wait_for('the batch', lambda: self.conn.fetch('t', 0, offset, len(intact))), intact)

    def test_scrubber_repairs_every_replica(self):
        for _ in self.cluster.brokers:
            self.assertEqual(self.conn.produce('t', {0: RECORDS})[0][0], 0)
        original = contents_of(self.leader, 't-0')
        wait_for('replication', lambda: all(contents_of(broker, 't-0') == original for broker in self.cluster.brokers))
        for broker in self.cluster.brokers:
            self.damage(broker, broker.node_id)
        self.assertEqual(self.conn.set_broker_config('', 'log.scrubber.backoff.ms', '0'), 0)
        self.assertEqual(self.conn.set_broker_config('', 'log.scrubber.io.max.bytes.per.second', '10000000'), 0)
        wait_for('the repairs', lambda: all(contents_of(broker, 't-0') == original for broker in self.cluster.brokers))
