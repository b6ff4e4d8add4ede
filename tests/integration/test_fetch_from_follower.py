"""A consumer whose client.rack matches a follower must fetch from that follower (KIP-392). The test reads the
fetch target from librdkafka's debug log. Follower failure is not tested, because librdkafka 2.0 takes minutes
to fall back to the leader.
"""
import re
import subprocess
import tempfile
import unittest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, read

SELECTOR = 'replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector'
FETCH = re.compile(r'/(\d+): Fetch topic r \[0\] at offset')


class Racks(unittest.TestCase):
    def setUp(self):
        self.servers = Cluster(3, 'default.replication.factor=3', 'min.insync.replicas=1', 'num.partitions=1', SELECTOR, *KAFKA_TIMEOUTS)
        for broker in self.servers.brokers:
            broker.settings.append('broker.rack=rack-%d' % broker.node_id)
        self.servers.start()
        self.consumer = None

    def tearDown(self):
        if self.consumer is not None:
            self.consumer.kill()
            self.consumer.wait()
        self.servers.close()

    def write(self, first, end):
        self.servers.kcat('-P', '-t', 'r', '-p', '0', '-X', 'acks=all', data=b''.join(b'%d\n' % n for n in range(first, end)))

    def fetched_from(self):
        return [int(node) for node in FETCH.findall(read(self.stderr.name))]

    def wait_read(self, count):
        def all_there():
            return len(read(self.got.name).split()) >= count
        self.servers.until('%d records are read' % count, all_there)
        self.assertEqual([int(n) for n in read(self.got.name).split()], list(range(count)))

    def test_reads_from_its_rack(self):
        self.write(0, 1000)
        leader = self.servers.wait_in_sync('r', 1)[0]['leader']
        near = next(b for b in self.servers.brokers if b.node_id not in (leader, self.servers.active_controller().node_id))
        self.got, self.stderr = tempfile.NamedTemporaryFile('w'), tempfile.NamedTemporaryFile('w')
        self.consumer = subprocess.Popen(
            ['kcat', '-b', self.servers.bootstrap, '-C', '-t', 'r', '-p', '0', '-o', 'beginning', '-u', '-X',
             'client.rack=rack-%d' % near.node_id, '-X', 'debug=fetch'], stdout=self.got, stderr=self.stderr)
        self.wait_read(1000)
        self.servers.until('the consumer fetches from its rack', lambda: near.node_id in self.fetched_from())
        before = len(self.fetched_from())
        self.write(1000, 2000)
        self.wait_read(2000)
        self.servers.until('the consumer fetches again', lambda: len(self.fetched_from()) > before + 2)
        self.assertEqual(set(self.fetched_from()[before + 1:]), {near.node_id})
        # The first fetch must go to the leader, whose response names the preferred read replica.
        self.assertEqual(self.fetched_from()[0], leader)
