"""Follows common/docs/securing-a-cluster.md under traffic, with the settings and commands that it reads from that page.

Writes must continue while each node is down, and every record must be stored once and in order.
The dynamic quorum is tested by default, and the static one too in the long suite.
"""
import re
import unittest
from pathlib import Path

import pytest

from tests.integration.test_failover import PARTITIONS, Load
from tests.support.certificates import Authority
from tests.support.cluster import Cluster, free_ports
from tests.support.kafka_client import Conn
from tests.support.secure_cluster_fixture import PASSWORD, log_in
from tests.support.transactional_load import TransactionalLoad

pytestmark = [pytest.mark.slow, pytest.mark.network_threads(0), pytest.mark.needs('kcat', 'openssl')]
GUIDE = (Path(__file__).resolve().parents[2] / 'common/docs/securing-a-cluster.md').read_text()


def blocks(language):
    return re.findall(r'(?ms)^```%s\n(.*?)^```' % language, GUIDE)


class StaticQuorum(unittest.TestCase):
    def setUp(self):
        self.authority = Authority()
        self.keystore = self.authority.issue('/CN=node').keystore
        self.cluster = Cluster(3, 'num.partitions=%d' % PARTITIONS, 'default.replication.factor=3', 'min.insync.replicas=2',
                               'offsets.topic.num.partitions=3', 'transaction.state.log.num.partitions=3')
        self.addCleanup(self.cluster.close)
        self.prepare_quorum()
        self.cluster.start()
        ports = free_ports(9)
        # These addresses replace the guide's ports 9092 to 9096.
        self.addresses = {node.node_id: [node.address, node.controller_address] + ['127.0.0.1:%d' % ports.pop() for _ in range(3)]
                          for node in self.cluster.brokers}

    def prepare_quorum(self):
        """A static quorum formats itself."""

    def wait_for_endpoints(self):
        """A static quorum takes its endpoints from the settings."""

    def adapt_to_quorum(self, settings):
        """The guide gives the value for fixed voters in its text."""
        return re.sub('controller.quorum.bootstrap.servers.*', 'controller.quorum.voters = ' + re.search('`(1@.*?)`', GUIDE)[1], settings)

    def localize(self, text, node_id=1):
        text = re.sub(r'//(host1)?:', '//host%d:' % node_id, text)
        text = re.sub(r'host(\d):(\d+)', lambda found: self.addresses[int(found[1])][int(found[2]) - 9092], text)
        return text.replace('/etc/barnabas/node.pem', self.keystore).replace('/etc/barnabas/ca.pem', self.authority.certificate)

    def start_load(self, topic):
        load = Load(self.cluster, topic, self.cluster.root)
        self.addCleanup(load.close)
        load.wait_more()
        self.cluster.wait_in_sync(topic, PARTITIONS)
        return load

    def roll(self, settings, load):
        for node in self.cluster.brokers:
            node.settings += self.localize(settings.replace(' = ', '='), node.node_id).splitlines()
            self.assertEqual(node.stop(), 0, node.log()[-3000:])
            self.assert_no_security_failure(node)
            load.wait_more()
            node.start()
            self.cluster.command('cluster', 'check', '--wait', '--timeout', '60', '--sample', '0')

    def assert_no_security_failure(self, node):
        self.assertNotRegex(node.log(), 'denied|authentication failed|plaintext|ERROR')

    @pytest.mark.long
    @pytest.mark.restarts
    def test_guide(self):
        open_listeners, move_nodes, close_listeners = blocks('ini')
        old_client = self.start_load('orders-old')
        self.cluster.command('topic', 'create', 'payments')
        transactions = TransactionalLoad(self.cluster, 'payments', PARTITIONS)
        self.addCleanup(transactions.close)
        transactions.start()
        self.roll(open_listeners, old_client)
        self.wait_for_endpoints()
        self.roll(self.adapt_to_quorum(move_nodes), old_client)
        transactions.stop_and_verify()

        for line in blocks('sh')[-1].splitlines():
            self.cluster.command(*line.split()[1:], data=PASSWORD)
        self.cluster.bootstrap = self.localize(re.search('(?m)^bootstrap.servers=(.*)', GUIDE)[1])
        log_in(self.cluster, self.authority, 'admin')
        transactions.start()
        log_in(self.cluster, self.authority, 'billing')
        new_client = self.start_load('orders')
        old_client.end()
        self.roll(close_listeners, new_client)

        new_client.verify()
        self.cluster.command('cluster', 'check', '--sample', '0')  # Unlike --wait, this fails for a loss.
        for node in self.cluster.brokers:
            self.assert_no_security_failure(node)
            self.assertRaises(ConnectionError, Conn, node.address)
            self.assertRaises(ConnectionError, Conn, node.controller_address)
        self.assertRaisesRegex(AssertionError, 'Topic authorization failed', old_client.verify)
        log_in(self.cluster, self.authority, 'admin')
        old_client.verify()
        transactions.stop_and_verify()


def with_bootstrap_servers(settings):
    return re.sub(r'\d@', '', settings).replace('quorum.voters', 'quorum.bootstrap.servers')


class DynamicQuorum(StaticQuorum):
    """The nodes learn each other's endpoints from the metadata log and from responses (KIP-853)."""

    def test_guide(self):
        """Unlike the inherited test, this one is not marked `long`."""
        super().test_guide()

    def prepare_quorum(self):
        voters = ','.join('%d@%s:%sA' % (node.node_id, node.controller_address, str(node.node_id) * 21) for node in self.cluster.brokers)
        for node in self.cluster.brokers:
            node.settings = [with_bootstrap_servers(setting) for setting in node.settings]
            node.format('--initial-controllers', voters)

    def wait_for_endpoints(self):
        def every_voter_has_endpoint():
            with Conn(self.cluster.broker(1).address) as conn:
                describe_quorum = b'\0\2\x13__cluster_metadata\2' + bytes(7)
                return conn.request(55, 2, describe_quorum).data.count(b'QUORUM') == 3
        self.cluster.until('every voter has a QUORUM endpoint', every_voter_has_endpoint)

    def adapt_to_quorum(self, settings):
        return settings
