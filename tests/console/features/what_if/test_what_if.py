"""Compares `cluster what-if` with reality: kills the nodes that it names, and then tries every partition, group and transactional id.

The long suite adds a reassignment, an unclean election, the loss of the quorum, and a run of the suggested moves.
"""
import itertools
import os
import subprocess
import unittest

import pytest

from tests.console import rack_fixture
from tests.console.rack_fixture import BROKER, COMBINED, run
from tests.support.cluster import wait_for
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.variants import Variant

pytestmark = pytest.mark.slow
SOFTWARE = THIS_BUILD
LAYOUT = [(COMBINED, 'a'), (COMBINED, 'b'), (COMBINED, 'c'), (BROKER, 'a'), (BROKER, 'b')]
SETTINGS = ['min.insync.replicas=2', 'auto.leader.rebalance.enable=false', 'broker.heartbeat.interval.ms=500',
            'replica.fetch.max.bytes=4096',
            'offsets.topic.num.partitions=2', 'transaction.state.log.num.partitions=2', 'replica.lag.time.max.ms=120000']
# {topic: (min.insync.replicas, the replicas of each partition)}
TOPICS = {'spread': (2, [[1, 2, 3], [5, 4, 3], [3, 5, 1]]), 'two-in-a': (2, [[1, 4, 2], [3, 4, 1]]), 'only-a': (1, [[1, 4], [4, 1]]),
          'capped': (3, [[3, 5], [1, 3], [3, 2]]), 'lenient': (1, [[1, 4, 5], [4, 3, 1]]), '-single': (2, [[4], [2]])}
GROUPS = {'g0': 'spread', 'g1': 'spread', 'g2': 'only-a', 'g3': 'two-in-a'}  # Their names hash to both partitions.
TRANSACTIONS = ['t0', 't1']
OFFSETS, STATES = '__consumer_offsets', '__transaction_state'
REQUEST_TIMED_OUT, NOT_ENOUGH_REPLICAS = 7, 19
PRODUCER_IDS = itertools.count(1 << 40)
ATTEMPT_S = 3


class WhatIf(unittest.TestCase):
    def setUp(self):
        session_timeout = 'broker.session.timeout.ms=%d' % (9000 if SOFTWARE.is_kafka else 4000)
        self.cluster = rack_fixture.start(self, LAYOUT, *SETTINGS, session_timeout, software=SOFTWARE)
        self.survivor = self.cluster.broker(3)
        for topic, (min_isr, assignments) in TOPICS.items():
            self.create_topic(topic, assignments, {'min.insync.replicas': str(min_isr)})
        for topic in OFFSETS, STATES:
            self.create_topic(topic, [[2, 1, 4], [3, 5, 1]], {'cleanup.policy': 'compact'})
        self.wait_until_all_works()

    def create_topic(self, name, assignments, configs, seconds=60):
        topic = dict(Name=name, NumPartitions=-1, ReplicationFactor=-1,
                     Assignments=[dict(PartitionIndex=n, BrokerIds=brokers) for n, brokers in enumerate(assignments)],
                     Configs=[dict(Name=key, Value=value) for key, value in configs.items()])
        with Conn(self.survivor.address, seconds) as conn:
            self.assertEqual(conn.call('CreateTopics', 4, Topics=[topic], TimeoutMs=60000)['Topics'][0]['ErrorCode'], 0)

    def partitions(self):
        """Returns {(topic, partition): (leader, ISR)}."""
        with Conn(self.survivor.address) as conn:
            return conn.partitions()

    def is_running(self, node_id):
        return node_id > 0 and self.cluster.broker(node_id).process.poll() is None

    def try_writes(self, before):
        """Returns {(topic, partition): effect} for the partitions of ordinary topics that fail an acks=all write or lost records."""
        effects = {}
        for (topic, number), (leader, _) in self.partitions().items():
            if topic in (OFFSETS, STATES):
                continue
            if not self.is_running(leader):
                effects[topic, number] = 'offline'
            elif (topic, number) in before and leader not in before[topic, number][1]:
                effects[topic, number] = 'unclean-election'
            else:
                batch = batch_of([b'x'], idempotent_producer=(next(PRODUCER_IDS), 0))  # Any other batch would wait past its timeout.
                with Conn(self.cluster.broker(leader).address) as conn:
                    error = conn.produce(topic, {number: batch}, timeout_ms=ATTEMPT_S * 1000)[number][0]
                if error:
                    effects[topic, number] = {NOT_ENOUGH_REPLICAS: 'under-min-isr', REQUEST_TIMED_OUT: 'writes-time-out'}.get(error, error)
        return effects

    def ask_coordinator(self, key, key_type, request):
        """Returns true if the coordinator of `key` is found, and `request` returns no error."""
        with Conn(self.survivor.address) as conn:
            error, node = conn.find_coordinator(key, key_type)
        if error or not self.is_running(node):
            return False
        with Conn(self.cluster.broker(node).address, ATTEMPT_S) as conn:
            try:
                return request(conn) == 0
            except TimeoutError:
                return False

    def commits(self, group):
        return self.ask_coordinator(group, 0, lambda conn: conn.commit_offsets(group, GROUPS[group], {0: 0})[0])

    def initializes(self, name):
        return self.ask_coordinator(
            name, 1, lambda conn: conn.call('InitProducerId', 1, TransactionalId=name, TransactionTimeoutMs=60000)['ErrorCode'])

    def observe(self, before):
        return {'partitions': self.try_writes(before), 'groups': {group for group in GROUPS if not self.commits(group)},
                'transactions': {name for name in TRANSACTIONS if not self.initializes(name)}}

    def wait_until_all_works(self):
        self.converge({}, {'partitions': {}, 'groups': set(), 'transactions': set()})
        run(self.cluster, 'cluster', 'check', '--wait', '--sample', '0')

    def converge(self, before, expected):
        """Elections and coordinators take a moment, so this repeats until reality matches."""
        try:
            wait_for('reality matches', lambda: self.observe(before) == expected, 90)
        except AssertionError:
            self.assertEqual(self.observe(before), expected)

    def fail_and_compare(self, report, already=None):
        """Kills the report's nodes. `already` is the previous result, which this returns as well."""
        already = already or {'partitions': {}, 'groups': set(), 'transactions': set()}
        self.assertTrue(report['complete'], report['notes'])
        effects = {(row['topic'], row['partition']): row['effect'] for row in report['partitions'] if row['topic'] not in (OFFSETS, STATES)}
        expected = {'partitions': {**already['partitions'], **effects},
                    'groups': already['groups'] | {row['group'] for row in report['groups'] if row['coordinator_effect'] != 'none'},
                    'transactions': already['transactions'] | {row['transactional_id'] for row in report['transactions']}}
        before = self.partitions()
        for node in report['nodes']:
            self.cluster.broker(node).process.kill()
        for node in report['nodes']:
            self.cluster.broker(node).process.wait()
        if not report['quorum']['lost']:
            wait_for('the nodes leave the ISRs', lambda: all(
                leader == -1 or all(map(self.is_running, isr)) for leader, isr in self.partitions().values()))
        self.converge(before, expected)
        if report['quorum']['lost']:
            self.assertRaises(TimeoutError, self.create_topic, 'without-quorum', [[3]], {}, 2 * ATTEMPT_S)
        else:
            self.create_topic('with-quorum', [[3]], {})
        return expected

    def what_if(self, *args, status=2):
        return run(self.cluster, 'cluster', 'what-if', *args, '--format', 'json', status=status)

    def test_a_rack_fails(self):
        self.assertIn('the racks are a, b, c', run(self.cluster, 'cluster', 'what-if', '--rack', 'd', status=3))
        table = run(self.cluster, 'cluster', 'what-if', '--rack', 'a', status=2)
        self.assertRegex(table, r'(?m)^barnabas partition reassign two-in-a-0 1,3,2 -b ')
        report = self.what_if('--rack', 'a')
        self.assertEqual(report['nodes'], [1, 4])
        self.assertEqual({row['group'] for row in report['groups'] if row['affected_partitions']}, {'g2', 'g3'})
        result = self.fail_and_compare(report)
        self.assertEqual(set(result['partitions'].values()), {'offline', 'under-min-isr'})
        self.assertEqual((len(result['groups']), len(result['transactions'])), (2, 1))

    def start_endless_reassignment(self, topic, configs):
        self.create_topic(topic, [[4]], {'min.insync.replicas': '1', **configs})
        self.wait_until_leader(topic)
        with Conn(self.cluster.broker(4).address) as conn:
            for _ in range(100):
                wait_for('a write succeeds', lambda: conn.produce(topic, {0: batch_of([b'x' * 4000])})[0][0] == 0)
        with rack_fixture.spawn(self.cluster, 'partition', 'reassign', topic + '-0', '4,3') as console:
            wait_for('the reassignment starts', lambda: any(row['topic'] == topic for row in self.cluster.console('reassignments')))
            console.kill()

    def wait_until_leader(self, topic):
        wait_for(topic + ' has a leader', lambda: self.partitions().get((topic, 0), [-1])[0] > 0)

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_reassignments_and_then_the_quorum(self):
        run(self.cluster, 'cluster', 'throttle', '1KiB')
        self.start_endless_reassignment('moving', {})
        self.start_endless_reassignment('unclean', {'unclean.leader.election.enable': 'true'})
        result = self.fail_and_compare(self.what_if('--rack', 'a'))
        self.assertEqual([result['partitions'].pop(('unclean', 0)), result['partitions']['moving', 0]], ['unclean-election', 'offline'])
        report = self.what_if('--broker', '2')
        self.assertEqual((report['quorum']['lost'], report['quorum']['voters_left']), (True, 1))
        self.assertIn('down already: 1,4', ' '.join(report['notes']))
        report['complete'] = True  # The coordinators that are down cannot list their groups.
        self.assertIn('writes-time-out', self.fail_and_compare(report, result)['partitions'].values())

    @pytest.mark.long
    @pytest.mark.maintenance
    def test_the_moves_remove_the_risk(self):
        script = run(self.cluster, 'cluster', 'what-if', '--rack', 'a', '--commands', status=2)
        path = os.path.dirname(BARNABAS) + os.pathsep + os.environ['PATH']
        done = subprocess.run(['bash', '-c', script], env=dict(self.cluster.environment, PATH=path), capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.wait_until_all_works()
        report = self.what_if('--rack', 'a', status=0)
        self.assertEqual(report['partitions'], [])
        self.fail_and_compare(report)


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
