"""Follows a hot partition to its writer and its key, and limits the writer, with real clients.

A variant runs against Apache Kafka, which reveals only producer ids, group members and keys.
"""
import csv
import json
import subprocess
import threading
import unittest

import pytest

from tests.support.cluster import Cluster
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import Terminal
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('tmux', 'kcat')]
SOFTWARE = THIS_BUILD


class Clients(unittest.TestCase):
    def kcat(self, client_id, *args):
        process = subprocess.Popen(['kcat', '-b', self.cluster.bootstrap, '-Xclient.id=' + client_id, *args],
                                   stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, bufsize=0)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def setUp(self):
        self.cluster = Cluster(
            1 if SOFTWARE.is_kafka else 2, 'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=1',
            'group.initial.rebalance.delay.ms=0', software=SOFTWARE)
        self.addCleanup(self.cluster.close)
        self.cluster.start().command('topic', 'create', 'orders', '2', str(len(self.cluster.brokers)))
        writer = self.kcat('price crawler', '-P', '-t', 'orders', '-p', '0', '-K:', '-z', 'zstd', '-Xenable.idempotence=true')
        self.kcat('billing-1', '-G', 'billing', '-Xauto.commit.interval.ms=500', 'orders')
        stop = threading.Event()

        def write():
            while not stop.wait(0.1):
                writer.stdin.write(b''.join(b'%s:%0100d\n' % (b'hot-key' if i % 4 else b'key-%d' % i, i) for i in range(40)))
        thread = threading.Thread(target=write)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stop.set)

    def test_from_a_partition_to_a_quota(self):
        terminal = Terminal('%s -b %s --interval 0.5' % (BARNABAS, self.cluster.bootstrap), 132, 38)
        self.addCleanup(terminal.close)
        terminal.expect('orders')
        terminal.keys(':topic orders', 'Enter')
        terminal.expect(r'^writer .* %s +[1-9]' % (r'\(all producers\)' if SOFTWARE.is_kafka else 'price crawler'))
        terminal.expect(r'^reader .* billing ')
        terminal.keys('Tab', 'g', 'Enter')
        terminal.expect(r'reader +billing-1 .* billing ', 60)
        terminal.expect(r'hot-key .* 7\d\.\d%', 60)
        terminal.expect('Replicas of orders-0')
        if SOFTWARE.is_kafka:
            terminal.expect(r'writer +producer \d+')
            terminal.keys(':clients', 'Enter')
            terminal.expect('members of consumer groups')
            terminal.expect('billing-1')
            terminal.keys('=')
            terminal.expect('quota alter client=billing-1 fetch=')
            return
        terminal.expect(r'writer +price crawler +ANONYMOUS +127\.0\.0\.1 ')
        self.check_list()
        terminal.keys('g', '=')
        terminal.expect('quota alter user=ANONYMOUS client=price%20crawler produce=')
        terminal.keys('100', 'Enter')
        terminal.expect('y: apply')
        terminal.keys('y')
        self.cluster.until('the quota', lambda: 'price%20crawler' in self.cluster.command('quota', 'list'))
        terminal.expect_gone('y: apply|Applying')
        terminal.keys('Escape')
        terminal.expect_gone('Done')
        terminal.keys(':clients', 'Enter')
        terminal.expect(r'price crawler .* throttled', 60)

    def check_list(self):
        listing = json.loads(self.cluster.command('client', 'list', '--format', 'json'))
        clients = {client['client_id']: client for client in listing['clients']}
        self.assertIsNone(listing['incomplete'])
        self.assertEqual({name: client['kind'] for name, client in clients.items()},
                         {'price crawler': 'app', 'billing-1': 'app', 'barnabas': 'console', 'barnabasd': 'broker'})
        self.assertRegex(clients['price crawler']['library'], r'^librdkafka \d')
        for name, measure in ('price crawler', 'records_in'), ('billing-1', 'records_out'):
            partition, = clients[name]['partitions']
            self.assertEqual((partition['topic'], partition['partition']), ('orders', 0))
            self.assertGreater(partition['per_second'][measure], 0)
            self.assertEqual(partition['per_second'][measure], clients[name]['per_second'][measure])
        rows = csv.DictReader(self.cluster.command('client', 'list', '--format', 'csv').splitlines())
        self.assertGreater(float(next(row for row in rows if row['client_id'] == 'price crawler')['per_second.bytes_in']), 0)


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
