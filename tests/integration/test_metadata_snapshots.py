"""Metadata snapshots: the log is trimmed, new, lagging and wiped nodes fetch a snapshot, and restarts load one."""
import glob
import os
import re
import shutil
import unittest

from tests.support.admin_requests import create, metadata
from tests.support.cluster import KAFKA_TIMEOUTS, Broker, Cluster

SMALL = ('metadata.log.max.record.bytes.between.snapshots=1500', 'metadata.max.retention.bytes=1',
         'internal.metadata.log.segment.bytes=20000', 'controller.quorum.fetch.snapshot.max.bytes=300',
         'offsets.topic.num.partitions=1')


def checkpoints(broker):
    names = glob.glob(os.path.join(broker.data, '__cluster_metadata-0', '*.checkpoint'))
    return sorted(os.path.basename(name) for name in names)


def log_start(broker):
    """Returns the metadata log start offset that the broker logged last."""
    starts = re.findall(r'metadata log of node \d+ .*starts at offset (\d+)', broker.log())
    return int(starts[-1]) if starts else 0


def log_end(leader):
    with leader.connect() as conn:
        response = conn.call('DescribeQuorum', 0, Topics=[dict(TopicName='__cluster_metadata', Partitions=[dict(PartitionIndex=0)])])
    return max(voter['LogEndOffset'] for voter in response['Topics'][0]['Partitions'][0]['CurrentVoters'])


class Snapshots(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, *KAFKA_TIMEOUTS, *SMALL)
        self.late = None
        self.cluster.start()
        self.topics = 0

    def tearDown(self):
        if self.late is not None:
            self.late.close()
        self.cluster.close()

    def create_topics(self, count, broker):
        for _ in range(count):
            self.topics += 1
            self.assertEqual(create(broker, 'topic%d' % self.topics, 1, 3), 0)

    def names(self):
        return {'topic%d' % (i + 1) for i in range(self.topics)}

    def wait_trimmed(self, brokers, beyond):
        self.cluster.until('log start offsets exceed %d' % beyond, lambda: all(log_start(b) > beyond for b in brokers))

    def wait_known(self, broker):
        self.cluster.until('broker %d knows every topic' % broker.node_id,
                           lambda: self.names() <= set(metadata(broker)[1]))

    def test_new_and_lagging_nodes_fetch_a_snapshot(self):
        brokers = self.cluster.brokers
        self.create_topics(12, brokers[0])
        self.wait_trimmed(brokers, 0)
        voters = [s for s in brokers[0].settings if s.startswith('controller.quorum.voters=')]
        self.late = Broker('node.id=4', 'process.roles=broker', 'controller.listener.names=CONTROLLER', *voters, *SMALL)
        self.late.start()
        self.assertIn('has fetched snapshot', self.late.log())
        self.wait_known(self.late)
        self.assertEqual(metadata(self.late)[0], [1, 2, 3, 4])

        leader = self.cluster.active_controller()
        lagging = next(b for b in brokers if b is not leader)
        lagging.kill9()
        end = log_end(leader)  # The leader's log start can be far behind, because it keeps the snapshot that node 4 has fetched.
        others = [b for b in brokers if b is not lagging]
        self.create_topics(12, leader)
        self.wait_trimmed(others, end)
        lagging.start()
        self.assertIn('has fetched snapshot', lagging.log())
        self.wait_known(lagging)

        lagging.kill9()
        shutil.rmtree(lagging.data)
        lagging.start()
        self.assertIn('has fetched snapshot', lagging.log())
        self.wait_known(lagging)
        self.cluster.until('the wiped node can vote again', lambda: 'can now vote' in lagging.log())

    def test_restart_loads_local_snapshots(self):
        brokers = self.cluster.brokers
        self.create_topics(15, brokers[0])
        self.wait_trimmed(brokers, 0)
        for broker in brokers:
            self.assertRegex(checkpoints(broker)[-1], r'^\d{20}-\d{10}\.checkpoint$')
            self.cluster.until('the deletion of old snapshots', lambda: len(checkpoints(broker)) <= 3)
            broker.kill9()
        self.cluster.start()
        for broker in brokers:
            self.assertIn('loaded a metadata snapshot', broker.log())
            self.wait_known(broker)
        self.create_topics(1, brokers[1])
        self.wait_known(brokers[2])
