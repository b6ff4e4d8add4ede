"""Restarts brokers under two idempotent producers and a group of two consumers. Every record must be acknowledged
and consumed. A rolling restart must also cause no rebalance and no redelivery.

ROUNDS sets the number of rolling restarts (default 1) and KILLS the number of leader kills (default 2). With 20
or more kills, no producer may stall for over 3 s.
"""
import os
import signal
import subprocess
import unittest

import pytest

from tests.support import client_history
from tests.support.cluster import Cluster, LineCounter, read
from tests.support.kafka_client import Conn
from tests.support.programs import CLIENT_HISTORY_PRODUCER
from tests.support.software import THIS_BUILD
from tests.support.variants import Variant

pytestmark = [pytest.mark.network_threads(2), pytest.mark.needs('kcat')]
ROUNDS = 1
KILLS = 2
LONGEST_GAP_S = 3
PARTITIONS = 4


class Rolling(unittest.TestCase):
    cluster_type = Cluster
    software = THIS_BUILD
    per_second = 1000

    def create_topics(self):
        with Conn(self.servers.brokers[0].address) as conn:
            self.assertEqual(conn.create_topic('h', PARTITIONS, 3), 0)

    def setUp(self):
        self.servers = self.cluster_type(3, 'min.insync.replicas=2', 'default.replication.factor=3', 'offsets.topic.num.partitions=3',
                                         'transaction.state.log.num.partitions=3', 'group.initial.rebalance.delay.ms=500', software=self.software)
        self.addCleanup(self.servers.close)
        self.servers.start()
        self.create_topics()
        login = self.servers.client_settings
        self.servers.wait_in_sync('h', PARTITIONS)
        # Lower librdkafka's 10 s maximum reconnect backoff, because restarted brokers become leaders immediately.
        self.writers = {name: self.run_client(name, CLIENT_HISTORY_PRODUCER, self.servers.bootstrap, 'h', str(PARTITIONS), str(self.per_second), name,
                                              'enable.idempotence=true', 'reconnect.backoff.max.ms=100', 'debug=eos', *login)
                        for name in 'ab'}
        self.readers = {name: self.run_client(name, 'kcat', '-E', '-u', '-b', self.servers.bootstrap, '-f', '%p %o %s\n', '-X',
                                              'auto.offset.reset=earliest', *('-X' + setting for setting in login), '-G', 'readers', 'h')
                        for name in ('r0', 'r1')}
        self.acked = {name: LineCounter(os.path.join(self.servers.root, name), b'ok ') for name in self.writers}
        self.servers.until('two consumers share the partitions', self.balanced_group)
        self.servers.wait_in_sync('__consumer_offsets', 3)

    def run_client(self, name, *args):
        path = os.path.join(self.servers.root, name)
        with open(path, 'w') as out, open(path + '.stderr', 'w') as stderr:
            process = subprocess.Popen(args, stdout=out, stderr=stderr, stdin=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def lines(self, name):
        return read(os.path.join(self.servers.root, name)).split('\n')[:-1]

    def balanced_group(self):
        groups = [g for g in self.servers.console('groups', '--sample', '0') or [] if g['group'] == 'readers' and g['members'] is not None]
        held = [len(member['partitions']) for member in groups[0]['members']] if groups else []
        return held == [PARTITIONS // 2] * 2

    def rebalances(self):
        return {name: sum('rebalanced' in line for line in self.lines(name + '.stderr')) for name in self.readers}

    def longest_gap(self, writer):
        times = sorted(writer.ok_times)
        return max(after - before for before, after in zip(times, times[1:]))

    def wait_more(self):
        targets = {name: acked() + self.per_second for name, acked in self.acked.items()}
        self.servers.until('writes continue', lambda: all(acked() > targets[name] for name, acked in self.acked.items()))

    def restart(self, broker):
        broker.start()
        self.servers.wait_in_sync('h', PARTITIONS)
        self.servers.wait_in_sync('__consumer_offsets', 3)

    @pytest.mark.slow
    def test_rolling_restart_is_transparent(self):
        before = self.rebalances()
        for broker in self.servers.brokers * ROUNDS:
            self.assertEqual(broker.stop(), 0, broker.log()[-3000:])
            self.restart(broker)
            with Conn(self.servers.brokers[0].address) as conn:
                conn.elect_preferred()
        rows, final, _ = self.verify()
        self.assertEqual(self.rebalances(), before, '\n'.join(read(os.path.join(self.servers.root, n + '.stderr')) for n in self.readers))
        self.assertEqual(sorted(rows), sorted(final), 'each record must be consumed once')

    @pytest.mark.slow
    def test_leaders_are_killed(self):
        for _ in range(KILLS):
            leader = self.servers.broker(self.servers.wait_in_sync('h', PARTITIONS)[0]['leader'])
            leader.kill9()
            self.wait_more()
            self.restart(leader)
        rows, final, gap = self.verify()
        self.assertEqual(set(rows), set(final), 'each record must be consumed')
        if KILLS >= 20:  # Check latency only in long runs, which have the machine to themselves.
            self.assertLessEqual(gap, LONGEST_GAP_S)

    def verify(self):
        """Checks the client history. Returns (consumed records, stored records, longest acknowledgement gap in seconds)."""
        for process in self.writers.values():
            process.send_signal(signal.SIGTERM)
            self.assertEqual(process.wait(90), 0)
        final = client_history.parse_reads(self.servers.kcat('-C', '-e', '-q', '-t', 'h', '-o', 'beginning', '-f', '%p %o %s\n')
                                    .decode().split('\n')[:-1])

        def rows():
            return [row for name in self.readers for row in client_history.parse_reads(self.lines(name))]
        self.servers.until('all records are consumed', lambda: len(set(rows())) >= len(final))
        writers = [client_history.Writer(name, self.lines(name)) for name in self.writers]
        found = client_history.verify(writers, {}, final)
        # librdkafka stores unacknowledged batches again after it bumps its epoch.
        bumps = [line for name in self.writers for line in self.lines(name + '.stderr') if 'ERRSEQ' in line or 'bump' in line]
        self.assertEqual(found, {}, '\n'.join(['', client_history.explain(found), *bumps]))
        for writer in writers:
            self.assertEqual(len(writer.acked), len(writer.sent), 'every record was acknowledged')
        gap = max(map(self.longest_gap, writers))
        starts = sum(broker.starts - 1 for broker in self.servers.brokers)
        print('%d restarts, %d records, the longest time without an acknowledgement %.2f s' % (starts, len(final), gap), flush=True)
        return rows(), final, gap


long = Variant('long', 'restarts', ROUNDS=5, KILLS=20)
