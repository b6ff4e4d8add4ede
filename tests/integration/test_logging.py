"""Reads a cluster's logs as an operator would, and checks that a blocked reader does not stop a broker."""
import fcntl
import json
import os
import re
import subprocess
import unittest

from tests.support.cluster import KAFKA_TIMEOUTS, Broker, Cluster, wait_for
from tests.support.kafka_client import Conn


class JsonBroker(Broker):
    def wait_ready(self, seconds=60):
        self.wait_log('is ready')

    def messages(self, **fields):
        entries = map(json.loads, self.log().split('\n')[:-1])
        return '\n'.join(entry['message'] for entry in entries if fields.items() <= entry.items())


class JsonCluster(Cluster):
    broker_type = JsonBroker


class Logging(unittest.TestCase):
    def test_changes_have_reasons(self):
        # The faster failure detection could replace the killed broker before it is fenced, and log another reason.
        cluster = JsonCluster(3, 'logger.format=json', *KAFKA_TIMEOUTS).start()
        self.addCleanup(cluster.close)

        def expect(module, pattern):
            wait_for(pattern, lambda: any(re.search(pattern, node.messages(module=module, topic='t', node_id=node.node_id))
                                          for node in cluster.brokers))

        with Conn(cluster.broker(1).address) as conn:
            conn.create_topic('t', 3, 3)
        cluster.wait_in_sync('t', 3)
        cluster.broker(3).kill9()
        expect('controller', r'leader 3 -> \d; ISR .*: broker 3 was fenced: ')
        expect('replica', 'became the leader .*: broker 3 is fenced')
        expect('replica', r'ISR \d,\d,\d -> \d,\d: broker 3 is fenced')
        cluster.broker(3).start()
        expect('controller', 'a follower caught up')
        expect('replica', "accepted this leader's request")
        cluster.wait_in_sync('t', 3)
        self.assertEqual(cluster.broker(2).stop(), 0)
        expect('controller', 'leader 2 -> .*: handover for a controlled shutdown')
        expect('replica', 'lost leadership .*: broker 2 is shutting down')
        self.assertEqual(cluster.broker(2).out(), '')

    def test_many_partitions_are_summarized(self):
        broker = JsonBroker('logger.format=json').start()
        self.addCleanup(broker.close)
        with Conn(broker.address) as conn:
            conn.create_topic('t', 1000, 1)
        broker.wait_log('became the leader')
        self.assertEqual(broker.stop(), 0)
        self.assertEqual(broker.messages(topic='t').count('became the leader'), 100)
        self.assertIn('suppressed 900 similar', broker.messages(module='replica'))
        self.assertEqual(broker.messages(level='WARN', module='server'), '')
        self.assertEqual(broker.start().messages(level='WARN', module='controller'), '')

    def test_blocked_reader(self):
        broker = Broker()
        self.addCleanup(broker.close)
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
        broker.process = subprocess.Popen(broker.arguments(), stdout=writer, stderr=writer)
        os.close(writer)

        def creates_topic():
            try:
                with Conn(broker.address) as conn:
                    conn.create_topic('t', 1, 1)
                    return conn.leaders('t')
            except ConnectionError:
                return False
        wait_for('the broker serves', creates_topic)
        self.assertEqual(broker.stop(), 0)
