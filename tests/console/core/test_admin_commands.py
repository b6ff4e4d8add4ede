"""Tests the commands that replace Kafka's administration tools. The expected results are those of the 4.4.0 tools."""
import glob
import json
import os
import re
import subprocess
import time
import unittest

import pytest

from tests.support.cluster import Cluster, read
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import Terminal
from tests.support.variants import Variant

pytestmark = pytest.mark.slow
SOFTWARE = THIS_BUILD
EARLIEST = -2


def by_partition(response, field):
    rows = [row for topic in response['Topics'] for row in topic['Partitions']]
    return [row[field] for row in sorted(rows, key=lambda row: row['PartitionIndex'])]


class AdminTest(unittest.TestCase):
    """The tests of a class share a cluster."""
    nodes = 1

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(cls.nodes, 'offsets.topic.replication.factor=1', 'offsets.topic.num.partitions=1',
                              'group.initial.rebalance.delay.ms=0', software=SOFTWARE)
        cls.addClassCleanup(cls.cluster.close)
        cls.conn = Conn(cls.cluster.start().broker(1).address)
        cls.addClassCleanup(cls.conn.sock.close)

    def barnabas(self, *args, status=0):
        """Runs a command, checks its exit status, and returns all its output."""
        done = subprocess.run([BARNABAS, '-b', self.cluster.bootstrap, *args], capture_output=True, text=True,
                              timeout=120, env=dict(os.environ, XDG_STATE_HOME=self.cluster.root))
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout if '--format' in args else done.stdout + done.stderr

    def json(self, *args, status=0):
        return json.loads(self.barnabas(*args, '--format', 'json', status=status))

    def create(self, topic, *record_counts, **configs):
        """Creates a topic with one partition for each count, and fills it."""
        self.assertEqual(self.conn.create_topic(topic, len(record_counts), 1,
                                                [(key.replace('_', '.'), value) for key, value in configs.items()]), 0)
        for partition, count in enumerate(record_counts):
            self.append(topic, partition, count)

    def append(self, topic, partition, count):
        batch = batch_of([b'value'] * count, keys=[b'key'] * count)
        self.cluster.until('the append', lambda: self.conn.produce(topic, {partition: batch})[partition][0] == 0)

    def log_starts(self, topic, count):
        partitions = [dict(PartitionIndex=partition, Timestamp=EARLIEST) for partition in range(count)]
        response = self.conn.call('ListOffsets', 1, ReplicaId=-1, Topics=[dict(Name=topic, Partitions=partitions)])
        return by_partition(response, 'Offset')

    def committed(self, group, topic, count):
        response = self.conn.call('OffsetFetch', 1, GroupId=group, Topics=[dict(Name=topic, PartitionIndexes=range(count))])
        return by_partition(response, 'CommittedOffset')

    def commit(self, group, topic, partition, offset):
        with self.cluster.broker(1).connect() as conn:  # A reset is refused while a committer without membership is connected.
            self.assertEqual(conn.commit_offsets(group, topic, {partition: offset}), {partition: 0})

    def setting(self, noun, name, key):
        return next(row['value'] for row in self.json(noun, 'describe', '--config', name) if row['name'] == key)


class Reset(AdminTest):
    def test_new_group_and_partitions_without_commit(self):
        self.create('orders', 5, 6, 7)
        self.assertIn('does not exist', self.barnabas('group', 'reset', 'billing', 'earliest', status=1))
        self.assertIn('does not exist', self.barnabas('group', 'reset', 'billing', 'earliest', 'missing', status=1))
        self.assertIn('orders-3 does not exist', self.barnabas('group', 'reset', 'billing', '1', 'orders:0,3', status=1))
        # This is the cluster's first group, so __consumer_offsets does not exist either.
        self.assertIn('creates the group', self.barnabas('group', 'reset', 'billing', '2', 'orders-0'))
        self.assertIn('orders-1 has no committed offset to shift', self.barnabas('group', 'reset', 'billing', '+1', 'orders', status=1))
        self.assertIn('Not reset: 2 partitions', self.barnabas('group', 'reset', 'billing', 'latest', '--dry-run'))
        self.assertIn('orders-1  offset none -> 6', self.barnabas('group', 'reset', 'billing', 'current', 'orders', '--dry-run'))
        self.assertEqual(self.committed('billing', 'orders', 3), [2, -1, -1])
        self.barnabas('group', 'reset', 'billing', 'earliest', 'orders')
        self.assertEqual(self.committed('billing', 'orders', 3), [0, 0, 0])
        self.commit('billing', 'orders', 2, 4)
        self.assertIn('orders-2  left out', self.barnabas('change', 'undo', 'last', status=1))
        self.assertEqual(self.committed('billing', 'orders', 3), [2, -1, 4])


@pytest.mark.long
@pytest.mark.interop
class Configs(AdminTest):
    def test_pattern(self):
        for topic in 'logs.a', 'logs.b', 'logs.c', 'other':
            self.create(topic, 1, **({'retention_ms': '1000000'} if topic == 'logs.b' else {}))
        self.assertIn('no topic matches', self.barnabas('topic', 'alter', 'none*', 'retention.ms=1d', status=1))
        self.assertNotIn('__', self.barnabas('topic', 'alter', '*', 'retention.ms=1d', '--dry-run'))
        self.assertIn("--confirm 'logs.*'", self.barnabas('topic', 'alter', 'logs.*', 'retention.ms=1d', status=1))
        result = self.json('topic', 'alter', 'logs.*', 'retention.ms=1d', '--confirm', 'logs.*')
        self.assertEqual(result['done'], 3)
        self.assertIn('nothing to forget', self.barnabas('change', 'forget', 'last', status=1))
        self.assertIn('given twice', self.barnabas('topic', 'alter', 'logs.*', 'retention.ms=1d', 'retention.ms=2d', status=2))
        self.barnabas('topic', 'alter', 'logs.c', 'retention.ms=2d')
        self.assertIn('logs.c retention.ms  left out', self.barnabas('change', 'undo', result['id'], '--confirm', 'logs.*', status=1))
        self.assertEqual([self.setting('topic', topic, 'retention.ms') for topic in ('logs.a', 'logs.b', 'logs.c', 'other')],
                         ['604800000', '1000000', '172800000', '604800000'])

    def test_partial_failure_is_recorded(self):
        # A maximum below the minimum is invalid only in the topic that has the minimum.
        self.create('mixed.a', 1)
        self.create('mixed.b', 1, min_compaction_lag_ms='9000')
        change = 'max.compaction.lag.ms=5000'
        self.assertRegex(self.barnabas('topic', 'alter', 'mixed.*', change, status=1),
                         'Only 1 of 2 changes succeeded: INVALID_CONFIG: mixed.b max.compaction.lag.ms: ')
        entry = self.json('change', 'describe', 'last')
        self.assertEqual([row['failed'] for row in entry['changes']], [False, True])
        self.assertRegex(self.barnabas('change', 'describe', 'last'), 'mixed.b .* failed')
        rejected = self.json('topic', 'alter', 'mixed.b', change, status=1)
        self.assertIn('cannot be undone: it changed nothing', self.barnabas('change', 'describe', rejected['id']))
        # The undo must not revert what another operator has set in the meantime.
        self.barnabas('topic', 'alter', 'mixed.b', 'min.compaction.lag.ms', change, '--confirm', 'mixed.b')
        self.barnabas('change', 'undo', entry['id'])
        self.assertEqual([self.setting('topic', topic, 'max.compaction.lag.ms') for topic in ('mixed.a', 'mixed.b')],
                         [str(2**63 - 1), '5000'])

    def test_group(self):
        key = 'consumer.session.timeout.ms'
        self.assertIn('validation', self.barnabas('group', 'alter', 'billing', key + '=1', '--dry-run', status=1))
        self.assertIn('--entity-type groups --entity-name billing', self.barnabas('group', 'alter', 'billing', key + '=50s', '--kafka-command'))
        self.assertEqual([self.setting('group', group, key) for group in ('billing', 'other')], ['50000', '45000'])
        self.barnabas('change', 'undo', 'last')
        self.assertEqual(self.setting('group', 'billing', key), '45000')

    def test_log_level(self):
        def level():
            return next(row['value'] for row in self.json('broker', 'describe', '--loggers', '1') if row['name'] == 'root')
        before = level()
        self.barnabas('broker', 'alter', '--loggers', '1', 'LOUD', status=2)
        self.assertIn('unknown logger', self.barnabas('broker', 'alter', '--loggers', '1', 'nothing=WARN', status=1))
        self.barnabas('broker', 'alter', '--loggers', '1', 'warn', '--dry-run')
        self.assertEqual(level(), before)
        self.barnabas('broker', 'alter', '--loggers', '1', 'warn')
        self.assertEqual(level(), 'WARN')
        self.barnabas('change', 'undo', 'last')
        self.assertEqual(level(), before)

    def test_secret_is_neither_shown_nor_journaled(self):
        key = 'listener.name.plaintext.ssl.keystore.password'
        output = self.barnabas('broker', 'alter', '1', key + '=hunter2')
        self.assertIn(key + ' = (hidden)', output)
        journal = [read(path) for path in glob.glob(self.cluster.root + '/**/*.jsonl', recursive=True)]
        self.assertIn(key, ''.join(journal))
        self.assertNotIn('hunter2', output + ''.join(journal))
        self.assertIn('cannot be undone', self.barnabas('change', 'undo', 'last', status=1))
        self.assertIn(key + ' = not set', self.barnabas('broker', 'alter', '1', key))

    def test_removing_an_unlisted_config_needs_confirmation(self):
        self.assertIn('check its spelling', self.barnabas('broker', 'alter', '1', 'plugin.option', status=1))


class Truncate(AdminTest):
    def test_offsets(self):
        self.create('orders', 10, 4)
        preview = self.barnabas('topic', 'truncate', 'orders', '--dry-run', '--kafka-command')
        self.assertIn('orders-0  log start offset 0 -> 10', preview)
        self.assertIn('{"topic":"orders","partition":1,"offset":4}', preview)
        self.assertIn('--confirm orders', self.barnabas('topic', 'truncate', 'orders', status=1))
        self.assertIn('orders-1 ends at offset 4', self.barnabas('topic', 'truncate', 'orders', '5', '--confirm', 'orders', status=1))
        self.assertEqual(self.log_starts('orders', 2), [0, 0])
        self.assertEqual(self.json('topic', 'truncate', 'orders-0', '5', '--confirm', 'orders')['done'], 1)
        self.assertEqual(self.log_starts('orders', 2), [5, 0])
        self.assertIn('Nothing to do', self.barnabas('topic', 'truncate', 'orders:0', '3'))
        self.barnabas('topic', 'truncate', 'orders', '--confirm', 'orders')
        self.assertEqual(self.log_starts('orders', 2), [10, 4])
        self.assertIn('cannot be undone', self.barnabas('change', 'undo', 'last', status=1))

    def test_time(self):
        self.create('events', 3, 2)
        boundary = int(time.time()) + 1
        self.cluster.until('the next second', lambda: time.time() > boundary)
        self.append('events', 0, 4)
        self.barnabas('topic', 'truncate', 'events', time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(boundary)), '--confirm', 'events')
        self.assertEqual(self.log_starts('events', 2), [3, 2])

    def test_partition_of_the_longest_topic_name(self):
        topic = 't' * 249
        partition = topic + '-1'
        self.create(topic, 2, 3)
        self.assertEqual(len(self.barnabas('topic', 'consume', partition, '--format', 'json').splitlines()), 3)
        self.assertIn('Nothing to do', self.barnabas('partition', 'elect', partition))
        self.barnabas('group', 'reset', 'billing', 'latest', partition)
        self.assertEqual(self.committed('billing', topic, 2), [-1, 3])
        self.assertEqual(self.json('topic', 'truncate', partition, '--confirm', topic)['action'], 'Delete records of partition ' + partition)
        self.assertEqual(self.log_starts(topic, 2), [0, 3])

    def test_mistakes(self):
        self.create('compacted', 3, cleanup_policy='compact')
        self.assertIn('cleanup.policy', self.barnabas('topic', 'truncate', 'compacted', '--dry-run', status=1))
        self.assertIn('does not exist', self.barnabas('topic', 'truncate', 'missing', status=1))
        self.assertIn('does not exist', self.barnabas('topic', 'truncate', 'compacted:1', status=1))
        self.assertIn('expected', self.barnabas('topic', 'truncate', 'compacted', 'soon', status=2))


@pytest.mark.long
@pytest.mark.interop
class OfflinePartition(AdminTest):
    nodes = 3

    def test_skipped_partition_fails_the_command(self):
        self.barnabas('topic', 'create', 'orders', '3', '1')
        stopped = 2 if self.cluster.active_controller().node_id == 3 else 3
        self.cluster.broker(stopped).stop()
        self.cluster.until('an offline partition', lambda: any(not row['leader'] for row in self.cluster.partitions('orders').values()))
        self.assertIn('Dry run', self.barnabas('topic', 'alter', 'orders', '--replication-factor', '2', '--dry-run', status=1))
        output = self.barnabas('topic', 'alter', 'orders', '--replication-factor', '2', status=1)
        self.assertIn('Partly done: 2 changed, 1 left out.', output)
        self.assertNotIn('To continue', output)
        self.assertEqual(self.json('change', 'describe', 'last')['status'], 'partly done')
        self.barnabas('change', 'undo', 'last', '--confirm', 'orders')
        self.assertEqual([len(row['replicas']) for row in self.cluster.partitions('orders').values()], [1, 1, 1])


@pytest.mark.long
@pytest.mark.interop
class Features(AdminTest):
    def level(self, name):
        return next(row['level'] for row in self.json('cluster', 'describe', '--features') if row['name'] == name)

    def test_downgrade_and_undo(self):
        self.assertIn('validated', self.barnabas('cluster', 'alter', '--downgrade-feature', 'group.version=0', '--dry-run'))
        self.assertIn('--confirm cluster', self.barnabas('cluster', 'alter', '--downgrade-feature', 'group.version=0', status=1))
        self.assertEqual(self.level('group.version'), 1)
        self.barnabas('cluster', 'alter', '--downgrade-feature', 'group.version=0', 'transaction.version=1', '--confirm', 'cluster')
        self.assertEqual([self.level('group.version'), self.level('transaction.version')], [0, 1])
        self.barnabas('change', 'undo', 'last')
        self.assertEqual([self.level('group.version'), self.level('transaction.version')], [1, 2])

    def test_mistakes(self):
        self.barnabas('cluster', 'alter', '--upgrade-feature', 'group.version', status=2)
        self.assertIn('do not have this feature', self.barnabas('cluster', 'alter', '--upgrade-feature', 'colour=1', status=1))
        self.assertIn('support levels 0 to', self.barnabas('cluster', 'alter', '--upgrade-feature', 'group.version=99', status=1))
        self.assertIn('downgrade-feature', self.barnabas('cluster', 'alter', '--upgrade-feature', 'group.version=0', status=1))
        self.assertIn('Nothing to do', self.barnabas('cluster', 'alter', '--upgrade-feature', 'group.version=1'))
        self.assertIn('INVALID_UPDATE_VERSION',
                      self.barnabas('cluster', 'alter', '--downgrade-feature', 'metadata.version=20', '--confirm', 'cluster', status=1))


@pytest.mark.long
@pytest.mark.interop
class Voters(AdminTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(2, software=SOFTWARE)
        cls.addClassCleanup(cls.cluster.close)
        for node, option in zip(cls.cluster.brokers, ['--standalone', '--no-initial-controllers']):
            node.settings = [re.sub(r'\d@', '', setting).replace('quorum.voters', 'quorum.bootstrap.servers') for setting in node.settings]
            node.format_args = [option]
        cls.cluster.start()

    def voters(self):
        return {row['node']: row['endpoints'] for row in self.json('quorum', 'describe')['voters']}

    def test_add_remove_and_undo(self):
        first, second = ('CONTROLLER://' + node.controller_address for node in self.cluster.brokers)
        self.barnabas('quorum', 'add-voter', '2', 'host:9093', status=2)
        self.assertIn('not an observer', self.barnabas('quorum', 'add-voter', '3', second, status=1))
        self.assertIn('not a voter', self.barnabas('quorum', 'remove-voter', '2', status=1))
        self.assertIn('the only voter', self.barnabas('quorum', 'remove-voter', '1', status=1))
        self.barnabas('quorum', 'add-voter', '2', second)
        self.assertEqual(self.voters(), {1: first, 2: second})
        self.assertIn('Nothing to do', self.barnabas('quorum', 'add-voter', '2', second))
        self.assertIn('1 of 1 voters in sync, majority 1', self.barnabas('quorum', 'remove-voter', '2', '--confirm', '2'))
        self.assertEqual(self.voters(), {1: first})
        self.cluster.until('node 2 is an observer', lambda: self.json('quorum', 'describe')['observers'])
        self.barnabas('change', 'undo', 'last')
        self.assertEqual(self.voters(), {1: first, 2: second})
        self.barnabas('quorum', 'remove-voter', '1', '--confirm', '1')  # The leader removes itself.
        self.assertEqual(self.voters(), {2: second})


@pytest.mark.long
@pytest.mark.interop
class Prompt(AdminTest):
    def setUp(self):
        self.terminal = Terminal('env XDG_STATE_HOME=%s %s -b %s' % (self.cluster.root, BARNABAS,
                                                                     self.cluster.bootstrap), columns=130)
        self.addCleanup(self.terminal.close)

    def press(self, *steps):
        for keys, expected in steps:
            self.terminal.keys(*keys)
            self.terminal.expect(expected)

    def test_truncate_keeps_records_that_follow_the_preview(self):
        self.create('orders', 5)
        self.terminal.expect('orders')
        self.press(([':', 'topic truncate orders', 'Enter'], 'log start offset 0 -> 5'))
        self.append('orders', 0, 3)
        self.press((['y'], '(?i)type'), (['orders', 'Enter'], 'Done: Delete records'))
        self.assertEqual(self.log_starts('orders', 1), [5])

    def test_quoted_arguments(self):
        group = """the "shop's" readers"""
        self.create('quoted', 2)
        self.terminal.expect('quoted')
        self.press(([':', "topic alter 'quot*' retention.ms=30d", 'Enter'], r'quoted retention\.ms .* = 30d'),
                   (['y'], 'Done: Alter configs'), (['Enter'], 'Overview'),
                   ([':', """group reset 'the "shop'"'s"'" readers' 1 "quoted\"""", 'Enter'], 'offset none -> 1'),
                   (['y'], 'Reset: 1 offset'), (['Enter', '5'], 'the "shop.s" readers +Empty'))
        self.assertEqual(self.committed(group, 'quoted', 1), [1])
        self.press((['C-d'], 'Delete group ' + group))

    def test_listings(self):
        self.terminal.expect('broker 1')
        self.press(([':', 'cluster describe --features', 'Enter'], r'group\.version +1, of 0 to 1'),
                   ([':', 'broker describe --loggers 1', 'Enter'], 'root +INFO'),
                   ([':', 'group describe --config billing', 'Enter'], r'consumer\.session\.timeout\.ms +45s'),
                   (['/', 'consumer.session', 'Enter', 'Enter'], ':group alter billing consumer.session.timeout.ms=45s'))


@pytest.mark.long
@pytest.mark.interop
class ThreeNodes(AdminTest):
    nodes = 3

    def test_static_quorum(self):
        self.assertIn('the quorum is static', self.barnabas('quorum', 'remove-voter', '1', status=1))

    def test_truncate_on_several_leaders_with_one_down(self):
        self.barnabas('topic', 'create', 'wide', '300', '1')
        leaders = [row['leader'] for row in self.cluster.wait_in_sync('wide', 300, replicas=1).values()]
        for node in self.cluster.brokers:
            with Conn(node.address) as conn:
                batches = {partition: batch_of([b'value']) for partition, leader in enumerate(leaders) if leader == node.node_id}
                self.cluster.until('the append', lambda: not any(error for error, _ in conn.produce('wide', batches).values()))
        self.cluster.broker(3).stop()
        self.cluster.until('offline partitions', lambda: self.cluster.partitions('wide')[leaders.index(3)]['leader'] is None)
        output = self.barnabas('topic', 'truncate', 'wide', '--confirm', 'wide', status=1)
        self.assertIn('Partly done: 200 changed, 100 left out', output)
        self.assertIn('200 of 200 partitions at the planned log start offset', output)


@pytest.mark.long
@pytest.mark.interop
class Members(AdminTest):
    def members(self, group):
        found = self.cluster.console('group', group)
        return {member['instance_id'] or member['member_id'] for member in found[0]['members'] or []} if found else set()

    def check_removal(self, group, start_consumer):
        """Kills two static members and a dynamic one, whose sessions outlast the test."""
        self.create(group, 1, 1, 1)
        consumers = [start_consumer(instance) for instance in ('one', 'two', None)]
        try:
            self.cluster.until('three members', lambda: len(self.members(group)) == 3, seconds=120)
        finally:
            for consumer in consumers:
                consumer.kill()
                consumer.wait()
        dynamic, = self.members(group) - {'one', 'two'}
        self.assertIn('none has this member id', self.barnabas('group', 'remove-member', group, 'three', status=1))
        self.barnabas('group', 'remove-member', group, 'one')
        self.assertEqual(self.members(group), {'two', dynamic})
        self.assertEqual(self.json('group', 'remove-member', group, 'all', '--confirm', group)['done'], 2)
        self.assertEqual(self.members(group), set())

    def test_classic_group(self):
        self.check_removal('classic', lambda instance: subprocess.Popen(
            ['kcat', '-q', '-b', self.cluster.bootstrap, '-X', 'session.timeout.ms=200000', '-G', 'classic', 'classic',
             *(['-X', 'group.instance.id=' + instance] if instance else [])], stdout=subprocess.DEVNULL))

    @pytest.mark.only_in_variants('needs the Java consumer')
    def test_consumer_group(self):
        self.check_removal('modern', lambda instance: subprocess.Popen(KAFKA.java(
            'org.apache.kafka.tools.consumer.ConsoleConsumer', '--bootstrap-server', self.cluster.bootstrap, '--topic', 'modern',
            '--group', 'modern', '--command-property', 'group.protocol=consumer',
            *(['--command-property', 'group.instance.id=' + instance] if instance else [])), stderr=subprocess.DEVNULL))


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
